"""A cluster with TLS, passwords, tokens and authorization."""

import base64
import collections
import hashlib
import itertools
import json
import subprocess
import sys
import time
import unittest

import grpc
from access.calls import Client, RestClient
from e2e.listeners import tls_cluster
from harness.commands import wait_for
from kafka import installed
from kafka.answers import wire

CONTROLLER = 1
# HOME leads all topics and coordinates all groups of the tests. STRICT is the
# only broker that refuses callers without a credential.
HOME, OTHER, STRICT = 100, 101, 102
ISSUER = 'https://issuer.invalid'
CALLER_HEADER = 'barnabas-caller-bin'

needs_kafka = unittest.skipUnless(
    installed.JARS.exists(), 'needs JDK 17 and Maven, and tools/setup --full')


class Right(collections.namedtuple('Right', 'operation type name')):
    """A name that ends with * is a prefix."""

    def acl(self, principal, permission='ALLOW'):
        prefix = self.name != '*' and self.name.endswith('*')
        return {'principal': principal,
                'permission': f'PERMISSION_{permission}',
                'operation': f'OPERATION_{self.operation.upper()}',
                'resource_type': f'RESOURCE_TYPE_{self.type.upper()}',
                'name': self.name[:-1] if prefix else self.name,
                'pattern': f'PATTERN_TYPE_{"PREFIXED" if prefix else "LITERAL"}'
                }


def on_cluster(operation):
    return Right(operation, 'cluster', 'kafka-cluster')


def basic(user, password):
    return ('authorization',
            'Basic ' + base64.b64encode(f'{user}:{password}'.encode()).decode())


def bearer(token):
    return ('authorization', f'Bearer {token}')


def batch(topic, value=b'value', **more):
    return {'topic': {'name': topic}, 'partition': 0,
            'structured': {'records': [{'key': b'key', 'value': value}]},
            **more}


def avro(name, **references):
    """Returns a Schema. `references` has the subject of each type it uses."""
    return {'type': 'SCHEMA_TYPE_AVRO',
            'text': json.dumps({'type': 'record', 'name': name, 'fields': [
                {'name': each, 'type': each} for each in references]}),
            'references': [{'name': each, 'subject': subject, 'version': 1}
                           for each, subject in references.items()]}


def _base64url(data):
    return base64.urlsafe_b64encode(data).decode().rstrip('=')


