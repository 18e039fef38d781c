"""Runs promtool, which tools/setup unpacks together with Prometheus."""

import json
import os
import pathlib
import pwd
import re
import shutil
import subprocess
import tempfile

MONITORING = (pathlib.Path(__file__).absolute().parents[3] /
              'tools/deploy/monitoring')
RULES = MONITORING / 'alerts.yaml'


def find(program):
    """Returns the path of `promtool` or `prometheus`."""
    # Tests change HOME.
    home = pwd.getpwuid(os.getuid()).pw_dir
    cache = os.path.join(home, '.cache/barnabas/promtool/usr/bin')
    path = shutil.which(program, path=cache) or shutil.which(program)
    assert path, f'{program} is missing; run tools/setup --full'
    return path


def run(*arguments):
    """Returns the finished process, with all output in `stdout`."""
    return subprocess.run([find('promtool'), *arguments], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          timeout=300, check=False)


def shipped_rules(severity=''):
    """Returns the text of the groups that have an alert of this severity."""
    head, *groups = re.split(r'(?m)^(?=  - name: )', RULES.read_text())
    groups = [group for group in groups if f'severity: {severity}' in group]
    assert groups, f'no alert has the severity {severity}'
    return head + ''.join(groups)


def test_rules(tests, interval, severity=''):
    """Runs `promtool test rules` with these tests of the shipped rules."""
    with (tempfile.NamedTemporaryFile('w', suffix='.yaml') as rules,
          tempfile.NamedTemporaryFile('w', suffix='.yaml') as file):
        print(shipped_rules(severity), file=rules, flush=True)
        json.dump({'rule_files': [rules.name], 'evaluation_interval': interval,
                   'tests': [{'interval': interval, **test} for test in tests]},
                  file)
        file.flush()
        return run('test', 'rules', file.name)
