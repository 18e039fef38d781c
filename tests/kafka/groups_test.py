"""Kafka's clients in groups, alone and together with gRPC members."""

import json
import subprocess

from harness import dev_cluster, rotation
from harness.commands import ask, wait_for

from kafka import clients, installed
from kafka.fixture import KafkaTest, numbered

PARTITIONS = 4


def partitions_of(member):
    """Takes a member of `barnabas group describe`."""
    return {(each['topic'], number) for each in member['assigned']
            for number in each['partitions']}


def revocations(member):
    return {tuple(partition) for event in member.events('revoked')
            for partition in event['partitions']}


@rotation.one_of(
    'test_both_tools_show_groups_of_all_protocols_alike',
    'test_a_grpc_member_begins_where_kafkas_tool_has_set_the_offset')
class GroupsTest(KafkaTest):
    """Each group has the name of its topic."""

    def join(self, client, topic, **options):
        return self.enterContext(clients.Member(client, self.bootstrap, topic,
                                                [topic], **options))

    def join_with_grpc(self, topic):
        """Returns a function that returns the records read so far."""
        path = clients.new_folder('grpc') / 'records'
        with open(path, 'wb') as file:
            process = self.enterContext(subprocess.Popen(
                ['barnabas', 'consume', topic, '-g', topic, '-q', '-f', 'json'],
                stdout=file))
        self.addCleanup(process.kill)
        return lambda: clients.by_place([
            json.loads(line) for line in path.read_text().split('\n')[:-1]])

    def await_shares(self, *members):
        """Waits until the members have equal shares of all partitions."""
        def is_divided():
            shares = [member.partitions() for member in members]
            return len(set().union(*shares)) == PARTITIONS and all(
                len(share) == PARTITIONS / len(shares) for share in shares)
        members[-1].wait_for('its share of the partitions', is_divided)

    def await_no_lag(self, group):
        wait_for(f'the commits of {group}', lambda: all(
            each.get('committedOffset') == each['highWatermark']
            for each in ask(f'group describe {group}')['partitions']))

    def rows(self, *words):
        """Returns the table of kafka-consumer-groups, by column names."""
        names, *rows = [line.split() for line in self.kafka_consumer_groups(
            *words).splitlines() if line.strip()]
        return [dict(zip(names, row, strict=False)) for row in rows]

    def check_two_members(self, client, protocol):
        topic = self.create_topic(f'{protocol}-{client}', PARTITIONS)
        first = self.join(client, topic, protocol=protocol)
        self.await_shares(first)
        second = self.join(client, topic, protocol=protocol)
        self.await_shares(first, second)
        self.assertEqual(
            second.partitions() | (first.partitions() if protocol == 'eager'
                                   else set()), revocations(first))
        wait_for('the same assignment in `group describe`', lambda: (
            sorted(sorted(partitions_of(each))
                   for each in ask(f'group describe {topic}')['members']) ==
            sorted(sorted(each.partitions()) for each in (first, second))))

        stored = self.produce_with_grpc(numbered(topic, range(40)))
        self.await_no_lag(topic)
        for member in (first, second):
            self.assertEqual({place: record for place, record in stored.items()
                              if place[:2] in member.partitions()},
                             member.await_records(1))
        of_second = second.await_records(1)
        first.finish()
        self.await_shares(second)
        of_second |= self.produce_with_grpc(numbered(topic, range(40, 80)))
        self.assertEqual(of_second, second.await_records(len(of_second)))
        second.finish()

    def test_members_divide_the_partitions_and_take_over_at_the_commits(self):
        for shift, client in enumerate(clients.MAIN):
            for protocol in rotation.share(clients.PROTOCOLS, shift=shift):
                with self.subTest(client=client, protocol=protocol):
                    self.check_two_members(client, protocol)

    def test_different_clients_share_a_classic_group(self):
        topic = self.create_topic('mixed', len(clients.MAIN))
        members = [self.join(client, topic) for client in clients.MAIN]
        members[0].wait_for('one partition for each member', lambda: sorted(
            sorted(member.partitions()) for member in members) == [
                [(topic, number)] for number in range(len(members))])

    def test_a_static_member_returns_without_a_rebalance(self):
        for client in rotation.share(clients.MAIN, shift=2):
            with self.subTest(client):
                topic = self.create_topic(f'static-{client}', PARTITIONS)
                # The first member is the leader of the group.
                leader = self.join(client, topic, instance='leader')
                self.await_shares(leader)
                other = self.join(client, topic, instance='other')
                self.await_shares(leader, other)
                share = leader.partitions()
                epoch = ask(f'group describe {topic}')['groupEpoch']
                leader.finish()
                leader = self.join(client, topic, instance='leader')
                self.produce_with_grpc(numbered(topic, range(40)))
                self.await_no_lag(topic)
                self.assertEqual(share, leader.partitions())
                described = ask(f'group describe {topic}')
                self.assertEqual(epoch, described['groupEpoch'])
                self.assertCountEqual(['leader', 'other'], [
                    member['instanceId'] for member in described['members']])
                leader.finish()
                other.finish()

    def test_a_java_member_and_a_grpc_member_share_a_group(self):
        topic = self.create_topic('shared', PARTITIONS)
        java = self.join('java', topic, protocol='consumer')
        self.await_shares(java)
        read_by_grpc = self.join_with_grpc(topic)
        java.wait_for('half of the partitions',
                      lambda: len(java.partitions()) == PARTITIONS / 2)
        stored = self.produce_with_grpc(numbered(topic, range(40)))
        self.await_no_lag(topic)
        self.assertEqual(
            ['GROUP_PROTOCOL_GRPC', 'GROUP_PROTOCOL_KAFKA_CONSUMER'],
            ask(f'group describe {topic}')['protocols'])
        of_java = java.await_records(1)
        self.assertEqual(java.partitions(), {place[:2] for place in of_java})
        java.finish()
        stored |= self.produce_with_grpc(numbered(topic, range(40, 80)))
        self.await_no_lag(topic)
        self.assertEqual({place: record for place, record in stored.items()
                          if place not in of_java}, read_by_grpc())

    def check_rolling_change(self, client, classic):
        topic = self.create_topic(f'rolling-{classic}-{client}', PARTITIONS)
        members = [self.join(client, topic, protocol=classic)]
        self.await_shares(*members)
        stored = {}
        for step, protocol in enumerate(('consumer', classic)):
            members.append(self.join(client, topic, protocol=protocol))
            self.await_shares(*members[-2:])
            stored |= self.produce_with_grpc(
                numbered(topic, range(40 * step, 40 * step + 40)))
            self.await_no_lag(topic)
            members[-2].finish()
            self.await_shares(members[-1])
        self.assertCountEqual(stored, [
            place for member in members for place in member.await_records(1)])
        self.assertIn('the classic members assign the partitions again',
                      str(ask(f'group describe {topic}')['rebalances']))
        members[-1].finish()

    def test_the_protocol_changes_in_both_directions_while_members_run(self):
        for shift, classic in enumerate(('eager', 'cooperative')):
            for client in rotation.share(clients.MAIN, shift=shift):
                with self.subTest(client=client, classic=classic):
                    self.check_rolling_change(client, classic)

    def test_both_tools_show_groups_of_all_protocols_alike(self):
        protocols = {'shown-grpc': 'GROUP_PROTOCOL_GRPC',
                     'shown-eager': 'GROUP_PROTOCOL_KAFKA_CLASSIC',
                     'shown-consumer': 'GROUP_PROTOCOL_KAFKA_CONSUMER'}
        for topic in protocols:
            self.create_topic(topic, PARTITIONS)
            self.produce_with_grpc(numbered(topic, range(40)))
        wait_for('the gRPC member', self.join_with_grpc('shown-grpc'))
        for protocol in ('eager', 'consumer'):
            self.join('librdkafka', f'shown-{protocol}',
                      protocol=protocol).await_records(1)
        expected = []
        for group, protocol in protocols.items():
            self.await_no_lag(group)
            described = ask(f'group describe {group}')
            self.assertEqual([protocol], described['protocols'])
            member, = described['members']
            expected += [(group, group, str(each['partition']),
                          each['committedOffset'], '0', member['memberId'])
                         for each in described['partitions']]
        self.assertEqual(len(protocols) * PARTITIONS, len(expected))

        columns = ('GROUP', 'TOPIC', 'PARTITION', 'CURRENT-OFFSET', 'LAG',
                   'CONSUMER-ID')
        self.assertCountEqual(expected, [
            tuple(row[name] for name in columns) for row in self.rows(
                '--describe', *(f'--group={group}' for group in protocols))
            if row['GROUP'] != 'GROUP'])
        self.assertCountEqual(
            [group['group'] for group in ask('group list')['groups']],
            self.kafka_consumer_groups('--list').split())

    def test_a_grpc_member_begins_where_kafkas_tool_has_set_the_offset(self):
        topic = self.create_topic('reset', 1)
        self.produce_with_grpc(numbered(topic, range(10)))
        self.assertEqual(10, len(self.consume_with_grpc(topic, '-g', topic)))
        self.kafka_consumer_groups('--reset-offsets', '--group', topic,
                                   '--topic', topic, '--shift-by', '-3',
                                   '--execute')
        self.assertEqual([(topic, 0, offset) for offset in (7, 8, 9)],
                         list(self.consume_with_grpc(topic, '-g', topic)))


if __name__ == '__main__':
    installed.skip_unless('go', 'java')
    dev_cluster.main()
