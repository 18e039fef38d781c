"""Tests open streams while rights change, and which names a user sees."""

import itertools

from access.calls import kafka_reply
from access.scene import HIDDEN, kafka_id
from access.secure_cluster import (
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

# Its name lies between those of the two topics that users may read.
SECRET = f'b.{HIDDEN}'
START = {'begin': {'start': True}}


def read(topic):
    return Right('read', 'topic', topic)


class SessionsTest(SecureTest):
    """Each test has a new user, which may read `group` and the topic "a"."""

    brokers = 2
    _numbers = itertools.count()

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.ids = {name: cls.cluster.create_topic(name)
                   for name in ('a', SECRET, 'c')}

    def setUp(self):
        self.name = f'user{next(self._numbers)}'
        self.user = f'User:CN={self.name}'
        self.group = self.new_group()
        self.groups = Right('read', 'group', 'team*')
        self.cluster.allow(self.user, read('a'), self.groups)

    def new_group(self):
        return self.cluster.create_group(f'team{next(self._numbers)}', 'a')

    def client(self, node=HOME):
        return self.cluster.client(self.name, node)

    def opened(self, client, method, until, *frames):
        stream = self.enterContext(client.open(method, *frames))
        stream.first = stream.read(until)
        self.assert_errors(stream.first)
        return stream

    def join(self, client, member='member', **subscription):
        return self.opened(client, 'JoinSession', 'assignment', {'join': {
            'group': self.group, 'member_id': member,
            'session_timeout_ms': 600_000, 'subscription': subscription}})

    def consume(self, client, method='Consume', **more):
        return self.opened(client, method, 'records', {'open': {
            'group': self.new_group(), 'topics': ['a'], **START, **more}})

    def readers(self, name, *headers):
        """Returns a stream of each kind that reads "a"."""
        home, other = (self.cluster.client(name, node, *headers)
                       for node in (HOME, OTHER))
        topic = {'topic': {'name': 'a'}, **START}
        tail = {'routing': 'ROUTING_ANY_BROKER', **topic}
        return {'Tail': self.opened(home, 'Tail', 'records', tail),
                'relayed Tail': self.opened(other, 'Tail', 'records', tail),
                'FetchStream': self.opened(
                    home, 'FetchStream', 'fetch',
                    {'open': {'credit_bytes': 2**20}},
                    {'add': {'session': 1, **topic}}),
                'Consume': self.consume(other),
                'Process': self.consume(home, 'Process')}

    def assert_all_fail(self, streams, error):
        for name, stream in streams.items():
            with self.subTest(name):
                self.assert_errors(stream.read(), error)

    def members(self):
        return self.cluster.admin().call('DescribeGroup',
                                         group=self.group).members

    def await_target(self, *topics):
        wait_for(f'the assignment {topics}', lambda: set(topics) == {
            each.topic for each in self.members()[0].target})

    def test_removed_right_reaches_idle_readers(self):
        streams = self.readers(self.name)
        self.cluster.revoke(self.user, read('a'))
        # It may first notice that it has lost its partitions.
        self.assertIn('may not read', streams.pop('Process').read().text)
        self.assert_all_fail(streams, 'TOPIC_PERMISSION_DENIED')

    def test_removed_right_reaches_a_waiting_poll(self):
        with self.client().open('Poll', {
                'topic': {'name': 'a'}, 'begin': {'end': True},
                'wait_ms': 60_000}) as poll:
            wait_for('the first check', lambda: self.cluster.audit(
                HOME, principal=self.user, outcome='allowed'))
            self.cluster.revoke(self.user, read('a'))
            self.assert_errors(poll.read(), 'TOPIC_PERMISSION_DENIED')

    @needs_kafka
    def test_removed_right_reaches_a_waiting_fetch(self):
        with self.cluster.kafka(self.name) as connection:
            request = connection.send('Fetch', 12, **messages.fetch(
                (messages.Topic('a'), 0, self.cluster.log_end('a')),
                min_bytes=1, max_wait_ms=60_000))
            self.cluster.revoke(self.user, read('a'))
            self.assertTrue(connection.is_readable(10))
            self.assert_errors(kafka_reply(connection.receive(request)),
                               'TOPIC_AUTHORIZATION_FAILED')

    def test_produce_stream_follows_the_rules(self):
        stream = self.opened(self.client(), 'ProduceStream', 'ready',
                             {'open': {}})
        end = self.cluster.log_end('c')
        for sequence, (change, errors) in enumerate((
                (self.cluster.allow, []),
                (self.cluster.revoke, ['TOPIC_PERMISSION_DENIED']),
                (self.cluster.allow, [])), 1):
            change(self.user, Right('write', 'topic', 'c'))
            stream.send(produce={'sequence': sequence, 'batches': [batch('c')]})
            self.assert_errors(stream.read('ack'), *errors)
        self.assertEqual(end + 2, self.cluster.log_end('c'))

    def test_deleted_user_loses_its_streams(self):
        self.cluster.change('AlterUsers',
                            changes=[{'name': 'leaver', 'password': 'secret'}])
        self.cluster.allow('User:leaver', read('a'), self.groups)
        login = basic('leaver', 'secret')
        client = self.cluster.client('', HOME, login)
        streams = self.readers('', login) | {
            'JoinSession': self.join(client, topics=['a']),
            'ProduceStream': self.opened(client, 'ProduceStream', 'ready',
                                         {'open': {}}),
            'WatchMetadata': self.opened(client, 'WatchMetadata', 'snapshot',
                                         {})}
        self.cluster.change('AlterUsers',
                            changes=[{'name': 'leaver', 'remove': True}])
        self.assert_all_fail(streams, 'CREDENTIALS_EXPIRED')
        self.assert_errors(client.attempt('WhoAmI'), 'UNAUTHENTICATED')

    def block(self, name, blocked=True):
        self.cluster.change('AlterUsers',
                            changes=[{'name': name, 'blocked': blocked}])

    def test_blocked_member_of_an_admin_group_loses_everything(self):
        self.cluster.change('AlterRoles', changes=[
            {'role': 'admin', 'member': 'Group:sso:ops'}])
        login = bearer(self.cluster.token('gone', groups=['ops']))
        client = self.cluster.client('', HOME, login)
        streams = self.readers('', login) | {
            'JoinSession': self.join(client, topics=['a']),
            'ProduceStream': self.opened(client, 'ProduceStream', 'ready',
                                         {'open': {}}),
            'WatchMetadata': self.opened(client, 'WatchMetadata', 'snapshot',
                                         {'topics': ['absent']})}
        self.block('sso:gone')
        for name, stream in streams.items():
            self.assertRegex(stream.read().text, 'is blocked|may not', name)
        wait_for('an empty group', lambda: not self.members())
        self.assert_errors(client.attempt('DescribeAccess'), 'UNAUTHENTICATED')
        self.block('sso:gone', False)
        self.assert_errors(client.attempt('DescribeAccess'))

    @needs_kafka
    def test_blocked_certificate_loses_its_connections(self):
        watch = self.opened(self.client(CONTROLLER), 'WatchMetadata',
                            'snapshot', {})
        with self.cluster.kafka(self.name) as connection:
            connection.call('ListGroups')
            self.block(f'CN={self.name}')
            self.assertEqual(b'', connection.socket.recv(1))
        self.assert_errors(watch.read(), 'UNAUTHENTICATED')
        self.assert_errors(self.client().attempt('WhoAmI'), 'UNAUTHENTICATED')

    def kafka_login(self, certificate, token):
        with self.cluster.kafka(certificate) as connection:
            connection.call('SaslHandshake', mechanism='PLAIN')
            return kafka_reply(connection.call(
                'SaslAuthenticate', auth_bytes=f'\0token\0{token}'))

    @needs_kafka
    def test_blocked_user_cannot_log_in(self):
        self.block(f'sso:{self.name}')
        self.assert_errors(self.kafka_login('', self.cluster.token(self.name)),
                           'SASL_AUTHENTICATION_FAILED')

    @needs_kafka
    def test_bound_token_needs_its_certificate(self):
        self.cluster.allow('User:sso:bound', read('a'), self.groups)
        token = self.cluster.token(
            'bound', cnf={'x5t#S256': self.cluster.thumbprint(self.name)})
        self.consume(self.cluster.client(self.name, OTHER, bearer(token)))
        self.assert_errors(self.kafka_login(self.name, token))
        for other in ('', 'user'):
            client = self.cluster.client(other, OTHER, bearer(token))
            self.assert_errors(client.attempt('WhoAmI'), 'UNAUTHENTICATED')
            self.assert_errors(self.kafka_login(other, token),
                               'SASL_AUTHENTICATION_FAILED')
        stream = self.consume(self.cluster.client(
            '', OTHER, bearer(self.cluster.token('bound'))))
        stream.send(renew={'token': token})
        self.assert_errors(stream.read(), 'UNAUTHENTICATED')

    @needs_kafka
    def test_rules_for_both_spellings_of_a_certificate_apply(self):
        self.cluster.allow(r'User:CN=a\=b', read('a'), self.groups)
        self.cluster.allow('User:CN=a=b', read('c'))
        self.readers('a=b')
        with self.cluster.kafka('a=b') as connection:
            for topic in 'ac':
                self.assert_errors(kafka_reply(connection.call(
                    'Fetch', 12,
                    **messages.fetch((messages.Topic(topic), 0, 0)))))
        question = {'operation': 'OPERATION_READ', 'name': 'a',
                    'resource_type': 'RESOURCE_TYPE_TOPIC'}
        self.assertTrue(
            self.cluster.client('a=b').call('CheckAccess', **question).allowed)
        with_token = self.cluster.client(
            'a=b', HOME, bearer(self.cluster.token('stranger')))
        self.assertFalse(with_token.call('CheckAccess', **question).allowed)

    def test_renewal_must_keep_the_principal(self):
        self.cluster.allow('Group:sso:readers', read('a'), self.groups)
        first, second = (self.cluster.token(name, groups=['readers'])
                         for name in ('first', 'second'))
        stream = self.consume(self.cluster.client('', OTHER, bearer(first)))
        stream.send(renew={'token': second})
        self.assert_errors(stream.read(), 'UNAUTHENTICATED')

    def test_renewal_does_not_keep_a_lost_group(self):
        self.cluster.allow('Group:sso:readers', read('a'), self.groups)
        stream = self.consume(self.cluster.client('', OTHER, bearer(
            self.cluster.token('first', groups=['readers']))))
        stream.send(renew={'token': self.cluster.token('first', groups=[])})
        self.assert_errors(stream.read(), 'CREDENTIALS_EXPIRED')

    @needs_kafka
    def test_login_with_other_groups_ends_the_fetch_session(self):
        self.cluster.allow('Group:sso:readers', read('a'))
        connection = self.enterContext(self.cluster.kafka(''))

        def fetch(groups, **session):
            token = self.cluster.token('first', groups=groups)
            connection.call('SaslHandshake', mechanism='PLAIN')
            connection.call('SaslAuthenticate', auth_bytes=f'\0token\0{token}')
            return kafka_reply(connection.call('Fetch', 12, **messages.fetch(
                (messages.Topic('a'), 0, 0), **session)))
        first = fetch(['readers'], session_epoch=0)
        self.assert_errors(first)
        self.assert_errors(
            fetch([], session_id=first.message.session_id, session_epoch=1),
            'FETCH_SESSION_ID_NOT_FOUND')

    def test_member_without_the_group_is_removed(self):
        streams = {'JoinSession': self.join(self.client(), topics=['a']),
                   'Consume': self.consume(self.client(OTHER))}
        self.cluster.revoke(self.user, self.groups)
        self.assert_all_fail(streams, 'PERMISSION_DENIED')
        wait_for('an empty group', lambda: not self.members())

    def test_later_frames_of_a_member_are_checked(self):
        stream = self.join(self.client(), topics=['a'])
        stream.send(commit={
            'number': 1, 'offsets': [{'topic': 'c'}],
            'member_epoch': stream.first.message.assignment.member_epoch})
        self.assert_errors(stream.read('committed'), 'TOPIC_PERMISSION_DENIED')
        stream.send(subscribe={'topics': ['c']})
        self.assert_errors(stream.read('assignment'), 'TOPIC_PERMISSION_DENIED')

    def test_outputs_of_process_need_write(self):
        self.cluster.eventually('Write', batches=[batch('c')],
                                await_visible=True)
        self.cluster.allow(self.user, Right('write', 'topic', 'c'))
        for topic, errors in (('c', []), ('a', ['TOPIC_PERMISSION_DENIED'])):
            stream = self.consume(self.client(OTHER), 'Process')
            stream.send(done={'sequence': stream.first.message.sequence,
                              'confirm': True, 'outputs': [batch(topic)]})
            self.assert_errors(stream.read('committed'), *errors)
        self.assertEqual(1, self.cluster.log_end('a'))

    def follow_pattern(self):
        self.await_target('a')
        self.cluster.allow(self.user, read('c'),
                           Right('describe', 'topic', SECRET))
        self.await_target('a', 'c')
        self.cluster.revoke(self.user, read('a'))
        self.await_target('c')

    def test_pattern_matches_readable_topics(self):
        self.join(self.client(), pattern='.*')
        self.follow_pattern()

    def test_relayed_pattern_matches_readable_topics(self):
        self.consume(self.client(OTHER), group=self.group, topics=[],
                     pattern='.*')
        self.follow_pattern()

    @needs_kafka
    def test_kafka_pattern_matches_readable_topics(self):
        with self.cluster.kafka(self.name) as connection:
            reply = kafka_reply(connection.call(
                'ConsumerGroupHeartbeat', group_id=self.group, member_id='m',
                subscribed_topic_regex='.*', topic_partitions=[],
                rebalance_timeout_ms=600_000))
            self.assert_errors(reply)
            self.assertNotIn(str(kafka_id(self.ids[SECRET])), reply.text)
            self.follow_pattern()

    def test_members_with_one_pattern_keep_their_own_rights(self):
        self.join(self.cluster.admin(), 'admin', pattern='[bc].*')
        self.join(self.client(), pattern='[bc].*')
        self.assertEqual({'admin': 2, 'member': 0}, {
            each.member_id: len(each.target) for each in self.members()})

    def test_successor_of_a_static_member_gets_no_hidden_topic(self):
        join = {'group': self.group, 'instance_id': 'static',
                'subscription': {'pattern': '.*'}}
        first = self.opened(self.cluster.admin(), 'JoinSession', 'assignment',
                            {'join': {'member_id': 'first', **join}})
        self.assertIn(SECRET, first.first.text)
        first.send(leave={})
        self.assert_errors(first.read('left'))
        second = self.opened(self.client(), 'JoinSession', 'assignment',
                             {'join': {'member_id': 'second', **join}})
        self.assertNotIn(HIDDEN, second.first.text)

    def test_own_pattern_does_not_tell_which_topics_exist(self):
        self.join(self.client(), pattern='a|c|d')
        member, = self.client().call('DescribeGroup', group=self.group).members
        self.assertEqual('a|c|d', member.subscription.pattern)

    def test_watch_follows_the_visible_topics(self):
        stream = self.opened(self.client(), 'WatchMetadata', 'snapshot', {})
        gone = self.cluster.create_topic(f'{HIDDEN}-gone')
        self.cluster.change('DeleteTopics', topics=[{'topic': {'id': gone}}])
        for change, topic, visible in ((self.cluster.allow, 'c', ['a', 'c']),
                                       (self.cluster.revoke, 'a', ['c'])):
            change(self.user, read(topic))
            reply = stream.read('snapshot')
            self.assertNotRegex(reply.text, f'{HIDDEN}|{gone}')
            self.assertCountEqual(
                visible, [each.name for each in reply.message.topics])

    def test_rebalances_name_no_hidden_topic(self):
        stream = self.join(self.client(), topics=['a'])
        self.join(self.cluster.admin(), 'admin', topics=[SECRET], pattern='z.*')
        self.cluster.create_topic(f'z-{HIDDEN}')
        wait_for('the new topic', lambda: f'z-{HIDDEN}' in str(self.members()))
        stream.send(heartbeat={'number': 1})
        replies = [stream.read('heartbeat')] + [
            self.client(node).attempt('DescribeGroup', group=self.group,
                                      include_lag=True)
            for node in (HOME, OTHER)]
        for reply in replies:
            self.assert_errors(reply)
            self.assertNotIn(HIDDEN, reply.text)

    @needs_kafka
    def test_kafka_describes_no_hidden_topic_of_a_member(self):
        self.join(self.cluster.admin(), topics=[SECRET])
        with self.cluster.kafka(self.name) as connection:
            self.assertNotIn(HIDDEN, str([
                connection.call('DescribeGroups', groups=[self.group]),
                connection.call('DescribeGroups', 4, groups=[self.group]),
                connection.call('ConsumerGroupDescribe',
                                group_ids=[self.group])]))

    def test_calls_for_all_offsets_spare_hidden_topics(self):
        self.cluster.allow(self.user, Right('delete', 'group', self.group))
        admin = self.cluster.admin()
        admin.call('CommitOffsets', group=self.group,
                   offsets=[{'topic': SECRET}])
        for method, fields in (
                ('ResetOffsets', {'resets': [{'position': {'end': True}}]}),
                ('DeleteOffsets', {})):
            self.assertNotIn(HIDDEN, self.client(OTHER).attempt(
                method, group=self.group, **fields).text)
            self.assertEqual([0], [each.offset for each in admin.call(
                'GetOffsets', group=self.group).offsets
                if each.topic == SECRET])

    def test_each_item_is_checked(self):
        self.cluster.allow(self.user, Right('write', 'topic', 'c'))
        disguised = batch('') | {'topic': {'name': 'c', 'id': self.ids[SECRET]}}
        for node in (HOME, OTHER):
            for method, more in (('Produce', {'routing': 'ROUTING_ANY_BROKER'}),
                                 ('Write', {})):
                for second in (batch('a'), disguised):
                    reply = self.client(node).attempt(
                        method, batches=[batch('c'), second], **more)
                    self.assertTrue(reply.errors, reply)
                    self.assertNotIn(HIDDEN, reply.text)
        self.assertEqual([1, 1], list(map(self.cluster.log_end, ('a', SECRET))))

    def test_lists_are_filtered_before_paging(self):
        self.cluster.allow(self.user, read('c'))
        for method in ('ListTopics', 'DescribeTopics'):
            for node in (HOME, CONTROLLER):
                first = self.client(node).call(method, page_size=1)
                last = self.client(node).call(method, page_size=1,
                                              page_token=first.next_page_token)
                self.assertEqual((1, 1, ''), (
                    len(first.topics), len(last.topics), last.next_page_token))
                self.assertLess(len(first.next_page_token), len(SECRET))
        self.cluster.create_group(HIDDEN, 'a')
        listed, = self.client().call('ListGroups', groups_max=1).groups
        self.assertRegex(listed.group, '^team')

    @needs_kafka
    def test_kafka_cursor_and_operations_follow_the_rules(self):
        self.cluster.allow(self.user, read('c'))
        with self.cluster.kafka(self.name) as connection:
            page = connection.call('DescribeTopicPartitions',
                                   response_partition_limit=1)
            topic, = connection.call(
                'Metadata', topics=[{'name': 'a'}],
                include_topic_authorized_operations=True).topics
            group, = connection.call('DescribeGroups', groups=[self.group],
                                     include_authorized_operations=True).groups
        self.assertEqual('c', page.next_cursor.topic_name)
        read_and_describe = 1 << 3 | 1 << 8
        self.assertEqual({read_and_describe}, {
            page.topics[0].topic_authorized_operations,
            topic.topic_authorized_operations, group.authorized_operations})

    def test_errors_name_no_similar_topic(self):
        similar = {'name': SECRET.replace('.', '_')}
        self.cluster.allow(self.user, Right('all', 'topic', similar['name']))
        for method, fields in {
                'CreateTopics': {'topics': [similar]},
                'DeleteTopics': {'topics': [{'topic': similar}]},
                'DescribeTopic': {'topic': similar},
                'Poll': {'topic': similar}}.items():
            reply = self.client().attempt(method, **fields)
            self.assertTrue(reply.errors, reply)
            self.assertNotIn(SECRET, reply.text)

    def test_metrics_have_names_only_with_describe_on_the_cluster(self):
        self.cluster.create_group(HIDDEN, SECRET)
        self.client().attempt('GetLogLevels')
        for node, name in itertools.product(self.cluster.nodes,
                                            ('', self.name)):
            status, text = self.cluster.get(node, '/metrics', name)
            self.assertEqual(200, status)
            self.assertIn('barnabas_access_denials_total', text)
            self.assertNotRegex(text, f'{HIDDEN}|{self.name}|topic=|group=')
        self.cluster.allow(self.user, on_cluster('describe'))
        wait_for('the series of a topic', lambda: SECRET in self.cluster.get(
            HOME, '/metrics', self.name)[1])


if __name__ == '__main__':
    main()
