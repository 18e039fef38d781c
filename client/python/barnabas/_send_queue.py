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
from collections.abc import Callable
from typing import NamedTuple

from . import _errors
from ._api import Message
from ._batch import Batch, Receipt
from ._cluster import backoff
from ._error_code import RETRIABLE, ErrorCode
from ._errors import Error, UnavailableError

SEQUENCES = 1 << 31
_SEQUENCE_ERRORS = (ErrorCode.OUT_OF_ORDER_SEQUENCE,
                    ErrorCode.UNKNOWN_PRODUCER_ID,
                    ErrorCode.INVALID_PRODUCER_EPOCH)


class Identity(NamedTuple):
    producer_id: int
    producer_epoch: int


class SendQueue:

    def __init__(self, topic: str, partition: int,
                 complete: Callable[[Batch, Receipt | Error], None]) -> None:
        self.topic = topic
        self.partition = partition
        self._complete = complete

        self.leader: int | None = None
        self.leader_epoch = -1
        self.batches: collections.deque[Batch] = collections.deque()
        # The last batch, while it takes more records.
        self.filling: Batch | None = None
        self.in_flight = False
        self.retry_at = 0.0
        self.failures = 0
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

    def _pop(self) -> Batch:
        if self.batches[0] is self.filling:
            self.filling = None
        self.in_flight = False
        return self.batches.popleft()

    def take_all(self) -> list[Batch]:
        """Empties a queue whose topic no longer exists."""
        return [self._pop() for _ in range(len(self.batches))]

    def start_attempt(self) -> tuple[dict[str, int], list[bytes]]:
        """Returns the fields of a ProducerState, and the first batch."""
        assert self.identity and not self.needs_identity
        batch = self.batches[0]
        if batch is self.filling:
            self.filling = None
        self.in_flight = True
        return ({**self.identity._asdict(), 'base_sequence': self._sequence},
                batch.records)

    def on_result(self, result: Message, now: float) -> None:
        if not result.HasField('error'):
            self._on_stored(result.base_offset)
        elif result.error.code == ErrorCode.DUPLICATE_SEQUENCE:
            self._on_stored(None)
        else:
            self.on_error(_errors.from_message(result.error), now, {
                each.index: each.message for each in result.error.records})

    def _on_stored(self, offset: int | None) -> None:
        batch = self._pop()
        self.failures = 0
        self._last_error = None
        self._sequence = (self._sequence + len(batch.records)) % SEQUENCES
        self._complete(batch, Receipt(self.topic, self.partition, offset))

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
            self.failures += 1
            self.retry_at = now + max(backoff(self.failures), error.retry_after)
        elif batch.in_doubt:
            self.fail_first(error)
        elif refused and not self.gapless:
            self._drop_refused(error, refused)
        elif len(batch.records) > 1 and (
                refused or error.code == ErrorCode.BATCH_TOO_LARGE):
            count = len(self._pop().records)
            halves = [batch.sibling(), batch.sibling()]
            for index in range(count):
                batch.move_next(halves[index >= count // 2])
            self.batches.extendleft(reversed(halves))
        else:
            self.fail_first(error)

    def _drop_refused(self, error: Error, refused: dict[int, str]) -> None:
        batch = self._pop()
        rest = batch.sibling()
        # The hint is about the first refused record.
        first = refused[min(refused)]
        for index in range(len(batch.records)):
            target = batch.sibling() if index in refused else rest
            batch.move_next(target)
            if index in refused:
                self._complete(target, Error(
                    error.code, refused[index],
                    error.hint if refused[index] == first
                    else 'correct the record and send it again'))
        if rest.records:
            self.batches.appendleft(rest)

    def expire(self, now: float, timeout: float, cause: Error | None) -> None:
        """Fails old batches. `cause` is the last error of a metadata call."""
        # KeyboardInterrupt in `send` may leave a batch without records.
        while self.batches and not self.batches[0].records:
            self._pop()
        while self.batches and self.batches[0].opened + timeout <= now:
            error = self._last_error or cause or UnavailableError(
                ErrorCode.LEADER_NOT_AVAILABLE, 'no leader took the record',
                f'check the partition: barnabas topic describe {self.topic}')
            self.fail_first(type(error)(
                error.code, f'{self.topic}/{self.partition}: not acknowledged '
                f'within {timeout} s: {error.message}', error.hint))

    def fail_first(self, error: Error) -> None:
        error = _errors.for_producer(error, self.topic)
        if self.batches[0].in_doubt or self.in_flight:
            error = _errors.outcome_unknown(error, 'the record')
            self.needs_identity = True
        self._complete(self._pop(), error)
        if self.gapless:
            self.stopped = Error(
                ErrorCode.OUT_OF_ORDER_SEQUENCE,
                f'an earlier record for {self.topic}/{self.partition} failed: '
                f'{error.message}', 'create a new producer and call resume')
            while self.batches:
                self._complete(self._pop(), self.stopped)
