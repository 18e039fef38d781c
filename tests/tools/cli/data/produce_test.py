"""Tests how `produce` reads and checks its input, on a real cluster."""

import json
import os
import pathlib
import re
import subprocess
import sys
import unittest
import zlib

from harness import commands, dev_cluster
from harness.commands import run
from harness.sql_topics import consume, produce

Done = subprocess.CompletedProcess[str]


def setUpModule() -> None:
    unittest.addModuleCleanup(run, 'barnabas dev stop', check=False)
    dev_cluster.start('--data data')


class ProduceTest(unittest.TestCase):
    """Each test has its own topic."""

    def setUp(self) -> None:
        self.topic = self.id().rpartition('.')[2]

    def create(self, flags: str) -> None:
        run(f'barnabas topic create {self.topic} {flags}')

    def produce(self, data: str | bytes, flags: str, before: str = '') -> Done:
        """Writes `data` to the file "in". The output has the stored values."""
        pathlib.Path('in').write_bytes(
            data.encode() if isinstance(data, str) else data)
        line = f'{before} barnabas produce {self.topic} -q {flags}'
        return subprocess.run(
            ['bash', '-c', line + r" --output-format '%v\n'"], check=False,
            capture_output=True, encoding='utf-8', errors='replace',
            timeout=commands.PATIENCE_S)

    def assert_stored(self, done: Done, *values: str) -> None:
        self.assertEqual((0, '', [*values, '']), (
            done.returncode, done.stderr, done.stdout.split('\n')))

    def assert_refused(self, done: Done, pattern: str) -> None:
        self.assertNotEqual(0, done.returncode)
        self.assertEqual('', done.stdout)
        self.assertRegex(done.stderr, 'nothing was sent.*' + pattern)


class SearchTest(ProduceTest):

    def test_grep_finds_characters_that_json_has_escaped(self) -> None:
        values = [json.dumps({'q"': 'Köln 😀'}), r'["a\/b"]',
                  r'"K\\u00f6ln"', r'"K\u00f6ln', r'"\ud83d"']
        self.assert_stored(self.produce('\n'.join(values), 'in'), *values)
        for flags, offsets in (("--grep 'Köln 😀'", '0'), ('--grep a/b', '1'),
                               ("--grep-regex '(?i)KÖLN'", '0'),
                               ('--grep u00f6', '023')):
            self.assertEqual(offsets, run(
                f'barnabas consume {self.topic} -o start -e -f %o {flags}'
            ).stdout)


