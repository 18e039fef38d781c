"""Measures the same Kafka client against Barnabas and against Kafka.

Each measurement is one function of a `Side`, which does not know the system
behind it. Kafka's figures get the prefix "kafka ". A measurement raises
`machine.Trouble` unless all its records have arrived.
"""

import contextlib
import dataclasses
import functools
import os
import resource
import socket
import statistics
import struct
import time
from collections.abc import Callable, Iterator, Sequence

import faults
import kafka
import machine
import replicated
from rounds import Bench
from throughput import PARTITIONS

SMALL_RECORD = 100
CONNECTIONS = 16
REQUEST_SECONDS = 1
PREPARED_SECONDS = 2
END_TO_END_RATE = 10000
END_TO_END_SECONDS = 2
FETCHED_PARTITIONS = 1000
# At this rate each record causes one fetch, in the slower system as well.
FETCHED_RATE = 100
FETCHED_SECONDS = 1
IDLE_STEPS = 9
IDLE_CONNECTIONS_PER_STEP = 250
# With default settings, Barnabas must reach one of these two rates.
TIMES_KAFKA = 1.25
SHARE_OF_DISK = 0.85
# Kafka gets so many seconds of small Produce requests, and of small fetches.
WARM_SECONDS = 8
# The beginning of a run with a constant rate is not measured.
_LEFT_OUT_SECONDS = 0.3

Figures = dict[str, float]
Samples = dict[str, list[float]]


@dataclasses.dataclass(frozen=True)
class Load:
    """A bulk transfer. With `flush` None, topic and client keep defaults."""
    size: int
    records: int
    flush: str | None = 'os'
    replicas: int = 1
    tls: bool = False
    codec: str | None = None


