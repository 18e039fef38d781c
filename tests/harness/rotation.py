"""Chooses the share of a test's cases that runs with the present seed.

With BARNABAS_ALL_CASES=1, all cases run. The target needs the tag `rotates`, so
that `tools/test --long` runs it with that variable, unless another part of
`--long` names the target. The case of a fixed bug must not rotate.
"""

import os
from collections.abc import Callable, Iterable
from typing import TypeVar

from harness.seed import SEED

ALL_CASES = os.environ.get('BARNABAS_ALL_CASES') == '1'
Case = TypeVar('Case')


def share(cases: Iterable[Case], turns: int | None = None, *, shift: int = 0,
          seed: int = SEED) -> list[Case]:
    """Returns one case, or with `turns` one in that many cases.

    Consecutive seeds return every case once before a case repeats. Callers with
    the same cases get different shares if their `shift` differs.
    """
    known = list(cases)
    turns = turns or len(known)
    assert 0 < turns <= len(known), 'some seeds would get no case'
    return known if ALL_CASES else known[(seed + shift) % turns::turns]


def one_of(*methods: str, shift: int = 0) -> Callable[[type], type]:
    """Decorates a test class, and keeps one of the named test methods.

    The others are removed, so that they count as neither passed nor skipped.
    """
    def remove_others(tests: type) -> type:
        for name in sorted(set(methods) - set(share(methods, shift=shift))):
            delattr(tests, name)
            print(f'Seed {SEED} leaves out {name}.', flush=True)
        return tests
    return remove_others
