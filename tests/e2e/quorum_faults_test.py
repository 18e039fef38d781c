"""Injects faults into three controllers and three brokers.

    quorum_faults_test.py [--rounds N] BARNABAS BROKER CONTROLLER HISTORY \
        CLOCK_OFFSET_LIBRARY

Each node has a network namespace, and each controller a small disk. While
clients create, delete, change and read topics through every node, leaders are
killed, paused, isolated in both directions and in one, their disks are filled
and their clocks changed. The directory of a follower is deleted, and that of
another one is replaced by an old copy. Each fault must have an effect, and the
other nodes must continue. At the end, the history of all calls must be
linearizable (linearizability.py).
"""

import argparse
import collections
import os
import random
import re
import shutil
import signal
import struct
import subprocess
import threading
import time

import linearizability
from harness import machines, namespaces, rotation
from harness.commands import PULSE, wait_for
from harness.machines import BROKERS, CONTROLLERS, PATIENCE, say
from harness.namespaces import Trouble, run
from harness.seed import SEED

# The longest time in seconds until the cluster works again after a fault that a
# majority survives.
PROGRESS = 6
DISK_BYTES = 24 << 20
KEYS = 24
CALLS_MIN = 300


class QuorumCluster(machines.Cluster):
    """Controllers have small disks, and all nodes a clock that can be moved."""

    def __init__(self, network, folder, programs, clock_library):
        super().__init__(network, folder, programs)
        self.clock_library = clock_library

    def prepare(self, node):
        if node < 100:
            run('mount', '-t', 'tmpfs', '-o', 'size=%d' % DISK_BYTES, 'none',
                self.place(node))
        with open(self.offset_file(node), 'wb') as file:
            file.write(struct.pack('q', 0))

    def environment(self, node):
        return dict(os.environ, CLOCK_OFFSET_FILE=self.offset_file(node),
                    LD_PRELOAD=self.clock_library)

    def offset_file(self, node):
        return os.path.join(self.place(node), 'clock-offset')


