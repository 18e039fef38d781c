"""A cluster under load changes to TLS, and replaces certificates and its CA."""

import contextlib
import itertools
import random
import select
import socket
import ssl
import sys
import unittest

from harness import rotation
from harness.commands import time_until, wait_for
from harness.seed import SEED
from tls_cluster import GREETING, HOST, PATIENCE_S, Cluster

FILES = ('ca.crt', 'tls.crt', 'tls.key')
# Records per second.
RATE = 200 if rotation.ALL_CASES else 20


class ChangesTest(unittest.TestCase):

    def start(self, size, mode, controllers=None):
        self.cluster = Cluster(sys.argv[1:4], size, controllers=controllers)
        self.addCleanup(self.cluster.close)
        self.cluster.start_all(mode)
        return self.cluster

    def roll(self, mode):
        for node in self.cluster.nodes:
            self.cluster.restart(node, mode)
            status, _ = self.cluster.get(node, '/livez', plaintext=True)
            self.assertEqual(status, 400 if mode == 'require' else 200)

    def connect(self, node, name):
        stream = self.cluster.context_of(name).wrap_socket(
            socket.create_connection((HOST, self.cluster.port(node, 'peer')),
                                     PATIENCE_S), server_hostname=HOST)
        self.addCleanup(stream.close)
        return stream

    def uses_its_files(self, node):
        with self.connect(node, 'observer') as stream:
            return stream.getpeercert(True) == ssl.PEM_cert_to_DER_cert(
                (self.cluster.folder / f'tls-{node}/tls.crt').read_text())

    def wait_until_all_refuse_their_files(self):
        def reported():
            health = self.cluster.run(
                'cluster', 'health', *self.cluster.flags_of('observer'), '-o',
                'json', '-b', self.cluster.address(100, 'client'), check=False)
            return health.stdout.count('files are not used')
        wait_for('a finding for each node',
                 lambda: reported() == len(self.cluster.nodes), PATIENCE_S)

    def test_three_rolling_restarts_lead_to_tls(self):
        cluster = self.start(3, '')
        with cluster.load('plaintext', RATE):
            self.roll('allow')
        cluster.flags = cluster.flags_of('user')
        with cluster.load('tls', RATE):
            self.roll('prefer')
            self.roll('require')
        # Brokers call each other's client listeners for groups.
        cluster.run('consume', 'plaintext', '-g', 'g', '--from-beginning', '-e',
                    '-f', '%o', *cluster.access())
        cluster.ask('group', 'lag', 'g', '--fail-above', '0')
        cluster.flags = []
        self.assertIn('requires TLS', cluster.run(
            'topic', 'list', *cluster.access(), check=False).stderr)

    def test_all_files_change_in_any_order(self):
        print('seed', SEED)
        chance = random.Random(SEED)
        cluster = self.start(3, 'require',
                             controllers=3 if rotation.ALL_CASES else 1)
        root = cluster.folder
        cluster.issue_user('observer')
        cluster.run('security', 'certs', 'init', 'next')
        cluster.issue_user('next-user', ca='next')
        for node in cluster.nodes:
            cluster.issue_node(f'next-tls-{node}', node, ca='next')
        owners = ['user'] + [f'tls-{node}' for node in cluster.nodes]
        old_ca = (root / 'ca/ca.crt').read_text()
        steps = [(owner, name) for owner in owners for name in FILES]
        chance.shuffle(steps)

        with cluster.load('rotation', RATE):
            key = (root / 'ca/ca.key').read_text()
            for owner, bad in zip(owners, itertools.cycle(['', key[:99], key])):
                (root / owner / 'tls.key').write_text(bad)
            self.wait_until_all_refuse_their_files()
            self.assertRegex(cluster.get(1, '/metrics', 'observer')[1],
                             r'barnabas_tls_files_invalid{.*} 1')
            for owner, name in steps:
                text = (root / f'next-{owner}' / name).read_text()
                text += old_ca if name == 'ca.crt' else ''
                (root / owner / name).write_text(text[:chance.randrange(200)])
                # Part of the scenario: the file is incomplete for this time.
                select.select([], [], [], chance.random())
                (root / owner / name).write_text(text)
            wait_for('the new certificates', lambda: all(
                map(self.uses_its_files, cluster.nodes)), PATIENCE_S)

            streams = [self.connect(node, 'observer') for node in cluster.nodes]
            for stream in streams:
                stream.sendall(GREETING)
                self.assertTrue(stream.recv(4096))
            for owner in chance.sample(owners, len(owners)):
                (root / owner / 'ca.crt').write_text(
                    (root / 'next/ca.crt').read_text())
            took = time_until('the end of the old connections',
                              lambda: not [*filter(keep_alive, streams)],
                              PATIENCE_S)
            print(f'connections of the removed CA ended after {took:.1f} s')
        self.assertIn('did not accept', cluster.run(
            'topic', 'list', *cluster.flags_of('observer'), '-b',
            cluster.address(100, 'client'), check=False).stderr)

    def test_a_node_leaves_a_server_whose_ca_it_has_removed(self):
        cluster = self.start(1, 'require')
        cluster.run('security', 'certs', 'init', 'next')
        cluster.issue_node('next-100', 100, ca='next')
        for name in FILES:
            (cluster.folder / 'next-100' / name).rename(
                cluster.folder / 'tls-100' / name)
        wait_for('the end of its session',
                 lambda: 'Broker 100 is now fenced' in cluster.log(1),
                 PATIENCE_S)


def keep_alive(stream):
    """Answers the pings of the server. Returns whether it is still there."""
    with contextlib.suppress(OSError):
        if not select.select([stream], [], [], 0)[0]:
            return True
        frames = stream.recv(4096)
        _, ping, payload = frames.partition(b'\0\0\x08\x06\0\0\0\0\0')
        if ping:
            stream.sendall(b'\0\0\x08\x06\1\0\0\0\0' + payload[:8])
        return bool(frames)
    return False


if __name__ == '__main__':
    unittest.main(argv=[sys.argv[0], *sys.argv[4:]])
