"""Processor: reads as a member of a group, and writes exactly once."""

import math
import time
import uuid
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from . import _errors
from ._api import Position, check_positive, encode_position, message_class
from ._cluster import LOG, Cluster, backoff
from ._consume_stream import ConsumeStream, Frame
from ._error_code import ErrorCode
from ._errors import CommitError, DeserializationError, Error, UnavailableError
from ._login import Credential
from ._monitor import Monitor
from ._outputs import Headers, Outputs
from ._records import Cursor, Deserializer, Record
from ._tls import Tls

_CHECK_S = 0.2
# A slow loop reports its progress at this interval, also within a frame.
_REPORT_S = 0.1
# The outputs of several records share a report up to this size.
_REPORT_BYTES = 2 << 20
_CLOSE_S = 15.0


class Processor:
    """Commits what `send` adds together with the record that the loop holds.

    A record counts as handled when the loop asks for the next one. After a
    failure, records may come again, but their earlier outputs are then not
    committed. One thread at a time may use it.
    """

    def __init__(self, bootstrap: str | Sequence[str],
                 topics: str | Sequence[str], *, group: str,
                 begin: Position = 'start',
                 key_deserializer: Deserializer | None = None,
                 value_deserializer: Deserializer | None = None,
                 key_serializer: Callable[[Any], Any] | None = None,
                 value_serializer: Callable[[Any], Any] | None = None,
                 idle_timeout: float | None = None,
                 handling_timeout: float = 300,
                 reconnect_timeout: float = 120,
                 tls: Tls | None = None,
                 credentials: Credential | None = None,
                 allow_plaintext: bool = False,
                 client_name: str = 'barnabas-python') -> None:
        check_positive(idle_timeout=idle_timeout,
                       handling_timeout=handling_timeout,
                       reconnect_timeout=reconnect_timeout)
        self._opening = message_class('ConsumeRequest')(open={
            'group': group, 'begin': encode_position(begin),
            'topics': [topics] if isinstance(topics, str) else topics,
            'done_timeout_ms': math.ceil(handling_timeout * 1000),
            'consumer_id': str(uuid.uuid4()), 'client_name': client_name})
        self._deserializers = key_deserializer, value_deserializer
        self._serializers = key_serializer, value_serializer
        self._idle_timeout = idle_timeout
        self._reconnect_timeout = reconnect_timeout
        self._cluster = Cluster(bootstrap, tls, credentials, allow_plaintext,
                                client_name)
        self._monitor = Monitor(for_asyncio=False)
        self._stream: ConsumeStream | None = None
        self._closed = False
        # The outputs of the record that the loop holds, if it holds one.
        self._held: Outputs | None = None
        # What is handled but not reported: outputs, and the fields of `done`.
        self._batches: list[dict[str, Any]] = []
        self._size = 0
        self._done: dict[str, int] = {}

    def send(self, topic: str, value: Any, key: Any = None,
             partition: int | None = None, headers: Headers = (),
             timestamp_ms: int | None = None) -> None:
        if self._held is None:
            raise Error(ErrorCode.INVALID_TRANSACTION_STATE,
                        'an output must belong to a record',
                        'call send within `for record in processor`')
        self._held.add(topic, value, key, partition, headers, timestamp_ms)

    def __iter__(self) -> Iterator[Record]:
        while found := self._await_frame():
            stream, frame = found
            try:
                self._follow_changes(stream)
                if frame.response.HasField('records') and not frame.finished:
                    yield from self._records(stream, frame)
            except BaseException:
                # The next loop begins at the record that was not handled.
                if not self._closed:
                    self._leave()
                raise
            if self._closed:
                return
            self._done = {'sequence': frame.response.sequence}
            self._report(stream)
            with self._monitor:
                stream.frames.popleft()

    def _follow_changes(self, stream: ConsumeStream) -> None:
        while stream.has_change():
            self._report(stream)
            stream.finish_change()

    def _deserialize(self, cursor: Cursor) -> int:
        try:
            return cursor.deserialize(cursor.count, *self._deserializers)
        except DeserializationError as error:
            error.hint = ('to skip such records, deserialize them in the loop, '
                          'or move the group with `barnabas group seek`')
            raise

    def _records(self, stream: ConsumeStream, frame: Frame) -> Iterator[Record]:
        response = frame.response
        if error := _errors.from_item(response.records):
            raise error
        cursor = Cursor(response.records)
        report_at = time.monotonic() + _REPORT_S
        while cursor.handled < cursor.count and not stream.error:
            for record in cursor.records(self._deserialize(cursor)):
                outputs = self._held = Outputs(self._serializers)
                try:
                    yield record
                finally:
                    self._held = None
                if stream.error or self._closed:
                    return
                if self._size + outputs.size > _REPORT_BYTES:
                    self._report(stream)
                    outputs.check_size(
                        f'the outputs for offset {record.offset} of '
                        f'{record.topic}/{record.partition}',
                        'send less for one record')
                cursor.handled += 1
                self._size += outputs.size
                self._batches += outputs.batches
                self._done = {'sequence': response.sequence,
                              'next_offset': record.offset + 1}
                if time.monotonic() >= report_at:
                    self._report(stream)
                    report_at = time.monotonic() + _REPORT_S
                self._follow_changes(stream)
                if frame.finished:
                    return

    def _report(self, stream: ConsumeStream) -> None:
        done, batches = self._done, self._batches
        self._done, self._batches, self._size = {}, [], 0
        if done and not stream.error:
            stream.send(done={**done, 'outputs': batches})

    def _await_frame(self) -> tuple[ConsumeStream, Frame] | None:
        """Returns None after `idle_timeout`."""
        if self._closed:
            raise _errors.closed()
        self._monitor.check_process()
        idle_since = failing_since = time.monotonic()
        failures = 0
        with self._monitor:
            while True:
                now = time.monotonic()
                stream = self._stream = self._stream or ConsumeStream(
                    self._cluster, self._monitor, self._opening, lambda: None,
                    backoff(failures) if failures else 0,
                    failing_since + self._reconnect_timeout,
                    'Transactions/Process')
                stream.end_if_silent()
                if error := stream.error:
                    self._stream, self._done, self._batches = None, {}, []
                    failures += 1
                    if (not isinstance(error, UnavailableError) or
                            now - failing_since >= self._reconnect_timeout):
                        raise error
                    LOG.warning('The processor begins again at the committed '
                                'offsets: %s', error.message)
                    continue
                if stream.frames:
                    return stream, stream.frames[0]
                if stream.joined:
                    failing_since = now
                if not stream.joined or now < stream.delayed_until:
                    idle_since = now
                if self._idle_timeout and now - idle_since > self._idle_timeout:
                    return None
                self._monitor.wait(_CHECK_S)

    def _leave(self) -> Error | None:
        """Commits what is handled. Returns the cause if that is not certain."""
        stream, self._stream = self._stream, None
        if stream is None:
            return None
        self._report(stream)
        error = None
        if stream.joined:
            request = stream.confirm()
            asked_at = time.monotonic()
            with self._monitor:
                while not (request.answered or stream.error) and (
                        time.monotonic() - max(asked_at, stream.throttled_at)
                        < _CLOSE_S):
                    self._monitor.wait(_CHECK_S)
            error = request.error if request.answered else (
                stream.error or _errors.no_answer('the broker', 'too slow'))
        stream.leave()
        stream.end(_errors.closed())
        return error

    def close(self) -> None:
        """Raises CommitError if the last records may come again."""
        if self._closed:
            return
        self._closed = True
        error = self._leave()
        self._cluster.close()
        if error:
            raise CommitError(error.code, error.message,
                              'run the processor again; no output is doubled')

    def __enter__(self) -> 'Processor':
        return self

    def __exit__(self, kind: object, raised: BaseException | None,
                 traceback: object) -> None:
        try:
            self.close()
        except CommitError:
            if raised is None:
                raise
