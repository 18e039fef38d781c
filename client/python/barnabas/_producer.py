"""Producer and AsyncProducer.

`send` checks a record and appends it to the SendBuffer, from which the threads
of the Sender take it. It enters a coroutine only if it has to wait.
"""

import asyncio
import dataclasses
import time
from collections.abc import Callable, Sequence
from typing import Any, ClassVar, NamedTuple

from . import _errors
from ._api import check_callable, check_positive, message_class
from ._batch import RECORD_MEMORY, Delivery, OnDelivery
from ._cluster import LOG, Cluster
from ._error_code import ErrorCode
from ._errors import BufferFullError, Error
from ._login import Credential
from ._monitor import blocking, run
from ._outputs import Headers, header_fields
from ._partitions import CRC32, Partitioner, check_partitioner
from ._process import EngineSlot
from ._record_batch import BatchEncoder, Compression
from ._registrar import Registrar, Unframed
from ._sender import Sender, SenderOptions
from ._tls import Tls
from ._transaction import Transaction, Writer
from ._wire import KEY, RECORD, VALUE, encode_timestamp, parse_records

# It returns bytes, str, None or a message of Protobuf.
Serializer = Callable[[Any], Any]

_RECORD_BYTES_MAX = 32 << 20
# The prefixes of short fields, by their length.
_SHORT = 2048
_KEYS, _VALUES, _RECORDS = ([field.prefix(length) for length in range(_SHORT)]
                            for field in (KEY, VALUE, RECORD))
# A callback that always sends another record must not keep `close` waiting.
_CHAIN_MAX = 16


def _time_left(began: float, timeout: float | None) -> float | None:
    return None if timeout is None else began + timeout - time.monotonic()


def _encode_headers(headers: Headers) -> bytes:
    return message_class('Record')(
        headers=header_fields(headers)).SerializeToString()


class _Waiting(NamedTuple):
    """A checked record that waits: the arguments of SendBuffer.try_append."""
    topic: str
    key: bytes | None
    record: bytes
    size: int
    partition: int | None
    on_delivery: OnDelivery | None


class _MustWait(Exception):
    """Passes a _Waiting record and its Unframed parts to `send`."""


# When the metadata for a partition or the id for a type could not be loaded,
# and why. The tasks that waited meanwhile do not try again.
_Failures = dict[object, tuple[float, Error]]


@dataclasses.dataclass
class _Line:
    """The tasks that wait in `send` for one topic. Its lock is fair."""
    lock: asyncio.Lock = dataclasses.field(default_factory=asyncio.Lock)
    tasks: int = 0
    failures: _Failures = dataclasses.field(default_factory=dict)


