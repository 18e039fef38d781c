"""The rows of the table: what is measured, and the targets.

The targets are those of the project. In rows about memory and start times, the
constants are our own limits, with Kafka's figures for comparison.
"""

import dataclasses
import fnmatch
import re
import typing

import defaults
import footprint
import kafka_clients
import latency
import processor
import replicated
import restarts
import startup
import steady
import throughput
import transactions
from verdict import AT_LEAST, AT_MOST, Aim


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    work: str
    measure: typing.Callable
    aims: tuple
    # It multiplies --scale for this row.
    scale: float = 1

    def scaled(self, scale):
        return self if scale == 1 else dataclasses.replace(
            self, scale=scale, work=f'{self.work}, SCALED BY {scale:g}')

    @property
    def measures_before(self):
        """Whether the row itself gives the build of --before a turn."""
        return any(aim.peer == 'before' for aim in self.aims)


def _least(text, factor, against, figure='barnabas', unit='/s', peer=''):
    return Aim(text, figure, unit, AT_LEAST, factor, against, peer)


def _most(text, factor, against, figure, unit, peer=''):
    return Aim(text, figure, unit, AT_MOST, factor, against, peer)


def _bound(text, figure, unit, factor):
    return Aim(text, figure, unit, AT_MOST, factor)


def _told(text, figure, unit, peer=''):
    return Aim(text, figure, unit, peer=peer)


def _against_both(times, of_ceiling):
    return (_least('≥ %g × Kafka + librdkafka' % times, times, 'kafka',
                   peer='kafka'),
            _least('≥ %g of the ceiling' % of_ceiling, of_ceiling, 'ceiling'))


def _replicated():
    return (_least('≥ 3 × Kafka + librdkafka', 3, 'kafka', peer='kafka'),
            _least('≥ 0.3 of the rate with one replica', 0.3, 'one replica'))


_PROCESSOR = tuple(
    _most(f"{work}: ≤ 1/3 of Kafka's", 1 / 3, 'kafka ' + work, work, 's',
          'kafka') for work in ('produced', 'consumed'))

