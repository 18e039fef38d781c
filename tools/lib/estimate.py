"""Estimates the remaining time of tools/build and tools/test.

A stage begins with its time in STAGES. A build then uses the compilations that
wait in Bazel's queue, and the speed of those that have ended. Cached actions
leave that queue at once. A run of tests uses the share of finished tests.
"""

import functools
import math
import os
import re
from pathlib import Path

# All figures are seconds on 2 cores of a Xeon at 2 GHz, with empty caches. The
# time of a stage is the sum of two parts. More or faster cores shorten only the
# second part.
STAGES = {
    'setup': (60, 0),
    'programs': (40, 800),
    'lint': (20, 30),
    'quick, building': (20, 260),
    'quick': (20, 60),
    'optimised, building': (20, 280),
    'optimised': (40, 190),
    'full, building': (30, 230),
    'full': (180, 1300),
    'packaging': (60, 0),
    'packaged': (90, 120),
    'Kubernetes, starting': (40, 0),
    'Kubernetes': (240, 0),
    # Part of this build runs beside the five stages above.
    'sanitize, building': (0, 400),
    'sanitize': (30, 80),
}
# The mean time to compile a unit of tools/bazel/bundles, and any other file.
UNIT_SECONDS = 35
FILE_SECONDS = 6
_UNIT_BYTES_PER_SECOND = 6500

# An action that leaves the queue sooner counts as cached.
_CACHED_SECONDS_MAX = 4
# The figures above weigh as much as these amounts of measured work.
_ASSUMED_WORK = 3 * UNIT_SECONDS
_ASSUMED_SHARE = 0.25


@functools.cache
def _cost(source: str) -> int:
    base = Path(os.environ.get('BARNABAS_OUTPUT_BASE', '.'))
    unit = next(base.glob(f'execroot/*/bazel-out/*/bin/{source}'), None)
    # Generated messages are long, but compile quickly.
    if unit and source.endswith('_unit.cc') and 'messages' not in source:
        return FILE_SECONDS + unit.stat().st_size // _UNIT_BYTES_PER_SECOND
    return UNIT_SECONDS if '/bundles/' in source else FILE_SECONDS


def _minutes(seconds: float) -> str:
    return f'{max(1, math.floor(seconds / 60 + 0.5))} min'


class Estimate:
    """Follows one stage. All times are seconds since the stage began.

    `slowness` is the time that this machine needed for one second of the
    figures in an earlier build. It is 0 if nothing has been built here.
    """

    def __init__(self, stage: str, later: list[str], jobs: int,
                 slowness: float) -> None:
        self._stage = stage
        self._later = later
        self._jobs = jobs
        self._earlier_slowness = slowness

        self._now = 0.0
        # The time at which each source entered the queue.
        self._queue: dict[str, float] = {}
        self._is_queue_complete = False
        self._busy_seconds = 0.0
        self._finished_work = 0
        self._tested_share = 0.0

    def observe(self, now: float, status: str) -> None:
        """Takes Bazel's status, which has a line for each action."""
        headers = status.count('Precompiling ')
        running = min(self._jobs, len(self._queue))
        # At the beginning, precompiled headers occupy the cores.
        if not self._finished_work:
            running = max(0, min(running, self._jobs - headers))
        self._busy_seconds += running * (now - self._now)
        self._now = now
        queue = {source: self._queue.get(source, now)
                 for source in re.findall(r'Compiling ([^\s;]+)', status)}
        self._finished_work += sum(
            _cost(source) for source, since in self._queue.items()
            if source not in queue and now - since > _CACHED_SECONDS_MAX)
        self._queue = queue
        # Sources enter the queue only after the headers that they need.
        if headers or re.search('genrule (//proto|@rules_cc)', status):
            self._is_queue_complete = False
        elif queue or 'Linking ' in status:
            self._is_queue_complete = True
        if tests := re.search(r'(\d+) / (\d+) tests', status.replace(',', '')):
            self._tested_share = int(tests[1]) / int(tests[2])

    def _begun_work(self) -> float:
        """Assumes that the running compilations are at most half done."""
        running = min(1, self._jobs / max(1, len(self._queue)))
        return min(running * sum(map(_cost, self._queue)) / 2,
                   self._busy_seconds / (self._earlier_slowness or 1))

    def slowness(self) -> float:
        # This build mostly waits for other stages, so its speed says nothing.
        if self._stage == 'sanitize, building':
            return self._earlier_slowness or 1
        assumed = _ASSUMED_WORK * (self._earlier_slowness or 1)
        return (assumed + self._busy_seconds) / (
            _ASSUMED_WORK + self._finished_work + self._begun_work())

    def has_measured_machine(self) -> bool:
        """Whether slowness() is reliable enough for later commands."""
        return (self._finished_work > 2 * _ASSUMED_WORK and self._stage in
                ('programs', 'optimised, building', 'full, building'))

    def _uncached(self, stage: str) -> float:
        fixed, parallel = STAGES.get(stage, (0, 0))
        if not self._earlier_slowness and stage in (
                'quick, building', 'optimised, building', 'full, building'):
            parallel += STAGES['programs'][1]
        return fixed + parallel * self.slowness() * 2 / self._jobs

    def measured_rest(self, now: float) -> float:
        """Returns the rest of this stage, or 0 if nothing shows it yet."""
        if share := self._tested_share:
            whole = self._uncached(self._stage) or now / share
            whole = (now + whole * _ASSUMED_SHARE) / (share + _ASSUMED_SHARE)
            fixed, _ = STAGES.get(self._stage, (0, 0))
            return max(1, (1 - share) * whole, fixed - now)
        if self._is_queue_complete:
            work = sum(map(_cost, self._queue)) - self._begun_work()
            cores = max(1, min(self._jobs, len(self._queue)))
            # The programs are linked at the end.
            return (work / cores + FILE_SECONDS) * self.slowness()
        return 0

    def describe(self, now: float) -> str:
        rest = self.measured_rest(now)
        later = sum(map(self._uncached, self._later))
        if rest:
            text = f'about {_minutes(rest + later)} left'
            if self._stage not in STAGES and not later:
                return f'{text} in this stage'
            if later < 60:
                return text
            return f'{text} ({_minutes(rest)} in this stage)'
        rest = self._uncached(self._stage) - now
        if rest > 0:
            return f'about {_minutes(rest + later)} left if nothing is cached'
        if later >= 60:
            return f'about {_minutes(later)} left after this stage'
        return 'no estimate yet'
