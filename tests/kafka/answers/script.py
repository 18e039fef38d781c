"""Runs sequences of requests, and keeps their answers in a comparable form.

An answer omits fields with default values and message texts. Its arrays of
structures become dictionaries, because their order has no meaning. Ids, ports
and the present time are replaced by words.
"""

import concurrent.futures
import contextlib
import dataclasses
import itertools
import re
import secrets
import threading
import time
import traceback
import uuid
import zlib

from harness.commands import wait_for
from kafka.answers import batches, messages, wire
from kafka.answers.messages import Topic

# The id of the only broker, in both clusters.
BROKER_ID = 100
SEQUENCES = []
_THREADS = 6
_TEXTS = {'error_message', 'batch_index_error_message', 'documentation'}
# The first of these fields that a structure has identifies it in an array.
_KEYS = ('name', 'topic', 'topic_name', 'topic_id', 'partition_index', 'index',
         'partition', 'partition_id', 'group_id', 'member_id', 'key', 'api_key',
         'resource_name', 'node_id', 'broker_id', 'batch_index',
         'transactional_id', 'producer_id')
_DAY_MS = 86_400_000
# Requests after which a broker's view of the metadata may be behind, and the
# field of their results.
_CHANGES = {'CreateTopics': 'topics', 'DeleteTopics': 'responses',
            'CreatePartitions': 'results', 'AlterConfigs': 'responses',
            'IncrementalAlterConfigs': 'responses'}


@dataclasses.dataclass
class Sequence:
    function: object
    apis: tuple
    alone: bool

    @property
    def area(self):
        return self.function.__module__.rsplit('.', 1)[1]

    def rounds(self):
        """Yields the versions of each run, from the oldest to the newest."""
        ranges = [wire.api(name).versions for name in self.apis]
        assert all(len(versions) <= len(ranges[0]) for versions in ranges)
        for i in range(len(ranges[0]) if ranges else 1):
            yield {name: versions[min(i, len(versions) - 1)]
                   for name, versions in zip(self.apis, ranges, strict=True)}


def sequence(*apis, alone=False):
    """Registers a function that takes a Script.

    It runs once for each version of the first API, while the versions of the
    other `apis` rise too. All other APIs have their newest version. `alone`
    is for a sequence that changes or lists the whole cluster.
    """
    def register(function):
        SEQUENCES.append(Sequence(function, apis, alone))
        return function
    return register


