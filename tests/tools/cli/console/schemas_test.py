"""Subjects, and records with a schema, in the console's API and on its page."""

import base64
import json
import os
import pathlib
import unittest

from harness import dev_cluster
from harness.browser import Browser
from harness.commands import ask, run
from harness.console import Console
from harness.sql_topics import bytes_json, consume, produce

LARGE = 2**63 - 1
FIELDS = [{'name': 'item', 'type': 'string'}, {'name': 'amount', 'type': 'int'}]
# Both are valid UTF-8, and a text field would replace the carriage return.
KEY, TEA = b'\0\0\0\0\3\6o-1', b'\0\0\0\0\1\6tea\r'
TEA_JSON = '{"item":"tea","amount":-7}'
TRUNCATED, UNKNOWN = b'\0\0\0\0\1\x7e', b'\0\0\0\1\0\xff'
ODD_SUBJECT = "a/<b>&c='d'"


def register(subject, schema):
    pathlib.Path('schema.avsc').write_text(json.dumps(schema))
    run(['barnabas', 'schema', 'register', subject, 'schema.avsc'])


def order(*more):
    return {'type': 'record', 'name': 'Order', 'fields': [*FIELDS, *more]}


class SchemasTest(dev_cluster.ClusterTest):

    @classmethod
    def setUpClass(cls):
        os.chdir(pathlib.Path.home())
        super().setUpClass()
        run('barnabas topic create orders copies numbers -p 1')
        register('orders-value', order())
        register('orders-value',
                 order({'name': 'limit', 'type': 'long', 'default': LARGE}))
        register('orders-key', 'string')
        register(ODD_SUBJECT, order())
        register('retired', 'int')
        pathlib.Path('money.proto').write_text(
            'syntax = "proto3";\nmessage Money { int64 cents = 1; }\n')
        pathlib.Path('bill.proto').write_text(
            'syntax = "proto3";\nimport "money.proto";\n'
            'message Bill { Money sum = 1; }\n')
        run('barnabas schema register orders-eu-value bill.proto -I . && '
            'barnabas schema delete retired --yes && '
            'barnabas schema set-level orders-key full && '
            'barnabas topic alter orders -c schema.subjects=money.proto')
        produce('orders', [{'key': KEY, 'value': TEA}, {'value': TRUNCATED},
                           {'value': UNKNOWN}, {'value': 'plain'}])
        cls.console = cls.enterClassContext(Console())
        cls.page = cls.enterClassContext(Browser(cls.console))

    def tearDown(self):
        self.page.check_log()

    def records(self, **request):
        return [line['record'] for line in self.console.call(
            'records', {'topic': 'orders', 'mode': 'oldest', **request})
                if 'record' in line]

    def run_shown_command(self, part):
        self.page.see(part, '.command code')
        return run(self.page.text('.command code'), check=False).stdout

    def copied(self, button):
        script = self.page.driver.execute_script
        script('document.querySelector(".toast")?.remove();'
               'navigator.clipboard.writeText = text => window.copied = text')
        self.page.press(button)
        self.page.see('Copied')
        return script('return window.copied')

    def test_api_sends_json_together_with_the_stored_bytes(self):
        tea, truncated, unknown, plain = (
            each['value'] for each in self.records())
        self.assertEqual((TEA_JSON, TEA.hex(), {'id': 1, 'type': 'AVRO'}),
                         (tea['text'], tea['hex'], tea['schema']))
        self.assertIn('undecodable', truncated)
        self.assertIn('schema 256', unknown['undecodable'])
        self.assertEqual(UNKNOWN.hex(), unknown['text'])
        self.assertFalse(plain.keys() & {'schema', 'undecodable'})

    def test_api_searches_decoded_keys_and_values(self):
        for match, search in (('', '"amount":-7'), ('regex', 'item.*tea'),
                              ('key', 'o-1'), ('key-hex', KEY.hex())):
            self.assertEqual(['0'], [each['offset'] for each in self.records(
                match=match, search=search)], match)

    def test_api_refuses_changes_and_wrong_versions(self):
        for method in ('RegisterSchema', 'DeleteSchemas',
                       'AlterSchemaSettings'):
            self.assertIn(method, self.console.error('Schemas/' + method))
        for version in ('3', 'x', ''):
            self.assertIn('version', self.console.error('schema-diff', {
                'subject': 'orders-value', 'from': '1', 'to': version}))

    def test_list_has_levels_and_can_show_deleted_subjects(self):
        page = self.page
        page.go(view='schemas', filter='r')
        self.assertEqual([
            ['money.proto', 'Protobuf', '1', '5', 'backward'],
            ['orders-eu-value', 'Protobuf', '1', '6', 'backward'],
            ['orders-key', 'Avro', '1', '3', 'full'],
            ['orders-value', 'Avro', '2', '2', 'backward']], page.rows())
        page.find('[type=checkbox]').send_keys(' ')
        page.press('retired')
        page.see('This version is deleted')
        self.assertEqual('"int"\n', self.run_shown_command('schema get'))

    def test_topic_lists_only_its_subjects(self):
        self.page.go(view='topic', topic='orders')
        self.page.press('Schemas', '.tabs a')
        self.page.see('Latest version')
        self.assertEqual(['money.proto', 'orders-key', 'orders-value'],
                         [row[0] for row in self.page.rows()])

    def test_versions_are_compared_from_the_earlier_to_the_later(self):
        page = self.page
        page.go(view='subject', subject='orders-value')
        page.see(f'"default": {LARGE}', 'pre')
        page.press('since version 1')
        page.see('"limit"', 'ins')
        self.assertRegex(self.run_shown_command('diff'), r'\+ .*"limit"')
        page.press('Version 1')
        page.see('schema get orders-value 1')
        self.assertEqual(json.dumps(order()).encode(), page.download(
            'Download schema', 'orders-value-1.avsc'))
        page.fill(compare='Version 2')
        page.see('"limit"', 'ins')

    def test_a_long_difference_folds_its_equal_lines(self):
        # With a sanitizer, a compatibility check can exceed its time limit.
        run('barnabas schema set-level wide none')
        for kind in ('int', 'long'):
            register('wide', order(*(
                {'name': f'f{i}', 'type': kind if i == 2500 else 'int'}
                for i in range(5000))))
        self.page.go(view='subject', subject='wide', compare=1)
        self.page.see('"f2500"', 'pre')
        self.assertLess(len(self.page.text('pre')), 1000)
        self.page.press('', 'summary')
        self.page.see('"f0"', 'pre')

    def test_references_link_in_both_directions(self):
        self.page.go(view='subject', subject='orders-eu-value')
        self.page.press('money.proto')
        self.page.see('int64 cents', 'pre')
        self.page.press('orders-eu-value')
        self.page.see('message Bill', 'pre')

    def test_an_id_prefers_the_subject_of_its_topic(self):
        page = self.page
        page.go(view='topic', topic='orders')
        page.press('Avro, id 1')
        page.see('schema get orders-value 1')
        page.go(view='subject', id=1, subject='copies-value')
        page.see(ODD_SUBJECT, 'h1')
        self.assertEqual(order(), json.loads(self.run_shown_command('get')))

    def test_wrong_addresses_get_a_message(self):
        for route, text in (({'subject': 'absent'}, 'was not found'),
                            ({'id': 99}, 'UNKNOWN_SCHEMA'),
                            ({'id': 'x'}, 'no valid version or id')):
            self.page.go(view='subject', **route)
            self.page.see(text, '.banner')
        self.page.check_log(refusals=True)

    def test_undecodable_records_are_counted_and_explained(self):
        self.page.go(view='topic', topic='orders')
        self.page.see('2 records in this list cannot be decoded')
        self.page.press('2')
        self.page.see('00 00 00 01 00 ff', 'pre')
        self.page.see('no readable schema 256', '.banner')

    def test_other_formats_show_the_stored_bytes(self):
        page = self.page
        page.go(view='topic', topic='orders')
        page.see(TEA_JSON)
        page.fill(keyAs='Text', valueAs='Hex')
        page.see(TEA.hex())
        page.see(r'\u0003\u0006o-1')
        self.assertNotRegex(page.text(), 'decode|amount')

    def test_an_empty_message_with_its_id_in_a_header_is_decoded(self):
        produce('numbers', [{'value': '', 'headers': [
            {'name': '__value_schema_id', 'value': '\0\0\0\0\5\0'}]}])
        self.page.go(view='topic', topic='numbers')
        self.page.see('{"cents":0}')
        self.page.fill(valueAs='Hex')
        self.page.find('td .badge', 'empty')

    def test_shown_commands_find_the_decoded_record(self):
        for route in ({'view': 'record', 'offset': 0},
                      {'view': 'topic', 'search': '"amount":-7'},
                      {'view': 'topic', 'search': 'o-1', 'match': 'key'}):
            with self.subTest(route):
                self.page.go(topic='orders', **route)
                self.assertIn('amount', self.run_shown_command('--decode'))

    def test_copies_and_downloads_have_the_stored_bytes(self):
        page = self.page
        page.go(view='topic', topic='orders', **{'from': 'start'})
        page.see(TEA_JSON)
        self.assertEqual(consume('orders'), [
            json.loads(line) for line in
            page.download('Download all', 'orders.jsonl').splitlines()])
        page.press('0')
        self.assertEqual(TEA, page.download('Download value', 'value.bin'))
        self.assertEqual(
            TEA, base64.b64decode(self.copied('Copy value as base64')))
        self.assertEqual(json.loads(TEA_JSON),
                         json.loads(self.copied('Copy value as JSON')))

    def test_sending_and_its_commands_keep_the_stored_bytes(self):
        page = self.page
        page.go(view='record', topic='orders', offset=0)
        for offset, button in ((1, 'Send again'), (3, 'Edit and send')):
            page.press(button)
            page.fill(topic='copies\n')
            page.see('One record goes')
            run(page.text('dialog .command code'))
            page.press('Apply')
            page.see(f'at offset {offset}', '.toast')
        self.assertEqual([KEY.hex(), TEA.hex()] * 4, run(
            r"barnabas consume copies -o start -e -f '%k{hex} %v{hex}\n'"
        ).stdout.split())

    def test_preview_warns_about_json_without_a_schema_id(self):
        page = self.page
        page.go(view='record', topic='orders', offset=0)
        page.press('Edit and send')
        page.fill(valueKind='Text', value=TEA_JSON)
        page.press('Preview')
        page.see('The value has no schema id')
        self.assertNotIn('The key has no', page.text())


