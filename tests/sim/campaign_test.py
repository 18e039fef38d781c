"""Runs a simulator with its recorded seeds, and with a share of the others.

    campaign_test.py CAMPAIGN SIMULATOR COUNT

The others are 1 to COUNT. Some events occur once in hundreds of seeds. Only a
run with BARNABAS_ALL_CASES=1 checks that every kind of event has occurred.
"""

import os
import pathlib
import re
import subprocess
import sys
import tomllib

from harness import rotation

TURNS = 20
# Mixed runs replace half of the seeds of these simulators.
SUBSETS_OF_MIXED = {'groups', 'queues', 'replication', 'tiered', 'transactions'}
# These seeds have found bugs of the product or of its checks.
REGRESSIONS = {
    'groups': {4102, 47803},
    'mixed': {1201, 1664, 1854},
    'queues': {236, 1718, 2040, 2163, 8331, 9270, 9427, 31190, 78525},
    'replication': {349, 654, 34903688},
    'tiered': {3, 26, 174, 2052, 7864, 9847, 20271815},
    'transactions': {430, 2390},
}


def recorded_seeds(simulator):
    """Returns the regressions, and the seeds that detect an inserted bug."""
    tables = list(pathlib.Path('tests/bugs').glob('*.toml'))
    assert tables, 'run this test in the root of the workspace'
    return REGRESSIONS.get(simulator, set()) | {
        bug['seed'] for table in tables
        for bug in tomllib.loads(table.read_text('utf-8')).values()
        if bug.get('detector') == simulator}


def simulate(campaign, simulator, seed):
    """Returns the summary of one run, which counts its events by kind."""
    done = subprocess.run([campaign, 'soak', simulator, str(seed), '1'],
                          stdout=subprocess.PIPE, text=True, check=False)
    assert done.returncode == 0, (
        f'seed {seed}: exit code {done.returncode}\n{done.stdout}')
    print(done.stdout.splitlines()[-1], flush=True)
    return done.stdout


def main(campaign, simulator, count):
    if rotation.ALL_CASES:
        os.execv(campaign, [campaign, 'test', simulator, '1', count])
    seeds = range(1, int(count) + 1)
    turns = 2 * TURNS if simulator in SUBSETS_OF_MIXED else TURNS
    # Odd and even seeds may have different workloads, so they rotate apart.
    share = [*rotation.share(seeds[::2], turns),
             *rotation.share(seeds[1::2], turns)]
    chosen = recorded_seeds(simulator).union(share)
    summaries = {seed: simulate(campaign, simulator, seed)
                 for seed in sorted(chosen)}
    assert summaries[share[0]] == simulate(campaign, simulator, share[0]), (
        f'two runs of seed {share[0]} differ')
    # A simulation without activity would prove nothing.
    commits = sum(int(re.search(r' events, (\d+) commits, \d+ terms', text)[1])
                  for text in summaries.values())
    assert commits > len(chosen), f'only {commits} commits'


if __name__ == '__main__':
    main(*sys.argv[1:])
