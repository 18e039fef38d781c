"""Measurements of latency."""

import os
import statistics
import subprocess

import machine
import throughput
from rounds import Bench

RATE = 10000
SECONDS = 8
SIZE = 100
BARNABAS_LINGERS = ('0', '1ms')
KAFKA_LINGERS_MS = ('0.2', '1')
# The longest time for the readers to start, and the time of the run measured
# next to them.
GATHER_SECONDS = 60
CROWD_SECONDS = 120
STALL_SECONDS = 60
# Short runs are faster than the disk and new memory allow for a minute.
HIGHEST_RATE_SECONDS = 30


def _end_to_end(cluster, topic, linger, *more):
    result = cluster.json('bench', 'e2e', topic, '--rate', str(RATE),
                          '--duration', '%ds' % SECONDS, '--size', str(SIZE),
                          '--acks', 'leader', '--linger', linger, *more)
    return result


def end_to_end(bench):
    """Takes each figure of each system with the linger time that is best."""
    cluster, topic = bench.cluster(), bench.topic()
    cluster.create(topic, 1)

    def ours(linger):
        result = _end_to_end(cluster, topic, linger, '--ceiling')
        return {
            'p50 ' + linger: result['latency']['p50Ms'],
            'p99 ' + linger: result['latency']['p99Ms'],
            'stream ' + linger: result['ceilings'][0]['latency']['p50Ms']}

    def kafkas(linger):
        result = bench.kafka.end_to_end(topic, RATE, SECONDS + 2, SIZE, linger)
        return {'kafka p50 ' + linger: result['p50 ms'],
                'kafka p99 ' + linger: result['p99 ms']}

    contestants = [('barnabas', lambda linger=linger: ours(linger))
                   for linger in BARNABAS_LINGERS]
    if bench.kafka:
        bench.kafka.create(topic, 1)
        contestants += [('kafka', lambda linger=linger: kafkas(linger))
                        for linger in KAFKA_LINGERS_MS]
    samples = bench.take_turns(contestants)
    cluster.delete(topic)

    def take_best(name, lingers):
        best = min(lingers, key=lambda linger: statistics.median(
            samples[f'{name} {linger}']))
        samples[name] = samples[f'{name} {best}']
        bench.say(f'{name} is best at linger {best}')
        return best

    samples['stream'] = samples['stream ' + take_best('p50', BARNABAS_LINGERS)]
    take_best('p99', BARNABAS_LINGERS)
    if bench.kafka:
        bench.kafka.delete(topic)
        take_best('kafka p50', KAFKA_LINGERS_MS)
        take_best('kafka p99', KAFKA_LINGERS_MS)
    return samples


def stalls(bench: Bench, size: int, records: int) -> dict[str, list[float]]:
    """The time to the acknowledgement at half of the sustained rate."""
    cluster = bench.cluster()

    def at_half_rate() -> dict[str, float]:
        rate = throughput.produced(
            bench, size, bench.count(records), throughput.PARTITIONS, 'os',
            '--acks', 'leader', '--duration', f'{HIGHEST_RATE_SECONDS}s') / 2
        topic = bench.topic()
        cluster.create(topic, throughput.PARTITIONS)
        os.sync()
        result = throughput.send(
            cluster, topic, bench.count(rate * STALL_SECONDS), size, '--acks',
            'leader', '--rate', str(int(rate)))
        cluster.delete(topic)
        return {'longest': result['latency']['maxMs'],
                'p99': result['latency']['p99Ms'], 'rate': rate}

    return bench.take_turns([('barnabas', at_half_rate)])


class _Crowd:
    """Starts `bench crowd` and waits until all readers are connected."""

    def __init__(self, cluster, topic, words):
        log = os.path.join(cluster.folder, 'crowd.log')
        with open(log, 'w', encoding='utf-8') as out:
            self._process = subprocess.Popen(
                [cluster.client, 'bench', 'crowd', topic, *words, '--duration',
                 '%ds' % CROWD_SECONDS], env=cluster.environment, stdout=out,
                stderr=out, stdin=subprocess.DEVNULL)

        def gathered():
            with open(log, encoding='utf-8') as said:
                text = said.read()
            if self._process.poll() is not None:
                raise machine.Trouble('`bench crowd` ended early: ' + text)
            return 'gathered' in text

        try:
            machine.wait_until(gathered, GATHER_SECONDS, 'the crowd')
        except machine.Trouble:
            machine.end(self._process)
            raise

    def end(self):
        if self._process.poll() is not None:
            raise machine.Trouble('`bench crowd` ended before the measurement')
        machine.end(self._process)


def crowd(bench, records):
    """p99 at a constant rate, alone and with many mostly idle readers."""
    cluster, topic, behind, idle = (bench.cluster(), bench.topic(),
                                    bench.topic(), bench.topic())
    for name in (topic, behind, idle):
        cluster.create(name, 1)
    # More data than the slow reader reads during the run.
    throughput.send(cluster, behind, bench.count(records), 1024, '--acks',
                    'leader')

    def p99(where='', *words):
        others = _Crowd(cluster, where, words) if where else None
        try:
            return _end_to_end(cluster, topic, '0')['latency']['p99Ms']
        finally:
            if others is not None:
                others.end()

    samples = bench.take_turns([
        ('alone', p99),
        ('slow', lambda: p99(behind, '--slow', '1')),
        ('idle', lambda: p99(idle, '--idle', '100')),
        ('polls', lambda: p99(idle, '--polls', '1000'))])
    for name in (topic, behind, idle):
        cluster.delete(name)
    return samples
