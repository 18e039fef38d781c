"""Tests Kafka's clients under the faults of a replicated cluster.

    kafka_chaos_test.py BARNABAS BROKER CONTROLLER [CLOCK_LIBRARY] \
        [--seed N] [--all | --only FAULT/ROLE...]

For each combination of a fault and a role, Java, librdkafka and franz-go each
run an idempotent producer and a group on a new cluster. They use three topics:
one that keeps all records, one under compaction and one under retention. A
second member joins each group as the fault begins, and the first one leaves
after it. No client may report an error, and kafka_history.py must find no
anomaly.

Without options, it kills a leader under one client that the seed chooses.
"""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import random
import threading

import combinations
import replicated_state_faults as state_faults
from harness import rotation
from harness.commands import wait_for
from harness.machines import BROKERS, PATIENCE, say
from harness.namespaces import Trouble
from kafka import clients, installed
from kafka.clients import Record
from kafka_history import COMPACTED, EXPIRING, RETAINED, History
from replicated_chaos_test import await_health, settings_of
from replicated_cluster import PARTITIONS, TOPIC, running_cluster
from replicated_faults import COMBINATIONS, Faults, nodes_of

KAFKA_PORT = 9092
TOPICS = (TOPIC, COMPACTED, EXPIRING)
TICK_S = 0.1
# The test ends the load long before.
TICKS_MAX = 6000
# What each producer sends in a tick: the number and the size of the records.
LOAD = {TOPIC: (12, 100), COMPACTED: (3, 500), EXPIRING: (2, 2000)}
KEYS = 50
SEGMENT_BYTES = 64 << 10
# Brokers refuse a batch that is larger than a segment.
BATCH_BYTES = 16 << 10
# More than a record needs beside its value, even in a batch of its own.
OVERHEAD_BYTES = 200
# With the default of 30 s, each broker that hangs would take that long.
REQUEST_TIMEOUT_MS = 5000
SESSION_TIMEOUT_MS = 15000
# Members may wait for several timeouts in a row.
CLIENT_PATIENCE_S = 120


class Client:
    """The producer and the group of one client library."""

    def __init__(self, name, protocol, cluster, cleanup):
        self.name = name
        self._protocol = protocol
        self._cleanup = cleanup
        self._options = {
            'bootstrap': ','.join(
                f'{cluster.network.addresses[cluster.name(node)]}:{KAFKA_PORT}'
                for node in BROKERS),
            'prefix': cluster.network.inside('callers'),
            'request_timeout_ms': REQUEST_TIMEOUT_MS}
        self.producer = cleanup.enter_context(
            clients.Producer(name, batch_bytes=BATCH_BYTES, **self._options))
        self.members = []
        # The offsets that the group has reached, by topic and partition.
        self.read = collections.Counter()
        self.committed = collections.Counter()
        # The longest times from sending to the acknowledgement and to the read.
        self.delays_ms = collections.Counter()
        self._noted = collections.Counter()
        self._lock = threading.Lock()

    def join(self):
        self.members.append(self._cleanup.enter_context(clients.Member(
            self.name, group=self.name, topics=TOPICS, protocol=self._protocol,
            session_timeout_ms=SESSION_TIMEOUT_MS, **self._options)))

    def processes(self):
        return [self.producer, *self.members]

    def note_events(self):
        with self._lock:
            for event in self._new(self.producer, 'stored'):
                self._note_delay(
                    'stored', self.producer.sent[event['index']].timestamp_ms)
            for member in self.members:
                for event in self._new(member, 'record'):
                    partition = event['topic'], event['partition']
                    if event['offset'] >= self.read[partition]:
                        self.read[partition] = event['offset'] + 1
                        self._note_delay('read', event['timestampMs'])
                for event in self._new(member, 'committed'):
                    for topic, number, offset in event['offsets']:
                        self.committed[topic, number] = max(
                            offset, self.committed[topic, number])

    def _new(self, process, kind):
        events = process.events(kind)[self._noted[process, kind]:]
        self._noted[process, kind] += len(events)
        return events

    def _note_delay(self, kind, sent_ms):
        self.delays_ms[kind] = max(self.delays_ms[kind],
                                   clients.now_ms() - sent_ms)

    def summary(self):
        places = [(event['topic'], event['partition'], event['offset'])
                  for member in self.members
                  for event in member.events('record')]
        return (f'{self.name} {self._protocol}: '
                f'waits {self.delays_ms["stored"] / 1000:.1f} and '
                f'{self.delays_ms["read"] / 1000:.1f} s, '
                f'{len(places) - len(set(places))} repeated')


