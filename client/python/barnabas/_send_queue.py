"""SendQueue: the batches of one partition, their sequences and their results.

Only the first batch is sent, so the order holds. A batch is in doubt from the
first attempt that may have stored it. The result of an attempt decides:

  result                 not in doubt              in doubt
  stored, duplicate      done                      done
  temporary error        send it again unchanged   send it again unchanged
  too large              send it in two halves     outcome unknown
  some records refused   send the others           outcome unknown
  sequence not known     send it with a new epoch  outcome unknown
  other error, expired   failed                    outcome unknown

After an unknown outcome, the next batch needs a new epoch. Otherwise the broker
could take it for a duplicate, or store the old batch after it.

A gapless queue belongs to a producer that resumes. Its sequences count the
records of the application, so it keeps its epoch and stops at the first
failure.

The queue makes no calls. All methods need the lock of the producer.
"""

import collections
import dataclasses
from collections.abc import Callable, Generator
from typing import Any, NamedTuple

from . import _errors
from ._api import Message
from ._cluster import backoff
from ._error_code import RETRIABLE, ErrorCode
from ._errors import Error, UnavailableError
from ._monitor import Monitor

SEQUENCES = 1 << 31
_SEQUENCE_ERRORS = (ErrorCode.OUT_OF_ORDER_SEQUENCE,
                    ErrorCode.UNKNOWN_PRODUCER_ID,
                    ErrorCode.INVALID_PRODUCER_EPOCH)


class Identity(NamedTuple):
    producer_id: int
    producer_epoch: int


class Receipt(NamedTuple):
    """Where a record is stored."""
    topic: str
    partition: int
    # None if an earlier attempt stored it and the broker forgot where.
    offset: int | None


class Delivery:
    """The result of `send`. Call `result`, or await it with asyncio."""

    __slots__ = ('_monitor', '_outcome', '_raised')

    def __init__(self, monitor: Monitor) -> None:
        self._monitor = monitor
        self._outcome: Receipt | Error | None = None
        self._raised = False

    def done(self) -> bool:
        return self._outcome is not None

    def result(self, timeout: float | None = None) -> Receipt:
        """Waits until the record is stored, or raises its Error."""
        with self._monitor:
            self._monitor.wait_for(self.done, timeout)
        if self._outcome is None:
            raise TimeoutError(f'the record has no result after {timeout} s; '
                               'the producer continues to send it')
        if isinstance(self._outcome, Error):
            self._raised = True
            raise self._outcome.with_traceback(None)
        return self._outcome

    def __await__(self) -> Generator[Any, None, Receipt]:
        yield from self._monitor.until(self.done).__await__()
        return self.result()


class Entry(NamedTuple):
    # The fields of a Record message.
    record: dict[str, Any]
    size: int
    delivery: Delivery


@dataclasses.dataclass
class Batch:
    # Increases over all batches of the producer.
    number: int
    opened: float
    entries: list[Entry] = dataclasses.field(default_factory=list)
    # Counted until the batch is sealed, after which it takes no more records.
    size: int = 0
    sealed: bool = False
    in_doubt: bool = False


