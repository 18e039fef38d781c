"""ConsumeStream: one call of Consume or Process, and its threads.

One thread reads. Another renews the token, also while the application is busy.
"""

import collections
import dataclasses
import queue
import threading
import time
from collections.abc import Callable, Collection
from typing import Any

import grpc

from . import _errors
from ._api import Message, message_class
from ._cluster import LOG, Cluster
from ._error_code import ErrorCode
from ._errors import Error, PermissionDeniedError, UnavailableError
from ._monitor import Monitor
from ._partitions import TopicPartition
from ._process import start_thread
from ._transfer_timeout import TransferTimeout

# A broker is silent if it sends no `ready` in this time, or nothing for this
# number of its heartbeat intervals.
_READY_S = 15.0
_HEARTBEATS = 3
# A stream also seems silent after this process was paused. The thread gets this
# time to read what has arrived meanwhile, before the stream is used or ended.
_CATCH_UP_S = 0.3
_LEAVE_S = 10
# How long a `delay` holds, and how often it is logged.
_DELAY_S = 3.0
_DELAY_LOG_S = 30.0
# How soon the stream notices a token that another thread has got.
_RENEW_S = 0.5


def needs_controls(feature: str) -> Error:
    return Error(ErrorCode.UNSUPPORTED_FEATURE,
                 f'the broker is too old for {feature} in a group',
                 'upgrade the brokers')


def encode_partitions(
        partitions: Collection[TopicPartition]) -> list[dict[str, Any]]:
    return [each._asdict() for each in partitions]


@dataclasses.dataclass(eq=False, slots=True)
class Frame:
    """A response that needs a `done`."""
    response: Message
    # Set if the frame has records.
    partition: TopicPartition | None
    # Nothing but the `done` is left to do.
    finished: bool = False


@dataclasses.dataclass(eq=False)
class Request:
    """A request that the broker answers."""
    # The records of these partitions are skipped until the answer.
    skipped: Collection[TopicPartition] = ()
    answered: bool = False
    error: Error | None = None


