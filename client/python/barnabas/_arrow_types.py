"""The Arrow types that schemas declare, and the cells of these types.

Only code that has found pyarrow imports this module. A value that Arrow cannot
describe, such as a recursive one, is text. The type `null` means that a schema
does not restrict the type.
"""

import datetime
import decimal
import functools
import urllib.parse
from collections.abc import Callable, Iterable
from typing import Any

import pyarrow
from google.protobuf import json_format
from pyarrow import types

from ._columns import convert, to_text
from ._decoding import BRANCH, BRANCH_FIELD, AvroCodec, JsonCodec

# The column for the values of a schema that has no fields.
_VALUE_FIELD = 'value'
_NULL, _TEXT, _BYTES = pyarrow.null(), pyarrow.string(), pyarrow.binary()
_INT, _FLOAT, _BOOL = pyarrow.int64(), pyarrow.float64(), pyarrow.bool_()
_KINDS = {_INT: int, _FLOAT: float, _BOOL: bool, _TEXT: str}
# DuckDB and Polars read no wider decimals.
_DIGITS_MAX = 38
_LEVELS_MAX = 24
# A small schema can expand to a huge tree by using its types several times.
_TYPES_MAX = 10_000
_EPOCH = datetime.datetime.fromtimestamp(0, datetime.timezone.utc)  # noqa: UP017

_AVRO = {'null': _NULL, 'boolean': _BOOL, 'int': _INT, 'long': _INT,
         'float': pyarrow.float32(), 'double': _FLOAT, 'bytes': _BYTES,
         'fixed': _BYTES, 'string': _TEXT, 'enum': _TEXT}
_AVRO_LOGICAL = {
    'int date': pyarrow.date32(), 'int time-millis': pyarrow.time64('us'),
    'long time-micros': pyarrow.time64('us'),
    **{f'long {local}timestamp-{name}': pyarrow.timestamp(unit, zone)
       for local, zone in (('', 'UTC'), ('local-', None))
       for name, unit in (('millis', 'us'), ('micros', 'us'), ('nanos', 'ns'))}}
_JSON = {'null': _NULL, 'boolean': _BOOL, 'integer': _INT, 'number': _FLOAT}
# By FieldDescriptor.cpp_type. Strings and enums are text.
_PROTOBUF = {1: _INT, 2: _INT, 3: _INT, 4: pyarrow.uint64(), 5: _FLOAT,
             6: pyarrow.float32(), 7: _BOOL}
_WRAPPERS = 'google/protobuf/wrappers.proto'


def _duration(value: Any) -> datetime.timedelta:
    return datetime.timedelta(0, value.seconds, int(value.nanos / 1000))


# The messages that stand for one value, with its type and its conversion.
_WELL_KNOWN: dict[str, tuple[Any, Callable[[Any], Any]]] = {
    'google.protobuf.Timestamp': (pyarrow.timestamp('us', 'UTC'),
                                  lambda value: _EPOCH + _duration(value)),
    'google.protobuf.Duration': (pyarrow.duration('us'), _duration),
    'google.type.Decimal': (_TEXT, lambda value: value.value),
    'confluent.type.Decimal': (_TEXT, lambda value: decimal.Decimal(
        f'{int.from_bytes(value.value, "big", signed=True)}e{-value.scale}')),
    **{f'google.protobuf.{name}': (_TEXT, json_format.MessageToDict)
       for name in ('Struct', 'Value', 'ListValue')}}


def _decimal(digits: int, scale: int) -> Any:
    return (pyarrow.decimal128(digits, scale) if 0 < digits <= _DIGITS_MAX
            else _TEXT)


def _merge_two(a: Any, b: Any) -> Any:
    if a == b or _NULL in (a, b):
        return b if a == _NULL else a
    if types.is_struct(a) and types.is_struct(b):
        fields = {each.name: each.type for each in a}
        return pyarrow.struct(fields | {
            each.name: _merge_two(fields.get(each.name, _NULL), each.type)
            for each in b})
    if types.is_list(a) and types.is_list(b):
        return pyarrow.list_(_merge_two(a.value_type, b.value_type))
    if types.is_map(a) and types.is_map(b):
        return pyarrow.map_(_merge_two(a.key_type, b.key_type),
                            _merge_two(a.item_type, b.item_type))
    if types.is_decimal(a) and types.is_decimal(b):
        scale = max(a.scale, b.scale)
        return _decimal(
            max(a.precision - a.scale, b.precision - b.scale) + scale, scale)
    if {a, b} <= {_INT, pyarrow.uint64(), _decimal(20, 0)}:
        return _decimal(20, 0)
    return _FLOAT if {a, b} <= {_INT, _FLOAT, pyarrow.float32()} else _TEXT


def _merge(kinds: Iterable[Any]) -> Any:
    """Returns a type that holds the values of all these types."""
    return functools.reduce(_merge_two, kinds, _NULL)


