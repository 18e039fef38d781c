"""The fields of records to send, and Outputs: the records of a transaction."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from ._api import message_class
from ._error_code import ErrorCode
from ._errors import Error

Value = bytes | str | None
Headers = Mapping[str, Value] | Iterable[tuple[str, Value]]
Serializers = tuple[Callable[[Any], Any] | None, Callable[[Any], Any] | None]

# The largest message that a broker takes, without the other fields of a call.
_BYTES_MAX = (33 << 20) - 512
# More than the tags, lengths and numbers of a batch, a record or a header.
_FRAMING_BYTES = 40


def to_bytes(name: str, value: object) -> bytes | None:
    if value is None or isinstance(value, bytes):
        return value
    if isinstance(value, str):
        return value.encode()
    if isinstance(value, bytearray | memoryview):
        return bytes(value)
    raise TypeError(f'the {name} has the type {type(value).__name__}; '
                    'serialize it to bytes or str')


def header_fields(headers: Headers) -> list[dict[str, Any]]:
    fields = []
    for name, content in (headers.items() if isinstance(headers, Mapping)
                          else headers):
        if not isinstance(name, str):
            raise TypeError(f'the header name {name!r} must be a str')
        fields.append({'name': name,
                       'value': to_bytes('header value', content)})
    return fields


class Outputs:
    """Collects records as ProduceBatch messages, in their order."""

    def __init__(self, serializers: Serializers) -> None:
        self._serializers = serializers
        self.batches: list[dict[str, Any]] = []
        # At least the encoded size of the batches.
        self.size = 0

    def add(self, topic: str, value: Any, key: Any, partition: int | None,
            headers: Headers, timestamp_ms: int | None) -> None:
        for_key, for_value = self._serializers
        if for_key and key is not None:
            key = for_key(key)
        if for_value and value is not None:
            value = for_value(value)
        key, value = to_bytes('key', key), to_bytes('value', value)
        fields = header_fields(headers)
        record = {'key': key, 'value': value, 'headers': fields,
                  'timestamp_ms': timestamp_ms}
        self.size += _FRAMING_BYTES + len(key or b'') + len(value or b'')
        for header in fields:
            self.size += (_FRAMING_BYTES + len(header['name'].encode()) +
                          len(header['value'] or b''))
        last = self.batches[-1] if self.batches else None
        if not last or (last['topic']['name'],
                        last['partition']) != (topic, partition):
            last = {'topic': {'name': topic}, 'partition': partition,
                    'structured': {'records': []}}
            self.batches.append(last)
            self.size += _FRAMING_BYTES + len(topic)
        last['structured']['records'].append(record)

    def check_size(self, what: str, hint: str) -> None:
        """A broker may close the connection instead of naming this cause."""
        if self.size <= _BYTES_MAX:
            return
        size = message_class('WriteRequest')(batches=self.batches).ByteSize()
        if size > _BYTES_MAX:
            raise Error(ErrorCode.MESSAGE_TOO_LARGE,
                        f'{what} take {size} bytes, and the limit is '
                        f'{_BYTES_MAX}; they are not committed', hint)
