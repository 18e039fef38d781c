"""The values of the schema registry, and the calls that several clients use."""

import dataclasses
import uuid
from collections.abc import Mapping
from typing import Any, NamedTuple

from ._api import Message, enum_number, enum_word
from ._cluster import Cluster
from ._error_code import ErrorCode
from ._errors import Error, NotFoundError, PermissionDeniedError

# How many of the newest versions of a subject a client examines.
VERSIONS_MAX = 50


@dataclasses.dataclass(frozen=True)
class Schema:
    """The text of a schema, and the registered schemas that it uses."""
    # 'avro', 'protobuf' or 'json'.
    type: str
    text: str
    # The subject and version for each import, Avro name or `$ref`.
    references: Mapping[str, tuple[str, int]] = dataclasses.field(
        default_factory=dict)


@dataclasses.dataclass(frozen=True)
class SchemaVersion:
    """One version of a subject in the schema registry."""
    subject: str
    version: int
    id: int
    guid: str
    deleted: bool


@dataclasses.dataclass(frozen=True)
class Incompatibility:
    """One reason why a schema cannot follow an earlier `version`."""
    version: int
    field: str
    message: str
    remedy: str


class KeyId(NamedTuple):
    """The prefix of a key, and the topics whose subjects it may belong to."""
    prefix: bytes
    topics: tuple[str, ...]


def encode_schema(schema: Schema) -> dict[str, Any]:
    return {'type': enum_number('SchemaType', schema.type), 'text': schema.text,
            'references': [
                {'name': name, 'subject': subject, 'version': version}
                for name, (subject, version) in schema.references.items()]}


def decode_schema(schema: Message) -> Schema:
    return Schema(enum_word('SchemaType', schema.type), schema.text,
                  {each.name: (each.subject, each.version)
                   for each in schema.references})


def decode_version(found: Message) -> SchemaVersion:
    return SchemaVersion(found.subject, found.version, found.id, found.guid,
                         found.deleted)


def id_prefix(number: int) -> bytes:
    return number.to_bytes(5, 'big')


def guid_prefix(guid: str) -> bytes:
    return b'\1' + uuid.UUID(guid).bytes


def id_or_guid(prefix: bytes) -> int | str:
    return (str(uuid.UUID(bytes=prefix[1:])) if prefix[0]
            else int.from_bytes(prefix[1:], 'big', signed=True))


def fetch_schema(cluster: Cluster, timeout: float, prefix: bytes) -> Message:
    """Returns a GetSchemaResponse with all that a decoder needs."""
    key: dict[str, Any] = {'guid' if prefix[0] else 'id': id_or_guid(prefix)}
    return cluster.call('Schemas/GetSchema', timeout, with_imports=True,
                        format='SCHEMA_FORMAT_SERIALIZED', **key)


def list_versions(cluster: Cluster, timeout: float,
                  **fields: Any) -> list[Message]:
    versions: list[Message] = []
    token = ''
    while True:
        page = cluster.call('Schemas/ListSchemas', timeout, page_token=token,
                            **fields)
        versions += page.versions
        if not (token := page.next_page_token):
            return versions


def means_absent(error: Error) -> bool:
    """Whether something is missing or hidden, or the cluster is too old."""
    return (isinstance(error, NotFoundError | PermissionDeniedError) or
            error.code == ErrorCode.UNSUPPORTED_FEATURE)


def _further_key_subjects(cluster: Cluster, timeout: float,
                          topic: str) -> set[str]:
    try:
        settings = {each.key: each.value for each in cluster.call(
            'ConfigAdmin/DescribeConfig', timeout,
            scope={'kind': 'SCOPE_KIND_TOPIC', 'name': topic}).settings}
    except Error as error:
        # A reader needs no right to the settings, and the original topic of a
        # dead letter may not exist.
        if means_absent(error) or error.code == ErrorCode.INVALID_TOPIC_NAME:
            return set()
        raise
    # The broker then applies the subjects only to values.
    if settings.get('schema.validation') == 'value':
        return set()
    return {each.strip()
            for each in settings.get('schema.subjects', '').split(',')}


def is_own_key_id(cluster: Cluster, timeout: float, key: KeyId) -> bool:
    """Whether the id is in TOPIC-key or in the setting schema.subjects."""
    try:
        number = (fetch_schema(cluster, timeout, key.prefix).found.id
                  if key.prefix[0] else int(id_or_guid(key.prefix)))
        subjects = {each.subject for each in list_versions(
            cluster, timeout, id=number, include_deleted=True)
                    } if number > 0 else set()
    except Error as error:
        if means_absent(error):
            return False
        raise
    # Settings need a controller, which the usual subject does not.
    return bool(subjects) and (
        any(topic + '-key' in subjects for topic in key.topics) or
        any(subjects & _further_key_subjects(cluster, timeout, topic)
            for topic in key.topics))
