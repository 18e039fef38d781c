"""Runs tools/setup with mocks of apt, as on several systems."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

# The PATH has only these programs and the mocks, so nothing gets installed.
PROGRAMS = ('bash', 'cat', 'comm', 'cut', 'dirname', 'env', 'flock',
            'grep', 'id', 'mkdir', 'mktemp', 'readlink', 'rm', 'sed', 'sort',
            'tail')
MOCKS = {
    'apt-get': '''case $* in
        *--simulate*) echo "$PLAN"; [[ $PLAN != *E:* ]] ;;
        install*) printf 'installed %s\\n' "$@" >> "$HOME/added" ;;
    esac''',
    'dpkg': '''[ "$1" != --compare-versions ] || exec /usr/bin/dpkg "$@"
        echo "dpkg $1" >> "$HOME/added"''',
    'dpkg-query': 'echo "$STATUS"; cat "$HOME/added"',
    'npm': 'exit 1',
    'sudo': 'exec "$@"',
}
DEBIAN_13 = '''Reading package lists...
Inst bazel-bootstrap (4.2.3+ds-11 Debian:13.1/stable [amd64])
Inst clang (1:19.0-63 Debian:13.1/stable [amd64])
Inst libgrpc++-dev (1.51.1-6 Debian:13.1/stable [amd64])
Inst python3 (3.13.5-1 Debian:13.1/stable [amd64]) []'''


class SetupTest(unittest.TestCase):

    def setUp(self):
        self.home = pathlib.Path(
            self.enterContext(tempfile.TemporaryDirectory()))
        (self.home / 'added').touch()
        for name in PROGRAMS:
            (self.home / name).symlink_to(shutil.which(name))
        for name, text in MOCKS.items():
            (self.home / name).write_text(f'#!/bin/bash\n{text}\n')
            (self.home / name).chmod(0o755)

    def run_setup(self, *words, system='trixie', plan=DEBIAN_13, status=''):
        release = self.home / 'os-release'
        release.write_text(f'VERSION_CODENAME={system}\n')
        return subprocess.run(
            ['tools/setup', *words], capture_output=True, text=True,
            check=False,
            env={'HOME': self.home, 'PATH': str(self.home), 'PLAN': plan,
                 'STATUS': status, 'BARNABAS_OS_RELEASE': release,
                 'DPKG_ADMINDIR': self.home})

    def added(self):
        return (self.home / 'added').read_text().split()[1::2]

    def check_refusal(self, reason, **system):
        result = self.run_setup(system='other', **system)
        self.assertEqual((1, []), (result.returncode, self.added()))
        self.assertRegex(result.stderr.splitlines()[-1],
                         f'^error: .*{reason}.*tarball.*docker build --output')

    def test_debian_13_gets_its_default_clang_and_no_linters(self):
        result = self.run_setup('--tests')
        self.assertEqual(0, result.returncode, result.stderr)
        self.assertLessEqual({'clang', 'kcat'}, set(self.added()))
        self.assertNotRegex(' '.join(self.added()), '-14|shellcheck')

    def test_debian_12_gets_the_linters(self):
        result = self.run_setup('--tests', system='bookworm')
        self.assertIn('clang-format-14', self.added())
        self.assertIn('npm could not install @bufbuild/buf', result.stderr)

    def test_second_run_installs_nothing(self):
        self.run_setup()
        self.assertEqual('Everything that is needed is installed.\n',
                         self.run_setup().stderr)

    def test_interrupted_installation_is_completed_first(self):
        self.run_setup(status='half-installed libllvm14')
        self.assertRegex(' '.join(self.added()), '^--configure .*--fix-broken '
                         '.*--reinstall libllvm14 .* clang ')

    def test_journal_of_dpkg_shows_an_interruption(self):
        (self.home / 'updates').mkdir()
        (self.home / 'updates/0001').touch()
        self.run_setup()
        self.assertEqual('--configure', self.added()[0])

    def test_only_headers_leaves_the_other_packages_for_later(self):
        self.run_setup('--tests', '--only-headers',
                       plan='Inst libc6-dev [1] (2 Debian)\nInst jq (1 Debian)')
        self.assertEqual('libc6-dev', self.added()[-1])
        self.assertNotIn('jq', self.added())

    def test_system_without_apt_is_refused(self):
        (self.home / 'apt-get').unlink()
        self.check_refusal('no apt')

    def test_missing_package_is_named(self):
        self.check_refusal('package lld',
                           plan='E: Unable to locate package lld')

    def test_unusable_offer_is_refused(self):
        for offer, reason in (
                ('libgrpc++-dev (1.30.2-3', '1.51, but this system has 1.30.2'),
                ('libgrpc++-dev [1.51.1-6] (1.59.5-1', 'has 1.59.5'),
                ('bazel-bootstrap (4.20.0-1', 'has 4.20.0'),
                ('clang (1:9.0-49', 'clang 14 or later, .* has 9')):
            with self.subTest(offer):
                self.check_refusal(reason, plan=f'Inst {offer} Other [amd64])')

    def test_unusable_installed_version_is_refused(self):
        self.check_refusal('python3 3.11 or later',
                           status='installed python3 3.9.2-3')

    def test_version_of_a_removed_package_does_not_matter(self):
        self.run_setup(status='config-files python3 3.9.2-3')
        self.assertIn('python3', self.added())


if __name__ == '__main__':
    unittest.main()
