"""A Reader as the source of DuckDB, Polars and pandas."""

import asyncio
import os
import sys
import warnings

sys.path.append(os.environ['CLIENTS'] + '/arrow')
import duckdb
import pyarrow
from barnabas import AsyncReader, Reader
from harness import dev_cluster
from harness.commands import run
from harness.sql_topics import produce, query


class ArrowTest(dev_cluster.ClusterTest):

    def reader(self, topic, **options):
        return self.enterContext(
            Reader(f'localhost:{self.base}', topic, **options))

    def csv(self, topic, *lines):
        run(f'barnabas produce {topic} -f csv', feed='\n'.join(lines))
        return self.reader(topic)

    def test_the_sum_is_that_of_barnabas_sql(self):
        run('barnabas topic create orders -p 3')
        produce('orders', [{'key': str(i), 'value': {'amount': i}}
                           for i in range(25000)], '--transactional-id', 't')
        duckdb.register('orders', self.reader('orders'))
        statement = 'SELECT sum(amount) FROM orders'
        self.assertEqual(query(statement), duckdb.sql(statement).fetchall())

    def test_a_new_record_is_recent_in_any_time_zone(self):
        duckdb.register('recent', self.csv('recent', 'a', '1'))
        duckdb.sql("SET TimeZone = 'Asia/Tokyo'")
        self.assertEqual([(1,)], duckdb.sql(
            'SELECT a FROM recent WHERE _time > now() - INTERVAL 1 HOUR'
        ).fetchall())

    def test_numbers_of_csv_are_numbers_and_codes_are_text(self):
        reader = self.csv('cells', 'n,x,code,id,word', '9,-1.10,007,1,a',
                          f',1e-05,12,{2**53 + 1},', '10,3,13,2,b')
        with warnings.catch_warnings(action='error'):
            table = pyarrow.table(reader)
        self.assertEqual(
            [[9, None, 10], [-1.1, 1e-5, 3], ['007', '12', '13'],
             ['1', str(2**53 + 1), '2'], ['a', '', 'b']],
            [each.to_pylist() for each in table.columns[-5:]])
        table = pyarrow.table(reader.arrow({'x': str, 'code': int}))
        self.assertEqual(('-1.10', 7),
                         (table['x'][0].as_py(), table['code'][0].as_py()))

    def test_a_cell_outside_of_the_sample_decides_the_type(self):
        usual = ['1,1,'] * 1100
        table = pyarrow.table(
            self.csv('middle', 'x,code,rare', *usual, '0.5,007,4', *usual))
        self.assertEqual([0.5, '007', 4],
                         [each[1100].as_py() for each in table.columns[-3:]])

    def test_numbers_that_stay_text_are_reported(self):
        reader = self.csv('mixed', 'a,b', '9,"1,5"', 'NA,"10,5"', 'NA,')
        with self.assertWarnsRegex(UserWarning, "'a' is text .* 'NA'"):
            reader.arrow({'b': str})
        with self.assertWarnsRegex(UserWarning, "'b' is text .* '1,5'"):
            reader.arrow({'a': str})

    def test_a_scan_that_ends_early_reports_its_errors(self):
        source = self.csv('early', 'a', 'NA').arrow({'a': int})
        with self.assertWarnsRegex(UserWarning, '^1 of the records'):
            pyarrow.RecordBatchReader.from_stream(source).read_next_batch()

    def test_each_scan_has_the_same_records(self):
        produce('same', [{'value': {'n': n}} for n in range(5)])
        reader = self.reader('same', begin=1)
        for _ in range(2):
            self.assertEqual((16,), duckdb.sql(
                'SELECT count(*) FROM reader a, reader b').fetchall()[0])
            produce('same', [{'value': {'n': 9}}])
        self.assertEqual(6, len(pyarrow.table(reader.arrow())))
        self.assertEqual({0: 1}, reader.positions)
        self.assertEqual(0, len(pyarrow.table(self.reader('same', end=0))))

    def test_unfitting_values_are_counted_and_shown(self):
        usual = [{'n': 1, 'N': 2**64, 'o': [1]}] * 1000
        produce('odd', [{'value': each} for each in
                        [*usual, {'n': 0.5}, b'\xff', None, *usual]])
        reader = self.reader('odd')
        with self.assertWarnsRegex(UserWarning, '^2 of the records'):
            rows = pyarrow.table(reader).to_pylist()
        self.assertEqual((str(2**64), '[1]'), (rows[0]['N_2'], rows[0]['o']))
        self.assertIn("reader.arrow({'n': float})", rows[1000]['_error'])
        self.assertEqual(b'\xff', rows[1001]['_value'])
        with self.assertWarnsRegex(UserWarning, '^1 of the records'):
            table = pyarrow.table(reader.arrow({'n': float}))
        self.assertEqual(0.5, table['n'][1000].as_py())

    def test_a_rounded_integer_is_reported(self):
        produce('round', [{'value': {'n': n}} for n in (0.5, 2**53 + 1)])
        with self.assertWarnsRegex(UserWarning, 'rounded'):
            pyarrow.table(self.reader('round'))

    def test_the_source_of_an_async_reader_outlives_it(self):
        async def find():
            async with AsyncReader(f'localhost:{self.base}', 'later') as reader:
                return await reader.arrow()

        produce('later', [{'value': {'n': 7}}])
        self.assertEqual(
            [7], pyarrow.table(asyncio.run(find()))['n'].to_pylist())

    def test_a_deserializer_replaces_json(self):
        produce('own', [{'value': 'abc'}])
        reader = self.reader('own', value_deserializer=lambda v: {'n': len(v)})
        self.assertEqual([3], pyarrow.table(reader)['n'].to_pylist())


if __name__ == '__main__':
    dev_cluster.main()
