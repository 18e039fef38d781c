"""Tests tiered topics under faults of the nodes and of the store.

    tiered_chaos_test.py BARNABAS BROKER CONTROLLER DRIVER \\
        [--seed N] [--all | --only FAULT/ROLE...]

Transactions write the same records to twin topics, of which one is tiered. The
store is killed before or after a fault of replicated_faults.py. In the end,
both protocols must read all committed records from both twins. With
small_disks/all, a topic grows to ten times the size of all disks instead.
"""

import concurrent.futures
import contextlib
import random
import shutil
import threading

import combinations
from harness.commands import wait_for
from harness.machines import BROKERS
from harness.namespaces import run
from kafka import clients
from remote import stores
from replicated_chaos_test import ACKNOWLEDGED_MIN, Load, await_health
from replicated_cluster import TOPIC, running_cluster
from replicated_faults import COMBINATIONS, Faults, nodes_of
from transaction_workload import DriverEndedError, ask

SMALL_DISKS = [('small_disks', each) for each in (
    'follower', 'one', 'no_byte', 'two', 'transaction', 'all')]
SMALL_DISK_BYTES = 64 << 20
RECORD_BYTES = 10_000
TWINS = ('plain', 'tiered')
EVICTING = {'remote_storage_enable': 'true', 'local_retention_ms': 500}
PATIENCE_S = 300
TRANSACTIONS_MAX = 5000


def call(cluster, *words):
    bootstrap = ','.join(map(cluster.client, BROKERS))
    if words[0] == 'kcat':
        words = (*words, '-b', bootstrap.replace(':9292', ':9092'))
    else:
        words = (cluster.barnabas, '-b', bootstrap, *words)
    return run(*cluster.network.inside('callers', *words),
               seconds=2 * PATIENCE_S).stdout.split()


def fill_small_disks(cluster):
    count = 10 * len(BROKERS) * SMALL_DISK_BYTES // RECORD_BYTES
    # Only the lack of space makes the brokers evict.
    cluster.create_topic(1, flush='os', remote_storage_enable='true',
                         local_retention_ms='1d', segment_bytes=4 << 20)
    call(cluster, 'bench', 'produce', TOPIC, f'--records={count}',
         f'--size={RECORD_BYTES}')
    assert call(cluster, 'kcat', '-Ce', '-t', TOPIC, '-X', 'check.crcs=true',
                '-f', '%o:%S ') == [f'{i}:{RECORD_BYTES}' for i in range(count)]
    sums = call(cluster, 'sql', '-o', 'csv',
                f'SELECT count(*), sum(length(_value)) FROM {TOPIC}')
    assert sums[-1] == f'{count},{count * RECORD_BYTES}', sums
    return f'{count * RECORD_BYTES >> 20} MiB written and read'


def fill_followers(cluster):
    """No follower is in sync, and only an eviction can give one space."""
    cluster.create_topic(1, segment_bytes=1 << 20, min_insync_replicas=1)
    write = ('bench', 'produce', TOPIC, '--size=10000', '--records=1000')
    call(cluster, *write)
    for broker in set(BROKERS) - set(cluster.leaders()):
        cluster.disks[broker].fill(left_bytes=2 << 20)
    call(cluster, *write)
    wait_for('one replica in sync', lambda: [1] == [
        len(each['isr']) for each in cluster.partitions()])
    call(cluster, 'topic', 'alter', TOPIC, '-c', 'remote.storage.enable=true',
         '-c', 'local.retention.ms=1d')
    wait_for('all replicas in sync', cluster.in_sync, PATIENCE_S)
    assert call(cluster, 'kcat', '-Ce', '-t', TOPIC, '-f', '%o ') == list(
        map(str, range(2000)))
    return 'the followers have evicted and caught up'


def fill_disks(cluster, count, left_bytes):
    """The topic is smaller than a chunk, and only its eviction gives space."""
    cluster.create_topic(1, flush='os', remote_storage_enable='true',
                         local_retention_ms='1d')
    write = ('bench', 'produce', TOPIC, '--size=10000')
    call(cluster, *write, '--records=2000')
    for broker in sorted(BROKERS, key=cluster.leaders().count)[:count]:
        cluster.disks[broker].fill(left_bytes)
    call(cluster, *write, '--records=2000')
    wait_for('all replicas in sync', cluster.in_sync, PATIENCE_S)
    assert call(cluster, 'kcat', '-Ce', '-t', TOPIC, '-f', '%o ') == list(
        map(str, range(4000)))
    return 'the full brokers have evicted and caught up'


def start_driver(cluster, program, timeout_ms):
    return clients.Process('twins', cluster.network.inside(
        'callers', program, ','.join(map(cluster.client, BROKERS)), 'twins',
        str(timeout_ms), TOPIC))


