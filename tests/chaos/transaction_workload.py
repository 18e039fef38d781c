"""Runs the transactions of transaction_history.py with several clients.

Each client has a driver with a transactional id, which a thread commands, and a
reader of committed records. A driver that fails is replaced. Its successor
continues at the committed offsets, with the balances that the reader has got.
"""

import bisect
import collections
import concurrent.futures
import dataclasses
import itertools
import json
import random
import threading
import time

from harness.commands import PULSE
from harness.namespaces import Trouble
from kafka import clients
from transaction_history import (
    ABORTED,
    BALANCES,
    COMMITTED,
    ENTRIES,
    UNKNOWN,
    History,
    Sent,
    Transaction,
)

NATIVE = 'native'
ID_PREFIX = 'txn-'
PARTITIONS = 2
TRANSFERS = 8
TIMEOUT_MS = 10000
REQUEST_TIMEOUT_MS = 5000
PATIENCE_S = 120
# The tests end the workload long before.
TRANSACTIONS_MAX = 10000
PAUSE_S = 0.05
# So many transactions follow each other without a read of the offsets.
FETCH_INTERVAL = 10
RECORD_EVENT = ('{"event": "record", "topic": "%t", "partition": %p, '
                '"offset": %o, "value": "%v"}\\n')


@dataclasses.dataclass
class Place:
    """How clients reach a cluster. Addresses are separated by commas."""

    kafka: str
    grpc: str = ''
    # The programs `barnabas` and `transaction_driver`.
    programs: tuple[str, ...] = ()
    # A command that runs the clients, such as nsenter.
    prefix: tuple[str, ...] = ()
    # Further options of the drivers of Kafka's clients.
    options: dict[str, str | int] = dataclasses.field(default_factory=dict)

    def driver_command(self, client, transactional_id, timeout_ms, input_topic):
        if client == NATIVE:
            return (self.programs[1], self.grpc, transactional_id,
                    str(timeout_ms), input_topic)
        return (*clients.command_of(client), json.dumps({
            'client': client, 'bootstrap': self.kafka,
            'transactional_id': transactional_id,
            'transaction_timeout_ms': timeout_ms, 'input_topic': input_topic,
            'request_timeout_ms': REQUEST_TIMEOUT_MS, **self.options}))


class DriverEndedError(Trouble):
    pass


def await_result(what, condition):
    """Checks often, because each step of a transaction waits here."""
    begin = time.monotonic()
    while (result := condition()) is None:
        if (elapsed := time.monotonic() - begin) > PATIENCE_S:
            raise Trouble(f'not in {PATIENCE_S} s: {what}')
        PULSE.wait(min(0.005 + elapsed / 10, 0.1))
    return result


def ask(driver, lines, answered=None):
    """Gives commands to a driver, and returns the result of the last one."""
    if answered is None:
        answered = len(driver.events('done'))

    def answer():
        ended = driver.process.poll() is not None
        if answers := driver.events('done')[answered:]:
            return answers[0]['result']
        if ended:
            errors = [each['message'] for each in driver.events('error')]
            raise DriverEndedError(errors[-1] if errors else 'killed')
        return None

    try:
        driver.process.stdin.write(''.join(
            line + '\n' for line in lines).encode())
    except BrokenPipeError:
        driver.process.wait()
    return await_result(f'{driver.name}: {lines[-1:]}', answer)


