"""SQL on generated files gives DuckDB's answers, or a warning."""

import csv
import datetime
import decimal
import json
import os
import pathlib
import random
import re
import sys
from typing import Any

sys.path.append(os.path.expanduser('~/.cache/barnabas/clients/arrow'))
import duckdb
from harness import dev_cluster
from harness.commands import run
from harness.seed import SEED

QUERIES = [
    'SELECT id, price, code, day FROM t ORDER BY price NULLS FIRST, id',
    'SELECT count(*), count(price), min(price), max(price), avg(price) FROM t',
    "SELECT id, price FROM t WHERE price > '30' OR price < -2.5 ORDER BY 1",
    'SELECT id FROM t WHERE price IS NULL ORDER BY 1',
    'SELECT id, price FROM t WHERE price IN (1, 2.5, 30, 7.25) ORDER BY 1',
    'SELECT id, price FROM t WHERE coalesce(price, 0) < 9 ORDER BY 1',
    'SELECT price, abs(price), price * n FROM t ORDER BY id',
    'SELECT price, CASE WHEN n > 9 THEN price ELSE n END > 5 FROM t '
    'ORDER BY id',
    'SELECT DISTINCT price FROM t ORDER BY 1 DESC',
    'SELECT price, count(*) FROM t GROUP BY 1 ORDER BY 1 DESC',
    'SELECT count(DISTINCT price), max(price), count(DISTINCT code) FROM t',
    'SELECT city, max(price) FROM t GROUP BY 1 ORDER BY 2, 1',
    'SELECT n, min(price) FROM t GROUP BY 1 HAVING min(price) < 0 ORDER BY 1',
    'SELECT code, sum(n) FROM t GROUP BY 1 ORDER BY 1',
    'SELECT id, price FROM t WHERE price > (SELECT avg(price) FROM t) '
    'ORDER BY 1',
    'SELECT id, price FROM t WHERE price IN (SELECT n FROM t) ORDER BY 1',
    'SELECT a.price, b.n FROM t a JOIN t b ON a.price = b.n ORDER BY 1, 2',
    'SELECT id, price FROM t JOIN (SELECT city, max(price) AS top FROM t '
    'GROUP BY 1) m ON m.city = t.city AND top = price ORDER BY 1',
    'SELECT price, rank() OVER (PARTITION BY city ORDER BY price DESC), '
    'lag(price) OVER (ORDER BY id) < price FROM t ORDER BY id',
    'SELECT max(price) OVER (ORDER BY id ROWS 3 PRECEDING) FROM t ORDER BY id',
    'SELECT price, count(*) OVER (ORDER BY price RANGE 2 PRECEDING) FROM t '
    'WHERE price > 0 ORDER BY id',
    "SELECT min(day), count(*) FROM t WHERE day >= '2026-03-01'",
    'SELECT day FROM t ORDER BY day LIMIT 5',
    'SELECT count(*) FROM t WHERE n > 9 AND paid = true',
] + [
    query.format(f'SELECT price FROM t WHERE n > 5 {operator} '
                 f'SELECT {other} FROM t WHERE n < 9')
    for query in ('{} ORDER BY 1 DESC', 'SELECT max(price), count(*) FROM ({})')
    for operator in ('UNION', 'UNION ALL', 'INTERSECT', 'EXCEPT')
    for other in ('price', 'n', 'price + 1')]

FUNCTIONS = [
    query.format(call)
    for call in ('median(price)', 'median(n)', 'median(DISTINCT n)',
                 'quantile_cont(price, 0.9)', 'quantile_cont(price, -0.2)',
                 'stddev(price)', 'stddev(n) FILTER (WHERE paid)')
    for query in ('SELECT {} FROM t', 'SELECT {} FROM t WHERE id < 0',
                  'SELECT {} FROM t GROUP BY city ORDER BY city',
                  'SELECT {} FROM t GROUP BY id ORDER BY id')
] + [
    f'SELECT median(price) OVER w, stddev(x) OVER w FROM (SELECT *, '
    f'CASE WHEN id = 5 THEN 1e6 ELSE price END AS x FROM t) '
    f'WINDOW w AS ({window}) ORDER BY id'
    for window in ('PARTITION BY city', 'ORDER BY n',
                   'ORDER BY id ROWS BETWEEN 3 PRECEDING AND 1 PRECEDING')
] + [
    f"SELECT date_trunc('{part}', day), date_trunc('{part}', moment) FROM t "
    'ORDER BY id'
    for part in ('millennium', 'century', 'decade', 'isoyear', 'year',
                 'quarter', 'month', 'week', 'DAY', 'hours', 'minute', 's')
] + [
    "SELECT regexp_extract(code, '[1-5]+'), regexp_extract(code, '0(1)?(.)', "
    "1), regexp_extract(NULL, code), concat(city, NULL, n, '-', price), "
    'concat(NULL) FROM t ORDER BY id']

