"""Decimals of Avro in `barnabas sql`, and missing schemas in views."""

import json
import os
import pathlib

from harness import dev_cluster
from harness.commands import run
from harness.sql_topics import produce
from harness.view_kills import stored

LONG = '1.000000000000000001'
WARNING = 'the tables may be wrong'


def record(name, **fields):
    return {'type': 'record', 'name': name, 'fields': [
        {'name': field, 'type': kind} for field, kind in fields.items()]}


def decimal(scale):
    return {'type': 'bytes', 'logicalType': 'decimal', 'precision': 38,
            'scale': scale}


def fill(topic, schema, *values):
    run(f'barnabas schema register {topic}-value - --type avro',
        feed=json.dumps(schema))
    produce(topic, [{'key': 'k', 'value': each} for each in values],
            '--schema=latest')


def select(rest):
    """Returns the rows and the warnings."""
    done = run(['barnabas', 'sql', '-o', 'csv', '--no-headers',
                f'SELECT {rest}'])
    return done.stdout.strip(), done.stderr


def view(name, rest, flags=''):
    """Returns the warnings."""
    pathlib.Path(f'{name}.sql').write_text(
        f'CREATE TABLE t(a); INSERT INTO t SELECT {rest};')
    return run(f'barnabas view run {name}.sql --db {name}.db -e -q '
               f'{flags}').stderr


class SchemasTest(dev_cluster.ClusterTest):

    def setUp(self):
        os.chdir(pathlib.Path.home())

    def test_nested_decimals_are_numbers(self):
        fill('changes', record('Change', after=['null', record(
            'Row', p=['null', decimal(2)], code='string',
            parts={'type': 'array', 'items': decimal(1)})]), {'after': None},
            *({'after': {'p': each, 'code': '1.5', 'parts': ['1.0', '-0.5']}}
              for each in ('9.50', '100.00', '20.00', None)))
        self.assertEqual(('100,1,text,4', ''), select(
            "max(after ->> 'p'), sum(after ->> 'p' > 50), "
            "max(typeof(after ->> 'code')), sum(after ->> '$.parts[1]' < 0) "
            'FROM changes'))

    def test_only_the_branch_with_a_decimal_is_a_number(self):
        fill('either', [
            record('A', v={'type': 'map', 'values': decimal(1)}),
            record('B', v={'type': 'map', 'values': 'string'})],
            *({'@type': name, 'v': {'p': '1.5'}} for name in 'AB'))
        self.assertEqual(('real\ntext', ''),
                         select("typeof(v ->> 'p') FROM either"))

    def test_rounding_a_decimal_gives_a_warning(self):
        fill('wide', record('Wide', v=decimal(18), short=decimal(18),
                            o=record('Inner', p=decimal(18))),
             {'v': LONG, 'short': '1.5', 'o': {'p': LONG}})
        for each in 'v = 1', 'count(DISTINCT v)', 'v, v + 1', "o, o ->> 'p'":
            self.assertIn('15 digits', select(f'{each} FROM wide')[1], each)
        self.assertIn('15 digits', view('wide', 'v FROM new.wide'))
        for each in '*', 'v, short + 1', "decode(_value) ->> '$.o.p'":
            rows, warnings = select(f'{each} FROM wide')
            self.assertEqual((True, ''), (LONG in rows, warnings), each)

    def test_a_whole_decimal_has_64_bits(self):
        fill('whole', record('Whole', v=decimal(0)), {'v': str(2**53 + 1)},
             {'v': str(10**17)})
        self.assertEqual((str(2**53 + 1), ''), select('min(v) FROM whole'))

    def test_a_view_warns_of_a_missing_schema_until_a_rebuild(self):
        fill('late', record('Early', a='int'), {'a': 1})
        produce('late', [{'key': 'l', 'value': (900).to_bytes(5) + b'\x0a'}])
        views = {'column': 'a FROM new.late',
                 'function': "field(_value, 'a') FROM new.late",
                 'joined': 'l.a FROM new.late JOIN latest.late l USING(_key)'}
        for name, rest in views.items():
            self.assertRegex(view(name, rest), WARNING + '.*schema 900')
        run('barnabas schema import -', feed=json.dumps([{
            'subject': 'imported', 'version': 1, 'id': 900,
            'schema': json.dumps(record('Late', a='int'))}]))
        for name, rest in views.items():
            self.assertIn(WARNING, view(name, rest))
            self.assertEqual('', view(name, rest, '--rebuild -y'))
            self.assertEqual([(6,)],
                             stored(f'{name}.db', 'SELECT sum(a) FROM t'))

    def test_a_later_timestamp_of_a_view_is_ordered_by_time(self):
        fill('times', record('Event', a='int'), {'a': 1})
        view('times', 'a FROM new.times WHERE 0')
        run('barnabas schema set-level times-value none')
        for unit, digits in ('millis', '500'), ('micros', '500001'):
            fill('times', record('Event', at={
                'type': 'long', 'logicalType': f'timestamp-{unit}'}),
                {'at': f'2026-03-01T12:00:00.{digits}Z'})
        view('times', "at FROM new.times WHERE at > '2026-03-01T12:00:00.500Z'")
        self.assertEqual([('2026-03-01T12:00:00.500001Z',)],
                         stored('times.db', 'SELECT a FROM t'))

    def test_binary_values_give_a_view_no_warning(self):
        produce('binary', [{'value': b'\0\1\2\3\4\5'}])
        self.assertEqual('', view('binary', 'hex(_value) FROM new.binary'))


if __name__ == '__main__':
    dev_cluster.main()
