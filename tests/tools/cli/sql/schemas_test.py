"""Decimals, keys and missing schemas in `barnabas sql` and in views."""

import base64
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


def view(name, rest, flags='', columns='a'):
    """Returns the warnings."""
    pathlib.Path(f'{name}.sql').write_text(
        f'CREATE TABLE t({columns}); INSERT INTO t SELECT {rest};')
    return run(f'barnabas view run {name}.sql --db {name}.db -e -q '
               f'{flags}').stderr


def connect_bytes(units):
    return base64.b64encode(units.to_bytes(
        units.bit_length() // 8 + 1, signed=True)).decode()


class SchemasTest(dev_cluster.ClusterTest):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        fill('ledger', record(
            'Entry', id='int', amount=['null', decimal(2)], real='double',
            after=record('After', cost=decimal(2), kg='double', parts={
                'type': 'array', 'items': decimal(2)})),
            *({'id': i, 'amount': each, 'real': float(each), 'after': {
                'cost': each, 'kg': float(each), 'parts': [each]}}
              for i, each in enumerate(('0.10', '0.20', '-0.30'))))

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
        for each in '*', 'v, sum(short)', "decode(_value) ->> '$.o.p'":
            rows, warnings = select(f'{each} FROM wide')
            self.assertEqual((True, ''), (LONG in rows, warnings), each)

    def test_sums_of_decimals_are_exact(self):
        for rest in (
                'sum(amount) FROM ledger', 'total(-amount) FROM ledger',
                'sum(DISTINCT amount) FILTER (WHERE id < 9) FROM ledger',
                "sum(after ->> 'cost') FROM ledger GROUP BY _key",
                "sum(after ->> '$.parts[0]') FROM ledger",
                "sum(field(_value, 'amount')) FROM ledger",
                "sum(value) FROM ledger, json_each(after, '$.parts')",
                "sum(atom) FROM ledger, json_tree(after) WHERE key = 'cost'",
                "sum(value) FROM ledger, json_each(after) WHERE key = 'cost'",
                "sum(after ->> ('$.' || 'cost')) FROM ledger",
                "sum(json_set('{}', '$.a', amount) ->> 'a') FROM ledger",
                'sum(x) FROM (SELECT sum(coalesce(amount, 0)) x FROM ledger '
                'GROUP BY id)',
                'sum(b.amount) FROM ledger a JOIN ledger b USING(id)',
                'sum(amount) OVER (ORDER BY id) FROM ledger ORDER BY id DESC '
                'LIMIT 1',
                'sum(decimal_mul(amount, 3)) FROM ledger',
                'sum(decimal_sub(amount, amount)) FROM ledger',
                '1 WHERE 0; CREATE TABLE c AS SELECT amount x FROM ledger; '
                'SELECT sum(x) FROM c'):
            self.assertEqual(('0', ''), select(rest), rest)
        self.assertEqual(('0.1\n0.3\n-0.1', ''), select(
            'sum(amount) OVER (ORDER BY id ROWS 1 PRECEDING) FROM ledger'))

    def test_doubles_keep_their_sums_and_get_no_warning(self):
        [(total,)] = stored(':memory:', 'SELECT sum(column1) FROM '
                            '(VALUES (0.1), (0.2), (-0.3))')
        for each in 'real', "after ->> 'kg'", 'CAST(amount AS REAL)':
            self.assertEqual((repr(total), ''), select(
                f'sum({each}) + 0 FROM ledger WHERE amount < 1'), each)

    def test_other_arithmetic_with_decimals_names_an_exact_way(self):
        for each, way in {
                'amount + 1': 'decimal_add', 'id * amount': 'decimal_mul',
                'max(amount) - min(amount)': 'decimal_sub',
                'sum(amount) / 3': 'decimal_mul', 'avg(amount)': 'count()',
                "abs(after ->> 'cost') * 3": 'decimal_mul',
                'median(amount)': 'whole cents',
                'sum(iif(id = 0, amount, 1e14))': 'DuckDB',
                'sum(iif(id = 0, amount, 1.0 / 3))': 'round(X, 2)',
                'sum(iif(id = 0, amount, iif(id = 1, 1e13, 0.001)))': 'DuckDB',
                'decimal_add(90000000000000.01, 0)': 'DuckDB',
                'sum(connect_decimal(iif(id, 9e13, 0.02)))': 'DuckDB',
                'decimal_mul(amount, 9999999999999999)': 'DuckDB'}.items():
            self.assertIn(way, select(f'{each} FROM ledger')[1], each)

    def test_a_running_total_is_exact_or_warns(self):
        fill('paid', record('Paid', fee=decimal(2)), {'fee': '0.10'})
        rest = ('1, total(fee) FROM new.paid WHERE true '
                'ON CONFLICT DO UPDATE SET a = ')
        for _ in range(2):
            self.assertIn('decimal_add', view(
                'rounds', rest + 'a + excluded.a', columns='k PRIMARY KEY, a'))
            self.assertEqual('', view(
                'exact', rest + 'decimal_add(a, excluded.a)',
                columns='k PRIMARY KEY, a'))
            produce('paid', [{'value': {'fee': '0.20'}}], '--schema=latest')
        self.assertEqual([(0.3,)], stored('exact.db', 'SELECT a FROM t'))

    def test_a_trigger_that_can_round_a_decimal_gets_a_warning(self):
        for total, warns in (('s + NEW.a', True),
                             ('decimal_add(s, NEW.a)', False)):
            warnings = select(
                '1; CREATE TABLE e(a); CREATE TABLE sums(s); '
                'CREATE TRIGGER adds AFTER INSERT ON e BEGIN '
                f'UPDATE sums SET s = {total}; END; '
                'INSERT INTO e SELECT amount FROM ledger')[1]
            self.assertEqual(warns, 'a trigger' in warnings, warnings)

    def test_a_view_knows_the_decimals_that_it_stored_earlier(self):
        fill('rates', record('Rate', rate=decimal(2)), {'rate': '0.10'})
        for count in 1, 3:
            produce('ticks', [{'value': {'n': 1}}] * count)
            view('rates', 'sum(rate) FROM new.ticks, latest.rates')
        self.assertEqual([(0.3,)], stored('rates.db', 'SELECT max(a) FROM t'))

    def test_decimals_of_connect_are_named_and_read(self):
        units = [connect_bytes(each) for each in (10, 20, -99999)]
        produce('cjson', [{'value': {'p': each}} for each in [*units, None]])
        run('barnabas schema register cproto-value - --type protobuf',
            feed='syntax = "proto3"; import "confluent/type/decimal.proto"; '
                 'message M { confluent.type.Decimal p = 1; }')
        produce('cproto', [{'value': {'p': {'value': each, 'scale': 2}}}
                           for each in units], '--schema=latest')
        for topic, call in ('cjson', 'p, 2'), ('cproto', 'p'):
            for each in 'sum(p)', 'p > 5':
                self.assertIn('connect_decimal',
                              select(f'{each} FROM {topic}')[1])
            self.assertEqual(('-999.69', ''), select(
                f'sum(connect_decimal({call})) FROM {topic}'))
        self.assertIn('NULL', select("connect_decimal('1.5', 2)")[1])
        self.assertIn('15 digits', select(
            f"connect_decimal('{connect_bytes(10**17 + 1)}', 2)")[1])
        self.assertIn('connect.parameters', run(
            ['barnabas', 'sql', 'SELECT connect_decimal(p) FROM cjson'],
            check=False).stderr)

    def test_error_has_a_reason_in_a_topic_without_fields(self):
        fill('plain', {'type': 'string'}, '"a"')
        frame = bytes.fromhex(select('hex(_value) FROM plain')[0])
        produce('plain', [{'value': each} for each in (
            frame[:-1], (901).to_bytes(5) + b'\2', ' {"a": 1', 'text', None)])
        self.assertEqual('0\n1\n1\n1\n0\n0',
                         select('_error NOT NULL FROM plain')[0])

    def test_a_key_with_a_foreign_id_stays_as_stored(self):
        run('barnabas schema register longs-value - --type avro', feed='"long"')
        produce('longs', [{'value': '-24705'}], '--schema=latest')
        value = bytes.fromhex(select('hex(_value) FROM longs')[0])
        keys = [value, (902).to_bytes(5) + b'abc', value[:5] + b'\x80']
        self.assertEqual(8, len(value))
        produce('longs', [{'key': key, 'value': value} for key in keys])
        rest = 'FROM longs WHERE _offset > 0'
        self.assertEqual(
            ('\n'.join(f"x'{key.hex()}',-24705" for key in keys), ''),
            select(f'decode(_key), decode(_value) {rest}'))
        self.assertEqual(('1\n1\n1', ''), select(
            f'max(decode(_key) = _key) {rest} GROUP BY _key'))
        self.assertIn('binary key', select(
            f'max(decode(_key)), max(decode(_value)) {rest} GROUP BY _key')[1])
        self.assertEqual('', view('longs', 'decode(_key) FROM new.longs'))
        run('barnabas schema register longs-key - --type avro', feed='"long"')
        self.assertEqual('-24705', select(f'decode(_key) {rest} LIMIT 1')[0])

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
