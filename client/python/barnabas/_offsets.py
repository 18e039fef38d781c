"""Finds the offsets of positions, through any broker."""

import datetime
import time
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from . import _errors
from ._api import (
    ROUTING_ANY_BROKER,
    Message,
    Position,
    encode_position,
    readable_end,
)
from ._cluster import Cluster, backoff
from ._errors import NotFoundError, UnavailableError

# A broker may learn of a new topic or partition later than the application.
NOT_FOUND_S = 2


class OffsetRange(NamedTuple):
    """The offsets of a partition that can be read."""
    begin: int
    # One above the offset of the last record, or where the oldest open
    # transaction begins.
    end: int


def _look_up(cluster: Cluster, method: str, topic: str,
             partitions: Sequence[int], timeout: float,
             **fields: Any) -> dict[int, Message]:
    """Returns the answer for each partition, or for all if none is given."""
    began = time.monotonic()
    found: dict[int, Message] = {}
    failures = 0
    while True:
        try:
            answers = cluster.call(
                method, timeout, topic={'name': topic}, partitions=partitions,
                routing=ROUTING_ANY_BROKER, **fields).partitions
            found.update((each.partition, each) for each in answers
                         if not each.HasField('error'))
            failed = [each for each in answers if each.HasField('error')]
            if not failed:
                return dict(sorted(found.items()))
            partitions = [each.partition for each in failed]
            raise _errors.from_message(failed[0].error)
        except NotFoundError:
            if time.monotonic() - began >= min(timeout, NOT_FOUND_S):
                raise
        except UnavailableError:
            if time.monotonic() - began >= timeout or not cluster.brokers:
                raise
        # Brokers that do not relay answer for their own partitions.
        cluster.avoid(cluster.entry, failed=False)
        failures += 1
        cluster.pause(backoff(failures))


def list_ranges(cluster: Cluster, topic: str, partitions: Sequence[int],
                timeout: float) -> dict[int, OffsetRange]:
    found = _look_up(cluster, 'Consumer/ListOffsets', topic, partitions,
                     timeout)
    return {partition: OffsetRange(each.log_start, readable_end(each))
            for partition, each in found.items()}


def resolve(cluster: Cluster, topic: str, partitions: Sequence[int],
            position: Position, timeout: float) -> dict[int, int]:
    """A time after the last record of a partition stands for its end."""
    fields = encode_position(position)
    if isinstance(position, int) or not partitions:
        return dict.fromkeys(partitions, fields.get('offset', 0))
    # The end is read first, so that a record that arrives now is not skipped.
    offsets = {partition: each.begin if position == 'start' else each.end
               for partition, each in list_ranges(
                   cluster, topic, partitions, timeout).items()}
    if isinstance(position, datetime.datetime):
        found = _look_up(cluster, 'Consumer/OffsetsForTimes', topic, partitions,
                         timeout, **fields)
        offsets.update((partition, each.offset)
                       for partition, each in found.items()
                       if each.HasField('offset'))
    return offsets


def count_partitions(cluster: Cluster, topics: Iterable[str],
                     timeout: float) -> dict[str, int]:
    """Returns the number of partitions of each topic. It blocks."""
    counts: dict[str, int] = {}
    deadline = time.monotonic() + min(NOT_FOUND_S, timeout)
    failures = 0
    for topic in topics:
        while topic not in counts:
            [found] = cluster.call('Discovery/DescribeTopics', timeout,
                                   topics=[{'name': topic}]).topics
            if not (error := _errors.from_item(found)):
                counts[topic] = len(found.topic.partitions)
            elif (isinstance(error, NotFoundError) and
                  time.monotonic() < deadline):
                failures += 1
                cluster.pause(backoff(failures))
            else:
                raise _errors.for_producer(error, topic)
    return counts