class ConsumeStream:
    """The thread changes the attributes under the monitor, and notifies it.

    It calls `on_urgent` when the application must not begin another record.
    The streams of one client share `silence_timeout`, under the monitor.
    """

    def __init__(self, cluster: Cluster, monitor: Monitor, opening: Message,
                 on_urgent: Callable[[], None], delay: float,
                 deadline: float, silence_timeout: TransferTimeout,
                 method: str = 'Consumer/Consume') -> None:
        self._cluster = cluster
        self._method = method
        self._monitor = monitor
        self._open = opening.open
        self._on_urgent = on_urgent
        self._silence_timeout = silence_timeout
        # None half-closes the stream.
        self._requests: queue.SimpleQueue[Message] = queue.SimpleQueue()
        self._requests.put(opening)

        self._call: Any = None
        self._address = ''
        self._heard_at = 0.0
        self._silence_max = _READY_S
        self._silent_since: float | None = None
        self._caught_up_at = 0.0
        self._held = False
        self._delay_log_at = 0.0
        # Until then, a partition cannot be read.
        self.delayed_until = 0.0
        # When a commit last waited for a quota.
        self.throttled_at = 0.0
        self.ready = False
        self.has_controls = False
        # Set by the first assignment, which comes even if it is empty.
        self.joined = False
        self.ever_assigned = False
        # The frames without a `done`. The broker limits them to `frames_max`.
        self.frames: collections.deque[Frame] = collections.deque()
        # Those of the frames that change the assignment and are not finished.
        self.changes: collections.deque[Frame] = collections.deque()
        # The requests without an answer. Each kind is answered in order.
        self._commits: collections.deque[Request] = collections.deque()
        self.controls: collections.deque[Request] = collections.deque()
        self._commit_number = 0
        self._last_done: dict[str, Any] = {}
        # Why the stream has ended.
        self.error: Error | None = None
        self._ended = threading.Event()
        # The last token that the broker has got for this stream.
        self._token = ''

        self.thread = start_thread('consumer',
                                   lambda: self._run(delay, deadline))

    def send(self, **frame: Any) -> None:
        self._requests.put(message_class('ConsumeRequest')(**frame))

    def send_done(self, sequence: int, next_offset: int | None = None) -> None:
        self._last_done = {'sequence': sequence, 'next_offset': next_offset}
        self.send(done=self._last_done)

    def confirm(self) -> Request:
        """Asks whether everything that is done is committed."""
        with self._monitor:
            self._commits.append(request := Request())
            self.send(done={**self._last_done, 'confirm': True})
        return request

    def commit(self, offsets: list[Message]) -> Request:
        with self._monitor:
            self._commit_number += 1
            self.send(commit={'number': self._commit_number,
                              'offsets': offsets})
            self._commits.append(request := Request())
        return request

    def control(self, partitions: Collection[TopicPartition],
                **action: int) -> Request:
        request = Request(() if 'resume' in action else set(partitions))
        with self._monitor:
            self.send(control={'partitions': encode_partitions(partitions),
                               **action})
            self.controls.append(request)
            for frame in self.frames:
                frame.finished |= frame.partition in request.skipped
        return request

    def has_change(self) -> bool:
        """Only with `release` can a change overtake the frames before it."""
        return bool(self.changes) and (
            self.has_controls or self.changes[0] is self.frames[0])

    def finish_change(self) -> None:
        """Gives up the partitions that the oldest change revokes.

        Their handled records must be reported. The others are skipped.
        """
        with self._monitor:
            frame = self.changes.popleft()
            revoked = {TopicPartition(each.topic, each.partition)
                       for each in frame.response.assignment.revoked}
            for earlier in self.frames:
                if earlier is frame:
                    break
                earlier.finished |= earlier.partition in revoked
            if revoked and self.has_controls:
                self.send(release={'sequence': frame.response.sequence})
            frame.finished = True

    def half_close(self) -> None:
        self._requests.put(None)

    def leave(self) -> None:
        """Gives the broker time to commit what is done. It blocks."""
        self.half_close()
        if self.ready:
            self.thread.join(_LEAVE_S)

    def readable_until(self) -> float:
        """Returns until when the member is known to have its partitions."""
        if self._held or time.monotonic() < self._caught_up_at:
            return 0.0
        return self._heard_at + self._silence_max

    def end_if_silent(self) -> None:
        now, limit = time.monotonic(), self._silence_max
        # No large frame precedes `ready`. The longer time does not apply to
        # `readable_until`, because the group does not wait longer.
        if self.ready:
            limit = self._silence_timeout.extend(limit)
        if not self._call or now - self._heard_at <= limit:
            self._silent_since = None
        elif self._silent_since is None:
            self._silent_since = now
        elif now - self._silent_since > _CATCH_UP_S:
            with self._monitor:
                if self.ready and not self.error:
                    self._silence_timeout.on_expired()
                self.end(_errors.no_answer(self._address,
                                           f'silent for {limit} s'))

    def end(self, error: Error) -> None:
        with self._monitor:
            if self.error:
                return
            self._cluster.avoid(self._address)
            self.error = self._with_grant(self._cluster.on_error(error))
            self._ended.set()
            if self._call:
                self._call.cancel()
            # Ends gRPC's thread that waits for requests.
            self.half_close()
            self._on_urgent()
            self._monitor.notify_all()

    def _with_grant(self, error: Error) -> Error:
        # On the command line, a final * would select other groups too.
        if not self._open.topics or self._open.group.endswith('*'):
            return error
        names = [('topic', name) for name in self._open.topics]
        return _errors.granted_by(
            error, '--consumer', [*names, ('group', self._open.group)],
            refused='read|describe')

    def _renew(self) -> None:
        login = self._cluster.login
        while not self._ended.wait(min(max(login.due_in(), 0.05), _RENEW_S)):
            login.refresh()
            if login.token != self._token:
                self._token = login.token
                self.send(renew={'token': self._token})

    def _run(self, delay: float, deadline: float) -> None:
        try:
            self._cluster.pause(delay)
            address = self._cluster.find_broker(deadline)
            self._warn_of_missing_topics(address)
            with self._monitor:
                if self.error:
                    return
                self._address = address
                self._heard_at = time.monotonic()
                self._token = self._cluster.login.token
                self._call = self._cluster.start(
                    address, self._method, iter(self._requests.get, None))
            for response in self._call:
                with self._monitor:
                    self._on_response(response)
                    self._monitor.notify_all()
            self.end(_errors.no_answer(address, 'it ended the stream'))
        except grpc.RpcError as failure:
            self.end(_errors.from_call(failure, self._address))
        except Error as error:
            self.end(error)
        except Exception as error:
            if not self.error:
                LOG.exception('The thread of the consumer failed')
                self.end(_errors.internal(error))

    def _warn_of_missing_topics(self, address: str) -> None:
        """A topic may be created later, but more often its name is wrong."""
        topics, pattern = self._open.topics, self._open.pattern
        try:
            if topics:
                for each in self._cluster.call_at(
                        address, 'Discovery/DescribeTopics', _READY_S / 3,
                        topics=[{'name': name} for name in topics]).topics:
                    error = _errors.from_item(each)
                    if isinstance(error, PermissionDeniedError):
                        self.end(error)
                    elif error:
                        LOG.warning('The consumer waits for a topic: %s', error)
            if pattern and not self._cluster.call_at(
                    address, 'TopicAdmin/ListTopics', _READY_S / 3,
                    pattern=pattern).topics:
                LOG.warning('The consumer waits for a topic: no whole name '
                            'matches the pattern %r', pattern)
        except Error as error:
            # The stream fails too if the cause is the broker or the pattern.
            LOG.info('The topics of the consumer were not checked: %s', error)

    def _on_response(self, response: Message) -> None:
        now = time.monotonic()
        quick = now - self._heard_at <= self._silence_max
        self._silence_timeout.on_transferred(quick)
        if not quick:
            self._caught_up_at = now + _CATCH_UP_S
        self._heard_at, self._silent_since = now, None
        kind = response.WhichOneof('frame')
        if kind in ('failed', 'unsupported'):
            raise _errors.from_message(getattr(response, kind))
        if kind == 'ready':
            self._on_ready(response.ready)
        elif kind in ('committed', 'controlled'):
            request = (self._commits if kind == 'committed'
                       else self.controls).popleft()
            request.error = _errors.from_item(getattr(response, kind))
            request.answered = True
        elif kind == 'hold':
            self._held = response.hold.held
            self._on_urgent()
        elif kind == 'delay':
            self.delayed_until = now + _DELAY_S
            if response.delay.error.code == ErrorCode.QUOTA_EXCEEDED:
                self.throttled_at = now
            elif now >= self._delay_log_at:
                self._delay_log_at = now + _DELAY_LOG_S
                LOG.warning('The consumer waits for a partition: %s',
                            _errors.from_message(response.delay.error))
        elif kind == 'assignment' and response.assignment.lost:
            # The frames before this one must not reach the application, and the
            # broker may be cut off from the others.
            raise UnavailableError(ErrorCode.SESSION_EXPIRED,
                                   response.assignment.reason)
        elif response.sequence:
            self._on_frame(response, kind)

    def _on_ready(self, ready: Message) -> None:
        if self._open.manual_commit and not ready.has_controls:
            raise needs_controls('manual commits')
        self.ready, self.has_controls = True, ready.has_controls
        if self._token:
            start_thread('token', self._renew)
        # Older brokers send heartbeats regardless of the session timeout.
        self._silence_max = min(
            _HEARTBEATS * ready.heartbeat_ms,
            max(self._open.session_timeout_ms, ready.heartbeat_ms)) / 1000
        LOG.info('Consuming through broker %d at %s', ready.broker_id,
                 self._address)

    def _on_frame(self, response: Message, kind: str | None) -> None:
        self.joined = True
        frame = Frame(response, None)
        if kind == 'records' and not response.records.HasField('error'):
            frame.partition = TopicPartition(response.records.topic,
                                             response.records.partition)
            frame.finished = any(frame.partition in request.skipped
                                 for request in self.controls)
        self.frames.append(frame)
        if kind == 'assignment':
            self.ever_assigned |= bool(response.assignment.assigned)
            self.changes.append(frame)
            self._on_urgent()
