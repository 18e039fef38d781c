"""Measures the processor time of brokers for each GB of record values."""

from collections.abc import Callable

import machine
import throughput
from rounds import Bench


def per_gigabyte(bench: Bench, size: int, records: int,
                 replicas: int) -> dict[str, list[float]]:
    """Seconds of all brokers together, with acks=all."""
    records = bench.count(records)
    cluster = bench.cluster('main' if replicas == 1 else 'replicated', replicas)

    def used(processes: list[int], work: Callable[[], object]) -> float:
        begin = sum(map(machine.cpu_seconds, processes))
        work()
        seconds = float(sum(map(machine.cpu_seconds, processes)) - begin)
        return seconds / (records * size / 1e9)

    def ours() -> dict[str, float]:
        topic = bench.topic()
        cluster.create(topic, throughput.PARTITIONS, 'os', replicas)
        brokers = list(cluster.processes(['broker']).values())
        figures = {
            'produced': used(brokers, lambda: throughput.send(
                cluster, topic, records, size, '--acks', 'all')),
            'consumed': used(brokers, lambda: cluster.json(
                'bench', 'consume', topic, '--records', str(records)))}
        cluster.delete(topic)
        return figures

    def kafkas() -> dict[str, float]:
        kafka, topic = bench.kafka, bench.topic()
        kafka.create(topic, throughput.PARTITIONS, replicas=replicas)
        brokers = list(kafka.processes().values())
        figures = {
            'kafka produced': used(brokers, lambda: kafka.produce(
                topic, records, size, 'all')),
            'kafka consumed': used(brokers, lambda: kafka.client(
                'consume', kafka.bootstrap(), topic, str(records)))}
        kafka.delete(topic)
        return figures

    contestants = [('barnabas', ours)]
    if bench.kafka:
        contestants.append(('kafka', kafkas))
    return bench.take_turns(contestants)
