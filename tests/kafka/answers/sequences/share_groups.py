"""Share groups of KIP-932.

Kafka assigns and loads partitions in the background, so a sequence repeats a
request until that has happened. Members and groups have different epochs in the
two systems, so these are not compared.
"""

from harness.commands import wait_for
from kafka.answers import messages
from kafka.answers.batches import TIME, batch
from kafka.answers.script import sequence

BEAT = 'ShareGroupHeartbeat'
APIS = ('ShareFetch', 'ShareAcknowledge')
GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
OPEN, CLOSE = 0, -1
_TEXT = 'acknowledge_error_message'
# Three records.
THREE = batch((TIME, TIME + 1, TIME + 2))


def configure(s, settings=None):
    """Lets the group 'g' begin at the start of its topics."""
    changed, = s.call('IncrementalAlterConfigs', resources=[{
        'resource_type': messages.GROUP, 'resource_name': s.name('g'),
        'configs': messages.pairs({'share.auto.offset.reset': 'earliest',
                                   **(settings or {})})}]).responses
    assert changed.error_code == 0, changed


class Worker:
    """A member of the group 'g', with a connection for its share session."""

    def __init__(self, s, name):
        self.s, self.id, self.epoch = s, name, 0
        self.assigned = 0
        self.connection = s.connect()
        self.session_epoch = OPEN

    def names(self):
        return {'group_id': self.s.name('g'), 'member_id': self.id}

    def probe(self, label, **more):
        """Sends a heartbeat that does not change this object."""
        self.s.ask(label, BEAT, omit=['assignment', 'member_epoch'],
                   **{**self.names(), 'member_epoch': self.epoch, **more})

    def settle(self, count, **more):
        """Sends heartbeats until the member has `count` partitions."""
        def has_them():
            answer = self.s.call(BEAT, **self.names(), member_epoch=self.epoch,
                                 **more)
            assert answer.error_code == 0, answer
            self.epoch = answer.member_epoch
            if answer.assignment is not None:
                self.assigned = sum(len(topic.partitions) for topic
                                    in answer.assignment.topic_partitions)
            return self.assigned == count
        wait_for(f'{count} partitions', has_them)
        return self

    def join(self, count, *topics):
        return self.settle(
            count, subscribed_topic_names=[topic.name for topic in topics])

    def leave(self):
        left = self.s.call(BEAT, **self.names(), member_epoch=-1)
        assert left.error_code == 0, left

    def send(self, label, api, rows, **more):
        """Rows are those of messages.acknowledgements."""
        fields = {**self.names(), 'share_session_epoch': self.session_epoch,
                  'topics': messages.acknowledgements(*rows), **more}
        answer = self.s.receive(label, self.connection, self.connection.send(
            api, self.s.version(api), **fields), omit=[_TEXT])
        if answer is not None and answer.error_code == 0:
            self.session_epoch = fields['share_session_epoch'] + 1
        return answer

    def fetch(self, label, *rows, **more):
        return self.send(label, 'ShareFetch', rows, **{
            'max_wait_ms': 50, 'min_bytes': 1, 'max_records': 500,
            'batch_size': 500, **more})

    def acknowledge(self, label, *rows, **more):
        self.send(label, 'ShareAcknowledge', rows, **more)

    def acquire(self, label, *rows, **more):
        """Keeps the first answer that has records."""
        def has_records():
            self.s.answers.pop(label, None)
            answer = self.fetch(label, *rows, **more)
            return any(partition.acquired_records for topic in answer.responses
                       for partition in topic.partitions)
        wait_for('records', has_records)


def working(s, *stored, settings=None):
    """Returns a topic with these batches, and a worker that has joined."""
    topic = s.topic()
    s.store(topic, 0, *stored)
    configure(s, settings)
    return topic, Worker(s, 'a').join(1, topic)


def describe(s, label, **more):
    s.ask(label, 'ShareGroupDescribe', omit=['member_epoch'],
          **{'group_ids': [s.name('g')], **more})


