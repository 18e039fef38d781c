"""Tests queues under the faults of a replicated cluster.

    queue_chaos_test.py BARNABAS BROKER CONTROLLER [--seed N] \\
        [--all | --only FAULT/ROLE...]

For each combination of a fault and a role, workers of the Python package, Java,
librdkafka and franz-go share the queues of queue_workload.py on a new cluster.
queue_history.py must find no anomaly. The role `each` kills workers and brokers
in turn. With `long_job`, one record stays leased through a rolling restart.

Without options, it runs a small form of one of these, without Kafka's clients.
"""

import concurrent.futures
import contextlib
import functools
import itertools
import json
import pathlib
import random
import threading
import time

import combinations
from harness import rotation
from harness.commands import PULSE, wait_for
from harness.machines import BROKERS, PATIENCE, say
from harness.namespaces import Trouble
from kafka import clients, installed
from queue_workload import (
    LEASE_S,
    NATIVE,
    Bank,
    Jobs,
    NativeWorkers,
    is_finished,
)
from replicated_chaos_test import await_health, settings_of
from replicated_cluster import ALL_NODES, TOPIC, running_cluster
from replicated_faults import FAULTS, Faults
from transaction_workload import PATIENCE_S, TIMEOUT_MS, Place, ask

KAFKA_PORT = 9092
JOBS = 'jobs'
TRANSFERS = 'transfers'
NODE_ROLES = ('leader', 'coordinator', 'dead_letters')
SMALL = [('kill', 'each_small'), ('restart', 'long_job_small')]
COMBINATIONS = [
    ('kill', 'each'), ('restart', 'long_job'), *SMALL,
    *((fault, role) for role in NODE_ROLES for fault in FAULTS),
    *((fault, 'all') for fault in ('kill', 'power', 'restart')),
    *((fault, 'workers') for fault in ('kill', 'pause', 'cut'))]
# The native workers of the jobs, by role.
WORKERS = {'each': 64, 'each_small': 4}
WORKERS_DEFAULT = 8
# The records behind the long job, and its lease in seconds.
LONG_JOBS = {'long_job': (1_000_000, 15), 'long_job_small': (30_000, 9)}
TICK_S = 0.2
# The test ends the load long before.
TICKS_MAX = 6000
# The load pauses while so many records await their first delivery. Otherwise
# it outruns the workers of a busy machine, which then cannot finish in time.
BACKLOG_MAX = 500
SMALL_BACKLOG_MAX = 20
# The settlements of each client that count as progress.
SETTLEMENTS = 5


def offsets_partition(name, partitions):
    """Returns the partition of __consumer_offsets that has a queue."""
    hashed = functools.reduce(lambda value, letter: (
        value * 31 + ord(letter)) % 2**32, name, 0)
    return min(hashed, 2**32 - hashed) % 2**31 % partitions


