"""Inserts the bugs of the table into a unit of C++ sources.

    insert.py < UNIT > UNIT_WITH_BUGS

Each source file in the unit begins with `#line 1 "PATH"`. A unit without bugs
is copied unchanged. README.md describes the table.
"""

import dataclasses
import pathlib
import re
import sys
import tomllib

# A program with bugs enables the bug that this environment variable names.
SWITCH_VARIABLE = 'BARNABAS_BUG'

_PROLOGUE = f'''#pragma clang diagnostic ignored "-Weverything"
#include <cstdlib>
#include <cstring>
static bool IsBugEnabled(const char* name) {{
  const char* const enabled = std::getenv("{SWITCH_VARIABLE}");
  return enabled != nullptr && std::strcmp(enabled, name) == 0;
}}
'''


class TableError(Exception):
    """An entry of the table is invalid, or does not fit the source."""


@dataclasses.dataclass(frozen=True)
class Edit:
    """One replacement in a source file."""

    bug: str
    file: str
    passage: str
    replacement: str


@dataclasses.dataclass(frozen=True)
class Bug:
    """One entry of the table."""

    name: str
    area: str
    edits: list[Edit]
    detector: str | None = None
    seed: int | None = None


def read_table(folder: pathlib.Path) -> list[Bug]:
    """Returns the bugs of all areas."""
    bugs = []
    for path in sorted(folder.glob('*.toml')):
        for name, entry in tomllib.loads(path.read_text('utf-8')).items():
            edits = [Edit(name, **edit) for edit in entry.pop('edit')]
            bugs.append(Bug(name, path.stem, edits, **entry))
    return bugs


def locate(edit: Edit, source: str) -> tuple[int, int]:
    """Returns the range of the passage, without regard to white space."""
    tokens = [rf'\b{word}\b' if word else re.escape(sign)
              for word, sign in re.findall(r'(\w+)|(\S)', edit.passage)]
    found = list(re.finditer(r'\s*'.join(tokens), source))
    if len(found) != 1:
        raise TableError(
            f'the passage of {edit.bug} occurs {len(found)} times in '
            f'{edit.file}; adapt its entry in tests/bugs: {edit.passage}')
    return found[0].span()


def apply_edits(edits: list[Edit], source: str) -> str:
    """Returns one source file with its edits. Line numbers do not change."""
    parts = []
    copied = 0
    for edit in sorted(edits, key=lambda each: locate(each, source)):
        begin, end = locate(edit, source)
        if begin < copied:
            raise TableError(f'the passage of {edit.bug} overlaps another '
                             f'passage in {edit.file}; shorten one of them')
        if '//' in edit.replacement:
            raise TableError(f'the replacement of {edit.bug} has a comment; '
                             'write it as a comment of the table')
        text = re.sub(r'\bBUG\b', f'bug_{edit.bug}', edit.replacement)
        parts += [source[copied:begin], text.replace('\n', ' '),
                  '\n' * source.count('\n', begin, end)]
        copied = end
    return ''.join(parts) + source[copied:]


def insert(bugs: list[Bug], unit: str) -> str:
    """Returns the unit with the bugs of its files, and with their switches."""
    names: set[str] = set()
    parts = []
    for source in re.split(r'(?m)^(?=#line 1 ")', unit):
        edits = [edit for bug in bugs for edit in bug.edits
                 if source.startswith(f'#line 1 "{edit.file}"')]
        names.update(edit.bug for edit in edits)
        parts.append(apply_edits(edits, source))
    if not names:
        return unit
    switches = [f'static const bool bug_{name} = IsBugEnabled("{name}");\n'
                for name in sorted(names)]
    return ''.join([_PROLOGUE, *switches, *parts])


def main() -> None:
    bugs = read_table(pathlib.Path(__file__).parent)
    try:
        unit = insert(bugs, sys.stdin.buffer.read().decode())
    except TableError as error:
        sys.exit(str(error))
    sys.stdout.buffer.write(unit.encode())


if __name__ == '__main__':
    main()
