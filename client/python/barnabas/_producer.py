"""Producer and AsyncProducer.

`send` appends a record to the SendQueue of its partition. The sender thread
starts a Produce call for the batches that are due, and passes the results to
the queues. The metadata thread gets leaders and epochs, so that a silent broker
does not stop the sender. One Monitor guards all state.
"""

import atexit
import dataclasses
import functools
import random
import threading
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, ClassVar

from . import _errors
from ._api import Message, check_positive, optional
from ._cluster import LOG, Cluster, backoff
from ._error_code import ErrorCode
from ._errors import BufferFullError, Error, NotFoundError, UnavailableError
from ._monitor import Monitor, blocking, run
from ._partitions import partition_for_key
from ._send_queue import Batch, Delivery, Entry, Identity, Receipt, SendQueue
from ._tls import Tls

Value = bytes | str | None

_TOPICS_MAX = 1000
_RECORD_BYTES_MAX = 32 << 20
_CALL_BYTES_MAX = 4 << 20
_CALL_BATCHES_MAX = 1000
_FAILURES_MAX = 10_000
# Estimates of what the objects of a buffered record and header occupy.
_RECORD_MEMORY = 400
_HEADER_MEMORY = 250
_METADATA_AGE_S = 30
_REFRESH_GAP_S = 0.1
# A broker may learn of a new topic or partition later than the application.
_NOT_FOUND_S = 2


def _to_bytes(name: str, value: Value) -> bytes | None:
    if value is None or isinstance(value, bytes):
        return value
    if isinstance(value, str):
        return value.encode()
    if isinstance(value, bytearray | memoryview):
        return bytes(value)
    raise TypeError(f'the {name} has the type {type(value).__name__}; '
                    'serialize it to bytes or str')


@dataclasses.dataclass
class _Topic:
    id: str = ''
    queues: list[SendQueue] = dataclasses.field(default_factory=list)
    # Takes the records without a key until its batch is sealed.
    sticky: SendQueue | None = None

    def select(self, key: bytes | None) -> SendQueue:
        if key is not None:
            return self.queues[partition_for_key(key, len(self.queues))]
        if not (self.sticky and self.sticky.batches and
                not self.sticky.batches[-1].sealed):
            self.sticky = random.choice(
                [queue for queue in self.queues if queue.leader is not None] or
                self.queues)
        return self.sticky