GRPC_ROWS = (
    Row('produce-100', 'produce 100 B, 6 partitions, acks=leader, flush: os',
        lambda bench: throughput.produce(bench, 100, 10000000),
        _against_both(4, 0.6)),
    Row('produce-1k', 'produce 1 KiB, the same',
        lambda bench: throughput.produce(bench, 1024, 1500000),
        _against_both(2.5, 0.8)),
    Row('callbacks', 'produce 100 B, keys hashed, a callback for each record, '
        'default settings',
        lambda bench: throughput.callbacks(bench, 100, 4000000),
        (_least('≥ 2.5 × Kafka + librdkafka (both: page cache)', 2.5, 'kafka',
                peer='kafka'),
         _told('info: the same with flush: disk', 'barnabas, flush: disk',
               '/s'))),
    Row('flush-disk', 'produce 1 KiB, 16 partitions, flush: disk',
        lambda bench: throughput.flush_disk(bench, 1024, 800000, 16),
        (_least('≥ 0.7 of a ceiling that syncs', 0.7, 'ceiling'),
         _told('info: Kafka with flush.messages=1', 'kafka', '/s', 'kafka'))),
    Row('consume-100', 'consume 100 B from page cache, records touched',
        lambda bench: throughput.consume(bench, 100, 10000000),
        (_least('≥ 0.7 of the ceiling', 0.7, 'ceiling'),
         _least("≥ 5 × Kafka's faster client", 5, 'kafka', peer='kafka'))),
    Row('consume-1k', 'consume 1 KiB, the same',
        lambda bench: throughput.consume(bench, 1024, 1500000),
        (_least('≥ 0.85 of the ceiling', 0.85, 'ceiling'),
         _told("info: Kafka's faster client", 'kafka', '/s', 'kafka'))),
    Row('cpu', "broker's CPU for a GB of 1 KiB records",
        lambda bench: processor.per_gigabyte(bench, 1024, 1000000, 1),
        _PROCESSOR),
    Row('codecs', "broker's CPU for a 100 B record, sent and read",
        lambda bench: throughput.codecs(bench, 100, 5000000),
        (_most('lz4 ≤ uncompressed', 1, 'none', 'lz4', 'ns'),
         _most('zstd ≤ uncompressed', 1, 'none', 'zstd', 'ns'))),
    Row('e2e', 'end to end 100 B at 10,000/s, best linger, flush: os',
        latency.end_to_end,
        (_most('p50 ≤ 2.5 raw stream round trips', 2.5, 'stream', 'p50', 'ms'),
         _most("p99 ≤ 0.4 of Kafka's", 0.4, 'kafka p99', 'p99', 'ms',
               'kafka'),
         _told("info: Kafka's p50", 'kafka p50', 'ms', 'kafka'))),
    Row('stalls', 'produce 1 KiB at half the highest rate for 60 s',
        lambda bench: latency.stalls(bench, 1024, 15000000),
        (_bound('longest time to the ack ≤ 50 ms', 'longest', 'ms', 50),
         _told('info: p99', 'p99', 'ms'),
         _told('info: the rate', 'rate', '/s'))),
    Row('crowd', 'p99 end to end at 10,000/s beside other readers',
        lambda bench: latency.crowd(bench, 1000000),
        (_most('one slow reader: ≤ 1.5 × without', 1.5, 'alone', 'slow', 'ms'),
         _most('100 idle readers: ≤ 1.5 × without', 1.5, 'alone', 'idle',
               'ms'),
         _most('1,000 long polls: ≤ 1.5 × without', 1.5, 'alone', 'polls',
               'ms'))),
    Row('memory', 'resident memory, broker and controller',
        footprint.memory,
        (_bound('idle ≤ 40 MiB (Kafka: 368)', 'idle', 'MiB', 40),
         _told('info: of that the broker', 'idle broker', 'MiB'),
         _bound('1,000 idle partitions ≤ 100 MiB', '1,000 partitions', 'MiB',
                100),
         _told('info: at the end of the produce runs',
               'at the end of producing', 'MiB'),
         _bound('after the produce runs ≤ 256 MiB (Kafka: 1,172)',
                'after produce', 'MiB', 256))),
    Row('start', 'clean start to first ack', footprint.clean_start,
        (_bound('≤ 0.3 s (Kafka: 3.1)', 'start', 's', 0.3),)),
    Row('recovery', 'kill -9 under load, 5 GiB of log, start to first ack',
        footprint.recovery,
        (_bound('≤ 1 s (Kafka: 13)', 'start', 's', 1),
         # Each byte above the durable point is read for validation, and again
         # to write it anew.
         _most('reads ≤ 3 × what lies above the durable points', 3, 'above',
               'read', 'MiB'))),
    Row('partitions', '10,000 partitions on one broker, produce 100 B to all',
        lambda bench: throughput.many_partitions(bench, 100, 10000000),
        (_least('≥ 0.5 of the rate of 6 partitions', 0.5, 'six', 'many'),
         _told('info: creating them', 'create s', 's'),
         _told('info: open files', 'files', ''),
         _told('info: resident memory of the broker', 'resident', 'MiB'))),
    Row('replicated-100', 'produce 100 B, 3 replicas, acks=all, flush: os',
        lambda bench: replicated.produce(bench, 100, 5000000),
        _replicated()),
    Row('replicated-1k', 'produce 1 KiB, the same',
        lambda bench: replicated.produce(bench, 1024, 1000000),
        _replicated()),
    Row('replicated-cpu', 'CPU of 3 brokers for a GB of 1 KiB records',
        lambda bench: processor.per_gigabyte(bench, 1024, 500000, 3),
        _PROCESSOR),
    Row('replicated-disk', 'produce 1 KiB, 3 replicas, acks=all, flush: disk',
        lambda bench: replicated.flush_disk(bench, 1024, 800000),
        (_least('≥ 0.5 of writing and syncing three files', 0.5, 'ceiling'),)),
    Row('replicated-latency', 'end to end 100 B at 1,000/s, 3 replicas',
        replicated.added_latency,
        (_most('p50 ≤ 3 raw stream round trips above one replica', 3, 'stream',
               'added', 'ms'),
         _told('info: p50', 'p50', 'ms'),
         _told('info: p50 with one replica', 'p50, one replica', 'ms'))),
    Row('catch-up', 'a broker copies 2 GiB, without a limit',
        lambda bench: replicated.catch_up(bench, 2 * 2**30),
        (_least('≥ 0.5 of the ceiling', 0.5, 'ceiling', unit='MB/s'),)),
    Row('replicated-idle', '2,000 idle partitions with 3 replicas',
        replicated.idle,
        (_bound('≤ 5 % of a core for each broker', 'broker', '%', 5),
         _told('info: the controller', 'controller', '%'))),
)


