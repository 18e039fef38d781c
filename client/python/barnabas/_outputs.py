"""The fields of records to send, and Outputs: the records of a transaction."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

Value = bytes | str | None
Headers = Mapping[str, Value] | Iterable[tuple[str, Value]]
Serializers = tuple[Callable[[Any], Any] | None, Callable[[Any], Any] | None]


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

    def add(self, topic: str, value: Any, key: Any, partition: int | None,
            headers: Headers, timestamp_ms: int | None) -> None:
        for_key, for_value = self._serializers
        if for_key and key is not None:
            key = for_key(key)
        if for_value and value is not None:
            value = for_value(value)
        record = {'key': to_bytes('key', key),
                  'value': to_bytes('value', value),
                  'headers': header_fields(headers),
                  'timestamp_ms': timestamp_ms}
        last = self.batches[-1] if self.batches else None
        if not last or (last['topic']['name'],
                        last['partition']) != (topic, partition):
            last = {'topic': {'name': topic}, 'partition': partition,
                    'structured': {'records': []}}
            self.batches.append(last)
        last['structured']['records'].append(record)
