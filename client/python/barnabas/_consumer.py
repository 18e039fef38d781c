"""Consumer and AsyncConsumer: members of a group, through Consumer.Consume.

All decisions are made in the application's thread or task, when it asks for
records. So callbacks run there, and an application that hangs does not join the
group again.

A record is handled when its loop asks for the next one, or on `commit`. Leaving
the loop does not count: an iterator cannot tell `break` from an exception that
the application catches.
"""

import asyncio
import dataclasses
import inspect
import math
import time
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from typing import Any, ClassVar, NamedTuple

from . import _errors
from ._api import (
    Message,
    Position,
    check_positive,
    encode_position,
    message_class,
    optional,
)
from ._cluster import LOG, Cluster, backoff
from ._consume_stream import ConsumeStream
from ._error_code import ErrorCode
from ._errors import CommitError, Error, UnavailableError
from ._monitor import Monitor, blocking, run
from ._partitions import TopicPartition
from ._tls import Tls

# How often a waiting consumer checks for `stop` and for a silent broker.
_CHECK_S = 0.2
# How often a part of a frame is committed. Otherwise an application that needs
# more than handling_timeout for a frame would get the same one forever.
_PROGRESS_S = 1


class Record(NamedTuple):
    topic: str
    partition: int
    offset: int
    timestamp_ms: int
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]]


@dataclasses.dataclass(frozen=True)
class Rebalance:
    assigned: list[TopicPartition]
    # The next owner gets these after the callback has returned.
    revoked: list[TopicPartition]
    # Another member may have these already.
    lost: list[TopicPartition]
    reason: str


@dataclasses.dataclass(frozen=True)
class OffsetReset:
    topic: str
    partition: int
    # The offset that is outside of the log; None if nothing was committed.
    old_offset: int | None
    new_offset: int


@dataclasses.dataclass
class _Loop:
    """The state of one `for` loop of the application."""
    batches: bool
    left: float
    timeout: float
    taken: list[Record] | None = None


def _decode_records(fetched: Message) -> list[Record]:
    topic, partition = fetched.topic, fetched.partition
    return [Record(topic, partition, each.offset, each.timestamp_ms,
                   optional(each, 'key'), optional(each, 'value'),
                   [(header.name, optional(header, 'value'))
                    for header in each.headers])
            for each in fetched.structured.records]


def _decode_partitions(partitions: Message) -> list[TopicPartition]:
    return [TopicPartition(each.topic, each.partition) for each in partitions]


