"""Tests the warning of tools/package, with mocks of apt."""

import subprocess
import tempfile
import unittest

# Only fresh lists, which -c selects, have version 1.10.
SCRIPT = r"""
set -euo pipefail
source tools/lib/common.sh
source tools/lib/outdated.sh
id() { echo 1000; }
timeout() { $ONLINE; }
apt-cache() {
  printf '%s:\n  Installed: %s\n  Candidate: %s\n' zlib1g 2 2 \
    libexpat1-dev "$VERSION" "$([ "$1" = -c ] && echo 1.10 || echo 1.2)"
}
warn_about_outdated zlib1g libexpat1-dev
"""


class OutdatedTest(unittest.TestCase):

    def setUp(self):
        self.home = self.enterContext(tempfile.TemporaryDirectory())

    def warning(self, version, online='true'):
        return subprocess.run(
            ['bash', '-c', SCRIPT], capture_output=True, text=True, check=True,
            env={'HOME': self.home, 'VERSION': version,
                 'ONLINE': online}).stderr

    def test_update_is_named_with_its_command(self):
        self.assertRegex(self.warning('1.1'), '(?s)libexpat1-dev 1.1 -> 1.10.*'
                         'sudo apt-get install --only-upgrade libexpat1-dev$')

    def test_lists_of_the_system_serve_without_a_network(self):
        self.assertRegex(self.warning('1.1', online='false'),
                         '(?s)may miss updates.*1.1 -> 1.2')

    def test_recent_lists_need_no_network(self):
        self.assertEqual('', self.warning('1.10'))
        self.assertEqual('', self.warning('1.10', online='false'))


if __name__ == '__main__':
    unittest.main()
