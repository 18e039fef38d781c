"""A cluster whose brokers replicate partitions, for tests that inject faults.

Each node has a network namespace and an ext4 file system on a loop device.
"""

import contextlib
import fcntl
import json
import os
import shutil
import signal
import struct
import sys

from harness import machines, namespaces
from harness.commands import wait_for
from harness.machines import BROKERS, CONTROLLERS, PATIENCE
from harness.namespaces import Trouble, run

ALL_NODES = CONTROLLERS + BROKERS
TOPIC = 'records'
# With two partitions, one of the three brokers leads none.
PARTITIONS = 2
DISK_BYTES = 256 << 20
# A full disk is filled with pieces that become smaller.
FILL_BYTES = 64 << 20
BLOCK_BYTES = 4096
# EXT4_IOC_SHUTDOWN, and its flag that drops the journal.
EXT4_SHUTDOWN = 0x8004587d
NO_LOG_FLUSH = 2
EXIT_NOT_HEALTHY = 7


class Disk:
    """A file system that can lose everything that was not synced."""

    def __init__(self, image, place, size=DISK_BYTES):
        self.size = size
        self.image = image
        self.place = place
        self._filler = os.path.join(place, 'filler')

    def make(self):
        """Makes an empty file system and mounts it."""
        with open(self.image, 'wb') as file:
            file.truncate(self.size)
        run('mkfs.ext4', '-q', '-F', '-m', '0', '-E',
            'lazy_itable_init=0,lazy_journal_init=0', self.image)
        self.mount()

    def mount(self):
        # Without `commit`, the journal would be written every 5 s, and with it
        # data that no process has synced.
        run('mount', '-t', 'ext4', '-o', 'loop,commit=300', self.image,
            self.place)

    def unmount(self):
        run('umount', self.place)

    def fill(self, left_bytes=0):
        """Uses all free space except `left_bytes`, until `free` is called."""
        size = FILL_BYTES
        with open(self._filler, 'ab') as file:
            end = file.tell()
            if left_bytes:
                os.posix_fallocate(file.fileno(), end, shutil.disk_usage(
                    self.place).free - left_bytes)
                return
            while size >= BLOCK_BYTES:
                try:
                    os.posix_fallocate(file.fileno(), end, size)
                    end += size
                except OSError:
                    size //= 2

    def free(self):
        os.remove(self._filler)

    def lose_power(self):
        """Every later access fails. What was not synced is lost."""
        folder = os.open(self.place, os.O_RDONLY | os.O_DIRECTORY)
        try:
            fcntl.ioctl(folder, EXT4_SHUTDOWN, struct.pack('I', NO_LOG_FLUSH))
        finally:
            os.close(folder)
        try:
            with open(os.path.join(self.place, 'proof'), 'wb'):
                pass
        except OSError:
            return
        raise Trouble('%s still works without power' % self.place)


def missing_disks(folder):
    """Returns why no disk can be made here, or ''."""
    place = os.path.join(folder, 'try')
    os.makedirs(place, exist_ok=True)
    disk = Disk(place + '.image', place)
    try:
        disk.make()
        disk.lose_power()
        disk.unmount()
    except (Trouble, OSError) as trouble:
        return 'no ext4 file system on a loop device: %s' % trouble
    finally:
        os.remove(disk.image)
    return ''


