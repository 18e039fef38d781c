"""Builds and runs the programs in drivers/, one for each client library."""

import collections
import fcntl
import functools
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import threading
import time
from typing import NamedTuple

from harness.commands import PATIENCE_S, wait_for
from harness.machines import end_with_parent

from kafka import installed

# The drivers of the first three have all options.
MAIN = ('java', 'librdkafka', 'franz-go')
ALL = (*MAIN, 'aiokafka', 'sarama', 'kafka-go', 'kafkajs')
PROTOCOLS = ('eager', 'cooperative', 'consumer')
_DRIVERS = pathlib.Path(__file__).absolute().parent / 'drivers'
_JVM_FLAGS = (*installed.JVM_FLAGS, '-Xmx256m')
_BUILD_S_MAX = 900


class Record(NamedTuple):
    topic: str
    key: str | None
    value: str | None
    timestamp_ms: int
    headers: tuple[tuple[str, str], ...] = ()

    @classmethod
    def parse(cls, fields):
        """Takes an object of a driver or of `barnabas consume -f json`."""
        return cls(fields['topic'], fields['key'], fields['value'],
                   int(fields['timestampMs']),
                   tuple((header['name'], header['value'])
                         for header in fields['headers']))

    def line(self):
        """Returns the input of a driver or of `barnabas produce -f json`."""
        return json.dumps({
            'topic': self.topic, 'key': self.key, 'value': self.value,
            'timestampMs': self.timestamp_ms,
            'headers': [{'name': name, 'value': value}
                        for name, value in self.headers]}) + '\n'


def now_ms():
    return time.time_ns() // 1000000


def by_place(objects):
    """Returns records by topic, partition and offset. None may repeat."""
    records = {(each['topic'], each['partition'], int(each['offset'])):
               Record.parse(each) for each in objects}
    assert len(records) == len(objects), 'a record was read twice'
    return records


def parse_lines(text):
    """Returns the output of `barnabas consume -f json` by place."""
    return by_place([json.loads(line) for line in text.splitlines()])


def new_folder(prefix):
    return pathlib.Path(tempfile.mkdtemp(prefix=f'{prefix}-',
                                         dir=os.environ['TEST_TMPDIR']))


def _with_tools(language, *words):
    return ('env', f'PATH={installed.search_path(language)}', *map(str, words))


def java(class_path, *words):
    """Returns the command that runs a class."""
    return _with_tools(
        'java', 'java', *_JVM_FLAGS, '-cp', class_path,
        '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn',
        f'-Djava.io.tmpdir={os.environ["TEST_TMPDIR"]}', *words)


@functools.cache
def java_program(name):
    """Compiles a class of drivers/, and returns its command."""
    classes = new_folder('classes')
    subprocess.run(_with_tools(
        'java', 'javac', *(f'-J{flag}' for flag in _JVM_FLAGS), '-proc:none',
        '-cp', installed.JARS / '*', '-d', classes, _DRIVERS / f'{name}.java'),
        check=True, timeout=_BUILD_S_MAX)
    return java(f'{classes}:{installed.JARS}/*', name)


@functools.cache
def _go_program():
    program = new_folder('go') / 'driver'
    # Only the first of several tests compiles and links, because Go keeps a
    # program that is up to date. Without optimisation, it compiles faster.
    # tests/client/examples takes this lock too.
    with open(installed.GO_BUILD_CACHE.with_suffix('.lock'), 'wb') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        subprocess.run(_with_tools(
            'go', f'GOMODCACHE={installed.GO_MODULES}',
            f'GOCACHE={installed.GO_BUILD_CACHE}', 'GOPROXY=off',
            'CGO_ENABLED=0', 'GOGC=off', 'GOMEMLIMIT=1GiB', 'go', 'build',
            '-trimpath', '-buildvcs=false', '-ldflags=-s',
            '-gcflags=all=-N -l -dwarf=false', '-o', installed.GO_DRIVER),
            cwd=_DRIVERS / 'go', check=True, timeout=_BUILD_S_MAX)
        # A test of another checkout may replace the shared program.
        shutil.copy(installed.GO_DRIVER, program)
    return (str(program),)


def command_of(client):
    """Builds the driver if necessary, and returns its command."""
    if client == 'java':
        return java_program('Driver')
    if client in ('librdkafka', 'aiokafka'):
        return ('env', f'PYTHONPATH={installed.PYTHON_SITE}',
                '/usr/bin/python3', '-B', str(_DRIVERS / 'driver.py'))
    if client == 'kafkajs':
        return _with_tools('node', f'NODE_PATH={installed.NODE_MODULES}',
                           'node', _DRIVERS / 'node/driver.cjs')
    return _go_program()