def _rate(times):
    return _least(f'≥ {times:g} × Kafka', times, 'kafka rate', 'rate',
                  peer='kafka')


def _share(text, share, figure, unit):
    return _most(f"{text} ≤ {share:g} of Kafka's", share, 'kafka ' + figure,
                 figure, unit, 'kafka')


def _beside(text, figure, unit):
    return Aim('info: ' + text, figure, unit, against='kafka ' + figure,
               peer='kafka')


def _produce(*arguments, **more):
    return lambda bench: kafka_clients.produce(
        bench, kafka_clients.Load(*arguments, **more))


def _java(*arguments, **more):
    return lambda bench: kafka_clients.produce_with_java(
        bench, kafka_clients.Load(*arguments, **more))


_GIGABYTE = 'CPU for a GB'
_GIGABYTE_BESIDE = _beside(_GIGABYTE, 'cpu', 'ms')
_END_TO_END = (_share('p50', 0.6, 'p50', 'ms'), _share('p99', 0.4, 'p99', 'ms'))
_KAFKA_OR_DISK = (
    _least(f'≥ {kafka_clients.TIMES_KAFKA} × Kafka, or '
           f'{kafka_clients.SHARE_OF_DISK} of the disk', 1, 'kafka or disk',
           'rate', peer='kafka'),
    _beside('against Kafka', 'rate', '/s'),
    Aim('info: against the disk', 'rate', '/s', against='ceiling'))

