"""Tests passwords, tokens, access rules and quotas on two real brokers."""

import asyncio
import os
import pathlib
import time
import unittest

import barnabas
from barnabas import (
    Acl,
    Admin,
    Consumer,
    Password,
    PermissionDeniedError,
    Processor,
    Producer,
    Reader,
    TokenFile,
)
from harness import commands, dev_cluster
from harness.commands import ask, run, wait_for
from harness.token_issuer import SHORT_LIFE_S, TokenIssuer
from live_cluster import PATIENCE_S

ROOT = TokenFile('admin.token')
SECRET = 'pässword: secret'


class AccessTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        os.chdir(commands.prepare([
            'tools/cli/barnabas', 'broker/barnabas-broker',
            'controller/barnabas-controller']))
        cls.issuer = TokenIssuer(os.getcwd())
        pathlib.Path(ROOT.path).write_text(cls.issuer.sign('root'))
        cls.addClassCleanup(run, 'barnabas dev stop', check=False)
        dev_cluster.start('--brokers 2')
        cls.brokers = [
            f'{at["host"]}:{at["port"]}'
            for broker in ask('broker list')['brokers']
            for at in broker['endpoints'] if at['listener'] == 'client']
        cls.address = cls.brokers[0]
        cls.admin = cls.enterClassContext(Admin(cls.address, credentials=ROOT))
        cls.admin.add_role_member('admin', 'User:test:root')
        cls.admin.set_authorization('on')
        cls.admin.create_topic('orders', 1)
        with Producer(cls.address, credentials=ROOT) as producer:
            producer.send('orders', 'first')

    def settle(self):
        """Waits until both brokers have applied all earlier changes."""
        role = f'mark-{time.monotonic_ns()}'
        self.admin.add_role_member(role, 'User:test:root')
        for address in self.brokers:
            with Admin(address, credentials=ROOT) as admin:
                wait_for('the metadata',
                         lambda: f'Role:{role}' in admin.who_am_i().roles,
                         PATIENCE_S)

    def user(self, name, *rights):
        self.admin.create_user(name, SECRET)
        self.admin.create_acls(Acl(f'User:{name}', *each) for each in rights)
        self.settle()
        return {'credentials': Password(name, SECRET)}

    def check_hint(self, flags, action):
        """The action is refused, and works after the command of the hint."""
        with self.assertRaises(PermissionDeniedError) as raised:
            action()
        self.assertEqual('barnabas security acl create --allow ' + flags,
                         raised.exception.hint)
        run(f'{raised.exception.hint} --token-file {ROOT.path}')
        self.settle()
        action()

    def produce(self, **options):
        with Producer(self.address, **options) as producer:
            producer.send('orders', 'more').result(PATIENCE_S)

    def read(self, kind, **options):
        with kind(self.address, 'orders', **options) as client:
            self.assertEqual(b'first', next(iter(client)).value)

    def test_the_hint_of_a_producer_allows_the_write(self):
        read = ('read', 'topic', 'orders')
        # Refused are the metadata, the producer id, and the batch.
        for name, *rights in (['p1'], ['p2', read],
                              ['p3', read, ('write', 'topic', 'other')]):
            user = self.user(name, *rights)
            self.check_hint(f'User:{name} --producer --topic orders',
                            lambda user=user: self.produce(**user))

    def test_the_hint_of_a_consumer_allows_the_read(self):
        see = ('describe', 'topic', 'orders')
        for kind, name, *rights in (
                (Consumer, 'c1'), (Processor, 'c2', see),
                (Consumer, 'c3', see, ('read', 'group', 'c3'))):
            options = {'kind': kind, 'group': name, **self.user(name, *rights)}
            self.check_hint(
                f'User:{name} --consumer --topic orders --group {name}',
                lambda options=options: self.read(**options))

    def test_the_hint_of_a_reader_allows_the_read(self):
        for name, *rights in (['r1'], ['r2', ('write', 'topic', 'orders')]):
            user = self.user(name, *rights)
            self.check_hint(f'User:{name} --operation read --topic orders',
                            lambda user=user: self.read(Reader, **user))

    def test_the_hint_of_a_transaction_covers_generated_ids(self):
        user = self.user('t', ('write', 'topic', 'orders'))

        def write():
            with (Producer(self.address, **user) as producer,
                  producer.transaction() as transaction):
                transaction.send('orders', 'more')
        self.check_hint(
            "User:t --operation write --transactional-id 'python-*'", write)

    def test_a_consumer_that_loses_its_right_raises(self):
        user = self.user('l', ('read', 'topic', '*'), ('read', 'group', '*'))
        with (self.assertRaises(PermissionDeniedError),
              Consumer(self.address, 'orders', group='l', **user) as consumer):
            for _ in consumer.records(timeout=PATIENCE_S):
                self.admin.delete_acls([Acl('User:l', 'read', 'topic', '*')])

    def test_wrong_and_expired_credentials_are_named(self):
        with self.assertRaises(barnabas.AuthenticationError) as raised:
            self.produce(credentials=Password('nobody', SECRET))
        self.assertNotIn(SECRET, repr(raised.exception))
        with self.assertRaisesRegex(barnabas.Error, '^CREDENTIALS_EXPIRED'):
            self.produce(credentials=lambda: self.issuer.sign('root', -100),
                         send_timeout=0.1)

    def test_short_tokens_cost_no_record_and_no_rebalance(self):
        self.admin.create_topic('in', 2)
        self.admin.create_topic('out', 2)
        self.admin.create_acls(Acl('User:test:short', 'all', kind, '*')
                               for kind in ('topic', 'group'))
        self.settle()
        user = {'credentials': lambda: self.issuer.sign('short', SHORT_LIFE_S)}
        changes = []
        with (Producer(self.address, **user) as producer,
              Processor(self.address, 'in', group='a', **user) as processor,
              Consumer(self.address, 'in', group='b', **user,
                       on_rebalance=changes.append) as consumer,
              Reader(self.address, 'in', **user) as reader):
            loops = [iter(each) for each in (processor, consumer, reader)]
            sent = []

            def pass_record():
                sent.append(b'%d' % len(sent))
                producer.send('in', sent[-1])
                self.assertEqual(sent[-1:] * 3,
                                 [next(loop).value for loop in loops])
                processor.send('out', sent[-1])

            def state():
                return [len(changes), *(self.admin.describe_group(group).epoch
                                        for group in 'ab')]
            pass_record()
            before, end = state(), time.monotonic() + SHORT_LIFE_S + 2
            while time.monotonic() < end:
                pass_record()
                # Without a pause, this load would use a whole core.
                time.sleep(0.1)
            self.assertEqual(before, state())
        # The processor has not finished the last record.
        with Reader(self.address, 'out', **user) as reader:
            self.assertCountEqual(sent[:-1], [
                record.value for record in reader.records(
                    limit=len(sent) - 1, timeout=PATIENCE_S)])

    def test_asyncio_clients(self):
        user = self.user('a', ('all', 'topic', '*'), ('read', 'group', '*'))

        async def main():
            async with barnabas.AsyncAdmin(self.address, **user) as admin:
                self.assertEqual('User:a', (await admin.who_am_i()).principal)
            async with barnabas.AsyncProducer(self.address, **user) as producer:
                await producer.send('orders', 'more')
            for client in (barnabas.AsyncReader(self.address, 'orders', **user),
                           barnabas.AsyncConsumer(self.address, 'orders',
                                                  group='async', **user)):
                async with client:
                    self.assertEqual([b'first'], [
                        each.value async for each in client.records(limit=1)])
        asyncio.run(main())

    def test_a_quota_slows_the_client_with_its_name(self):
        self.admin.create_topic('slow', 1)
        entity = {'user': barnabas.DEFAULT, 'client_id': 'greedy one'}
        limits = {'producer_byte_rate': 10_000}
        self.admin.set_quota(limits, **entity)
        self.assertEqual([barnabas.Quota(limits=limits, **entity)],
                         self.admin.list_quotas())
        self.settle()
        began = time.monotonic()
        with Producer(self.address, credentials=ROOT,
                      client_name='greedy one') as producer:
            self.assertEqual([0, 1], [
                producer.send('slow', bytes(26_000)).result().offset
                for _ in range(2)])
        self.assertGreater(time.monotonic() - began, 1.5)
        self.admin.set_quota(dict.fromkeys(limits), **entity)
        self.assertEqual([], self.admin.list_quotas())

    def test_acls_are_read_back_and_deleted_exactly(self):
        admin, who = self.admin, {'principal': 'User:x'}
        acls = [Acl('User:x', 'read', 'topic', 'a', prefixed=True),
                Acl('User:x', 'read', 'topic', 'a', deny=True, host='::1'),
                Acl('User:x', 'describe_configs', 'cluster')]
        self.assertEqual([3, 0], [admin.create_acls(acls) for _ in range(2)])
        self.assertCountEqual(acls, admin.list_acls(**who))
        self.assertEqual(acls[:1], admin.list_acls(
            resource_type='topic', name='ab', **who))
        self.assertEqual(acls[0],
                         admin.check_access('read', 'topic', 'ab', **who).acl)
        self.assertFalse(admin.check_access('write', 'topic', 'ab', **who))
        self.assertEqual(2, admin.delete_acls(acls[1:]))
        self.assertEqual(acls[:1], admin.list_acls(**who))
        with self.assertRaisesRegex(barnabas.Error, '1 of 2 .* index 1'):
            admin.create_acls([acls[0], Acl('x', 'read', 'topic', 'a')])

    def test_users_and_roles(self):
        admin = self.admin
        admin.create_user('u', 'old')
        self.assertRaises(barnabas.AlreadyExistsError,
                          admin.create_user, 'u', 'again')
        admin.set_password('u', 'new')
        admin.add_role_member('team', 'User:u')
        self.assertIn('u', admin.list_users())
        self.assertEqual(['User:u'], admin.list_roles()['team'])
        self.settle()
        with Admin(self.address, credentials=Password('u', 'new')) as own:
            self.assertEqual(['Role:team'], own.who_am_i().roles)
        admin.block_user('User:u')
        self.assertEqual(['User:u'], admin.describe_access().blocked)
        admin.unblock_user('User:u')
        self.assertEqual([], admin.describe_access().blocked)
        admin.remove_role_member('team', 'User:u')
        self.assertNotIn('team', admin.list_roles())
        admin.delete_user('u')
        self.assertRaises(barnabas.NotFoundError, admin.delete_user, 'u')
        status = admin.describe_access()
        self.assertEqual(('on', ['User:test:root']),
                         (status.mode, status.administrators))

    def test_the_denials_of_all_nodes_are_listed(self):
        with Admin(self.address, **self.user('d')) as own:
            self.assertRaises(PermissionDeniedError, own.create_topic, 'd')
            self.assertRaises(PermissionDeniedError, own.delete_group, 'd')
        nodes = self.admin.list_denials().values()
        self.assertEqual([None] * 3, [node.error for node in nodes])
        self.assertLessEqual(
            {Acl('User:d', 'create', 'topic', 'd'),
             Acl('User:d', 'delete', 'group', 'd')},
            {each.missing for node in nodes for each in node.denials})


if __name__ == '__main__':
    unittest.main()