DECIMAL_SUMS = [
    'SELECT sum(fee), sum(DISTINCT fee), sum(fee) FILTER (WHERE n > 9) FROM t',
    'SELECT sum(fee) FROM t WHERE id < 0',
    'SELECT sum(fee) FROM t GROUP BY n ORDER BY n',
    'SELECT sum(fee) FROM t GROUP BY id ORDER BY id',
    'SELECT sum(fee) OVER (ORDER BY id ROWS 5 PRECEDING) FROM t ORDER BY id']


def generated_rows() -> list[dict[str, Any]]:
    print('seed', SEED)
    chance = random.Random(SEED)
    return [{'id': i, 'n': chance.randrange(20),
             'price': chance.randint(-40, 500) / 4 if i % 9 else None,
             'code': f'{i % 30 * 7:03}', 'city': chance.choice('ABCD'),
             'day': datetime.date(2025, 11, 1) + datetime.timedelta(i),
             'moment': datetime.datetime(2020, 12, 30) + datetime.timedelta(
                 seconds=i * 654321) if i % 7 else None,
             'paid': i % 3 == 0} for i in range(300)]


def comparable(rows: Any) -> list[list[Any]]:
    return [[round(cell, 6) if isinstance(cell, float) else
             str(cell) if isinstance(cell, datetime.date) else cell
             for cell in row] for row in rows]


class DuckdbTest(dev_cluster.ClusterTest):

    def setUp(self) -> None:
        super().setUp()
        self.rows = generated_rows()
        self.file = pathlib.Path(os.environ['TEST_TMPDIR']) / 'rows'
        self.file.write_text(''.join(
            json.dumps(row, default=str) + '\n' for row in self.rows))
        self.oracle = duckdb.connect()
        self.oracle.sql(f"CREATE TABLE t AS FROM read_json('{self.file}')")

    def produce_csv(self, topic: str, as_spreadsheet: bool) -> None:
        with self.file.open('w', newline='') as out:
            writer = csv.DictWriter(out, list(self.rows[0]))
            writer.writeheader()
            for row in self.rows:
                price = '' if row['price'] is None else format(
                    row['price'], '.2f' if row['id'] % 2 else 'g')
                writer.writerow(row | (
                    {'price': price.replace('.', ','),
                     'day': f"{row['day']:%d.%m.%Y}"} if as_spreadsheet else
                    {'price': price, 'paid': int(row['paid'])}))
        run(f'barnabas produce {topic} -f csv < {self.file}')

    def check(self, topic: str, queries: list[str],
              may_warn: bool = False) -> None:
        done = run(['barnabas', 'sql', '-ojson', f'--table=t={topic}'],
                   feed=';'.join(queries))
        if may_warn and 'warning: ' in done.stderr:
            return
        self.assertEqual('', done.stderr)
        results = re.findall(r'(?ms)^\[.*?^\]', done.stdout)
        for query, rows in zip(queries, results, strict=True):
            with self.subTest(query):
                self.assertEqual(
                    comparable(self.oracle.sql(query).fetchall()),
                    comparable(row.values() for row in json.loads(rows)))

    def test_json_gives_equal_answers_without_warnings(self) -> None:
        run(f'barnabas produce lines < {self.file}')
        self.check('lines', QUERIES)

    def test_added_functions_give_equal_answers(self) -> None:
        run(f'barnabas produce functions < {self.file}')
        self.check('functions', FUNCTIONS)

    def test_sums_of_decimals_have_equal_digits(self) -> None:
        chance = random.Random(SEED)
        self.file.write_text(''.join(json.dumps({
            'id': row['id'], 'n': row['n'], 'fee': row['price'] and str(
                decimal.Decimal(chance.randint(-10**12, 10**12)).scaleb(-4))
            or None}) + '\n' for row in self.rows))
        self.oracle.sql(
            'CREATE OR REPLACE TABLE t AS SELECT id, n, fee::DECIMAL(18, 4) '
            f"AS fee FROM read_json('{self.file}')")
        run('barnabas schema register fees-value - --type avro',
            feed=json.dumps({'type': 'record', 'name': 'Fee', 'fields': [
                {'name': 'id', 'type': 'int'}, {'name': 'n', 'type': 'int'},
                {'name': 'fee', 'type': ['null', {
                    'type': 'bytes', 'logicalType': 'decimal',
                    'precision': 18, 'scale': 4}]}]}))
        run(f'barnabas produce fees --schema latest < {self.file}')
        for query in DECIMAL_SUMS:
            done = run(['barnabas', 'sql', '-ojson', '--table=t=fees', query])
            rows = json.loads(done.stdout, parse_float=decimal.Decimal)
            self.assertEqual(
                (self.oracle.sql(query).fetchall(), ''),
                ([tuple(row.values()) for row in rows], done.stderr), query)

    def test_csv_gives_equal_answers_without_warnings(self) -> None:
        self.produce_csv('cells', as_spreadsheet=False)
        self.check('cells', QUERIES)

    def test_a_spreadsheet_gives_equal_answers_or_warnings(self) -> None:
        self.produce_csv('sheet', as_spreadsheet=True)
        for query in QUERIES:
            self.check('sheet', [query], may_warn=True)


if __name__ == '__main__':
    dev_cluster.main()
