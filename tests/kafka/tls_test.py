"""Kafka's clients with TLS, with and without client certificates."""

import os
import pathlib
import signal
import subprocess

from harness import dev_cluster, rotation
from harness.commands import run, wait_for

from kafka import clients, installed
from kafka.fixture import KafkaTest, numbered

# What the clients report when a broker refuses their handshake.
REFUSAL = '(?i)certificate.required|bad.certificate|unknown.ca'


class TlsTest(KafkaTest):
    """`kafka` requires client certificates, and `kafka_external` does not."""

    flags = '--brokers 3 --tls'

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        user = f'{cls.data}/dev-tls/user'
        cls.anonymous = {'ca': f'{user}/ca.crt'}
        cls.known = {**cls.anonymous, 'certificate': f'{user}/tls.crt',
                     'key': f'{user}/tls.key'}
        # Broker 100 has the first ten ports, and uses five of them.
        addresses = {broker: f'127.0.0.1:{cls.base + (broker - 100) * 10 + 7}'
                     for broker in dev_cluster.kafka_addresses()}
        cls.external = ','.join(addresses.values())
        for broker, address in addresses.items():
            cls.restart_with_external_listener(broker, address)
        for address in addresses.values():
            kcat = ['kcat', '-L', '-b', address, '-X', 'security.protocol=ssl',
                    '-X', f'ssl.ca.location={user}/ca.crt']
            wait_for(f'all brokers in the metadata of {address}',
                     lambda kcat=kcat: '3 brokers' in run(kcat, False).stdout)

    @classmethod
    def restart_with_external_listener(cls, broker, address):
        """`barnabas dev` has no flag for it."""
        pid = dev_cluster.pid_of(broker)
        os.kill(pid, signal.SIGTERM)
        wait_for(f'the end of broker {broker}', lambda: dev_cluster.ended(pid))
        folder = pathlib.Path(cls.data, f'broker-{broker}')
        node_file = folder / 'node.yaml'
        node_file.write_text(node_file.read_text().replace(
            'listeners:\n',
            f'listeners:\n  kafka_external: {{bind: "{address}", advertised: '
            f'"{address}", tls: {{client_certificates: optional}}}}\n'))
        with open(folder / 'log.txt', 'ab') as log:
            process = cls.enterClassContext(subprocess.Popen(
                ['barnabas-broker', '--config', node_file], stderr=log))
        cls.addClassCleanup(process.kill)

    def check_both_ways(self, name, libraries, bootstrap, options):
        for client in libraries:
            with self.subTest(client):
                topic = self.create_topic(f'{name}-{client}')
                # The batches are larger than a TLS record and a socket buffer.
                records = [record._replace(value=record.value * 5000)
                           for record in numbered(topic, range(60))]
                stored = clients.produce(client, bootstrap, records, **options)
                self.assertEqual(stored, self.consume_with_grpc(topic))
                self.assertEqual(stored, clients.consume(
                    client, bootstrap, topic, [topic], len(stored), **options))

    def test_clients_with_a_certificate_produce_and_consume(self):
        self.check_both_ways('known', rotation.share(clients.MAIN, shift=1),
                             self.bootstrap, self.known)

    def test_clients_need_no_certificate_where_it_is_optional(self):
        self.check_both_ways('anonymous', rotation.share(clients.MAIN),
                             self.external, self.anonymous)

    def test_clients_without_a_required_certificate_learn_why_they_fail(self):
        topic = self.create_topic('refused')
        for client in rotation.share(clients.MAIN, shift=2):
            with self.subTest(client), clients.Producer(
                    client, self.bootstrap, **self.anonymous) as producer:
                producer.send(numbered(topic, range(1)))
                self.assertRegex(producer.first_error(), REFUSAL)
        self.assertEqual({}, self.consume_with_grpc(topic))

    def test_kcat_needs_tls(self):
        self.assertEqual(1, self.kcat('-L', '-m', '1', check=False).returncode)
        self.assertIn('3 brokers', self.kcat(
            '-L', '-m', '60', '-X', 'security.protocol=ssl',
            '-X', f'ssl.ca.location={self.known["ca"]}',
            '-X', f'ssl.certificate.location={self.known["certificate"]}',
            '-X', f'ssl.key.location={self.known["key"]}').stdout)


if __name__ == '__main__':
    installed.skip_unless('go', 'java')
    dev_cluster.main()
