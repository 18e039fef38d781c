"""Compares two builds of Barnabas, in turns.

Each round measures a row with both builds, one after the other, each on a fresh
cluster; the order changes from round to round. Ratios are taken within a round,
because the speed of the machine changes between rounds.
"""

import os
import statistics

import machine
import rounds
import rows
import verdict

HEADER = ('WORK', 'FIGURE', 'BEFORE (median, min–max)',
          'AFTER (median, min–max)', 'AFTER/BEFORE (median, min–max)')
_NO_FIGURE = 'NO FIGURE'
_OTHERS = ('ceiling', 'kafka', 'stream', 'before')


def figures_of(row: rows.Row) -> list[tuple[str, str]]:
    """Names and units of the row's figures that describe Barnabas itself."""
    found: dict[str, str] = {}
    for aim in row.aims:
        for name in (aim.figure, aim.against):
            if name and not name.startswith(_OTHERS):
                found.setdefault(name, aim.unit)
    return list(found.items())


def ratios(before: list[float], after: list[float]) -> list[float]:
    """After/before of each round; none if a round lacks a usable figure."""
    if (len(before) != len(after) or len(verdict.usable(before)) != len(before)
            or len(verdict.usable(after)) != len(after)):
        return []
    return [new / old for old, new in zip(before, after, strict=True)]


def cells(work: str, name: str, unit: str, before: list[float],
          after: list[float]) -> tuple[str, ...]:
    found = ratios(before, after)
    text = _NO_FIGURE
    if found:
        text = '%.3f (%.3f–%.3f)' % (statistics.median(found), min(found),
                                     max(found))
    return (work, name, verdict.figure_text(verdict.usable(before), unit),
            verdict.figure_text(verdict.usable(after), unit), text)


def measure(row: rows.Row, builds: dict[str, str], folder: str,
            round_count: int, scale: float) -> dict[str, dict[str, list]]:
    """Figures of each build: {'before': {name: [one for each round]}, …}."""
    samples: dict[str, dict[str, list]] = {name: {} for name in builds}
    names = list(builds)
    for number in range(round_count):
        for name in names if number % 2 == 0 else names[::-1]:
            rounds.say('%s, round %d: %s' % (row.name, number + 1, name))
            bench = rounds.Bench(builds[name], os.path.join(folder, name), 1,
                                 scale * row.scale, {}, ceiling=False)
            try:
                figures = row.measure(bench)
            finally:
                bench.close()
            for figure, values in figures.items():
                samples[name].setdefault(figure, []).append(
                    statistics.median(values))
    return samples


def compare(chosen: list[rows.Row], builds: dict[str, str], folder: str,
            round_count: int, scale: float) -> tuple[str, bool]:
    """Returns the table, and whether every figure could be measured."""
    lines = [HEADER]
    for row in chosen:
        samples: dict[str, dict[str, list]] = {name: {} for name in builds}
        try:
            samples = measure(row, builds, folder, round_count, scale)
        except (machine.Trouble, OSError, KeyError, ValueError) as error:
            rounds.say('TROUBLE: %s: %s' % (type(error).__name__, error))
        for index, (name, unit) in enumerate(figures_of(row)):
            lines.append(cells('' if index else row.work, name, unit,
                               samples['before'].get(name, []),
                               samples['after'].get(name, [])))
    return verdict.aligned(lines), all(_NO_FIGURE not in line for line in lines)
