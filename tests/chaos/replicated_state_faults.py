"""Faults that leave one node with wrong state, for replicated_chaos_test.py.

The node has an old or damaged copy of its data, a wrong clock, a disk that
hangs, or a network that passes only some packets. Each function injects one
fault, checks what `cluster health` reports, and repairs what the cluster cannot
repair itself. `notes` collects what the table shows about the run.
"""

import glob
import os
import re
import shutil
import signal
import time

from harness.commands import PULSE, wait_for
from harness.machines import BROKERS, PATIENCE
from harness.namespaces import Trouble, run
from replicated_cluster import ALL_NODES, TOPIC
from replicated_faults import PROGRESS, Faults, Strace

CLOCK_ERROR_S = 8 * 86400
# Brokers apply retention every 5 s.
RETENTION_S = 7
# The default of broker.session.timeout.ms, and time for a busy machine.
ISOLATED_S_MAX = 3 + 3
# Packets of this size and more are lost.
LARGE_BYTES = 1024
# The load has values of 100 bytes, so a segment has more than one batch.
SEGMENT_BYTES = 128 << 10
# The header of a batch. Its checksum covers all later bytes.
HEADER_BYTES = 61
METADATA_LOG = 'AAAAAAAAAAAAAAAAAAAAAQ-0'
# They name a broker that is down, whatever the state of its data.
ABSENCE = ('HEALTH_KIND_BROKER_FENCED', 'HEALTH_KIND_UNDER_REPLICATED',
           'HEALTH_KIND_UNDER_MIN_ISR')


def flip_bit(segment, batch, random):
    """Changes the records of a batch. The first one has the number 1."""
    with open(segment, 'r+b') as file:
        data = file.read()
        end = 0
        for _ in range(batch):
            begin = end
            end += 12 + int.from_bytes(data[begin + 8:begin + 12], 'big')
        position = random.randrange(begin + HEADER_BYTES, end)
        file.seek(position)
        file.write(bytes([data[position] ^ 1 << random.randrange(8)]))


