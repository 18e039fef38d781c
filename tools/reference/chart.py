"""Draws the table of throughput in docs/performance.md as bars."""

import html
import re

_ROW = re.compile(r'^\| ([^|]+) \| ([\d.]+) \| ([\d.]+) \|', re.M)
_SYSTEMS = (('Barnabas', '#1f6feb'), ('Kafka', '#8c959f'))
_WIDTH, _LABELS, _BARS, _TOP, _ROW_HEIGHT = 760, 330, 340, 52, 40


def _text(x: float, y: float, words: str, attributes: str = '') -> str:
    return f'<text x="{x:.0f}" y="{y}"{attributes}>{html.escape(words)}</text>'


def _bar(x: int, y: int, width: float, colour: str) -> str:
    return (f'<rect x="{x}" y="{y}" width="{width:.0f}" height="14" '
            f'fill="{colour}"/>')


def render(page: str) -> str:
    rows = _ROW.findall(
        page.partition('| million records/s |')[2].partition('\n\n')[0])
    if not rows:
        raise SystemExit('performance.md has no table "million records/s"')
    scale = _BARS / max(float(ours) / float(kafka) for _, ours, kafka in rows)
    height = _TOP + _ROW_HEIGHT * len(rows)
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{_WIDTH}" '
        f'height="{height}" font-family="sans-serif" font-size="13">',
        f'<rect width="{_WIDTH}" height="{height}" fill="white"/>',
        _text(12, 26, 'Records per second, relative to Kafka',
              ' font-weight="bold"')]
    for index, (name, colour) in enumerate(_SYSTEMS):
        x = _LABELS + 110 * index
        parts += [_bar(x, 14, 14, colour), _text(x + 20, 26, name)]
    for index, (label, ours, kafka) in enumerate(rows):
        y, ratio = _TOP + _ROW_HEIGHT * index, float(ours) / float(kafka)
        parts += [
            _text(_LABELS - 10, y + 19, label.replace('`', ''),
                  ' text-anchor="end"'),
            _bar(_LABELS, y, ratio * scale, _SYSTEMS[0][1]),
            _text(_LABELS + ratio * scale + 6, y + 12, f'{ratio:.1f} times'),
            _bar(_LABELS, y + 15, scale, _SYSTEMS[1][1])]
    return '\n'.join([*parts, '</svg>\n'])
