"""Renders the reference of the Python package from its public names.

The text comes from docstrings, and from the comment above a field. Signatures
come from the source, so they do not depend on the version of Python.
"""

import ast
import dataclasses
import functools
import importlib
import inspect
import pathlib
import re
import sys
import textwrap
from collections.abc import Iterator
from typing import Any

import markdown

_INTRODUCTION = '''\
This page lists the public names of the package `barnabas`. Start with its
[guide](../../client/python/README.md), which also explains the options that all
clients have. Times are in seconds, unless a name ends with `_ms`.'''
# The other names of the package are exceptions and values.
_CLIENTS = ['Producer', 'AsyncProducer', 'Delivery', 'Transaction', 'Consumer',
            'AsyncConsumer', 'Reader', 'AsyncReader', 'ArrowSource',
            'Processor', 'AsyncProcessor', 'Worker', 'AsyncWorker', 'Job',
            'Admin', 'AsyncAdmin']
# Programs get these from a method, and do not call their constructors.
_RETURNED = {'Transaction', 'ArrowSource', 'Job'}
_PROTOCOLS = {'__enter__': '`with`', '__aenter__': '`async with`',
              '__iter__': '`for`', '__aiter__': '`async for`',
              '__await__': '`await`',
              '__arrow_c_stream__': '[Arrow](../sql.md)'}
_COLUMNS = 80


@functools.cache
def _parse(value: Any) -> tuple[Any, list[str]]:
    source = textwrap.dedent(inspect.getsource(value))
    return ast.parse(source).body[0], source.splitlines()


def _description(value: Any, *, required: bool = True) -> str:
    text = ast.get_docstring(_parse(value)[0]) or ''
    if required and not text:
        raise ValueError(f'{value.__qualname__} is public; give it a docstring')
    return re.sub(r'docs/([\w-]+\.md)', r'[\1](../\1)', markdown.text(text))


def _signature(name: str, function: Any) -> str:
    node = _parse(function)[0]
    found = node.args

    def parameter(argument: ast.arg, default: ast.expr | None) -> str:
        assert argument.annotation, f'{name} lacks the type of {argument.arg}'
        return (f'{argument.arg}: {ast.unparse(argument.annotation)}' +
                (f' = {ast.unparse(default)}' if default else ''))

    named = [each for each in found.args if each.arg != 'self']
    parts = list(map(parameter, named, [
        *[None] * (len(named) - len(found.defaults)), *found.defaults]))
    if found.vararg or found.kwonlyargs:
        parts.append('*' + (parameter(found.vararg, None) if found.vararg
                            else ''))
    parts += map(parameter, found.kwonlyargs, found.kw_defaults)
    end = ')' if node.name == '__init__' else (
        f') -> {ast.unparse(node.returns)}')
    text = f'{name}({", ".join(parts)}{end}'
    if len(text) > _COLUMNS:
        text = f'{name}(\n' + ''.join(f'    {each},\n' for each in parts) + end
    return f'```py\n{text}\n```'


def _members(kind: type) -> dict[str, Any]:
    """Includes what the class inherits from other classes of the package."""
    return {name: inspect.getattr_static(kind, name) for base in kind.__mro__
            if base.__module__.startswith('barnabas') for name in vars(base)}


def _fields(kind: type) -> Iterator[list[str]]:
    """Yields the annotated fields and attributes with their comments."""
    tree, lines = _parse(kind)
    for node in ast.walk(tree):
        if not isinstance(node, ast.AnnAssign):
            continue
        name, in_class = ast.unparse(node.target), node in tree.body
        if not re.fullmatch(r'[a-z]\w*' if in_class else r'self\.[a-z]\w*',
                            name):
            continue
        begin = end = node.lineno - 1
        while lines[begin - 1].lstrip().startswith('#'):
            begin -= 1
        yield [markdown.code(name.removeprefix('self.')),
               markdown.code(ast.unparse(node.annotation)),
               markdown.code(ast.unparse(node.value) if in_class and isinstance(
                   node.value, ast.Constant) else ''),
               markdown.text(' '.join(each.lstrip(' #')
                                      for each in lines[begin:end]))]


