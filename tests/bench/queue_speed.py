#!/usr/bin/env python3
"""Measures queues beside Kafka's share groups, with Java's share consumer.

Each system has three brokers on this machine, and each topic three replicas
that are not synced. Barnabas syncs the progress of a queue, and Kafka does not.
Records have 100 bytes. peers/ShareWorkers.java describes a run. The last two
rows compare two kinds of workers on Barnabas.

A line has the median and the range of the ratios, and the medians of both
sides. The exit code is 0 if all aims are met, 1 if one is missed, and 2 if a
figure is missing. The run needs what `compare --with kafka` needs.
"""

import argparse
import contextlib
import functools
import itertools
import os
import signal
import statistics
import sys
import tempfile
from typing import NamedTuple

HERE = os.path.dirname(os.path.realpath(__file__))
sys.path.insert(0, os.path.join(HERE, 'comparison'))
sys.dont_write_bytecode = True
import barnabas
import kafka
import machine

BROKERS = 3
RUN_S_MAX = 400
# Scaling it down would hide the time that Kafka needs.
FAILOVER_S_MAX = 60
KEYS = 10_000


class Aim(NamedTuple):
    figure: str
    ratio: float
    at_least: bool = True


class Row(NamedTuple):
    about: str
    aims: tuple[Aim, ...]
    # The options of ShareWorkers.java. `records` and `seconds` are scaled.
    mode: str = 'rate'
    partitions: int = 1
    workers: int = 8
    fetch: int = 500
    records: int = 2_000_000
    seconds: float = 6
    sides: tuple[str, str] = ('barnabas', 'kafka')


_BULK = '8 workers, 500 records a fetch'
_SINGLE = '64 workers, one record a fetch'
_ONE_BY_ONE = {'workers': 64, 'fetch': 1, 'records': 200_000}
ROWS = {
    'bulk-1': Row(f'{_BULK}, 1 partition', (Aim('records/s', 1.5),)),
    'bulk-6': Row(f'{_BULK}, 6 partitions', (Aim('records/s', 1.5),),
                  partitions=6),
    'single-1': Row(f'{_SINGLE}, 1 partition', (Aim('records/s', 1),),
                    **_ONE_BY_ONE),
    'single-6': Row(f'{_SINGLE}, 6 partitions', (Aim('records/s', 1),),
                    partitions=6, **_ONE_BY_ONE),
    'latency': Row('produce to delivery at 1,000 records a second, 8 workers, '
                   '1 partition',
                   (Aim('p50 ms', 1, False), Aim('p99 ms', 1, False)),
                   mode='latency', records=0, seconds=8),
    'held': Row('records finished while one stays leased, at most all stored '
                'ones', (Aim('records', 100),), mode='held', seconds=20),
    'native': Row(f"native workers and Java's, {_BULK}, 6 partitions",
                  (Aim('records/s', 1),), partitions=6,
                  sides=('native', 'barnabas')),
    'ordered': Row(f'native workers, {_BULK}, 6 partitions, {KEYS:,} keys, '
                   'queue.order=key and none', (Aim('records/s', 0.5),),
                   partitions=6, records=1_000_000, sides=('key', 'none')),
    # It is last, because a restarted JVM is slow.
    'failover': Row('longest time without a delivery after kill -9 of the '
                    'leader', (Aim('gap ms', 0.1, False),), mode='failover',
                    fetch=10, records=200_000),
}