# The same Kafka client runs against Barnabas and Kafka. The rows with three
# brokers come last, so that each Kafka cluster is started only once.
KAFKA_ROWS = (
    Row('kafka-produce-100', 'librdkafka: produce 100 B',
        _produce(100, 2500000), (_rate(1.25), _GIGABYTE_BESIDE)),
    Row('kafka-produce-1k', 'librdkafka: produce 1 KiB',
        _produce(1024, 600000),
        (_rate(1.25), _share(_GIGABYTE, 0.5, 'cpu', 'ms'))),
    Row('kafka-lz4', 'librdkafka: produce 1 KiB of JSON with lz4',
        _produce(1024, 600000, codec='lz4'), (_rate(1.25), _GIGABYTE_BESIDE)),
    Row('kafka-zstd', 'librdkafka: produce 1 KiB of JSON with zstd',
        _produce(1024, 600000, codec='zstd'), (_rate(1.25), _GIGABYTE_BESIDE)),
    Row('kafka-lz4-prepared', 'C client: 1 KiB of JSON, prepared with lz4',
        lambda bench: kafka_clients.produce_prepared(bench, 'lz4'),
        (_rate(1.25), _GIGABYTE_BESIDE)),
    Row('kafka-zstd-prepared', 'C client: 1 KiB of JSON, prepared with zstd',
        lambda bench: kafka_clients.produce_prepared(bench, 'zstd'),
        (_rate(1.25), _GIGABYTE_BESIDE)),
    Row('kafka-tls', 'librdkafka: produce 1 KiB with TLS',
        _produce(1024, 300000, tls=True),
        (_share(_GIGABYTE, 0.6, 'cpu', 'ms'), _beside('rate', 'rate', '/s'))),
    Row('kafka-synced', 'librdkafka: produce 1 KiB, both sync',
        _produce(1024, 300000, flush='disk'), (_rate(1.5),)),
    Row('kafka-defaults-100', 'librdkafka: produce 100 B, defaults',
        lambda bench: kafka_clients.produce_with_defaults(bench, 100, 2000000),
        _KAFKA_OR_DISK),
    Row('kafka-defaults-1k', 'librdkafka: produce 1 KiB, defaults',
        lambda bench: kafka_clients.produce_with_defaults(bench, 1024, 400000),
        _KAFKA_OR_DISK),
    Row('kafka-java-100', 'Java: produce 100 B', _java(100, 2000000),
        (_rate(1.1),)),
    Row('kafka-java-1k', 'Java: produce 1 KiB', _java(1024, 400000),
        (_rate(1.1),)),
    Row('kafka-java-defaults', 'Java: produce 1 KiB, defaults',
        _java(1024, 100000, flush=None), (_beside('rate', 'rate', '/s'),)),
    Row('kafka-consume-100', 'librdkafka: consume 100 B',
        lambda bench: kafka_clients.consume(bench, 100, 2500000),
        (_rate(1), _GIGABYTE_BESIDE)),
    Row('kafka-consume-1k', 'librdkafka: consume 1 KiB',
        lambda bench: kafka_clients.consume(bench, 1024, 1000000),
        (_rate(1.15), _share(_GIGABYTE, 0.4, 'cpu', 'ms'))),
    Row('kafka-requests', 'one record in each request, 16 connections',
        kafka_clients.small_requests,
        (_rate(2), _share('CPU for a request', 0.25, 'cpu', 'µs'),
         _beside("the client's CPU for a request", 'client cpu', 'µs'))),
    Row('kafka-e2e', 'end to end at 10,000/s, linger 0.2 ms',
        lambda bench: kafka_clients.end_to_end(bench, 0.2), _END_TO_END),
    Row('kafka-e2e-0', 'end to end at 10,000/s, linger 0',
        lambda bench: kafka_clients.end_to_end(bench, 0), _END_TO_END),
    Row('kafka-partitions', '1,000 fetched partitions, one with records',
        kafka_clients.many_fetched, (_share('CPU', 0.25, 'cpu', '%'),)),
    Row('kafka-first', 'first record of a new classic group',
        kafka_clients.first_record,
        (_bound('≤ 0.6 s', 'first', 's', 0.6), _beside('time', 'first', 's'))),
    Row('kafka-idle', 'memory of an idle plaintext connection',
        kafka_clients.idle_connections,
        (_bound('≤ 4 KiB', 'memory', 'KiB', 4),)),
    Row('kafka-replicated-100', 'librdkafka: produce 100 B, 3 replicas',
        _produce(100, 1200000, replicas=3), (_rate(1.5), _GIGABYTE_BESIDE)),
    Row('kafka-replicated-1k', 'librdkafka: produce 1 KiB, 3 replicas',
        _produce(1024, 200000, replicas=3), (_rate(1.5), _GIGABYTE_BESIDE)),
    Row('kafka-replicated-lz4', 'librdkafka: JSON with lz4, three replicas',
        _produce(1024, 600000, replicas=3, codec='lz4'),
        (_rate(1.25), _GIGABYTE_BESIDE)),
    Row('kafka-replicated-zstd', 'librdkafka: JSON with zstd, three replicas',
        _produce(1024, 600000, replicas=3, codec='zstd'),
        (_rate(1.25), _GIGABYTE_BESIDE)),
    Row('kafka-replicated-synced',
        'librdkafka: produce 1 KiB, 3 replicas, both sync',
        _produce(1024, 120000, flush='disk', replicas=3), (_rate(1.5),)),
    Row('kafka-failover', 'librdkafka: gap after kill -9 of a leader',
        kafka_clients.failover,
        (_bound('median ≤ 1 s', 'gap', 's', 1),
         _beside('Kafka has one round', 'gap', 's'))),
)

_SYNCS_FOR_P50 = {6: 5, 100: 8, 1000: 16}
_DEFAULT_LATENCY = tuple(
    _most(f'{count} partitions: {figure} ≤ {times * syncs} syncs',
          times * syncs, f'ceiling {count}', f'{figure} {count}', 'ms')
    for count, syncs in _SYNCS_FOR_P50.items()
    for figure, times in (('p50', 1), ('p99', 5)))
_BESIDE_KAFKA = tuple(
    _beside(f'{count} partitions: {figure}', f'{figure} {count}', 'ms')
    for count in defaults.PARTITION_COUNTS for figure in ('p50', 'p99'))

