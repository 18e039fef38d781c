"""Tests when and where the brokers of `barnabas dev` serve Kafka's protocol.

    kafka_listener_test.py BARNABAS BROKER CONTROLLER
"""

import json
import os
import pathlib
import ssl
import unittest

from harness import dev_cluster
from harness.commands import ask, run, wait_for
from harness.kafka_connection import is_served

# Runs a script of bash in a network namespace, in which all ports are free.
ISOLATED = ['unshare', '--map-root-user', '--net', 'bash', '-ec']


def findings():
    health = run('barnabas cluster health -o json', check=False).stdout
    return {each['subject']: each for each in json.loads(health)['findings']}


class KafkaListenerTest(unittest.TestCase):

    def setUp(self):
        self.data = pathlib.Path(os.environ['HOME'], self.id())
        self.addCleanup(run, 'barnabas dev stop', check=False)

    def start(self, flags):
        return dev_cluster.start(f'--data {self.data} {flags}')

    def restart(self, flags=''):
        run('barnabas dev stop')
        return run(f'barnabas dev start --data {self.data} {flags}')

    def fails(self, command, code, text):
        done = run('barnabas ' + command, check=False)
        self.assertEqual(code, done.returncode, done)
        self.assertIn(text, done.stderr)

    def test_each_broker_serves_on_its_fourth_port(self):
        base = self.start('--brokers 2')
        self.assertIn(f'Kafka clients 127.0.0.1:{base + 3},',
                      run('barnabas dev add broker').stderr)
        expected = {100: f'127.0.0.1:{base + 3}', 101: f'127.0.0.1:{base + 13}',
                    102: f'127.0.0.1:{base + 33}'}
        self.assertEqual(expected, dev_cluster.kafka_addresses())
        self.assertEqual(','.join(expected.values()),
                         ask('dev start')['kafkaBootstrap'])
        listed = run('barnabas broker list').stdout
        for address in expected.values():
            self.assertTrue(is_served(address), address)
            self.assertIn(address, listed)
        self.assertIn(expected[101], run('barnabas broker describe 101').stdout)

    def test_a_chosen_port_is_kept(self):
        base = self.start('')
        self.fails(f'dev start --kafka-port {base + 50}', 5,
                   f'is running with the Kafka port {base + 3}')
        run('barnabas dev stop')
        self.fails(f'dev start --data {self.data} --kafka-port {base + 11}', 2,
                   'for another listener')
        run(f'barnabas dev start --data {self.data} --kafka-port {base + 50}')
        self.restart()
        run('barnabas dev kill 100 && barnabas dev resume 100')
        self.assertEqual(f'127.0.0.1:{base + 50}',
                         dev_cluster.kafka_bootstrap())
        self.assertTrue(is_served(f'127.0.0.1:{base + 50}'))

    def test_the_default_port_is_9092_if_that_is_free(self):
        if run([*ISOLATED, 'true'], check=False).returncode != 0:
            self.skipTest('needs a network namespace')
        start = (f'barnabas dev start --data {self.data} '
                 r"-o template='{kafkaBootstrap}\n'")
        other = f'HOME={self.data}-other barnabas dev'
        done = run([*ISOLATED, f'''
            PATH=$PATH:/usr/sbin:/sbin ip link set lo up
            trap 'barnabas dev stop || true; {other} stop' EXIT
            {start}
            barnabas dev stop
            {other} start --port-base 20000 --kafka-port 9092
            {start}'''])
        self.assertEqual(['127.0.0.1:9092', '127.0.0.1:9295'],
                         done.stdout.split())

    def test_the_listener_has_the_tls_of_the_cluster(self):
        self.start('--tls')
        user = self.data / 'dev-tls/user'
        tls = ssl.create_default_context(cafile=user / 'ca.crt')
        tls.load_cert_chain(user / 'tls.crt', user / 'tls.key')
        self.assertTrue(is_served(dev_cluster.kafka_bootstrap(), tls))
        self.assertFalse(is_served(dev_cluster.kafka_bootstrap()))

    def test_a_listener_serves_once_the_level_is_raised(self):
        address = f'127.0.0.1:{self.start("--metadata-level 6") + 3}'
        run('barnabas dev kill 100')
        run(f'BARNABAS_CFG_LISTENERS__KAFKA__BIND={address} '
            'barnabas dev resume 100')
        pid = dev_cluster.pid_of(100)
        self.assertFalse(is_served(address))
        upgrade = 'barnabas cluster features upgrade metadata'
        self.assertIn(upgrade, findings()['listener kafka']['hint'])
        wait_for('the log to name the command',
                 lambda: upgrade in run('barnabas dev logs 100').stdout)
        run(upgrade + ' --yes')
        wait_for('an answer', lambda: is_served(address))
        self.assertEqual(pid, dev_cluster.pids(self.data)[100])
        run('barnabas cluster health --exit-when-healthy --timeout 60s')

    def test_brokers_get_the_listener_together_after_an_upgrade(self):
        base = self.start('--brokers 2 --metadata-level 6')
        self.assertIn('no Kafka listener: it requires level 7',
                      run('barnabas dev start').stderr)
        # Earlier brokers would refuse the key.
        self.assertNotIn('kafka:',
                         (self.data / 'broker-100/node.yaml').read_text())
        run('barnabas cluster features upgrade metadata --yes')
        run('barnabas dev kill 100')
        self.assertIn('no Kafka listener until the brokers restart',
                      run('barnabas dev start').stderr)
        self.assertEqual('', dev_cluster.kafka_bootstrap())
        self.restart()
        for port in (base + 3, base + 13):
            self.assertTrue(is_served(f'127.0.0.1:{port}'))

    def test_health_names_a_broker_without_the_listener(self):
        base = self.start('--brokers 2')
        run('barnabas dev kill 100')
        run(f'BARNABAS_CFG_LISTENERS__KAFKA_EXTERNAL__BIND=127.0.0.1:{base + 7}'
            ' barnabas dev resume 100')
        self.assertIn('is missing on broker 101:',
                      findings()['listener kafka_external']['message'])


if __name__ == '__main__':
    dev_cluster.main()
