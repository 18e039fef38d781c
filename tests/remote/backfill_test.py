"""Tests that records of the store come back to the disks of the brokers.

    backfill_test.py TRANSACTION_DRIVER BARNABAS BROKER CONTROLLER [TEST…]
"""

import os
import sys
import unittest

from harness import dev_cluster
from kafka import clients
from remote import stores
from remote.nodes import EVICTING, TIERED, Nodes

DRIVER = os.path.realpath(sys.argv.pop(1))
NUMBERS = [str(each) for each in range(1, 1001)]


class BackfillTest(unittest.TestCase):

    def setUp(self):
        self.store = self.enterContext(stores.chosen())
        self.nodes = self.enterContext(Nodes(self.store.section)).begin()

    def test_tiering_ends_without_a_loss(self):
        nodes = self.nodes
        nodes.cli(f'topic create t -p 1 {EVICTING} -c retention.ms=-1')
        driver = self.enterContext(clients.Process('driver', [
            DRIVER, nodes.bootstrap(), 'teller', '600000', 't']))
        driver.wait_for('its start', lambda: driver.events('done'))
        for count, end in enumerate(['abort', 'commit', 'abort'], start=1):
            driver.process.stdin.write(
                f'begin\nsend t 0 k {end}\nflush 1\n{end}\n'.encode())
            driver.wait_for(end, lambda count=count: len(
                driver.events('done')) >= 1 + 2 * count)
        nodes.run('seq 1000 | barnabas produce t')
        nodes.await_eviction('t')
        self.assertRegex(nodes.cli('topic list'), r'(?m)^t .* 0B .*KiB$')
        self.assertRegex(nodes.cli('topic delete t --dry-run 2>&1'),
                         '0B on the brokers, and .*KiB in the object store')
        # The restored replicas have never had the records or their aborts.
        nodes.await_point()
        nodes.destroy()
        nodes.start_all()
        nodes.restore()
        nodes.cli('config set cluster replica.catchup.max.bytes.per.second=1')
        nodes.run('seq 1001 2000 | barnabas produce t')
        nodes.await_eviction('t')
        nodes.cli('topic alter t -c local.retention.ms=-2')
        nodes.wait_for('the backfill', lambda: 'still copy about' in nodes.cli(
            'remote status 2>&1') or nodes.local_bytes(100, 't'))
        nodes.stop(102)
        nodes.cli('topic alter t -c remote.log.delete.on.disable=true '
                  '-c remote.storage.enable=false --yes')
        self.assertRegex(nodes.cli('remote status'), r'(?m)^t +no +no')
        nodes.start(102)
        nodes.cli('config set cluster replica.catchup.max.bytes.per.second=-1')
        nodes.wait_for('the end of tiering',
                       lambda: 'remoteEnd' not in nodes.partitions('t')[0])
        self.store.kill()
        for broker in nodes.brokers:
            nodes.stop(broker)
            nodes.start(broker)
            nodes.await_health()
            self.assertEqual(['commit', *map(str, range(1, 2001))],
                             nodes.run('kcat -C -e -t t').stdout.split())
        nodes.cli('partition verify --all')

    def test_a_new_leader_continues_with_the_restore_point(self):
        nodes = self.nodes
        topics = {'events': '', 'table': '-c cleanup.policy=compact'}
        for topic, flags in topics.items():
            nodes.cli(f'topic create {topic} -p 1 -r 2 {TIERED} {flags} '
                      '-c min.insync.replicas=1')
            nodes.cli(f'partition move {topic}:0 --replicas 101,102 --yes')
            nodes.wait_for('the move', lambda topic=topic: nodes.partitions(
                topic)[0]['partition']['replicas'] == [101, 102])
            nodes.run(f"seq -f '%g:v' 500 | barnabas produce {topic} -K :")
        # Broker 102 keeps a shorter log, which the point continues.
        nodes.stop(102)
        for topic in topics:
            nodes.run(f"seq -f '%g:v' 501 1000 | barnabas produce {topic} -K :")
        nodes.await_point()
        nodes.destroy(101)
        nodes.await_finding('PARTITION_UNAVAILABLE')
        # The backup must keep the records while no leader reports.
        nodes.start(102)
        nodes.cli('partition move table:0 --replicas 100 --yes')
        for topic in topics:
            nodes.wait_for('the election', lambda topic=topic: nodes.run(
                f'barnabas partition elect {topic}:0 --unclean --yes',
                check=False).returncode == 0)
            self.assertEqual(NUMBERS, nodes.lines(topic, "-f '%k '"))


if __name__ == '__main__':
    dev_cluster.main()
