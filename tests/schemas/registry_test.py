"""Tests the schema registry and its commands on three brokers."""

import base64
import contextlib
import itertools
import json
import os
import shlex
import sqlite3
import tempfile
import unittest
import uuid
from pathlib import Path

from harness import dev_cluster
from harness.commands import ask, run, wait_for
from rest import call, other_registry, record, urls

FINGERPRINTS = json.loads(
    Path(__file__).with_name('fingerprints.json').read_text())
ROWS = [{'id': 2**53 + number, 'zip': str(1000 + number), 'price': number + 0.5,
         'paid': number == 1, 'tags': ['ü"\n'] * number, 'to': {'n': -number}}
        for number in range(3)]
# For each type: the schema of ROWS, and the file that it uses.
FILES = {
    'avro': {
        'row.avsc': record(
            id='long', zip='string', price='double', paid='boolean',
            tags={'type': 'array', 'items': 'string'}, to=['null', 'a.To']),
        'lib/place.avsc': record('a.To', n='int')},
    'protobuf': {
        'row.proto': '''syntax = "proto3"; import "to.proto";
            message Row { int64 id = 1; string zip = 2; double price = 3;
              bool paid = 4; repeated string tags = 5; To to = 6; }''',
        'lib/to.proto': 'syntax = "proto3"; message To { sint64 n = 1; }'},
    'json': {
        'row.json': json.dumps({'properties': {
            'id': {'type': 'integer'}, 'zip': {'type': 'string'},
            'to': {'$ref': 'to.json'}}}, indent=1),
        'lib/to.json': '{"type": "object", "required": ["n"]}'}}
OPTIONS = 'syntax = "proto3"; message M {{ string a = 1 [{}]; }}'


def lines(values):
    return ''.join(json.dumps(each) + '\n' for each in values)


def query(statement):
    return [json.loads(line) for line in run(
        ['barnabas', 'sql', statement, '-o', 'jsonl']).stdout.splitlines()]


class RegistryTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(dev_cluster.temporary('--brokers 3'))
        cls.urls = urls()

    def setUp(self):
        os.chdir(tempfile.mkdtemp(dir=os.environ['TEST_TMPDIR']))
        os.mkdir('lib')

    def rest(self, *request, **options):
        """Each request goes to another broker."""
        self.urls.append(self.urls.pop(0))
        return call(self.urls[0], *request, **options)

    def register(self, subject, text, **more):
        return self.rest('POST', f'/subjects/{subject}/versions',
                         {'schema': text, **more})

    def fails(self, command, text, code=1, feed=''):
        done = run(command, check=False, feed=feed)
        self.assertEqual(code, done.returncode, done)
        self.assertIn(text, done.stderr)
        return done.stdout

    def test_all_types_give_the_same_records_and_rows(self):
        for kind, files in FILES.items():
            main = next(iter(files))
            for encoding, result in (('utf-8-sig', 'registered'),
                                     ('utf-16', 'unchanged')):
                for name, text in files.items():
                    Path(name).write_text(text, encoding, newline='\r\n')
                self.assertEqual([result] * 2, [each['result'] for each in ask(
                    f'schema register {kind}-value {main} -I lib')['results']])
            run(f'barnabas topic create {kind} -p 1')
            self.assertEqual([], query(f'SELECT zip FROM {kind}'))
            Path('rows').write_text(lines([*ROWS, {**ROWS[0], 'id': 'x'}]))
            self.fails(f'barnabas produce {kind} rows --schema latest',
                       'line 4')
            run(f'barnabas produce {kind} --schema 1', feed=lines(ROWS) + '\n')
            for flags in ('-o start', f'-g {kind}'):
                self.assertEqual(ROWS, list(map(json.loads, run(
                    f'barnabas consume {kind} {flags} -e --decode'
                    ).stdout.splitlines())))
            self.assertEqual(ROWS, query(
                f'SELECT id, zip, price, paid, tags, "to" FROM {kind}'))
        self.assertIn('`to` ROW<`n` INT>',
                      run('barnabas sql --flink-ddl avro').stdout)
        self.fails('barnabas schema delete to.proto -y', 'refers to', 5)

    def test_keys_are_typed_and_found_without_quotes(self):
        for part in ('key', 'value'):
            self.register(f'keyed-{part}', '"string"')
        run('barnabas produce keyed -K : --schema 1 --key-schema 1 -p 0',
            feed='a:"1"\nb:"2"\n')
        self.assertEqual('"2"\n', run(
            'barnabas consume keyed -o start -e --decode --grep-key b').stdout)
        self.assertEqual([{'k': 'a'}, {'k': 'b'}],
                         query('SELECT decode(_key) k FROM keyed'))

    def test_cells_get_their_types_and_times_their_order(self):
        self.register('cells-value', """syntax = "proto3";
            import "google/protobuf/timestamp.proto";
            message Row { int64 n = 1; optional string s = 2; bool b = 3;
              google.protobuf.Timestamp t = 4; }""", schemaType='PROTOBUF')
        run('barnabas produce cells -f csv --schema 1', feed=(
            'n,s,b,t\n007,007,0,2026-01-01T00:00:00.500001Z\n'
            '+5,,TRUE,2026-01-01T00:00:00.5Z\n'))
        self.assertEqual(
            [{'n': 5, 's': None, 'b': 1}, {'n': 7, 's': '007', 'b': 0}],
            query('SELECT n, s, b FROM cells ORDER BY t'))

    def test_likely_mistakes_are_named(self):
        Path('a.avsc').write_text(record(a=('int', 'x')))
        Path('a.json').write_text('{"a": 1}')
        for warning in ('nothing was compared', 'the default of R.a'):
            self.fails('barnabas schema check typo a.avsc', warning, 0)
        self.fails('barnabas schema register typo a.json', 'like a record', 2)
        run('barnabas topic create strict -c schema.validation=both')
        self.fails('barnabas produce strict a.json --dry-run', '--schema')

    def test_a_stored_position_does_not_pass_a_hidden_schema(self):
        Path('open.avsc').write_text(record('Open', a='int'))
        Path('hidden.avsc').write_text(record('Hidden', a='int'))
        Path('v.sql').write_text(
            'CREATE TABLE t(a); INSERT INTO t SELECT a FROM new.w;')
        Path('password').write_text('a long password')
        Path('steps').write_text("""
            barnabas schema register w-value open.avsc
            barnabas schema register hidden hidden.avsc
            for subject in w-value hidden; do
              echo '{"a":1}' | barnabas produce w -p 0 --schema $subject:1
            done
            barnabas security user create u --password-file password
            barnabas security acl create --allow User:u --consumer --topic w \\
              --group '*'
            for words in 'view run v.sql --db v.db' 'consume w -g g --decode'
            do
              barnabas $words -e --user u --password-file password 2>&1 |
                grep 'try: .*--subject'
              barnabas $words -e > printed
            done
            [ -s printed ]
            [ "$(sqlite3 v.db 'SELECT sum(a) FROM t')" = 2 ]
            """)
        run('barnabas dev run --secure -- bash -e steps')

    def test_fingerprints_do_not_change(self):
        for case in FINGERPRINTS:
            for text in case['texts']:
                self.assertEqual(case['guid'], self.register(
                    case['name'], text, **case['fields'])['guid'], text)

    def test_every_form_that_the_registry_returns_is_found_again(self):
        for kind, files in FILES.items():
            for name, text in files.items():
                Path(name).write_text(text)
            run(f'barnabas schema register form-{kind} {next(iter(files))} '
                '-I lib')
        subjects = [f'form-{kind}' for kind in FILES]
        for case in FINGERPRINTS:
            subjects.append(case['name'])
            self.register(subjects[-1], case['texts'][-1], **case['fields'])
        for name, text in (
                ('options', OPTIONS.format('debug_redact = true, (x) = 1')),
                ('groups', 'message M { optional group G=1 {} message N {} }')):
            subjects += [f'source-{name}', f'descriptor-{name}']
            self.register(subjects[-2], text, schemaType='PROTOBUF')
            self.register(subjects[-1], self.rest(
                'GET', f'/subjects/source-{name}/versions/1?format=serialized'
            )['schema'], schemaType='PROTOBUF')
        for subject, form in itertools.product(
                subjects, ('default', 'serialized', 'resolved')):
            found = self.rest(
                'GET', f'/subjects/{subject}/versions/1?format={form}')
            sent = {name: found[name] for name in
                    ('schema', 'schemaType', 'references') if name in found}
            for path in ('', '/versions'):
                self.assertEqual(found['id'], self.rest(
                    'POST', f'/subjects/{subject}{path}', sent)['id'], sent)

    def test_java_finds_an_avro_schema_with_references_and_comments(self):
        Path('lib/part.avsc').write_text('// A part.\n' + record('a.Part'))
        Path('whole.avsc').write_text('/* All. */' + record(p='a.Part'))
        run('barnabas schema register whole whole.avsc -I lib')
        stored = self.rest('GET', '/subjects/whole/versions/1')
        self.assertEqual(json.loads(record(p='a.Part')),
                         json.loads(stored['schema']))
        resolved = run('barnabas schema get whole --resolved').stdout
        self.assertEqual(stored['id'], self.register('whole', resolved)['id'])
        self.assertEqual(2, self.register(
            'whole', resolved.replace('"p"', '"p","doc":"New."'))['version'])

    def test_only_a_lookup_ignores_an_added_option(self):
        def send(path, options):
            return self.rest('POST', '/subjects/options' + path, {
                'schema': OPTIONS.format(options), 'schemaType': 'PROTOBUF'})

        send('/versions', 'deprecated = true')
        added = 'deprecated = true, (x) = 1'
        self.assertEqual(1, send('', added)['version'])
        self.assertEqual(40403, send('', 'deprecated = false'))
        Path('a.proto').write_text(OPTIONS.format(added))
        self.assertEqual(2, ask(
            'schema register options a.proto')['results'][0]['version'])
        self.assertEqual(3, send('/versions', added + ', (y) = 1')['version'])
        # The most similar version is found, although it is not the newest.
        self.assertEqual(2, send('', added + ', (z) = 1')['version'])

    def test_an_import_names_every_rule_that_it_drops(self):
        def version(number, properties):
            return {'subject': 'ruled', 'version': number, 'id': 8000 + number,
                    'schema': '"int"', 'metadata': {'properties': {
                        'confluent:version': str(number), **properties}}}

        with other_registry({
                '/subjects': ['ruled'], '/subjects/ruled/versions': [1, 2],
                '/subjects/ruled/versions/1': version(1, {}),
                '/subjects/ruled/versions/2': version(2, {'owner': 'sales'}),
                '/mode': {'mode': 'READONLY'},
                '/mode/ruled': {'mode': 'READONLY'},
                '/config/ruled': {
                    'compatibilityLevel': 'FULL', 'validateFields': False,
                    'defaultRuleSet': {'domainRules': [{'name': 'x'}]}},
        }) as url:
            command = f'barnabas dev run -- barnabas schema import --from {url}'
            self.fails(command, '1 version is refused')
            done = run(command + ' --drop-contracts')
        for text in ('ruled:2: its "metadata" is not', 'READONLY is not',
                     '"defaultRuleSet" is not', 'imported 2 versions'):
            self.assertIn(text, done.stderr)
        self.assertEqual(4, done.stderr.count('is not imported'), done.stderr)

    def test_an_import_stops_at_a_full_registry_and_continues_later(self):
        Path('all.json').write_text(json.dumps([
            {'subject': f's{i}', 'version': 1, 'id': i,
             'schema': record(f'R{i}', a=('string', 'x' * 30_000))}
            for i in range(1, 6)]))
        Path('steps').write_text("""
            barnabas config set cluster schema.registry.bytes=64KiB
            if barnabas schema import all.json 2> errors; then exit 1; fi
            [ "$(grep -c schema.registry.bytes errors)" = 1 ]
            barnabas config set cluster schema.registry.bytes=1MiB
            barnabas schema import all.json 2>&1 | grep 'imported 3'
            """)
        run('barnabas dev run -- bash -e steps')

    def test_transitive_levels_look_at_all_versions(self):
        for fields in ({'a': 'int'}, {}):
            self.register('levels', record(**fields))
        Path('3.avsc').write_text(record(a=('string', '')))
        check = 'barnabas schema check levels 3.avsc'
        for level in ('backward', 'forward', 'full', 'none'):
            run(f'{check} --level {level}')
        for level in ('backward', 'forward', 'full'):
            run(f'barnabas schema set-level levels {level}-transitive')
            self.fails(check, 'incompatible with version 1')
            self.assertEqual(409, self.register('levels', record(a='string')))
        self.assertIn('-      "name": "a",',
                      run('barnabas schema diff levels').stdout)
        run(f'barnabas schema delete levels 1 -y && {check}')
        self.register('levels', record(a=('string', '')))
        run('barnabas schema delete levels latest -y')
        self.assertNotIn('levels',
                         self.rest('GET', '/subjects?deletedOnly=true'))

    def test_rest_has_confluents_errors(self):
        subject = '/subjects/a%2Fb'
        body = {'schema': record('Gone')}
        by_id = '/schemas/ids/%d' % self.register('a%2Fb', record('Gone'))['id']
        for expected, *request in (
                (['a/b'], 'GET', by_id + '/subjects'),
                (40402, 'GET', subject + '/versions/2'),
                (40402, 'POST', '/compatibility/subjects/no/versions/1', body),
                ({'normalize': True}, 'PUT', '/config', {'normalize': True}),
                (42202, 'GET', subject + '/versions/0'),
                (40403, 'POST', subject, {'schema': '"int"'}),
                (42201, 'POST', subject + '/versions', {'schema': '{'}),
                (42209, 'POST', subject + '/versions', {'schema': '[' * 9999}),
                (42205, 'POST', subject + '/versions', {**body, 'id': 9}),
                (42205, 'POST', subject + '/versions',
                 {**body, 'ruleSet': {'domainRules': [{'name': 'x'}]}}),
                (400, 'POST', subject + '/versions', -1),
                (400, 'POST', subject, {**body, 'references': {}}),
                (40401, 'POST', '/subjects/no', {}),
                (42201, 'POST', subject, {}),
                # This is what `curl -d` sends.
                ({'normalize': True}, 'PUT', '/config', {'normalize': True},
                 {'Content-Type': 'application/x-www-form-urlencoded'}),
                ({}, 'GET', '/', None, {'Accept': 'text/html'}),
                (42208, 'GET', '/subjects/:.test:a/versions'),
                (42203, 'PUT', '/config', {'compatibility': 'SOME'}),
                (40408, 'GET', '/config/a%2Fb'),
                ({'mode': 'READONLY'}, 'PUT', '/mode/a%2Fb',
                 {'mode': 'READONLY'}),
                (42205, 'DELETE', subject),
                ({'mode': 'READONLY'}, 'DELETE', '/mode/a%2Fb'),
                (40405, 'DELETE', subject + '?permanent=true'),
                ([1], 'DELETE', subject),
                (40404, 'DELETE', subject),
                (40401, 'GET', subject + '/versions'),
                (json.loads(body['schema']), 'GET', by_id + '/schema'),
                ([1], 'DELETE', subject + '?permanent=True'),
                (403, 'POST', subject + '/versions', body,
                 {'Origin': 'http://localhost', 'Content-Type': 'text/plain'})):
            self.assertEqual(expected, self.rest(*request), request)
        wait_for('the id is unknown', lambda: self.rest('GET', by_id) == 40403)

    def test_max_id_is_the_highest_id_of_all_subjects(self):
        low, high = (self.register(name, record(name))['id']
                     for name in ('Low', 'High'))
        self.assertEqual(high, self.rest(
            'GET', f'/schemas/ids/{low}?fetchMaxId=true')['maxId'])
        self.assertNotIn('maxId', self.rest('GET', f'/schemas/ids/{low}'))

    def test_a_list_names_types_and_ignores_a_negative_offset(self):
        for name in ('listed1', 'listed2'):
            self.register(name, '"int"')
        listed = self.rest(
            'GET', f'/schemas?subjectPrefix=listed&offset={-2**63}')
        self.assertEqual(['AVRO'] * 2, [each['schemaType'] for each in listed])

    def test_brokers_validate_ids_in_both_protocols(self):
        run('barnabas topic create checked -p 1 -c schema.validation=value')
        own = self.register('checked-value', record('Own'))
        other = self.register('other', record('Other'))
        kcat = 'kcat -P -b $KAFKA_BOOTSTRAP_SERVERS -t checked value'
        produce = 'barnabas produce checked value -D "|||"'

        def accepted(value):
            Path('value').write_bytes(value)
            return {run(command, check=False).returncode == 0 for command in (
                kcat, kcat + ' -z zstd', produce, produce + ' -z lz4',
                produce + ' --transactional-id checked')} | {
                    'INVALID_RECORD' not in self.send('checked', value)}

        self.assertEqual({True}, accepted(own['id'].to_bytes(5)))
        self.assertEqual({False}, accepted(b'text' * 100))
        self.assertEqual({False}, accepted(other['id'].to_bytes(5)))
        self.register('checked-key', record('Other'))
        self.assertEqual({False}, accepted(other['id'].to_bytes(5)))
        run('barnabas topic alter checked -c "schema.subjects=a, other"')
        for _ in self.urls:
            # A broker catches up with the controller before it answers.
            self.rest('GET', '/subjects')
        self.assertEqual({True}, accepted(other['id'].to_bytes(5)))
        run('barnabas produce checked -K : -Z', feed='tombstone:\n')
        for guid in (uuid.UUID(own['guid']).bytes, b'x' * 16):
            self.send('checked', b'', b'\1' + guid)
        self.assertEqual('{}\n' * 12 + '\n{}\n', run(
            'barnabas consume checked -o start -e --decode').stdout)

    def send(self, topic, value, header=None):
        """Sends a structured record, and returns the output."""
        sent = {'value': base64.b64encode(value).decode()}
        if header:
            sent['headers'] = [{'name': '__value_schema_id',
                                'value': base64.b64encode(header).decode()}]
        done = run('barnabas rpc Producer/Produce -d ' + shlex.quote(json.dumps(
            {'batches': [{'topic': {'name': topic},
                          'structured': {'records': [sent]}}]})), check=False)
        return done.stdout + done.stderr

    def test_what_cannot_be_decoded_is_kept_and_counted(self):
        frame = self.register('mixed-value', record(a='int'))['id'].to_bytes(5)
        Path('values').write_bytes(b'||'.join(
            [frame + b'\4', frame, b'\0\1\1\1\1{"a":5}', b'\0\1\1\1\1x']))
        run('barnabas produce mixed values -D "||" -p 0')
        self.assertEqual(4, self.fails(
            'barnabas consume mixed -o start -e --decode -f "%v||"',
            '2 records could not be decoded').count('||'))
        self.assertEqual([{'a': 7, 'f': 7, 'e': 2}], query(
            "SELECT sum(a) a, sum(field(_value, 'a')) f, count(_error) e "
            'FROM mixed'))

    def test_only_a_new_or_rebuilt_view_decodes(self):
        self.register('viewed-value', record(a='int'))
        Path('v.sql').write_text(
            'CREATE TABLE t(a); INSERT INTO t SELECT a FROM new.viewed;')

        def values_after(flags='', change=''):
            run('barnabas produce viewed --schema latest', feed='{"a":1}')
            run(f'barnabas view run v.sql --db v.db -e -y {flags}')
            with contextlib.closing(sqlite3.connect('v.db')) as file:
                file.executescript(change)
                return [row[0] for row in file.execute('SELECT a FROM t')]

        self.assertEqual([1], values_after())
        self.assertEqual([1, 1], values_after(
            change="DELETE FROM _view WHERE name = 'decodes schemas'"))
        self.assertEqual([1, 1, None], values_after())
        self.assertEqual([1] * 4, values_after('--rebuild'))

    def test_an_import_keeps_everything_or_changes_nothing(self):
        self.register('z%2Fpart', record('Part'))
        self.register('copied', record(p='Part'), references=[
            {'name': 'Part', 'subject': 'z/part', 'version': 1}])
        self.register('copied', record())
        run('barnabas schema delete copied 1 -y && barnabas schema set-level '
            'copied full && barnabas schema export > all.json')
        Path('own.avsc').write_text(record('Taken'))
        Path('steps').write_text(f'''
            barnabas schema register own own.avsc
            if barnabas schema import all.json; then exit 1; fi
            [ "$(barnabas schema list -o name)" = own ]
            barnabas schema delete own --permanent -y
            barnabas schema import --from {self.urls[0]}
            barnabas schema export | cmp - all.json
            barnabas schema import all.json 2>&1 | grep 'imported 0'
            ''')
        run('barnabas dev run -- bash -e steps')

    def test_an_import_reserves_refused_and_removed_ids(self):
        self.register('kept', record('Kept'))
        run('barnabas schema import - --skip-invalid', check=False,
            feed=json.dumps([{'subject': 'refused', 'version': 1, 'id': 6000,
                              'schema': 5}]))
        Path('new.avsc').write_text(record('AfterImport'))
        run('barnabas schema register removed new.avsc')
        removed, = (each['id'] for each in json.loads(
            run('barnabas schema export').stdout)['schemas']
                    if each['subject'] == 'removed')
        self.assertGreater(removed, 6000)
        run('barnabas schema delete removed --permanent -y && '
            'barnabas schema export > all.json')
        for source in ('all.json', f'--from {self.urls[0]}'):
            run(f'barnabas dev run -- bash -ec "barnabas schema import {source}'
                '; barnabas schema export > after.json"')
            after = json.loads(Path('after.json').read_text())
            self.assertEqual(removed, after['highestId'])

    def test_an_import_skips_the_users_of_a_refused_version(self):
        self.register('inner', record('Inner', a='int'))
        done = run('barnabas schema import - --skip-invalid', check=False,
                   feed=json.dumps([
                       {'subject': 'inner', 'version': 1, 'id': 7001,
                        'schema': record('Inner', b='string')},
                       {'subject': 'outer', 'version': 1, 'id': 7002,
                        'schema': record(i='Inner'), 'references': [{
                            'name': 'Inner', 'subject': 'inner',
                            'version': 1}]}]))
        self.assertIn('outer:1: it refers to a refused version', done.stderr)

    def test_an_import_restores_the_id_of_a_schema_registered_again(self):
        for name in ('int', 'long', 'double'):
            Path(f'{name}.avsc').write_text(record(a=name))
        Path('steps').write_text("""
            add() {
              barnabas schema register t-value $1.avsc
              echo '{"a":1}' | barnabas produce t -p 0 --schema latest
            }
            add int; add long; add double
            barnabas schema export > all.json
            barnabas schema delete t-value --permanent -y
            add int
            barnabas schema import all.json
            barnabas schema import all.json 2>&1 | grep 'imported 0'
            barnabas consume t -o start -e --decode
            barnabas schema export > after.json
            barnabas schema delete t-value --permanent -y
            add long
            barnabas schema import all.json 2>&1 | grep 'nothing was imported'
            """)
        run('barnabas dev run -- bash -e steps')
        after = json.loads(Path('after.json').read_text())['schemas']
        self.assertEqual(
            [(1, 4, False), (2, 2, False), (3, 3, False), (4, 1, True)],
            [(each['version'], each['id'], 'deleted' in each)
             for each in after])


if __name__ == '__main__':
    dev_cluster.main()
