"""Groups of KIP-848.

Assignors may choose different partitions, so only their numbers are compared.
"""

from harness.commands import wait_for
from kafka.answers import messages
from kafka.answers.messages import commit, committed, delete_offsets
from kafka.answers.script import sequence
from kafka.answers.sequences import classic_groups

API = 'ConsumerGroupHeartbeat'
APIS = (API, 'ConsumerGroupDescribe')


def _count(topics):
    return sum(len(topic['partitions']) for topic in topics)


class Member:
    """A client of the group 'g'. Its name is its member id."""

    def __init__(self, s, name, *topics, **join):
        self.s, self.id, self.epoch = s, name, 0
        # The last assignment that it has received.
        self.assigned = []
        self.join_fields = {
            'rebalance_timeout_ms': 120_000, 'topic_partitions': [],
            'subscribed_topic_names': [topic.name for topic in topics], **join}

    def fields(self, **more):
        return {'group_id': self.s.name('g'), 'member_id': self.id,
                'member_epoch': self.epoch, **more}

    def accept(self, answer):
        if answer.error_code == 0:
            self.epoch = answer.member_epoch
            if answer.assignment is not None:
                self.assigned = answer.assignment.topic_partitions

    def probe(self, label, **more):
        """Sends a heartbeat that does not change this object."""
        answer = self.s.ask(label, API, omit=['topic_partitions'],
                            **self.fields(**more))
        if answer is not None and answer.assignment is not None:
            self.s.answers[label]['assignment'] = _count(
                answer.assignment.topic_partitions)
        return answer

    def beat(self, label, **more):
        answer = self.probe(label, **more)
        self.accept(answer)
        return answer

    def join(self, label, **more):
        return self.beat(label, **{'member_epoch': 0, **self.join_fields,
                                   **more})

    def acknowledge(self, label):
        self.beat(label, topic_partitions=self.assigned)

    def settle(self, count, **more):
        """Sends heartbeats until the member has `count` partitions."""
        def has_them():
            had = _count(self.assigned)
            self.accept(self.s.call(API, **self.fields(
                topic_partitions=self.assigned, **more)))
            return had == _count(self.assigned) == count
        wait_for(f'{count} partitions', has_them)

    def commit(self, label, topic, partition=0, **more):
        answer = self.s.connection.call(
            'OffsetCommit', self.s.version('OffsetCommit'), **commit(
                self.s.name('g'), (topic, partition, 1),
                **{'member_id': self.id, 'generation': self.epoch, **more}))
        self.s.note(label,
                    {'error_code': messages.partition_of(answer).error_code})

    def partitions(self):
        return sorted(index for topic in self.assigned
                      for index in topic.partitions)


def describe(s, label, **more):
    group, = s.ask(label, 'ConsumerGroupDescribe', omit=['partitions'],
                   group_ids=[s.name('g')], **more).groups
    s.note(f'{label}: assigned and target', {
        member.member_id: [_count(member.assignment.topic_partitions),
                           _count(member.target_assignment.topic_partitions)]
        for member in group.members})


def pair(s, topic, **join):
    """Returns two members that have two partitions each."""
    a, b = Member(s, 'a', topic, **join), Member(s, 'b', topic)
    a.join('a joins')
    b.join('b joins')
    a.settle(2)
    b.settle(2)
    return a, b


