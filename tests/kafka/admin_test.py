"""Kafka's admin requests on three brokers.

The comparison with Kafka in `answers` has one broker and small requests. These
tests show the rest: replicas, large requests, and what only Barnabas has.
"""

import concurrent.futures
import os
import re
import unittest

from harness import dev_cluster
from harness.commands import ask, run, wait_for

from kafka.answers import messages, wire
from kafka.answers.batches import batch
from kafka.answers.messages import BROKER, TOPIC, Topic, new_topic, pairs

OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC, NOT_LEADER, TIMED_OUT = 1, 3, 6, 7
INVALID_TOPIC, INVALID_FACTOR, INVALID_CONFIG = 17, 38, 40
INVALID_REQUEST, POLICY_VIOLATION = 42, 44
PREFERRED_NOT_AVAILABLE, NO_ELIGIBLE_LEADER, ELECTION_NOT_NEEDED = 80, 83, 84
NO_REPLICA, DELETION_DISABLED, NO_REASSIGNMENT = 9, 73, 85
SET, DELETE, APPEND, SUBTRACT = range(4)
OF_TOPIC, OF_BROKER, OF_CLUSTER, BUILT_IN = 1, 2, 3, 5
LARGEST = str(2**63 - 1)
CATCH_UP = 'replica.catchup.max.bytes.per.second'


def resource(name, kind=TOPIC, **more):
    return {'resource_type': kind, 'resource_name': name, **more}


def codes(entries):
    return [entry.error_code for entry in entries]


