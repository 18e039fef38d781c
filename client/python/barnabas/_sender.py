"""Sender: the threads of a producer.

The sender thread starts a Produce call for the batches that are due, and passes
the results to their queues. The metadata thread gets leaders and epochs, so
that a silent broker does not stop the sender. While a call is slow, it asks
another broker for the leaders. The sender leaves the call as soon as a
partition has a new leader. One Monitor guards all state.
"""

import dataclasses
import functools
import threading
import time
from collections.abc import Callable
from typing import Any

from . import _errors, _process
from ._api import (
    ROUTING_ANY_BROKER,
    ROUTING_LEADER_ONLY,
    Message,
    message_class,
)
from ._callbacks import DeliveryCallbacks
from ._cluster import LOG, OVERDUE_S, Cluster, Route, backoff
from ._error_code import ErrorCode
from ._errors import (
    AuthenticationError,
    Error,
    NotFoundError,
    PermissionDeniedError,
)
from ._monitor import Monitor
from ._offsets import NOT_FOUND_S
from ._partitions import Partitioner
from ._record_batch import BatchEncoder
from ._send_buffer import SendBuffer, Topic, no_partition
from ._send_queue import Identity, SendQueue
from ._wire import encode_batch

_TOPICS_MAX = 1000
_CALL_BYTES_MAX = 4 << 20
_CALL_BATCHES_MAX = 1000
_METADATA_AGE_S = 30
_REFRESH_GAP_S = 0.1
# A call that takes longer may wait for a broker that hangs.
_SLOW_S = 0.5
# How soon to look again for a route that is being checked.
_ROUTE_S = 0.002
# The shortest time between two log lines about failed records.
_WARNING_GAP_S = 10


@dataclasses.dataclass(frozen=True, kw_only=True)
class SenderOptions:
    linger: float
    batch_bytes: int
    buffer_bytes: int
    send_timeout: float
    request_timeout: float
    delivery_timeout: float
    producer_id: int | None
    partitioner: Partitioner
    encoder: BatchEncoder | None


@dataclasses.dataclass(eq=False)
class _Call:
    route: Route
    started: float
    # Each with its leader when the call started.
    queues: dict[SendQueue, int | None] = dataclasses.field(
        default_factory=dict)
    # The fields of the ProduceBatch messages, and their records.
    batches: list[tuple[dict[str, Any], list[bytes]]] = dataclasses.field(
        default_factory=list)
    size: int = 0
    future: Any = None
    ended: bool = False