def _is_repeated(field: Any) -> bool:
    # Protobuf 7 has no `label`.
    return (field.is_repeated if hasattr(field, 'is_repeated')
            else field.label == field.LABEL_REPEATED)


def _is_map(field: Any) -> bool:
    return field.message_type and field.message_type.GetOptions().map_entry


class _Translation:
    """Finds the type of one schema. `path` has the enclosing types."""

    def __init__(self, source: Any) -> None:
        self._source = source
        self._count = 0

    def run(self) -> Any:
        source = self._source
        if isinstance(source, AvroCodec):
            return self._of_avro(source.root, ())
        if isinstance(source, JsonCodec):
            return self._of_json(source.root, source.root, (), True)
        return self._of_message(source, ())

    def _ends_at(self, node: Any, path: tuple[Any, ...]) -> bool:
        return (self._count > _TYPES_MAX or len(path) > _LEVELS_MAX or
                node in path)

    def _of_avro(self, node: Any, path: tuple[Any, ...]) -> Any:
        self._count += 1
        if isinstance(node, list):
            return _merge(self._of_avro(each, path) for each in node)
        if isinstance(node, str):
            node = self._source.named.get(node, {'type': node})
        kind, logical = node['type'], node.get('logicalType')
        if logical == 'decimal' and kind in ('bytes', 'fixed'):
            return _decimal(node.get('precision', 0), node.get('scale', 0))
        if kind in _AVRO:
            return _AVRO_LOGICAL.get(f'{kind} {logical}', _AVRO[kind])
        if self._ends_at(name := node.get('name', id(node)), path):
            return _TEXT
        path += (name,)
        if kind == 'array':
            return pyarrow.list_(self._of_avro(node['items'], path))
        if kind == 'map':
            return pyarrow.map_(_TEXT, self._of_avro(node['values'], path))
        fields = {BRANCH_FIELD: _TEXT} if logical == BRANCH else {}
        return pyarrow.struct(fields | {
            each['name']: self._of_avro(each['type'], path)
            for each in node['fields']})

    def _of_message(self, message: Any, path: tuple[Any, ...]) -> Any:
        if message.full_name in _WELL_KNOWN:
            return _WELL_KNOWN[message.full_name][0]
        if message.file.name == _WRAPPERS:
            return self._of_field(message.fields[0], path)
        if self._ends_at(message, path):
            return _TEXT
        return pyarrow.struct({each.name: self._of_field(each, (*path, message))
                               for each in message.fields})

    def _of_field(self, field: Any, path: tuple[Any, ...]) -> Any:
        self._count += 1
        if _is_map(field):
            return pyarrow.map_(*(self._of_field(each, (*path, field))
                                  for each in field.message_type.fields))
        kind = (self._of_message(field.message_type, path) if field.message_type
                else _BYTES if field.type == field.TYPE_BYTES
                else _PROTOBUF.get(field.cpp_type, _TEXT))
        return pyarrow.list_(kind) if _is_repeated(field) else kind

    def _resolve(self, reference: str, file: Any) -> tuple[Any, Any]:
        """Returns the target of a $ref, or None, and the file of the target."""
        name, _, pointer = reference.partition('#')
        node = file = self._source.imports.get(name) if name else file
        anchor, *steps = urllib.parse.unquote(pointer).split('/')
        for step in steps:
            node = (node.get(step.replace('~1', '/').replace('~0', '~'))
                    if isinstance(node, dict) else None)
        return None if anchor else node, file

    def _of_json(self, node: Any, file: Any, path: tuple[Any, ...],
                 top: bool = False) -> Any:
        self._count += 1
        if not isinstance(node, dict):
            return _NULL
        if self._ends_at(id(node), path):
            return _TEXT
        path += (id(node),)
        kinds = [self._of_json(each, file, path, top)
                 for word in ('allOf', 'anyOf', 'oneOf')
                 for each in node.get(word, ())]
        if '$ref' in node:
            kinds.append(self._of_json(*self._resolve(node['$ref'], file),
                                       path, top))
        names = node.get('type', 'object' if 'properties' in node else ())
        # A struct would lose the further properties of an open object.
        closed = (node.get('additionalProperties') is False and
                  'patternProperties' not in node)
        for name in [names] if isinstance(names, str) else names:
            if name == 'object' and (top or closed):
                kinds.append(pyarrow.struct({
                    field: self._of_json(each, file, path)
                    for field, each in node.get('properties', {}).items()}))
            elif name == 'array' and 'prefixItems' not in node:
                kinds.append(pyarrow.list_(
                    self._of_json(node.get('items'), file, path)))
            else:
                kinds.append(_JSON.get(name, _TEXT))
        return _merge(kinds)