# Three replicas with the default settings of each system.
DEFAULT_ROWS = (
    Row('default-latency', '5,000/s of 1 KiB, live consumer', defaults.latency,
        (*_DEFAULT_LATENCY,
         _most('CPU at 1,000 partitions ≤ 2 × at 6', 2, 'cpu 6', 'cpu 1000',
               's'))),
    Row('default-latency-os', 'the same with flush: os',
        lambda bench: defaults.latency(bench, 'os'),
        tuple(_told(f'info: {count} partitions: p50', f'p50 {count}', 'ms')
              for count in defaults.PARTITION_COUNTS)),
    Row('default-backlog', 'the same at 100 partitions, beside a reader of '
        'old records', defaults.beside_backlog,
        tuple(Aim(f'info: {figure}, against none', f'{figure} beside', 'ms',
                  against=figure) for figure in ('p50', 'p99'))),
    Row('default-rate', 'highest rate, 1 KiB with keys', defaults.highest_rate,
        (_least('100 partitions ≥ 0.9 of 6', 0.9, 'rate 6', 'rate 100'),
         _least('1,000 partitions ≥ 0.7 of 6', 0.7, 'rate 6', 'rate 1000'),
         _least('6 partitions ≥ 1.5 × Kafka', 1.5, 'kafka rate 6', 'rate 6',
                peer='kafka'),
         _beside('100 partitions', 'rate 100', '/s'))),
    Row('default-librdkafka', 'librdkafka: 5,000/s of 1 KiB, live consumer',
        defaults.librdkafka_latency, _BESIDE_KAFKA),
    Row('default-java', 'Java: the same', defaults.java_latency, _BESIDE_KAFKA),
    Row('default-waiting', '200 producers that each wait for one record',
        defaults.waiting_producers, (_beside('rate', 'rate', '/s'),)),
    Row('live-cpu', 'librdkafka: live consumer at 100 MB/s, one broker',
        defaults.live_consumer, (_share(_GIGABYTE, 0.5, 'cpu', 'ms'),)),
)


def _commits(*arguments):
    return lambda bench: transactions.commits(bench, *arguments)


# Three brokers and three replicas. The row that kills brokers comes last.
TRANSACTION_ROWS = (
    Row('txn-java', 'Java: transactions of 10 records in 3 partitions',
        _commits('java', 1), (_rate(3),)),
    Row('txn-librdkafka', 'librdkafka: the same', _commits('librdkafka', 1),
        (_rate(3),)),
    Row('txn-java-disk', 'Java: the same, and only Barnabas syncs the records',
        _commits('java', 1, 'disk'), (_rate(2),)),
    Row('txn-librdkafka-disk', 'librdkafka: the same',
        _commits('librdkafka', 1, 'disk'), (_rate(2),)),
    Row('txn-java-32', 'Java: 32 producers', _commits('java', 32), (_rate(1),)),
    Row('txn-librdkafka-32', 'librdkafka: 32 producers',
        _commits('librdkafka', 32), (_rate(1),)),
    Row('txn-native', 'bench txn', transactions.native,
        (_told('info: one producer', 'rate 1', '/s'),
         _told('info: 32 producers', 'rate 32', '/s'))),
    Row('txn-bulk', 'librdkafka: 1 KiB, a commit every 100 ms',
        lambda bench: transactions.bulk(bench, 1024, 300000), (_rate(1.2),)),
    Row('txn-read', 'librdkafka: read_committed 1 KiB, a tenth aborted',
        lambda bench: transactions.read_committed(bench, 1024, 500000),
        (_rate(1),)),
    Row('txn-streams', 'Streams copies 100 B with exactly_once_v2',
        lambda bench: transactions.streams(bench, 100, 500000), (_rate(1),)),
    Row('txn-failover', 'Java: kill -9 of the coordinator of a million ids',
        transactions.failover, (_share('gap', 0.1, 'gap', 's'),)),
)

START_ROWS = (
    Row('dev-run', 'librdkafka: from no cluster to the first record of a group',
        startup.new_cluster,
        (_share('time', 1 / 5, 'first', 's'),
         _share('memory', 1 / 8, 'memory', 'MiB'),
         _beside('memory without mapped files', 'anonymous', 'MiB'),
         _beside('until clients can connect', 'ready', 's'))),
    Row('command', 'one command, from its start to its end', startup.command,
        (_told('info: --version', '--version', 'ms'),
         _told('info: topic list', 'topic list', 'ms'))),
)

_STEADY_UNITS = {'p50': 'ms', 'p99': 'ms', 'rate': '/s', 'cores': 'cores',
                 'switches': '/s', 'written': '×'}
