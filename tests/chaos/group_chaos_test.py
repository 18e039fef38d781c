"""Tests that a consumer group keeps its guarantees through all kinds of faults.

    group_chaos_test.py BARNABAS BROKER CONTROLLER GROUP_MEMBER [--seed N] \
        [--all | --only FAULT/ROLE...]

For each combination of a fault and a role, members read and commit on a new
cluster. One more member joins as the fault begins, and one leaves after it. No
partition may have two owners, no commit may be lost and no record skipped. A
combination counts only if the fault had an effect and at least 1,000 commits
were acknowledged.

Without options, it runs 3 combinations, of which the seed chooses one. Then
200 commits are enough.
"""

import contextlib
import os
import random
import signal
import subprocess
import time

import combinations
import group_history
from harness import machines, rotation
from harness.commands import wait_for
from harness.machines import BROKERS, PATIENCE, say
from harness.namespaces import Trouble, run
from replicated_cluster import TOPIC, running_cluster
from replicated_faults import FAULTS, Faults, nodes_of

GROUP = 'shipping'
# The partition of __consumer_offsets in which Kafka stores this group.
GROUP_PARTITION = 8
PARTITIONS = 6
RATE = 500
# The test ends the load long before.
LOAD_S_MAX = 600
COMMITS_MIN = 1000
SHORT_COMMITS_MIN = 200
# Members may wait for several timeouts in a row.
GROUP_PATIENCE_S = 90
# With the role `both`, the coordinator is killed during the fault of a member.
FAULTS_BY_ROLE = {
    'coordinator': FAULTS,
    'follower': ('kill', 'pause', 'cut'),
    'controller': ('kill',),
    'all': ('kill', 'power', 'restart'),
    'member': ('kill', 'pause', 'cut', 'restart'),
    'both': ('kill', 'pause', 'cut'),
}
COMBINATIONS = [(fault, role) for role, faults in FAULTS_BY_ROLE.items()
                for fault in faults]
ALWAYS = [('kill', 'coordinator'), ('pause', 'member')]


class Group:
    """The processes of the members, each on its own machine, and their events.
    """

    def __init__(self, cluster, program, cleanup):
        self.cluster = cluster
        self.program = program
        self.cleanup = cleanup
        self.brokers = [cluster.client(broker) for broker in BROKERS]
        self.members = {}
        self.events = []
        # For every member that has run: the bytes of its output in `events`.
        self.parsed = {}

    def path(self, name, suffix):
        return os.path.join(self.cluster.folder, name + suffix)

    def spawn(self, machine, *words):
        with open(self.path(machine, '.out'), 'wb') as output, open(
                self.path(machine, '.log'), 'wb') as log:
            process = self.cleanup.enter_context(subprocess.Popen(
                self.cluster.network.inside(machine, *words),
                stdin=subprocess.PIPE, stdout=output, stderr=log,
                start_new_session=True, preexec_fn=machines.end_with_parent))
        self.cleanup.callback(process.kill)
        return process

    def join(self):
        name = 'm%d' % len(self.parsed)
        self.cluster.network.add(name)
        self.parsed[name] = 0
        self.members[name] = self.spawn(name, self.program, GROUP, TOPIC,
                                        *self.brokers)
        return name

    def leave(self, name):
        process = self.members.pop(name)
        process.stdin.close()
        wait_for('%s leaves' % name, lambda: process.poll() is not None,
                 GROUP_PATIENCE_S)
        assert process.returncode == 0, '%s did not leave cleanly' % name

    def read_events(self):
        for name, process in self.members.items():
            assert process.poll() is None, 'member %s has ended' % name
        for name, begin in self.parsed.items():
            with open(self.path(name, '.out')) as file:
                file.seek(begin)
                for line in file.read().split('\n')[:-1]:
                    self.events.append(group_history.parse(name, line))
                    self.parsed[name] += len(line) + 1
        return self.events

    def find(self, kind, since=0):
        return [event for event in self.read_events()
                if event.kind == kind and event.began >= since]

    def await_commits(self, without=None):
        """Waits for new commits of all members and in all partitions."""
        since = time.monotonic_ns()

        def done():
            commits = [event for event in self.find('committed', since)
                       if event.member != without]
            return (len({each.partition for each in commits}) == PARTITIONS and
                    {each.member for each in commits} >=
                    self.members.keys() - {without})
        wait_for('commits of all members in all partitions', done,
                 GROUP_PATIENCE_S)

    def reached_ends(self):
        """Returns the ends of the partitions if the group has committed them.
        """
        described = self.cluster.ask('topic', 'describe', TOPIC, '-p') or {}
        ends = [int(each.get('highWatermark', -1))
                for each in described.get('partitions', [])]
        committed = {(event.partition, event.offset)
                     for event in self.find('committed')}
        return ends if committed >= set(enumerate(ends)) else None

    def coordinator(self):
        """Waits until all replicas of the group are in sync."""
        def leader():
            found = self.cluster.partitions('__consumer_offsets')
            return (found and len(found[GROUP_PARTITION]['isr']) == 3 and
                    found[GROUP_PARTITION].get('leader'))
        return wait_for('all replicas of the group in sync', leader,
                        GROUP_PATIENCE_S)

    def print_logs(self):
        for name in ['callers', *self.parsed]:
            print('--- %s\n%s' % (name, run(
                'tail', '-n', '15', self.path(name, '.log')).stdout))


