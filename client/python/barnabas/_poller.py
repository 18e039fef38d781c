"""Poller: the engine of a reader, with one Poll call at a time for each leader.

It has no thread. The next call for a leader starts when the loop begins the
last records of the previous answer, so at most two answers of each leader are
in memory.
"""

import bisect
import collections
import dataclasses
import math
import time
import weakref
from collections.abc import Iterable
from typing import Any

from . import _errors, _offsets
from ._api import Message, Position, optional, readable_end
from ._cluster import LOG, OVERDUE_S, Cluster, backoff
from ._error_code import ErrorCode
from ._errors import (
    Error,
    NotFoundError,
    PermissionDeniedError,
    UnavailableError,
)
from ._loops import CHECK_S, Source, Step
from ._transfer_timeout import TransferTimeout

# How long a leader waits for new records, and how much longer it may take.
_WAIT_S = 1.0
_ANSWER_S = 2.0
_METADATA_AGE_S = 30
# The time for another replica to take over from one with damaged records.
_CORRUPT_S = 10


@dataclasses.dataclass(frozen=True, kw_only=True)
class PollerOptions:
    topic: str
    # Empty for all.
    partitions: list[int]
    begin: Position
    end: Position | None
    reconnect_timeout: float


@dataclasses.dataclass
class _Partition:
    # The offset after the records that have arrived.
    offset: int
    end: float
    leader: int | None = None
    # Whether a recent answer has reached the end of the log.
    caught_up: bool = False
    # Whether the leader has accepted an offset that is beyond `end`.
    confirmed: bool = False
    failures: int = 0
    failing_since: float = 0
    retry_at: float = 0
    # The next step raises it.
    error: Error | None = None


@dataclasses.dataclass
class _Poll:
    address: str
    # The requested offset of each partition.
    offsets: dict[int, int]
    future: Any
    started_at: float
    # The seconds for which the leader may wait for records.
    wait: float
    timeout: float
    ended_at: float = math.inf


