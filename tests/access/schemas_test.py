"""Implied rights, credentials, quotas and audit lines of the registry."""

import concurrent.futures
import itertools

from access.calls import kafka_reply
from access.secure_cluster import (
    CALLER_HEADER,
    CONTROLLER,
    HOME,
    OTHER,
    Right,
    SecureTest,
    avro,
    basic,
    bearer,
    main,
    needs_kafka,
    on_cluster,
)
from harness.commands import wait_for

PASSWORD = 'correct-horse-battery'
# Order refers to Price, and Price refers to Unit.
SCHEMAS = {'unit': avro('Unit'), 'price': avro('Price', Unit='unit'),
           'orders-value': avro('Order', Price='price'),
           'orders-key': avro('Key'), 'orders': avro('Bare'),
           'orders-eu-value': avro('Europe'), 'copy': avro('Key')}
READING = {'read', 'list', 'id'}
WRITING = READING | {'register'}


def on_topic(operation, name='orders'):
    return Right(operation, 'topic', name)


def on_subject(operation, name='orders-value'):
    return Right(operation, 'subject', name)


def register(client, subject):
    return client.attempt('POST /subjects/S/versions', S=subject,
                          body={'schema': '"int"'})


class SchemasTest(SecureTest):
    brokers = 2
    numbers = itertools.count()

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.ids = {subject: cls.cluster.register(subject, schema).id
                   for subject, schema in SCHEMAS.items()}
        cls.cluster.change('AlterUsers', changes=[
            {'name': name, 'password': PASSWORD} for name in ('alice', 'bob')])

    def new_user(self, allowed, denied=None):
        user = f'member-{next(self.numbers)}'
        self.cluster.allow(f'User:CN={user}', allowed)
        if denied:
            self.cluster.change('CreateAcls',
                                acls=[denied.acl(f'User:CN={user}', 'DENY')])
        return user

    def abilities(self, user, subject='orders-value'):
        """Returns what the user may do, which both APIs must agree on."""
        grpc, rest = self.cluster.client(user), self.cluster.rest(user, OTHER)
        schema, number = SCHEMAS[subject], self.ids[subject]
        replies = {
            'read': (grpc.attempt('GetSchema', subject=subject),
                     rest.attempt(f'GET /subjects/{subject}/versions/latest')),
            'id': (grpc.attempt('GetSchema', id=number),
                   rest.attempt(f'GET /schemas/ids/{number}')),
            'register': (
                grpc.attempt('RegisterSchema', subject=subject, schema=schema),
                rest.attempt(f'POST /subjects/{subject}/versions', body={
                    'schema': schema['text'],
                    'references': schema['references']})),
            # This version does not exist, so nothing changes.
            'delete': (
                grpc.attempt('DeleteSchemas', subject=subject, version=9),
                rest.attempt(f'DELETE /subjects/{subject}/versions/9')),
            'configure': (
                grpc.attempt('AlterSchemaSettings', subject=subject,
                             level='COMPATIBILITY_LEVEL_NONE'),
                rest.attempt(f'PUT /config/{subject}',
                             body={'compatibility': 'NONE'}))}
        listed = rest.attempt('GET /subjects').message
        self.assertEqual(set(listed), {
            each.subject for each in grpc.call('ListSchemas').versions})
        found = {'list'} if subject in listed else set()
        for name, (first, second) in replies.items():
            errors = first.errors | second.errors
            if errors != {'PERMISSION_DENIED', '40301'}:
                self.assertEqual({'UNKNOWN_SCHEMA_VERSION', '40402'}
                                 if name == 'delete' else set(), errors, name)
                found.add(name)
        return found

    def test_each_right_gives_only_its_abilities(self):
        for right, expected in (
                (on_topic('describe'), set()),
                (on_topic('read'), READING),
                (on_topic('read', 'ord*'), READING),
                (on_topic('write'), WRITING),
                (on_topic('all'), WRITING),
                (on_topic('all', 'orders-value'), set()),
                (on_cluster('all'), set()),
                (on_subject('describe'), set()),
                (on_subject('read'), READING),
                (on_subject('write', 'orders-*'), WRITING),
                (on_subject('delete'), {'delete'}),
                (on_subject('alter_configs'), {'configure'}),
                (on_subject('all', '*'), WRITING | {'delete', 'configure'})):
            with self.subTest(right):
                self.assertEqual(expected, self.abilities(self.new_user(right)))

    def test_a_topic_covers_only_its_two_subjects(self):
        user = self.new_user(on_topic('write'))
        self.assertEqual(WRITING, self.abilities(user, 'orders-key'))
        for subject in ('orders', 'orders-eu-value'):
            self.assertEqual(set(), self.abilities(user, subject))

    def test_a_deny_wins_over_an_implied_right(self):
        for allowed, denied, expected in (
                (on_topic('all'), on_subject('all'), set()),
                (on_topic('read'), on_subject('read', 'ord*'), set()),
                (on_topic('write'), on_subject('write'), READING),
                (on_topic('all', '*'), on_topic('all'), set()),
                (on_topic('all', '*'), on_topic('write'), READING),
                # A right on the subject itself does not depend on the topic.
                (on_subject('read'), on_topic('all'), READING)):
            with self.subTest(allowed=allowed, denied=denied):
                self.assertEqual(
                    expected, self.abilities(self.new_user(allowed, denied)))

    def test_an_id_needs_one_of_its_subjects_and_hides_the_others(self):
        user = self.new_user(on_topic('read'))
        self.assertEqual({'id'}, self.abilities(user, 'copy'))
        self.assertEqual(['orders-key'], self.cluster.rest(user).attempt(
            'GET /schemas/ids/N/subjects', N=self.ids['copy']).message)

    def test_a_reference_opens_only_the_version_that_it_names(self):
        self.cluster.register('unit', avro('Unit') | {
            'text': '{"type":"record","name":"Unit","fields":'
                    '[{"name":"symbol","type":"string","default":""}]}'})
        user = self.new_user(on_topic('read'))
        imports = self.cluster.client(user).call(
            'GetSchema', subject='orders-value', with_imports=True).imports
        self.assertEqual(['Unit', 'Price'], [each.name for each in imports])
        rest = self.cluster.rest(user)
        for subject in ('price', 'unit'):
            self.assert_errors(
                rest.attempt(f'GET /subjects/{subject}/versions/1'))
            self.assertEqual(set(), self.abilities(user, subject))
        self.assert_errors(rest.attempt('GET /subjects/unit/versions/2'),
                           '40301')

    def test_a_reference_does_not_open_the_schema_that_has_it(self):
        user = self.new_user(on_subject('read', 'price'))
        self.assertEqual(set(), self.abilities(user))
        self.assertEqual([], self.cluster.rest(user).attempt(
            'GET /subjects/price/versions/1/referencedby').message)

    def test_a_revoked_right_ends_lookups_by_id(self):
        user = self.new_user(on_topic('read'))
        self.assertEqual(READING, self.abilities(user))
        self.cluster.revoke(f'User:CN={user}', on_topic('read'))
        self.assertEqual(set(), self.abilities(user))

    def test_the_controller_checks_the_caller_that_a_node_names(self):
        node = self.cluster.client('tls-100', CONTROLLER,
                                   (CALLER_HEADER, b'User:other'))
        for change in (
                {'registration': {'fingerprint': bytes(32), 'request': {
                    'subject': 'new', 'schema': avro('New')}}},
                {'deletion': {'subject': 'copy'}},
                {'settings': {'level': 'COMPATIBILITY_LEVEL_NONE'}}):
            reply = node.attempt('ChangeSchemas', **change)
            self.assert_errors(reply, 'PERMISSION_DENIED')
            self.assertIn('User:other may not', reply.text)

    def audited(self, node, **fields):
        return wait_for(f'an audit line with {fields}',
                        lambda: self.cluster.audit(node, **fields))

    def test_each_credential_has_its_rights_and_audit_lines(self):
        token = self.cluster.token('carol')
        for principal, certificate, *headers in (
                ('User:CN=dave', 'dave'),
                ('User:alice', '', basic('alice', PASSWORD)),
                ('User:sso:carol', '', bearer(token)),
                ('User:ANONYMOUS', '')):
            with self.subTest(principal):
                subject = f'own-{next(self.numbers)}'
                line = {'principal': principal, 'operation': 'write',
                        'resource': f'subject/{subject}'}
                client = self.cluster.rest(certificate, OTHER, *headers)
                self.assert_errors(register(client, subject), '40301')
                self.audited(OTHER, **line, outcome='refused',
                             address='127.0.0.1',
                             call='rest/POST /subjects/S/versions')
                self.cluster.allow(principal, on_subject('write', subject))
                self.assert_errors(register(client, subject))
                self.audited(CONTROLLER, **line, outcome='applied')
        for node in self.cluster.nodes:
            written = f'{self.cluster.audit(node)} {self.cluster.log(node)}'
            for secret in (token, PASSWORD, basic('alice', PASSWORD)[1]):
                self.assertNotIn(secret, written)

    def test_deletions_and_settings_are_audited(self):
        self.cluster.register('old', avro('Old'))
        for user, outcome in (('stranger', 'refused'), ('user', 'applied')):
            client = self.cluster.rest(user)
            client.attempt('PUT /config/old', body={'compatibility': 'FULL'})
            client.attempt('DELETE /subjects/old')
            for operation in ('alter-configs', 'delete'):
                self.audited(CONTROLLER, principal=f'User:CN={user}',
                             operation=operation, resource='subject/old',
                             outcome=outcome)

    def test_a_wrong_credential_is_not_replaced_by_the_certificate(self):
        for header in (basic('bob', 'wrong'), basic('nobody', PASSWORD),
                       bearer(self.cluster.token('carol', -3600)),
                       bearer('malformed'), ('authorization', 'Digest x')):
            with self.subTest(header):
                self.assert_errors(self.cluster.rest(
                    'user', HOME, header).attempt('GET /subjects'), '401')

    def test_a_certificate_of_another_ca_is_refused(self):
        self.cluster.issue_user('foreign', ca='guest-ca')
        with self.assertRaises(OSError):
            self.cluster.rest('foreign').attempt('GET /subjects')

    def test_a_bound_token_needs_its_certificate(self):
        header = bearer(self.cluster.token(
            'carol', cnf={'x5t#S256': self.cluster.thumbprint('holder')}))
        for name, *errors in (('holder',), ('stranger', '401'), ('', '401')):
            self.assert_errors(self.cluster.rest(name, HOME, header).attempt(
                'GET /subjects'), *errors)

    def test_requests_count_for_the_quota_of_their_user(self):
        def errors_of_burst(client, call):
            with concurrent.futures.ThreadPoolExecutor(10) as threads:
                return set().union(*threads.map(
                    lambda _: client.attempt(call).errors, range(10)))

        for connect, call, error in (
                (self.cluster.rest, 'GET /subjects', '429'),
                (self.cluster.client, 'ListSchemas', 'QUOTA_EXCEEDED')):
            user = self.new_user(on_topic('read'))
            self.cluster.change('AlterQuotas', changes=[{
                'entity': {'user': f'CN={user}'},
                'values': [{'key': 'request_percentage', 'value': 0.01}]}])
            self.assertEqual({error}, errors_of_burst(connect(user), call))
            self.assertEqual(set(), errors_of_burst(connect('stranger'), call))

    @needs_kafka
    def test_kafka_neither_lists_nor_changes_the_acls_of_subjects(self):
        anything, literal, read, allow, subject = 1, 3, 3, 3, 100
        self.cluster.allow('User:kept', on_topic('read', 'news'),
                           on_subject('read', 'ledger'))
        with self.cluster.kafka('user') as connection:
            self.assert_errors(kafka_reply(connection.call(
                'CreateAcls', creations=[{
                    'resource_type': subject, 'resource_name': 'added',
                    'resource_pattern_type': literal, 'principal': 'User:kept',
                    'host': '*', 'operation': read, 'permission_type': allow}])
            ), 'INVALID_REQUEST')
            for kind in (subject, anything):
                wanted = {
                    'resource_type_filter': kind, 'resource_name_filter': None,
                    'pattern_type_filter': anything, 'host_filter': None,
                    'principal_filter': 'User:kept', 'operation': anything,
                    'permission_type': anything}
                for reply in (connection.call('DescribeAcls', **wanted),
                              connection.call('DeleteAcls', filters=[wanted])):
                    self.assertNotIn('ledger', str(reply))
                    self.assertEqual(kind == anything, 'news' in str(reply))
        left = self.cluster.admin(CONTROLLER).call(
            'DescribeAccess', acls={'principal': 'User:kept'}).acls
        self.assertEqual(['ledger'], [each.name for each in left])


if __name__ == '__main__':
    main()
