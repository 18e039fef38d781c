"""Shared by the tests that run the real programs in a temporary folder."""

import os
import sys
import unittest

from harness import commands, dev_cluster
from harness.commands import run

CERTS = 'barnabas security certs'
CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qg'
EXPIRED = '--not-before 2020-01-01 --valid-for 1d'


def flags_of(folder, ca=None):
    return (f'--cacert {ca or folder}/ca.crt --cert {folder}/tls.crt '
            f'--key {folder}/tls.key')


def start_cluster(flags=''):
    """Starts a cluster in the folder "data". Returns its broker."""
    unittest.addModuleCleanup(run, 'barnabas dev stop', check=False)
    dev_cluster.start('--data data ' + flags)
    return commands.ask('dev status')['nodes'][0]


class ProgramTest(unittest.TestCase):

    def assert_fails(self, command, code, *texts):
        done = run(command, check=False)
        self.assert_failed(done, code, *texts)

    def assert_failed(self, done, code, *texts):
        self.assertEqual(code, done.returncode, done)
        for text in texts:
            self.assertIn(text, done.stderr, done.args)
        # In particular, there is no line of gRPC.
        for line in done.stderr.splitlines():
            self.assertRegex(line, '^(error|reason|try|request id|group g): ')


def main():
    os.chdir(commands.prepare(sys.argv[1:4]))
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