class _ConsumerCore:
    _FOR_ASYNCIO: ClassVar[bool]

    def __init__(self, bootstrap: str | Sequence[str],
                 topics: str | Sequence[str] = (), *, group: str,
                 pattern: str = '', begin: Position = 'start',
                 fail_out_of_range: bool = False, instance_id: str = '',
                 assignor: str = '', client_name: str = 'python',
                 on_rebalance: Callable[[Rebalance], object] | None = None,
                 on_reset: Callable[[OffsetReset], object] | None = None,
                 records_max: int = 500, session_timeout: float = 15,
                 handling_timeout: float = 300,
                 reconnect_timeout: float = 300,
                 tls: Tls | None = None) -> None:
        """Joins when the first loop begins. README.md describes the options."""
        check_positive(records_max=records_max, session_timeout=session_timeout,
                       handling_timeout=handling_timeout,
                       reconnect_timeout=reconnect_timeout)
        if not group or not (topics or pattern):
            raise ValueError('pass a group, and topics or a pattern')
        self._opening = message_class('ConsumeRequest')(open={
            'group': group, 'pattern': pattern,
            'topics': [topics] if isinstance(topics, str) else topics,
            'begin': encode_position(begin),
            'fail_out_of_range': fail_out_of_range, 'instance_id': instance_id,
            'assignor': assignor, 'client_name': client_name,
            'session_timeout_ms': math.ceil(session_timeout * 1000),
            'done_timeout_ms': math.ceil(handling_timeout * 1000),
            'records_max': records_max})
        self._on_rebalance = on_rebalance
        self._on_reset = on_reset
        self._reconnect_timeout = reconnect_timeout

        self._cluster = Cluster(bootstrap, tls)
        self._monitor = Monitor(self._FOR_ASYNCIO)

        self._stream: ConsumeStream | None = None
        self._failures = 0
        self._give_up_at = 0.0
        self._assignment: set[TopicPartition] = set()
        self._stopped = False
        self._closed = False

        # The last frame that the application has begun, its records until all
        # are handled, the number of handled ones, and those that a loop holds.
        self._sequence = 0
        self._records: list[Record] = []
        self._handled = 0
        self._taken: list[Record] = []
        # Whether records were handled since the last confirmed commit.
        self._dirty = False
        self._progress_at = 0.0

    @property
    def assignment(self) -> list[TopicPartition]:
        return sorted(self._assignment)

    def stop(self) -> None:
        """Ends the loop after the present record, and all later loops at once.

        Signal handlers and other threads may call this method, and no other.
        """
        self._stopped = True

    def _begin_loop(self, batches: bool, limit: int | None,
                    timeout: float | None) -> _Loop:
        check_positive(limit=limit or None, timeout=timeout or None)
        if self._closed:
            raise _errors.closed()
        return _Loop(batches, math.inf if limit is None else limit,
                     math.inf if timeout is None else timeout)

    async def _next(self, loop: _Loop) -> list[Record]:
        """Returns the next records of a loop, or none at its end."""
        if loop.taken is self._taken:
            self._finish_taken()
        self._taken = []
        idle_at = time.monotonic() + loop.timeout
        while loop.left > 0 and not self._stopped:
            stream = self._stream or self._connect()
            stream.end_if_silent()
            if stream.error:
                await self._on_stream_ended(stream, stream.error)
            elif self._records:
                count = int(min(loop.left,
                                len(self._records) if loop.batches else 1))
                loop.taken = self._records[self._handled:self._handled + count]
                loop.left -= len(loop.taken)
                self._taken = loop.taken
                return list(self._taken)
            elif stream.frames:
                await self._begin_frame(stream)
            elif not stream.joined:
                # A cluster that cannot be reached must not look like one
                # without records.
                await self._wait(stream, lambda s: s.joined, _CHECK_S)
                idle_at = time.monotonic() + loop.timeout
            elif (left := idle_at - time.monotonic()) > 0:
                await self._wait(stream, lambda s: s.frames,
                                 min(left, _CHECK_S))
            else:
                break
        if self._records and self._dirty:
            self._send_progress(confirm=False)
        return []

    async def _wait(self, stream: ConsumeStream,
                    ready: Callable[[ConsumeStream], object],
                    timeout: float) -> None:
        """Waits for `ready`, the end of the stream, or the timeout."""
        deadline = time.monotonic() + timeout
        while (left := deadline - time.monotonic()) > 0:
            if await self._monitor.until(lambda: stream.error or ready(stream),
                                         min(left, _CHECK_S)):
                return
            stream.end_if_silent()

    def _connect(self) -> ConsumeStream:
        if not self._failures:
            self._give_up_at = time.monotonic() + self._reconnect_timeout
        self._stream = ConsumeStream(
            self._cluster, self._monitor, self._opening,
            backoff(self._failures) if self._failures else 0, self._give_up_at)
        return self._stream

    async def _on_stream_ended(self, stream: ConsumeStream,
                               error: Error) -> None:
        self._records, self._handled, self._dirty = [], 0, False
        if self._assignment:
            await self._rebalance(
                Rebalance([], [], self.assignment, error.message))
        self._stream = None
        self._failures = 0 if stream.joined else self._failures + 1
        if (not isinstance(error, UnavailableError) or
                not self._cluster.brokers or
                (self._failures and time.monotonic() >= self._give_up_at)):
            self._failures = 0
            raise error
        LOG.warning('The consumer connects again: %s', error.message)

    async def _begin_frame(self, stream: ConsumeStream) -> None:
        """If a callback raises, the frame remains for the next loop."""
        if self._FOR_ASYNCIO:
            # Other tasks must also run while there is a backlog.
            await asyncio.sleep(0)
        frame = stream.frames[0]
        if frame.HasField('assignment'):
            change = frame.assignment
            await self._rebalance(Rebalance(
                _decode_partitions(change.assigned),
                _decode_partitions(change.revoked),
                _decode_partitions(change.lost), change.reason))
        elif frame.HasField('offset_reset'):
            moved = frame.offset_reset
            reset = OffsetReset(moved.topic, moved.partition,
                                optional(moved, 'old_offset'), moved.new_offset)
            if reset.old_offset is not None and not self._on_reset:
                LOG.warning('The offset is outside of the log: %s', reset)
            await self._notify(self._on_reset, reset)
        if frame.sequence:
            # In one statement, so that KeyboardInterrupt cannot leave a frame
            # that looks handled.
            self._records, self._sequence = (_decode_records(frame.records),
                                             frame.sequence)
            if not self._records:
                self._send_progress(confirm=False)
        stream.frames.popleft()
        if frame.records.HasField('error'):
            raise _errors.from_message(frame.records.error)

    async def _rebalance(self, change: Rebalance) -> None:
        self._assignment.difference_update(change.revoked, change.lost)
        self._assignment.update(change.assigned)
        await self._notify(self._on_rebalance, change)

    async def _notify(self, callback: Callable[[Any], object] | None,
                      event: object) -> None:
        result = callback(event) if callback else None
        if inspect.iscoroutine(result):
            if not self._FOR_ASYNCIO:
                result.close()
                raise TypeError('an async callback needs AsyncConsumer')
            await result

    def _finish_taken(self) -> None:
        taken, self._taken = self._taken, []
        if not taken:
            return
        self._dirty = True
        self._handled += len(taken)
        if self._handled == len(self._records):
            self._records, self._handled = [], 0
        if not self._records or time.monotonic() >= self._progress_at:
            self._send_progress(confirm=False)

    def _send_progress(self, confirm: bool) -> None:
        assert self._stream
        self._progress_at = time.monotonic() + _PROGRESS_S
        rest = self._records[self._handled:self._handled + 1]
        self._stream.send_done(self._sequence, rest[0].offset if rest else None,
                               confirm=confirm)

    async def _commit(self, timeout: float = 30) -> None:
        """Commits all records that were handed out, also the present one.

        It waits until the commit is replicated, or raises CommitError.
        """
        if self._closed:
            raise _errors.closed()
        self._finish_taken()
        await self._confirm(timeout)

    async def _confirm(self, timeout: float) -> None:
        stream = self._stream
        if not stream or not self._dirty:
            return
        self._send_progress(confirm=True)
        await self._wait(stream, lambda s: not s.unconfirmed, timeout)
        with self._monitor:
            error = stream.commit_error
            if stream.unconfirmed:
                error = stream.error or Error(ErrorCode.REQUEST_TIMED_OUT,
                                              f'no answer within {timeout} s')
        if error:
            raise CommitError(
                error.code, f'the commit is not confirmed: {error.message}',
                'the group may get the last records again')
        self._dirty = False

    async def _close(self, timeout: float = 30) -> None:
        """Commits the handled records and leaves the group.

        Raises CommitError if the commit is not confirmed.
        """
        if self._closed:
            return
        self._stopped = True
        self._taken = []
        deadline = time.monotonic() + timeout
        try:
            try:
                await self._confirm(timeout)
            finally:
                await self._leave(deadline)
        finally:
            self._closed = True
            if self._stream:
                self._stream.end(_errors.closed())
            self._cluster.close()
            if self._stream:
                await self._monitor.call(self._stream.thread.join)

    async def _leave(self, deadline: float) -> None:
        stream = self._stream
        if not stream or not stream.ready:
            return
        if owned := self.assignment:
            await self._rebalance(
                Rebalance([], [], owned, stream.error.message) if stream.error
                else Rebalance([], owned, [], 'the consumer closes'))
        stream.half_close()
        await self._wait(stream, lambda _: False, deadline - time.monotonic())

    async def _exit(self, raised: BaseException | None) -> None:
        try:
            await self._close()
        except CommitError as error:
            if raised is None:
                raise
            LOG.error('While the consumer closed: %s', error)


