#!/usr/bin/env python3
"""Checks the tree against the rules in STYLE.md and ARCHITECTURE.md.

    tools/tidy/tidy.py [--root DIR] [PATH…]
    tools/tidy/tidy.py --sizes [--root DIR] [PATH…]

Without paths the whole tree is checked, with paths only findings below them
are shown. Prints `path:line: rule: what to do`, one finding a line; exit code
1 if there is any.

With --sizes it checks nothing: it prints the largest files, functions and
classes, and the exit code is 0.
"""

import argparse
import os
import sys

import declarations
import layers
import invariants
import local_names
import tree
import words
from sizes import Sizes
from source import Source

_TEXT = ('.h', '.cc', '.proto', '.py', '.sh', '.bzl', '.bazel', '.md', '.yaml',
         '.yml', '.txt', '.json', '.bazelrc', 'WORKSPACE', '.ci/run')


def _read_text(root, path):
    with open(os.path.join(root, path), encoding='utf-8',
              errors='replace') as file:
        return file.read()


def read(root, path):
    return Source(path, _read_text(root, path))


def _is_text(root, path):
    if path.endswith(_TEXT):
        return True
    if not path.startswith(('tools/', 'tests/')) or '.' in path:
        return False
    with open(os.path.join(root, path), 'rb') as file:
        return file.read(2) == b'#!'


def check_source(source, pure_files):
    """Rules that need one file only."""
    found = list(words.check_unfinished(source))
    if source.is_cpp:
        pure = layers.is_pure(source.path, pure_files)
        found += layers.check(source, pure_files)
        found += words.check(source, pure)
    elif source.path.endswith('.proto'):
        found += words.check_columns(source)
    return found


def check_tree(root, changed=None):
    """Every finding in the tree at `root`.

    With a list of `changed` paths, only files in their folders are checked.
    """
    folders = {os.path.dirname(path) for path in changed or ()}
    paths = tree.walk(root)
    pure_files = tree.pure_files(root, paths)
    machine = tree.machine_words(root)
    known = frozenset()
    if invariants.DEFINITIONS in paths:
        known = invariants.defined(read(root, invariants.DEFINITIONS).text)
    found = list(tree.check_top_level(root))
    found += tree.check_readmes(paths)
    found += tree.check_tests(paths, pure_files)
    headers = declarations.definitions(
        (path, _read_text(root, path)) for path in paths if path.endswith('.h'))
    sources = []
    for path in paths:
        if changed is not None and os.path.dirname(path) not in folders:
            continue
        if tree.is_vendored(path) or not _is_text(root, path):
            continue
        source = read(root, path)
        found += check_source(source, pure_files)
        found += declarations.check(source, headers)
        found += invariants.check(source, known)
        found += tree.check_machine_paths(source, machine)
        sources.append(source)
    found += local_names.check(sources)
    return sorted(found, key=lambda finding: finding.key())


def measure_tree(root, wanted=()):
    """Sizes of all sources at `root`, or of those below the `wanted` paths."""
    sizes = Sizes()
    for path in tree.walk(root):
        if tree.is_vendored(path) or not _is_text(root, path):
            continue
        if not wanted or path.startswith(wanted):
            sizes.add(read(root, path))
    return sizes


def main():
    parser = argparse.ArgumentParser(
        description='Checks the tree against the rules in STYLE.md and '
        'ARCHITECTURE.md.')
    parser.add_argument('--sizes', action='store_true', help='print the '
                        'largest files, functions and classes instead')
    parser.add_argument('--root', help='the workspace; default: where this '
                        'program lies')
    parser.add_argument('--changed', type=str.splitlines, help='paths relative '
                        'to the workspace, one a line; read only their folders')
    parser.add_argument('paths', nargs='*', help='show only findings below')
    arguments = parser.parse_args()
    here = os.path.dirname(os.path.realpath(__file__))
    root = arguments.root or os.path.dirname(os.path.dirname(here))
    wanted = tuple(os.path.relpath(os.path.abspath(path), root)
                   for path in arguments.paths)
    if arguments.sizes:
        print('\n'.join(measure_tree(root, wanted).report()))
        return 0
    found = [finding for finding in check_tree(root, arguments.changed)
             if not wanted or finding.path.startswith(wanted)]
    for finding in found:
        print(finding)
    if found:
        print('tidy: %d finding%s' % (len(found), 's' * (len(found) > 1)),
              file=sys.stderr)
    return 1 if found else 0


if __name__ == '__main__':
    sys.exit(main())
