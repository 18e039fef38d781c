"""The loops over records that consumers and readers have in common.

All decisions are made in the application's thread or task, when it asks for
records. So callbacks run there, and an application that hangs does not join its
group again.

A record is handled when its loop asks for the next one. Leaving the loop does
not count: an iterator cannot tell `break` from an exception that the
application catches.
"""

import abc
import asyncio
import enum
import math
import time
from collections.abc import AsyncIterator, Callable, Iterator
from typing import ClassVar, Generic, TypeVar

from . import _errors
from ._api import Message, check_positive
from ._cluster import Cluster
from ._deserializers import Deserializers, SchemaNeeded
from ._monitor import Monitor, run
from ._process import EngineSlot
from ._records import Cursor, Record

# How often a waiting loop checks for `stop` and for a silent broker.
CHECK_S = 0.2


class Step(enum.Enum):
    # The cursor has records that may be handed out.
    RECORDS = enum.auto()
    # Something else was done; the next step follows at once.
    WORKED = enum.auto()
    # The cluster has no new records.
    IDLE = enum.auto()
    # It is unknown whether there are records. That must not look like an empty
    # topic, so the timeout of the loop begins again.
    WAITING = enum.auto()
    ENDED = enum.auto()


class Source(abc.ABC):
    """The engine of a consumer or reader."""

    def __init__(self, cluster: Cluster, for_asyncio: bool) -> None:
        self.cluster = cluster
        self.monitor = Monitor(for_asyncio)
        self.cursor = Cursor()
        # Until this time, a loop takes records from the cursor without a step.
        # Any thread may set it to 0.
        self.check_at = 0.0
        self.closed = False
        # The number of times that any loop has asked for records.
        self.turns = 0

    @abc.abstractmethod
    async def step(self, wait: float) -> Step:
        """Does the next thing. It waits at most `wait` for new records."""

    @abc.abstractmethod
    async def on_handled(self, at_end: bool) -> None:
        """The loop asks for more. `at_end` means that of a batch or loop."""

    def replace_cursor(self, fetched: Message = None) -> None:
        self.cursor.loop = None
        self.cursor = Cursor(fetched)

    def interrupt(self) -> None:
        """Makes the loop take a step before its next record."""
        with self.monitor:
            self.check_at = 0.0
            self.monitor.notify_all()


_S = TypeVar('_S', bound=Source)


class Iterating(Generic[_S]):
    """The base of the classes that applications iterate over."""

    _FOR_ASYNCIO: ClassVar[bool]

    def __init__(self, create: Callable[[], tuple[_S, Callable[[], None]]],
                 records_max: int, deserializers: Deserializers) -> None:
        check_positive(records_max=records_max)
        self._records_max = records_max
        self._deserializers = deserializers
        self._stopped = False
        self._slot = EngineSlot(create)

    def stop(self) -> None:
        """Ends the loop after the present record, and all later loops at once.

        Signal handlers and other threads may call it.
        """
        self._stopped = True
        if source := self._slot.engine:
            source.check_at = 0.0

    def _source(self) -> _S:
        source = self._slot.get()
        if source.closed:
            raise _errors.closed()
        return source


