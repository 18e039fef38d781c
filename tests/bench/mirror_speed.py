"""Measures the runner of a mirror beside MirrorMaker 2.

    TEST_TMPDIR=$(mktemp -d) tests/harness/run_python.sh \\
        tests/bench/mirror_speed.py BARNABAS BROKER CONTROLLER \\
        [--rounds N] [--scale FACTOR]

Both copy equal records from one Kafka 4.3 to one broker, which syncs them. In
each round, an open transaction hides the new records until Kafka has all of
them. The time runs from the end of that transaction until the broker has the
last record. The copiers keep running between the rounds, and a first round is
not counted, so neither their start nor the warm-up of the JVM is measured.

A line has the median and the range of the ratios, and the medians of both
sides. Memory is the peak of the resident set. The run needs the software of
`tools/setup --full`, Maven, and 8 GB of disk.
"""

import argparse
import contextlib
import os
import pathlib
import random
import re
import statistics
import subprocess
import time
from typing import NamedTuple

from harness import commands, dev_cluster
from harness.machines import end_with_parent
from kafka.systems import software
from mirror import sources

# isort: split
import confluent_kafka
from confluent_kafka import admin

CACHE = pathlib.Path.home() / '.cache/barnabas/systems'
PARTITIONS = 6
# The size of the source's batches before compression.
BATCH_BYTES = 64 * 1024
ROUND_S_MAX = 300


class Work(NamedTuple):
    record_bytes: int
    codec: str
    # In each round, at scale 1.
    records: int
    rate_aim: int


WORKS = (Work(100, 'zstd', 3_000_000, 5), Work(1024, 'none', 400_000, 2))


