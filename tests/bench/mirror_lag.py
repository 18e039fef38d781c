"""Measures the lag of a mirror beside that of MirrorMaker 2.

    TEST_TMPDIR=$(mktemp -d) tests/harness/run_python.sh \\
        tests/bench/mirror_lag.py BARNABAS BROKER CONTROLLER

Each copier runs beside one broker, and has a round trip of 60 ms to one Kafka
4.3. The lag of a record runs from its production until a consumer has read its
copy. The copiers take turns, and a first round is not counted. The run needs
the same software as mirror_speed.py.
"""

import argparse
import contextlib
import os
import pathlib
import statistics
import subprocess
import sys
import time

from harness import commands, dev_cluster
from harness.machines import end_with_parent
from kafka.systems import software
from mirror import sources

# isort: split
import confluent_kafka
import mirror_speed
from confluent_kafka import admin

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE / 'comparison'))
from conditions import Conditions

ROUND_TRIP_MS = 60
RECORDS_PER_S = 1000
RECORD_BYTES = 1024
RECORDS = 15 * RECORDS_PER_S
ROUNDS = 3


def build_relay():
    os.environ['PEERS_DIR'] = os.getcwd()
    os.mkdir('kafka')
    for name, flags in (('conditions.so', ['-shared', '-fPIC']),
                        ('delay_relay', [])):
        commands.run(['cc', '-O2', '-pthread', *flags, '-o', f'kafka/{name}',
                      (HERE / 'peers' / name).with_suffix('.c')])


def percentiles_ms(producer, consumer, topic):
    """Runs one round, and returns the percentiles 1 to 99 of the lag."""
    begin, sent, lags = time.monotonic(), 0, []
    while len(lags) < RECORDS:
        seconds = time.monotonic() - begin
        assert seconds < mirror_speed.ROUND_S_MAX, f'{topic} is not copied'
        while sent < min(RECORDS, seconds * RECORDS_PER_S):
            producer.produce(topic, str(time.monotonic()).ljust(RECORD_BYTES),
                             partition=sent % mirror_speed.PARTITIONS)
            sent += 1
        producer.poll(0)
        if (record := consumer.poll(0.001)) is not None:
            assert not record.error(), record.error()
            lags.append((time.monotonic() - float(record.value())) * 1000)
    assert min(lags) >= ROUND_TRIP_MS / 2, 'the copier has not used the relay'
    return statistics.quantiles(lags, n=100)


def measure(source, target, cleanup):
    conditions = Conditions('conditions')
    cleanup.enter_context(conditions.delayed(
        [int(source.address.split(':')[1])], ROUND_TRIP_MS))
    copiers = {'runner': mirror_speed.runner_command(source, 'runner'),
               'maker': mirror_speed.mirror_maker_command(
                   source, target, 'maker', 'none', linger_ms=0)}
    client = source.admin()
    for topic, command in copiers.items():
        client.create_topics([admin.NewTopic(topic, mirror_speed.PARTITIONS)])[
            topic].result(commands.PATIENCE_S)
        with open(f'{topic}.log', 'w') as log:
            cleanup.callback(cleanup.enter_context(subprocess.Popen(
                command, env=os.environ | conditions.environment, stdout=log,
                stderr=log, preexec_fn=end_with_parent)).kill)
    producer = confluent_kafka.Producer(source.settings())
    consumer = confluent_kafka.Consumer(
        {'bootstrap.servers': target, 'group.id': 'lag',
         'enable.auto.commit': False})
    cleanup.callback(consumer.close)
    commands.wait_for('both copies', lambda: copiers.keys() <= set(
        consumer.list_topics(timeout=commands.PATIENCE_S).topics),
        mirror_speed.ROUND_S_MAX)
    consumer.assign([confluent_kafka.TopicPartition(topic, partition, 0)
                     for topic in copiers
                     for partition in range(mirror_speed.PARTITIONS)])
    rounds = [[percentiles_ms(producer, consumer, topic) for topic in copiers]
              for _ in range(1 + ROUNDS)][1:]
    print(f'{RECORDS_PER_S:,} records/s; runner / MirrorMaker')
    for percent, aim in ((50, 'none'), (99, '1 or less')):
        mirror_speed.report(
            f'percentile {percent}', [(runner[percent - 1], maker[percent - 1])
                                      for runner, maker in rounds], 'ms', aim)


def main():
    parser = argparse.ArgumentParser(description=__doc__.split('\n')[0])
    parser.add_argument('programs', nargs=3, type=os.path.realpath)
    programs = parser.parse_args().programs
    software.fetch('connect', mirror_speed.CACHE)
    os.chdir(commands.prepare(programs))
    os.environ['TMPDIR'] = os.getcwd()
    build_relay()
    with (sources.start('4.3') as source, dev_cluster.temporary() as target,
          contextlib.ExitStack() as cleanup):
        measure(source, target['kafkaBootstrap'], cleanup)


if __name__ == '__main__':
    main()
