"""Runs tools/test with a mock of Bazel: its stages, options and signals."""

import fcntl
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import unittest

# It logs its arguments. It fails or waits if they contain FAIL_AT or WAIT_AT.
BAZEL = r'''#!/usr/bin/python3
import json, os, signal, sys
line = ' '.join(sys.argv[2:])
if line.startswith('info'):
    sys.exit(print(os.environ['SERVER']))
if sys.argv[1].endswith('-sanitize'):
    line = 'second ' + line
if line.startswith('query'):
    sys.exit(print('//p0\n//p1\n//p2\n//p3') if 'cc_binary' in line else None)
with open(os.environ['HOME'] + '/calls', 'a') as calls:
    print(line, file=calls)
if os.environ.get('WAIT_AT', '\n') in line:
    signals = {signal.SIGINT, signal.SIGTERM}
    signal.pthread_sigmask(signal.SIG_BLOCK, signals)
    print('waiting', flush=True)
    print('interrupted' if signal.sigtimedwait(signals, 30) else 'left behind')
    sys.exit(8)
if os.environ.get('MEET_AT', '\n') in line:
    with open(os.environ['HOME'] + '/meeting', 'w') as meeting:
        print(sys.argv[1], 'with niceness', os.getpriority(
            os.PRIO_PROCESS, int(os.environ['SERVER'])), file=meeting)
fails = os.environ.get('FAIL_AT', '\n') in line
for word in sys.argv:
    if word.startswith('--build_event_json_file='):
        with open(word.partition('=')[2], 'w') as events:
            json.dump({'id': {'testResult': {'label': '//a'}}, 'testResult': {
                'status': 'FAILED' if fails else 'PASSED'}}, events)
sys.exit(fails)
'''


