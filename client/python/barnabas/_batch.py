"""Batch: buffered records with one result. Delivery: one record of a batch.

A batch does not refer to its deliveries, so a result costs nothing for records
whose delivery the application has dropped. A batch whose records move to other
batches remembers where they went.
"""

import dataclasses
from collections.abc import Callable, Generator
from typing import Any, NamedTuple

from ._errors import Error
from ._monitor import Monitor

# What a buffered record counts beside its content, for the objects of its
# delivery and its callback.
RECORD_MEMORY = 400

OnDelivery = Callable[['Delivery'], object]


class Receipt(NamedTuple):
    """Where a record is stored."""
    topic: str
    partition: int
    # None if an earlier attempt stored it and the broker forgot where.
    offset: int | None


@dataclasses.dataclass(eq=False, slots=True)
class Batch:
    """The monitor guards it."""
    monitor: Monitor
    # Increases over all batches of the producer.
    number: int
    opened: float
    # Each is encoded as an element of RecordBatch.records.
    records: list[bytes] = dataclasses.field(default_factory=list)
    size: int = 0
    # The indexes of the records whose partition the application has chosen.
    pinned: set[int] = dataclasses.field(default_factory=set)
    callbacks: dict[int, tuple[OnDelivery, 'Delivery']] = dataclasses.field(
        default_factory=dict)
    in_doubt: bool = False

    # The result of the first record.
    outcome: Receipt | Error | None = None
    # The new batch and index of each record, if the records have moved.
    moved: list[tuple['Batch', int]] = dataclasses.field(default_factory=list)
    # The indexes of the failed records whose error the application has not got.
    unseen: set[int] = dataclasses.field(default_factory=set)

    def sibling(self) -> 'Batch':
        """Returns an empty batch of the same age."""
        return Batch(self.monitor, self.number, self.opened)

    def move_next(self, target: 'Batch') -> None:
        """Moves the first record that has not moved yet."""
        index, new_index = len(self.moved), len(target.records)
        target.records.append(self.records[index])
        # Each record takes an equal share of the memory that is left.
        share = self.size // (len(self.records) - index)
        self.size -= share
        target.size += share
        if index in self.pinned:
            target.pinned.add(new_index)
        if index in self.callbacks:
            target.callbacks[new_index] = self.callbacks.pop(index)
        self.moved.append((target, new_index))
        if len(self.moved) == len(self.records):
            self.records = []


class Delivery:
    """The result of `send`. Call `result`, or await it with asyncio."""

    # SendBuffer sets them. A constructor would take a tenth of `send`.
    __slots__ = ('_batch', '_index')
    _batch: Batch
    _index: int

    def _locate(self) -> tuple[Batch, int]:
        batch, index = self._batch, self._index
        while index < len(batch.moved):
            batch, index = batch.moved[index]
        return batch, index

    def done(self) -> bool:
        """Returns whether the record has a result. It does not wait."""
        return self._locate()[0].outcome is not None

    def exception(self, timeout: float | None = None) -> Error | None:
        """Waits for the result. Returns the Error of a record that failed."""
        if not self.done():
            self._batch.monitor.check_process()
            with self._batch.monitor:
                if not self._batch.monitor.wait_for(self.done, timeout):
                    raise TimeoutError(
                        f'the record has no result after {timeout} s; the '
                        'producer continues to send it')
        batch, index = self._locate()
        if not isinstance(batch.outcome, Error):
            return None
        batch.unseen.discard(index)
        return batch.outcome

    def result(self, timeout: float | None = None) -> Receipt:
        """Waits until the record is stored, or raises its Error."""
        if error := self.exception(timeout):
            raise error.with_traceback(None)
        batch, index = self._locate()
        assert isinstance(batch.outcome, Receipt)
        topic, partition, offset = batch.outcome
        return Receipt(topic, partition,
                       None if offset is None else offset + index)

    def __await__(self) -> Generator[Any, None, Receipt]:
        if not self.done():
            self._batch.monitor.check_process()
            yield from self._batch.monitor.until(self.done).__await__()
        return self.result()
