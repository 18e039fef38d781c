"""Subjects, and records with a schema, in the console's API and on its page."""

import base64
import json
import os
import pathlib
import unittest

from harness import dev_cluster
from harness.browser import Browser
from harness.commands import run
from harness.console import Console
from harness.sql_topics import consume, produce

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
        page.see('These are the stored bytes', 'dialog')
        page.fill(valueKind='Text', value=TEA_JSON)
        page.press('Preview')
        page.see('The value has no schema id')
        self.assertNotIn('The key has no', page.text())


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
