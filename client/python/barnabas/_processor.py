"""Processor and AsyncProcessor: group members that write exactly once.

Both take each record from the coroutine `_next`, which waits only through a
Monitor. Its state is in the processor, so it may be cancelled at any wait.

If a loop is left while it holds a record, the processor ends its stream. The
next stream begins at that record, which is then deserialized again.
"""

import asyncio
import functools
import math
import time
import uuid
import weakref
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from typing import Any, ClassVar, NamedTuple

from . import _errors
from ._api import Position, check_positive, encode_position, message_class
from ._cluster import LOG, Cluster, backoff
from ._consume_stream import ConsumeStream, Frame
from ._deserializers import Deserializer, Deserializers, SchemaNeeded
from ._error_code import ErrorCode
from ._errors import CommitError, DeserializationError, Error, UnavailableError
from ._login import Credential
from ._loops import CHECK_S
from ._monitor import Monitor, blocking, run
from ._offsets import count_partitions
from ._outputs import Headers, Outputs
from ._partitions import Partitioner, check_partitioner
from ._records import Cursor, Record
from ._registrar import Registrar
from ._schemas import KeyId
from ._tls import Tls
from ._transfer_timeout import TransferTimeout

# A slow loop reports its progress at this interval, also within a frame.
_REPORT_S = 0.1
# The outputs of several records share a report up to this size.
_REPORT_BYTES = 2 << 20
_CLOSE_S = 15.0
# How long the numbers of partitions are used, and how long a lookup may take.
_COUNTS_AGE_S = 1.0
_COUNTS_TIMEOUT_S = 10.0


class _Held(NamedTuple):
    """A record that a loop has got, with the sequence of its frame."""
    record: Record
    sequence: int
    outputs: Outputs


# A record, or what must be fetched before it can be deserialized.
_Step = _Held | bytes | KeyId


class _Loop:
    """Stands for one loop of the application, and lives as long as it runs."""


