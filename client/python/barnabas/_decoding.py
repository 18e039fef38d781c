"""Decodes keys and values that name a schema. It makes no calls.

storage/record/schema_frame.h describes the frames. A prefix is the first byte
of a frame with the id or the GUID.
"""

import io
import json
import threading
from collections.abc import Callable, Iterator
from typing import Any

from google.protobuf import descriptor_pb2, descriptor_pool

from ._api import Message, class_factory, enum_word
from ._schemas import KeyId, id_or_guid

KEY_HEADER = '__key_schema_id'
VALUE_HEADER = '__value_schema_id'
# These name the original topic in the dead letters of queues and of views.
_ORIGIN_HEADERS = '__dlq.errors.topic', 'barnabas.topic'
_LONG_BYTES = 8
_TOPIC_BYTES_MAX = 249
_PREFIX_BYTES = {b'\0': 5, b'\1': 17}
# A logical type for the values of Avro that take no bytes. They are counted,
# because a few damaged bytes can announce billions of them.
_EMPTY = 'barnabas-empty'
_EMPTY_VALUES_MAX = 10_000
_EMPTY_VALUES_OF_BYTE_MAX = 100
# A logical type for the records of a union that has several records. Their
# values get the full name of the record in BRANCH_FIELD.
BRANCH = 'barnabas-branch'
BRANCH_FIELD = '@type'
_this_thread = threading.local()

StoredHeaders = list[tuple[str, bytes | None]]


def _refuse_constant(name: str) -> None:
    raise ValueError(f'{name} is not JSON')


_JSON = json.JSONDecoder(parse_constant=_refuse_constant)


def decode_json(payload: bytes) -> Any:
    return _JSON.decode(payload.decode().removeprefix('\ufeff'))


class JsonCodec:

    def __init__(self, found: Message) -> None:
        self.root = json.loads(found.found.schema.text)
        self.imports = {each.name: json.loads(each.text)
                        for each in found.imports}

    decode = staticmethod(decode_json)


def _adapt_avro(node: dict[str, Any]) -> dict[str, Any]:
    # Decoding needs no defaults, and fastavro refuses invalid ones.
    node.pop('default', None)
    for place in ('items', 'type') if 'name' in node else ('items',):
        if node.get(place) == 'null':
            node[place] = {'type': 'null', 'logicalType': _EMPTY}
    if (node.get('type') == 'null' or node.get('fields') == [] or
            node.get('size') == 0):
        node['logicalType'] = _EMPTY
    return node


def _count_empty(value: Any, *schemas: Any) -> Any:
    _this_thread.empty_values_left -= 1
    if _this_thread.empty_values_left < 0:
        raise ValueError(f'it has more than {_EMPTY_VALUES_MAX} empty values '
                         f'and {_EMPTY_VALUES_OF_BYTE_MAX} for each byte')
    return value


def _name_branch(value: Any, writer: Any, reader: Any) -> Any:
    value[BRANCH_FIELD] = writer['name']
    return value


def _mark_branches(node: Any, named: dict[str, Any]) -> None:
    """Gives BRANCH to the records in the unions of one field's type."""
    if isinstance(node, dict) and node['type'] in ('array', 'map'):
        _mark_branches(node['items' if node['type'] == 'array' else 'values'],
                       named)
    elif isinstance(node, list):
        records = {}
        for index, each in enumerate(node):
            _mark_branches(each, named)
            branch = named.get(each) if isinstance(each, str) else each
            if branch and branch['type'] in ('record', 'error'):
                records[index] = branch
        for index in records if len(records) > 1 else ():
            # Other uses of the record stay unchanged.
            node[index] = records[index] | {'logicalType': BRANCH}


def _without_times(node: dict[str, Any]) -> dict[str, Any]:
    if node.get('type') in ('int', 'long'):
        node.pop('logicalType', None)
    return _adapt_avro(node)


class AvroCodec:

    def __init__(self, found: Message, times: bool = True) -> None:
        # For values with a time that datetime cannot hold. They keep numbers.
        self._plain = AvroCodec(found, times=False) if times else None
        try:
            import fastavro
        except ImportError as error:
            raise ImportError('reading Avro needs fastavro; install '
                              '"barnabas[avro]"') from error
        for kind in 'null', 'record', 'error', 'fixed':
            fastavro.read.LOGICAL_READERS[f'{kind}-{_EMPTY}'] = _count_empty
        for kind in 'record', 'error':
            fastavro.read.LOGICAL_READERS[f'{kind}-{BRANCH}'] = _name_branch
        self._read = fastavro.schemaless_reader
        # The records, enums and fixed types by their full names.
        self.named: dict[str, Any] = {}
        for each in (*found.imports, found.found.schema):
            schema = json.loads(each.text, object_hook=(
                _adapt_avro if times else _without_times))
            # fastavro keeps the types of other files only for a record.
            self._wrapper: Any = fastavro.parse_schema(
                {'type': 'record', 'name': '_BarnabasWrapper',
                 'fields': [{'name': 'root', 'type': schema}]}, self.named)
        self.root = self._wrapper['fields'][0]['type']
        for each in self.named.values():
            for field in each.get('fields', ()):
                _mark_branches(field['type'], self.named)
        # Confluent's serializers write such a value without its length.
        self._is_bytes = (self.root['type'] if isinstance(self.root, dict)
                          else self.root) == 'bytes'
        if self._is_bytes:
            self.root = 'bytes'

    def decode(self, payload: bytes) -> Any:
        if self._is_bytes:
            return payload
        _this_thread.empty_values_left = (
            _EMPTY_VALUES_MAX + _EMPTY_VALUES_OF_BYTE_MAX * len(payload))
        stream = io.BytesIO(payload)
        try:
            wrapped: Any = self._read(stream, self._wrapper, None)
        except (EOFError, IndexError) as error:
            raise ValueError('it does not fit its Avro schema') from error
        except (OverflowError, ValueError):
            if self._plain is None:
                raise
            return self._plain.decode(payload)
        if stream.read(1):
            raise ValueError('bytes remain after its Avro value')
        return wrapped['root']


