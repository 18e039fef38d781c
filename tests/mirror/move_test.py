"""Moves a cluster with SASL and ACLs onto three brokers, under load.

The tests of MoveTest are the steps of one move, so each needs the earlier ones.
"""

import itertools
import random
import unittest

import sources
from harness.commands import PATIENCE_S, run, wait_for
from kafka import clients, installed
from mirrors import Mirror
from sides import Load, Side, numbered, send

CODECS = ('none', 'gzip', 'snappy', 'lz4', 'zstd')
DAY_MS = 24 * 3600 * 1000
LARGE_BYTES = 2 << 20


def fill_codecs(side):
    side.create_topic('codecs')
    for codec in CODECS:
        side.send('codecs', [
            *numbered(50, codec * 20), {'key': None, 'value': ''},
            {'key': '', 'value': None},
            {'value': 'größer', 'headers': [('a', '1'), ('a', None)]},
        ], compression_type=codec, enable_idempotence='true')


def fill_compacted(side):
    """Each key remains once, so further compactions change nothing."""
    side.create_topic('compacted', cleanup_policy='compact', segment_ms=100,
                      min_cleanable_dirty_ratio=0)
    for records in (numbered(20, 'first'), numbered(10, 'second'),
                    numbered(20, 'third')[15:], numbered(10, 'fourth'),
                    [{'key': 'key-3', 'value': None}]):
        side.send('compacted', records)
    numbers = itertools.count()

    def is_compacted():
        # Only a further record closes the segment.
        side.send('compacted', [{'key': f'new-{next(numbers)}', 'value': 'x'}])
        keys = [each.key for each in side.records('compacted')]
        return len(keys) == len(set(keys))
    wait_for('the compaction', is_compacted)


def fill_transactions(side, topic):
    """Commits 15 records. The log begins and ends with aborted ones."""
    side.create_topic(topic)
    producers = [side.producer(transactional_id=f'{topic}-{number}')
                 for number in range(2)]
    for _ in range(3):
        aborting, committing = producers
        for producer in producers:
            producer.begin_transaction()
        send(aborting, topic, numbered(5, 'aborted'))
        send(committing, topic, numbered(5, 'committed'))
        send(aborting, topic, numbered(5, 'aborted'))
        committing.commit_transaction(PATIENCE_S)
        aborting.abort_transaction(PATIENCE_S)
        producers.reverse()
    wait_for('all markers', lambda: side.bounds(topic) == [(0, 51)])


