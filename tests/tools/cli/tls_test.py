"""Tests `dev start --tls`, and the TLS settings of all kinds of commands."""

import concurrent.futures
import pathlib

import programs
from harness.commands import ask, run, wait_for
from programs import CERTS, EXPIRED, flags_of

CA = 'data/dev-tls/ca'
USER = 'data/dev-tls/user'


class ClusterTest(programs.ProgramTest):

    @classmethod
    def setUpClass(cls):
        cls.address = programs.start_cluster('--tls')['endpoint']
        cls.list = f'barnabas topic list -b {cls.address}'
        run('echo one | barnabas produce orders')

    def test_a_client_needs_a_current_certificate(self):
        self.assert_fails(f'{self.list} --cacert {CA}/ca.crt', 6,
                          f'{self.address} requires a client certificate')
        run(f'{CERTS} issue user alice alice --ca {CA} {EXPIRED}')
        self.assert_fails(f'{self.list} {flags_of("alice")}', 6,
                          'alice/tls.crt expired at 2020-01-02')
        run(f'{CERTS} issue user alice alice --ca {CA}')
        done = run(f'{self.list} {flags_of("alice")}')
        self.assertIn('orders', done.stdout)
        self.assertEqual('', done.stderr)

    def test_the_kafka_port_is_not_taken_for_a_refused_certificate(self):
        kafka = ask('dev status')['kafkaBootstrap']
        self.assert_fails(f'barnabas topic list -b {kafka} {flags_of(USER)}', 3,
                          "serves Kafka's protocol")

    def test_all_kinds_of_commands_use_the_context(self):
        for command, text in {
                'consume orders -o start -e': 'one',
                'consume orders -g billing -e': 'one',
                'group list': 'billing', 'rpc ListTopics': 'orders',
                'health --timeout 30s': 'SERVING',
                'version --timeout 30s': 'server', 'broker log-dirs': '100',
                'quorum status': '1', 'dev status': 'required',
                'bench produce b --create --records 9 --verify': '9 read',
                'bench consume b': '9 records',
                'bench e2e b --duration 100ms': 'records',
                'bench crowd b --polls 2 --duration 100ms': '2'}.items():
            self.assertIn(text, run('barnabas ' + command).stdout, command)

    def test_all_kinds_of_commands_name_the_cause(self):
        run(f'{CERTS} init other && {CERTS} issue user u foreign --ca other')
        cases = [(command, 6, 'requires TLS') for command in (
            'topic create x', 'produce orders < /dev/null', 'consume orders',
            'consume -r o.+ -g g', 'group list', 'rpc ListTopics',
            'bench produce b', 'cluster health')]
        cases += [
            ('health', 2, 'requires TLS'),
            ('topic list --tls', 6, 'unknown CA'),
            (f'topic list {flags_of("foreign", CA)}', 6,
             'did not accept the client certificate foreign/tls.crt'),
            (f'topic list {flags_of(USER)} --server-name x.test', 6,
             'name x.test; its names are: localhost, 127.0.0.1')]
        # A command that waited for its timeout would exceed that of `run`.
        with concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
            results = pool.map(lambda case: run(
                f'barnabas {case[0]} -b {self.address} --timeout 5m',
                check=False), cases)
        for done, (_, code, text) in zip(results, cases, strict=True):
            self.assert_failed(done, code, text)

    def test_flags_override_variables_which_override_the_context(self):
        run(f'BARNABAS_CACERT={CA}/ca.crt BARNABAS_CERT={USER}/tls.crt '
            f'BARNABAS_KEY={USER}/tls.key {self.list}')
        command = 'BARNABAS_CACERT=absent barnabas topic list'
        self.assert_fails(command, 6, 'absent')
        run(f'{command} --cacert {CA}/ca.crt')
        run(f'{command} --context dev -b {self.address}')
        self.assert_fails(f'BARNABAS_TLS=maybe {self.list}', 2, 'BARNABAS_TLS')
        self.assert_fails(f'{self.list} --cert x', 2, '--key')
        self.assert_fails(f'{self.list} --cacert ""', 2, '--cacert')

    def test_a_context_works_in_any_directory(self):
        run(f'barnabas context create c -b {self.address} {flags_of(USER)} '
            '--server-name 127.0.0.1')
        shown = ask('context show c')
        self.assertEqual(f'{pathlib.Path.cwd()}/{USER}/tls.key', shown['key'])
        self.assertEqual('127.0.0.1', shown['serverName'])
        run('cd bin && barnabas context test --context c')
        self.assert_fails('barnabas context create d --cacert absent', 2,
                          'does not name a file')

    def test_completion_uses_the_flags_on_the_line(self):
        # Completion gives up after half a second.
        wait_for('the topic', lambda: 'orders' in run(
            f'barnabas __complete -- -b {self.address} ' +
            flags_of(r'\~/' + USER) + ' consume or').stdout)

    def test_libraries_are_not_finalised_while_grpc_may_use_them(self):
        trace = run('LD_DEBUG=files barnabas topic list').stderr
        self.assertTrue('calling init' in trace)
        self.assertFalse('calling fini' in trace)

    def test_inspect_shows_a_server_whether_it_is_trusted_or_not(self):
        command = f'security certs inspect {self.address}'
        self.assertTrue(ask(command)['accepted'])
        shown = ask(f'{command} -b {self.address}')
        self.assertIn('unknown CA', shown['problem'])
        self.assertEqual('CN=node-100', shown['certificates'][0]['subject'])


class LifecycleTest(programs.ProgramTest):

    def test_restart_renewal_plaintext_and_purge(self):
        run('barnabas dev stop', check=False)
        programs.start_cluster('--tls')
        run('echo kept | barnabas produce kept')
        self.assertNotIn('renewed', run('barnabas dev start').stderr)
        self.assert_fails('barnabas dev start --no-tls', 5, 'running with TLS')
        run(f'{CERTS} issue user dev {USER} --ca {CA} {EXPIRED}')
        self.assertEqual(1, run('barnabas dev start').stderr.count('renewed'))

        run(f'barnabas dev stop && rm -r {CA} && {CERTS} init {CA} {EXPIRED}')
        start = 'barnabas dev start --data data'
        self.assertEqual(3, run(start).stderr.count('renewed'))
        self.assertTrue(ask('dev status')['tls'])

        run(f'barnabas dev stop && {start} --no-tls')
        self.assertFalse(ask('context show')['tls'])
        self.assertEqual('kept\n',
                         run('barnabas consume kept -o start -e').stdout)
        run('barnabas dev stop && barnabas dev purge --yes')
        self.assertFalse(pathlib.Path('data').exists())


if __name__ == '__main__':
    programs.main()