class ProtobufCodec:

    def __init__(self, found: Message) -> None:
        # Each version needs its own pool, because the names are equal.
        pool = descriptor_pool.DescriptorPool()
        class_of = class_factory(pool)
        files = descriptor_pb2.FileDescriptorSet.FromString(
            found.descriptor_set).file
        for file in files:
            pool.AddSerializedFile(file.SerializeToString())
        # The classes by their message indexes.
        self.classes: dict[tuple[int, ...], Any] = {}

        def add(messages: Any, scope: str, path: tuple[int, ...]) -> None:
            for index, each in enumerate(messages):
                name = f'{scope}.{each.name}'.lstrip('.')
                self.classes[(*path, index)] = class_of(
                    pool.FindMessageTypeByName(name))
                add(each.nested_type, name, (*path, index))
            # Clients disagree about the places of the entries of maps. No
            # record is such an entry, so its index counts declared messages.
            declared = [index for index, each in enumerate(messages)
                        if not each.options.map_entry]
            for index, each in enumerate(messages):
                if each.options.map_entry and declared:
                    self.classes[(*path, index)] = self.classes[
                        (*path, declared[min(index, len(declared) - 1)])]
        add(files[-1].message_type, files[-1].package, ())

    def take_class(self, data: bytes) -> tuple[Any, bytes]:
        """Returns the class that the indexes select, and the remaining data."""
        path: tuple[int, ...] = ()
        numbers = _read_zigzag(data)
        count, end = next(numbers, (-1, 0))
        if count == 0:
            path = (0,)
        while len(path) < count and (not path or path in self.classes):
            index, end = next(numbers, (-1, 0))
            path += (index,)
        if path not in self.classes:
            # KafkaJS's registry client writes the first message without
            # indexes. It then begins with a tag, which is at least 8.
            if self.classes and (not data or data[0] >= 8):
                return self.classes[0,], data
            raise ValueError('its indexes name no message of its schema')
        return self.classes[path], data[end:]


def _read_zigzag(data: bytes) -> Iterator[tuple[int, int]]:
    """Yields each number with the position after it."""
    number = shift = 0
    for end, byte in enumerate(data, 1):
        number, shift = number | (byte & 0x7f) << shift, shift + 7
        if byte < 0x80:
            yield number >> 1 ^ -(number & 1), end
            number = shift = 0
        elif shift > 64:
            return


Codec = AvroCodec | JsonCodec | ProtobufCodec
_CODECS: dict[str, Callable[[Message], Codec]] = {
    'avro': AvroCodec, 'json': JsonCodec, 'protobuf': ProtobufCodec}


def make_codec(found: Message) -> Codec | str:
    """Takes a GetSchemaResponse. A text says why the schema is unusable."""
    try:
        return _CODECS[enum_word('SchemaType', found.found.schema.type)](found)
    except ImportError:
        raise
    except Exception as error:
        return f'schema {found.found.id} cannot be parsed: {error!r}'


def not_registered(prefix: bytes) -> str:
    return f'the registry has no readable schema {id_or_guid(prefix)}'


# The prefix, the indexes if they are in a header, and the payload.
Frame = tuple[bytes, bytes | None, bytes]


def frame_of(data: bytes, headers: StoredHeaders, header: str) -> Frame | None:
    for name, content in reversed(headers):
        if name == header and content is not None:
            size = _PREFIX_BYTES.get(content[:1])
            return ((content[:size], content[size:], data)
                    if size and len(content) >= size else None)
    return None if len(data) < 5 or data[0] else (data[:5], None, data[5:])


def key_stays(topic: str, key: bytes, headers: StoredHeaders,
              is_own: Callable[[KeyId], bool], failed: bool = False) -> bool:
    """Whether a key remains bytes, without an error.

    Call it before decoding the key, and with `failed` after an error. A number
    of Java's LongSerializer can begin like a frame. The rule is that of
    tools/cli/records/schema_cache.h.
    """
    if not (frame := frame_of(key, headers, KEY_HEADER)):
        return failed and len(key) == _LONG_BYTES
    prefix, indexes, _ = frame
    if not failed and (len(key) != _LONG_BYTES or indexes is not None):
        return False
    sources = [(content or b'')[:_TOPIC_BYTES_MAX].decode(errors='replace')
               for name, content in headers if name in _ORIGIN_HEADERS]
    return not is_own(KeyId(prefix, (*sources[:1], topic)))


def decode_frame(frame: Frame, codec: Codec | str, wanted: Any) -> Any:
    """Returns the value. `wanted` is a generated class of Protobuf, or None."""
    _, indexes, payload = frame
    if isinstance(codec, str):
        if wanted or not payload.startswith(b'{'):
            raise LookupError(codec)
        return decode_json(payload)
    if not isinstance(codec, ProtobufCodec):
        if wanted:
            raise TypeError('its schema is not of the type Protobuf')
        return codec.decode(payload)
    written, rest = codec.take_class(payload if indexes is None else indexes)
    if wanted and wanted.DESCRIPTOR.full_name != written.DESCRIPTOR.full_name:
        raise TypeError(f'it is a {written.DESCRIPTOR.full_name}, not a '
                        f'{wanted.DESCRIPTOR.full_name}')
    return (wanted or written).FromString(rest if indexes is None else payload)
