"""The workloads of pair_chaos_test.py.

To add one, derive a class from `Workload` and list it in WORKLOADS.
"""

import collections
import concurrent.futures
import contextlib
import dataclasses
import itertools
import json
import os
import pathlib
import random
import threading

import kafka_history
import transaction_workload
from harness.commands import wait_for
from harness.machines import BROKERS
from harness.namespaces import run
from harness.view_kills import stored
from kafka import clients
from pair_cluster import ADMIN, PATIENCE_S, SPARE, Need, PairCluster
from queue_workload import PACKAGE_DRIVER, Jobs
from transaction_history import (
    BALANCES,
    COMMITTED,
    ENTRIES,
    History,
    Sent,
    Transaction,
)
from transaction_workload import NATIVE, RECORD_EVENT, REQUEST_TIMEOUT_MS, ask

COMPACTION = {'cleanup_policy': 'compact', 'min_cleanable_dirty_ratio': 0.01,
              'segment_ms': 3000}
# The test ends each workload long before.
REPETITIONS_MAX = 10000


@dataclasses.dataclass
class Round:
    """What the workloads of a round share."""

    cluster: PairCluster
    # One of Kafka's client libraries.
    library: str
    seed: str
    cleanup: contextlib.ExitStack
    # By name, in the order of WORKLOADS.
    workloads: dict[str, 'Workload'] = dataclasses.field(default_factory=dict)


class Workload:
    """The clients of one user.

    The test calls `start`, then `goal` in each stage that offers `needs`, and
    `finish` when the cluster is repaired.
    """

    # Also the name of the user.
    name = ''
    # Each is the flags of one `security acl create`.
    rights = ()
    producer_byte_rate = '2KiB'
    needs = Need.WRITES
    # Each count of `progress` must rise by this number. The first rise may be
    # from work that was done before the stage.
    rise = 2

    def __init__(self, shared):
        self.shared = shared
        self.cluster = shared.cluster
        self.random = random.Random(f'{self.name} {shared.seed}')
        self.place = self.cluster.add_user(self.name, self.rights, (
            f'producer_byte_rate={self.producer_byte_rate}',
            'consumer_byte_rate=32KiB', 'request_percentage=1'))
        self._processes = []
        self._stopping = threading.Event()
        self._repeating = None

    def start(self):
        """Creates the topics and starts the clients."""

    def progress(self):
        """Returns counts of finished work, by description."""
        return {}

    def goal(self, disturbed):
        """Returns a function that lists the work that a stage still lacks.

        `disturbed` says whether the conditions hold in this stage.
        """
        before = self.progress()
        return lambda: [what for what, count in self.progress().items()
                        if count < before[what] + self.rise]

    def finish(self):
        """Completes the work, and returns the anomalies."""
        raise NotImplementedError

    def check(self):
        """No client may have failed."""
        for process in self._processes:
            process.check()
        if self._repeating and self._repeating.done():
            self._repeating.result()

    def print_logs(self):
        for process in self._processes:
            print(f'{self.name} {process.log()}')

    # For subclasses.

    def add_topic(self, topic, **settings):
        self.cluster.add_topic(topic, [self.random.sample(BROKERS, 3)
                                       for _ in range(2)], **settings)

    def try_call(self, *words):
        """Runs a command as this user, through any running broker."""
        return self.cluster.call(
            self.random.choice(self.cluster.running_brokers()), *words,
            '--timeout', '5s', check=False, user=self.name)

    def own(self, process):
        self._processes.append(self.shared.cleanup.enter_context(process))
        return process

    def spawn(self, *command):
        return self.own(clients.Process(self.name,
                                        (*self.place.prefix, *command)))

    def spawn_package_driver(self, **options):
        return self.spawn(*PACKAGE_DRIVER, json.dumps({
            'bootstrap': self.place.grpc, **self.place.options, **options}))

    def follow(self, topic, event=RECORD_EVENT):
        """Starts a reader, whose records transaction_history.py can check."""
        return self.own(clients.Process(f'{topic}-reader', (
            *self.cluster.place_of(ADMIN).prefix, self.cluster.barnabas, '-b',
            self.place.grpc, 'consume', topic, '--from-beginning', '-q', '-f',
            event.replace('%t', ENTRIES))))

    def repeat(self, step, pause_s):
        """Calls `step(number)` on a thread, until `stop_repeating`."""
        def loop():
            for number in range(REPETITIONS_MAX):
                step(number)
                if self._stopping.wait(pause_s):
                    return

        pool = concurrent.futures.ThreadPoolExecutor(1)
        self.shared.cleanup.callback(pool.shutdown, wait=False)
        self.shared.cleanup.callback(self._stopping.set)
        self._repeating = pool.submit(loop)

    def stop_repeating(self):
        self._stopping.set()
        self._repeating.result(PATIENCE_S)

    def wait_for(self, what, condition):
        return wait_for(f'{self.name}: {what}',
                        lambda: self.check() or condition(), PATIENCE_S)


