"""Tests which alerts page in a rolling restart and in faults of real nodes.

    faults_test.py BARNABAS BROKER CONTROLLER [TEST...]

The rules are the shipped ones, and every value comes from /metrics. Only time
is compressed: each scrape counts as 30 s.
"""

import os
import shutil
import signal
import sys
import time
import unittest

from harness import rotation
from harness.commands import wait_for
from monitored_cluster import PATIENCE_S, MonitoredCluster, barnabas, producing

INTERVAL_S = 30
# Enough for every paging alert, as the faults show.
SCRAPES = 7
CONTROLLERS = (1, 2, 3)
BROKERS = (100, 101, 102)


def wait_until_healthy():
    barnabas('cluster health --exit-when-healthy --timeout 100s')


@rotation.one_of('test_a_replica_that_producers_need_is_killed',
                 'test_two_of_three_brokers_are_killed',
                 'test_two_of_three_controllers_are_killed')
@rotation.one_of('test_a_disk_has_less_space_than_its_reserve',
                 'test_the_only_copy_of_a_log_is_damaged',
                 'test_a_lost_log_with_other_copies_is_only_a_ticket',
                 'test_a_certificate_expires_tomorrow')
class FaultsTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.addClassCleanup(barnabas, 'dev stop')
        cls.cluster = MonitoredCluster(PROGRAMS, size=3)
        barnabas('topic create orders -p 3')
        # It also applies to the topics with one replica.
        barnabas('config set cluster min.insync.replicas=2')
        # The faults are aimed at the brokers that create_topic names.
        barnabas('config set cluster balance.mode=off')

    def setUp(self):
        wait_until_healthy()
        self.recording = self.cluster.recording(INTERVAL_S)
        self.recording.scrape()

    def total(self, metric, nodes):
        return sum(value for node in nodes
                   for (name, _), value in self.recording.read(node).items()
                   if name == metric)

    def wait_for_growth(self, metric, nodes):
        before = self.total(metric, nodes)
        wait_for(f'{metric} grows', lambda: self.total(metric, nodes) > before,
                 PATIENCE_S)

    def hold(self, between=lambda: None):
        """Records the present state for three and a half minutes."""
        for _ in range(SCRAPES):
            between()
            self.recording.scrape()

    def assert_pages(self, *expected, between=lambda: None):
        """Records until these alerts have paged. No other one may page."""
        deadline = time.monotonic() + PATIENCE_S
        while True:
            self.hold(between)
            pages = set(self.recording.alerts('page'))
            if not pages < set(expected) or time.monotonic() > deadline:
                break
        self.assertEqual(pages, set(expected))

    def create_topic(self, name, replicas):
        barnabas(f'topic create {name} '
                 f'--replica-assignment <(echo "[{replicas}]")')
        self.addCleanup(barnabas, f'topic delete {name} --yes --if-exists')
        barnabas(f'produce {name} -z none <<< record-of-{name}')

    def segment_of(self, topic, broker):
        """Returns the file with the record that create_topic has produced."""
        [path] = [path for path in
                  self.cluster.broker_folder(broker).glob('data/*/*.log')
                  if f'record-of-{topic}'.encode() in path.read_bytes()]
        return path

    def wait_for_active_controller(self):
        wait_for('an active controller',
                 lambda: self.total('barnabas_raft_is_leader', CONTROLLERS),
                 PATIENCE_S)

    def test_a_rolling_restart_under_load_pages_nobody(self):
        # One recording has the transitions in real time. In the other one,
        # each node stays down for longer than any paging alert waits.
        real_time = self.cluster.recording(
            interval_s=1 if rotation.ALL_CASES else 5)
        with producing('orders'), real_time.in_background():
            for node in CONTROLLERS + BROKERS:
                with self.cluster.without(node, stop=signal.SIGTERM):
                    self.wait_for_active_controller()
                    self.wait_for_growth('barnabas_produce_requests_total',
                                         BROKERS)
                    self.hold()
                wait_until_healthy()
        self.assertEqual(real_time.alerts('page'), {})
        self.assertEqual(self.recording.alerts('page'), {})
        # The rules did see the restarts.
        self.assertLessEqual(
            {'BarnabasBrokerFenced', 'BarnabasControllerMissing',
             'BarnabasNodeUnreachable', 'BarnabasUnderReplicatedPartitions'},
            set(self.recording.alerts('ticket', 'pending')))

    def test_the_broker_with_the_only_replica_is_killed(self):
        self.create_topic('single', [102])
        with self.cluster.without(102):
            self.assert_pages('BarnabasPartitionsWithoutLeader')

    def test_moving_the_only_replica_is_not_below_the_minimum(self):
        self.create_topic('moved', [100])
        # The move lasts as long as its target is paused.
        barnabas('dev kill 102 --pause')
        self.addCleanup(barnabas, 'dev resume 102')
        barnabas('partition move moved:0 --replicas 102 --timeout 50s')
        wait_for('the move begins', lambda: self.total(
            'barnabas_under_replicated_partitions', [100]), PATIENCE_S)
        self.assertEqual(
            self.total('barnabas_under_min_isr_partitions', [100]), 0)

    def test_a_replica_that_producers_need_is_killed(self):
        self.create_topic('pair', [100, 101])
        with self.cluster.without(101):
            self.assert_pages('BarnabasPartitionsBelowMinInSync')
            with producing('pair'):
                self.assert_pages(
                    'BarnabasPartitionsBelowMinInSync', 'BarnabasProduceErrors',
                    between=lambda: self.wait_for_growth(
                        'barnabas_produce_requests_total', [100]))

    def test_two_of_three_brokers_are_killed(self):
        with self.cluster.without(101, 102):
            self.assert_pages('BarnabasHalfOfBrokersDown',
                              'BarnabasPartitionsBelowMinInSync')

    def test_two_of_three_controllers_are_killed(self):
        with self.cluster.without(1, 2):
            self.assert_pages('BarnabasNoActiveController')
        self.wait_for_active_controller()

    def test_a_disk_has_less_space_than_its_reserve(self):
        disk = shutil.disk_usage(os.environ['TEST_TMPDIR'])
        if disk.free > 0.89 * (disk.used + disk.free):
            print('NOT CHECKED HERE: a full disk, because this one has more '
                  'free space than the largest reserve')
            return
        barnabas('config set broker/102 disk.reserve.bytes=1000000000000000 '
                 'disk.reserve.percent=90')
        try:
            self.assert_pages('BarnabasDiskFull')
        finally:
            barnabas('config unset broker/102 disk.reserve.bytes '
                     'disk.reserve.percent')

    def test_the_only_copy_of_a_log_is_damaged(self):
        self.create_topic('damaged', [102])
        with self.segment_of('damaged', 102).open('r+b') as file:
            # Overwrite the header of the batch.
            file.write(bytes(32))
        self.assertIn('CORRUPT_RECORD',
                      barnabas('consume damaged -o start -e 2>&1 | cat'))
        self.assert_pages('BarnabasLogDamaged')
        barnabas('topic delete damaged --yes')
        wait_for('the end of the alert',
                 lambda: not self.total('barnabas_storage_damaged_logs', [102]),
                 PATIENCE_S)

    def test_a_lost_log_with_other_copies_is_only_a_ticket(self):
        self.create_topic('copied', list(BROKERS))
        with self.cluster.without(102, stop=signal.SIGTERM):
            shutil.rmtree(self.segment_of('copied', 102).parent)
        wait_until_healthy()
        self.assert_pages()
        self.assertIn('BarnabasLogReplaced', self.recording.alerts('ticket'))

    def test_a_certificate_expires_tomorrow(self):
        folder = self.cluster.broker_tls_folder(100)
        original = shutil.copytree(folder, self.cluster.home / 'original')
        short = self.cluster.home / 'short'
        barnabas(f'security certs issue node {short} --ca {self.cluster.ca} '
                 f'--cluster-id={self.cluster.id} --valid-for 24h '
                 '--host localhost --host 127.0.0.1')

        def install(source):
            metric = 'barnabas_tls_certificate_expiry_timestamp_seconds'
            before = self.total(metric, [100])
            shutil.copytree(source, folder, dirs_exist_ok=True)
            wait_for('the broker uses the certificate',
                     lambda: self.total(metric, [100]) != before, PATIENCE_S)

        install(short)
        self.addCleanup(install, original)
        self.assert_pages('BarnabasCertificateExpiring')


if __name__ == '__main__':
    PROGRAMS = sys.argv[1:4]
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
