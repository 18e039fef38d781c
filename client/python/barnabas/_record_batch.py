"""Encodes compressed batches in Kafka's RecordBatch format of version 2.

storage/record/README.md describes the format. Only the producer needs it,
because brokers decompress the records for consumers and readers.
"""

import functools
import importlib
import struct
from collections.abc import Callable
from typing import Any, Literal

from ._error_code import ErrorCode
from ._errors import Error
from ._wire import decode_columns, parse_records, varint

Compression = Literal['gzip', 'snappy', 'lz4', 'zstd']

# The number in the attributes, the module, and how to compress with it. Java
# reads only lz4 frames with independent blocks.
_CODECS: dict[str, tuple[int, str, Callable[[Any, bytes], bytes]]] = {
    'gzip': (1, 'gzip', lambda module, data: module.compress(data, 6)),
    'snappy': (2, 'cramjam',
               lambda module, data: bytes(module.snappy.compress_raw(data))),
    'lz4': (3, 'lz4.frame',
            lambda module, data: module.compress(data, block_linked=False)),
    'zstd': (4, 'zstandard', lambda module, data: module.compress(data, 3)),
}
_BEFORE_CHECKSUM = struct.Struct('>qiibI')
_AFTER_CHECKSUM = struct.Struct('>hiqqqhii')
# The batch length counts the leader epoch, the magic byte and the checksum.
_COUNTED_BYTES = 9
_CASTAGNOLI = 0x82f63b78
_WORD = 0xffffffff


def _shift(state: int, bits: int) -> int:
    for _ in range(bits):
        state = state >> 1 ^ (_CASTAGNOLI if state & 1 else 0)
    return state


@functools.cache
def _fold_factor(bits: int) -> int:
    """Returns x^bits modulo the polynomial, for a power of two."""
    if bits <= 64:
        return _shift(1 << 31, bits)
    half = _fold_factor(bits // 2)
    return _shift(_multiply(half, half) << 1, 32)


def _multiply(value: int, factor: int) -> int:
    """Multiplies without carries."""
    product = 0
    for bit in range(32):
        if factor >> bit & 1:
            product ^= value << bit
    return product


def portable_crc32c(data: bytes) -> int:
    """Folds the data as one integer, which is faster than a loop over bytes."""
    bits = 8 * len(data)
    value = int.from_bytes(data, 'little') ^ _WORD
    while bits > 256:
        # The first `head` bits move forward by `distance`, onto the others.
        distance = 1 << (bits // 2).bit_length() - 1
        head = distance - 32
        folded = _multiply(value & (1 << head) - 1, _fold_factor(distance))
        value = value >> head ^ folded << 1
        bits -= head
    return _shift(value, bits) ^ _WORD


@functools.cache
def _find_crc32c() -> Callable[[bytes], int]:
    try:
        return importlib.import_module('google_crc32c').value
    except ImportError:
        return portable_crc32c


@functools.lru_cache(1 << 14)
def _varint(number: int) -> bytes:
    return varint(number << 1 ^ number >> 63)


def _sized(data: bytes | None) -> bytes:
    return b'\1' if data is None else _varint(len(data)) + data


class BatchEncoder:
    """Raises when it is created if the library of the codec is missing."""

    def __init__(self, compression: Compression) -> None:
        if compression not in _CODECS:
            raise ValueError(f'compression is {compression!r}; pass None or '
                             f'one of {", ".join(map(repr, _CODECS))}')
        self._attributes, name, compress = _CODECS[compression]
        try:
            self._compress = functools.partial(compress,
                                               importlib.import_module(name))
        except ImportError as error:
            raise Error(
                ErrorCode.UNSUPPORTED_COMPRESSION,
                f'{compression} needs the extra [{compression}] of this '
                f'package: {error}',
                f'pip install {name.split(".")[0]} google-crc32c') from None
        self._crc32c = _find_crc32c()

    def encode(self, records: list[bytes], producer_id: int,
               producer_epoch: int, base_sequence: int) -> bytes:
        """Takes the records of a Batch."""
        _, times, keys, values, headers = decode_columns(parse_records(records))
        parts: list[bytes] = []
        for index, (time, key, value, pairs) in enumerate(
                zip(times, keys, values, headers, strict=True)):
            body = b''.join((b'\0', _varint(time - times[0]), _varint(index),
                             _sized(key), _sized(value), _varint(len(pairs))))
            for name, content in pairs:
                body += _sized(name.encode()) + _sized(content)
            parts += _varint(len(body)), body
        checked = _AFTER_CHECKSUM.pack(
            self._attributes, len(records) - 1, times[0], max(times),
            producer_id, producer_epoch, base_sequence,
            len(records)) + self._compress(b''.join(parts))
        return _BEFORE_CHECKSUM.pack(0, len(checked) + _COUNTED_BYTES, -1, 2,
                                     self._crc32c(checked)) + checked
