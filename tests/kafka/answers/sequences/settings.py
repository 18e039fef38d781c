"""Shows and changes settings."""

from kafka.answers.messages import BROKER, TOPIC, new_topic, pairs
from kafka.answers.script import BROKER_ID, sequence

SET, DELETE, APPEND, SUBTRACT = range(4)
INT = ['-2', '-1', '0', '1', str(2**31 - 1), str(2**31)]
LONG = ['-3', '-2', '-1', '0', '1', str(2**63 - 1), str(2**63)]
BOOLEAN = ['true', 'FALSE', '1']
REPLICAS = ['', '*', '0:100,1:100', 'x']
# The values to try, for each of Kafka's settings of topics.
VALUES = {
    'cleanup.policy': ['compact', 'delete,compact', 'compact, delete', '',
                       'delete,delete', 'Compact', '[compact]', 'x'],
    'compression.gzip.level': ['-1', '0', '9', '10'],
    'compression.lz4.level': ['0', '1', '17', '18'],
    'compression.type': ['producer', 'uncompressed', 'gzip', 'snappy', 'lz4',
                         'zstd', 'none', 'GZIP'],
    'compression.zstd.level': ['-131073', '-131072', '22', '23'],
    'delete.retention.ms': LONG,
    'file.delete.delay.ms': LONG,
    'flush.messages': LONG,
    'flush.ms': LONG,
    'follower.replication.throttled.replicas': REPLICAS,
    'index.interval.bytes': INT,
    'leader.replication.throttled.replicas': REPLICAS,
    'local.retention.bytes': LONG,
    'local.retention.ms': LONG,
    'max.compaction.lag.ms': LONG,
    'max.message.bytes': [*INT, '1024', '104857600'],
    'message.timestamp.after.max.ms': LONG,
    'message.timestamp.before.max.ms': LONG,
    'message.timestamp.type': ['LogAppendTime', 'createtime', ''],
    'min.cleanable.dirty.ratio': ['0', '1', '0.01', '.5', '1e-2', '1.1', '-0.1',
                                  'x'],
    'min.compaction.lag.ms': LONG,
    'min.insync.replicas': [*INT, '3'],
    'preallocate': BOOLEAN,
    'remote.log.copy.disable': BOOLEAN,
    'remote.log.delete.on.disable': BOOLEAN,
    'remote.storage.enable': BOOLEAN,
    'retention.bytes': LONG,
    'retention.ms': [*LONG, ' 5 ', '+5', '05', '5.0', '5s', '0x5', ''],
    'segment.bytes': [*INT, '1048575', '1048576'],
    'segment.index.bytes': [*INT, '4', '1024'],
    'segment.jitter.ms': LONG,
    'segment.ms': LONG,
    'unclean.leader.election.enable': BOOLEAN,
}


def _resource(name, kind=TOPIC, **more):
    return {'resource_type': kind, 'resource_name': name, **more}


def _show(s, label, name, *keys, kind=TOPIC, **more):
    s.ask(label, 'DescribeConfigs', resources=[
        _resource(name, kind, configuration_keys=list(keys))], **more)


def _change(s, label, name, *changes, kind=TOPIC, **more):
    """A change is an operation, a key and a value."""
    s.ask(label, 'IncrementalAlterConfigs', resources=[
        _resource(name, kind, configs=[
            {'config_operation': operation, 'name': key, 'value': value}
            for operation, key, value in changes])], **more)


@sequence()
def values(s):
    for key, tried in VALUES.items():
        answer = s.call('CreateTopics', validate_only=True, topics=[
            new_topic(s.name(f'v{i}'), settings={key: value})
            for i, value in enumerate(tried)])
        topics = {topic.name: topic for topic in answer.topics}
        outcomes = {}
        for i, value in enumerate(tried):
            topic = topics[s.name(f'v{i}')]
            outcomes[f'"{value}"'] = topic.error_code or ''.join(
                shown.value for shown in topic.configs if shown.name == key)
        s.note(key, outcomes)
    for label, chosen in {
            'lags in the wrong order': {'min.compaction.lag.ms': '9',
                                        'max.compaction.lag.ms': '8'},
            'message.format.version': {'message.format.version': '3.0'},
            'message.downconversion.enable': {
                'message.downconversion.enable': 'true'},
            'the name of a default': {'log.retention.ms': '5'},
    }.items():
        s.ask(label, 'CreateTopics', validate_only=True,
              omit=['configs', 'topic_id'],
              topics=[new_topic(s.name('t'), settings=chosen)])


@sequence()
def defaults(s):
    name = s.name('t')
    s.ask('created', 'CreateTopics', omit=['topic_id'],
          topics=[new_topic(name, settings={'segment.ms': '3600000'})])
    s.ask('described', 'DescribeConfigs',
          resources=[_resource(name, configuration_keys=None)])


