"""Kafka's clients log in, are allowed or refused, and are throttled."""

import concurrent.futures
import hashlib
import os
import pathlib
import signal
import ssl
import subprocess
import time
from collections.abc import Callable
from typing import Any

from harness import dev_cluster, rotation
from harness.commands import run, wait_for

from kafka import clients, installed
from kafka.answers import errors, messages, wire
from kafka.answers.script import BROKER_ID
from kafka.fixture import KafkaTest, numbered

PASSWORD = 'correct-horse'
WITH_PASSWORD = ('PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512')
QUOTA_BYTES = 10_000
FAILED = 'SASL_AUTHENTICATION_FAILED'


def with_clients(check: Callable[[str], None], shift: int) -> None:
    """Runs `check` with one client. The three shifts cover all clients."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(check, rotation.share(clients.MAIN, shift=shift)))


def log_in(connection: wire.Connection, user: str,
           password: str = PASSWORD) -> Any:
    assert not connection.call('SaslHandshake', mechanism='PLAIN').error_code
    return connection.call('SaslAuthenticate',
                           auth_bytes=f'\0{user}\0{password}')


def is_served(connection: wire.Connection) -> bool:
    try:
        return bool(connection.call('DescribeCluster').brokers)
    except (wire.Closed, ssl.SSLError):
        return False


class AccessTest(KafkaTest):
    """Everybody may use the topic `open`, and one group the topic `shop`."""

    flags = '--secure'
    issuer: pathlib.Path
    # The certificate of the administrator, and the CA.
    tls: str

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.tls = f'{cls.data}/dev-tls/user'
        cls.issuer = clients.new_folder('issuer') / 'keys'
        run(f'barnabas security token init {cls.issuer}')
        for topic, who in (('open', 'User:*'), ('shop', 'Group:local:shop')):
            run(f'barnabas topic create {topic} -p 1')
            run(f"barnabas security acl create --allow '{who}' --producer "
                f"--consumer --topic {topic} --group '*'")
        cls.restart_with_issuer()
        cls.create_user('alice')

    @classmethod
    def restart_with_issuer(cls) -> None:
        """`barnabas dev` has no flag for it."""
        pid = dev_cluster.pid_of(BROKER_ID)
        os.kill(pid, signal.SIGTERM)
        wait_for('the end of the broker', lambda: dev_cluster.ended(pid))
        folder = pathlib.Path(cls.data, f'broker-{BROKER_ID}')
        node_file = folder / 'node.yaml'
        node_file.write_text(node_file.read_text().replace(
            'passwords: true',
            'passwords: true, issuers: [{issuer: local, audience: barnabas, '
            'prefix: "local:", groups_claim: /groups, '
            f'keys_file: "{cls.issuer}/keys.json"}}]'))
        with open(folder / 'log.txt', 'ab') as log:
            process = cls.enterClassContext(subprocess.Popen(
                ['barnabas-broker', '--config', node_file], stdout=log,
                stderr=log))
        cls.addClassCleanup(process.kill)

        def is_listening() -> bool:
            try:
                return is_served(cls.connect(certificate=True))
            except ConnectionRefusedError:
                return False
        wait_for('the listener', is_listening)

    @classmethod
    def connect(cls, certificate: bool = False) -> wire.Connection:
        context = ssl.create_default_context(cafile=f'{cls.tls}/ca.crt')
        if certificate:
            context.load_cert_chain(f'{cls.tls}/tls.crt', f'{cls.tls}/tls.key')
        connection = wire.Connection(cls.bootstrap)
        connection.socket = context.wrap_socket(connection.socket,
                                                server_hostname='localhost')
        cls.enterClassContext(connection)
        return connection

    @classmethod
    def create_user(cls, name: str) -> None:
        salt = os.urandom(16)
        result, = cls.connect(certificate=True).call(
            'AlterUserScramCredentials', upsertions=[
                {'name': name, 'mechanism': number, 'iterations': 4096,
                 'salt': salt, 'salted_password': hashlib.pbkdf2_hmac(
                     function, PASSWORD.encode(), salt, 4096)}
                for number, function in ((1, 'sha256'), (2, 'sha512'))]).results
        assert not result.error_code, result

    def token(self, flags: str = '') -> str:
        return str(run(f'barnabas security token create carol {flags} '
                       f'--keys {self.issuer}').stdout.strip())

    def options(self, mechanism: str, user: str = 'alice',
                password: str = PASSWORD) -> dict[str, str]:
        return {'ca': f'{self.tls}/ca.crt', 'mechanism': mechanism,
                'user': user, 'password': password}

    def test_clients_log_in_with_each_mechanism(self) -> None:
        token = clients.new_folder('token') / 'token'
        token.write_text(self.token('--group shop'))

        def check(client: str) -> None:
            # The other two tests of these clients use PLAIN and SCRAM-SHA-512.
            clients.produce(client, self.bootstrap, numbered('open', [0]),
                            **self.options('SCRAM-SHA-256'))
            clients.produce(client, self.bootstrap, numbered('shop', [0]),
                            **self.options('OAUTHBEARER', password=str(token)))
        with_clients(check, shift=0)

    def test_clients_report_a_missing_right_and_a_wrong_password(self) -> None:
        def check(client: str) -> None:
            for password, error in ((PASSWORD, 'topic.?authorization'),
                                    ('wrong', 'sasl.?authentication')):
                with clients.Producer(client, self.bootstrap, **self.options(
                        'PLAIN', password=password)) as producer:
                    producer.send(numbered('shop', [0]))
                    self.assertRegex(producer.first_error().lower(), error)
        with_clients(check, shift=1)

    def test_clients_are_throttled_without_an_error(self) -> None:
        small, = numbered('open', [0])
        large = small._replace(value='v' * 2 * QUOTA_BYTES)

        def check(client: str) -> None:
            self.create_user(client)
            run(f'barnabas quota set user={client} '
                f'producer_byte_rate={QUOTA_BYTES}')
            with clients.Producer(client, self.bootstrap, **self.options(
                    'SCRAM-SHA-512', client)) as producer:
                times = []
                for record in (small, large, small):
                    producer.send([record])
                    producer.wait_for('its record', lambda: len(
                        producer.events('stored')) == len(producer.sent))
                    times.append(time.monotonic())
                self.assertGreater(times[2] - times[0], 1)
        with_clients(check, shift=2)

    def test_kcat_logs_in_and_needs_a_right(self) -> None:
        for mechanism in WITH_PASSWORD:
            login = ['-Xsecurity.protocol=sasl_ssl',
                     f'-Xssl.ca.location={self.tls}/ca.crt',
                     f'-Xsasl.mechanism={mechanism}', '-Xsasl.username=alice',
                     f'-Xsasl.password={PASSWORD}']
            self.kcat(*login, '-P', '-t', 'open', feed=f'{mechanism}\n')
        self.assertIn('\n'.join(WITH_PASSWORD), self.kcat(
            *login, '-e', '-o', 'beginning', '-G', 'g', 'open').stdout)
        self.assertIn('Topic authorization failed', self.kcat(
            *login, '-P', '-t', 'shop', feed='a\n', check=False).stderr)

    def test_a_request_needs_a_credential(self) -> None:
        self.assertFalse(is_served(self.connect()))

    def test_a_password_replaces_the_certificate(self) -> None:
        connection = self.connect(certificate=True)
        log_in(connection, 'alice')
        self.assertEqual('CLUSTER_AUTHORIZATION_FAILED',
                         errors.of(connection.call('DescribeClientQuotas')))

    def test_no_failure_falls_back_to_the_certificate(self) -> None:
        connection = self.connect(certificate=True)
        self.assertEqual(FAILED, errors.of(log_in(connection, 'alice', 'x')))
        self.assertFalse(is_served(connection))
        for mechanism in ('PLAIN', 'GSSAPI'):
            connection = self.connect(certificate=True)
            self.assertCountEqual(
                [*WITH_PASSWORD, 'OAUTHBEARER'], connection.call(
                    'SaslHandshake', mechanism=mechanism).mechanisms)
            self.assertFalse(is_served(connection))

    def test_a_step_in_the_wrong_state_ends_the_connection(self) -> None:
        handshake = ('SaslHandshake', {'mechanism': 'PLAIN'})
        other = ('SaslHandshake', {'mechanism': 'SCRAM-SHA-256'})
        message = ('SaslAuthenticate', {'auth_bytes': f'\0alice\0{PASSWORD}'})
        request: tuple[str, dict[str, str]] = ('DescribeCluster', {})
        for steps in ([message], [request, handshake], [request, message],
                      [handshake, handshake], [handshake, message, message],
                      [handshake, message, other]):
            connection = self.connect(certificate=True)
            self.assertEqual(
                ['NONE'] * (len(steps) - 1) + ['ILLEGAL_SASL_STATE'],
                [errors.of(connection.call(api, **fields))
                 for api, fields in steps])
            self.assertFalse(is_served(connection))

    def test_messages_have_no_header_after_handshake_0(self) -> None:
        for message in (f'\0alice\0{PASSWORD}', '\0alice\0x', ''):
            connection = self.connect(certificate=True)
            connection.call('SaslHandshake', 0, mechanism='PLAIN')
            request = connection.encode('DescribeCluster')
            connection.write(wire.frame(message.encode()) + request.bytes)
            if PASSWORD in message:
                self.assertEqual(b'', connection.read_response())
                self.assertTrue(connection.receive(request).brokers)
            else:
                self.assertTrue(connection.ends())

    def test_a_second_login_keeps_the_principal(self) -> None:
        connection = self.connect()
        log_in(connection, 'token', self.token())
        self.assertEqual(FAILED, errors.of(log_in(connection, 'alice')))
        self.assertFalse(is_served(connection))

    def test_a_second_login_replaces_the_groups(self) -> None:
        connection = self.connect()
        fetch = messages.fetch((messages.Topic('shop'), 0, 0))
        for flags, error in (('--group shop', 'NONE'),
                             ('', 'TOPIC_AUTHORIZATION_FAILED')):
            log_in(connection, 'token', self.token(flags))
            self.assertEqual(error, errors.of(messages.partition_of(
                connection.call('Fetch', 12, **fetch))))

    def test_after_the_expiry_only_a_login_continues(self) -> None:
        idle, busy = self.connect(), self.connect()
        token = self.token('--valid-for 12s')
        for connection in (idle, busy):
            answer = log_in(connection, 'token', token)
            self.assertIn(answer.session_lifetime_ms, range(1, 13000))
        wait_for('the expiry', lambda: not is_served(busy), brief=True)
        log_in(idle, 'token', self.token())
        self.assertTrue(is_served(idle))

    def test_deleting_a_user_ends_its_idle_connection(self) -> None:
        self.create_user('bob')
        connection = self.connect()
        self.assertEqual('NONE', errors.of(log_in(connection, 'bob')))
        self.connect(certificate=True).call(
            'AlterUserScramCredentials',
            deletions=[{'name': 'bob', 'mechanism': each} for each in (1, 2)])
        self.assertTrue(connection.ends())

    def test_more_acls_than_one_page_are_read_back(self) -> None:
        connection, count = self.connect(certificate=True), 5001
        answer = connection.call('CreateAcls', creations=wire.Numbered(count, {
            'resource_type': messages.TOPIC, 'resource_name': '######',
            'principal': 'User:many', 'host': '*', 'operation': 3,
            'permission_type': 3}))
        self.assertEqual(set(), {result.error_message for result
                                 in answer.results if result.error_code})
        self.assertEqual(count, len(connection.call(
            'DescribeAcls', resource_type_filter=messages.TOPIC,
            resource_name_filter=None, principal_filter='User:many',
            host_filter='*', operation=3, permission_type=3).resources))


if __name__ == '__main__':
    installed.skip_unless('go', 'java')
    dev_cluster.main()
