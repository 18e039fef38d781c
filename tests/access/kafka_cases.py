"""A request for each of Kafka's APIs, and the rights that it needs."""

from access.scene import Case, Scene, kafka_id
from access.secure_cluster import HOME, OTHER
from kafka.answers import messages
from kafka.answers.batches import TRANSACTIONAL, batch

WITHOUT_CREDENTIAL = {'ApiVersions', 'SaslHandshake', 'SaslAuthenticate'}

_GROUP_RESOURCE = 32
_WAIT = {'timeout_ms': messages.TIMEOUT_MS}
_READ_ALLOWED = {'operation': 3, 'permission_type': 3}
_ACL = {'resource_type': 2, 'resource_name': 'news', 'resource_pattern_type': 3,
        'principal': 'User:kafka', 'host': '*', **_READ_ALLOWED}
_FILTER = {'resource_type_filter': 2, 'resource_name_filter': 'news',
           'pattern_type_filter': 3, 'principal_filter': 'User:kafka',
           'host_filter': '*', **_READ_ALLOWED}


def _metadata(topics, create=False):
    return {'topics': topics, 'allow_auto_topic_creation': create}


def _new_topic(s):
    return {'topics': [messages.new_topic(s.spare)], **_WAIT}


def _member(s):
    return {'group_id': s.group, 'member_id': 'unknown'}


def _partitions(s, field='partition_indexes'):
    return [{'name': s.topic, field: [0]}]


def _resource(kind, name, **more):
    return {'resources': [
        {'resource_type': kind, 'resource_name': str(name), **more}]}


def _topic_setting(s):
    return _resource(messages.TOPIC, s.spare,
                     configs=messages.pairs({'retention.ms': '77777777'}))


def _broker_setting(_):
    return _resource(messages.BROKER, HOME, configs=messages.pairs(
        {'log.cleaner.backoff.ms': '30000'}))


def _coordinator(kind, key):
    return {'key_type': kind, 'key': key, 'coordinator_keys': [key]}


_DISCOVERY = [
    Case('DescribeCluster'),
    Case('Metadata', 'describe topic', lambda s: _metadata([s.ref]), since=4),
    Case('Metadata', 'describe topic', lambda s: _metadata([s.ref], True)),
    Case('Metadata', 'describe topic', lambda s: _metadata(
        [{'name': None, 'topic_id': s.topic_uuid}]), since=12),
    Case('Metadata', 'describe topic', lambda s: _metadata(None),
         shows='{topic}', since=1),
    Case('Metadata', 'describe spare, create spare|create cluster',
         lambda s: _metadata([{'name': s.spare}], True), Scene.drop_spare,
         again='LEADER_NOT_AVAILABLE UNKNOWN_TOPIC_OR_PARTITION'),
    Case('DescribeTopicPartitions', 'describe topic',
         lambda s: {'topics': [s.ref]}),
    Case('DescribeTopicPartitions', 'describe topic',
         lambda s: {'cursor': {'topic_name': 'o'}}, shows='{topic}'),
    Case('FindCoordinator', 'describe group',
         lambda s: _coordinator(0, s.group)),
    Case('FindCoordinator', 'describe id', lambda s: _coordinator(1, s.id),
         since=1),
]

_RECORDS = [
    Case('ListOffsets', 'describe topic',
         lambda s: messages.list_offsets((s.kafka_topic, 0, messages.LATEST))),
    Case('OffsetForLeaderEpoch', 'describe topic',
         lambda s: messages.end_of_epoch((s.kafka_topic, 0, 0))),
    Case('Fetch', 'read topic',
         lambda s: messages.fetch((s.kafka_topic, 0, 0))),
    Case('DescribeProducers', 'read topic',
         lambda s: {'topics': _partitions(s)}),
    Case('Produce', 'write topic',
         lambda s: messages.produce((s.kafka_topic, 0, batch()))),
    Case('InitProducerId', 'idempotent_write cluster|write topic',
         lambda s: {'transactional_id': None}),
]

_TOPICS = [
    Case('CreateTopics', 'create spare|create cluster', _new_topic,
         Scene.drop_spare, again='TOPIC_ALREADY_EXISTS'),
    Case('CreateTopics', 'create spare|create cluster, describe_configs spare',
         lambda s: {'validate_only': True, **_new_topic(s)}, Scene.drop_spare,
         shows='retention.ms', since=5),
    Case('DeleteTopics', 'delete spare|delete cluster', lambda s: {
        'topic_names': [s.spare], 'topics': [{'name': s.spare}], **_WAIT},
         Scene.create_spare, again='UNKNOWN_TOPIC_OR_PARTITION'),
    Case('DeleteTopics', 'delete spare|delete cluster',
         lambda s: {'topics': [{'topic_id': kafka_id(s.spare_id)}], **_WAIT},
         Scene.create_spare, again='UNKNOWN_TOPIC_ID', since=6),
    Case('DeleteRecords', 'delete output',
         lambda s: messages.delete_records((messages.Topic(s.output), 0, -1))),
    Case('CreatePartitions', 'alter spare', lambda s: {
        'topics': [{'name': s.spare, 'count': 2, 'assignments': None}],
        **_WAIT}, Scene.create_spare, again='INVALID_PARTITIONS'),
    Case('DescribeConfigs', 'describe_configs topic',
         lambda s: _resource(messages.TOPIC, s.topic)),
    Case('AlterConfigs', 'alter_configs spare', _topic_setting,
         Scene.create_spare),
    Case('IncrementalAlterConfigs', 'alter_configs spare', _topic_setting,
         Scene.create_spare),
]

