"""Every listener refuses unfit clients, and both sides say why."""

import contextlib
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import sys
import unittest

import grpc
from harness.commands import wait_for
from tls_cluster import CLUSTER_ID, GREETING, HOST, PATIENCE_S, Cluster

CONTROLLER, BROKER = 1, 100
LISTENERS = [(CONTROLLER, 'peer'), (CONTROLLER, 'http'), (BROKER, 'client'),
             (BROKER, 'external'), (BROKER, 'peer'), (BROKER, 'http')]


def message(*fields):
    """Encodes the fields 1, 2, ...: small numbers, short bytes or None."""
    return b''.join(
        bytes([number << 3, value]) if isinstance(value, int)
        else bytes([number << 3 | 2, len(value)]) + value
        for number, value in enumerate(fields, 1) if value is not None)


# The first message of node 7 in each method between nodes.
ID = CLUSTER_ID.encode()
CLAIMS = {
    'Controller/BrokerSession': message(message(ID, 7, ID, ID)),
    'Controller/FollowMetadata': message(ID, 7),
    'Controller/AllocateProducerIds': message(7),
    'Controller/AlterPartitions': message(7),
    'Quorum/Peer': message(message(message(1, ID, message(7, ID),
                                           message(1, ID)))),
    'Replication/Follow': message(message(ID, 7, 1, BROKER, 100)),
}


def internal_methods():
    for path in pathlib.Path('proto/barnabas/internal').rglob('*.proto'):
        for service, body in re.findall(r'(?ms)^service (\w+) (.*?)^}',
                                        path.read_text()):
            for method in re.findall(r'rpc (\w+)\(', body):
                yield f'{service}/{method}'


class Listeners(unittest.TestCase):
    mode = 'require'

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(sys.argv[1:4], 1)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.start_all(cls.mode)

    def served(self, node, listener, context, name=HOST):
        """Sets self.source to the address from which it has connected."""
        with contextlib.ExitStack() as stack:
            stream = stack.enter_context(socket.create_connection(
                (HOST, self.cluster.port(node, listener)), PATIENCE_S))
            self.source = f'{HOST}:{stream.getsockname()[1]}'
            try:
                if context:
                    stream = stack.enter_context(
                        context.wrap_socket(stream, server_hostname=name))
                if listener == 'http':
                    stream.sendall(b'GET /metrics HTTP/1.1\r\n\r\n')
                    return b' 200 ' in stream.recv(20)
                stream.sendall(GREETING)
                return bool(stream.recv(1))
            except (ssl.SSLError, ConnectionError):
                return False

    def expect_refused(self, context, cause, name=HOST):
        for node, listener in LISTENERS:
            self.assertFalse(self.served(node, listener, context, name))
            line = (f'Listener {listener} refused a connection from '
                    f'{self.source}: .*{cause}')
            wait_for(line, lambda node=node, line=line: re.search(
                line, self.cluster.log(node)), PATIENCE_S)
            # A client that tries again is not logged again. Earlier lines may
            # name its port, because the kernel reuses ports.
            earlier = len(self.cluster.log(node))
            self.assertFalse(self.served(node, listener, context, name))
            self.assertNotIn(f'{self.source}: ',
                             self.cluster.log(node)[earlier:])

    def expect_explained(self, flags, cause):
        done = self.cluster.run('topic', 'list', *flags, '-b',
                                self.cluster.address(BROKER, 'client'),
                                check=False)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(cause, done.stderr)
        print(done.stderr)


class PlaintextTest(Listeners):
    mode = ''

    def test_tls(self):
        self.expect_refused(self.cluster.context_of('user'), 'it uses TLS')
        self.expect_explained(self.cluster.flags_of('user'), 'plaintext port')


