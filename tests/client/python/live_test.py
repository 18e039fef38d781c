"""Tests the package and the programs of its documents on three brokers."""

import asyncio
import concurrent.futures
import contextlib
import datetime
import os
import signal
import socket
import threading
import time
import unittest
import unittest.mock

import barnabas
import grpc
import live_cluster
from barnabas import ErrorCode
from harness import commands, dev_cluster, kafka_connection
from harness.commands import run, wait_for
from live_cluster import PATIENCE_S, programs_of, stored_values

BROKERS = {}


def setUpModule():
    BROKERS.update(unittest.enterModuleContext(live_cluster.start()))


def in_sync(address):
    found = commands.ask(
        f'-b {address} rpc Discovery/DescribeTopics -d '
        """'{"includeInternal": true}'""")
    return all(len(partition['isr']) == len(partition['replicas'])
               for each in found['topics']
               for partition in each['topic']['partitions'])


@contextlib.contextmanager
def only_reachable(address):
    """Yields another name of a broker. Advertised addresses stay silent."""
    alias = address.replace('localhost', '127.0.0.1')
    assert alias not in BROKERS.values()
    connect = grpc.insecure_channel
    with socket.create_server(('127.0.0.1', 0)) as silent:
        nowhere = '127.0.0.1:%d' % silent.getsockname()[1]
        with unittest.mock.patch(
                'grpc.insecure_channel', lambda target, options: connect(
                    target if target.endswith(alias) else nowhere, options)):
            yield alias


