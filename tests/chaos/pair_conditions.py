"""The conditions of pair_chaos_test.py.

Two conditions take their steps in turn. The test checks the workloads each time
that both have taken a step, and ends both after the last step. Each condition
has another one of the three BROKERS as its `broker`.
"""

import concurrent.futures
import json
import os
import pathlib
import shutil
import signal

from harness.commands import wait_for
from harness.machines import CONTROLLERS
from harness.namespaces import Trouble, run
from pair_cluster import PATIENCE_S, RESERVE_PERCENT, SPARE, Need
from replicated_state_faults import CLOCK_ERROR_S, flip_bit
from transaction_history import ENTRIES


class Condition:
    """It is created before the nodes start."""

    # Whether the workloads must make progress between `prepare` and `steps`.
    needs_later_work = False
    # Otherwise the seed decides which of two conditions ends first.
    ends_last = False

    def __init__(self, cluster, broker, random):
        self.cluster = cluster
        self.broker = broker
        self.random = random

    def prepare(self):
        """Runs while the workloads use the healthy cluster."""

    def steps(self):
        """Yields a description of the state after each step."""
        raise NotImplementedError

    def end(self):
        """Repairs what the cluster cannot repair itself."""


class BrokerDown(Condition):
    def steps(self):
        self.cluster.take_down(self.broker)
        yield f'{self.broker} is down'

    def end(self):
        self.cluster.bring_back(self.broker)


class RollingRestart(Condition):
    """It continues while another broker is down, but needs the controllers."""

    def steps(self):
        cluster = self.cluster
        others = [each for each in cluster.brokers if each != self.broker]
        for broker in (self.broker, *others):
            if broker in cluster.away:
                continue
            for each in cluster.writable_brokers():
                cluster.await_probe(each, 'syncz')
            cluster.take_down(broker, cleanly=True)
            yield f'{broker} is stopped'
            was_writable = cluster.offers(Need.WRITES)
            cluster.bring_back(broker)
            if not cluster.has_quorum():
                yield f'{broker} waits for the controllers'
                return
            if not was_writable:
                yield f'{broker} is back'
        active = wait_for('a controller', cluster.active_controller, PATIENCE_S)
        cluster.take_down(active, cleanly=True)
        cluster.bring_back(active)
        yield 'the active controller is restarted'


