"""Tests the calls that wait at a coordinator, and requests for many groups.

    coordinator_test.py BARNABAS BROKER CONTROLLER
"""

import contextlib
import os
import unittest

from harness import dev_cluster
from harness.commands import ask, run, wait_for

from kafka.answers import wire

COORDINATOR_NOT_AVAILABLE = 15
NOT_COORDINATOR = 16
REBALANCE_IN_PROGRESS = 27
# Java's hash of 'g' is 103.
OFFSETS_PARTITION = '__consumer_offsets:3'
JOIN = {'group_id': 'g', 'session_timeout_ms': 300_000,
        'rebalance_timeout_ms': 300_000, 'protocol_type': 'test',
        'protocols': [{'name': 'only', 'metadata': b''}]}


class CoordinatorTest(unittest.TestCase):

    def start(self, brokers):
        self.stack = contextlib.ExitStack()
        self.addCleanup(self.stack.close)
        self.addCleanup(run, 'barnabas dev stop', check=False)
        data = os.path.join(os.environ['HOME'], self.id())
        dev_cluster.start(f'--data {data} --brokers {brokers}')
        self.addresses = dev_cluster.kafka_addresses()

    def connect(self, broker):
        return self.stack.enter_context(wire.Connection(self.addresses[broker]))

    def coordinator(self):
        def find():
            with wire.Connection(self.addresses[100]) as connection:
                found = connection.call('FindCoordinator', 3, key='g')
            return found.error_code == 0 and found.node_id
        return wait_for('a coordinator', find)

    def make_waiting_join(self):
        """Returns the coordinator, a stable member, and a join behind it."""
        broker = self.coordinator()
        first = self.connect(broker)

        def join():
            answer = first.call('JoinGroup', 3, **JOIN)
            return answer.error_code == 0 and answer
        joined = wait_for('the first join', join)
        member = {'group_id': 'g', 'member_id': joined.member_id,
                  'generation_id': joined.generation_id}
        self.assertEqual(0, first.call('SyncGroup', **member).error_code)
        second = self.connect(broker)
        waiting = second.send('JoinGroup', 3, **JOIN)
        wait_for('a rebalance', lambda: first.call(
            'Heartbeat', **member).error_code == REBALANCE_IN_PROGRESS)
        return broker, member, second, waiting

    def test_a_join_ends_when_the_coordinator_moves(self):
        self.start(2)
        broker, member, connection, waiting = self.make_waiting_join()
        other, = self.addresses.keys() - {broker}
        run(f'barnabas partition transfer-leader {OFFSETS_PARTITION} '
            f'--to {other}')
        self.assertEqual(NOT_COORDINATOR,
                         connection.receive(waiting).error_code)
        successor = self.connect(other)
        wait_for('a rebalance at the successor', lambda: successor.call(
            'Heartbeat', **member).error_code == REBALANCE_IN_PROGRESS)

    def test_a_join_ends_when_the_only_broker_stops(self):
        self.start(1)
        _, _, connection, waiting = self.make_waiting_join()
        run('barnabas dev stop')
        # The broker may first give up its partitions.
        self.assertIn(connection.receive(waiting).error_code,
                      (COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR))

    def test_a_join_outlasts_a_request_behind_it_and_a_closed_connection(self):
        self.start(1)
        broker, member, connection, waiting = self.make_waiting_join()
        behind = connection.send('ApiVersions', 0)
        with wire.Connection(self.addresses[broker]) as third:
            third.send('JoinGroup', 3, **JOIN)
            wait_for('three members',
                     lambda: len(ask('group describe g')['members']) == 3)
        leader = self.connect(broker).call('JoinGroup', **JOIN,
                                           member_id=member['member_id'])
        self.assertEqual(3, len(leader.members))
        self.assertEqual(leader.generation_id,
                         connection.receive(waiting).generation_id)
        self.assertEqual(0, connection.receive(behind).error_code)

    def test_many_groups_are_answered_in_order_and_each_once(self):
        self.start(1)
        run('barnabas topic create t --partitions 1')
        connection = self.connect(self.coordinator())
        offset = {'committed_offset': 5, 'committed_metadata': 'm'}
        commit = {'group_id': 'group-7',
                  'topics': [{'name': 't', 'partitions': [offset]}]}
        wait_for('a commit', lambda: not connection.call(
            'OffsetCommit', 9, **commit).topics[0].partitions[0].error_code)
        names = [f'group-{i}' for i in range(1200)]
        described = connection.call('DescribeGroups', 5, groups=names * 2)
        self.assertEqual(names, [group.group_id for group in described.groups])
        self.assertEqual(['group-7'], [
            group.group_id for group in described.groups
            if group.group_state == 'Empty'])
        asked = {'group_id': 'group-7',
                 'topics': [{'name': 't', 'partition_indexes': [0, 0, 1]}]}
        group, = connection.call('OffsetFetch', 9, groups=[asked] * 2).groups
        self.assertEqual([(5, 'm'), (-1, '')], [
            (partition.committed_offset, partition.metadata)
            for partition in group.topics[0].partitions])


if __name__ == '__main__':
    dev_cluster.main()
