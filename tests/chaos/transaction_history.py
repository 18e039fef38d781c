"""Finds anomalies in transactions and in what readers of committed records got.

Each transaction appends transfers to ENTRIES, as a debit and a credit in
different partitions. It also adds the next entries to the balances of its
client, which it writes to BALANCES, and commits the offsets after them. Every
value is unique. The names of the anomalies are those of Jepsen's Kafka tests.
"""

import collections
import dataclasses
import itertools
from collections.abc import Iterator

ENTRIES = 'records'
BALANCES = 'balances'

COMMITTED, ABORTED, UNKNOWN = 'committed', 'aborted', 'unknown'


@dataclasses.dataclass
class Sent:
    topic: str
    partition: int
    value: str
    # An entry has its amount, and a balance the sum of the entries so far.
    amount: int
    # Set if the client has reported it.
    offset: int | None = None


@dataclasses.dataclass
class Transaction:
    name: str
    client: str
    records: list[Sent]
    # The offsets in ENTRIES from which and up to which it has added.
    begin: list[int]
    end: list[int]
    # It counts as aborted until its commit is requested.
    outcome: str = ABORTED
    # How many events each reader had printed at that time.
    events_before: dict[str, int] = dataclasses.field(default_factory=dict)


class History:
    """`readers` has the events of each reader, which has reached the end."""

    def __init__(self, transactions: list[Transaction],
                 readers: dict[str, list[dict]]) -> None:
        self._readers = readers
        self._sent = {record.value: (transaction, record)
                      for transaction in transactions
                      for record in transaction.records}
        self._read = {
            name: {event['value'] for event in events
                   if event['event'] == 'record'}
            for name, events in readers.items()}
        read = set().union(*self._read.values())
        self.visible = [
            each for each in transactions if each.outcome == COMMITTED or any(
                record.value in read for record in each.records)]
        # By topic and partition, the values at each offset.
        self._logs = collections.defaultdict(
            lambda: collections.defaultdict(set))
        for record in self._visible_records():
            if record.offset is not None:
                self._logs[record.topic, record.partition][record.offset].add(
                    record.value)
        for event in itertools.chain(*readers.values()):
            if event['event'] == 'record':
                self._logs[event['topic'], event['partition']][
                    event['offset']].add(event['value'])

    def anomalies(self) -> Iterator[str]:
        yield from self._wrong_reads()
        yield from self._wrong_offsets()
        yield from self._missing_records()
        yield from self._wrong_orders()
        yield from self._wrong_balances()

    def _visible_records(self):
        return itertools.chain(*(each.records for each in self.visible))

    def _wrong_reads(self):
        for reader, events in self._readers.items():
            for index, event in enumerate(events):
                if event['event'] != 'record':
                    continue
                transaction, _ = self._sent.get(event['value'], (None, None))
                if transaction is None:
                    yield f'unknown record: {reader} got {event}'
                elif transaction.outcome == ABORTED:
                    yield f'aborted read: {transaction.name} by {reader}'
                elif index < transaction.events_before.get(reader, 0):
                    # Each cycle of reads contains one.
                    yield f'read before commit: {transaction.name} by {reader}'

    def _wrong_offsets(self):
        places = collections.defaultdict(list)
        for partition, log in self._logs.items():
            for offset, values in log.items():
                if len(values) > 1:
                    yield (f'inconsistent offsets: {partition} has '
                           f'{sorted(values)} at {offset}')
                for value in values:
                    places[value].append((*partition, offset))
        for value, found in places.items():
            if len(found) > 1:
                yield f'duplicate: {value} is at {sorted(found)}'

    def _missing_records(self):
        for transaction in self.visible:
            # Compaction may remove balances before a reader gets them.
            entries = {record.value for record in transaction.records
                       if record.topic == ENTRIES}
            for reader, read in self._read.items():
                if not entries <= read:
                    kind = ('lost write' if entries.isdisjoint(read) else
                            'torn transaction')
                    yield f'{kind}: {transaction.name} for {reader}'

    def _wrong_orders(self):
        offsets = {value: offset for log in self._logs.values()
                   for offset, values in log.items() for value in values}
        last = {}
        for transaction in self.visible:
            for record in transaction.records:
                if record.value not in offsets:
                    continue
                key = transaction.client, record.topic, record.partition
                if offsets[record.value] < last.get(key, -1):
                    yield f'nonmonotonic send: {record.value}'
                last[key] = offsets[record.value]
        following = {
            partition: dict(itertools.pairwise(sorted(log)))
            for partition, log in self._logs.items()}
        for reader, events in self._readers.items():
            yield from self._wrong_polls(reader, events, following)

    def _wrong_polls(self, reader, events, following):
        last = {}
        for event in events:
            if event['event'] == 'assigned':
                for partition in event['partitions']:
                    last.pop(tuple(partition), None)
            if event['event'] != 'record':
                continue
            partition, offset = (event['topic'], event['partition']), (
                event['offset'])
            before = last.get(partition)
            last[partition] = offset
            if before is None:
                continue
            if offset <= before:
                yield f'nonmonotonic poll: {reader} at {offset} of {partition}'
            elif (partition[0] == ENTRIES and
                  offset != following[partition][before]):
                yield f'poll skip: {reader} before {offset} of {partition}'

    def _wrong_balances(self):
        reached = {}
        # By client and partition: the entries that are not added yet, the next
        # one last, and the sum of the others.
        left, sums = {}, collections.Counter()
        for transaction in self.visible:
            client = transaction.client
            expected = reached.get(client, [0] * len(transaction.begin))
            if transaction.begin != expected:
                yield (f'wrong offsets: {transaction.name} begins at '
                       f'{transaction.begin}, not at {expected}')
            reached[client] = transaction.end
            for record in transaction.records:
                if record.topic != BALANCES:
                    continue
                key = client, record.partition
                if key not in left:
                    left[key] = self._entries(record.partition)[::-1]
                while left[key] and (
                        left[key][-1][0] < transaction.end[record.partition]):
                    sums[key] += left[key].pop()[1]
                if record.amount != sums[key]:
                    yield f'wrong balance: {record.value}, not {sums[key]}'
        total = sum(amount for topic, partition in list(self._logs)
                    if topic == ENTRIES
                    for _, amount in self._entries(partition))
        if total != 0:
            yield f'wrong total: all entries add up to {total}'

    def _entries(self, partition):
        """Returns the offset and the amount of each entry, in order."""
        return [(offset, self._sent[value][1].amount)
                for offset, values in sorted(
                    self._logs[ENTRIES, partition].items())
                for value in values if value in self._sent]
