"""Tests that commands name the cause when a server is set up wrongly."""

import concurrent.futures
import contextlib
import datetime
import socket
import socketserver
import ssl
import subprocess
import threading
import warnings

import programs
from harness import dev_cluster
from harness.commands import run, wait_for
from programs import CERTS, CLUSTER_ID, EXPIRED


class DiagnosisTest(programs.ProgramTest):

    def serve(self, folder, version=None):
        """Starts a TLS server, because a node refuses such a setup."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(f'{folder}/tls.crt', f'{folder}/tls.key')
        context.set_alpn_protocols(['h2'])
        context.load_verify_locations('ca/ca.crt')
        context.verify_mode = ssl.CERT_REQUIRED
        if version:
            context.set_ciphers('DEFAULT@SECLEVEL=0')
            with warnings.catch_warnings(action='ignore'):
                context.minimum_version = context.maximum_version = version

        def handle(connection, *_):
            # Every handshake fails.
            with contextlib.suppress(OSError):
                context.wrap_socket(connection, server_side=True).close()

        server = self.enterContext(
            socketserver.ThreadingTCPServer(('127.0.0.1', 0), handle))
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        self.addCleanup(server.shutdown)
        return f'127.0.0.1:{server.server_address[1]}'

    def closed_port(self):
        holder = self.enterContext(socket.socket())
        holder.bind(('127.0.0.1', 0))
        return f'127.0.0.1:{holder.getsockname()[1]}'

    def assert_all_fail(self, cases):
        # A command that waited for its timeout would exceed that of `run`.
        with concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
            results = pool.map(lambda case: run(
                f'{case[0]} --timeout 5m', check=False), cases)
        for done, case in zip(results, cases, strict=True):
            with self.subTest(case[0]):
                self.assert_failed(done, *case[1:])

    def test_protocols_and_certificates(self):
        broker = programs.start_cluster()
        node = (f'{CERTS} issue node --ca ca --cluster-id {CLUSTER_ID} '
                '--host 127.0.0.1')
        later = datetime.date.today() + datetime.timedelta(days=9)
        run(f'{CERTS} init ca && {node} good && {node} old {EXPIRED} && '
            f'{node} new --not-before {later} && '
            f'{CERTS} issue user u user --ca ca')
        secure = 'barnabas topic list --cacert ca/ca.crt -b '
        kafka = dev_cluster.kafka_bootstrap()
        closed = self.closed_port()
        self.assert_all_fail([
            (secure + broker['endpoint'], 6, 'is a plaintext port'),
            (secure + self.serve('old'), 6, 'expired at 2020-01-02'),
            (secure + self.serve('new'), 6, 'not yet valid', str(later)),
            (secure + self.serve('user'), 6, 'wrong usage'),
            (secure + self.serve('good', ssl.TLSVersion.TLSv1_1), 6,
             'only TLSv1.1'),
            (secure + self.serve('good', ssl.TLSVersion.TLSv1_2), 6,
             'requires a client certificate'),
            (f'{secure}{closed},{self.serve("old")},{closed}', 6, 'expired'),
            (secure + closed, 3, 'cannot reach ' + closed),
            ('barnabas topic list -b ' + broker['http'], 3, 'not with gRPC',
             'serves HTTP'),
            (secure + kafka, 3, "Kafka's protocol"),
            ('barnabas topic list -b ' + kafka, 3, "Kafka's protocol", '9292'),
            ('echo a | barnabas produce t -b ' + kafka, 3, "Kafka's protocol"),
            ('barnabas consume t -e -b ' + kafka, 3, "Kafka's protocol")])

    def test_unreachable_advertised_addresses(self):
        if run('barnabas dev status', check=False).returncode != 0:
            programs.start_cluster()
        run('echo one | barnabas produce t && barnabas consume t -g h -e && '
            'barnabas dev kill 100')
        advertised = self.closed_port()
        broker = self.enterContext(subprocess.Popen(
            ['env', f'BARNABAS_CFG_LISTENERS__CLIENT__ADVERTISED={advertised}',
             'barnabas-broker', '--config', 'data/broker-100/node.yaml'],
            stderr=subprocess.DEVNULL))
        self.addCleanup(broker.kill)
        wait_for('the broker leads', lambda: run(
            'barnabas health --service readiness && barnabas topic offsets t',
            check=False).returncode == 0, 60)
        self.assert_all_fail([
            (command, 3, f'{advertised}, which broker 100 advertises',
             'listeners.external') for command in (
                'echo x | barnabas produce t',
                'seq 9999999 2> /dev/null | barnabas produce t',
                'seq 999 | barnabas produce t --rate 1',
                'barnabas consume t', 'barnabas consume t -o start -e',
                'barnabas consume t -g g', 'barnabas bench produce t')])


if __name__ == '__main__':
    programs.main()
