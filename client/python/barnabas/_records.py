"""Record, and Cursor: the records of one response and how far a loop is."""

import itertools
from collections.abc import Iterator
from typing import Any, NamedTuple

from ._api import Message
from ._decoding import VALUE_HEADER
from ._deserializers import Deserializers, SchemaNeeded
from ._error_code import ErrorCode
from ._errors import DeserializationError
from ._wire import decode_columns


class Record(NamedTuple):
    """A stored record, as a loop gets it."""
    topic: str
    partition: int
    offset: int
    timestamp_ms: int
    # Key and value are bytes, what a deserializer made, or None if absent.
    key: Any
    value: Any
    headers: list[tuple[str, bytes | None]]


class Cursor:
    """Records of one partition. handled <= taken <= count.

    It creates a Record only when a loop takes it. Python's collector would
    otherwise examine all records of a response several times.
    """

    __slots__ = ('topic', 'partition', 'offsets', 'count', 'handled', 'taken',
                 'loop', '_columns', '_deserialized')

    def __init__(self, fetched: Message = None) -> None:
        """Takes a FetchedPartition with structured records, or is empty."""
        self.topic: str = fetched.topic if fetched else ''
        self.partition: int = fetched.partition if fetched else -1
        self._columns = decode_columns(fetched and fetched.structured)
        self.offsets = self._columns.offsets
        self.count = len(self.offsets)
        self.handled = 0
        # The application holds the records from `handled` to this index.
        self.taken = 0
        # The only loop that may advance the cursor.
        self.loop: object = None
        self._deserialized = 0

    def next_offset(self) -> int | None:
        """Returns the offset of the first record that is not handled."""
        return self.offsets[self.handled] if self.handled < self.count else None

    def records(self, end: int) -> Iterator[Record]:
        """Returns the records from the first unhandled one up to an index."""
        part, repeat = slice(self.handled, end), itertools.repeat
        offsets, timestamps, keys, values, headers = self._columns
        return map(tuple.__new__, repeat(Record), zip(  # type: ignore[arg-type]
            repeat(self.topic), repeat(self.partition), offsets[part],
            timestamps[part], keys[part], values[part],
            map(list.copy, headers[part]), strict=False))

    def deserialize(self, end: int, deserializers: Deserializers) -> int:
        """Returns up to which index it has succeeded, at most `end`.

        It raises only for the next record, so that earlier ones come first.
        """
        _, _, keys, values, headers = self._columns
        for_key, for_value = deserializers.options
        own_for_key, own_for_value = deserializers.own
        decode, decode_key = deserializers.decode, deserializers.decode_key
        for index in range(self._deserialized, end):
            key, value = keys[index], values[index]
            try:
                if for_key and key is not None:
                    key = (own_for_key(key) if own_for_key
                           else decode_key(self.topic, key, headers[index]))
                if for_value and value is not None:
                    value = (own_for_value(value) if own_for_value
                             else decode(value, headers[index], VALUE_HEADER))
            except Exception as cause:
                if index > self.handled:
                    return index
                if isinstance(cause, SchemaNeeded):
                    raise
                offset = self.offsets[index]
                error = DeserializationError(
                    ErrorCode.INVALID_RECORD,
                    f'the record at offset {offset} of {self.topic}/'
                    f'{self.partition} cannot be deserialized: {cause!r}',
                    f'to skip it, seek to offset {offset + 1} of the partition')
                error.record = next(self.records(end))
                raise error from cause
            keys[index], values[index] = key, value
            self._deserialized = index + 1
        return end
