"""The command line and the table of tests that combine faults with roles."""

import argparse
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable

import replicated_cluster
from harness.machines import say
from harness.namespaces import Trouble
from harness.seed import SEED

Combinations = list[tuple[str, str]]


def _arguments(description: str, known: Combinations) -> argparse.Namespace:
    names = ['/'.join(each) for each in known]
    parser = argparse.ArgumentParser(description=description.split('\n')[0])
    parser.add_argument('programs', nargs='+')
    which = parser.add_mutually_exclusive_group()
    which.add_argument('--all', action='store_const', dest='only', const=names)
    which.add_argument('--only', nargs='+', metavar='FAULT/ROLE',
                       choices=names, help=' '.join(names))
    parser.add_argument('--seed', type=int, default=SEED,
                        help='decides details; default: %(default)s')
    return parser.parse_args()


def main(description: str, known: Combinations,
         of_seed: Callable[[int], Combinations],
         run: Callable[[str, str, int, str, list[str]], str]) -> None:
    """`run(fault, role, seed, folder, programs)` returns a row of the table."""
    chosen = _arguments(description, known)
    folder = replicated_cluster.prepare()
    if folder is None:
        return
    programs = [os.path.realpath(path) for path in chosen.programs]
    say('seed %d' % chosen.seed)
    table = []
    for fault, role in ([each.split('/') for each in chosen.only]
                        if chosen.only else of_seed(chosen.seed)):
        place = os.path.join(folder, '%s-%s' % (fault, role))
        begin = time.monotonic()
        try:
            result = run(fault, role, chosen.seed, place, programs)
            shutil.rmtree(place)
        except (AssertionError, Trouble, OSError,
                subprocess.TimeoutExpired) as failure:
            result = 'FAILED: %s' % failure
        table.append((fault, role, time.monotonic() - begin, result))
        say('%s/%s: %s' % (fault, role, result))
    print('\nseed %d' % chosen.seed)
    for fault, role, seconds, result in table:
        print('%-16s %-16s %5.1f s  %s' % (
            fault, role, seconds, result.split('\n')[0]))
    sys.exit(any(each[3].startswith('FAILED') for each in table))
