"""Brokers copy records on plain sockets, and with gRPC where these fail."""

import collections
import contextlib
import pathlib
import select
import socket
import socketserver
import ssl
import struct
import subprocess
import sys
import threading
import unittest

from harness.commands import wait_for
from tls_cluster import HOST, PATIENCE_S, Cluster

PREFACE = b'BARNABAS REPLICATION 1\r\n\r\n'
LEADER = 100
VALUE = 'a visible value ' * 20000


class Relay(socketserver.ThreadingTCPServer):
    """Stands before a peer listener, and keeps what each protocol returns."""
    daemon_threads = True

    def __init__(self, port):
        super().__init__((HOST, 0), None)
        self.port = port
        # What happens to a plain socket: 'pass', 'close' or 'ignore'.
        self.policy = 'pass'
        self.returned = collections.defaultdict(bytearray)
        self.connections = collections.defaultdict(list)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, client_address):
        # A broker may close either connection at any time.
        with contextlib.suppress(ConnectionError):
            plain = request.recv(1, socket.MSG_PEEK) == PREFACE[:1]
            if plain and self.policy != 'pass':
                while self.policy == 'ignore' and request.recv(4096):
                    pass
                return
            protocol = 'socket' if plain else 'call'
            self.connections[protocol].append(request)
            with socket.create_connection((HOST, self.port)) as server:
                while True:
                    source = select.select([request, server], [], [])[0][0]
                    if not (data := source.recv(65536)):
                        return
                    if source is server:
                        self.returned[protocol] += data
                    (request if source is server else server).sendall(data)

    def cut(self, protocol='socket'):
        for each in self.connections.pop(protocol, []):
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)


class PlaintextTest(unittest.TestCase):
    mode = ''

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(sys.argv[1:4], 3, controllers=1)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.start_all(cls.mode)
        cls.relay = Relay(cls.cluster.port(LEADER, 'peer'))
        cls.addClassCleanup(cls.relay.shutdown)
        cls.cluster.restart(
            LEADER, cls.mode,
            f'listeners.peer.advertised={HOST}:{cls.relay.server_address[1]}')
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
                (HOST, self.relay.port), PATIENCE_S))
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
