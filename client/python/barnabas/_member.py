"""Member: the engine of a consumer, on one ConsumeStream after another.

Frames are answered with `done` in order. Changes of the assignment overtake the
frames before them, if the broker has `release`. Handled records are reported
before anything else is sent for their partition, and only after the outputs of
the consumer are stored.
"""

import collections
import dataclasses
import inspect
import time
import uuid
import weakref
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from . import _errors, _offsets
from ._api import Message, Position, message_class, optional
from ._cluster import LOG, Cluster, backoff
from ._consume_stream import ConsumeStream, Frame, Request, needs_controls
from ._error_code import ErrorCode
from ._errors import CommitError, Error, UnavailableError
from ._loops import CHECK_S, Source, Step
from ._partitions import TopicPartition
from ._producer import Output, ProducerCore
from ._transfer_timeout import TransferTimeout

# How often a part of a frame is reported. Otherwise an application that needs
# more than handling_timeout for a frame would get the same one forever.
_PROGRESS_S = 1

OnPartitions = Callable[[list[TopicPartition]], object]


@dataclasses.dataclass(frozen=True)
class Rebalance:
    """A change of a consumer's partitions, as `on_rebalance` gets it."""
    assigned: list[TopicPartition]
    # The next owner gets these after the callback has returned.
    revoked: list[TopicPartition]
    # Another member may have these already.
    lost: list[TopicPartition]
    reason: str


@dataclasses.dataclass(frozen=True)
class OffsetReset:
    """Tells `on_reset` that reading does not continue at a committed offset."""
    topic: str
    partition: int
    # The offset that is outside of the log; None if nothing was committed.
    old_offset: int | None
    new_offset: int


@dataclasses.dataclass(frozen=True, kw_only=True)
class MemberOptions:
    # A ConsumeOpen message without `consumer_id`.
    opening: Message
    reconnect_timeout: float
    outputs: list[ProducerCore]
    on_rebalance: Callable[[Rebalance], object] | None
    on_assigned: OnPartitions | None
    on_revoked: OnPartitions | None
    on_lost: OnPartitions | None
    on_reset: Callable[[OffsetReset], object] | None


@dataclasses.dataclass
class Connection:
    """Does not refer to callbacks, which may refer to the consumer."""
    cluster: Cluster
    stream: ConsumeStream | None = None

    def release(self) -> None:
        """Leaves the group for a consumer that the application has dropped."""
        if self.stream:
            self.stream.leave()
        self.close()

    def close(self) -> None:
        if self.stream:
            self.stream.end(_errors.closed())
        self.cluster.close()


def _decode_partitions(partitions: Message) -> list[TopicPartition]:
    return [TopicPartition(each.topic, each.partition) for each in partitions]


def _check_partitions(
        partitions: Iterable[TopicPartition]) -> set[TopicPartition]:
    given = list(partitions)
    if not all(isinstance(each, tuple | list) and len(each) == 2
               for each in given):
        raise TypeError(f'the partitions are {partitions!r}; pass a list such '
                        "as [TopicPartition('orders', 0)]")
    return {TopicPartition(*each) for each in given}


def _not_committed(cause: Error) -> CommitError:
    return CommitError(cause.code,
                       f'the commit is not confirmed: {cause.message}',
                       'the group may get the last records again')