def values_of(events):
    return {event['value'] for event in events}


class Transfers(Workload):
    """transaction_workload.py, with the C++ client and one of Kafka's."""

    name = 'transfers'
    rights = (f'--producer --consumer --topic {ENTRIES} --topic {BALANCES} '
              "--group 'txn-*' --group 'reader-*' --transactional-id 'txn-*'",)
    producer_byte_rate = '1KiB'

    def start(self):
        self.add_topic(ENTRIES)
        self.add_topic(BALANCES, **COMPACTION)
        self._work = transaction_workload.Workload(
            (NATIVE, self.shared.library), self.place, self.place,
            self.shared.cleanup, self.shared.seed, pause_s=0.3)

    def progress(self):
        self._work.check()
        read = set.intersection(*(values_of(each.process.events('record'))
                                  for each in self._work.readers.values()))
        return {f'commits of {client.name} that all have read': sum(
            all(record.value in read for record in each.records[:2])
            for each in client.committed()) for client in self._work.clients}

    def finish(self):
        self._work.finish()
        return self._work.anomalies()

    def anomalies_of(self, workload, events):
        """Checks another reader of the entries, after `finish`."""
        last = {record.value for client in self._work.clients
                for record in client.transactions[-1].records
                if record.topic == ENTRIES}
        workload.wait_for('all entries', lambda: last <= values_of(events()))
        return self._work.anomalies(**{workload.name: events()})

    def print_logs(self):
        self._work.print_logs()


class Processor(Workload):
    """A Processor of the Python package copies the entries of Transfers."""

    name = 'processor'
    rights = (f'--consumer --topic {ENTRIES} --group processor',
              '--operation write --topic copies')
    producer_byte_rate = '4KiB'

    @property
    def rise(self):
        # A transaction that waits for SPARE may block an id only after four
        # further ones.
        return 6 if SPARE in self.cluster.away else 2

    def start(self):
        self.add_topic('copies')
        self.spawn_package_driver(group=self.name, topics=[ENTRIES],
                                  output_topic='copies')
        self._reader = self.follow('copies')

    def progress(self):
        offsets = {each['offset'] for each in self._reader.events()
                   if each['partition'] == 0}
        # A marker follows the last record of each transaction.
        return {'commits': sum(each + 1 not in offsets for each in offsets)}

    def _originals(self):
        return [{**event, 'offset': int(offset), 'value': value}
                for event in self._reader.events()
                for offset, value in [event['value'].split()]]

    def finish(self):
        return self.shared.workloads[Transfers.name].anomalies_of(
            self, self._originals)


