"""`barnabas sql` and `consume --grep`, with three brokers.

QUERIES in the environment sets the number of random queries, and BARNABAS_SEED
their seed.
"""

import datetime
import json
import os
import pathlib
import pty
import random
import re
import select
import sqlite3
import subprocess

from harness import dev_cluster
from harness.commands import output, run, wait_for
from harness.rotation import ALL_CASES
from harness.seed import SEED
from harness.sql_topics import consume, produce, produce_malformed, query

START_MS = 1_767_225_600_000
QUERIES = int(os.environ.get('QUERIES', 100 if ALL_CASES else 25))


def time_text(ms):
    return datetime.datetime.utcfromtimestamp(ms / 1000).isoformat(
        timespec='milliseconds') + 'Z'


def random_records(chance, first):
    return [{
        'key': str(chance.randrange(150)),
        'timestampMs': START_MS + 1000 * (first + i + chance.randint(-40, 40)),
        'value': chance.choices(
            [{'n': chance.choice([chance.randrange(20), '7', 7.0, None]),
              'c': chance.choice('abcA')}, None, '{"n": 1', '{"n":1}x', 'text'],
            [20, 1, 1, 1, 1])[0]} for i in range(150)]


def reference_of(topic):
    """Returns plain SQLite with the output of `consume`."""
    database = sqlite3.connect(':memory:')
    columns = ('(_partition INTEGER, _offset INTEGER, _time TEXT, _key TEXT, '
               '_value TEXT, n NUMERIC, c TEXT)')
    database.executescript(f"ATTACH '' AS latest; CREATE TABLE r{columns}; "
                           f'CREATE TABLE latest.r{columns}')
    database.executemany(
        'INSERT INTO r VALUES(?1, ?2, ?3, ?4, ?5, '
        "iif(json_valid(?5), ?5 ->> 'n', NULL), "
        "iif(json_valid(?5), ?5 ->> 'c', NULL))",
        [(each['partition'], each['offset'],
          time_text(int(each['timestampMs'])), each['key'], each['value'])
         for each in consume(topic)])
    database.execute(
        'INSERT INTO latest.r SELECT * FROM main.r a WHERE _value NOT NULL AND '
        '_offset = (SELECT max(_offset) FROM main.r WHERE _key = a._key)')
    return database


def random_condition(chance):
    relation = chance.choice(['=', '<', '<=', '>', '>=', '!=', 'IS'])
    number = chance.choice(['%d', '%d', '%d', "'%d'", '%d.5'])
    time = time_text(START_MS + chance.randrange(450) * 1000)
    return chance.choice([
        f'a._partition {relation} {number % chance.randint(-1, 4)}',
        f'a._partition IN ({chance.randrange(4)}, {number % 1})',
        f'a._offset {relation} {number % chance.randint(-5, 170)}',
        f'a._offset IN (120, {chance.randrange(150)})',
        f"a._time {relation} '{time[:chance.choice([13, 16, 19, 24])]}'",
        f'a.n {relation} {number % 7}', f'a._key = {number % 9}',
        "a.c = 'a' COLLATE NOCASE", 'a.n IS NULL'])


def random_query(chance):
    """The query has {} around its condition."""
    where = random_condition(chance)
    for _ in range(chance.randrange(3)):
        where += chance.choice([' AND ', ' OR ']) + random_condition(chance)
    first, second = chance.choices(['r', 'latest.r'], [3, 1], k=2)
    join = chance.choice(['b._key = a._key', 'b.n = a._offset', 'b._key = a.n',
                          'b._offset = a.n', 'b._key = a._offset',
                          'b.n IS a.n AND b.c = a.c'])
    kind = chance.choice(['', 'LEFT', 'RIGHT', 'FULL'])
    return chance.choice([
        f'SELECT _partition, _offset, _time, _key, n FROM {first} a WHERE '
        f'{{{where}}} ORDER BY 1, 2 LIMIT {chance.choice([3, 999])}',
        f'SELECT c, count(*), total(n) FROM {first} a WHERE {{{where}}} '
        'GROUP BY 1 ORDER BY 1',
        f'SELECT count(*), sum(a._offset), sum(b._offset) FROM {first} a '
        f'{kind} JOIN {second} b ON {join} WHERE {{{where}}}',
        f'SELECT count(*) FROM {first} a WHERE {{{where}}} AND EXISTS '
        f'(SELECT 1 FROM {second} b WHERE {join})'])


