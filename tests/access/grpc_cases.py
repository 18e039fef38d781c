"""A request for each RPC, and the rights that it needs."""

import uuid

from access.scene import (
    LETTER_TOPIC,
    READS_SUBJECT,
    SCHEMA,
    SKETCH,
    Case,
    Scene,
)
from access.secure_cluster import CONTROLLER, HOME, STRICT, Right, avro, batch

NODES_ONLY = {
    'BrokerSession', 'FollowMetadata', 'AllocateProducerIds', 'AlterPartitions',
    'CreateOffsetsTopic', 'Peer', 'Follow', 'Exchange', 'BeginQuorum',
    'DescribeMetadata', 'InstallMetadata', 'Charge', 'ChangeSchemas',
    'GetCurrentVersion'}

_ANY = {'routing': 'ROUTING_ANY_BROKER'}
_START = {'begin': {'start': True}}
_RETENTION = [{'key': 'retention.bytes', 'value': '1000000000'}]
_ACL = Right('read', 'topic', 'news').acl('User:nobody')
_QUESTION = {'operation': 'OPERATION_READ', 'name': 'news',
             'resource_type': 'RESOURCE_TYPE_TOPIC'}


def _topic(s):
    return {'topic': s.ref, **_ANY}


def _at_leader(s):
    return {'topic': s.ref, 'routing': 'ROUTING_LEADER_ONLY'}


def _by_id(s):
    return {'topic': {'id': s.topic_id}}


def _group(s):
    return {'group': s.group}


def _offsets(s):
    return {'group': s.group, 'offsets': [{'topic': s.topic, 'offset': 1}]}


def _reset(s):
    return {'group': s.group, 'resets': [{'partitions': {'topic': s.topic},
                                          'position': {'end': True}}]}


def _scope(kind, name=''):
    return {'scope': {'kind': f'SCOPE_KIND_{kind}', 'name': str(name)}}


def _consume(s):
    return [{'open': {'group': s.group, 'topics': [s.topic], **_START}}]


def _produce(sent, **opening):
    return [{'open': opening}, {'produce': {'sequence': 1, 'batches': [sent]}}]


def _fetch(topic, **more):
    return [{'open': {'credit_bytes': 2**20}},
            {'add': {'session': 1, 'topic': topic, **_START, **more}}]


def _subject(**more):
    return lambda s: {'subject': s.subject, **more}


def _sketch(**more):
    return lambda s: {'subject': s.sketch, **more}


def _referring(s):
    return {'subject': s.sketch, 'schema': avro('Outline', Entry=s.subject)}


_DISCOVERY = [
    Case('GetServerInfo'),
    Case('DescribeFeatures'),
    Case('DescribeCluster'),
    Case('DescribeCluster', 'describe cluster', shows="'directory_id'"),
    Case('DescribeCluster', 'describe cluster', shows="'controllers'"),
    Case('DescribeTopics', 'describe topic', lambda s: {'topics': [s.ref]}),
    Case('DescribeTopics', 'describe topic',
         lambda s: {'topics': [{'id': s.topic_id}]}),
    Case('DescribeTopics', 'describe topic', shows='{topic}'),
    Case('WatchMetadata', 'describe topic', lambda s: [{}], until='snapshot',
         shows='{topic}'),
    Case('WatchMetadata', 'describe topic', lambda s: [{'topics': [s.topic]}],
         until='snapshot', shows='{topic_id}'),
    Case('ListTopics', 'describe topic', shows='{topic}'),
    Case('DescribeTopic', 'describe topic',
         lambda s: {'topic': s.ref, 'include_offsets': True}),
    Case('DescribeTopic', 'describe topic', _by_id),
    Case('DescribeTopic', 'describe output, describe_configs output',
         lambda s: {'topic': {'name': s.output}}, shows='cleanup.policy'),
    Case('DescribeLogDirs', 'describe topic|describe cluster', shows='{topic}'),
    Case('DescribeLogDirs', 'describe cluster', shows="'path'"),
]

