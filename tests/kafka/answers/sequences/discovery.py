"""Framing, versions, metadata and coordinators."""

import struct

from harness.commands import wait_for
from kafka.answers import wire
from kafka.answers.messages import Topic
from kafka.answers.script import sequence

SERVED = '''
    ApiVersions Metadata DescribeCluster FindCoordinator Produce Fetch
    ListOffsets OffsetForLeaderEpoch InitProducerId DeleteRecords OffsetCommit
    OffsetFetch OffsetDelete JoinGroup SyncGroup Heartbeat LeaveGroup
    DescribeGroups ConsumerGroupHeartbeat ConsumerGroupDescribe ListGroups
    DeleteGroups CreateTopics DeleteTopics CreatePartitions DescribeConfigs
    AlterConfigs IncrementalAlterConfigs DescribeLogDirs ElectLeaders
    AlterPartitionReassignments ListPartitionReassignments SaslHandshake
    DescribeAcls CreateAcls DeleteAcls AlterReplicaLogDirs DescribeQuorum
    ListConfigResources DescribeTopicPartitions AddPartitionsToTxn
    AddOffsetsToTxn EndTxn WriteTxnMarkers TxnOffsetCommit DescribeProducers
    DescribeTransactions ListTransactions SaslAuthenticate DescribeClientQuotas
    AlterClientQuotas DescribeUserScramCredentials
    AlterUserScramCredentials ShareGroupHeartbeat ShareGroupDescribe ShareFetch
    ShareAcknowledge DescribeShareGroupOffsets AlterShareGroupOffsets
    DeleteShareGroupOffsets'''.split()
SOFTWARE = {'client_software_name': 'a-b.c', 'client_software_version': '1.0'}


def _outcome(s, data):
    connection = s.connect()
    connection.write(data)
    return 'closed' if connection.ends() else 'answered'


@sequence('ApiVersions')
def api_versions(s):
    listed = s.ask('valid', 'ApiVersions', omit=['api_keys'], **SOFTWARE)
    ranges = {api.api_key: f'{api.min_version}-{api.max_version}'
              for api in listed.api_keys}
    s.note('served', {name: ranges.pop(wire.api(name).key, None)
                      for name in SERVED})
    s.note('other keys', sorted(ranges))
    features = ['api_keys', 'supported_features', 'finalized_features',
                'finalized_features_epoch']
    for name, version in (('', '1'), ('a', ''), ('a b', '1'), ('a', '-1')):
        s.ask(f'software "{name}" "{version}"', 'ApiVersions', omit=features,
              client_software_name=name, client_software_version=version)


@sequence()
def unsupported_versions(s):
    for version in (5, 32767):
        request = s.connection.send('ApiVersions', version, **SOFTWARE)
        request.version = 0
        s.receive(f'ApiVersions {version}', s.connection, request)
    s.ask('the connection stays', 'DescribeCluster')
    for name in SERVED[1:]:
        versions = wire.api(name).versions
        # Kafka has two more versions of this request for its own brokers.
        above = 3 if name == 'AddPartitionsToTxn' else 1
        for version in (versions[0] - 1, versions[-1] + above):
            s.note(f'{name} {version}', _outcome(
                s, s.connection.encode(name, version).bytes))


@sequence()
def framing(s):
    head = wire.header(3, 1, False)
    flexible = wire.header(60, 0, False)
    for label, data in {
            'size 0': struct.pack('>i', 0) + wire.frame(head + bytes(4)),
            'negative size': struct.pack('>i', -1),
            'size above 100 MiB': struct.pack('>i', 100 * 2**20 + 1),
            'HTTP': b'GET / HTTP/1.1\r\n\r\n',
            'half a header': wire.frame(head[:6]),
            'unknown key': wire.frame(wire.header(999, 0, False)),
            'negative key': wire.frame(wire.header(-1, 0, False)),
            'no body': wire.frame(head),
            'count above the size': wire.frame(head + struct.pack('>i', 9)),
            'count -2': wire.frame(head + struct.pack('>i', -2)),
            'null name': wire.frame(head + struct.pack('>ih', 1, -1)),
            'bytes after the body': wire.frame(head + bytes(9)),
            'null client id': wire.frame(
                wire.header(3, 1, False, client_id=None) + bytes(4)),
            'client id of invalid UTF-8': wire.frame(
                wire.header(3, 1, False, client_id='\udcff') + bytes(4)),
            'longest client id': wire.frame(
                wire.header(3, 1, False, client_id='c' * 32767) + bytes(4)),
            'negative correlation id': wire.frame(
                wire.header(3, 1, False, -5) + bytes(4)),
            'unknown tag in the header': wire.frame(
                flexible + b'\1\7\2ab' + b'\0\0'),
            'unknown tag in the body': wire.frame(
                flexible + b'\0' + b'\0\1\7\2ab'),
            'tag beyond the end': wire.frame(flexible + b'\0' + b'\0\1\7\3ab'),
            'string of 32768 bytes': s.connection.encode(
                'DescribeGroups', groups=['g' * 32768]).bytes,
    }.items():
        s.note(label, _outcome(s, data))


