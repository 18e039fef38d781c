"""Tests the answers that have broken Kafka's clients on other brokers.

    pitfalls_test.py BARNABAS BROKER CONTROLLER

../records_test.py covers batches that compaction has emptied.
"""

import concurrent.futures
import time

from harness.commands import run, wait_for
from kafka.answers import batches, cluster, errors, messages, wire
from kafka.answers.batches import TIME, batch
from kafka.answers.messages import Topic, fetch, partition_of, produce
from kafka.answers.sequences.discovery import SOFTWARE


class OneBrokerTest(cluster.WireTest):

    def test_produce_is_listed_from_version_0(self):
        # Otherwise librdkafka 2.0 does not compress.
        listed = {api.api_key: api for api in
                  self.call('ApiVersions', **SOFTWARE).api_keys}
        self.assertEqual(0, listed[wire.api('Produce').key].min_version)

    def test_produce_3_is_served(self):
        # Otherwise librdkafka sends the oldest format of records.
        answer = self.call('Produce', 3, **produce((self.topic(), 0, batch())))
        self.assertEqual('NONE', errors.of(partition_of(answer)))

    def test_a_client_with_a_newer_api_versions_can_ask_again(self):
        connection = self.connect()
        request = connection.send('ApiVersions', 99, b'a future body')
        request.version = 0
        refusal = connection.receive(request)
        self.assertEqual('UNSUPPORTED_VERSION', errors.of(refusal))
        offered, = refusal.api_keys
        self.assertEqual('NONE', errors.of(
            connection.call('ApiVersions', offered.max_version, **SOFTWARE)))

    def test_responses_keep_the_order_of_the_requests_under_load(self):
        synced, unsynced = self.topic(), self.topic(1, {'flush': 'os'})
        connection, rounds = self.connect(), 150
        kinds = [
            ('Produce', produce((synced, 0, batch()))),
            ('Produce', produce((unsynced, 0, batch()), acks=1)),
            ('Produce', produce((synced, 9, batch()))),
            ('Fetch', fetch((synced, 0, 0), max_bytes=1)),
            ('OffsetCommit', messages.commit('order', (synced, 0, 1))),
            ('Heartbeat', {'group_id': 'unknown', 'member_id': 'm'}),
            ('Metadata', {})]
        requests = [connection.encode(api, **fields)
                    for api, fields in kinds * rounds]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            written = pool.submit(connection.write, b''.join(
                request.bytes for request in requests))
            # `receive` compares the correlation ids.
            answers = list(map(connection.receive, requests))
            written.result()
        for kind in (0, 1):
            self.assertEqual(list(range(rounds)), [
                partition_of(answer).base_offset
                for answer in answers[kind::len(kinds)]])

    def test_a_failed_fetch_has_empty_records_instead_of_null(self):
        topic = self.topic()
        for version in wire.api('Fetch').versions:
            answer = self.call('Fetch', version, **fetch(
                (topic, 0, 9), (topic, 1, 0), (Topic('missing'), 0, 0)))
            self.assertEqual([(True, b'')] * 3, [
                (partition.error_code != 0, partition.records)
                for topic in answer.responses
                for partition in topic.partitions], version)

    def test_a_failed_sync_has_an_assignment(self):
        for version in wire.api('SyncGroup').versions:
            answer = self.call('SyncGroup', version, group_id='unknown',
                               member_id='m', protocol_type='consumer',
                               protocol_name='range')
            self.assertEqual(('UNKNOWN_MEMBER_ID', b''),
                             (errors.of(answer), answer.assignment))

    def test_the_last_stable_offset_is_the_end(self):
        # With -1, librdkafka never reports the end of a partition.
        topic = self.topic()
        for end in (0, 1):
            for version in wire.api('Fetch').versions:
                for level in (0, 1):
                    answer = partition_of(self.call('Fetch', version, **fetch(
                        (topic, 0, end), isolation_level=level)))
                    self.assertEqual(end, answer.last_stable_offset)
            self.produce(topic, batch())

    def test_a_batch_with_largest_timestamp_minus_1_is_found_by_time(self):
        # sarama before 1.45.1 sends such batches.
        topic = self.topic()
        for begin in (TIME, TIME + 100):
            self.produce(topic, batch([begin, begin + 50], max_timestamp=-1))
        found = partition_of(self.call(
            'ListOffsets', **messages.list_offsets((topic, 0, TIME + 101))))
        self.assertEqual((3, TIME + 150), (found.offset, found.timestamp))
        stored = batches.split(
            partition_of(self.call('Fetch', **fetch((topic, 0, 0)))).records)
        self.assertEqual([True, True], list(map(batches.is_intact, stored)))

    def test_an_expired_producer_continues(self):
        topic = self.topic()
        self.assertEqual(0, self.produce(topic, batch(producer=(1, 0, 0))))
        run('barnabas config set cluster producer.id.expiration.ms=1000')
        self.addCleanup(
            run, 'barnabas config unset cluster producer.id.expiration.ms')
        # A gap is accepted only after the producer has expired.
        wait_for('the expiry', lambda: self.produce(
            topic, batch(producer=(1, 0, 7))) == 1)
        self.assertEqual(2, self.produce(topic, batch(producer=(1, 0, 8))))

    def test_a_producer_raises_its_own_epoch(self):
        topic = self.topic()
        self.assertEqual([0, 1, 1, 'INVALID_PRODUCER_EPOCH'], [
            self.produce(topic, batch(producer=(1, epoch, number)))
            for epoch, number in ((0, 0), (1, 0), (1, 0), (0, 1))])

    def test_the_second_batch_does_not_overtake_the_first(self):
        topic = self.topic()
        damaged = batch(producer=(1, 0, 0))[:-1] + b'?'
        self.assertEqual('CORRUPT_MESSAGE', self.produce(topic, damaged))
        self.assertEqual(['NOT_ENOUGH_REPLICAS', 0, 1], [
            self.produce(topic, batch(producer=(1, 0, number)))
            for number in (1, 0, 1)])

    def test_a_producer_continues_in_a_topic_that_was_created_again(self):
        # librdkafka ends for good after OUT_OF_ORDER_SEQUENCE_NUMBER.
        name = self.topic().name
        self.assertEqual('NONE', errors.of(self.call(
            'DeleteTopics', 5, topic_names=[name],
            timeout_ms=30_000).responses[0]))
        self.assertEqual(
            0, self.produce(self.topic(name=name), batch(producer=(1, 0, 7))))
        # It also ignores leaders with a lower epoch than it has seen.
        topic, = self.call('Metadata', 9, topics=[{'name': name}]).topics
        self.assertEqual(1, topic.partitions[0].leader_epoch)

    def test_an_overtaken_batch_is_not_reported_as_a_duplicate(self):
        # Java would tell its caller that the batch was stored.
        topic = self.topic()
        self.produce(topic, batch())
        self.assertEqual([1, 'OUT_OF_ORDER_SEQUENCE_NUMBER'], [
            self.produce(topic, batch(producer=(1, 0, number)))
            for number in (1, 0)])

    def test_a_marker_is_no_lag(self):
        topic = self.topic()
        run(f'barnabas produce {topic.name} --transactional-id t', feed='a\n')
        wait_for('the marker', lambda: partition_of(self.call(
            'Fetch', **fetch((topic, 0, 0)))).high_watermark == 2)
        for offset, code in ((0, 7), (1, 0)):
            self.call('OffsetCommit',
                      **messages.commit('lag', (topic, 0, offset)))
            self.assertEqual(code, run('barnabas group lag lag --fail-above 0',
                                       check=False).returncode)

    def test_topics_take_the_settings_of_common_programs(self):
        for settings in (
                {'cleanup.policy': 'compact,delete', 'segment.ms': '600000',
                 'message.timestamp.type': 'CreateTime',
                 'min.compaction.lag.ms': '0'},
                {'retention.ms': str(2**63 - 1), 'retention.bytes': '-1',
                 'segment.bytes': '52428800'},
                {'message.timestamp.difference.max.ms': '60000',
                 'segment.bytes': '1024', 'cleanup.policy': '',
                 'segment.ms': '1000', 'segment.jitter.ms': '5000'},
                {'compression.type': 'lz4', 'min.insync.replicas': '2',
                 'unclean.leader.election.enable': 'false',
                 'flush.messages': '1', 'preallocate': 'false',
                 'max.message.bytes': '10485760'}):
            self.assert_is_served(self.topic(1, settings))

    def test_late_requests_do_not_join_the_next_transaction(self):
        topic, given_up, used = self.topic(), self.connect(), self.connect()
        given_up.call('ApiVersions', 0)
        begun = used.call('InitProducerId', transactional_id='late',
                          transaction_timeout_ms=60_000)
        ids = {'transactional_id': 'late', 'producer_id': begun.producer_id,
               'producer_epoch': begun.producer_epoch}

        def add(connection):
            return errors.of(connection.call('AddOffsetsToTxn', group_id='late',
                                             **ids))

        def write(connection, sequence):
            records = batch(attributes=batches.TRANSACTIONAL, producer=(
                begun.producer_id, begun.producer_epoch, sequence))
            return errors.of(partition_of(connection.call(
                'Produce', 11, transactional_id='late',
                **produce((topic, 0, records)))))

        self.assertEqual('NONE', add(used))
        used.call('EndTxn', 4, committed=False, **ids)
        self.assertEqual(['CONCURRENT_TRANSACTIONS', 'NONE'],
                         [add(given_up), add(used)])
        used.call(
            'AddPartitionsToTxn',
            v3_and_below_topics=[{'name': topic.name, 'partitions': [0]}],
            **{f'v3_and_below_{name}': value for name, value in ids.items()})
        staged = given_up.call(
            'TxnOffsetCommit', 4, group_id='late', **ids,
            topics=[{'name': topic.name,
                     'partitions': [{'committed_offset': 1}]}])
        self.assertEqual('COORDINATOR_LOAD_IN_PROGRESS',
                         errors.of(staged.topics[0].partitions[0]))
        self.assertEqual(
            ['NOT_ENOUGH_REPLICAS', 'NONE', 'NOT_ENOUGH_REPLICAS'],
            [write(given_up, 0), write(used, 0), write(given_up, 1)])
        # A repetition shows that the client still reads the connection.
        self.assertEqual('NONE', write(given_up, 1))

    def test_after_an_abort_a_request_is_refused_as_a_whole(self):
        # Otherwise kafkajs uses the sequences of the stored batches again.
        topic, control, data = self.topic(12), self.connect(), self.connect()
        data.call('ApiVersions', 0)
        begun = control.call('InitProducerId', transactional_id='whole',
                             transaction_timeout_ms=60_000)
        ids = {'transactional_id': 'whole', 'producer_id': begun.producer_id,
               'producer_epoch': begun.producer_epoch}
        records = batch(attributes=batches.TRANSACTIONAL, producer=(
            begun.producer_id, begun.producer_epoch, 0))

        def write(partitions):
            answer = data.call(
                'Produce', 7, transactional_id='whole',
                **produce(*((topic, each, records) for each in partitions)))
            return {errors.of(each) for part in answer.responses
                    for each in part.partition_responses}

        control.call('AddOffsetsToTxn', group_id='whole', **ids)
        control.call('EndTxn', 4, committed=False, **ids)
        control.call(
            'AddPartitionsToTxn', v3_and_below_topics=[
                {'name': topic.name, 'partitions': list(range(12))}],
            **{f'v3_and_below_{name}': value for name, value in ids.items()})
        self.assertEqual({'NOT_ENOUGH_REPLICAS'}, write([11]))
        self.assertIn(write(range(12)), ({'NOT_ENOUGH_REPLICAS'}, {'NONE'}))
        self.assertEqual({'NONE'}, write(range(12)))