class Consumer(_ConsumerCore):
    """Delivers each record at least once to the group. For one thread."""

    _FOR_ASYNCIO = False
    commit = blocking(_ConsumerCore._commit)
    close = blocking(_ConsumerCore._close)

    def records(self, *, limit: int | None = None,
                timeout: float | None = None) -> Iterator[Record]:
        """Ends after `limit` records, or `timeout` seconds without one."""
        loop = self._begin_loop(False, limit, timeout)
        while taken := run(self._next(loop)):
            yield taken[0]

    def batches(self, *, limit: int | None = None,
                timeout: float | None = None) -> Iterator[list[Record]]:
        """Like `records`, with lists of records of one partition."""
        loop = self._begin_loop(True, limit, timeout)
        while taken := run(self._next(loop)):
            yield taken

    def __iter__(self) -> Iterator[Record]:
        return self.records()

    def __enter__(self) -> 'Consumer':
        return self

    def __exit__(self, kind: object, raised: BaseException | None,
                 traceback: object) -> None:
        run(self._exit(raised))


class AsyncConsumer(_ConsumerCore):
    """Consumer for one asyncio task. Cancelling it skips no record."""

    _FOR_ASYNCIO = True
    commit = _ConsumerCore._commit
    close = _ConsumerCore._close

    async def records(self, *, limit: int | None = None,
                      timeout: float | None = None) -> AsyncIterator[Record]:
        """Ends after `limit` records, or `timeout` seconds without one."""
        loop = self._begin_loop(False, limit, timeout)
        while taken := await self._next(loop):
            yield taken[0]

    async def batches(
            self, *, limit: int | None = None,
            timeout: float | None = None) -> AsyncIterator[list[Record]]:
        """Like `records`, with lists of records of one partition."""
        loop = self._begin_loop(True, limit, timeout)
        while taken := await self._next(loop):
            yield taken

    def __aiter__(self) -> AsyncIterator[Record]:
        return self.records()

    async def __aenter__(self) -> 'AsyncConsumer':
        return self

    async def __aexit__(self, kind: object, raised: BaseException | None,
                        traceback: object) -> None:
        await self._exit(raised)
