"""Calls every RPC, Kafka API and REST path as each kind of caller."""

import itertools
import pathlib
import re

from access import grpc_cases, kafka_cases, rest_cases
from access.calls import METHODS, kafka_reply
from access.scene import HIDDEN, Scene
from access.secure_cluster import (
    CALLER_HEADER,
    CONTROLLER,
    HOME,
    OTHER,
    STRICT,
    Right,
    SecureTest,
    basic,
    bearer,
    main,
    needs_kafka,
    on_cluster,
)
from harness import rotation
from kafka.answers import messages, wire

# What a node answers to a call that it neither carries out nor forwards.
NOT_SERVED = {'UNIMPLEMENTED', 'UNSUPPORTED_FEATURE'}
ELSEWHERE = NOT_SERVED | {'NOT_LEADER', 'NOT_LEADER_OR_FOLLOWER',
                          'NOT_COORDINATOR', 'NOT_CONTROLLER'}
EVERYTHING = [on_cluster('all')] + [
    Right('all', kind, '*') for kind in ('topic', 'group', 'transactional_id')]
# One in this many cases gets a thorough walk.
TURNS = 8


class GrpcCalls:
    nodes = (OTHER, HOME, CONTROLLER)
    privileged = ('user', 'node')
    strangers = ('', 'routing headers', 'node without header',
                 'node for stranger')

    def __init__(self, cluster):
        self._cluster = cluster

    def _client(self, caller, node):
        client = self._cluster.client
        match caller:
            case 'node':
                return self._cluster.as_node(node)
            case 'node without header':
                return client('tls-100', node, listener='peer')
            case 'node for stranger':
                return client('tls-100', node, (CALLER_HEADER, b'User:other'),
                              listener='peer')
            case 'routing headers':
                return client('stranger', node, ('barnabas-forwarded', '1'),
                              ('barnabas-offsets-partition', '0'))
        return client(caller, node)

    def versions(self, _):
        return [None]

    def refusal(self, right):
        return ('TOPIC_' if right.type == 'topic' else '') + 'PERMISSION_DENIED'

    def send(self, case, request, caller, node, version=None):
        client = self._client(caller, node)
        if not case.until:
            return client.attempt(case.method, **request)
        with client.open(case.method, *request) as stream:
            return stream.read(case.until)


class KafkaCalls:
    """The connections stay open while the rights of their users change."""

    nodes = (OTHER, HOME)
    privileged = ('user',)
    strangers = ('', 'tls-100')

    def __init__(self, cluster):
        self._cluster = cluster
        self._connections = {}
        with cluster.kafka('', STRICT) as connection:
            self.offered = {
                api.api_key: range(api.min_version, api.max_version + 1)
                for api in connection.call('ApiVersions', 0).api_keys}

    def versions(self, case):
        api = wire.api(case.method)
        return [version for version in self.offered[api.key]
                if version in api.versions and version >= case.since]

    def refusal(self, right):
        return f'{right.type.upper()}_AUTHORIZATION_FAILED'

    def send(self, case, request, caller, node, version=None):
        if (caller, node) not in self._connections:
            self._connections[caller, node] = (
                self._cluster.cleanup.enter_context(
                    self._cluster.kafka(caller, node)))
        return kafka_reply(self._connections[caller, node].call(
            case.method,
            self.versions(case)[-1] if version is None else version, **request))


class RestCalls:
    nodes = (OTHER, HOME)
    privileged = ('user',)
    strangers = ('', 'tls-100', 'caller header', 'password', 'token')

    def __init__(self, cluster):
        self._cluster = cluster
        cluster.change('AlterUsers',
                       changes=[{'name': 'guest', 'password': 'of-the-guest'}])
        # A password or a token replaces the administrator's certificate.
        self._credentials = {
            'caller header': ('tls-100', (CALLER_HEADER, 'User:CN=user')),
            'password': ('user', basic('guest', 'of-the-guest')),
            'token': ('user', bearer(cluster.token('guest')))}

    def versions(self, _):
        return [None]

    def refusal(self, _):
        return '40301'

    def send(self, case, request, caller, node, version=None):
        name, *headers = self._credentials.get(caller, [caller])
        return self._cluster.rest(name, node, *headers).attempt(
            case.method, **request)