class Script:
    """One run of a sequence. Its topics and groups have names of their own."""

    def __init__(self, address, versions, barrier):
        self.address = address
        # By the label of the step.
        self.answers = {}
        self.asked = set()
        self.cleanup = contextlib.ExitStack()
        self._versions = versions
        self._barrier = barrier
        self._prefix = secrets.token_hex(4) + '-'
        self._words = {}
        self._counts = {}
        self.connection = self.connect()

    def version(self, api):
        return self._versions.get(api, wire.api(api).versions[-1])

    def name(self, suffix):
        return self._prefix + suffix

    def connect(self, client_id='test'):
        return self.cleanup.enter_context(
            wire.Connection(self.address, client_id))

    def call(self, api, /, **fields):
        """Sends a request whose answer is not compared."""
        response = self.connection.call(api, **fields)
        self._follow(api, fields, response)
        return response

    def ask(self, label, api, /, omit=(), **fields):
        """Keeps the answer, without the fields in `omit`, and returns it."""
        request = self.connection.send(api, self.version(api), **fields)
        response = self.receive(label, self.connection, request, omit)
        if response is None:
            self.connection = self.connect()
        else:
            self._follow(api, fields, response)
        return response

    def receive(self, label, connection, request, omit=()):
        """Keeps the next answer. Returns None if the connection ends."""
        self.asked.add((request.api.name, request.version))
        try:
            response = connection.receive(request)
        except wire.Closed:
            self.note(label, 'closed')
            return None
        self.note(label, self._structure(response, _TEXTS.union(omit)))
        return response

    def note(self, label, answer):
        """Keeps a value that the sequence has derived from answers."""
        assert label not in self.answers, label
        self.answers[label] = answer

    def topic(self, suffix='t', partitions=1, settings=None):
        """Creates a topic that keeps the old timestamps of the tests."""
        created, = self.call('CreateTopics', topics=[messages.new_topic(
            self.name(suffix), partitions, 1,
            {'retention.ms': '-1', **(settings or {})})]).topics
        assert created.error_code == 0, created
        topic = self.known(Topic(created.name, created.topic_id))
        lookup = messages.list_offsets(
            *[(topic, i, messages.LATEST) for i in range(partitions)])
        wait_for('the leaders', lambda: not any(
            partition.error_code for partition in
            self.call('ListOffsets', **lookup).topics[0].partitions))
        return topic

    def missing(self, suffix='missing'):
        """Returns the name and id of a topic that does not exist."""
        return self.known(Topic(self.name(suffix), uuid.uuid4()))

    def known(self, topic):
        """Shows the id of `topic` as its name, so that versions agree."""
        self._words[topic.id] = self._text(topic.name)
        return topic

    def store(self, topic, partition, *stored):
        for batch in stored:
            answer = messages.partition_of(self.call(
                'Produce', **messages.produce((topic, partition, batch))))
            assert answer.error_code == 0, answer

    def await_metadata(self):
        """Waits until the broker knows all earlier changes."""
        self._barrier.pass_on(self.connection)

    def _follow(self, api, fields, response):
        if api in _CHANGES and not fields.get('validate_only') and any(
                result.error_code == 0 for result in response[_CHANGES[api]]):
            self.await_metadata()

    def _word(self, kind, value):
        """Numbers the values of a kind in the order of their appearance."""
        if (kind, value) not in self._words:
            self._counts[kind] = self._counts.get(kind, 0) + 1
            self._words[kind, value] = f'{kind}#{self._counts[kind]}'
        return self._words[kind, value]

    def _text(self, text):
        text = text.replace(self._prefix, '')
        return text if len(text) <= 80 else f'{len(text)} characters'

    def _number(self, name, value):
        if name == 'port' and self.address.endswith(f':{value}'):
            return 'port'
        if abs(value - time.time() * 1000) < _DAY_MS:
            return 'now'
        if name in ('session_id', 'member_epoch') and value > 0:
            return self._word(name.removesuffix('_id'), value)
        if name == 'producer_id' and value >= 0:
            return self._word('producer', value)
        if name in ('heartbeat_interval_ms', 'total_bytes', 'usable_bytes',
                    'group_epoch', 'assignment_epoch',
                    'finalized_features_epoch') and value > 0:
            return 'positive'
        return value

    def _batch(self, batch):
        times = [self._number('time', value) for value in
                 (batch.base_timestamp, batch.max_timestamp)]
        times = [f'T{value - batches.TIME:+}'
                 if value != 'now' and value > 0 else value for value in times]
        records = batch.bytes[batches.HEADER_BYTES:]
        if batch.attributes & batches.CONTROL:
            # A marker ends with a number that only its coordinator defines.
            records = records[:-5]
        return ' '.join(map(str, [
            f'{batch.base_offset}+{batch.last_offset_delta}',
            f'epoch={batch.leader_epoch}', f'attributes={batch.attributes}',
            *times, self._number('producer_id', batch.producer_id),
            batch.producer_epoch, batch.sequence,
            f'{zlib.crc32(records):x}',
            *([] if batches.is_intact(batch) else ['damaged'])]))

    def _value(self, field, value, omit):
        if value is None:
            return None
        if isinstance(value, wire.Message):
            return self._structure(value, omit)
        if isinstance(value, uuid.UUID):
            return self._words.get(value) or self._word('id', value)
        if field.type == 'records':
            return [self._batch(batch) for batch in batches.split(value)]
        if isinstance(value, bytes):
            return self._text(value.decode('latin-1'))
        if isinstance(value, int):
            return self._number(field.name, value)
        if field.name in ('cluster_id', 'log_dir') and value:
            return field.name
        if field.name in ('member_id', 'leader') and len(value) > 20:
            # A generated id begins with the client id or the instance id,
            # except in Kafka's groups of KIP-848.
            owner = re.match('([a-z]+)-.{36}', value)
            return self._word(owner[1] if owner else 'test', value)
        return self._text(value)

    def _array(self, field, elements, omit):
        values = [self._value(field, element, omit) for element in elements]
        if not field.fields:
            return sorted(values) if field.type == 'string' else values
        keyed = {}
        for element, value in zip(elements, values, strict=True):
            names = [f.name for f in element.fields if f.name in _KEYS and
                     element[f.name] is not None]
            name = min(names, key=_KEYS.index, default=None)
            key = str(value.pop(name, element.get(name, '')))
            while key in keyed:
                key += "'"
            keyed[key] = value
        return keyed

    def _structure(self, message, omit):
        answer = {}
        for field in message.fields:
            value = message[field.name]
            if field.name in omit or value == field.default and (
                    field.type != 'records'):
                continue
            answer[field.name] = (
                self._array(field, value, omit) if isinstance(value, list)
                else self._value(field, value, omit))
        return answer