_CHEAPER = (
    _most('CPU ≤ 0.5 of before', 0.5, 'before cores', 'cores', 'cores',
          'before'),
    _most('p50 ≤ before', 1, 'before p50', 'p50', 'ms', 'before'))
_MEDIAN = _most("p50 ≤ 2 × the ceiling's", 2, 'ceiling p50', 'p50', 'ms')
_TAIL = (_most("p99 ≤ 3 × the ceiling's", 3, 'ceiling p99', 'p99', 'ms'),
         Aim("p99 ≤ Kafka's, if the ceiling's is", 'p99', 'ms', AT_MOST, 1,
             'kafka p99', 'kafka', provided='ceiling p99'))
_AHEAD = (_share('p50', 1, 'p50', 'ms'), _share('p99', 1, 'p99', 'ms'))


def _steady(name, work, load, *aims):
    """Returns a row that also reports all figures that have no target."""
    with_before = any(aim.peer == 'before' for aim in aims)
    others = [*([] if load.disturbed else ['ceiling']),
              *(['before'] if with_before else []), 'kafka']
    judged = {aim.against for aim in aims}
    told = [Aim(f'info: {figure} against {other}', figure, unit,
                against=f'{other} {figure}',
                peer='' if other == 'ceiling' else other)
            for other in others for figure, unit in _STEADY_UNITS.items()
            if f'{other} {figure}' not in judged]
    return Row(name, work,
               lambda bench: steady.measure(bench, load, with_before),
               (*aims, *told))


# They share a Kafka cluster, so no other row may stand between them.
STEADY_ROWS = (
    _steady('steady-5000', '5,000/s of 1 KiB, 100 partitions', steady.Load(),
            *_CHEAPER, _MEDIAN, *_TAIL),
    _steady('steady-500', '500/s, 100 partitions', steady.Load(500), *_CHEAPER),
    _steady('steady-50000', '50,000/s, 100 partitions', steady.Load(50000),
            *_TAIL),
    _steady('steady-few', '5,000/s, 6 partitions', steady.Load(partitions=6),
            _MEDIAN),
    _steady('steady-2ms', '5,000/s, round trip of 2 ms, both sync',
            steady.Load(round_trip_ms=2), *_AHEAD),
    _steady('steady-30ms', '5,000/s, round trip of 30 ms, both sync',
            steady.Load(round_trip_ms=30), *_AHEAD),
    _steady('steady-slow-disk', '5,000/s, syncs of 5 ms, both sync',
            steady.Load(sync_ms=5), *_AHEAD),
    _steady('steady-backlog', '5,000/s, reader of old records, both sync',
            steady.Load(backlog=True), *_AHEAD,
            _beside("the reader's rate", 'read', 'MB/s')),
    _steady('steady-many', '5,000/s, 1,000 partitions',
            steady.Load(partitions=1000), _MEDIAN),
)

RESTART_ROWS = (
    Row('restarts', '10,000 partitions with 3 replicas',
        restarts.many_partitions,
        tuple(_most(f'{figure} ≤ 0.33 of before', 0.33, 'before ' + figure,
                    figure, 's', 'before')
              for figure in ('create', 'stop', 'return'))),
)

ROWS = (GRPC_ROWS + START_ROWS + KAFKA_ROWS + DEFAULT_ROWS + TRANSACTION_ROWS +
        STEADY_ROWS + RESTART_ROWS)
NAMES = tuple(row.name for row in ROWS)


def select(patterns):
    """Returns the rows whose names match a pattern; without any, those of gRPC.

    PATTERN@FACTOR scales these rows. The first pattern that matches counts.
    """
    scales = {}
    for word in patterns:
        pattern, sign, factor = word.partition('@')
        if sign and not (re.fullmatch(r'\d*\.?\d+', factor) and float(factor)):
            raise ValueError(f'{word} needs a number above 0 after the @')
        names = fnmatch.filter(NAMES, pattern)
        if not names:
            raise ValueError(f'no row is named {pattern}; --help lists them')
        scales = dict.fromkeys(names, float(factor or 1)) | scales
    if not patterns:
        return list(GRPC_ROWS)
    return [row.scaled(scales[row.name]) for row in ROWS if row.name in scales]