class Reader:
    """Reads both topics from the beginning."""

    def __init__(self, client, place, rack, group):
        if client == NATIVE:
            self.process = clients.Process('native-reader', (
                *place.prefix, place.programs[0], '-b', place.grpc, 'consume',
                ENTRIES, BALANCES, '--from-beginning', '--rack', rack, '-q',
                '-f', RECORD_EVENT))
        else:
            self.process = clients.Member(
                client, place.kafka, group, (ENTRIES, BALANCES), place.prefix,
                read_committed=True, rack=rack, session_timeout_ms=15000,
                request_timeout_ms=REQUEST_TIMEOUT_MS, **place.options)
        self._lock = threading.Lock()
        self._noted = 0
        self._values = set()
        # By partition: pairs of offset and amount.
        self._entries = collections.defaultdict(list)
        # By client, partition and the offset of the next entry.
        self._balances = {}

    def _note_records(self):
        self.process.check()
        with self._lock:
            events = self.process.events('record')[self._noted:]
            self._noted += len(events)
            for event in events:
                client, _, index, amount, _ = event['value'].split(':')
                partition, entries = event['partition'], self._entries[
                    event['partition']]
                self._values.add(event['value'])
                if event['topic'] == BALANCES:
                    self._balances[client, partition, int(index)] = int(amount)
                elif not entries or event['offset'] > entries[-1][0]:
                    entries.append((event['offset'], int(amount)))

    def entries_from(self, partition, offset):
        self._note_records()
        entries = self._entries[partition]
        return entries[bisect.bisect_left(entries, (offset,)):]

    def await_balance(self, client, partition, offset):
        return 0 if offset == 0 else await_result(
            f'wrong offsets or a stuck reader: no balance of {client} for '
            f'offset {offset} of partition {partition}',
            lambda: self._note_records() or self._balances.get(
                (client, partition, offset)))

    def await_values(self, values):
        await_result(f'stuck reader: {self.process.name}', lambda: (
            self._note_records() or values <= self._values or None))


class Client:
    """Runs the transactions of one client library, until `stopping` is set."""

    def __init__(self, name, place, workload):
        self.name = name
        self.transactions = []
        self.driver = None
        self.errors = []
        # The next transaction is fenced before its commit.
        self.fences = False
        self._place = place
        self._workload = workload
        self._random = random.Random(f'{name} {workload.seed}')
        self._offsets = self._balances = None

    def command(self):
        return self._place.driver_command(self.name, ID_PREFIX + self.name,
                                          TIMEOUT_MS, ENTRIES)

    def committed(self):
        return [each for each in self.transactions if each.outcome == COMMITTED]

    def run(self, stopping):
        """The last transaction is a committed one."""
        for _ in range(TRANSACTIONS_MAX):
            last = stopping.wait(self._workload.pause_s)
            if self._workload.ended.is_set():
                return
            try:
                if self.driver is None:
                    self._start_driver()
                if self._run_transaction(last) and last:
                    return
            except DriverEndedError as ended:
                self.errors.append(str(ended))
                self.driver = None
        raise Trouble(f'{self.name} has run {TRANSACTIONS_MAX} transactions')

    def _start_driver(self):
        self._offsets = None
        self.driver = self._workload.cleanup.enter_context(clients.Process(
            f'{self.name}-driver', (*self._place.prefix, *self.command())))
        ask(self.driver, [], answered=0)

    def _plan(self):
        """Returns the next transaction, and the balances after it."""
        reader = self._workload.readers[self.name]
        number = len(self.transactions)
        if self._offsets is None or number % FETCH_INTERVAL == 0:
            self._offsets = ask(self.driver, [f'fetch {PARTITIONS}'])
            self._balances = [reader.await_balance(self.name, *each)
                              for each in enumerate(self._offsets)]
        transaction = Transaction(f'{self.name}:{number}', self.name, [],
                                  self._offsets, list(self._offsets))

        def add(topic, partition, index, amount):
            # Equal balances of two partitions differ in the last part.
            value = f'{transaction.name}:{index}:{amount}:{topic}{partition}'
            transaction.records.append(Sent(
                topic, partition,
                value.ljust(self._workload.value_bytes, '.'), amount))

        for index in range(TRANSFERS):
            amount = self._random.randint(-99, 99)
            add(ENTRIES, 0, index, amount)
            add(ENTRIES, 1, index, -amount)
        balances = list(self._balances)
        for partition, begin in enumerate(transaction.begin):
            for offset, amount in reader.entries_from(partition, begin):
                transaction.end[partition] = offset + 1
                balances[partition] += amount
            add(BALANCES, partition, transaction.end[partition],
                balances[partition])
        return transaction, balances

    def _run_transaction(self, commits):
        """Returns whether it is committed."""
        transaction, balances = self._plan()
        self.transactions.append(transaction)
        driver = self.driver
        stored = len(driver.events('stored'))
        flushed = ask(driver, [
            'begin', *(f'send {each.topic} {each.partition} {self.name} '
                       f'{each.value}' for each in transaction.records),
            ' '.join(['flush', *map(str, transaction.end)])])
        offsets = {each['value']: each['offset']
                   for each in driver.events('stored')[stored:]}
        for record in transaction.records:
            record.offset = offsets.get(record.value)
        if flushed and self.fences:
            self._commit_as_zombie(driver)
            return False
        if not flushed or (not commits and self._random.random() < 0.3):
            return ask(driver, ['abort'])
        transaction.events_before = {
            name: len(reader.process.events())
            for name, reader in self._workload.readers.items()}
        transaction.outcome = UNKNOWN
        committed = ask(driver, ['commit'])
        transaction.outcome = COMMITTED if committed else ABORTED
        if committed:
            self._offsets, self._balances = transaction.end, balances
        return committed

    def _commit_as_zombie(self, zombie):
        self._start_driver()
        try:
            assert not ask(zombie, ['commit']), (
                f'a fenced producer of {self.name} has committed')
        except DriverEndedError as ended:
            self.errors.append(str(ended))
        self.fences = False

    def summary(self):
        counts = collections.Counter(each.outcome for each in self.transactions)
        return (f'{self.name} {counts[COMMITTED]}/{counts[ABORTED]}/'
                f'{counts[UNKNOWN]}/{len(self.errors)}')