class CheckTest(ProduceTest):

    def test_a_late_fault_sends_nothing_and_creates_no_topic(self) -> None:
        pathlib.Path('good').write_text('a,b\n1,2\n')
        data = b'a,b\n' + b'1,2\n' * 30_000 + b'\xe9,2\n'
        for files in ('in', '< in', 'good in', 'good - < in', 'in --dry-run'):
            with self.subTest(files):
                self.assert_refused(self.produce(data, '-f csv ' + files),
                                    'line 30002')
        self.assertNotIn(self.topic, run('barnabas topic list').stdout)

    def test_unreadable_settings_are_reported_if_they_matter(self) -> None:
        self.create('')
        admin = '--user chief --password-file chief'
        run('umask 077; barnabas security user create chief > chief && '
            'barnabas security user create clerk > clerk && '
            'barnabas security role add admin User:chief && '
            f'barnabas security acl create {admin} --allow User:clerk '
            f'--producer --topic {self.topic} && '
            f'barnabas security authorization on --yes {admin}')
        self.addCleanup(
            run, f'barnabas security authorization off --yes {admin}')
        keyed, plain = '{"key":1,"value":1}\n', '{"value":1}\n'
        for data, warnings in ((keyed, 0), (plain, 0), (keyed + plain * 2, 1),
                               ('{"value":1,"timestampMs":5}', 1)):
            done = self.produce(
                data, 'in -f json --user clerk --password-file clerk')
            self.assertEqual((0, warnings), (
                done.returncode, done.stderr.count('not checked')), data)

    def test_standard_input_continues_at_its_position(self) -> None:
        self.assert_stored(
            self.produce('title\nk:v\n', '-K :', 'exec < in; read -r;'), 'v')

    def test_rules_of_the_topic_refuse_the_file_or_one_record(self) -> None:
        self.create('-c cleanup.policy=compact -c max.message.bytes=2000')
        good = '0,1700000000000,k,good\n'
        for line, cause in (('1,1700000000000,k,v', 'partitions 0 to 0'),
                            ('0,99000000000000,k,v', 'after.max.ms'),
                            ('0,1700000000000,,v', 'no key'),
                            ('0,1700000000000,k,' + 'v' * 2000, 'is 2000')):
            with self.subTest(cause):
                data = good * 20 + line + '\n' + good * 20
                flags = 'in -Z -f %p,%d,%k,%v'
                self.assert_refused(self.produce(data, flags),
                                    'line 21 of in.*' + cause)
                done = self.produce(data, flags + ' --skip-invalid')
                self.assertEqual('good\n' * 40, done.stdout)
                self.assertIn('1 of 41 records not stored', done.stderr)

    def test_the_size_limit_is_that_of_the_broker(self) -> None:
        self.create('-c max.message.bytes=2000')
        fits = 'x' * 1925
        flags = '-k k -H a=b'
        self.assert_stored(self.produce(f'a\n{fits}\nb', flags + ' in'),
                           'a', fits, 'b')
        self.assert_refused(self.produce(fits + 'x', flags + ' in'), '2001')
        self.assertIn('BATCH_TOO_LARGE',
                      self.produce(fits + 'x', flags, 'cat in |').stderr)
        self.assert_stored(self.produce(fits * 9, 'in -z zstd'), fits * 9)

    def test_the_size_counts_in_the_codec_of_the_topic(self) -> None:
        self.create('-c max.message.bytes=2000 '
                    '-c compression.type=uncompressed')
        self.assert_refused(self.produce('a\n' + 'x' * 3000, 'in -z zstd'),
                            'line 2')

    def test_a_missing_topic_has_the_limits_of_the_cluster(self) -> None:
        self.assert_refused(self.produce('a\n' + 'x' * 2**20, 'in'), 'line 2')
        self.assertNotIn(self.topic, run('barnabas topic list').stdout)


