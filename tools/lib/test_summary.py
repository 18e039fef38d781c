"""Counts the test cases of `bazel test` runs.

    test_summary.py [--time NAME SECONDS CPU-SECONDS]… [--expected-skips FILE]
                    [--table FILE] [--failed STAGE]… [--remark TEXT] EVENTS…

EVENTS are files written with --build_event_json_file, one per run. It prints
the given times, the targets that used most CPU time, each skipped case with its
reason, each failed case and, in the last line, `N passed, N failed`.

A target without cases of its own, because it crashed, timed out or was not
built, counts as one failed case. So does a library or program that was not
built. A shell test counts as one case. With --expected-skips, a skipped case
fails unless a regular expression in FILE matches its line. The exit code is 1
if anything failed or nothing ran.

--table writes the times of each target to FILE. --failed names a stage that
ended with an error; it counts as a failed case unless a case of its own run has
failed. The name of that run's file is the name of the stage up to a comma.
--remark prints TEXT before the last line.

A script that cannot run prints a line `SKIPPED: reason` or `NOT TESTED HERE:
reason` and succeeds. If it leaves out only a part, it prints `NOT CHECKED HERE:
reason`.
"""

import argparse
import collections
import json
import os
import re
import sys
import urllib.parse
import xml.etree.ElementTree
from typing import NamedTuple

_SKIPPED = re.compile(r'^(?:SKIPPED|NOT TESTED HERE): (.*)', re.M)
_PART_SKIPPED = re.compile(r'NOT CHECKED HERE: (.*)')
# measure_cpu.py prints this line.
_CPU_TIME = re.compile(r'CPU time of the test: ([\d.]+) s')
# GoogleTest begins a message with the file and line.
_LOCATION = re.compile(r'^\S+:\d+(\s|$)')


def read_events(path):
    with open(path, encoding='utf-8') as file:
        for line in file:
            if line.strip():
                yield json.loads(line)


def read_log(path):
    if not path or not os.path.exists(path):
        return ''
    with open(path, encoding='utf-8', errors='replace') as file:
        return file.read()


def output_paths(result: dict) -> dict[str, str]:
    """Returns the files of a test by their names."""
    return {output.get('name'): urllib.parse.unquote(
                urllib.parse.urlparse(output.get('uri', '')).path)
            for output in result.get('testActionOutput', [])}


def read_reason(case):
    element = case.find('skipped')
    if element is None:
        return ''
    text = element.get('message') or element.text or ''
    return ' '.join(_LOCATION.sub('', text).split())


def read_cases(path):
    """Returns passed names, failed names and skipped (name, reason) pairs."""
    passed, failed, skipped = [], [], []
    try:
        root = xml.etree.ElementTree.parse(path).getroot()
    except (OSError, xml.etree.ElementTree.ParseError):
        return passed, failed, skipped
    for case in root.iter('testcase'):
        name = '%s.%s' % (case.get('classname', ''), case.get('name', ''))
        name = name.lstrip('.')
        if case.get('status') == 'notrun':
            continue
        if case.find('failure') is not None or case.find('error') is not None:
            failed.append(name)
        elif (case.find('skipped') is not None or
              case.get('result') == 'skipped'):
            skipped.append((name, read_reason(case)))
        else:
            passed.append(name)
    return passed, failed, skipped


class Run:
    """The test results of one bazel invocation."""

    def __init__(self):
        # target -> [(status, paths of the outputs by name)], one per shard.
        self.results = {}
        # Targets that were expected to run, and others whose build has failed.
        self.expected = set()

    def add(self, event):
        identity = event.get('id', {})
        if 'targetConfigured' in identity:
            kind = event.get('configured', {}).get('targetKind', '')
            if kind.endswith('_test rule'):
                self.expected.add(identity['targetConfigured']['label'])
        elif 'targetCompleted' in identity:
            if 'completed' in event and not event['completed'].get('success'):
                self.expected.add(identity['targetCompleted']['label'])
        elif 'testResult' in identity and 'testResult' in event:
            result = event['testResult']
            self.results.setdefault(
                identity['testResult']['label'], []).append(
                    (result.get('status', 'NO_STATUS'), output_paths(result)))


def summarize(run):
    """Returns (passed, [failed lines], [skipped lines])."""
    passed, failures, skips = 0, [], []
    for label in sorted(run.expected | set(run.results)):
        if label not in run.results:
            failures.append('%s: was not built' % label)
            continue
        for status, paths in run.results[label]:
            good, bad, skipped = read_cases(paths.get('test.xml', ''))
            log = read_log(paths.get('test.log'))
            printed = '; '.join(_SKIPPED.findall(log))
            skips += ['%s: %s: %s' % (label, name,
                                      reason or printed or 'no reason given')
                      for name, reason in skipped]
            skips += ['%s: in part: %s' % (label, reason)
                      for reason in _PART_SKIPPED.findall(log)]
            if status == 'PASSED':
                # Bazel reports a script as one case that has passed.
                if printed and not skipped and len(good) <= 1:
                    skips.append('%s: %s' % (label, printed))
                else:
                    passed += len(good) or (0 if skipped else 1)
                continue
            passed += len(good)
            cases = [name for name in bad if name] or [status.lower()]
            failures += ['%s: %s' % (label, name) for name in cases]
    return passed, failures, skips


