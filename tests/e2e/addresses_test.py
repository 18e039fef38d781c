"""Tests the addresses that brokers advertise and users enter.

    addresses_test.py BARNABAS BROKER CONTROLLER

A real broker is restarted with different advertised addresses, for example an
IPv6 address and a host name that cannot be resolved.
"""

import json
import os
import socket
import subprocess

from harness import dev_cluster
from harness.commands import run, wait_for


def ports():
    """Returns the ports of the broker's client listener and the controller."""
    text = run('barnabas cluster info -o json').stdout
    info = json.loads(text)
    client = [each['port'] for each in info['brokers'][0]['endpoints']
              if each['listener'] == 'client'][0]
    return client, info['controllers'][0]['port']


def typed_addresses(client, controller):
    run("barnabas topic offsets t -b 'localhost:1, localhost:%d'" % client)
    refused = run("barnabas topic offsets t -b ::1:%d" % client, check=False)
    assert 'brackets' in refused.stderr, refused.stderr
    done = run("barnabas consume t --from-beginning -e -b localhost:%d" %
               controller)
    assert done.stdout == 'first\n', done
    run("echo second | barnabas produce t -b localhost:%d" % controller)


class Broker:
    """Runs broker 100 with other settings until the end of the block."""

    def __init__(self, data, *settings):
        self.command = ['barnabas-broker', '--config',
                        os.path.join(data, 'broker-100', 'node.yaml')]
        for setting in settings:
            self.command += ['--set', setting]

    def __enter__(self):
        self.process = subprocess.Popen(self.command,
                                        stderr=subprocess.DEVNULL)
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait(timeout=60)


def has_ipv6():
    try:
        with socket.socket(socket.AF_INET6) as probe:
            probe.bind(('::1', 0))
        return True
    except OSError:
        return False


def ipv6(data, client):
    address = '[::1]:%d' % client
    with Broker(data, 'listeners.client.bind=' + address,
                'listeners.client.advertised=' + address):
        wait_for('the broker serves', lambda: run(
            "echo third | barnabas produce t --timeout 5s -b '%s'" % address,
            check=False).returncode == 0)
        done = run("barnabas consume t -o -1 -n 1 --timeout 20s -b '%s'" %
                   address)
        assert done.stdout == 'third\n', done
        listed = run("barnabas broker list -b '%s'" % address).stdout
        assert address in listed, listed


def unknown_name(data, client):
    cause = 'cannot resolve broker-7.invalid, which broker 100 advertises'
    with Broker(data, 'listeners.client.advertised=broker-7.invalid:%d' %
                client):
        wait_for('the broker is registered', lambda: 'broker-7.invalid' in run(
            'barnabas broker list', check=False).stdout)
        done = run('echo x | barnabas produce t --timeout 4s', check=False)
        assert done.returncode != 0 and cause in done.stderr, done
        done = run('barnabas consume t --from-beginning --timeout 4s',
                   check=False)
        assert done.returncode != 0 and cause in done.stderr, done


class AddressesTest(dev_cluster.ClusterTest):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        run('barnabas topic create t && echo first | barnabas produce t')
        cls.client, cls.controller = ports()

    def test_1_typed_addresses_work(self):
        typed_addresses(self.client, self.controller)

    def test_2_a_broker_advertises_ipv6(self):
        run('barnabas dev kill 100')
        if not has_ipv6():
            self.skipTest('there is no IPv6 here')
        ipv6(self.data, self.client)

    def test_3_an_unknown_name_is_the_cause(self):
        unknown_name(self.data, self.client)


if __name__ == '__main__':
    dev_cluster.main()
