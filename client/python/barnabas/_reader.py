"""Reader and AsyncReader: the records of one topic, without a group."""

import contextlib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from . import _offsets
from ._api import Position, check_positive, encode_position
from ._arrow import ArrowSource, Ranges
from ._cluster import Cluster
from ._deserializers import Deserializer, Deserializers
from ._login import Credential
from ._loops import AsyncLoops, BlockingLoops, Iterating
from ._monitor import blocking, run
from ._offsets import OffsetRange
from ._poller import Poller, PollerOptions
from ._records import Record
from ._tls import Tls
from ._topic_schemas import TopicSchemas


class _ReaderCore(Iterating[Poller]):

    def __init__(self, bootstrap: str | Sequence[str], topic: str, *,
                 partitions: Iterable[int] | None = None,
                 begin: Position = 'start', end: Position | None = None,
                 key_deserializer: Deserializer | None = None,
                 value_deserializer: Deserializer | None = None,
                 records_max: int = 500, reconnect_timeout: float = 300,
                 tls: Tls | None = None,
                 credentials: Credential | None = None,
                 allow_plaintext: bool = False,
                 client_name: str = 'python') -> None:
        """Finds `begin` and `end` in `with`, or else on first use.

        docs/python.md is the guide.
        """
        check_positive(reconnect_timeout=reconnect_timeout)
        if not isinstance(topic, str):
            raise TypeError('a reader has one topic; pass its name')
        encode_position(begin)
        if end is not None:
            encode_position(end)
        numbers = sorted(set(() if partitions is None else partitions))
        if partitions is not None and not numbers:
            raise ValueError('partitions is empty; leave it out to select all')
        self._options = options = PollerOptions(
            topic=topic, partitions=numbers, begin=begin, end=end,
            reconnect_timeout=reconnect_timeout)
        self._new_reader = lambda chosen: Reader(
            bootstrap, topic, partitions=chosen, end='end', records_max=5000,
            reconnect_timeout=reconnect_timeout, tls=tls,
            credentials=credentials, allow_plaintext=allow_plaintext,
            client_name=client_name)
        self._connect = connect = lambda: Cluster(
            bootstrap, tls, credentials, allow_plaintext, client_name)
        for_asyncio = self._FOR_ASYNCIO
        last: Poller | None = None

        def create() -> tuple[Poller, Callable[[], None]]:
            nonlocal last
            poller = Poller(connect(), options, for_asyncio)
            if last:
                poller.inherit(last)
            last = poller
            return poller, poller.cluster.close
        super().__init__(create, records_max, Deserializers(
            key_deserializer, value_deserializer, reconnect_timeout))

    @property
    def positions(self) -> dict[int, int]:
        """The offset of the first unhandled record of each partition."""
        return dict(sorted(self._slot.get().positions().items()))

    @property
    def paused(self) -> list[int]:
        """The partitions that `pause` holds back."""
        return sorted(self._slot.get().paused)

    def pause(self, partitions: Iterable[int] | None = None) -> None:
        """Holds back partitions, by default all. Any thread may call it."""
        poller = self._source()
        with poller.monitor:
            poller.paused = poller.paused.union(poller.select(partitions))
            poller.interrupt()

    def resume(self, partitions: Iterable[int] | None = None) -> None:
        """Continues after the last handled record. Any thread may call it."""
        poller = self._source()
        with poller.monitor:
            poller.paused = poller.paused.difference(poller.select(partitions))
            poller.interrupt()

    async def _seek(self, position: Position,
                    partitions: Iterable[int] | None = None) -> None:
        """Continues at a position, by default in all partitions."""
        poller = self._source()
        await poller.open()
        numbers = poller.select(partitions)
        poller.move(await poller.monitor.call(
            lambda: poller.resolve(position, numbers)))

    async def _get_offset_ranges(self) -> dict[int, OffsetRange]:
        """Returns the offsets that can be read now, by partition."""
        poller, options = self._source(), self._options
        return await poller.monitor.call(lambda: _offsets.list_ranges(
            poller.cluster, options.topic, options.partitions,
            options.reconnect_timeout))

    async def _to_arrow(self,
                        types: Mapping[str, type] | None = None) -> ArrowSource:
        """Returns the unread records for DuckDB, Polars, pandas and pyarrow.

        They end at `end`, or at the present end of the topic. The reader does
        not advance. `types` adds fields, or replaces their types.
        """
        poller = self._source()
        await poller.open()

        def read(ranges: Ranges) -> Iterator[Record]:
            with contextlib.closing(self._new_reader(ranges)) as reader:
                reader._source().restrict(poller, ranges)
                yield from reader
        schemas = TopicSchemas(self._connect, self._options.topic,
                               self._options.reconnect_timeout)
        return await poller.monitor.call(lambda: ArrowSource(
            read, poller.unread(), types or {}, schemas,
            *self._deserializers.options))

    async def _close(self) -> None:
        """Ends the loop and closes the connections."""
        self.stop()
        poller = self._slot.get()
        poller.closed = True
        self._slot.on_closed()
        await poller.monitor.call(poller.cluster.close)

    async def _enter(self) -> None:
        try:
            await self._source().open()
        except BaseException:
            await self._close()
            raise


class Reader(_ReaderCore, BlockingLoops[Poller]):
    """Reads one topic without a group, in the order of each partition.

    One thread at a time may use it, except where a method says otherwise.
    """

    seek = blocking(_ReaderCore._seek)
    get_offset_ranges = blocking(_ReaderCore._get_offset_ranges)
    arrow = blocking(_ReaderCore._to_arrow)
    close = blocking(_ReaderCore._close)
    _arrow: ArrowSource | None = None

    def __arrow_c_stream__(self, requested_schema: object = None) -> object:
        """Each call streams the records that the first call has found."""
        self._arrow = self._arrow or self.arrow()
        return self._arrow.__arrow_c_stream__(requested_schema)

    def __enter__(self) -> 'Reader':
        run(self._enter())
        return self

    def __exit__(self, *raised: object) -> None:
        self.close()


class AsyncReader(_ReaderCore, AsyncLoops[Poller]):
    """Reader for one asyncio task. Cancelling it skips no record."""

    seek = _ReaderCore._seek
    get_offset_ranges = _ReaderCore._get_offset_ranges
    arrow = _ReaderCore._to_arrow
    close = _ReaderCore._close

    async def __aenter__(self) -> 'AsyncReader':
        await self._enter()
        return self

    async def __aexit__(self, *raised: object) -> None:
        await self.close()
