"""Brokers copy records on plain sockets, and with gRPC where these fail."""

import collections
import contextlib
import pathlib
import queue
import socket
import ssl
import struct
import subprocess
import sys
import unittest

import grpc
from harness.commands import wait_for
from harness.proxy import Proxy
from tls_cluster import HOST, PATIENCE_S, Cluster

PREFACE = b'BARNABAS REPLICATION 1\r\n\r\n'
LEADER = 100
VALUE = 'a visible value ' * 20000


class Relay(Proxy):
    """Stands before a peer listener, and keeps what each protocol returns."""

    def __init__(self, port):
        super().__init__([f'{HOST}:{port}'])
        # What happens to a plain socket: 'pass', 'close' or 'ignore'.
        self.policy = 'pass'
        self.returned = collections.defaultdict(bytearray)
        self._opened = collections.defaultdict(list)

    def on_request(self, connection, data):
        if not connection.label:
            connection.label = 'socket' if data[0] == PREFACE[0] else 'call'
            self._opened[connection.label].append(connection)
        if connection.label == 'call' or self.policy == 'pass':
            super().on_request(connection, data)
        elif self.policy == 'close':
            raise ConnectionAbortedError

    def on_response(self, connection, data):
        self.returned[connection.label] += data
        super().on_response(connection, data)

    def cut(self, protocol='socket'):
        for each in self._opened.pop(protocol, []):
            each.cut()


class PlaintextTest(unittest.TestCase):
    mode = ''

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(sys.argv[1:4], 3, controllers=1)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.start_all(cls.mode)
        cls.relay = cls.enterClassContext(
            Relay(cls.cluster.port(LEADER, 'peer')))
        cls.cluster.restart(
            LEADER, cls.mode,
            f'listeners.peer.advertised={cls.relay.address}')
        cls.cluster.ask('topic', 'create', 't', '-p', '3', '-r', '3', '-c',
                        'min.insync.replicas=3')

    def copy(self):
        """Writes to all partitions; returns the protocols that carried it."""
        self.relay.returned.clear()
        for partition in '012':
            self.cluster.run('produce', 't', '--partition', partition,
                             *self.cluster.access(), feed=VALUE + '\n')
        return {name for name, data in self.relay.returned.items()
                if len(data) > len(VALUE)}

    def copies_on_sockets(self):
        """Ends the calls of followers whose socket has taken too long."""
        if self.copy() == {'socket'}:
            return True
        self.assertIn('no answer within a second',
                      ''.join(map(self.cluster.log, self.cluster.brokers)))
        self.relay.cut('call')
        return False

    def test_records_move_to_a_new_socket_or_to_the_call(self):
        for _ in range(2):
            wait_for('copies on sockets', self.copies_on_sockets, PATIENCE_S)
            self.assertEqual(b'visible value' in self.relay.returned['socket'],
                             not self.mode)
            self.relay.cut()
        self.copy()
        self.relay.policy = 'close' if self.mode else 'ignore'
        self.relay.cut()
        self.assertEqual(self.copy(), {'call'})
        self.assertIn('are copied with gRPC', self.cluster.log(LEADER + 1))

    def expect_refused(self, first, cause, context):
        with contextlib.ExitStack() as stack:
            stream = stack.enter_context(socket.create_connection(
                (HOST, self.cluster.port(LEADER, 'peer')), PATIENCE_S))
            stream.sendall(PREFACE)
            with contextlib.suppress(ssl.SSLError, ConnectionError):
                if context:
                    stream = stack.enter_context(
                        context.wrap_socket(stream, server_hostname=HOST))
                stream.sendall(first)
                self.assertEqual(stream.recv(1), b'')
        wait_for(cause, lambda: cause in self.cluster.log(LEADER), PATIENCE_S)

    def test_a_socket_needs_a_ticket(self):
        context = self.mode and self.cluster.context_of('user')
        self.expect_refused(b'\0\0\0\5guess', 'no open call', context)
        self.expect_refused(struct.pack('>I', 65), 'the limit is 64', context)


class TlsTest(PlaintextTest):
    mode = 'require'

    def test_a_socket_needs_tls_and_a_certificate(self):
        self.expect_refused(b'\0\0\0\5guess', 'plaintext', None)
        self.expect_refused(b'\0\0\0\5guess', 'no certificate',
                            self.cluster.context_of(''))


class SlowLinkTest(unittest.TestCase):
    def test_a_batch_may_take_longer_than_the_silence_of_a_stream(self):
        cluster = Cluster(sys.argv[1:4], 2, controllers=1)
        self.addCleanup(cluster.close)
        cluster.start_all('')
        relay = self.enterContext(Relay(cluster.port(LEADER, 'peer')))
        cluster.restart(LEADER, '',
                        f'listeners.peer.advertised={relay.address}')
        cluster.ask('topic', 'create', 't', '-p', '2', '-r', '2', '-c',
                    'min.insync.replicas=2')
        value = 3 * VALUE
        relay.rate = len(value) // 3
        for policy in ('pass', 'close'):
            relay.policy = policy
            relay.returned.clear()
            for record in ('short', value):
                for partition in '01':
                    cluster.run('produce', 't', '--partition', partition,
                                *cluster.access(), feed=record + '\n')
            self.assertTrue(any(len(data) > len(value)
                                for data in relay.returned.values()))
            self.assertNotIn('has been silent', cluster.log(LEADER + 1))