class _Barrier:
    """Waits until the broker knows all earlier changes of the metadata.

    Brokers apply changes in order, so it makes one more and waits for that.
    """

    def __init__(self, address):
        self._resource = {'resource_type': messages.TOPIC,
                          'resource_name': 'barrier-' + secrets.token_hex(4)}
        self._lock = threading.Lock()
        self._numbers = itertools.count(1)
        with wire.Connection(address) as connection:
            connection.call('CreateTopics', topics=[messages.new_topic(
                self._resource['resource_name'])])

    def pass_on(self, connection):
        with self._lock:
            number = next(self._numbers)
            changed, = connection.call('IncrementalAlterConfigs', resources=[{
                **self._resource, 'configs': messages.pairs(
                    {'min.compaction.lag.ms': str(number)})}]).responses
        assert changed.error_code == 0, changed

        def arrived():
            result, = connection.call('DescribeConfigs', resources=[{
                **self._resource,
                'configuration_keys': ['min.compaction.lag.ms']}]).results
            return any(int(c.value) >= number for c in result.configs)
        wait_for('the metadata', arrived)


def wait_until_loaded(address):
    with wire.Connection(address) as connection:
        names = [f'group-{i}' for i in range(200)]
        for kind in (0, 1):
            wait_for('the coordinators', lambda kind=kind: all(
                found.error_code != 15 for found in connection.call(
                    'FindCoordinator', key_type=kind,
                    coordinator_keys=names).coordinators))
        wait_for('producer ids', lambda: connection.call(
            'InitProducerId', transactional_id=None).error_code == 0)
        wait_for('the groups', lambda: all(
            group.error_code == 69 for group in
            connection.call('DescribeGroups', groups=names).groups))


def run(address, sequences):
    """Returns the answers, and the APIs and versions that were compared.

    The key of an answer is area, sequence, label and version.
    """
    wait_until_loaded(address)
    barrier = _Barrier(address)
    answers, asked = {}, set()

    def run_one(chosen, versions):
        script = Script(address, versions, barrier)
        with script.cleanup:
            try:
                chosen.function(script)
            except Exception:
                script.note('failure', traceback.format_exc(limit=-4))
        return chosen, next(iter(versions.values()), 0), script

    runs = [(chosen, versions) for chosen in sequences
            for versions in chosen.rounds()]
    done = [run_one(*each) for each in runs if each[0].alone]
    with concurrent.futures.ThreadPoolExecutor(_THREADS) as pool:
        done += pool.map(lambda each: run_one(*each),
                         [each for each in runs if not each[0].alone])
    for chosen, version, script in done:
        asked |= script.asked
        for label, answer in script.answers.items():
            answers[chosen.area, chosen.function.__name__, label,
                    version] = answer
    return answers, asked