@sequence(*APIS)
def reconciliation(s):
    topic = s.topic(partitions=4)
    a, b = Member(s, 'a', topic, rack_id='r'), Member(s, 'b', topic)
    describe(s, 'unknown group')
    a.join('a joins')
    a.acknowledge('a acknowledges')
    a.beat('no change')
    a.beat('a full request', **{**a.join_fields,
                                'topic_partitions': a.assigned})
    describe(s, 'stable', include_authorized_operations=True)
    s.ask('described as classic', 'DescribeGroups', groups=[s.name('g')],
          omit=['members'])
    everything, first_epoch = a.assigned, a.epoch
    b.join('b joins')
    describe(s, 'reconciling')
    a.beat('a must revoke')
    a.beat('a still owns all', topic_partitions=everything)
    a.beat('a does not report')
    b.beat('b waits')
    a.acknowledge('a has revoked')
    b.beat('b gets the partitions')
    b.acknowledge('b acknowledges')
    s.note('each partition has one owner',
           sorted(a.partitions() + b.partitions()))
    describe(s, 'stable with two')
    a.probe('previous epoch with its partitions', member_epoch=first_epoch,
            topic_partitions=a.assigned)
    s.ask('delete with members', 'DeleteGroups', groups_names=[s.name('g')])
    b.beat('b leaves', member_epoch=-1)
    a.beat('a gets all')
    a.beat('a leaves', member_epoch=-1)
    describe(s, 'empty')
    a.probe('heartbeat after leaving', member_epoch=first_epoch)
    a.probe('leave again', member_epoch=-1)
    s.ask('delete', 'DeleteGroups', groups_names=[s.name('g')])
    describe(s, 'deleted')


@sequence(*APIS)
def fencing(s):
    topic = s.topic(partitions=4)
    a = Member(s, 'a', topic)
    a.join('a joins')
    everything, first_epoch = a.assigned, a.epoch
    b = Member(s, 'b', topic)
    b.join('b joins')
    a.settle(2)
    a.probe('future epoch', member_epoch=a.epoch + 1)
    a.probe('previous epoch without a report', member_epoch=first_epoch)
    a.probe('previous epoch with revoked partitions', member_epoch=first_epoch,
            topic_partitions=everything)
    a.probe('unknown member', member_id='m')
    a.probe('unknown group', group_id=s.name('unknown'))
    a.probe('leave an unknown group', group_id=s.name('unknown'),
            member_epoch=-1)
    a.beat('the member has stayed')
    a.join('join again with the same id')
    describe(s, 'two members')


@sequence(*APIS)
def invalid_heartbeats(s):
    topic = s.topic()
    a = Member(s, 'a', topic)
    for label, fields in {
            'empty group id': {'group_id': ''},
            'blank group id': {'group_id': ' '},
            'empty member id': {'member_id': ''},
            'empty instance id': {'instance_id': ''},
            'empty rack': {'rack_id': ''},
            'no rebalance timeout': {'rebalance_timeout_ms': -1},
            'no subscription': {'subscribed_topic_names': None},
            'empty subscription': {'subscribed_topic_names': []},
            'invalid topic name': {'subscribed_topic_names': ['a b']},
            'null partitions': {'topic_partitions': None},
            'owned partitions': {'topic_partitions': [
                {'topic_id': topic.id, 'partitions': [0]}]},
            'unknown assignor': {'server_assignor': 'nonsense'},
            'range': {'server_assignor': 'range'},
            'uniform': {'server_assignor': 'uniform'},
            'invalid pattern': {'subscribed_topic_regex': '('},
            'epoch -3': {'member_epoch': -3},
            'epoch -2 without an instance': {'member_epoch': -2},
    }.items():
        s.ask(label, API, omit=['member_epoch'], **{
            'group_id': s.name(label), 'member_id': 'a', **a.join_fields,
            **fields})
    s.ask('describe several', 'ConsumerGroupDescribe', omit=['members'],
          group_ids=[s.name('range'), s.name('unknown'), s.name('uniform')])
    s.ask('describe an empty id', 'ConsumerGroupDescribe', group_ids=[''])
    s.ask('describe none', 'ConsumerGroupDescribe')


@sequence(*APIS)
def subscriptions(s):
    topic, other = s.topic(partitions=2), s.topic('u')
    a = Member(s, 'a', topic, s.missing('later'))
    a.join('join')
    a.beat('add a topic', subscribed_topic_names=[
        topic.name, other.name, s.name('later')])
    a.beat('remove a topic',
           subscribed_topic_names=[other.name, s.name('later')])
    a.acknowledge('revoked')
    s.topic('later', 2)
    a.settle(3)
    s.call('CreatePartitions', timeout_ms=30_000, topics=[
        {'name': other.name, 'count': 3, 'assignments': None}])
    a.settle(5)
    s.call('DeleteTopics', topics=[{'name': other.name}], timeout_ms=30_000)
    a.settle(2)
    describe(s, 'after changes of topics')
    a.beat('no topics', subscribed_topic_names=[])
    a.acknowledge('all revoked')