@sequence('DescribeConfigs')
def descriptions(s):
    topic = s.topic(settings={'max.message.bytes': '5000'})
    keys = 'max.message.bytes', 'cleanup.policy'
    _show(s, 'some keys', topic.name, *keys, 'nonsense')
    _show(s, 'synonyms', topic.name, *keys, include_synonyms=True)
    for label, chosen in (('null', None), ('no', [])):
        result, = s.connection.call(
            'DescribeConfigs', s.version('DescribeConfigs'), resources=[
                _resource(topic.name, configuration_keys=chosen)]).results
        s.note(f'{label} keys show all',
               VALUES.keys() <= {shown.name for shown in result.configs})
    for wanted in (False, True):
        result, = s.connection.call(
            'DescribeConfigs', s.version('DescribeConfigs'),
            include_documentation=wanted, resources=[
                _resource(topic.name, configuration_keys=keys[:1])]).results
        s.note(f'documentation {wanted}', bool(result.configs[0].documentation))
    for name in (s.name('missing'), 'a b', ''):
        _show(s, f'topic "{name.removeprefix(s.name(""))}"', name, *keys)
    _show(s, 'internal topic', '__consumer_offsets', 'cleanup.policy')
    _show(s, 'broker', str(BROKER_ID), 'num.partitions', 'message.max.bytes',
          'auto.create.topics.enable', 'default.replication.factor',
          'log.cleanup.policy', kind=BROKER)
    for name in ('7', 'x'):
        _show(s, f'broker "{name}"', name, 'num.partitions', kind=BROKER)
    for kind in (0, 8, 16, 32, 99):
        _show(s, f'type {kind}', str(BROKER_ID), 'nonsense', kind=kind)
    s.ask('twice', 'DescribeConfigs', resources=[
        _resource(topic.name, configuration_keys=[key]) for key in keys])
    s.ask('none', 'DescribeConfigs')


@sequence('IncrementalAlterConfigs')
def incremental_changes(s):
    name = s.topic().name
    age, policy = 'segment.ms', 'cleanup.policy'
    for label, changes in {
            'set': [(SET, age, '5000000')],
            'set the default': [(SET, policy, 'delete')],
            'append': [(APPEND, policy, 'compact')],
            'append again': [(APPEND, policy, 'compact')],
            'subtract': [(SUBTRACT, policy, 'delete')],
            'subtract again': [(SUBTRACT, policy, 'delete')],
            'append nonsense': [(APPEND, policy, 'x')],
            'delete': [(DELETE, policy, None)],
            'delete again, with a value': [(DELETE, policy, 'x')],
            'append to the default': [(APPEND, policy, 'compact')],
            'append to a number': [(APPEND, age, '1')],
            'one is invalid': [(SET, policy, 'compact'), (SET, age, 'x')],
            'a key twice': [(SET, age, '1'), (DELETE, age, None)],
            'null': [(SET, age, None)],
            'unknown key': [(SET, 'nonsense', '1')],
            'delete an unknown key': [(DELETE, 'nonsense', None)],
            'operation 9': [(9, age, '1')],
            'no changes': [],
            'subtract all': [(SUBTRACT, policy, 'delete,compact')],
    }.items():
        _change(s, label, name, *changes)
        _show(s, f'{label}: result', name, age, policy, omit=['config_type'])
    _change(s, 'validate only', name, (SET, age, '7'), validate_only=True)
    _show(s, 'validate only: result', name, age)
    # Kafka never answers such a request of AlterConfigs.
    s.ask('a resource twice', 'IncrementalAlterConfigs',
          resources=[_resource(name, configs=pairs({age: '7'}))] * 2)
    _other_resources(s, 'IncrementalAlterConfigs', name)


def _other_resources(s, api, topic):
    change = pairs({'segment.ms': '6000000'})
    for label, resources in {
            'unknown topic': [_resource(s.name('missing'), configs=change)],
            'invalid name': [_resource('a b', configs=change)],
            'empty name': [_resource('', configs=change)],
            'type 0': [_resource(topic, 0, configs=change)],
            'type 99': [_resource(topic, 99, configs=change)],
            'broker "x"': [_resource('x', BROKER)],
            'a group': [_resource(s.name('g'), 32, configs=pairs(
                {'consumer.session.timeout.ms': '50000'}))],
            'no resources': [],
    }.items():
        s.ask(label, api, resources=resources)


@sequence('AlterConfigs')
def replacements(s):
    name = s.topic(settings={'min.insync.replicas': '1'}).name

    def replace(label, configs, **more):
        s.ask(label, 'AlterConfigs',
              resources=[_resource(name, configs=configs)], **more)
        _show(s, f'{label}: result', name, 'segment.ms', 'retention.ms',
              omit=['config_type'])
    age = pairs({'segment.ms': '5000000'})
    replace('validate only', age, validate_only=True)
    replace('others are reset', age)
    _show(s, 'min.insync.replicas', name, 'min.insync.replicas')
    replace('invalid value', pairs({'retention.ms': 'x'}))
    replace('unknown key', pairs({'nonsense': '1'}))
    replace('a key twice', age * 2)
    replace('null', pairs({'segment.ms': None}))
    replace('nothing', [])
    _other_resources(s, 'AlterConfigs', name)


@sequence(alone=True)
def defaults_of_brokers(s):
    name, broker = s.topic().name, str(BROKER_ID)
    key, pause = 'message.max.bytes', 'log.cleaner.backoff.ms'
    _change(s, 'set a default', '', (SET, key, '2000000'), kind=BROKER)
    _show(s, 'the cluster', '', key, kind=BROKER)
    _show(s, 'a topic', name, 'max.message.bytes', include_synonyms=True)
    _change(s, 'set for a broker', broker, (SET, pause, '9000'), kind=BROKER)
    _show(s, 'the broker', broker, key, pause, kind=BROKER)
    _change(s, 'invalid value', '', (SET, key, 'x'), kind=BROKER)
    _change(s, 'unknown key', broker, (SET, 'nonsense', '1'), kind=BROKER,
            validate_only=True)
    _change(s, 'unknown broker', '7', (SET, pause, '9000'), kind=BROKER)
    _change(s, 'delete the default', '', (DELETE, key, None), kind=BROKER)
    _change(s, 'delete for the broker', broker, (DELETE, pause, None),
            kind=BROKER)
    _show(s, 'the cluster afterwards', '', key, kind=BROKER)
    _show(s, 'the topic afterwards', name, 'max.message.bytes')