class _ProducerCore:
    _FOR_ASYNCIO: ClassVar[bool]

    def __init__(self, bootstrap: str | Sequence[str], *,
                 linger: float = 0.005, batch_bytes: int = 1 << 20,
                 buffer_bytes: int = 32 << 20, send_timeout: float = 60,
                 request_timeout: float = 10, delivery_timeout: float = 120,
                 producer_id: int | None = None,
                 tls: Tls | None = None) -> None:
        """Connects on first use. README.md describes the options."""
        check_positive(
            linger=linger or None, batch_bytes=batch_bytes,
            buffer_bytes=buffer_bytes, send_timeout=send_timeout,
            request_timeout=request_timeout, delivery_timeout=delivery_timeout)
        if linger >= delivery_timeout:
            raise ValueError('linger must be below delivery_timeout')
        self._linger = linger
        self._batch_bytes = min(batch_bytes, _CALL_BYTES_MAX)
        self._buffer_bytes = buffer_bytes
        self._send_timeout = send_timeout
        self._request_timeout = request_timeout
        self._delivery_timeout = delivery_timeout
        self._producer_id = producer_id

        self._cluster = Cluster(bootstrap, tls)
        self._monitor = Monitor(self._FOR_ASYNCIO)

        self._topics: dict[str, _Topic] = {}
        # The queues that have batches.
        self._active: set[SendQueue] = set()
        self._free_bytes = buffer_bytes
        self._last_batch = 0
        # Batches up to this number do not linger.
        self._flushed_batch = 0
        # Calls that have ended: address, queues and future.
        self._answers: list[tuple[str, list[SendQueue], Any]] = []
        self._failures: list[Delivery] = []
        self._identity: Identity | None = None
        self._wants_identity = False
        self._wants_leaders = False
        self._metadata_error: Error | None = None
        self._accepting = True
        self._running = True

        self._threads = [
            threading.Thread(target=self._run, args=(step,), daemon=True,
                             name='barnabas-producer')
            for step in (self._send_due, self._refresh)]
        for thread in self._threads:
            thread.start()
        atexit.register(self._warn_if_unsent)

    async def _send(
            self, topic: str, value: Value, *, key: Value = None,
            partition: int | None = None,
            headers: Mapping[str, Value] | Iterable[tuple[str, Value]] = (),
            timestamp_ms: int | None = None) -> Delivery:
        """Buffers a record. If it raises, the record is not sent.

        It waits only for the metadata of a new topic and for memory.
        """
        key, value = _to_bytes('key', key), _to_bytes('value', value)
        entry = self._make_entry(key, value, headers, timestamp_ms)
        if self._producer_id is not None and key is None and partition is None:
            raise ValueError('a producer with producer_id needs a key or a '
                             'partition for each record')
        if partition is not None and partition < 0:
            raise ValueError(f'partition is {partition}; the first one is 0')
        deadline = time.monotonic() + self._send_timeout
        known = self._topics.get(topic)
        if not known or (partition or 0) >= len(known.queues):
            known = await self._monitor.call(
                lambda: self._load_topic(topic, partition or 0))
        while True:
            with self._monitor:
                if not self._accepting:
                    raise _errors.closed()
                if entry.size <= self._free_bytes:
                    self._append(entry, known.select(key) if partition is None
                                 else known.queues[partition])
                    return entry.delivery
                self._end_linger()
            if not await self._monitor.until(
                    lambda: entry.size <= self._free_bytes,
                    deadline - time.monotonic()):
                raise BufferFullError(
                    ErrorCode.OVERLOADED,
                    f'the buffer of {self._buffer_bytes} bytes was full for '
                    f'{self._send_timeout} s',
                    'check the cluster, or raise buffer_bytes or send_timeout')

    def _make_entry(self, key: bytes | None, value: bytes | None,
                    headers: Mapping[str, Value] | Iterable[tuple[str, Value]],
                    timestamp_ms: int | None) -> Entry:
        """Checks all fields, so that encoding cannot fail in the sender."""
        if timestamp_ms is None:
            timestamp_ms = time.time_ns() // 1_000_000
        elif type(timestamp_ms) is not int or not 0 <= timestamp_ms < 1 << 63:
            raise ValueError(f'timestamp_ms is {timestamp_ms!r}; pass the '
                             'milliseconds since 1970 as an int')
        record: dict[str, Any] = {
            'key': key, 'value': value, 'timestamp_ms': timestamp_ms}
        size = _RECORD_MEMORY + len(key or b'') + len(value or b'')
        for name, content in (headers.items() if isinstance(headers, Mapping)
                              else headers):
            if not isinstance(name, str):
                raise TypeError(f'the header name {name!r} must be a str')
            content = _to_bytes('header value', content)
            record.setdefault('headers', []).append(
                {'name': name, 'value': content})
            size += _HEADER_MEMORY + len(name.encode()) + len(content or b'')
        limit = min(self._buffer_bytes, _RECORD_BYTES_MAX)
        if size > limit:
            raise Error(ErrorCode.BATCH_TOO_LARGE,
                        f'the record needs {size} bytes; the limit is {limit}',
                        'split the record, or raise buffer_bytes up to 32 MiB')
        return Entry(record, size, Delivery(self._monitor))

    def _append(self, entry: Entry, queue: SendQueue) -> None:
        if queue.stopped:
            raise queue.stopped.with_traceback(None)
        if self._producer_id is not None and not queue.gapless:
            raise ValueError(f'call resume({queue.topic!r}) before a producer '
                             'with producer_id sends to the topic')
        batches = queue.batches
        if batches and batches[-1].size + entry.size > self._batch_bytes:
            batches[-1].sealed = True
        if not batches or batches[-1].sealed:
            self._last_batch += 1
            batches.append(Batch(self._last_batch, time.monotonic(), [entry]))
            self._active.add(queue)
            self._monitor.notify_all()
        else:
            batches[-1].entries.append(entry)
        batches[-1].size += entry.size
        self._free_bytes -= entry.size

    def _end_linger(self) -> int:
        with self._monitor:
            self._flushed_batch = self._last_batch
            self._monitor.notify_all()
            return self._flushed_batch

    async def _drain(self, timeout: float | None) -> bool:
        last = self._end_linger()
        return await self._monitor.until(
            lambda: all(queue.batches[0].number > last
                        for queue in self._active if queue.batches), timeout)

    async def _flush(self, timeout: float | None = None) -> None:
        """Waits for the results of all records that were sent before.

        Raises the first error that no Delivery or `flush` has reported.
        """
        if not await self._drain(timeout):
            raise TimeoutError(f'records have no result after {timeout} s; the '
                               'producer continues to send them')
        self._raise_failure()

    async def _close(self, timeout: float | None = None) -> None:
        """Flushes. Records without a result after `timeout` fail."""
        with self._monitor:
            self._accepting = False
        try:
            await self._drain(timeout)
        finally:
            self._abort(_errors.closed())
            atexit.unregister(self._warn_if_unsent)
        for thread in self._threads:
            await self._monitor.call(thread.join)
        self._raise_failure()

    async def _exit(self, raised: BaseException | None) -> None:
        try:
            # An interrupt or cancellation does not wait for a failed cluster.
            await self._close(None if isinstance(
                raised, Exception | SystemExit | None)
                else self._request_timeout)
        except Error as error:
            if isinstance(raised, SystemExit | None):
                raise
            LOG.error('Records failed while the producer closed: %s', error)

    async def _resume(self, topic: str) -> list[int]:
        """Returns how many records of `producer_id` each partition has.

        The next record for a partition continues after them.
        """
        if self._producer_id is None:
            raise ValueError('resume needs the option producer_id; get one '
                             'from Admin.create_producer_id and keep it')
        known = await self._monitor.call(lambda: self._load_topic(topic, 0))
        queues = list(known.queues)
        states = await self._monitor.call(
            lambda: [self._describe_producer(queue) for queue in queues])
        counts = [state.last_sequence + 1 if state.known else 0
                  for state in states]
        with self._monitor:
            if queues[0].gapless:
                raise ValueError(f'resume({topic!r}) was called before; create '
                                 'a new producer to resume again')
            for queue, state, count in zip(queues, states, counts, strict=True):
                queue.begin(Identity(self._producer_id, state.producer_epoch),
                            count)
                queue.gapless = True
        return counts

    def _describe_producer(self, queue: SendQueue) -> Message:
        deadline = time.monotonic() + self._send_timeout
        while True:
            # If there is no leader, any broker reports that.
            address = (self._leader_address(queue) or
                       self._cluster.find_broker(deadline))
            try:
                return self._cluster.call_at(
                    address, 'Producer/DescribeProducer', self._request_timeout,
                    topic={'name': queue.topic}, partition=queue.partition,
                    producer_id=self._producer_id)
            except (UnavailableError, NotFoundError):
                if time.monotonic() >= deadline:
                    raise
            self._cluster.avoid(address)
            self._cluster.pause(_REFRESH_GAP_S)
            self._load_topic(queue.topic, queue.partition)

    def _complete(self, entry: Entry, outcome: Receipt | Error) -> None:
        self._free_bytes += entry.size
        entry.delivery._outcome = outcome
        if isinstance(outcome, Receipt) or len(self._failures) > _FAILURES_MAX:
            return
        delivery = entry.delivery
        if len(self._failures) == _FAILURES_MAX:
            # Stands for all further failures, so `flush` always raises it.
            delivery = Delivery(self._monitor)
            delivery._outcome = outcome
        self._failures.append(delivery)

    def _raise_failure(self) -> None:
        with self._monitor:
            failures, self._failures = self._failures, []
        for delivery in failures:
            if not delivery._raised:
                delivery.result()

    def _warn_if_unsent(self) -> None:
        if self._active or not all(each._raised for each in self._failures):
            LOG.error('The program ends with records that are not '
                      'acknowledged; close the producer or use it in `with`')

    def _abort(self, error: Error) -> None:
        with self._monitor:
            self._accepting = self._running = False
            for queue in self._active:
                while queue.batches:
                    queue.fail_first(error)
            self._active.clear()
            self._monitor.notify_all()
        self._cluster.close()

    def _run(self, step: Callable[[], None]) -> None:
        try:
            while self._running:
                step()
        except Exception as error:
            # After `close`, the calls of the cluster raise.
            if self._running:
                LOG.exception('A thread of the producer failed')
                self._abort(Error(ErrorCode.INTERNAL, repr(error),
                                  'report this bug with the log'))

    # The sender thread.

    def _send_due(self) -> None:
        with self._monitor:
            if not self._running:
                return
            now = time.monotonic()
            self._handle_answers(now)
            due, wake_at = self._find_due(now)
            self._monitor.notify_all()
            if not due:
                self._monitor.wait(wake_at - now)
            calls = [
                (address, queues, [queue.start_attempt() for queue in queues])
                for address, queues in due.items()]
        for address, queues, batches in calls:
            # The broker's time ends first, so that a partition that is stuck
            # does not hide the results of the others.
            self._cluster.start(
                address, 'Producer/Produce',
                {'batches': batches,
                 'timeout_ms': int(self._request_timeout * 800)},
                self._request_timeout).add_done_callback(
                    functools.partial(self._on_answer, address, queues))

    def _on_answer(self, address: str, queues: list[SendQueue],
                   call: Any) -> None:
        with self._monitor:
            self._answers.append((address, queues, call))
            self._monitor.notify_all()

    def _handle_answers(self, now: float) -> None:
        while self._answers:
            address, queues, call = self._answers.pop()
            if call.exception() is None:
                for queue, result in zip(queues, call.result().results,
                                         strict=True):
                    queue.on_result(result, now)
            else:
                error = _errors.from_call(call, address)
                LOG.info('A produce call failed: %s', error)
                for queue in queues:
                    queue.on_error(error, now, {})
            if any(queue.retry_at > now for queue in queues):
                self._cluster.avoid(address)
                self._wants_leaders = True

    def _leader_address(self, queue: SendQueue) -> str | None:
        leader = queue.leader
        return None if leader is None else self._cluster.brokers.get(leader)

    def _find_due(self, now: float) -> tuple[dict[str, list[SendQueue]], float]:
        """Returns the queues of one call per broker, and when to look again."""
        due: dict[str, list[SendQueue]] = {}
        sizes: dict[str, int] = {}
        wake_at = now + _METADATA_AGE_S
        for queue in [queue for queue in self._active if not queue.in_flight]:
            queue.expire(now, self._delivery_timeout, self._metadata_error)
            if not queue.batches:
                self._active.remove(queue)
                continue
            batch = queue.batches[0]
            wake_at = min(wake_at, batch.opened + self._delivery_timeout)
            if queue.needs_identity:
                if self._identity is None or self._identity == queue.identity:
                    self._wants_identity = True
                    continue
                queue.begin(self._identity)
            send_at = queue.retry_at
            if not batch.sealed and batch.number > self._flushed_batch:
                send_at = max(send_at, batch.opened + self._linger)
            address = self._leader_address(queue)
            if address is None:
                self._wants_leaders = True
            elif send_at > now:
                wake_at = min(wake_at, send_at)
            elif address not in due or (
                    sizes[address] + batch.size <= _CALL_BYTES_MAX and
                    len(due[address]) < _CALL_BATCHES_MAX):
                due.setdefault(address, []).append(queue)
                sizes[address] = sizes.get(address, 0) + batch.size
        return due, wake_at

    # The metadata thread. The caller of `send` loads a new topic itself.

    def _refresh(self) -> None:
        with self._monitor:
            self._monitor.wait_for(
                lambda: (self._wants_identity or self._wants_leaders or
                         not self._running), _METADATA_AGE_S)
            self._wants_leaders = False
            names = list(self._topics)
        try:
            if names:
                self._describe_topics(names, self._request_timeout)
            if self._wants_identity:
                self._renew_identity()
            self._metadata_error = None
        except Error as error:
            # Records report it if they expire.
            self._metadata_error = error
        with self._monitor:
            self._monitor.notify_all()
        self._cluster.pause(_REFRESH_GAP_S)

    def _renew_identity(self) -> None:
        new = self._cluster.call(
            'Producer/InitProducer', self._request_timeout,
            **(self._identity._asdict() if self._identity else {}))
        with self._monitor:
            self._identity = Identity(new.producer_id, new.producer_epoch)
            self._wants_identity = False

    def _load_topic(self, name: str, partition: int) -> _Topic:
        if name not in self._topics and len(self._topics) >= _TOPICS_MAX:
            raise Error(ErrorCode.LIMIT_EXCEEDED,
                        f'a producer sends to at most {_TOPICS_MAX} topics',
                        'use several producers')
        deadline = time.monotonic() + min(_NOT_FOUND_S, self._send_timeout)
        failures = 0
        while True:
            error = self._describe_topics([name], self._send_timeout)
            if not error:
                count = len(self._topics[name].queues)
                if partition < count:
                    return self._topics[name]
                error = NotFoundError(ErrorCode.UNKNOWN_PARTITION,
                                      f'{name} has no partition {partition}',
                                      f'pass a partition below {count}')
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
        with self._monitor:
            for described in response.topics:
                if described.HasField('error'):
                    error = _errors.from_message(described.error)
                else:
                    self._update_topic(described.topic)
        return error

    def _update_topic(self, new: Message) -> None:
        topic = self._topics.setdefault(new.name, _Topic())
        recreated, topic.id = topic.id != new.id, new.id
        # After `resume`, keys must stay in their partitions.
        if not (topic.queues and topic.queues[0].gapless):
            count = len(new.partitions)
            if recreated:
                # The records for partitions that are gone expire.
                while len(topic.queues) > count:
                    topic.queues.pop().leader = None
                topic.sticky = None
            topic.queues += [SendQueue(new.name, index, self._complete)
                             for index in range(len(topic.queues), count)]
        for queue, partition in zip(topic.queues, new.partitions, strict=False):
            if recreated or partition.leader_epoch >= queue.leader_epoch:
                queue.leader = optional(partition, 'leader')
                queue.leader_epoch = partition.leader_epoch


class Producer(_ProducerCore):
    """Stores each record at most once, in the order of `send`. Thread-safe."""

    _FOR_ASYNCIO = False
    send = blocking(_ProducerCore._send)
    flush = blocking(_ProducerCore._flush)
    resume = blocking(_ProducerCore._resume)
    close = blocking(_ProducerCore._close)

    def __enter__(self) -> 'Producer':
        return self

    def __exit__(self, kind: object, raised: BaseException | None,
                 traceback: object) -> None:
        run(self._exit(raised))


class AsyncProducer(_ProducerCore):
    """Producer for asyncio. A `send` that is cancelled sends nothing."""

    _FOR_ASYNCIO = True
    send = _ProducerCore._send
    flush = _ProducerCore._flush
    resume = _ProducerCore._resume
    close = _ProducerCore._close

    async def __aenter__(self) -> 'AsyncProducer':
        return self

    async def __aexit__(self, kind: object, raised: BaseException | None,
                        traceback: object) -> None:
        await self._exit(raised)