def _field_reader(field: Any) -> Callable[[Any], Any]:
    """Returns the function that makes a plain value of a field's content."""
    if _is_map(field):
        read = _field_reader(field.message_type.fields_by_name['value'])
        return lambda items: {key: read(items[key]) for key in sorted(items)}
    names = field.enum_type and {
        each.number: each.name for each in list(field.enum_type.values)[::-1]}
    read = (plain_value if field.message_type
            else (lambda number: names.get(number, number)) if names
            else lambda value: value)
    return (lambda items: [*map(read, items)]) if _is_repeated(field) else read


@functools.lru_cache(1000)
def _message_reader(message: Any) -> Callable[[Any], Any]:
    if message.full_name in _WELL_KNOWN:
        return _WELL_KNOWN[message.full_name][1]
    if message.file.name == _WRAPPERS:
        return lambda wrapper: wrapper.value
    fields = [(each.name, each.has_presence, _field_reader(each))
              for each in message.fields]
    return lambda value: {
        name: None if optional and not value.HasField(name)
        else read(getattr(value, name)) for name, optional, read in fields}


def plain_value(message: Any) -> Any:
    """Returns a message of Protobuf as dictionaries, lists and scalars."""
    return _message_reader(message.DESCRIPTOR)(message)


class DeclaredType:
    """Converts decoded values to one type of Arrow."""

    def __init__(self, kind: Any) -> None:
        self._children: Any = None
        if types.is_struct(kind) and kind.num_fields:
            self._children = {each.name: DeclaredType(each.type)
                              for each in kind}
            kind = pyarrow.struct({name: each.arrow
                                   for name, each in self._children.items()})
            self._convert = self._to_struct
        elif types.is_map(kind):
            self._children = key, item = (DeclaredType(kind.key_type),
                                          DeclaredType(kind.item_type))
            kind = pyarrow.map_(key.arrow, item.arrow)
            self._convert = self._to_map
        elif types.is_list(kind):
            self._children = DeclaredType(kind.value_type)
            kind = pyarrow.list_(self._children.arrow)
            self._convert = self._to_list
        elif kind in (_NULL, _TEXT) or types.is_struct(kind):
            # DuckDB refuses a struct without fields.
            kind, self._convert = _TEXT, to_text
        else:
            self._convert = self._to_scalar
        self.arrow: Any = kind
        self._plain = _KINDS.get(kind)
        # pyarrow would take any number for a time, without knowing its unit.
        self._refused = (
            (int, float) if types.is_temporal(kind) and
            getattr(kind, 'unit', '') != 'ns'
            else () if types.is_floating(kind) else (float,))

    def _cell(self, value: Any) -> Any:
        return None if value is None else self._convert(value)

    def _to_struct(self, value: Any) -> Any:
        return {name: each._cell(value.get(name))
                for name, each in self._children.items()}

    def _to_map(self, value: Any) -> Any:
        keys, items = self._children
        return [(keys._cell(key), items._cell(item))
                for key, item in value.items()]

    def _to_list(self, value: Any) -> Any:
        if not isinstance(value, list):
            raise TypeError('not a list')
        return [self._children._cell(each) for each in value]

    def _to_scalar(self, value: Any) -> Any:
        cause: object = isinstance(value, self._refused)
        if self._plain:
            value, cause = convert('', value, self._plain, False)
        if cause:
            raise TypeError('another type')
        return value

    def make_array(self, values: Iterable[Any]) -> tuple[Any, list[int]]:
        """Also returns the indexes of the values that do not fit."""
        values = list(values)
        if (array := self._try_array(values)) is not None:
            return array, []
        unfit = [index for index, each in enumerate(values)
                 if self._try_array([each]) is None]
        for index in unfit:
            values[index] = None
        return self._try_array(values), unfit

    def _try_array(self, values: list[Any]) -> Any:
        try:
            return pyarrow.array([*map(self._cell, values)], self.arrow)
        except (ArithmeticError, AttributeError, RecursionError, TypeError,
                ValueError):
            return None


@functools.lru_cache(100)
def _declares_fields(source: Any) -> bool:
    return types.is_struct(_Translation(source).run())


def as_fields(value: Any, source: Any) -> Any:
    """Makes one field of a value that its schema does not declare as object."""
    if value is None:
        return {}
    if isinstance(value, dict) or _declares_fields(source):
        return value
    return {_VALUE_FIELD: value}


def declared_columns(sources: Iterable[Any]) -> dict[str, Any]:
    """Takes codecs of Avro and JSON, and descriptors of Protobuf's messages.

    Each type is int, float, bool, str, a DeclaredType, or None if it is open.
    """
    kinds = [_Translation(source).run() for source in sources]
    # The keys of a map become columns only through the sample.
    merged = _merge([pyarrow.struct({}), *(
        kind if types.is_struct(kind) else pyarrow.struct({_VALUE_FIELD: kind})
        for kind in kinds if kind != _NULL and not types.is_map(kind))])
    return {each.name: None if each.type == _NULL
            else _KINDS.get(each.type) or DeclaredType(each.type)
            for each in merged}
