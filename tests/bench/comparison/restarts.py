"""Measures creation, stop and return with many replicated partitions."""

import os
import signal
import time

import machine
from barnabas import Barnabas
from kafka_clients import Figures, Samples
from replicated import BROKERS, REPLICAS
from rounds import Bench

TOPICS = 10
PARTITIONS = 1000
RECORDS_PER_PARTITION = 10


def _times(cluster: Barnabas, partitions: int) -> Figures:
    topics = [f'many-{number}' for number in range(TOPICS)]
    begin = time.monotonic()
    for topic in topics:
        cluster.create(topic, partitions, None, REPLICAS)
    cluster.await_health()
    figures = {'create': time.monotonic() - begin}
    records = str(partitions * RECORDS_PER_PARTITION)
    for topic in topics:
        cluster.cli('bench', 'produce', topic, '--records', records, '--keys',
                    records)

    broker, process = min(cluster.processes(['broker']).items())
    machine.kill(process)
    machine.wait_until(
        lambda: all(len(one['isr']) < REPLICAS
                    for one in cluster.partitions(topics[-1])),
        120, 'fencing the broker', 0.5)
    machine.await_quiet(cluster.processes().values())
    begin = time.monotonic()
    cluster.cli('dev', 'resume', str(broker))
    cluster.await_health()
    figures['return'] = time.monotonic() - begin

    # The broker that has just returned may lead nothing yet.
    process = max(cluster.processes(['broker']).items())[1]
    os.kill(process, signal.SIGTERM)
    figures['stop'] = machine.wait_until(lambda: not machine.alive(process),
                                         300, 'the controlled stop', 0.02)
    return figures


def many_partitions(bench: Bench) -> Samples:
    def turn(programs: str) -> Figures:
        cluster = Barnabas(programs, os.path.join(bench.folder, 'restarts'),
                           BROKERS)
        try:
            cluster.start()
            return _times(cluster, max(1, int(PARTITIONS * bench.scale)))
        finally:
            cluster.discard()

    turns = {'barnabas': lambda: turn(bench.programs)}
    if bench.before:
        turns['before'] = lambda: turn(bench.before)
    samples: Samples = bench.take_named_turns(turns)
    return samples