class View(Workload):
    """A view stores the entries of Transfers, and publishes their number."""

    name = 'view'
    rights = (f'--consumer --topic {ENTRIES} --group view.entries',
              '--operation read --topic counts',
              "--producer --topic counts --transactional-id 'view.entries.*'")
    STATEMENTS = f"""
        CREATE TABLE seen(part, pos, value);
        INSERT INTO seen SELECT _partition, _offset, CAST(_value AS TEXT)
          FROM new.{ENTRIES} ORDER BY 1, 2;
        CREATE TABLE counts(id PRIMARY KEY, n);
        INSERT INTO counts SELECT 'all', count(*) FROM new.{ENTRIES} GROUP BY 1
          ON CONFLICT DO UPDATE SET n = n + excluded.n;"""

    def start(self):
        self.add_topic('counts', **COMPACTION)
        path = pathlib.Path(self.cluster.folder, 'entries.sql')
        path.write_text(self.STATEMENTS)
        self._database = path.with_suffix('.db')
        self.spawn(self.cluster.barnabas, '-b', self.place.grpc, 'view', 'run',
                   path, '--db', self._database, '--publish', 'counts=counts',
                   '--no-progress')
        self._reader = self.follow('counts', '{"event": "row", "row": %v}\\n')

    def _published(self):
        return [each['row']['n'] for each in self._reader.events()]

    def progress(self):
        return {'published rows': len(self._published())}

    def _seen(self):
        return [{'event': 'record', 'topic': ENTRIES, 'partition': partition,
                 'offset': offset, 'value': value}
                for partition, offset, value in stored(
                    self._database, 'SELECT * FROM seen ORDER BY rowid')]

    def finish(self):
        yield from self.shared.workloads[Transfers.name].anomalies_of(
            self, self._seen)
        count = len(self._seen())
        self.wait_for('the last row', lambda: self._published()[-1] == count)
        for first, second in itertools.pairwise(self._published()):
            if second <= first:
                yield f'duplicate: the count {second} follows {first}'


class Groups(Workload):
    """An idempotent producer and a group in each protocol."""

    name = 'groups'
    TOPICS = ('plain', kafka_history.COMPACTED)
    rights = tuple(f"--producer --consumer --topic {topic} --group 'group-*'"
                   for topic in TOPICS)
    KEYS = 8
    # The load pauses while a member lags by so many records of the first topic.
    # Python's member commits each batch, which is slow on a busy machine.
    LAG_MAX = 200

    def start(self):
        self.add_topic(self.TOPICS[0])
        self.add_topic(self.TOPICS[1], **COMPACTION)
        self._producers, self._members = {}, {}
        for name, bootstrap, command, codec in (
                ('python', self.place.grpc, PACKAGE_DRIVER, 'gzip'),
                (self.shared.library, self.place.kafka, (), 'lz4')):
            options = {'prefix': self.place.prefix, 'command': command,
                       'request_timeout_ms': REQUEST_TIMEOUT_MS,
                       **self.place.options}
            self._producers[name] = self.own(clients.Producer(
                name, bootstrap, compression=codec, **options))
            self._members[name] = self.own(clients.Member(
                name, bootstrap, f'group-{name}', self.TOPICS,
                protocol=self.random.choice(clients.PROTOCOLS),
                session_timeout_ms=6000, **options))
        self.repeat(self._send, 0.8)

    def _lag(self):
        sent = sum(len(each.sent) for each in self._producers.values())
        return sent // len(self.TOPICS) - min(
            sum(each['topic'] == self.TOPICS[0]
                for each in member.events('record'))
            for member in self._members.values())

    def _send(self, number):
        if self._lag() >= self.LAG_MAX:
            return
        for name, producer in self._producers.items():
            producer.send([
                clients.Record(topic, str(key), f'{name}-{number}',
                               clients.now_ms())
                for topic in self.TOPICS for key in range(self.KEYS)])

    def progress(self):
        counts = {}
        for name, member in self._members.items():
            counts[f'records of {name}'] = len(self._producers[name].events(
                'stored')) // (self.KEYS * len(self.TOPICS))
            commits = collections.Counter(
                (topic, number) for each in member.events('committed')
                for topic, number, _ in each['offsets'])
            counts[f'commits of {name} in all partitions'] = min(
                commits[topic, number]
                for topic in self.TOPICS for number in range(2))
        return counts

    def finish(self):
        self.stop_repeating()
        for producer in self._producers.values():
            producer.finish(PATIENCE_S)
            assert len(producer.acknowledged()) == len(producer.sent)
        history = kafka_history.History({
            name: each.acknowledged()
            for name, each in self._producers.items()})
        yield from history.producer_anomalies()
        yield from history.log_anomalies(clients.parse_lines(self.cluster.admin(
            'consume', *self.TOPICS, '--from-beginning', '-e', '-q', '-f',
            'json').stdout))
        last = {(*each, end - 1) for each, end in history.ends.items()}
        for name, member in self._members.items():
            self.wait_for(f'all records for {name}', lambda member=member: (
                last <= {(each['topic'], each['partition'], each['offset'])
                         for each in member.events('record')}))
            yield from history.group_anomalies({name: member.events()})


