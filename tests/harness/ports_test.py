"""Tests that run at the same time get different ports."""

import os
import sys
import unittest

from harness.commands import output
from harness.dev_cluster import free_base


class PortsTest(unittest.TestCase):

    def test_unused_ports_are_reserved_for_one_process(self):
        seed = next(filter(free_base, range(20)))
        # With this process id, the other process tries the same range.
        self.assertEqual('None\n', output(sys.executable, '-Bc', (
            f'import os; os.getpid = lambda: {os.getpid()}\n'
            'from harness.dev_cluster import free_base\n'
            f'print(free_base({seed}))')))
        self.assertIsNotNone(free_base(seed))


if __name__ == '__main__':
    unittest.main()
