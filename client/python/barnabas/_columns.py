"""Chooses the type of an Arrow column, and converts values to that type.

`barnabas produce` stores each cell of a CSV file as text. Such text counts as a
number by the rule of `barnabas sql`, in tools/cli/formats/number_text.h.
"""

import decimal
import json
import math
import re
from typing import Any

_WHOLE = re.compile(r'0|-?[1-9][0-9]{0,15}')
_WHOLE_MAX = 2**53
_FRACTION = re.compile(
    r'-?(0|[1-9][0-9]*)(\.[0-9]+([eE][+-]?[0-9]+)?|[eE][+-][0-9]+)')
# What people also read as a number, such as +5, .5, 1,234.5 or 12 %.
_FORMATTED = re.compile(
    r"(?=.*\d)[-+(]?[$€£]?(\d{1,3}([.,'\s]\d{3})+|\d*)([.,]\d*)?"
    r'([eE][-+]?\d+)?\s?[%€)]?')
_FORMATTED_LENGTH_MAX = 64
# So few different words among numbers probably stand for missing values.
_PLACEHOLDERS_MAX = 3


def to_text(value: Any) -> str:
    if isinstance(value, bytes):
        return value.decode(errors='backslashreplace')
    if isinstance(value, dict | list | bool):
        value = json.dumps(value, ensure_ascii=False, separators=(',', ':'),
                           default=to_text)
    # JSON can contain half of a surrogate pair, and UTF-8 cannot.
    return str(value).encode(errors='backslashreplace').decode()


def _number_in(text: str) -> int | float | None:
    if _WHOLE.fullmatch(text) and abs(whole := int(text)) <= _WHOLE_MAX:
        return whole
    if _FRACTION.fullmatch(text) and math.isfinite(fraction := float(text)):
        return fraction
    return None


def _type_of(value: Any) -> type:
    kind = type(value)
    if kind is int:
        return int if -2**63 <= value < 2**63 else str
    return kind if kind in (bool, float) else str


def _common_type(kinds: set[type]) -> type:
    if kinds == {int, float}:
        return float
    return next(iter(kinds)) if len(kinds) == 1 else str


class Column:
    """What the values of one field have in common."""

    def __init__(self) -> None:
        self._kinds: set[type] = set()
        self._has_text = False
        # How many more values look like numbers than like words.
        self._surplus = 0
        self._has_number = False
        self._words: set[str] = set()
        # The first value that is neither a number nor a code such as 007.
        self._obstacle: str | None = None

    def add(self, value: Any) -> None:
        if isinstance(value, str):
            self._has_text = True
            if not value:
                return
            if (number := _number_in(value)) is not None:
                value = number
        if value is None:
            return
        self._kinds.add(kind := _type_of(value))
        if kind in (int, float):
            self._on_number()
        elif not (isinstance(value, str) and value.isdigit()):
            self._on_obstacle(str(value)[:_FORMATTED_LENGTH_MAX])

    def _on_number(self) -> None:
        self._has_number = True
        self._surplus += 1

    def _on_obstacle(self, text: str) -> None:
        self._obstacle = self._obstacle or text
        if _FORMATTED.fullmatch(text.strip()):
            self._on_number()
        else:
            self._surplus -= 1
            if len(self._words) <= _PLACEHOLDERS_MAX:
                self._words.add(text)

    def kind(self) -> type:
        kind = _common_type(self._kinds)
        return str if kind is bool and self._has_text else kind

    def needs_all_values(self) -> bool:
        """Returns whether a further value may turn text to numbers, or back."""
        return not self._kinds or (self._has_text and self.kind() is not str)

    def obstacle(self) -> str | None:
        """Returns a value that makes text of what seems to be numbers."""
        if self._has_number and (self._surplus >= 0 or
                                 len(self._words) <= _PLACEHOLDERS_MAX):
            return self._obstacle
        return None


def _parse(text: str, chosen: bool) -> Any:
    if (number := _number_in(text)) is not None:
        return number
    for parse in (int, float) if chosen else ():
        try:
            return parse(text)
        except ValueError:
            continue
    return text or None


def convert(name: str, value: Any, kind: type,
            chosen: bool) -> tuple[Any, str | None]:
    """Returns a cell of int, float or bool, and why it differs from `value`.

    If the application has `chosen` the type, 007 and +5 are numbers too.
    """
    if isinstance(value, str) or chosen and isinstance(value, decimal.Decimal):
        value = _parse(str(value), chosen)
    if value is None or (found := _type_of(value)) is kind:
        return value, None
    if (kind is int and found is float and value.is_integer() and
            abs(value) <= _WHOLE_MAX):
        return int(value), None
    if kind is float and type(value) is int and value.bit_length() < 1024:
        return float(value), None if float(value) == value else (
            f'{name!r} is rounded; use reader.arrow({{{name!r}: str}})')
    wider = _common_type({kind, found}).__name__
    return None, (f'{name!r} is no {kind.__name__}; use '
                  f'reader.arrow({{{name!r}: {wider}}})')