class ProducerCore:
    _FOR_ASYNCIO: ClassVar[bool]

    def __init__(self, bootstrap: str | Sequence[str], *,
                 linger: float = 0.005, batch_bytes: int = 1 << 20,
                 buffer_bytes: int = 32 << 20, send_timeout: float = 60,
                 request_timeout: float = 10, delivery_timeout: float = 120,
                 producer_id: int | None = None,
                 partitioner: Partitioner = 'murmur2',
                 compression: Compression | None = None,
                 key_serializer: Serializer | None = None,
                 value_serializer: Serializer | None = None,
                 register_schemas: bool = True,
                 tls: Tls | None = None,
                 credentials: Credential | None = None,
                 allow_plaintext: bool = False,
                 client_name: str = 'python') -> None:
        """Connects on first use. docs/python.md is the guide."""
        check_positive(
            linger=linger or None, batch_bytes=batch_bytes,
            buffer_bytes=buffer_bytes, send_timeout=send_timeout,
            request_timeout=request_timeout, delivery_timeout=delivery_timeout)
        check_callable(key_serializer=key_serializer,
                       value_serializer=value_serializer)
        check_partitioner(partitioner)
        if linger >= delivery_timeout:
            raise ValueError('linger must be below delivery_timeout')
        self._options = options = SenderOptions(
            linger=linger, batch_bytes=batch_bytes, buffer_bytes=buffer_bytes,
            send_timeout=send_timeout, request_timeout=request_timeout,
            delivery_timeout=delivery_timeout, producer_id=producer_id,
            partitioner=partitioner,
            encoder=None if compression is None else BatchEncoder(compression))
        self._key_serializer = key_serializer
        self._value_serializer = value_serializer
        self._registrar = Registrar(register_schemas)
        self._resumes = producer_id is not None
        self._record_bytes_max = min(buffer_bytes, _RECORD_BYTES_MAX)
        # The bounds of the present millisecond, and its encoded field.
        self._clock = 0.0, 0.0, b''
        self._lines: dict[str, _Line] = {}
        lines, for_asyncio = self._lines, self._FOR_ASYNCIO

        def create() -> tuple[Sender, Callable[[], None]]:
            # The tasks of a parent process do not run in its child.
            lines.clear()
            cluster = Cluster(bootstrap, tls, credentials, allow_plaintext,
                              client_name)
            sender = Sender(cluster, options, for_asyncio)
            return sender, sender.release
        # No function refers to `self`, so that a dropped producer is released.
        slot = self._slot = EngineSlot(create)
        self._writer = Writer(lambda: slot.get().cluster, self._registrar,
                              partitioner)

    def _send(self, topic: str, value: Any, key: Any = None,
              partition: int | None = None, headers: Headers = (),
              timestamp_ms: int | None = None,
              on_delivery: OnDelivery | None = None) -> Delivery:
        """Buffers a record. If it raises, the record is not sent.

        It waits only for the metadata of a new topic, for the id of a new
        schema and for memory. Without a serializer, key and value are bytes,
        str, None or messages of Protobuf.
        """
        # Each further call in this function costs a tenth of the throughput.
        if self._writer.in_block:
            self._writer.warn_if_in_block(3 if self._FOR_ASYNCIO else 2)
        if timestamp_ms is None:
            now = time.time()
            begin, end, fields = self._clock
            if not (begin <= now and now < end):
                fields = self._advance_clock(now)
        elif type(timestamp_ms) is int and 0 <= timestamp_ms < 1 << 63:
            fields = encode_timestamp(timestamp_ms)
        else:
            raise ValueError(f'timestamp_ms is {timestamp_ms!r}; pass the '
                             'milliseconds since 1970 as an int')
        size = RECORD_MEMORY
        unframed: tuple[Unframed, ...] = ()
        if key is not None:
            if self._key_serializer is not None:
                key = self._key_serializer(key)
            if type(key) is not bytes:
                key = self._registrar.encode(topic, 'key', key)
                if type(key) is Unframed:
                    unframed, key = (key,), key.payload
            if key is not None:
                length = len(key)
                size += length
                fields += (_KEYS[length] if length < _SHORT
                           else KEY.prefix(length)) + key
                if not length and self._options.partitioner in CRC32:
                    # librdkafka places it like a record without a key.
                    key = None
        if headers:
            encoded = _encode_headers(headers)
            size += len(encoded)
            fields += encoded
        if self._value_serializer is not None and value is not None:
            value = self._value_serializer(value)
        if type(value) is not bytes:
            value = self._registrar.encode(topic, 'value', value)
            if type(value) is Unframed:
                unframed, value = (*unframed, value), value.payload
        if value is not None:
            length = len(value)
            size += length
            fields += (_VALUES[length] if length < _SHORT
                       else VALUE.prefix(length)) + value
        length = len(fields)
        record = (_RECORDS[length] if length < _SHORT
                  else RECORD.prefix(length)) + fields
        if partition is not None:
            if partition < 0:
                raise ValueError(f'partition is {partition}; the first is 0')
        elif key is None and self._resumes:
            raise ValueError('a producer with producer_id needs a key or a '
                             'partition for each record')
        if size > self._record_bytes_max:
            raise self._too_large(size)
        sender = self._slot.engine or self._slot.get()
        if on_delivery is not None:
            if not callable(on_delivery):
                check_callable(on_delivery=on_delivery)
            if self._FOR_ASYNCIO:
                sender.callbacks.loop = asyncio.get_running_loop()
        if not unframed and topic not in self._lines and (
                delivery := sender.buffer.try_append(
                    topic, key, record, size, partition, on_delivery)):
            return delivery
        waiting = _Waiting(topic, key, record, size, partition, on_delivery)
        if self._FOR_ASYNCIO:
            raise _MustWait(waiting, unframed)
        return run(self._wait_and_append(waiting, unframed, time.monotonic(),
                                         {}))

    def transaction(self, transactional_id: str | None = None,
                    sequence: int | None = None, *,
                    timeout: float | None = None) -> Transaction:
        """Returns a block whose records are committed together or not at all.

        With an id and a sequence, a program that was restarted can repeat a
        transaction, and it is committed once. Without a `timeout`, the commit
        may take 60 s in addition to its wait for a quota.
        """
        return Transaction(self._writer, transactional_id, sequence, timeout,
                           (self._key_serializer, self._value_serializer))

    def _advance_clock(self, now: float) -> bytes:
        now_ms = int(now * 1000)
        field = encode_timestamp(now_ms)
        self._clock = now_ms / 1000, (now_ms + 1) / 1000, field
        return field

    def _too_large(self, size: int) -> Error:
        return Error(ErrorCode.BATCH_TOO_LARGE,
                     f'the record needs {size} bytes; the limit is '
                     f'{self._record_bytes_max}',
                     'split the record, or raise buffer_bytes up to 32 MiB')

    async def _load(self, load: Callable[[], Any], what: object, began: float,
                    failures: _Failures) -> Any:
        if what in failures and failures[what][0] > began:
            raise failures[what][1].with_traceback(None)
        try:
            return await self._slot.get().monitor.call(load)
        except Error as error:
            failures[what] = time.monotonic(), error
            raise

    async def _frame(self, waiting: _Waiting, message: Unframed, began: float,
                     failures: _Failures) -> _Waiting:
        [framed] = await self._load(lambda: self._registrar.frame(
            self._slot.get().cluster, self._options.send_timeout, [message]),
            (message.part, message.descriptor), began, failures)
        size = waiting.size + len(framed) - len(message.payload)
        if size > self._record_bytes_max:
            raise self._too_large(size)
        batch = parse_records([waiting.record])
        setattr(batch.records[0], message.part, framed)
        return waiting._replace(
            key=framed if message.part == 'key' else waiting.key,
            record=batch.SerializeToString(), size=size)

    async def _wait_and_append(self, waiting: _Waiting,
                               unframed: tuple[Unframed, ...], began: float,
                               failures: _Failures) -> Delivery:
        for message in unframed:
            waiting = await self._frame(waiting, message, began, failures)
        sender = self._slot.get()
        buffer, options = sender.buffer, self._options
        partition = waiting.partition or 0
        while not (delivery := buffer.try_append(*waiting)):
            known = buffer.topics.get(waiting.topic)
            if not known or partition >= len(known.queues):
                await self._load(
                    lambda: sender.load_topic(waiting.topic, partition),
                    partition, began, failures)
                continue
            if sender.callbacks.is_current_thread():
                # Memory may become free only after this callback has returned.
                with sender.monitor:
                    buffer.free_bytes += (lent := options.buffer_bytes)
                    try:
                        delivery = buffer.try_append(*waiting)
                    finally:
                        buffer.free_bytes -= lent
                if delivery:
                    return delivery
            buffer.end_linger()
            if not await sender.monitor.until(
                    lambda: waiting.size <= buffer.free_bytes,
                    began + options.send_timeout - time.monotonic()):
                raise BufferFullError(
                    ErrorCode.OVERLOADED,
                    f'the buffer of {options.buffer_bytes} bytes was full for '
                    f'{options.send_timeout} s',
                    'check the cluster, or raise buffer_bytes or send_timeout')
        return delivery

    def _sender_outside_callback(self) -> Sender:
        sender = self._slot.get()
        if sender.callbacks.is_current_thread():
            raise RuntimeError('a delivery callback cannot wait for its own '
                               'producer; flush or close it elsewhere')
        return sender

    async def _drain(self, timeout: float | None) -> bool:
        """Waits for the results and callbacks of the records so far."""
        sender = self._sender_outside_callback()
        last = sender.buffer.end_linger()
        drained = await sender.monitor.until(
            lambda: sender.buffer.has_results(last) and (
                self._FOR_ASYNCIO or sender.callbacks.have_run(last)), timeout)
        if self._FOR_ASYNCIO:
            sender.callbacks.run()
        return drained

    async def _drain_chains(self, timeout: float | None) -> bool:
        """Like `_drain`, also for the records that the callbacks send."""
        callbacks = self._slot.get().callbacks
        began = time.monotonic()
        for _ in range(_CHAIN_MAX):
            before = callbacks.batches_run
            if not await self._drain(_time_left(began, timeout)):
                return False
            if callbacks.batches_run == before:
                break
        return True

    async def _flush(self, timeout: float | None = None) -> None:
        """Waits for the results and callbacks of all earlier records.

        Raises the first error that no Delivery or `flush` has reported.
        """
        if not await self._drain(timeout):
            raise TimeoutError(f'records have no result after {timeout} s; the '
                               'producer continues to send them')
        self._raise_failure()

    async def _close(self, timeout: float | None = None) -> None:
        """Flushes. Records without a result after `timeout` fail."""
        sender = self._sender_outside_callback()
        began = time.monotonic()
        try:
            await self._drain_chains(timeout)
            with sender.monitor:
                sender.buffer.accepting = False
            await self._drain(_time_left(began, timeout))
        except BaseException as interruption:
            with sender.monitor:
                if unsent := sender.buffer.count_unsent():
                    LOG.error('%d records may not be stored, because close '
                              'ended with %r', unsent, interruption)
            raise
        finally:
            with sender.monitor:
                sender.buffer.accepting = False
            sender.abort(_errors.closed())
            self._slot.on_closed()
        await self._drain(None)
        await sender.monitor.call(sender.join)
        self._raise_failure()

    async def _exit(self, raised: BaseException | None) -> None:
        try:
            # An interrupt or cancellation does not wait for a failed cluster.
            await self._close(None if isinstance(
                raised, Exception | SystemExit | None)
                else self._options.request_timeout)
        except Error as error:
            if isinstance(raised, SystemExit | None):
                raise
            LOG.error('Records failed while the producer closed: %s', error)

    async def _resume(self, topic: str) -> list[int]:
        """Returns how many records of `producer_id` each partition has.

        The next record for a partition continues after them.
        """
        producer_id = self._options.producer_id
        if producer_id is None:
            raise ValueError('resume needs the option producer_id; get one '
                             'from Admin.create_producer_id and keep it')
        sender = self._slot.get()
        return await sender.monitor.call(
            lambda: sender.resume(topic, producer_id))

    def _raise_failure(self) -> None:
        sender = self._slot.get()
        with sender.monitor:
            error = sender.buffer.take_unseen()
            exception = None if error else sender.callbacks.take_exception()
        if error:
            raise error.with_traceback(None)
        if exception:
            raise exception


