"""ConsumeStream: one call of Consumer.Consume, and the thread that reads it."""

import collections
import queue
import threading
import time
from typing import Any

import grpc

from . import _errors
from ._api import Message, message_class
from ._cluster import LOG, Cluster
from ._error_code import ErrorCode
from ._errors import Error, UnavailableError
from ._monitor import Monitor

# A broker is silent if it sends no `ready` in this time, or nothing for this
# number of its heartbeat intervals.
_READY_S = 15.0
_HEARTBEATS = 3


class ConsumeStream:
    """The thread changes the attributes under the monitor, and notifies it."""

    def __init__(self, cluster: Cluster, monitor: Monitor, opening: Message,
                 delay: float, deadline: float) -> None:
        self._cluster = cluster
        self._monitor = monitor
        # None half-closes the stream.
        self._requests: queue.SimpleQueue[Message] = queue.SimpleQueue()
        self._requests.put(opening)

        self._call: Any = None
        self._address = ''
        self._heard_at = 0.0
        self._silence_max = _READY_S
        self.ready = False
        # Set by the first assignment, which comes even if it is empty.
        self.joined = False
        # Frames for the application. The broker limits them to `frames_max`.
        self.frames: collections.deque[Message] = collections.deque()
        # Requests for a confirmation without an answer, and the last answer.
        self.unconfirmed = 0
        self.commit_error: Error | None = None
        # Why the stream has ended.
        self.error: Error | None = None

        self.thread = threading.Thread(target=self._run, args=(delay, deadline),
                                       name='barnabas-consumer', daemon=True)
        self.thread.start()

    def send_done(self, sequence: int, next_offset: int | None = None, *,
                  confirm: bool = False) -> None:
        with self._monitor:
            self.unconfirmed += confirm
        self._requests.put(message_class('ConsumeRequest')(done={
            'sequence': sequence, 'next_offset': next_offset,
            'confirm': confirm}))

    def half_close(self) -> None:
        self._requests.put(None)

    def end_if_silent(self) -> None:
        if self._call and time.monotonic() - self._heard_at > self._silence_max:
            self.end(_errors.no_answer(
                self._address, f'silent for {self._silence_max} s'))

    def end(self, error: Error) -> None:
        with self._monitor:
            if self.error:
                return
            self._cluster.avoid(self._address)
            self.error = error
            if self._call:
                self._call.cancel()
            # Ends gRPC's thread that waits for requests.
            self.half_close()
            self._monitor.notify_all()

    def _run(self, delay: float, deadline: float) -> None:
        try:
            self._cluster.pause(delay)
            address = self._cluster.find_broker(deadline)
            with self._monitor:
                if self.error:
                    return
                self._address = address
                self._heard_at = time.monotonic()
                self._call = self._cluster.start(
                    address, 'Consumer/Consume', iter(self._requests.get, None))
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
                self.end(Error(ErrorCode.INTERNAL, repr(error),
                               'report this bug with the log'))

    def _on_response(self, response: Message) -> None:
        self._heard_at = time.monotonic()
        kind = response.WhichOneof('frame')
        if kind in ('failed', 'unsupported'):
            raise _errors.from_message(getattr(response, kind))
        if kind == 'ready':
            self.ready = True
            self._silence_max = _HEARTBEATS * response.ready.heartbeat_ms / 1000
            LOG.info('Consuming through broker %d at %s',
                     response.ready.broker_id, self._address)
        elif kind == 'committed':
            self.unconfirmed -= 1
            self.commit_error = (
                _errors.from_message(response.committed.error)
                if response.committed.HasField('error') else None)
        elif response.assignment.lost:
            # The frames before this one must not reach the application, and the
            # broker may be cut off from the others.
            raise UnavailableError(ErrorCode.SESSION_EXPIRED,
                                   response.assignment.reason)
        elif response.sequence or kind in ('assignment', 'offset_reset'):
            self.joined = True
            self.frames.append(response)