_RECORDS = [
    Case('ListOffsets', 'describe topic', _topic),
    Case('ListOffsets', 'describe topic', _at_leader),
    Case('ListOffsets', 'describe topic',
         lambda s: {'include_followers': True, **_at_leader(s)}),
    Case('OffsetsForTimes', 'describe topic', _topic),
    Case('OffsetsForTimes', 'describe topic', _at_leader),
    Case('Poll', 'read topic', lambda s: _topic(s) | _START),
    Case('Poll', 'read topic', lambda s: _by_id(s) | _START | _ANY),
    Case('Poll', 'read topic, describe group', lambda s: _topic(s) | _group(s)),
    Case('Tail', 'read topic', lambda s: [_topic(s) | _START], until='records'),
    Case('Tail', 'read topic', lambda s: [_by_id(s) | _START | _ANY],
         until='records'),
    Case('FetchStream', 'read topic', lambda s: _fetch(s.ref), until='fetch'),
    Case('FetchStream', 'read topic',
         lambda s: _fetch({'id': s.topic_id}, any_replica=True), until='fetch'),
    Case('ListProducers', 'read topic', _topic),
    Case('CheckReplica', 'read topic', lambda s: {'topic': s.ref}),
    Case('InitProducer', 'write topic|idempotent_write cluster'),
    Case('DescribeProducer', 'write topic', _topic),
    Case('Produce', 'write topic',
         lambda s: {'batches': [batch(s.topic)], **_ANY}),
    Case('Produce', 'write topic',
         lambda s: {'batches': [batch(s.topic, partition=None)], **_ANY}),
    Case('Produce', 'write topic',
         lambda s: {'batches': [batch('') | _by_id(s)], **_ANY}),
    Case('ProduceStream', 'write topic', lambda s: _produce(batch(s.topic)),
         until='ack'),
    Case('ProduceStream', 'write topic', lambda s: _produce(
        batch('') | {'topic': None}, default_topic={'id': s.topic_id}),
         until='ack'),
]

_TOPICS = [
    Case('CreateTopics', 'create spare|create cluster',
         lambda s: {'topics': [{'name': s.spare, 'replication_factor': 1}]},
         Scene.drop_spare, again='TOPIC_ALREADY_EXISTS'),
    Case('CreateTopics', 'create topic|create cluster',
         lambda s: {'topics': [s.ref], 'validate_only': True},
         gives='TOPIC_ALREADY_EXISTS'),
    Case('DeleteTopics', 'delete spare|delete cluster',
         lambda s: {'topics': [{'topic': {'name': s.spare}}]},
         Scene.create_spare, again='UNKNOWN_TOPIC'),
    Case('DeleteTopics', 'delete spare|delete cluster',
         lambda s: {'topics': [{'topic': {'id': s.spare_id}}]},
         Scene.create_spare, again='UNKNOWN_TOPIC'),
    Case('AddPartitions', 'alter spare',
         lambda s: {'topics': [{'name': s.spare, 'total': 2}]},
         Scene.create_spare, again='INVALID_PARTITION_COUNT NOTHING_TO_CHANGE'),
    Case('TrimTopic', 'delete output',
         lambda s: {'topic': {'name': s.output}, 'to': {'end': True}}),
    Case('CompactTopic', 'alter output',
         lambda s: {'topic': {'name': s.output}}),
    Case('AlterTopics', 'alter_configs output',
         lambda s: {'topics': [{'name': s.output, 'settings': _RETENTION}]}),
    Case('DescribeConfig', 'describe_configs topic',
         lambda s: _scope('TOPIC', s.topic)),
    Case('AlterConfig', 'alter_configs topic', lambda s: {
        'changes': [{**_scope('TOPIC', s.topic), 'settings': _RETENTION}]}),
]

