"""Record, and Cursor: the records of one response and how far a loop is."""

import itertools
from collections.abc import Callable
from typing import Any, NamedTuple

from ._api import Message, message_class, optional
from ._error_code import ErrorCode
from ._errors import DeserializationError

Deserializer = Callable[[bytes], Any]

# Shorter batches are decoded faster record by record.
_COLUMNS_MIN = 16


class Record(NamedTuple):
    topic: str
    partition: int
    offset: int
    timestamp_ms: int
    # Both are None if absent, and otherwise bytes or what a deserializer made.
    key: Any
    value: Any
    headers: list[tuple[str, bytes | None]]


def decode_records(fetched: Message) -> list[Record]:
    """Takes a FetchedPartition with structured records."""
    topic, partition = fetched.topic, fetched.partition
    records = fetched.structured.records
    count = len(records)
    new, repeat = tuple.__new__, itertools.repeat
    if count >= _COLUMNS_MIN and not records[0].headers:
        # This takes a third of the time, but shows no record boundaries. So it
        # needs fields that all records have, or none.
        columns = message_class('Columns', 'barnabas.python').FromString(
            fetched.structured.SerializeToString()).records
        if not columns.headers and len(columns.key) in (0, count) and (
                len(columns.value) == len(columns.offset) ==
                len(columns.timestamp_ms) == count):
            return list(map(new, repeat(Record), zip(
                repeat(topic), repeat(partition), columns.offset[:],
                columns.timestamp_ms[:], columns.key[:] or repeat(None),
                columns.value[:], [[] for _ in range(count)], strict=False)))
    return [new(Record, (
        topic, partition, each.offset, each.timestamp_ms,
        each.key or optional(each, 'key'),
        each.value or optional(each, 'value'),
        [(header.name, header.value or optional(header, 'value'))
         for header in each.headers])) for each in records]


class Cursor:
    """Records of one partition. handled <= taken <= len(records)."""

    __slots__ = ('records', 'handled', 'taken', 'loop', '_deserialized')

    def __init__(self, records: list[Record]) -> None:
        self.records = records
        self.handled = 0
        # The application holds the records from `handled` to this index.
        self.taken = 0
        # The only loop that may advance the cursor.
        self.loop: object = None
        self._deserialized = 0

    def next_offset(self) -> int | None:
        """Returns the offset of the first record that is not handled."""
        if self.handled == len(self.records):
            return None
        return self.records[self.handled].offset

    def deserialize(self, end: int, for_key: Deserializer | None,
                    for_value: Deserializer | None) -> int:
        """Returns up to which index it has succeeded, at most `end`.

        It raises only for the next record, so that earlier ones come first.
        """
        for index in range(self._deserialized, end):
            record = self.records[index]
            topic, partition, offset, timestamp_ms, key, value, headers = record
            try:
                if for_key and key is not None:
                    key = for_key(key)
                if for_value and value is not None:
                    value = for_value(value)
            except Exception as cause:
                if index > self.handled:
                    return index
                error = DeserializationError(
                    ErrorCode.INVALID_RECORD,
                    f'the record at offset {offset} of {topic}/{partition} '
                    f'cannot be deserialized: {cause!r}',
                    f'to skip it, seek to offset {offset + 1} of the partition')
                error.record = record
                raise error from cause
            self.records[index] = Record(topic, partition, offset, timestamp_ms,
                                         key, value, headers)
            self._deserialized = index + 1
        return end