class SendQueue:

    def __init__(self, topic: str, partition: int,
                 complete: Callable[[Entry, Receipt | Error], None]) -> None:
        self.topic = topic
        self.partition = partition
        self._complete = complete

        self.leader: int | None = None
        self.leader_epoch = -1
        self.batches: collections.deque[Batch] = collections.deque()
        self.in_flight = False
        self.retry_at = 0.0
        self._failures = 0
        self._last_error: Error | None = None

        self.identity: Identity | None = None
        self.needs_identity = True
        self._sequence = 0
        self.gapless = False
        # Why a gapless queue takes no more records.
        self.stopped: Error | None = None

    def begin(self, identity: Identity, sequence: int = 0) -> None:
        self.identity = identity
        self.needs_identity = False
        self._sequence = sequence % SEQUENCES

    def start_attempt(self) -> dict[str, Any]:
        """Returns the first batch as the fields of a ProduceBatch."""
        assert self.identity and not self.needs_identity
        batch = self.batches[0]
        batch.sealed = self.in_flight = True
        return {
            'topic': {'name': self.topic}, 'partition': self.partition,
            'producer': {**self.identity._asdict(),
                         'base_sequence': self._sequence},
            'structured': {'records': [each.record for each in batch.entries]}}

    def on_result(self, result: Message, now: float) -> None:
        if not result.HasField('error'):
            self._on_stored(result.base_offset)
        elif result.error.code == ErrorCode.DUPLICATE_SEQUENCE:
            self._on_stored(None)
        else:
            self.on_error(_errors.from_message(result.error), now, {
                each.index: each.message for each in result.error.records})

    def _on_stored(self, offset: int | None) -> None:
        entries = self.batches.popleft().entries
        self.in_flight = False
        self._failures = 0
        self._last_error = None
        self._sequence = (self._sequence + len(entries)) % SEQUENCES
        for index, entry in enumerate(entries):
            self._complete(entry, Receipt(
                self.topic, self.partition,
                None if offset is None else offset + index))

    def on_error(self, error: Error, now: float,
                 refused: dict[int, str]) -> None:
        """`refused` has the reasons of single records by their index."""
        batch = self.batches[0]
        self.in_flight = False
        out_of_sequence = error.code in _SEQUENCE_ERRORS
        # In a gapless queue, an earlier process may have stored the records.
        if error.code in _errors.IN_DOUBT or (self.gapless and out_of_sequence):
            batch.in_doubt = True
        if error.code in RETRIABLE or (out_of_sequence and not batch.in_doubt):
            self.needs_identity = out_of_sequence
            self._last_error = error
            self._failures += 1
            self.retry_at = now + backoff(self._failures)
        elif batch.in_doubt:
            self.fail_first(error)
        elif refused and not self.gapless:
            # The hint is about the first refused record.
            first = refused[min(refused)]
            for index, reason in refused.items():
                self._complete(batch.entries[index], Error(
                    error.code, reason, error.hint if reason == first
                    else 'correct the record and send it again'))
            batch.entries = [entry for index, entry in enumerate(batch.entries)
                             if index not in refused]
            if not batch.entries:
                self.batches.popleft()
        elif len(batch.entries) > 1 and (
                refused or error.code == ErrorCode.BATCH_TOO_LARGE):
            half = len(batch.entries) // 2
            self.batches.appendleft(
                dataclasses.replace(batch, entries=batch.entries[:half]))
            del batch.entries[:half]
        else:
            self.fail_first(error)

    def expire(self, now: float, timeout: float, cause: Error | None) -> None:
        """Fails old batches. `cause` is the last error of a metadata call."""
        while self.batches and self.batches[0].opened + timeout <= now:
            error = self._last_error or cause or UnavailableError(
                ErrorCode.LEADER_NOT_AVAILABLE, 'no leader took the record',
                f'check the partition: barnabas topic describe {self.topic}')
            self.fail_first(type(error)(
                error.code, f'{self.topic}/{self.partition}: not acknowledged '
                f'within {timeout} s: {error.message}', error.hint))

    def fail_first(self, error: Error) -> None:
        batch = self.batches.popleft()
        if batch.in_doubt or self.in_flight:
            error = _errors.outcome_unknown(error, 'the record')
            self.needs_identity = True
        self.in_flight = False
        for entry in batch.entries:
            self._complete(entry, error)
        if self.gapless:
            self.stopped = Error(
                ErrorCode.OUT_OF_ORDER_SEQUENCE,
                f'an earlier record for {self.topic}/{self.partition} failed: '
                f'{error.message}', 'create a new producer and call resume')
            while self.batches:
                for entry in self.batches.popleft().entries:
                    self._complete(entry, self.stopped)