_GROUPS = [
    Case('ListGroups', 'describe group|describe cluster', shows='{group}'),
    Case('DescribeGroup', 'describe group', _group),
    Case('DescribeConfig', 'describe_configs group',
         lambda s: _scope('GROUP', s.group)),
    Case('AlterConfig', 'alter_configs group', lambda s: {'changes': [{
        **_scope('GROUP', s.group),
        'settings': [{'key': 'consumer.session.timeout.ms', 'value': '1m'}]}]}),
    Case('DescribeGroup', 'describe group, describe topic',
         lambda s: {'group': s.group, 'include_lag': True}, Scene.join,
         shows='{topic}'),
    Case('GetOffsets', 'describe group', _group),
    Case('GetOffsets', 'describe group, describe topic', _group,
         shows='{topic}'),
    Case('GetOffsets', 'describe group, describe topic',
         lambda s: {'group': s.group, 'topics': [{'topic': s.topic}]}),
    Case('RemoveMember', 'read group',
         lambda s: {'group': s.group, 'member': 'member'}, Scene.join,
         again='UNKNOWN_MEMBER'),
    Case('RemoveMember', 'read missing',
         lambda s: {'group': s.missing, 'member': 'member'},
         gives='UNKNOWN_GROUP'),
    Case('JoinSession', 'read group, read topic', lambda s: [{'join': {
        'group': s.group, 'member_id': str(uuid.uuid4()),
        'subscription': {'topics': [s.topic]}}}], until='assignment'),
    Case('Consume', 'read group, read topic', _consume, until='records'),
    Case('CommitOffsets', 'read group, read topic', _offsets),
    Case('ResetOffsets', 'read group, read topic', _reset),
    Case('ResetOffsets', 'read group, read topic',
         lambda s: {'dry_run': True, **_reset(s)}),
    Case('DeleteOffsets', 'delete group, read topic',
         lambda s: {'group': s.group, 'topics': [{'topic': s.topic}]}),
    Case('DeleteGroup', 'delete group', _group, again='UNKNOWN_GROUP'),
    Case('DeleteGroup', 'delete missing', lambda s: {'group': s.missing},
         gives='UNKNOWN_GROUP'),
]

_TRANSACTIONS = [
    Case('InitProducer', 'write id', lambda s: {'transactional_id': s.id}),
    Case('Produce', 'write id, write topic', lambda s: {
        'transactional_id': s.id,
        'batches': [batch(s.topic, producer=s.producer)], **_ANY}, Scene.begin),
    Case('ProduceStream', 'write id, write topic', lambda s: _produce(
        batch(s.topic, producer=s.producer), transactional_id=s.id),
         Scene.begin, until='ack'),
    Case('AddOffsets', 'write id, read group, read topic',
         lambda s: {'transaction': s.transaction_ref, **_offsets(s)},
         Scene.begin),
    Case('EndTransaction', 'write id',
         lambda s: {'transaction': s.transaction_ref}, Scene.begin),
    Case('Write', 'write topic|idempotent_write cluster'),
    Case('Write', 'write topic, write output',
         lambda s: {'batches': [batch(s.topic), batch(s.output)]}),
    Case('Write', 'write id, write output, read group, read topic', lambda s: {
        'transactional_id': s.id, 'sequence': 1, 'batches': [batch(s.output)],
        **_offsets(s)}),
    Case('Process', 'read group, read topic', _consume, until='records'),
    Case('ListTransactions', 'describe id', shows='{id}'),
    Case('DescribeTransaction', 'describe id',
         lambda s: {'transactional_id': s.id}),
    Case('DescribeTransaction', 'describe id, describe output',
         lambda s: {'producer_id': s.producer['producer_id']}, Scene.begin,
         shows='{output}'),
    Case('AbortTransaction', 'alter cluster',
         lambda s: {'transactional_id': s.id}, Scene.begin),
]