class Poller(Source):

    def __init__(self, cluster: Cluster, options: PollerOptions,
                 for_asyncio: bool) -> None:
        super().__init__(cluster, for_asyncio)
        self._options = options

        self._topic_id = ''
        self._refresh_at = 0.0
        # Empty until `open`.
        self._partitions: dict[int, _Partition] = {}
        self._polls: dict[int, _Poll] = {}
        # The time for the answers of each leader.
        self._timeouts: dict[int, TransferTimeout] = collections.defaultdict(
            TransferTimeout)
        # FetchedPartition messages that the loop has not begun.
        self._arrived: collections.deque[Message] = collections.deque()
        # Other threads replace it, under the monitor.
        self.paused: frozenset[int] = frozenset()
        self._known_paused = self.paused

    def inherit(self, parent: 'Poller') -> None:
        """Continues in a child process where the parent was at the fork."""
        self._topic_id, self.paused = parent._topic_id, parent.paused
        self._partitions = {
            number: _Partition(offset, parent._partitions[number].end)
            for number, offset in parent.positions().items()}

    def unread(self) -> dict[int, tuple[int, int]]:
        """Returns the unhandled offsets, up to the present end of the log."""
        ends = self.resolve('end', list(self._partitions))
        return {
            number: (offset,
                     int(min(ends[number], self._partitions[number].end)))
            for number, offset in self.positions().items()}

    def restrict(self, other: 'Poller',
                 ranges: dict[int, tuple[int, int]]) -> None:
        """Reads only these offsets of the other one's topic."""
        self._topic_id = other._topic_id
        self._partitions = {number: _Partition(*each)
                            for number, each in ranges.items()}

    async def open(self) -> None:
        if self._partitions:
            return
        try:
            self._partitions = await self.monitor.call(self._find_partitions)
        except PermissionDeniedError as error:
            raise _errors.for_reader(error, self._options.topic) from None

    def _find_partitions(self) -> dict[int, _Partition]:
        options = self._options
        numbers = list(_offsets.list_ranges(
            self.cluster, options.topic, options.partitions,
            options.reconnect_timeout))
        # The offsets belong to this topic, not to a later one with its name.
        if not isinstance(topic := self._describe(), Error):
            self._topic_id = topic.id
        begins = self.resolve(options.begin, numbers)
        ends = {} if options.end is None else self.resolve(options.end, numbers)
        return {number: _Partition(begins[number], ends.get(number, math.inf))
                for number in numbers}

    def resolve(self, position: Position, numbers: list[int]) -> dict[int, int]:
        return _offsets.resolve(self.cluster, self._options.topic, numbers,
                                position, self._options.reconnect_timeout)

    def select(self, partitions: Iterable[int] | None) -> list[int]:
        """Returns partitions of the reader, by default all."""
        if not self._partitions:
            raise ValueError('the reader does not know its partitions yet; use '
                             'it in `with`, or begin a loop first')
        chosen = list(self._partitions if partitions is None else partitions)
        if unknown := set(chosen) - self._partitions.keys():
            raise ValueError(f'the reader has no partition {unknown.pop()!r}; '
                             f'pass some of {sorted(self._partitions)}')
        return chosen

    def positions(self) -> dict[int, int]:
        """Returns the offset of the first record that is not handled."""
        found = {number: each.offset
                 for number, each in self._partitions.items()}
        found.update((each.partition, each.structured.records[0].offset)
                     for each in reversed(self._arrived))
        if (offset := self.cursor.next_offset()) is not None:
            found[self.cursor.partition] = offset
        return found

    def move(self, offsets: dict[int, int]) -> None:
        """Forgets the records that have arrived, and continues at offsets."""
        self._arrived = collections.deque(
            each for each in self._arrived if each.partition not in offsets)
        if self.cursor.partition in offsets:
            self.replace_cursor()
        for number, offset in offsets.items():
            old = self._partitions[number]
            self._partitions[number] = _Partition(offset, old.end, old.leader)
            if old.leader is not None and old.leader in self._polls:
                self._polls.pop(old.leader).future.cancel()

    async def on_handled(self, at_end: bool) -> None:
        if self.cursor.count and self.cursor.next_offset() is None:
            self.replace_cursor()

    async def step(self, wait: float) -> Step:
        await self.open()
        if self.cluster.login.due_in() <= 0:
            await self.monitor.call(self.cluster.login.refresh)
        if time.monotonic() >= self._refresh_at:
            self._on_described(await self.monitor.call(self._describe))
        self.check_at = time.monotonic() + CHECK_S
        if (paused := self.paused) != self._known_paused:
            positions = self.positions()
            self.move({number: positions[number]
                       for number in paused ^ self._known_paused})
            self._known_paused = paused
        self._collect_answers()
        delay = self._start_polls()
        if self.cursor.count:
            return Step.RECORDS
        for partition in self._partitions.values():
            if partition.error:
                error, partition.error = partition.error, None
                raise _errors.for_reader(error, self._options.topic)
        if self._arrived:
            self._begin_next()
            return Step.WORKED
        if not any(map(self._needs_answer, self._partitions.values())):
            return Step.ENDED
        idle = all(each.caught_up for each in self._wanted().values())
        if await self.monitor.until(
                lambda: self.paused != paused or any(
                    poll.future.done() for poll in self._polls.values()),
                min(wait if idle else CHECK_S, delay)) and (wait or not idle):
            return Step.WORKED if idle else Step.WAITING
        return Step.IDLE if idle else Step.WAITING

    def _begin_next(self) -> None:
        self.replace_cursor(self._arrived[0])
        self.cursor.count = bisect.bisect_left(
            self.cursor.offsets, self._partitions[self.cursor.partition].end)
        self._arrived.popleft()

    def _needs_answer(self, partition: _Partition) -> bool:
        # An offset beyond an end that the log has given may be from before a
        # restore. Only the leader knows whether it is valid.
        return partition.offset < partition.end or (
            partition.offset > partition.end and not partition.confirmed and
            not isinstance(self._options.end, int))

    def _wanted(self) -> dict[int, _Partition]:
        return {number: each for number, each in self._partitions.items()
                if self._needs_answer(each)
                and number not in self._known_paused}

    # Metadata.

    def _describe(self) -> Message | Error:
        try:
            [found] = self.cluster.call(
                'Discovery/DescribeTopics', _ANSWER_S,
                topics=[{'name': self._options.topic}]).topics
        except UnavailableError as error:
            return error
        return _errors.from_item(found) or found.topic

    def _on_described(self, topic: Message | Error) -> None:
        self._refresh_at = time.monotonic() + _METADATA_AGE_S
        if not isinstance(topic, Error):
            self._topic_id = self._topic_id or topic.id
            if topic.id != self._topic_id:
                topic = NotFoundError(
                    ErrorCode.UNKNOWN_TOPIC,
                    f'{topic.name} was deleted and created again',
                    'create a new reader')
        if isinstance(topic, Error):
            for partition in self._wanted().values():
                if isinstance(topic, NotFoundError) or partition.leader is None:
                    partition.leader = None
                    self._on_failure(partition, topic)
            return
        grows = not self._options.partitions and self._options.end is None
        for each in topic.partitions:
            if grows and each.partition not in self._partitions:
                self._partitions[each.partition] = _Partition(0, math.inf)
            if known := self._partitions.get(each.partition):
                known.leader = optional(each, 'leader')
        for number, partition in self._wanted().items():
            if partition.leader is None:
                self._on_failure(partition, UnavailableError(
                    ErrorCode.LEADER_NOT_AVAILABLE,
                    f'{topic.name}/{number} has no leader',
                    f'check it: barnabas topic describe {topic.name}'))

    # Calls.

    def _start_polls(self) -> float:
        """Returns the seconds after which another call may be due."""
        now, delay = time.monotonic(), CHECK_S
        waiting = {self._partitions[each.partition].leader
                   for each in self._arrived}
        due = collections.defaultdict(list)
        for number, each in self._wanted().items():
            if each.retry_at > now:
                delay = min(delay, each.retry_at - now)
            elif each.leader is None:
                self._refresh_at = min(self._refresh_at, now + CHECK_S)
            elif not (each.error or each.leader in waiting or
                      each.leader in self._polls):
                due[each.leader].append(number)
        for leader, numbers in due.items():
            if route := self.cluster.route(leader):
                self._polls[leader] = self._start_poll(leader, *route, numbers)
            else:
                delay = min(delay, 0.002)
        self.cluster.check_routes()
        return delay

    def _start_poll(self, leader: int, address: str, routing: int,
                    numbers: list[int]) -> _Poll:
        partitions = [self._partitions[number] for number in numbers]
        # A leader that is cut off refuses only calls that wait, so a retry
        # without a wait would seem to succeed.
        wait = _WAIT_S if all(each.caught_up or each.failures
                              for each in partitions) else 0
        # A leader that reports an error may also need more time.
        failures = max(each.failures for each in partitions)
        timeout = wait + max(_ANSWER_S * min(failures + 1, 15),
                             self._timeouts[leader].extend(_ANSWER_S))
        started_at = time.monotonic()
        offsets = {number: self._partitions[number].offset
                   for number in numbers}
        future = self.cluster.start(address, 'Consumer/Poll', {
            'topic': {'name': self._options.topic, 'id': self._topic_id},
            'partitions': [{'partition': number, 'begin': {'offset': offset}}
                           for number, offset in offsets.items()],
            'wait_ms': int(wait * 1000), 'routing': routing}, timeout)
        poll = _Poll(address, offsets, future, started_at, wait, timeout)
        # The future keeps its callback. A cycle would keep the answer in memory
        # until the next collection.
        monitor, weak_poll = self.monitor, weakref.ref(poll)

        def on_ended(_: object) -> None:
            with monitor:
                if ended := weak_poll():
                    ended.ended_at = time.monotonic()
                monitor.notify_all()
        future.add_done_callback(on_ended)
        return poll

    def _collect_answers(self) -> None:
        for leader, poll in list(self._polls.items()):
            seconds = min(poll.ended_at, time.monotonic()) - poll.started_at
            if not poll.future.done() and seconds < poll.timeout + OVERDUE_S:
                continue
            del self._polls[leader]
            # A seek or another leader may have moved a partition meanwhile.
            asked = {number: each for number, each in self._wanted().items()
                     if poll.offsets.get(number) == each.offset}
            try:
                answer = self.cluster.answer_of(poll.future, poll.address, 0)
            except Error as error:
                self._timeouts[leader].on_call_failed(seconds, poll.timeout)
                for partition in asked.values():
                    self._on_failure(partition, error)
            else:
                self._timeouts[leader].on_transferred(
                    seconds <= poll.wait + _ANSWER_S)
                for fetched in answer.partitions:
                    if fetched.partition in asked:
                        self._on_fetched(asked[fetched.partition], fetched,
                                         time.monotonic() - poll.ended_at)
            if any(each.failures for each in asked.values()):
                self.cluster.avoid(poll.address)

    def _on_fetched(self, partition: _Partition, fetched: Message,
                    age: float) -> None:
        if error := _errors.from_item(fetched):
            # The broker that has named this leader may be cut off with it.
            if error.code == ErrorCode.LEADER_NOT_AVAILABLE:
                self.cluster.avoid(self.cluster.entry, failed=False)
            self._on_failure(partition, error)
            return
        partition.failures = 0
        if partition.offset > partition.end:
            partition.confirmed = True
            return
        partition.caught_up = (age < CHECK_S and
                               fetched.next_offset >= readable_end(fetched))
        partition.offset = int(min(fetched.next_offset, partition.end))
        records = fetched.structured.records
        if records and records[0].offset < partition.end:
            self._arrived.append(fetched)
            # The first partitions of a request fill the answer, so the others
            # come first in the next one.
            self._partitions[fetched.partition] = self._partitions.pop(
                fetched.partition)

    def _on_failure(self, partition: _Partition, error: Error) -> None:
        now = time.monotonic()
        patience = (
            _offsets.NOT_FOUND_S if isinstance(error, NotFoundError)
            else _CORRUPT_S if error.code == ErrorCode.CORRUPT_RECORD
            else self._options.reconnect_timeout
            if isinstance(error, UnavailableError) else 0)
        if not partition.failures:
            partition.failing_since = now
        partition.failures += 1
        partition.caught_up = False
        partition.retry_at = now + max(backoff(partition.failures),
                                       error.retry_after)
        self._refresh_at = min(self._refresh_at, partition.retry_at)
        if now - partition.failing_since >= patience:
            partition.error, partition.failures = error, 0
        elif partition.failures == 5:
            LOG.warning('The reader tries again: %s', error.message)
