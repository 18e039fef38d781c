"""The clients of a queue: a producer, workers, and the checks at the end."""

import collections
import itertools
import json
import pathlib

from harness.commands import wait_for
from harness.machines import say
from kafka import clients
from queue_history import DeadLetter, History
from transaction_workload import PATIENCE_S, REQUEST_TIMEOUT_MS

_FOLDER = pathlib.Path(__file__).absolute().parent
_PYTHON = ('env', f'PYTHONPATH={_FOLDER}:{_FOLDER.parents[1]}/client/python',
           '/usr/bin/python3', '-BP')
PACKAGE_DRIVER = (*_PYTHON, str(_FOLDER / 'package_driver.py'))
NATIVE = 'python'
LEASE_S = 4


def is_finished(partition):
    """Takes a partition of `queue describe`."""
    return not partition.get('error') and not any(
        int(partition.get(name, 0))
        for name in ('backlog', 'leased', 'delayed', 'dead'))


class NativeWorkers(clients.Process):
    """queue_driver.py describes the options."""

    def __init__(self, place, queue, processes, **options):
        super().__init__(f'{queue}-workers', (
            *place.prefix, *_PYTHON, str(_FOLDER / 'queue_driver.py'),
            json.dumps({'bootstrap': place.grpc, 'queue': queue,
                        'processes': processes, **place.options, **options})))
        self.count = processes

    def signal(self, name, count=None):
        """Sends a signal to workers, by default to all."""
        self.process.stdin.write(f'{name} {count or self.count}\n'.encode())


class QueueWork:
    """`admin(*words)` runs a command of `barnabas`, which must succeed."""

    COUNT_LIMIT = 1000
    SETTINGS = ()
    JOB_MS = 10

    def __init__(self, queue, topic, place, admin, cleanup, choice):
        self.queue, self.topic = queue, topic
        self._place, self._admin, self._cleanup = place, admin, cleanup
        self._choice = choice
        self._numbers = itertools.count()
        # The present drivers by client, and all that have run.
        self.workers = {}
        self._drivers = []
        settings = (f'share.delivery.count.limit={self.COUNT_LIMIT}',
                    f'share.record.lock.duration.ms={LEASE_S * 1000}',
                    'queue.backoff.min.ms=50', 'queue.backoff.max.ms=500',
                    *self.SETTINGS)
        admin('queue', 'create', queue, '--topic', topic,
              *(f'--config={each}' for each in settings))
        self.producer = cleanup.enter_context(clients.Producer(
            NATIVE, place.grpc, place.prefix, PACKAGE_DRIVER, compression=None,
            **place.options))

    def start_workers(self, processes, libraries):
        self._add(NATIVE, NativeWorkers(self._place, self.queue, processes,
                                        job_ms=self.JOB_MS))
        for library in libraries:
            self._start_library(library)

    def _add(self, client, driver):
        self.workers[client] = self._cleanup.enter_context(driver)
        self._drivers.append(driver)

    def _start_library(self, library):
        # Workers that need no time would leave no job to the native ones.
        self._add(library, clients.Worker(
            library, self._place.kafka, self.queue, [self.topic],
            self._place.prefix, records_max=2, work_ms=4 * self.JOB_MS,
            request_timeout_ms=REQUEST_TIMEOUT_MS, **self._place.options))

    def kill_workers(self, count=None):
        """Replaces `count` native workers, and all of Kafka's."""
        native = self.workers[NATIVE]
        before = len(native.events('killed'))
        native.signal('SIGKILL', count)
        for library in self.workers.keys() - {NATIVE}:
            self.workers[library].process.kill()
            self._start_library(library)
        self.wait_for('killed workers',
                      lambda: len(native.events('killed')) > before)

    def _send(self, pairs):
        self.producer.send([
            clients.Record(self.topic, key, value, clients.now_ms())
            for key, value in pairs])

    def check(self):
        for driver in (self.producer, *self.workers.values()):
            driver.check()

    def wait_for(self, what, condition):
        return wait_for(f'{self.queue}: {what}',
                        lambda: self.check() or condition(), PATIENCE_S)

    def progress(self):
        """Returns the number of confirmed settlements of each client."""
        return {f'settlements of {client}': len(driver.events('settled'))
                for client, driver in self.workers.items()}

    def backlog(self):
        """Returns the number of sent records that no worker has got yet."""
        return len(self.producer.sent) - len({
            (event['partition'], event['offset']) for driver in self._drivers
            for event in driver.events('delivery')})

    def _read(self, topic, *flags):
        return clients.parse_lines(self._admin(
            'consume', topic, '--from-beginning', '-e', '-q', '-f', 'json',
            *flags).stdout)

    def _read_as_group(self):
        return self._read(self.topic, '--group', f'{self.queue}-audit')

    def _drain(self):
        """Waits for the end of all work, and returns the queue's totals."""
        def finished():
            done = self._admin('queue', 'describe', self.queue, '-o', 'json',
                               check=False)
            found = not done.returncode and json.loads(
                done.stdout)['partitions']
            return found and all(map(is_finished, found)) and found

        partitions = self.wait_for('the end of all work', finished)
        say(f'{self.queue}: nothing is left to do')
        for driver in self.workers.values():
            driver.finish(PATIENCE_S)
        self.workers = {}
        return [sum(int(each.get(name, 0)) for each in partitions)
                for name in ('accepted', 'deadLetters')]

    def finish(self):
        """Yields the anomalies. Afterwards, `history` is set."""
        self.producer.finish(PATIENCE_S)
        accepted, dead = self._drain()
        log = self._read_as_group()
        if log != dict(self.producer.acknowledged()) or (
                len(log) != len(self.producer.sent)):
            yield (f'wrong log: a group has read {len(log)} records for '
                   f'{len(self.producer.sent)}')
        self.history = History(
            {place[1:]: record for place, record in log.items()},
            [driver.events() for driver in self._drivers],
            list(map(DeadLetter.parse,
                     self._read(f'dlq.{self.queue}').values())),
            self.COUNT_LIMIT)
        yield from self.history.anomalies()
        if accepted + dead != len(log):
            yield (f'wrong totals: {accepted} accepted records and {dead} dead '
                   f'letters for {len(log)} records')

    def print_logs(self):
        for driver in (self.producer, *self._drivers):
            print(driver.log())
        print(self._admin('queue', 'describe', self.queue, check=False).stdout)


