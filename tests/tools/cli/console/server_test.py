"""The guards and limits of the console's server, without a browser."""

import pathlib
import socket

from harness import dev_cluster
from harness.commands import ask, run, wait_for
from harness.console import Console
from harness.memory import memory_mib

READS = {'CheckHealth', 'DescribeConfig', 'DescribeCluster', 'DescribeGroup',
         'ListGroups', 'CheckAccess', 'DescribeAccess', 'WhoAmI', 'records',
         'DescribeTopic', 'ListTopics', 'ListTransactions', 'session', 'sql'}
ENDLESS = 'WITH r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r) '


def all_paths():
    return ['session', 'records', 'sql', 'produce',
            *(each['method'] for each in ask('rpc --list')['methods'])]


class ServerTest(dev_cluster.ClusterTest):

    flags = '--brokers 3'

    def setUp(self):
        self.console = self.enterContext(Console())

    def test_every_method_needs_the_key_the_host_and_the_origin(self):
        for path in all_paths():
            for header, value, text in [
                    ('Authorization', '', 'lacks the key'),
                    ('Authorization', 'Bearer ' + '0' * 32, 'lacks the key'),
                    ('Host', 'localhost.example.org', 'does not have the name'),
                    ('Origin', 'http://127.0.0.1:1', 'takes no requests'),
                    ('Origin', 'null', 'takes no requests'),
                    ('Content-Type', 'text/plain', 'only POST')]:
                self.assertIn(text, self.console.error(path, **{header: value}))

    def test_read_only_admits_only_reads(self):
        with Console('--read-only') as console:
            self.assertEqual(READS, {
                path.split('/')[-1] for path in all_paths()
                if not console.error(path).startswith('PERMISSION_DENIED')})

    def test_unsafe_modes_do_not_start(self):
        for flags, text in [('--listen 0.0.0.0:0', 'only on loopback'),
                            ('--shared', 'needs TLS'),
                            ('--shared --behind-proxy', 'needs authorization')]:
            self.assertIn(text, run(f'! barnabas console {flags}').stderr)

    def test_sql_only_selects_within_limits(self):
        file = pathlib.Path.home() / 'written'
        for statement in (
                f"ATTACH '{file}' AS x", f"VACUUM INTO '{file}'", 'BEGIN',
                'PRAGMA hard_heap_limit = 0', 'CREATE TABLE t(a)',
                "SELECT load_extension('x')", 'SELECT 1; SELECT 2',
                'SELECT * FROM pragma_database_list',
                'SELECT length(randomblob(300000000))'):
            self.assertRegex(
                self.console.error('sql', {'statement': statement}),
                'not authorized|console runs|out of memory')
        self.assertFalse(file.exists())
        lines = self.console.call('sql', {
            'statement':
                ENDLESS + "SELECT (SELECT 1 FROM json_each(n)) FROM r"})
        self.assertEqual(10000, sum('row' in line for line in lines))
        self.assertIn('cut after 10,000', lines[-2]['notice'])

    def test_a_query_ends_with_its_request(self):
        def children():
            return run(f'grep -ls "^PPid:.{self.console.process.pid}$" '
                       '/proc/[0-9]*/status', check=False).stdout

        with self.console.open('sql', {
                'statement': ENDLESS + 'SELECT count(*) FROM r'}):
            self.assertTrue(children())
        wait_for('the end of the query', lambda: not children(), 40)

    def test_stalled_readers_and_idle_connections_are_bounded(self):
        run('barnabas topic create wide -p 6 -r 1 && '
            'barnabas bench produce wide --size 1000 --records 60000')
        request = {'topic': 'wide', 'mode': 'download'}
        stalled = [self.console.open('records', request) for _ in range(16)]
        self.assertIn('OVERLOADED', self.console.error('records', request))
        idle = [self.enterContext(socket.create_connection(
            ('127.0.0.1', self.console.port), 20)) for _ in range(300)]
        self.assertEqual(b'', idle[0].recv(1))
        self.assertEqual('', self.console.error('session'))
        self.assertEqual(60000, stalled[0].read().count(b'{"topic"'))
        peak = memory_mib(self.console.process.pid, 'VmHWM')
        print(f'16 stalled readers: {peak:.0f} MiB')
        self.assertLess(peak, 200)
        for each in stalled:
            each.close()

    def test_unreadable_partitions_are_named_and_read_later(self):
        run('barnabas topic create single -p 3 -r 1 && for p in 0 1 2; do '
            'seq 7 | barnabas produce single -p $p; done')
        run('barnabas dev kill 102')
        request = {'topic': 'single', 'limit': 4}
        lines = self.console.call('records', request)
        self.assertIn('single[', lines[0]['problem']['message'])
        live = {'topic': 'single', 'mode': 'live'}
        cursor = self.console.call('records', live)[-1]['progress']['cursor']
        missing = lines[0]['problem']['message'][len('single[')]
        run('barnabas dev resume 102 && '
            f'echo x | barnabas produce single -p {missing}')
        with self.console.open('records', live | {'cursor': cursor}) as stream:
            self.assertIn(b'"offset":"7"',
                          next(line for line in stream if b'"record"' in line))

        def read_page():
            lines.extend(self.console.call('records', request | {
                'cursor': lines[-1]['progress']['cursor']}))
            return not lines[-1]['progress']['cursor']

        wait_for('the last page', read_page)
        self.assertCountEqual(list('0123456' * 3 + '7'), [
            line['record']['offset'] for line in lines if 'record' in line])


if __name__ == '__main__':
    dev_cluster.main()