class Side:
    """One of the two clusters, and the clients' work on it."""

    def __init__(self, bench: Bench, cluster: kafka.Kafka | kafka.Listener,
                 tls: bool = False) -> None:
        self.tls = tls
        self.bench = bench
        self.cluster = cluster
        self.is_kafka = cluster is bench.kafka
        self.processes = cluster.processes()
        self.server_pids = ' '.join(map(str, self.processes.values()))

    def named(self, figures: Figures) -> Figures:
        prefix = 'kafka ' if self.is_kafka else ''
        return {prefix + name: value for name, value in figures.items()}

    @contextlib.contextmanager
    def topic(self, partitions: int = PARTITIONS, flush: str | None = 'os',
              name: str = '', settings: Sequence[str] = ()) -> Iterator[str]:
        """Provides a new topic whose leaders answer, and deletes it."""
        topic = name or self.bench.topic()
        self.cluster.add_topic(topic, partitions, flush, settings)

        try:
            self.await_leaders(topic)
            yield topic
        finally:
            self.cluster.delete(topic)

    def await_leaders(self, topic: str) -> None:
        """Brokers learn of a topic a moment after its creation."""
        limit = time.monotonic() + 30
        while True:
            try:
                return self.check_stored(topic, 0)
            except machine.Trouble:
                if time.monotonic() > limit:
                    raise
            time.sleep(0.05)

    def settle(self, moved_bytes: int = 0) -> None:
        """Lets background work end, such as the JVM's compiler."""
        machine.await_quiet(self.processes.values())
        machine.touch_free_memory(3 * moved_bytes)

    def librdkafka(self, work: str, *words: object,
                   settings: tuple[str, ...] = (), **more: str) -> Figures:
        bootstrap = self.cluster.bootstrap()
        # librdkafka 2.0 would let the kernel hold back small requests.
        settings += ('socket.nagle.disable=true',)
        if self.tls:
            bootstrap, files = self.cluster.tls()
            settings += ('security.protocol=ssl',
                         f'ssl.ca.location={files}/ca.crt',
                         f'ssl.certificate.location={files}/tls.crt',
                         f'ssl.key.location={files}/tls.key')
        return self.cluster.client(
            work, bootstrap, *words, SERVER_PIDS=self.server_pids,
            CLIENT_SETTINGS='\n'.join(settings), **more)

    def stored(self, topic: str) -> float:
        """The number of records in the topic, according to its leaders."""
        return self.librdkafka('count', topic)['records']

    def check_stored(self, topic: str, sent: float) -> None:
        stored = self.stored(topic)
        if stored != sent:
            raise machine.Trouble(f'{self.cluster.name} stores {stored} '
                                  f'records, but {sent} were sent')

    def fill(self, topic: str, load: Load) -> Figures:
        records = self.bench.count(load.records)
        settings = [] if load.flush else ['queue.buffering.max.messages=100000']
        environment = {'CONNECT_FIRST': '1'}
        if load.codec:
            settings.append(f'compression.type={load.codec}')
            environment['TEXT'] = '1'
        self.settle(records * load.size * load.replicas)
        result = self.librdkafka(
            'produce', topic, records, load.size, 'all',
            settings=tuple(settings), **environment)
        self.check_stored(topic, records)
        return _bulk_figures(result, records * load.size)

    def fetch(self, topic: str, load: Load) -> Figures:
        records = self.bench.count(load.records)
        self.settle(records * load.size)
        result = self.librdkafka('fetch', topic, records)
        if result['bytes'] != records * load.size:
            raise machine.Trouble(f'{self.cluster.name} returned '
                                  f'{result["bytes"]} bytes in {records} '
                                  f'records of {load.size} bytes')
        return _bulk_figures(result, records * load.size)

    def send_requests(self, seconds: float, load: Load,
                      partitions: int = PARTITIONS,
                      connections: int = CONNECTIONS) -> Figures:
        """Sends prepared requests. `load.records` is only an estimate."""
        # With one replica, acks=1 promises as much, and is cheaper for Kafka.
        acks = 1 if len(self.cluster.ports()) == 1 else -1
        with self.topic(partitions, load.flush) as topic:
            ports = [one['port'] for one in self.cluster.partitions(topic)]
            self.settle(load.records * load.size)
            result = machine.json_of(self.cluster.call(
                'requests', topic, load.size, acks, connections, seconds,
                *ports, SERVER_PIDS=self.server_pids, CODEC=load.codec or ''),
                'kafka_request_client')
            self.check_stored(topic, result['acked'])
        return result

    def send_small_requests(self, seconds: float, partitions: int = PARTITIONS,
                            flush: str | None = 'os',
                            connections: int = CONNECTIONS) -> Figures:
        result = self.send_requests(seconds, Load(SMALL_RECORD, 0, flush),
                                    partitions, connections)
        millions = result['requests'] / 1e6
        return {'rate': result['requests/s'], 'cpu': result['cpu s'] / millions,
                'client cpu': result['client cpu s'] / millions}

    def send_and_read(self, topic: str, rate: int, seconds: float,
                      linger_ms: float) -> Figures:
        self.settle()
        result = self.librdkafka(
            'e2e', topic, rate, _LEFT_OUT_SECONDS + seconds, SMALL_RECORD,
            LINGER_MS=str(linger_ms), WARM_SECONDS=str(_LEFT_OUT_SECONDS))
        return {'p50': result['p50 ms'], 'p99': result['p99 ms'],
                'cpu': 100 * result['cpu s'] / result['seconds']}


def _bulk_figures(result: Figures, moved_bytes: int) -> Figures:
    """Records/s, and milliseconds of the servers' processor time for a GB."""
    return {'rate': result['records/s'],
            'cpu': 1000 * result['cpu s'] / (moved_bytes / 1e9)}


def _scaled(bench: Bench, seconds: float) -> float:
    return max(0.1, seconds * bench.scale)


def _listener(bench: Bench, name: str, brokers: int = 1,
              tls: bool = False) -> kafka.Listener:
    listener = kafka.Listener(os.environ['PEERS_DIR'],
                              bench.cluster(name, brokers, tls))
    listener.call('setup-c')
    return listener


def _start_kafka(bench: Bench, nodes: int) -> None:
    """Starts Kafka, and lets its JVM compile the paths of all requests.

    A bulk transfer has too few requests for that.
    """
    bench.say(f'starting and warming Kafka with {nodes} nodes')
    bench.kafka.start(nodes, tls=True)
    side = Side(bench, bench.kafka)
    seconds = min(WARM_SECONDS, _scaled(bench, WARM_SECONDS))
    side.send_small_requests(seconds)
    with side.topic(1) as topic:
        side.send_and_read(topic, END_TO_END_RATE, seconds, 0.2)
    bench.kafka.warm = True


