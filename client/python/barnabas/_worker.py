"""Worker and AsyncWorker: loops over the records of a queue; Job."""

import asyncio
import functools
import math
import os
import socket
import weakref
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from typing import Any, ClassVar

from . import _errors
from ._api import check_positive, optional
from ._cluster import LOG, Cluster
from ._decoding import VALUE_HEADER
from ._deserializers import Deserializer, Deserializers, SchemaNeeded
from ._error_code import ErrorCode
from ._errors import CommitError, Error
from ._leases import (
    LEASE_S_MAX,
    LEASE_S_MIN,
    RECORDS_MAX,
    Lease,
    LeaseOptions,
    Leases,
    Settlement,
    settlement,
)
from ._login import Credential
from ._monitor import blocking, run
from ._process import EngineSlot
from ._tls import Tls


def _check_range(name: str, value: float | None, low: int, high: int) -> None:
    if value is not None and not low <= value <= high:
        raise ValueError(f'{name} is {value}; pass {low} to {high}')


def _describe(raised: BaseException) -> str:
    try:
        text = str(raised)
    except Exception as failure:
        text = f'its text raised {type(failure).__name__}'
    return type(raised).__name__ + (f': {text}' if text else '')


class Job:
    """One delivery of a record, which stays leased until it has a result.

    The end of `with job` accepts it, unless it has a result. An Exception in
    the block releases it with the text of the exception, is logged, and does
    not leave the block. KeyboardInterrupt, SystemExit and a cancellation
    release it without a delay, and do leave the block.

    No method waits, and any thread or task may call them.
    """

    def __init__(self, worker: '_WorkerCore', engine: Leases,
                 lease: Lease) -> None:
        # A worker that is dropped closes, which must wait for its jobs.
        self._worker = worker
        self._engine = engine
        self._lease = lease
        # Whether the application has given it one.
        self._has_result = False
        delivery, record = lease.delivery, lease.delivery.record
        self.topic: str = delivery.topic
        self.partition: int = delivery.partition
        self.offset: int = record.offset
        self.timestamp_ms: int = record.timestamp_ms
        # Key and value are bytes, what a deserializer made, or None if absent.
        self.key: Any = optional(record, 'key')
        self.value: Any = optional(record, 'value')
        self.headers: list[tuple[str, bytes | None]] = [
            (each.name, optional(each, 'value')) for each in record.headers]
        # 1 for the first delivery.
        self.delivery_count: int = delivery.delivery_count
        # Whether the record becomes a dead letter if this delivery fails.
        self.last_delivery: bool = delivery.last_delivery

    def __repr__(self) -> str:
        return f'<Job at {self._lease}, delivery {self.delivery_count}>'

    @property
    def error(self) -> Error | None:
        """Why the lease is not extended, or why the result is not confirmed.

        After LEASE_LOST, another worker may have the record. If it is None
        after `Worker.flush`, the result is stored.
        """
        return self._lease.error

    def accept(self) -> None:
        """Reports that the work is done."""
        self._settle(settlement('ACCEPT'))

    def release(self, delay: float | None = None, *, reason: str = '') -> None:
        """Has the record delivered again, by default after the back-off.

        If it has no deliveries left, it becomes a dead letter with the reason.
        """
        _check_range('delay', delay, 0, LEASE_S_MAX)
        self._settle(settlement('RELEASE', str(reason), delay))

    def reject(self, reason: str = '') -> None:
        """Makes the record a dead letter, with 256 bytes of the reason."""
        self._settle(settlement('REJECT', str(reason)))

    def _settle(self, result: Settlement) -> None:
        self._engine.monitor.check_process()
        if not self._engine.try_settle(self._lease, result):
            raise _errors.closed() if self._engine.closed else Error(
                ErrorCode.INVALID_REQUEST,
                f'the job at {self._lease} has a result already',
                'call only one of accept, release and reject')
        self._has_result = True

    def __enter__(self) -> 'Job':
        return self

    def __exit__(self, kind: object, raised: BaseException | None,
                 traceback: object) -> bool:
        if raised is None:
            if not self._has_result:
                self.accept()
            return False
        failed = isinstance(raised, Exception)
        if failed:
            LOG.warning('The job at %s has failed in delivery %d', self._lease,
                        self.delivery_count, exc_info=raised)
        self._engine.monitor.check_process()
        self._engine.try_settle(self._lease, settlement(
            'RELEASE', _describe(raised), None if failed else 0))
        return failed

    async def __aenter__(self) -> 'Job':
        return self

    async def __aexit__(self, kind: object, raised: BaseException | None,
                        traceback: object) -> bool:
        return self.__exit__(kind, raised, traceback)


