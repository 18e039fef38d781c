"""Queues as Admin describes them."""

import dataclasses

from . import _errors
from ._api import Message, enum_word, optional
from ._errors import Error
from ._partitions import TopicPartition


@dataclasses.dataclass(frozen=True)
class UnfinishedRecord:
    """A record that a queue has read, and that is not finished."""
    offset: int
    # 'waiting', 'leased', 'delayed' or 'dead'.
    state: str
    delivery_count: int
    # The time until the lease or the delay ends.
    remaining_ms: int
    # Of a leased record. Empty after a change of the leader.
    worker_name: str
    # Of a dead record.
    reason: str


@dataclasses.dataclass(frozen=True)
class QueueProgress:
    """How far a queue is in one partition."""
    # If it is set, the other fields are unknown.
    error: Error | None
    leader: int
    # All records below this offset are finished.
    start_offset: int
    # The queue has read no record from this offset on.
    next_offset: int
    end_offset: int
    # The records that wait for a worker.
    backlog: int
    leased: int
    # Released records that are not due yet.
    delayed: int
    # Records whose dead letter is not written yet.
    dead: int
    # The time of the record at `start_offset`, if there is one.
    oldest_timestamp_ms: int | None
    # This total and the next two count since the queue began.
    accepted: int
    dead_letters: int
    # Offsets that retention or a trim removed before they were finished.
    removed: int
    # Why the partition delivers no new record, or writes no dead letter.
    obstacle: Error | None
    # The oldest ones, up to `records_max`.
    records: list[UnfinishedRecord]


@dataclasses.dataclass(frozen=True)
class QueueMember:
    """A share consumer of Kafka's protocol. Other workers are no members."""
    member_id: str
    client_name: str
    host: str
    topics: list[str]


@dataclasses.dataclass(frozen=True)
class Queue:
    """The result of `Admin.describe_queue`."""
    name: str
    topics: list[str]
    dead_letter_topic: str | None
    # The effective values, including defaults.
    settings: dict[str, str]
    partitions: dict[TopicPartition, QueueProgress]
    members: list[QueueMember]
    # The queue has further topics, which the caller may not describe.
    topics_hidden: bool = False
    # The entries of `topics` that only Kafka's share consumers read.
    member_topics: list[str] = dataclasses.field(default_factory=list)
    paused: bool = False
    # How long a record that always fails is retried.
    retry_ms: int = 0

    @property
    def finished(self) -> bool:
        """Whether all partitions have answered, and have nothing left to do.

        The partitions of `member_topics` do not count.
        """
        return not any(
            each.error or each.backlog or each.leased or each.delayed or
            each.dead for key, each in self.partitions.items()
            if key.topic not in self.member_topics)


def _decode_progress(found: Message) -> QueueProgress:
    return QueueProgress(
        _errors.from_item(found), found.leader_id, found.start_offset,
        found.next_offset, found.end_offset, found.backlog, found.leased,
        found.delayed, found.dead, optional(found, 'oldest_timestamp_ms'),
        found.accepted, found.dead_letters, found.removed,
        _errors.from_message(found.obstacle) if found.HasField('obstacle')
        else None,
        [UnfinishedRecord(each.offset, enum_word('UnfinishedState', each.state),
                          each.delivery_count, each.remaining_ms,
                          each.worker_name, each.reason)
         for each in found.records])


def decode_queue(found: Message) -> Queue:
    """Takes a DescribeQueueResponse."""
    return Queue(
        found.queue.name, list(found.queue.topics),
        found.queue.dead_letter_topic or None, dict(found.settings),
        {TopicPartition(each.topic, each.partition): _decode_progress(each)
         for each in found.partitions},
        [QueueMember(each.id, each.client_name, each.host, list(each.topics))
         for each in found.members], found.queue.topics_hidden,
        list(found.queue.member_topics), found.queue.paused,
        found.queue.retries.duration_ms)
