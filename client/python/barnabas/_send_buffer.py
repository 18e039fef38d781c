"""SendBuffer: the records of a producer, from `send` until their results.

It selects partitions, accounts for memory, and keeps failures until the
application has seen them. It makes no calls. The monitor guards all state.
"""

import collections
import dataclasses
import random
import time

from . import _errors
from ._api import Message, optional
from ._batch import Batch, Delivery, OnDelivery, Receipt
from ._error_code import ErrorCode
from ._errors import Error, NotFoundError
from ._monitor import Monitor
from ._partitions import CRC32, Partitioner, partition_for_key
from ._send_queue import SendQueue
from ._wire import parse_records

_FAILURES_MAX = 10_000
_KEYS_MAX = 1 << 15
_KEY_BYTES_MAX = 64


def no_partition(topic: str, partition: int, count: int) -> Error:
    return NotFoundError(ErrorCode.UNKNOWN_PARTITION,
                         f'{topic} has no partition {partition}',
                         f'pass a partition below {count}')


@dataclasses.dataclass(slots=True)
class Topic:
    id: str
    queues: list[SendQueue] = dataclasses.field(default_factory=list)
    # Takes the records without a key until its batch is full or sent.
    sticky: SendQueue | None = None
    # The queues of recent short keys. Hashing takes longer than all of `send`.
    keys: dict[bytes, SendQueue] = dataclasses.field(default_factory=dict)
    # The cluster id and metadata version of the newest description.
    described: tuple[str, int] = ('', 0)


