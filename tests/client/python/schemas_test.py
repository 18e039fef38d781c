"""Messages of Protobuf and the schema registry, on a real broker."""

import asyncio
import json
import os
import threading
import unittest
import urllib.request
import uuid
from unittest import mock

import barnabas
from barnabas import Acl, Admin, ErrorCode, Producer, Reader, Schema, _cluster
from barnabas.testing import Cluster
from harness import commands
from live_cluster import PATIENCE_S
from shop_protos import FOLDER, Order, Refund

TEA = Order(item='tea', price={'in_cents': 250})


def setUpModule():
    os.chdir(commands.prepare(['tools/cli/barnabas', 'broker/barnabas-broker',
                               'controller/barnabas-controller']))


def before_calls(action):
    """Calls `action(method)` before each call to the registry."""
    original = _cluster.Cluster.call

    def call(self, method, *arguments, **fields):
        if method.startswith('Schemas/'):
            action(method)
        return original(self, method, *arguments, **fields)
    return mock.patch.object(_cluster.Cluster, 'call', call)


class SchemasTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster())
        cls.address = cls.cluster.bootstrap
        cls.admin = cls.enterClassContext(Admin(cls.address))

    def setUp(self):
        self.topic = self.id().rpartition('.')[2]
        self.subject = self.topic + '-value'
        self.admin.create_topic(self.topic, 1)

    def send(self, *values, **options):
        with Producer(self.address, **options) as producer:
            for value in values:
                producer.send(self.topic, value)

    def values(self, deserializer, **options):
        with Reader(self.address, self.topic, end='end',
                    value_deserializer=deserializer, **options) as reader:
            return [record.value for record in reader]

    def register(self):
        self.cluster.run('schema', 'register', self.subject,
                         f'{FOLDER}/order.proto', '-I', str(FOLDER))
        return self.admin.list_schemas(self.subject)[-1]

    def test_a_message_passes_validation_and_comes_back(self):
        self.admin.alter_topic(self.topic, {'schema.validation': 'value'})
        self.send(TEA, Order(), None, compression='gzip')
        self.assertEqual([TEA, Order(), None], self.values(Order))

    def test_messages_need_no_generated_class(self):
        self.send(TEA, Refund(item='rice'), Order.Key(number=7))
        order, refund, key = self.values('schema')
        self.assertEqual((250, 'Refund', 7), (
            order.price.in_cents, refund.DESCRIPTOR.name, key.number))
        self.send(order, refund, key)
        stored = self.values(None)
        self.assertEqual(stored[:3], stored[3:])

    def test_the_command_line_has_the_same_frames(self):
        self.send(Order.Key(number=7))
        self.assertEqual(1, self.register().version)
        self.assertEqual('{"number":7}\n', self.cluster.run(
            'consume', self.topic, '-o', 'start', '-e', '--decode'))

    def test_the_test_cluster_has_the_url(self):
        self.register()
        with urllib.request.urlopen(
                self.cluster.schema_registry_url + '/subjects') as response:
            self.assertIn(self.subject, json.load(response))

    def test_the_first_key_is_placed_like_later_ones(self):
        self.admin.create_topic('keyed', 7)
        key = Order.Key()
        for partitioner in 'murmur2', 'crc32':
            with Producer(self.address, partitioner=partitioner) as producer:
                producer.send('keyed', partitioner, key)
                producer.send('keyed', partitioner, key)
            with (Producer(self.address, partitioner=partitioner) as producer,
                  producer.transaction() as transaction):
                transaction.send('keyed', partitioner, key)
        with Reader(self.address, 'keyed', key_deserializer=Order.Key) as read:
            records = list(read.records(limit=6))
        self.assertEqual([key] * 6, [each.key for each in records])
        self.assertEqual(
            2, len({(each.value, each.partition) for each in records}))

    def test_a_number_with_a_foreign_id_stays_bytes(self):
        def prefix(subject, kind):
            return self.admin.register_schema(subject, Schema(
                'json', json.dumps({'type': kind}))).id.to_bytes(5, 'big')

        def keys():
            with Reader(self.address, self.topic, end='end',
                        key_deserializer='schema') as reader:
                return [record.key for record in reader]

        foreign = prefix(self.subject, 'number')
        own = prefix(self.topic + '-key', 'integer')
        numbers = [foreign + b'123', foreign + b'x', bytes(8), b'\xff' * 8]
        with Producer(self.address) as producer:
            for key in *numbers, own + b'456', foreign + b'7':
                producer.send(self.topic, b'', key)
        self.assertEqual([*numbers, 456, 7], keys())
        self.admin.alter_topic(self.topic, {'schema.subjects': self.subject})
        with self.assertRaisesRegex(barnabas.DeserializationError, 'offset 1 '):
            keys()

    def test_headers_name_the_schema_and_plain_messages_need_none(self):
        version, refund = self.register(), Refund(item='tea')
        with Producer(self.address) as producer:
            for header in (version.id.to_bytes(5, 'big') + b'\2\2',
                           b'\1' + uuid.UUID(version.guid).bytes + b'\2\2'):
                producer.send(self.topic, refund.SerializeToString(),
                              headers={'__value_schema_id': header})
        self.assertEqual(['Refund'] * 2, [each.DESCRIPTOR.name
                                          for each in self.values('schema')])
        self.send(refund.SerializeToString())
        self.assertEqual([refund] * 3, self.values(Refund))

    def test_an_unreadable_record_names_its_cause(self):
        prefix = self.register().id.to_bytes(5, 'big')
        cases = [(Refund(), 'is a shop.Refund'), (b'\0\0\1\0\0\0', '65536'),
                 (prefix + b'\2\x7e', 'indexes'), (prefix + b'\6\0', 'indexes'),
                 (prefix + b'\2' + b'\xff' * 99, 'indexes'),
                 (prefix + b'\0\xff', 'DecodeError')]
        self.send(*(value for value, _ in cases))
        for offset, (_, cause) in enumerate(cases):
            with self.assertRaisesRegex(barnabas.DeserializationError, cause):
                self.values(Order, begin=offset)

    def test_a_producer_can_be_kept_from_registering(self):
        with self.assertRaises(barnabas.NotFoundError):
            self.send(TEA, register_schemas=False)
        self.register()
        self.send(TEA, register_schemas=False)
        self.assertEqual([TEA], self.values(Order))

    def test_an_incompatible_message_is_not_sent(self):
        self.send(TEA)
        with self.assertRaisesRegex(barnabas.Error, 'INCOMPATIBLE_SCHEMA'):
            self.send(TEA.price)
        self.assertEqual([TEA], self.values(Order))

    def test_a_schema_is_asked_for_once(self):
        self.register()
        calls = []
        with before_calls(calls.append):
            self.send(*[TEA] * 50)
            self.values(Order)
        # The producer looks up three files.
        self.assertEqual(['Schemas/GetSchema'] * 4, calls)

    def test_tasks_keep_order_and_content_while_the_registry_is_slow(self):
        released = threading.Event()

        async def send():
            async with barnabas.AsyncProducer(self.address) as producer:
                await producer.send(self.topic, None)
                order = Order(item='first')
                tasks = [asyncio.create_task(producer.send(self.topic, each))
                         for each in (Refund(), order, None, TEA)]
                await asyncio.sleep(0)
                tasks[0].cancel()
                order.item = 'changed'
                released.set()
                await asyncio.gather(*tasks[1:])

        with before_calls(lambda _: self.assertTrue(released.wait(PATIENCE_S))):
            asyncio.run(send())
        self.assertEqual([None, Order(item='first'), None, TEA],
                         self.values(Order))

    def test_loops_outlast_an_outage_outside_of_the_event_loop(self):
        self.admin.create_topic('refunds', 1)
        self.send(TEA, TEA)
        failed = set()

        def fail_once(method):
            self.assertIsNot(threading.main_thread(),
                             threading.current_thread())
            if method not in failed:
                failed.add(method)
                raise barnabas.UnavailableError(ErrorCode.OVERLOADED, 'busy')

        async def copy():
            async with barnabas.AsyncProcessor(
                    self.address, self.topic, group='copy',
                    value_deserializer=Order) as processor:
                async for record in processor:
                    processor.send('refunds', Refund(item=str(record.offset)))
                    if record.offset == 1:
                        processor.stop()
            failed.clear()
            async with barnabas.AsyncConsumer(
                    self.address, 'refunds', group='check',
                    value_deserializer=Refund) as consumer:
                return [each.value.item
                        async for each in consumer.records(limit=2)]

        with before_calls(fail_once), self.assertLogs('barnabas'):
            self.assertEqual(['0', '1'], asyncio.run(copy()))

    def test_admin_manages_a_subject(self):
        admin, subject = self.admin, self.subject
        number, text = Schema('avro', '"int"'), Schema('avro', '"string"')
        first = admin.register_schema(subject, number)
        self.assertEqual(1, admin.check_schema(subject, text)[0].version)
        admin.set_schema_level('none', subject=subject)
        admin.register_schema(subject, text)
        admin.set_schema_mode('readonly', subject=subject)
        self.assertEqual(('none', 'readonly', text, number), (
            admin.get_schema_level(subject), admin.get_schema_mode(subject),
            admin.get_schema(subject), admin.get_schema(first.id)))
        admin.set_schema_mode(None, subject=subject)
        self.assertEqual([2], admin.delete_schemas(subject, 2))
        self.assertEqual([first], admin.list_schemas(subject))


