"""The guards and limits of the console's server, without a browser."""

import http.client
import os
import pathlib
import socket
import zlib

from harness import dev_cluster
from harness.commands import ask, run, wait_for
from harness.console import Console
from harness.memory import memory_mib

READS = {'CheckAccess', 'CheckHealth', 'DescribeAccess', 'DescribeCluster',
         'DescribeConfig', 'DescribeGroup', 'DescribeTopic', 'GetSchema',
         'GetSchemaSettings', 'ListGroups', 'ListSchemas', 'ListTopics',
         'ListTransactions', 'WhoAmI', 'deletions', 'records', 'session', 'sql',
         'DescribeMirrors', 'DescribeQueue', 'ListQueues', 'DescribeBalance',
         'DescribeRemote', 'ListPoints'}
ENDLESS = 'WITH r(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r) '


def all_paths():
    return ['session', 'records', 'sql', 'produce', 'deletions', 'redrive',
            'encode',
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

    def test_memory_outside_of_sqlite_counts_for_a_query(self):
        def error(statement):
            return self.console.error('sql', {'statement': statement})

        self.assertEqual('', error('SELECT length(randomblob(200000000))'))
        self.assertIn('256 MiB', error('SELECT length(randomblob(300000000))'))
        self.assertLess(len(error(
            "SELECT json_extract('1', hex(zeroblob(1000000)))")), 5000)
        if 'BARNABAS_SANITIZER' not in os.environ:
            # RE2 allocates the memory for these compiled patterns.
            self.assertIn('256 MiB', error(
                'SELECT length(zeroblob(110000000) || 1), ' + ', '.join(
                    f"'a' REGEXP '{n}' || printf('%.20000c', '.')"
                    for n in range(100))))
            # This leaves gRPC too little memory, unless it reads slowly.
            run('barnabas topic create filling -p 24 -r 1 && '
                'barnabas bench produce filling --size 1000 --records 40000')
            self.assertRegex(error(
                'SELECT count(*) FROM filling '
                'WHERE _value < zeroblob(125000000) || 1'), '^$|256 MiB')

    def test_http_1_0_with_keep_alive_gets_the_whole_reply(self):
        with socket.create_connection(('127.0.0.1', self.console.port),
                                      20) as connection:
            connection.sendall(b'GET / HTTP/1.0\r\nHost: localhost\r\n'
                               b'Connection: Keep-Alive\r\n\r\n')
            response = http.client.HTTPResponse(connection)
            response.begin()
            self.assertIn(b'</html>', response.read())

    def test_a_proxy_may_change_the_path_and_the_headers(self):
        with Console('--public-url https://a.example/Tools/b/') as console:
            connection = http.client.HTTPConnection('127.0.0.1', console.port)
            self.addCleanup(connection.close)
            for method, path, kind in [
                    ('HEAD', '/', 'html'), ('GET', '/Tools/b?a=1', 'html'),
                    ('GET', '/Tools/b/app.js', 'javascript'),
                    ('GET', '//app.js', 'javascript'),
                    ('GET', '/Tools/bapp.js', 'plain')]:
                connection.request(method, path)
                response = connection.getresponse()
                response.read()
                self.assertIn(kind, response.headers['Content-Type'], path)
            renamed = {'Host': 'upstream', 'X-Forwarded-Host': 'a.example'}
            for headers in (
                    renamed, {'Host': '127.0.0.2:80'}, {'Cookie': 'c' * 30000},
                    {'Authorization': 'Basic YTpi',
                     'X-Barnabas-Authorization': 'Bearer ' + console.key}):
                self.assertEqual('', console.error(
                    'session', Origin='https://a.example', **headers))
            for headers, text in [
                    ({'Host': 'upstream'}, 'does not have the name'),
                    (renamed | {'Origin': 'http://upstream'}, 'no requests'),
                    ({'Authorization': 'Basic YTpi'}, 'lacks the key')]:
                self.assertIn(text, console.error('session', **headers))

    def test_a_key_is_found_and_sent_again_in_any_partition(self):
        run('barnabas topic create placed -p 3 && for p in 0 1 2; do '
            r"echo k v | barnabas produce placed -f '%k %v\n' -p $p; done")
        for partition in range(3):
            self.assertEqual(
                [{'partition': partition, 'offset': '1'}],
                self.console.call('produce', {
                    'topic': 'placed', 'fromTopic': 'placed',
                    'fromPartition': partition, 'fromOffset': 0}))
        lines = self.console.call(
            'records', {'topic': 'placed', 'match': 'key', 'search': 'k'})
        self.assertEqual(6, sum('record' in line for line in lines))
        for key in 'abcdef':
            [sent] = self.console.call('produce', {
                'topic': 'placed', 'partitioner': 'crc32',
                'record': {'key': key, 'value': None}})
            self.assertEqual(zlib.crc32(key.encode()) % 3, sent['partition'])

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
