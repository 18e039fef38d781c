"""Enables the bugs one at a time, and prints which run detects each.

The programs must be built with --config=bugs. The exit code is 1 if a bug
survives, or if the run that detects it also fails without the bug.
"""

import argparse
import concurrent.futures
import dataclasses
import functools
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys

import insert

_SIMULATORS = {
    'balance': ['balance'],
    'groups': ['groups', 'mixed'],
    'journal': ['replication'],
    'mirror': ['mirror'],
    'queues': ['queues', 'mixed'],
    'quorum': ['raft', 'controllers'],
    'remote': ['remote'],
    'replication': ['replication', 'mixed'],
    'tiered': ['tiered', 'mixed'],
    'transactions': ['transactions', 'mixed'],
    'wrong_state': ['replication'],
}
_CRASH_PARTS = ['power cuts', 'failed syncs', 'restarts', 'full disks',
                'flipped bits', 'cuts while recovering', 'failed operations']
# One run of a part covers six seeds.
_CRASH_SEEDS = [1, 7]
_RUN_TIMEOUT_SECONDS = 600
# How the simulators, the crash campaign and GoogleTest report a failure.
_VIOLATION = re.compile(r'(?:^seed \d+ violates |^FAILED .*\n +)([^:\n]+)'
                        r'|([\w.]+:\d+): Failure$', re.MULTILINE)
_ROW = '{:<9} {:<33} {:<21} {:>5}  {}'


class RunError(Exception):
    """A program has neither passed nor reported a violation."""


@dataclasses.dataclass(frozen=True)
class Run:
    """One call of a detector. A scripted test has no seed."""

    detector: str
    seed: int | None

    def command(self) -> list[str]:
        if self.seed is None:
            program, test = self.detector.split()
            return [program, f'--gtest_filter={test}']
        if self.detector in _CRASH_PARTS:
            return ['tests/storage/crash/crash_images', '--part',
                    self.detector, '--first-seed', str(self.seed)]
        return ['tests/sim/campaign', 'find', self.detector, str(self.seed),
                '1', '4000' if self.detector == 'raft' else '20000']


def plan_runs(bug: insert.Bug, seeds: int) -> list[Run]:
    """Returns the recorded run, and then the runs of the search."""
    if bug.detector is not None and bug.seed is None:
        return [Run(bug.detector, None)]
    runs = [] if bug.detector is None else [Run(bug.detector, bug.seed)]
    if bug.area == 'storage':
        return runs + [Run(part, seed) for seed in _CRASH_SEEDS
                       for part in _CRASH_PARTS]
    return runs + [Run(simulator, seed) for seed in range(1, seeds + 1)
                   for simulator in _SIMULATORS[bug.area]]


@functools.cache
def find_violation(run: Run, bug_name: str) -> str | None:
    """Returns the check that fails. An empty name enables no bug."""
    # GoogleTest must not write the result files of the calling Bazel test.
    environment = {name: value for name, value in os.environ.items() if name
                   not in ('XML_OUTPUT_FILE', 'TEST_PREMATURE_EXIT_FILE')}
    result = subprocess.run(
        run.command(), env=environment | {insert.SWITCH_VARIABLE: bug_name},
        capture_output=True, text=True, errors='replace',
        timeout=_RUN_TIMEOUT_SECONDS, check=False)
    if result.returncode == 0:
        return None
    if violation := _VIOLATION.search(result.stdout):
        return violation[1] or violation[2]
    if -result.returncode in (signal.SIGABRT, signal.SIGSEGV):
        return 'a CHECK' if 'Check failed' in result.stderr else 'a crash'
    raise RunError(f'{shlex.join(run.command())} ended with '
                   f'{result.returncode}: {result.stderr[-500:]}')


def detect(bug: insert.Bug, seeds: int) -> str:
    """Returns the row of a bug. Its first word is the result."""
    try:
        for run in plan_runs(bug, seeds):
            violation = find_violation(run, bug.name)
            if violation is None:
                continue
            if find_violation(run, '') is not None:
                return _ROW.format(
                    'ERROR', bug.name, '', '',
                    f'{shlex.join(run.command())} also fails without the bug')
            where = (('scripted test', '-') if run.seed is None
                     else (run.detector, run.seed))
            return _ROW.format('detected', bug.name, *where, violation)
    except (RunError, subprocess.TimeoutExpired) as error:
        return _ROW.format('ERROR', bug.name, '', '', error)
    return _ROW.format('SURVIVED', bug.name, '', '', '')


def record(output: str, folder: pathlib.Path) -> None:
    """Writes the detectors and seeds of an earlier output into the table."""
    rows = re.findall(r'(?m)^detected +(\w+) +([a-z ]+?) +(\d+)  ', output)
    for path in folder.glob('*.toml'):
        text = path.read_text('utf-8')
        for name, detector, seed in rows:
            text = re.sub(
                rf'(?m)^\[{name}\]\n((detector|seed) = .*\n)*',
                f"[{name}]\ndetector = '{detector}'\nseed = {seed}\n", text)
        path.write_text(text, 'utf-8')
    print(f'{len(rows)} seeds were recorded')


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('names', nargs='*', help='bugs or areas; default: all')
    parser.add_argument('--seeds', type=int, default=1000,
                        help='the last seed that a simulator tries')
    parser.add_argument('--record', type=pathlib.Path, metavar='LOG',
                        help='only write the seeds in LOG into the table')
    options = parser.parse_args()
    folder = pathlib.Path(__file__).parent
    if options.record:
        record(options.record.read_text('utf-8'), folder)
        return 0
    bugs = insert.read_table(folder)
    for name in options.names:
        if not any(name in (bug.name, bug.area) for bug in bugs):
            parser.error(f'{name} is neither a bug nor an area')
    if options.names:
        bugs = [bug for bug in bugs if {bug.name, bug.area} & {*options.names}]
    print(_ROW.format('result', 'bug', 'detector', 'seed', 'check'))
    detected = 0
    cores = len(os.sched_getaffinity(0))
    with concurrent.futures.ThreadPoolExecutor(cores) as pool:
        rows = [pool.submit(detect, bug, options.seeds) for bug in bugs]
        for row in concurrent.futures.as_completed(rows):
            print(row.result(), flush=True)
            detected += row.result().startswith('detected')
    print(f'{detected} of {len(bugs)} bugs were detected')
    return 0 if bugs and detected == len(bugs) else 1


if __name__ == '__main__':
    sys.exit(main())