class SendBuffer:

    def __init__(self, monitor: Monitor, batch_bytes: int, buffer_bytes: int,
                 resumes: bool, partitioner: Partitioner) -> None:
        self._monitor = monitor
        self._lock = monitor.lock
        self._batch_bytes = batch_bytes
        self._resumes = resumes
        self._partitioner = partitioner

        self.accepting = True
        self.topics: dict[str, Topic] = {}
        # The queues that have batches.
        self.active: set[SendQueue] = set()
        self.free_bytes = buffer_bytes
        self._remembered_keys = 0
        self._last_batch = 0
        # Batches up to this number do not linger.
        self.flushed_batch = 0
        # Batches with a result whose callbacks have not run. They keep their
        # memory until then.
        self.uncalled: collections.deque[Batch] = collections.deque()

        # Failed batches since the last `take_unseen`, without those that the
        # application has seen when the list was full.
        self._failures: list[Batch] = []
        # All records that have ever failed, and the error of the last one.
        self.failed_records = 0
        self.last_error: Error | None = None

    def try_append(self, name: str, key: bytes | None, record: bytes, size: int,
                   partition: int | None,
                   on_delivery: OnDelivery | None) -> Delivery | None:
        """Returns None without metadata or memory. It takes the lock."""
        with self._lock:
            if not self.accepting:
                raise _errors.closed()
            topic = self.topics.get(name)
            if topic is None or size > self.free_bytes:
                return None
            if partition is not None:
                if partition >= len(topic.queues):
                    return None
                queue: SendQueue | None = topic.queues[partition]
            elif key is None:
                queue = topic.sticky
            else:
                queue = topic.keys.get(key) or self._queue_of_key(topic, key)
            batch = queue.filling if queue else None
            if batch is None or batch.size + size > self._batch_bytes:
                if queue is None or (partition is None and key is None):
                    queue = self._move_sticky(topic)
                batch = self._batch_with_room(queue, size)
            delivery = Delivery()
            delivery._batch = batch
            delivery._index = index = len(batch.records)
            batch.records.append(record)
            batch.size += size
            self.free_bytes -= size
            if partition is not None:
                batch.pinned.add(index)
            if on_delivery is not None:
                batch.callbacks[index] = on_delivery, delivery
            return delivery

    def _queue_of_key(self, topic: Topic, key: bytes) -> SendQueue:
        queue = topic.queues[
            partition_for_key(key, len(topic.queues), self._partitioner)]
        if len(key) <= _KEY_BYTES_MAX:
            self._remembered_keys += 1
            if self._remembered_keys > _KEYS_MAX:
                self._remembered_keys = 1
                for each in self.topics.values():
                    each.keys.clear()
            topic.keys[key] = queue
        return queue

    def _move_sticky(self, topic: Topic) -> SendQueue:
        if topic.sticky:
            topic.sticky.filling = None
        topic.sticky = random.choice(
            [queue for queue in topic.queues if queue.leader is not None] or
            topic.queues)
        return topic.sticky

    def _batch_with_room(self, queue: SendQueue, size: int) -> Batch:
        if queue.stopped:
            raise queue.stopped.with_traceback(None)
        if self._resumes and not queue.gapless:
            raise ValueError(f'call resume({queue.topic!r}) before a producer '
                             'with producer_id sends to the topic')
        if not queue.filling or queue.filling.size + size > self._batch_bytes:
            self._last_batch += 1
            queue.filling = Batch(self._monitor, self._last_batch,
                                  time.monotonic())
            queue.batches.append(queue.filling)
            self.active.add(queue)
            self._monitor.notify_all()
        return queue.filling

    def end_linger(self) -> int:
        """Returns the number of the last batch. It takes the lock."""
        with self._monitor:
            self.flushed_batch = self._last_batch
            self._monitor.notify_all()
            return self.flushed_batch

    def has_results(self, last: int) -> bool:
        return all(queue.batches[0].number > last
                   for queue in self.active if queue.batches)

    def count_unsent(self) -> int:
        return sum(len(batch.records)
                   for queue in self.active for batch in queue.batches)

    def _complete(self, batch: Batch, outcome: Receipt | Error) -> None:
        if isinstance(outcome, Error):
            self._on_failure(batch, outcome)
        batch.records, batch.pinned = [], set()
        batch.outcome = outcome
        if batch.callbacks:
            self.uncalled.append(batch)
        else:
            self.free_bytes += batch.size

    def _on_failure(self, batch: Batch, error: Error) -> None:
        batch.unseen = set(range(len(batch.records)))
        self.failed_records += len(batch.records)
        self.last_error = error
        if len(self._failures) == _FAILURES_MAX:
            self._failures = [each for each in self._failures if each.unseen]
            if len(self._failures) > _FAILURES_MAX // 2:
                # Stands for all later ones, so `flush` always raises it.
                del self._failures[_FAILURES_MAX // 2:]
                self._failures.append(dataclasses.replace(
                    batch.sibling(), outcome=error, unseen={0}))
        self._failures.append(batch)

    def take_unseen(self) -> Error | None:
        """Returns the first error that the application has not got yet."""
        failures, self._failures = self._failures, []
        return next((batch.outcome for batch in failures
                     if batch.unseen and isinstance(batch.outcome, Error)),
                    None)

    def fail_all(self, error: Error) -> None:
        for queue in self.active:
            while queue.batches:
                queue.fail_first(error)
        self.active.clear()

    def update_topic(self, new: Message, cluster_id: str, version: int) -> None:
        """Takes a TopicInfo message, and where it comes from."""
        topic = self.topics.setdefault(new.name, Topic(new.id))
        recreated = topic.id != new.id
        # A broker that lags may still report a deleted topic of this name.
        if cluster_id != topic.described[0] or version >= topic.described[1]:
            topic.id, topic.described = new.id, (cluster_id, version)
        elif recreated:
            return
        former: list[SendQueue] = []
        # After `resume`, keys must stay in their partitions.
        if not (topic.queues and topic.queues[0].gapless):
            if recreated:
                former, topic.queues, topic.sticky = topic.queues, [], None
            if len(new.partitions) > len(topic.queues):
                topic.keys.clear()
            topic.queues += [
                SendQueue(new.name, index, self._complete)
                for index in range(len(topic.queues), len(new.partitions))]
        for queue, partition in zip(topic.queues, new.partitions, strict=False):
            if recreated or partition.leader_epoch >= queue.leader_epoch:
                queue.leader = optional(partition, 'leader')
                queue.leader_epoch = partition.leader_epoch
        self._move_records(former, topic)

    def _move_records(self, former: list[SendQueue], topic: Topic) -> None:
        """Selects partitions again for the records of a deleted topic.

        Attempts name the id of the topic, so the new one has none of them.
        """
        count = len(topic.queues)
        waiting = [(batch, queue.partition)
                   for queue in former for batch in queue.take_all()]
        for batch, old in sorted(waiting, key=lambda each: each[0].number):
            gone = batch.sibling()
            targets: dict[int, Batch] = {}
            for index, record in enumerate(
                    parse_records(batch.records).records):
                if index in batch.pinned:
                    partition = old
                elif not (record.key if self._partitioner in CRC32
                          else record.HasField('key')):
                    partition = old % count
                else:
                    partition = partition_for_key(record.key, count,
                                                  self._partitioner)
                if partition < count and partition not in targets:
                    targets[partition] = batch.sibling()
                    topic.queues[partition].batches.append(targets[partition])
                    self.active.add(topic.queues[partition])
                batch.move_next(targets.get(partition, gone))
            if gone.records:
                self._complete(gone, no_partition(topic.queues[0].topic, old,
                                                  count))
