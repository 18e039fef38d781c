"""Runs the packages on the oldest and on the newest supported system."""

import pathlib
import shutil
import unittest

import server_test
from container import Container, Server, tmpfs
from packaged import PACKAGES, TARBALL_MANUAL, eventually, run, temporary_folder

# tools/lib/distributions.sh fetches both, because tests have no network.
DEBIAN_13 = pathlib.Path.home() / '.cache/barnabas/clients/debian_13'
GLIBC = pathlib.Path.home() / '.cache/barnabas/clients/glibc'


@unittest.skipUnless((DEBIAN_13 / 'installed').exists(),
                     'needs Debian 13; run tools/setup --full as root')
class Debian13Test(server_test.ThreeServersTest):
    """The inherited test runs three servers with TLS from the .deb files."""

    def new_server(self):
        server = Server(self, base=DEBIAN_13 / 'root')
        # With its sources, apt finds the packages that tools/setup downloaded.
        # It may not download others.
        shutil.copy(DEBIAN_13 / 'root/etc/apt/sources.list',
                    server.root / 'etc/apt')
        (server.root / 'etc/apt/apt.conf').write_text(
            'APT::Install-Recommends "false";\n'
            'Dir::Bin::Methods { http "false"; https "false"; };\n')
        self.assertRegex(server.shell('dpkg-query -W libssl3t64'), r'\t3\.5\.')
        return server

    def test_tarball_runs_under_systemd_and_traces_a_crash(self):
        server = self.new_server()
        server.follow('From the tarball', TARBALL_MANUAL)
        # The PATH of this container lacks /usr/local/bin.
        server.shell('ln -s /usr/local/bin/barnabas /usr/bin')
        server.follow('One server')
        server.follow('Upgrade a tarball', TARBALL_MANUAL)
        server.shell('systemctl restart barnabas-broker')
        server.shell('systemctl kill --signal=SEGV barnabas-broker')
        # Any thread may get the signal, so only the handler is in every trace.
        server.wait_for('journalctl -t barnabas-broker | '
                        'grep "@.* google::.*FailureSignalHandler"')
        self.assertEqual('hello', server.wait_for(
            'barnabas consume greetings --from-beginning -e'))
        # The tarball's OpenSSL 3.0 reads the configuration file of the system.
        server.shell('apt install openssl')
        server.shell('barnabas dev run --tls -- barnabas cluster health')


@unittest.skipUnless((GLIBC / 'installed').exists(),
                     'needs glibc 2.34; install micromamba and run tools/setup '
                     '--full as root')
class OldestGlibcTest(unittest.TestCase):

    def test_tarball_runs_with_tls_and_needs_no_other_file(self):
        root = temporary_folder()
        root.chmod(0o755)
        shutil.copytree(GLIBC / 'lib64', root / 'lib64')
        (root / 'any folder').mkdir()
        run('tar', 'xzf', *PACKAGES.glob('*.tar.gz'), '--strip-components=1',
            '-C', root / 'any folder')
        container = Container(self, {'path': str(root), 'readonly': True}, {
            'args': ['barnabas', 'dev', 'run', '--secure', '--data', '/data/c',
                     '--port-base', '9292', '--topic', 'greetings'],
            'env': ['PATH=/any folder/bin', 'LD_BIND_NOW=1'],
            'cwd': '/', 'user': {'uid': 1000, 'gid': 1000},
        }, [tmpfs('/data', 'mode=777')])
        self.assertIn('version 2.34',
                      eventually(lambda: container.run('/lib64/libc.so.6')))

        def barnabas(*words, input=''):
            folder = '/data/c/dev-tls/user'
            return container.run(
                'barnabas', *words, '-b', '127.0.0.1:9292', '--cacert',
                f'{folder}/ca.crt', '--cert', f'{folder}/tls.crt', '--key',
                f'{folder}/tls.key', input=input)

        eventually(lambda: barnabas('topic', 'describe', 'greetings'))
        barnabas('produce', 'greetings', '--compression=zstd', input='hello\n')
        self.assertEqual('hello\n', barnabas('consume', 'greetings',
                                             '--from-beginning', '-e'))


if __name__ == '__main__':
    unittest.main()