class SqlTest(dev_cluster.ClusterTest):

    flags = '--brokers 3'

    def assert_refused(self, text, *words):
        done = run(['barnabas', 'sql', *words], check=False)
        self.assertNotEqual(0, done.returncode, done)
        self.assertIn(text, done.stderr)

    def test_random_queries_agree_with_plain_sqlite(self):
        print('seed', SEED)
        chance = random.Random(SEED)
        run('barnabas topic create r -p 4 -c cleanup.policy=compact')
        produce('r', random_records(chance, 0) + random_records(chance, 150))
        run('barnabas topic compact r --wait && barnabas topic alter r '
            '-c cleanup.policy=delete -c retention.ms=-1')
        produce('r', random_records(chance, 300), '--transactional-id', 'r')
        self.assertLess(len(consume('r')), 450)
        reference = reference_of('r')
        for _ in range(QUERIES // 25):
            # The + hides the condition from the virtual table.
            statements = [
                each.replace('{', opening).replace('}', ')')
                for each in [random_query(chance) for _ in range(25)]
                for opening in ('(', '+(')]
            results = re.findall(r'(?ms)^\[.*?^\]', output(
                'barnabas', 'sql', '-o', 'json', feed=';'.join(statements)))
            for statement, rows in zip(statements, results, strict=True):
                self.assertEqual(
                    reference.execute(statement).fetchall(),
                    [tuple(row.values()) for row in json.loads(rows)],
                    statement)

    def test_conditions_shorten_the_read(self):
        run('barnabas topic create long -p 2 -c retention.ms=-1')
        for partition in '01':
            produce('long', [{'value': {'n': i}, 'timestampMs': START_MS + i}
                             for i in range(10000)], '-p', partition)
        for rest, most in [
                ('WHERE _partition IN (1, 5)', 10000), ('LIMIT 1', 2048),
                ('WHERE _offset BETWEEN 5 AND 9', 10),
                ("WHERE _time >= '2026-01-01T00:00:09'", 2000),
                ("WHERE _time > ago('1s')", 0),
                ('JOIN long b USING(n)', 40000)]:
            told = run(['barnabas', 'sql', '-v', f'SELECT 1 FROM long {rest}'])
            self.assertLessEqual(
                int(re.search(r'read (\d+)', told.stderr)[1]), most, rest)

    def test_values_and_names_stay_exact(self):
        produce('a-b.c', [{
            'key': b'\xff', 'headers': [{'name': 'h', 'value': 'v'}],
            'value': '\ufeff{"id":18446744073709551615,"ID":9007199254740993,'
                     '"_key":true,"a\\");--":"=1+1","o":{"x":1.10},"":""}'}])
        self.assertEqual(
            [({'base64': '/w=='}, '18446744073709551615', 9007199254740993, 1,
              {'x': 1.1}, 'v')],
            query("SELECT _key, id, ID_2, _key_2, o, _headers ->> 'h' "
                  'FROM "A-B.C"'))
        self.assertEqual("'=1+1,\"\",,-1\n", output(
            'barnabas', 'sql', '-o', 'csv', '--no-headers',
            'SELECT "a"");--", "", NULL, -1 FROM latest."a-b.c"'))

    def test_undecodable_records_are_counted_and_shown(self):
        produce('bad', [{'value': each} for each in ({'n': 1}, 'x', None)])
        produce_malformed('bad')
        produce('bad', [{'value': {'n': 2}}])
        self.assertEqual(
            [(0, 1, 0), (1, None, 1), (2, None, 0), (3, None, 1), (5, 2, 0)],
            query('SELECT _offset, n, _error NOT NULL FROM bad'))
        self.assertIn('2 records could not be decoded', run(
            'barnabas sql "SELECT n FROM bad UNION SELECT n FROM bad"').stderr)

    def test_mistakes_name_the_next_step(self):
        run('barnabas topic create Case case')
        produce('m', [{'value': {'n': 1}}])
        self.assert_refused('--table', 'SELECT * FROM "case"')
        self.assertEqual([], query('SELECT x FROM t', '--table', 't=Case',
                                   '--field', 't=x'))
        self.assert_refused('_error, n;', 'SELECT "typo" FROM m')
        self.assert_refused('UNKNOWN_TOPIC', 'SELECT * FROM latest.absent')
        for change in ('DELETE FROM m', 'DROP TABLE m'):
            self.assert_refused('only reads', change)
        for rest in ('count(*) FROM m', 'DISTINCT n FROM m',
                     'n FROM m ORDER BY 1', 'row_number() OVER () FROM m'):
            self.assert_refused('view run', '--follow', f'SELECT {rest}')
        self.assert_refused('-n', '--follow', 'SELECT n FROM m LIMIT 1')
        for join in ('m a JOIN m b', 'latest.m a LEFT JOIN m b'):
            self.assert_refused('other batches', '--follow',
                                f'SELECT 1 FROM {join} USING(n)')
        self.assert_refused('ago() takes', "SELECT\u00a0ago('1M')")

    def test_an_open_transaction_gets_a_warning(self):
        run('barnabas topic create held')
        with subprocess.Popen(
                'barnabas produce held --transactional-id held'.split(),
                stdin=subprocess.PIPE, bufsize=0) as producer:
            producer.stdin.write(b'an uncommitted record\n')
            wait_for('the warning', lambda: 'open transaction' in run(
                'barnabas sql "SELECT * FROM held"').stderr)
            self.assertEqual([], query('SELECT * FROM held'))

    def test_an_unreadable_partition_fails_the_query(self):
        run('barnabas topic create single -p 3 -r 1 && barnabas dev kill 102')
        self.addCleanup(run, 'barnabas dev resume 102')
        self.assert_refused('single[', '--timeout=5s', 'SELECT 1 FROM single')

    def test_follow_joins_new_records_also_of_new_partitions(self):
        produce('events', [{'value': {'who': 'old'}}])
        produce('names', [{'key': 'old', 'value': 'Old'}])
        with subprocess.Popen(
                ['timeout', '100', 'barnabas', 'sql', '--follow', '-n2',
                 '-ocsv', 'SELECT b._value FROM events '
                 'JOIN latest.names b ON b._key = who'], text=True,
                stdout=subprocess.PIPE, stderr=subprocess.PIPE) as follower:
            self.assertIn('following', follower.stderr.readline())
            run('barnabas topic alter events -p 2')
            produce('names', [{'key': 'new', 'value': 'New'}])
            for partition in '01':
                produce('events', [{'value': {'who': 'new'}}], '-p', partition)
            self.assertEqual('_value\nNew\nNew\n', follower.stdout.read())

    def test_the_prompt_continues_after_errors_and_keeps_a_history(self):
        def converse(*steps):
            child, terminal = pty.fork()
            if child == 0:
                os.execlp('env', 'env', 'TERM=xterm', 'barnabas', 'sql')
            for keys, wanted in [('', 'sql> '), *steps]:
                os.write(terminal, keys.encode())
                shown = ''
                while not re.search(wanted, shown, re.DOTALL):
                    self.assertTrue(select.select([terminal], [], [], 60)[0],
                                    shown)
                    shown += os.read(terminal, 4096).decode()
            os.write(terminal, b'.quit\n')
            self.assertEqual(0, os.waitpid(child, 0)[1])

        converse(('SELECT\n', r'\.\.\.> '), ('x;\n', 'no such column.*sql> '),
                 ('WITH r AS (SELECT 1 UNION ALL SELECT 1 FROM r) '
                  'SELECT count(*) FROM r;\n', 'records'),
                 ('\x03', 'interrupted.*sql> '),
                 ('SELECT 6 * 7;\n', '42.*sql> '))
        converse(('\x1b[A\n', '42.*sql> '))
        history = pathlib.Path.home() / '.local/state/barnabas/sql_history'
        self.assertEqual(0o600, history.stat().st_mode & 0o777)

    def test_consume_searches_keys_values_and_headers(self):
        produce('grep', [{'key': 'ab', 'value': '0'}, {'value': 'xab'},
                         {'value': '2', 'headers': [{'name': 'a',
                                                     'value': 'b'}]}])
        for flags, offsets in [('--grep ab', '01'), ('--grep a=b -n 1', '2'),
                               ('--grep-regex ^a.?b', '02'),
                               ('--grep-key ab', '0'), ('--grep-key a', '')]:
            self.assertEqual(offsets, ''.join(
                each['offset'] for each in consume('grep', *flags.split())))


if __name__ == '__main__':
    dev_cluster.main()
