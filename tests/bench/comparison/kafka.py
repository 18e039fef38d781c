"""Runs Kafka on this machine with ../peers/kafka.

A cluster has as many nodes as its topics have replicas.
"""

import os

import machine

_SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..',
                       'peers', 'kafka')
_FIRST_PORT = 19092


class Kafka:

    def __init__(self, folder):
        self.environment = dict(os.environ, PEERS_DIR=folder)
        self.nodes = 0

    def call(self, *words, seconds=machine.COMMAND_SECONDS, **more):
        return machine.run([_SCRIPT, *words],
                           dict(self.environment, **more), seconds)

    def bootstrap(self):
        return ','.join('127.0.0.1:%d' % (_FIRST_PORT + node)
                        for node in range(self.nodes))

    def setup(self):
        self.call('setup')

    def start(self, nodes):
        """Replaces the running cluster by a new one with so many nodes."""
        self.call('start', str(nodes))
        self.nodes = nodes

    def stop(self):
        self.call('stop', seconds=120)

    def create(self, topic, partitions, setting='', replicas=1):
        if self.nodes != replicas:
            self.start(replicas)
            # Load and compile all classes before the measurement.
            self.create('warm', 6, replicas=replicas)
            self.produce('warm', 2000000, 100, 'all')
            self.delete('warm')
        self.call('topic', topic, str(partitions), str(replicas),
                  *([setting] if setting else []))

    def delete(self, topic):
        self.call('delete', topic)

    def client(self, *words, **more):
        return machine.json_of(self.call('client', *words, **more),
                               'kafka_c_client ' + words[0])

    def client_words(self, work, topic, *more):
        """The command of a client that runs in the background."""
        return [_SCRIPT, 'client', work, self.bootstrap(), topic,
                *map(str, more)]

    def partitions(self, topic):
        """Leader, replicas and in-sync replicas of each partition."""
        found = self.client('leaders', self.bootstrap(), topic)['partitions']
        return sorted(found, key=lambda one: one['partition'])

    def produce(self, topic, count, size, acks, keys=0):
        words = ['produce', self.bootstrap(), topic, str(count),
                 str(size), acks]
        if keys:
            words.append(str(keys))
        machine.touch_free_memory()
        return self.client(*words)['records/s']

    def consume(self, topic, count):
        """Records/s of the faster one of two clients."""
        # The first read brings back pages that the kernel has evicted.
        for _ in range(2):
            native = self.client('consume', self.bootstrap(), topic, str(count))
        java = machine.json_of(self.call('read', topic, str(count)),
                               'kafka read')
        return max(native['records/s'], java['records/s'])

    def end_to_end(self, topic, rate, seconds, size, linger_ms):
        return self.client('e2e', self.bootstrap(), topic, str(rate),
                           str(seconds), str(size), LINGER_MS=str(linger_ms))