class FullDisk(Condition):
    def steps(self):
        cluster = self.cluster
        cluster.at_reserve = set(cluster.brokers)
        for disk in cluster.disks.values():
            disk.fill(left_bytes=disk.size * RESERVE_PERCENT // 200)
        for broker in cluster.running_brokers():
            cluster.await_finding('DISK_FULL', broker)
        yield 'all disks are below their reserve'
        for broker, disk in cluster.disks.items():
            if broker == self.broker:
                disk.fill()
            else:
                disk.free()
        cluster.at_reserve = cluster.full = {self.broker}
        yield f'only {self.broker} is full, to the last block'

    def end(self):
        self.cluster.disks[self.broker].free()
        self.cluster.at_reserve = self.cluster.full = set()


class UnrelatedPartition(Condition):
    """Another application tries a transaction with it through each broker."""

    def prepare(self):
        self.cluster.add_topic('unrelated', [[SPARE]])

    def steps(self):
        self.cluster.take_down(SPARE)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            codes = pool.map(self._write, self.cluster.running_brokers())
            yield 'transactions wait for an unrelated partition'
            if 0 in codes:
                raise Trouble('the unavailable partition has stored a record')
        yield 'transactions have failed on an unrelated partition'

    def _write(self, broker):
        return self.cluster.call(
            broker, 'rpc', 'Transactions/Write', '--timeout', '11s', '-d',
            json.dumps({'batches': [{
                'topic': {'name': 'unrelated'},
                'structured': {'records': [{'value': 'YQ=='}]}}]}),
            check=False).returncode

    def end(self):
        self.cluster.bring_back(SPARE)


class AutomaticMoves(Condition):
    """The controller moves all replicas of the broker, mostly to SPARE."""

    ends_last = True

    def _decommission(self, timeout):
        self.cluster.leaving = {self.broker}
        return self.cluster.admin(
            'broker', 'decommission', str(self.broker), '--move', '--yes',
            '--timeout', timeout, check=False)

    def steps(self):
        if self.cluster.has_quorum():
            wait_for('a leaving broker', lambda: (
                'is leaving' in self._decommission('1s').stdout), PATIENCE_S)
        yield f'{self.broker} is leaving'

    def end(self):
        done = self._decommission('80s')
        assert done.returncode == 0, done
        self.cluster.admin('broker', 'undrain', str(self.broker))
        self.cluster.leaving = set()


class ClockStep(Condition):
    """It steps ahead and back. Certificates are not valid in the past."""

    # A broker takes the second step for a correction only if a controller has
    # found its clock wrong. Otherwise health warns for a day.
    ends_last = True

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.cluster.set_clock(self.broker, 0)

    def steps(self):
        self.cluster.set_clock(self.broker, CLOCK_ERROR_S)
        self.cluster.await_finding('CLOCK_DIFFERS', self.broker)
        yield f'the clock of {self.broker} is ahead'

    def end(self):
        self.cluster.await_finding('CLOCK_DIFFERS', self.broker)
        self.cluster.set_clock(self.broker, 0)


class OldCopy(Condition):
    needs_later_work = True

    def prepare(self):
        self._copy = os.path.join(self.cluster.folder, 'old-copy')
        self._data = self.cluster.data(self.broker)
        # The copy is of one moment, like a snapshot of a volume.
        self.cluster.signal(self.broker, signal.SIGSTOP)
        wait_for('a paused broker', lambda: self.cluster.paused(self.broker))
        run('cp', '-a', self._data, self._copy)
        self.cluster.signal(self.broker, signal.SIGCONT)

    def steps(self):
        self.cluster.take_down(self.broker)
        shutil.rmtree(self._data)
        run('cp', '-a', self._copy, self._data)
        yield f'{self.broker} is down for a restore'
        self.cluster.bring_back(self.broker)
        yield f'{self.broker} runs with an old copy'


class DamagedFile(Condition):
    """Changes a bit in the largest log of a plain and each internal topic."""

    TOPICS = (ENTRIES, '__consumer_offsets', '__transaction_state')

    def prepare(self):
        self._ids = {topic: json.loads(self.cluster.admin(
            'topic', 'describe', topic, '-o', 'json').stdout)['id']
            for topic in self.TOPICS}

    def steps(self):
        cluster, partitions = self.cluster, []
        for topic, topic_id in self._ids.items():
            segment = max(pathlib.Path(cluster.data(self.broker)).glob(
                f'{topic_id}-*/*.log'), key=os.path.getsize)
            flip_bit(segment, self.random.randint(1, 3), self.random)
            if run(cluster.barnabas, 'inspect', 'segment', str(segment),
                   check=False).returncode == 0:
                raise Trouble(f'the changed bit is no damage in {segment}')
            partitions.append(f'{topic}:{segment.parent.name.split("-")[-1]}')
        yield f'{self.broker} has damaged logs'
        cluster.note_failure(self.broker)
        cluster.admin('partition', 'verify', *partitions, '--timeout', '5s',
                      check=False)
        yield f'the logs of {self.broker} were checked'


class ControllersDown(Condition):
    """The seed decides whether one of the three still runs."""

    def prepare(self):
        self._nodes = self.random.sample(CONTROLLERS, self.random.randint(2, 3))

    def steps(self):
        for node in self._nodes:
            self.cluster.take_down(node)
        yield f'{len(self._nodes)} controllers are down'

    def end(self):
        for node in self._nodes:
            self.cluster.bring_back(node)


class AbsentStore(Condition):
    def steps(self):
        self.cluster.has_store = False
        self.cluster.store.kill()
        self.cluster.await_finding('REMOTE_UNAVAILABLE', self.broker)
        yield 'the store is away'

    def end(self):
        self.cluster.store.restart()
        self.cluster.has_store = True


CONDITIONS = {
    'broker_down': BrokerDown, 'rolling_restart': RollingRestart,
    'full_disk': FullDisk, 'unrelated': UnrelatedPartition,
    'clock_step': ClockStep, 'old_copy': OldCopy, 'damaged_file': DamagedFile,
    'controllers_down': ControllersDown, 'automatic_moves': AutomaticMoves,
    'absent_store': AbsentStore}