class Setting:
    """The topics of a cluster, with a broker of its own for each role."""

    def __init__(self, cluster, settings):
        self.cluster = cluster
        cluster.broker_ports['kafka'] = KAFKA_PORT
        cluster.set_up()
        cluster.await_brokers()
        self.place = Place(
            ','.join(f'{cluster.network.addresses[cluster.name(node)]}:'
                     f'{KAFKA_PORT}' for node in BROKERS),
            ','.join(map(cluster.client, BROKERS)),
            prefix=cluster.network.inside('callers'))
        # The first call creates the topic, although it finds nothing.
        count = len(wait_for('__consumer_offsets', lambda: (
            self.admin('group', 'describe', 'none', check=False) and
            cluster.partitions('__consumer_offsets')), PATIENCE))
        index = offsets_partition(JOBS, count)
        # Both queues have one coordinator.
        self.bank = next(name for name in map('bank{}'.format, range(10_000))
                         if offsets_partition(name, count) == index)
        self._partitions = {'coordinator': ('__consumer_offsets', index),
                            'leader': (TOPIC, 0),
                            'dead_letters': (f'dlq.{JOBS}', 0)}
        coordinator = self.node_of('coordinator')
        first, second = sorted(set(BROKERS) - {coordinator})
        for topic in (TOPIC, TRANSFERS):
            cluster.create_topic_on(topic, [[first, second, coordinator]],
                                    **settings)
        cluster.create_topic_on(
            f'dlq.{JOBS}', [[second, first, coordinator]],
            errors_deadletterqueue_group_enable='true', **settings)

    def admin(self, *words, check=True):
        return self.cluster.call(
            next(node for node in BROKERS if node not in self.cluster.away),
            *words, check=check)

    def partition_of(self, role):
        topic, index = self._partitions[role]
        found = self.cluster.partitions(topic)
        return found[index] if found else {'isr': []}

    def node_of(self, role):
        """Waits until all replicas of the role's partition are in sync."""
        def leader():
            found = self.partition_of(role)
            return (len(found['isr']) == len(BROKERS) and
                    found.get('leader') in BROKERS and found['leader'])
        return wait_for(f'the replicas of the {role} in sync', leader,
                        PATIENCE_S)

    def await_repair(self):
        for role in NODE_ROLES:
            self.node_of(role)