@sequence()
def patterns(s):
    s.topic('p1', 2)
    s.topic('p1x', 8)
    named = s.topic('q')
    a = Member(s, 'a', named, subscribed_topic_regex=s.name('p.'))
    # Kafka resolves the pattern after it has answered.
    a.accept(s.call(API, **a.fields(**a.join_fields)))
    a.settle(3)
    describe(s, 'the pattern matches whole names')
    a.probe('invalid pattern', subscribed_topic_regex='[')
    a.settle(1, subscribed_topic_regex='')
    describe(s, 'without the pattern')


@sequence(*APIS)
def static_consumers(s):
    topic = s.topic(partitions=4)
    a, b = pair(s, topic, instance_id='one')
    new = Member(s, 'c', topic, instance_id='one')
    new.join('the instance is in use')
    b.probe('the instance of another', instance_id='one')
    b.probe('an unknown instance', instance_id='two')
    a.probe('away', member_epoch=-2, instance_id='one')
    describe(s, 'while it is away')
    b.beat('the other member keeps its partitions')
    new.join('it returns')
    s.note('with the same partitions', new.partitions() == a.partitions())
    a.probe('the old id', instance_id='one')
    a.probe('the old id without the instance')
    new.beat('it leaves for good', member_epoch=-1, instance_id='one')
    b.beat('the other member gets all')


@sequence()
def revocation_timeout(s):
    topic = s.topic(partitions=2)
    a = Member(s, 'a', topic, rebalance_timeout_ms=500)
    b = Member(s, 'b', topic)
    a.join('a joins')
    b.join('b joins')
    s.call(API, **a.fields())
    b.settle(2)
    a.probe('a was removed')


@sequence('OffsetCommit')
def commits_of_consumers(s):
    topic, other, group = s.topic(partitions=4), s.topic('u'), s.name('g')
    a, b = pair(s, topic)
    own = a.partitions()[0]
    a.commit('its partition', topic, own)
    if s.version('OffsetCommit') < 9:
        return
    a.commit('a partition of another member', topic, b.partitions()[0])
    a.commit('a topic without subscription', other)
    a.commit('previous epoch, its partition', topic, own,
             generation=a.epoch - 1)
    a.commit('previous epoch, a revoked partition', topic, b.partitions()[0],
             generation=a.epoch - 1)
    a.commit('future epoch', topic, own, generation=a.epoch + 1)
    a.commit('epoch -1', topic, own, generation=-1)
    a.commit('unknown member', topic, own, member_id='m')
    a.commit('no member', topic, own, member_id='', generation=-1)
    for label, member, epoch in (
            ('member', 'a', a.epoch), ('old epoch', 'a', a.epoch - 1),
            ('future epoch', 'a', a.epoch + 1), ('unknown member', 'm', 1),
            ('no member', None, -1)):
        s.ask(f'fetch, {label}', 'OffsetFetch', **committed(
            group, (other, 0), member_id=member, member_epoch=epoch))
    s.ask('delete offsets', 'OffsetDelete',
          **delete_offsets(group, (topic, 0), (other, 0)))


@sequence()
def changes_of_protocol(s):
    topic, group = s.topic(), s.name('g')
    s.call('OffsetCommit', **commit(group, (topic, 0, 5)))
    new = Member(s, 'a', topic)
    new.join('join a group that has only offsets')
    old = classic_groups.Member(s, 'b', protocol_type='connect')
    old.try_join('another type joins')
    old.heartbeat('classic heartbeat', member_id='a')
    new.beat('leave', member_epoch=-1)
    old.join('a classic member joins the empty group')
    old.sync('sync')
    describe(s, 'a classic group')
    new.join('join a classic group of another type')
    old.leave('the classic member leaves')
    new.join('join the empty classic group')
    s.ask('the offsets have stayed', 'OffsetFetch', **committed(group))
    consumer = classic_groups.Member(s, 'c', protocol_type='consumer')
    consumer.offer('range', metadata=messages.subscription(topic))
    consumer.try_join('a classic consumer joins')
