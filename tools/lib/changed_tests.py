"""Selects the unit tests for `tools/test --changed`.

    changed_tests.py LABEL… < PATHS

LABEL… are all unit tests, and PATHS has a changed file on each line. For a file
in the folder X or tests/X, it prints the tests of tests/X. If that folder has
none, a C++ file gets the tests of the nearest folder above that has some.
"""

import collections
import sys
from collections.abc import Iterable
from pathlib import PurePosixPath


def select(labels: Iterable[str], paths: Iterable[str]) -> list[str]:
    by_folder = collections.defaultdict(list)
    for label in labels:
        by_folder[label.removeprefix('//').partition(':')[0]].append(label)
    selected = set()
    for path in paths:
        if path.endswith('.md'):
            continue
        mirrored = PurePosixPath('tests', path.removeprefix('tests/'))
        is_cpp = path.endswith(('.cc', '.h'))
        for folder in mirrored.parents if is_cpp else [mirrored.parent]:
            if str(folder) in by_folder:
                selected.update(by_folder[str(folder)])
                break
    return sorted(selected)


if __name__ == '__main__':
    print('\n'.join(select(sys.argv[1:], sys.stdin.read().splitlines())))