class TlsTest(Listeners):

    def expect_unfit(self, name, logged, explained):
        self.expect_refused(self.cluster.context_of(name), logged)
        self.expect_explained(self.cluster.flags_of(name), explained)

    def call(self, name, method, request=b''):
        """Returns the node that has the method, and the status of a call."""
        node = BROKER if method.startswith('Replication') else CONTROLLER
        files = [(self.cluster.folder / path).read_bytes() for path in
                 ['user/ca.crt', f'{name}/tls.key', f'{name}/tls.crt']
                 if not path.startswith('/')]
        with grpc.secure_channel(self.cluster.address(node, 'peer'),
                                 grpc.ssl_channel_credentials(*files),
                                 [('grpc.enable_http_proxy', 0)]) as channel:
            call = channel.stream_stream(f'/barnabas.internal.v1.{method}')(
                iter([request]), timeout=PATIENCE_S)
            with contextlib.suppress(grpc.RpcError):
                list(call)
            return node, call.code()

    def expect_denied(self, name, requests, cause):
        for method, request in requests.items():
            node, code = self.call(name, method, request)
            self.assertEqual(code, grpc.StatusCode.PERMISSION_DENIED, method)
            self.assertRegex(self.cluster.log(node),
                             rf'from {HOST}:\d+: .*{cause}')

    def test_the_right_certificate(self):
        for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
            context = self.cluster.context_of('user')
            context.maximum_version = version
            for node, listener in LISTENERS:
                self.assertTrue(self.served(node, listener, context))

    def test_unknown_ca(self):
        self.cluster.run('security', 'certs', 'init', 'other-ca')
        self.cluster.issue_user('stranger', ca='other-ca')
        self.expect_unfit('stranger', 'unknown CA', 'did not accept')

    def test_expired(self):
        self.cluster.issue_user('old', '--not-before', '2020-01-01T00:00:00Z',
                                '--valid-for', '1d')
        self.expect_unfit('old', 'has expired', 'expired')

    def test_not_yet_valid(self):
        tomorrow = subprocess.check_output(
            ['date', '-u', '-d', 'tomorrow', '+%FT%TZ'], text=True).strip()
        self.cluster.issue_user('early', '--not-before', tomorrow)
        self.expect_unfit('early', 'not yet valid', 'not yet valid')

    def test_wrong_usage(self):
        folder = self.cluster.folder
        shutil.copytree(folder / 'user', folder / 'server')
        subprocess.run(['openssl', 'req', '-new', '-subj', '/CN=server', '-key',
                        'server/tls.key', '-out', 'server/tls.crt', '-CA',
                        'ca/ca.crt', '-CAkey', 'ca/ca.key', '-addext',
                        'extendedKeyUsage=serverAuth'], cwd=folder, check=True)
        self.expect_unfit('server', 'wrong usage', 'wrong usage')

    def test_no_certificate(self):
        self.expect_unfit('', 'no certificate', 'requires a client certificate')
        for node in self.cluster.nodes:
            self.assertEqual(self.cluster.get(node, '/livez', '')[0], 200)

    def test_wrong_name(self):
        self.expect_refused(self.cluster.context_of('user'), 'bad certificate',
                            'other.test')
        self.expect_explained(
            [*self.cluster.flags, '--server-name', 'other.test'],
            f'its names are: {HOST}')

    def test_the_cause_is_named_with_the_folder_of_a_node_file(self):
        done = self.cluster.run('quorum', 'begin', '--config=1.yaml',
                                '--server-name=other.test', check=False)
        self.assertIn(f'its names are: {HOST}', done.stderr)

    def test_plaintext(self):
        self.expect_refused(None, 'it uses plaintext')
        self.expect_explained([], 'requires TLS')

    def test_tls_1_1(self):
        context = self.cluster.context_of('user')
        context.set_ciphers('ALL:@SECLEVEL=0')
        context.minimum_version = ssl.TLSVersion.TLSv1_1
        context.maximum_version = ssl.TLSVersion.TLSv1_1
        self.expect_refused(context, 'versions below 1.2')

    def test_users_and_other_clusters_may_call_no_method_between_nodes(self):
        methods = dict.fromkeys(internal_methods(), b'')
        self.assertGreater(set(methods), set(CLAIMS))
        other = 'M82-LRU6RrebleoHCxmMnw'
        self.cluster.issue_node('foreign', 7, cluster_id=other)
        self.expect_denied('user', methods, 'a node of cluster')
        self.expect_denied('foreign', methods, other)

    def test_a_node_may_not_claim_another_id(self):
        self.cluster.issue_node('node-77', 77)
        self.expect_denied('node-77', CLAIMS, 'node 7, but of .*/node/77')

    def test_optional_certificates_do_not_admit_nodes(self):
        self.cluster.restart(CONTROLLER, 'require',
                             'tls.client_certificates=optional')
        self.addCleanup(self.cluster.restart, CONTROLLER, 'require')
        for listener in 'peer', 'http':
            self.assertTrue(self.served(CONTROLLER, listener,
                                        self.cluster.context_of('')))
        self.expect_denied('', {'Quorum/Peer': b''}, 'a node of cluster')

    def test_a_listener_with_its_own_folder(self):
        cluster = self.cluster
        cluster.run('security', 'certs', 'init', 'public-ca')
        cluster.issue_node('public', BROKER, ca='public-ca')
        cluster.restart(BROKER, 'require', 'listeners.client.tls.folder=public',
                        'listeners.client.tls.client_certificates=optional')
        self.addCleanup(cluster.restart, BROKER, 'require')
        cluster.run('topic', 'list', '--cacert', 'public/ca.crt', '-b',
                    cluster.address(BROKER, 'client'))
        self.assertFalse(
            self.served(BROKER, 'peer', cluster.context_of('public')))

    def test_a_node_does_not_start_with_the_certificate_of_another(self):
        process = self.cluster.spawn(
            'barnabas-broker', '--config=100.yaml', '--set=tls.folder=tls-1',
            stderr=subprocess.PIPE)
        self.assertIn(b'lacks the URI',
                      process.communicate(timeout=PATIENCE_S)[1])
        self.assertEqual(process.returncode, 2)


if __name__ == '__main__':
    unittest.main(argv=[sys.argv[0], *sys.argv[4:]])
