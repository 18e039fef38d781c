"""Tests that a cluster under verified load balances and repairs itself.

    balance_chaos_test.py BARNABAS BROKER CONTROLLER

The steps follow each other on one cluster, whose brokers have their own disks.
Only the last step has a command that moves replicas.
"""

import collections
import os
import shutil
import sys

import replicated_cluster
from harness.commands import wait_for
from harness.machines import BROKERS, say
from harness.rotation import ALL_CASES
from replicated_chaos_test import ACKNOWLEDGED_MIN, Load, await_health
from replicated_cluster import TOPIC, ReplicatedCluster, running_cluster

PATIENCE_S = 120
LOAD_S_MAX = 600
# Fewer, larger batches need less processor time.
LOAD_FLAGS = () if ALL_CASES else ('--linger', '200ms')
# The idle topic has the bytes, so that a throttled move lasts.
IDLE, IDLE_RECORDS = 'idle', 20000
TOPICS = (TOPIC, IDLE, '__consumer_offsets')
THROTTLE = 'replica.catchup.max.bytes.per.second'


class GrowingCluster(ReplicatedCluster):

    def admin(self, *words):
        return self.call(BROKERS[0], *words).stdout

    def add_broker(self, broker):
        self.brokers += (broker,)
        self.network.add(self.name(broker))
        os.makedirs(self.place(broker))
        self.prepare(broker)
        self.format(broker)
        self.start(broker)

    def destroy(self, broker):
        self.away = self.away | {broker}
        self.kill(broker)
        shutil.rmtree(self.data(broker))

    def balance(self):
        return self.ask('cluster', 'balance') or collections.defaultdict(list)

    def counts(self, topic):
        """Returns nothing unless each partition has three in-sync replicas."""
        partitions = self.partitions(topic)
        if any(not len(each['replicas']) == len(each['isr']) == 3
               for each in partitions):
            return {}
        return collections.Counter(
            broker for each in partitions for broker in each['isr'])

    def await_even(self, *brokers):
        def is_even(topic):
            counts = self.counts(topic)
            return (set(counts) == set(brokers) and
                    max(counts.values()) - min(counts.values()) <= 1)
        wait_for(f'equal shares on {brokers}',
                 lambda: all(map(is_even, TOPICS)), PATIENCE_S)


def grow_while_the_controller_fails(cluster):
    cluster.admin('config', 'set', 'cluster', THROTTLE + '=256KiB',
                  'balance.mode=off')
    cluster.add_broker(103)
    cluster.add_broker(104)
    cluster.await_brokers()
    wait_for('planned moves', lambda: cluster.balance()['moves'], PATIENCE_S)
    assert not any(each['running'] for each in cluster.balance()['moves'])
    cluster.admin('config', 'unset', 'cluster', 'balance.mode')
    wait_for('a half-done move', lambda: any(
        0 < int(each['copiedBytes']) < int(each['bytes'])
        for each in cluster.balance()['moves']), PATIENCE_S)
    print(cluster.admin('cluster', 'balance'))
    active = wait_for('a controller', cluster.active_controller, PATIENCE_S)
    cluster.kill(active)
    wait_for('another controller', lambda: cluster.active_controller() not in
             (None, active), PATIENCE_S)
    cluster.start(active)
    cluster.admin('config', 'unset', 'cluster', THROTTLE)
    cluster.await_even(100, 101, 102, 103, 104)


def fill_a_disk(cluster):
    disk = cluster.disks[102]
    disk.fill()
    wait_for('moves off the full disk', lambda: all(
        (counts := cluster.counts(topic)) and 102 not in counts
        for topic in (TOPIC, IDLE)), PATIENCE_S)
    disk.free()
    cluster.await_even(100, 101, 102, 103, 104)


def destroy_one_of_five(cluster):
    cluster.destroy(101)
    cluster.await_even(100, 102, 103, 104)


def destroy_one_of_four(cluster):
    cluster.destroy(102)
    cluster.await_even(100, 103, 104)


def replace_a_broker(cluster):
    cluster.admin('broker', 'decommission', '101', '102', '--yes')
    command = ('broker', 'decommission', '104', '--move', '--yes')
    refused = cluster.call(BROKERS[0], *command, check=False)
    assert 'needs 3 brokers' in refused.stdout + refused.stderr, refused
    cluster.add_broker(105)
    wait_for('the new broker', lambda: '105' in cluster.admin(
        'broker', 'list', '-o', 'name'), PATIENCE_S)
    cluster.admin(*command)
    assert not cluster.admin('partition', 'list', '--replicas-on', '104', '-o',
                             'name')
    cluster.destroy(104)
    wait_for('its removal', lambda: '104' not in cluster.admin(
        'broker', 'list', '-o', 'name'), PATIENCE_S)
    cluster.await_even(100, 103, 105)


def run_steps(cluster):
    cluster.disk_bytes = 1 << 30
    cluster.set_up()
    cluster.create_topic(10)
    cluster.admin('config', 'set', 'cluster', 'balance.stable.ms=1s',
                  'balance.gone.ms=5s', 'broker.session.timeout.ms=10s')
    cluster.admin('bench', 'produce', IDLE, '--create', '--partitions', '5',
                  '--size', '1000', '--records', str(IDLE_RECORDS))
    read = ('consume', IDLE, '-g', 'readers', '--from-beginning', '-f',
            r'%p:%o\n')
    records = cluster.admin(*read, '-n', '5000').split()
    with Load(cluster, LOAD_S_MAX, *LOAD_FLAGS) as load:
        for step in (grow_while_the_controller_fails, fill_a_disk,
                     destroy_one_of_five, destroy_one_of_four,
                     replace_a_broker):
            say(step.__name__)
            step(cluster)
            load.check_running()
        wait_for('enough records',
                 lambda: cluster.committed() > ACKNOWLEDGED_MIN, PATIENCE_S)
        load.stop_sending()
        load.finish()
    assert not load.errors, f'{load.errors} records failed'
    say(f'longest pause {load.pause_s} s')
    records += cluster.admin(*read, '-e').split()
    assert len(records) == len(set(records)) == IDLE_RECORDS, len(records)
    cluster.admin('partition', 'verify', '--all')
    await_health(cluster)


def main():
    folder = replicated_cluster.prepare()
    if folder is None:
        return
    programs = [os.path.realpath(path) for path in sys.argv[1:4]]
    with running_cluster(os.path.join(folder, 'balance'), programs,
                         GrowingCluster) as cluster:
        try:
            run_steps(cluster)
        finally:
            print(cluster.call(BROKERS[0], 'cluster', 'balance',
                               check=False).stdout)


if __name__ == '__main__':
    main()
