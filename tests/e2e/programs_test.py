"""The files of the programs: their libraries, their version, their crashes."""

import ctypes
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

from harness import dev_cluster
from harness.commands import ask, output, run, wait_for

NAMES = ('barnabas', 'barnabas-broker', 'barnabas-controller')
C_LIBRARIES = {
    'c', 'm', 'gcc_s', 'atomic', 'unwind', 'ssl', 'crypto', 'cares', 'cjose',
    'jansson', 'sqlite3', 'isal', 'z', 'bz2', 'lz4', 'zstd'}
STAMP = (sys.executable, 'tools/lib/stamp.py')
REVISION = '0123456789ab-dirty'


def kill_main_thread(pid, number):
    """A thread of gRPC would have no function of Barnabas in its trace."""
    assert ctypes.CDLL(None).tgkill(pid, pid, number) == 0


class ProgramsTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(
            tempfile.TemporaryDirectory(dir=os.environ['TEST_TMPDIR'])))
        for name in NAMES:
            copy = shutil.copyfile(shutil.which(name), cls.folder / name)
            copy.chmod(0o755)
            output(*STAMP, copy, 'a-longer-one-that-is-replaced')
            output(*STAMP, copy, REVISION)

    def start(self, variables=''):
        self.addCleanup(run, 'barnabas dev stop')
        dev_cluster.start(
            '', f'ulimit -c 0; {variables} {self.folder}/barnabas')

    def crash(self, node, number):
        pid = dev_cluster.pid_of(node)
        kill_main_thread(pid, number)
        wait_for('the end of the node', lambda: dev_cluster.ended(pid))

    def check_trace(self, text, name, number):
        self.assertRegex(text, rf'(?s){name} \S+ \({REVISION}\) has crashed.*'
                         rf'{number.name}.*@ +0x\w+ barnabas::')

    @unittest.skipUnless(os.getenv('PORTABLE'), 'it needs --config=opt')
    def test_they_load_only_c_libraries(self):
        for name in NAMES:
            needed = set(re.findall(r'NEEDED +lib(\S+)\.so', output(
                'objdump', '-p', self.folder / name)))
            self.assertIn('ssl', needed)
            self.assertEqual(set(), needed - C_LIBRARIES, name)

    def test_they_report_the_revision_that_was_written_into_them(self):
        self.start()
        found = ask('version')
        self.assertEqual('dev', found['client']['revision'])
        self.assertEqual(REVISION, found['server']['revision'])
        for name in NAMES:
            self.assertIn(REVISION, output(self.folder / name, '--version'))
            self.assertEqual([found['client']['version'], REVISION],
                             output(*STAMP, self.folder / name).split())

    def test_an_invalid_revision_changes_nothing(self):
        program = self.folder / NAMES[0]
        for revision in ('two words', 'x' * 49, ''):
            self.assertIn('is not valid', run([*STAMP, program, revision],
                                              check=False).stderr)
        self.assertIn(REVISION, output(*STAMP, program))

    def test_the_revision_is_the_commit_also_in_an_archive(self):
        tree = self.folder / 'tree'
        (tree / 'tools/lib').mkdir(parents=True)
        for name in ('.gitattributes', 'tools/lib/common.sh'):
            shutil.copyfile(name, tree / name)
        commit, *found = run(f'''set -e; cd {tree}
            show() (source "$1/tools/lib/common.sh"; source_revision)
            git init -q; git add .
            git -c user.name=a -c user.email=a@example.com commit -qm a
            git rev-parse --short=12 HEAD; show .
            git archive --prefix=archive/ HEAD | tar x; show archive
            echo >> .gitattributes; show .
            rm -rf .git; show .''').stdout.split()
        self.assertEqual([commit, commit, commit + '-dirty', 'dev'], found)

    def test_a_crash_logs_a_trace_on_standard_error(self):
        self.start()
        self.crash(100, signal.SIGSEGV)
        self.check_trace(run('barnabas dev logs 100 -n 60').stdout,
                         'barnabas-broker', signal.SIGSEGV)

    def test_a_crash_logs_a_trace_in_the_log_file(self):
        self.start(f'BARNABAS_CFG_LOG__DIRECTORY={self.folder}')
        self.crash(1, signal.SIGABRT)
        self.check_trace((self.folder / 'barnabas-controller.INFO').read_text(),
                         'barnabas-controller', signal.SIGABRT)

    def test_a_command_logs_a_trace_but_not_for_sigterm(self):
        self.start()
        run('echo one | barnabas produce lines')
        for number, send in ((signal.SIGBUS, kill_main_thread),
                             (signal.SIGTERM, os.kill)):
            with subprocess.Popen(
                    f'ulimit -c 0; exec {self.folder}/barnabas consume lines '
                    '--from-beginning', shell=True, text=True,
                    stdout=subprocess.PIPE, stderr=subprocess.PIPE) as command:
                command.stdout.readline()
                send(command.pid, number)
                errors = command.stderr.read()
            if number == signal.SIGTERM:
                self.assertNotIn('crashed', errors)
            else:
                self.check_trace(errors, 'barnabas', number)
                self.assertEqual(-number, command.returncode)


if __name__ == '__main__':
    dev_cluster.main()