class _WorkerCore:
    _FOR_ASYNCIO: ClassVar[bool]

    def __init__(self, bootstrap: str | Sequence[str], queue: str, *,
                 records_max: int = 1, lease: float | None = None,
                 handling_timeout: float | None = None,
                 isolate_last_delivery: bool = False,
                 worker_name: str | None = None,
                 key_deserializer: Deserializer | None = None,
                 value_deserializer: Deserializer | None = None,
                 reconnect_timeout: float = 300,
                 tls: Tls | None = None,
                 credentials: Credential | None = None,
                 allow_plaintext: bool = False,
                 client_name: str = 'python') -> None:
        """Connects in the first loop. The guide explains the options."""
        check_positive(handling_timeout=handling_timeout,
                       reconnect_timeout=reconnect_timeout)
        _check_range('records_max', records_max, 1, RECORDS_MAX)
        _check_range('lease', lease, LEASE_S_MIN, LEASE_S_MAX)
        if not (isinstance(queue, str) and isinstance(records_max, int) and
                isinstance(worker_name, str | None)):
            raise TypeError('pass queue and worker_name as str, and '
                            'records_max as int')
        if not queue:
            raise ValueError('queue is empty; pass the name of a queue')
        self._records_max = records_max
        self._deserializers = Deserializers(
            key_deserializer, value_deserializer, reconnect_timeout)
        self._stopped = False
        for_asyncio = self._FOR_ASYNCIO

        def create() -> tuple[Leases, Callable[[], None]]:
            engine = Leases(
                Cluster(bootstrap, tls, credentials, allow_plaintext,
                        client_name),
                LeaseOptions(
                    queue=queue, lease_ms=math.ceil((lease or 0) * 1000),
                    worker_name=(f'{socket.gethostname()}:{os.getpid()}'
                                 if worker_name is None else worker_name),
                    handling_timeout=handling_timeout or math.inf,
                    isolate_last_delivery=isolate_last_delivery,
                    reconnect_timeout=reconnect_timeout), for_asyncio)
            return engine, engine.release
        self._slot = EngineSlot(create)

    def stop(self) -> None:
        """Ends the loop after the present job, and all later loops at once.

        Signal handlers and other threads may call it.
        """
        # A signal handler must not take the monitor, so waiting loops poll.
        self._stopped = True

    def _begin_loop(self, limit: int | None, timeout: float | None) -> Leases:
        check_positive(limit=limit or None, timeout=timeout or None)
        engine = self._slot.get()
        if engine.closed:
            raise _errors.closed()
        return engine

    async def _next(self, engine: Leases, left: float,
                    timeout: float | None) -> Job | None:
        """It may be cancelled at any wait, and then takes no record."""
        engine.monitor.check_process()
        while left > 0:
            if self._FOR_ASYNCIO:
                # Other tasks must also run while there are unused records.
                await asyncio.sleep(0)
            lease = await engine.next_unused(
                int(min(left, self._records_max)),
                math.inf if timeout is None else timeout, lambda: self._stopped)
            if not lease:
                break
            job = Job(self, engine, lease)
            try:
                self._deserialize(job)
            except SchemaNeeded as needed:
                await self._deserializers.fetch(needed.args[0], engine.cluster,
                                                engine.monitor)
            except Exception as cause:
                LOG.warning('The record at %s cannot be deserialized, and is '
                            'released: %r', lease, cause)
                engine.try_settle(lease, settlement(
                    'RELEASE', 'cannot be deserialized: ' + _describe(cause)))
            else:
                if engine.try_begin(lease, weakref.ref(job)):
                    return job
        return None

    def _deserialize(self, job: Job) -> None:
        found = self._deserializers
        for_key, for_value = found.options
        own_for_key, own_for_value = found.own
        key, value = job.key, job.value
        if for_key and key is not None:
            key = (own_for_key(key) if own_for_key
                   else found.decode_key(job.topic, key, job.headers))
        if for_value and value is not None:
            value = (own_for_value(value) if own_for_value
                     else found.decode(value, job.headers, VALUE_HEADER))
        job.key, job.value = key, value

    async def _flush(self, timeout: float = 30) -> None:
        """Waits until the cluster has answered the results of earlier jobs.

        Raises CommitError after the timeout. `Job.error` shows a refusal.
        """
        await self._slot.get().flush(timeout)

    async def _close(self, timeout: float = 30) -> None:
        """Returns unused records, releases running jobs, and sends all results.

        Raises CommitError if the cluster does not answer in time.
        """
        self.stop()
        engine = self._slot.get()
        try:
            await engine.monitor.call(functools.partial(engine.close, timeout))
        finally:
            if engine.closed:
                self._slot.on_closed()

    async def _exit(self, raised: BaseException | None) -> None:
        try:
            await self._close()
        except CommitError as error:
            if raised is None:
                raise
            LOG.error('While the worker closed: %s', error)


class Worker(_WorkerCore):
    """Takes the records of a queue as jobs. Each comes at least once.

    One thread at a time may loop over it. Any thread may call its methods.
    """

    _FOR_ASYNCIO = False
    flush = blocking(_WorkerCore._flush)
    close = blocking(_WorkerCore._close)

    def jobs(self, *, limit: int | None = None,
             timeout: float | None = None) -> Iterator[Job]:
        """Yields the jobs one by one.

        The loop ends after `limit` jobs, or after `timeout` seconds in which
        the queue had none to deliver.
        """
        engine = self._begin_loop(limit, timeout)
        left = math.inf if limit is None else limit
        while job := run(self._next(engine, left, timeout)):
            left -= 1
            yield job

    def __iter__(self) -> Iterator[Job]:
        return self.jobs()

    def __enter__(self) -> 'Worker':
        return self

    def __exit__(self, kind: object, raised: BaseException | None,
                 traceback: object) -> None:
        run(self._exit(raised))


class AsyncWorker(_WorkerCore):
    """Worker for asyncio. Its loop may give each job to a task of its own."""

    _FOR_ASYNCIO = True
    flush = _WorkerCore._flush
    close = _WorkerCore._close

    async def jobs(self, *, limit: int | None = None,
                   timeout: float | None = None) -> AsyncIterator[Job]:
        """Yields the jobs one by one, for `async for`.

        The loop ends after `limit` jobs, or after `timeout` seconds in which
        the queue had none to deliver.
        """
        engine = self._begin_loop(limit, timeout)
        left = math.inf if limit is None else limit
        while job := await self._next(engine, left, timeout):
            left -= 1
            yield job

    def __aiter__(self) -> AsyncIterator[Job]:
        return self.jobs()

    async def __aenter__(self) -> 'AsyncWorker':
        return self

    async def __aexit__(self, kind: object, raised: BaseException | None,
                        traceback: object) -> None:
        await self._exit(raised)
