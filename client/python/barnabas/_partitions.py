"""Names partitions, and selects the partition of a key."""

import struct
import zlib
from typing import Literal, NamedTuple, get_args

# The last two are librdkafka's names for the first two.
Partitioner = Literal['murmur2', 'crc32', 'murmur2_random', 'consistent_random']
CRC32 = ('crc32', 'consistent_random')

_SEED = 0x9747b28c
_FACTOR = 0x5bd1e995
_WORD = 0xffffffff


class TopicPartition(NamedTuple):
    """One partition of a topic. Partitions are numbered from 0."""
    topic: str
    partition: int


def check_partitioner(partitioner: Partitioner) -> None:
    if partitioner not in get_args(Partitioner):
        raise ValueError(
            f"partitioner is {partitioner!r}; pass 'murmur2' to agree with "
            "Kafka's Java client, or 'crc32' to agree with librdkafka")


def partition_for_key(key: bytes, partitions: int,
                      partitioner: Partitioner = 'murmur2') -> int:
    """Returns the partition of `key` in a topic with that many partitions.

    `'murmur2'` agrees with Kafka's Java client, and `'crc32'` with librdkafka.
    With `'crc32'`, producers may send an empty key to any partition.
    """
    if partitioner in CRC32:
        return zlib.crc32(key) % partitions
    if partitioner != 'murmur2':
        check_partitioner(partitioner)
    words, rest = divmod(len(key), 4)
    state = _SEED ^ len(key)
    for word in struct.unpack_from(f'<{words}I', key):
        word = word * _FACTOR & _WORD
        state = (state * _FACTOR ^ (word ^ word >> 24) * _FACTOR) & _WORD
    if rest:
        state ^= int.from_bytes(key[-rest:], 'little')
        state = state * _FACTOR & _WORD
    state = (state ^ state >> 13) * _FACTOR & _WORD
    return ((state ^ state >> 15) & 0x7fffffff) % partitions