def offsets(s, label, *rows, group='g'):
    """A row is a topic and its partitions. Without rows, it asks for all."""
    return s.ask(label, 'DescribeShareGroupOffsets', groups=[{
        'group_id': s.name(group),
        'topics': [{'topic_name': topic.name, 'partitions': partitions}
                   for topic, *partitions in rows] or None}])


def alter(s, label, *rows, group=None):
    """A row is a topic, a partition and an offset."""
    s.ask(label, 'AlterShareGroupOffsets',
          group_id=s.name('g') if group is None else group, topics=[
              {'topic_name': topic.name, 'partitions': [
                  {'partition_index': index, 'start_offset': offset}]}
              for topic, index, offset in rows])


def delete(s, label, *topics, group=None):
    s.ask(label, 'DeleteShareGroupOffsets',
          group_id=s.name('g') if group is None else group,
          topics=[{'topic_name': topic.name} for topic in topics])


def listed(s, label, **filters):
    s.note(label, [
        [group.protocol_type, group.group_state, group.group_type]
        for group in s.call('ListGroups', **filters).groups
        if group.group_id == s.name('g')])


@sequence(BEAT, 'ShareGroupDescribe')
def share_members(s):
    topic, other = s.topic(partitions=2), s.topic('u')
    describe(s, 'unknown group')
    a = Worker(s, 'a')
    a.probe('a joins', subscribed_topic_names=[topic.name], rack_id='r')
    a.join(2, topic)
    describe(s, 'one member', include_authorized_operations=True)
    describe(s, 'several', group_ids=[s.name('g'), s.name('x'), ''])
    for types in ([], ['share'], ['Share'], ['consumer']):
        listed(s, f'types {types}', types_filter=types)
    s.ask('deleted with a member', 'DeleteGroups', groups_names=[s.name('g')])
    a.join(3, topic, other)
    s.call('CreatePartitions', timeout_ms=messages.TIMEOUT_MS,
           topics=[{'name': other.name, 'count': 2, 'assignments': None}])
    a.settle(4)
    describe(s, 'more topics and partitions')
    a.probe('a later epoch', member_epoch=a.epoch + 5)
    s.ask('a leaves', BEAT, **a.names(), member_epoch=-1)
    a.probe('after leaving')
    describe(s, 'empty')
    listed(s, 'listed without members')
    s.ask('deleted', 'DeleteGroups', groups_names=[s.name('g')])
    describe(s, 'after the deletion')


@sequence(BEAT)
def invalid_share_heartbeats(s):
    topic = s.topic()
    join = {'subscribed_topic_names': [topic.name]}
    for label, fields in {
            'no group id': {**join, 'group_id': ''},
            'no member id': {**join, 'member_id': ''},
            'empty rack': {**join, 'rack_id': ''},
            'no subscription': {},
            'no topics': {'subscribed_topic_names': []},
            'epoch -2': {**join, 'member_epoch': -2},
            'a missing topic': {'subscribed_topic_names': [s.name('x')]},
            'an invalid topic': {'subscribed_topic_names': ['a b']},
            'unknown member': {'member_id': 'x', 'member_epoch': 1},
            'unknown member leaves': {'member_id': 'x', 'member_epoch': -1},
            'unknown member with topics': {**join, 'member_id': 'y',
                                           'member_epoch': 1},
    }.items():
        Worker(s, 'a').probe(label, **fields)


@sequence()
def share_and_consumer_groups(s):
    topic, worker = working(s)
    worker.leave()
    s.ask('a classic member joins', 'JoinGroup', omit=['member_id'],
          **messages.join(s.name('g')))
    s.ask('a consumer joins', 'ConsumerGroupHeartbeat', **worker.names(),
          rebalance_timeout_ms=1000, topic_partitions=[],
          subscribed_topic_names=[topic.name])
    s.ask('a commit', 'OffsetCommit',
          **messages.commit(s.name('g'), (topic, 0, 1)))
    s.ask('described as a consumer group', 'ConsumerGroupDescribe',
          group_ids=[s.name('g')])
    name = s.name('c')
    s.call('OffsetCommit', **messages.commit(name, (topic, 0, 1)))
    Worker(s, 'b').probe('a worker joins', group_id=name,
                         subscribed_topic_names=[topic.name])
    describe(s, 'described as a share group', group_ids=[name])
    offsets(s, 'its offsets', group='c')
    alter(s, 'altered', (topic, 0, 0), group=name)
    delete(s, 'deleted', topic, group=name)


