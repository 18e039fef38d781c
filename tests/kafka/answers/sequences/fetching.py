"""Fetch and its sessions, lookups of offsets, and DeleteRecords."""

import time

from kafka.answers import messages
from kafka.answers.batches import TIME, batch
from kafka.answers.messages import Topic, delete_records, fetch, list_offsets
from kafka.answers.script import sequence

# Offsets 0-1, 2-4 and 5. Their timestamps do not rise steadily.
STORED = [batch([TIME + 10, TIME + 20]),
          batch([TIME + 30, TIME + 60, TIME + 40], codec='gzip'),
          batch([TIME + 50])]


def _filled(s):
    """Returns a topic whose partitions 0 and 1 have records, and 2 has none."""
    topic = s.topic(partitions=3)
    for partition in (0, 1):
        s.store(topic, partition, *STORED)
    return topic


def _absent(s, topic, value):
    return {'unknown topic': (s.missing(), 0, value),
            'invalid name': (Topic('a b'), 0, value),
            'unknown partition': (topic, 3, value),
            'negative partition': (topic, -1, value)}.items()


@sequence('Fetch')
def positions(s):
    topic = _filled(s)
    for offset in (0, 3, 5, 6, 7, -1, 2**63 - 1):
        s.ask(f'offset {offset}', 'Fetch', **fetch((topic, 0, offset)))
    s.ask('empty partition', 'Fetch', **fetch((topic, 2, 0)))
    s.ask('no topics', 'Fetch', **fetch())
    for label, row in _absent(s, topic, 0):
        s.ask(label, 'Fetch', **fetch(row, (topic, 0, 5)))
    s.ask('a partition twice', 'Fetch', **fetch((topic, 0, 6), (topic, 0, 5)))
    last = (topic, 0, 5)
    s.ask('read committed', 'Fetch', **fetch(last, isolation_level=1))
    s.ask('read committed at the end', 'Fetch',
          **fetch((topic, 0, 6), isolation_level=1))
    s.ask('isolation level 2', 'Fetch', **fetch(last, isolation_level=2))
    s.ask('unknown rack', 'Fetch', **fetch(last, rack_id='nowhere'))
    s.ask('as a follower', 'Fetch', **fetch(
        last, replica_id=7, replica_state={'replica_id': 7}))
    for epoch in (-2, 0, 1):
        s.ask(f'leader epoch {epoch}', 'Fetch',
              **fetch(last, each={'current_leader_epoch': epoch}))
    for epoch, offset in ((0, 5), (0, 6), (0, 9), (1, 5)):
        s.ask(f'offset {offset} after epoch {epoch}', 'Fetch', **fetch(
            (topic, 0, offset), each={'last_fetched_epoch': epoch}))
    s.call('DeleteRecords', **delete_records((topic, 1, 3)))
    for offset in (2, 3):
        s.ask(f'offset {offset} with log start 3', 'Fetch',
              **fetch((topic, 1, offset)))
    s.store(topic, 2, batch(codec='zstd'))
    s.ask('zstd', 'Fetch', **fetch((topic, 2, 0)))


@sequence('Fetch')
def sizes_and_waits(s):
    topic = _filled(s)
    both = (topic, 0, 0), (topic, 1, 0)
    two = len(STORED[0]) + len(STORED[1])
    for size in (-1, 0, 1, two - 1, two):
        s.ask(f'{size} bytes of a partition', 'Fetch',
              **fetch(*both, each={'partition_max_bytes': size}))
        s.ask(f'{size} bytes of all', 'Fetch', **fetch(*both, max_bytes=size))
    s.ask('the first partition with records exceeds the limit', 'Fetch',
          **fetch((topic, 2, 0), (topic, 1, 5), (topic, 0, 5), max_bytes=1))

    def timed(label, *rows, wait_ms, **more):
        begin = time.monotonic()
        s.ask(label, 'Fetch', **fetch(*rows, max_wait_ms=wait_ms, **more))
        s.note(f'{label}: waited',
               time.monotonic() - begin > wait_ms * 0.0009)
    end = (topic, 0, 6)
    timed('nothing arrives', end, wait_ms=100, min_bytes=1)
    timed('too little', (topic, 0, 5), wait_ms=100, min_bytes=1000)
    timed('min_bytes 0', end, wait_ms=20_000)
    timed('enough', (topic, 0, 5), (topic, 1, 5), wait_ms=20_000,
          min_bytes=2 * len(STORED[2]))
    timed('an error', end, (topic, 1, 9), wait_ms=20_000, min_bytes=1)
    s.ask('an unknown partition', 'Fetch',
          **fetch(end, (topic, 9, 0), max_wait_ms=100, min_bytes=1))
    timed('no topics', wait_ms=20_000, min_bytes=1)
    s.ask('negative wait', 'Fetch', **fetch(end, max_wait_ms=-1, min_bytes=1))
    reader = s.connect()
    waiting = reader.send('Fetch', s.version('Fetch'),
                          **fetch(end, max_wait_ms=25_000, min_bytes=1))
    s.store(topic, 0, batch())
    s.receive('a record arrives', reader, waiting)


class _Session:
    def __init__(self, s, label, *rows):
        self.s = s
        self.id = s.ask(label, 'Fetch',
                        **fetch(*rows, session_epoch=0)).session_id
        self.epoch = 0

    def next(self, label, *rows, forget=(), **more):
        self.epoch += 1
        self.ask(label, self.epoch, *rows, forgotten_topics_data=[
            {'topic': topic.name, 'topic_id': topic.id, 'partitions': [index]}
            for topic, index in forget], **more)

    def ask(self, label, epoch, *rows, **more):
        return self.s.ask(label, 'Fetch', **fetch(
            *rows, session_id=self.id, session_epoch=epoch, **more))