_GROUPS = [
    Case('ListGroups', 'describe group|describe cluster', shows='{group}'),
    Case('DescribeGroups', 'describe group', lambda s: {'groups': [s.group]}),
    Case('DescribeGroups', 'describe group, describe topic',
         lambda s: {'groups': [s.group]}, Scene.join, shows='{topic}'),
    Case('ConsumerGroupDescribe', 'describe group, describe topic',
         lambda s: {'group_ids': [s.group]}, Scene.join, shows='{topic}'),
    Case('OffsetFetch', 'describe group, describe topic',
         lambda s: messages.committed(s.group, (s.kafka_topic, 0))),
    Case('OffsetFetch', 'describe group, describe topic',
         lambda s: messages.committed(s.group), shows='{topic_uuid}', since=2),
    Case('JoinGroup', 'read group',
         lambda s: messages.join(s.group, group_instance_id='static')),
    Case('SyncGroup', 'read group', _member, gives='UNKNOWN_MEMBER_ID'),
    Case('Heartbeat', 'read group', _member, gives='UNKNOWN_MEMBER_ID'),
    Case('LeaveGroup', 'read group',
         lambda s: {'members': [{'member_id': 'unknown'}], **_member(s)},
         gives='UNKNOWN_MEMBER_ID'),
    Case('ConsumerGroupHeartbeat', 'read group, describe topic', lambda s: {
        'subscribed_topic_names': [s.topic], 'rebalance_timeout_ms': 60_000,
        'topic_partitions': [], **_member(s)}),
    Case('OffsetCommit', 'read group, read topic',
         lambda s: messages.commit(s.group, (s.kafka_topic, 0, 1))),
    Case('OffsetCommit', 'read group, read topic',
         lambda s: messages.commit(s.group, (s.kafka_topic, 9, 1)),
         gives='UNKNOWN_TOPIC_OR_PARTITION'),
    Case('OffsetDelete', 'delete group, read topic',
         lambda s: messages.delete_offsets(s.group, (s.kafka_topic, 0))),
    Case('DeleteGroups', 'delete group', lambda s: {'groups_names': [s.group]},
         again='GROUP_ID_NOT_FOUND'),
    Case('IncrementalAlterConfigs', 'alter_configs group',
         lambda s: _resource(_GROUP_RESOURCE, s.group)),
]

# The changes of offsets come first, because they need a queue without members.
_QUEUES = [
    Case('DescribeShareGroupOffsets', 'describe queue, describe topic',
         lambda s: {'groups': [{'group_id': s.queue, 'topics': [
             {'topic_name': s.topic, 'partitions': [0]}]}]}),
    Case('DescribeShareGroupOffsets', 'describe queue, describe topic',
         lambda s: {'groups': [{'group_id': s.queue, 'topics': None}]},
         shows='{topic}'),
    Case('AlterShareGroupOffsets', 'read queue, read topic', lambda s: {
        'group_id': s.queue, 'topics': [
            {'topic_name': s.topic, 'partitions': [{'start_offset': 1}]}]},
         Scene.rewind_queue),
    Case('DeleteShareGroupOffsets', 'delete queue, read topic', lambda s: {
        'group_id': s.queue, 'topics': [{'topic_name': s.topic}]},
         again='UNKNOWN_TOPIC_OR_PARTITION'),
    Case('ShareFetch', 'read queue, read topic', lambda s: {
        'group_id': s.queue, 'member_id': 'worker', 'max_records': 1,
        'topics': messages.acknowledgements((s.kafka_topic, 0))},
         Scene.rewind_queue),
    Case('ShareAcknowledge', 'read queue', lambda s: {
        'group_id': s.queue, 'member_id': 'unknown', 'share_session_epoch': 1},
         gives='SHARE_SESSION_NOT_FOUND'),
    Case('ShareGroupHeartbeat', 'read queue, read topic', lambda s: {
        'group_id': s.queue, 'member_id': 'worker',
        'subscribed_topic_names': [s.topic]}),
    Case('ShareGroupDescribe', 'describe queue, describe topic',
         lambda s: {'group_ids': [s.queue]}, shows='{topic}'),
    Case('ShareGroupHeartbeat', 'read queue', lambda s: {
        'group_id': s.queue, 'member_id': 'worker', 'member_epoch': -1},
         again='UNKNOWN_MEMBER_ID'),
]