class Load:
    """Gives records to all producers, on a thread of its own."""

    def __init__(self, all_clients, value_bytes_min, cleanup):
        self._clients = all_clients
        self._value_bytes_min = value_bytes_min
        self._sent = collections.Counter()
        self._stopping = threading.Event()
        pool = concurrent.futures.ThreadPoolExecutor(1)
        cleanup.callback(pool.shutdown, wait=False)
        cleanup.callback(self._stopping.set)
        self._running = pool.submit(self._run)

    def _run(self):
        for _ in range(TICKS_MAX):
            for client in self._clients:
                client.note_events()
            # The total load does not depend on the number of clients.
            for client in itertools.islice(itertools.cycle(self._clients),
                                           len(clients.MAIN)):
                client.producer.send([
                    self._next_record(client.name, topic) for topic in TOPICS
                    if topic != EXPIRING or self._may_expire_more()
                    for _ in range(LOAD[topic][0])])
            if self._stopping.wait(TICK_S):
                return
        raise Trouble('the load ended before the fault')

    def _may_expire_more(self):
        """Retention must not overtake a group, however long that one waits."""
        committed = min(sum(client.committed[EXPIRING, number]
                            for number in range(PARTITIONS))
                        for client in self._clients)
        return self._sent[EXPIRING] + LOAD[EXPIRING][0] - committed <= RETAINED

    def _next_record(self, name, topic):
        self._sent[topic] += 1
        number = self._sent[topic]
        size = max(LOAD[topic][1], self._value_bytes_min)
        return Record(topic, f'{name}-{number % KEYS}',
                      str(number).ljust(size, '.'), clients.now_ms())

    def wait_for(self, what, condition):
        """Waits until `condition` holds for each client."""
        for client in self._clients:
            def holds(client=client):
                for each in self._clients:
                    for process in each.processes():
                        process.check()
                if self._running.done():
                    self._running.result()
                client.note_events()
                return condition(client)
            wait_for(f'{client.name}: {what}', holds, CLIENT_PATIENCE_S)

    def await_progress(self):
        """Waits for new records of all producers and commits of all groups."""
        before = {client: (len(client.producer.sent), client.committed.copy())
                  for client in self._clients}
        self.wait_for('acknowledgements', lambda client: len(
            client.producer.events('stored')) > before[client][0])
        self.wait_for('commits in all partitions', lambda client: len(
            client.committed - before[client][1]) == len(TOPICS) * PARTITIONS)

    def stop(self):
        self._stopping.set()
        self._running.result(CLIENT_PATIENCE_S)


def set_up(cluster, settings):
    cluster.broker_ports['kafka'] = KAFKA_PORT
    cluster.set_up_topic(**settings)
    cluster.compared_topic_id = wait_for('the topic', cluster.topic_id,
                                         PATIENCE)
    cluster.call(BROKERS[0], 'config', 'set', 'cluster',
                 'log.cleaner.backoff.ms=1000')
    settings = {**settings, 'segment_bytes': SEGMENT_BYTES}
    cluster.create_topic_beside(COMPACTED, cleanup_policy='compact',
                                min_cleanable_dirty_ratio=0.01, **settings)
    cluster.create_topic_beside(
        EXPIRING, retention_bytes=RETAINED * (LOAD[EXPIRING][1] +
                                              OVERHEAD_BYTES), **settings)