class RightsTest(unittest.TestCase):

    def test_rights_on_the_topic_suffice_once_the_imports_are_referenced(self):
        cluster = self.enterContext(Cluster(secure=True, topics=['orders']))
        admin = self.enterContext(Admin(cluster.bootstrap, tls=cluster.tls))
        admin.create_user('shop', 'a long password')
        admin.create_acls(Acl('User:shop', each, 'topic', 'orders')
                          for each in ('read', 'write'))
        # This call makes the broker apply all earlier changes.
        admin.list_schemas()
        login = {'tls': barnabas.Tls(ca_file=cluster.tls.ca_file),
                 'credentials': barnabas.Password('shop', 'a long password')}
        with Producer(cluster.bootstrap, **login) as producer:
            with self.assertRaisesRegex(barnabas.PermissionDeniedError,
                                        '--subject unit.proto'):
                producer.send('orders', TEA)
            cluster.run('schema', 'register', 'orders-value',
                        f'{FOLDER}/order.proto', '-I', str(FOLDER))
            producer.send('orders', TEA)
        with Reader(cluster.bootstrap, 'orders', value_deserializer=Order,
                    end='end', **login) as reader:
            self.assertEqual([TEA], [record.value for record in reader])


if __name__ == '__main__':
    unittest.main(verbosity=2)