class Output:
    """A producer whose records must be stored before a consumer commits."""

    def __init__(self, producer: ProducerCore) -> None:
        self._producer = producer
        self._buffer = producer._slot.get().buffer
        self._failed_before = self._buffer.failed_records

    async def flush(self, timeout: float | None) -> Error | None:
        """Returns an error if any record has failed since the constructor."""
        if not await self._producer._drain_chains(timeout):
            return Error(ErrorCode.REQUEST_TIMED_OUT,
                         f'records have no result after {timeout} s')
        if self._buffer.failed_records > self._failed_before:
            return self._buffer.last_error
        return None


class Producer(ProducerCore):
    """Stores each record at most once, in the order of `send`. Thread-safe."""

    _FOR_ASYNCIO = False
    send = ProducerCore._send
    flush = blocking(ProducerCore._flush)
    resume = blocking(ProducerCore._resume)
    close = blocking(ProducerCore._close)

    def __enter__(self) -> 'Producer':
        return self

    def __exit__(self, kind: object, raised: BaseException | None,
                 traceback: object) -> None:
        run(self._exit(raised))


class AsyncProducer(ProducerCore):
    """Producer for asyncio. A `send` that is cancelled sends nothing."""

    _FOR_ASYNCIO = True
    flush = ProducerCore._flush
    resume = ProducerCore._resume
    close = ProducerCore._close

    async def send(self, topic: str, value: Any, key: Any = None,
                   partition: int | None = None, headers: Headers = (),
                   timestamp_ms: int | None = None,
                   on_delivery: OnDelivery | None = None) -> Delivery:
        """Like Producer.send. Calls for a topic keep their order."""
        try:
            return self._send(topic, value, key, partition, headers,
                              timestamp_ms, on_delivery)
        except _MustWait as signal:
            waiting, unframed = signal.args
        began = time.monotonic()
        line = self._lines.setdefault(topic, _Line())
        line.tasks += 1
        try:
            async with line.lock:
                return await self._wait_and_append(waiting, unframed, began,
                                                   line.failures)
        finally:
            line.tasks -= 1
            if not line.tasks:
                del self._lines[topic]

    async def __aenter__(self) -> 'AsyncProducer':
        return self

    async def __aexit__(self, kind: object, raised: BaseException | None,
                        traceback: object) -> None:
        await self._exit(raised)