def read(cluster, *words):
    return cluster.call(BROKERS[0], 'consume', *words, '--from-beginning', '-q',
                        '-f', 'json').stdout


def await_cleaning(cluster):
    """Compaction and retention must have removed records of each partition."""
    for topic in (COMPACTED, EXPIRING):
        for number in range(PARTITIONS):
            words = (topic, '-p', str(number), '-n', '1')
            wait_for(f'the removal of the first record of {topic}[{number}]',
                     lambda words=words: json.loads(
                         read(cluster, *words))['offset'] != '0', 60)


def inject(cluster, fault, role, choice):
    kind = (state_faults.StateFaults
            if (fault, role) in state_faults.COMBINATIONS else Faults)
    nodes = nodes_of(cluster, role)
    say(f'{fault} of {role} {nodes}')
    getattr(kind(cluster, role, nodes, choice), fault)()
    say('the fault is repaired')
    wait_for('all replicas in sync', cluster.in_sync, PATIENCE)
    wait_for('a settled quorum', cluster.settled, PATIENCE)


def finish(load, all_clients):
    """Ends all clients after they have done their work. Returns the history."""
    load.stop()
    load.wait_for('all acknowledgements', lambda client: len(
        client.producer.events('stored')) == len(client.producer.sent))
    for client in all_clients:
        client.producer.finish()
    history = History({client.name: client.producer.acknowledged()
                       for client in all_clients})
    load.wait_for('all records', lambda client: client.read >= history.ends)
    for client in all_clients:
        client.members[-1].finish(CLIENT_PATIENCE_S)
    return history


def check(history, log, all_clients):
    found = [*itertools.islice(history.producer_anomalies(), 5),
             *itertools.islice(history.log_anomalies(log), 5)]
    for client in all_clients:
        found += itertools.islice((
            f'{client.name}: {text}' for text in history.group_anomalies({
                f'member {number}': member.events()
                for number, member in enumerate(client.members)})), 5)
    assert not found, '\n'.join(found)


def run_clients(cluster, all_clients, load, inject_fault):
    """Returns the number of records."""
    for client in all_clients:
        client.join()
    load.await_progress()
    await_cleaning(cluster)
    for client in all_clients:
        client.delays_ms.clear()
        client.join()
    inject_fault()
    load.wait_for('commits of the second member',
                  lambda client: client.members[1].events('committed'))
    for client in all_clients:
        client.members[0].finish(CLIENT_PATIENCE_S)
    load.await_progress()
    history = finish(load, all_clients)
    await_health(cluster)
    check(history, clients.parse_lines(read(cluster, *TOPICS, '-e')),
          all_clients)
    cluster.check_logs()
    return len(history.records)


def run_combination(fault, role, seed, folder, programs):
    choice = random.Random(f'{fault} {role} {seed}')
    with running_cluster(folder, programs[:3]) as cluster, \
            contextlib.ExitStack() as cleanup:
        cluster.clock_library = programs[3] if programs[3:] else None
        set_up(cluster, settings_of(fault, role, choice))
        pairs = zip(clients.MAIN, choice.sample(clients.PROTOCOLS, 3),
                    strict=True)
        all_clients = [Client(name, protocol, cluster, cleanup)
                       for name, protocol in rotation.share(pairs, seed=seed)]
        load = Load(all_clients, state_faults.LARGE_BYTES
                    if fault == 'large_packets' else 0, cleanup)
        try:
            count = run_clients(cluster, all_clients, load,
                                lambda: inject(cluster, fault, role, choice))
        except (AssertionError, Trouble):
            for client in all_clients:
                for process in client.processes():
                    print(process.log())
            raise
        return '; '.join([f'{count} records',
                          *(client.summary() for client in all_clients)])


if __name__ == '__main__':
    installed.skip_unless('go', 'java')
    combinations.main(__doc__, COMBINATIONS + state_faults.COMBINATIONS,
                      lambda _: [('kill', 'leader')], run_combination)