class FormatTest(ProduceTest):

    def test_encodings_agree_with_python(self) -> None:
        upper = bytes(range(0x80, 0x100)).decode('cp1252', 'ignore')
        for name, text in (('Windows-1252', upper), ('ISO-8859-1', upper[-96:]),
                           ('utf-16le', '茶😀'), ('utf-16be', '茶😀'),
                           ('utf-16', '茶😀')):
            with self.subTest(name):
                self.assert_stored(self.produce(f'{text}\r\n'.encode(name),
                                                f'in --encoding {name}'), text)

    def test_doubtful_input_warns_despite_quiet(self) -> None:
        for data, flags, warning in (
                (b'\n[\n {"a": 1}\n]\n', '', '-f documents'),
                (b'{"a": 1,\n "b": 2}\n', '', '-f documents'),
                (b'[{"a": 1}, {"a": 2}]', '', 'list is one record'),
                (b'a\ncaf\xe9\n', '', 'line 2 is not UTF-8'),
                (b'caf\xc3\xa9\n', '--encoding cp1252', 'like UTF-8'),
                (b'5 \x80\n', '--encoding latin1', 'like Windows-1252'),
                (b'a,b\n1,2\n', '--encoding utf-16', 'probably wrong'),
                (b'tea,12\nmilk,5\n', '-f csv', '--names'),
                (b'ann,Bern\nbob,Bern\n', '-f csv', '--names'),
                (b'a,b\nx,1\nTotal,1\n', '-f csv', 'like a total'),
                (b'a,b\n,kg\nx,1\ny,2\n', '-f csv', 'names or units'),
                (b'a,b\n1\n2,3\n', '-f csv', 'line 2 has only 1 of 2')):
            for file, pipe in (('in', ''), ('', 'cat in |')):
                with self.subTest(data=data, pipe=pipe):
                    done = self.produce(data, f'{file} {flags}', pipe)
                    self.assertEqual(0, done.returncode)
                    self.assertEqual(1, done.stderr.count(warning), done.stderr)

    def test_ordinary_lines_do_not_warn(self) -> None:
        for line in ('[INFO] up', '[2026-01-13 10:00] up', '[{"a": 1}]', '{}'):
            self.assert_stored(self.produce(f'{line}\n' * 2, 'in'), line, line)

    def test_damaged_input_is_refused(self) -> None:
        for data, flags, cause in (
                (b'a,b,c\n1,2,3\n4,5', '-f csv', 'line 3.*cut off'),
                (b'[{"a": 1},', '-f documents', 'cut off'),
                (b'[{},\n{"a": 1 000}]', '-f documents', 'line 2.*not JSON'),
                (b'{"a":1}{}', '-f documents --key-column a', 'no field'),
                (b'a\n\x81\n', '--encoding cp1252', 'line 2.*0x81'),
                (b'a\n\xe9\n', '--encoding utf-8', 'line 2.*not UTF-8')):
            with self.subTest(data):
                self.assert_refused(self.produce(data, 'in ' + flags), cause)

    def test_names_supply_or_replace_the_header(self) -> None:
        flags = 'in -f csv --names a,b'
        rows = '{"a":"1","b":"2"}', '{"a":"3","b":"4"}'
        self.assert_stored(self.produce('1;2\n3;4', flags), *rows)
        self.assert_stored(
            self.produce('x;y\n1;2\n3;4', flags + ' --header-line 1'), *rows)

    def test_documents_do_not_depend_on_their_layout(self) -> None:
        items = [{'a ]': ['" }\\', {}]}, [1, [2]], 'x, y', None, 1.5] * 2000
        values = [json.dumps(item, separators=(',', ':')) for item in items]
        for indent in (None, 2):
            self.assert_stored(self.produce(json.dumps(items, indent=indent),
                                            'in -f documents'), *values)

    def test_a_typed_column_has_one_type_in_the_whole_file(self) -> None:
        data = 'n,code,id\n' + '1.10,7,1\n' * 30 + f',007,{2**53 + 1}\n'
        self.assert_stored(self.produce(data, 'in -f csv --typed'),
                           *['{"n":1.10,"code":"7","id":"1"}'] * 30,
                           '{"n":null,"code":"007","id":"9007199254740993"}')
        self.assertIn('column "code" has text in line 32',
                      self.produce(data, '-f csv --typed', 'cat in |').stderr)

    def test_crc32_assigns_keys_as_librdkafka_does(self) -> None:
        self.create('-p 7')
        keys = [f'clé{i}' for i in range(50)]
        done = run(f'barnabas produce {self.topic} -K : --partitioner crc32 '
                   r"--output-format '%k %p\n'", feed=':\n'.join([*keys, '']))
        self.assertCountEqual(
            [f'{key} {zlib.crc32(key.encode()) % 7}' for key in keys],
            done.stdout.splitlines())


