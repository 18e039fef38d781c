"""Deserializers: turns the keys and values of one client into objects.

Deserializing never waits. It raises SchemaNeeded instead, and the loop calls
`fetch` before it tries the record again.
"""

import functools
import math
import time
from collections.abc import Callable
from typing import Any, Literal

from google.protobuf import message

from . import _decoding, _errors
from ._cluster import LOG, Cluster
from ._decoding import Codec, StoredHeaders
from ._errors import Error
from ._monitor import Monitor
from ._schemas import KeyId, fetch_schema, is_own_key_id, means_absent

Deserializer = Callable[[bytes], Any] | type[Any] | Literal['schema']

# The loop checks for `stop` and for rebalances between two attempts.
_ATTEMPT_S = 10.0
_PAUSE_S = 1.0
# How long a schema counts as missing.
_MISSING_S = 10.0
_CODECS_MAX = 1000
_CODEC_BYTES_MAX = 64 << 20


class SchemaNeeded(Exception):
    """Its argument is a prefix or a KeyId that is not fetched."""


def generated_class(option: Deserializer | None) -> Any:
    """Returns the option if it is a class of Protobuf, or None."""
    return option if isinstance(option, type) and issubclass(
        option, message.Message) else None


def own_function(option: Deserializer | None) -> Callable[[bytes], Any] | None:
    """Returns the option if it needs no registry."""
    return option if callable(option) and not generated_class(option) else None


class CodecCache(dict[bytes, Codec | str]):
    """Has a codec for each prefix, or the reason why there is none."""

    _bytes = 0

    def fetch(self, cluster: Cluster, timeout: float,
              prefix: bytes) -> Codec | str:
        if len(self) >= _CODECS_MAX or self._bytes > _CODEC_BYTES_MAX:
            self.clear()
            self._bytes = 0
        try:
            found = fetch_schema(cluster, timeout, prefix)
            self._bytes += found.ByteSize()
            codec = _decoding.make_codec(found)
        except Error as error:
            if not means_absent(error):
                raise
            codec = str(error)
        self[prefix] = codec
        return codec


class Deserializers:

    def __init__(self, for_key: Deserializer | None,
                 for_value: Deserializer | None,
                 reconnect_timeout: float) -> None:
        self.options = for_key, for_value
        for part, option in zip(('key', 'value'), self.options, strict=True):
            if not (option is None or callable(option) or option == 'schema'):
                raise TypeError(
                    f'{part}_deserializer is {option!r}; pass a function, a '
                    "class of Protobuf or 'schema'")
        # The functions of the application, which take only the bytes.
        self.own = own_function(for_key), own_function(for_value)
        self._classes = {_decoding.KEY_HEADER: generated_class(for_key),
                         _decoding.VALUE_HEADER: generated_class(for_value)}
        self._reconnect_timeout = reconnect_timeout
        self._codecs = CodecCache()
        self._missing_until = 0.0
        # Whether an id belongs to its topic, and until when that is valid.
        self._key_ids: dict[KeyId, tuple[bool, float]] = {}
        self._failing_since: float | None = None

    def decode(self, data: bytes, headers: StoredHeaders, header: str) -> Any:
        """Decodes a key or value whose option is a class or 'schema'."""
        wanted = self._classes[header]
        if not (frame := _decoding.frame_of(data, headers, header)):
            if not wanted:
                raise ValueError('it has no schema id')
            return wanted.FromString(data)
        codec = self._codecs.get(frame[0])
        if isinstance(codec, str) and time.monotonic() > self._missing_until:
            self._codecs.clear()
            codec = None
        if codec is None:
            raise SchemaNeeded(frame[0])
        return _decoding.decode_frame(frame, codec, wanted)

    def decode_key(self, topic: str, key: bytes, headers: StoredHeaders) -> Any:
        """Like `decode`, but with 'schema', a key may stay as it is stored."""
        if self._classes[_decoding.KEY_HEADER]:
            return self.decode(key, headers, _decoding.KEY_HEADER)
        if _decoding.key_stays(topic, key, headers, self._is_own):
            return key
        try:
            return self.decode(key, headers, _decoding.KEY_HEADER)
        except SchemaNeeded:
            raise
        except Exception:
            if _decoding.key_stays(topic, key, headers, self._is_own, True):
                return key
            raise

    def _is_own(self, key: KeyId) -> bool:
        own, until = self._key_ids.get(key, (False, -math.inf))
        if time.monotonic() > until:
            raise SchemaNeeded(key)
        return own

    def _fetch(self, needed: bytes | KeyId, cluster: Cluster) -> None:
        timeout = min(_ATTEMPT_S, self._reconnect_timeout)
        if isinstance(needed, bytes):
            self._codecs.fetch(cluster, timeout, needed)
            self._missing_until = time.monotonic() + _MISSING_S
            return
        own = is_own_key_id(cluster, timeout, needed)
        if len(self._key_ids) >= _CODECS_MAX:
            self._key_ids.clear()
        self._key_ids[needed] = (
            own, math.inf if own else time.monotonic() + _MISSING_S)

    async def fetch(self, needed: bytes | KeyId, cluster: Cluster,
                    monitor: Monitor) -> None:
        """Makes one attempt. An outage raises after `reconnect_timeout`."""
        since = self._failing_since or time.monotonic()
        self._failing_since = None
        try:
            await monitor.call(functools.partial(self._fetch, needed, cluster))
        except Error as error:
            if (not _errors.is_temporary(error) or
                    time.monotonic() - since >= self._reconnect_timeout):
                raise
            self._failing_since = since
            LOG.warning('The loop waits for a schema: %s', error.message)
            await monitor.until(lambda: False, _PAUSE_S)
