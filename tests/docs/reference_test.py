"""The generated pages are up to date and complete."""

import os
import re
import unittest
from pathlib import Path

from harness import dev_cluster
from harness.commands import run

ROOT = Path(__file__).resolve().parents[2]
REFERENCE = ROOT / 'docs/reference'


class ReferenceTest(unittest.TestCase):

    def test_the_pages_are_up_to_date(self):
        base = next(filter(None, map(dev_cluster.free_base, range(20))))
        run([ROOT / 'tools/reference/generate.py', '--check', '--programs',
             os.environ['HOME'] + '/bin', f'--port-base={base}'])

    def test_every_metric_of_the_sources_is_listed(self):
        sources = ''.join(
            source.read_text()
            for folder in ('broker', 'controller', 'client', 'storage')
            for source in (ROOT / folder).rglob('*.cc'))
        names = set(re.findall(r'"(barnabas_\w+)"', sources))
        self.assertIn('barnabas_group_lag', names)
        listed = re.findall(r'`(\w+)`', (REFERENCE / 'metrics.md').read_text())
        self.assertEqual(set(), names - set(listed))

    def test_every_setting_field_and_error_has_a_meaning(self):
        for name in ('settings', 'node-file', 'errors', 'metrics'):
            lines = (REFERENCE / f'{name}.md').read_text().splitlines()
            self.assertEqual([], [one for one in lines if one.endswith('|  |')])


if __name__ == '__main__':
    dev_cluster.main()