class Member(Source):

    def __init__(self, cluster: Cluster, options: MemberOptions,
                 for_asyncio: bool) -> None:
        super().__init__(cluster, for_asyncio)
        self._options = options
        self._manual = options.opening.manual_commit
        self._opening = message_class('ConsumeRequest')(open=options.opening)
        self._opening.open.consumer_id = str(uuid.uuid4())
        self._outputs = [Output(producer) for producer in options.outputs]
        self.connection = Connection(cluster)

        self._failures = 0
        self._give_up_at = 0.0
        # Other threads use these two, under the monitor.
        self.assignment: set[TopicPartition] = set()
        self.paused: set[TopicPartition] = set()
        self._paused_at_broker: set[TopicPartition] = set()

        self._silence_timeout = TransferTimeout()
        # The frame of the cursor, and the number of its reported records.
        self._frame: Frame | None = None
        self._reported = 0
        self._progress_at = 0.0
        # Whether records were committed since the last confirmation.
        self._dirty = False
        # With manual commits: the offsets that `commit` has not committed yet.
        self._positions: dict[TopicPartition, int] = {}

    async def step(self, wait: float) -> Step:
        stream = self.connection.stream or self._connect()
        stream.end_if_silent()
        with self.monitor:
            self.check_at = min(self._progress_at, stream.readable_until())
        if stream.error:
            await self._on_stream_ended(stream, stream.error)
            return Step.WAITING
        if stream.has_change():
            await self._on_change(stream, stream.changes[0])
        elif self.paused != self._paused_at_broker:
            await self._send_pauses(stream)
        elif not self._may_read(stream):
            await self._wait(stream, lambda: (
                self._may_read(stream) or stream.has_change()), CHECK_S)
            return Step.WAITING
        elif not stream.frames:
            delayed = time.monotonic() < stream.delayed_until
            await self._wait(stream, lambda: stream.frames or (
                self.paused != self._paused_at_broker),
                CHECK_S if delayed else wait)
            if not stream.frames:
                return Step.WAITING if delayed else Step.IDLE
        elif stream.frames[0].finished:
            self._finish_frame(stream)
        elif stream.frames[0] is self._frame:
            return Step.RECORDS
        else:
            await self._begin_frame(stream, stream.frames[0])
        return Step.WORKED

    def _may_read(self, stream: ConsumeStream) -> bool:
        # A control may have crossed a revocation. The `done` of the frames that
        # it skips must not come before the `release`.
        return (stream.joined and not stream.controls and
                time.monotonic() < stream.readable_until())

    async def _wait(self, stream: ConsumeStream, ready: Callable[[], object],
                    timeout: float) -> None:
        """Waits for `ready`, the end of the stream, or the timeout."""
        deadline = time.monotonic() + timeout
        while (left := deadline - time.monotonic()) > 0:
            if await self.monitor.until(lambda: stream.error or ready(),
                                        min(left, CHECK_S)):
                return
            stream.end_if_silent()

    async def _error_of(self, stream: ConsumeStream, request: Request,
                        deadline: float) -> Error | None:
        await self._wait(stream, lambda: request.answered,
                         deadline - time.monotonic())
        if request.answered:
            return request.error
        return stream.error or UnavailableError(
            ErrorCode.REQUEST_TIMED_OUT, 'the broker did not answer in time',
            'check the cluster: barnabas health')

    # Streams and frames.

    def _connect(self) -> ConsumeStream:
        if not self._failures:
            self._give_up_at = (time.monotonic() +
                                self._options.reconnect_timeout)
        member = weakref.ref(self)

        def on_urgent() -> None:
            if alive := member():
                alive.check_at = 0.0
        self.connection.stream = ConsumeStream(
            self.connection.cluster, self.monitor, self._opening, on_urgent,
            backoff(self._failures) if self._failures else 0, self._give_up_at,
            self._silence_timeout)
        return self.connection.stream

    async def _on_stream_ended(self, stream: ConsumeStream,
                               error: Error) -> None:
        self._drop_cursor()
        self._dirty = False
        if self.assignment:
            await self._rebalance(
                Rebalance([], [], sorted(self.assignment), error.message))
        self.connection.stream = None
        self._failures = 0 if stream.joined else self._failures + 1
        if (not isinstance(error, UnavailableError) or
                not self.connection.cluster.brokers or
                (self._failures and time.monotonic() >= self._give_up_at)):
            self._failures = 0
            raise error
        LOG.warning('The consumer connects again: %s', error.message)

    async def _begin_frame(self, stream: ConsumeStream, frame: Frame) -> None:
        """If a callback raises, the frame remains for the next loop."""
        response = frame.response
        if frame.partition and response.records.structured.records:
            self.replace_cursor(response.records)
            self._frame, self._reported = frame, 0
            return
        if response.HasField('offset_reset'):
            moved = response.offset_reset
            reset = OffsetReset(moved.topic, moved.partition,
                                optional(moved, 'old_offset'), moved.new_offset)
            if reset.old_offset is not None and not self._options.on_reset:
                LOG.warning('The offset is outside of the log: %s', reset)
            await self._notify(self._options.on_reset, reset)
        elif response.HasField('assignment'):
            # It has arrived during this step. The next step handles it.
            return
        self._finish_frame(stream)
        if error := _errors.from_item(response.records):
            raise error

    def _finish_frame(self, stream: ConsumeStream) -> None:
        with self.monitor:
            frame = stream.frames[0]
            frame.finished = True
            stream.send_done(frame.response.sequence)
            stream.frames.popleft()
        if frame is self._frame:
            self._drop_cursor()

    def _drop_cursor(self) -> None:
        self._frame, self._reported = None, 0
        self.replace_cursor()

    # Rebalances.

    async def _on_change(self, stream: ConsumeStream, frame: Frame) -> None:
        message = frame.response.assignment
        change = Rebalance(_decode_partitions(message.assigned),
                           _decode_partitions(message.revoked), [],
                           message.reason)
        await self._report()
        await self._rebalance(change)
        stream.finish_change()
        self._drop_cursor_if_skipped()

    def _drop_cursor_if_skipped(self) -> None:
        if self._frame and self._frame.finished:
            self._drop_cursor()

    async def _rebalance(self, change: Rebalance) -> None:
        gone = {*change.revoked, *change.lost}
        with self.monitor:
            self.assignment = self.assignment - gone | set(change.assigned)
            self.paused = self.paused - gone
            self._paused_at_broker -= gone
        for partition in change.lost:
            self._positions.pop(partition, None)
        options = self._options
        await self._notify(options.on_rebalance, change)
        for callback, partitions in ((options.on_lost, change.lost),
                                     (options.on_revoked, change.revoked),
                                     (options.on_assigned, change.assigned)):
            if partitions:
                await self._notify(callback, list(partitions))
        for partition in change.revoked:
            self._positions.pop(partition, None)

    async def _notify(self, callback: Callable[[Any], object] | None,
                      event: object) -> None:
        result = callback(event) if callback else None
        if inspect.iscoroutine(result):
            if not self.monitor.for_asyncio:
                result.close()
                raise TypeError('an async callback needs AsyncConsumer')
            await result

    # Commits.

    async def on_handled(self, at_end: bool) -> None:
        if (at_end or self.cursor.next_offset() is None or
                time.monotonic() >= self._progress_at):
            await self._report()

    async def _flush_outputs(self, timeout: float | None) -> None:
        for output in self._outputs:
            if error := await output.flush(timeout):
                raise CommitError(
                    error.code, 'nothing more is committed, because an output '
                    f'was not stored: {error.message}',
                    'remove the cause and create a new consumer, which gets '
                    'the records again') from error

    async def _report(self, timeout: float | None = None) -> None:
        """Sends `done` for the records that were handled since the last one."""
        stream, frame, cursor = self.connection.stream, self._frame, self.cursor
        if stream and frame and cursor.handled > self._reported:
            assert frame.partition
            if self._manual:
                self._positions[frame.partition] = (
                    cursor.offsets[cursor.handled - 1] + 1)
            else:
                await self._flush_outputs(timeout)
                self._dirty = True
            if cursor.next_offset() is None:
                self._finish_frame(stream)
            else:
                stream.send_done(frame.response.sequence, cursor.next_offset())
                self._reported = cursor.handled
        self._progress_at = time.monotonic() + _PROGRESS_S

    async def commit_taken(self, timeout: float) -> None:
        self.cursor.handled = self.cursor.taken
        if not self._manual:
            await self._confirm(timeout)
            return
        await self._report()
        await self.commit_offsets(self._positions, timeout)
        self._positions = {}

    async def _confirm(self, timeout: float) -> None:
        deadline = time.monotonic() + timeout
        await self._report(timeout)
        stream = self.connection.stream
        if stream and self._dirty:
            request = stream.confirm()
            if error := await self._error_of(stream, request, deadline):
                raise _not_committed(error)
            self._dirty = False

    async def commit_offsets(self, offsets: Mapping[TopicPartition, int],
                             timeout: float) -> None:
        """Any thread may call it."""
        if not self._manual:
            raise ValueError('a commit of chosen offsets needs the option '
                             'auto_commit=False')
        if any(offset < 0 for offset in offsets.values()):
            raise ValueError('an offset is negative; pass the offset of the '
                             'last handled record plus 1')
        encoded = [
            message_class('ConsumeOffset')(topic=topic, partition=partition,
                                           offset=offset)
            for (topic, partition), offset in offsets.items()]
        if not encoded:
            return
        deadline = time.monotonic() + timeout
        stream = self.connection.stream
        if not stream or not stream.joined:
            raise _not_committed(Error(ErrorCode.UNKNOWN_MEMBER,
                                       'the consumer is not in its group'))
        await self._flush_outputs(timeout)
        if error := await self._error_of(stream, stream.commit(encoded),
                                         deadline):
            raise _not_committed(error)

    # Seeking and pausing.

    def select(self, action: str, partitions: Iterable[TopicPartition] | None,
               ) -> set[TopicPartition]:
        """Returns partitions of the member, by default all."""
        stream, owned = self.connection.stream, self.assignment
        chosen = (set(owned) if partitions is None
                  else _check_partitions(partitions))
        if stream and stream.ready and not stream.has_controls:
            raise needs_controls(action)
        if chosen - owned or not (stream and stream.joined):
            names = ', '.join(f'{topic}/{partition}'
                              for topic, partition in sorted(chosen - owned))
            raise Error(
                ErrorCode.STALE_MEMBER_EPOCH,
                f'the consumer does not have {names or "partitions yet"}',
                f'call {action} inside the loop or in on_assigned')
        return chosen

    def set_paused(self, partitions: Iterable[TopicPartition] | None,
                   paused: bool) -> None:
        """The next step tells the broker, after the present record is done."""
        with self.monitor:
            if paused:
                self.paused = self.paused | self.select('pause', partitions)
            else:
                self.paused = self.paused.difference(
                    self.paused if partitions is None
                    else _check_partitions(partitions))
            self.interrupt()

    async def _send_pauses(self, stream: ConsumeStream) -> None:
        """They fail only for partitions that the member is about to lose."""
        await self._report()
        paused = self.paused
        if more := paused - self._paused_at_broker:
            stream.control(more, pause=True)
        if fewer := self._paused_at_broker - paused:
            stream.control(fewer, resume=True)
        self._paused_at_broker = set(paused)
        self._drop_cursor_if_skipped()

    async def seek(self, position: Position,
                   partitions: Iterable[TopicPartition] | None,
                   timeout: float) -> None:
        deadline = time.monotonic() + timeout
        chosen = self.select('seek', partitions)
        stream = self.connection.stream
        assert stream
        targets = await self.monitor.call(
            lambda: self._resolve(position, chosen, timeout))
        await self._report(timeout)
        if not self._manual:
            await self._flush_outputs(timeout)
        requests = []
        for offset, group in targets.items():
            requests.append(stream.control(group, seek=offset))
            if self._manual:
                self._positions.update(dict.fromkeys(group, offset))
        self._drop_cursor_if_skipped()
        for request in requests:
            if error := await self._error_of(stream, request, deadline):
                raise error

    def _resolve(self, position: Position, partitions: set[TopicPartition],
                 timeout: float) -> dict[int, list[TopicPartition]]:
        """Returns the partitions by the offset of the position."""
        numbers, targets = (collections.defaultdict(list),
                            collections.defaultdict(list))
        for topic, partition in partitions:
            numbers[topic].append(partition)
        for topic in numbers:
            for partition, offset in _offsets.resolve(
                    self.connection.cluster, topic, numbers[topic], position,
                    timeout).items():
                targets[offset].append(TopicPartition(topic, partition))
        return targets

    # Closing.

    async def close(self, timeout: float) -> None:
        if self.closed:
            return
        self.cursor.taken, self.cursor.loop = self.cursor.handled, None
        deadline = time.monotonic() + timeout
        try:
            try:
                await self._confirm(timeout)
            finally:
                await self._leave(deadline)
        finally:
            self.closed = True
            self.connection.close()
            if self.connection.stream:
                await self.monitor.call(self.connection.stream.thread.join)

    async def _leave(self, deadline: float) -> None:
        stream = self.connection.stream
        if not stream or not stream.ready:
            return
        if owned := sorted(self.assignment):
            await self._rebalance(
                Rebalance([], [], owned, stream.error.message) if stream.error
                else Rebalance([], owned, [], 'the consumer closes'))
        stream.half_close()
        await self._wait(stream, lambda: False, deadline - time.monotonic())
