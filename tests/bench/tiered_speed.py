#!/usr/bin/env python3
"""Measures tiered storage beside Kafka's, and beside topics without it.

Each system has three brokers on this machine and a folder as its store. The
client is librdkafka. Topics have three replicas that are not synced. Barnabas
syncs and checks its uploads, and Kafka's LocalTieredStorage does neither.
Lines and exit codes are those of queue_speed.py.
"""

import argparse
import contextlib
import functools
import itertools
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parent)]
sys.path.insert(0, str(HERE / 'comparison'))
sys.dont_write_bytecode = True
import kafka
import machine
from harness.commands import run
from queue_speed import Aim, report
from remote import stores
from remote.nodes import TIERED, Nodes
from storage.object.s3_server import KEY, SECRET

SIZE = 1024
os.environ.setdefault('KAFKA_VERSION', '4.3.1')
EVICTS = ['remote.storage.enable=true', 'local.retention.ms=1000']


def flags(settings):
    return ' '.join(f'-c {each}' for each in ['flush=os', *settings])


def timed(function, *arguments):
    begin = time.monotonic()
    function(*arguments)
    return time.monotonic() - begin


def timed_produce(nodes, topic, records):
    return timed(subprocess.check_output, [
        'barnabas', '-b', nodes.bootstrap(), 'bench', 'produce', topic, '-q',
        '--size', str(SIZE), '--records', str(records)])


def peak_mib(command):
    """Waits for the process. ru_maxrss would include the memory of this one."""
    peak_kib = 0
    while True:
        status = pathlib.Path(f'/proc/{command.pid}/status').read_text()
        for found in re.findall(r'VmHWM:\s*(\d+)', status):
            peak_kib = int(found)
        with contextlib.suppress(subprocess.TimeoutExpired):
            assert command.wait(0.02) == 0, f'{command.args} has failed'
            return peak_kib / 1024


def bytes_in(paths):
    total = 0
    for path in paths:
        with contextlib.suppress(FileNotFoundError):
            total += os.path.getsize(path)
    return total


