"""Draws the table of latency by partitions in docs/performance.md as lines."""

import html
import itertools
import math
import re

_HEAD = '| median / 99th percentile, ms |'
_ROW = re.compile(r'^\| ([^|]+) \|((?: [\d.,]+ / [\d.,]+ \|)+)$', re.M)
_WIDTH, _HEIGHT, _LEFT, _STEP, _TOP, _BOTTOM = 760, 330, 90, 190, 50, 280
_LABEL_HEIGHT = 16


def _text(x: float, y: float, words: str, attributes: str = '') -> str:
    return (f'<text x="{x:.0f}" y="{y:.0f}"{attributes}>'
            f'{html.escape(words)}</text>')


def _medians(cells: str) -> list[float]:
    return [float(cell.partition('/')[0].replace(',', ''))
            for cell in cells.split('|')[:-1]]


def render(page: str) -> str:
    head, _, table = page.partition(_HEAD)[2].partition('\n')
    lines = {name: _medians(cells)
             for name, cells in _ROW.findall(table.partition('\n\n')[0])}
    if not lines:
        raise SystemExit(f'performance.md has no table "{_HEAD}"')
    decades = math.ceil(math.log10(max(itertools.chain(*lines.values()))))

    def y_of(milliseconds: float) -> float:
        return _BOTTOM - (_BOTTOM - _TOP) * math.log10(milliseconds) / decades

    columns = [cell.strip() for cell in head.split('|')[:-1]]
    right = _LEFT + _STEP * (len(columns) - 1)
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{_WIDTH}" '
        f'height="{_HEIGHT}" font-family="sans-serif" font-size="13">',
        f'<rect width="{_WIDTH}" height="{_HEIGHT}" fill="white"/>',
        _text(12, 26, 'Median time to the acknowledgement, default settings',
              ' font-weight="bold"')]
    for value in (10**power for power in range(decades + 1)):
        parts += [f'<path d="M{_LEFT} {y_of(value):.0f}H{right}" '
                  'stroke="#d0d7de"/>',
                  _text(_LEFT - 10, y_of(value) + 4, f'{value:,} ms',
                        ' text-anchor="end"')]
    parts += [_text(_LEFT + _STEP * index, _BOTTOM + 24, name,
                    ' text-anchor="middle"')
              for index, name in enumerate(columns)]
    label_y = 0.0
    for name, values in sorted(lines.items(), key=lambda line: -line[1][-1]):
        colour = '#1f6feb' if 'Barnabas' in name else '#6e7781'
        dashes = ' stroke-dasharray="6 4"' if 'Java' in name else ''
        points = ' '.join(f'{_LEFT + _STEP * index},{y_of(value):.0f}'
                          for index, value in enumerate(values))
        label_y = max(y_of(values[-1]) + 4, label_y + _LABEL_HEIGHT)
        parts += [f'<polyline points="{points}" fill="none" stroke="{colour}" '
                  f'stroke-width="2"{dashes}/>',
                  _text(right + 10, label_y, f'{name}: {values[-1]:,g} ms',
                        f' fill="{colour}"')]
    return '\n'.join([*parts, '</svg>\n'])