def sides_of(bench: Bench, brokers: int = 1, tls: bool = False) -> list[Side]:
    """Returns Barnabas and, if it was requested, Kafka. Rows share them."""
    name = 'tls' if tls else 'main' if brokers == 1 else 'replicated'
    sides = [Side(bench, _listener(bench, name, brokers, tls), tls)]
    if bench.kafka:
        if bench.kafka.nodes != brokers or not bench.kafka.warm:
            _start_kafka(bench, brokers)
        sides.append(Side(bench, bench.kafka, tls))
    for side in sides:
        bench.say(f'{side.cluster.name} at {side.cluster.bootstrap()}: ' +
                  ', '.join(f'node {node} is process {pid}'
                            for node, pid in side.processes.items()))
    return sides


def take_turns(bench: Bench, sides: list[Side],
               measure: Callable[[Side], Figures],
               warm_both: bool = False) -> Samples:
    """Kafka first gets a turn that does not count, to compile this work."""
    for side in sides:
        if side.is_kafka or warm_both:
            measure(side)

    def turn(side: Side) -> Figures:
        figures = side.named(measure(side))
        machine.await_quiet(side.processes.values())
        return figures

    return bench.take_turns([(side.cluster.name, functools.partial(turn, side))
                             for side in sides])


@contextlib.contextmanager
def topics_on(sides: list[Side], partitions: int = PARTITIONS,
              flush: str | None = 'os') -> Iterator[dict[Side, str]]:
    """Provides a topic on each side, for all rounds of a row."""
    with contextlib.ExitStack() as stack:
        yield {side: stack.enter_context(side.topic(partitions, flush))
               for side in sides}


def produce(bench: Bench, load: Load) -> Samples:
    def measure(side: Side) -> Figures:
        with side.topic(flush=load.flush) as topic:
            return side.fill(topic, load)

    return take_turns(bench, sides_of(bench, load.replicas, load.tls), measure)