class OwnTransactions(Workload):
    """Transactions that must all commit, in the topic `name`."""

    @property
    def rights(self):
        return (f'--producer --consumer --topic {self.name} '
                f"--group '{self.name}*' --transactional-id '{self.name}*'",)

    def start(self):
        # With one leader, one quota applies to both partitions.
        self.cluster.add_topic(self.name, [self.random.sample(BROKERS, 3)] * 2)
        self.transactions = []
        self.reader = self.follow(self.name)

    def plan(self, client, value_bytes=0):
        """Returns topic, partition and value of each record of a new one."""
        name = f'{client}:{len(self.transactions)}'
        records = [Sent(ENTRIES, 0, f'{name}:0'.ljust(value_bytes, '.'), 0),
                   Sent(ENTRIES, 1, f'{name}:1', 0)]
        self.transactions.append(
            Transaction(name, client, records, [], [], COMMITTED))
        return [(self.name, each.partition, each.value) for each in records]

    def unread(self, reader):
        read = values_of(reader.events())
        return [f'the records of {each.name}' for each in self.transactions
                if any(record.value not in read for record in each.records)]

    def finish(self):
        readers = {'first': self.reader, 'last': self.follow(self.name)}
        self.wait_for('all records',
                      lambda: not any(map(self.unread, readers.values())))
        return History(self.transactions, {
            name: each.events() for name, each in readers.items()}).anomalies()


