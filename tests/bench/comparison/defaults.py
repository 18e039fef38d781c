"""Measurements with the default settings: three replicas, synced.

The figures have the number of partitions in their names, such as "p50 100".
Kafka keeps its own defaults, so it does not sync.
"""

import concurrent.futures
import contextlib
import functools
import glob
import os
import statistics
import time
from collections.abc import Callable, Iterator

import kafka_clients
import machine
import replicated
import throughput
from barnabas import Barnabas
from kafka_clients import Figures, Samples, Side
from rounds import Bench

PARTITION_COUNTS = (6, 100, 1000)
USUAL_PARTITIONS = 100
RATE = 5000
SIZE = 1024
SECONDS = 10
KEYS = 100000
WAITING_PRODUCERS = 200
BULK_RECORDS = 400000
BACKLOG_RECORDS = 2000000
LIVE_RATE = 100000
# Each thread of the ceiling appends so many bytes and syncs them, so often.
_CEILING_BYTES = 10 * 1024
_CEILING_SYNCS = 1000


def _sync_ms(folder: str) -> float:
    """The median time of a sync, while one thread for each broker syncs."""
    def append(number: int) -> list[float]:
        path, times = os.path.join(folder, f'plain-{number}'), []
        with open(path, 'wb', buffering=0) as file:
            for _ in range(_CEILING_SYNCS):
                begin = time.monotonic()
                file.write(bytes(_CEILING_BYTES))
                os.fdatasync(file.fileno())
                times.append(time.monotonic() - begin)
        os.remove(path)
        return times

    with concurrent.futures.ThreadPoolExecutor(replicated.BROKERS) as threads:
        every = threads.map(append, range(replicated.BROKERS))
        return 1000 * statistics.median(one for each in every for one in each)


def _cluster(bench: Bench) -> Barnabas:
    return bench.cluster('replicated', replicated.BROKERS)


@contextlib.contextmanager
def _topic(bench: Bench, partitions: int,
           flush: str | None = None) -> Iterator[str]:
    cluster, topic = _cluster(bench), bench.topic()
    cluster.create(topic, partitions, flush, replicated.REPLICAS)
    try:
        machine.wait_until(lambda: cluster.in_sync(topic), 120, 'replicas', 0.5)
        yield topic
    finally:
        cluster.delete(topic)
        machine.await_quiet(cluster.processes().values(), 60)


def _cpu_seconds(pids: list[int]) -> float:
    return sum(map(machine.cpu_seconds, pids))


def _paced(bench: Bench, topic: str, rate: int, records: int) -> Figures:
    """Latency to the acknowledgement, and the servers' processor time."""
    cluster = _cluster(bench)
    pids = list(cluster.processes().values())
    before = _cpu_seconds(pids)
    result = throughput.send(cluster, topic, records, SIZE, '--rate', str(rate),
                             '--keys', str(KEYS), '--callbacks')
    return {'p50': result['latency']['p50Ms'],
            'p99': result['latency']['p99Ms'],
            'cpu': _cpu_seconds(pids) - before}


@contextlib.contextmanager
def _consumer(bench: Bench, topic: str, *words: str) -> Iterator[None]:
    """Runs `bench consume`, which must end by itself without an error."""
    cluster = _cluster(bench)
    log = os.path.join(cluster.folder, 'consumer.log')
    process = machine.start([cluster.client, 'bench', 'consume', topic, *words],
                            log, cluster.environment)
    try:
        yield
        machine.wait_until(lambda: process.poll() is not None, 120,
                           'the consumer')
        if process.returncode != 0:
            with open(log, encoding='utf-8') as file:
                raise machine.Trouble('the consumer failed: ' + file.read())
    finally:
        machine.end(process)


def _paced_and_read(bench: Bench, topic: str, rate: int,
                    records: int) -> Figures:
    since = f'@{time.time_ns() // 10**6}'
    with _consumer(bench, topic, '--from', since, '--records', str(records)):
        machine.await_quiet(_cluster(bench).processes().values())
        return _paced(bench, topic, rate, records)


def _named(figures: Figures, suffix: object) -> Figures:
    return {f'{name} {suffix}': value for name, value in figures.items()}


def _for_counts(measure: Callable[[int], Samples]) -> Samples:
    """One topic exists at a time, so that idle ones cost nothing."""
    return {f'{name} {partitions}': values for partitions in PARTITION_COUNTS
            for name, values in measure(partitions).items()}


def latency(bench: Bench, flush: str | None = None) -> Samples:
    records = bench.count(RATE * SECONDS)

    def measure(partitions: int) -> Samples:
        with _topic(bench, partitions, flush) as topic:
            return bench.take_turns([
                ('ceiling', lambda: _sync_ms(bench.folder)),
                ('barnabas',
                 lambda: _paced_and_read(bench, topic, RATE, records))])

    return _for_counts(measure)