class Jobs(QueueWork):
    """Some jobs fail twice, some always, and some kill their worker."""

    COUNT_LIMIT = 4
    JOB_MS = 100
    # The actions for the deliveries of a job, and their weights.
    KINDS = {'accept': 83, 'release,release,accept': 10, 'release': 3,
             'reject': 3, 'kill,accept': 1}

    def send(self, count):
        self.send_kinds(self._choice.choices(
            list(self.KINDS), list(self.KINDS.values()), k=count))

    def send_kinds(self, kinds):
        self._send((str(number), f'{kind} {number}')
                   for kind, number in zip(kinds, self._numbers, strict=False))

    def finish(self):
        yield from super().finish()
        say(f'{self.queue}: redrive')
        self._admin('queue', 'redrive', self.queue)
        repaired = NativeWorkers(self._place, self.queue, 2, repaired=True)
        self._add(NATIVE, repaired)
        self._drain()
        yield from self.history.redrive_anomalies([repaired.events()])
        if again := self._read_as_group():
            yield f'wrong log: the group has read {len(again)} further records'

    def causes(self):
        return collections.Counter(
            letter.cause for letter in self.history.dead_letters)


class Bank(QueueWork):
    """Transfers, as a debit and a credit with the account as their key."""

    SETTINGS = ('queue.order=key',)
    ACCOUNTS = 12

    def send(self, count):
        choice = self._choice
        for _ in range(count):
            amount = choice.randint(1, 100)
            self._send(
                (f'account-{account}', ' '.join([
                    'release,accept' if choice.random() < 0.15 else 'accept',
                    str(next(self._numbers)), str(change)]))
                for account, change in zip(
                    choice.sample(range(self.ACCOUNTS), 2), (-amount, amount),
                    strict=True))

    def finish(self):
        yield from super().finish()
        yield from self.history.bank_anomalies()