class Blocks(OwnTransactions):
    """Blocks of `producer.transaction()` in Python, one after the other."""

    name = 'blocks'

    def start(self):
        super().start()
        self._driver = self.spawn_package_driver(transactional_id=self.name)
        self.repeat(self._send, 0.5)

    def _send(self, _):
        if len(self._driver.events('done')) == len(self.transactions):
            self._driver.process.stdin.write(
                json.dumps(self.plan('python')).encode() + b'\n')

    def progress(self):
        return {'commits': len(self.reader.events()) // 2}

    def finish(self):
        self.stop_repeating()
        self._driver.finish(PATIENCE_S)
        return super().finish()


class Evicted(Blocks):
    """The same in a topic that evicts. The last reader needs the store."""

    name = 'evicted'
    needs = Need.WRITES | Need.CONTROLLERS | Need.STORE

    def start(self):
        self._evicted = 0
        super().start()
        self.cluster.admin('topic', 'alter', self.name, '-c',
                           'local.retention.ms=1s')

    def _send(self, number):
        super()._send(number)
        if number % 4 == 0:
            done = self.try_call('topic', 'describe', self.name, '-p', '-o',
                                 'json')
            if done.returncode == 0:
                self._evicted = max(self._evicted, int(json.loads(
                    done.stdout)['partitions'][0].get('localStart', 0)))

    def progress(self):
        return super().progress() | {'evicted offsets': self._evicted}


class LargeBlock(OwnTransactions):
    """A block that needs 11 s of its quota, from the first stage on."""

    name = 'large'
    producer_byte_rate = '100KiB'
    needs = Need.NOTHING

    def start(self):
        super().start()
        self._driver = self.spawn_package_driver(transactional_id=self.name)

    def goal(self, disturbed):
        if disturbed and not self.transactions:
            # The records do not fit in one batch.
            records = [*self.plan('python', 1000 << 10),
                       *self.plan('python', 100 << 10)]
            self._driver.process.stdin.write(
                json.dumps(records).encode() + b'\n')
        return super().goal(disturbed)

    def finish(self):
        self._driver.finish(PATIENCE_S)
        return super().finish()


class LongTransactions(OwnTransactions):
    """In each protocol, one that is open from the start to the end."""

    name = 'long'
    TIMEOUT_MS = 900000

    def start(self):
        super().start()
        self._open = []
        for client in (NATIVE, 'librdkafka'):
            driver = self.spawn(*self.place.driver_command(
                client, f'{self.name}-{client}', self.TIMEOUT_MS, self.name))
            # They exceed the quota, however slow the machine is.
            records = self.plan(client, 2500)
            driver.process.stdin.write('\n'.join([
                'begin', *(f'send {topic} {partition} key {value}'
                           for topic, partition, value in records),
                'flush 1\n']).encode())
            self._open.append(driver)

    def goal(self, disturbed):
        return lambda: ['an open transaction' for driver in self._open
                        if len(driver.events('stored')) < 2 or
                        len(driver.events('done')) < 2]

    def commit(self):
        if self._open:
            assert not self.reader.events(), f'{self.name}: read before commit'
        while self._open:
            assert ask(self._open.pop(), ['commit']), (
                f'{self.name}: a transaction was aborted before its timeout')

    def finish(self):
        self.commit()
        return super().finish()


class OpenTransactions(LongTransactions):
    """These begin before the conditions, and commit while both hold."""

    name = 'open'
    needs = Need.COMMITS

    def goal(self, disturbed):
        if not disturbed:
            return super().goal(disturbed)
        self.commit()
        return lambda: self.unread(self.reader)


class Topics(Workload):
    """Creates a topic, writes to it, moves it, reads it and deletes it.

    A condition may interrupt this. The topic then stays until the end.
    """

    name = 'topics'
    rights = ("--operation all --topic 'brief-*'",
              '--operation alter --cluster')
    needs = Need.CONTROLLERS
    rise = 1
    LINES = 'a\nb\nc\n'

    def start(self):
        self._input = pathlib.Path(self.cluster.folder, 'lines')
        self._input.write_text(self.LINES)
        self._written = set()
        self._deleted = set()
        self._errors = []
        self.repeat(self._use_topic, 1.5)

    def _try(self, *words):
        """Returns the output, or None after a failure."""
        done = self.try_call(*words)
        if done.returncode != 0:
            self._errors.append(f'{words}: {done.stdout}{done.stderr}')
        return done.stdout if done.returncode == 0 else None

    def _replicas(self, topic):
        return {broker for each in self.cluster.partitions(topic)
                for broker in each['replicas']}

    def _use_topic(self, number):
        topic = f'brief-{number}'
        if self._try('topic', 'create', topic) is None or not (
                replicas := self._replicas(topic)):
            return
        assert len(replicas) == 3, f'{topic} was created on {replicas}'
        brokers = self.cluster.writable_brokers()
        if len(brokers) >= 3 and not (
                self._write(topic, brokers) and
                self._move(topic, replicas, brokers) and self._read(topic)):
            return
        self._written.discard(topic)
        if self._try('topic', 'delete', topic, '-y') is not None:
            self._deleted.add(topic)

    def _await_while_writable(self, brokers, what, condition):
        return wait_for(what, lambda: (
            self.cluster.writable_brokers() != brokers or
            not self.cluster.has_quorum() or condition()), PATIENCE_S)

    def _write(self, topic, brokers):
        words = ('produce', topic, str(self._input), '--no-create')
        if self._try(*words) is not None:
            self._written.add(topic)
        else:
            # Its content is unknown now, but it must become writable.
            self._await_while_writable(brokers, f'a write to {topic}', lambda: (
                self._try(*words) is not None))
        return topic in self._written

    def _move(self, topic, replicas, brokers):
        # The broker without a replica becomes the leader.
        target = sorted(brokers, key=lambda each: (
            each in replicas, self.random.random()))[:3]
        if self._try('partition', 'move', f'{topic}:0', '--replicas',
                     ','.join(map(str, target))) is None:
            return False
        return self._await_while_writable(
            brokers, f'the move of {topic} to {target}',
            lambda: self._replicas(topic) == set(target))

    def _read(self, topic):
        read = self._try('consume', topic, '--from-beginning', '-e', '-q')
        assert read in (None, self.LINES), f'{topic} has the records {read!r}'
        return read

    def progress(self):
        return {'deleted topics': len(self._deleted)}

    def finish(self):
        self.stop_repeating()
        for topic in self._written:
            self.wait_for(topic, lambda topic=topic: self._read(topic))
        listed = self.cluster.admin('topic', 'list', '-o', 'name').stdout
        return [f'the deleted topic {topic} exists'
                for topic in self._deleted.intersection(listed.split())]

    def print_logs(self):
        print(self.name, *self._errors[-5:], sep='\n')


class Schemas(Workload):
    """Registers versions, with only the right to write their topic."""

    name = 'schemas'
    rights = ('--operation write --topic typed',)
    needs = Need.CONTROLLERS
    rise = 1

    def start(self):
        # The number in the name of its only field, by version.
        self.fields = {}
        self._error = ''
        self.wait_for('the first schema', lambda: self._register(0))
        self.repeat(self._register, 2)

    def _register(self, number):
        path = pathlib.Path(self.cluster.folder, 'typed.avsc')
        path.write_text(json.dumps({'type': 'record', 'name': 'R', 'fields': [
            {'name': f'f{number}', 'type': 'int', 'default': 0}]}))
        done = self.try_call('schema', 'register', 'typed-value', str(path),
                             '-o', 'json')
        if done.returncode == 0:
            version = json.loads(done.stdout)['results'][0]['version']
            assert self.fields.setdefault(version, number) == number, version
        self._error = done.stderr or self._error
        return done.returncode == 0

    def progress(self):
        return {'versions': len(self.fields)}

    def finish(self):
        self.stop_repeating()
        stored = {each['version']: each['schema'] for each in json.loads(
            self.cluster.admin('schema', 'export').stdout)['schemas']}
        return [f'version {version} is lost or changed'
                for version, number in self.fields.items()
                if f'"f{number}"' not in stored.get(version, '')]

    def print_logs(self):
        print(self.name, self._error)


class ValidatedRecords(Workload):
    """Produces with the newest schema, and sometimes without any."""

    name = 'validated'
    rights = Schemas.rights
    rise = 1

    def start(self):
        self.add_topic('typed', schema_validation='value')
        self._stored = set()
        self._error = ''
        self.repeat(self._produce, 2)

    def _produce(self, number):
        fields = self.shared.workloads[Schemas.name].fields.copy()
        # A broker may have missed a version when the controllers went down.
        version = max(fields) if self.cluster.has_quorum() else min(fields)
        line = f'{{"f{fields[version]}":{number}}}'
        path = pathlib.Path(self.cluster.folder, 'typed.json')
        path.write_text(line)
        words = ('produce', 'typed', str(path), '--no-create',
                 '--idempotent=false')
        if number % 4 == 3:
            # This user cannot read the setting, so only the broker refuses.
            assert self.try_call(*words).returncode != 0, 'plain JSON is stored'
        done = self.try_call(*words, '--schema', str(version))
        self._error = done.stderr
        assert not any(code in done.stderr for code in (
            'INVALID_RECORD', 'UNKNOWN_SCHEMA', 'UNKNOWN_SUBJECT')), done.stderr
        if done.returncode == 0:
            self._stored.add(line)

    def progress(self):
        return {'validated records': len(self._stored)}

    def finish(self):
        self.stop_repeating()
        # It fails if a record has no schema.
        read = self.cluster.admin('consume', 'typed', '--from-beginning', '-e',
                                  '--decode').stdout.split()
        return [f'{line} is lost' for line in self._stored.difference(read)]

    def print_logs(self):
        print(self.name, self._error)


class Mirror(Workload):
    """A runner copies a topic and a group from an undisturbed cluster.

    The source has transactions, so the copy has gaps. Only the offsets of the
    group need the controllers.
    """

    name = 'mirror'
    TOPIC = GROUP = 'mirrored'
    rights = ('--operation alter --cluster',
              f'--consumer --topic {TOPIC} --group {GROUP}',
              f'--operation describe-configs --topic {TOPIC}',
              '--operation write --transactional-id mirror.old')
    # On the loopback interface of the callers' namespace.
    PORT = 19292
    KAFKA_PORT = 19092

    def start(self):
        folder = pathlib.Path(self.cluster.folder)
        self._input = folder / 'mirrored-lines'
        self._committed = set()
        source = self.own(clients.Process('source', self._plain(
            'dev', 'run', '-q', '--data', folder / 'source',
            f'--port-base={self.PORT}', f'--kafka-port={self.KAFKA_PORT}',
            f'--topic={self.TOPIC}:2', '--', 'sh', '-c',
            """echo '{"event": "ready"}'; exec cat""")))
        source.wait_for('its start', source.events, PATIENCE_S)
        self.cluster.admin('mirror', 'create', 'old', '--accept', 'all',
                           '--source', f'127.0.0.1:{self.KAFKA_PORT}')
        self.spawn(self.cluster.barnabas, '-b', self.place.grpc,
                   'mirror', 'run', 'old')
        self.wait_for('the copy', lambda: self.cluster.partitions(self.TOPIC))
        self._leave_spare()
        self._reader = self.follow(self.TOPIC)
        self.repeat(self._use_source, 1.5)

    def _leave_spare(self):
        for number, each in enumerate(self.cluster.partitions(self.TOPIC)):
            if SPARE in each['replicas']:
                self.cluster.admin(
                    'partition', 'move', f'{self.TOPIC}:{number}', '--replicas',
                    ','.join(map(str, self.random.sample(BROKERS, 3))))
        self.wait_for('the replicas', lambda: [set(BROKERS)] * 2 == [
            set(each['replicas'])
            for each in self.cluster.partitions(self.TOPIC)])

    def _plain(self, *words):
        # `dev run` looks for the servers in PATH.
        folders = [os.path.dirname(self.cluster.broker),
                   os.path.dirname(self.cluster.controller), os.environ['PATH']]
        return self.cluster.network.inside(
            'callers', 'env', f'PATH={":".join(folders)}',
            self.cluster.barnabas, *words)

    def _at_source(self, *words):
        return run(*self._plain('-b', f'127.0.0.1:{self.PORT}', *words),
                   seconds=PATIENCE_S)

    def _use_source(self, number):
        self._input.write_text(''.join(f'{key}:{number}\n' for key in range(8)))
        self._at_source('produce', self.TOPIC, str(self._input), '-K', ':',
                        '-z', 'zstd', '--transactional-id', self.name)
        self._at_source('group', 'seek', self.GROUP, '--to', str(number),
                        '--topics', self.TOPIC, '--yes')
        done = self.try_call('group', 'offsets', 'export', self.GROUP)
        if done.returncode == 0:
            self._committed.add(done.stdout)

    def progress(self):
        counts = {f'transactions in partition {number}': len(values_of(
            each for each in self._reader.events()
            if each['partition'] == number)) for number in range(2)}
        if self.cluster.has_quorum():
            counts['offsets of the group'] = len(self._committed)
        return counts

    def finish(self):
        self.stop_repeating()
        export = ('group', 'offsets', 'export', self.GROUP)
        offsets = self._at_source(*export).stdout
        self.wait_for('the last offsets',
                      lambda: self.try_call(*export).stdout == offsets)
        # The offsets must not have arrived before the records.
        originals, copies = (clients.parse_lines(call(
            'consume', self.TOPIC, '--from-beginning', '-e', '-q', '-f',
            'json').stdout) for call in (self._at_source, self.cluster.admin))
        for place in sorted(originals.keys() | copies.keys()):
            if originals.get(place) != copies.get(place):
                yield f'{place}: {originals.get(place)} != {copies.get(place)}'
        self.wait_for('the reader',
                      lambda: len(self._reader.events()) >= len(copies))
        if sorted(originals) != sorted(
                (self.TOPIC, each['partition'], each['offset'])
                for each in self._reader.events()):
            yield 'the reader of the copy has got other offsets'
        self.cluster.admin('mirror', 'verify', 'old')
        self.cluster.admin('mirror', 'promote', 'old', '--unfenced', '--yes')


class Queue(Workload):
    """Jobs with retries and dead letters, for workers of both protocols."""

    name = 'queue'
    rights = ('--producer --consumer --topic jobs --group jobs',)
    # The load pauses while so many jobs await their first delivery, because the
    # two workers cannot keep up with it on a busy machine.
    BACKLOG_MAX = 30

    def start(self):
        self.add_topic('jobs')
        self.add_topic('dlq.jobs', errors_deadletterqueue_group_enable='true')
        self._jobs = Jobs('jobs', 'jobs', self.place, self.cluster.admin,
                          self.shared.cleanup, self.random)
        self._jobs.start_workers(1, [self.shared.library])
        self._dead_letters = self.follow('dlq.jobs')
        self.repeat(self._send, 0.8)

    def _send(self, _):
        if self._jobs.backlog() < self.BACKLOG_MAX:
            self._jobs.send(5)
            self._jobs.send_kinds(['reject'])

    def check(self):
        super().check()
        self._jobs.check()

    def progress(self):
        return {**self._jobs.progress(), **{
            f'dead letters of partition {number}': sum(
                each['partition'] == number
                for each in self._dead_letters.events())
            for number in range(2)}}

    def finish(self):
        self.stop_repeating()
        return self._jobs.finish()

    def print_logs(self):
        self._jobs.print_logs()


class Outsider(Workload):
    """A user who may see the topic of Transfers, but must not read it."""

    name = 'outsider'
    rights = (f'--operation describe --topic {ENTRIES}',)
    needs = Need.COMMITS

    def _is_refused(self, broker):
        done = self.cluster.call(
            broker, 'consume', ENTRIES, '--from-beginning', '-e', '--timeout',
            '5s', check=False, user=self.name)
        assert not done.stdout, f'exposed records: {done.stdout[:100]}'
        return 'acl create' in done.stderr

    def goal(self, disturbed):
        broker = self.random.choice(self.cluster.running_brokers())
        return lambda: [] if self._is_refused(broker) else ['a refusal']

    def finish(self):
        self.wait_for('refusals', lambda: all(
            map(self._is_refused, self.cluster.brokers)))
        return []


# They start and finish in this order.
WORKLOADS = (Mirror, LongTransactions, OpenTransactions, Transfers, Groups,
             Blocks, Topics, Schemas, ValidatedRecords, Processor, View,
             Queue, Evicted, Outsider, LargeBlock)
# These sets take turns in `tools/test --full`. The other workloads always run.
ROTATING = ({Mirror}, {Queue}, {Groups, View},
            {Schemas, ValidatedRecords, Evicted})