class Walk:
    """Runs one case. The users, for each number N, are:

    exact-N    the needed rights, with one choice among alternatives
    without-N  the needed rights except number N
    denied-N   all rights, and a deny for number N

    Only a thorough walk has denied-N, the privileged callers, all kinds of
    strangers, absent names and old versions, and compares the state.
    """

    def __init__(self, scene, calls, case, thorough):
        self.thorough = thorough
        self.scene, self.calls, self.case = scene, calls, case
        self.needs = scene.rights(case)
        self.granted = {}
        self.faults = []

    def run(self):
        if self.case.after:
            self.case.after(self.scene)
        self.grant()
        if self.needs and self.thorough:
            before = self.scene.state()
            self.try_without_rights()
            after = self.scene.state()
            if before != after:
                self.faults.append(f'refusals changed {before} to {after}')
        elif self.needs:
            if 'queue' in self.case.needs:
                self.scene.await_queue()
            self.try_without_each_right()
        self.try_with_rights()
        if (self.case.after == Scene.begin or self.case.method == 'Write' or
                'write id' in self.case.needs):
            self.scene.end_transactions()
        if 'group' in self.case.needs:
            self.scene.reset_group()
        if 'queue' in self.case.needs:
            self.scene.create_queue()
        return self.faults

    def grant(self):
        choices = list(itertools.product(*self.needs))
        acls = []
        for i, choice in enumerate(choices):
            self.granted[f'exact-{i}'] = choice
        for i, need in enumerate(self.needs):
            self.granted[f'without-{i}'] = choices[0][:i] + choices[0][i + 1:]
            if not self.thorough:
                continue
            # A hidden subject would give access to its id and its references.
            self.granted[f'denied-{i}'] = EVERYTHING + [
                Right('all', 'subject', name)
                for name in (self.scene.subject, self.scene.sketch)]
            for right in need:
                # For a producer id, the right to write any topic suffices.
                if 'idempotent_write' in self.case.needs:
                    right = right._replace(
                        name='*' if right.type == 'topic' else right.name)
                acls.append(right.acl(f'User:CN=denied-{i}', 'DENY'))
        acls += [right.acl(f'User:CN={user}')
                 for user, rights in self.granted.items() for right in rights]
        self.scene.replace_acls(acls)

    def send(self, caller, *where):
        """Returns the reply, which must contain no hidden name."""
        request = self.case.request(self.scene)
        reply = self.calls.send(self.case, request, caller, *where)
        rights = self.granted.get(caller, ())
        sees_all = caller in self.calls.privileged or any(
            on_cluster(each) in rights for each in ('all', 'alter', 'describe'))
        for name in [] if sees_all else [HIDDEN, *self.scene.names()]:
            if name in reply.text and name not in f'{request} {rights}':
                self.report(f'shows {name}', reply, caller, *where)
        return reply

    def report(self, fault, reply, *call):
        self.faults.append(f'{call} {fault}: {reply.errors} {reply.text[:600]}')

    def shows(self, reply):
        return self.case.shows.format(**vars(self.scene)) in reply.text

    def expect_refusal(self, missing, caller, node, version=None):
        reply = self.send(caller, node, version)
        expected = {self.calls.refusal(right) for right in missing}
        if node == CONTROLLER:
            expected |= NOT_SERVED
        if caller == 'routing headers':
            expected |= ELSEWHERE | {'INVALID_REQUEST'}
        if node == OTHER and caller in self.granted:
            # The topics of a permitted group may be checked by its coordinator.
            expected.add('NOT_COORDINATOR')
        if (self.shows(reply) if self.case.shows
                else not reply.errors or reply.errors - expected):
            self.report('is not refused', reply, caller, node, version)
        return reply

    def compare_with_absent(self, *where):
        reply = self.expect_refusal(sum(self.needs, []), 'stranger', *where)
        absent = self.calls.send(
            self.case, self.case.request(self.scene.absent()), 'stranger',
            *where)
        if len({re.sub(r"'session_id': \S+", '', each.text.lower())
                for each in (reply, absent)}) > 1:
            self.report(f'differs from {reply}', absent, *where)
        return reply

    def try_without_each_right(self):
        for node in self.calls.nodes:
            for i, need in enumerate(self.needs):
                self.expect_refusal(need, f'without-{i}', node)

    def try_without_rights(self):
        for node in self.calls.nodes:
            if self.compare_with_absent(node).errors & NOT_SERVED:
                continue
            for caller in self.calls.strangers:
                self.expect_refusal(sum(self.needs, []), caller, node)
            for i, need in enumerate(self.needs):
                self.expect_refusal(need, f'without-{i}', node)
                self.expect_refusal(need, f'denied-{i}', node)
        for version in self.calls.versions(self.case)[:-1]:
            self.compare_with_absent(HOME, version)
            for i, need in enumerate(self.needs):
                self.expect_refusal(need, f'without-{i}', HOME, version)

    def try_with_rights(self):
        case = self.case
        callers = [user for user in self.granted if user.startswith('exact')]
        callers += self.calls.privileged if self.thorough else []
        callers += [] if self.needs else ['']
        has_worked = False
        for caller, node in itertools.product(callers, self.calls.nodes):
            reply = self.send(caller, node)
            if case.until and 'group' in case.needs:
                self.scene.remove_members()
            if node != HOME and reply.errors and reply.errors <= ELSEWHERE:
                continue
            if reply.errors == set(case.gives.split()):
                has_worked = True
                if node == HOME and not self.shows(reply):
                    self.report('hides too much', reply, caller, node)
            elif not (has_worked and reply.errors <= set(case.again.split())):
                self.report('fails', reply, caller, node)


