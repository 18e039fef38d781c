"""Builds the fields of the requests that many tests send."""

import dataclasses
import struct
import uuid

from kafka.answers import wire

TIMEOUT_MS = 30_000
MIB = 2**20
EARLIEST, LATEST = -2, -1
# The types of resources that have settings.
TOPIC, BROKER, GROUP = 2, 4, 32


@dataclasses.dataclass(frozen=True)
class Topic:
    name: str
    id: uuid.UUID = wire.NO_ID


def pairs(settings):
    return [{'name': name, 'value': value} for name, value in settings.items()]


def new_topic(name, partitions=1, replicas=1, settings=None, **more):
    """Returns an element of CreateTopics."""
    return {'name': name, 'num_partitions': partitions,
            'replication_factor': replicas, 'configs': pairs(settings or {}),
            **more}


def _by_topic(rows):
    """Groups rows of a topic and a partition's fields, in their order."""
    topics = {}
    for topic, partition in rows:
        topics.setdefault(topic, []).append(partition)
    return topics.items()


def produce(*rows, acks=-1, timeout_ms=TIMEOUT_MS):
    """A row is a topic, a partition and records."""
    topics = _by_topic((topic, {'index': index, 'records': records})
                       for topic, index, records in rows)
    return {'acks': acks, 'timeout_ms': timeout_ms, 'topic_data': [
        {'name': topic.name, 'topic_id': topic.id, 'partition_data': partitions}
        for topic, partitions in topics]}


def fetch(*rows, each=None, **more):
    """A row is a topic, a partition and an offset. `each` has more fields."""
    topics = _by_topic(
        (topic, {'partition': index, 'fetch_offset': offset,
                 'partition_max_bytes': MIB, **(each or {})})
        for topic, index, offset in rows)
    return {'topics': [
        {'topic': topic.name, 'topic_id': topic.id, 'partitions': partitions}
        for topic, partitions in topics], **more}


def list_offsets(*rows, epoch=-1, **more):
    """A row is a topic, a partition and a time."""
    topics = _by_topic(
        (topic, {'partition_index': index, 'timestamp': time,
                 'current_leader_epoch': epoch})
        for topic, index, time in rows)
    return {'replica_id': -1, 'timeout_ms': TIMEOUT_MS, 'topics': [
        {'name': topic.name, 'partitions': partitions}
        for topic, partitions in topics], **more}


def end_of_epoch(*rows, current=-1):
    """A row is a topic, a partition and a leader epoch."""
    topics = _by_topic(
        (topic, {'partition': index, 'leader_epoch': epoch,
                 'current_leader_epoch': current})
        for topic, index, epoch in rows)
    return {'replica_id': -1, 'topics': [
        {'topic': topic.name, 'partitions': partitions}
        for topic, partitions in topics]}


def delete_records(*rows):
    """A row is a topic, a partition and the new log start."""
    topics = _by_topic((topic, {'partition_index': index, 'offset': offset})
                       for topic, index, offset in rows)
    return {'timeout_ms': TIMEOUT_MS, 'topics': [
        {'name': topic.name, 'partitions': partitions}
        for topic, partitions in topics]}


def commit(group, *rows, each=None, generation=-1, **more):
    """A row is a topic, a partition and an offset. `each` has more fields."""
    topics = _by_topic(
        (topic, {'partition_index': index, 'committed_offset': offset,
                 **(each or {})})
        for topic, index, offset in rows)
    return {'group_id': group, 'generation_id_or_member_epoch': generation,
            'topics': [{'name': topic.name, 'topic_id': topic.id,
                        'partitions': partitions}
                       for topic, partitions in topics], **more}


def committed(group, *rows, **member):
    """A row is a topic and a partition. Without rows, it asks for all."""
    topics = [{'name': topic.name, 'topic_id': topic.id,
               'partition_indexes': indexes}
              for topic, indexes in _by_topic(rows)]
    by_name = [{'name': topic['name'],
                'partition_indexes': topic['partition_indexes']}
               for topic in topics]
    return {'group_id': group, 'topics': by_name or None, 'groups': [
        {'group_id': group, 'topics': topics or None, **member}]}


def delete_offsets(group, *rows):
    """A row is a topic and a partition."""
    return {'group_id': group, 'topics': [
        {'name': topic.name,
         'partitions': [{'partition_index': index} for index in indexes]}
        for topic, indexes in _by_topic(rows)]}


def acknowledgements(*rows):
    """Returns the topics of ShareFetch or ShareAcknowledge.

    A row is a topic, a partition, and any number of batches. A batch is the
    first offset, the last offset and the types.
    """
    topics = _by_topic(
        (topic, {'partition_index': index, 'acknowledgement_batches': [
            {'first_offset': first, 'last_offset': last,
             'acknowledge_types': types} for first, last, *types in batches]})
        for topic, index, *batches in rows)
    return [{'topic_id': topic.id, 'partitions': partitions}
            for topic, partitions in topics]


def subscription(*topics):
    """Returns the metadata of a consumer in a classic group, in version 0."""
    names = [struct.pack('>h', len(topic.name)) + topic.name.encode()
             for topic in topics]
    return struct.pack('>hi', 0, len(names)) + b''.join(names) + b'\xff' * 4


def join(group, **more):
    return {'group_id': group, 'session_timeout_ms': 120_000,
            'rebalance_timeout_ms': 120_000, 'protocol_type': 'test',
            'protocols': [{'name': 'first', 'metadata': b'data'}], **more}


def partition_of(response):
    """Returns the only partition in a response."""
    topic, = response.get('responses') or response.topics
    partition, = topic.get('partition_responses') or topic.partitions
    return partition
