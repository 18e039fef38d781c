"""The service Queues on three brokers, together with other features."""

import concurrent.futures
import os
import signal
import unittest

import grpc
from access.calls import METHODS, Client
from harness import dev_cluster
from harness.commands import ask, run, wait_for

LETTERS = 'errors.deadletterqueue.topic.name'
AT_ONCE = {'queue.backoff.min.ms': '0'}


def connect(cleanup):
    """Returns a client of each broker, by id."""
    return {int(node['id']): Client(cleanup(grpc.insecure_channel(
        node['endpoint']))) for node in ask('dev status')['nodes']
            if int(node['id']) >= 100}


def headers_of(record):
    return {each.name: each.value.decode() for each in record.headers}


def offsets_of(deliveries):
    return [each.record.offset for each in deliveries]


class QueuesTest(unittest.TestCase):
    """Each test has a topic with one partition, and a queue with its name."""

    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(dev_cluster.temporary('--brokers 3'))
        cls.brokers = connect(cls.enterClassContext)

    def setUp(self):
        self.name = self.id().rsplit('.test_')[1].replace('_', '-')
        self.change(f'topic create {self.name} -p 1')
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(20))
        self.leader = int(ask(f'topic describe {self.name} -p')[
            'partitions'][0]['partition']['leader'])
        self.use(min(self.brokers.keys() - {self.leader}))

    def use(self, broker):
        self.client = self.brokers[broker]

    def eventually(self, method, **fields):
        def attempt():
            reply = self.client.attempt(method, **fields)
            return None if reply.errors else reply
        return wait_for(method, attempt).message

    def change(self, command):
        """Runs a command, and waits until all brokers know its result."""
        run('barnabas ' + command)
        self.await_metadata()

    def await_metadata(self):
        def versions():
            return [each.call('DescribeCluster').metadata_version
                    for each in self.brokers.values()]
        newest = max(versions())
        wait_for('the metadata', lambda: min(versions()) >= newest)

    def create(self, **settings):
        return self.client.call(
            'CreateQueue', queue=self.name, topics=[self.name],
            settings=AT_ONCE | {key.replace('_', '.'): str(value)
                                for key, value in settings.items()})

    def batch(self, values, keys=None):
        records = [{'value': value} for value in values]
        for record, key in zip(records, keys or [], strict=False):
            record['key'] = key
        return {'topic': {'name': self.name}, 'partition': 0,
                'structured': {'records': records}}

    def produce(self, *values, keys=None):
        self.client.call('Produce', batches=[self.batch(values, keys)])

    def receive(self, count=100, **fields):
        """Repeats the call while a partition waits for the coordinator."""
        def attempt():
            reply = self.client.attempt('Receive', queue=self.name,
                                        records_max=count, **fields)
            self.assertIsNotNone(reply.message, reply)
            is_result = reply.message.deliveries or not reply.errors
            return reply if is_result else None
        return wait_for('Receive', attempt).message.deliveries

    def settle(self, deliveries, action, **fields):
        return self.client.attempt('Settle', queue=self.name, settlements=[
            {'token': each.token, 'action': 'SETTLE_ACTION_' + action, **fields}
            for each in deliveries])

    def progress(self):
        def attempt():
            reply = self.client.attempt('DescribeQueue', queue=self.name,
                                        records_max=10)
            self.assertIsNotNone(reply.message, reply)
            return [each for each in reply.message.partitions[:1]
                    if not each.HasField('error')]
        return wait_for('DescribeQueue', attempt)[0]

    def letters(self, count):
        wait_for('the letters', lambda: self.progress().dead_letters == count)
        return self.client.call(
            'Poll', topic={'name': 'dlq.' + self.name}, begin={'start': True}
        ).partitions[0].structured.records

    def test_any_broker_settles(self):
        self.assertTrue(self.create().created)
        self.assertFalse(self.create().created)
        self.produce(b'a', b'b', b'c')
        got = self.receive(worker_name='ann')
        self.assertEqual(['ann'] * 3,
                         [each.worker_name for each in self.progress().records])
        for broker, delivery in zip(self.brokers, got, strict=True):
            self.use(broker)
            for repeated in (False, True):
                [result] = self.settle([delivery], 'ACCEPT').message.results
                self.assertEqual((False, repeated), (result.HasField('error'),
                                                     result.already_finished))
        self.assertEqual((3, 3), (self.progress().start_offset,
                                  self.progress().accepted))

    def test_wrong_tokens_settle_nothing(self):
        self.create()
        self.client.call('CreateQueue', queue='other', topics=[self.name])
        self.produce(b'a')
        [foreign] = self.client.attempt('Receive', queue='other',
                                        wait_ms=20_000).message.deliveries
        [expired] = self.receive(lease_ms=1000)
        [latest] = self.receive(wait_ms=20_000)
        damaged = type(latest)(token=latest.token[:-1] + '!')
        results = self.settle([foreign, damaged, expired], 'ACCEPT').message
        for result, text in zip(results.results, (
                'another queue', 'not valid', 'has ended'), strict=True):
            self.assertIn(text, result.error.message)
        self.assertEqual((1, 2),
                         (self.progress().leased, latest.delivery_count))

    def test_packed_deliveries_are_settled_by_offset(self):
        self.create()
        values = [b'', b'x' * 200, b'y' * 70_000, b'd']
        self.produce(b'foreign', *values)
        self.receive(1)
        packed = self.client.attempt(
            'Receive', queue=self.name, records_max=9, wait_ms=20_000,
            packed=True).message.packed
        stored = self.client.call('Poll', topic={'name': self.name}, begin={
            'offset': 1}).partitions[0].structured
        self.assertEqual(stored, type(stored).FromString(packed.records))
        self.assertEqual([1] * 4, packed.delivery_counts)
        self.settle([packed], 'ACCEPT', offsets=[1])
        [result] = self.settle([packed], 'ACCEPT',
                               offsets=[4, 0, 1, 2, 2**63 - 1]).message.results
        self.assertEqual(
            [(0, True, False), (1, False, True), (2**63 - 1, True, False)],
            [(each.offset, each.HasField('error'), each.already_finished)
             for each in result.unsettled])
        for offsets, error in (([3, -1], 'INVALID_REQUEST'),
                               ([], 'INVALID_REQUEST'),
                               ([3] * 10_001, 'LIMIT_EXCEEDED')):
            self.assertEqual({error}, self.settle([packed], 'ACCEPT',
                                                  offsets=offsets).errors)
        self.assertEqual([0, 3], [each.offset
                                  for each in self.progress().records])

    def test_waiting_calls_get_one_record_each(self):
        self.create()
        calls = [self.pool.submit(self.brokers[100 + i % 3].attempt, 'Receive',
                                  queue=self.name, wait_ms=25_000)
                 for i in range(18)]
        for _ in range(6):
            self.produce(b'a', b'b', b'c')
        self.assertEqual(list(range(18)), sorted(
            call.result().message.deliveries[0].record.offset
            for call in calls))

    def test_a_cancelled_call_takes_no_record(self):
        self.create()
        path, request, _ = METHODS['Receive']
        call = self.client.channel.unary_unary(path).future(
            request(queue=self.name, wait_ms=25_000).SerializeToString())
        # Later calls on the connection arrive after it, and after its end.
        self.progress()
        call.cancel()
        self.progress()
        self.produce(b'a')
        self.assertEqual(1, self.receive(wait_ms=20_000)[0].delivery_count)

    def test_the_last_delivery_is_alone(self):
        self.create(share_delivery_count_limit=2)
        self.produce(b'a', b'b')
        self.settle(self.receive(), 'RELEASE')
        self.produce(b'c', b'd')
        got = [self.receive() for _ in range(3)]
        self.assertEqual([[0], [1], [2, 3]], list(map(offsets_of, got)))
        self.assertEqual([True, True, False],
                         [each[0].last_delivery for each in got])

    def test_a_response_fits_in_4_mib(self):
        self.create()
        for _ in range(4):
            self.produce(*[b'x' * 400] * 2000)
        self.produce(b'y' * 900_000)
        first = self.receive(10_000, wait_ms=20_000)
        self.assertTrue(5000 < len(first) < 8000, len(first))
        self.assertEqual(8000, len(first) + len(
            self.receive(10_000, bytes_max=1_300_000, wait_ms=20_000)))
        self.assertEqual([8000], offsets_of(self.receive(bytes_max=1)))

    def test_a_late_answer_of_the_leader_uses_no_delivery(self):
        self.change('config set cluster broker.session.timeout.ms=60s')
        self.addCleanup(self.change,
                        'config unset cluster broker.session.timeout.ms')
        self.create(share_record_lock_duration_ms=3_600_000)
        self.assertFalse(self.receive())
        self.produce(b'job')
        [pid] = [int(node['pid']) for node in ask('dev status')['nodes']
                 if int(node['id']) == self.leader]
        os.kill(pid, signal.SIGSTOP)
        try:
            reply = self.client.attempt('Receive', queue=self.name)
        finally:
            os.kill(pid, signal.SIGCONT)
        self.assertEqual({'REQUEST_TIMED_OUT'}, reply.errors)
        self.assertEqual([1], [each.delivery_count
                               for each in self.receive(wait_ms=20_000)])

    def test_only_committed_records_are_delivered(self):
        self.create()
        for value, commit in ((b'aborted', False), (b'committed', True)):
            made = self.eventually('InitProducer', transactional_id=self.name)
            producer = {'producer_id': made.producer_id,
                        'producer_epoch': made.producer_epoch}
            self.client.call('Produce', transactional_id=self.name, batches=[
                self.batch([value]) | {'producer': producer}])
            self.assertEqual([], offsets_of(self.receive()))
            self.assertIn('open transaction', self.progress().obstacle.message)
            self.client.call(
                'EndTransaction', commit=commit, await_visible=True,
                transaction={'transactional_id': self.name, **producer})
        got = self.receive(wait_ms=20_000)
        self.assertEqual([b'committed'], [each.record.value for each in got])
        self.settle(got, 'ACCEPT')
        self.assertEqual((0, 4), (self.progress().backlog,
                                  self.progress().start_offset))

    def test_order_per_key(self):
        self.create(queue_order='key')
        self.produce(b'1', b'2', b'3', b'4', keys=[b'a', b'a', b'b'])
        first, *others = self.receive()
        self.assertEqual([0, 2, 3], offsets_of([first, *others]))
        self.settle([first], 'RELEASE')
        self.assertEqual([0], offsets_of(again := self.receive()))
        self.settle(again, 'ACCEPT')
        self.assertEqual([1], offsets_of(self.receive()))

    def test_letters_wait_for_their_topic(self):
        self.create()
        topic = 'topic/dlq.' + self.name
        self.change(f'config set {topic} '
                    'errors.deadletterqueue.group.enable=false')
        self.produce(b'a', keys=[b'k'])
        self.settle(self.receive(), 'REJECT', reason='no address')
        wait_for('the finding', lambda: 'DEAD_LETTERS_BLOCKED' in run(
            'barnabas cluster health -o json', check=False).stdout)
        self.assertIn('does not permit', self.progress().obstacle.message)
        self.change(f'config set {topic} '
                    'errors.deadletterqueue.group.enable=true')
        [letter] = self.letters(1)
        self.assertEqual((b'k', b'a'), (letter.key, letter.value))
        self.assertLessEqual(
            {'__dlq.errors.offset': '0', '__dlq.errors.group': self.name,
             '__dlq.errors.message': 'no address',
             'barnabas.dlq.cause': 'rejected'}.items(),
            headers_of(letter).items())
        wait_for('health', lambda: run('barnabas cluster health',
                                       check=False).returncode == 0)

    def test_a_refused_letter_has_headers_only(self):
        self.create()
        self.change(f'config set topic/dlq.{self.name} max.message.bytes=2000')
        self.produce(b'a', b'x' * 5000, b'c')
        self.settle(self.receive(), 'REJECT')
        letters = self.letters(3)
        self.assertEqual([b'a', b'', b'c'], [each.value for each in letters])
        self.assertIn('refused', headers_of(letters[1])['barnabas.dlq.omitted'])

    def test_a_trim_is_counted(self):
        self.create()
        self.produce(*[b'a'] * 6)
        accepted, released = self.receive(2)
        self.settle([accepted], 'ACCEPT')
        self.settle([released], 'RELEASE', delay_ms=600_000)
        self.change(f'topic trim {self.name} -o 4 --yes')
        wait_for('the count', lambda: self.progress().removed == 3)
        self.assertEqual([4, 5], offsets_of(self.receive()))
        reply = self.client.attempt('Requeue', queue=self.name, offsets=[4, 0],
                                    topic={'name': self.name})
        self.assertEqual({'OFFSET_OUT_OF_RANGE'}, reply.errors)
        self.assertTrue(reply.message.results[0].already_unfinished)
        wait_for('the finding', lambda: 'RECORDS_LOST' in run(
            'barnabas cluster health -o json', check=False).stdout)
        run(f'barnabas cluster confirm-loss "queue {self.name}" --yes')

    def test_compacted_records_are_finished(self):
        self.change(f'config set topic/{self.name} cleanup.policy=compact '
                    '--yes')
        self.create()
        self.produce(b'1', b'2', keys=[b'a', b'b'])
        self.settle(self.receive(), 'RELEASE')
        self.produce(b'3', b'4', keys=[b'a', b'a'])
        run(f'barnabas topic compact {self.name} --wait')
        self.assertEqual([1, 3], offsets_of(self.receive()))
        self.assertEqual((1, 0), (self.progress().start_offset,
                                  self.progress().backlog))

    def test_a_dry_redrive_notices_compaction(self):
        self.change(f'config set topic/{self.name} cleanup.policy=compact '
                    '--yes')
        self.create()
        self.produce(b'1', b'2', keys=[b'a', b'b'])
        self.settle(self.receive(), 'REJECT')
        self.letters(2)
        self.produce(b'3', keys=[b'b'])
        run(f'barnabas topic compact {self.name} --wait')
        self.assertIn('no longer has the record 1', run(
            f'barnabas queue redrive {self.name} --dry-run',
            check=False).stderr)
        self.assertEqual([2], offsets_of(self.receive()))

    def test_the_start_is_that_of_the_creation(self):
        self.produce(b'old')
        self.create(share_auto_offset_reset='latest')
        self.produce(b'new')
        self.assertEqual([1], offsets_of(self.receive()))
        run(f'barnabas topic alter {self.name} -p 2 --yes && '
            f'echo added | barnabas produce {self.name} -p 1 -q')
        self.assertEqual(b'added',
                         self.receive(wait_ms=20_000)[0].record.value)

    def test_a_deleted_queue_leaves_nothing(self):
        self.create(queue_order='key')
        self.produce(b'a')
        old = self.receive()
        self.client.call('DeleteQueue', queue=self.name)
        self.assertEqual({'UNKNOWN_QUEUE'},
                         self.client.attempt('Receive', queue=self.name).errors)
        self.await_metadata()
        self.use(self.leader)
        self.create()
        self.assertEqual('none', self.client.call(
            'DescribeQueue', queue=self.name).settings['queue.order'])
        self.assertEqual({'INVALID_REQUEST'}, self.settle(old, 'ACCEPT').errors)
        self.assertEqual(1, self.receive()[0].delivery_count)

    def test_a_quota_delays_deliveries(self):
        self.create()
        self.produce(*[b'x' * 100_000] * 3)
        run("barnabas quota set 'user=<default>' consumer_byte_rate=1KiB")
        self.addCleanup(run, "barnabas quota delete 'user=<default>'")
        wait_for('the quota', lambda: 'QUOTA_EXCEEDED' in self.client.attempt(
            'Receive', queue=self.name).errors)

    def test_bad_creations_change_nothing(self):
        for settings, text in (
                ({LETTERS: self.name}, 'cannot get its dead letters'),
                ({LETTERS: 'a b'}, 'dead-letter topic'),
                ({'queue.backoff.max.ms': '999'}, '1000 exceeds'),
                ({'share.assignment.interval.ms': '9'}, 'not supported'),
                ({'queue.oder': 'key'}, 'queue.order'),
                ({'share.auto.offset.reset': 'by_duration:1h'}, 'PT1H')):
            self.assertIn(text, self.client.attempt(
                'CreateQueue', queue=self.name, topics=[self.name],
                settings=settings).text)
        self.assertIn('cannot end with', self.client.attempt(
            'CreateQueue', queue=self.name + '.redrive',
            topics=[self.name]).text)
        self.assertNotIn(self.name, self.client.attempt('ListQueues').text)
        self.assertNotIn('dlq.' + self.name,
                         self.client.attempt('ListTopics').text)

    def test_z_the_next_leader_keeps_leases_and_delays(self):
        self.create()
        self.produce(b'a', b'b', b'c', b'd')
        held, accepted, delayed = self.receive(3, lease_ms=600_000)
        self.settle([accepted], 'ACCEPT')
        self.settle([delayed], 'RELEASE', delay_ms=600_000)
        run(f'barnabas dev kill {self.leader}')
        self.addCleanup(run, f'barnabas dev resume {self.leader}')
        self.assertEqual([3], offsets_of(self.client.attempt(
            'Receive', queue=self.name, records_max=9,
            wait_ms=25_000).message.deliveries))
        wait_for('the result', lambda: not self.settle([held], 'ACCEPT').errors)
        self.assertEqual((2, 1), (self.progress().accepted,
                                  self.progress().delayed))


