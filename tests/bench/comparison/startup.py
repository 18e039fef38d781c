"""Measures the start of a cluster for a test, and the start of a command."""

import os
import statistics
import time
from pathlib import Path

import barnabas
import kafka
import machine
from rounds import Bench

Figures = dict[str, float]
Samples = dict[str, list[float]]

_COMMAND_RUNS = 50
_START_SECONDS = 120


def _read_first_record(bootstrap: str, begin: float) -> Figures:
    """Creates a topic, writes a record, and reads it in a new group.

    Returns the seconds from `begin` to this call, the write and the read.
    """
    ready = time.monotonic() - begin
    clients = kafka.Cluster(os.environ['PEERS_DIR'])
    clients.call('client', 'create', bootstrap, 'first', 1, 1)
    clients.client('produce', bootstrap, 'first', 1, 100, 'all')
    written = time.monotonic() - begin
    # The consumer's own figure leaves out the time that it needs to close.
    read = clients.client('consume', bootstrap, 'first', 1)['first s']
    return {'ready': ready, 'written': written, 'first': written + read}


def _memory(pids: set[int]) -> Figures:
    """All resident MiB, and the part that a second cluster could not share."""
    anonymous_kib = sum(
        int(line.split()[1]) for pid in pids
        for line in Path(f'/proc/{pid}/status').read_text().splitlines()
        if line.startswith('RssAnon:'))
    return {'memory': machine.resident_together_mib(pids),
            'anonymous': anonymous_kib / 1024}


def _dev_run(bench: Bench) -> Figures:
    cluster = barnabas.Barnabas(bench.programs, Path(bench.folder, 'dev-run'))
    os.makedirs(cluster.folder)
    begin = time.monotonic()
    run = machine.Dialogue(
        [cluster.client, 'dev', 'run', '--until-stdin-closes'],
        Path(cluster.folder, 'log'),
        dict(cluster.environment, TMPDIR=cluster.folder,
             TEST_TMPDIR=cluster.folder))
    try:
        ready = run.read(_START_SECONDS)
        figures = _read_first_record(ready['kafkaBootstrap'], begin)
        cluster.environment.update(ready['environment'])
        children = machine.run(['pgrep', '-P', str(run.process.pid)]).split()
        return figures | _memory({run.process.pid, *map(int, children),
                                  *cluster.processes().values()})
    finally:
        run.end()
        cluster.remove()


def _kafka_run(peer: kafka.Kafka) -> Figures:
    peer.stop()
    peer.choose_ports()
    log = Path(peer.nodes_folder, 'run.log')
    log.parent.mkdir(exist_ok=True)
    begin = time.monotonic()
    node = machine.start(peer.words('run'), log, peer.environment)
    try:
        machine.wait_until(
            lambda: node.poll() is not None or machine.answers(peer.base),
            _START_SECONDS, 'the start of Kafka')
        if node.poll() is not None:
            raise machine.Trouble('Kafka ended: ' + log.read_text()[-1000:])
        figures = _read_first_record(f'127.0.0.1:{peer.base}', begin)
        figures |= _memory({node.pid})
        return {'kafka ' + name: value for name, value in figures.items()}
    finally:
        machine.end(node, _START_SECONDS)


def new_cluster(bench: Bench) -> Samples:
    """Time and memory until a group has read a record from a new cluster."""
    kafka.Cluster(os.environ['PEERS_DIR']).call('setup-c')
    contestants = [('barnabas', lambda: _dev_run(bench))]
    if bench.kafka:
        contestants.append(('kafka', lambda: _kafka_run(bench.kafka)))
    # This turn fills the page cache, and Kafka writes its class archives.
    for _, measure in contestants:
        measure()
    if bench.kafka and not Path(bench.kafka.nodes_folder, 'node.jsa').exists():
        raise machine.Trouble('the JVM wrote no class archive; use a JDK with '
                              'class data sharing')
    return bench.take_turns(contestants)


def command(bench: Bench) -> Samples:
    """Median milliseconds of a local command, and of one with calls."""
    cluster = bench.cluster('command')

    def milliseconds(line: str) -> float:
        begin = time.monotonic()
        cluster.cli(*line.split())
        return (time.monotonic() - begin) * 1000

    samples = bench.take_turns([('barnabas', lambda: {
        line: statistics.median(
            milliseconds(line) for _ in range(_COMMAND_RUNS))
        for line in ('--version', 'topic list')})])
    bench.drop('command')
    return samples