def _names(*names, create=False):
    return {'topics': [{'name': name} for name in names],
            'allow_auto_topic_creation': create}


@sequence('Metadata')
def metadata(s):
    version = s.version('Metadata')
    topic = s.topic(partitions=2)
    missing = s.missing()
    s.ask('one topic', 'Metadata', **_names(topic.name))
    s.ask('twice', 'Metadata', **_names(topic.name, topic.name))
    s.ask('internal', 'Metadata', omit=['partitions'],
          **_names('__consumer_offsets'))
    s.ask('operations', 'Metadata', **_names(topic.name),
          include_cluster_authorized_operations=True,
          include_topic_authorized_operations=True)
    for create in (False, True):
        s.ask(f'invalid names, create={create}', 'Metadata', **_names(
            '', '.', '..', 'a b', 'ä', 'n' * 250, create=create))
    everything = s.connection.call('Metadata', version,
                                   topics=None if version else [])
    s.note('all', [name in [found.name for found in everything.topics]
                   for name in (topic.name, '__consumer_offsets')])
    if version >= 1:
        s.ask('no topics', 'Metadata', topics=[])
    if version >= 4:
        s.ask('missing', 'Metadata', **_names(missing.name, topic.name))
    if version >= 10:
        for label, topics in {
                'id': [{'topic_id': topic.id, 'name': None}],
                'id and empty name': [{'topic_id': topic.id}],
                'unknown id': [{'topic_id': missing.id, 'name': None}],
                'id and other name': [{'topic_id': topic.id,
                                       'name': missing.name}],
                'one id and one name': [{'topic_id': missing.id, 'name': None},
                                        {'name': topic.name}],
        }.items():
            s.ask(label, 'Metadata', topics=topics,
                  allow_auto_topic_creation=False)
        s.ask('neither id nor name', 'Metadata', topics=[{'name': None}],
              omit=['brokers', 'cluster_id', 'controller_id'])


@sequence('Metadata')
def creation_on_first_use(s):
    name = s.name('new')
    s.ask('first', 'Metadata', omit=['topic_id'], **_names(name, create=True))

    def created():
        found, = s.call('Metadata', **_names(name)).topics
        return found.error_code == 0 and found
    s.known(Topic(name, wait_for('the topic', created).topic_id))
    s.ask('later', 'Metadata', **_names(name))


@sequence('DescribeCluster')
def describe_cluster(s):
    s.ask('brokers', 'DescribeCluster')
    s.ask('operations', 'DescribeCluster',
          include_cluster_authorized_operations=True)
    s.ask('fenced', 'DescribeCluster', include_fenced_brokers=True)
    for kind in (0, 2, 3):
        s.ask(f'endpoint type {kind}', 'DescribeCluster', endpoint_type=kind)


@sequence('FindCoordinator')
def find_coordinator(s):
    def find(label, key, kind=0):
        s.ask(label, 'FindCoordinator', key=key, coordinator_keys=[key],
              key_type=kind)
    find('group', 'g')
    find('empty group id', '')
    find('long group id', 'g' * 32767)
    if s.version('FindCoordinator') >= 1:
        find('transaction', 't', 1)
        find('share group', 'g', 2)
        find('unknown type', 'g', 9)
    if s.version('FindCoordinator') >= 4:
        s.ask('several', 'FindCoordinator', coordinator_keys=['a', 'b', 'a'])
        s.ask('none', 'FindCoordinator', coordinator_keys=[])
