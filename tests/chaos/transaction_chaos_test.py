"""Tests transactions under the faults of a replicated cluster.

    transaction_chaos_test.py BARNABAS BROKER CONTROLLER DRIVER CLOCK_LIBRARY \\
        [--seed N] [--all | --only FAULT/ROLE...]

For each combination of a fault and a role, the C++ client, Java, librdkafka and
franz-go run transaction_workload.py on a new cluster. transaction_history.py
must find no anomaly, and no transaction may stay open.

Without options, it kills the coordinator of a transaction, and the seed chooses
one of Kafka's clients.
"""

import contextlib
import random
import signal

import combinations
import replicated_faults
import replicated_state_faults as state_faults
from harness import rotation
from harness.commands import PULSE, wait_for
from harness.machines import BROKERS, PATIENCE, say
from harness.namespaces import Trouble
from kafka import clients, installed
from replicated_chaos_test import await_health, settings_of
from replicated_cluster import running_cluster
from transaction_history import BALANCES, ENTRIES
from transaction_workload import (
    ID_PREFIX,
    NATIVE,
    PAUSE_S,
    TIMEOUT_MS,
    Place,
    Workload,
)

KAFKA_PORT = 9092
COMMITS = 15
# Without options: the commits before and after the fault, the records during
# it, and the pause between two transactions while the clients start.
SHORT_COMMITS, SHORT_PROGRESS, SHORT_PAUSE_S = 5, 200, 0.5
COMBINATIONS = [
    *((fault, role) for fault, role in (
        *replicated_faults.COMBINATIONS, *state_faults.COMBINATIONS)
      if role in ('leader', 'all')),
    *((fault, role) for role in ('coordinator', 'group')
      for fault in replicated_faults.FAULTS),
    *((fault, 'client') for fault in ('kill', 'pause', 'fence'))]


class StateFaults(state_faults.StateFaults):
    def _read_partition(self):
        """Markers leave gaps. The last reader of the workload checks these."""
        self.cluster.call(self.node, 'consume', ENTRIES, '-p', '0', '-o',
                          'start', '-e', '-q', '--timeout', '25s')


def nodes_of(cluster, role, name):
    if role == 'coordinator':
        return [wait_for('the coordinator', lambda: cluster.ask(
            'txn', 'describe', name), PATIENCE)['transaction']['coordinatorId']]
    if role == 'group':
        return [wait_for('the coordinator', lambda: cluster.ask(
            'group', 'describe', name), PATIENCE)['coordinatorId']]
    return replicated_faults.nodes_of(cluster, role)


def disturb_clients(workload, fault, choice):
    for _ in range(3 if fault == 'kill' else 1):
        # The fault finds each driver at another step.
        PULSE.wait(choice.random() / 10)
        drivers = [client.driver.process for client in workload.clients]
        if fault == 'fence':
            for client in workload.clients:
                client.fences = True
            workload.wait_for('a successor', lambda client: not client.fences)
        elif fault == 'kill':
            for driver in drivers:
                driver.kill()
        else:
            for driver in drivers:
                driver.send_signal(signal.SIGSTOP)
            PULSE.wait(TIMEOUT_MS / 1000 + 1)
            for driver in drivers:
                driver.send_signal(signal.SIGCONT)
        workload.await_commits(3)


def inject(cluster, workload, fault, role, choice):
    if role == 'client':
        disturb_clients(workload, fault, choice)
        return
    nodes = nodes_of(cluster, role,
                     ID_PREFIX + choice.choice(workload.clients).name)
    say(f'{fault} of {role} {nodes}')
    kind = (StateFaults if (fault, role) in state_faults.COMBINATIONS else
            replicated_faults.Faults)
    faults = kind(cluster, role, nodes, choice)
    if not rotation.ALL_CASES:
        faults.progress = SHORT_PROGRESS
    getattr(faults, fault)()
    say('the fault is repaired')
    wait_for('all replicas in sync', cluster.in_sync, PATIENCE)
    wait_for('a settled quorum', cluster.settled, PATIENCE)


def set_up(cluster, settings, programs):
    cluster.broker_ports['kafka'] = KAFKA_PORT
    cluster.racks = {node: f'rack-{i}' for i, node in enumerate(BROKERS, 1)}
    cluster.clock_library = programs[4]
    cluster.set_up_topic(**settings)
    cluster.compared_topic_id = wait_for('the topic', cluster.topic_id,
                                         PATIENCE)
    cluster.call(BROKERS[0], 'config', 'set', 'cluster',
                 'log.cleaner.backoff.ms=1000')
    cluster.create_topic_beside(
        BALANCES, cleanup_policy='compact', min_cleanable_dirty_ratio=0.01,
        **{**settings, 'segment_bytes': 64 << 10})
    hosts = [cluster.network.addresses[cluster.name(node)] for node in BROKERS]
    return Place(','.join(f'{host}:{KAFKA_PORT}' for host in hosts),
                 ','.join(map(cluster.client, BROKERS)),
                 (programs[0], programs[3]), cluster.network.inside('callers'))


def all_stable(cluster):
    described = [cluster.ask('topic', 'describe', topic, '-p')
                 for topic in (ENTRIES, BALANCES)]
    return all(described) and all(
        each['lastStableOffset'] == each['highWatermark']
        for topic in described for each in topic['partitions'])


def run_combination(fault, role, seed, folder, programs):
    choice = random.Random(f'{fault} {role} {seed}')
    with running_cluster(folder, programs[:3]) as cluster, \
            contextlib.ExitStack() as cleanup:
        place = set_up(cluster, settings_of(fault, role, choice), programs)
        commits, pause_s = ((COMMITS, PAUSE_S) if rotation.ALL_CASES else
                            (SHORT_COMMITS, SHORT_PAUSE_S))
        libraries = rotation.share(clients.MAIN, shift=1, seed=seed)
        workload = Workload(
            (NATIVE, *libraries), place, place, cleanup, seed,
            state_faults.LARGE_BYTES if fault == 'large_packets' else 100,
            pause_s)
        try:
            workload.await_commits(commits)
            # The fault should find open transactions.
            workload.pause_s = PAUSE_S
            inject(cluster, workload, fault, role, choice)
            workload.await_commits(commits)
            workload.finish()
            anomalies = workload.anomalies()
            assert not anomalies, '\n'.join(anomalies[:10])
            wait_for('no open transaction', lambda: all_stable(cluster),
                     PATIENCE)
            await_health(cluster)
            cluster.check_logs()
        except (AssertionError, Trouble):
            workload.print_logs()
            raise
        return workload.summary()


if __name__ == '__main__':
    installed.skip_unless('go', 'java')
    combinations.main(__doc__, COMBINATIONS,
                      lambda _: [('kill', 'coordinator')], run_combination)
