"""Registrar: puts the id of its schema before each Protobuf message.

`encode` never waits. Without an id it returns an Unframed message, which the
caller passes to `frame` at a point where it may block.
"""

import base64
from typing import Any, NamedTuple

from google.protobuf import descriptor_pb2, message

from ._api import Message
from ._cluster import Cluster
from ._errors import NotFoundError, PermissionDeniedError
from ._offsets import count_partitions
from ._schemas import VERSIONS_MAX, fetch_schema, id_prefix, list_versions
from ._wire import to_bytes, varint

_BUILT_IN = ('google/protobuf/', 'google/type/', 'confluent/')
_PREFIXES_MAX = 10_000

_References = list[dict[str, Any]]


class Unframed(NamedTuple):
    topic: str
    # 'key' or 'value'.
    part: str
    descriptor: Any
    payload: bytes


def _proto_of(file: Any) -> Message:
    return descriptor_pb2.FileDescriptorProto.FromString(file.serialized_pb)


def _imports_of(file: Any) -> list[Any]:
    return [each for each in file.dependencies
            if not each.name.startswith(_BUILT_IN)]


def _encode_indexes(descriptor: Any) -> bytes:
    """Returns the path from its file to a message, as zigzag numbers."""
    file = _proto_of(descriptor.file)
    scope, path = file.message_type, []
    for name in descriptor.full_name.removeprefix(
            file.package + '.').split('.'):
        path.append([each.name for each in scope].index(name))
        scope = scope[path[-1]].nested_type
    return b'\0' if path == [0] else b''.join(
        varint(2 * number) for number in (len(path), *path))


def _types_in(file: Message) -> list[Message]:
    """Removes the JSON names, which only some generators write."""
    messages = list(file.message_type)
    for each in messages:
        messages += each.nested_type
        for field in (*each.field, *each.extension):
            field.ClearField('json_name')
    return [*file.message_type, *file.enum_type]


class _Registration:
    """The calls for one file and its imports."""

    def __init__(self, cluster: Cluster, timeout: float,
                 registers: bool) -> None:
        self._cluster = cluster
        self._timeout = timeout
        self._registers = registers
        # The versions of the imports so far, by path.
        self._versions: dict[str, int] = {}

    def find_id(self, subject: str, file: Any) -> int:
        try:
            references = self._find_references(file)
        except (PermissionDeniedError, NotFoundError):
            if not (references := self._reuse_references(subject, file)):
                raise
        return self._find_version(subject, file, references).id

    def _find_references(self, file: Any) -> _References:
        for each in _imports_of(file):
            if each.name not in self._versions:
                self._versions[each.name] = self._find_version(
                    each.name, each, self._find_references(each)).version
        return [{'name': each.name, 'subject': each.name,
                 'version': self._versions[each.name]}
                for each in _imports_of(file)]

    def _find_version(self, subject: str, file: Any,
                      references: _References) -> Message:
        schema = {'type': 'SCHEMA_TYPE_PROTOBUF', 'references': references,
                  'text': base64.b64encode(file.serialized_pb).decode()}
        # A lookup needs only the right to read the subject.
        try:
            return self._cluster.call(
                'Schemas/GetSchema', self._timeout, subject=subject,
                equal_to=schema, accept_similar=not self._registers).found
        except (NotFoundError, PermissionDeniedError):
            if not self._registers:
                raise
        return self._cluster.call('Schemas/RegisterSchema', self._timeout,
                                  subject=subject, schema=schema).registered

    def _reuse_references(self, subject: str, file: Any) -> _References:
        """Returns the references of a version that has the same imports.

        The right to write a topic gives access to imports only in this way.
        """
        files = _imports_of(file)
        direct = {each.name for each in files}
        for each in files:
            files += [other for other in _imports_of(each)
                      if other not in files]
        try:
            versions = list_versions(self._cluster, self._timeout,
                                     subject=subject)
        except NotFoundError:
            return []
        for version in reversed(versions[-VERSIONS_MAX:]):
            found = fetch_schema(self._cluster, self._timeout,
                                 id_prefix(version.id))
            stored = {each.name: _types_in(each)
                      for each in descriptor_pb2.FileDescriptorSet.FromString(
                          found.descriptor_set).file}
            references = [each for each in found.found.schema.references
                          if each.name in direct]
            if len(references) == len(direct) and all(
                    stored.get(each.name) == _types_in(_proto_of(each))
                    for each in files):
                return references
        return []


class Registrar:
    """Thread-safe, because registering a schema twice returns the same id."""

    def __init__(self, registers: bool) -> None:
        self._registers = registers
        # The id and the indexes, by topic, part and type of the message.
        self._prefixes: dict[tuple[str, str, Any], bytes] = {}

    def encode(self, topic: str, part: str,
               value: Any) -> bytes | Unframed | None:
        if type(value) is str:
            return value.encode()
        if not isinstance(value, message.Message):
            return to_bytes(part, value)
        use = topic, part, value.DESCRIPTOR
        # Equal keys must have equal bytes, also if they contain a map.
        payload = value.SerializeToString(deterministic=part == 'key')
        prefix = self._prefixes.get(use)
        return prefix + payload if prefix else Unframed(*use, payload)

    def frame(self, cluster: Cluster, timeout: float,
              messages: list[Unframed]) -> list[bytes]:
        """Returns the bytes to store. It blocks."""
        framed = []
        for topic, part, descriptor, payload in messages:
            if not (prefix := self._prefixes.get((topic, part, descriptor))):
                # A misspelled topic must not get a subject.
                count_partitions(cluster, [topic], timeout)
                calls = _Registration(cluster, timeout, self._registers)
                number = calls.find_id(f'{topic}-{part}', descriptor.file)
                prefix = id_prefix(number) + _encode_indexes(descriptor)
                if len(self._prefixes) >= _PREFIXES_MAX:
                    self._prefixes.clear()
                self._prefixes[topic, part, descriptor] = prefix
            framed.append(prefix + payload)
        return framed
