"""Certificates from other tools: intermediate CAs, key types and validity."""

import os
import shutil
import socket
import ssl
import subprocess
import sys
import time
import unittest

from harness.commands import wait_for
from tls_cluster import GREETING, HOST, PATIENCE_S, Cluster

BROKER = 100
VERSIONS = (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3)


def curve(name):
    return f'ec -pkeyopt ec_paramgen_curve:{name}'


class CertificatesTest(unittest.TestCase):
    """The CA of the cluster is an intermediate one, and only it is trusted."""

    def setUp(self):
        self.cluster = cluster = Cluster(sys.argv[1:4], 1)
        self.addCleanup(cluster.close)
        self.openssl(f'req -x509 -newkey {curve("P-256")} -nodes -keyout '
                     'root.key -out root.crt -subj /CN=company -days 9')
        self.openssl(f'req -x509 -newkey {curve("P-256")} -nodes -keyout '
                     'ca/ca.key -out ca/ca.crt -subj /CN=streaming -days 8 '
                     '-CA root.crt -CAkey root.key')
        for name in ('user', 'tls-1', 'tls-100'):
            shutil.rmtree(cluster.folder / name)
        cluster.issue_user('user')
        for node in cluster.nodes:
            cluster.issue_node(f'tls-{node}', node)

    def openssl(self, command):
        subprocess.run(f'openssl {command}', shell=True, check=True,
                       cwd=self.cluster.folder, capture_output=True)

    def renew(self, name, key, ca='ca/ca'):
        """Gives the certificate in the folder `name` a key of this type."""
        self.openssl(f'genpkey -out new.key -algorithm {key}')
        self.openssl(f'x509 -x509toreq -in {name}/tls.crt -key new.key '
                     '-copy_extensions copy -out new.csr')
        self.openssl(f'x509 -req -in new.csr -CA {ca}.crt -CAkey {ca}.key '
                     '-copy_extensions copy -set_serial 7 -days 7 -out new.crt')
        for kind in ('key', 'crt'):
            os.replace(self.cluster.folder / f'new.{kind}',
                       self.cluster.folder / name / f'tls.{kind}')

    def greet(self, context, session=None):
        """Returns the session, and whether it was resumed."""
        address = (HOST, self.cluster.port(BROKER, 'client'))
        with context.wrap_socket(socket.create_connection(address, PATIENCE_S),
                                 server_hostname=HOST,
                                 session=session) as stream:
            stream.sendall(GREETING)
            if not stream.recv(1):
                raise ConnectionResetError
            return stream.session, stream.session_reused

    def context(self, version):
        context = self.cluster.context_of('user')
        context.minimum_version = context.maximum_version = version
        return context

    def test_the_intermediate_ca_is_trusted_and_its_root_is_not(self):
        self.cluster.start_all('require')
        self.cluster.ask('topic', 'create', 't')
        self.assertEqual(200, self.cluster.get(BROKER, '/metrics')[0])
        self.renew('user', curve('P-256'), ca='root')
        self.assertRaises(OSError, self.greet, self.context(VERSIONS[1]))

    def test_client_keys_work_in_both_versions_and_no_session_is_resumed(self):
        self.cluster.start_all('require')
        for key in (curve('P-384'), curve('P-521'), 'rsa', 'ed25519'):
            self.renew('user', key)
            for version in VERSIONS:
                with self.subTest(key, version=version):
                    context = self.context(version)
                    session, _ = self.greet(context)
                    self.assertFalse(self.greet(context, session)[1])

    def test_a_key_that_clients_refuse_replaces_no_working_one(self):
        self.cluster.start_all('require')
        for key, cause in ((curve('secp256k1'), 'secp256k1, which gRPC can'),
                           ('ed448', 'ED448, which gRPC cannot'),
                           ('ed25519', 'ED25519, which gRPC for Python')):
            self.renew('tls-100', key)
            wait_for(cause, lambda cause=cause:
                     cause in self.cluster.log(BROKER), PATIENCE_S)
            self.cluster.ask('topic', 'list')
        self.renew('tls-100', curve('P-384'))
        wait_for('the new key',
                 lambda: 'use the changed files' in self.cluster.log(BROKER),
                 PATIENCE_S)
        self.cluster.ask('topic', 'list')

    def test_a_certificate_of_the_future_permits_a_restart(self):
        tomorrow = str(int(time.time()) + 86400)
        self.cluster.issue_node('tls-1', 1, flags=['--not-before', tomorrow])
        self.cluster.start(1, 'require')
        # systemd restarts the node after any code but 2.
        self.assertEqual(1, self.cluster.processes[1].wait(PATIENCE_S))
        self.assertIn('not yet valid', self.cluster.log(1))

    def test_a_long_form_of_an_ipv6_address_is_refused(self):
        self.cluster.start(1, 'require',
                           'listeners.peer.advertised=[0:0::1]:9293')
        self.assertEqual(2, self.cluster.processes[1].wait(PATIENCE_S))
        self.assertIn('advertise [::1]', self.cluster.log(1))

    def test_a_key_that_others_may_read_causes_a_warning(self):
        for name in ('user', 'tls-100'):
            (self.cluster.folder / name / 'tls.key').chmod(0o644)
        self.cluster.start_all('require')
        self.assertIn('chmod o-r tls-100/tls.key', self.cluster.log(BROKER))
        self.assertNotIn('chmod', self.cluster.log(1))
        done = self.cluster.run('topic', 'list', *self.cluster.access())
        self.assertEqual(1, done.stderr.count('chmod o-r user/tls.key'))

    def test_a_client_cannot_add_a_line_to_the_log(self):
        self.cluster.start_all('require')
        self.cluster.run('produce', 't', *self.cluster.access(), feed='a\nb\n')
        self.cluster.ask('rpc', 'TrimTopic', '-d', '{"topic": {"name": "t"}, '
                         r'"to": {"end": true}, "requestId": "1\nE2\u001b"}')
        self.assertIn(r'"1\nE2\x1b"', self.cluster.log(BROKER))


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
