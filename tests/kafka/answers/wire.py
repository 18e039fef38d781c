"""A client of Kafka's protocol that sends exactly the requests it is given.

It reads the layout of the messages from the jar of Kafka's Java client, so it
shares nothing with the broker's codec. A message is a dictionary whose keys are
the names of the fields in snake_case. Missing fields get their defaults, and
fields that the version lacks are not sent.
"""

import dataclasses
import functools
import io
import json
import re
import select
import socket
import struct
import uuid
import zipfile

from kafka import installed

PATIENCE_S = 30
NO_ID = uuid.UUID(int=0)
_NUMBERS = {'bool': struct.Struct('?'), 'int8': struct.Struct('b'),
            'int16': struct.Struct('>h'), 'int32': struct.Struct('>i'),
            'int64': struct.Struct('>q'), 'uint16': struct.Struct('>H'),
            'float64': struct.Struct('>d')}


class Closed(Exception):
    """The broker has closed the connection."""


@dataclasses.dataclass
class Field:
    name: str
    # Of the field, or of its elements.
    type: str
    is_array: bool
    versions: range
    tag: int | None
    nullable: bool
    default: object
    # Of a structure.
    fields: list


@dataclasses.dataclass
class Api:
    name: str
    key: int
    versions: range
    flexible: range
    request: list
    response: list


class Message(dict):
    """A decoded structure. `fields` lists what its version has."""

    fields = ()

    def __getattr__(self, name):
        return self[name]


@dataclasses.dataclass
class Numbered:
    """A long array, which is encoded quickly.

    In each copy of `element`, '######' and INDEX become the number of the copy.
    """

    INDEX = int.from_bytes(b'$$$$', 'big')
    count: int
    element: object


def _versions(text):
    if text == 'none':
        return range(0)
    if text.endswith('+'):
        return range(int(text[:-1]), 2**15)
    bounds = text.split('-')
    return range(int(bounds[0]), int(bounds[-1]) + 1)


def _default(kind, text):
    if text == 'null':
        return None
    if kind.startswith('[]'):
        return []
    if kind == 'bool':
        return text == 'true'
    if kind in _NUMBERS:
        return int(text or '0', 0)
    return {'string': text, 'bytes': b'', 'uuid': NO_ID}.get(kind)


def _fields(described, common):
    fields = []
    for field in described:
        kind = field['type'].removeprefix('[]')
        fields.append(Field(
            re.sub('(?<=.)([A-Z])', r'_\1', field['name']).lower(), kind,
            kind != field['type'], _versions(field['versions']),
            field.get('tag'), 'nullableVersions' in field,
            _default(field['type'], str(field.get('default', ''))),
            _fields(field.get('fields', common.get(kind, ())), common)))
    return fields


@functools.cache
def api(name):
    """Returns the API of that name, such as 'Produce'."""
    layouts = []
    with zipfile.ZipFile(installed.clients_jar()) as jar:
        for side in ('Response', 'Request'):
            text = jar.read(f'common/message/{name}{side}.json').decode()
            message = json.loads(re.sub(r'(?m)^\s*//.*$', '', text))
            layouts.append(_fields(message['fields'], {
                common['name']: common['fields']
                for common in message.get('commonStructs', ())}))
    versions = _versions(message['validVersions'])
    if message.get('latestVersionUnstable'):
        versions = versions[:-1]
    if name == 'AddPartitionsToTxn':
        # Only Kafka's brokers send the later versions.
        versions = versions[:4]
    return Api(name, message['apiKey'], versions,
               _versions(message['flexibleVersions']), *layouts[::-1])


def varint(number):
    encoded = bytearray()
    while number >= 0x80:
        encoded.append(number & 0x7f | 0x80)
        number >>= 7
    return bytes(encoded) + bytes([number])


def _to_bytes(text):
    # Invalid UTF-8 is written as in file names: '\udcff' is the byte 0xff.
    return text.encode(errors='surrogateescape')


@dataclasses.dataclass
class _Writer:
    version: int
    flexible: bool

    def length(self, length, kind='int32'):
        if self.flexible:
            return varint(length + 1)
        return _NUMBERS[kind].pack(length)

    def single(self, field, value):
        if field.type in _NUMBERS:
            return _NUMBERS[field.type].pack(value)
        if field.type == 'uuid':
            return value.bytes
        if field.fields:
            return self.structure(field.fields, value)
        kind = 'int16' if field.type == 'string' else 'int32'
        if value is None:
            return self.length(-1, kind)
        data = _to_bytes(value) if isinstance(value, str) else value
        return self.length(len(data), kind) + data

    def field(self, field, value):
        if not field.is_array:
            if field.fields and field.nullable:
                return (b'\xff' if value is None
                        else b'\1' + self.single(field, value))
            return self.single(field, value)
        if value is None:
            return self.length(-1)
        if isinstance(value, Numbered):
            element = self.single(field, value.element)
            if b'######' not in element and b'$$$$' not in element:
                return self.length(value.count) + element * value.count
            return self.length(value.count) + b''.join(
                element.replace(b'######', b'%06d' % i).replace(
                    b'$$$$', i.to_bytes(4, 'big')) for i in range(value.count))
        return self.length(len(value)) + b''.join(
            self.single(field, element) for element in value)

    def structure(self, fields, values):
        unknown = values.keys() - {field.name for field in fields}
        assert not unknown, unknown
        plain, tagged = [], []
        for field in fields:
            if self.version not in field.versions:
                continue
            if field.tag is None:
                plain.append(
                    self.field(field, values.get(field.name, field.default)))
            elif field.name in values:
                data = self.field(field, values[field.name])
                tagged.append(varint(field.tag) + varint(len(data)) + data)
        if self.flexible:
            plain += [varint(len(tagged)), *tagged]
        return b''.join(plain)