class StateFaults(Faults):
    """Injects faults into one node.

    The role `last` is the leader of partition 0. It is stopped after the other
    brokers, as the last in-sync replica, and started before them.
    """

    def __init__(self, cluster, role, nodes, random):
        super().__init__(cluster, role, nodes, random)
        self.node, = nodes
        self.other_brokers = [each for each in BROKERS if each != self.node]
        self.notes = []
        self._topics = []
        # A controller has one log. Of a broker, the faults affect partition 0.
        self._log = os.path.join(
            cluster.data(self.node), METADATA_LOG if self.controllers else
            '%s-0' % wait_for('the topic', cluster.topic_id, PATIENCE))

    # Stored state.

    def old_directory(self):
        self._restore_old_copy(self.cluster.data(self.node))

    def old_log(self):
        self._restore_old_copy(self._log)

    def lost_segment(self):
        self._await_sealed_segment()
        self._damage_while_down(lambda: self._remove('0' * 20 + '.*'))

    def lost_files(self):
        # A broker that is not in sync opens the folder as an empty log.
        self._damage_while_down(lambda: self._remove('*'), is_evident=False)

    def lost_log(self):
        self._damage_while_down(lambda: shutil.rmtree(self._log))

    def flipped_bit(self):
        """A reader finds the damage on a leader, and a check on a follower."""
        self._await_sealed_segment()
        if self.role in ('controller', 'last'):
            # Recovery reads only the last batches of each segment.
            self._damage_while_down(self._flip_bit, is_evident=False)
        else:
            self._flip_bit()
        if self.role == 'leader':
            self._read_partition()
        elif self.brokers:
            self.cluster.call(self.node, 'partition', 'verify', TOPIC + ':0',
                              check=False)
        if self.brokers:
            wait_for('a repaired log', self._is_first_segment_intact, PATIENCE)
            self._lead()

    # Clocks.

    def clock_ahead(self):
        self._run_with_clock(CLOCK_ERROR_S)

    def clock_behind(self):
        self._run_with_clock(-CLOCK_ERROR_S)

    # Disks.

    def hanging_sync(self):
        self._hang('fdatasync,fsync', 'DISK_STALLED')

    def hanging_write(self):
        # Small appends run on the threads of gRPC. When these hang, the broker
        # sends no heartbeats and cannot report the cause.
        self._hang('pwrite64,pwritev,pwritev2,fdatasync,fsync', 'DISK_STALLED',
                   'BROKER_FENCED')

    # Networks. The controllers and the clients reach all brokers.

    def large_packets(self):
        """Large packets between the node and the other brokers are lost."""
        senders = {self.node: self.other_brokers,
                   **{each: [self.node] for each in self.other_brokers}}
        for receiver, others in senders.items():
            addresses = ', '.join(self.network.addresses[self.cluster.name(
                each)] for each in others)
            self._nft(receiver,
                      'add table ip fault; add chain ip fault input '
                      '{ type filter hook input priority 0; }; '
                      'add rule ip fault input ip saddr { %s } '
                      'meta length >= %d counter drop' % (addresses,
                                                          LARGE_BYTES))
        wait_for('lost packets', lambda: any(
            re.search(r'packets [1-9]', self._nft(each, 'list table ip fault'))
            for each in senders), PATIENCE)
        self._leave()
        self._await_reaction()
        for receiver in senders:
            self._nft(receiver, 'delete table ip fault')
        self._return()

    def cut_to_brokers(self):
        self._cut([(self.cluster.name(self.node), self.cluster.name(other))
                   for other in self.other_brokers])

    def cut_from_brokers(self):
        self._cut([(self.cluster.name(other), self.cluster.name(self.node))
                   for other in self.other_brokers])

    def isolated(self):
        """A leader that reaches no node must stop to acknowledge records.

        They are sent with acks=leader from a machine that reaches only it.
        """
        topic = 'unconfirmed'
        assignment = os.path.join(self.cluster.folder, 'assignment.json')
        with open(assignment, 'w') as file:
            file.write(str([[self.node, *self.other_brokers]]))
        self.cluster.call(self.node, 'topic', 'create', topic,
                          '--replica-assignment', assignment)
        self.network.add('neighbour')
        others = [self.cluster.name(each) for each in ALL_NODES
                  if each != self.node]
        self.network.cut([('neighbour', other) for other in others])
        wait_for('an acknowledgement', lambda: self._acknowledges(topic),
                 PATIENCE)
        name = self.cluster.name(self.node)
        links = [(name, other) for other in others]
        links += [(other, name) for other in others]
        self._leave()
        begin = last = time.monotonic()
        self.network.cut(links)
        while time.monotonic() - last < 3:
            sent = time.monotonic()
            if self._acknowledges(topic):
                last = sent
            assert last - begin < ISOLATED_S_MAX, (
                'the isolated leader still acknowledges after %.1f s' %
                (last - begin))
        self.notes.append('acks=leader ended after %.1f s' % (last - begin))
        assert self.cluster.probe(self.node, 'readyz') == '503', (
            'the isolated leader is ready')
        self._await_finding(lambda kind: kind == 'HEALTH_KIND_BROKER_FENCED')
        self._await_reaction()
        self.network.heal(links)
        self._return()

    # Their parts.

    def _restore_old_copy(self, path):
        copy = os.path.join(self.cluster.folder, 'old-copy')
        # The copy is of one moment, like a snapshot of a volume.
        self._pause()
        try:
            run('cp', '-a', path, copy)
        finally:
            self.cluster.signal(self.node, signal.SIGCONT)
        wait_for('all replicas in sync', self.cluster.in_sync, PATIENCE)
        self._await_progress()

        def restore():
            shutil.rmtree(path)
            run('cp', '-a', copy, path)
        # Only another replica can show that a copy is old.
        self._damage_while_down(restore, is_evident=False)

    def _remove(self, pattern):
        paths = glob.glob(os.path.join(glob.escape(self._log), pattern))
        if not paths:
            raise Trouble('%s has no files %s' % (self._log, pattern))
        for path in paths:
            os.remove(path)

    def _segments(self):
        return sorted(glob.glob(os.path.join(glob.escape(self._log), '*.log')))

    def _await_sealed_segment(self):
        if self.brokers:
            wait_for('three segments', lambda: len(self._segments()) >= 3,
                     PATIENCE)

    def _flip_bit(self):
        """Changes the records of one of the first batches."""
        flip_bit(self._segments()[0], self.random.randint(1, 3), self.random)
        if self._is_first_segment_intact():
            raise Trouble('the changed bit is no damage')

    def _is_first_segment_intact(self):
        first = self._segments()[:1]
        return first and run(self.cluster.barnabas, 'inspect', 'segment',
                             *first, check=False).returncode == 0

    def _read_partition(self):
        """A consumer must get every record, without an error."""
        done = self.cluster.call(
            self.node, 'consume', TOPIC, '-p', '0', '--from-beginning', '-e',
            '-q', '-f', '%o\\n', '--timeout', '25s', check=False)
        offsets = [int(line) for line in done.stdout.split()]
        assert done.returncode == 0 and offsets and offsets == list(
            range(len(offsets))), 'a consumer got %d of %d records: %s' % (
                len(offsets), max(offsets, default=-1) + 1, done.stderr)

    def _damage_while_down(self, damage, is_evident=True):
        """`is_evident`: the node can find the damage by itself at its start."""
        if self.role == 'last':
            self._damage_last_in_sync(damage, is_evident)
        else:
            self._leave()
            self._kill()
            damage()
            # Otherwise it returns before the others have missed it.
            if self.random.random() < 0.5:
                self._await_reaction()
            self._return()
        if self.controllers:
            self._replace_unless_it_recovers()
        self._lead()

    def _damage_last_in_sync(self, damage, is_evident):
        for other in self.random.sample(self.other_brokers, 2):
            self.cluster.away.add(other)
            self.cluster.kill(other)
            wait_for('broker %d is not in sync' % other, lambda other=other: [
                each for each in self.cluster.partitions()[:1]
                if other not in each['isr']], PATIENCE)
        self._kill()
        damage()
        self.cluster.start(self.node)
        wait_for('broker %d is ready' % self.node,
                 lambda: self.cluster.probe(self.node, 'readyz') == '200',
                 PATIENCE)
        if is_evident:
            self._await_finding(lambda kind: kind not in ABSENCE)
        assert wait_for('the findings', self.cluster.health,
                        PATIENCE)['findings']
        for other in self.other_brokers:
            self.cluster.start(other)
        self.cluster.away = set()

    def _replace_unless_it_recovers(self):
        """A controller may refuse to start with damaged data."""
        process = self.cluster.processes[self.node]
        wait_for('controller %d follows or ends' % self.node, lambda: (
            process.poll() is not None or
            (self.cluster.probe(self.node, 'readyz') == '200' and
             self.cluster.settled())), PATIENCE)
        if process.poll() is None:
            return
        if process.returncode < 0:
            raise AssertionError('controller %d died of signal %d' % (
                self.node, -process.returncode))
        self._await_finding(lambda kind: True)
        shutil.rmtree(self.cluster.data(self.node))
        self._join_anew(self.node)
        self.notes.append('refused to start and was replaced')

    def _lead(self):
        """Makes the node a leader, because others follow a leader's state."""
        if self.controllers:
            words = ('quorum', 'transfer-leader', str(self.node))
            wait_for('a settled quorum', self.cluster.settled, PATIENCE)
        else:
            words = ('partition', 'transfer-leader', TOPIC + ':0', '--to',
                     str(self.node))
            wait_for('all replicas in sync', self.cluster.in_sync,
                     2 * PATIENCE)

        def leads():
            self.cluster.call(BROKERS[0], '--timeout', '5s', *words,
                              check=False)
            return self.node in (self.cluster.active_controller(),
                                 *self.cluster.leaders()[:1])
        wait_for('node %d leads' % self.node, leads, PATIENCE)
        self._await_progress()

    def _await_progress(self):
        """Waits for new records and a change of the metadata."""
        before = wait_for('the end of the topic', self.cluster.committed,
                          PATIENCE)
        name = 'other-%d' % len(self._topics)
        wait_for('the new topic %s' % name, lambda: self.cluster.call(
            self.other_brokers[0], '--timeout', '5s', 'topic', 'create', name,
            '--if-not-exists', check=False).returncode == 0, PATIENCE)
        self._topics.append(name)
        listed = wait_for('the topics', lambda: self.cluster.ask('topic',
                                                                 'list'),
                          PATIENCE)
        lost = set(self._topics[:-1]) - {each['name']
                                         for each in listed['topics']}
        assert not lost, 'the topics %s are lost' % sorted(lost)
        wait_for('%d more records' % PROGRESS,
                 lambda: self.cluster.committed() > before + PROGRESS, PATIENCE)

    def _run_with_clock(self, error_s):
        self._restart_with_clock(error_s)
        if self.role != 'follower':
            self._lead()
        PULSE.wait(RETENTION_S)
        self._await_finding(lambda kind: kind == 'HEALTH_KIND_CLOCK_DIFFERS')
        if self.node in BROKERS:
            # These calls have deadlines, and the broker passes them on.
            self.cluster.call(self.node, 'config', 'set', 'cluster',
                              'num.partitions=2')
            self.cluster.call(self.node, 'group', 'list')
        self._restart_with_clock(0)

    def _restart_with_clock(self, error_s):
        self._leave()
        self._kill()
        self.cluster.set_clock(self.node, error_s)
        self._return()
        wait_for('a settled quorum', self.cluster.settled, PATIENCE)

    def _hang(self, calls, *kinds):
        strace = Strace(self.cluster, self.node, calls, 'delay_enter=600s')
        try:
            strace.wait_for_text('attached')
            self._leave()
            if self.brokers:
                self._await_reaction()
                self._await_finding(
                    lambda kind: kind.removeprefix('HEALTH_KIND_') in kinds)
            else:
                # The other controllers are a majority.
                self._await_progress()
                self._await_progress()
            strace.wait_for_text('|'.join(calls.split(',')))
        finally:
            strace.end(signal.SIGKILL)
        self._return()

    def _nft(self, node, commands):
        return run(*self.network.inside(self.cluster.name(node), 'nft',
                                        commands)).stdout

    def _acknowledges(self, topic):
        return run(*self.network.inside(
            'neighbour', 'sh', '-c', 'echo record | "$@"', 'sh',
            self.cluster.barnabas, '--bootstrap',
            self.cluster.client(self.node), 'produce', topic, '--acks',
            'leader', '--timeout', '1s', '-q'), check=False).returncode == 0

    def _await_finding(self, is_wanted_kind):
        """`cluster health` must name the node, and say what to do."""
        def find():
            for each in (self.cluster.health() or {}).get('findings', []):
                named = re.search(r'(broker|controller)s? (\d+, )*%d\b' %
                                  self.node,
                                  '%s: %s' % (each['subject'], each['message']))
                if named and each['hint'] and is_wanted_kind(each['kind']):
                    return each['kind'].removeprefix('HEALTH_KIND_')
            return None
        try:
            self.notes.append(wait_for(
                'cluster health names node %d' % self.node, find, PATIENCE))
        except (AssertionError, Trouble) as trouble:
            raise Trouble('%s\n%s' % (trouble, self.cluster.health())) from None


STORED = ('old_directory', 'old_log', 'lost_segment', 'lost_files', 'lost_log',
          'flipped_bit')
HANGING = ('hanging_sync', 'hanging_write')
NETWORK = ('large_packets', 'cut_to_brokers', 'cut_from_brokers')
NODE_ROLES = ('leader', 'follower', 'controller')
COMBINATIONS = [
    (fault, role) for faults, roles in (
        (STORED, (*NODE_ROLES, 'last')),
        (('clock_ahead', 'clock_behind', *HANGING), NODE_ROLES),
        (NETWORK, ('leader', 'follower')),
        (('isolated',), ('leader',)))
    for fault in faults for role in roles]