class ReplicatedCluster(machines.Cluster):
    """Three controllers and three brokers with one topic."""

    def __init__(self, network, folder, programs):
        super().__init__(network, folder, programs)
        self.disks = {}
        self.disk_bytes = DISK_BYTES
        # Nodes that a fault affects. They are not asked about the cluster.
        self.away = set()
        # The library of tests/e2e/clock_offset.cc, if a test sets clocks.
        self.clock_library = None
        self._clock_files = {}
        # If set, only the logs of the topic with this id are compared. Each
        # broker applies retention and compaction at its own times.
        self.compared_topic_id = ''
        # If set, it replaces the default of node.data_loops.
        self.data_loops = None

    def set_clock(self, node, error_s):
        """Sets the node's wall clock that far ahead.

        The first call takes effect at the next start, and later ones at once.
        """
        if self.clock_library is None:
            raise Trouble('wrong clocks need the argument CLOCK_LIBRARY')
        # A running node has mapped the file, so it must not be truncated.
        mode = 'r+b' if node in self._clock_files else 'wb'
        self._clock_files[node] = self.place(node) + '.clock'
        with open(self._clock_files[node], mode) as file:
            file.write(struct.pack('q', error_s))

    def environment(self, node):
        variables = super().environment(node)
        if self.data_loops and node not in CONTROLLERS:
            variables['BARNABAS_CFG_NODE__DATA_LOOPS'] = str(self.data_loops)
        if node in self._clock_files:
            variables.update(LD_PRELOAD=self.clock_library,
                             CLOCK_OFFSET_FILE=self._clock_files[node])
        return variables

    def prepare(self, node):
        self.disks[node] = Disk(self.place(node) + '.image', self.place(node),
                                self.disk_bytes)
        self.disks[node].make()

    def set_up_topic(self, **settings):
        self.set_up()
        self.create_topic(PARTITIONS, **settings)

    def await_brokers(self):
        """A broker that is still fenced would get replicas, but lead none."""
        wait_for('running brokers', self._all_brokers_run, PATIENCE)

    def create_topic(self, partitions, **settings):
        self.await_brokers()
        self._create(TOPIC, ['-p', str(partitions), '-r', '3'], settings)
        wait_for('all replicas in sync', self.in_sync, PATIENCE)

    def _all_brokers_run(self):
        brokers = (self.ask('broker', 'list') or {}).get('brokers', [])
        return sum(each['state'] == 'BROKER_STATE_RUNNING'
                   for each in brokers) == len(self.brokers)

    def create_topic_beside(self, topic, **settings):
        """Creates a topic with the replicas and leaders of the main one."""
        self.create_topic_on(topic, [each['replicas'] for each in wait_for(
            'the partitions', self.partitions, PATIENCE)], **settings)

    def create_topic_on(self, topic, replicas, **settings):
        """`replicas` has a list of brokers for each partition."""
        path = os.path.join(self.folder, topic + '.json')
        with open(path, 'w') as file:
            json.dump(replicas, file)
        self._create(topic, ['--replica-assignment', path], settings)

    def _create(self, topic, flags, settings):
        for name, value in settings.items():
            flags += ['-c', '%s=%s' % (name.replace('_', '.'), value)]
        wait_for('the topic', lambda: self.call(
            BROKERS[0], 'topic', 'create', topic, *flags,
            check=False).returncode == 0, PATIENCE)

    def ask(self, *words):
        """Returns the response of any broker, or None."""
        for broker in self.brokers:
            if broker in self.away:
                continue
            done = self.call(broker, '--timeout', '2s', *words, '-o', 'json',
                             check=False)
            if done.returncode == 0:
                return json.loads(done.stdout)
        return None

    def health(self):
        """Returns the response of any broker, or None."""
        for broker in self.brokers:
            if broker in self.away:
                continue
            done = self.call(broker, '--timeout', '3s', 'cluster', 'health',
                             '-o', 'json', check=False)
            if done.returncode in (0, EXIT_NOT_HEALTHY):
                return json.loads(done.stdout)
        return None

    def probe(self, node, name):
        """Returns the HTTP status of a probe; '000' without an answer."""
        return run(*self.network.inside(
            self.name(node), 'curl', '-s', '--noproxy', '*', '-m', '2', '-o',
            os.devnull, '-w', '%{http_code}', 'http://%s:9294/%s' % (
                self.network.addresses[self.name(node)], name)),
            check=False).stdout

    def topic_id(self):
        return (self.ask('topic', 'describe', TOPIC) or {}).get('id')

    def partitions(self, topic=TOPIC):
        described = self.ask('topic', 'describe', topic, '-p')
        if not described:
            return []
        return [each.get('partition', each)
                for each in described['partitions']]

    def leaders(self):
        """Returns the leader of each partition; None or -1 for none."""
        return [each.get('leader') for each in self.partitions()]

    def in_sync(self):
        found = self.partitions()
        return found and all(len(each['isr']) == len(BROKERS) and
                             each.get('leader') in BROKERS for each in found)

    def committed(self):
        """Returns the number of committed records of all partitions."""
        described = self.ask('topic', 'describe', TOPIC, '-p')
        if not described:
            return 0
        return sum(int(each.get('highWatermark', 0))
                   for each in described['partitions'])

    def active_controller(self):
        now = self.ask('quorum', 'status')
        return now['leaderId'] if now and now['leaderId'] > 0 else None

    def settled(self):
        return not self.away and super().settled()

    def log_files(self, node):
        """Returns the segment files of all partitions by relative path."""
        files = {}
        root = self.data(node)
        for folder in os.listdir(root):
            path = os.path.join(root, folder)
            # ID-NUMBER
            if not os.path.isdir(path) or not folder.rsplit(
                    '-', 1)[-1].isdigit():
                continue
            if not folder.startswith(self.compared_topic_id):
                continue
            for name in os.listdir(path):
                if name.endswith('.log'):
                    files['%s/%s' % (folder, name)] = os.path.join(path, name)
        return files

    def logs(self, node):
        """Returns the batches of each partition, by the name of its folder.

        Each broker begins new segments by its own clock.
        """
        logs = {}
        for name, path in sorted(self.log_files(node).items()):
            with open(path, 'rb') as file:
                logs.setdefault(os.path.dirname(name), bytearray()).extend(
                    file.read())
        return logs

    def differences(self):
        """Returns what is not equal on all brokers, or ''."""
        first = self.logs(BROKERS[0])
        if len(first) < PARTITIONS:
            return 'broker %d has only %s' % (BROKERS[0], sorted(first))
        for broker in BROKERS[1:]:
            other = self.logs(broker)
            if other.keys() != first.keys():
                return 'brokers %d and %d have %s and %s' % (
                    BROKERS[0], broker, sorted(first), sorted(other))
            for name, ours in first.items():
                if ours != other[name]:
                    return '%s has %d bytes on broker %d, %d on broker %d, ' \
                        'which differ' % (name, len(ours), BROKERS[0],
                                          len(other[name]), broker)
        return ''

    def check_logs(self):
        """All replicas must be equal and have correct checksums."""
        try:
            wait_for('equal replicas', lambda: not self.differences(), 10)
        except (AssertionError, Trouble) as trouble:
            raise Trouble('%s: %s' % (trouble, self.differences())) from None
        run(self.barnabas, 'inspect', 'segment',
            *self.log_files(BROKERS[0]).values())

    def close(self):
        super().close()
        for disk in self.disks.values():
            run('umount', '-l', disk.place, check=False)


