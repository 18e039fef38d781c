"""Downloads the systems, and provides the commands that the manual names."""

import pathlib
import shlex
import shutil
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
# The Kafka of the benchmarks. It keeps its jars and data in $PEERS_DIR/kafka.
KAFKA = ROOT / 'tests/bench/peers/kafka'

_LOGGER = 'org.slf4j:slf4j-simple:1.7.36'
_FLINK = ('clients', 'connector-base', 'json', 'table-api-java-bridge',
          'table-planner-loader', 'table-runtime')
# The artifacts of each folder of jars.
_JARS = {
    'streams': ['org.apache.kafka:kafka-streams:4.3.1', _LOGGER],
    'connect': ['org.apache.kafka:connect-runtime:4.3.1',
                'org.apache.kafka:connect-mirror:4.3.1', _LOGGER],
    'file-connector': ['org.apache.kafka:connect-file:4.3.1'],
    'debezium': ['io.debezium:debezium-connector-postgres:3.7.1.Final'],
    'flink': [*(f'org.apache.flink:flink-{part}:2.2.1' for part in _FLINK),
              'org.apache.flink:flink-connector-kafka:5.0.0-2.2', _LOGGER],
    'flink-1': ['org.apache.flink:flink-clients:1.20.5',
                'org.apache.flink:flink-connector-base:1.20.5',
                'org.apache.flink:flink-connector-kafka:3.4.0-1.20', _LOGGER],
    'spark': ['org.apache.spark:spark-sql_2.13:4.3.0',
              'org.apache.spark:spark-sql-kafka-0-10_2.13:4.3.0'],
    'iceberg': [*(f'org.apache.iceberg:iceberg-{part}:1.12.0'
                  for part in ('kafka-connect', 'parquet', 'orc')),
                'org.apache.hadoop:hadoop-client-runtime:3.4.2'],
}
# The requirements of each folder of Python packages.
_WHEELS = {
    'celery': ['celery==5.7.0', 'kombu[confluentkafka]==5.7.0'],
    'pyiceberg': ['pyiceberg==0.12.0', 'pyarrow==27.0.0'],
}
# Maven has the jars of Kafka and Flink, but not their scripts. This table has
# the folder of jars and the arguments of `java` for each script.
_SCRIPTS = {
    'connect-distributed.sh': (
        'connect', 'org.apache.kafka.connect.cli.ConnectDistributed'),
    'connect-mirror-maker.sh': (
        'connect', 'org.apache.kafka.connect.mirror.MirrorMaker'),
    'kafka-consumer-groups.sh': (
        'kafka/libs',
        'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand'),
    'kafka-delete-records.sh': (
        'kafka/libs', 'org.apache.kafka.tools.DeleteRecordsCommand'),
    'kafka-topics.sh': ('kafka/libs', 'org.apache.kafka.tools.TopicCommand'),
    'sql-client.sh': (
        'flink', '--add-opens=java.base/java.lang=ALL-UNNAMED',
        '--add-opens=java.base/java.util=ALL-UNNAMED',
        str(HERE / 'RunSql.java')),
}


def _fetch_wheels(folder, requirements):
    stamp, wanted = folder / 'requirements', '\n'.join(requirements)
    if stamp.exists() and stamp.read_text() == wanted:
        return
    shutil.rmtree(folder, ignore_errors=True)
    subprocess.run([sys.executable, '-m', 'pip', 'install', '--quiet',
                    '--no-input', '--disable-pip-version-check',
                    '--root-user-action', 'ignore', '--only-binary', ':all:',
                    '--target', folder, *requirements], check=True)
    stamp.write_text(wanted)


def fetch(name, cache):
    """Fills the folder `name` of the cache, unless it is up to date."""
    if name in _WHEELS:
        _fetch_wheels(cache / name, _WHEELS[name])
        return
    subprocess.run([KAFKA, 'setup'] if name == 'kafka' else
                   [ROOT / 'tools/lib/fetch_jars', cache / name, *_JARS[name]],
                   check=True)


def write_scripts(folder, cache):
    for name, (jars, *arguments) in _SCRIPTS.items():
        command = shlex.join(['java', '-Xmx1g', '-XX:+UseSerialGC', '-cp',
                              f'{cache / jars}/*', *arguments])
        (folder / name).write_text(f'#!/bin/sh\nexec {command} "$@"\n')
        (folder / name).chmod(0o755)


def postgres_programs():
    """Returns the folder of Debian's newest PostgreSQL, or None."""
    servers = pathlib.Path('/usr/lib/postgresql').glob('*/bin/postgres')
    return max((server.parent for server in servers), default=None,
               key=lambda folder: float(folder.parent.name))