def produce_with_defaults(bench: Bench, size: int, records: int) -> Samples:
    """Adds the rate at which the disk syncs, and the lower of two targets."""
    samples = produce(bench, Load(size, records, flush=None))
    count = bench.count(records)
    if bench.ceiling:
        samples |= bench.take_turns([
            ('ceiling', lambda: count / replicated.write_and_sync(
                bench.folder, PARTITIONS, count * size // PARTITIONS))])
    if bench.kafka:
        samples['kafka or disk'] = [
            min(TIMES_KAFKA * rate, SHARE_OF_DISK * disk) for rate, disk in
            zip(samples['kafka rate'], samples['ceiling'], strict=True)]
    return samples


def produce_prepared(bench: Bench, codec: str) -> Samples:
    load = Load(1024, 1000000, codec=codec)

    def measure(side: Side) -> Figures:
        result = side.send_requests(_scaled(bench, PREPARED_SECONDS), load)
        return _bulk_figures(result, int(result['records']) * load.size)

    return take_turns(bench, sides_of(bench), measure)


def produce_with_java(bench: Bench, load: Load) -> Samples:
    sides = sides_of(bench, load.replicas)
    records = bench.count(load.records)
    # The default of 16 KiB limits the client, whichever broker it uses.
    settings = 'batch.size=262144' if load.flush else ''
    cluster = sides[0].cluster
    cluster.call('setup')
    java = machine.Dialogue(cluster.words('java-producer'),
                            os.path.join(bench.folder, 'java.log'),
                            cluster.environment)

    def measure(side: Side) -> Figures:
        with side.topic(flush=load.flush) as topic:
            machine.await_quiet([java.process.pid])
            side.settle(records * load.size)
            result = java.ask(f'{side.cluster.bootstrap()} {topic} {records} '
                              f'{load.size} {settings}',
                              machine.COMMAND_SECONDS)
            side.check_stored(topic, records)
        return {'rate': result['records/s']}

    try:
        return take_turns(bench, sides, measure, warm_both=True)
    finally:
        java.end()


def consume(bench: Bench, size: int, records: int) -> Samples:
    sides, load = sides_of(bench), Load(size, records)
    with topics_on(sides) as topics:
        for side in sides:
            side.fill(topics[side], load)
        os.sync()
        # The first read brings back pages that the kernel has evicted.
        return take_turns(bench, sides,
                          lambda side: side.fetch(topics[side], load),
                          warm_both=True)


def small_requests(bench: Bench) -> Samples:
    seconds = _scaled(bench, REQUEST_SECONDS)
    return take_turns(bench, sides_of(bench),
                      lambda side: side.send_small_requests(seconds))


def _constant_rate(bench: Bench, partitions: int, rate: int, seconds: float,
                   linger_ms: float) -> Samples:
    sides = sides_of(bench)
    with topics_on(sides, partitions) as topics:
        return take_turns(bench, sides, lambda side: side.send_and_read(
            topics[side], rate, _scaled(bench, seconds), linger_ms))


def end_to_end(bench: Bench, linger_ms: float) -> Samples:
    return _constant_rate(bench, 1, END_TO_END_RATE, END_TO_END_SECONDS,
                          linger_ms)


def many_fetched(bench: Bench) -> Samples:
    partitions = max(2, int(FETCHED_PARTITIONS * min(1, bench.scale)))
    return _constant_rate(bench, partitions, FETCHED_RATE, FETCHED_SECONDS, 0)


def first_record(bench: Bench) -> Samples:
    sides = sides_of(bench)
    with topics_on(sides) as topics:
        for side in sides:
            side.fill(topics[side], Load(SMALL_RECORD, 1000))
        # The first group of a cluster also creates the offsets topic.
        return take_turns(bench, sides, lambda side: {
            'first': side.librdkafka('consume', topics[side], 1)['first s']},
            warm_both=True)


def _open_idle_connection(port: int) -> socket.socket:
    """Returns a connection on which the broker has answered ApiVersions."""
    connection = socket.create_connection(('127.0.0.1', port), 30)
    # Length, API, version, correlation id, and an empty client id.
    connection.sendall(struct.pack('>ihhih', 10, 18, 0, 7, 0))
    with connection.makefile('rb') as file:
        response = file.read(int.from_bytes(file.read(4), 'big'))
    if not response.startswith(struct.pack('>ih', 7, 0)):
        connection.close()
        raise machine.Trouble('the broker did not answer ApiVersions')
    return connection


def idle_connections(bench: Bench) -> Samples:
    """Uses a new broker in each round, which has no freed memory to reuse.

    Kafka has no figure, because its heap has a fixed size.
    """
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))

    def measure() -> float:
        with contextlib.ExitStack() as stack:
            stack.callback(bench.drop, 'connections')
            listener = _listener(bench, 'connections')
            broker = listener.cluster.broker()

            def growth_kib() -> float:
                before = machine.resident_mib(broker)
                for _ in range(IDLE_CONNECTIONS_PER_STEP):
                    stack.enter_context(
                        _open_idle_connection(listener.ports()[0]))
                return (machine.resident_mib(broker) - before) * 1024

            # In some steps the broker loads code or returns freed memory.
            return statistics.median(
                growth_kib() for _ in range(IDLE_STEPS)
            ) / IDLE_CONNECTIONS_PER_STEP

    return bench.take_turns([('memory', measure)])


def failover(bench: Bench) -> Samples:
    """Kafka gets one round, which takes longer than all rounds of Barnabas."""
    samples = {}
    for side in sides_of(bench, faults.REPLICAS):
        name, rounds = (('kafka gap', 1) if side.is_kafka else
                        ('gap', bench.round_count))
        with side.topic(faults.PARTITIONS, name=faults.TOPIC) as topic:
            system = faults.KafkaClientSystem(side.cluster, bench.folder)
            try:
                gaps = faults.run_rounds(system, faults.FAULTS[0], rounds, name)
            finally:
                system.stop()
            client, stored = system.client, side.stored(topic)
        if len(gaps) < rounds or client.failed or stored < client.acked_in_all:
            raise machine.Trouble(
                f'{side.cluster.name}: {len(gaps)} of {rounds} rounds ended; '
                f'{client.failed} records failed, {client.acked_in_all} were '
                f'acknowledged, and {stored} are stored')
        samples[name] = list(gaps)
    return samples
