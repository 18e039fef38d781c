"""Transaction: records that one call of Transactions.Write commits."""

import asyncio
import os
import threading
import time
import uuid
from collections.abc import Callable
from typing import Any

from . import _errors
from ._api import Message, check_positive
from ._cluster import Cluster, backoff
from ._error_code import ErrorCode
from ._errors import (
    Error,
    OutcomeUnknownError,
    PermissionDeniedError,
    UnavailableError,
)
from ._outputs import Headers, Outputs, Serializers

# A broker needs at most 10 s for a write.
_ATTEMPT_S = 11.0


class Writer:
    """Repeats a write until its outcome is known. Thread-safe."""

    def __init__(self, cluster: Callable[[], Cluster]) -> None:
        self._cluster = cluster
        self._lock = threading.Lock()
        # The ids that no write uses now, with their process and last sequence.
        self._idle: list[tuple[int, str, int]] = []

    def write(self, batches: list[dict[str, Any]], name: str | None,
              sequence: int | None, timeout: float) -> Message:
        if name is not None:
            return self._repeat(timeout, transactional_id=name,
                                sequence=sequence, batches=batches)
        with self._lock:
            process, name, last = self._idle.pop() if self._idle else (0, '', 0)
        if process != os.getpid():
            name, last = f'python-{uuid.uuid4()}', 0
        # After an error the id is not used again, so that an attempt that is
        # still on its way cannot be taken for the next write.
        try:
            response = self._repeat(timeout, transactional_id=name,
                                    sequence=last + 1, batches=batches)
        except PermissionDeniedError as error:
            raise _errors.granted_by(
                error, '--operation write', [('transactional-id', 'python-*')],
                refused='write --transactional-id') from None
        with self._lock:
            self._idle.append((os.getpid(), name, last + 1))
        return response

    def _repeat(self, timeout: float, **fields: Any) -> Message:
        cluster = self._cluster()
        deadline = time.monotonic() + timeout
        in_doubt = False
        failures = 0
        while True:
            address = ''
            try:
                address = cluster.find_broker(deadline)
                left = max(deadline - time.monotonic(), 0.1)
                return cluster.call_at(address, 'Transactions/Write',
                                       min(left, _ATTEMPT_S), **fields)
            except Error as error:
                in_doubt |= bool(address) and error.code in _errors.IN_DOUBT
                failures += 1
                delay = max(backoff(failures), error.retry_after)
                passes = (isinstance(error, UnavailableError) or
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
    """Use it with `with` or `async with`. An exception discards the records."""

    def __init__(self, writer: Writer, transactional_id: str | None,
                 sequence: int | None, timeout: float,
                 serializers: Serializers) -> None:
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
        # After the block: whether an earlier attempt has committed it.
        self.duplicate = False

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
        self._outputs = Outputs(self._serializers)
        return self

    def __exit__(self, kind: object, raised: BaseException | None,
                 traceback: object) -> None:
        outputs, self._outputs = self._outputs, None
        if raised is None and outputs is not None:
            outputs.check_size('the records of the transaction',
                               'use several transactions')
            self.duplicate = self._writer.write(
                outputs.batches, *self._identity, self._timeout).duplicate

    async def __aenter__(self) -> 'Transaction':
        return self.__enter__()

    async def __aexit__(self, kind: object, raised: BaseException | None,
                        traceback: object) -> None:
        await asyncio.to_thread(self.__exit__, kind, raised, traceback)
