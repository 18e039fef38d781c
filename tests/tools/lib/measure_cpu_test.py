"""Tests the program under which Bazel runs each test."""

import subprocess
import sys
import unittest

# A detached server computes. It then ends, or waits for the end of its input.
WITH_SERVER = """
import os, sys, time
done, busy = os.pipe()
if os.fork() == 0:
    os.setsid()
    if os.fork() == 0:
        while time.process_time() < 0.3:
            pass
        if sys.argv[1] == 'stays':
            os.close(busy)
            sys.stdin.read()
    os._exit(0)
os.close(busy)
os.read(done, 1)
"""
MEASURE = 'tools/lib/measure_cpu.py'
ENVIRONMENT = {'TEST_TARGET': '//a'}


def run(*command):
    return subprocess.run(command, env=ENVIRONMENT, capture_output=True,
                          check=False)


class MeasureCpuTest(unittest.TestCase):

    def test_detached_server_is_counted(self):
        for mode in ('ends', 'stays'):
            with self.subTest(mode), subprocess.Popen(
                    [MEASURE, sys.executable, '-c', WITH_SERVER, mode],
                    env=ENVIRONMENT, stdin=subprocess.PIPE,
                    stderr=subprocess.PIPE) as test:
                seconds = float(test.stderr.readline().split()[-2])
                self.assertGreater(seconds, 0.25)

    def test_failure_remains_a_failure(self):
        for script, code in (('exit 3', 3), ('kill -9 $$', 137)):
            self.assertEqual(code,
                             run(MEASURE, '/bin/sh', '-c', script).returncode)

    def test_sandboxed_test_has_its_own_session_and_gets_signals(self):
        script = ('import os, sys; print(os.getsid(0) == os.getpid(), '
                  'flush=True); sys.stdin.read()')
        sandboxed = (f'import os, runpy; os.getsid = lambda _: 0; '
                     f'runpy.run_path("{MEASURE}", run_name="__main__")')
        with subprocess.Popen(
                [sys.executable, '-c', sandboxed, sys.executable, '-c', script],
                env=ENVIRONMENT, stdin=subprocess.PIPE,
                stdout=subprocess.PIPE) as test:
            self.assertEqual(b'True\n', test.stdout.readline())
            test.terminate()
            self.assertEqual(143, test.wait(60))

    def test_environment_and_signals_are_unchanged(self):
        command = ('/bin/sh', '-c', 'env; grep SigIgn /proc/self/status')
        self.assertEqual(run(*command).stdout, run(MEASURE, *command).stdout)


if __name__ == '__main__':
    unittest.main()
