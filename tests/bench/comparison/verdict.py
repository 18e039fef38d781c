"""Compares measurements with targets. Pure: no I/O.

A row is one kind of work with several targets. Samples are lists of figures by
name, with one figure per round. A target compares one list with another or with
a constant. Lists are compared round by round, and the median of the ratios
counts, because the speed of a machine varies by a fifth between rounds.
"""

import dataclasses
import math
import statistics

HOLDS = 'holds'
MISSED = 'MISSED'
# The system for comparison was not requested.
NOT_ASKED = 'not asked'
# It was requested but there is no figure, so the run has failed.
NO_FIGURE = 'NO FIGURE'
# Reported without a target.
TOLD = ''

EXIT_HOLD = 0
EXIT_MISSED = 1
EXIT_TROUBLE = 2

AT_LEAST = '>='
AT_MOST = '<='


@dataclasses.dataclass(frozen=True)
class Aim:
    """`figure` must be `relation` `factor` times the samples `against`.

    Without `against`, `factor` is the limit itself. Without `relation`, the
    figure and the ratio are only reported. `peer` is the system that must have
    been requested; the names of its figures begin with its name. If the
    figure `provided` misses the target as well, the target does not apply.
    """
    text: str
    figure: str
    unit: str
    relation: str = ''
    factor: float = 1
    against: str = ''
    peer: str = ''
    provided: str = ''


@dataclasses.dataclass(frozen=True)
class Verdict:
    aim: Aim
    state: str
    figures: tuple = ()
    against: float = None
    ratio: float = None


def usable(values):
    """Returns the comparable figures: finite and above zero."""
    return [value for value in values or ()
            if isinstance(value, (int, float)) and math.isfinite(value) and
            value > 0]


def ratio_of(figures, against):
    """The median of the rounds' ratios; of medians if rounds differ."""
    if len(figures) == len(against):
        return statistics.median(
            one / other for one, other in zip(figures, against))
    return statistics.median(figures) / statistics.median(against)


def judge(aim, samples, asked):
    """Compares `samples` with `aim`. `asked`: the systems that took part."""
    raw = samples.get(aim.figure) or []
    figures = usable(raw)
    complete = figures and len(figures) == len(raw)
    if aim.peer and aim.peer not in asked and (
            complete or aim.figure.startswith(aim.peer)):
        return Verdict(aim, NOT_ASKED, tuple(figures))
    if not complete:
        return Verdict(aim, NO_FIGURE, tuple(figures))
    if not aim.relation and not aim.against:
        return Verdict(aim, TOLD, tuple(figures))
    if aim.against:
        raw = samples.get(aim.against) or []
        others = usable(raw)
        if not others or len(others) != len(raw):
            return Verdict(aim, NO_FIGURE, tuple(figures))
        base, ratio = statistics.median(others), ratio_of(figures, others)
    else:
        base = aim.factor
        ratio = statistics.median(figures) / base
    if not aim.relation:
        return Verdict(aim, TOLD, tuple(figures), base, ratio)
    bound = aim.factor if aim.against else 1
    held = ratio >= bound if aim.relation == AT_LEAST else ratio <= bound
    if not held and aim.provided and judge(
            dataclasses.replace(aim, figure=aim.provided, provided=''),
            samples, asked).state == MISSED:
        return Verdict(aim, TOLD, tuple(figures), base, ratio)
    return Verdict(aim, HOLDS if held else MISSED, tuple(figures), base, ratio)


def exit_code(verdicts):
    states = {verdict.state for verdict in verdicts}
    if NO_FIGURE in states or not verdicts:
        return EXIT_TROUBLE
    return EXIT_MISSED if MISSED in states else EXIT_HOLD


# By unit: the smallest value, the divisor, the format, and the unit shown.
_SCALES = {
    '/s': [(1e6, 1e6, '%.2f', 'M/s'), (1e3, 1e3, '%.1f', 'k/s'),
           (0, 1, '%.0f', '/s')],
    'MiB': [(1024, 1024, '%.2f', 'GiB'), (0, 1, '%.1f', 'MiB')],
    'ms': [(1000, 1000, '%.2f', 's'), (10, 1, '%.1f', 'ms'),
           (0, 1, '%.3f', 'ms')],
    's': [(10, 1, '%.1f', 's'), (0, 1, '%.2f', 's')],
    'µs': [(0, 1, '%.1f', 'µs')],
    'KiB': [(0, 1, '%.2f', 'KiB')],
    'ns': [(0, 1, '%.0f', 'ns')],
    'MB/s': [(1000, 1000, '%.2f', 'GB/s'), (0, 1, '%.0f', 'MB/s')],
    '%': [(0, 1, '%.2f', '%')],
    'cores': [(0, 1, '%.3f', 'cores')],
    '×': [(0, 1, '%.1f', '×')],
    '': [(0, 1, '%.0f', '')],
}


def _scale_of(value, unit):
    return next(scale for scale in _SCALES[unit] if value >= scale[0])


def number(value, unit):
    _, divisor, form, name = _scale_of(value, unit)
    return (form % (value / divisor) + ' ' + name).rstrip()


def figure_text(figures, unit):
    """Formats all figures with the unit of their median."""
    if not figures:
        return '-'
    middle = statistics.median(figures)
    text = number(middle, unit)
    if len(figures) == 1:
        return text
    _, divisor, form, _ = _scale_of(middle, unit)
    return '%s (%s–%s)' % (text, form % (min(figures) / divisor),
                           form % (max(figures) / divisor))


HEADER = ('WORK', 'AIM', 'FIGURE (median, min–max)', 'AGAINST', 'RATIO',
          'HOLDS?')


def cells(work, verdict):
    unit = verdict.aim.unit
    against = ('-' if verdict.against is None else
               number(verdict.against, unit))
    ratio = '-' if verdict.ratio is None else '%.2f' % verdict.ratio
    return (work, verdict.aim.text, figure_text(verdict.figures, unit),
            against, ratio, verdict.state)


def table(rows):
    """Formats `rows`, which are pairs of a name and its verdicts."""
    lines = [HEADER]
    for work, verdicts in rows:
        for index, verdict in enumerate(verdicts):
            lines.append(cells('' if index else work, verdict))
    return aligned(lines)


def aligned(lines):
    """Formats lines of cells as columns."""
    widths = [max(map(len, column)) for column in zip(*lines)]
    text = ''
    for line in lines:
        text += '  '.join(cell.ljust(width) for cell, width in
                          zip(line, widths)).rstrip() + '\n'
    return text


def summary(verdicts):
    def count(state):
        return sum(verdict.state == state for verdict in verdicts)
    text = '%d aims hold, %d missed' % (count(HOLDS), count(MISSED))
    if count(NOT_ASKED):
        text += ', %d not judged (their peer was not asked for: --with)' % (
            count(NOT_ASKED))
    if count(NO_FIGURE):
        text += ', %d WITHOUT A FIGURE' % count(NO_FIGURE)
    return text