def write_records(work):
    """Writes lines of words, which zstd compresses like text."""
    chance = random.Random(1)
    words = [chance.randbytes(4).hex() for _ in range(1000)]
    # No batch of either copier is large enough to have a line twice.
    lines = [' '.join(chance.choices(words, k=work.record_bytes // 8))
             [:work.record_bytes] + '\n' for _ in range(50_000)]
    with open('records', 'w') as file:
        file.writelines(lines[i % len(lines)] for i in range(work.records))


def runner_command(source, topic):
    commands.run(f'barnabas mirror create {topic} --source {source.address} '
                 f'--topics {topic} --accept all')
    return ['barnabas', 'mirror', 'run', topic]


def mirror_maker_command(source, target, topic, codec, linger_ms=20):
    """Tunes MirrorMaker for its rate, at the cost of exact group offsets."""
    # Connect keeps its state under this name, so each work has its own.
    kafka = f'kafka-{codec}'
    settings = {
        'clusters': f'{kafka},barnabas',
        f'{kafka}.bootstrap.servers': source.address,
        'barnabas.bootstrap.servers': target,
        f'{kafka}->barnabas.enabled': 'true',
        'topics': topic,
        'tasks.max': min(len(os.sched_getaffinity(0)), PARTITIONS),
        'replication.policy.class':
            'org.apache.kafka.connect.mirror.IdentityReplicationPolicy',
        'emit.heartbeats.enabled': 'false',
        'sync.topic.acls.enabled': 'false',
        'offset.lag.max': 100_000,
        f'{kafka}.consumer.isolation.level': 'read_committed',
        f'{kafka}.consumer.max.poll.records': 5000,
        f'{kafka}.consumer.max.partition.fetch.bytes': 2 << 20,
        f'{kafka}.consumer.receive.buffer.bytes': -1,
        'barnabas.producer.compression.type': codec,
        'barnabas.producer.batch.size': 512 << 10,
        'barnabas.producer.linger.ms': linger_ms,
        'barnabas.producer.max.request.size': 8 << 20,
        'barnabas.producer.send.buffer.bytes': -1,
        # Connect would otherwise send one request at a time.
        'barnabas.producer.enable.idempotence': 'true',
        'barnabas.producer.max.in.flight.requests.per.connection': 5,
    } | {f'{kind}replication.factor': 1 for kind in (
        '', 'checkpoints.topic.', 'heartbeats.topic.', 'offset-syncs.topic.',
        'config.storage.', 'offset.storage.', 'status.storage.')}
    pathlib.Path('mirror.properties').write_text(
        ''.join(f'{key}={value}\n' for key, value in settings.items()))
    # Kafka's script permits 2 GB, which would overstate the memory.
    return ['java', '-Xms256m', '-Xmx768m', '-XX:+UseParallelGC',
            '-cp', f'{CACHE}/connect/*',
            'org.apache.kafka.connect.mirror.MirrorMaker', 'mirror.properties']


class Copier(contextlib.AbstractContextManager):
    """One process, which copies a topic of its own."""

    def __init__(self, source, target, work, is_runner):
        self._source, self._work = source, work
        self._topic = f'{"runner" if is_runner else "maker"}-{work.codec}'
        # Only the runner keeps the offsets of aborted records and of markers.
        self._offsets = work.records + 2 * PARTITIONS * is_runner
        self._copied = 0
        client = source.admin()
        client.create_topics([admin.NewTopic(self._topic, PARTITIONS)])[
            self._topic].result(commands.PATIENCE_S)
        self._target = admin.AdminClient({'bootstrap.servers': target})
        self._gate = confluent_kafka.Producer(source.settings() | {
            'transactional.id': self._topic, 'log_level': 3,
            'transaction.timeout.ms': ROUND_S_MAX * 1000})
        self._gate.init_transactions(commands.PATIENCE_S)
        self._log = pathlib.Path(f'{self._topic}.log').absolute()
        with self._log.open('w') as log:
            self._process = subprocess.Popen(
                runner_command(source, self._topic) if is_runner else
                mirror_maker_command(source, target, self._topic, work.codec),
                stdout=log, stderr=log, preexec_fn=end_with_parent)

    def __exit__(self, *_):
        self._process.kill()
        self._process.wait()

    def _await(self, what, condition):
        def check():
            assert self._process.poll() is None, f'it ended; see {self._log}'
            return condition()

        commands.wait_for(f'{what}; see {self._log}', check, ROUND_S_MAX,
                          brief=True)

    def _end(self):
        return sum(each.result().offset for each in self._target.list_offsets({
            confluent_kafka.TopicPartition(self._topic, partition):
                admin.OffsetSpec.latest() for partition in range(PARTITIONS)
        }, request_timeout=commands.PATIENCE_S).values())

    def _cpu_s(self):
        stat = pathlib.Path(f'/proc/{self._process.pid}/stat').read_text()
        user, system = stat.rpartition(')')[2].split()[11:13]
        return (int(user) + int(system)) / os.sysconf('SC_CLK_TCK')

    def peak_mib(self):
        status = pathlib.Path(f'/proc/{self._process.pid}/status').read_text()
        return int(re.search(r'VmHWM:\s+(\d+)', status)[1]) / 1024

    def copy(self):
        """Returns the records a second, and the CPU time of one in µs."""
        self._await('the copy exists', lambda: self._topic in
                    self._target.list_topics(timeout=ROUND_S_MAX).topics)
        self._gate.begin_transaction()
        for partition in range(PARTITIONS):
            self._gate.produce(self._topic, b'aborted', partition=partition)
        assert self._gate.flush(commands.PATIENCE_S) == 0
        self._source.kcat(
            '-P', '-t', self._topic, '-z', self._work.codec, '-Xlinger.ms=50',
            f'-Xbatch.size={BATCH_BYTES}', '-Xsticky.partitioning.linger.ms=0',
            '-Xenable.idempotence=true', '-l', 'records')
        # The kernel must not write Kafka's files during the measurement.
        os.sync()
        assert self._end() == self._copied, 'the copy has begun too early'
        self._copied += self._offsets
        begin, cpu_s = time.monotonic(), self._cpu_s()
        self._gate.abort_transaction(commands.PATIENCE_S)
        self._await('the copy is complete', lambda: self._end() >= self._copied)
        seconds, cpu_s = time.monotonic() - begin, self._cpu_s() - cpu_s
        assert self._end() == self._copied, 'the copy has duplicates'
        return self._work.records / seconds, cpu_s * 1e6 / self._work.records


def report(what, pairs, unit, aim):
    ratios = [runner / maker for runner, maker in pairs]
    runner, maker = map(statistics.median, zip(*pairs, strict=True))
    print(f'  {what}: {statistics.median(ratios):.3f} ({min(ratios):.3f} to '
          f'{max(ratios):.3f}); aim {aim}; {runner:,.2f} / {maker:,.2f} {unit}',
          flush=True)


def measure(source, target, work, rounds):
    print(f'{work.records:,} records of {work.record_bytes} bytes, compression '
          f'{work.codec}; runner / MirrorMaker', flush=True)
    write_records(work)
    with (Copier(source, target, work, is_runner=True) as runner,
          Copier(source, target, work, is_runner=False) as maker):
        rates, times = [], []
        for i in range(1 + rounds):
            found = {copier: copier.copy() for copier in
                     ((runner, maker) if i % 2 else (maker, runner))}
            rate, cpu = zip(found[runner], found[maker], strict=True)
            rates.append(rate)
            times.append(cpu)
        report('rate', rates[1:], 'records/s', f'{work.rate_aim} or more')
        report('CPU time', times[1:], 'µs a record', '0.25 or less')
        report('memory', [(runner.peak_mib(), maker.peak_mib())], 'MiB',
               '0.25 or less')
    os.remove('records')


def main():
    parser = argparse.ArgumentParser(description=__doc__.split('\n')[0])
    parser.add_argument('programs', nargs=3, type=os.path.realpath)
    parser.add_argument('--rounds', type=int, default=3, help='default 3')
    parser.add_argument('--scale', type=float, default=1,
                        help='multiplies the numbers of records; default 1')
    chosen = parser.parse_args()
    if chosen.rounds < 1 or chosen.scale < 0.01:
        parser.error('--rounds must be at least 1, and --scale at least 0.01')
    software.fetch('connect', CACHE)
    os.chdir(commands.prepare(chosen.programs))
    # The default folder of `dev run` may be on another disk.
    os.environ['TMPDIR'] = os.getcwd()
    with sources.start('4.3') as source, dev_cluster.temporary() as target:
        for work in WORKS:
            measure(source, target['kafkaBootstrap'],
                    work._replace(records=int(work.records * chosen.scale)),
                    chosen.rounds)


if __name__ == '__main__':
    main()