@contextlib.contextmanager
def running_cluster(folder, programs, kind=ReplicatedCluster):
    """Makes a cluster, and removes it with everything that belongs to it.

    After a failure, it prints the last log lines of all nodes.
    """
    os.makedirs(folder)
    network = namespaces.Network()
    cluster = kind(network, folder, programs)
    try:
        yield cluster
    except (AssertionError, Trouble):
        for node in CONTROLLERS + cluster.brokers:
            print('--- %s\n%s' % (cluster.name(node), run(
                'tail', '-n', '30', cluster.log(node), check=False).stdout))
        raise
    finally:
        cluster.close()
        network.close()


def missing(folder):
    """Returns why such a cluster cannot be made here, or ''."""
    if shutil.which('strace') is None:
        return 'there is no program `strace`'
    return namespaces.missing() or missing_disks(folder)


def prepare():
    """Prepares this process for clusters, and returns a folder for them.

    Returns None and prints the reason if no cluster can be made here.
    """
    # End this process in the usual way, which removes everything.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    folder = os.path.join(os.environ['TEST_TMPDIR'], 'replicated')
    os.makedirs(folder)
    if os.geteuid() == 0:
        namespaces.own_mounts()
    # Bazel's PATH lacks the folder of mkfs.ext4.
    os.environ['PATH'] += ':/usr/sbin:/sbin'
    reason = missing(folder)
    if reason:
        print('NOT TESTED HERE: ' + reason)
        return None
    os.environ['HOME'] = folder
    for name in ('XDG_CONFIG_HOME', 'XDG_DATA_HOME', 'BARNABAS_BOOTSTRAP'):
        os.environ.pop(name, None)
    return folder
