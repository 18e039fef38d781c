"""Faults of a replicated cluster, for replicated_chaos_test.py.

Each function injects one fault into some nodes, proves that it has an effect,
waits for the reaction of the other nodes and repairs everything. It raises
`Trouble` where the fault has no effect or the cluster does not react.
"""

import os
import re
import signal
import subprocess

from harness import machines
from harness.commands import PULSE, wait_for
from harness.machines import BROKERS, PATIENCE
from harness.namespaces import Trouble
from replicated_cluster import ALL_NODES

# Without a reaction to wait for, a fault lasts this long: longer than the
# session timeout of brokers.
HOLD_S = 4
# Records that must be committed during a fault that a majority survives.
PROGRESS = 1000
# A few transactional clients write slowly on a busy machine.
PROGRESS_S_MAX = 120


class Faults:
    """Injects faults into `nodes`, which have `role`."""

    def __init__(self, cluster, role, nodes, random):
        self.cluster = cluster
        self.network = cluster.network
        self.role = role
        self.nodes = nodes
        self.random = random
        self.progress = PROGRESS
        self.brokers = [node for node in nodes if node in BROKERS]
        self.controllers = [node for node in nodes if node not in BROKERS]

    # The faults.

    def kill(self):
        self._leave()
        self._kill()
        self._await_reaction()
        self._return()

    def pause(self):
        self._leave()
        self._pause()
        self._await_reaction()
        for node in self.nodes:
            self.cluster.signal(node, signal.SIGCONT)
        for node in self.nodes:
            wait_for('node %d runs' % node,
                     lambda node=node: self.cluster.running(node), PATIENCE)
        self.cluster.away.clear()

    def cut(self):
        """Blocks both directions."""
        links = self._links()
        self._cut(links + [(end, begin) for begin, end in links])

    def cut_one_way(self):
        """Blocks what the nodes send or what they receive."""
        links = self._links()
        if self.random.random() < 0.5:
            links = [(end, begin) for begin, end in links]
        self._cut(links)

    def power(self):
        self.lose_power()
        self._await_reaction()
        self._return()

    def lose_power(self):
        """What was not synced is lost. The nodes can be started afterwards."""
        self._leave()
        # While a process is stopped, no sync is in progress. ext4 would report
        # success for syncs during the failure, although their data is lost.
        self._pause()
        for node in self.nodes:
            self.cluster.disks[node].lose_power()
        self._kill()
        for node in self.nodes:
            self.cluster.disks[node].unmount()
            self.cluster.disks[node].mount()

    def full_disk(self):
        logs = {node: self._log_since_now(node) for node in self.nodes}
        for node in self.nodes:
            self.cluster.disks[node].fill()
        try:
            for node in self.brokers:
                wait_for('node %d finds its disk full' % node,
                         lambda log=logs[node]: 'nearly full' in log(),
                         PATIENCE)
            if self.controllers:
                # The space that they have allocated lasts for a while, but
                # another term does not fit.
                wait_for('a controller finds its disk full', lambda: any(
                    'cannot be written' in logs[node]()
                    for node in self.controllers) or self._change_controller(),
                    PATIENCE)
            if self.role == 'follower':
                self._await_reaction()
            else:
                PULSE.wait(HOLD_S)
        finally:
            for node in self.nodes:
                self.cluster.disks[node].free()

    def failing_sync(self):
        """Every sync fails until the nodes are started again."""
        straces = {node: Strace(self.cluster, node) for node in self.nodes}
        try:
            for strace in straces.values():
                strace.wait_for_text('attached')
            wait_for('syncs fail', lambda: self._provoke_sync() or
                     self._enough([node for node, strace in straces.items()
                                   if strace.says('INJECTED')]), PATIENCE)
            PULSE.wait(HOLD_S)
        finally:
            for strace in straces.values():
                strace.end()
        for node in self.nodes:
            if self.cluster.processes[node].poll() is None:
                self.cluster.signal(node, signal.SIGKILL)
            self.cluster.processes[node].wait(PATIENCE)
        self._return()

    def wiped_disk(self):
        self._leave()
        self._kill()
        for node in self.nodes:
            self.cluster.disks[node].unmount()
            self.cluster.disks[node].make()
        self._await_reaction()
        for node in self.nodes:
            self._join_anew(node)
        self._return()

    def restart(self):
        """Stops and starts the nodes, one after the other."""
        for node in self.random.sample(self.nodes, len(self.nodes)):
            if node in BROKERS:
                self.cluster.call(node, '--timeout', '%ds' % PATIENCE, 'broker',
                                  'can-restart', str(node), '--wait')
            self.cluster.away = {node}
            self.cluster.signal(node, signal.SIGTERM)
            code = self.cluster.processes[node].wait(PATIENCE)
            if code != 0:
                raise Trouble('node %d stopped with code %d' % (node, code))
            self.cluster.start(node)
            self.cluster.away = set()
            wait_for('a settled quorum', self.cluster.settled, PATIENCE)

    # Their parts.

    def _leave(self):
        self.cluster.away = set(self.nodes)

    def _return(self):
        for node in self.nodes:
            if self.cluster.processes[node].poll() is not None:
                self.cluster.start(node)
        self.cluster.away = set()

    def _kill(self):
        for node in self.nodes:
            self.cluster.signal(node, signal.SIGKILL)
        for node in self.nodes:
            if self.cluster.processes[node].wait(PATIENCE) != -signal.SIGKILL:
                raise Trouble('node %d did not die of the kill' % node)

    def _pause(self):
        for node in self.nodes:
            self.cluster.signal(node, signal.SIGSTOP)
        for node in self.nodes:
            wait_for('node %d is stopped' % node,
                     lambda node=node: self.cluster.paused(node), PATIENCE)

    def _await_reaction(self):
        """Waits until the other nodes have taken over and made progress."""
        if self.role == 'all':
            PULSE.wait(HOLD_S)
            return
        node = self.nodes[0]
        before = self.cluster.committed()
        if self.role == 'controller':
            wait_for('another controller leads', lambda: (
                self.cluster.active_controller() not in (None, node)), PATIENCE)
        else:
            wait_for('broker %d is not in sync' % node, lambda: (
                all(node not in each['isr'] and
                    each.get('leader') in BROKERS
                    for each in self.cluster.partitions() or [{'isr': [node]}]
                    )), PATIENCE)
        wait_for('%d records are committed meanwhile' % self.progress,
                 lambda: self.cluster.committed() > before + self.progress,
                 PROGRESS_S_MAX)

    def _links(self):
        """Returns pairs of machines: one of the nodes and each other node.

        Clients may reach the node or not.
        """
        links = [(self.cluster.name(node), self.cluster.name(other))
                 for node in self.nodes for other in ALL_NODES
                 if other not in self.nodes or other > node]
        if self.role != 'all' and self.random.random() < 0.5:
            links += [(self.cluster.name(node), 'callers')
                      for node in self.nodes]
        return links

    def _cut(self, links):
        self._leave()
        self.network.cut(links)
        try:
            self._await_reaction()
        finally:
            self.network.heal(links)
        self.cluster.away = set()

    def _log_since_now(self, node):
        """Returns a function that reads what the node logs from now on."""
        begin = os.path.getsize(self.cluster.log(node))

        def read():
            with open(self.cluster.log(node)) as file:
                file.seek(begin)
                return file.read()
        return read

    def _change_controller(self):
        """Asks for another leader, without waiting for it for long."""
        successor = self.random.choice(
            self.cluster.others(self.cluster.active_controller()))
        self.cluster.call(BROKERS[0], '--timeout', '1s', 'quorum',
                          'transfer-leader', str(successor), check=False)

    def _provoke_sync(self):
        """Controllers sync only changes of the metadata."""
        if self.controllers:
            self.cluster.call(
                BROKERS[0], '--timeout', '1s', 'topic', 'create', 'other-%d' %
                self.random.getrandbits(40), check=False)

    def _enough(self, failed):
        """Whether a fault has affected enough nodes.

        Without a majority, the last controller changes nothing.
        """
        return set(self.brokers) <= set(failed) and len(
            set(self.controllers) & set(failed)) >= min(
                2, len(self.controllers))

    def _join_anew(self, node):
        if node in BROKERS:
            self.cluster.format(node)
            return
        self.cluster.format(node, '--join')
        self.cluster.start(node)
        voter = '%d@%s' % (node, self.cluster.peer(node))
        wait_for('controller %d is removed' % node, lambda: self.cluster.call(
            BROKERS[0], 'quorum', 'remove', str(node), '--yes',
            check=False).returncode == 0, PATIENCE)
        wait_for('controller %d is a voter' % node, lambda: self.cluster.call(
            BROKERS[0], 'quorum', 'add', voter, check=False).returncode == 0,
            PATIENCE)


