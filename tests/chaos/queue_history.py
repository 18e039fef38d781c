"""Finds anomalies in the events of the workers of one queue.

tests/kafka/drivers/README.md describes the events. A place is a pair of
partition and offset. Times are nanoseconds of one monotonic clock.
"""

import collections
import dataclasses

# A deposed leader may deliver finished records again for this time.
DEPOSED_NS = 3 * 10**9
_ERRORS = '__dlq.errors.'


@dataclasses.dataclass
class Delivery:
    worker: tuple[int, int]
    place: tuple[int, int]
    value: str
    count: int
    action: str
    # The broker has sent it between these two times.
    asked: int
    time: int
    # When the worker had the confirmation of its action.
    settled: int | None = None


@dataclasses.dataclass
class DeadLetter:
    place: tuple[int, int]
    key: str
    value: str
    count: int
    cause: str
    message: str

    @classmethod
    def parse(cls, record):
        headers = dict(record.headers)
        return cls((int(headers[_ERRORS + 'partition']),
                    int(headers[_ERRORS + 'offset'])), record.key, record.value,
                   int(headers[_ERRORS + 'delivery.count']),
                   headers['barnabas.dlq.cause'],
                   headers.get(_ERRORS + 'message') or '')


def deliveries_of(drivers):
    """Takes the events of each driver. Returns the deliveries by time."""
    found = []
    for number, events in enumerate(drivers):
        # A worker asks for records after it has settled the earlier ones.
        asked, latest = {}, {}
        for event in events:
            worker = number, event.get('pid', 0)
            if event['event'] == 'delivery':
                place = event['partition'], event['offset']
                found.append(Delivery(
                    worker, place, event['value'], event['count'],
                    event['action'], asked.get(worker, 0), event['time']))
                latest[worker, place] = found[-1]
            elif event['event'] == 'settled':
                asked[worker] = event['time']
                for offset in event['offsets']:
                    latest[worker, (event['partition'], offset)].settled = (
                        event['time'])
    return sorted(found, key=lambda each: each.time)


class History:
    """A queue that has nothing left to do. `log` has its records by place."""

    def __init__(self, log, drivers, dead_letters, count_limit):
        self.log = log
        self.deliveries = deliveries_of(drivers)
        self.dead_letters = dead_letters
        self._count_limit = count_limit
        self._by_place = collections.defaultdict(list)
        for each in self.deliveries:
            self._by_place[each.place].append(each)

    def _has(self, place, action):
        return any(each.action == action for each in self._by_place[place])

    def anomalies(self):
        for each in self.deliveries:
            record = self.log.get(each.place)
            if not record or record.value != each.value:
                yield f'unknown record: {each}'
            if not 1 <= each.count <= self._count_limit:
                yield f'wrong count: {each}'
            for other in self._by_place[each.place]:
                if (other.action in ('accept', 'reject') and other.settled and
                        each.asked > other.settled + DEPOSED_NS):
                    yield f'finished record: {each} follows {other}'
        dead = {letter.place for letter in self.dead_letters}
        for place in self.log:
            if place not in dead and not self._has(place, 'accept'):
                yield f'lost job: {place} after {self._by_place[place]}'
        for letter in self.dead_letters:
            if not self._is_right(letter):
                yield (f'wrong dead letter: {letter} after '
                       f'{self._by_place[letter.place]}')

    def _is_right(self, letter):
        record = self.log.get(letter.place)
        if not record or (record.key, record.value) != (letter.key,
                                                        letter.value):
            return False
        if letter.cause == 'rejected':
            return self._has(letter.place, 'reject')
        return (letter.cause in ('released', 'expired') and
                letter.count == self._count_limit)

    def redrive_anomalies(self, drivers):
        """Takes the events of the repaired workers, after a redrive."""
        dead = {letter.place for letter in self.dead_letters}
        accepted = {each.place for each in deliveries_of(drivers)}
        for place in sorted(dead - accepted):
            yield f'lost job: the redrive has left out {place}'
        for place in sorted(accepted - dead):
            yield f'finished record: the redrive has repeated {place}'

    def bank_anomalies(self):
        """Each key is an account, and each value ends with an amount."""
        lists = collections.defaultdict(list)
        for each in self.deliveries:
            if each.action == 'accept' and each.place in self.log:
                appended = lists[self.log[each.place].key]
                if each.place not in appended:
                    appended.append(each.place)
        for account in {record.key for record in self.log.values()}:
            expected = [place for place, record in sorted(self.log.items())
                        if record.key == account]
            if lists[account] != expected:
                wrong = [each for each, right in zip(
                    lists[account], expected, strict=False) if each != right]
                yield (f'wrong list: {account} has {len(lists[account])} of '
                       f'{len(expected)} entries; misplaced are {wrong[:5]}')
        if total := sum(int(self.log[place].value.split()[-1])
                        for places in lists.values() for place in places):
            yield f'wrong total: the accounts add up to {total}'
