"""Finds anomalies in the events that group_member processes have printed.

A member owns a partition from its assignment until the last call that shows the
ownership: a poll that returns records or revokes the partition, or a commit
that is acknowledged. A paused member therefore does not count as an owner after
the group has removed it, unless it continues to act as one.
"""

import bisect
import dataclasses
import itertools
from collections.abc import Iterator
from typing import NamedTuple


class Event(NamedTuple):
    member: str
    kind: str
    began: int
    ended: int
    partition: int
    offset: int
    records: int


@dataclasses.dataclass(order=True)
class Ownership:
    """A time during which a member certainly had a partition."""
    begin: int
    end: int
    member: str


def parse(member: str, line: str) -> Event:
    kind, *numbers = line.split()
    return Event(member, kind, *map(int, numbers))


def two_owners(events: list[Event]) -> Iterator[str]:
    ownerships = []
    present = {}
    # The answer to a commit may arrive after the partition is gone.
    for event in sorted(events, key=lambda event: (
            event.began if event.kind == 'committed' else event.ended)):
        if event.kind == 'assigned':
            present[event.member] = Ownership(event.ended, 0, event.member)
            ownerships.append(present[event.member])
        elif event.kind in ('records', 'committed', 'revoked'):
            if event.member in present:
                owned = present[event.member]
                owned.end = max(owned.end, event.began)
            else:
                yield 'not the owner: %s' % (event,)
        if event.kind in ('revoked', 'lost'):
            present.pop(event.member, None)
    certain = sorted(each for each in ownerships if each.begin <= each.end)
    for first, second in itertools.pairwise(certain):
        if second.begin < first.end:
            yield 'two owners: %s and %s' % (first, second)


def lost_commits(events: list[Event]) -> Iterator[str]:
    commits = sorted((event.ended, event.offset) for event in events
                     if event.kind == 'committed')
    highest = list(itertools.accumulate(
        (offset for _, offset in commits), max, initial=-1))
    for event in events:
        least = highest[bisect.bisect(commits, (event.began,))]
        if event.kind in ('read', 'records') and event.offset < least:
            yield 'lost commit: %d was acknowledged before %s' % (least, event)


def skipped_records(events: list[Event], end: int) -> Iterator[str]:
    ranges = [(event.offset, event.records) for event in events
              if event.kind == 'records']
    reached = 0
    for offset, count in sorted([*ranges, (end, 0)]):
        if offset > reached:
            yield 'skipped records: [%d, %d)' % (reached, offset)
        reached = max(reached, offset + count)


def anomalies(events: list[Event], ends: list[int]) -> list[str]:
    """`ends` has the end of each partition."""
    found = []
    for partition, end in enumerate(ends):
        own = [event for event in events if event.partition == partition]
        found += ['%s in partition %d' % (text, partition) for text in (
            *two_owners(own), *lost_commits(own),
            *skipped_records(own, end))]
    return found
