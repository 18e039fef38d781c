"""Names partitions, and selects the partition of a key as Kafka does."""

import functools
import struct
from typing import NamedTuple

_SEED = 0x9747b28c
_FACTOR = 0x5bd1e995
_WORD = 0xffffffff
_CACHED_KEY_BYTES_MAX = 64


class TopicPartition(NamedTuple):
    topic: str
    partition: int


def _hash(key: bytes) -> int:
    words, rest = divmod(len(key), 4)
    state = _SEED ^ len(key)
    for word in struct.unpack_from(f'<{words}I', key):
        word = word * _FACTOR & _WORD
        state = (state * _FACTOR ^ (word ^ word >> 24) * _FACTOR) & _WORD
    if rest:
        state ^= int.from_bytes(key[-rest:], 'little')
        state = state * _FACTOR & _WORD
    state = (state ^ state >> 13) * _FACTOR & _WORD
    return (state ^ state >> 15) & 0x7fffffff


# Hashing takes as long as the rest of `send`, and keys usually repeat.
_cached_hash = functools.lru_cache(1 << 14)(_hash)


def partition_for_key(key: bytes, partitions: int) -> int:
    """Returns the positive murmur2 hash of `key` modulo `partitions`."""
    if type(key) is bytes and len(key) <= _CACHED_KEY_BYTES_MAX:
        return _cached_hash(key) % partitions
    return _hash(key) % partitions