class Bench(contextlib.ExitStack):
    """Each row is a method that measures one side, and returns a number."""

    def __init__(self, chosen):
        super().__init__()
        self.records = int(chosen.scale * 2**20)
        self.replica_records = int(chosen.replica_gib * 2**20)
        self.peers = kafka.Cluster(chosen.peers)
        self.folder = pathlib.Path(os.environ['TEST_TMPDIR'])
        self.stores = pathlib.Path(self.enter_context(
            tempfile.TemporaryDirectory(dir=chosen.store_dir or self.folder)))
        self._names = (f'speed{number}' for number in itertools.count())

    @functools.cached_property
    def _kafka(self):
        cluster = kafka.Kafka(self.peers.environment['PEERS_DIR'],
                              f'{self.folder}/kafka')
        self.callback(cluster.stop)
        (self.stores / 'kafka-store').mkdir()
        cluster.start(3, KAFKA_STORE=f'{self.stores}/kafka-store')
        # The JVMs compile their code.
        self.__dict__['_kafka'] = cluster
        self.read('kafka', 6)
        return cluster

    def stop_kafka(self):
        if cluster := self.__dict__.pop('_kafka', None):
            cluster.stop()

    @contextlib.contextmanager
    def _barnabas(self, settings=''):
        with stores.Folder(self.stores) as store, Nodes(store.section) as nodes:
            yield store, nodes.begin(f'balance.mode=off {settings}')

    @contextlib.contextmanager
    def _topic(self, side, partitions, settings):
        """Yields the bootstrap, the name, and its remote and local files."""
        topic = next(self._names)
        if side == 'kafka':
            cluster = self._kafka
            cluster.add_topic(topic, partitions, None, settings)
            yield (cluster.bootstrap(), topic,
                   lambda: list(self.stores.glob(f'kafka-store/*/{topic}-*/*')),
                   lambda: cluster.segments(topic))
            cluster.delete(topic)
            return
        with self._barnabas() as (store, self.nodes):
            self.nodes.cli(f'topic create {topic} -p {partitions} '
                           f'{flags(settings)} --timeout 100s')
            self.nodes.wait_for('the first point', lambda: any(
                'points/' in each for each in store.names()))
            yield (self.nodes.bootstrap('kafka'), topic,
                   lambda: [store.path / each for each in store.names()],
                   lambda: self.nodes.folder.glob('10?/*-*/*.log'))

    def _fill(self, bootstrap, topic, records, *keys):
        self.peers.client('produce', bootstrap, topic, records, SIZE, 'all',
                          *keys)

    def _fetch(self, bootstrap, topic):
        return self.records / 1024 / timed(
            self.peers.client, 'fetch', bootstrap, topic, self.records)

    def produce(self, side):
        with self._topic(side, 6, [*EVICTS, f'segment.bytes={64 << 20}']) as (
                bootstrap, topic, remote, _):
            machine.settle()
            begin = time.monotonic()
            self._fill(bootstrap, topic, self.records)
            machine.wait_until(
                lambda: bytes_in(remote()) >= self.records * SIZE, 200,
                'the uploads', 0.05)
            return self.records / 1024 / (time.monotonic() - begin)

    def read(self, side, partitions):
        with self._topic(side, partitions, [
                'remote.storage.enable=true', 'local.retention.ms=5000',
                f'segment.bytes={64 << 20}']) as (bootstrap, topic, _, local):
            self._fill(bootstrap, topic, self.records)
            machine.wait_until(lambda: bytes_in(local()) == 0, 200,
                               f'the eviction in {side}', 0.2)
            machine.settle()
            return self._fetch(bootstrap, topic)

    def quiet(self, side):
        """Each partition gets records once, and these must reach the store."""
        count = self.records * 1000 >> 20
        with self._topic(side, count, EVICTS if side == 'kafka' else
                         EVICTS[:1]) as (bootstrap, topic, remote, local):
            before = len(remote())
            self._fill(bootstrap, topic, 20 * count, 20 * count)
            if side == 'kafka':
                machine.wait_until(lambda: bytes_in(local()) == 0, 400,
                                   'the uploads', 1)
            else:
                self.nodes.await_point()
            return len(remote()) - before

    @functools.cached_property
    def _delayed(self):
        bucket = self.enter_context(stores.Bucket())
        relay = machine.Dialogue(
            [f'{self.peers.environment["PEERS_DIR"]}/kafka/delay_relay',
             str(bucket.port), '30'], self.folder / 'relay.log', None)
        self.callback(relay.end)
        endpoint = f'http://127.0.0.1:{relay.read(10)["port"]}'
        nodes = self.enter_context(Nodes(
            bucket.section | {'endpoint': endpoint})).begin('balance.mode=off')
        return bucket, endpoint, nodes

    def s3(self, side, partitions):
        bucket, endpoint, nodes = self._delayed
        topic = f'delayed{partitions}'
        if topic not in nodes.cli('topic list -o name').split():
            nodes.cli(f'topic create {topic} -p {partitions} -c flush=os')
            self._fill(nodes.bootstrap('kafka'), topic, self.records)
            nodes.cli(f'topic alter {topic} {flags(EVICTS)}')
            nodes.await_eviction(topic)
        if side == 'barnabas':
            # Their caches become empty.
            for step in (nodes.stop, nodes.start):
                for broker in nodes.brokers:
                    step(broker)
            nodes.await_health()
            nodes.cli('partition elect --all', check=False)
            machine.settle()
            return self._fetch(nodes.bootstrap('kafka'), topic)
        topic_id = nodes.ask(f'topic describe {topic}')['id']
        urls = ' '.join(f'{endpoint}/history/a/{name} -o /dev/null'
                        for name in bucket.names() if topic_id in name)
        machine.settle()
        return self.records / 1024 / timed(
            run, "curl -q -fsS --noproxy '*' -Z --parallel-immediate "
            '--parallel-max 16 --aws-sigv4 aws:amz:us-east-1:s3 -u '
            f"{KEY}:{SECRET} -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' " +
            urls)

    def latency(self, side):
        with self._barnabas('remote.point.interval.ms=2s') as (store, nodes):
            nodes.cli('topic create paced -p 6 ' + {
                'plain': '', 'rolling': '-c segment.ms=1s',
                'evicting': f'{TIERED} -c {EVICTS[1]}'}.get(side, TIERED))
            if side not in ('plain', 'rolling'):
                nodes.await_point()
            if side == 'outage':
                store.kill()
            os.sync()
            return self.peers.client('paced', nodes.bootstrap('kafka'), 'paced',
                                     10_000, 8, 100)['p99 ms']

    def replica(self, side):
        with self._barnabas() as (_, nodes):
            nodes.cli('topic create large -p 1 -r 1 ' + flags(
                EVICTS * (side == 'tiered')))
            self._fill(nodes.bootstrap('kafka'), 'large', self.replica_records)
            if side == 'tiered':
                nodes.await_eviction('large')
            first = nodes.partitions('large')[0]['partition']['leader']
            machine.settle()
            begin = time.monotonic()
            nodes.cli('partition move large:0 --replicas '
                      f'{first},{100 + (first == 100)}')
            machine.wait_until(lambda: len(nodes.partitions('large')[0][
                'partition']['isr']) == 2, 600, 'the copy', 0.05)
            return time.monotonic() - begin

    def restore(self, side):
        with self._barnabas('remote.point.interval.ms=1s') as (_, nodes):
            nodes.cli(f'topic create old -p 6 -r 1 {flags(EVICTS)}')
            self._fill(nodes.bootstrap('kafka'), 'old',
                       self.records // (1 if side == 'long' else 100))
            nodes.await_eviction('old')
            nodes.await_point()
            nodes.destroy()
            os.sync()
            nodes.start_all()
            return timed(nodes.restore) + timed(nodes.cli,
                                                'consume old -o start -n 1')

    @contextlib.contextmanager
    def _deleted_topic(self, records, replicas):
        """Yields the nodes, and the seconds that the native producer took."""
        with self._barnabas('remote.point.interval.ms=5s') as (_, nodes):
            nodes.cli(f'topic create lost -p 6 -r {replicas} {flags(EVICTS)}')
            machine.settle()
            seconds = timed_produce(nodes, 'lost', records)
            nodes.await_eviction('lost')
            nodes.await_point()
            nodes.cli('topic delete lost --yes')
            yield nodes, seconds

    def topic_rate(self, side):
        with self._deleted_topic(self.records, 3) as (nodes, seconds):
            if side == 'restore':
                machine.settle()
                seconds = timed(nodes.cli, 'topic restore lost')
            return self.records / 1024 / seconds

    def topic_plain(self, side):
        """Neither side uploads, which a fast producer leaves for later."""
        with self._deleted_topic(self.records, 3) as (nodes, _):
            if side == 'produce':
                nodes.cli(f'topic create plain -p 6 -r 3 {flags([])}')
            machine.settle()
            return self.records / 1024 / (
                timed_produce(nodes, 'plain', self.records)
                if side == 'produce' else timed(
                    nodes.cli,
                    'topic restore lost -c remote.storage.enable=false'))

    def topic_memory(self, side):
        records = self.replica_records // (1 if side == 'long' else 10)
        with self._deleted_topic(records, 1) as (nodes, _):
            return peak_mib(subprocess.Popen(
                ['barnabas', '-b', nodes.bootstrap(), 'topic', 'restore',
                 'lost', '-q'], stdout=subprocess.DEVNULL))


_BOTH = ('barnabas', 'kafka')
# The method, its sides, the aim, and further arguments.
ROWS = {
    'produce': (Bench.produce, _BOTH, Aim('MiB/s', 1.5)),
    'read-1': (Bench.read, _BOTH, Aim('MiB/s', 1.5), 1),
    'read-100': (Bench.read, _BOTH, Aim('MiB/s', 1.5), 100),
    'quiet': (Bench.quiet, _BOTH, Aim('objects', 0.02, False)),
    'points': (Bench.latency, ('points', 'plain'), Aim('p99 ms', 1.2, False)),
    'outage': (Bench.latency, ('outage', 'plain'), Aim('p99 ms', 1.2, False)),
    'evicting': (Bench.latency, ('evicting', 'rolling'),
                 Aim('p99 ms', 1.2, False)),
    'replica': (Bench.replica, ('tiered', 'plain'), Aim('s', 0.05, False)),
    'restore': (Bench.restore, ('long', 'short'), Aim('s', 1.5, False)),
    'topic-rate': (Bench.topic_rate, ('restore', 'produce'), Aim('MiB/s', 0.5)),
    'topic-plain': (Bench.topic_plain, ('restore', 'produce'),
                    Aim('MiB/s', 0.5)),
    'topic-memory': (Bench.topic_memory, ('long', 'short'),
                     Aim('MiB', 1.2, False)),
    's3-1': (Bench.s3, ('barnabas', 'curl'), Aim('MiB/s', 0.7), 1),
    's3-100': (Bench.s3, ('barnabas', 'curl'), Aim('MiB/s', 0.7), 100),
}


def compare(bench, name, rounds):
    method, sides, aim, *more = ROWS[name]
    if 'kafka' not in sides:
        bench.stop_kafka()
    found = {side: [] for side in sides}
    for i in range(rounds):
        for side in sides if i % 2 else sides[::-1]:
            found[side].append(method(bench, side, *more))
    print(f'{name}: {" / ".join(sides)}')
    return report(aim, list(zip(*found.values(), strict=True)))


def main():
    parser = argparse.ArgumentParser(description=__doc__.split('\n')[0])
    parser.add_argument('--only', nargs='+', metavar='ROW', choices=ROWS,
                        default=ROWS, help='some of: ' + ', '.join(ROWS))
    parser.add_argument('--rounds', type=int, default=3, help='default 3')
    parser.add_argument('--scale', type=float, default=1, help='GiB in a '
                        'topic, and thousands of quiet partitions; default 1')
    parser.add_argument('--replica-gib', type=float, default=10,
                        help='GiB for the rows replica and topic-memory; '
                        'default 10')
    parser.add_argument('--programs', metavar='DIR', help='default out/bin',
                        default=HERE / '../../out/bin')
    parser.add_argument('--dir', metavar='DIR',
                        default=os.path.expanduser('~/.cache/barnabas'),
                        help='on a disk; default ~/.cache/barnabas')
    parser.add_argument('--store-dir', metavar='DIR', help='for the stores of '
                        'both systems, such as /dev/shm; default --dir')
    chosen = parser.parse_args()
    chosen.peers = os.environ.get('PEERS_DIR', f'{chosen.dir}/peers')
    os.environ['PATH'] = (f'{os.path.abspath(chosen.programs)}:'
                          f'{os.environ["PATH"]}')
    # The clusters are then stopped.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        with tempfile.TemporaryDirectory(dir=chosen.dir) as folder:
            os.environ['TEST_TMPDIR'] = os.environ['XDG_CONFIG_HOME'] = folder
            with Bench(chosen) as bench:
                bench.peers.call('setup-c')
                met = [compare(bench, name, chosen.rounds)
                       for name in ROWS if name in chosen.only]
    except (machine.Trouble, AssertionError) as trouble:
        print(f'TROUBLE: {trouble}', file=sys.stderr)
        return 2
    return 0 if all(met) else 1


if __name__ == '__main__':
    sys.exit(main())