def fill(side):
    side.create_topic('orders', 3)
    side.send('orders', numbered(300))
    side.create_topic('empty', 2)
    side.create_topic('large', max_message_bytes=2 * LARGE_BYTES)
    side.send('large',
              [{'value': random.Random(1).randbytes(LARGE_BYTES // 2).hex()}],
              message_max_bytes=2 * LARGE_BYTES)
    old = [{**each, 'timestamp': clients.now_ms() - 60 * DAY_MS}
           for each in numbered(10)]
    for topic, kind in (('archive', 'CreateTime'), ('timed', 'LogAppendTime')):
        side.create_topic(topic, message_timestamp_type=kind)
        side.send(topic, old)
    for topic, start in (('trimmed', 130), ('drained', 200)):
        side.create_topic(topic)
        for _ in range(2):
            side.send(topic, numbered(100), compression_type='zstd')
        side.trim(topic, start)
    fill_codecs(side)
    fill_compacted(side)
    fill_transactions(side, 'ledger')


def grant_rights(side):
    side.allow('shop', 'topic', 'orders', 'write')
    side.allow('billing', 'topic', 'orders', 'read')
    side.allow('billing', 'group', 'billing', 'read')
    side.allow('mover', 'topic', '*', 'read', 'describe_configs')
    side.allow('mover', 'group', '*', 'describe')
    side.allow('mover', 'broker', 'kafka-cluster', 'alter', 'describe_configs')


def state_of(side):
    return {'acls': side.acls(), 'groups': side.groups(),
            'offsets': side.offsets('billing', 'orders'),
            **{topic: (side.bounds(topic), side.settings_of(topic))
               for topic in side.topics()}}


def read_orders(consumer, count):
    """Commits the next records, and returns their partitions and offsets."""
    consumer.subscribe(['orders'])
    records = consumer.consume(count, PATIENCE_S)
    assert [each.error() for each in records] == [None] * count
    consumer.commit(asynchronous=False)
    return [(each.partition(), each.offset()) for each in records]


class MoveTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        prefix = '' if sources.KIND == sources.BARNABAS else 'log.'
        cls.source = Side(cls.enterClassContext(sources.start(
            sasl=True, authorizer=True, users=['shop', 'billing', 'mover'],
            properties={f'{prefix}retention.ms': 90 * DAY_MS})))
        cls.target = Side(cls.enterClassContext(sources.start(
            sources.BARNABAS, nodes=3, sasl=True, authorizer=True,
            users=['shop', 'billing'])))
        cls.mirror = cls.enterClassContext(Mirror(
            'old', cls.source.cluster, cls.target.cluster, user='mover',
            mechanism='SCRAM-SHA-512'))
        grant_rights(cls.source)
        fill(cls.source)
        with cls.source.consumer('billing', 'billing') as consumer:
            cls.billed = read_orders(consumer, 70)

    def equal_records(self, topic):
        return sources.equal_records(self.source, self.target, topic)

    def await_count(self, topic, count):
        wait_for(f'{count} records in {topic}',
                 lambda: len(self.target.records(topic)) >= count)
        self.assertEqual(count, len(self.equal_records(topic)))

    def test_1_the_first_copy_does_not_change_the_source(self):
        before = state_of(self.source)
        flags = f'--source {self.source.cluster.address} --access -vv --trace'
        self.assertIn('passwords', self.mirror.call('check', f'{flags} --scan'))
        self.assertIn('--accept', self.mirror.call('create', flags, fails=True))
        self.mirror.create("--topics '.*' --groups '.*' --access")
        self.mirror.call('run', '-e -vv --trace')
        self.mirror.call('verify')
        self.mirror.call('promote', '--dry-run')
        self.assertIn('--yes', self.mirror.call('promote', fails=True))
        self.assertEqual(before, state_of(self.source))

    def test_2_kcat_prints_the_same_records(self):
        for topic, count in {'orders': 300, 'empty': 0, 'large': 1,
                             'archive': 10, 'trimmed': 70, 'drained': 0,
                             'codecs': 53 * len(CODECS), 'ledger': 15}.items():
            with self.subTest(topic):
                self.assertEqual(count, len(self.equal_records(topic)))

    def test_2_append_times_are_those_of_the_source(self):
        self.assertEqual({'logappend'}, {
            each.timestamp_type for each in self.equal_records('timed')})

    def test_2_a_compacted_topic_keeps_its_gaps_and_tombstones(self):
        values = {each.offset: each.value
                  for each in self.equal_records('compacted')}
        self.assertEqual([*range(10, 15), 30], list(values)[:6])
        self.assertIsNone(values[45])

    def test_2_logs_start_and_end_at_the_same_offsets(self):
        for topic in self.source.topics():
            with self.subTest(topic):
                self.assertEqual(self.source.bounds(topic),
                                 self.target.bounds(topic))

    def test_2_the_group_has_the_same_offsets(self):
        self.assertEqual(self.source.offsets('billing', 'orders'),
                         self.target.offsets('billing', 'orders'))

    def test_2_the_target_chooses_the_replicas(self):
        self.assertEqual(3, len(self.target.topics()['orders'][0].replicas))

    def test_2_producers_do_not_change_the_copy(self):
        for settings in ({'acks': 1}, {'enable_idempotence': 'true'},
                         {'transactional_id': 'early'}):
            with self.subTest(settings):
                self.assertEqual('POLICY_VIOLATION',
                                 self.target.refusal('archive', **settings))
        for flags in ('', '--transactional-id native'):
            with self.subTest(flags):
                self.assertIn('READ_ONLY_TOPIC', self.target.cluster.barnabas(
                    f'produce archive {flags}', feed='a\n', check=False).stderr)
        # A marker would also take an offset.
        wait_for('the end of the transactions', lambda: not (
            self.target.cluster.barnabas('txn list --open -o name').stdout))
        self.assertEqual([(0, 10)], self.target.bounds('archive'))

    def test_3_new_topics_and_partitions_are_copied(self):
        runner = self.mirror.start()
        self.source.send('empty', numbered(10))
        self.await_count('empty', 10)
        self.source.add_partitions('empty', 4)
        self.source.create_topic('later', 2, retention_bytes=1 << 30)
        for topic, partitions, count in (('empty', 4, 50), ('later', 2, 40)):
            self.source.send(topic, numbered(40))
            self.target.await_partitions(topic, partitions)
            self.await_count(topic, count)
        self.assertEqual(str(1 << 30),
                         self.target.settings_of('later')['retention.bytes'])
        runner.stop()

    def test_3_an_open_transaction_delays_only_its_partition(self):
        self.source.create_topic('open', 2)
        producer = self.source.producer(transactional_id='open',
                                        transaction_timeout_ms=600000)
        self.source.send('open', [{'value': 'before', 'partition': 0}])
        producer.begin_transaction()
        send(producer, 'open', [{'value': 'inside', 'partition': 0}])
        self.source.send('open', [{'value': 'after', 'partition': number}
                                  for number in range(2)])
        runner = self.mirror.start()
        self.target.await_partitions('open', 2)
        self.await_count('open', 2)
        producer.commit_transaction(PATIENCE_S)
        self.await_count('open', 4)
        runner.stop()

    @unittest.skipIf(sources.KIND == sources.BARNABAS,
                     'Barnabas handles damage in its own logs')
    def test_3_a_damaged_batch_stops_the_topic_until_it_is_resumed(self):
        old, new, mirror = self.source.cluster, self.target.cluster, self.mirror
        self.source.create_topic('damaged')
        self.source.send('damaged', numbered(10))
        mirror.call('run', '-e')
        self.source.send('damaged', [{'value': 'intact'}])
        segment, = old.data(old.ids[0]).glob('damaged-0/*.log')
        intact = segment.read_bytes()
        segment.write_bytes(intact.replace(b'intact', b'broken'))
        self.assertIn('checksum', mirror.call('run', '-e', fails=True))
        self.assertEqual(('stopped', 10),
                         (mirror.state('damaged'), new.end('damaged')))
        segment.write_bytes(intact)
        mirror.call('resume', 'damaged')
        mirror.call('run', '-e')
        self.assertEqual('intact', self.equal_records('damaged')[-1].value)

    def test_3_the_log_start_follows_in_an_idle_partition(self):
        self.source.trim('trimmed', 150)
        self.mirror.call('run', '-e')
        self.assertEqual(50, len(self.equal_records('trimmed')))

    def test_4_promotion_refuses_a_group_with_members(self):
        with self.source.consumer('billing', 'billing') as consumer:
            self.billed.extend(read_orders(consumer, 55))
            self.assertRegex(self.mirror.call('promote', '--yes', fails=True),
                             'billing.*members')
        self.assertIsNone(self.source.refusal('orders', 'shop'))

    def test_5_promotion_under_load_loses_no_record(self):
        with Load(self.source, 'orders', user='shop') as load:
            self.mirror.call('run', '-e')
            runner = self.mirror.start()
            self.mirror.call('verify')
            with self.source.consumer('billing', 'billing') as consumer:
                self.billed.extend(read_orders(consumer, 33))
            self.assertFalse(load.refusals)
            self.mirror.call('promote', '--yes -vv --trace')
        self.assertEqual({'TOPIC_AUTHORIZATION_FAILED'}, load.refusals)
        self.assertFalse(load.missing_in(self.target.records('orders')))
        for topic in self.source.topics():
            self.assertEqual('promoted', self.mirror.state(topic))
            self.equal_records(topic)
        runner.stop()

    def test_6_the_group_continues_with_its_next_record(self):
        places = [(each.partition, each.offset)
                  for each in self.source.records('orders')]
        with self.target.consumer('billing', 'billing') as consumer:
            rest = read_orders(consumer, len(places) - len(self.billed))
        self.assertCountEqual(places, self.billed + rest)

    def test_6_the_default_retention_of_the_source_still_applies(self):
        self.assertEqual(str(90 * DAY_MS),
                         self.target.settings_of('archive')['retention.ms'])

    def test_7_producers_continue_with_their_rights_at_the_next_offset(self):
        self.assertEqual([self.source.bounds('orders')[0][1]], self.target.send(
            'orders', [{'value': 'moved', 'partition': 0}], user='shop'))
        self.assertEqual([200], self.target.send('drained', numbered(1)))
        self.assertEqual('TOPIC_AUTHORIZATION_FAILED',
                         self.target.refusal('orders', 'billing'))

    def test_8_the_password_is_neither_printed_nor_stored(self):
        password = sources.password_of('mover')
        self.mirror.call('describe', '-o json')
        self.assertNotIn(password, self.mirror.all_output())
        found = run(['grep', '-rlF', password, self.target.cluster.folder],
                    check=False)
        self.assertEqual((1, ''), (found.returncode, found.stdout))

    def test_9_kafka_go_reads_over_gaps_before_and_after_promotion(self):
        """It fails on empty batches. Its driver cannot log in."""
        target = Side(self.enterContext(sources.start(sources.BARNABAS)))
        mirror = self.enterContext(
            Mirror('gaps', self.source.cluster, target.cluster))
        fill_transactions(self.source, 'gaps')
        topics = ['gaps', 'compacted', 'trimmed']
        mirror.create(f"--topics '{'|'.join(topics)}'")
        mirror.call('run', '-e')

        def join(group):
            return self.enterContext(clients.Member(
                'kafka-go', target.cluster.address, group, topics))

        def check(member):
            expected = {(topic, each.partition, each.offset): each.value
                        for topic in topics for each in target.records(topic)}
            self.assertEqual(expected, {
                place: record.value for place, record in
                member.await_records(len(expected)).items()})

        early = join('early')
        check(early)
        mirror.call('promote', '--yes')
        late = join('late')
        check(late)
        self.assertEqual([51], target.send('gaps', numbered(1)))
        for member in (early, late):
            check(member)
            member.finish()


if __name__ == '__main__':
    installed.skip_unless('go')
    sources.main()
