"""Measurements of replicated topics, on three brokers and one controller."""

import json
import os
import threading
import time
import typing

import footprint
import machine
import throughput
from barnabas import Barnabas
from rounds import Bench

BROKERS = 3
REPLICAS = 3
RATE = 1000
SECONDS = 8
IDLE_PARTITIONS = 2000
IDLE_SECONDS = 60
# The plain program syncs after so many bytes. `barnabas bench ceiling` has the
# same limit for unacknowledged bytes.
_SYNCED_BYTES = 4 * 2**20

Samples = dict[str, list[float]]


def _cluster(bench: Bench) -> Barnabas:
    return bench.cluster('replicated', BROKERS)


def _produced(bench: Bench, size: int, records: int, replicas: int,
              flush: str) -> float:
    """Records/s with acks=all into a new topic, which is deleted afterwards."""
    cluster, topic = _cluster(bench), bench.topic()
    cluster.create(topic, throughput.PARTITIONS, flush, replicas)
    result = throughput.send(cluster, topic, records, size, '--acks', 'all')
    cluster.delete(topic)
    return result['recordsPerSecond']


def produce(bench: Bench, size: int, records: int) -> Samples:
    records = bench.count(records)
    contestants: list[tuple[str, typing.Callable[[], typing.Any]]] = [
        ('barnabas', lambda: _produced(bench, size, records, REPLICAS, 'os')),
        ('one replica', lambda: _produced(bench, size, records, 1, 'os'))]
    if bench.kafka:
        contestants.append(('kafka', lambda: throughput.produced_by_kafka(
            bench, size, records, throughput.PARTITIONS, 'all',
            replicas=REPLICAS)))
    return bench.take_turns(contestants)


def flush_disk(bench: Bench, size: int, records: int) -> Samples:
    records = bench.count(records)
    return bench.take_turns([
        ('ceiling', lambda: records / write_and_sync(
            bench.folder, REPLICAS, records * size)),
        ('barnabas', lambda: _produced(bench, size, records, REPLICAS,
                                       'disk'))])


def write_and_sync(folder: str, files: int, size: int) -> float:
    """Seconds to write and sync `size` bytes to each of several new files."""
    piece = b'x' * _SYNCED_BYTES
    failures: list[OSError] = []

    def write(path: str) -> None:
        try:
            with open(path, 'wb', buffering=0) as file:
                for begin in range(0, size, len(piece)):
                    file.write(piece[:size - begin])
                    os.fdatasync(file.fileno())
        except OSError as error:
            failures.append(error)

    paths = [os.path.join(folder, f'plain-{number}') for number in range(files)]
    threads = [threading.Thread(target=write, args=[path]) for path in paths]
    machine.touch_free_memory()
    begin = time.monotonic()
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    seconds = time.monotonic() - begin
    for path in paths:
        os.remove(path)
    if failures:
        raise failures[0]
    return seconds


def added_latency(bench: Bench) -> Samples:
    """How much later a consumer gets a record that has three replicas."""
    cluster = _cluster(bench)
    topics = {replicas: bench.topic() for replicas in (1, REPLICAS)}
    for replicas, topic in topics.items():
        cluster.create(topic, 1, replicas=replicas)

    def measure(replicas: int, *more: str) -> dict[str, typing.Any]:
        return cluster.json(
            'bench', 'e2e', topics[replicas], '--rate', str(RATE),
            '--duration', f'{SECONDS}s', '--acks', 'all', *more)

    def replicated() -> dict[str, float]:
        result = measure(REPLICAS, '--ceiling')
        return {'p50': result['latency']['p50Ms'],
                'stream': result['ceilings'][0]['latency']['p50Ms']}

    samples = bench.take_turns([
        ('p50', replicated),
        ('p50, one replica', lambda: measure(1)['latency']['p50Ms'])])
    for topic in topics.values():
        cluster.delete(topic)
    # A difference of zero would count as no figure.
    samples['added'] = [
        max(three - one, 0.001) for three, one in
        zip(samples['p50'], samples['p50, one replica'], strict=True)]
    return samples


def catch_up(bench: Bench, size: int) -> Samples:
    """MB/s at which a broker copies partitions of which it had no replica."""
    cluster = bench.cluster('catch-up', BROKERS)
    cluster.cli('config', 'set', 'replica.catchup.max.bytes.per.second=-1')
    records = bench.count(size // 1024)
    *leaders, follower = sorted(cluster.processes(['broker']))
    process = cluster.processes(['broker'])[follower]
    placed = [[leaders[number % len(leaders)]]
              for number in range(throughput.PARTITIONS)]
    places = os.path.join(cluster.folder, 'places.json')
    with open(places, 'w', encoding='ascii') as file:
        json.dump(placed, file)

    def copy() -> float:
        topic = bench.topic()
        cluster.cli('topic', 'create', topic, '--replica-assignment', places,
                    '-c', 'flush=os')
        throughput.send(cluster, topic, records, 1024)
        machine.settle()
        before = machine.bytes_written(process)
        change = {'partitions': [
            {'topic': {'name': topic}, 'partition': number,
             'replicas': [*brokers, follower]}
            for number, brokers in enumerate(placed)]}
        begin = time.monotonic()
        cluster.cli('rpc', 'ClusterAdmin/ReassignPartitions', '-d',
                    json.dumps(change))
        # Asking for the metadata takes processor time, so only at the end.
        machine.wait_until(
            lambda: machine.bytes_written(process) - before >= records * 1000,
            300, 'copying', 0.01)
        machine.wait_until(lambda: cluster.in_sync(topic), 60,
                           'the new replicas', 0.01)
        seconds = time.monotonic() - begin
        cluster.delete(topic)
        return records * 1024 / 1e6 / seconds

    def raw() -> float:
        return cluster.json(
            'bench', 'ceiling', '--work', 'produce', '--records', str(records),
            '--size', '1024', '--files', str(throughput.PARTITIONS), '--dir',
            bench.folder)['megabytesPerSecond']

    samples = bench.take_turns([('ceiling', raw), ('barnabas', copy)])
    bench.drop('catch-up')
    return samples


def idle(bench: Bench) -> Samples:
    """Processor time of the busiest broker, in percent of a core."""
    cluster = bench.cluster('idle', BROKERS)
    cluster.create('many', IDLE_PARTITIONS, replicas=REPLICAS)
    machine.wait_until(lambda: cluster.in_sync('many'), 60, 'all replicas', 0.5)
    time.sleep(footprint.IDLE_SECONDS)
    processes = cluster.processes()
    begin = time.monotonic()
    before = {node: machine.cpu_seconds(pid) for node, pid in processes.items()}
    time.sleep(IDLE_SECONDS)
    seconds = time.monotonic() - begin
    used = {node: 100 * (machine.cpu_seconds(pid) - before[node]) / seconds
            for node, pid in processes.items()}
    brokers = cluster.processes(['broker'])
    bench.drop('idle')
    bench.say('  '.join(f'node {node} {share:.2f} %'
                        for node, share in used.items()))
    return {'broker': [max(used[node] for node in brokers)],
            'controller': [max(share for node, share in used.items()
                               if node not in brokers)]}