def frame_of(subject, name, text):
    pathlib.Path(name).write_text(text)
    [result] = ask(f'schema register {subject} {name}')['results']
    return int(result['id']).to_bytes(5, 'big')


def stored_bytes(content):
    return (content.encode() if isinstance(content, str)
            else base64.b64decode(content['base64']))


def sized(tag, content):
    return bytes([tag, len(content)]) + content


class EditTest(unittest.TestCase):
    """Each stored value has parts that its JSON does not show."""

    UNKNOWN_FIELD = b'\xf8\x06\x01'

    @classmethod
    def setUpClass(cls):
        os.chdir(pathlib.Path.home())
        cls.enterClassContext(dev_cluster.temporary())
        run('barnabas topic create avro proto json -p 1')
        either = ['int', 'long']
        cls.avro = frame_of('avro-value', 'a.avsc', json.dumps(order(
            {'name': 'large', 'type': 'long'}, {'name': 'one', 'type': either},
            {'name': 'price', 'type': {'type': 'bytes', 'precision': 30,
                                       'logicalType': 'decimal', 'scale': 2}},
            {'name': 'list', 'type': {'type': 'array', 'items': either}},
            {'name': 'map', 'type': {'type': 'map', 'values': either}})))
        cls.key = frame_of('avro-key', 'k.avsc', '"string"')
        cls.proto = frame_of('proto-value', 'p.proto', """syntax = "proto3";
            import "google/protobuf/any.proto";
            message Part { int32 n = 1; }
            message Box { uint64 id = 1; Part one = 2; repeated Part all = 3;
              oneof choice { int32 a = 4; int32 b = 5; }
              google.protobuf.Any any = 6; bytes raw = 7; }""")
        cls.console = cls.enterClassContext(Console())

    def store(self, topic, **record):
        """Returns the record as the console shows it."""
        produce(topic, [record])
        [shown] = (line['record'] for line in self.console.call(
            'records', {'topic': topic, 'limit': 1}) if 'record' in line)
        return shown

    def check_edits(self, topic, stored, edits, headers=()):
        """An edit replaces a text in the JSON, and bytes in the result."""
        text = self.store(topic, value=stored, headers=headers)['value']['text']
        for old, new, old_bytes, new_bytes, *warning in edits:
            with self.subTest(new):
                self.assertIn(old, text)
                self.assertIn(old_bytes, stored)
                [reply] = self.console.call('encode', {
                    'record': {'value': bytes_json(stored), 'headers': headers},
                    'valueJson': text.replace(old, new)})
                self.assertEqual(stored.replace(old_bytes, new_bytes),
                                 stored_bytes(reply['record']['value']))
                self.assertRegex(reply['remarks'], r'schema id \d+\.' + (
                    f'.*{warning[0]}' if warning else '$'))

    def avro_value(self):
        return (self.avro + b'\6t\xffa\x0e' + b'\xfe' + b'\xff' * 8 + b'\1' +
                b'\2\x20' + b'\x16\0\0' + b'\x7f' * 9 + b'\4\2\x22\2\x24\0' +
                b'\4\2z\2\x26\2y\0\x28\0')

    def test_avro_keeps_what_is_not_edited(self):
        self.check_edits('avro', self.avro_value(), [
            ('"amount":7', '"amount":8', b'a\x0e', b'a\x10'),
            ('[17,18]', '[1,18,17]', b'\4\2\x22\2\x24', b'\6\0\2\2\x24\2\x22'),
            ('"y":20', '"y":21', b'\2z\2\x26\2y\0\x28', b'\2y\0\x2a\2z\2\x26'),
            ('"one":16', '"one":{"long":1}', b'\2\x20', b'\2\2'),
            ('"one":16', '"one":1', b'\2\x20', b'\0\2', 'from long to int'),
            ('[17,18]', '[2]', b'\4\2\x22\2\x24', b'\2\0\4', 'may lose')])

    def test_protobuf_keeps_unknown_fields_and_its_message(self):
        def part(tag, number):
            return sized(tag, bytes([8, number]) + self.UNKNOWN_FIELD)

        message = (b'\x08' + b'\xff' * 9 + b'\1' + part(0x12, 11) +
                   part(0x1a, 12) + part(0x1a, 13) + b'\x20\x0e\x28\x0f' +
                   sized(0x32, sized(0x0a, b'type.googleapis.com/Part') +
                         part(0x12, 16)) +
                   sized(0x3a, b'\xff\0') + self.UNKNOWN_FIELD)
        edits = [*((f'"n":{number}', '"n":1', bytes([8, number]), b'\x08\1')
                   for number in (11, 13, 16)),
                 ('{"n":12},', '', part(0x1a, 12), b''),
                 ('12},{"n":13', '13},{"n":2', part(0x1a, 12) + part(0x1a, 13),
                  part(0x1a, 13) + sized(0x1a, b'\x08\2'), 'may lose'),
                 ('12},{"n":13', '1},{"n":2', part(0x1a, 12) + part(0x1a, 13),
                  part(0x1a, 1) + part(0x1a, 2), 'of their positions'),
                 ('"b":15,', '', b'\x20\x0e\x28\x0f', b'')]
        self.check_edits('proto', self.proto + b'\2\2' + message, edits)
        self.check_edits('proto', self.proto + b'\2\2' + message.replace(
            b'/Part', b'/Gone'), edits[:2])
        self.check_edits('proto', message, edits[:1], [{
            'name': '__value_schema_id',
            'value': bytes_json(self.proto + b'\2\2')}])

    def test_json_keeps_its_digits(self):
        frame = frame_of('json-value', 'j.json', '{"type": "object"}')
        self.check_edits(
            'json', frame + b'{"a":1.10,"b":123456789012345678901,"c":1}',
            [('"c":1', '\n  "c": 2', b'"c":1', b'"c":2')])

    def test_a_number_is_no_key_of_another_subject(self):
        letter = [{'name': '__dlq.errors.topic', 'value': 'avro'}]
        key = self.key + b'\4ab'
        self.assertEqual('"ab"', self.store(
            'json', key=key, value='', headers=letter)['key']['text'])
        for stored in key, self.key + b'\4':
            self.assertFalse({'schema', 'undecodable'} & self.store(
                'json', key=stored, value='')['key'].keys())

    def test_page_edits_and_produces_json(self):
        page = self.enterContext(Browser(self.console))

        def send(topic, preview, **values):
            page.fill(**values)
            page.press('Preview')
            page.see(preview, 'dialog')
            run(page.text('dialog .command code'))
            page.press('Apply')
            page.see(f'Stored in {topic}', '.toast')
            by_command, by_page = (
                (each['key'], stored_bytes(each['value']))
                for each in consume(topic)[-2:])
            self.assertEqual(by_command, by_page)
            return by_page

        stored = self.avro_value()
        shown = self.store('avro', key=self.key + b'\2k', value=stored)
        page.go(view='record', topic='avro', offset=shown['offset'])
        page.press('Edit and send')
        text = page.find('[name=value]').get_property('value')
        page.fill(value=text.replace('"amount": 7', '"amount": "x"'))
        page.press('Preview')
        page.see('field amount', 'dialog .banner')
        self.assertEqual(
            ((self.key + b'\2m').decode(), stored.replace(b'a\x0e', b'a\x10')),
            send('avro', 'The value keeps the schema id', key='"m"',
                 value=text.replace('"amount": 7', '"amount": 8')))
        page.go(view='topic', topic='proto')
        page.press('Produce')
        self.assertEqual(
            (None, self.proto + b'\2\2\x08\5'),
            send('proto', 'as Box with version 1 of proto-value',
                 value='{"id": 5}', valueMessage='Box'))
        page.check_log(refusals=True)


class WithoutRegistryTest(unittest.TestCase):

    def test_page_explains_the_level_and_notices_the_upgrade(self):
        self.enterContext(dev_cluster.temporary('--metadata-level 11'))
        produce('orders', [{'value': UNKNOWN}])
        with Console() as console, Browser(console) as page:
            page.go(view='topic', topic='orders')
            page.see(UNKNOWN.hex())
            page.press('Produce')
            page.press('Preview')
            page.see('One record goes')
            for route in (
                    {'view': 'topic', 'topic': 'orders', 'tab': 'schemas'},
                    {'view': 'subject', 'id': 1}, {'view': 'schemas'}):
                page.go(**route)
                page.see('no schema registry yet')
                page.see('cluster features upgrade')
            run('barnabas cluster features upgrade metadata --yes')
            page.see('There are no subjects')
            page.check_log(refusals=True)


if __name__ == '__main__':
    dev_cluster.main()