class NodeFaults(Faults):
    """A fault of one node lasts until the group commits without this node."""

    def __init__(self, group, role, choice, absent_member=None):
        coordinator = group.coordinator()
        if role == 'coordinator':
            nodes = [coordinator]
        elif role == 'follower':
            nodes = [choice.choice(sorted(set(BROKERS) - {coordinator}))]
        else:
            nodes = nodes_of(group.cluster, role)
        say('%s: %s' % (role, nodes))
        super().__init__(group.cluster, role, nodes, choice)
        self.group = group
        self.absent_member = absent_member

    def _await_reaction(self):
        super()._await_reaction()
        if self.role != 'all':
            self.group.await_commits(without=self.absent_member)


@contextlib.contextmanager
def member_fault(group, name, fault):
    """The fault lasts for the block, in which the group removes the member."""
    process = group.members[name]
    since = time.monotonic_ns()
    if fault == 'kill':
        group.members.pop(name).kill()
        if process.wait(PATIENCE) != -signal.SIGKILL:
            raise Trouble('%s did not die of the kill' % name)
        yield
        return
    if fault == 'pause':
        process.send_signal(signal.SIGSTOP)
        yield
        process.send_signal(signal.SIGCONT)
    else:
        links = [(name, group.cluster.name(broker)) for broker in BROKERS]
        links += [(end, begin) for begin, end in links]
        group.cluster.network.cut(links)
        yield
        group.cluster.network.heal(links)
    wait_for('%s finds its partitions lost' % name, lambda: any(
        event.member == name and event.ended > since
        for event in group.find('lost')), GROUP_PATIENCE_S)


def inject(group, fault, role, choice):
    if role not in ('member', 'both'):
        faults = NodeFaults(group, role, choice)
        name = group.join()
        wait_for('%s has started' % name,
                 lambda: group.find('started')[-1].member == name, PATIENCE)
        getattr(faults, fault)()
    elif fault == 'restart':
        for name in list(group.members):
            group.join()
            group.leave(name)
            group.await_commits()
    else:
        name = choice.choice(list(group.members))
        with member_fault(group, name, fault):
            group.join()
            if role == 'both':
                NodeFaults(group, 'coordinator', choice, name).kill()
            group.await_commits(without=name)


def run_group(group, fault, role, choice):
    """Returns the ends of the partitions."""
    # The members commit each batch, so the linger time sets their load.
    commits_min, linger = ((COMMITS_MIN, '40ms') if rotation.ALL_CASES else
                           (SHORT_COMMITS_MIN, '150ms'))
    load = group.spawn(
        'callers', group.cluster.barnabas, '--bootstrap',
        ','.join(group.brokers), 'bench', 'produce', TOPIC, '--acks', 'all',
        '--keys', '100', '--linger', linger, '--rate', str(RATE),
        '--duration', '%ds' % LOAD_S_MAX)
    for _ in range(3):
        group.join()
    group.await_commits()
    wait_for('commits', lambda: len(group.find('committed')) >= commits_min / 2,
             GROUP_PATIENCE_S)
    inject(group, fault, role, choice)
    say('the fault is repaired')
    group.coordinator()
    group.await_commits()
    group.leave(choice.choice(list(group.members)))
    group.await_commits()
    wait_for('commits', lambda: len(group.find('committed')) >= commits_min,
             GROUP_PATIENCE_S)
    load.kill()
    ends = wait_for('the group commits all records', group.reached_ends,
                    PATIENCE)
    for name in list(group.members):
        group.leave(name)
    return ends


def run_combination(fault, role, seed, folder, programs):
    choice = random.Random('%s %s %d' % (fault, role, seed))
    with running_cluster(folder, programs[:3]) as cluster, \
            contextlib.ExitStack() as cleanup:
        cluster.set_up()
        cluster.create_topic(PARTITIONS)
        group = Group(cluster, programs[3], cleanup)
        try:
            ends = run_group(group, fault, role, choice)
            found = group_history.anomalies(group.read_events(), ends)
            assert not found, '\n'.join(found[:10])
        except (AssertionError, Trouble):
            group.print_logs()
            raise
        handled = sum(event.records for event in group.find('records'))
        return ('%d commits, %d refused, %d partitions lost, %d records, '
                '%d repeated' % (
                    len(group.find('committed')), len(group.find('refused')),
                    len(group.find('lost')), sum(ends), handled - sum(ends)))


def combinations_of_seed(seed):
    others = [each for each in COMBINATIONS if each not in ALWAYS]
    return [*ALWAYS, others[seed % len(others)]]


if __name__ == '__main__':
    combinations.main(__doc__, COMBINATIONS, combinations_of_seed,
                      run_combination)
