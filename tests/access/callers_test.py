"""Tests who a caller is, who may change rules, and what nodes write down."""

import concurrent.futures
import stat

from access.calls import kafka_reply
from access.secure_cluster import (
    CALLER_HEADER,
    CONTROLLER,
    HOME,
    OTHER,
    Right,
    SecureTest,
    basic,
    batch,
    bearer,
    main,
    needs_kafka,
    on_cluster,
)
from harness.commands import wait_for
from kafka.answers import messages

PASSWORD = 'correct-horse-battery'
WRITE = Right('write', 'topic', 'orders')
ADMINISTRATOR = {'role': 'admin', 'member': 'User:CN=user'}


def produce(client, value=b'value'):
    return client.attempt('Produce', batches=[batch('orders', value)],
                          routing='ROUTING_ANY_BROKER')


class CallersTest(SecureTest):
    brokers = 2

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_topic('orders')
        cls.cluster.change('AlterUsers', changes=[
            {'name': name, 'password': PASSWORD} for name in ('alice', 'bob')])
        cls.cluster.allow('User:alice', WRITE)

    def set_mode(self, mode):
        self.addCleanup(self.cluster.change, 'SetAuthorization',
                        mode='AUTHORIZATION_MODE_ON')
        self.cluster.change('SetAuthorization',
                            mode=f'AUTHORIZATION_MODE_{mode}')

    def audited(self, node, **fields):
        return wait_for(f'an audit line with {fields}',
                        lambda: self.cluster.audit(node, **fields))

    def assert_rejected(self, reply):
        self.assertTrue(reply.errors & {'PERMISSION_DENIED', 'UNAUTHENTICATED'},
                        reply)

    def test_only_nodes_on_peer_listeners_name_a_caller(self):
        for name, node, listener in (
                ('', HOME, 'client'), ('user', HOME, 'client'),
                ('tls-100', HOME, 'client'), ('guest-node', HOME, 'external'),
                ('user', HOME, 'peer'), ('user', CONTROLLER, 'peer')):
            for caller in (b'Node:100', b'User:CN=user'):
                with self.subTest((name, node, listener, caller)):
                    self.assert_rejected(self.cluster.client(
                        name, node, (CALLER_HEADER, caller),
                        listener=listener).attempt('WhoAmI'))

    def test_node_uri_from_the_ca_of_clients_is_a_user(self):
        guest = self.cluster.client('guest-node', listener='external')
        self.assertRegex(guest.call('WhoAmI').principal, '^User:CN=')
        self.assert_errors(produce(guest), 'TOPIC_PERMISSION_DENIED')
        self.assert_errors(guest.attempt('DescribeMetadata'),
                           'PERMISSION_DENIED')
        for node in (HOME, CONTROLLER):
            self.assert_errors(self.cluster.client(
                'guest-node', node, listener='peer').attempt('WhoAmI'),
                'UNAVAILABLE')

    def test_peer_listeners_take_no_password(self):
        for node in (HOME, CONTROLLER):
            self.assert_rejected(self.cluster.client(
                'user', node, basic('alice', PASSWORD),
                listener='peer').attempt('WhoAmI'))

    def test_users_of_one_connection_keep_their_own_rights(self):
        for node in (HOME, OTHER) * 2:
            alice, bob = (
                self.cluster.client('user', node, basic(name, PASSWORD))
                for name in ('alice', 'bob'))
            self.assert_errors(produce(alice))
            self.assert_errors(produce(bob), 'TOPIC_PERMISSION_DENIED')
            self.assertEqual('User:CN=user',
                             self.cluster.admin(node).call('WhoAmI').principal)

    def test_invalid_credential_never_falls_back_to_the_certificate(self):
        replies = [self.cluster.client('user', HOME, header).attempt('WhoAmI')
                   for header in (basic('alice', 'x'), basic('carol', 'x'),
                                  bearer('x'), ('authorization', 'Digest x'),
                                  ('authorization', ''))]
        for reply in replies:
            self.assert_errors(reply, 'UNAUTHENTICATED')
        self.assertEqual(replies[0].text,
                         replies[1].text.replace('carol', 'alice'))
        self.audited(HOME, event='login', outcome='failed')

    def test_a_failed_login_names_only_an_existing_user(self):
        for name in ('typed-password', 'bob'):
            self.cluster.client('', HOME, basic(name, 'x')).attempt('WhoAmI')
        self.audited(HOME, event='login', resource='user/bob')
        self.assertNotIn('typed-password', str(self.cluster.audit(HOME)))

    def test_the_first_administrator_has_an_audit_line(self):
        line = self.audited(CONTROLLER, resource='role/admin')[0]
        self.assertIn('authorization on for User:CN=user', line['detail'])
        self.assertNotRegex(line['time'], '^1970')

    def test_a_verifier_of_one_mechanism_ends_the_old_password(self):
        self.cluster.change('AlterUsers', changes=[
            {'name': 'rotated', 'password': PASSWORD}])
        client = self.cluster.client('', HOME, basic('rotated', PASSWORD))
        self.assert_errors(client.attempt('WhoAmI'))
        self.cluster.change('AlterUsers', changes=[{
            'name': 'rotated', 'verifiers': [{
                'mechanism': 'SCRAM_MECHANISM_SHA_512', 'iterations': 4096,
                'salt': bytes(16), 'stored_key': bytes(64),
                'server_key': bytes(64)}]}])
        self.assert_errors(client.attempt('WhoAmI'), 'UNAUTHENTICATED')

    def test_groups_roles_and_address_reach_the_node_that_checks(self):
        self.cluster.change('AlterRoles', changes=[
            {'role': 'sellers', 'member': 'Group:sso:shop'}])
        self.cluster.change('CreateAcls', acls=[
            right.acl('Role:sellers', permission) | {'host': host}
            for right in (WRITE, on_cluster('describe'))
            for permission, host in (('ALLOW', '127.0.0.1'),
                                     ('DENY', '127.0.0.2'))])
        member, other = (self.cluster.client('', OTHER, bearer(
            self.cluster.token('dora', groups=[group])))
            for group in ('shop', 'bank'))
        self.assert_errors(produce(member))
        self.assert_errors(member.attempt('CheckHealth'))
        self.assert_errors(produce(other), 'TOPIC_PERMISSION_DENIED')
        self.assert_errors(other.attempt('CheckHealth'), 'PERMISSION_DENIED')

    def test_ids_of_the_relay_are_refused(self):
        self.cluster.eventually('Write', batches=[batch('orders')])
        relay = self.cluster.admin().call('ListTransactions').transactions[0]
        named = {'transactional_id': relay.transactional_id}
        producer = {'producer_id': relay.producer_id,
                    'producer_epoch': relay.producer_epoch}
        for method, fields in {
                'InitProducer': named,
                'Write': {'sequence': 1, 'batches': [batch('orders')], **named},
                'Produce': {'batches': [batch('orders', producer=producer)],
                            'routing': 'ROUTING_ANY_BROKER', **named},
                'AddOffsets': {'transaction': named | producer, 'group': 'g',
                               'offsets': [{'topic': 'orders'}]},
                'EndTransaction': {'transaction': named | producer}}.items():
            for node in (HOME, OTHER):
                with self.subTest(method, node=node):
                    reply = self.cluster.admin(node).attempt(method, **fields)
                    self.assertIn(reply.errors, (
                        {'PERMISSION_DENIED'}, {'INVALID_REQUEST'}), reply)

    @needs_kafka
    def test_kafka_refuses_ids_of_the_relay(self):
        with self.cluster.kafka('user') as connection:
            self.assertIn(kafka_reply(connection.call(
                'InitProducerId', transactional_id='__relay-100-0',
                transaction_timeout_ms=1000)).errors,
                ({'TRANSACTIONAL_ID_AUTHORIZATION_FAILED'},
                 {'INVALID_REQUEST'}))

    @needs_kafka
    def test_replica_id_grants_nothing(self):
        self.cluster.allow('User:CN=replica', on_cluster('cluster_action'))
        with self.cluster.kafka('replica') as connection:
            reply = kafka_reply(connection.call('Fetch', 12, **messages.fetch(
                (messages.Topic('orders'), 0, 0), replica_id=OTHER)))
        self.assert_errors(reply, 'TOPIC_AUTHORIZATION_FAILED')

    def test_listeners_name_their_cas(self):
        for listener in ('kafka', 'http'):
            self.assertIn('Acceptable client certificate CA names',
                          self.cluster.handshake_text(listener))

    def test_last_administrator_and_its_password_stay(self):
        bob = self.cluster.client('', HOME, basic('bob', PASSWORD))
        second = {'role': 'admin', 'member': 'User:bob'}
        self.cluster.change('AlterRoles', changes=[second])
        reply = self.cluster.admin().attempt('AlterRoles', changes=[
            each | {'remove': True} for each in (ADMINISTRATOR, second)])
        self.addCleanup(self.cluster.change, 'AlterRoles',
                        changes=[second | {'remove': True}])
        self.addCleanup(self.cluster.as_node().call, 'AlterRoles',
                        changes=[ADMINISTRATOR])
        self.assertIn('last', reply.message.results[1].error.message)
        for change in ({'remove': True}, {'remove_mechanisms': [1, 2]}):
            self.assertTrue(bob.attempt(
                'AlterUsers', changes=[{'name': 'bob', **change}]).errors)
        self.assertEqual(['User:bob'],
                         bob.call('DescribeAccess').administrators)

    def test_rules_are_protected_in_every_mode(self):
        for mode in ('OFF', 'OBSERVE'):
            self.set_mode(mode)
            self.assert_errors(produce(self.cluster.client('eve', OTHER)))
            for method, fields in {
                    'CreateAcls': {'acls': [WRITE.acl('User:CN=eve')]},
                    'DeleteAcls': {'filters': [{}]},
                    'AlterUsers': {
                        'changes': [{'name': 'bob', 'remove': True}]},
                    'AlterRoles': {'changes': [
                        {'role': 'admin', 'member': 'User:CN=eve'}]},
                    'SetAuthorization': {'mode': 'AUTHORIZATION_MODE_OFF'},
                    'DescribeMetadata': {'with_snapshot': True}}.items():
                for node in (HOME, CONTROLLER):
                    with self.subTest(method, mode=mode, node=node):
                        self.assert_errors(
                            self.cluster.client('eve', node).attempt(
                                method, **fields), 'PERMISSION_DENIED')

    def test_observe_counts_what_is_named_until_it_is_allowed(self):
        def counted():
            return [each.name for each
                    in self.cluster.admin().call('ListDenials').denials
                    if each.principal == 'User:CN=newcomer']
        self.set_mode('OBSERVE')
        client = self.cluster.client('newcomer')
        self.assertIn('orders', client.attempt('ListTopics').text)
        self.assert_errors(produce(client))
        self.assertEqual(['orders'], counted())
        self.audited(HOME, principal='User:CN=newcomer', outcome='would_refuse')
        self.cluster.allow('User:CN=newcomer', WRITE)
        self.assertEqual([], counted())

    def test_recovery_answers_nodes_and_names_the_peer_listener(self):
        for node in (HOME, CONTROLLER):
            self.assertTrue(
                self.cluster.client('tls-100', node, listener='peer').call(
                    'DescribeMetadata', with_snapshot=True).snapshot)
        self.assertIn(
            self.cluster.address(HOME, 'peer'),
            self.cluster.client('tls-100').attempt('DescribeMetadata').text)

    def test_changes_are_audited_with_their_user_and_request_id(self):
        self.cluster.create_topic('brief')
        topic = {'topic': {'name': 'brief'}}
        for method, node, fields, text in (
                ('TrimTopic', HOME, {'to': {'end': True}, **topic}, 'brief'),
                ('AlterTopics', CONTROLLER, {'topics': [{
                    'name': 'brief',
                    'settings': [{'key': 'retention.ms', 'value': '1000'}]}]},
                 'retention.ms=1000'),
                ('DeleteTopics', CONTROLLER, {'topics': [topic]}, 'brief')):
            self.cluster.admin().call(method, request_id=f'"{method}', **fields)
            line = self.audited(node, request_id=f'"{method}', event='change',
                                principal='User:CN=user', address='127.0.0.1',
                                call=f'TopicAdmin/{method}')
            self.assertIn(text, str(line))

    def test_repeated_decisions_give_one_audit_line_each(self):
        client = self.cluster.client('repeater')
        who = {'principal': 'User:CN=repeater', 'event': 'access'}
        for _ in range(5):
            produce(client)
        self.cluster.allow('User:CN=repeater', WRITE)
        for _ in range(5):
            produce(client)
        client.attempt('GetLogLevels')
        self.audited(HOME, resource='cluster', **who)
        lines = self.cluster.audit(HOME, resource='topic/orders',
                                   operation='write', **who)
        self.assertEqual(['refused', 'allowed'],
                         [line['outcome'] for line in lines])
        self.assertIn('allow User:CN=repeater', lines[1]['rule'])

    def test_no_file_or_response_has_a_password_or_token(self):
        token = self.cluster.token('dora')
        headers = [basic('alice', PASSWORD), basic('alice', PASSWORD + '!'),
                   bearer(token), bearer(token + 'AA'), basic('token', token)]
        for node in self.cluster.nodes:
            self.cluster.admin(node).call('SetLogLevel', verbosity=3)
        replies = [self.cluster.client('', OTHER, header).attempt('CheckHealth')
                   for header in headers]
        replies.append(self.cluster.admin().attempt(
            'AlterUsers', request_id='last', changes=[
                {'name': name, 'password': PASSWORD} for name in ('a=', 'b')]))
        self.audited(CONTROLLER, request_id='last')
        secrets = [PASSWORD, token.split('.')[2],
                   *(value.split()[1] for _, value in headers)]
        self.assertEqual([], [each for each in secrets if each in str(replies)])
        for path in self.cluster.folder.rglob('*'):
            # The indexes are large, and contain only numbers.
            if path.is_file() and not path.suffix.endswith(('index', 'tmp')):
                data = path.read_bytes()
                self.assertEqual(
                    [], [each for each in secrets if each.encode() in data],
                    path)

    def test_only_the_broker_reads_its_copy_of_the_metadata(self):
        path = self.cluster.folder / f'data-{HOME}/cluster-metadata'
        wait_for(path, path.exists)
        self.assertEqual(0o600, stat.S_IMODE(path.stat().st_mode))

    def limit(self, user, key, value):
        self.cluster.allow(f'User:CN={user}', Right('all', 'topic', 'orders'))
        self.cluster.change('AlterQuotas', changes=[{
            'entity': {'user': f'CN={user}'},
            'values': [{'key': key, 'value': value}]}])

    def test_produce_over_quota_fails_before_any_effect(self):
        self.limit('greedy', 'producer_byte_rate', 1024)
        self.assert_errors(
            produce(self.cluster.client('greedy', OTHER), bytes(200_000)))
        end = self.cluster.log_end('orders')
        for node in (HOME, OTHER):
            reply = produce(self.cluster.client('greedy', node))
            self.assert_errors(reply, 'QUOTA_EXCEEDED')
            # If the relay had charged too, the debt would last 390 s.
            self.assertIn(reply.message.results[0].error.retry_after_ms,
                          range(1, 200_000))
        self.assertEqual(end, self.cluster.log_end('orders'))
        self.assert_errors(produce(self.cluster.admin()))

    def test_poll_over_quota_gets_one_batch_and_then_fails(self):
        self.limit('reader', 'consumer_byte_rate', 1024)
        for _ in range(2):
            self.assert_errors(produce(self.cluster.admin(), bytes(200_000)))
        poll = {'topic': {'name': 'orders'}, 'begin': {'last': 2},
                'routing': 'ROUTING_ANY_BROKER'}
        read, = self.cluster.client('reader').call('Poll', **poll).partitions
        self.assertEqual(1, len(read.structured.records))
        for node in (HOME, OTHER):
            self.assert_errors(self.cluster.client('reader', node).attempt(
                'Poll', **poll), 'QUOTA_EXCEEDED')

    def test_request_quota_spares_commits(self):
        group = self.cluster.create_group('limited', 'orders')
        self.cluster.allow('User:CN=busy', Right('read', 'group', group))
        self.limit('busy', 'request_percentage', 0.01)
        client = self.cluster.client('busy')

        def errors_of_burst(method, **fields):
            with concurrent.futures.ThreadPoolExecutor(10) as threads:
                return set().union(*threads.map(
                    lambda _: client.attempt(method, **fields).errors,
                    range(10)))
        self.assertEqual({'QUOTA_EXCEEDED'}, errors_of_burst('ListTopics'))
        self.assertEqual(set(), errors_of_burst(
            'CommitOffsets', group=group, offsets=[{'topic': 'orders'}]))


if __name__ == '__main__':
    main()
