"""Finds anomalies in what the drivers of Kafka's clients have printed.

A place is a tuple of topic, partition and offset. The producers have ended, and
each record has been acknowledged with its place. The acknowledgements therefore
say what the partitions must contain, and every read is compared with them.
"""

import collections
import itertools
from collections.abc import Iterator

import group_history
from kafka.clients import Record

Place = tuple[str, int, int]

COMPACTED = 'compacted'
EXPIRING = 'expiring'
# Retention keeps at least this many records of each partition of EXPIRING.
RETAINED = 40


def _with_offsets(producers):
    """Gives each acknowledgement without an offset the next one that is free.

    librdkafka reports none if the answer to a batch is lost and a later batch
    is acknowledged. The comparison with the log shows whether the guess holds.
    """
    taken = {place for place, _ in itertools.chain(*producers.values())}
    placed = {}
    for name, acknowledged in producers.items():
        placed[name], ends = [], collections.Counter()
        for (*partition, given), record in acknowledged:
            offset = given if given is not None else next(
                free for free in itertools.count(ends[tuple(partition)])
                if (*partition, free) not in taken)
            ends[tuple(partition)] = offset + 1
            placed[name].append(((*partition, offset), record))
    return placed


class History:
    """`producers` has the acknowledgements of each, in the order of sending."""

    def __init__(self, producers: dict[str, list[tuple[Place, Record]]]):
        self._producers = _with_offsets(producers)
        self.records = dict(itertools.chain(*self._producers.values()))
        self._places = {record: place for place, record in self.records.items()}
        self.ends = collections.Counter()
        newest = {}
        for place in sorted(self.records):
            self.ends[place[:2]] = place[2] + 1
            newest[place[:2], self.records[place].key] = place
        # Compaction may remove these at any time.
        self._replaced = {place for place in self.records
                          if place[0] == COMPACTED} - set(newest.values())

    def producer_anomalies(self) -> Iterator[str]:
        for name, acknowledged in self._producers.items():
            last = {}
            for place, record in acknowledged:
                if self.records[place] != record:
                    yield f'lost record: {place} of {name} was used again'
                elif place[2] <= last.get(place[:2], -1):
                    yield f'out of order: {place} of {name}'
                last[place[:2]] = place[2]
        for partition, end in self.ends.items():
            for offset in range(end):
                if (*partition, offset) not in self.records:
                    yield (f'doubled record: no producer knows offset {offset} '
                           f'of {partition}')

    def log_anomalies(self, log: dict[Place, Record]) -> Iterator[str]:
        """`log` is a reading of all topics after the run."""
        for place, record in log.items():
            yield from self._compare(place, record)
        for place in sorted(self.records.keys() - log.keys() - self._replaced):
            if (place[0] != EXPIRING or
                    place[2] >= self.ends[place[:2]] - RETAINED):
                yield f'lost record: {place} is not in the log'

    def group_anomalies(self, members: dict[str, list[dict]]) -> Iterator[str]:
        """`members` has the events of each member of one group."""
        # By topic and partition, in the form of group_history.
        events = collections.defaultdict(list)
        for member, printed in members.items():
            yield from self._follow(member, printed, events)
        removable = collections.defaultdict(list)
        for topic, number, offset in self._replaced:
            removable[topic, number].append(
                group_history.Event('', 'records', 0, 0, number, offset, 1))
        for partition, end in self.ends.items():
            own = events[partition]
            for text in (
                    # Members of Kafka's groups may read after they are fenced.
                    *group_history.two_owners(
                        [each for each in own if each.kind != 'records']),
                    *group_history.lost_commits(own),
                    *group_history.skipped_records(own + removable[partition],
                                                   end)):
                yield f'{text} in {partition}'

    def _compare(self, place, record):
        if self.records.get(place) == record:
            return
        if record in self._places:
            yield (f'doubled record: {self._places[record]} was read at '
                   f'{place}')
        else:
            yield f'unknown record: {place} has {record}'

    def _follow(self, member, printed, events):
        """Checks the reads of a member, and adds its events to `events`."""
        def add(partition, kind, began, ended, offset=0):
            events[partition].append(group_history.Event(
                member, kind, began, ended, partition[1], offset, 1))

        # By partition: the time of the assignment, and the last offset since.
        assigned, last = {}, {}
        # librdkafka pauses all partitions for a rebalance. If it delivers a
        # record at that moment, it continues with the same record.
        place, repeatable = None, set()
        for event in printed:
            kind, time = event['event'], event.get('time')
            if kind in ('assigned', 'revoked'):
                repeatable.add(place)
            if kind == 'assigned':
                for partition in map(tuple, event['partitions']):
                    assigned[partition], last[partition] = time, -1
                    add(partition, 'assigned', time, time)
            elif kind == 'revoked':
                # The member may learn this long after the group has decided.
                for partition in map(tuple, event['partitions']):
                    assigned.pop(partition, None)
                    add(partition, 'lost', time, time)
            elif kind == 'committed':
                for topic, number, offset in event['offsets']:
                    add((topic, number), kind, event['began'], time, offset)
            elif kind == 'record':
                partition = event['topic'], event['partition']
                place = (*partition, event['offset'])
                yield from self._compare(place, Record.parse(event))
                if partition not in assigned:
                    yield f'not the owner: {member} read {place}'
                    continue
                if place[2] == last[partition] and place in repeatable:
                    repeatable.remove(place)
                elif place[2] <= last[partition]:
                    yield (f'reset: {member} read {place} after offset '
                           f'{last[partition]}')
                last[partition] = place[2]
                # Only commits before the assignment decide where it begins.
                add(partition, 'records', assigned[partition],
                    assigned[partition], place[2])