class WalkTest(SecureTest):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.scene = Scene(cls.cluster)
        cls.scene.begin()
        cls.scene.end_transactions()
        cls.scene.create_spare()

    def walk(self, calls, cases):
        thorough = rotation.share(cases, TURNS)
        for case in cases:
            with self.subTest(case.method, needs=case.needs):
                walk = Walk(self.scene, calls, case, case in thorough)
                if faults := walk.run():
                    self.fail('\n'.join(faults))

    def test_every_rpc_has_a_case(self):
        self.assertEqual(set(METHODS), grpc_cases.NODES_ONLY | {
            case.method for case in grpc_cases.CASES})

    def test_rpcs_need_exactly_their_rights(self):
        self.walk(GrpcCalls(self.cluster), grpc_cases.CASES)

    def test_rpcs_need_a_credential(self):
        for method in METHODS.keys() - grpc_cases.NODES_ONLY:
            with self.subTest(method):
                self.assert_errors(
                    self.cluster.client('', STRICT).attempt(method),
                    'UNAUTHENTICATED')

    def test_rpcs_between_nodes_refuse_all_users(self):
        clients = [self.cluster.client('tls-100')] + [
            self.cluster.client(name, node, listener=listener)
            for name in ('', 'user') for node, listener in (
                (HOME, 'client'), (HOME, 'peer'), (CONTROLLER, 'peer'))]
        for method in grpc_cases.NODES_ONLY:
            with self.subTest(method):
                errors = {tuple(each.attempt(method).errors)
                          for each in clients}
                # A peer listener may refuse the handshake.
                self.assertEqual(
                    {('PERMISSION_DENIED',)},
                    errors - {('UNIMPLEMENTED',), ('UNAVAILABLE',)})

    def test_every_rest_path_has_a_case(self):
        source = pathlib.Path('broker/registry/confluent_api.cc').read_text()
        routes = re.findall(r'"(\w+)",\s+"([\w/]*)",\s+&RestCall::', source)
        self.assertEqual({f'{method} /{path}' for method, path in routes},
                         {case.method for case in rest_cases.CASES})

    def test_rest_paths_need_exactly_their_rights(self):
        self.walk(RestCalls(self.cluster), rest_cases.CASES)

    def test_rest_paths_need_a_credential(self):
        client = self.cluster.rest('', STRICT)
        for case in rest_cases.CASES:
            with self.subTest(case.method):
                self.assert_errors(client.attempt(
                    case.method, **case.request(self.scene)), '401')

    @needs_kafka
    def test_every_kafka_api_has_a_case(self):
        names = kafka_cases.WITHOUT_CREDENTIAL | {
            case.method for case in kafka_cases.CASES}
        self.assertEqual(set(KafkaCalls(self.cluster).offered),
                         {wire.api(name).key for name in names})

    @needs_kafka
    def test_kafka_apis_need_exactly_their_rights(self):
        self.walk(KafkaCalls(self.cluster), kafka_cases.CASES)

    @needs_kafka
    def test_kafka_apis_need_a_credential(self):
        calls = KafkaCalls(self.cluster)
        for case in {case.method: case for case in kafka_cases.CASES}.values():
            with (self.subTest(case.method),
                  self.cluster.kafka('', STRICT) as connection,
                  self.assertRaises(wire.Closed)):
                connection.call(case.method, calls.versions(case)[-1],
                                **case.request(self.scene))

    @needs_kafka
    def test_kafka_checks_an_empty_transactional_id(self):
        with self.cluster.kafka('stranger') as connection:
            self.assert_errors(
                kafka_reply(connection.call('EndTxn', transactional_id='')),
                'TRANSACTIONAL_ID_AUTHORIZATION_FAILED')

    @needs_kafka
    def test_kafka_does_not_tell_that_an_id_belongs_to_a_name(self):
        with self.cluster.kafka('stranger') as connection:
            reply = kafka_reply(connection.call(
                'DeleteTopics', timeout_ms=messages.TIMEOUT_MS,
                topics=[self.scene.ref, {'topic_id': self.scene.topic_uuid}]))
        self.assert_errors(reply, 'TOPIC_AUTHORIZATION_FAILED')

    @needs_kafka
    def test_kafka_lists_only_allowed_operations(self):
        scene = self.scene
        scene.join()
        self.addCleanup(scene.remove_members)
        scene.replace_acls([
            right._replace(operation='describe').acl('User:CN=viewer')
            for right in EVERYTHING])
        only_describe = 1 << 8
        of_topic = {'topics': [scene.ref]}
        of_group = {'include_authorized_operations': True}
        of_cluster = {'include_cluster_authorized_operations': True}
        with self.cluster.kafka('viewer') as connection:
            call = connection.call
            for response in (
                    call('Metadata', 10, **of_topic, **of_cluster,
                         include_topic_authorized_operations=True),
                    call('DescribeCluster', **of_cluster),
                    call('DescribeTopicPartitions', **of_topic),
                    call('DescribeGroups', groups=[scene.group], **of_group),
                    call('ConsumerGroupDescribe', group_ids=[scene.group],
                         **of_group)):
                found = re.findall(r"_operations': (-?\d+)", str(response))
                self.assertEqual({only_describe}, set(map(int, found)),
                                 response)


if __name__ == '__main__':
    main()
