"""TopicSchemas: the schemas for the fixed records of an ArrowSource.

Binary numbers can look like a new id in each record. So the first frame causes
one listing of all ids, and only listed schemas are fetched. The listing stays
valid, because the records are older. Unlike the lookup of an unknown id, it
needs no controller.
"""

import contextlib
import functools
from collections.abc import Callable, Iterable
from typing import Any

from . import _decoding, _schemas
from ._cluster import Cluster
from ._decoding import Codec, ProtobufCodec
from ._deserializers import CodecCache
from ._error_code import ErrorCode
from ._errors import Error
from ._schemas import KeyId

_KEY_IDS_MAX = 10_000


class TopicSchemas:
    """Each call has its own connections, because nobody closes a source."""

    def __init__(self, connect: Callable[[], Cluster], topic: str,
                 timeout: float) -> None:
        self._connect = connect
        self._subject = topic + '-value'
        self._timeout = timeout
        self._codecs = CodecCache()
        self._key_ids: dict[KeyId, bool] = {}

    @functools.cached_property
    def _versions(self) -> list[Any]:
        try:
            with contextlib.closing(self._connect()) as cluster:
                return _schemas.list_versions(cluster, self._timeout,
                                              include_deleted=True)
        except Error as error:
            if error.code != ErrorCode.UNSUPPORTED_FEATURE:
                raise
            return []

    @functools.cached_property
    def _listed(self) -> set[bytes]:
        return {prefix for each in self._versions for prefix in (
            _schemas.id_prefix(each.id), _schemas.guid_prefix(each.guid))}

    def find_codec(self, prefix: bytes) -> Codec | str:
        if codec := self._codecs.get(prefix):
            return codec
        if prefix not in self._listed:
            return _decoding.not_registered(prefix)
        with contextlib.closing(self._connect()) as cluster:
            return self._codecs.fetch(cluster, self._timeout, prefix)

    def is_own_key_id(self, key: KeyId) -> bool:
        if key.prefix not in self._listed:
            return False
        if key not in self._key_ids:
            if len(self._key_ids) >= _KEY_IDS_MAX:
                self._key_ids.clear()
            with contextlib.closing(self._connect()) as cluster:
                self._key_ids[key] = _schemas.is_own_key_id(
                    cluster, self._timeout, key)
        return self._key_ids[key]

    def find_sources(self, sampled: Iterable[Any]) -> list[Any]:
        """Returns the versions of the subject for `declared_columns`.

        Of a Protobuf file, it takes the sampled messages, or else the first.
        """
        names = {each.full_name for each in sampled
                 if not isinstance(each, Codec)}
        ids = [each.id for each in self._versions
               if each.subject == self._subject and not each.deleted]
        sources: list[Any] = []
        for number in ids[-_schemas.VERSIONS_MAX:]:
            codec = self.find_codec(_schemas.id_prefix(number))
            if isinstance(codec, ProtobufCodec):
                messages = [each.DESCRIPTOR for each in codec.classes.values()]
                sources += ([each for each in messages if each.full_name in
                             names] if names else messages[:1])
            elif not isinstance(codec, str):
                sources.append(codec)
        return sources
