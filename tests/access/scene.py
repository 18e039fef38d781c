"""The resources on which the walk calls, and the form of its cases."""

import base64
import copy
import dataclasses
import uuid

from access.secure_cluster import (
    CONTROLLER,
    HOME,
    OTHER,
    Right,
    avro,
    on_cluster,
)
from harness.commands import wait_for
from kafka.answers.messages import Topic

# No user has a right for the resources whose names begin with this.
HIDDEN = 'concealed'
# The attributes of Scene that are names, and their types.
_TYPES = {'topic': 'topic', 'output': 'topic', 'spare': 'topic',
          'group': 'group', 'missing': 'group', 'queue': 'group',
          'id': 'transactional_id',
          'subject': 'subject', 'sketch': 'subject'}
# The schemas of the subjects `subject` and `sketch`.
SCHEMA, SKETCH = avro('Entry'), avro('Outline')
LETTER_TOPIC = 'errors.deadletterqueue.topic.name'
NO_LETTERS = {LETTER_TOPIC: ''}
READS_SUBJECT = 'read subject|write subject'


@dataclasses.dataclass
class Case:
    method: str
    # For example 'read group, create spare|create cluster'. A resource is the
    # cluster or a name of Scene. Either side of | suffices.
    needs: str = ''
    # Gets the Scene. Returns the fields, or the frames of a stream.
    request: object = lambda _: {}
    # A method of Scene that runs first.
    after: object = None
    # The frame that shows that a stream works.
    until: str | None = None
    # A call that filters has this text only with the rights. It is a format
    # for the attributes of Scene.
    shows: str = ''
    # The error of an allowed call, and the errors of its repetitions.
    gives: str = ''
    again: str = ''
    # Kafka: the first version that can express the request.
    since: int = 0


