"""Installs the two wheels as the manual says, and runs pytest with them.

The virtual environment is not active, and pytest has no HOME.
"""

import contextlib
import os
import signal
import subprocess
import unittest
from pathlib import Path

from harness import rotation
from packaged import PACKAGES, code_blocks, eventually, run, temporary_folder

PAGE = 'docs/testing.md'
CLIENTS = Path.home() / '.cache/barnabas/clients'
FOLDER = temporary_folder()
VENV = FOLDER / 'my venv'
COMMANDS, *EXAMPLES = code_blocks(PAGE, 'pytest')
INSTALL, PYTEST = COMMANDS.splitlines()

# The child outlives pytest, and the broker is not a child of `dev run`.
HANGING = '''
import os, pathlib, signal
def test_hangs(barnabas_cluster):
    barnabas_cluster.kill(100)
    barnabas_cluster.resume(100)
    if os.fork() == 0:
        pathlib.Path('ready').touch()
    assert signal.sigtimedwait([signal.SIGTERM], 600), "it was not killed"
'''
FAILING = '''
def test_fails(barnabas_cluster):
    assert False
def test_fails_with_a_mock(barnabas_cluster, monkeypatch):
    monkeypatch.delattr('subprocess.run')
    assert False
'''
UNRELATED = '''
import sys
def test_imports():
    assert 'pytest_barnabas' in sys.modules
    assert not {'barnabas', 'grpc', 'google.protobuf'} & set(sys.modules)
'''


def setUpModule():
    (FOLDER / 'out').mkdir()
    (FOLDER / 'out/package').symlink_to(PACKAGES)
    # Installing pip itself would take longer than installing the wheels.
    run('python3', '-m', 'venv', '--without-pip', VENV)
    run('bash', '-ec',
        f'python3 -m {INSTALL} --no-compile', cwd=FOLDER, env={
            'PATH': os.defpath, 'PIP_PYTHON': VENV,
            'PIP_CONFIG_FILE': os.devnull, 'PIP_NO_INDEX': '1',
            'PIP_FIND_LINKS': ' '.join((CLIENTS / name / 'wheels').as_uri()
                                       for name in ('python', 'pytest'))})


@rotation.one_of('test_nothing_remains_after_sigkill',
                 'test_nothing_remains_after_sigkill_with_workers')
class PytestTest(unittest.TestCase):

    def setUp(self):
        self.project, self.temporary = temporary_folder(), temporary_folder()

    def start(self, command, *sources, **variables):
        for number, source in enumerate(sources):
            (self.project / f'test_{number}.py').write_text(source)
        program, *arguments = command.split()
        process = self.enterContext(subprocess.Popen(
            [VENV / 'bin' / program, *arguments, '-Werror',
             f'--basetemp={self.project}/tmp'],
            cwd=self.project, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            env={'PATH': os.defpath, 'TMPDIR': self.temporary, **variables},
            text=True, start_new_session=True))
        self.addCleanup(self.kill_group, process)
        return process

    def kill_group(self, process):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)

    def output(self, code, *arguments, **variables):
        process = self.start(*arguments, **variables)
        text = process.communicate(timeout=600)[0]
        self.assertEqual(code, process.returncode, text)
        self.assert_nothing_remains()
        return text

    def servers(self):
        commands = []
        for path in Path('/proc').glob('[0-9]*'):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                commands.append((path / 'cmdline').read_bytes())
        return [words for words in commands if bytes(self.temporary) in words]

    def assert_nothing_remains(self):
        self.assertEqual([], self.servers() + os.listdir(self.temporary))

    def test_the_manual_and_the_cases_pass_with_four_workers(self):
        text = self.output(
            0, PYTEST, *EXAMPLES, *code_blocks(PAGE, 'The class Cluster'),
            Path(__file__).with_name('cluster_cases.py').read_text(),
            BARNABAS_USER='production', BARNABAS_TLS='true',
            BARNABAS_DEV_TOPICS='inherited', BARNABAS_DEV_DATA='elsewhere')
        self.assertRegex(text, r'(?s)4 workers.*= 14 passed in')

    def check_kill(self, command):
        process = self.start(command, HANGING)
        eventually(lambda: self.assertTrue((self.project / 'ready').exists()))
        self.assertEqual(2, len(self.servers()))
        process.kill()
        eventually(self.assert_nothing_remains)

    def test_nothing_remains_after_sigkill(self):
        self.check_kill('pytest')

    def test_nothing_remains_after_sigkill_with_workers(self):
        self.check_kill(PYTEST)

    def test_a_failed_test_shows_the_logs(self):
        self.assertRegex(
            self.output(1, 'pytest', FAILING),
            r'(?s)Barnabas logs of barnabas_cluster.*\n100 \| .*'
            r'The logs cannot be read.*= 2 failed in')

    def test_other_runs_import_neither_the_client_nor_grpc(self):
        self.output(0, 'pytest', UNRELATED)

    def test_the_plugin_can_be_turned_off_and_on(self):
        self.assertIn("fixture 'barnabas_cluster' not found",
                      self.output(1, 'pytest -p no:barnabas', FAILING))
        self.output(0, 'pytest -p pytest_barnabas', UNRELATED,
                    PYTEST_DISABLE_PLUGIN_AUTOLOAD='1')


if __name__ == '__main__':
    unittest.main()
