"""Transaction: records that one call of Transactions.Write commits."""

import asyncio
import os
import threading
import time
import uuid
import warnings
from collections.abc import Callable
from typing import Any

from . import _errors
from ._api import Message, check_positive
from ._cluster import Cluster, backoff
from ._error_code import ErrorCode
from ._errors import Error, OutcomeUnknownError, PermissionDeniedError
from ._offsets import count_partitions
from ._outputs import Headers, Outputs, Serializers
from ._partitions import Partitioner
from ._registrar import Registrar

_TIMEOUT_S = 60.0
# A broker needs at most 10 s for a write. A large one gets more time, for its
# transfer and for a quota.
_ATTEMPT_S = 11.0
_BYTES_PER_S = 100_000
# After these errors, the call has not begun a transaction.
_ID_UNUSABLE = (ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.TRANSACTION_BUSY)


def _new_id() -> str:
    return f'python-{uuid.uuid4()}'


def _thread_or_task() -> object:
    try:
        return asyncio.current_task() or threading.current_thread()
    except RuntimeError:
        return threading.current_thread()


class Writer:
    """Repeats a write until its outcome is known. Thread-safe."""

    def __init__(self, cluster: Callable[[], Cluster], registrar: Registrar,
                 partitioner: Partitioner) -> None:
        self._cluster = cluster
        self.registrar = registrar
        self.partitioner = partitioner
        self._lock = threading.Lock()
        # The ids that no write uses now, with their process and last sequence.
        self._idle: list[tuple[int, str, int]] = []
        # The threads and tasks that are within a block, once for each block.
        self.in_block: list[object] = []

    def warn_if_in_block(self, stacklevel: int) -> None:
        if _thread_or_task() in self.in_block:
            warnings.warn(
                'producer.send is not part of the open transaction, so its '
                'record is stored even if the block fails; call '
                'transaction.send within `with producer.transaction() as '
                'transaction`', RuntimeWarning, stacklevel=stacklevel + 1)

    def write(self, outputs: Outputs, name: str | None,
              sequence: int | None, timeout: float | None) -> Message:
        if outputs.unframed:
            outputs.set_framed(self.registrar.frame(
                self._cluster(), timeout or _TIMEOUT_S, outputs.unframed))
        if outputs.unplaced:
            outputs.place(count_partitions(self._cluster(), outputs.unplaced,
                                           timeout or _TIMEOUT_S))
        outputs.check_size('the records of the transaction',
                           'use several transactions')
        if name is not None:
            return self._repeat(outputs, name, sequence, timeout, False)[0]
        with self._lock:
            process, name, last = self._idle.pop() if self._idle else (0, '', 0)
        if process != os.getpid():
            name, last = _new_id(), 0
        # After an error the id is not used again, so that an attempt that is
        # still on its way cannot be taken for the next write.
        try:
            response, name = self._repeat(outputs, name, last + 1, timeout,
                                          True)
        except PermissionDeniedError as error:
            raise _errors.granted_by(
                error, '--operation write', [('transactional-id', 'python-*')],
                refused='write --transactional-id') from None
        with self._lock:
            self._idle.append((os.getpid(), name, last + 1))
        return response

    def _repeat(self, outputs: Outputs, name: str, sequence: int | None,
                timeout: float | None, generated: bool) -> tuple[Message, str]:
        """Also returns the id, because it may replace a generated one."""
        cluster = self._cluster()
        awaits_quota = timeout is None
        timeout = timeout or _TIMEOUT_S
        deadline = time.monotonic() + timeout
        attempt = _ATTEMPT_S + min(outputs.size / _BYTES_PER_S, timeout / 2)
        in_doubt = False
        failures = 0
        while True:
            address = ''
            try:
                address = cluster.find_broker(deadline)
                left = max(deadline - time.monotonic(), 0.1)
                return cluster.call_at(
                    address, 'Transactions/Write', min(left, attempt),
                    transactional_id=name, sequence=sequence,
                    batches=outputs.batches), name
            except Error as error:
                if error.code not in _ID_UNUSABLE:
                    in_doubt |= bool(address) and error.code in _errors.IN_DOUBT
                elif generated and not in_doubt:
                    name = _new_id()
                # Other clients may keep the debt of the quota this high.
                attempt += 2 * error.retry_after
                failures += 1
                delay = max(backoff(failures), error.retry_after)
                if awaits_quota and error.code == ErrorCode.QUOTA_EXCEEDED:
                    # The next call waits at the broker, which notices when the
                    # quota is raised.
                    deadline += 2 * error.retry_after
                    delay = backoff(failures)
                passes = (_errors.is_temporary(error) or
                          error.code == ErrorCode.TRANSACTION_ABORTED)
                if passes and time.monotonic() + delay < deadline:
                    cluster.avoid(address)
                    cluster.pause(delay)
                elif in_doubt:
                    raise OutcomeUnknownError(
                        error.code, 'the transaction may have been committed: '
                        + error.message,
                        'repeat it with the same id and sequence') from None
                else:
                    raise


class Transaction:
    """Collects records, and commits them together at the end of its block.

    `Producer.transaction` returns it. An exception in the block discards the
    records.
    """

    def __init__(self, writer: Writer, transactional_id: str | None,
                 sequence: int | None, timeout: float | None,
                 serializers: Serializers) -> None:
        if timeout is not None:
            check_positive(timeout=timeout)
        if (transactional_id is None) != (sequence is None):
            raise ValueError('pass transactional_id and sequence, or neither')
        if transactional_id == '':
            raise ValueError('transactional_id is empty; leave it out')
        self._writer = writer
        self._identity = transactional_id, sequence
        self._timeout = timeout
        self._serializers = serializers
        self._outputs: Outputs | None = None
        self._owner: object = None
        # After the block: whether an earlier attempt has committed it.
        self.duplicate: bool = False

    def send(self, topic: str, value: Any, key: Any = None,
             partition: int | None = None, headers: Headers = (),
             timestamp_ms: int | None = None) -> None:
        """Adds a record. It is sent at the end of the block."""
        if self._outputs is None:
            raise Error(ErrorCode.INVALID_TRANSACTION_STATE,
                        'the transaction is not open',
                        'call send within `with producer.transaction()`')
        self._outputs.add(topic, value, key, partition, headers, timestamp_ms)

    def __enter__(self) -> 'Transaction':
        self._outputs = Outputs(self._serializers, self._writer.registrar,
                                self._writer.partitioner)
        self._owner = _thread_or_task()
        self._writer.in_block.append(self._owner)
        return self

    def _leave_block(self) -> None:
        if self._owner is not None:
            self._writer.in_block.remove(self._owner)
            self._owner = None

    def __exit__(self, kind: object, raised: BaseException | None,
                 traceback: object) -> None:
        self._leave_block()
        outputs, self._outputs = self._outputs, None
        if raised is None and outputs is not None:
            self.duplicate = self._writer.write(
                outputs, *self._identity, self._timeout).duplicate

    async def __aenter__(self) -> 'Transaction':
        return self.__enter__()

    async def __aexit__(self, kind: object, raised: BaseException | None,
                        traceback: object) -> None:
        self._leave_block()
        await asyncio.to_thread(self.__exit__, kind, raised, traceback)
