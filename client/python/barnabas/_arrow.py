"""ArrowSource: fixed ranges of a topic as a stream of Arrow batches."""

import itertools
import json
import math
import warnings
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from ._columns import Column, convert
from ._records import Deserializer, Record

# The first offset and the end, by partition.
Ranges = dict[int, tuple[int, int]]

_SAMPLED = 1000
# The last offsets of a partition may be markers of transactions.
_SAMPLED_OF_PARTITION_MIN = 10
_COLUMNS_MAX = 2000
_BATCH_RECORDS = 10_000
_BATCH_BYTES = 16 << 20
# The year 10000.
_TIMES_END_MS = 253_402_300_800_000
_OWN_COLUMNS = ('_partition', '_offset', '_time', '_key', '_value', '_headers',
                '_error')


def _pyarrow() -> Any:
    try:
        import pyarrow
    except ImportError as error:
        raise ImportError('reading through Arrow needs pyarrow; install '
                          '"barnabas[arrow]"') from error
    return pyarrow


def _refuse_constant(name: str) -> None:
    raise ValueError(f'{name} is not JSON')


_JSON = json.JSONDecoder(parse_constant=_refuse_constant)


def _text(value: Any) -> str:
    if isinstance(value, bytes):
        return value.decode(errors='backslashreplace')
    if isinstance(value, dict | list | bool):
        value = json.dumps(value, ensure_ascii=False, separators=(',', ':'),
                           default=_text)
    # JSON can contain half of a surrogate pair, and UTF-8 cannot.
    return str(value).encode(errors='backslashreplace').decode()


def _warn_of_errors(count: int, example: str) -> None:
    warnings.warn(f'{count} of the records so far could not be decoded '
                  f'({example}); see the column _error', stacklevel=1)


class ArrowSource:
    """Fixed records of a topic, for any library that takes an Arrow stream.

    Each stream reads the same records again, with connections of its own.
    """

    def __init__(self, read: Callable[[Ranges], Iterator[Record]],
                 ranges: Ranges, types: Mapping[str, type],
                 key_deserializer: Deserializer | None,
                 value_deserializer: Deserializer | None) -> None:
        if not set(types.values()) <= {int, float, bool, str}:
            raise TypeError('the type of a field is int, float, bool or str')
        self._arrow = _pyarrow()
        self._read = read
        self._ranges = {number: (begin, end)
                        for number, (begin, end) in sorted(ranges.items())
                        if begin < end}
        self._decode_key = key_deserializer or bytes
        self._decode_value = value_deserializer
        self._chosen = frozenset(types)
        self._types = self._find_types() | dict(types)
        # The columns, as a `pyarrow.Schema`.
        self.schema: Any = self._make_schema()

    def _fields_of(self, record: Record) -> Mapping[str, Any] | str:
        """Returns the fields of the value, or why it has none."""
        if record.value is None:
            return {}
        try:
            value = (self._decode_value(record.value) if self._decode_value
                     else _JSON.decode(record.value.decode('utf-8-sig')))
        except Exception as error:
            return _text(f'{type(error).__name__}: {error}')
        return value if isinstance(value, Mapping) else 'not an object'

    def _sample(self) -> Iterator[Record]:
        share = max(_SAMPLED_OF_PARTITION_MIN,
                    math.ceil(_SAMPLED / max(1, len(self._ranges))))
        for number, (begin, end) in self._ranges.items():
            yield from itertools.islice(self._read({number: (begin, end)}),
                                        share)
            if end - share > begin:
                yield from self._read({number: (end - share, end)})

    def _examine(self, records: Iterator[Record],
                 columns: dict[str, Column]) -> None:
        for fields in map(self._fields_of, records):
            for name, value in ({} if isinstance(fields, str)
                                else fields).items():
                if (name not in columns and
                        len(columns) + len(_OWN_COLUMNS) < _COLUMNS_MAX):
                    columns[name] = Column()
                if name in columns:
                    columns[name].add(value)

    def _find_types(self) -> dict[str, type]:
        columns: dict[str, Column] = {}
        self._examine(self._sample(), columns)
        if any(columns[name].needs_all_values()
               for name in columns.keys() - self._chosen):
            self._examine(self._read(self._ranges), columns)
        for name, column in columns.items():
            if name not in self._chosen and (value := column.obstacle()):
                warnings.warn(
                    f'the column {name!r} is text because of the value '
                    f'{value!r}, so its numbers compare and sort as text; '
                    f'choose its type with reader.arrow({{{name!r}: float}}) '
                    f'or reader.arrow({{{name!r}: str}})', stacklevel=1)
        return {name: column.kind() for name, column in columns.items()}

    def _make_schema(self) -> Any:
        arrow = self._arrow
        text = arrow.string()
        columns = list(zip(_OWN_COLUMNS, (
            arrow.int32(), arrow.int64(), arrow.timestamp('ms', 'UTC'), text,
            arrow.binary(), text, text), strict=True))
        types = {int: arrow.int64(), float: arrow.float64(),
                 bool: arrow.bool_(), str: text}
        # DuckDB ignores the case of names, as SQLite does.
        taken = set(_OWN_COLUMNS)
        for name, kind in self._types.items():
            column = stem = _text(name).replace('\0', '_')
            suffixes = itertools.count(2)
            while column.lower() in taken:
                column = f'{stem}_{next(suffixes)}'
            taken.add(column.lower())
            columns.append((column, types[kind]))
        return arrow.schema(columns)

    def _row(self, record: Record) -> tuple[Any, ...]:
        fields, error = self._fields_of(record), None
        if isinstance(fields, str):
            # Text is no error in a topic without JSON.
            error = fields if self._types or self._decode_value else None
            fields = {}
        cells = []
        for name, kind in self._types.items():
            value = fields.get(name)
            if value is None:
                pass
            elif kind is str:
                value = _text(value)
            else:
                value, cause = convert(name, value, kind, name in self._chosen)
                error = cause or error
            cells.append(value)
        time = record.timestamp_ms
        return (
            record.partition, record.offset,
            time if 0 <= time < _TIMES_END_MS else None,
            None if record.key is None else _text(self._decode_key(record.key)),
            record.value, _text(dict(record.headers)) if record.headers
            else '{}', error, *cells)

    def _batches(self) -> Iterator[Any]:
        records = self._read(self._ranges) if self._ranges else iter(())
        while True:
            rows, size = [], 0
            for record in itertools.islice(records, _BATCH_RECORDS):
                rows.append(self._row(record))
                size += len(record.value or b'') + 16 * len(self._types)
                if size >= _BATCH_BYTES:
                    break
            if not rows:
                break
            yield self._arrow.record_batch(list(zip(*rows, strict=True)),
                                           schema=self.schema)

    def _batches_with_warnings(self) -> Iterator[Any]:
        """Warns at the first error, because a query may end the scan early."""
        failed, reported, example = 0, 0, ''
        for batch in self._batches():
            if errors := batch['_error'].drop_null().to_pylist():
                failed, example = failed + len(errors), errors[0]
                if not reported:
                    reported = failed
                    _warn_of_errors(failed, example)
            yield batch
        if failed > reported:
            _warn_of_errors(failed, example)

    def __arrow_c_stream__(self, requested_schema: object = None) -> object:
        reader = self._arrow.RecordBatchReader.from_batches(
            self.schema, self._batches_with_warnings())
        return reader.__arrow_c_stream__(requested_schema)
