"""The messages of the API, built at import from the descriptors in api.binpb.

Modules that protoc generates work with some versions of protobuf only. They
also register google/rpc globally, where it conflicts with the copy in
googleapis-common-protos. A private descriptor pool has neither problem.
"""

import datetime
import functools
import pkgutil
from typing import Any, Literal

from google.protobuf import (
    any_pb2,
    descriptor_pb2,
    descriptor_pool,
    message_factory,
)

# The classes exist only at run time. The public interface exposes none of them.
Message = Any
Position = Literal['start', 'end'] | int | datetime.datetime
ROUTING_LEADER_ONLY = 1
ROUTING_ANY_BROKER = 2


def _columns_file() -> Message:
    """Declares Columns, which reads a RecordBatch as one list for each field.

    Protobuf merges the occurrences of a singular message, and concatenates
    their repeated fields. Columns has the repeated field `records` as a
    singular one, and each field of a record as a repeated one.
    """
    file = descriptor_pb2.FileDescriptorProto(name='columns.proto',
                                              package='barnabas.python')
    fields = file.message_type.add(name='Fields').field
    for number, (name, kind) in enumerate((
            ('key', 'BYTES'), ('value', 'BYTES'), ('timestamp_ms', 'INT64'),
            ('headers', 'BYTES'), ('offset', 'INT64')), 1):
        fields.add(name=name, number=number, type='TYPE_' + kind,
                   label='LABEL_REPEATED')
    file.message_type.add(name='Columns').field.add(
        name='records', number=1, type='TYPE_MESSAGE', label='LABEL_OPTIONAL',
        type_name='.barnabas.python.Fields')
    return file


def _load_pool() -> Any:
    pool = descriptor_pool.DescriptorPool()
    for module in (any_pb2, descriptor_pb2):
        pool.AddSerializedFile(module.DESCRIPTOR.serialized_pb)
    for file in descriptor_pb2.FileDescriptorSet.FromString(
            pkgutil.get_data(__name__, 'api.binpb')).file:
        pool.AddSerializedFile(file.SerializeToString())
    pool.AddSerializedFile(_columns_file().SerializeToString())
    return pool


def class_factory(pool: Any) -> Any:
    """Returns the function that gives the class for a descriptor."""
    # GetMessageClass exists since protobuf 4.22, GetPrototype until 5.
    return (getattr(message_factory, 'GetMessageClass', None) or
            message_factory.MessageFactory(pool).GetPrototype)


_POOL = _load_pool()
_class_of = class_factory(_POOL)


@functools.cache
def message_class(name: str, package: str = 'barnabas.v1') -> Any:
    return _class_of(_POOL.FindMessageTypeByName(f'{package}.{name}'))


def optional(message: Message, field: str) -> Any:
    """Returns the value of a field, or None if it is absent."""
    return getattr(message, field) if message.HasField(field) else None


@functools.cache
def _enum_words(name: str) -> dict[int, str]:
    zero, *values = _POOL.FindEnumTypeByName('barnabas.v1.' + name).values
    prefix = zero.name.removesuffix('UNSPECIFIED')
    return {each.number: each.name.removeprefix(prefix).lower()
            for each in values}


def enum_word(name: str, number: int) -> str:
    """Returns, for example, 'read' for OPERATION_READ."""
    return _enum_words(name).get(number, 'unknown')


def enum_number(name: str, word: str) -> int:
    words = _enum_words(name)
    for number, known in words.items():
        if word in (known, known.replace('_', '-')):
            return number
    raise ValueError(f'{word!r} is not known; pass one of ' +
                     ', '.join(words.values()))


def readable_end(partition: Message) -> int:
    """Returns the last stable offset; older brokers have only the other one."""
    stable: int | None = optional(partition, 'last_stable_offset')
    return partition.high_watermark if stable is None else stable


def encode_position(position: Position) -> dict[str, int]:
    if isinstance(position, datetime.datetime):
        return {'timestamp_ms': round(position.timestamp() * 1000)}
    if isinstance(position, int) and position >= 0:
        return {'offset': position}
    if position in ('start', 'end'):
        return {str(position): True}
    raise ValueError(f"{position!r} is not a position; pass 'start', 'end', "
                     'an offset or a datetime')


def check_positive(**options: float | None) -> None:
    for name, value in options.items():
        if value is not None and not 0 < value < float('inf'):
            raise ValueError(f'{name} is {value}; pass a finite number above 0')


def check_callable(**options: object) -> None:
    for name, value in options.items():
        if value is not None and not callable(value):
            raise TypeError(f'{name} is {value!r}; pass a function')