_CLUSTER = [
    Case('CheckHealth', 'describe cluster'),
    Case('DescribeBalance', 'describe cluster'),
    Case('DescribeRemote', 'describe cluster'),
    Case('ListPoints', 'describe cluster'),
    Case('VerifyRemote', 'alter cluster', gives='INVALID_REQUEST'),
    Case('CheckRemote', 'alter cluster'),
    Case('ReclaimRemote', 'alter cluster', gives='INVALID_REQUEST'),
    Case('DescribeBackup', 'alter cluster, read topic',
         lambda s: {'topic': s.topic}, gives='INVALID_REQUEST'),
    Case('ReadBackup', 'alter cluster, read topic',
         lambda s: {'topic': s.topic}, gives='INVALID_REQUEST'),
    Case('CheckRestart', 'describe cluster', lambda s: {'broker_id': HOME}),
    Case('ListReassignments', 'describe cluster',
         lambda s: {'topics': [s.ref]}),
    Case('DescribeQuorum', 'describe cluster'),
    Case('DescribeQuorum', 'describe cluster', lambda s: {'local': True}),
    Case('DrainBrokers', 'alter cluster',
         lambda s: {'broker_ids': [STRICT], 'validate_only': True}),
    Case('UndrainBrokers', 'alter cluster', lambda s: {'broker_ids': [STRICT]}),
    Case('DecommissionBrokers', 'alter cluster',
         lambda s: {'broker_ids': [STRICT]}, gives='BROKER_IN_USE'),
    Case('ConfirmLosses', 'alter cluster', lambda s: {'all': True}),
    Case('ElectLeaders', 'alter cluster',
         lambda s: {'topics': [{'topic': s.ref}]}),
    Case('TransferLeaders', 'alter cluster',
         lambda s: {'transfers': [{'topic': s.ref, 'broker_id': HOME}]}),
    Case('ReassignPartitions', 'alter cluster',
         lambda s: {'partitions': [{'topic': s.ref, 'replicas': [HOME]}]}),
    Case('UpdateFeatures', 'alter cluster',
         lambda s: {'updates': [{'name': 'metadata', 'level': 1}]},
         gives='FEATURE_UPDATE_FAILED'),
    Case('AddVoter', 'alter cluster', gives='INVALID_REQUEST'),
    Case('RemoveVoter', 'alter cluster', lambda s: {'id': CONTROLLER},
         gives='INVALID_REQUEST'),
    Case('TransferLeadership', 'alter cluster', lambda s: {'id': 9},
         gives='INVALID_REQUEST'),
    Case('DescribeConfig', 'describe_configs cluster',
         lambda s: _scope('CLUSTER')),
    Case('DescribeConfig', 'describe_configs cluster',
         lambda s: _scope('BROKER', HOME)),
    Case('AlterConfig', 'alter_configs cluster', lambda s: {
        'changes': [{**_scope('CLUSTER'), 'settings': _RETENTION}]}),
    Case('AlterConfig', 'alter_configs cluster', lambda s: {'changes': [{
        **_scope('BROKER', HOME),
        'settings': [{'key': 'log.cleaner.backoff.ms', 'value': '20000'}]}]}),
    Case('GetLogLevels', 'describe_configs cluster'),
    Case('SetLogLevel', 'alter_configs cluster',
         lambda s: {'module': 'none', 'verbosity': 1}),
]

_SECURITY = [
    Case('WhoAmI'),
    Case('CheckAccess', '', lambda s: _QUESTION),
    Case('CheckAccess', 'read topic', lambda s: _QUESTION | s.ref,
         shows="'allowed': True"),
    Case('CheckAccess', 'describe cluster',
         lambda s: {'principal': 'User:nobody', **_QUESTION}),
    Case('DescribeAccess', 'describe cluster'),
    Case('ListDenials', 'describe cluster'),
    Case('ListDenials', 'describe cluster', lambda s: {'of_controller': True}),
    Case('CreateAcls', 'alter cluster', lambda s: {'acls': [_ACL]}),
    Case('DeleteAcls', 'alter cluster', lambda s: {'filters': [_ACL]}),
    Case('AlterUsers', 'alter cluster',
         lambda s: {'changes': [{'name': 'nobody', 'password': 'secret'}]}),
    Case('AlterUsers', 'alter cluster',
         lambda s: {'changes': [{'name': 'nobody', 'password': ''}]},
         gives='INVALID_REQUEST'),
    Case('AlterRoles', 'alter cluster',
         lambda s: {'changes': [{'role': 'admin', 'member': 'User:nobody'}]}),
    Case('SetAuthorization', 'alter cluster',
         lambda s: {'mode': 'AUTHORIZATION_MODE_ON'}),
    Case('DescribeQuotas', 'describe_configs cluster'),
    Case('AlterQuotas', 'alter_configs cluster', lambda s: {'changes': [{
        'entity': {'user': 'nobody'},
        'values': [{'key': 'producer_byte_rate', 'value': 1e6}]}]}),
]