class RestartTest(unittest.TestCase):

    def test_a_log_start_from_before_a_restart_is_believed(self):
        self.enterContext(dev_cluster.running('--brokers 3'))
        run('barnabas topic create jobs -p 1 -c retention.ms=1 && '
            'seq 3 | barnabas produce jobs')
        brokers = connect(self.enterContext)
        wait_for('retention', lambda: all(
            'OFFSET_OUT_OF_RANGE' in self.read_first(each).errors
            for each in brokers.values()))
        run('barnabas config set topic/jobs retention.ms=-1 && '
            'barnabas dev stop && barnabas dev start && '
            'barnabas queue create q --topic jobs')
        wait_for('the refusal', lambda: brokers[100].attempt(
            'Requeue', queue='q', topic={'name': 'jobs'},
            offsets=[0]).errors == {'OFFSET_OUT_OF_RANGE'})

    def read_first(self, broker):
        session = {'session': 1, 'topic': {'name': 'jobs'},
                   'begin': {'offset': 0}, 'any_replica': True}
        with broker.open('FetchStream', {'open': {'credit_bytes': 1024}},
                         {'add': session}) as stream:
            stream.send(add={'session': 2, 'topic': {'name': 'none'}})
            return stream.read()


class LevelTest(unittest.TestCase):

    def test_queues_need_their_level(self):
        self.enterContext(dev_cluster.temporary('--metadata-level 14'))
        client = connect(self.enterContext)[100]
        run('barnabas topic create jobs')
        self.assertEqual({'UNSUPPORTED_FEATURE'}, client.attempt(
            'CreateQueue', queue='q', topics=['jobs']).errors)
        run('barnabas cluster features upgrade metadata --yes')
        client.call('CreateQueue', queue='q', topics=['jobs'])


if __name__ == '__main__':
    dev_cluster.main()