class SecureCluster(tls_cluster.Cluster):
    """The certificate "user" is the administrator.

    The external listeners also trust the CA "guest-ca".
    """

    def __init__(self, controllers, brokers):
        super().__init__(sys.argv[1:4], max(controllers, brokers))
        del self.controllers[controllers:], self.brokers[brokers:]
        self.nodes = self.controllers + self.brokers
        self.flags = self.flags_of('user')
        self._channels = {}
        self.run('security', 'certs', 'init', 'guest-ca')
        self.issue_node('guest-node', HOME, ca='guest-ca')
        # Three small primes are found faster than two large ones.
        self._openssl('genrsa', '-primes', '3', '-out', 'issuer.key', '2048')
        modulus = self._openssl('rsa', '-in', 'issuer.key', '-noout',
                                '-modulus').decode().split('=')[1]
        (self.folder / 'issuer.json').write_text(json.dumps({'keys': [{
            'kty': 'RSA', 'kid': 'first', 'e': 'AQAB',
            'n': _base64url(bytes.fromhex(modulus))}]}))

    def _openssl(self, *words, feed=b''):
        return subprocess.run(['openssl', *words], input=feed, cwd=self.folder,
                              capture_output=True, check=True).stdout

    def token(self, subject, life_s=3600, **claims):
        """Returns a token of User:sso:SUBJECT."""
        text = '.'.join(_base64url(json.dumps(part).encode()) for part in (
            {'alg': 'RS256', 'kid': 'first'},
            {'iss': ISSUER, 'aud': tls_cluster.CLUSTER_ID, 'sub': subject,
             'exp': int(time.time() + life_s), **claims}))
        return text + '.' + _base64url(self._openssl(
            'dgst', '-sha256', '-sign', 'issuer.key', feed=text.encode()))

    def _node_file(self, node):
        file = {
            'node': {'id': node, 'data_dir': f'data-{node}'},
            'cluster': {'id': tls_cluster.CLUSTER_ID, 'controllers': [
                f'{each}@{self.address(each, "peer")}'
                for each in self.controllers]},
            'listeners': {name: {'bind': self.address(node, name)}
                          for name in ('peer', 'http')},
            'tls': {'folder': f'tls-{node}', 'client_certificates': 'optional'}}
        if node in self.brokers:
            file['node'] = {'id': node, 'data_dirs': [f'data-{node}']}
            for name in ('client', 'external', 'kafka', 'schemas'):
                file['listeners'][name] = {'bind': self.address(node, name)}
            file['listeners']['external']['tls'] = {'folder': 'guest-node'}
            file['authentication'] = {
                'passwords': True, 'anonymous': node != STRICT,
                'issuers': [{'issuer': ISSUER, 'prefix': 'sso:',
                             'groups_claim': '/groups',
                             'keys_file': 'issuer.json'}]}
        return file

    def launch(self, node):
        self.modes[node] = 'require'
        (self.folder / f'{node}.yaml').write_text(
            json.dumps(self._node_file(node)))
        config = f'--config={node}.yaml'
        self.run('storage', 'format', config, '--ignore-formatted')
        role = 'broker' if node in self.brokers else 'controller'
        with (open(self.folder / f'{node}.log', 'ab') as log,
              open(self.folder / f'{node}.audit', 'ab') as audit):
            self.processes[node] = self.spawn(
                f'barnabas-{role}', config, stderr=log, stdout=audit)

    def begin(self, with_administrator=True):
        for node in self.nodes:
            self.launch(node)
        self.run('quorum', 'begin', '--config=1.yaml', '--wait',
                 *(['--admin=User:CN=user'] if with_administrator else []))
        for node in self.nodes:
            self.wait_ready(node)
        if not with_administrator:
            self.change('AlterRoles',
                        changes=[{'role': 'admin', 'member': 'User:CN=user'}])
            self.change('SetAuthorization', mode='AUTHORIZATION_MODE_ON')
        self.change('AlterConfig', changes=[{
            'scope': {'kind': 'SCOPE_KIND_CLUSTER'}, 'settings': [
                {'key': 'group.initial.rebalance.delay.ms', 'value': '0'},
                # Otherwise replicas would leave HOME after five minutes.
                {'key': 'balance.mode', 'value': 'off'},
                {'key': 'auto.create.topics.enable', 'value': 'true'},
                {'key': 'broker.session.timeout.ms', 'value': '60000'}]}])

    def kill(self, node):
        self.processes[node].kill()
        self.processes.pop(node).wait()
        self._channels.clear()

    def _certificate(self, name):
        """Returns key and certificate, which it issues on first use."""
        if not name:
            return []
        if not (self.folder / name).exists():
            self.issue_user(name)
        return [(self.folder / name / file).read_bytes()
                for file in ('tls.key', 'tls.crt')]

    def thumbprint(self, name):
        """Returns the value that binds a token to a certificate."""
        der = self._openssl('x509', '-outform', 'DER',
                            feed=self._certificate(name)[1])
        return _base64url(hashlib.sha256(der).digest())

    def handshake_text(self, listener):
        return self._openssl('s_client', '-connect',
                             self.address(HOME, listener)).decode()

    def client(self, name, node=HOME, *headers, listener='client'):
        """Returns a client with the certificate `name`; '' has none."""
        address = self.address(
            node, listener if node in self.brokers else 'peer')
        if (name, address) not in self._channels:
            ca = 'guest-ca' if listener == 'external' else 'ca'
            self._channels[name, address] = self.cleanup.enter_context(
                grpc.secure_channel(address, grpc.ssl_channel_credentials(
                    (self.folder / ca / 'ca.crt').read_bytes(),
                    *self._certificate(name)), [
                        ('grpc.enable_http_proxy', 0),
                        ('grpc.use_local_subchannel_pool', 1),
                        ('grpc.initial_reconnect_backoff_ms', 100),
                        ('grpc.max_reconnect_backoff_ms', 100)]))
        return Client(self._channels[name, address], headers)

    def admin(self, node=HOME):
        return self.client('user', node)

    def as_node(self, node=HOME):
        return self.client('tls-100', node, (CALLER_HEADER, b'Node:100'),
                           listener='peer')

    def kafka(self, name, node=HOME):
        """Returns a new connection, which the caller closes."""
        self._certificate(name)
        context = self.context_of(name)
        context.set_alpn_protocols([])
        connection = wire.Connection(self.address(node, 'kafka'))
        connection.socket = context.wrap_socket(
            connection.socket, server_hostname=tls_cluster.HOST)
        return connection

    def rest(self, name, node=HOME, *headers):
        """Returns a client of the schema registry's REST API."""
        self._certificate(name)
        context = self.context_of(name)
        context.set_alpn_protocols(['http/1.1'])
        return RestClient(self.address(node, 'schemas'), context, headers)

    def version(self, node):
        return self.as_node(node).call('DescribeCluster').metadata_version

    def change(self, method, **fields):
        """Changes the metadata, and waits until all brokers know it."""
        response = self.admin().call(method, **fields)
        wait_for(method, lambda: all(
            self.version(node) >= response.metadata_version
            for node in self.brokers))
        return response

    def eventually(self, method, node=HOME, **fields):
        """Repeats a call of the administrator until it succeeds."""
        def attempt():
            reply = self.admin(node).attempt(method, **fields)
            return None if reply.errors else reply
        return wait_for(method, attempt).message

    def allow(self, principal, *rights):
        self.change('CreateAcls', acls=[each.acl(principal) for each in rights])

    def revoke(self, principal, *rights):
        self.change('DeleteAcls',
                    filters=[each.acl(principal) for each in rights])

    def create_topic(self, name, **more):
        """Creates a topic with one record, and returns its id."""
        created, = self.change('CreateTopics', topics=[{
            'name': name, 'assignments': [{'brokers': [HOME]}], **more}]
        ).results
        self.eventually('Produce', batches=[batch(name)])
        return created.id

    def register(self, subject, schema):
        """Returns the SchemaVersion."""
        return self.admin().call('RegisterSchema', subject=subject,
                                 schema=schema).registered

    def log_end(self, topic):
        return self.admin().call(
            'ListOffsets', topic={'name': topic}).partitions[0].log_end

    def create_group(self, prefix, *topics):
        """Returns the name of a group that has the offset 0 in `topics`."""
        for number in itertools.count():
            name = f'{prefix}-{number}'
            self.eventually('CommitOffsets', group=name,
                            offsets=[{'topic': each} for each in topics])
            if self.admin().call('DescribeGroup',
                                 group=name).coordinator_id == HOME:
                return name

    def create_transactional_id(self, prefix):
        for number in itertools.count():
            name = f'{prefix}-{number}'
            self.eventually('InitProducer', transactional_id=name)
            if self.admin().call('DescribeTransaction', transactional_id=name
                                 ).transaction.coordinator_id == HOME:
                return name

    def begin_transaction(self, name, *topics):
        """Writes a record to each topic, and returns a TransactionRef."""
        made = self.eventually('InitProducer', transactional_id=name,
                               transaction_timeout_ms=600_000)
        producer = {'producer_id': made.producer_id,
                    'producer_epoch': made.producer_epoch}
        self.eventually('Produce', transactional_id=name, batches=[
            batch(topic, producer=producer) for topic in topics])
        return {'transactional_id': name, **producer}

    def audit(self, node, **fields):
        """Returns the audit lines of a node that have these values."""
        lines = (self.folder / f'{node}.audit').read_text().split('\n')[:-1]
        return [line for line in map(json.loads, lines)
                if fields.items() <= line.items()]


class SecureTest(unittest.TestCase):
    """The tests of a class share a cluster, whose nodes must not fail."""

    controllers, brokers = 1, 3
    begins_with_administrator = True
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.cluster = SecureCluster(cls.controllers, cls.brokers)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.begin(cls.begins_with_administrator)

    def tearDown(self):
        for node, process in self.cluster.processes.items():
            self.assertIsNone(process.poll(), self.cluster.log(node)[-3000:])

    def assert_errors(self, reply, *names):
        self.assertEqual(sorted(names), sorted(reply.errors), reply.text)


def main():
    """Runs the tests of a file: FILE BARNABAS BROKER CONTROLLER [TEST…]"""
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