class Scene:
    """The group, transaction and subject are linked to hidden resources."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.admin = cluster.admin()
        self.topic, self.output, self.spare = 'orders', 'invoices', 'drafts'
        self.topic_id = cluster.create_topic(self.topic)
        self.topic_uuid = kafka_id(self.topic_id)
        self.spare_id = None
        self.transaction = None
        self._acls = []
        cluster.create_topic(self.output, settings=[
            {'key': 'cleanup.policy', 'value': 'compact,delete'}])
        cluster.create_topic(HIDDEN)
        self.group = cluster.create_group('billing', self.topic, HIDDEN)
        self.hidden_group = cluster.create_group(HIDDEN, self.topic, HIDDEN)
        self.missing = 'never-created'
        self.queue, self.token = 'chores', ''
        self.create_queue()
        cluster.eventually('CreateQueue', queue=HIDDEN + '-queue',
                           topics=[self.topic], settings=NO_LETTERS)
        self.id = cluster.create_transactional_id('payment')
        cluster.create_transactional_id(HIDDEN)
        self.subject, self.sketch = 'ledger', 'sketch'
        self.schema = cluster.register(self.subject, SCHEMA)
        cluster.register(HIDDEN, SCHEMA)
        cluster.register(HIDDEN + '-user', avro(HIDDEN, Entry=self.subject))
        self.set_levels()
        # Brokers take their blocks of producer ids, and coordinators load.
        for node in cluster.brokers:
            cluster.eventually('InitProducer', node)
        cluster.eventually('ListGroups')
        cluster.eventually('ListTransactions')

    def names(self):
        return [getattr(self, each) for each in _TYPES]

    def absent(self):
        """Returns the scene with names in upper case, which do not exist."""
        other = copy.copy(self)
        for each in _TYPES:
            setattr(other, each, getattr(self, each).upper())
        return other

    def rights(self, case):
        """Returns the alternatives for each right that the case needs."""
        def parse(operation, resource):
            if resource == 'cluster':
                return on_cluster(operation)
            return Right(operation, _TYPES[resource], getattr(self, resource))
        return [[parse(*each.split()) for each in need.split('|')]
                for need in case.needs.split(',') if need]

    @property
    def ref(self):
        return {'name': self.topic}

    @property
    def kafka_topic(self):
        return Topic(self.topic, self.topic_uuid)

    @property
    def producer(self):
        return {key: self.transaction[key]
                for key in ('producer_id', 'producer_epoch')}

    @property
    def transaction_ref(self):
        return {'transactional_id': self.id, **self.producer}

    def drop_spare(self):
        if not self.admin.attempt('DescribeTopic',
                                  topic={'name': self.spare}).errors:
            self.cluster.change('DeleteTopics',
                                topics=[{'topic': {'name': self.spare}}])

    def create_spare(self):
        self.drop_spare()
        self.spare_id = self.cluster.create_topic(
            self.spare, settings=[{'key': 'retention.ms', 'value': '-1'}])

    def create_queue(self):
        self.cluster.eventually('CreateQueue', queue=self.queue,
                                topics=[self.topic, HIDDEN],
                                settings=NO_LETTERS)

    def rewind_queue(self):
        """Leaves only the records of the visible topic to be delivered."""
        self.create_queue()
        for topic, position in ((HIDDEN, 'end'), (self.topic, 'start')):
            self.admin.call('ResetQueue', queue=self.queue, topic=topic,
                            position={position: True})

    def lease(self):
        self.rewind_queue()
        self.token = self.admin.call(
            'Receive', queue=self.queue, lease_ms=600_000).deliveries[0].token

    def set_levels(self):
        for subject in (self.subject, HIDDEN):
            self.admin.call('AlterSchemaSettings', subject=subject,
                            level='COMPATIBILITY_LEVEL_FULL',
                            mode='SCHEMA_MODE_READWRITE')

    def drop_sketch(self):
        self.admin.call('AlterSchemaSettings', subject=self.sketch,
                        mode='SCHEMA_MODE_READWRITE')
        for permanent in (False, True):
            self.admin.attempt('DeleteSchemas', subject=self.sketch,
                               permanent=permanent)

    def create_sketch(self):
        self.drop_sketch()
        self.cluster.register(self.sketch, SKETCH)

    def hide_sketch(self):
        self.create_sketch()
        self.admin.call('DeleteSchemas', subject=self.sketch)

    def prepare_import(self):
        self.drop_sketch()
        self.admin.call('AlterSchemaSettings', subject=self.sketch,
                        mode='SCHEMA_MODE_IMPORT')

    def begin(self):
        self.transaction = self.cluster.begin_transaction(
            self.id, self.output, HIDDEN)
        self.cluster.eventually(
            'AddOffsets', transaction=self.transaction, group=self.hidden_group,
            offsets=[{'topic': HIDDEN}])

    def join(self):
        """Adds the static member "member", which outlives its stream.

        It has the topic, and has not yet released the hidden one.
        """
        with self.admin.open('JoinSession', {'join': {
                'group': self.group, 'member_id': 'member',
                'instance_id': 'member', 'session_timeout_ms': 600_000,
                'subscription': {'topics': [self.topic, HIDDEN]}}}) as stream:
            assert not stream.read('assignment').errors
            stream.send(subscribe={'topics': [self.topic]})
            assert not stream.read('assignment').errors

    def remove_members(self):
        def is_empty():
            found = self.admin.attempt('DescribeGroup', group=self.group)
            members = [] if found.errors else found.message.members
            for member in members:
                # It may leave by itself at the same time.
                self.admin.attempt('RemoveMember', group=self.group,
                                   member=member.member_id)
            return not members
        wait_for('an empty group', is_empty)

    def replace_acls(self, acls):
        old, self._acls = self._acls, acls
        if removed := [each for each in old if each not in acls]:
            self.cluster.change('DeleteAcls', filters=removed)
        if added := [each for each in acls if each not in old]:
            self.cluster.change('CreateAcls', acls=added)

    def end_transactions(self):
        """Also waits for their markers, which change the state."""
        self.cluster.eventually('AbortTransaction', transactional_id=self.id)
        wait_for('the end of transactions', lambda: not self.cluster.eventually(
            'ListTransactions', unfinished_only=True).transactions)

    def reset_group(self):
        self.remove_members()
        self.admin.call('CommitOffsets', group=self.group,
                        offsets=[{'topic': self.topic}, {'topic': HIDDEN}])

    def await_queue(self):
        """Returns the partitions of the queue."""
        # The description names an open transaction as an obstacle.
        def attempt():
            reply = self.admin.attempt('DescribeQueue', queue=self.queue)
            return reply.errors <= {'TRANSACTION_BUSY'} and reply
        return wait_for('the queue', attempt).message.partitions

    def state(self):
        """Returns what a refused call must not change."""
        call = self.admin.call
        logs = [call('ListOffsets', topic={'name': name}).partitions[0]
                for name in (self.topic, self.output)]
        return [self.cluster.version(CONTROLLER),
                [(log.log_start, log.log_end) for log in logs],
                call('DescribeGroup', group=self.group).group_epoch,
                call('GetOffsets', group=self.group),
                [(part.start_offset, part.next_offset, part.accepted)
                 for part in self.await_queue()],
                call('DescribeTransaction', transactional_id=self.id),
                [self.cluster.admin(node).call('GetLogLevels')
                 for node in (HOME, OTHER, CONTROLLER)]]


def kafka_id(topic_id):
    return uuid.UUID(bytes=base64.urlsafe_b64decode(topic_id + '=='))
