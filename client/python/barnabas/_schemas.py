"""The values of the schema registry, and the calls that several clients use."""

import dataclasses
import uuid
from collections.abc import Mapping
from typing import Any

from ._api import Message, enum_number, enum_word
from ._cluster import Cluster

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