_SCHEMAS = [
    Case('RegisterSchema', 'write subject', _subject(schema=SCHEMA)),
    Case('RegisterSchema', 'write sketch', _sketch(schema=SKETCH),
         Scene.drop_sketch),
    Case('RegisterSchema', 'write sketch',
         _sketch(schema=SKETCH, validate_only=True), Scene.drop_sketch),
    Case('RegisterSchema', f'write sketch, {READS_SUBJECT}', _referring,
         Scene.drop_sketch),
    Case('RegisterSchema', 'write sketch, alter cluster',
         _sketch(schema=SKETCH, id=5000), Scene.prepare_import),
    Case('CheckSchema', READS_SUBJECT, _subject(schema=SKETCH)),
    Case('CheckSchema', f'read sketch|write sketch, {READS_SUBJECT}',
         _referring, Scene.create_sketch),
    Case('GetSchema', READS_SUBJECT, _subject()),
    Case('GetSchema', READS_SUBJECT, _subject(equal_to=SCHEMA)),
    Case('GetSchema', 'read sketch|write sketch',
         _sketch(version=1, include_deleted=True), Scene.hide_sketch),
    Case('GetSchema', READS_SUBJECT, lambda s: {'id': s.schema.id}),
    Case('GetSchema', READS_SUBJECT, lambda s: {'guid': s.schema.guid}),
    Case('ListSchemas', READS_SUBJECT, lambda s: {'with_text': True},
         shows='{subject}'),
    Case('ListSchemas', READS_SUBJECT, _subject()),
    Case('ListSchemas', READS_SUBJECT, lambda s: {'id': s.schema.id}),
    Case('ListSchemas', READS_SUBJECT,
         lambda s: {'referring_to': {'subject': s.subject, 'version': 1}}),
    Case('DeleteSchemas', 'delete sketch', _sketch(), Scene.create_sketch,
         again='SCHEMA_DELETED'),
    Case('DeleteSchemas', 'delete sketch', _sketch(version=1, permanent=True),
         Scene.hide_sketch, again='UNKNOWN_SUBJECT'),
    Case('DeleteSchemas', 'delete subject', _subject(validate_only=True),
         gives='SCHEMA_REFERENCED'),
    Case('GetSchemaSettings'),
    Case('GetSchemaSettings', READS_SUBJECT, _subject()),
    Case('GetSchemaSettings', READS_SUBJECT, lambda s: {'with_subjects': True},
         Scene.set_levels, shows='{subject}'),
    Case('AlterSchemaSettings', 'alter_configs subject',
         _subject(level='COMPATIBILITY_LEVEL_FORWARD')),
    Case('AlterSchemaSettings', 'alter_configs cluster',
         lambda s: {'mode': 'SCHEMA_MODE_READWRITE'}),
]

_MIRRORS = [
    Case('AlterMirror', 'alter cluster', lambda s: {
        'name': 'new', 'validate_only': True,
        'create': {'source': 'localhost:1', 'source_cluster_id': 'id'}}),
    Case('DescribeMirrors', 'describe cluster'),
    Case('MirrorHeartbeat', 'alter cluster', lambda s: {'name': 'new'},
         gives='UNKNOWN_MIRROR'),
    Case('MirrorAppend', 'alter cluster'),
]

_QUEUES = [
    Case('Receive', 'read queue, read topic', lambda s: {'queue': s.queue},
         Scene.rewind_queue),
    Case('Settle', 'read queue, read topic', lambda s: {
        'queue': s.queue, 'settlements': [
            {'token': s.token, 'action': 'SETTLE_ACTION_ACCEPT'}]},
         Scene.lease),
    Case('CreateQueue', 'read queue, read topic',
         lambda s: {'queue': s.queue, 'topics': [s.topic]}),
    Case('CreateQueue', 'read queue, alter_configs queue', lambda s: {
        'queue': s.queue, 'settings': {'share.delivery.count.limit': '9'}}),
    Case('CreateQueue',
         'read queue, alter_configs queue, write spare, '
         'create spare|create cluster',
         lambda s: {'queue': s.queue, 'settings': {LETTER_TOPIC: s.spare}},
         Scene.drop_spare),
    Case('AlterConfig', 'alter_configs queue, write output', lambda s: {
        'validate_only': True, 'changes': [{
            'settings': [{'key': LETTER_TOPIC, 'value': s.output}],
            **_scope('GROUP', s.queue)}]}),
    Case('ListQueues', 'describe queue', shows='{queue}'),
    Case('DescribeQueue', 'describe queue', lambda s: {'queue': s.queue}),
    Case('ResetQueue', 'read queue, read topic', lambda s: {
        'queue': s.queue, 'topic': s.topic, 'position': {'end': True}},
         Scene.rewind_queue),
    Case('Requeue', 'read queue, read topic',
         lambda s: {'queue': s.queue, 'topic': s.ref, 'offsets': [0]}),
    Case('RemoveQueueTopics', 'delete queue, read topic', lambda s: {
        'queue': s.queue, 'topics': [s.topic], 'dry_run': True}),
    Case('DeleteQueue', 'delete queue', lambda s: {'queue': s.queue},
         again='UNKNOWN_QUEUE'),
]

CASES = (_DISCOVERY + _RECORDS + _TOPICS + _GROUPS + _TRANSACTIONS + _CLUSTER +
         _SECURITY + _SCHEMAS + _MIRRORS + _QUEUES)