class Workload:
    """Drivers use `writing`, and readers `reading`. `cleanup` ends them."""

    def __init__(self, names, writing, reading, cleanup, seed, value_bytes=0,
                 pause_s=PAUSE_S):
        self.cleanup = cleanup
        self.seed = seed
        self.value_bytes = value_bytes
        self.pause_s = pause_s
        self._reading = reading
        self.readers = {}
        for name in names:
            self._add_reader(name, name)
        self.clients = [Client(name, writing, self) for name in names]
        self._stopping = threading.Event()
        self.ended = threading.Event()
        cleanup.callback(self.ended.set)
        cleanup.callback(self._stopping.set)
        self._running = [self._start(client) for client in self.clients]

    def _start(self, client):
        """The thread outlives its drivers, which end with their parent."""
        result = concurrent.futures.Future()

        def run():
            try:
                result.set_result(client.run(self._stopping))
            except (AssertionError, Trouble, OSError, ValueError) as failure:
                result.set_exception(failure)
            self.ended.wait()

        threading.Thread(target=run, daemon=True).start()
        return result

    def _add_reader(self, name, client):
        # The racks make some readers fetch from followers.
        rack = f'rack-{len(self.readers) % 3 + 1}'
        reader = Reader(client, self._reading, rack, f'reader-{name}')
        self.cleanup.enter_context(reader.process)
        self.readers = {**self.readers, name: reader}

    def check(self):
        """Raises the failure of a client."""
        for running in self._running:
            if running.done():
                running.result()

    def wait_for(self, what, condition):
        """Waits until `condition` holds for each client."""
        def holds(client):
            self.check()
            return condition(client) or None

        for client in self.clients:
            await_result(f'{client.name}: {what}',
                         lambda client=client: holds(client))

    def await_commits(self, count):
        before = {client: len(client.committed()) for client in self.clients}
        self.wait_for(f'{count} commits', lambda client: len(
            client.committed()) >= before[client] + count)

    def finish(self):
        """Ends the transactions. A new reader then reads everything again."""
        self._stopping.set()
        for running in self._running:
            running.result(3 * PATIENCE_S)
        self._add_reader('last', self.clients[0].name)
        last = {record.value for client in self.clients
                for record in client.transactions[-1].records}
        for reader in self.readers.values():
            reader.await_values(last)

    def anomalies(self, **more_readers):
        """`more_readers` has the events of further readers of ENTRIES."""
        history = History(
            list(itertools.chain(*(
                client.transactions for client in self.clients))),
            {name: list(reader.process.events())
             for name, reader in self.readers.items()} | more_readers)
        return list(history.anomalies())

    def print_logs(self):
        for client in self.clients:
            print(client.name, *client.errors[-5:], sep='\n  ')
            if client.driver is not None:
                print(client.driver.log())
        for reader in self.readers.values():
            print(reader.process.log())

    def summary(self):
        """For each client: committed/aborted/unknown/replaced drivers."""
        return '; '.join(client.summary() for client in self.clients)
