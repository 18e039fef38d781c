"""Measures transactions of the same clients on Barnabas and on Kafka.

Both have three brokers and three replicas. A measurement raises
`machine.Trouble` unless a reader gets its committed records.
"""

import contextlib
import functools
import os
import time
from collections.abc import Iterator

import kafka_clients
import machine
import transactional_ids
from faults import PATIENCE, REPLICAS
from kafka_clients import Figures, Load, Samples, Side, take_turns, topics_on
from rounds import Bench

PARTITIONS = 3
SECONDS = 3
STORED_IDS = 1000000
# Kafka compiles these paths meanwhile. The Java client gets a sixth of it.
_WARM_SECONDS = 60
_WARM_PRODUCERS = 8


def _librdkafka(side: Side, work: str, *words: object) -> Figures:
    return machine.json_of(side.cluster.call(
        'transactions', work, side.cluster.bootstrap(), *words),
        'kafka_transaction_client ' + work)


@contextlib.contextmanager
def _java(side: Side) -> Iterator[machine.Dialogue]:
    java = machine.Dialogue(side.cluster.words('java-transactions'),
                            os.path.join(side.bench.folder, 'java.log'),
                            side.cluster.environment)
    try:
        yield java
    finally:
        java.end()


def _ask(java: machine.Dialogue, side: Side, work: str,
         *words: object) -> Figures:
    line = ' '.join(map(str, (work, side.cluster.bootstrap(), *words)))
    return java.ask(line, machine.COMMAND_SECONDS)


def _sides(bench: Bench, warm_seconds: float = _WARM_SECONDS) -> list[Side]:
    """The first call for a cluster creates its coordinators, and warms them."""
    sides = kafka_clients.sides_of(bench, REPLICAS)
    for side in sides:
        if side.server_pids not in bench.warmed:
            bench.warmed.add(side.server_pids)
            with side.topic(PARTITIONS) as topic, _java(side) as java:
                _ask(java, side, 'commit', topic, _WARM_PRODUCERS,
                     warm_seconds * bench.scale if side.is_kafka else 1)
    return sides


def commits(bench: Bench, client: str, producers: int,
            flush: str = 'os') -> Samples:
    """`flush` applies only to Barnabas. Kafka never syncs."""
    sides = _sides(bench)
    with contextlib.ExitStack() as stack:
        run = _librdkafka
        if client == 'java':
            run = functools.partial(_ask, stack.enter_context(_java(sides[0])))
            with sides[0].topic(PARTITIONS) as topic:
                run(sides[0], 'commit', topic, _WARM_PRODUCERS,
                    _WARM_SECONDS * bench.scale / 6)

        def measure(side: Side) -> Figures:
            with side.topic(PARTITIONS,
                            'os' if side.is_kafka else flush) as topic:
                side.settle()
                result = run(side, 'commit', topic, producers,
                             SECONDS * bench.scale)
                _librdkafka(side, 'read', topic, result['records'])
            return {'rate': result['rate']}

        return take_turns(bench, sides, measure)


def native(bench: Bench) -> Samples:
    cluster, topic = bench.cluster('replicated', REPLICAS), bench.topic()
    cluster.create(topic, PARTITIONS, 'os', REPLICAS)

    def measure(clients: int) -> float:
        return float(cluster.json(
            'bench', 'txn', topic, '--clients', str(clients), '--transactions',
            str(bench.count(3000)))['recordsPerSecond'])

    samples = bench.take_turns([
        (f'rate {clients}', functools.partial(measure, clients))
        for clients in (1, 32)])
    cluster.delete(topic)
    return samples


def bulk(bench: Bench, size: int, records: int) -> Samples:
    records = bench.count(records)

    def measure(side: Side) -> Figures:
        with side.topic() as topic:
            side.settle(records * size * REPLICAS)
            result = _librdkafka(side, 'bulk', topic, records, size)
            _librdkafka(side, 'read', topic, result['records'])
        return {'rate': result['rate']}

    return take_turns(bench, _sides(bench), measure)


def read_committed(bench: Bench, size: int, records: int) -> Samples:
    sides, records = _sides(bench), bench.count(records)
    with topics_on(sides) as topics:
        for side in sides:
            _librdkafka(side, 'mixed', topics[side], records, size)
        os.sync()

        def measure(side: Side) -> Figures:
            side.settle(records * size)
            return _librdkafka(side, 'read', topics[side], records)

        return take_turns(bench, sides, measure, warm_both=True)


def streams(bench: Bench, size: int, records: int) -> Samples:
    sides, count = _sides(bench), bench.count(records)
    with topics_on(sides) as inputs, _java(sides[0]) as java:
        for side in sides:
            side.fill(inputs[side], Load(size, records, replicas=REPLICAS))

        def measure(side: Side) -> Figures:
            with side.topic() as output:
                side.settle(count * size * REPLICAS)
                result = _ask(java, side, 'copy', inputs[side], output, count,
                              os.path.join(bench.folder, 'state'))
                _librdkafka(side, 'read', output, count)
            return result

        return take_turns(bench, sides, measure, warm_both=True)


def _kill_coordinator(side: Side, java: machine.Dialogue, topic: str) -> float:
    """Returns the longest time between two commits, and repairs the cluster."""
    cluster = side.cluster
    broker = transactional_ids.coordinator(cluster.ports()[0], topic)
    process = cluster.processes()[broker]
    java.ask('gap', PATIENCE)
    machine.kill(process)
    first = java.ask('gap', PATIENCE)
    gaps = [first['gap']]

    def commits_again() -> bool:
        report = java.ask('gap', PATIENCE)
        gaps.append(report['gap'])
        # The commits that follow need the markers of the new coordinator.
        return bool(report['commits'] >= first['commits'] + 10)

    def in_sync() -> bool:
        with contextlib.suppress(machine.Trouble):
            return all(len(one['isr']) == REPLICAS
                       for name in (topic, '__transaction_state')
                       for one in cluster.partitions(name))
        return False

    machine.wait_until(commits_again, PATIENCE, 'further commits', 0.05)
    cluster.resume(broker)
    machine.wait_until(lambda: all(map(machine.answers, cluster.ports())) and
                       in_sync(), 5 * PATIENCE, 'all replicas in sync', 0.5)
    return float(max(gaps))


def failover(bench: Bench) -> Samples:
    """Kafka gets one round and a tenth of the ids, to save time."""
    samples = {}
    # Storing the ids warms Kafka.
    for side in _sides(bench, warm_seconds=1):
        begin, count = time.monotonic(), bench.count(
            STORED_IDS // 10 if side.is_kafka else STORED_IDS)
        transactional_ids.store(side.cluster.ports()[0], count)
        bench.say(f'{side.cluster.name} has stored {count} ids in '
                  f'{time.monotonic() - begin:.0f} s')
        with side.topic(PARTITIONS) as topic, _java(side) as java:
            _ask(java, side, 'watch', topic, topic)
            gaps = [_kill_coordinator(side, java, topic) for _ in
                    range(1 if side.is_kafka else bench.round_count)]
        bench.say(f'{side.cluster.name}: gaps of {gaps} s')
        samples['kafka gap' if side.is_kafka else 'gap'] = gaps
    return samples