class FailoverTest(cluster.WireTest):
    """Broker 100 stays, and the leadership moves between the others."""

    flags = '--brokers 3'

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        run('barnabas config set cluster auto.leader.rebalance.enable=false')

    def described(self, topic, broker=100):
        answer = self.call('Metadata', broker=broker,
                           topics=[{'name': topic.name}])
        partition = partition_of(answer)
        self.assertIn(partition.leader_id,
                      [-1, *[listed.node_id for listed in answer.brokers]])
        return partition

    def end_of_epoch(self, topic, broker, epoch, current=-1):
        answer = partition_of(self.call(
            'OffsetForLeaderEpoch', broker=broker,
            **messages.end_of_epoch((topic, 0, epoch), current=current)))
        if answer.error_code:
            return errors.of(answer)
        return answer.leader_epoch, answer.end_offset

    def fail_over(self, topic, old, new):
        """Restarts the leader. Returns the epoch of the new leader."""
        wait_for('both replicas in sync',
                 lambda: len(self.described(topic).isr_nodes) == 2)
        run(f'barnabas dev kill {old}')
        wait_for('the new leader',
                 lambda: self.described(topic).leader_id == new)
        run(f'barnabas dev resume {old}')
        wait_for('its answers', lambda: isinstance(
            self.end_of_epoch(topic, new, 0), tuple))
        return self.described(topic, new).leader_epoch

    def test_each_epoch_ends_where_the_next_one_begins(self):
        topic = self.topic(replicas=(101, 102))
        self.produce(topic, batch([TIME] * 3), 101)
        empty = self.fail_over(topic, 101, 102)
        self.assertEqual((empty, 3), self.end_of_epoch(topic, 102, empty))
        last = self.fail_over(topic, 102, 101)
        wait_for('a record', lambda: self.produce(topic, batch(), 101) == 3)
        self.assertEqual((0, 3), self.end_of_epoch(topic, 101, 0))
        self.assertEqual(3, self.end_of_epoch(topic, 101, empty)[1])
        self.assertEqual((last, 4), self.end_of_epoch(topic, 101, last))
        # Only the present leader answers, and only in its present epoch.
        self.assertEqual('NOT_LEADER_OR_FOLLOWER',
                         self.end_of_epoch(topic, 102, 0))
        self.assertEqual('FENCED_LEADER_EPOCH',
                         self.end_of_epoch(topic, 101, 0, current=empty))
        self.assertEqual('UNKNOWN_LEADER_EPOCH',
                         self.end_of_epoch(topic, 101, 0, current=last + 1))

    def test_a_new_leader_knows_a_producer_with_timestamp_minus_1(self):
        topic = self.topic(replicas=(101, 102))
        repeated = batch([int(time.time() * 1000)], max_timestamp=-1,
                         producer=(1, 0, 0))
        self.assertEqual(0, self.produce(topic, repeated, 101))
        self.fail_over(topic, 101, 102)
        self.assertEqual(0, self.produce(topic, repeated, 102))

    def test_a_follower_names_the_leader_and_has_empty_records(self):
        topic = self.topic(replicas=(101, 102))

        def refusal():
            answer = self.call('Fetch', broker=102, **fetch((topic, 0, 0)))
            return errors.of(
                partition_of(answer)) == 'NOT_LEADER_OR_FOLLOWER' and answer
        answer = wait_for('the refusal', refusal)
        self.assertEqual(b'', partition_of(answer).records)
        self.assertEqual({'leader_id': 101, 'leader_epoch': 0},
                         partition_of(answer).current_leader)
        self.assertEqual([self.addresses[101]], [
            f'{node.host}:{node.port}' for node in answer.node_endpoints])

    def test_metadata_guesses_neither_leader_nor_epoch(self):
        topic = self.topic(replicas=(101,))
        first = self.described(topic, 101)
        run('barnabas dev kill 101')
        for broker in (100, 102):
            wait_for('no leader', lambda broker=broker: self.described(
                topic, broker).leader_id == -1)
            down = self.described(topic, broker)
            self.assertEqual('LEADER_NOT_AVAILABLE', errors.of(down))
            self.assertGreaterEqual(down.leader_epoch, first.leader_epoch)
        run('barnabas dev resume 101')
        epochs = set()
        for broker in self.addresses:
            wait_for('the leader', lambda broker=broker: self.described(
                topic, broker).leader_id == 101)
            epochs.add(self.described(topic, broker).leader_epoch)
        epoch, = epochs
        self.assertGreater(epoch, first.leader_epoch)
        wait_for('a fetch in that epoch', lambda: partition_of(self.call(
            'Fetch', broker=101, **fetch((topic, 0, 0), each={
                'current_leader_epoch': epoch}))).error_code == 0)


if __name__ == '__main__':
    cluster.main()
