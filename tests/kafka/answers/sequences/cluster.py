"""Data directories, elections and reassignments."""

from kafka.answers.batches import batch
from kafka.answers.script import BROKER_ID, sequence


@sequence('DescribeLogDirs')
def log_dirs(s):
    topic = s.topic(partitions=2)
    s.store(topic, 0, batch())
    for label, topics in {
            'two partitions': [{'topic': topic.name, 'partitions': [0, 1]}],
            'unknown partition': [{'topic': topic.name, 'partitions': [0, 2]}],
            'no partitions': [{'topic': topic.name}],
            'unknown topic': [{'topic': s.name('missing'), 'partitions': [0]}],
            'no topics': [],
    }.items():
        s.ask(label, 'DescribeLogDirs', topics=topics)
    directory, = s.connection.call(
        'DescribeLogDirs', s.version('DescribeLogDirs'), topics=None).results
    s.note('all', [len(found.partitions) for found in directory.topics
                   if found.name == topic.name])


@sequence('AlterReplicaLogDirs')
def replica_directories(s):
    topic = s.topic()
    directory, = s.call('DescribeLogDirs').results
    for label, path in {'its own': directory.log_dir, 'other': '/x'}.items():
        s.ask(label, 'AlterReplicaLogDirs', dirs=[{'path': path, 'topics': [
            {'name': topic.name, 'partitions': [0, 0, 1]},
            {'name': s.name('missing'), 'partitions': [0]}]}])
    s.ask('none', 'AlterReplicaLogDirs')


@sequence('DescribeQuorum')
def quorum(s):
    for name, index in (('__cluster_metadata', 1), ('x', 0)):
        s.ask(f'{name} {index}', 'DescribeQuorum', topics=[
            {'topic_name': name, 'partitions': [{'partition_index': index}]}])
    s.ask('none', 'DescribeQuorum')
    s.ask('the metadata', 'DescribeQuorum',
          omit=['leader_id', 'leader_epoch', 'high_watermark', 'nodes',
                'replica_id', 'replica_directory_id', 'log_end_offset'],
          topics=[{'topic_name': '__cluster_metadata', 'partitions': [{}]}])


@sequence('ListConfigResources')
def resources(s):
    name = s.topic().name
    for types in ([4, 4], [16], [9]):
        s.ask(f'types {types}', 'ListConfigResources', resource_types=types)
    for types in ([], [2]):
        listed = s.connection.call(
            'ListConfigResources', s.version('ListConfigResources'),
            resource_types=types).config_resources
        s.note(f'the topic in {types}', [
            each.resource_type for each in listed
            if each.resource_name == name])


@sequence('DescribeTopicPartitions')
def pages(s):
    s.topic('b', partitions=2)
    s.topic('c')
    topics = [{'name': s.name(each)} for each in ('c', 'b', 'b', 'a', 'a b')]
    for limit in (-1, 0, 1, 2, 3, 2**31 - 1):
        s.ask(f'limit {limit}', 'DescribeTopicPartitions', topics=topics,
              response_partition_limit=limit)
    for suffix, index in (('b', 1), ('b', 7), ('b', -1), ('c', 0), ('d', 0)):
        s.ask(f'from {suffix} {index}', 'DescribeTopicPartitions',
              topics=topics[:2], cursor={'topic_name': s.name(suffix),
                                         'partition_index': index})


@sequence('ElectLeaders', alone=True)
def elections(s):
    topic = s.topic()
    for kind in (0, 1):
        s.ask(f'type {kind}', 'ElectLeaders', election_type=kind,
              topic_partitions=[
                  {'topic': topic.name, 'partitions': [0, 1, -1]},
                  {'topic': s.name('missing'), 'partitions': [0]}])
        everything = s.connection.call(
            'ElectLeaders', s.version('ElectLeaders'), election_type=kind,
            topic_partitions=None)
        s.note(f'type {kind} for all', [everything.error_code, sum(
            len(result.partition_result)
            for result in everything.replica_election_results)])
    s.ask('type 9', 'ElectLeaders', election_type=9,
          topic_partitions=[{'topic': topic.name, 'partitions': [0]}])
    s.ask('no topics', 'ElectLeaders')


@sequence('AlterPartitionReassignments')
def reassignments(s):
    topic = s.topic()

    def move(label, replicas, name=topic.name, index=0, **more):
        s.ask(label, 'AlterPartitionReassignments', topics=[{
            'name': name, 'partitions': [
                {'partition_index': index, 'replicas': replicas}]}], **more)
    move('no change', [BROKER_ID])
    move('the same factor', [BROKER_ID], allow_replication_factor_change=False)
    move('cancel', None)
    move('no replicas', [])
    move('unknown broker', [7])
    move('negative broker', [-1])
    move('a broker twice', [BROKER_ID] * 2)
    move('unknown partition', [BROKER_ID], index=1)
    move('unknown topic', [BROKER_ID], s.name('missing'))
    move('cancel an unknown topic', None, s.name('missing'))
    s.ask('no topics', 'AlterPartitionReassignments')
    s.ask('list all', 'ListPartitionReassignments')
    s.ask('list some', 'ListPartitionReassignments', topics=[
        {'name': topic.name, 'partition_indexes': [0, 1]},
        {'name': s.name('missing'), 'partition_indexes': [0]}])
