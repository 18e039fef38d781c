"""Measures latency and cost at a fixed rate, on three brokers.

The figures of the other contestants have the prefixes "ceiling ", "before " and
"kafka ". Barnabas gets a new cluster for each turn. All rows share one warmed
Kafka cluster and one Java producer.
"""

import concurrent.futures
import contextlib
import dataclasses
import functools
import os
import threading
import time
from collections.abc import Callable, Iterable, Iterator

import kafka
import kafka_clients
import machine
from barnabas import Barnabas
from conditions import Conditions
from defaults import KEYS, RATE, SIZE, USUAL_PARTITIONS
from kafka_clients import Figures, Samples, Side
from replicated import BROKERS, REPLICAS
from rounds import Bench

SECONDS = 120
# A new topic gets the load for so long before the measurement.
LEAD_IN_SECONDS = 2
KAFKA_WARM_SECONDS = 120
# The defaults of Barnabas's producer and of Kafka's.
LINGERS_MS = (0, 5)
BACKLOG_RECORDS = 2000000
_SEGMENT_BYTES_MIN = 2**20


@dataclasses.dataclass(frozen=True)
class Load:
    rate: int = RATE
    partitions: int = USUAL_PARTITIONS
    round_trip_ms: int = 0
    sync_ms: int = 0
    backlog: bool = False

    @property
    def disturbed(self) -> bool:
        """Such a row has no ceiling, and Kafka syncs in it."""
        return bool(self.round_trip_ms or self.sync_ms or self.backlog)

    def topic_settings(self) -> list[str]:
        """Makes each partition start one new segment in a full turn."""
        size = self.rate * SIZE * SECONDS // self.partitions * 2 // 3
        return [f'segment.bytes={size}'] if size >= _SEGMENT_BYTES_MIN else []


def _figures_of(result: dict) -> Figures:
    """Converts the JSON of `barnabas bench`."""
    figures = {'p50': result['latency']['p50Ms'],
               'p99': result['latency']['p99Ms'],
               'rate': result['recordsPerSecond'], 'seconds': result['seconds']}
    if 'serverCores' in result:
        figures['cores'] = result['serverCores']
    return figures


def _with_costs(folder: str, brokers: Iterable[int],
                send: Callable[[], Figures]) -> Figures:
    os.sync()
    written = machine.device_bytes_written(folder)
    switches = machine.thread_switches()
    cpu = {pid: machine.cpu_seconds(pid) for pid in brokers}
    compiled = sum(map(machine.compiler_seconds, cpu))
    begin = time.monotonic()
    figures = send()
    seconds = time.monotonic() - begin
    figures.setdefault('cores', sum(
        machine.cpu_seconds(pid) - used for pid, used in cpu.items()) / seconds)
    if compiled:
        figures['compiler'] = (
            sum(map(machine.compiler_seconds, cpu)) - compiled) / seconds
    figures['switches'] = (machine.thread_switches() - switches) / seconds
    os.sync()
    figures['written'] = (machine.device_bytes_written(folder) - written) / (
        figures['rate'] * figures.pop('seconds') * SIZE * REPLICAS)
    return figures


def _beside_reader(side: Side, send: Callable[[], Figures]) -> Figures:
    """Calls `send` while librdkafka reads another topic from disk in a loop."""
    records = side.bench.count(BACKLOG_RECORDS)
    done = threading.Event()

    def read(topic: str, segments: list[str]) -> float:
        begin, total = time.monotonic(), 0.0
        while not done.is_set():
            machine.evict(segments)
            total += side.librdkafka('fetch', topic, records)['bytes']
        return total / 1e6 / (time.monotonic() - begin)

    with side.topic() as old, concurrent.futures.ThreadPoolExecutor() as pool:
        side.fill(old, kafka_clients.Load(SIZE, BACKLOG_RECORDS))
        os.sync()
        reader = pool.submit(read, old, side.cluster.segments(old))
        try:
            figures = send()
        finally:
            done.set()
        return {**figures, 'read': reader.result()}


