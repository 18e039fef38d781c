"""Tests every API with extreme values, and with long arrays.

    extremes_test.py BARNABAS BROKER CONTROLLER

Each request is well formed, so the broker must answer it in a form that Kafka's
clients can read, in bounded time and memory.
"""

import os
import time
import uuid

from harness import rotation
from kafka.answers import cluster, messages, wire
from kafka.answers.batches import batch
from kafka.answers.cluster import Memory
from kafka.answers.script import BROKER_ID
from kafka.answers.sequences.discovery import SERVED

# The limit of 400,000 takes minutes. A tenth of it shows quadratic work too.
# The other elements of a request need some room.
COUNT = int(os.environ.get('ELEMENTS', 40_000)) - 20
BYTES_PER_ELEMENT = 2048
# One in this many fields is tested, unless all cases run.
TURNS = 4
TEXTS = ['', 'x' * 32767, 'ä' * 16383, '\udcff' * 32767, 'a\0\n%s']


class Sample:
    """Makes a plausible request, in which one field has a chosen value."""

    def __init__(self, api, version, topic, group):
        self.api, self.version = wire.api(api), version
        self._values = {
            'name': topic.name, 'topic': topic.name, 'topic_id': topic.id,
            'topic_names': topic.name, 'resource_name': topic.name,
            'topic_name': topic.name, 'max_records': 1,
            'subscribed_topic_names': topic.name, 'group_id': group,
            'resource_type': messages.TOPIC, 'records': batch(), 'acks': -1,
            'timeout_ms': 20_000, 'session_timeout_ms': 10_000,
            'rebalance_timeout_ms': 1000, 'protocol_type': 'consumer',
            'partition_max_bytes': 1000, 'num_partitions': 1,
            'replication_factor': 1, 'broker_ids': BROKER_ID,
            'replicas': BROKER_ID, 'count': 2, 'replica_id': -1,
            'configs.name': 'retention.ms', 'value': '-1',
            'allow_auto_topic_creation': False,
            'transactional_id': group, 'v3_and_below_transactional_id': group,
            'transaction_timeout_ms': 60_000,
            'client_software_name': 'a', 'client_software_version': '1'}
        if api.endswith('GroupHeartbeat') or api.startswith('Share'):
            self._values['member_id'] = 'm'
        if api.endswith('ClientQuotas'):
            # With a null name, this quota applies to the test itself.
            self._values |= {'entity_type': 'user', 'entity_name': group,
                             'key': 'producer_byte_rate', 'value': 10**12}
        if api == 'Produce':
            self._values['transactional_id'] = None
        if api == 'CreateTopics':
            self._values['name'] = group
        if api == 'DeleteTopics':
            self._values |= {'name': group, 'topic_names': group,
                             'topic_id': wire.NO_ID}

    def paths(self, fields=None, above=()):
        """Yields the path and the description of each field."""
        for field in self.api.request if fields is None else fields:
            if self.version in field.versions and field.tag is None:
                yield (*above, field.name), field
                yield from self.paths(field.fields, (*above, field.name))

    def element(self, field, path, chosen=None, value=None):
        if field.fields:
            return self.structure(chosen, value, field.fields, path)
        plain = field.default
        if field.is_array:
            plain = 'a' if field.type == 'string' else 0
        return self._values.get('.'.join(path[-2:]),
                                self._values.get(field.name, plain))

    def structure(self, chosen, value, fields=None, above=()):
        made = {}
        for field in self.api.request if fields is None else fields:
            path = (*above, field.name)
            if path == chosen:
                made[field.name] = value
            elif field.tag is not None:
                continue
            elif not field.is_array:
                made[field.name] = self.element(field, path)
            elif (field.name in ('assignments', 'topic_partitions',
                                 'acknowledgement_batches',
                                 'forgotten_topics_data') and
                  path != chosen[:len(path)]):
                # A request is valid without them, and often invalid with them.
                made[field.name] = []
            else:
                made[field.name] = [self.element(field, path, chosen, value)]
        return made


def _extremes(field):
    if field.type == 'string':
        return TEXTS
    if field.type in ('bytes', 'records'):
        return [b'', b'\xff' * 100, b'\0\0\x7f\xff\xff\xff']
    if field.type == 'float64':
        return [float('nan'), float('inf'), -1, 1e-300, 1e300]
    if field.type.startswith('int'):
        limit = 2**(int(field.type[3:]) - 1)
        return [-limit, -1, limit - 1]
    return []


def _numbered(element):
    """Makes the copies of an element of an array different."""
    if not isinstance(element, dict):
        return '######' if isinstance(element, str) else wire.Numbered.INDEX
    # Arrays inside would count as further elements.
    flat = {name: [] if isinstance(value, list) else value
            for name, value in element.items() if name != 'records'}
    for name in ('partition_index', 'partition', 'index'):
        if name in flat:
            return {**flat, name: wire.Numbered.INDEX}
    if flat.get('topic_id', wire.NO_ID) != wire.NO_ID:
        flat['topic_id'] = uuid.UUID(bytes=b'######' + bytes(10))
    return {name: '######' if isinstance(value, str) else value
            for name, value in flat.items()}


class ExtremesTest(cluster.WireTest):

    def samples(self, versions):
        """Yields a sample, a path and a field, each with a new group."""
        topic, number = self.topic(), 0
        for api in SERVED:
            for version in versions(wire.api(api).versions):
                for path, field in Sample(api, version, topic, '').paths():
                    number += 1
                    yield Sample(api, version, topic,
                                 f'{topic.name}-{number}'), path, field

    def test_extreme_values_are_answered(self):
        for sample, path, field in rotation.share(
                self.samples(lambda v: {v[0], v[-1]}), TURNS):
            name = sample.api.name
            values = [[value] if field.is_array else value
                      for value in _extremes(field)]
            if field.nullable and sample.version == sample.api.versions[-1]:
                values.append(None)
            for value in values:
                with self.subTest(f'{name} {sample.version} {path} '
                                  f'{ascii(value)[:20]}'):
                    self.call(name, sample.version,
                              **sample.structure(path, value))
        self.assert_is_served(self.topic())

    def test_long_arrays_are_answered(self):
        limit_mib = 128 + COUNT * BYTES_PER_ELEMENT / 2**20
        total = Memory()
        arrays = [(sample, path, field) for sample, path, field
                  in self.samples(lambda v: v[-1:]) if field.is_array]
        for sample, path, field in rotation.share(arrays, TURNS):
            element = sample.element(field, path, path)
            # There are too few numbers of eight bits.
            fields = sample.structure(
                path, [element] * COUNT if field.type == 'int8'
                else wire.Numbered(COUNT, _numbered(element)))
            if sample.api.name == 'CreateTopics':
                # Topics need memory, and a faster machine would create more.
                fields['validate_only'] = True
            name = f'{sample.api.name} {".".join(path)}'
            with self.subTest(name), wire.Connection(
                    self.addresses[BROKER_ID]) as connection:
                connection.socket.settimeout(100 + COUNT / 2000)
                request = connection.encode(sample.api.name, **fields)
                begin, memory = time.monotonic(), Memory()
                connection.write(request.bytes)
                size = len(connection.read_response())
                print(f'{name}: {time.monotonic() - begin:.1f} s, '
                      f'{size} bytes, {memory.peak():.0f} MiB')
                self.assertLess(memory.peak(), limit_mib)
        # Each thread keeps some of the memory that it has freed.
        self.assertLess(total.now(), 2 * limit_mib)
        self.assert_is_served(self.topic())


if __name__ == '__main__':
    cluster.main()