class Callers:
    """The client program and its finished calls."""

    def __init__(self, cluster, history, seed):
        endpoints = [cluster.client(node) for node in BROKERS + CONTROLLERS]
        self.calls = []
        self.process = subprocess.Popen(
            cluster.network.inside('callers', history, str(seed), str(KEYS),
                                   *endpoints),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def _read(self):
        for line in self.process.stdout:
            self.calls.append(linearizability.parse(line))

    def changes(self):
        """Returns the number of successful changes through brokers."""
        return sum(1 for call in list(self.calls)
                   if call.operation != 'read' and call.result == 'ok' and
                   call.caller <= len(BROKERS))

    def go_on(self, what):
        before = self.changes()
        wait_for('changes go on: ' + what,
                 lambda: self.changes() > before + 5, PROGRESS)

    def finish(self):
        # Wait for calls in progress, because an unrecorded call might have had
        # an effect.
        self.process.stdin.close()
        self.process.wait(PATIENCE)
        self.reader.join(PATIENCE)
        return self.calls


class Faults:
    """One method for each kind of fault. Each ends with a working cluster."""

    def __init__(self, cluster, callers):
        self.cluster = cluster
        self.network = cluster.network
        self.callers = callers

    def kill_the_leader(self):
        old = self.cluster.leader()
        self.cluster.kill(old)
        self.callers.go_on('node %d is killed' % old)
        self.cluster.another_leader(old)
        self.cluster.start(old)

    def kill_a_broker(self):
        broker = random.choice(BROKERS[1:])
        self.cluster.kill(broker)
        self.callers.go_on('broker %d is killed' % broker)
        self.cluster.start(broker)

    def pause_the_leader(self):
        old = self.cluster.leader()
        self.cluster.signal(old, signal.SIGSTOP)
        wait_for('a stopped process', lambda: self.cluster.paused(old),
                 PATIENCE)
        try:
            self.callers.go_on('node %d is paused' % old)
            self.cluster.another_leader(old)
        finally:
            self.cluster.signal(old, signal.SIGCONT)
        wait_for('a running process', lambda: self.cluster.running(old),
                 PATIENCE)

    def _cut(self, pairs, what):
        self.network.cut(pairs)
        try:
            self.callers.go_on(what)
            PULSE.wait(1)
        finally:
            self.network.heal(pairs)

    def _links(self, node, out=True, back=True):
        name = self.cluster.name(node)
        others = [self.cluster.name(other)
                  for other in self.cluster.others(node)]
        return ([(name, other) for other in others] if out else []) + (
            [(other, name) for other in others] if back else [])

    def cut_off_the_leader(self):
        """Isolates it from the controllers. Brokers still reach it."""
        old = self.cluster.leader()
        self._cut(self._links(old), 'controllers and node %d are apart' % old)

    def cut_off_a_follower(self):
        old = self.cluster.leader()
        away = random.choice(self.cluster.others(old))
        term = self.cluster.quorum()['term']
        self._cut(self._links(away), 'node %d is cut off' % away)
        wait_for('a settled quorum', self.cluster.settled, PATIENCE)
        now = self.cluster.quorum()
        if now['term'] != term:
            raise Trouble('R16: term %s became %s when node %d came back' % (
                term, now['term'], away))

    def mute_the_leader(self):
        """Blocks its messages to the controllers. It still receives theirs."""
        old = self.cluster.leader()
        self._cut(self._links(old, back=False), 'node %d is mute' % old)

    def deafen_the_leader(self):
        old = self.cluster.leader()
        self._cut(self._links(old, out=False), 'node %d is deaf' % old)

    def fill_the_disk(self):
        """The preallocated space lasts for a while; a new term does not fit."""
        old = self.cluster.leader()
        filler = os.path.join(self.cluster.place(old), 'filler')
        told = os.path.getsize(self.cluster.log(old))

        def says(what):
            with open(self.cluster.log(old)) as file:
                file.seek(told)
                return what in file.read()
        try:
            with open(filler, 'wb', buffering=0) as file:
                while True:
                    file.write(b'x' * 65536)
        except OSError:
            pass
        try:
            self.callers.go_on('the disk of node %d is full' % old)
            self.cluster.call(BROKERS[0], 'quorum', 'transfer-leader',
                              str(random.choice(self.cluster.others(old))),
                              check=False)
            self.cluster.another_leader(old)
            wait_for('node %d finds its disk full' % old,
                     lambda: says('cannot be written'), PATIENCE)
            self.callers.go_on('node %d cannot write' % old)
        finally:
            os.remove(filler)
        wait_for('node %d writes again' % old,
                 lambda: says('can be written again'), PATIENCE)

    def move_the_clock(self):
        """Moves the leader's clock an hour forward, another one back."""
        old = self.cluster.leader()
        other = random.choice(self.cluster.others(old))
        term = self.cluster.quorum()['term']
        for node, hours in ((old, 1), (other, -1)):
            self._set_clock(node, hours * 3600)
        try:
            self.callers.go_on('clocks are moved')
            if self.cluster.quorum()['term'] != term:
                raise Trouble('a moved clock made an election')
            for node, hours in ((old, 1), (other, -1)):
                self._see_clock(node, hours * 3600)
        finally:
            for node in (old, other):
                self._set_clock(node, 0)

    def _set_clock(self, node, seconds):
        with open(self.cluster.offset_file(node), 'r+b') as file:
            file.write(struct.pack('q', seconds))

    def _see_clock(self, node, seconds):
        """The node's log must contain the changed time."""
        broken = random.choice(self.cluster.others(node))
        # Close a connection, so that there is something to log.
        run(*self.network.inside(
            self.cluster.name(broken), 'ss', '-K', 'dst',
            self.network.addresses[self.cluster.name(node)]), check=False)

        def shown():
            with open(self.cluster.log(node)) as file:
                times = re.findall(r'^[IWE]\d{4,8} (\d\d):(\d\d):(\d\d)',
                                   file.read(), re.MULTILINE)
            if not times:
                return False
            hour, minute, second = (int(each) for each in times[-1])
            now = time.localtime()
            apart = (hour * 3600 + minute * 60 + second) - (
                now.tm_hour * 3600 + now.tm_min * 60 + now.tm_sec)
            return abs((apart - seconds + 43200) % 86400 - 43200) < 60
        wait_for('the other time in the log of node %d' % node, shown, PATIENCE)

    def wipe_a_directory(self):
        """Afterwards it has another directory and is a different voter."""
        old = self.cluster.leader()
        away = random.choice(self.cluster.others(old))
        self.cluster.kill(away)
        shutil.rmtree(self.cluster.data(away))
        self.callers.go_on('the directory of node %d is gone' % away)
        self.cluster.start(away)
        if self.cluster.processes[away].wait(PATIENCE) == 0:
            raise Trouble('node %d started without a directory' % away)
        self.cluster.format(away, '--join')
        self.cluster.start(away)
        self.cluster.call(BROKERS[0], 'quorum', 'remove', str(away), '--yes')
        wait_for('node %d votes again' % away, lambda: self.cluster.call(
            BROKERS[0], 'quorum', 'add',
            '%d@%s' % (away, self.cluster.peer(away)),
            check=False).returncode == 0, PATIENCE)

    def restore_a_directory(self):
        """Restores an old copy, without the entries acknowledged since."""
        old = self.cluster.leader()
        away = random.choice(self.cluster.others(old))
        copy = os.path.join(self.cluster.folder, 'copy')
        self.cluster.kill(away)
        shutil.copytree(self.cluster.data(away), copy)
        self.cluster.start(away)
        wait_for('a settled quorum', self.cluster.settled, PATIENCE)
        self.callers.go_on('a copy was made')
        # The other controllers have all entries that it acknowledged.
        wait_for('a settled quorum', self.cluster.settled, PATIENCE)
        self.cluster.kill(away)
        shutil.rmtree(self.cluster.data(away))
        shutil.copytree(copy, self.cluster.data(away))
        shutil.rmtree(copy)
        self.cluster.start(away)
        self.callers.go_on('node %d is on an old copy' % away)


# These cover fixed bugs: undecided elections, brokers that wait for a hanging
# controller, stale reads, and changes whose outcome is unknown.
FIXED_KINDS = ['kill_the_leader', 'pause_the_leader', 'cut_off_the_leader',
               'deafen_the_leader']
OTHER_KINDS = ['mute_the_leader', 'fill_the_disk', 'move_the_clock',
               'cut_off_a_follower', 'wipe_a_directory', 'restore_a_directory',
               'kill_a_broker']


def judge(calls):
    results = collections.Counter(
        '%s %s' % (call.operation, call.result if call.operation != 'read'
                   else 'done') for call in calls)
    for what, count in sorted(results.items()):
        print('  %6d  %s' % (count, what))
    broken, wide = linearizability.check(calls)
    if broken:
        for call in calls:
            if call.key in broken[:1]:
                print(call)
        raise Trouble('R18: no order explains the calls on ' +
                      ', '.join(broken))
    say('%d calls on %d keys fit an order; %d keys were too wide to judge' % (
        len(calls), len({call.key for call in calls}), len(wide)))
    if len(wide) > KEYS // 3:
        raise Trouble('too many keys could not be judged')


def main():
    parser = argparse.ArgumentParser(description=__doc__.split('\n')[0])
    parser.add_argument('--rounds', type=int, default=1,
                        help='times every kind of fault')
    parser.add_argument('--only', nargs='+', choices=FIXED_KINDS + OTHER_KINDS,
                        default=FIXED_KINDS + rotation.share(OTHER_KINDS))
    parser.add_argument('--seed', type=int, default=SEED)
    parser.add_argument('programs', nargs=5)
    chosen = parser.parse_args()
    fault = namespaces.missing()
    if fault:
        print('NOT TESTED HERE: ' + fault)
        return
    random.seed(chosen.seed)
    say('seed %d' % chosen.seed)
    programs = [os.path.realpath(path) for path in chosen.programs]
    folder = os.path.join(os.environ['TEST_TMPDIR'], 'faults')
    os.makedirs(folder)
    os.environ['HOME'] = folder
    for name in ('XDG_CONFIG_HOME', 'XDG_DATA_HOME', 'BARNABAS_BOOTSTRAP'):
        os.environ.pop(name, None)
    namespaces.own_mounts()
    network = namespaces.Network()
    cluster = QuorumCluster(network, folder, programs[:3], programs[4])
    try:
        cluster.set_up()
        callers = Callers(cluster, programs[3], chosen.seed)
        callers.go_on('nothing is wrong')
        faults = Faults(cluster, callers)
        for number in range(chosen.rounds):
            kinds = list(chosen.only)
            random.shuffle(kinds)
            for kind in kinds:
                begin = time.monotonic()
                getattr(faults, kind)()
                wait_for('a settled quorum', cluster.settled, PATIENCE)
                say('round %d: %s: survived, %.1f s' % (
                    number + 1, kind.replace('_', ' '),
                    time.monotonic() - begin))
        wait_for('enough calls', lambda: len(callers.calls) >= CALLS_MIN)
        judge(callers.finish())
    except (Trouble, AssertionError):
        for node in CONTROLLERS + BROKERS:
            print('--- %s\n%s' % (cluster.name(node), run(
                'tail', '-n', '30', cluster.log(node), check=False).stdout))
        raise
    finally:
        cluster.close()
        network.close()


if __name__ == '__main__':
    main()