class Process:
    """A program that prints events and runs until its input ends.

    Leaving a `with` block kills it. Failures include the end of its log.
    """

    def __init__(self, name, command):
        self.name = name
        self._folder = new_folder(name)
        self._lock = threading.Lock()
        self._events = collections.defaultdict(list)
        self._parsed_bytes = 0
        with open(self._folder / 'events', 'wb') as events, open(
                self._folder / 'log', 'wb') as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=events, stderr=log,
                bufsize=0, start_new_session=True, preexec_fn=end_with_parent)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()

    def events(self, kind=None):
        """Returns the growing list of all events, or of those of one kind."""
        with self._lock, open(self._folder / 'events', 'rb') as file:
            file.seek(self._parsed_bytes)
            for line in file.read().split(b'\n')[:-1]:
                event = json.loads(line)
                self._events[None].append(event)
                self._events[event['event']].append(event)
                self._parsed_bytes += len(line) + 1
        return self._events[kind]

    def log(self):
        lines = (self._folder / 'log').read_text(errors='replace').splitlines()
        return '\n'.join([f'--- {self.name}', *lines[-20:]])

    def check(self):
        """The program must not have failed or reported an error."""
        errors = [each['message'] for each in self.events('error')]
        assert not errors and not self.process.poll(), (
            f'{self.name}: exit code {self.process.poll()}, {errors[:3]}\n'
            f'{self.log()}')

    def wait_for(self, what, condition, patience_s=PATIENCE_S):
        """Returns a result of `condition`. Fails early if the program does."""
        # Callers also measure the time between events.
        try:
            return wait_for(f'{self.name}: {what}',
                            lambda: self.check() or condition(), patience_s,
                            brief=True)
        except AssertionError:
            print(self.log())
            raise

    def first_error(self):
        try:
            return wait_for(f'an error of {self.name}',
                            lambda: self.events('error'))[0]['message']
        except AssertionError:
            print(self.log())
            raise

    def finish(self, patience_s=PATIENCE_S):
        """Ends the input. The program must then end without an error."""
        self.process.stdin.close()
        self.wait_for('its end', lambda: self.process.poll() == 0, patience_s)
        self.check()


class Producer(Process):
    """`prefix` is a command that runs the driver, such as nsenter.

    `command` is that of a driver which is not in drivers/.
    """

    def __init__(self, client, bootstrap, prefix=(), command=(), **options):
        super().__init__(f'{client}-producer', (
            *prefix, *(command or command_of(client)),
            json.dumps({'client': client, 'bootstrap': bootstrap, **options})))
        self.sent = []

    def send(self, records):
        self.sent += records
        self.process.stdin.write(''.join(map(Record.line, records)).encode())

    def acknowledged(self):
        """Returns (place, record) for each, in the order of sending."""
        stored = sorted(self.events('stored'), key=lambda each: each['index'])
        return [((self.sent[each['index']].topic, each['partition'],
                  each['offset']), self.sent[each['index']]) for each in stored]


class Member(Process):
    """A consumer in a group. Without committed offsets it reads everything."""

    def __init__(self, client, bootstrap, group, topics, prefix=(), command=(),
                 **options):
        super().__init__(f'{client}-member', (
            *prefix, *(command or command_of(client)), json.dumps({
                'client': client, 'bootstrap': bootstrap, 'group': group,
                'topics': topics, 'protocol': 'eager', 'heartbeat_ms': 500,
                'session_timeout_ms': 45000, **options})))

    def partitions(self):
        """Returns the present assignment, as pairs of topic and partition."""
        owned = set()
        for event in self.events():
            if event['event'] == 'assigned':
                owned |= set(map(tuple, event['partitions']))
            elif event['event'] == 'revoked':
                owned -= set(map(tuple, event['partitions']))
        return owned

    def await_records(self, count):
        """Returns all records so far, by topic, partition and offset."""
        self.wait_for(f'{count} records',
                      lambda: len(self.events('record')) >= count)
        return by_place(self.events('record'))


class Worker(Process):
    """A share consumer. The value of a record says how it is settled."""

    def __init__(self, client, bootstrap, queue, topics, prefix=(), **options):
        super().__init__(f'{client}-worker', (
            *prefix, *command_of(client), json.dumps({
                'client': client, 'bootstrap': bootstrap, 'queue': queue,
                'topics': topics, **options})))

    def settlements(self):
        """Returns the deliveries whose settlement the broker has confirmed.

        Each has the time of the confirmation in `settled`.
        """
        latest, confirmed = {}, []
        for event in self.events():
            place = event.get('topic'), event.get('partition')
            if event['event'] == 'delivery':
                latest[place, event['offset']] = event
            elif event['event'] == 'settled':
                confirmed += [{**latest[place, each], 'settled': event['time']}
                              for each in event['offsets']]
        return confirmed


def produce(client, bootstrap, records, **options):
    """Returns the records by the places that the client has reported."""
    with Producer(client, bootstrap, **options) as producer:
        producer.send(records)
        producer.finish()
        stored = dict(producer.acknowledged())
    assert len(stored) == len(records), f'{client} stored {len(stored)} records'
    return stored


def consume(client, bootstrap, group, topics, count, **options):
    """Reads `count` records in a group, commits them and leaves."""
    with Member(client, bootstrap, group, topics, **options) as member:
        member.await_records(count)
        member.finish()
        return by_place(member.events('record'))
