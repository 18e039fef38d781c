"""Clusters with Kafka's protocol, and the clients in ../peers that use them.

A Kafka cluster has as many nodes as its topics have replicas. `Listener` gives
a Barnabas cluster the same interface.
"""

import glob
import os

import machine

_SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..',
                       'peers', 'kafka')
# These three follow from the script's use of ports, and from `dev start`.
_PORTS = 110
_TLS_PORT_OFFSET = 50
_LISTENER_PORT_OFFSET = 3

# $KAFKA_VERSION overrides it.
VERSION = '4.4.0'
# The topic setting with which Kafka syncs every batch before it answers.
SYNCED = 'flush.messages=1'


class Cluster:
    """Runs the clients against the brokers on `ports()`.

    `folder` has the jars and the built clients.
    """

    def __init__(self, folder):
        self.environment = dict(os.environ, PEERS_DIR=folder)
        self.environment.setdefault('KAFKA_VERSION', VERSION)

    def ports(self):
        raise NotImplementedError

    def words(self, *words):
        return [_SCRIPT, *map(str, words)]

    def call(self, *words, seconds=machine.COMMAND_SECONDS, **more):
        return machine.run(self.words(*words), dict(self.environment, **more),
                           seconds)

    def bootstrap(self):
        return _addresses(self.ports())

    def client(self, *words, **more):
        return machine.json_of(self.call('client', *words, **more),
                               'kafka_c_client ' + words[0])

    def partitions(self, topic):
        """Leader, its port, replicas and in-sync replicas of each partition."""
        found = self.client('leaders', self.bootstrap(), topic)['partitions']
        return sorted(found, key=lambda one: one['partition'])


def _addresses(ports):
    return ','.join('127.0.0.1:%d' % port for port in ports)


def _await_removal(pattern, topic):
    """Waits until a deleted topic can no longer disturb a measurement."""
    machine.wait_until(lambda: not glob.glob(pattern), 90,
                       'removing the files of ' + topic, 0.02)


class Listener(Cluster):
    """The Kafka listener of a running `barnabas.Barnabas`."""

    name = 'barnabas'

    def __init__(self, folder, cluster):
        super().__init__(folder)
        self.cluster = cluster
        machine.wait_until(lambda: all(map(machine.answers, self.ports())), 5,
                           'opening the Kafka listener of ' + cluster.programs)

    def ports(self):
        return [port + _LISTENER_PORT_OFFSET for port in self.cluster.ports()]

    def tls(self):
        """The bootstrap addresses for TLS, and the client's certificates."""
        return self.bootstrap(), os.path.join(self.cluster.data(), 'dev-tls',
                                              'user')

    def processes(self):
        """Includes the controller, because Kafka's process is both."""
        return self.cluster.processes()

    def resume(self, broker):
        self.cluster.cli('dev', 'resume', str(broker))

    def add_topic(self, topic, partitions, flush, settings=()):
        self.cluster.create(topic, partitions, flush, len(self.ports()),
                            settings)

    def segments(self, topic):
        topic_id = self.cluster.json('topic', 'describe', topic)['id']
        return glob.glob(os.path.join(self.cluster.data(), 'broker*', 'data',
                                      topic_id + '-*', '*.log'))

    def delete(self, topic):
        topic_id = self.cluster.json('topic', 'describe', topic)['id']
        self.cluster.delete(topic)
        data = os.path.join(self.cluster.data(), 'broker*', 'data')
        _await_removal(os.path.join(data, topic_id + '-*'), topic)
        _await_removal(os.path.join(data, 'deleted', '*'), topic)


class Kafka(Cluster):
    """Apache Kafka on free ports, with its data in `nodes_folder`."""

    name = 'kafka'

    def __init__(self, folder, nodes_folder=None):
        super().__init__(folder)
        self.nodes_folder = nodes_folder or os.path.join(folder, 'kafka')
        self.environment['KAFKA_NODES_DIR'] = self.nodes_folder
        self.nodes = 0
        self.base = None
        # Whether kafka_clients.py has started and warmed the running cluster.
        self.warm = False

    def ports(self):
        return [self.base + node for node in range(self.nodes)]

    def tls(self):
        """The bootstrap addresses for TLS, and the client's certificates."""
        return (_addresses(port + _TLS_PORT_OFFSET for port in self.ports()),
                os.path.join(self.nodes_folder, 'tls'))

    def processes(self):
        """The process ids by node id."""
        return {node: int(self.call('pid', node))
                for node in range(1, self.nodes + 1)}

    def setup(self):
        self.call('setup')

    def choose_ports(self):
        self.base = machine.free_base(_PORTS, os.getpid() + 100)
        self.environment['KAFKA_PORT'] = str(self.base)

    def start(self, nodes, tls=False, **environment):
        """Replaces the running cluster by a new one with so many nodes."""
        self.stop()
        self.choose_ports()
        self.call('start', nodes, KAFKA_TLS='1' if tls else '', **environment)
        self.nodes = nodes

    def stop(self):
        self.nodes, self.warm = 0, False
        self.call('stop', seconds=120)

    def resume(self, broker):
        self.call('resume', broker)

    def create(self, topic, partitions, setting='', replicas=1):
        if self.nodes != replicas:
            self.start(replicas)
            # Load and compile all classes before the measurement.
            self.create('warm', 6, replicas=replicas)
            self.produce('warm', 2000000, 100, 'all')
            self.delete('warm')
        self.call('topic', topic, partitions, replicas, setting)

    def add_topic(self, topic, partitions, flush, settings=()):
        """`flush` is the value of Barnabas's setting, or None for the default.
        """
        settings = [*settings, *([SYNCED] if flush == 'disk' else [])]
        self.create(topic, partitions, ' '.join(settings), self.nodes)

    def segments(self, topic):
        return glob.glob(os.path.join(self.nodes_folder, 'node*', 'data',
                                      topic + '-*', '*.log'))

    def delete(self, topic):
        self.call('delete', topic)
        _await_removal(os.path.join(self.nodes_folder, 'node*', 'data',
                                    topic + '-*'), topic)

    def produce(self, topic, count, size, acks, keys=0):
        words = ['produce', self.bootstrap(), topic, str(count),
                 str(size), acks]
        if keys:
            words.append(str(keys))
        machine.touch_free_memory()
        # As many as `barnabas bench produce` passes in one call.
        return self.client(*words, PER_CALL='1' if keys else '16')['records/s']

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
