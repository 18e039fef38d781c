"""Stores Kafka's answers in recorded/, and compares other answers with them.

A line has a sequence, a step, the versions that gave this answer, and the
answer as JSON, separated by tabs.
"""

import json
import pathlib
import re

from kafka.answers import errors

_HERE = pathlib.Path(__file__).parent
_ABSENT = 'default'


def save(answers):
    files = {}
    for (area, name, label, version), answer in answers.items():
        text = json.dumps(answer, separators=(',', ':'), sort_keys=True)
        steps = files.setdefault(area, {})
        steps.setdefault((name, label), {}).setdefault(text, []).append(version)
    for area, steps in files.items():
        (_HERE / f'recorded/{area}.txt').write_text(''.join(
            f'{name}\t{label}\t{_ranges(versions)}\t{text}\n'
            for (name, label), texts in steps.items()
            for text, versions in texts.items()))


def load():
    answers = {}
    for path in sorted(_HERE.glob('recorded/*.txt')):
        for line in path.read_text().splitlines():
            name, label, ranges, text = line.split('\t')
            for bounds in ranges.split(','):
                first, _, last = bounds.partition('-')
                for version in range(int(first), int(last or first) + 1):
                    answers[path.stem, name, label, version] = json.loads(text)
    return answers


def _ranges(versions):
    runs = []
    for version in versions:
        if runs and runs[-1][-1] == version - 1:
            runs[-1][1:] = [version]
        else:
            runs.append([version])
    return ','.join('-'.join(map(str, run)) for run in runs)


def _show(path, value):
    if path.endswith('error_code'):
        return errors.name(0 if value == _ABSENT else value)
    if value == _ABSENT:
        return value
    return json.dumps(value, separators=(',', ':'), sort_keys=True)


def _compare(path, kafkas, ours):
    if isinstance(kafkas, dict) and isinstance(ours, dict):
        keys = sorted(kafkas.keys() | ours.keys())
        # The other fields of a structure follow from its error.
        if kafkas.get('error_code') != ours.get('error_code'):
            keys = ['error_code']
        for key in keys:
            yield from _compare(f'{path}/{key}', kafkas.get(key, _ABSENT),
                                ours.get(key, _ABSENT))
    elif kafkas != ours:
        yield f'{path or "/"} {_show(path, kafkas)} -> {_show(path, ours)}'


def differences(kafkas, ours):
    """Returns lines like `sequence: step: versions /path Kafka's -> ours`."""
    found = {}
    failed = {(name, version) for _, name, label, version in ours
              if label == 'failure'}
    for key in {**kafkas, **ours}:
        _, name, label, version = key
        if key in ours or (name, version) not in failed:
            for text in _compare('', kafkas.get(key, _ABSENT),
                                 ours.get(key, _ABSENT)):
                found.setdefault((name, label, text), []).append(version)
    return [f'{name}: {label}: v{_ranges(versions)} {text}'
            for (name, label, text), versions in found.items()]


def known_differences():
    """Returns the patterns of differences.txt by their text."""
    lines = (_HERE / 'differences.txt').read_text().splitlines()
    return {line: re.compile('.*'.join(map(re.escape, line.split('*'))))
            for line in lines if line and not line.startswith('#')}