class _ProcessorCore:
    _FOR_ASYNCIO: ClassVar[bool]

    def __init__(self, bootstrap: str | Sequence[str],
                 topics: str | Sequence[str], *, group: str,
                 begin: Position = 'start',
                 key_deserializer: Deserializer | None = None,
                 value_deserializer: Deserializer | None = None,
                 key_serializer: Callable[[Any], Any] | None = None,
                 value_serializer: Callable[[Any], Any] | None = None,
                 register_schemas: bool = True,
                 partitioner: Partitioner = 'murmur2',
                 idle_timeout: float | None = None,
                 handling_timeout: float = 300,
                 reconnect_timeout: float = 120,
                 tls: Tls | None = None,
                 credentials: Credential | None = None,
                 allow_plaintext: bool = False,
                 client_name: str = 'barnabas-python') -> None:
        """Joins the group in the first loop.

        docs/transactions.md explains the options.
        """
        check_positive(idle_timeout=idle_timeout,
                       handling_timeout=handling_timeout,
                       reconnect_timeout=reconnect_timeout)
        check_partitioner(partitioner)
        self._opening = message_class('ConsumeRequest')(open={
            'group': group, 'begin': encode_position(begin),
            'topics': [topics] if isinstance(topics, str) else topics,
            'done_timeout_ms': math.ceil(handling_timeout * 1000),
            'consumer_id': str(uuid.uuid4()), 'client_name': client_name})
        self._deserializers = Deserializers(
            key_deserializer, value_deserializer, reconnect_timeout)
        self._registrar = Registrar(register_schemas)
        self._serializers = key_serializer, value_serializer
        self._partitioner = partitioner
        self._idle_timeout = idle_timeout
        self._reconnect_timeout = reconnect_timeout
        self._cluster = Cluster(bootstrap, tls, credentials, allow_plaintext,
                                client_name)
        self._monitor = Monitor(self._FOR_ASYNCIO)
        self._stopped = self._closed = False
        # The numbers of partitions by topic, and until when they are used.
        self._counts: dict[str, int] = {}
        self._counts_until = 0.0
        # A weak reference to the loop that has asked for a record last.
        self._loop: Callable[[], _Loop | None] = lambda: None
        self._silence_timeout = TransferTimeout()
        self._forget_stream()

    def _forget_stream(self) -> None:
        self._stream: ConsumeStream | None = None
        # The rest of the first frame of the stream. Bytes are the prefix of a
        # schema that the next record needs.
        self._records: Iterator[_Step] = iter(())
        self._held: _Held | None = None
        # The sequence, offset and output batches of each record that is handled
        # but not reported, and the size of all those batches.
        self._handled: list[tuple[int, int, list[dict[str, Any]]]] = []
        self._size = 0

    def send(self, topic: str, value: Any, key: Any = None,
             partition: int | None = None, headers: Headers = (),
             timestamp_ms: int | None = None) -> None:
        """Adds an output to the record that the loop holds.

        It never waits, so asyncio programs do not await it.
        """
        if self._held is None or self._loop() is None:
            raise Error(ErrorCode.INVALID_TRANSACTION_STATE,
                        'an output must belong to a record',
                        'call send within `for record in processor`')
        self._held.outputs.add(topic, value, key, partition, headers,
                               timestamp_ms)

    def stop(self) -> None:
        """Ends the loop after the present record, and all later loops at once.

        That record and its outputs are committed. The loop itself, signal
        handlers and other threads may call this method.
        """
        # A signal handler must not take the monitor, so waiting loops poll.
        self._stopped = True

    async def _next(self, loop: _Loop) -> Record | None:
        """Counts the loop's last record as handled. Returns None at the end."""
        if self._loop() is not loop:
            if self._closed:
                raise _errors.closed()
            if self._held:
                await self._leave()
            self._loop = weakref.ref(loop)
        if self._held and (self._held.outputs.unplaced or
                           self._held.outputs.unframed):
            await self._place(self._held.outputs)
        if self._held:
            self._on_handled(self._held)
        if self._FOR_ASYNCIO:
            # Other tasks must also run while there is a backlog.
            await asyncio.sleep(0)
        while not self._stopped:
            held = next(self._records, None)
            if isinstance(held, bytes | KeyId):
                await self._deserializers.fetch(held, self._cluster,
                                                self._monitor)
                continue
            if held:
                self._held = held
                return held.record
            if not (stream := await self._await_frame()):
                break
            self._records = self._read_frame(stream)
        self._report()
        return None

    async def _place(self, outputs: Outputs) -> None:
        """Frames and places the outputs, or drops them during an outage."""
        if time.monotonic() >= self._counts_until:
            self._counts = {}
            self._counts_until = time.monotonic() + _COUNTS_AGE_S
        try:
            if outputs.unframed:
                outputs.set_framed(await self._monitor.call(functools.partial(
                    self._registrar.frame, self._cluster, _COUNTS_TIMEOUT_S,
                    list(outputs.unframed))))
            while unknown := outputs.unplaced - self._counts.keys():
                self._counts |= await self._monitor.call(functools.partial(
                    count_partitions, self._cluster, unknown,
                    _COUNTS_TIMEOUT_S))
            outputs.place(self._counts)
        except UnavailableError as error:
            if self._stream:
                self._stream.end(error)
            self._held = None

    def _on_handled(self, held: _Held) -> None:
        record, sequence, outputs = held
        if self._size + outputs.size > _REPORT_BYTES:
            self._report()
            outputs.check_size(
                f'the outputs for offset {record.offset} of '
                f'{record.topic}/{record.partition}',
                'send less for one record')
        # One step adds offset and outputs, so Ctrl-C cannot separate them.
        self._handled.append((sequence, record.offset, outputs.batches))
        self._size += outputs.size
        self._held = None

    def _follow_changes(self, stream: ConsumeStream) -> None:
        while stream.has_change():
            self._report()
            stream.finish_change()

    def _deserialize(self, cursor: Cursor) -> int:
        try:
            return cursor.deserialize(cursor.count, self._deserializers)
        except DeserializationError as error:
            error.hint = ('to skip such records, deserialize them in the loop, '
                          'or move the group with `barnabas group seek`')
            raise

    def _read_frame(self, stream: ConsumeStream) -> Iterator[_Step]:
        """Is resumed only after its record was handled or the stream ended."""
        frame = stream.frames[0]
        self._follow_changes(stream)
        if frame.response.HasField('records') and not frame.finished:
            yield from self._read_records(stream, frame)
        self._report(frame)
        with self._monitor:
            stream.frames.popleft()

    def _read_records(self, stream: ConsumeStream,
                      frame: Frame) -> Iterator[_Step]:
        response = frame.response
        if error := _errors.from_item(response.records):
            raise error
        cursor, sequence = Cursor(response.records), response.sequence
        report_at = time.monotonic() + _REPORT_S
        while cursor.handled < cursor.count and not stream.error:
            try:
                end = self._deserialize(cursor)
            except SchemaNeeded as needed:
                self._report()
                yield needed.args[0]
                self._follow_changes(stream)
                if frame.finished:
                    return
                continue
            for record in cursor.records(end):
                yield _Held(record, sequence, Outputs(
                    self._serializers, self._registrar, self._partitioner))
                cursor.handled += 1
                if time.monotonic() >= report_at:
                    self._report()
                    report_at = time.monotonic() + _REPORT_S
                self._follow_changes(stream)
                if frame.finished or stream.error:
                    return

    def _report(self, finished: Frame | None = None) -> None:
        """Sends what is handled to the broker, which commits it."""
        handled, self._handled, self._size = self._handled, [], 0
        if finished:
            done = {'sequence': finished.response.sequence}
        elif handled:
            sequence, offset, _ = handled[-1]
            done = {'sequence': sequence, 'next_offset': offset + 1}
        else:
            return
        if self._stream and not self._stream.error:
            self._stream.send(done={**done, 'outputs': [
                batch for _, _, batches in handled for batch in batches]})

    async def _await_frame(self) -> ConsumeStream | None:
        """Returns None after `idle_timeout` or `stop`."""
        self._monitor.check_process()
        idle_since = failing_since = time.monotonic()
        failures = 0
        while not self._stopped:
            now = time.monotonic()
            with self._monitor:
                stream = self._stream = self._stream or ConsumeStream(
                    self._cluster, self._monitor, self._opening, lambda: None,
                    backoff(failures) if failures else 0,
                    failing_since + self._reconnect_timeout,
                    self._silence_timeout, 'Transactions/Process')
                stream.end_if_silent()
            if error := stream.error:
                self._forget_stream()
                failures += 1
                if (not _errors.is_temporary(error) or
                        now - failing_since >= self._reconnect_timeout):
                    raise error
                LOG.warning('The processor begins again at the committed '
                            'offsets: %s', error.message)
                continue
            if stream.frames:
                return stream
            if stream.joined:
                failing_since = now
            if not stream.joined or now < stream.delayed_until:
                idle_since = now
            if self._idle_timeout and now - idle_since > self._idle_timeout:
                if not stream.ever_assigned:
                    LOG.warning(
                        'The processor ends without having got a partition, '
                        'so records may remain. Other members may have all '
                        'partitions; a crashed one keeps them until its '
                        'session expires.')
                break
            await self._monitor.until(self._has_news, CHECK_S)
        return None

    def _has_news(self) -> object:
        return not self._stream or self._stream.frames or self._stream.error

    async def _leave(self) -> Error | None:
        """Commits what is handled. Returns the cause if that is not certain."""
        if not (stream := self._stream):
            return None
        try:
            self._report()
            self._forget_stream()
            error = await self._confirm(stream) if stream.joined else None
            await self._monitor.call(stream.leave)
            return error
        finally:
            stream.end(_errors.closed())

    async def _confirm(self, stream: ConsumeStream) -> Error | None:
        request, asked_at = stream.confirm(), time.monotonic()
        while time.monotonic() - max(asked_at, stream.throttled_at) < _CLOSE_S:
            if await self._monitor.until(
                    lambda: request.answered or stream.error, CHECK_S):
                return request.error if request.answered else stream.error
        return _errors.no_answer('the broker', 'too slow')

    async def _close(self) -> None:
        """Commits the handled records and their outputs, and leaves the group.

        Raises CommitError if the last records may come again.
        """
        if self._closed:
            return
        self._stopped = self._closed = True
        try:
            error = await self._leave()
        finally:
            self._cluster.close()
        if error:
            hint = 'run the processor again; no output is doubled'
            if error.hint and not _errors.is_temporary(error):
                hint = f'{error.hint}; then {hint}'
            raise CommitError(error.code, error.message, hint)

    async def _exit(self, raised: BaseException | None) -> None:
        try:
            await self._close()
        except CommitError as error:
            if raised is None:
                raise
            LOG.error('While the processor closed: %s', error)