class Contestants:
    """The turns of each system, and what the rows of a run share."""

    def __init__(self, bench: Bench) -> None:
        self.bench = bench
        self.conditions = Conditions(bench.folder)
        # The samples of the ceiling by rate, which is all that it depends on.
        self.ceilings: dict[int, Samples] = {}
        kafka.Cluster(os.environ['PEERS_DIR']).call('setup-c')
        if bench.kafka:
            self._start_kafka()

    @property
    def seconds(self) -> float:
        return max(1, SECONDS * float(self.bench.scale))

    @property
    def lead_in(self) -> float:
        return min(LEAD_IN_SECONDS, self.seconds / 4)

    def _start_kafka(self) -> None:
        cluster = self.bench.kafka
        self.bench.say('starting and warming Kafka')
        cluster.start(BROKERS, **self.conditions.environment)
        self.java = machine.Dialogue(
            cluster.words('java-producer'),
            os.path.join(self.bench.folder, 'java.log'), cluster.environment)
        self.bench.cleanup.callback(self.java.end)
        # Few partitions give the most requests, and so the fastest compilation.
        seconds = min(KAFKA_WARM_SECONDS, 4 * self.seconds) / 2
        for load in (Load(1000, 6), Load()):
            with Side(self.bench, cluster).topic(load.partitions) as topic:
                self._send_with_java(topic, load, seconds, 0)

    def _send_with_java(self, topic: str, load: Load, seconds: float,
                        linger_ms: int) -> Figures:
        # The default sizes would limit the rate when requests take long.
        batch = 2**16 if load.partitions <= USUAL_PARTITIONS else 2**14
        result = self.java.ask(
            f'{self.bench.kafka.bootstrap()} {topic} '
            f'{int(load.rate * seconds)} {SIZE} rate={load.rate} '
            f'seconds={seconds} linger.ms={linger_ms} batch.size={batch} '
            f'buffer.memory={2**27} max.request.size={2**22}',
            seconds + machine.COMMAND_SECONDS)
        return {'p50': result['p50 ms'], 'p99': result['p99 ms'],
                'rate': result['records/s'], 'seconds': result['seconds']}

    def _measure(self, side: Side, brokers: Iterable[int], load: Load,
                 send: Callable[[], Figures]) -> Figures:
        turn = functools.partial(_with_costs, self.bench.folder, brokers, send)
        figures = _beside_reader(side, turn) if load.backlog else turn()
        if figures['p50'] < load.round_trip_ms + load.sync_ms:
            raise machine.Trouble(
                f'{side.cluster.name} answered in {figures["p50"]} ms, so '
                'peers/conditions.c has not delayed its calls')
        return figures

    def ceiling_turn(self, rate: int) -> Figures:
        # One message in flight gives the lowest latency on few cores.
        words = [os.path.join(self.bench.programs, 'barnabas'), 'bench',
                 'ceiling', f'--rate={rate}', f'--size={SIZE}', '--flush=disk',
                 f'--records={int(rate * self.seconds)}',
                 f'--replicas={REPLICAS}', '--dir', self.bench.folder,
                 '--window=1MiB', '-o', 'json']
        return _with_costs(self.bench.folder, [], lambda: _figures_of(
            machine.json_of(machine.run(
                words, seconds=self.seconds + machine.COMMAND_SECONDS),
                'bench ceiling')))

    @contextlib.contextmanager
    def _new_cluster(self, programs: str, load: Load) -> Iterator[Barnabas]:
        cluster = Barnabas(programs, os.path.join(self.bench.folder, 'steady'),
                           BROKERS)
        cluster.environment.update(self.conditions.environment)
        cluster.choose_ports()
        with self.conditions.delayed(cluster.peer_ports(), load.round_trip_ms):
            try:
                cluster.start()
                yield cluster
            finally:
                cluster.discard()

    def barnabas_turn(self, programs: str, load: Load) -> Figures:
        def send(seconds: float) -> Figures:
            return _figures_of(cluster.json(
                'bench', 'produce', topic, f'--rate={load.rate}',
                f'--size={SIZE}', f'--keys={KEYS}',
                f'--duration={1000 * seconds:.0f}ms',
                seconds=seconds + machine.COMMAND_SECONDS))

        topic = self.bench.topic()
        with self._new_cluster(programs, load) as cluster:
            side = Side(self.bench,
                        kafka.Listener(os.environ['PEERS_DIR'], cluster))
            cluster.create(topic, load.partitions, None, REPLICAS,
                           load.topic_settings())
            cluster.await_health()
            with self.conditions.slow_syncs(load.sync_ms):
                send(self.lead_in * len(LINGERS_MS))
                return self._measure(
                    side, cluster.processes(['broker']).values(), load,
                    lambda: send(self.seconds))

    def kafka_turn(self, load: Load) -> Figures:
        side = Side(self.bench, self.bench.kafka)
        # A broker closes its idle connections to leaders when it next gets a
        # partition. The connections of this turn are then new.
        unreplicated = self.bench.topic()
        side.cluster.call('topic', unreplicated, BROKERS, 1)
        side.await_leaders(unreplicated)
        side.cluster.delete(unreplicated)
        with self.conditions.delayed(side.cluster.ports(),
                                     load.round_trip_ms), \
                side.topic(load.partitions, 'disk' if load.disturbed else None,
                           settings=load.topic_settings()) as topic, \
                self.conditions.slow_syncs(load.sync_ms):
            send = functools.partial(self._send_with_java, topic, load)
            linger_ms = min(LINGERS_MS,
                            key=lambda each: send(self.lead_in, each)['p50'])
            figures = self._measure(side, side.processes.values(), load,
                                    lambda: send(self.seconds, linger_ms))
        machine.await_quiet(side.processes.values())
        return {**figures, 'linger': linger_ms}


@functools.cache
def _contestants_of(bench: Bench) -> Contestants:
    return Contestants(bench)


def measure(bench: Bench, load: Load, with_before: bool) -> Samples:
    shared = _contestants_of(bench)
    turns = {'barnabas': lambda: shared.barnabas_turn(bench.programs, load)}
    if not load.disturbed and load.rate not in shared.ceilings:
        turns['ceiling'] = lambda: shared.ceiling_turn(load.rate)
    if bench.before and with_before:
        turns['before'] = lambda: shared.barnabas_turn(bench.before, load)
    if bench.kafka:
        turns['kafka'] = lambda: shared.kafka_turn(load)
    samples: Samples = bench.take_named_turns(turns)
    if load.disturbed:
        return samples
    return samples | shared.ceilings.setdefault(load.rate, {
        name: values for name, values in samples.items()
        if name.startswith('ceiling')})
