"""Tests the C++ clients and the command line with identities and access rules.

    credentials_test.py BARNABAS BROKER CONTROLLER [TEST...]
"""

import json
import os
import pathlib
import shutil
import subprocess
import time
import unittest

from harness import dev_cluster, rotation
from harness.commands import PATIENCE_S, ask, run, wait_for
from harness.token_issuer import SHORT_LIFE_S, TokenIssuer

HOME = pathlib.Path(os.environ['TEST_TMPDIR'])
SECRET = ' pässword: secret'
NOT_ALLOWED = 6


def saved(name, text, encoding='utf-8'):
    path = HOME / name
    path.write_bytes(text.encode(encoding))
    return path


def refused(command, code=NOT_ALLOWED):
    """Returns the error of a command that must fail without a timeout."""
    done = run(f'timeout 25 barnabas {command}', check=False, feed='x\n')
    if done.returncode != code:
        raise AssertionError(done)
    return done.stderr


class Background:
    """A command with its output in files."""

    def __init__(self, test, name, command):
        self.out, self.err = HOME / f'{name}.out', HOME / f'{name}.err'
        with self.out.open('w') as out, self.err.open('w') as err:
            self.process = test.enterContext(subprocess.Popen(
                command.split(), stdin=subprocess.PIPE, stdout=out,
                stderr=err, bufsize=0))
        test.addCleanup(lambda: print(self.err.read_text()[-2000:]))
        test.addCleanup(self.process.kill)

    def send(self, line):
        self.process.stdin.write(f'{line}\n'.encode())

    def lines(self):
        return self.out.read_text().split()

    def expect(self, line):
        wait_for(line, lambda: line in self.lines())

    def end(self):
        self.process.stdin.close()
        return self.process.wait(PATIENCE_S)


class AccessCase(dev_cluster.ClusterTest):

    @classmethod
    def node_file(cls):
        return f'{cls.data}/broker-100/node.yaml'

    @classmethod
    def as_node(cls, command, **options):
        return run(f'barnabas --node-file {cls.node_file()} {command}',
                   **options).stdout

    @classmethod
    def change(cls, *commands):
        """Runs commands, and waits until all brokers have applied them."""
        for command in commands:
            cls.as_node(command + ' --yes')

        def version(node):
            peer = cls.base + 10 * node['slot'] + 1
            return int(json.loads(cls.as_node(
                f'-b localhost:{peer} rpc Discovery/DescribeCluster -o json'
            ))['metadataVersion'])

        *brokers, controller = dev_cluster.nodes()[1]
        newest = version(controller)
        wait_for('the metadata', lambda: min(map(version, brokers)) >= newest)

    def user(self, name, *rights):
        password = saved('password', SECRET + '\n')
        self.change(f'security user create {name} --password-file {password}',
                    *(f'security acl create --allow User:{name} {each}'
                      for each in rights))
        return f'--user {name} --password-file {password}'


