"""A separate local Barnabas cluster with its own folder, ports and home."""

import glob
import os
import shutil
import struct

import machine


class Barnabas:
    """Controllers and brokers, one of each by default, below `folder`."""

    def __init__(self, programs, folder, brokers=1, controllers=1, tls=False):
        self.tls = tls
        self.broker_count = brokers
        self.controller_count = controllers
        self.programs = os.path.abspath(programs)
        self.folder = os.path.abspath(folder)
        self.client = os.path.join(self.programs, 'barnabas')
        for name in ('barnabas', 'barnabas-broker', 'barnabas-controller'):
            if not os.access(os.path.join(self.programs, name), os.X_OK):
                raise machine.Trouble('%s has no %s; run tools/build' %
                                      (self.programs, name))
        self.environment = {
            name: value for name, value in os.environ.items()
            if not name.startswith(('BARNABAS', 'XDG_'))}
        self.environment['HOME'] = os.path.join(self.folder, 'home')
        self.base = None
        # Started by `dev start`. Processes started by `spawn` are in `spawned`.
        self.up = False
        self.spawned = []

    def cli(self, *words, seconds=machine.COMMAND_SECONDS, feed=''):
        return machine.run([self.client, *words], self.environment, seconds,
                           feed)

    def json(self, *words, seconds=machine.COMMAND_SECONDS):
        return machine.json_of(self.cli(*words, '-o', 'json', seconds=seconds),
                               machine.short(['barnabas', *words]))

    def choose_ports(self):
        if self.base is None:
            self.base = machine.free_base(
                10 * (self.broker_count + self.controller_count), os.getpid())

    def start(self):
        os.makedirs(self.environment['HOME'], exist_ok=True)
        self.choose_ports()
        if not self.tls:
            # The variable would replace the context that has the certificates.
            self.environment['BARNABAS_BOOTSTRAP'] = ','.join(self.endpoints())
        self.up = True
        self.cli('dev', 'start', '--data', self.data(), '--port-base',
                 str(self.base), '--brokers', str(self.broker_count),
                 '--controllers', str(self.controller_count),
                 *(['--tls'] if self.tls else []), seconds=90)

    def ports(self):
        """The client ports of the brokers, in the order of their ids."""
        return [self.base + 10 * number for number in range(self.broker_count)]

    def peer_ports(self):
        return [port + 1 for port in self.ports()]

    def endpoints(self):
        return ['localhost:%d' % port for port in self.ports()]

    def data(self):
        return os.path.join(self.folder, 'data')

    def processes(self, roles=('broker', 'controller')):
        """The ids of the running processes by node id, from `dev status`."""
        status = self.json('dev', 'status', seconds=30)
        return {node['id']: node['pid'] for node in status['nodes']
                if node['role'] in roles and node.get('pid')}

    def broker(self):
        """The process of the first broker."""
        return min(self.processes(['broker']).items())[1]

    def resident_mib(self):
        """Total of broker and controller, because Kafka's process is both."""
        return machine.resident_together_mib(self.processes().values())

    def create(self, topic, partitions, flush='os', replicas=1, settings=()):
        """With `flush` None, the topic keeps the default."""
        self.cli('topic', 'create', topic, '-p', str(partitions), '-r',
                 str(replicas), *(['-c', 'flush=' + flush] if flush else []),
                 *(word for each in settings for word in ('-c', each)),
                 '--timeout', '240s', seconds=300)

    def await_health(self):
        self.cli('cluster', 'health', '--exit-when-healthy', '--timeout',
                 '300s')

    def partitions(self, topic):
        """Leader, replicas and in-sync replicas of each partition."""
        described = self.json('topic', 'describe', topic, '-p', seconds=60)
        return [one.get('partition', one) for one in described['partitions']]

    def in_sync(self, topic):
        """Whether all replicas of all partitions are in sync."""
        return all(one.get('leader') is not None and
                   len(one['isr']) == len(one['replicas'])
                   for one in self.partitions(topic))

    def delete(self, topic):
        self.cli('topic', 'delete', topic, '--if-exists', '--yes',
                 seconds=120)

    def takes_one(self, topic):
        """Whether a record sent by a new process is acknowledged."""
        try:
            self.cli('produce', topic, seconds=60, feed='x\n')
            return True
        except machine.Trouble:
            # A broker that has just opened its port may not know the metadata
            # yet.
            return False

    def spawn(self, role):
        """Starts one node directly, like a service manager."""
        file = glob.glob(os.path.join(self.data(), role + '*', 'node.yaml'))
        if len(file) != 1:
            raise machine.Trouble('%s does not contain exactly one %s' %
                                  (self.data(), role))
        program = os.path.join(self.programs, 'barnabas-' + role)
        process = machine.start([program, '--config', file[0]],
                                os.path.join(self.folder, role + '.log'),
                                self.environment)
        self.spawned.append(process)
        return process

    def end_spawned(self):
        for process in reversed(self.spawned):
            machine.end(process)
        self.spawned = []

    def stop(self):
        self.end_spawned()
        if self.up:
            self.up = False
            self.cli('dev', 'stop', seconds=120)

    def discard(self):
        """Removes the cluster without the time of a controlled stop."""
        try:
            for process in filter(machine.alive, self.processes().values()):
                machine.kill(process)
        finally:
            self.remove()

    def remove(self):
        try:
            self.stop()
        finally:
            shutil.rmtree(self.folder, ignore_errors=True)


def bytes_above_durable_points(data):
    """Bytes that recovery must read, from the files of a stopped broker.

    For each log, these are the bytes after the position in the newer slot of
    `durable-point` (see storage/log/durable_point.h).
    """
    total = 0
    for path in glob.glob(os.path.join(data, 'broker*', 'data', '*',
                                       'durable-point')):
        with open(path, 'rb') as file:
            bytes_ = file.read()
        slots = [struct.unpack_from('>8xqqqi', bytes_, at)
                 for at in (0, 512)
                 if bytes_[at:at + 4] == b'BDP1' and len(bytes_) >= at + 68]
        if not slots:
            raise machine.Trouble('no slot of %s is valid' % path)
        _, _, base, position = max(slots)
        for log in glob.glob(os.path.join(os.path.dirname(path), '*.log')):
            first = int(os.path.basename(log)[:-len('.log')])
            size = os.path.getsize(log)
            if first == base:
                total += max(0, size - position)
            elif first > base:
                total += size
    return total