def summarize_all(paths):
    """Returns the same for all runs. A run without tests counts as a failure.
    """
    passed, failures, skips = 0, [], []
    for path in paths:
        run = Run()
        if os.path.exists(path):
            for event in read_events(path):
                run.add(event)
        good, bad, skipped = summarize(run)
        passed += good
        failures += bad
        skips += skipped
        if not run.expected and not run.results:
            failures.append('no test ran: the build did not get that far')
    return passed, failures, skips


class TargetTime(NamedTuple):
    seconds: float
    target: str
    run: str
    cached: bool
    cpu_seconds: float


def target_times(paths: list[str]) -> list[TargetTime]:
    """Returns the sum of the shards of each target, the slowest first."""
    seconds: dict[tuple[str, str, bool], float] = collections.defaultdict(float)
    cpu_seconds = seconds.copy()
    for path in filter(os.path.exists, paths):
        for event in read_events(path):
            if result := event.get('testResult'):
                # Bazel calls the disk cache remote.
                cached = (result.get('cachedLocally') or
                          result.get('executionInfo', {}).get('cachedRemotely'))
                key = (event['id']['testResult']['label'],
                       os.path.basename(path), bool(cached))
                milliseconds = int(result.get('testAttemptDurationMillis', 0))
                seconds[key] += milliseconds / 1000
                log = read_log(output_paths(result).get('test.log'))
                if found := _CPU_TIME.findall(log):
                    cpu_seconds[key] += float(found[-1])
    return sorted((TargetTime(total, *key, cpu_seconds[key])
                   for key, total in seconds.items()), reverse=True)


def time_line(seconds: float, cpu_seconds: float, name: str) -> str:
    return f'{seconds:5.0f} s {cpu_seconds:5.0f} s CPU  {name}'


def expensive_targets(paths: list[str], count: int = 10) -> list[str]:
    """Returns a line for each of the targets that used most CPU time."""
    times = sorted(target_times(paths), key=lambda time: -time.cpu_seconds)
    return [time_line(time.seconds, time.cpu_seconds,
                      f'{time.target} ({time.run})')
            for time in times if time.seconds and not time.cached][:count]


def write_table(paths: list[str], table: str) -> None:
    with open(table, 'w', encoding='utf-8') as file:
        print(*TargetTime._fields, sep='\t', file=file)
        for time in target_times(paths):
            print(f'{time.seconds:.1f}', time.target, time.run,
                  'yes' if time.cached else 'no', f'{time.cpu_seconds:.1f}',
                  sep='\t', file=file)


def unexpected_skips(skips: list[str], path: str) -> list[str]:
    with open(path, encoding='utf-8') as file:
        patterns = [line for line in file.read().splitlines()
                    if line and not line.startswith('#')]
    return [skip for skip in skips
            if not any(re.search(pattern, skip) for pattern in patterns)]


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument('--time', nargs=3, action='append', default=[])
    parser.add_argument('--expected-skips')
    parser.add_argument('--table')
    parser.add_argument('--failed', action='append', default=[])
    parser.add_argument('--remark')
    parser.add_argument('events', nargs='*')
    options = parser.parse_args()
    passed, failures, skips = summarize_all(options.events)
    explained = {os.path.basename(path) for path in options.events
                 if summarize_all([path])[1]}
    failures += [f'{stage}: see its error above' for stage in options.failed
                 if stage.partition(',')[0] not in explained]
    if options.table:
        write_table(options.events, options.table)
    if options.expected_skips:
        for skip in unexpected_skips(skips, options.expected_skips):
            skips.remove(skip)
            failures.append(f'{skip} (skipped, which is not expected)')
    times = [time_line(float(seconds), float(cpu_seconds), name)
             for name, seconds, cpu_seconds in options.time]
    for title, lines in (
            ('Stages, with the CPU time of the whole machine:', times),
            ('Most expensive targets:', expensive_targets(options.events)),
            ('Skipped:', skips), ('Failed:', failures)):
        if lines:
            print('\n  '.join([title, *lines]))
    if options.remark:
        print(options.remark)
    tail = ', %d skipped' % len(skips) if skips else ''
    print('%d passed, %d failed%s' % (passed, len(failures), tail))
    return 1 if failures or not passed else 0


if __name__ == '__main__':
    sys.exit(main())