class StagesTest(unittest.TestCase):

    def setUp(self):
        self.root = pathlib.Path(
            self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree('tools', self.root / 'tools')
        self.versions = self.root / '.cache/barnabas/versions/tests'
        self.versions.parent.mkdir(parents=True)
        self.versions.write_text('installed')
        (self.root / 'calls').touch()
        (self.root / 'tests/harness').mkdir(parents=True)
        (self.root / 'tests/harness/seed.txt').write_text('6\n')
        self.set_system('bookworm')
        self.server = self.enterContext(subprocess.Popen(
            'cat', stdin=subprocess.PIPE, start_new_session=True))
        for name, text in (('bazel', BAZEL), ('tools/setup', '#!/bin/sh\n'),
                           ('tools/package', '#!/bin/sh\n'),
                           ('renice', '#!/bin/sh\n/usr/bin/renice "$@"; :')):
            (self.root / name).write_text(text)
            (self.root / name).chmod(0o755)

    def set_system(self, name):
        (self.root / 'os-release').write_text(f'VERSION_CODENAME={name}\n')

    def start(self, *words, tool='tools/test', **variables):
        return self.enterContext(subprocess.Popen(
            ['env', '--default-signal', self.root / tool, *words],
            env={'HOME': self.root, 'PATH': f'{self.root}:/usr/bin:/bin',
                 'SERVER': str(self.server.pid),
                 'BARNABAS_OS_RELEASE': self.root / 'os-release',
                 'BARNABAS_OUTPUT_BASE': self.root / 'base', **variables},
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            start_new_session=True))

    def result(self, *words, **variables):
        command = self.start(*words, **variables)
        last_line = command.stdout.read().splitlines()[-1]
        return command.wait(), last_line

    def calls(self):
        return (self.root / 'calls').read_text().splitlines()

    def test_full_tier_ends_with_the_address_sanitizer(self):
        self.assertEqual((0, '5 passed, 0 failed'), self.result('--full'))
        self.assertRegex(self.calls()[-2], '^second test .*--config=sanitize')
        self.assertRegex(self.calls()[-1], '^second shutdown')

    def test_server_is_replaced_if_its_priority_cannot_be_raised(self):
        (self.root / 'renice').write_text('#!/bin/sh\n[ "$1" = 19 ]\n')
        self.assertEqual((0, '5 passed, 0 failed'), self.result('--full'))
        self.assertEqual(['shutdown', 'build', 'test', 'shutdown'],
                         [call.split()[1] for call in self.calls()[-4:]])

    def test_sanitizer_builds_at_low_priority_while_kubernetes_starts(self):
        os.mkfifo(self.root / 'meeting')
        start = self.root / 'start'
        start.write_text('#!/bin/sh\ntimeout 60 cat "$HOME/meeting"\n')
        start.chmod(0o755)
        command = self.start('--full', MEET_AT='second build',
                             BARNABAS_KUBERNETES_START=start)
        self.assertIn('base-sanitize with niceness 19', command.stdout.read())
        self.assertEqual(0, command.wait())

    def test_failed_build_in_the_background_is_counted(self):
        self.assertEqual((1, '5 passed, 1 failed'),
                         self.result('--full', FAIL_AT='second build'))

    def test_first_build_does_not_wait_for_the_linters(self):
        self.versions.unlink()
        self.assertEqual((0, '2 passed, 0 failed'), self.result())
        self.assertEqual(['build', 'test', 'test'],
                         [call.split()[0] for call in self.calls()])

    def test_tree_that_was_linted_is_not_linted_again(self):
        self.assertEqual((0, '4 passed, 0 failed'),
                         self.result('--full', BARNABAS_LINTED='1'))
        self.assertNotIn('filters=lint', str(self.calls()))
        self.assertEqual((0, '2 passed, 0 failed'),
                         self.result(BARNABAS_LINTED='1'))

    def test_seed_chooses_the_benchmarks_that_are_compiled(self):
        self.result('--full')
        self.assertRegex(self.calls()[1], r'-- //\.\.\. -//p1 -//p2$')

    def test_jobs_limit_the_compilers(self):
        self.result('--jobs', '7', '//a')
        self.assertIn('--local_cpu_resources=7 ', self.calls()[0])

    def test_long_tier_runs_all_cases_and_all_checks(self):
        self.assertEqual((0, '5 passed, 0 failed'),
                         self.result('--long', 'rotated', 'address'))
        self.assertRegex(self.calls()[0], '^build .* //tests/bench:all')
        self.assertIn('=rotates --test_env=BARNABAS_ALL_CASES', self.calls()[2])
        for call in self.calls()[3:5]:
            self.assertRegex(call, 'BARNABAS_PACKAGES.*BARNABAS_ALL_CASES')
        for call in self.calls()[5:]:
            self.assertIn('--config=sanitize_all', call)

    def test_mirrors_continue_with_the_next_source_after_a_failure(self):
        self.assertEqual((1, '3 passed, 1 failed'),
                         self.result('--long', 'mirrors', FAIL_AT='SOURCE=2.8'))
        self.assertEqual(['2.8', '3.9', '4.3', 'barnabas'],
                         re.findall(r'MIRROR_SOURCE=(\S+)', str(self.calls())))

    def test_failed_linter_ends_the_command(self):
        self.assertEqual((1, '0 passed, 1 failed'),
                         self.result(FAIL_AT='filters=lint'))
        self.assertEqual(1, len(self.calls()))

    def test_later_stages_do_not_hide_a_failure(self):
        self.assertEqual((1, '4 passed, 1 failed'),
                         self.result('--full', FAIL_AT='=-fuzz,-lint'))

    def test_failed_packaging_is_counted_beside_a_failed_test(self):
        (self.root / 'tools/package').write_text('#!/bin/sh\nexit 1\n')
        self.assertEqual((1, '2 passed, 2 failed'),
                         self.result('--full', FAIL_AT='=-fuzz,-lint'))
        self.assertNotIn('BARNABAS_PACKAGES', str(self.calls()))

    def test_filter_without_targets_applies_to_all(self):
        self.assertEqual((0, '1 passed, 0 failed'),
                         self.result('--test_filter', 'Log.*'))
        self.assertRegex(self.calls()[-1],
                         r'--config=opt .*--test_filter Log\.\* .*-- //\.\.\.')

    def test_options_override_the_configuration_of_a_stage(self):
        self.result('--long', 'fuzz', '--test_timeout=7')
        self.assertEqual(
            2 * [['--config=sanitize_all', '--test_timeout=14400',
                  '--test_timeout=7']],
            [re.findall(r'--(?:config|test_timeout)=\S+', call)
             for call in self.calls()])

    def test_tier_refuses_a_filter(self):
        code, line = self.result('--full', '--test_tag_filters=x')
        self.assertEqual((1, []), (code, self.calls()))
        self.assertIn('--full chooses its own', line)

    def test_debian_12_leaves_out_no_linter(self):
        self.assertNotIn('Left out', self.start().stdout.read())
        self.assertNotIn('debian12', str(self.calls()))

    def test_other_system_leaves_out_the_linters_and_says_so(self):
        self.set_system('trixie')
        for words in ([], ['--quick'], ['//...']):
            self.assertRegex(self.start(*words).stdout.read(),
                             r'(?s)\nLeft out: the linters.* 0 failed\n$')
        for call in self.calls():
            filters = re.findall(r'--test_tag_filters=(\S+)', call)
            self.assertIn('-debian12', filters[-1].split(','))

    def test_only_debian_12_runs_thread_sanitizer(self):
        self.assertEqual((0, '2 passed, 0 failed'), self.result('--sanitizers'))
        self.set_system('trixie')
        self.assertRegex(self.start('--sanitizers').stdout.read(),
                         'Left out: ThreadSanitizer.*\n1 passed')

    def test_other_system_refuses_the_full_tier(self):
        self.set_system('trixie')
        code, line = self.result('--full')
        self.assertEqual((1, []), (code, self.calls()))
        self.assertIn('--full needs Debian 12', line)

    def test_build_locks_its_output_base(self):
        command = self.start(tool='tools/build', WAIT_AT='build')
        self.addCleanup(os.killpg, command.pid, signal.SIGKILL)
        self.assertIn('waiting\n', command.stdout)
        with (self.root / 'base/clone').open() as lock:
            self.assertRaises(BlockingIOError, fcntl.flock, lock,
                              fcntl.LOCK_EX | fcntl.LOCK_NB)

    def check_interruption(self, send, number, tool='tools/test'):
        command = self.start(tool=tool, WAIT_AT='build --color')
        self.assertIn('waiting\n', command.stdout)
        send(command.pid, number)
        self.assertIn('interrupted', command.stdout.read())
        self.assertIn(command.wait(), (128 + number, -number))
        self.assertRegex(self.calls()[-1], '^build')

    def test_ctrl_c_starts_no_further_stage(self):
        self.check_interruption(os.killpg, signal.SIGINT)

    def test_sigterm_also_ends_bazel(self):
        self.check_interruption(os.kill, signal.SIGTERM)
        self.check_interruption(os.kill, signal.SIGTERM, 'tools/build')


if __name__ == '__main__':
    unittest.main()
