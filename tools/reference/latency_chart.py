"""Draws the tables of latency in docs/performance.md as lines."""

import html
import itertools
import math
import re

_BY_PARTITIONS = '| median / 99th percentile, ms |'
_BY_LOAD = '| median / 99th percentile at this load, ms |'
_COLOURS = {'Barnabas': '#1f6feb', 'ceiling': '#1a7f37'}
_ROW = re.compile(r'^\| ([^|]+) \|((?: [\d.,]+ / [\d.,]+ \|)+)$', re.M)
_WIDTH, _HEIGHT, _LEFT, _STEP, _TOP, _BOTTOM = 760, 330, 90, 190, 50, 280
_LABEL_HEIGHT = 16


def _text(x: float, y: float, words: str, attributes: str = '') -> str:
    return (f'<text x="{x:.0f}" y="{y:.0f}"{attributes}>'
            f'{html.escape(words)}</text>')


def _table(page: str, corner: str,
           part: int) -> tuple[list[str], dict[str, list[float]]]:
    """The columns, and each row's medians (part 0) or percentiles (part 1)."""
    head, _, table = page.partition(corner)[2].partition('\n')
    lines = {name: [float(cell.split('/')[part].replace(',', ''))
                    for cell in cells.split('|')[:-1]]
             for name, cells in _ROW.findall(table.partition('\n\n')[0])}
    if not lines:
        raise SystemExit(f'performance.md has no table "{corner}"')
    return [cell.strip() for cell in head.split('|')[:-1]], lines


def by_partitions(page: str) -> str:
    return _draw('Median time to the acknowledgement, default settings',
                 *_table(page, _BY_PARTITIONS, 0), dashed='Java')


def by_load(page: str) -> str:
    lines = {}
    for part, figure in enumerate(('median', '99 %')):
        columns, rows = _table(page, _BY_LOAD, part)
        for name, values in rows.items():
            lines[f'{name}, {figure}'] = values
    return _draw('Time to the acknowledgement with three replicas', columns,
                 lines, dashed='99 %')


def _draw(title: str, columns: list[str], lines: dict[str, list[float]],
          dashed: str) -> str:
    powers = [math.log10(value) for value in itertools.chain(*lines.values())]
    low, high = math.floor(min(powers)), math.ceil(max(powers))

    def y_of(milliseconds: float) -> float:
        share = (math.log10(milliseconds) - low) / (high - low)
        return _BOTTOM - (_BOTTOM - _TOP) * share

    right = _LEFT + _STEP * (len(columns) - 1)
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{_WIDTH}" '
        f'height="{_HEIGHT}" font-family="sans-serif" font-size="13">',
        f'<rect width="{_WIDTH}" height="{_HEIGHT}" fill="white"/>',
        _text(12, 26, title, ' font-weight="bold"')]
    for value in (10**power for power in range(low, high + 1)):
        parts += [f'<path d="M{_LEFT} {y_of(value):.0f}H{right}" '
                  'stroke="#d0d7de"/>',
                  _text(_LEFT - 10, y_of(value) + 4, f'{value:,} ms',
                        ' text-anchor="end"')]
    parts += [_text(_LEFT + _STEP * index, _BOTTOM + 24, name,
                    ' text-anchor="middle"')
              for index, name in enumerate(columns)]
    label_y = 0.0
    for name, values in sorted(lines.items(), key=lambda line: -line[1][-1]):
        colour = _COLOURS.get(name.partition(',')[0], '#6e7781')
        dashes = ' stroke-dasharray="6 4"' if dashed in name else ''
        points = ' '.join(f'{_LEFT + _STEP * index},{y_of(value):.0f}'
                          for index, value in enumerate(values))
        label_y = max(y_of(values[-1]) + 4, label_y + _LABEL_HEIGHT)
        parts += [f'<polyline points="{points}" fill="none" stroke="{colour}" '
                  f'stroke-width="2"{dashes}/>',
                  _text(right + 10, label_y, f'{name}: {values[-1]:,g} ms',
                        f' fill="{colour}"')]
    return '\n'.join([*parts, '</svg>\n'])