@sequence(*APIS)
def share_deliveries(s):
    topic, a = working(s, THREE, THREE,
                       settings={'share.delivery.count.limit': '2'})
    a.acquire('all records', (topic, 0))
    a.fetch('nothing further')
    a.acknowledge('each type', (topic, 0, (0, 3, ACCEPT, RELEASE, REJECT, GAP)))
    a.acquire('the released record')
    a.acknowledge('accepted twice', (topic, 0, (0, 0, ACCEPT)))
    a.acknowledge('not delivered', (topic, 0, (9, 9, ACCEPT)))
    a.acknowledge('partly finished', (topic, 0, (3, 4, ACCEPT)))
    a.fetch('the last delivery is released', (topic, 0, (1, 1, RELEASE)))
    b = Worker(s, 'b').join(1, topic)
    b.fetch('another worker', (topic, 0))
    b.acknowledge('a record of another worker', (topic, 0, (4, 4, ACCEPT)))
    a.acknowledge('the session ends', (topic, 0, (4, 4, ACCEPT)),
                  share_session_epoch=CLOSE)
    b.acquire('its record returns')
    s.store(topic, 0, THREE)
    b.fetch('a result and new records', (topic, 0, (5, 5, ACCEPT)),
            max_wait_ms=5000)
    b.connection.socket.close()
    Worker(s, 'c').join(1, topic).acquire('after a lost connection', (topic, 0))


@sequence(*APIS)
def share_limits(s):
    topic, a = working(s, THREE, THREE, THREE, THREE)
    a.acquire('two records', (topic, 0), max_records=2)
    a.acquire('one byte', max_bytes=1)
    a.fetch('no records', max_records=0)
    if s.version('ShareFetch') < 2:
        return
    a.acquire('exactly two records', max_records=2, share_acquire_mode=1)
    renewal = topic, 0, (0, 1, RENEW)
    a.acknowledge('a renewal', renewal, is_renew_ack=True)
    a.acknowledge('a renewal without its flag', renewal)
    a.fetch('a renewal in a fetch', renewal, is_renew_ack=True, max_wait_ms=0,
            min_bytes=0, max_bytes=0, max_records=0, batch_size=0)
    configure(s, {'share.renew.acknowledge.enable': 'false'})
    a.acknowledge('renewals are disabled', renewal, is_renew_ack=True)
    a.fetch('a renewal that asks for records', renewal, is_renew_ack=True)


@sequence(*APIS)
def share_sessions(s):
    topic, a = working(s, THREE)
    accepted = topic, 0, (0, 0, ACCEPT)
    for epoch in (1, CLOSE):
        a.fetch(f'fetch {epoch} without a session', share_session_epoch=epoch)
        a.acknowledge(f'acknowledge {epoch} without a session',
                      share_session_epoch=epoch)
    a.acknowledge('an acknowledgement opens', accepted)
    a.fetch('a first fetch acknowledges', accepted)
    for label, fields in {'null group': {'group_id': None},
                          'null member': {'member_id': None},
                          'empty member': {'member_id': ''}}.items():
        a.fetch(label, **fields)
        a.acknowledge(f'acknowledge: {label}', share_session_epoch=1, **fields)
    a.fetch('no partitions')
    a.acquire('a partition is added', (topic, 0))
    for epoch in (a.session_epoch + 1, -2):
        label = 'a wrong epoch' if epoch > 0 else 'epoch -2'
        a.fetch(label, share_session_epoch=epoch)
        a.acknowledge(f'acknowledge: {label}', share_session_epoch=epoch)
    a.fetch('another member', member_id='b')
    a.fetch('opened again', (topic, 0), share_session_epoch=OPEN)
    a.acknowledge('it has kept its records', accepted)
    a.fetch('forgotten', forgotten_topics_data=[
        {'topic_id': topic.id, 'partitions': [0]}])
    s.store(topic, 0, THREE)
    a.fetch('its new records')
    a.acquire('added again', (topic, 0))
    a.fetch('a fetch closes', (topic, 0, (1, 1, ACCEPT)),
            share_session_epoch=CLOSE)
    a.fetch('after the end', share_session_epoch=1)
    a.fetch('unknown partition', (topic, 7))
    a.fetch('unknown topic', (s.missing(), 0))


