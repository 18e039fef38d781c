"""Checks forward declarations against the layers, as if they were includes."""

import re
from collections.abc import Iterable, Iterator, Mapping

import layers
from source import Finding, Source

# clang-format puts everything at namespace scope into the first column.
_LINE = re.compile(
    r'^(?:namespace ?(?P<opened>[\w:]*) \{$'
    r'|(?P<closed>\}(?:  // namespace.*)?)$'
    r'|(?:class|struct) (?P<name>\w+)(?:(?P<declared>;)| |$))', re.MULTILINE)


def _types(text: str) -> Iterator[tuple[str, re.Match[str]]]:
    """Yields the full name of each declared or defined type, and its match."""
    scopes: list[re.Match[str]] = []
    for match in _LINE.finditer(text):
        if match['opened'] is not None:
            scopes.append(match)
        elif match['name']:
            names = [scope['opened'] for scope in scopes] + [match['name']]
            yield '::'.join(names), match
        # A namespace with only one line needs no comment at its end.
        elif scopes and (match['closed'] != '}' or
                         text.count('\n', scopes[-1].end(), match.end()) == 2):
            scopes.pop()


def definitions(headers: Iterable[tuple[str, str]]) -> dict[str, str]:
    """Maps each type to its header. `headers` are paths with their texts."""
    return {name: path for path, text in headers
            for name, match in _types(text) if not match['declared']}


def check(source: Source, headers: Mapping[str, str]) -> Iterator[Finding]:
    """Finds declarations of types whose header `source` must not include."""
    layer = layers.layer_of(source.path)
    if layer is None or not source.is_cpp:
        return
    for name, match in _types(source.text):
        if not match['declared'] or name not in headers:
            continue
        advice = layers.project_advice(layer, headers[name])
        if advice:
            yield Finding(
                source.path, source.text.count('\n', 0, match.start()) + 1,
                'layer', 'the declaration of %s counts as an include; %s' %
                (match['name'], advice))
