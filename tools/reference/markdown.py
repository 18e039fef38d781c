"""Builds tables and text in Markdown."""

import re
from collections.abc import Iterable, Sequence


def text(plain: str) -> str:
    """Escapes what Markdown would interpret, except code between backticks."""
    parts = plain.split('`')
    parts[::2] = [re.sub(r'([*<])', r'\\\1', part) for part in parts[::2]]
    return '`'.join(parts)


def code(plain: str) -> str:
    return f'`{plain}`' if plain else ''


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    def line(cells: Sequence[str]) -> str:
        return '| ' + ' | '.join(' '.join(cell.replace('|', '\\|').split())
                                 for cell in cells) + ' |\n'
    return (line(header) + '|---' * len(header) + '|\n' +
            ''.join(map(line, rows)))


def blocks(*parts: str) -> str:
    """Joins headings, paragraphs and tables with blank lines."""
    return '\n\n'.join(part.rstrip('\n') for part in parts if part) + '\n'
