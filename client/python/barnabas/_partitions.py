"""Names partitions, and selects the partition of a key as Kafka does."""

import struct
from typing import NamedTuple

_SEED = 0x9747b28c
_FACTOR = 0x5bd1e995
_WORD = 0xffffffff


class TopicPartition(NamedTuple):
    topic: str
    partition: int


def partition_for_key(key: bytes, partitions: int) -> int:
    """Returns the positive murmur2 hash of `key` modulo `partitions`."""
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