class Round:
    """The jobs and the bank, with a steady load."""

    def __init__(self, setting, role, cleanup, choice):
        self.setting = setting
        self.cluster = setting.cluster
        self._role = role
        self._choice = choice
        self._cleanup = cleanup
        self._libraries = () if role == 'each_small' else clients.MAIN
        self._workers = WORKERS.get(role, WORKERS_DEFAULT)
        self.jobs, self.bank = self.queues = [
            kind(queue, topic, setting.place, setting.admin, cleanup,
                 random.Random(choice.random()))
            for kind, queue, topic in ((Jobs, JOBS, TOPIC),
                                       (Bank, setting.bank, TRANSFERS))]
        self._stopping = threading.Event()

    def start(self):
        # The jobs that kill each worker need the most time.
        self.jobs.send_kinds(['kill', 'kill', 'release', 'reject'])
        if self._libraries:
            self._abort_a_job()
        self.jobs.start_workers(self._workers, self._libraries)
        self.bank.start_workers(4, self._libraries)
        pool = self._cleanup.enter_context(
            concurrent.futures.ThreadPoolExecutor(1))
        self._cleanup.callback(self._stopping.set)
        self._load = pool.submit(self._send)
        self.await_progress()
        # The lighter load of other roles may leave a worker without a job.
        if not self._role.startswith('each'):
            return
        native = self.jobs.workers[NATIVE]
        self.jobs.wait_for('a job for each worker', lambda: len(
            {each['pid'] for each in native.events('settled')}) >= native.count)

    def _abort_a_job(self):
        place = self.setting.place
        with clients.Process('aborter', (*place.prefix, *place.driver_command(
                'librdkafka', 'aborter', 6 * TIMEOUT_MS, TOPIC))) as driver:
            ask(driver, [])
            assert ask(driver, ['begin', f'send {TOPIC} 0 key aborted',
                                'flush 0'])
            ask(driver, ['abort'])

    def _send(self):
        small = self._role == 'each_small'
        counts = (4, 1) if small else (max(8, self._workers // 3), 3)
        backlog_max = SMALL_BACKLOG_MAX if small else BACKLOG_MAX
        for _ in range(TICKS_MAX):
            for work, count in zip(self.queues, counts, strict=True):
                if work.backlog() < backlog_max:
                    work.send(count)
            if self._stopping.wait(TICK_S):
                return

    def await_progress(self):
        """Waits for new settlements of each client in both queues."""
        def has_risen(work, before):
            return all(count >= before[name] + SETTLEMENTS
                       for name, count in work.progress().items())

        for work, before in [(each, each.progress()) for each in self.queues]:
            work.wait_for(f'more than {before}',
                          functools.partial(has_risen, work, before))

    def inject(self, fault):
        if self._role == 'workers':
            self._disturb_workers(fault)
        elif self._role in (*NODE_ROLES, 'all'):
            self._disturb_nodes(fault, self._role)
        else:
            for role in (*NODE_ROLES, *['all'] * (self._role == 'each')):
                for work in self.queues:
                    work.kill_workers(work.workers[NATIVE].count // 2)
                self._disturb_nodes(fault, role)
        say('the fault is repaired')
        self.await_progress()

    def _disturb_nodes(self, fault, role):
        nodes = (list(ALL_NODES) if role == 'all'
                 else [self.setting.node_of(role)])
        say(f'{fault} of {role} {nodes}')
        getattr(NodeFaults(self, role, nodes, self._choice), fault)()
        self.setting.await_repair()

    def _disturb_workers(self, fault):
        if fault == 'kill':
            for work in self.queues * 3:
                work.kill_workers()
                self.await_progress()
            return
        native = [work.workers[NATIVE] for work in self.queues]
        links = [('callers', self.cluster.name(node)) for node in BROKERS]
        links += [(end, begin) for begin, end in links]
        before = self._repetitions()
        # The fault may find no worker within a job.
        for _ in range(5):
            if fault == 'cut':
                self.cluster.network.cut(links)
            else:
                for each in native:
                    each.signal('SIGSTOP')
            PULSE.wait(LEASE_S + 2)
            if fault == 'cut':
                self.cluster.network.heal(links)
            else:
                for each in native:
                    each.signal('SIGCONT')
            self.await_progress()
            if self._repetitions() > before:
                return
        raise Trouble('no lease has expired')

    def _repetitions(self):
        """Counts the further deliveries of records that never fail."""
        return sum(event['count'] > 1 and event['value'].startswith('accept')
                   for work in self.queues for driver in work.workers.values()
                   for event in driver.events('delivery'))

    def finish(self):
        """Returns the text for the table."""
        self._stopping.set()
        self._load.result(PATIENCE_S)

        def check(work):
            return [f'{work.queue}: {text}'
                    for text in itertools.islice(work.finish(), 5)]

        with concurrent.futures.ThreadPoolExecutor() as pool:
            anomalies = [text for found in pool.map(check, self.queues)
                         for text in found]
        assert not anomalies, '\n'.join(anomalies)
        jobs, causes = self.jobs.history, self.jobs.causes()
        # Kafka's workers accept the jobs that kill, and give no reasons.
        assert causes.keys() >= {'rejected', 'released'}, causes
        assert self._libraries or causes['expired'], causes
        reasons = [each.message.endswith(f'planned for {each.place[1]}')
                   for each in jobs.dead_letters if each.cause != 'expired']
        assert (any if self._libraries else all)(reasons), jobs.dead_letters
        return (f'{len(jobs.log)} jobs in {len(jobs.deliveries)} deliveries to '
                f'{len({each.worker for each in jobs.deliveries})} workers; ' +
                ', '.join(f'{causes[each]} {each}' for each in sorted(causes)) +
                f'; {len(self.bank.history.log) // 2} transfers')


class NodeFaults(Faults):
    """A fault of one broker lasts until the queues work without it."""

    def __init__(self, shared, role, nodes, choice):
        super().__init__(shared.cluster, role, nodes, choice)
        self._shared = shared

    def _await_reaction(self):
        if self.role == 'all':
            super()._await_reaction()
            return
        setting = self._shared.setting
        wait_for(f'another {self.role}', lambda: setting.partition_of(
            self.role).get('leader') in set(BROKERS) - set(self.nodes),
            PATIENCE)
        before = self._dead_letters()
        self._shared.await_progress()
        self._shared.jobs.wait_for('a dead letter meanwhile',
                                   lambda: self._dead_letters() > before)

    def _dead_letters(self):
        def end():
            found = self.cluster.ask('topic', 'describe', f'dlq.{JOBS}', '-p')
            return found and found['partitions'][0].get('highWatermark')
        return int(wait_for('the end of the dead letters', end, PATIENCE))


def run_jobs(setting, fault, role, cleanup, choice):
    shared = Round(setting, role, cleanup, choice)
    try:
        shared.start()
        shared.inject(fault)
        return shared.finish()
    except (AssertionError, Trouble):
        for work in shared.queues:
            work.print_logs()
        raise


def run_long_job(setting, role, cleanup, choice):
    cluster, (count, lease_s) = setting.cluster, LONG_JOBS[role]
    nodes = BROKERS if role == 'long_job_small' else ALL_NODES
    path = pathlib.Path(cluster.folder, 'lines')

    def produce(value, lines):
        path.write_text(f'{value}\n' * lines)
        setting.admin('produce', TOPIC, str(path))

    def described(condition):
        holder.check()
        others.check()
        found = cluster.ask('queue', 'describe', JOBS)
        [partition] = found['partitions'] if found else [{'error': True}]
        return not partition.get('error') and condition(partition) and partition

    def await_accepted(number):
        return wait_for(f'{number} accepted records', lambda: described(
            lambda found: int(found.get('accepted', 0)) >= number), PATIENCE_S)

    setting.admin('queue', 'create', JOBS, '--topic', TOPIC,
                  f'--config=share.record.lock.duration.ms={lease_s * 1000}')
    produce('hold', 1)
    holder = cleanup.enter_context(NativeWorkers(setting.place, JOBS, 1))
    holder.wait_for('the long job', lambda: holder.events('delivery'))
    begin = time.monotonic()
    others = cleanup.enter_context(NativeWorkers(
        setting.place, JOBS, 2, quiet=True, records_max=1000))
    sent = 0
    for number, node in enumerate(choice.sample(nodes, len(nodes)), 1):
        before, sent = sent, count * number // len(nodes)
        produce('accept', sent - before)
        await_accepted(before + 1)
        say(f'restart of {node}')
        Faults(cluster, 'all', [node], choice).restart()
    # Without its extensions, the lease would end in this time.
    PULSE.wait(begin + lease_s + 2 - time.monotonic())
    for number in range(0, count, 100_000):
        await_accepted(number)
    found = await_accepted(count)
    seconds = time.monotonic() - begin
    assert (int(found.get('startOffset', 0)), int(found['leased']),
            int(found['accepted'])) == (0, 1, count), json.dumps(found)
    holder.finish()
    assert [each['event'] for each in holder.events()] == [
        'delivery', 'settled'], f'{holder.events()}\n{holder.log()}'
    found = wait_for('the end of all work', lambda: described(is_finished))
    others.finish()
    assert not others.events(), f'the long job came again: {others.events()}'
    assert int(found['accepted']) == count + 1, json.dumps(found)
    return f'leased for {seconds:.0f} s, while {count} records finished'


def run_combination(fault, role, seed, folder, programs):
    choice = random.Random(f'{fault} {role} {seed}')
    if (fault, role) not in SMALL and role not in LONG_JOBS:
        installed.skip_unless('go', 'java')
        for library in clients.MAIN:
            clients.command_of(library)
    with running_cluster(folder, programs) as cluster, \
            contextlib.ExitStack() as cleanup:
        cluster.data_loops = 8
        setting = Setting(cluster, settings_of(fault, role, choice))
        result = (run_long_job(setting, role, cleanup, choice)
                  if role in LONG_JOBS
                  else run_jobs(setting, fault, role, cleanup, choice))
        await_health(cluster)
        return result


if __name__ == '__main__':
    combinations.main(__doc__, COMBINATIONS,
                      lambda seed: rotation.share(SMALL, seed=seed),
                      run_combination)
