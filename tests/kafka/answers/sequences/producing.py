"""Produce, with valid and invalid batches, and idempotence."""

import struct
import time
import zlib

from harness.commands import wait_for
from kafka.answers import batches, messages
from kafka.answers.batches import TIME, batch, record
from kafka.answers.messages import Topic, fetch, produce
from kafka.answers.script import sequence


def _end(s, topic):
    return messages.partition_of(s.call('ListOffsets', **messages.list_offsets(
        (topic, 0, messages.LATEST)))).offset


@sequence('Produce')
def valid_requests(s):
    topic, other = s.topic(partitions=2), s.topic('u')
    s.ask('acks -1', 'Produce', **produce((topic, 0, batch())))
    s.ask('acks 1', 'Produce', **produce(
        (topic, 0, batch([TIME + 5, TIME + 9, TIME])), acks=1))
    s.connection.send('Produce', s.version('Produce'),
                      **produce((topic, 0, batch()), acks=0))
    wait_for('the record of acks 0', lambda: _end(s, topic) == 5)
    s.ask('several partitions', 'Produce', **produce(
        (topic, 1, batch()), (topic, 0, batch()), (other, 0, batch())))
    s.ask('one of several fails', 'Produce', **produce(
        (topic, 1, batch()), (topic, 2, batch()), (s.missing(), 0, batch())))
    s.ask('null key and value', 'Produce',
          **produce((topic, 0, batch(key=None, value=None))))
    s.ask('a leader epoch in the batch', 'Produce',
          **produce((topic, 0, batch(leader_epoch=7))))
    for codec in batches.CODECS:
        s.ask(codec, 'Produce', **produce(
            (other, 0, batch([TIME, TIME + 1], codec=codec))))
    s.ask('stored', 'Fetch', **fetch((topic, 0, 0), (topic, 1, 0)))
    if s.version('Produce') >= 7:
        s.ask('stored codecs', 'Fetch', **fetch((other, 0, 1)))


@sequence('Produce')
def unusual_requests(s):
    topic = s.topic()
    one = (topic, 0, batch())
    offsets, = s.call('Metadata', topics=[
        {'name': '__consumer_offsets'}]).topics
    for label, fields in {
            'acks 2': produce(one, acks=2),
            'acks -2': produce(one, acks=-2),
            'no topics': produce(),
            'no partitions': {**produce(), 'topic_data': [
                {'name': topic.name, 'topic_id': topic.id}]},
            'unknown topic': produce((s.missing(), 0, batch())),
            'invalid name or no id': produce((Topic('a b'), 0, batch())),
            'unknown partition': produce((topic, 1, batch())),
            'negative partition': produce((topic, -1, batch())),
            'internal topic': produce(
                (s.known(Topic(offsets.name, offsets.topic_id)), 0, batch())),
            'timeout 0': produce(one, acks=1, timeout_ms=0),
            'negative timeout': produce(one, acks=1, timeout_ms=-1),
            'a transactional id': {**produce(one), 'transactional_id': 't'},
            'a partition twice': produce(one, one),
    }.items():
        s.ask(label, 'Produce', omit=['base_offset'], **fields)
    s.ask('an error with acks 0', 'Produce',
          **produce((topic, 1, batch()), acks=0))


def _old_message(magic):
    fields = (bytes([magic, 0]) + struct.pack('>q', TIME) * magic +
              struct.pack('>ii', -1, 60) + b'v' * 60)
    return struct.pack('>qiI', 0, len(fields) + 4, zlib.crc32(fields)) + fields


@sequence('Produce')
def invalid_batches(s):
    topic = s.topic()
    two = [TIME, TIME]
    # Null is missing here, because Kafka never answers it.
    for label, records in {
            'empty': b'',
            'ten bytes': batch()[:10],
            'half a header': batch()[:30],
            'last byte missing': batch()[:-1],
            'bytes after the batch': batch() + b'abc',
            'two batches': batch() + batch(),
            'negative length': batch(length=-1),
            'length below a header': batch(length=20),
            'wrong checksum': batch(crc=1),
            'magic 0': _old_message(0),
            'magic 1': _old_message(1),
            'magic 3': batch(magic=3),
            'no records': batch(payload=b'', count=0, last_offset_delta=-1),
            'negative count': batch(count=-1),
            'count and last offset disagree': batch(two, last_offset_delta=5),
            'base offset 5': batch(base_offset=5),
            'codec 5': batch(attributes=5),
            'control batch': batch(attributes=batches.CONTROL),
            'transactional batch': batch(attributes=batches.TRANSACTIONAL,
                                         producer=(5, 0, 0)),
            'append time from the client': batch(
                attributes=batches.APPEND_TIME),
            'producer without sequence': batch(producer=(5, 0, -1)),
            'producer without epoch': batch(producer=(6, -1, 0)),
            'sequence without producer': batch(producer=(-1, -1, 0)),
            'epoch without producer': batch(producer=(-1, 0, 0)),
            'no timestamp': batch([-1]),
            'records: fewer than the count': batch(two, payload=record()),
            'records: more than the count': batch(payload=record() + record(1)),
            'records: wrong offsets': batch(two, payload=record() + record(7)),
            'records: malformed': batch(payload=b'\x7f' * 20),
            'records: malformed gzip': batch(codec='gzip', payload=b'x' * 20),
    }.items():
        s.ask(label, 'Produce', omit=['base_offset'],
              **produce((topic, 0, records)))


