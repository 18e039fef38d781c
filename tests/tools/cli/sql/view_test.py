"""`barnabas view`, with three brokers."""

import os
import pathlib
import re
import subprocess

from harness import dev_cluster, pages
from harness.commands import ask, run
from harness.sql_topics import consume, produce, query
from harness.view_kills import check_totals, stored

MANUAL = pathlib.Path('docs/views.md').read_text()
GOLDEN = pathlib.Path(__file__).with_name('view_format_1.sql').read_text()
COUNTS = ('CREATE TABLE t(k PRIMARY KEY, n);\nINSERT INTO t SELECT k, count(*) '
          'FROM new.%s GROUP BY 1 '
          'ON CONFLICT DO UPDATE SET n = n + excluded.n;')


def send(topic, keys):
    produce(topic, [{'value': {'k': key}} for key in keys])


def view(name, flags='', script=COUNTS, check=True):
    pathlib.Path(f'{name}.sql').write_text(script % name)
    return run(f'barnabas view run {name}.sql --db {name}.db -e {flags}', check)


def table(name):
    return stored(f'{name}.db', 'SELECT * FROM t ORDER BY 1')


class ViewTest(dev_cluster.ClusterTest):

    flags = '--brokers 3'

    def setUp(self):
        os.chdir(pathlib.Path.home())

    def assert_stops(self, text, name, flags='', script=COUNTS):
        before = table(name)
        done = view(name, flags, script, check=False)
        self.assertNotEqual(0, done.returncode)
        self.assertIn(text, done.stderr)
        self.assertEqual(before, table(name))

    def test_the_manual_works_as_printed(self):
        pathlib.Path('shop.sql').write_text(
            re.search(r'(?s)```sql\n(.*?)```', MANUAL)[1], encoding='utf-16',
            newline='\r\n')
        for command, wanted in pages.steps_of_page(MANUAL):
            self.assertEqual(wanted, pages.run_from_page(command, wanted))
        produce('customers', [{'key': 'bob', 'value': None}])
        produce('orders', [{'value': {'customer': each, 'amount': 1}}
                           for each in ('ann', 'bob')])
        run('barnabas view run shop.sql --db shop.db -e')
        self.assertCountEqual([('DK', 5), ('NO', 43), (None, 1)],
                              stored('shop.db', 'SELECT * FROM countries'))
        [offset] = ask('group describe view.shop')['partitions']
        self.assertEqual('5', offset['committedOffset'])

    def test_totals_survive_kills(self):
        self.assertGreater(len(check_totals(15)), 100)

    def test_format_1_resumes_and_repeats_no_change(self):
        send('golden', 'aa')
        run('barnabas topic create golden-out')
        script = GOLDEN.replace(
            'INPUT', ask('topic describe golden')['id']).replace(
            'OUTPUT', ask('topic describe golden-out')['id'])
        # The second run is like one after a crash behind the broker's commit.
        for _ in range(2):
            run('rm -f golden.db*; sqlite3 golden.db', feed=script)
            view('golden', '--publish t=golden-out')
        send('golden', 'a')
        view('golden', '--publish t=golden-out')
        self.assertEqual([(20,), (21,)], query('SELECT n FROM "golden-out"'))

    def test_missing_keys_share_one_row(self):
        for _ in range(2):
            send('gaps', ['a', None])
            view('gaps')
        self.assertEqual([(None, 2), ('a', 2)], table('gaps'))

    def test_wrong_state_stops_the_view_and_keeps_its_rows(self):
        send('s', 'ab')
        view('s')
        self.assert_stops('--rebuild', 's', '', COUNTS + 'DELETE FROM t')
        self.assert_stops('typo', 's', '--rebuild', COUNTS + 'DELETE FROM typo')
        self.assert_stops('new."s"', 's', '--rebuild',
                          COUNTS.replace('new.', ''))
        send('s', 'cd')
        run('barnabas topic trim s -o 3 --yes')
        self.assert_stops('--rebuild', 's')
        run('barnabas topic delete s --yes')
        send('s', 'eee')
        self.assert_stops('created again', 's')
        view('s', '--rebuild')
        self.assertEqual([('e', 3)], table('s'))
        run('barnabas topic trim s -o 3 --yes')
        view('s', '--rebuild')
        self.assertEqual([], table('s'))

    def test_the_topic_follows_deletions_and_rebuilds(self):
        script = COUNTS + 'DELETE FROM t WHERE n > 1'
        for keys in ('abc', 'axx'):
            send('p', keys)
            view('p', '--publish t=out', script)
        published = 'SELECT _key, n FROM latest.out ORDER BY 1'
        self.assertEqual([('b', 1), ('c', 1)], query(published))
        self.assertEqual([], consume('out', '--grep-key', 'x'))
        run('barnabas topic trim p -o 2 --yes')
        view('p', '--publish t=out --rebuild')
        self.assertEqual([('a', 1), ('c', 1), ('x', 2)], query(published))
        send('others', 'x')
        self.assert_stops('has not written', 'p', '--publish t=others')
        self.assertEqual(1, len(consume('others')))

    def test_records_that_a_restored_broker_has_replaced_stop_the_view(self):
        run('barnabas topic create lost -r 1')
        send('lost', 'a')
        [found] = ask('topic describe lost -p')['partitions']
        broker = found['partition']['leader']
        data = f'{self.data}/broker-{broker}/data'
        stopped = (f'barnabas dev kill {broker} && %s && '
                   f'barnabas dev resume {broker}')
        run(stopped % f'cp -a {data} older')
        send('lost', 'b')
        view('lost')
        run(stopped % f'rm -r {data} && mv older {data}')
        send('lost', 'cc')
        self.assert_stops('has lost records', 'lost')

    def test_keys_and_files_that_would_lose_rows_are_refused(self):
        send('mix', [1, '1'])
        view('mix')
        self.assert_stops('INT PRIMARY', 'mix', '--rebuild',
                          COUNTS.replace('k PRIMARY', 'k INTEGER PRIMARY'))
        for flags in ('', '--rebuild'):
            self.assertIn('as TEXT', view('mix', f'--publish t=mixed {flags}',
                                          check=False).stderr)
        run('truncate -s -100 mix.db')
        self.assertIn('end of the file', view('mix', check=False).stderr)

    def test_a_second_runner_is_refused(self):
        send('two', 'a')
        view('two')
        os.symlink('two.db', 'link.db')
        with subprocess.Popen('barnabas view run two.sql --db link.db'.split(),
                              stderr=subprocess.PIPE) as first:
            try:
                self.assertIn(b'updates', first.stderr.readline())
                self.assert_stops('another runner', 'two')
            finally:
                first.terminate()
            self.assertEqual(0, first.wait())

    def test_check_finds_an_average_of_averages(self):
        send('avg', range(10))
        done = run('barnabas view check -', check=False, feed=(
            'CREATE TABLE t(k PRIMARY KEY, n); INSERT INTO t SELECT 1, avg(k) '
            'FROM new.avg WHERE 1 '
            'ON CONFLICT DO UPDATE SET n = (n + excluded.n) / 2'))
        self.assertEqual(7, done.returncode)
        self.assertIn('n=4.5', done.stderr)


if __name__ == '__main__':
    dev_cluster.main()