def highest_rate(bench: Bench) -> Samples:
    records = bench.count(BULK_RECORDS)

    def ours(partitions: int) -> float:
        with _topic(bench, partitions) as topic:
            rate: float = throughput.send(
                _cluster(bench), topic, records, SIZE, '--keys',
                str(KEYS))['recordsPerSecond']
            return rate

    contestants = [(f'rate {count}', functools.partial(ours, count))
                   for count in PARTITION_COUNTS]
    if bench.kafka:
        contestants += [
            (f'kafka rate {count}', functools.partial(
                throughput.produced_by_kafka, bench, SIZE, records, count,
                'all', KEYS, replicas=replicated.REPLICAS))
            for count in PARTITION_COUNTS[:2]]
    samples: Samples = bench.take_turns(contestants)
    return samples


def _evict(cluster: Barnabas) -> None:
    os.sync()
    machine.evict(glob.glob(
        os.path.join(cluster.data(), 'broker*', 'data', '*', '*.log')))


def beside_backlog(bench: Bench) -> Samples:
    """The producer runs about as long as the consumer needs."""
    cluster = _cluster(bench)
    with _topic(bench, throughput.PARTITIONS) as old, \
            _topic(bench, USUAL_PARTITIONS) as topic:
        throughput.send(cluster, old, bench.count(BACKLOG_RECORDS), SIZE)
        _evict(cluster)
        seconds = float(cluster.json('bench', 'consume', old)['seconds'])
        records = max(1000, int(RATE * seconds))

        def beside() -> Figures:
            _evict(cluster)
            with _consumer(bench, old):
                return _named(_paced(bench, topic, RATE, records), 'beside')

        samples: Samples = bench.take_turns([
            ('alone', lambda: _paced(bench, topic, RATE, records)),
            ('beside', beside)])
        return samples


@contextlib.contextmanager
def _kafka_consumer(side: Side, topic: str, records: int) -> Iterator[None]:
    """Reads from the end with librdkafka, until it has `records`."""
    tail = machine.Dialogue(
        side.cluster.words('client', 'tail', side.cluster.bootstrap(), topic),
        os.path.join(side.bench.folder, 'tail.log'), side.cluster.environment)
    try:
        tail.ask('', 60)
        machine.await_quiet([tail.process.pid, *side.processes.values()])
        yield
        machine.wait_until(lambda: tail.ask('', 60)['records'] >= records, 120,
                           'the consumer', 0.1)
    finally:
        tail.end()


def _kafka_latency(bench: Bench,
                   send: Callable[[Side, str, int], Figures]) -> Samples:
    sides = kafka_clients.sides_of(bench, replicated.BROKERS)
    records = bench.count(RATE * SECONDS)

    def measure(partitions: int) -> Samples:
        with kafka_clients.topics_on(sides, partitions, None) as topics:
            def turn(side: Side) -> Figures:
                with _kafka_consumer(side, topics[side], records):
                    result = send(side, topics[side], records)
                return {'p50': result['p50 ms'], 'p99': result['p99 ms']}

            return kafka_clients.take_turns(bench, sides, turn)

    return _for_counts(measure)


def librdkafka_latency(bench: Bench) -> Samples:
    return _kafka_latency(bench, lambda side, topic, records: side.librdkafka(
        'paced', topic, RATE, records / RATE, SIZE))


def java_latency(bench: Bench) -> Samples:
    cluster = kafka_clients.sides_of(bench, replicated.BROKERS)[0].cluster
    cluster.call('setup')
    java = machine.Dialogue(cluster.words('java-producer'),
                            os.path.join(bench.folder, 'java.log'),
                            cluster.environment)

    def send(side: Side, topic: str, records: int) -> Figures:
        figures: Figures = java.ask(
            f'{side.cluster.bootstrap()} {topic} {records} {SIZE} rate={RATE}',
            machine.COMMAND_SECONDS)
        return figures

    try:
        return _kafka_latency(bench, send)
    finally:
        java.end()


def waiting_producers(bench: Bench) -> Samples:
    return kafka_clients.take_turns(
        bench, kafka_clients.sides_of(bench, replicated.BROKERS),
        lambda side: side.send_small_requests(
            max(0.1, 3 * bench.scale), USUAL_PARTITIONS, None,
            WAITING_PRODUCERS))


def live_consumer(bench: Bench) -> Samples:
    """The processor time that a consumer adds, in milliseconds for a GB."""
    records = bench.count(LIVE_RATE * 5)

    def measure(side: Side) -> Figures:
        def cpu_seconds(read: bool) -> float:
            with side.topic() as topic, contextlib.ExitStack() as stack:
                side.settle(records * SIZE)
                if read:
                    stack.enter_context(_kafka_consumer(side, topic, records))
                return side.librdkafka('paced', topic, LIVE_RATE,
                                       records / LIVE_RATE, SIZE)['cpu s']

        added = cpu_seconds(True) - cpu_seconds(False)
        # A difference of zero or less would count as no figure.
        return {'cpu': max(1, 1000 * added / (records * SIZE / 1e9))}

    return kafka_clients.take_turns(bench, kafka_clients.sides_of(bench),
                                    measure)