@sequence(*APIS)
def invalid_acknowledgements(s):
    topic, a = working(s, THREE, THREE)
    a.acquire('all records', (topic, 0))
    for label, batches in {
            'reversed': [(1, 0, ACCEPT)],
            'descending': [(2, 2, ACCEPT), (0, 0, ACCEPT)],
            'overlapping': [(0, 2, ACCEPT), (1, 3, ACCEPT)],
            'no type': [(0, 0)],
            'too few types': [(0, 2, ACCEPT, ACCEPT)],
            'type -1': [(0, 0, -1)],
            'type 5': [(0, 0, 5)],
            'no batches': [],
    }.items():
        a.acknowledge(label, (topic, 0, *batches))
    a.fetch('in a fetch', (topic, 0, (1, 0, ACCEPT)))
    a.acknowledge('unknown partition', (topic, 7, (0, 0, ACCEPT)))
    a.acknowledge('nothing has changed', (topic, 0, (0, 5, ACCEPT)))
    a.acknowledge('unknown topic', (s.missing(), 0, (0, 0, ACCEPT)))


@sequence('DescribeShareGroupOffsets')
def share_offsets(s):
    topic, a = working(s, THREE, THREE)
    other, missing = s.topic('u'), s.missing()
    offsets(s, 'unknown group', group='x')
    offsets(s, 'a topic of an unknown group', (topic, 0), group='x')
    delete(s, 'deleted in an unknown group', topic, group=s.name('x'))
    a.acquire('all records', (topic, 0))
    a.acknowledge('some are accepted',
                  (topic, 0, (0, 1, ACCEPT), (3, 3, ACCEPT)))
    offsets(s, 'all topics')
    offsets(s, 'named', (topic, 0), (other, 0), (missing, 0))
    alter(s, 'altered with a member', (topic, 0, 1))
    delete(s, 'deleted with a member', topic)
    a.acknowledge('the session ends', share_session_epoch=CLOSE)
    a.leave()
    alter(s, 'altered', (topic, 0, 4), (other, 0, 0), (missing, 0, 0))
    alter(s, 'unknown partition', (topic, 7, 0))
    alter(s, 'no group id', (topic, 0, 0), group='')
    offsets(s, 'after the change')
    delete(s, 'deleted', other, missing)
    delete(s, 'deleted again', other)
    delete(s, 'deleted without a group id', other, group='')
    offsets(s, 'after the deletion')
    alter(s, 'a new group', (topic, 0, 2), group=s.name('new'))
    offsets(s, 'of the new group', group='new')


@sequence()
def share_settings(s):
    resource = {'resource_type': messages.GROUP, 'resource_name': s.name('g')}
    values = {'share.auto.offset.reset': 'by_duration:PT1H',
              'share.isolation.level': 'read_committed',
              'share.record.lock.duration.ms': '20000',
              'share.delivery.count.limit': '3',
              'share.partition.max.record.locks': '500',
              'share.session.timeout.ms': '50000',
              'share.heartbeat.interval.ms': '6000',
              'share.renew.acknowledge.enable': 'false'}

    def change(label, settings):
        s.ask(label, 'IncrementalAlterConfigs',
              resources=[{**resource, 'configs': messages.pairs(settings)}])

    def show(label):
        s.ask(label, 'DescribeConfigs', omit=['synonyms'],
              resources=[{**resource, 'configuration_keys': list(values)}])

    show('defaults')
    change('all', values)
    show('changed')
    change('assignment interval', {'share.assignment.interval.ms': '500'})
    change('offloading', {'share.assignor.offload.enable': 'true'})
    for name in ('share.auto.offset.reset', 'share.isolation.level',
                 'share.delivery.count.limit', 'share.unknown'):
        change(f'invalid {name}', {name: 'x'})