class Processor(_ProcessorCore):
    """Commits what `send` adds together with the record that the loop holds.

    A record counts as handled when the loop asks for the next one. After a
    failure, records may come again, but their earlier outputs are then not
    committed. One thread at a time may use it, and any thread may call `stop`.
    """

    _FOR_ASYNCIO = False
    close = blocking(_ProcessorCore._close)

    def __iter__(self) -> Iterator[Record]:
        loop = _Loop()
        try:
            while record := run(self._next(loop)):
                yield record
        except BaseException:
            if self._loop() is loop:
                run(self._leave())
            raise

    def __enter__(self) -> 'Processor':
        return self

    def __exit__(self, kind: object, raised: BaseException | None,
                 traceback: object) -> None:
        run(self._exit(raised))


class AsyncProcessor(_ProcessorCore):
    """Processor for one asyncio task.

    If the task is cancelled while it holds a record, the outputs for that
    record are discarded, and the record comes again.
    """

    _FOR_ASYNCIO = True
    close = _ProcessorCore._close
    # The task that has asked for a record last, and whether it still waits.
    _task: asyncio.Task[Any] | None = None
    _waiting = False

    async def _next(self, loop: _Loop) -> Record | None:
        task = asyncio.current_task()
        if self._waiting or (self._held and self._loop() and self._task and
                             self._task is not task and not self._task.done()):
            # `send` could not tell to which of two records an output belongs.
            raise RuntimeError('two tasks read from one processor at the same '
                               'time; use one processor for each')
        self._task, self._waiting = task, True
        try:
            return await super()._next(loop)
        except (asyncio.CancelledError, GeneratorExit):
            raise
        except BaseException:
            await self._leave()
            raise
        finally:
            self._waiting = False

    def __aiter__(self) -> AsyncIterator[Record]:
        return _AsyncLoop(self)

    async def __aenter__(self) -> 'AsyncProcessor':
        return self

    async def __aexit__(self, kind: object, raised: BaseException | None,
                        traceback: object) -> None:
        await self._exit(raised)


class _AsyncLoop(_Loop, AsyncIterator[Record]):
    """Unlike a generator, it continues after a cancelled wait."""

    def __init__(self, processor: AsyncProcessor) -> None:
        self._processor = processor

    async def __anext__(self) -> Record:
        if record := await self._processor._next(self):
            return record
        raise StopAsyncIteration