@sequence('Produce')
def rules_of_topics(s):
    def send(label, topic, records, **more):
        s.ask(label, 'Produce', **produce((topic, 0, records), **more))
    now = int(time.time() * 1000)
    small = s.topic('small', settings={'max.message.bytes': '2000'})
    padding = 3000 - len(batch(value=bytes(1000)))
    send('largest batch', small, batch(value=bytes(padding)))
    send('one byte more', small, batch(value=bytes(padding + 1)))
    send('two hours ahead', small, batch([now, now + 7_200_000]))
    compacted = s.topic('compacted', settings={'cleanup.policy': 'compact'})
    send('tombstone', compacted, batch(value=None))
    send('no key', compacted, batch(
        [TIME] * 3, payload=record() + record(1, key=None) + record(2)))
    send('no key, compressed', compacted, batch(key=None, codec='gzip'))
    recent = s.topic('recent', settings={
        'message.timestamp.before.max.ms': '3600000',
        'min.insync.replicas': '2'})
    send('too old', recent, batch([now, TIME]), acks=1)
    send('min.insync.replicas above the replicas', recent, batch([now]))
    stamped = s.topic('stamped', settings={
        'message.timestamp.type': 'LogAppendTime'})
    send('append time', stamped, batch([TIME, TIME + 1]))
    s.ask('stored append time', 'Fetch', **fetch((stamped, 0, 0)))


@sequence()
def largest_timestamp(s):
    topic = s.topic()
    for label, largest in (('-1', -1), ('too small', TIME + 1),
                           ('too large', TIME + 99)):
        offset = _end(s, topic)
        s.store(topic, 0, batch([TIME, TIME + 9], max_timestamp=largest))
        s.ask(label, 'Fetch', **fetch((topic, 0, offset)))


@sequence('InitProducerId')
def init_producer_id(s):
    def init(label, **fields):
        return s.ask(label, 'InitProducerId',
                     **{'transactional_id': None, **fields})
    first = init('first', transaction_timeout_ms=60_000).producer_id
    init('second', transaction_timeout_ms=-1)
    init('with id and epoch', producer_id=first, producer_epoch=0)
    init('with an id only', producer_id=first)
    init('with an epoch only', producer_epoch=3)
    init('empty transactional id', transactional_id='')
    init('transactional id', transactional_id=s.name('t'),
         transaction_timeout_ms=60_000)


@sequence('Produce')
def idempotence(s):
    topic = s.topic(partitions=3)
    first, second, third = (
        s.call('InitProducerId', transactional_id=None).producer_id
        for _ in range(3))

    def send(label, number, count=1, epoch=0, producer=first, partition=0):
        s.ask(label, 'Produce', **produce((topic, partition, batch(
            [TIME] * count, producer=(producer, epoch, number)))))
    send('first', 0, 2)
    send('repeated', 0, 2)
    send('next', 2)
    send('gap', 4)
    send('overlap', 2, 2)
    send('part of a batch', 1)
    for number in range(3, 7):
        send(f'sequence {number}', number)
    send('repeated fifth from last', 2)
    send('repeated sixth from last', 0, 2)
    send('new epoch without sequence 0', 7, epoch=1)
    send('new epoch', 0, epoch=1)
    send('old epoch', 7)
    send('repeated in the old epoch', 6)
    send('epochs may be skipped', 0, epoch=32767)
    send('unknown producer in the middle', 40, producer=second)
    send('and its next batch', 41, producer=second)
    send('last sequence', 2**31 - 2, 2, producer=third)
    send('sequences wrap', 0, producer=third)
    s.ask('stored', 'Fetch', **fetch((topic, 0, 7)))
    s.call('DeleteRecords', **messages.delete_records((topic, 0, -1)))
    send('after all records were deleted', 42, producer=second)
    send('a gap after all records were deleted', 50, producer=second)
    send('unknown producer with an epoch', 0, epoch=4, partition=1)
    send('empty log, not sequence 0', 1, partition=2)