def fill_in_transaction(cluster, program):
    def is_reported():
        # A full broker frees some MiB even without an eviction.
        for broker in BROKERS:
            if shutil.disk_usage(cluster.disks[broker].place).free > 3 << 20:
                cluster.disks[broker].fill(left_bytes=2 << 20)
        return 'an open transaction holds' in str(cluster.health())

    cluster.create_topic(1, remote_storage_enable='true',
                         local_retention_ms='1d')
    with start_driver(cluster, program, 600_000) as driver:
        ask(driver, [], answered=0)
        assert ask(driver, ['begin', f'send {TOPIC} 0 k open', 'flush 1'])
        call(cluster, 'bench', 'produce', TOPIC, '--size=10000',
             '--records=2000')
        wait_for('the finding', is_reported, PATIENCE_S)
        call(cluster, 'txn', 'abort', 'twins', '--yes')
    await_health(cluster)
    return 'the brokers have evicted after the abort'


def write_twins(cluster, program, stopping):
    """Returns the known outcomes of the transactions, by their value."""
    outcomes, values = {}, iter(range(TRANSACTIONS_MAX))
    for _ in values:
        with contextlib.suppress(DriverEndedError), start_driver(
                cluster, program, 10_000) as driver:
            ask(driver, [], answered=0)
            for value in values:
                if stopping.wait(0.1):
                    return outcomes
                flushed = ask(driver, ['begin', *(
                    f'send {each} 0 k {value}' for each in TWINS), 'flush 1'])
                outcomes[str(value)] = ask(
                    driver, ['commit' if flushed and value % 3 else 'abort'])
    raise AssertionError('the transactions have ended before the fault')


def positions(cluster, topic):
    """Returns the local start and the end of the first partition."""
    first = (cluster.ask('topic', 'describe', topic, '-p') or
             {'partitions': [{}]})['partitions'][0]
    return int(first.get('localStart', 0)), int(first.get('logEnd', -1))


def compare_twins(cluster, outcomes):
    wait_for('the last eviction', lambda: len(
        set(positions(cluster, 'tiered'))) == 1, PATIENCE_S)
    first, *others = (call(cluster, *words, topic) for topic in TWINS
                      for words in (['kcat', '-Ce', '-t'],
                                    ['consume', '-e', '--from-beginning']))
    assert others == [first] * 3, (first, others)
    assert [each for each in first if each in outcomes] == [
        each for each, committed in outcomes.items() if committed]
    return len(first)


def run_twins(cluster, store, fault, role, choice, driver):
    cluster.create_topic(2, **EVICTING)
    cluster.create_topic_beside('plain')
    cluster.create_topic_beside('tiered', **EVICTING)
    stopping = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool, Load(
            cluster, 2 * PATIENCE_S) as load:
        outcomes = pool.submit(write_twins, cluster, driver, stopping)
        try:
            wait_for('evictions', lambda: positions(cluster, 'tiered')[0] and
                     positions(cluster, TOPIC)[0], PATIENCE_S)
            faults = Faults(cluster, role, nodes_of(cluster, role), choice)
            for step in choice.sample([store.kill, getattr(faults, fault)], 2):
                step()
            wait_for('all replicas in sync', cluster.in_sync, PATIENCE_S)
            store.restart()
            wait_for('enough records',
                     lambda: cluster.committed() > ACKNOWLEDGED_MIN, PATIENCE_S)
        finally:
            stopping.set()
        load.stop_sending()
        acknowledged = load.finish()
    count = compare_twins(cluster, outcomes.result())
    await_health(cluster)
    call(cluster, 'remote', 'verify')
    return f'{acknowledged} acknowledged, {count} transactions in both twins'


def run_combination(fault, role, seed, folder, programs):
    with running_cluster(folder, programs[:3]) as cluster, stores.chosen(
            cluster.network.add('store'),
            cluster.network.inside('store')) as store:
        cluster.data_loops = 8
        cluster.remote = store.section
        cluster.broker_ports['kafka'] = 9092
        if (fault, role) in SMALL_DISKS:
            cluster.disk_bytes = SMALL_DISK_BYTES
            cluster.set_up()
            fill, *arguments = {
                'follower': [fill_followers],
                'one': [fill_disks, 1, 8 << 20],
                'two': [fill_disks, 2, 8 << 20],
                'no_byte': [fill_disks, 3, 0],
                'transaction': [fill_in_transaction, programs[3]],
                'all': [fill_small_disks]}[role]
            return fill(cluster, *arguments)
        cluster.set_up()
        call(cluster, 'config', 'set', 'cluster', 'balance.mode=off',
             'remote.point.interval.ms=2s', 'remote.restore.window.ms=4s')
        return run_twins(cluster, store, fault, role,
                         random.Random(f'{fault} {role} {seed}'), programs[3])


if __name__ == '__main__':
    combinations.main(__doc__, [*COMBINATIONS, *SMALL_DISKS],
                      lambda _: [('wiped_disk', 'leader'), *SMALL_DISKS[:3]],
                      run_combination)