_TRANSACTIONS = [
    Case('InitProducerId', 'write id', lambda s: {
        'transactional_id': s.id, 'transaction_timeout_ms': 60_000}),
    Case('Produce', 'write id, write topic', lambda s: {
        'transactional_id': s.id, **messages.produce((s.kafka_topic, 0, batch(
            producer=(*s.producer.values(), 0), attributes=TRANSACTIONAL)))},
         Scene.begin),
    Case('AddPartitionsToTxn', 'write id, write topic', lambda s: {
        f'v3_and_below_{key}': value for key, value in dict(
            s.transaction_ref, topics=_partitions(s, 'partitions')).items()},
         Scene.begin),
    Case('AddOffsetsToTxn', 'write id, read group',
         lambda s: {'group_id': s.group, **s.transaction_ref}, Scene.begin),
    Case('TxnOffsetCommit', 'write id, read group, read topic', lambda s: {
        'group_id': s.group, **s.transaction_ref, 'topics': [
            {'name': s.topic, 'partitions': [{'committed_offset': 1}]}]},
         Scene.begin),
    Case('EndTxn', 'write id', lambda s: s.transaction_ref, Scene.begin),
    Case('ListTransactions', 'describe id', shows='{id}'),
    Case('DescribeTransactions', 'describe id',
         lambda s: {'transactional_ids': [s.id]}),
    Case('DescribeTransactions', 'describe id, describe output',
         lambda s: {'transactional_ids': [s.id]}, Scene.begin,
         shows='{output}'),
    Case('WriteTxnMarkers', 'alter cluster',
         lambda s: {'markers': [{'topics': _partitions(s), **s.producer}]},
         Scene.begin, again='INVALID_TXN_STATE INVALID_PRODUCER_ID_MAPPING'),
]

_CLUSTER = [
    Case('DescribeQuorum', 'describe cluster', lambda s: {'topics': [
        {'topic_name': '__cluster_metadata', 'partitions': [{}]}]}),
    Case('DescribeLogDirs', 'describe cluster', lambda s: {'topics': None},
         shows="'log_dir'"),
    Case('ListPartitionReassignments', 'describe cluster'),
    Case('ElectLeaders', 'alter cluster', lambda s: {
        'topic_partitions': [{'topic': s.topic, 'partitions': [0]}]},
         gives='ELECTION_NOT_NEEDED'),
    Case('AlterPartitionReassignments', 'alter cluster', lambda s: {
        'topics': [{'name': s.topic, 'partitions': [{'replicas': [HOME]}]}]}),
    Case('AlterPartitionReassignments', 'alter cluster', lambda s: {
        'allow_replication_factor_change': False, 'topics': [
            {'name': s.topic, 'partitions': [{'replicas': [HOME, OTHER]}]}]},
         gives='INVALID_REPLICATION_FACTOR', since=1),
    Case('AlterReplicaLogDirs', 'alter cluster', lambda s: {
        'dirs': [{'path': '/none', 'topics': _partitions(s, 'partitions')}]},
         gives='LOG_DIR_NOT_FOUND'),
    Case('ListConfigResources', 'describe_configs cluster'),
    Case('DescribeConfigs', 'describe_configs cluster',
         lambda s: _resource(messages.BROKER, '')),
    Case('AlterConfigs', 'alter_configs cluster', _broker_setting),
    Case('IncrementalAlterConfigs', 'alter_configs cluster', _broker_setting),
]

_SECURITY = [
    Case('CreateAcls', 'alter cluster', lambda s: {'creations': [_ACL]}),
    Case('DescribeAcls', 'describe cluster', lambda s: _FILTER),
    Case('DeleteAcls', 'alter cluster', lambda s: {'filters': [_FILTER]}),
    Case('AlterUserScramCredentials', 'alter cluster', lambda s: {
        'upsertions': [{'name': 'kafka', 'mechanism': 1, 'iterations': 4096,
                        'salt': bytes(16), 'salted_password': bytes(32)}]}),
    Case('DescribeUserScramCredentials', 'describe cluster'),
    Case('AlterClientQuotas', 'alter_configs cluster', lambda s: {'entries': [{
        'entity': [{'entity_type': 'user', 'entity_name': 'kafka'}],
        'ops': [{'key': 'producer_byte_rate', 'value': 1e6}]}]}),
    Case('DescribeClientQuotas', 'describe_configs cluster'),
]

CASES = (_DISCOVERY + _RECORDS + _TOPICS + _GROUPS + _QUEUES + _TRANSACTIONS +
         _CLUSTER + _SECURITY)
