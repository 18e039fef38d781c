"""Tests that committed offsets depend on the log of __consumer_offsets alone.

    offsets_topic_test.py BARNABAS BROKER CONTROLLER

The RocksDB folder of a stopped broker is deleted, replaced by an old copy, and
damaged. Each time the broker starts, the coordinator is killed, and this broker
must give the same answers. Before, the topic gives up a damaged commit, grows
from one replica to three, and refuses what would lose offsets.
"""

import glob
import os
import shutil
import signal

from harness import dev_cluster
from harness.commands import ask, run, wait_for

OFFSETS = '__consumer_offsets'
GROUP = 'billing'
GROUP_PARTITION = 9
BROKERS = (100, 101, 102)
COORDINATOR, SUCCESSOR = BROKERS[:2]


def partitions():
    return [each.get('partition', each)
            for each in ask('topic describe %s -p' % OFFSETS)['partitions']]


def leader():
    return partitions()[GROUP_PARTITION].get('leader')


def resume(*brokers):
    for broker in brokers:
        run('barnabas dev resume %d' % broker)
    wait_for('three replicas in sync',
             lambda: all(len(each['isr']) == 3 for each in partitions()))


def stop(broker):
    pid = dev_cluster.pid_of(broker)
    os.kill(pid, signal.SIGTERM)
    wait_for('the end of the process',
             lambda: run('kill -0 %d' % pid, check=False).returncode != 0)


def commit(partition, offset):
    run('barnabas group seek %s --topics orders:%d --to %d --yes' % (
        GROUP, partition, offset))


def committed():
    return run('barnabas group offsets export %s' % GROUP).stdout.split()


def give_up_last_commit():
    """The table has this commit, so later replicas must get it too."""
    name = '%s:%d' % (OFFSETS, GROUP_PARTITION)
    [path] = glob.glob('%s/broker-%d/data/*-%d/*.log' % (
        ask('dev status')['data'], COORDINATOR, GROUP_PARTITION))
    with open(path, 'r+b') as file:
        file.seek(file.read().rindex(GROUP.encode()))
        file.write(b'#')
    assert run('barnabas partition verify ' + name, check=False).returncode
    repair = 'barnabas partition elect %s --unclean' % name
    wait_for('the advice', lambda: repair in run(
        'barnabas cluster health', check=False).stdout)
    assert 'gives up its damaged' in run(repair + ' --yes').stdout


def create_on_one_broker():
    for broker in BROKERS[1:]:
        run('barnabas broker drain %d' % broker)
    run('barnabas topic create orders -p 2')
    for partition in (0, 1):
        run('seq 10 | barnabas produce orders -p %d' % partition)
        commit(partition, 3)
    assert all(len(each['replicas']) == 1 for each in partitions())
    give_up_last_commit()
    for broker in BROKERS[1:]:
        run('barnabas broker undrain %d' % broker)
    resume()
    # Brokers are elected in this order.
    run('barnabas partition move %s:%d --replicas %d,%d,%d' % (
        OFFSETS, GROUP_PARTITION, *BROKERS))


def check_protection():
    for command, reason in (
            ('echo k | barnabas produce %s', 'belongs to the system'),
            ('barnabas topic delete %s --yes', 'belongs to the system'),
            ('barnabas topic trim %s --to end --yes', 'cannot be trimmed')):
        done = run(command % OFFSETS, check=False)
        assert done.returncode != 0 and reason in done.stdout + done.stderr, (
            done)
    keys = run("barnabas consume %s -p %d -o start -n 2 -f '%%k'" % (
        OFFSETS, GROUP_PARTITION)).stdout
    assert GROUP in keys, keys


def take_over(home, change_folder, logged, expected):
    stop(SUCCESSOR)
    wait_for('the first coordinator', lambda: leader() == COORDINATOR)
    assert committed() == expected, committed()
    change_folder()
    with open(os.path.join(home, 'log.txt'), errors='replace') as log:
        log.read()
        resume(SUCCESSOR)
        run('barnabas dev kill %d' % COORDINATOR)
        wait_for('the next coordinator', lambda: leader() == SUCCESSOR)
        assert committed() == expected, committed()
        lines = [line for line in log if logged in line]
    assert lines, 'the broker did not log "%s"' % logged
    print('%sbroker %d answers %s' % (lines[0], SUCCESSOR, expected))
    resume(COORDINATOR)


def check_folders(home, old):
    folder = os.path.join(home, 'data', 'offsets')

    def restore():
        shutil.rmtree(folder)
        shutil.copytree(old, folder)

    def damage():
        for path in glob.glob(os.path.join(folder, '*.sst')):
            with open(path, 'r+b') as file:
                file.write(b'damaged bytes')

    take_over(home, lambda: shutil.move(folder, old), 'has no table',
              ['orders,0,3', 'orders,1,3'])
    # The copy becomes so old that the log has forgotten a deletion.
    run('barnabas topic alter %s -c delete.retention.ms=1' % OFFSETS)
    run('barnabas group offsets delete %s orders:1 --yes' % GROUP)
    for offset in (5, 7):
        commit(0, offset)
        run('barnabas topic compact %s -p %d --wait' % (
            OFFSETS, GROUP_PARTITION))
    take_over(home, restore, 'has removed tombstones', ['orders,0,7'])
    take_over(home, damage, 'is discarded', ['orders,0,7'])


class OffsetsTopicTest(dev_cluster.ClusterTest):

    flags = '--brokers 3'

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.home = os.path.join(cls.data, 'broker-%d' % SUCCESSOR)
        run('barnabas config set cluster auto.leader.rebalance.enable=false')

    def test_1_the_topic_grows_to_three_replicas(self):
        create_on_one_broker()

    def test_2_changes_that_lose_offsets_are_refused(self):
        check_protection()

    def test_3_the_table_changes_no_answer(self):
        check_folders(self.home, os.path.expanduser('~/old'))

    def test_4_the_directory_is_intact_and_can_be_purged(self):
        run('barnabas dev stop')
        run('barnabas storage verify %s/data' % self.home)
        run('barnabas dev purge --yes')
        self.assertFalse(os.path.exists(self.home))


if __name__ == '__main__':
    dev_cluster.main()
