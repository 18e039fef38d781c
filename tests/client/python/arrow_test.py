"""A Reader as the source of DuckDB, Polars and pandas."""

import asyncio
import contextlib
import io
import os
import pathlib
import re
import sys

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

    def test_the_manual_gives_the_sum_of_barnabas_sql(self):
        run('barnabas topic create orders -p 3')
        produce('orders', [{'key': str(i), 'value': {'amount': i}}
                           for i in range(25000)], '--transactional-id', 't')
        program = re.search(r'(?s)```python\n(.*?)```',
                            pathlib.Path('docs/sql.md').read_text())[1]
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            exec(program.replace('9292', str(self.base)), {})
        [(total,)] = query('SELECT sum(amount) FROM orders')
        self.assertEqual(f'{total}\n' * 3, printed.getvalue())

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
