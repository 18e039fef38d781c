"""Tests the generator, the commands in the runbook, and the overlay.

    files_test.py BARNABAS
"""

import functools
import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import yaml
from promtool import RULES

# This test also reads other folders of the source tree.
MONITORING = RULES.resolve().parent
OVERLAY = MONITORING.parent / 'kubernetes/overlays/monitoring'


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, timeout=120,
                          check=False)


class GeneratorTest(unittest.TestCase):

    def setUp(self):
        copy = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in (MONITORING, OVERLAY):
            shutil.copytree(folder,
                            copy / folder.relative_to(MONITORING.parent))
        self.folder = copy / 'monitoring'

    def generate(self, *flags):
        return run(sys.executable, self.folder / 'generate.py', *flags)

    def edit(self, old, new):
        text = (MONITORING / 'signals.toml').read_text()
        self.assertIn(old, text)
        (self.folder / 'signals.toml').write_text(text.replace(old, new, 1))

    def test_the_generated_files_are_current(self):
        done = self.generate('--check')
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_a_new_limit_changes_rules_dashboards_and_runbook(self):
        self.edit('above = 0.85', 'above = 0.77')
        self.assertEqual(self.generate('--check').returncode, 1)
        self.assertEqual(self.generate().returncode, 0)
        for name, text in (('alerts.yaml', '> 0.77'),
                           ('dashboards/barnabas-broker.json', '0.77'),
                           ('RUNBOOK.md', 'above 77%')):
            self.assertIn(text, (self.folder / name).read_text())

    def test_mistakes_in_the_table_are_named(self):
        for old, new, message in (
                ('"ticket"', '"page"', '9 alerts page, but at most 8 may'),
                ('"ticket"', '"urgent"', 'use page or ticket'),
                ('above =', 'over =', 'needs one of above'),
                ('unit =', 'units =', "'units'"),
                ('["cluster"]', '["all"]', 'choose dashboards from'),
                ('[5m]', '[$__rate_interval]', 'cannot use variables'),
                ('[[signal.alert]]', '[[alert]]', 'begin each entry with'),
                ('BarnabasProduceSlow', 'BarnabasDiskFull', 'two alerts'),
                ('see BarnabasDiskFull', 'see BarnabasDisk', 'the unknown')):
            with self.subTest(new):
                self.edit(old, new)
                done = self.generate()
                self.assertEqual(done.returncode, 1)
                self.assertIn(message, done.stderr)
                self.assertNotIn('Traceback', done.stderr)


@functools.cache
def help_of(*command):
    done = run(BARNABAS, 'help', *command)
    assert done.returncode == 0, done.stderr
    return done.stdout


def unknown_words(command):
    """Returns the subcommand or the flags that the help does not list."""
    words = command.split()
    path = []
    while listed := help_of(*path).partition('\nCommands:\n')[2]:
        word = words.pop(0)
        if not re.search(rf'^  {re.escape(word)}[, ]', listed, re.M):
            return [word]
        path.append(word)
    flags = re.findall(r'^ +(?:-\w, )?(--[\w-]+)', help_of(*path), re.M)
    return [word for word in words if word[0] == '-' and word not in flags]


class CommandsTest(unittest.TestCase):

    def test_all_commands_and_flags_exist(self):
        for page in (MONITORING / 'RUNBOOK.md', OVERLAY / 'README.md',
                     MONITORING.parents[2] / 'docs/monitoring.md'):
            commands = re.findall(r'(?:`|    )barnabas ([^`\n]+)',
                                  page.read_text())
            self.assertTrue(commands, page)
            for command in commands:
                with self.subTest(command):
                    self.assertEqual(unknown_words(command), [])

    def test_the_check_finds_mistakes(self):
        self.assertEqual(unknown_words('broker repair ID'), ['repair'])
        self.assertEqual(unknown_words('broker list --wait'), ['--wait'])


class OverlayTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        done = run('kubectl', 'kustomize', OVERLAY)
        assert done.returncode == 0, done.stderr
        cls.objects = {(one['kind'], one['metadata']['name']): one
                       for one in yaml.safe_load_all(done.stdout)}

    def test_the_pod_monitor_selects_the_http_port_of_all_nodes(self):
        monitor = self.objects['PodMonitor', 'barnabas']['spec']
        for name in ('barnabas-broker', 'barnabas-controller'):
            pod = self.objects['StatefulSet', name]['spec']['template']
            self.assertLessEqual(monitor['selector']['matchLabels'].items(),
                                 pod['metadata']['labels'].items())
            self.assertIn(monitor['podMetricsEndpoints'][0]['port'], [
                port['name'] for port in pod['spec']['containers'][0]['ports']])

    def test_it_has_the_same_rules(self):
        self.assertEqual(self.objects['PrometheusRule', 'barnabas']['spec'],
                         yaml.safe_load(RULES.read_text()))

    def test_it_has_the_same_dashboards(self):
        dashboards = self.objects['ConfigMap', 'barnabas-dashboards']
        self.assertEqual(dashboards['data'], {
            path.name: path.read_text()
            for path in MONITORING.glob('dashboards/*.json')})
        # `kubectl apply` copies an object into an annotation of this size.
        self.assertLess(len(json.dumps(dashboards)), 256 * 1024)


if __name__ == '__main__':
    BARNABAS = sys.argv.pop(1)
    unittest.main()