class Bench(contextlib.ExitStack):
    """Starts each cluster and the JVM when a row first needs them."""

    def __init__(self, chosen):
        super().__init__()
        self._chosen = chosen
        self._topics = (f'speed-{number}' for number in itertools.count())
        self._folder = None
        self._warm = set()

    def __enter__(self):
        os.makedirs(self._chosen.dir, exist_ok=True)
        self._folder = self.enter_context(tempfile.TemporaryDirectory(
            prefix='queue-speed-', dir=self._chosen.dir))
        return self

    @functools.cached_property
    def _barnabas(self):
        cluster = barnabas.Barnabas(
            self._chosen.programs, f'{self._folder}/barnabas', BROKERS)
        self.callback(cluster.remove)
        cluster.start()
        return kafka.Listener(self._chosen.peers, cluster)

    @functools.cached_property
    def _kafka(self):
        cluster = kafka.Kafka(self._chosen.peers, f'{self._folder}/kafka')
        print('Kafka', cluster.environment['KAFKA_VERSION'], flush=True)
        self.callback(cluster.stop)
        cluster.start(BROKERS)
        return cluster

    @functools.cached_property
    def _java(self):
        peers = kafka.Cluster(self._chosen.peers)
        peers.call('setup')
        java = machine.Dialogue(peers.words('java-workers'),
                                f'{self._folder}/java.log', peers.environment)
        self.callback(java.end)
        return java

    def measure(self, side, row):
        """Returns the figures of one side of a row."""
        scale = self._chosen.scale
        row = row._replace(records=int(row.records * scale),
                           seconds=row.seconds * scale)
        if side not in ('barnabas', 'kafka'):
            return self._run_native(side, row)
        cluster = self._kafka if side == 'kafka' else self._barnabas
        if side not in self._warm:
            # The JVMs compile their code, and internal topics are created.
            self._warm.add(side)
            self.measure(side, ROWS['bulk-6']._replace(records=1_000_000))
            self.measure(side, ROWS['single-1']._replace(workers=8))
        return self._run_java(cluster, row)

    def _run_java(self, cluster, row):
        options = {name: getattr(row, name) for name in (
            'mode', 'partitions', 'workers', 'fetch', 'records', 'seconds')}
        options |= {'bootstrap': cluster.bootstrap(),
                    'topic': next(self._topics)}
        if cluster.name == 'barnabas':
            options['flush'] = 'os'
        if row.mode == 'failover':
            options |= {f'pid.{node}': pid
                        for node, pid in cluster.processes().items()}
            options |= {'seconds': FAILOVER_S_MAX,
                        'records': ROWS['failover'].records}
        os.sync()
        figures = self._java.ask(' '.join(
            f'{name}={value}' for name, value in options.items()), RUN_S_MAX)
        if row.mode == 'failover':
            if not figures['recovered']:
                raise machine.Trouble(f'{cluster.name} has not recovered in '
                                      f'{FAILOVER_S_MAX} s')
            cluster.resume(figures['killed'])
        return figures

    def _run_native(self, side, row):
        cluster, topic = self._barnabas.cluster, next(self._topics)
        cluster.create(topic, row.partitions, 'os', BROKERS)
        order = [] if side == 'native' else ['--keys', KEYS, '--order', side]
        os.sync()
        result = cluster.json('bench', 'queue', topic, *map(str, [
            '--records', row.records, '--workers', row.workers, '--per-call',
            row.fetch, *order]))
        cluster.delete(topic)
        return {'records/s': result['recordsPerSecond']}


def report(aim, pairs):
    """Prints a line, and returns whether the aim is met."""
    if not all(second > 0 for _, second in pairs):
        raise machine.Trouble(f'a run has 0 {aim.figure}')
    ratios = [first / second for first, second in pairs]
    ratio = statistics.median(ratios)
    met = ratio >= aim.ratio if aim.at_least else ratio <= aim.ratio
    first, second = map(statistics.median, zip(*pairs, strict=True))
    print(f'  {ratio:.3f} ({min(ratios):.3f} to {max(ratios):.3f}); aim '
          f'{aim.ratio} or {"more" if aim.at_least else "less"}: '
          f'{"met" if met else "MISSED"}; {first:,.2f} / {second:,.2f} '
          f'{aim.figure}', flush=True)
    return met


def compare(bench, name, rounds):
    """Returns whether the aims of a row are met."""
    row = ROWS[name]
    found = {side: [] for side in row.sides}
    for i in range(rounds):
        for side in row.sides[::-1] if i % 2 else row.sides:
            found[side].append(bench.measure(side, row))
    print(f'{name}: {row.about}; {" / ".join(row.sides)}')
    return all([report(aim, [
        (first[aim.figure], second[aim.figure])
        for first, second in zip(*found.values(), strict=True)])
        for aim in row.aims])


def arguments():
    parser = argparse.ArgumentParser(description=__doc__.split('\n')[0])
    parser.add_argument('--only', nargs='+', metavar='ROW', choices=ROWS,
                        default=ROWS, help='some of: ' + ', '.join(ROWS))
    parser.add_argument('--rounds', type=int, default=3, help='default 3')
    parser.add_argument('--scale', type=float, default=1, help='multiplies '
                        'the numbers of records and the times; default 1')
    parser.add_argument('--programs', metavar='DIR', help='default out/bin',
                        default=os.path.join(HERE, '../../out/bin'))
    parser.add_argument('--dir', metavar='DIR',
                        default=os.path.expanduser('~/.cache/barnabas'),
                        help='on a disk; default ~/.cache/barnabas')
    chosen = parser.parse_args()
    if chosen.rounds < 1 or not 0.01 <= chosen.scale <= 2:
        parser.error('--rounds must be at least 1, and --scale from 0.01 to 2')
    chosen.peers = os.environ.get('PEERS_DIR', f'{chosen.dir}/peers')
    return chosen


def main():
    chosen = arguments()
    # The clusters are then stopped.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        with Bench(chosen) as bench:
            met = [compare(bench, name, chosen.rounds)
                   for name in ROWS if name in chosen.only]
    except machine.Trouble as trouble:
        print(f'TROUBLE: {trouble}', file=sys.stderr)
        return 2
    return 0 if all(met) else 1


if __name__ == '__main__':
    sys.exit(main())
