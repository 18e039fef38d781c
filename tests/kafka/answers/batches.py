"""Builds record batches, also invalid ones, and reads their headers."""

import collections
import gzip
import struct

from kafka.answers.wire import varint

# The timestamp of a record, unless a test chooses it: November 2023.
TIME = 1_700_000_000_000
CODECS = {'none': 0, 'gzip': 1, 'snappy': 2, 'lz4': 3, 'zstd': 4}
APPEND_TIME, TRANSACTIONAL, CONTROL = 0x08, 0x10, 0x20
_FRONT = struct.Struct('>qiibI')
_CHECKED = struct.Struct('>hiqqqhii')
HEADER_BYTES = _FRONT.size + _CHECKED.size

Batch = collections.namedtuple('Batch', (
    'base_offset length leader_epoch magic crc attributes last_offset_delta '
    'base_timestamp max_timestamp producer_id producer_epoch sequence count '
    'bytes'))


def _crc_entry(value):
    for _ in range(8):
        value = value >> 1 ^ (0x82f63b78 if value & 1 else 0)
    return value


_CRC_TABLE = [_crc_entry(byte) for byte in range(256)]


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc = _CRC_TABLE[crc & 0xff ^ byte] ^ crc >> 8
    return crc ^ 0xffffffff


def _signed(number):
    return varint(number << 1 ^ number >> 63)


def _sized(data):
    return _signed(-1) if data is None else _signed(len(data)) + data


def record(offset_delta=0, time_delta=0, key=b'key', value=b'value'):
    return _sized(b'\0' + _signed(time_delta) + _signed(offset_delta) +
                  _sized(key) + _sized(value) + _signed(0))


def _compress(codec, data):
    """Except for gzip, the result is one block that stores `data` as it is."""
    if codec == 'gzip':
        # The header is written here, because it differs between Pythons.
        return b'\x1f\x8b\x08' + bytes(7) + gzip.compress(data, 0)[10:]
    if codec == 'snappy':
        return (varint(len(data)) + b'\xf4' +
                struct.pack('<H', len(data) - 1) + data)
    if codec == 'lz4':
        return (bytes.fromhex('04224d18604082') +
                struct.pack('<I', len(data) | 1 << 31) + data + bytes(4))
    if codec == 'zstd':
        return (bytes.fromhex('28b52ffd0058') +
                (len(data) << 3 | 1).to_bytes(3, 'little') + data)
    return data


def batch(times=(TIME,), *, key=b'key', value=b'value', codec='none',
          producer=(-1, -1, -1), payload=None, **header):
    """Returns a batch with one record for each of `times`.

    `producer` is id, epoch and sequence. `payload` replaces the bytes after
    the header, and `header` replaces fields of Batch.
    """
    if payload is None:
        payload = _compress(codec, b''.join(
            record(i, time - times[0], key, value)
            for i, time in enumerate(times)))
    fields = Batch(0, HEADER_BYTES - 12 + len(payload), -1, 2, None,
                   CODECS[codec], len(times) - 1, times[0], max(times),
                   *producer, len(times), None)._replace(**header)
    checked = _CHECKED.pack(*fields[5:13]) + payload
    crc = crc32c(checked) if fields.crc is None else fields.crc
    return _FRONT.pack(*fields[:4], crc) + checked


def split(records):
    """Returns the batches of a fetch. Kafka may end with a part of one."""
    found, begin = [], 0
    while len(records) - begin >= HEADER_BYTES:
        front = _FRONT.unpack_from(records, begin)
        end = begin + 12 + front[1]
        if end > len(records):
            break
        found.append(Batch(
            *front, *_CHECKED.unpack_from(records, begin + _FRONT.size),
            records[begin:end]))
        begin = end
    return found


def is_intact(stored):
    return stored.crc == crc32c(stored.bytes[_FRONT.size:])
