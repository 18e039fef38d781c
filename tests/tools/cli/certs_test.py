"""Tests `security certs` on files. The program `openssl` checks the results."""

import pathlib

import programs
from harness.commands import ask, run
from programs import CERTS, CLUSTER_ID, EXPIRED

NODE = f'{CERTS} issue node --ca ca --cluster-id {CLUSTER_ID}'


def setUpModule():
    run(f'umask 0; {CERTS} init ca && {CERTS} init second')


def inspect(path):
    return ask(f'security certs inspect {path}')['certificates']


def files_of(folder):
    return {path.name: path.read_bytes()
            for path in pathlib.Path(folder).iterdir()}


def mode_of(path):
    return pathlib.Path(path).stat().st_mode & 0o777


class CertsTest(programs.ProgramTest):

    def test_a_node_certificate_has_its_names_and_both_usages(self):
        run(f"umask 0; {NODE} a/b --node-id 7 --host '*.x.test' --host ::1")
        for check in ('-purpose sslserver -verify_hostname b.x.test',
                      '-purpose sslclient -verify_ip ::1'):
            run(f'openssl verify -x509_strict -CAfile a/b/ca.crt {check} '
                'a/b/tls.crt')
        text = run('openssl x509 -in a/b/tls.crt -text').stdout
        for part in ('P-256', 'ecdsa-with-SHA256', 'CA:FALSE',
                     f'URI:barnabas://{CLUSTER_ID}/node/7\n'):
            self.assertIn(part, text)
        self.assertEqual({'ca.crt', 'tls.crt', 'tls.key'}, set(files_of('a/b')))
        self.assertEqual([0o600, 0o600, 0o644], [
            mode_of(path) for path in ('ca/ca.key', 'a/b/tls.key',
                                       'a/b/tls.crt')])

    def test_a_user_certificate_has_its_period_and_is_for_no_node(self):
        run(f'{CERTS} issue user alice alice --ca ca {EXPIRED}')
        [shown] = inspect('alice/tls.crt')
        expected = {'subject': 'CN=alice', 'state': 'EXPIRED', 'uris': [],
                    'usages': ['client'], 'notBefore': '2020-01-01T00:00:00Z',
                    'notAfter': '2020-01-02T00:00:00Z'}
        self.assertEqual(expected, {key: shown[key] for key in expected})

    def test_a_ca_is_never_replaced(self):
        before = files_of('ca')
        self.assert_fails(f'{CERTS} init ca', 5, 'never replaced')
        run(f'{CERTS} init ca --if-not-exists')
        self.assertEqual(before, files_of('ca'))
        run('mkdir half && cp ca/ca.key half')
        self.assert_fails(f'{CERTS} init half', 5, 'never replaced')

    def test_a_renewal_keeps_trust_and_access(self):
        run(f'{CERTS} issue user u used --ca ca && cp used/tls.crt old.crt && '
            'chmod 644 used/tls.key')
        key = files_of('used')['tls.key']
        for _ in range(2):
            run(f'{CERTS} issue user u used --ca second')
        self.assertNotEqual(key, files_of('used')['tls.key'])
        self.assertEqual(0o640, mode_of('used/tls.key'))
        first, second = inspect('used/ca.crt')
        self.assertNotEqual(first['subject'], second['subject'])
        run('openssl verify -x509_strict -CAfile used/ca.crt old.crt '
            'used/tls.crt')

    def test_the_key_of_another_program_is_not_replaced(self):
        run('mkdir web && openssl req -x509 -newkey ed25519 -nodes '
            '-subj /CN=web -keyout web/tls.key -out web/tls.crt')
        for change in 'true', 'rm web/tls.crt':
            run(change)
            before = files_of('web')
            self.assert_fails(f'{CERTS} issue user u web --ca ca', 5, 'tls.key')
            self.assertEqual(before, files_of('web'))

    def test_a_renewal_that_fails_changes_nothing(self):
        run(f'{CERTS} issue user u stuck --ca ca && rm stuck/tls.crt')
        before = files_of('stuck')
        run('mkdir stuck/tls.crt')
        self.assertNotEqual(0, run(f'{CERTS} issue user u stuck --ca second',
                                   check=False).returncode)
        run('rmdir stuck/tls.crt')
        self.assertEqual(before, files_of('stuck'))

    def test_a_certificate_ends_with_its_ca(self):
        run(f'{CERTS} issue user u long --ca ca --valid-for 3651d')
        self.assertEqual(inspect('ca')[0]['notAfter'],
                         inspect('long')[0]['notAfter'])

    def test_mistakes_and_dry_runs_write_nothing(self):
        run(f'mkdir mixed && cp ca/ca.crt second/ca.key mixed && '
            f'{CERTS} init ended {EXPIRED}')
        user = f'{CERTS} issue user u none'
        for command, text in {
                f'{NODE} none': '--host is missing',
                f'{NODE} none --host a:9292': 'without a port',
                f'{NODE} none --host a,b': 'no host name',
                f'{NODE} none --host a --cluster-id x': 'no cluster id',
                user: '--ca is missing',
                f'{user} --ca absent': 'absent/ca.crt',
                f'{user} --ca mixed': 'of one CA',
                f'{user} --ca ended': 'only until 2020-01-02',
                f'{user} --ca ca --valid-for 0': '--valid-for',
                f'{CERTS} issue user {"u" * 65} none --ca ca': '1 to 64',
                f'{CERTS} inspect ca/ca.key': 'ca/ca.key'}.items():
            self.assert_fails(command, 2, text)
        run(f'{CERTS} init none --dry-run && {user} --ca ca --dry-run')
        self.assertFalse(pathlib.Path('none').exists())


if __name__ == '__main__':
    programs.main()