class _Loop:
    """The state of one `for` loop of the application."""

    def __init__(self, client: Iterating, batches: bool, limit: int | None,
                 timeout: float | None) -> None:
        check_positive(limit=limit or None, timeout=timeout or None)
        self._client = client
        self._source: Source = client._source()
        self._batches = batches
        self._left = 1 << 63 if limit is None else limit
        self._timeout = math.inf if timeout is None else timeout
        self._turn: int | None = None
        self._displaced = False

    def _check_alone(self) -> None:
        """Two loops that take turns would repeat one record for ever."""
        source = self._source
        displaced = self._turn not in (None, source.turns)
        if displaced and self._displaced:
            raise RuntimeError('two loops read from one client at the same '
                               'time; use one loop, or one client for each')
        self._displaced = displaced
        self._turn = source.turns = source.turns + 1

    async def next_records(self) -> Iterator[Record] | None:
        """Returns records that can be taken now, or None at the end."""
        source = self._source
        source.monitor.check_process()
        self._check_alone()
        cursor = source.cursor
        if cursor.loop is self:
            cursor.handled = cursor.taken
        cursor.taken, cursor.loop = cursor.handled, None
        if source.closed:
            return None
        await source.on_handled(self._batches)
        if source.monitor.for_asyncio:
            # Other tasks must also run while there is a backlog.
            await asyncio.sleep(0)
        idle_at = time.monotonic() + self._timeout
        while self._left > 0 and not self._client._stopped:
            wait = min(max(idle_at - time.monotonic(), 0), CHECK_S)
            step = await source.step(wait)
            if step is Step.RECORDS and not self._client._stopped:
                try:
                    return self._select(source.cursor)
                except SchemaNeeded as needed:
                    [prefix] = needed.args
                await self._client._deserializers.fetch(prefix, source.cluster,
                                                        source.monitor)
                step = Step.WAITING
            if step is Step.WAITING:
                idle_at = time.monotonic() + self._timeout
            elif step is Step.ENDED or (step is Step.IDLE and not wait):
                break
        if not source.closed:
            await source.on_handled(True)
        return None

    def _select(self, cursor: Cursor) -> Iterator[Record]:
        client = self._client
        end = min(cursor.count,
                  cursor.handled + int(min(self._left, client._records_max)))
        if any(client._deserializers.options):
            end = cursor.deserialize(end, client._deserializers)
        cursor.loop = self
        return cursor.records(end)

    def take_all(self, records: Iterator[Record]) -> list[Record]:
        batch = list(records)
        self._left -= len(batch)
        self._source.cursor.taken += len(batch)
        return batch

    def take_each(self, records: Iterator[Record]) -> Iterator[Record]:
        """Ends early if the source needs a step."""
        source, now = self._source, time.monotonic
        cursor = source.cursor
        taken = begin = cursor.taken
        for record in records:
            cursor.taken = taken = taken + 1
            yield record
            if cursor.loop is not self or now() >= source.check_at:
                break
            cursor.handled = taken
        self._left -= taken - begin


class BlockingLoops(Iterating[_S]):
    _FOR_ASYNCIO = False

    def records(self, *, limit: int | None = None,
                timeout: float | None = None) -> Iterator[Record]:
        """Yields the records one by one.

        The loop ends after `limit` records, or after `timeout` seconds without
        a new record.
        """
        loop = _Loop(self, False, limit, timeout)
        while records := run(loop.next_records()):
            yield from loop.take_each(records)

    def batches(self, *, limit: int | None = None,
                timeout: float | None = None) -> Iterator[list[Record]]:
        """Like `records`, with lists of records of one partition."""
        loop = _Loop(self, True, limit, timeout)
        while records := run(loop.next_records()):
            yield loop.take_all(records)

    def __iter__(self) -> Iterator[Record]:
        return self.records()


class AsyncLoops(Iterating[_S]):
    _FOR_ASYNCIO = True

    async def records(self, *, limit: int | None = None,
                      timeout: float | None = None) -> AsyncIterator[Record]:
        """Yields the records one by one, for `async for`.

        The loop ends after `limit` records, or after `timeout` seconds without
        a new record.
        """
        loop = _Loop(self, False, limit, timeout)
        while records := await loop.next_records():
            for record in loop.take_each(records):
                yield record

    async def batches(
            self, *, limit: int | None = None,
            timeout: float | None = None) -> AsyncIterator[list[Record]]:
        """Like `records`, with lists of records of one partition."""
        loop = _Loop(self, True, limit, timeout)
        while records := await loop.next_records():
            yield loop.take_all(records)

    def __aiter__(self) -> AsyncIterator[Record]:
        return self.records()