class SchemaTest(ProduceTest):

    READING = """syntax = "proto3"; enum Sky { CLEAR = 0; RAIN = 1; }
        message Reading { string station_name = 1; double celsius = 2;
          sint64 n = 3; bool ok = 4 [json_name = "fine"]; Sky sky = 5;
          optional int32 wind = 6;
          repeated int32 all = 7; }"""
    HEADER = 'station_name,celsius,n,ok,sky,wind,all\n'

    def register(self, subject: str, text: str, kind: str = 'avsc') -> bytes:
        """Returns the frame of the schema. TOPIC in `subject` is replaced."""
        pathlib.Path(f'schema.{kind}').write_text(text)
        [result] = commands.ask(
            f'schema register {subject.replace("TOPIC", self.topic)} '
            f'schema.{kind}')['results']
        return int(result['id']).to_bytes(5, 'big')

    def load(self, data: str, flags: str = '-f csv') -> tuple[str, str]:
        """Returns the warnings, and the new records as "KEY|VALUE"."""
        done = run(f'barnabas produce {self.topic} -p 0 -q --schema latest '
                   f"{flags} --output-format '%o\\n'", feed=data)
        return done.stderr, run(
            f'barnabas consume {self.topic} -p 0 -o {done.stdout.split()[0]} '
            r"-e --decode -f '%k|%v\n'").stdout

    def test_each_field_that_becomes_zero_is_named_once(self) -> None:
        self.create('-p 1')
        self.register('TOPIC-value', self.READING, 'proto')
        for data, flags in (
                (self.HEADER + 'a,,,,,,\n,, ,,,,[]\n', '-f csv'),
                (self.HEADER + 'a,,,,,,\n', '-f csv --typed'),
                ('station_name,wind\na,1\nb,2\n', '-f csv'),
                ('station_name,fine\na,\n', '-f csv'),
                ('{"celsius":null,"n":null,"ok":null,"sky":null,"wind":null}',
                 '')):
            self.assertCountEqual(
                [('celsius', '0.0'), ('n', '0'), ('ok', 'false'),
                 ('sky', '"CLEAR"')],
                re.findall(r'field (\w+) is stored as (\S+)',
                           self.load(data, flags)[0]), data)
        self.assertEqual('', self.load(self.HEADER + ',0,0,false,CLEAR,,\n')[0])

    def test_irregular_files_give_the_records_of_a_clean_one(self) -> None:
        self.create('-p 1')
        self.register('TOPIC-value', self.READING, 'proto')
        flags = '-f csv --key-column n'
        clean = self.HEADER + 'a b,1.5,7,true,RAIN,,[1]\n" c ",2,8,no,RAIN,3,\n'
        expected = self.load(clean, flags)
        self.assertIn('8|{"station_name":" c ",', expected[1])
        rows = clean.removeprefix(self.HEADER)
        for data in (self.HEADER.upper() + rows,
                     'Station Name,Celsius,N,Ok,Sky,Wind,All\n' + rows,
                     clean.replace('station_name', 'stationName'),
                     clean.replace(',', ', '), clean.replace(',', ' ; '),
                     clean.replace('\n', ' \r\n'),
                     self.HEADER + rows.replace(',', ', '),
                     self.HEADER.replace(',', ', ') + ' ' + rows,
                     clean.replace('true,RAIN', ' true , RAIN')):
            self.assertEqual(expected, self.load(data, flags), data)

    def test_spaces_and_names_that_matter_are_kept(self) -> None:
        self.create('-p 1')
        self.register('TOPIC-value', json.dumps({
            'type': 'record', 'name': 'R', 'fields': [
                {'name': name, 'type': ['null', kind]} for name, kind in (
                    ('id', 'string'), ('ID', 'bytes'), ('text', 'string'))]}))
        self.assertEqual(
            ('', '|{"id":"a","ID":"AA==","text":" b"}\n'
                 '|{"id":"c","ID":null,"text":"d"}\n'),
            self.load('id,ID,TEXT\na, AA==, b\nc,,d\n'))
        for header, error in (('Id,text', 'fits several fields'),
                              ('TEXT,text', 'TEXT: R has no such field')):
            self.assert_refused(self.produce(
                header + '\na,b\n', 'in -f csv --schema latest'), error)

    def test_only_keys_of_the_topic_are_decoded_or_reported(self) -> None:
        self.create('-p 1')
        value = self.register('TOPIC-value', '"int"')
        foreign = self.register('TOPIC-key.other', '"long"')
        own = self.register('TOPIC-key', '"string"')
        stored = [value + b'\x31\x2d\0', foreign + b'\x81\x82\3',
                  foreign + b'\x81', b'\0\1\0\0\0{ }']
        produce(self.topic, [{'key': key, 'value': value + b'\2'} for key in (
            *stored, own + b'\4ab', foreign + b'\2')])

        def keys() -> list[object]:
            return [each['key'] for each in consume(self.topic, '--decode')]

        self.assertEqual(
            [each['key'] for each in consume(self.topic)[:4]] + ['"ab"', '1'],
            keys())
        run(f'barnabas schema delete {self.topic}-key --yes')
        self.assertEqual('"ab"', keys()[4])
        run(f'barnabas topic alter {self.topic} '
            f'-c schema.subjects={self.topic}-key.other')
        done = run(f'barnabas consume {self.topic} -o start -e --decode '
                   "-f '%k{hex} '", check=False)
        self.assertEqual(b'-24705'.hex(), done.stdout.split()[1])
        self.assertIn('at offset 2 cannot be decoded: key', done.stderr)
        run(f'barnabas topic alter {self.topic} -c schema.validation=value')
        self.assertNotIn('-24705', keys())


if __name__ == '__main__':
    os.chdir(commands.prepare(sys.argv[1:4]))
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
