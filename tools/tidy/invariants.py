"""Invariants are named in code, and one page defines every name."""

import re
from collections.abc import Iterator, Set

from source import Finding, Source

DEFINITIONS = 'docs/internals/invariants.md'

_ROW = re.compile(r'^\| ([A-Z]\d{1,2}) \|', re.M)
# One letter for the topic and a number: R1, S12. P50 to P99 are percentiles.
_NAME = re.compile(r'\b(?!P[5-9]\d\b)([CGILPQRS]\d{1,2})\b')


def defined(text: str) -> frozenset[str]:
    """The names in the first column of the tables in `text`."""
    return frozenset(_ROW.findall(text))


def check(source: Source, known: Set[str]) -> Iterator[Finding]:
    if not (source.is_cpp or source.path.endswith('.md')):
        return
    # This search is much faster, and most files have no match.
    if not re.search(r'[A-Z]\d', source.text):
        return
    for number, line in enumerate(source.lines, 1):
        for name in _NAME.findall(line):
            if name not in known:
                yield Finding(source.path, number, 'invariant',
                              '%s is not in the tables of %s; define it there '
                              'or write what holds' % (name, DEFINITIONS))
