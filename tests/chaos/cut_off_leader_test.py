"""Tests that clients leave a leader which reaches only them.

    cut_off_leader_test.py BARNABAS BROKER CONTROLLER

That broker never learns of its successor, and it is the only address that the
clients were given. They must get the next record while it is still cut off. It
must not refuse the later offsets either, because consumers would then reset.
The seed chooses one of Kafka's clients.
"""

import contextlib
import json
import os
import sys
import unittest

import replicated_cluster
from harness import rotation
from harness.commands import wait_for
from harness.machines import BROKERS, PATIENCE, say
from kafka import clients, installed
from queue_workload import PACKAGE_DRIVER
from replicated_cluster import ALL_NODES, TOPIC, running_cluster
from transaction_workload import RECORD_EVENT

KAFKA_PORT = 9092
# Without help, clients keep their metadata for minutes.
CLIENT_PATIENCE_S = 60


class Clients:
    """Starts clients that know only `leader`."""

    def __init__(self, cluster, leader, cleanup):
        self._prefix = cluster.network.inside('callers')
        self._address = cluster.client(leader)
        self._host = cluster.network.addresses[cluster.name(leader)]
        self._cli = (cluster.barnabas, '--bootstrap', self._address)
        self._cleanup = cleanup

    def _start(self, name, *command):
        return self._cleanup.enter_context(
            clients.Process(name, (*self._prefix, *command)))

    def cli(self, *words):
        return self._start(words[0], *self._cli, *words)

    def readers(self):
        return [
            self.cli('consume', TOPIC, '--from-beginning', '-q', '-f',
                     RECORD_EVENT),
            self._start('python', *PACKAGE_DRIVER, json.dumps(
                {'bootstrap': self._address, 'topic': TOPIC})),
            *(self._cleanup.enter_context(clients.Member(
                name, f'{self._host}:{KAFKA_PORT}', name, [TOPIC],
                prefix=self._prefix, request_timeout_ms=5000))
              for name in rotation.share(clients.MAIN))]

    def tail(self, name):
        """Its messages go to the log, because they are no events."""
        request = json.dumps({'topic': {'name': TOPIC}})
        return self._start(name, 'sh', '-c', 'exec "$@" >&2', 'sh',
                           *self._cli, 'rpc', 'Tail', '-d', request)


def send_to_all(producer, readers, value):
    producer.process.stdin.write(value.encode() + b'\n')
    for reader in readers:
        reader.wait_for(
            f'the record "{value}"', lambda reader=reader: any(
                each['value'] == value for each in reader.events('record')),
            CLIENT_PATIENCE_S)
        say(f'{reader.name} has read "{value}"')


def error_of_poll(cluster, broker, offset):
    request = {'topic': {'name': TOPIC}, 'wait_ms': 100,
               'partitions': [{'begin': {'offset': offset}}]}
    answer = cluster.call(broker, 'rpc', 'Poll', '-d', json.dumps(request))
    return json.loads(answer.stdout)['partitions'][0]['error']['code']


def count_heartbeats(cluster, broker):
    """Watches for as long as ten heartbeats would take."""
    watched = cluster.call(broker, '--timeout', '1s', 'rpc', 'WatchMetadata',
                           '-d', '{"heartbeat_ms": 100}', check=False)
    return watched.stdout.count('metadataVersion') - 1


def tail_before_election(cluster, started, follower):
    """Returns a Tail that `follower` relayed before it became the leader."""
    tail = started.tail('relayed')
    wait_for('a heartbeat of Tail', lambda: 'heartbeat' in tail.log(), PATIENCE)
    cluster.call(follower, 'partition', 'transfer-leader', f'{TOPIC}:0',
                 '--to', str(follower))
    wait_for('the transfer', lambda: cluster.leaders() == [follower], PATIENCE)
    return tail


def cut_off(cluster, leader):
    links = [(cluster.name(leader), cluster.name(other))
             for other in ALL_NODES if other != leader]
    cluster.away = {leader}
    cluster.network.cut(links + [(end, begin) for begin, end in links])
    wait_for('another leader', lambda: set(cluster.leaders()) & (
        set(BROKERS) - {leader}), PATIENCE)
    wait_for('the old leader finds that it is cut off',
             lambda: cluster.probe(leader, 'readyz') == '503', PATIENCE)


class CutOffLeaderTest(unittest.TestCase):

    def test_clients_find_the_next_leader(self):
        installed.skip_unless('go', 'java')
        folder = replicated_cluster.prepare()
        if folder is None:
            return
        programs = [os.path.realpath(path) for path in sys.argv[1:4]]
        place = os.path.join(folder, 'cluster')
        with running_cluster(place, programs) as cluster, \
                contextlib.ExitStack() as cleanup:
            cluster.broker_ports['kafka'] = KAFKA_PORT
            cluster.set_up()
            cluster.create_topic(1)
            [first] = wait_for('the leader', cluster.leaders, PATIENCE)
            leader = min(set(BROKERS) - {first})
            cluster.call(leader, 'config', 'set',
                         'auto.leader.rebalance.enable=false')
            started = Clients(cluster, leader, cleanup)
            tails = [tail_before_election(cluster, started, leader),
                     started.tail('direct')]
            readers = started.readers()
            producer = started.cli('produce', TOPIC, '--acks', 'leader', '-q')
            send_to_all(producer, readers, 'before')
            wait_for('heartbeats',
                     lambda: count_heartbeats(cluster, leader) > 1, PATIENCE)
            cut_off(cluster, leader)
            send_to_all(producer, readers, 'after')
            # The first offset is its end, and the second is its successor's.
            for offset in (1, 2):
                self.assertEqual(error_of_poll(cluster, leader, offset),
                                 'ERROR_CODE_LEADER_NOT_AVAILABLE')
            self.assertLessEqual(count_heartbeats(cluster, leader), 1)
            for tail in tails:
                self.assertNotEqual(tail.process.wait(PATIENCE), 0, tail.name)
                self.assertIn('may lead partition 0', tail.log())


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1])
