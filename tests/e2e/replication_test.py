"""Tests that a replicated topic loses nothing when its brokers fail.

    replication_test.py BARNABAS BROKER CONTROLLER

Records are produced at a constant rate while leaders are killed, paused and
stopped. Every acknowledged record must be read once, in order, and the logs of
all replicas must be equal at the end.
"""

import contextlib
import os
import re
import signal
import subprocess

from harness import dev_cluster, rotation
from harness.commands import ask, run, wait_for

TOPIC = 'orders'
RATE, RECORDS_MIN = (2000, 20000) if rotation.ALL_CASES else (500, 1000)
PARTITIONS = 3
LINE = re.compile(r'verified: (\d+) acknowledged, (\d+) read, (\d+) lost, '
                  r'(\d+) doubled, (\d+) out of order')


def partitions():
    described = ask('topic describe %s -p' % TOPIC)
    return [each.get('partition', each) for each in described['partitions']]


def leader():
    return partitions()[0].get('leader')


def all_in_sync():
    return all(len(each['isr']) == 3 for each in partitions())


def produce(acks, fail):
    """Produces while `fail` is called with the leader of partition 0."""
    before = sum(ends())
    with subprocess.Popen(
            ['barnabas', 'bench', 'produce', TOPIC, '--verify', '--acks', acks,
             '--rate', str(RATE), '--duration', '5m'],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            text=True) as load, contextlib.ExitStack() as cleanup:
        cleanup.callback(load.kill)
        wait_for('records', lambda: sum(ends()) > before + RATE)
        old = leader()
        fail(old)
        wait_for('another leader', lambda: leader() not in (None, -1, old))
        run('barnabas dev resume %d' % old)
        wait_for('all replicas in sync', all_in_sync)
        goal = max(before + RECORDS_MIN, sum(ends()) + RATE)
        wait_for('more records', lambda: sum(ends()) > goal)
        load.send_signal(signal.SIGINT)
        text = load.communicate(timeout=100)[0]
    found = LINE.search(text)
    assert load.returncode == 0 and found, text
    print(found.group(0))
    acknowledged, read, lost, doubled, reordered = map(int, found.groups())
    assert acknowledged > RECORDS_MIN and read >= acknowledged, text
    assert lost == doubled == reordered == 0, text


def ends():
    described = ask('topic describe %s -p' % TOPIC)
    return [int(each.get('highWatermark', 0))
            for each in described['partitions']]


def check_followers():
    """`topic describe -p` shows followers that have everything, or are down."""
    def first():
        return ask('topic describe %s -p' % TOPIC)['partitions'][0]

    def positions():
        return sorted((each['connected'], int(each.get('durableEnd', -1)))
                      for each in first().get('followers', []))

    end = ends()[0]
    wait_for('both followers', lambda: positions() == [(True, end)] * 2)
    gone = first()['followers'][0]['brokerId']
    run('barnabas dev kill %d' % gone)
    wait_for('one follower', lambda: positions() == [(False, end), (True, end)])
    shown = run('barnabas topic describe %s -p' % TOPIC).stdout
    assert '%d:%d(disconnected)' % (gone, end) in shown, shown
    run('barnabas dev resume %d' % gone)
    wait_for('all replicas in sync', all_in_sync)


def terminate(broker):
    """Stops a broker as Kubernetes does, and waits until it has ended."""
    pid = dev_cluster.pid_of(broker)
    os.kill(pid, signal.SIGTERM)
    wait_for('the end of the process',
             lambda: run('kill -0 %d' % pid, check=False).returncode != 0)


def logs_of(data, broker):
    """Returns the bytes of all partition logs of a broker by file name."""
    logs = {}
    root = os.path.join(data, 'broker-%d' % broker, 'data')
    for folder, _, files in os.walk(root):
        for name in files:
            if not name.endswith('.log'):
                continue
            path = os.path.join(folder, name)
            with open(path, 'rb') as file:
                logs[os.path.relpath(path, root)] = file.read()
    return logs


class ReplicationTest(dev_cluster.ClusterTest):

    flags = '--brokers 3 --metadata-level 3'

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        run('barnabas topic create %s -p %d -r 3' % (TOPIC, PARTITIONS))

    def test_1_a_leader_is_killed(self):
        produce('all', lambda old: run('barnabas dev kill %d' % old))

    def test_2_a_leader_is_paused(self):
        produce('all', lambda old: run('barnabas dev kill %d --pause' % old))

    def test_3_a_leader_is_stopped(self):
        produce('leader', terminate)

    def test_4_followers_are_shown(self):
        check_followers()

    def test_5_all_logs_are_equal(self):
        wait_for('all replicas in sync', all_in_sync)
        run('barnabas dev stop')
        expected = logs_of(self.data, 100)
        self.assertGreaterEqual(len(expected), PARTITIONS)
        for broker in (101, 102):
            logs = logs_of(self.data, broker)
            self.assertEqual(expected.keys(), logs.keys())
            self.assertEqual([], [name for name in logs
                                  if logs[name] != expected[name]])


if __name__ == '__main__':
    dev_cluster.main()