class LiveTest(unittest.TestCase):

    def setUp(self):
        self.address = BROKERS[min(BROKERS)]
        # For the topic and the group.
        self.name = self._testMethodName
        self.admin = self.enterContext(barnabas.Admin(self.address))

    def fill(self, count, partitions=1):
        self.admin.create_topic(self.name, partitions)
        with barnabas.Producer(self.address) as producer:
            for number in range(count):
                producer.send(self.name, str(number),
                              partition=number % partitions)

    def delete_everywhere(self, topic):
        self.admin.delete_topic(topic)
        for address in BROKERS.values():
            with barnabas.Admin(address) as admin:
                wait_for('the deletion', lambda: not admin.list_topics(topic),
                         PATIENCE_S)

    def consumer(self, **options):
        return barnabas.Consumer(self.address, self.name, group=self.name,
                                 **options)

    def committed(self):
        return self.admin.get_offsets(self.name).get((self.name, 0))

    @contextlib.contextmanager
    def raises(self, code, kind=barnabas.Error):
        with self.assertRaises(kind) as raised:
            yield
        self.assertEqual(code, raised.exception.code, raised.exception)
        self.assertTrue(raised.exception.hint)

    def fail_broker(self, broker, how=signal.SIGKILL):
        def recover():
            run(f'barnabas dev resume {broker}')
            for address in BROKERS.values():
                wait_for('all replicas in sync', lambda at=address: in_sync(at),
                         PATIENCE_S)
        os.kill(dev_cluster.pid_of(broker), how)
        self.addCleanup(recover)

    def test_topics(self):
        admin, name = self.admin, self.name
        admin.create_topic(name, 2, replication_factor=2,
                           settings={'retention.ms': 60000})
        with self.raises(ErrorCode.TOPIC_ALREADY_EXISTS,
                         barnabas.AlreadyExistsError):
            admin.create_topic(name)
        with barnabas.Producer(self.address) as producer:
            with self.raises(ErrorCode.UNKNOWN_PARTITION):
                producer.send(name, 'a', partition=2)
            admin.add_partitions(name, total=3)
            self.assertEqual((name, 2, 0),
                             producer.send(name, 'a', partition=2).result())
        admin.alter_topic(name, {'retention.ms': None, 'segment.ms': 70000})
        topic = admin.describe_topic(name)
        self.assertEqual({'segment.ms': '70000'}, topic.settings)
        self.assertEqual([2] * 3, [len(p.replicas) for p in topic.partitions])
        self.assertEqual([name], admin.list_topics('test_topic.'))
        admin.delete_topic(name)
        with self.raises(ErrorCode.UNKNOWN_TOPIC, barnabas.NotFoundError):
            admin.describe_topic(name)
        with (self.raises(ErrorCode.UNKNOWN_TOPIC, barnabas.NotFoundError),
              barnabas.Producer(self.address) as producer):
            producer.send(name, 'a')

    def test_producer_continues_in_a_recreated_topic(self):
        with barnabas.Producer(self.address) as producer:
            for _ in range(2):
                self.admin.create_topic(self.name, 1)
                self.assertEqual(
                    0, producer.send(self.name, 'a').result().offset)
                self.delete_everywhere(self.name)

    def test_buffered_records_move_to_the_partitions_of_a_new_topic(self):
        self.admin.create_topic(self.name, 6)
        keys = [str(number % 10) for number in range(30)]
        with barnabas.Producer(self.address, linger=100) as producer:
            sent = [producer.send(self.name, '', key=key) for key in keys]
            kept, gone = (producer.send(self.name, '', partition=number)
                          for number in (3, 5))
            self.delete_everywhere(self.name)
            self.admin.create_topic(self.name, 4)
            with self.raises(ErrorCode.UNKNOWN_PARTITION):
                producer.flush(PATIENCE_S)
        self.assertEqual((3, True), (kept.result().partition,
                                     bool(gone.exception())))
        for index, key in enumerate(keys):
            self.assertEqual(barnabas.partition_for_key(key.encode(), 4),
                             sent[index].result().partition)
        for earlier, later in zip(sent, sent[10:], strict=False):
            self.assertLess(earlier.result().offset, later.result().offset)

    def test_producer_fails_only_invalid_records(self):
        self.admin.create_topic(self.name, 1, settings={
            'cleanup.policy': 'compact', 'max.message.bytes': 1024})
        with barnabas.Producer(self.address, linger=0.2) as producer:
            sent = [producer.send(self.name, 'x' * size, key=key)
                    for key, size in (('a', 600), (None, 1), ('b', 2000),
                                      ('c', 601))]
            with self.raises(ErrorCode.INVALID_RECORD):
                sent[1].result()
            with self.assertRaisesRegex(barnabas.Error, '1024') as raised:
                sent[2].result()
            self.assertNotIn('a key', raised.exception.hint)
        self.assertEqual(['x' * 600, 'x' * 601], stored_values(self.name))

    def test_producer_stores_each_record_once_when_the_leader_is_killed(self):
        self.admin.create_topic(self.name, 1)
        leader = self.admin.describe_topic(self.name).partitions[0].leader
        values = [str(number) for number in range(5000)]
        sent = []
        with barnabas.Producer(BROKERS[leader], batch_bytes=40_000,
                               buffer_bytes=200_000) as producer:
            for value in values:
                sent.append(producer.send(self.name, value))
                if value == '2000':
                    self.fail_broker(leader)
        self.assertEqual(values, [str(each.result().offset) for each in sent])
        self.assertEqual(values, stored_values(self.name))

    def test_clients_leave_a_paused_broker(self):
        self.fill(0)
        leader = self.admin.describe_topic(self.name).partitions[0].leader
        self.address = BROKERS[leader]
        with (barnabas.Producer(self.address,
                                request_timeout=2 * PATIENCE_S) as producer,
              barnabas.Reader(self.address, self.name) as reader,
              self.consumer(session_timeout=6) as consumer):
            producer.send(self.name, 'before')
            self.assertEqual(b'before', next(iter(consumer)).value)
            consumer.commit()
            list(reader.records(limit=1))
            self.fail_broker(leader, signal.SIGSTOP)
            producer.send(self.name, 'after').result(PATIENCE_S)
            self.assertEqual(b'after', next(iter(reader)).value)
            self.assertEqual(b'after', next(iter(consumer)).value)

    def test_records_keep_their_fields_with_asyncio(self):
        headers = [('h', None), ('h', b''), ('é', b'\xff')]
        fields = [(None, b''), (b'', None), (b'\xff', bytes(5 << 20))]

        async def main():
            async with barnabas.AsyncAdmin(self.address) as admin:
                await admin.create_topic(
                    self.name, 1, settings={'max.message.bytes': 8 << 20})
            async with barnabas.AsyncProducer(self.address) as producer:
                await asyncio.gather(*[
                    await producer.send(self.name, value, key=key,
                                        headers=headers, timestamp_ms=5)
                    for key, value in fields])
            async with barnabas.AsyncConsumer(
                    self.address, pattern='test_records_.*',
                    group=self.name) as consumer:
                return [record async for batch in consumer.batches(limit=3)
                        for record in batch]
        self.assertTrue(asyncio.run(main()) == [
            (self.name, 0, offset, 5, key, value, headers)
            for offset, (key, value) in enumerate(fields)])
        self.assertEqual(3, self.committed())

    def test_each_end_of_a_loop_commits_exactly(self):
        self.fill(100)
        with self.consumer(records_max=4) as consumer:
            self.assertEqual(10, len(list(consumer.records(limit=10))))
        self.assertEqual(10, self.committed())
        with self.assertRaises(KeyError), self.consumer() as consumer:
            for record in consumer:
                if record.offset == 20:
                    raise KeyError
        self.assertEqual(20, self.committed())
        with self.consumer() as consumer:
            for record in consumer:
                if record.offset == 25:
                    consumer.commit()
                    self.assertEqual(26, self.committed())
                if record.offset == 30:
                    break
        self.assertEqual(30, self.committed())
        with self.consumer() as consumer:
            for record in consumer:
                if record.offset == 39:
                    consumer.stop()
        self.assertEqual(40, self.committed())
        with self.consumer() as consumer:
            self.assertEqual(list(range(40, 100)),
                             [r.offset for r in consumer.records(limit=60)])
            self.assertEqual([], list(consumer.records(timeout=0.1)))
        self.assertEqual(100, self.committed())
        self.assertEqual('empty', self.admin.describe_group(self.name).state)

    def test_members_hand_over_partitions_without_duplicates(self):
        self.fill(0, partitions=4)
        seen, changes, sent = [], [], []
        first = self.consumer(on_rebalance=changes.append)
        second = self.consumer()
        shared = threading.Event()

        def consume(consumer):
            with consumer:
                for record in consumer:
                    seen.append((self.name, record.partition, record.offset))
                    if consumer is second:
                        shared.set()

        def produce_until(condition):
            def step():
                sent.extend(producer.send(self.name, '', partition=number % 4)
                            for number in range(20))
                return condition()
            wait_for('a member', step, PATIENCE_S)

        with (concurrent.futures.ThreadPoolExecutor() as pool,
              barnabas.Producer(self.address) as producer):
            try:
                loops = [pool.submit(consume, first)]
                produce_until(lambda: seen)
                loops.append(pool.submit(consume, second))
                produce_until(shared.is_set)
                first.stop()
                produce_until(loops[0].done)
                wait_for('all records', lambda: len(set(seen)) == len(sent),
                         PATIENCE_S)
            finally:
                first.stop()
                second.stop()
        for loop in loops:
            loop.result()
        self.assertCountEqual([each.result() for each in sent], seen)
        self.assertEqual([2, 2], [len(c.revoked) for c in changes if c.revoked])

    def test_a_slow_handler_loses_its_partition_and_joins_again(self):
        self.fill(1)
        with self.consumer(handling_timeout=2) as consumer:
            for _ in consumer.records(limit=1):
                wait_for('an empty group', lambda: (
                    not self.admin.describe_group(self.name).members),
                    PATIENCE_S)
                self.assertRaises(barnabas.CommitError, consumer.commit)
            self.assertEqual(0, next(iter(consumer)).offset)

    def test_resets_are_reported(self):
        self.fill(10)
        resets = []
        with self.consumer(begin=2, on_reset=resets.append) as consumer:
            list(consumer.records(limit=1))
        run(f'barnabas topic trim {self.name} --to 7 --yes')
        with (self.raises(ErrorCode.OFFSET_OUT_OF_RANGE),
              self.consumer(fail_out_of_range=True) as consumer):
            next(iter(consumer))
        with self.consumer(on_reset=resets.append) as consumer:
            self.assertEqual(7, next(iter(consumer)).offset)
        self.assertEqual([(None, 2), (3, 7)],
                         [(r.old_offset, r.new_offset) for r in resets])

    def test_a_consumer_outlives_its_topic(self):
        with self.consumer() as consumer:
            with self.assertLogs('barnabas', 'WARNING') as logs:
                self.assertEqual([], list(consumer.records(timeout=0)))
            self.assertIn(self.name, logs.output[0])
            for _ in range(2):
                self.fill(1)
                [record] = consumer.records(limit=1)
                self.assertEqual(0, record.offset)
                consumer.commit()
                self.delete_everywhere(self.name)

    def test_invalid_subscriptions_raise(self):
        for code, options in (
                (ErrorCode.INVALID_PATTERN, {'pattern': '('}),
                (ErrorCode.UNSUPPORTED_ASSIGNOR, {'assignor': 'best'})):
            with self.raises(code), self.consumer(**options) as consumer:
                list(consumer.records(timeout=PATIENCE_S))

    def test_a_classic_group_is_described_and_refuses_a_consumer(self):
        self.fill(1)
        self.admin.commit_offsets(self.name, {(self.name, 0): 0})
        coordinator = self.admin.describe_group(self.name).coordinator
        kafka_connection.join_alone(dev_cluster.kafka_addresses()[coordinator],
                                    self.name, 'connect')
        group = self.admin.describe_group(self.name)
        self.assertEqual(
            (['kafka-classic'], 'connect', ['kafka-classic']),
            (group.protocols, group.protocol_type,
             [member.protocol for member in group.members]))
        with (self.raises(ErrorCode.INCONSISTENT_GROUP_PROTOCOL),
              self.consumer() as consumer):
            list(consumer.records(timeout=PATIENCE_S))

    def test_groups(self):
        self.fill(10)
        admin, name, key = self.admin, self.name, (self.name, 0)
        admin.commit_offsets(name, {key: 3})
        with self.raises(ErrorCode.UNKNOWN_PARTITION):
            admin.commit_offsets(name, {(name, 1): 3})
        with self.consumer(instance_id='one', session_timeout=300) as consumer:
            list(consumer.records(limit=1))
            with self.raises(ErrorCode.GROUP_NOT_EMPTY):
                admin.delete_group(name)
        self.assertEqual(['grpc'], admin.describe_group(name).protocols)
        [member] = admin.describe_group(name).members
        self.assertEqual(('one', [key]), (member.instance_id, member.assigned))
        admin.remove_member(name, 'one')
        self.assertIn(name, admin.list_groups())
        self.assertEqual({key: barnabas.OffsetChange(4, 10)},
                         admin.reset_offsets(name, to='end', dry_run=True))
        self.assertEqual({key: barnabas.PartitionLag(4, 10, 6, None)},
                         admin.get_lag(name))
        admin.reset_offsets(name, name, to=datetime.datetime(2001, 1, 1))
        admin.reset_offsets(name, name, partitions=[0], shift=2)
        self.assertEqual(2, self.committed())
        self.assertEqual(1, admin.delete_offsets(name, name))
        admin.commit_offsets(name, {key: 3})
        admin.delete_group(name)
        with self.raises(ErrorCode.UNKNOWN_GROUP, barnabas.NotFoundError):
            admin.describe_group(name)

    def test_all_clients_work_through_one_forwarded_port(self):
        with only_reachable(self.address) as address:
            with barnabas.Admin(address) as admin:
                admin.create_topic(self.name, 3)
            for compression in (None, 'gzip'):
                with barnabas.Producer(address,
                                       compression=compression) as producer:
                    for number in range(3):
                        producer.send(self.name, '', partition=number)
            with barnabas.Reader(address, self.name, end='end') as reader:
                self.assertEqual(6, len(list(reader)))
            with barnabas.Consumer(address, self.name,
                                   group=self.name) as consumer:
                self.assertEqual(6, len(list(consumer.records(limit=6))))

    def test_each_client_names_the_port_of_kafka_at_once(self):
        address = dev_cluster.kafka_bootstrap()

        def commit(producer):
            with producer.transaction() as transaction:
                transaction.send('t', 'v')

        began = time.monotonic()
        for client, use in (
                (barnabas.Admin(address), barnabas.Admin.list_topics),
                (barnabas.Producer(address), lambda one: one.send('t', 'v')),
                (barnabas.Producer(address), commit),
                (barnabas.Reader(address, 't'), list),
                (barnabas.Consumer(address, 't', group='g'), list),
                (barnabas.Processor(address, 't', group='g'), list)):
            with self.assertRaisesRegex(barnabas.UnavailableError,
                                        "Kafka's protocol.*9292"), client:
                use(client)
        self.assertLess(time.monotonic() - began, 50)

    def test_the_documented_consumer_survives_the_kill_of_its_broker(self):
        self.admin.create_topic('letters', 3)
        self.addCleanup(self.delete_everywhere, 'letters')
        # The reset asks the leaders, which may not know the topic yet.
        for address in BROKERS.values():
            with barnabas.Admin(address) as admin:
                wait_for('the topic', lambda: admin.list_topics('letters'))
        self.admin.reset_offsets('postage', 'letters', to='start')
        # The only address that the program has is also its coordinator.
        broker = self.admin.describe_group('postage').coordinator
        [program] = [
            words for words in
            programs_of('docs/python.md', BROKERS[broker])
            if "group='postage'" in words[-1]]
        expected = []
        with (live_cluster.Program(program) as consumer,
              barnabas.Producer(self.address) as producer):
            for number in range(3000):
                producer.send('letters', str(number), partition=number % 3)
                expected.append(f"{number % 3} {number // 3} b'{number}'")
                if number == 999:
                    wait_for('commits', lambda: 1000 == sum(
                        self.admin.get_offsets('postage').values()), PATIENCE_S)
                elif number == 1999:
                    producer.flush()
                    self.fail_broker(broker)
            consumer.wait_for_lines(expected)
        self.assertEqual(set(expected), set(consumer.lines))
        self.assertFalse(set(expected[:1000]) & set(consumer.lines[1000:]))
        print(f'python: broker {broker} killed; 3000 records, none missing, '
              f'{len(consumer.lines) - 3000} delivered again')


if __name__ == '__main__':
    unittest.main(verbosity=2)
