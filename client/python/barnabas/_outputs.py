"""The fields of records to send, and Outputs: the records of a transaction."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from ._api import message_class
from ._error_code import ErrorCode
from ._errors import Error
from ._partitions import CRC32, Partitioner, partition_for_key
from ._registrar import Registrar, Unframed
from ._wire import to_bytes

Value = bytes | str | None
Headers = Mapping[str, Value] | Iterable[tuple[str, Value]]
Serializers = tuple[Callable[[Any], Any] | None, Callable[[Any], Any] | None]

# The largest message that a broker takes, without the other fields of a call.
_BYTES_MAX = (33 << 20) - 512
# More than the tags, lengths and numbers of a batch, a record or a header.
_FRAMING_BYTES = 40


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

    def __init__(self, serializers: Serializers, registrar: Registrar,
                 partitioner: Partitioner) -> None:
        self._registrar = registrar
        self._serializers = serializers
        self._partitioner = partitioner
        # The topics that need `place`. A broker applies murmur2 by itself.
        self.unplaced: set[str] = set()
        # The messages that need `set_framed` before that, and their records.
        self.unframed: list[Unframed] = []
        self._incomplete: list[dict[str, Any]] = []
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
        if key is not None and type(key) is not bytes:
            key = self._registrar.encode(topic, 'key', key)
        if type(value) is not bytes:
            value = self._registrar.encode(topic, 'value', value)
        fields = header_fields(headers)
        record = {'key': key, 'value': value, 'headers': fields,
                  'timestamp_ms': timestamp_ms}
        self.size += _FRAMING_BYTES
        for each in key, value:
            if type(each) is Unframed:
                self.unframed.append(each)
                self._incomplete.append(record)
            elif each:
                self.size += len(each)
        for header in fields:
            self.size += (_FRAMING_BYTES + len(header['name'].encode()) +
                          len(header['value'] or b''))
        last = self.batches[-1] if self.batches else None
        if not last or (last['topic']['name'],
                        last['partition']) != (topic, partition):
            last = self._add_batch(topic, partition)
        last['structured']['records'].append(record)
        if key and partition is None and self._partitioner in CRC32:
            self.unplaced.add(topic)

    def _add_batch(self, topic: str, partition: int | None) -> dict[str, Any]:
        self.batches.append({'topic': {'name': topic}, 'partition': partition,
                             'structured': {'records': []}})
        self.size += _FRAMING_BYTES + len(topic)
        return self.batches[-1]

    def set_framed(self, framed: list[bytes]) -> None:
        """Takes the result of Registrar.frame for `unframed`."""
        for record, message, data in zip(self._incomplete, self.unframed,
                                         framed, strict=True):
            record[message.part] = data
            self.size += len(data)
        self.unframed, self._incomplete = [], []

    def place(self, counts: Mapping[str, int]) -> None:
        """Selects the partitions of keys, given their number in each topic."""
        batches, self.batches = self.batches, []
        for batch in batches:
            topic = batch['topic']['name']
            if batch['partition'] is not None or topic not in self.unplaced:
                self.batches.append(batch)
                continue
            parts: dict[int | None, dict[str, Any]] = {}
            for record in batch['structured']['records']:
                key = record['key']
                partition = None if not key else partition_for_key(
                    key, counts[topic], self._partitioner)
                if partition not in parts:
                    parts[partition] = self._add_batch(topic, partition)
                parts[partition]['structured']['records'].append(record)
        self.unplaced.clear()

    def check_size(self, what: str, hint: str) -> None:
        """A broker may close the connection instead of naming this cause."""
        if self.size <= _BYTES_MAX:
            return
        size = message_class('WriteRequest')(batches=self.batches).ByteSize()
        if size > _BYTES_MAX:
            raise Error(ErrorCode.MESSAGE_TOO_LARGE,
                        f'{what} take {size} bytes, and the limit is '
                        f'{_BYTES_MAX}; they are not committed', hint)