class Strace:
    """Makes system calls of a process fail or hang; by default every sync."""

    def __init__(self, cluster, node, calls='fdatasync,fsync',
                 effect='error=EIO'):
        self.path = cluster.log(node) + '.strace'
        with open(self.path, 'wb') as output:
            self.process = subprocess.Popen(
                ['strace', '-f', '-p', str(cluster.pid(node)), '-e',
                 'trace=' + calls, '-e', 'inject=%s:%s' % (calls, effect)],
                stdout=output, stderr=output,
                preexec_fn=machines.end_with_parent)

    def says(self, text):
        with open(self.path, errors='replace') as file:
            return re.search(text, file.read())

    def wait_for_text(self, text):
        wait_for('strace says "%s"' % text, lambda: self.says(text), PATIENCE)

    def end(self, number=signal.SIGTERM):
        self.process.send_signal(number)
        self.process.wait(PATIENCE)


ROLES = ('leader', 'follower', 'controller', 'all')
FAULTS = ('kill', 'pause', 'cut', 'cut_one_way', 'power', 'full_disk',
          'failing_sync', 'wiped_disk', 'restart')
# Nothing survives the loss of every disk.
COMBINATIONS = [(fault, role) for fault in FAULTS for role in ROLES
                if (fault, role) != ('wiped_disk', 'all')]


def nodes_of(cluster, role):
    """Returns the nodes that have a role now."""
    if role == 'all':
        return list(ALL_NODES)
    if role == 'controller':
        return [wait_for('an active controller', cluster.active_controller,
                         PATIENCE)]
    leaders = wait_for('leaders', cluster.leaders, PATIENCE)
    if role in ('leader', 'last'):
        return [leaders[0]]
    return [broker for broker in BROKERS if broker not in leaders]