@dataclasses.dataclass
class _Reader:
    version: int
    flexible: bool
    stream: io.BytesIO

    def bytes(self, size):
        data = self.stream.read(size)
        assert len(data) == size, 'the response ends early'
        return data

    def integer(self, kind):
        return _NUMBERS[kind].unpack(self.bytes(_NUMBERS[kind].size))[0]

    def varint(self):
        byte, = self.bytes(1)
        return byte if byte < 0x80 else byte & 0x7f | self.varint() << 7

    def length(self, field, kind='int32'):
        length = self.varint() - 1 if self.flexible else self.integer(kind)
        assert length >= 0 or field.nullable, f'{field.name} is null'
        return length

    def single(self, field):
        if field.type in _NUMBERS:
            return self.integer(field.type)
        if field.type == 'uuid':
            return uuid.UUID(bytes=self.bytes(16))
        if field.fields:
            return self.structure(field.fields)
        is_text = field.type == 'string'
        length = self.length(field, 'int16' if is_text else 'int32')
        if length < 0:
            return None
        assert not is_text or length < 2**15, f'{field.name} is too long'
        data = self.bytes(length)
        return data.decode(errors='surrogateescape') if is_text else data

    def field(self, field):
        if field.is_array:
            count = self.length(field)
            if count < 0:
                return None
            return [self.single(field) for _ in range(count)]
        if field.fields and field.nullable and self.integer('int8') < 0:
            return None
        return self.single(field)

    def structure(self, fields):
        message = Message({field.name: field.default for field in fields})
        message.fields = [f for f in fields if self.version in f.versions]
        for field in message.fields:
            if field.tag is None:
                message[field.name] = self.field(field)
        for _ in range(self.varint() if self.flexible else 0):
            tag, size = self.varint(), self.varint()
            end = self.stream.tell() + size
            field, = [field for field in message.fields if field.tag == tag]
            message[field.name] = self.field(field)
            assert self.stream.tell() == end, f'the size of {field.name}'
        return message


def body(name, version, /, **fields):
    """Returns a request without its header."""
    return _Writer(version, version in api(name).flexible).structure(
        api(name).request, fields)


def header(key, version, flexible, correlation_id=0, client_id='test'):
    text = b'' if client_id is None else _to_bytes(client_id)
    length = -1 if client_id is None else len(text)
    return (struct.pack('>hhih', key, version, correlation_id, length) + text +
            b'\0' * flexible)


def frame(data):
    return struct.pack('>i', len(data)) + data


@dataclasses.dataclass
class Request:
    api: Api
    # Of the response too, unless the caller changes it.
    version: int
    correlation_id: int
    # With size and header.
    bytes: bytes


class Connection:
    """Calls use the newest version of an API, unless they name another."""

    def __init__(self, address, client_id='test'):
        host, port = address.rsplit(':', 1)
        self.socket = socket.create_connection((host, int(port)), PATIENCE_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._client_id = client_id
        self._requests = 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def encode(self, name, version=None, raw=None, /, **fields):
        """Returns a request. `raw` replaces the bytes after the header."""
        called = api(name)
        version = called.versions[-1] if version is None else version
        self._requests += 1
        head = header(called.key, version, version in called.flexible,
                      self._requests, self._client_id)
        rest = body(name, version, **fields) if raw is None else raw
        return Request(called, version, self._requests, frame(head + rest))

    def write(self, data):
        try:
            self.socket.sendall(data)
        except ConnectionError as error:
            raise Closed from error

    def send(self, *arguments, **fields):
        """Takes the arguments of `encode`. Pass the result to `receive`."""
        request = self.encode(*arguments, **fields)
        self.write(request.bytes)
        return request

    def read(self, size):
        data = bytearray()
        while len(data) < size:
            try:
                piece = self.socket.recv(min(size - len(data), 2**20))
            except ConnectionError as error:
                raise Closed from error
            if not piece:
                raise Closed
            data += piece
        return data

    def read_response(self):
        return self.read(int.from_bytes(self.read(4), 'big'))

    def receive(self, request):
        """Reads the next response, which must be that to `request`."""
        data = self.read_response()
        reader = _Reader(request.version,
                         request.version in request.api.flexible,
                         io.BytesIO(data))
        answered = reader.integer('int32')
        assert answered == request.correlation_id, (
            f'response {answered} instead of {request.correlation_id}')
        if reader.flexible and request.api.name != 'ApiVersions':
            assert reader.varint() == 0, 'tagged fields in the header'
        response = reader.structure(request.api.response)
        assert not reader.stream.read(), 'bytes after the response'
        return response

    def call(self, *arguments, **fields):
        return self.receive(self.send(*arguments, **fields))

    def is_readable(self, patience_s=0):
        """Whether a response or the end of the connection arrives in time."""
        poller = select.poll()
        poller.register(self.socket, select.POLLIN)
        return bool(poller.poll(patience_s * 1000))

    def ends(self):
        """Waits for the next byte. Returns whether the end comes instead."""
        try:
            self.read(1)
        except Closed:
            return True
        return False