class PlaintextTest(AccessCase):
    flags = '--brokers 2'

    @classmethod
    def setUpClass(cls):
        cls.issuer = TokenIssuer(HOME)
        super().setUpClass()
        cls.change('topic create orders -p 2',
                   'security role add admin User:test:root',
                   'security authorization on')
        cls.as_node('produce orders', feed='first\n')

    def test_files_are_read_as_people_save_them(self):
        self.user('ann')
        token = self.issuer.sign('tom')
        password = saved('windows', SECRET + '\r\n', 'utf-16')
        file = saved('token', f'Bearer {token}\r\n', 'utf-16')
        run(f'barnabas context create ann -b localhost:{self.base} '
            f'--user ann --password-file {password}')
        for command, name in (
                ('barnabas', 'ANONYMOUS'),
                ('barnabas --context ann', 'ann'),
                (f'barnabas --context ann --token-file {file}', 'test:tom'),
                (f'BARNABAS_TOKEN_FILE={file} barnabas', 'test:tom'),
                (f'barnabas --token-file <(echo {token})', 'test:tom'),
                (f'BARNABAS_PASSWORD_FILE={password} barnabas --user ann',
                 'ann')):
            self.assertIn(f'User:{name}',
                          run(f'{command} security whoami').stdout)
        self.assertEqual(str(password), ask('context show ann')['passwordFile'])
        refused('topic list --context ann --user bob', 2)
        self.assertNotIn(token, refused(f'topic list --token-file {token}'))
        self.assertIn('UNAUTHENTICATED', refused(
            'produce orders --user ann --password-file <(echo wrong)'))

    def test_the_hint_of_a_refusal_allows_the_command(self):
        see = '--operation describe --topic orders'
        for name, command, flags, *rights in (
                ('p1', 'produce fresh', '--producer --topic fresh'),
                ('p2', 'produce orders', '--producer --topic orders', see),
                ('p3', 'produce orders --transactional-id t',
                 '--producer --topic orders --transactional-id t', see),
                ('c1', 'consume orders -o start -e',
                 '--operation read --topic orders', see),
                ('c2', 'consume orders -g g -e',
                 '--consumer --topic orders --group g', see)):
            with self.subTest(name):
                login = self.user(name, *rights)
                hint = f'security acl create --allow User:{name} {flags}'
                self.assertIn(f'try: barnabas {hint}\n',
                              refused(f'{command} {login}'))
                self.change(hint)
                run(f'barnabas {command} {login}', feed='x\n')

    def test_short_tokens_cost_no_record_and_no_rebalance(self):
        allow = 'security acl create --allow User:test:brief --topic brief'
        self.change('topic create brief -p 2', f'{allow} --producer',
                    f'{allow} --consumer --group brief')
        token = saved('brief', self.issuer.sign('brief', SHORT_LIFE_S))
        member = Background(self, 'member', 'barnabas consume brief -g brief '
                            f'--token-file {token}')
        producer = Background(self, 'producer', 'barnabas produce brief -K : '
                              f'--token-file {token}')
        sent = []

        def send():
            # The write empties the file first, which is an error at the start.
            if member.lines():
                token.write_text(self.issuer.sign('brief', SHORT_LIFE_S))
            for key in range(20):
                sent.append(str(len(sent)))
                producer.send(f'{key}:{sent[-1]}')
            return member.lines()

        wait_for('the first record', send)
        expired = time.monotonic() + SHORT_LIFE_S + 2
        wait_for('the expiry', lambda: send() and time.monotonic() > expired,
                 brief=rotation.ALL_CASES)
        token.write_text(self.issuer.sign('brief'))
        self.assertEqual(0, producer.end())
        wait_for('all records', lambda: len(member.lines()) >= len(sent))
        self.assertCountEqual(sent, member.lines())
        self.assertEqual(1, member.err.read_text().count('assigned'))
        self.assertNotRegex(member.err.read_text(), 'revoked|lost|again')

    def test_a_removed_right_ends_clients_but_not_a_pattern(self):
        self.as_node('topic create log-a log-b')
        right = '--operation all --topic log-a'
        login = self.user('eve', right, '--consumer --topic log-b --group log')
        producer, reader, member = (
            Background(self, name, f'barnabas {command} {login}')
            for name, command in (('producer', 'produce log-a'),
                                  ('reader', 'consume log-a -o start'),
                                  ('member', 'consume -r log-.* -g log')))
        producer.send('before')
        reader.expect('before')
        member.expect('before')
        self.change(f'security acl delete --allow User:eve {right}')
        producer.send('refused')
        self.assertEqual(NOT_ALLOWED, producer.end())
        self.assertEqual(NOT_ALLOWED, reader.end())
        wait_for('the revocation',
                 lambda: 'revoked log-a' in member.err.read_text())
        self.as_node('produce log-a', feed='again\n')
        self.as_node('produce log-b', feed='other\n')
        member.expect('other')
        self.assertNotIn('again', member.lines())
        self.change(f'security acl create --allow User:eve {right}')
        member.expect('again')
        self.change('security user delete eve')
        self.assertEqual(NOT_ALLOWED, member.end())

    def test_a_quota_delays_records_and_loses_none(self):
        login = self.user('slow', '--producer --topic slow')
        self.change('topic create slow -p 1',
                    'quota set user=slow producer_byte_rate=500KiB')
        lines = ''.join(f'{number:01023}\n' for number in range(2000))
        begin = time.monotonic()
        run(f'barnabas produce slow {login}', feed=lines)
        self.assertGreater(time.monotonic() - begin, 1)
        self.assertEqual(lines, self.as_node('consume slow -o start -e'))


class SecureTest(AccessCase):
    flags = f'--secure --data {HOME}/secure'

    def test_a_password_replaces_the_certificate(self):
        self.assertEqual(['Role:admin'], ask('security whoami')['roles'])
        produce = (f'produce open -b localhost:{self.base} '
                   f'--cacert {self.data}/dev-tls/user/ca.crt ')
        self.assertIn('UNAUTHENTICATED', refused(produce))
        run('barnabas ' + produce + self.user('pat', '--producer --topic open'),
            feed='x\n')

    def test_node_file_repairs_a_lock_out(self):
        own = ask('security whoami')['principal']
        self.change('security role add admin User:gone',
                    f'security role remove admin {own}')
        repair = f'security role add admin {own}'
        refused(repair)
        self.assertIn('restarted', run(
            f'barnabas broker can-restart --local --config {self.node_file()}',
            check=False).stderr)
        self.change(repair)
        run('barnabas topic create repaired')

    def test_recover_restores_users_and_rules(self):
        login = self.user('kim', '--producer --topic kept')
        run('barnabas dev stop')
        shutil.rmtree(f'{self.data}/controller-1/data')
        recover = f'quorum recover --config {self.node_file()}'
        self.assertIn(recover, run(f'barnabas dev start --data {self.data}',
                                   check=False).stderr)
        self.assertIn('--config', refused('quorum recover --yes'))
        run(f'barnabas {recover} --broker localhost:{self.base} --yes')
        self.assertIn('User:kim', self.as_node('security acl list'))
        run(f'barnabas produce kept {login}', feed='x\n')
        refused(f'produce other {login}')


class BeginTest(unittest.TestCase):

    def test_admin_turns_authorization_on(self):
        port = next(filter(None, map(dev_cluster.free_base, range(5))))
        address = f'127.0.0.1:{port}'
        file = saved('controller.yaml', json.dumps({
            'node': {'id': 1, 'data_dir': str(HOME / 'first')},
            'cluster': {'id': 'q1Sh-9_ISia_zwGINzRvyQ',
                        'controllers': [f'1@{address}']},
            'listeners': {'peer': {'bind': address},
                          'http': {'bind': f'127.0.0.1:{port + 1}'}}}))
        run(f'barnabas storage format --config {file}')
        Background(self, 'first', f'barnabas-controller --config {file}')
        begin = f'quorum begin 1@{address} -b {address} --wait --admin'
        refused(f'{begin} ops', 2)
        self.assertIn('has begun', run(f'barnabas {begin} User:ops').stderr)
        refused(f'security status -b {address}')
        self.assertIn('User:ops', run(
            f'barnabas security status --node-file {file}').stdout)


if __name__ == '__main__':
    dev_cluster.main()