class AdminTest(dev_cluster.ClusterTest):
    flags = '--brokers 3'

    def setUp(self):
        self.addresses = dev_cluster.kafka_addresses()

    def call(self, api, broker=100, **fields):
        with wire.Connection(self.addresses[broker]) as connection:
            # The broker may use all the time that the request allows.
            connection.socket.settimeout(
                wire.PATIENCE_S + fields.get('timeout_ms', 0) / 1000)
            return connection.call(api, **fields)

    def create(self, name, *replicas, settings=None):
        """Takes the replicas of each partition."""
        created, = self.call('CreateTopics', topics=[new_topic(
            name, -1, -1, settings, assignments=[
                {'partition_index': index, 'broker_ids': ids}
                for index, ids in enumerate(replicas)])]).topics
        self.assertEqual(0, created.error_code, created)
        return Topic(name, created.topic_id)

    def store(self, topic, broker=100, **contents):
        request = messages.produce((topic, 0, batch(**contents)))
        wait_for('the batch to be stored', lambda: not messages.partition_of(
            self.call('Produce', broker, **request)).error_code)

    def partition(self, name):
        topic, = self.call('Metadata', topics=[{'name': name}]).topics
        return topic.partitions[0]

    def settings(self, name, kind=TOPIC):
        """Returns the value and the source of each setting."""
        result, = self.call('DescribeConfigs',
                            resources=[resource(name, kind)]).results
        self.assertEqual(0, result.error_code, result)
        return {shown.name: (shown.value, shown.config_source)
                for shown in result.configs}

    def own_settings(self, name):
        return {key: value for key, (value, source) in
                self.settings(name).items() if source == OF_TOPIC}

    def declare(self, name, settings, kind=TOPIC):
        """Sends all settings, as Terraform and Ansible do."""
        result, = self.call('AlterConfigs', resources=[
            resource(name, kind, configs=pairs(settings))]).responses
        return result.error_code

    def change(self, name, *changes, kind=TOPIC, broker=100):
        """A change is an operation, a key and a value."""
        result, = self.call('IncrementalAlterConfigs', broker, resources=[
            resource(name, kind, configs=[
                {'config_operation': operation, 'name': key, 'value': value}
                for operation, key, value in changes])]).responses
        return result.error_code

    def move(self, name, replicas, **more):
        topic, = self.call('AlterPartitionReassignments', topics=[{
            'name': name, 'partitions': [{'replicas': replicas}]}],
            **more).responses
        return topic.partitions[0].error_code

    def moves(self):
        return {topic.name: [(p.replicas, p.adding_replicas,
                              p.removing_replicas) for p in topic.partitions]
                for topic in self.call('ListPartitionReassignments').topics}

    def elect(self, name, unclean=False):
        topic, = self.call(
            'ElectLeaders', election_type=int(unclean), topic_partitions=[
                {'topic': name, 'partitions': [0]}]).replica_election_results
        return topic.partition_result[0].error_code

    def kill(self, broker, topic):
        """Waits until the broker no longer leads `topic`."""
        run(f'barnabas dev kill {broker}')
        self.addCleanup(self.resume, broker)
        wait_for('the fencing',
                 lambda: self.partition(topic).leader_id != broker)

    def resume(self, broker):
        if broker not in dev_cluster.pids(self.data):
            run(f'barnabas dev resume {broker}')
        wait_for('the broker', lambda: len(
            self.call('Metadata', topics=[]).brokers) == 3)

    def test_a_broker_describes_the_defaults_that_new_topics_get(self):
        key = 'default.replication.factor'
        self.assertEqual(0, self.change('', (SET, key, '5'), kind=BROKER))
        self.addCleanup(self.change, '', (DELETE, key, None), kind=BROKER)
        self.assertEqual(('5', OF_CLUSTER), self.settings('', BROKER)[key])
        shown = self.settings('101', BROKER)
        self.assertEqual(('3', OF_CLUSTER), shown[key])
        self.assertEqual(('2', BUILT_IN), shown['min.insync.replicas'])
        created, = self.call('CreateTopics',
                             topics=[new_topic('usual', -1, -1)]).topics
        self.assertEqual(3, created.replication_factor)
        self.assertEqual(self.settings('usual'), {
            shown.name: (shown.value, shown.config_source)
            for shown in created.configs})

    def test_a_default_of_topics_cannot_be_set_for_one_broker(self):
        key = 'log.retention.ms'
        self.assertEqual(INVALID_REQUEST,
                         self.change('101', (SET, key, '5'), kind=BROKER))
        self.assertEqual(
            0, self.change('101', (DELETE, key, None), kind=BROKER))

    def test_a_minimum_above_the_replicas_accepts_records(self):
        topic = self.create('eager', [100, 101],
                            settings={'min.insync.replicas': '3'})
        self.store(topic)
        self.assertNotIn('eager', run('barnabas cluster health',
                                      check=False).stdout)

    def test_a_move_is_listed_until_it_ends_or_is_cancelled(self):
        self.create('moved', [102])
        self.assertEqual(INVALID_FACTOR, self.move(
            'moved', [100, 101], allow_replication_factor_change=False))
        # Without its only replica, the partition cannot be copied.
        self.kill(102, 'moved')
        self.assertEqual(0, self.move('moved', [101]))
        self.assertEqual([([101, 102], [101], [102])], self.moves()['moved'])
        self.assertEqual(0, self.move('moved', None))
        self.assertNotIn('moved', self.moves())
        self.assertEqual(NO_REASSIGNMENT, self.move('moved', None))
        self.assertEqual(0, self.move('moved', [101, 100]))
        self.resume(102)
        wait_for('the end of the move', lambda: 'moved' not in self.moves())
        self.assertEqual([101, 100], self.partition('moved').replica_nodes)

    def test_a_preferred_election_answers_when_the_leader_has_changed(self):
        key = 'auto.leader.rebalance.enable'
        self.assertEqual(0, self.change('', (SET, key, 'FALSE'), kind=BROKER))
        self.addCleanup(self.change, '', (DELETE, key, None), kind=BROKER)
        self.store(self.create('led', [100, 101]))
        self.assertEqual(ELECTION_NOT_NEEDED, self.elect('led'))
        self.assertEqual(0, self.move('led', [101, 100]))
        self.assertEqual(100, self.partition('led').leader_id)
        self.assertEqual(0, self.elect('led'))
        self.assertEqual(101, self.partition('led').leader_id)

        self.assertEqual(0, self.move('led', [100, 101]))
        results = self.call('ElectLeaders', topic_partitions=None)
        self.assertIn(('led', [0]), [
            (topic.topic, codes(topic.partition_result))
            for topic in results.replica_election_results])
        self.assertEqual(100, self.partition('led').leader_id)

    def test_an_unclean_election_needs_a_running_replica(self):
        self.store(self.create('lost', [102]), 102)
        self.kill(102, 'lost')
        self.assertEqual(PREFERRED_NOT_AVAILABLE, self.elect('lost'))
        self.assertEqual(NO_ELIGIBLE_LEADER, self.elect('lost', unclean=True))
        self.assertEqual(0, self.move('lost', [101]))
        wait_for('the election', lambda: self.elect('lost', unclean=True) == 0)
        self.assertEqual(101, self.partition('lost').leader_id)

    def test_a_replica_can_be_moved_only_to_its_directory(self):
        self.create('placed', [100], [101])
        directory, = self.call('DescribeLogDirs').results
        topic, = self.call('AlterReplicaLogDirs', dirs=[{
            'path': directory.log_dir,
            'topics': [{'name': 'placed', 'partitions': [0, 1]}]}]).results
        self.assertEqual([0, NO_REPLICA], codes(topic.partitions))

    def test_alter_configs_keeps_only_what_kafka_does_not_know(self):
        run('barnabas config set cluster flush=os')
        self.addCleanup(self.change, '', (DELETE, 'flush', None), kind=BROKER)
        self.create('safe', [100, 101, 102], settings={
            'flush': 'disk', 'min.insync.replicas': '3', 'segment.ms': '5000'})
        self.assertEqual(0, self.declare('safe', {'retention.ms': '7'}))
        self.assertEqual({'flush': 'disk', 'retention.ms': '7'},
                         self.own_settings('safe'))

    def test_declared_settings_read_back_equal(self):
        wide = {'max.message.bytes': '52428800', 'retention.bytes': '-2'}
        weak = {'flush': 'os', 'message.validation.enable': 'false'}
        self.create('declared', [100], settings=wide | weak)
        self.assertEqual(wide | weak, self.own_settings('declared'))
        self.assertRegex(run('barnabas topic describe declared -c').stdout,
                         r'max.message.bytes +33554432 +52428800')
        for wanted in (wide, {'max.message.bytes': '33554432'}, weak, {}):
            self.assertEqual(0, self.declare('declared', wanted))
            self.assertEqual(wanted, self.own_settings('declared'))

    def test_a_value_that_an_operator_has_confirmed_stays(self):
        self.create('confirmed', [100], settings={
            'flush': 'os', 'max.message.bytes': '52428800'})
        run('barnabas config set topic/confirmed flush=os '
            'max.message.bytes=32MiB')
        wait_for('the value in effect', lambda: self.own_settings(
            'confirmed')['max.message.bytes'] == '33554432')
        self.assertEqual(0, self.declare('confirmed', {}))
        self.assertEqual({'flush': 'os'}, self.own_settings('confirmed'))

    def test_no_tool_deletes_a_protected_topic_or_ends_its_protection(self):
        key = 'delete.topic.enable'

        def delete(name):
            return codes(self.call('DeleteTopics',
                                   topics=[{'name': name}]).responses)
        run(f'barnabas topic create guarded -c {key}=false')
        self.create('common', [100])
        self.assertEqual(0, self.declare('guarded', {'retention.ms': '7'}))
        self.assertEqual(INVALID_CONFIG, self.declare('guarded', {key: 'true'}))
        self.assertEqual(INVALID_CONFIG,
                         self.change('guarded', (DELETE, key, None)))
        self.assertNotIn(key, self.settings('guarded'))
        self.assertEqual([DELETION_DISABLED], delete('guarded'))

        run(f'barnabas config set cluster {key}=false')
        self.addCleanup(run, f'barnabas config unset cluster {key}')
        self.assertEqual(INVALID_REQUEST,
                         self.change('', (DELETE, key, None), kind=BROKER))
        self.assertEqual([DELETION_DISABLED], delete('common'))
        wait_for('the broker shows it', lambda: self.settings(
            '100', BROKER)[key] == ('false', OF_CLUSTER))
        self.assertNotIn(key, self.settings('', BROKER))
        refusal = run('barnabas topic delete common --yes', check=False).stderr
        self.assertIn('TOPIC_DELETION_DISABLED', refusal)
        run(re.search('barnabas config set .*', refusal)[0])
        self.assertEqual([0], delete('common'))

    def test_brokers_name_a_version_of_kafka(self):
        self.assertEqual(('4.0', BUILT_IN), self.settings(
            '100', BROKER)['inter.broker.protocol.version'])

    def test_appends_through_all_brokers_are_kept(self):
        key = 'leader.replication.throttled.replicas'
        self.create('listed', [100])
        added = [f'{i}:100' for i in range(12)]
        with concurrent.futures.ThreadPoolExecutor(len(added)) as pool:
            results = pool.map(
                lambda i: self.change('listed', (APPEND, key, added[i]),
                                      broker=100 + i % 3), range(len(added)))
            self.assertEqual([0] * len(added), list(results))
        # This broker knows all earlier changes when it answers its own.
        self.assertEqual(0, self.change('listed', (SUBTRACT, key, '0:100')))
        self.assertCountEqual(added[1:],
                              self.settings('listed')[key][0].split(','))

    def test_debeziums_topics_work_with_both_protocols(self):
        name = '__debezium-heartbeat.shop'
        self.store(self.create(name, [100, 101, 102], settings={
            'retention.ms': LARGEST, 'retention.bytes': LARGEST,
            'segment.ms': LARGEST}), value=b'first')
        run(f'barnabas produce {name}', feed='second\n')
        self.assertEqual(['first', 'second'], run(
            f'barnabas consume {name} -o start -e').stdout.split())
        self.assertIn(name, [topic['name']
                             for topic in ask('topic list')['topics']])
        run(f'barnabas topic delete {name} --yes')

    def test_delete_records_is_served_by_the_leader(self):
        topic = self.create('trimmed', [100, 101, 102],
                            settings={'retention.ms': '-1'})
        for _ in range(3):
            self.store(topic)

        def delete(offset, broker):
            answer = messages.partition_of(self.call(
                'DeleteRecords', broker, timeout_ms=messages.TIMEOUT_MS,
                topics=[{'name': 'trimmed',
                         'partitions': [{'offset': offset}]}]))
            return answer.error_code, answer.low_watermark
        self.assertEqual((NOT_LEADER, -1), delete(2, 101))
        self.assertEqual((OFFSET_OUT_OF_RANGE, -1), delete(4, 100))
        self.assertEqual((0, 2), delete(2, 100))
        self.assertEqual(0, self.move('trimmed', [101, 100, 102]))
        self.assertIn(self.elect('trimmed'), (0, ELECTION_NOT_NEEDED))
        wait_for('the new leader to have the start',
                 lambda: delete(0, 101) == (0, 2))

    def test_eligible_and_offline_replicas_are_described(self):
        self.store(self.create('eligible', [102, 100],
                               settings={'min.insync.replicas': '2'}), 102)
        self.kill(102, 'eligible')
        topic, = self.call('DescribeTopicPartitions',
                           topics=[{'name': 'eligible'}]).topics
        shown, = topic.partitions
        self.assertEqual(
            (100, [100], [102], [102]),
            (shown.leader_id, shown.isr_nodes, shown.eligible_leader_replicas,
             shown.offline_replicas))

    def test_flush_is_described_as_read_only(self):
        self.create('mirrored', [100])
        result, = self.call('DescribeConfigs',
                            resources=[resource('mirrored')]).results
        self.assertEqual(
            ['flush', 'message.validation.enable', 'schema.validation',
             'schema.subjects', 'errors.deadletterqueue.group.enable'],
            [shown.name for shown in result.configs if shown.read_only])

    def test_invalid_text_fails_only_its_item(self):
        self.create('plain', [100])
        for text in ('\udcff', '\udcc3' * 32767):
            self.assertEqual(
                [INVALID_TOPIC, INVALID_CONFIG, INVALID_CONFIG, 0],
                codes(self.call('CreateTopics', validate_only=True, topics=[
                    new_topic(text), new_topic('a', settings={text: '1'}),
                    new_topic('b', settings={'cleanup.policy': text}),
                    new_topic('c')]).topics))
            self.assertEqual(INVALID_TOPIC, self.change(text))
            self.assertEqual(INVALID_REQUEST, self.change(text, kind=BROKER))
            for operation in (SET, APPEND):
                self.assertEqual(INVALID_CONFIG, self.change(
                    'plain', (operation, 'cleanup.policy', text)))
            self.assertEqual(UNKNOWN_TOPIC, self.move(text, [100]))
            self.assertEqual(UNKNOWN_TOPIC, self.elect(text))
            self.assertEqual([UNKNOWN_TOPIC], codes(self.call(
                'DeleteTopics', topics=[{'name': text}]).responses))

    def alter_all(self, resources):
        results = codes(
            self.call('AlterConfigs', resources=resources).responses)
        # AlterConfigs cannot ask for more than the broker's 25 s, in which a
        # cluster with a sanitizer may finish only some of the items.
        if 'BARNABAS_SANITIZER' in os.environ and {*results} == {0, TIMED_OUT}:
            self.alter_all([item for item, code in zip(
                resources, results, strict=True) if code == TIMED_OUT])
        else:
            self.assertEqual([0] * len(resources), results)

    def test_more_items_than_one_call_of_the_controller_has(self):
        names = [f'many-{i}' for i in range(1010)]
        done = [0] * len(names)
        topics = [new_topic(name) for name in names]
        answer = self.call('CreateTopics', timeout_ms=120_000, topics=[
            new_topic('twice'), *topics, new_topic('twice'),
            new_topic('wide', 1, 4)])
        self.assertEqual([INVALID_REQUEST, *done, INVALID_FACTOR],
                         codes(answer.topics))
        self.alter_all([
            resource(name, configs=pairs({'segment.ms': str(10_000 + i)}))
            for i, name in enumerate(names)])
        self.assertEqual(('11009', OF_TOPIC),
                         self.settings(names[-1])['segment.ms'])
        self.assertEqual(done, codes(self.call(
            'CreatePartitions', timeout_ms=120_000, validate_only=True, topics=[
                {'name': name, 'count': 100, 'assignments': None}
                for name in names]).results))
        answer = self.call(
            'ElectLeaders', timeout_ms=120_000, topic_partitions=[
                {'topic': name, 'partitions': [0]} for name in names])
        self.assertEqual([[ELECTION_NOT_NEEDED]] * len(names), [
            codes(topic.partition_result)
            for topic in answer.replica_election_results])
        answer = self.call(
            'AlterPartitionReassignments', timeout_ms=120_000,
            topics=[{'name': name, 'partitions': [{}]} for name in names])
        self.assertEqual([[NO_REASSIGNMENT]] * len(names), [
            codes(topic.partitions) for topic in answer.responses])
        self.assertEqual(done, codes(self.call(
            'DeleteTopics', timeout_ms=120_000,
            topics=[{'name': name} for name in names]).responses))
        self.assertNotIn('many-', run('barnabas topic list').stdout)

    def test_more_partitions_than_one_call_of_the_controller_has(self):
        self.assertEqual([0] * 4, codes(self.call(
            'CreateTopics', timeout_ms=120_000, validate_only=True,
            topics=[new_topic(f'large-{count}', count)
                    for count in (8998, 10_000, 9999, 9998)]).topics))

    def test_the_controller_being_away_is_a_timeout(self):
        run('barnabas dev kill 1')
        self.addCleanup(wait_for, 'the controller', lambda: codes(self.call(
            'CreateTopics', validate_only=True,
            topics=[new_topic('late')]).topics) == [0])
        self.addCleanup(run, 'barnabas dev resume 1')
        answer = self.call('CreateTopics', timeout_ms=500, topics=[
            new_topic(f'late-{i}') for i in range(1500)])
        self.assertEqual([TIMED_OUT] * 1500, codes(answer.topics))
        # Messages would make the response much larger than the request.
        self.assertEqual(1000, sum(topic.error_message is not None
                                   for topic in answer.topics))

    def test_the_pages_of_all_topics_have_each_partition_once(self):
        self.create('paged', *[[100]] * 7)

        def partitions(answer):
            return [(topic.name, partition.partition_index)
                    for topic in answer.topics
                    for partition in topic.partitions]
        expected = sorted(partitions(self.call('Metadata', topics=None)))
        found, cursor = [], None
        for _ in range(0, len(expected), 3):
            page = self.call('DescribeTopicPartitions', cursor=cursor,
                             response_partition_limit=3)
            found += partitions(page)
            cursor = page.next_cursor
        self.assertEqual((expected, None), (found, cursor))

    def test_the_quorum_is_that_of_the_controllers(self):
        answer = self.call('DescribeQuorum', topics=[
            {'topic_name': '__cluster_metadata', 'partitions': [{}]}])
        log = answer.topics[0].partitions[0]
        voter, = log.current_voters
        self.assertEqual((1, 1), (log.leader_id, voter.replica_id))
        self.assertGreaterEqual(voter.log_end_offset, log.high_watermark)
        self.assertGreater(log.high_watermark, 0)
        listener, = answer.nodes[0].listeners
        self.assertIn(f'{listener.host}:{listener.port}',
                      run('barnabas quorum describe').stdout)

    def test_the_size_of_a_description_is_limited(self):
        results = self.call('DescribeConfigs',
                            resources=[resource('100', BROKER)] * 1000).results
        self.assertEqual([0, 0, POLICY_VIOLATION],
                         codes(results[:2] + results[-1:]))

    def test_the_throttle_of_a_reassignment_limits_catching_up(self):
        keys = [f'{side}.replication.throttled.rate'
                for side in ('leader', 'follower')]
        self.assertEqual(0, self.change(
            '102', *[(SET, key, '5000000') for key in keys], kind=BROKER))
        self.assertEqual(('5000000', OF_BROKER),
                         self.settings('102', BROKER)[CATCH_UP])
        keys.append('replica.alter.log.dirs.io.max.bytes.per.second')
        self.assertEqual(0, self.change(
            '102', *[(DELETE, key, None) for key in keys], kind=BROKER))
        self.assertEqual(BUILT_IN, self.settings('102', BROKER)[CATCH_UP][1])


class LevelTest(unittest.TestCase):
    def test_new_settings_and_limits_wait_for_the_level(self):
        self.enterContext(dev_cluster.temporary(
            '--brokers 3 --metadata-level 6'))
        upgrade = 'barnabas cluster features upgrade metadata'
        run('barnabas topic create old')
        commands = [f'barnabas topic create new -c retention.ms={LARGEST}',
                    'barnabas config set topic/old flush.messages=1',
                    'barnabas config set topic/old compression.type=zstd',
                    'barnabas config set auto.create.topics.enable=false']
        for command in commands:
            refused = run(command, check=False)
            self.assertNotEqual(0, refused.returncode, command)
            self.assertIn(upgrade, refused.stderr)
        run(upgrade + ' --yes')
        for command in commands:
            run(command)


if __name__ == '__main__':
    dev_cluster.main()