@sequence('Fetch')
def sessions(s):
    if s.version('Fetch') < 7:
        return
    topic, missing = _filled(s), s.missing()
    session = _Session(s, 'open', (topic, 0, 6), (topic, 2, 0))
    session.next('no change')
    s.store(topic, 0, batch())
    session.next('a new record')
    session.next('the position has stayed')
    session.next('the position moves', (topic, 0, 7))
    session.next('add a partition', (topic, 1, 6))
    session.next('go back', (topic, 1, 5))
    session.next('forget it', forget=[(topic, 1)])
    session.next('forget an unknown one', forget=[(topic, 9)])
    s.call('DeleteRecords', **delete_records((topic, 0, 2)))
    session.next('a new log start')
    session.next('out of range', (topic, 2, 9))
    session.next('the error is repeated')
    session.next('in range again', (topic, 2, 0))
    session.next('add an unknown topic', (missing, 0, 0))
    session.next('it is repeated too')
    session.next('forget the unknown topic', forget=[(missing, 0)])
    session.ask('an old epoch', session.epoch)
    session.ask('a future epoch', session.epoch + 2)
    session.next('the session has stayed')
    session.next('add and forget at once', (topic, 1, 5), forget=[(topic, 1)])
    session.ask('close', -1, (topic, 0, 7))
    session.next('after the close')

    session = _Session(s, 'open again', (topic, 0, 7), (topic, 1, 6))
    for partition in (0, 1):
        s.store(topic, partition, batch())
    for turn in ('first', 'second', 'third'):
        session.next(f'one batch fits: {turn}', max_bytes=1)
    session.next('forget all', forget=[(topic, 0), (topic, 1)])
    session.next('after all were forgotten')

    session = _Session(s, 'open a third', (topic, 2, 0))
    session.ask('replace it', 0, (topic, 2, 0))
    session.next('the replaced session')
    s.ask('an epoch without a session', 'Fetch',
          **fetch((topic, 2, 0), session_epoch=1))
    s.ask('close an unknown session', 'Fetch',
          **fetch((topic, 2, 0), session_id=7, session_epoch=-1))
    s.ask('open without partitions', 'Fetch', **fetch(session_epoch=0))

    session = _Session(s, 'open a fourth', (topic, 2, 0))
    s.call('DeleteTopics', topics=[{'name': topic.name}], timeout_ms=30_000)
    session.next('the topic was deleted')


@sequence()
def sessions_in_other_forms(s):
    topic = s.topic()
    session = _Session(s, 'open', (topic, 0, 0))
    s.receive('names after ids', s.connection, s.connection.send(
        'Fetch', 12, session_id=session.id, session_epoch=1))
    session = _Session(s, 'open again', (topic, 0, 0))
    s.connection = s.connect()
    session.next('another connection')


@sequence('ListOffsets')
def lookups(s):
    topic = _filled(s)

    def look(label, *rows, **more):
        s.ask(label, 'ListOffsets', **list_offsets(*rows, **more))
    s.call('DeleteRecords', **delete_records((topic, 1, 3)))
    for special in range(-7, 1):
        look(f'time {special}', *[(topic, i, special) for i in range(3)])
    for later in (10, 11, 30, 35, 45, 60, 61):
        look(f'time T+{later}', *[(topic, i, TIME + later) for i in range(3)])
    latest = (topic, 0, messages.LATEST)
    for label, row in _absent(s, topic, messages.LATEST):
        look(label, row, latest)
    look('no topics')
    look('a partition twice', latest, (topic, 0, messages.EARLIEST))
    look('read committed', latest, isolation_level=1)
    look('for debugging', latest, replica_id=-2)
    look('replica 0', latest, replica_id=0)
    look('timeout 0', (topic, 0, TIME), timeout_ms=0)
    for epoch in (-2, 0, 1):
        look(f'leader epoch {epoch}', latest, epoch=epoch)
    s.call('DeleteRecords', **delete_records((topic, 0, -1)))
    for when in (-3, -2, -1, 0):
        look(f'time {when} after all were deleted', (topic, 0, when))


@sequence('OffsetForLeaderEpoch')
def ends_of_epochs(s):
    topic = _filled(s)

    def look(label, *rows, **more):
        s.ask(label, 'OffsetForLeaderEpoch',
              **messages.end_of_epoch(*rows, **more))
    s.call('DeleteRecords', **delete_records((topic, 1, -1)))
    for epoch in (-1, 0, 1):
        look(f'epoch {epoch}', *[(topic, i, epoch) for i in range(3)])
    for current in (-2, 0, 1):
        look(f'leader epoch {current}', (topic, 0, 0), current=current)
    for label, row in _absent(s, topic, 0):
        look(label, row)
    look('a partition twice', (topic, 0, 0), (topic, 0, 1))
    look('no topics')


@sequence('DeleteRecords')
def trimming(s):
    topic = _filled(s)

    def trim(label, *rows):
        s.ask(label, 'DeleteRecords', **delete_records(*rows))
    for offset in (0, 3, 2, 7, -2, 6):
        trim(f'to {offset}', (topic, 0, offset))
    trim('to the end', (topic, 1, -1), (topic, 2, -1))
    for label, row in _absent(s, topic, 0):
        trim(label, row)
    trim('no topics')
    s.ask('produce afterwards', 'Produce',
          **messages.produce((topic, 0, batch())))
    for policy in ('compact', 'compact,delete'):
        other = s.topic(policy.replace(',', '-'),
                        settings={'cleanup.policy': policy})
        s.store(other, 0, batch())
        trim(policy, (other, 0, 1))
    trim('internal topic', (Topic('__consumer_offsets'), 0, 0))
