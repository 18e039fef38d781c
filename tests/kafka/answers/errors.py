"""The names of Kafka's error codes, from the broker's header."""

import pathlib
import re

_HEADER = pathlib.Path(__file__).parents[3] / 'proto/kafka/error_code.h'
_NAMES = {int(number): re.sub('(?<=.)([A-Z])', r'_\1', word).upper()
          for word, number in re.findall(r'k(\w+) = (-?\d+),',
                                         _HEADER.read_text())}


def name(code):
    return _NAMES.get(code, str(code))


def of(answer):
    """Returns the name of the error in a response or in a part of it."""
    return name(answer.error_code)