class Sender:
    """Its threads start when the first topic is loaded."""

    def __init__(self, cluster: Cluster, options: SenderOptions,
                 for_asyncio: bool) -> None:
        self._cluster = self.cluster = cluster
        self._options = options
        self.monitor = Monitor(for_asyncio)
        self.buffer = SendBuffer(
            self.monitor, min(options.batch_bytes, _CALL_BYTES_MAX),
            options.buffer_bytes, options.producer_id is not None,
            options.partitioner)
        self.callbacks = DeliveryCallbacks(self.monitor, self.buffer)

        self._threads: list[threading.Thread] = []
        self._running = True
        self._calls: list[_Call] = []
        self._identity: Identity | None = None
        self._wants_identity = False
        self._wants_leaders = False
        self._metadata_error: Error | None = None
        # The failed records at the last warning, and the time for the next.
        self._warned_records = 0
        self._warn_at = 0.0
        # The last batch that `_report_unsent` has covered.
        self._reported_batch = 0

    def abort(self, error: Error) -> None:
        """Fails all records that have no result, and stops the threads."""
        with self.monitor:
            self.buffer.accepting = self._running = False
            self.buffer.fail_all(error)
            self.callbacks.schedule()
            self.monitor.notify_all()
        self._cluster.close()

    def join(self) -> None:
        """Call it after `abort`, when the application gets the errors."""
        for thread in self._threads:
            thread.join()
        _process.exit_functions.discard(self._on_exit)

    def release(self) -> None:
        """Sends the records of a producer that the application has dropped."""
        self._wait_for_results(None)
        self.abort(_errors.closed())
        self._report_unsent('A producer was dropped without close')
        self.join()

    def _on_exit(self) -> None:
        try:
            self._wait_for_results(self._options.request_timeout)
        finally:
            self._report_unsent('The program ends')

    def _wait_for_results(self, timeout: float | None) -> None:
        last = self.buffer.end_linger()
        with self.monitor:
            self.monitor.wait_for(
                lambda: last <= self._reported_batch or (
                    self.buffer.has_results(last) and (
                        self.monitor.for_asyncio or
                        self.callbacks.have_run(last))), timeout)

    def _report_unsent(self, event: str) -> None:
        with self.monitor:
            last = self.buffer.flushed_batch
            is_new, self._reported_batch = last > self._reported_batch, last
            unsent = self.buffer.count_unsent()
            error = self.buffer.take_unseen()
            uncalled = not self.callbacks.have_run(last)
        if unsent and is_new:
            LOG.error('%s with records that are not acknowledged (%d); close '
                      'the producer or use it in `with`', event, unsent)
        if error:
            LOG.error('%s, and records have failed: %s', event, error)
        if uncalled and is_new and self.monitor.for_asyncio:
            LOG.error('%s, and delivery callbacks may not run; close the '
                      'producer before its event loop ends', event)

    def _run(self, step: Callable[[], None]) -> None:
        try:
            while self._running:
                step()
        except Exception as error:
            # After `abort`, the calls of the cluster raise.
            if self._running and 'interpreter shutdown' in str(error):
                self.abort(Error(
                    ErrorCode.SHUTTING_DOWN,
                    'this version of Python starts no thread while it exits',
                    'close the producer before the program ends'))
            elif self._running:
                LOG.exception('A thread of the producer failed')
                self.abort(_errors.internal(error))

    # The sender thread.

    def _send_due(self) -> None:
        with self.monitor:
            if not self._running:
                return
            now = time.monotonic()
            wake_at = self._check_calls(now)
            due, due_at = self._find_due(now)
            self.callbacks.schedule()
            self.monitor.notify_all()
            warning = self._take_warning(now)
            if not due and not warning:
                self.monitor.wait(min(wake_at, due_at) - now)
        # A log handler may use this producer, so the lock is not held.
        if warning:
            LOG.warning('%s', warning)
        self._cluster.login.refresh()
        self._cluster.check_routes()
        for call in due:
            self._start(call)

    def _take_warning(self, now: float) -> str:
        """Tells programs that never flush about their failed records."""
        count = self.buffer.failed_records - self._warned_records
        if not count or now < self._warn_at:
            return ''
        self._warned_records += count
        self._warn_at = now + _WARNING_GAP_S
        return f'Records have failed ({count}): {self.buffer.last_error}'

    def _start(self, call: _Call) -> None:
        timeout = self._options.request_timeout
        # The broker's time ends first, so that a partition that is stuck does
        # not hide the results of the others.
        pieces = [message_class('ProduceRequest')(
            routing=call.route.routing,
            timeout_ms=int(timeout * 800)).SerializeToString()]
        for fields, records in call.batches:
            if encoder := self._options.encoder:
                fields['encoded'] = encoder.encode(records,
                                                   **fields.pop('producer'))
            pieces += encode_batch(fields, [] if encoder else records)
        call.batches = []
        call.future = self._cluster.start(
            call.route.address, 'Producer/Produce', b''.join(pieces), timeout)
        call.started = time.monotonic()
        self._calls.append(call)
        call.future.add_done_callback(functools.partial(self._on_ended, call))

    def _on_ended(self, call: _Call, _: object) -> None:
        with self.monitor:
            call.ended = True
            self.monitor.notify_all()

    def _check_calls(self, now: float) -> float:
        """Finishes the calls that have ended. Returns when to look again."""
        wake_at = now + _METADATA_AGE_S
        for call in list(self._calls):
            if call.ended or self._is_hopeless(call, now):
                self._calls.remove(call)
                self._finish(call, now)
            elif now < call.started + _SLOW_S:
                wake_at = min(wake_at, call.started + _SLOW_S)
            else:
                if call.route.routing == ROUTING_LEADER_ONLY:
                    self._cluster.avoid(call.route.address, failed=False)
                self._wants_leaders = True
                wake_at = min(wake_at, now + _REFRESH_GAP_S)
        return wake_at

    def _is_hopeless(self, call: _Call, now: float) -> bool:
        age = now - call.started
        if age < _SLOW_S:
            return False
        # On a slow link, a broker seems silent while it receives the call. So
        # a repeated attempt gets its whole time.
        return (age > self._options.request_timeout + OVERDUE_S or
                any(queue.leader not in (leader, None)
                    for queue, leader in call.queues.items()) or
                (not any(queue.failures for queue in call.queues) and
                 self._cluster.was_silent(call.route.address, call.started)))

    def _finish(self, call: _Call, now: float) -> None:
        """A queue is no longer in flight if its topic was created again."""
        try:
            results = self._cluster.answer_of(call.future, call.route.address,
                                              0).results
        except Error as error:
            for queue in call.queues:
                if queue.in_flight:
                    queue.on_error(error, now, {})
        else:
            for queue, result in zip(call.queues, results, strict=True):
                if queue.in_flight:
                    queue.on_result(result, now)
        # The callback of the future refers to the call.
        call.future = None
        if any(queue.retry_at > now for queue in call.queues):
            self._cluster.avoid(call.route.address)
            self._wants_leaders = True

    def _find_due(self, now: float) -> tuple[list[_Call], float]:
        """Returns one call for each route, and when to look again."""
        options, buffer = self._options, self.buffer
        due: dict[Route, _Call] = {}
        wake_at = now + _METADATA_AGE_S
        for queue in [queue for queue in buffer.active if not queue.in_flight]:
            queue.expire(now, options.delivery_timeout, self._metadata_error)
            if not queue.batches:
                buffer.active.remove(queue)
                continue
            batch = queue.batches[0]
            wake_at = min(wake_at, batch.opened + options.delivery_timeout)
            if queue.needs_identity:
                if self._identity is None or self._identity == queue.identity:
                    self._wants_identity = True
                    continue
                queue.begin(self._identity)
            send_at = queue.retry_at
            if batch is queue.filling and batch.number > buffer.flushed_batch:
                send_at = max(send_at, batch.opened + options.linger)
            if queue.leader is None:
                self._wants_leaders = True
            elif send_at > now:
                wake_at = min(wake_at, send_at)
            elif route := self._cluster.route(queue.leader):
                self._add_batch(due.setdefault(route, _Call(route, now)), queue)
            else:
                wake_at = min(wake_at, now + _ROUTE_S)
        return list(due.values()), wake_at

    def _add_batch(self, call: _Call, queue: SendQueue) -> None:
        size = call.size + queue.batches[0].size
        if call.queues and (size > _CALL_BYTES_MAX or
                            len(call.queues) == _CALL_BATCHES_MAX):
            return
        call.size = size
        call.queues[queue] = queue.leader
        producer, records = queue.start_attempt()
        call.batches.append(({
            'topic': {'name': queue.topic,
                      'id': self.buffer.topics[queue.topic].id},
            'partition': queue.partition, 'producer': producer}, records))

    # The metadata thread. The caller of `send` loads a new topic itself.

    def _refresh(self) -> None:
        with self.monitor:
            self.monitor.wait_for(
                lambda: (self._wants_identity or self._wants_leaders or
                         not self._running), _METADATA_AGE_S)
            self._wants_leaders = False
            names = list(self.buffer.topics)
        try:
            if names:
                self._describe_topics(names, self._options.request_timeout)
            if self._wants_identity:
                self._renew_identity()
            self._metadata_error = None
        except (AuthenticationError, PermissionDeniedError) as error:
            self._fail_waiting(error)
        except Error as error:
            # Records report it if they expire.
            self._metadata_error = error
        with self.monitor:
            self.monitor.notify_all()
        self._cluster.pause(_REFRESH_GAP_S)

    def _fail_waiting(self, error: Error) -> None:
        """Fails the records that cannot be sent without the refused call."""
        with self.monitor:
            self._wants_identity = False
            for queue in self.buffer.active:
                if not queue.in_flight and (queue.needs_identity or
                                            queue.leader is None):
                    while queue.batches:
                        queue.fail_first(error)

    def _renew_identity(self) -> None:
        new = self._cluster.call(
            'Producer/InitProducer', self._options.request_timeout,
            **(self._identity._asdict() if self._identity else {}))
        with self.monitor:
            self._identity = Identity(new.producer_id, new.producer_epoch)
            self._wants_identity = False

    def load_topic(self, name: str, partition: int) -> Topic:
        """Blocks until the buffer knows the partition, or raises."""
        topics, timeout = self.buffer.topics, self._options.send_timeout
        if name not in topics and len(topics) >= _TOPICS_MAX:
            raise Error(ErrorCode.LIMIT_EXCEEDED,
                        f'a producer sends to at most {_TOPICS_MAX} topics',
                        'use several producers')
        deadline = time.monotonic() + min(NOT_FOUND_S, timeout)
        failures = 0
        while True:
            error = self._describe_topics([name], timeout)
            if isinstance(error, PermissionDeniedError):
                raise _errors.for_producer(error, name)
            if not error:
                count = len(topics[name].queues)
                if partition < count:
                    return topics[name]
                error = no_partition(name, partition, count)
            if failures and time.monotonic() >= deadline:
                raise error
            failures += 1
            self._cluster.pause(backoff(failures))

    def _describe_topics(self, names: list[str],
                         timeout: float) -> Error | None:
        """Updates the leaders. Returns the error of a topic, if one has any."""
        response = self._cluster.call(
            'Discovery/DescribeTopics', timeout, page_size=_TOPICS_MAX,
            topics=[{'name': name} for name in names])
        error = None
        with self.monitor:
            if self._running and not self._threads:
                self._threads = [
                    _process.start_thread('producer',
                                          functools.partial(self._run, step))
                    for step in (self._send_due, self._refresh)]
                _process.exit_functions.add(self._on_exit)
            for described in response.topics:
                if described.HasField('error'):
                    error = _errors.from_message(described.error)
                else:
                    self.buffer.update_topic(described.topic, self._cluster.id,
                                             response.metadata_version)
            self.monitor.notify_all()
        return error

    def resume(self, topic: str, producer_id: int) -> list[int]:
        """Blocks. Returns the number of the id's records in each partition."""
        queues = list(self.load_topic(topic, 0).queues)
        states = [self._describe_producer(queue) for queue in queues]
        counts = [state.last_sequence + 1 if state.known else 0
                  for state in states]
        with self.monitor:
            if queues[0].gapless:
                raise ValueError(f'resume({topic!r}) was called before; create '
                                 'a new producer to resume again')
            for queue, state, count in zip(queues, states, counts, strict=True):
                queue.begin(Identity(producer_id, state.producer_epoch), count)
                queue.gapless = True
        return counts

    def _describe_producer(self, queue: SendQueue) -> Message:
        deadline = time.monotonic() + self._options.send_timeout
        while True:
            try:
                # A broker that does not relay refuses, and the next is tried.
                return self._cluster.call(
                    'Producer/DescribeProducer', self._options.send_timeout,
                    topic={'name': queue.topic}, partition=queue.partition,
                    producer_id=self._options.producer_id,
                    routing=ROUTING_ANY_BROKER)
            except NotFoundError:
                if time.monotonic() >= deadline:
                    raise
            self._cluster.pause(_REFRESH_GAP_S)
            self.load_topic(queue.topic, queue.partition)