class QueueLinkTest(unittest.TestCase):
    """The other broker reaches the leader only through the relay."""

    def setUp(self):
        self.cluster = cluster = Cluster(sys.argv[1:4], 2, controllers=1)
        self.addCleanup(cluster.close)
        cluster.start_all('')
        self.relay = self.enterContext(Relay(cluster.port(LEADER, 'peer')))
        cluster.restart(LEADER, '',
                        f'listeners.peer.advertised={self.relay.address}')

    def call(self, words, **options):
        return self.cluster.run(
            *words.split(), '-b', self.cluster.address(LEADER + 1, 'client'),
            **options).stdout

    def create_queue(self, jobs, letters):
        """The arguments are the brokers of its two topics."""
        for topic, broker in ('t', jobs), ('dlq.q', letters):
            (self.cluster.folder / 'plan').write_text(f'[[{broker}]]')
            self.call(f'topic create {topic} --replica-assignment plan '
                      '-c errors.deadletterqueue.group.enable=true')
        self.call('queue create q --topic t')
        self.call('produce t', feed=3 * VALUE)

    def test_a_slow_job_reaches_its_worker(self):
        self.create_queue(LEADER, LEADER)
        self.relay.rate = len(VALUE) // 3
        self.assertTrue(self.call('queue receive q --wait 20s -o name'))

    def test_a_slow_dead_letter_is_written_once(self):
        self.create_queue(LEADER + 1, LEADER)
        token = self.call('queue receive q --wait 20s --lease 10m -o name')
        self.relay.rate = len(VALUE) // 3
        self.call(f'queue settle q reject {token}')
        self.call('consume dlq.q -o start -n 1')
        self.relay.rate = 0
        # This letter follows all attempts to write the first one.
        self.call('produce t', feed='last')
        token = self.call('queue receive q --wait 20s --lease 10m -o name')
        self.call(f'queue settle q reject {token}')
        self.assertEqual('last', self.call('consume dlq.q -o 1 -n 1')[:4])

    def test_health_reports_calls_without_a_detour(self):
        def is_reported():
            return f'no answer from broker {LEADER}' in self.call(
                'cluster health', check=False)

        self.create_queue(LEADER, LEADER)
        backends, self.relay.backends = self.relay.backends, []
        self.relay.cut('call')
        self.call('queue receive q --timeout 5s', check=False)
        wait_for('the finding', is_reported, PATIENCE_S)
        self.relay.backends = backends
        wait_for('its end', lambda: not is_reported(), PATIENCE_S)


class CallOrderTest(unittest.TestCase):
    def test_an_overtaken_call_is_refused_on_another_stream(self):
        cluster = Cluster(sys.argv[1:4], 1, controllers=1)
        self.addCleanup(cluster.close)
        cluster.start_all('')
        channel = self.enterContext(grpc.insecure_channel(
            cluster.address(LEADER, 'peer'), [('grpc.enable_http_proxy', 0)]))
        exchange = channel.stream_stream(
            '/barnabas.internal.v1.TransactionPeer/Exchange')

        def is_refused(count):
            # The only field of this call is the number (8 << 44) + count.
            call = bytes([8, 0x80 | count]) + 5 * b'\x80' + b'\x20'
            requests = queue.SimpleQueue()
            requests.put(bytes([10, len(call)]) + call)
            try:
                return b'too late' in next(exchange(iter(requests.get, None),
                                                    timeout=PATIENCE_S))
            finally:
                requests.put(None)

        self.assertEqual([False, True, False], list(map(is_refused, (2, 1, 3))))


class HangingWriteTest(unittest.TestCase):
    def test_streams_outlast_a_write_on_the_thread_of_the_sockets(self):
        cluster = Cluster(sys.argv[1:4], 3, controllers=1)
        self.addCleanup(cluster.close)
        cluster.start_all('')
        cluster.ask('topic', 'create', 't', '-p', '3', '-r', '3')

        def copy():
            for partition in '012':
                cluster.run('produce', 't', '--partition', partition,
                            *cluster.access(), feed='x\n')

        copy()
        tasks = pathlib.Path(f'/proc/{cluster.processes[LEADER].pid}/task')
        threads = [f'-p{task.name}' for task in tasks.iterdir()
                   if (task / 'comm').read_text().startswith('peers-')]
        trace = cluster.folder / 'strace.log'
        trace.touch()
        # The delay is longer than the 2 s after which a peer counts as silent.
        tracer = subprocess.Popen(
            ['strace', *threads, '-o', trace, '-e', 'trace=pwritev', '-e',
             'inject=pwritev:delay_exit=3500ms:when=1'])
        self.addCleanup(tracer.wait)
        self.addCleanup(tracer.terminate)
        wait_for('a delayed write',
                 lambda: copy() or 'DELAYED' in trace.read_text(), PATIENCE_S)
        copy()
        for broker in cluster.brokers:
            self.assertNotRegex(cluster.log(broker), 'stream from .* broke')


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