def _field_table(kind: type) -> str:
    rows = [['field', 'type', 'default', 'notes'], *_fields(kind)]
    used = [column for column in zip(*rows, strict=True) if any(column[1:])]
    if not used:
        return ''
    header, *body = zip(*used, strict=True)
    return markdown.table(header, body)


def _member(owner: str, name: str, member: Any) -> Iterator[str]:
    yield f'#### {owner}.{name}'
    if isinstance(member, property):
        kind = ast.unparse(_parse(member.fget)[0].returns)
        yield from (f'```py\n{name}: {kind}\n```', _description(member.fget))
    else:
        prefix = 'await ' if inspect.iscoroutinefunction(member) else ''
        yield from (_signature(prefix + name, member), _description(member))


def _class(name: str, kind: type, blocking: type | None) -> Iterator[str]:
    """A class for asyncio refers to its `blocking` form where they agree."""
    yield _description(kind)
    members = _members(kind)
    if issubclass(kind, Exception):
        yield f'It is a subclass of `{kind.__bases__[0].__name__}`.'
    elif '__init__' in members and not (
            blocking or name in _RETURNED or dataclasses.is_dataclass(kind)):
        yield _signature(name, members['__init__'])
        yield _description(members['__init__'], required=False)
    if uses := [use for each, use in _PROTOCOLS.items() if each in members]:
        yield f'It supports {", ".join(uses)}.'
    yield _field_table(kind)
    public: dict[str, Any] = {
        each: member for each, member in members.items()
        if not each.startswith('_') and (
            inspect.isfunction(member) or isinstance(member, property))}
    if blocking:
        other = blocking.__name__
        awaited = ', '.join(f'`{each}`' for each, member in public.items()
                            if inspect.iscoroutinefunction(member))
        yield (f'It has the options and methods of [{other}](#{other.lower()}).'
               f' Await these methods: {awaited}.')
    for each, member in public.items():
        if inspect.unwrap(member) is not inspect.unwrap(
                getattr(blocking, each, object)):
            yield from _member(name, each, member)


def _entry(name: str, values: dict[str, Any]) -> Iterator[str]:
    value = values[name]
    yield f'### {name}'
    if name == 'ErrorCode':
        yield 'An `enum.IntEnum` of the [error codes](errors.md).'
    elif inspect.isclass(value):
        yield from _class(name, value, values[name.removeprefix('Async')]
                          if name.startswith('Async') else None)
    elif inspect.isfunction(value):
        yield from (_signature(name, value), _description(value))
    else:
        yield _description(value.__class__)


def _aliases(folder: pathlib.Path, text: str) -> str:
    """Returns a table of the type aliases that `text` uses, also indirectly."""
    known = {ast.unparse(node.targets[0]): ast.unparse(node.value)
             for path in folder.glob('*.py')
             for node in ast.parse(path.read_text('utf-8')).body
             if isinstance(node, ast.Assign)}
    used: dict[str, str] = {}
    while new := (set(re.findall(r'\b[A-Z][a-z]\w+', text)) &
                  known.keys()) - used.keys():
        used |= {name: known[name] for name in new}
        text = ' '.join(used.values())
    return markdown.table(['name', 'stands for'], [
        list(map(markdown.code, each)) for each in sorted(used.items())])


def render(root: pathlib.Path) -> str:
    sys.path.insert(0, str(root / 'client/python'))
    package = importlib.import_module('barnabas')
    testing = importlib.import_module('barnabas.testing')
    values = {name: getattr(package, name) for name in package.__all__}
    errors = [name for name in values if 'Error' in name]
    sections = {
        'Clients': _CLIENTS,
        'Values and functions': sorted(values.keys() - {*_CLIENTS, *errors}),
        'Exceptions': sorted(errors, key=lambda name: name != 'Error'),
        'barnabas.testing': testing.__all__}
    values |= {name: getattr(testing, name) for name in testing.__all__}
    parts = ['# Python package', _INTRODUCTION, markdown.table(
        ['section', 'names'],
        [[title, ', '.join(f'[{name}](#{name.lower()})' for name in names)]
         for title, names in sections.items()])]
    for title, names in sections.items():
        parts.append(f'## {title}')
        for name in names:
            parts += _entry(name, values)
    return markdown.blocks(
        *parts, '## Types in signatures',
        'These names abbreviate types. The package does not export them.',
        _aliases(root / 'client/python/barnabas', ' '.join(parts)))
