"""Encodes and decodes the messages of record.proto without an object each.

Creating one protobuf message in Python takes longer than all other work for a
record. The producer therefore concatenates the bytes of the fields, and
consumers read all records of a batch as one list for each field.
"""

from typing import Any, NamedTuple

from ._api import Message, message_class, optional

# Shorter batches are decoded faster record by record.
_COLUMNS_MIN = 16
_LENGTH_DELIMITED = 2
_TIMESTAMP_TAG = b'\x18'


def to_bytes(name: str, value: object) -> bytes | None:
    if value is None or isinstance(value, bytes):
        return value
    if isinstance(value, str):
        return value.encode()
    if isinstance(value, bytearray | memoryview):
        return bytes(value)
    raise TypeError(f'the {name} has the type {type(value).__name__}; '
                    'serialize it to bytes or str')


def varint(number: int) -> bytes:
    encoded = bytearray()
    while number > 0x7f:
        encoded.append(number & 0x7f | 0x80)
        number >>= 7
    encoded.append(number)
    return bytes(encoded)


class _Field:
    """A field that has a length."""

    def __init__(self, message: str, field: str) -> None:
        number = message_class(message).DESCRIPTOR.fields_by_name[field].number
        self._tag = varint(number << 3 | _LENGTH_DELIMITED)

    def prefix(self, length: int) -> bytes:
        """Returns the tag and length that stand before the content."""
        return self._tag + varint(length)


KEY = _Field('Record', 'key')
VALUE = _Field('Record', 'value')
RECORD = _Field('RecordBatch', 'records')
_STRUCTURED = _Field('ProduceBatch', 'structured')
_BATCH = _Field('ProduceRequest', 'batches')


def encode_timestamp(timestamp_ms: int) -> bytes:
    return _TIMESTAMP_TAG + varint(timestamp_ms)


def encode_batch(fields: dict[str, Any], records: list[bytes]) -> list[bytes]:
    """Returns the pieces of one element of ProduceRequest.batches."""
    head = message_class('ProduceBatch')(**fields).SerializeToString()
    payload = b''.join(records)
    if records:
        head += _STRUCTURED.prefix(len(payload))
    return [_BATCH.prefix(len(head) + len(payload)), head, payload]


def parse_records(records: list[bytes]) -> Message:
    """Returns a RecordBatch. Each record begins with its prefix of RECORD."""
    return message_class('RecordBatch').FromString(b''.join(records))


class Columns(NamedTuple):
    offsets: list[int]
    timestamps: list[int]
    keys: list[Any]
    values: list[Any]
    # Records without headers share one list.
    headers: list[list[tuple[str, bytes | None]]]


def decode_columns(batch: Message) -> Columns:
    """Takes a RecordBatch or None. Records to be produced have no offsets."""
    records: Any = batch.records if batch else ()
    count = len(records)
    if count >= _COLUMNS_MIN and not records[0].headers:
        # This shows no record boundaries, so it needs fields that all records
        # have, or none. All records have a timestamp.
        merged = message_class('Columns', 'barnabas.python').FromString(
            batch.SerializeToString()).records
        if not merged.headers and len(merged.timestamp_ms) == count and (
                {len(merged.key), len(merged.value)} <= {0, count}):
            return Columns(merged.offset[:], merged.timestamp_ms[:],
                           merged.key[:] or [None] * count,
                           merged.value[:] or [None] * count, [[]] * count)
    records = list(records)
    return Columns(
        [each.offset for each in records],
        [each.timestamp_ms for each in records],
        [each.key or optional(each, 'key') for each in records],
        [each.value or optional(each, 'value') for each in records],
        [[(header.name, header.value or optional(header, 'value'))
          for header in each.headers] for each in records])
