"""Creates, enlarges and deletes topics."""

from kafka.answers import messages
from kafka.answers.batches import batch
from kafka.answers.messages import TIMEOUT_MS, new_topic
from kafka.answers.script import BROKER_ID, sequence


def _describe(s, label, *names):
    s.ask(label, 'Metadata', allow_auto_topic_creation=False,
          omit=['brokers', 'cluster_id', 'controller_id', 'topic_id'],
          topics=[{'name': name} for name in names])


def _placed(name, *rows, partitions=-1, replicas=-1):
    return new_topic(name, partitions, replicas, assignments=[
        {'partition_index': index, 'broker_ids': ids} for index, ids in rows])


@sequence('CreateTopics')
def creation(s):
    def create(label, *topics, **more):
        return s.ask(label, 'CreateTopics', omit=['configs', 'topic_id'],
                     topics=list(topics), **more)
    name, here = s.name, [BROKER_ID]
    for label, suffix in (('plain', 'a'), ('validate only', 'b')):
        topic, = create(label, new_topic(name(suffix), 2),
                        validate_only=label != 'plain').topics
        s.note(f'{label}: has', {'id': bool(topic.topic_id.int),
                                 'settings': bool(topic.configs)})
    create('exists', new_topic(name('a')))
    create('exists, validate only', new_topic(name('a')), validate_only=True)
    create('defaults', new_topic(name('c'), -1, -1))
    create('placed', _placed(name('d'), (1, here), (0, here)))
    create('twice', new_topic(name('e')), new_topic(name('e')),
           new_topic(name('f')))
    create('none')
    _describe(s, 'created', *map(name, 'abcdef'))
    create('invalid counts', new_topic(name('partitions0'), 0),
           new_topic(name('partitions-2'), -2),
           new_topic(name('replicas0'), 1, 0),
           new_topic(name('replicas-2'), 1, -2),
           new_topic(name('replicas2'), 1, 2),
           new_topic(name('replicas99'), 1, 99))
    create('too many partitions', new_topic(name('g'), 2**31 - 1))
    create('invalid placements',
           _placed(name('with-count'), (0, here), partitions=1),
           _placed(name('with-factor'), (0, here), replicas=1),
           _placed(name('gap'), (0, here), (2, here)),
           _placed(name('from1'), (1, here)),
           _placed(name('index-twice'), (0, here), (0, here)),
           _placed(name('no-replicas'), (0, [])),
           _placed(name('unknown-broker'), (0, [7])),
           _placed(name('negative-broker'), (0, [-1])),
           _placed(name('broker-twice'), (0, here * 2)))
    create('invalid names', *map(new_topic, (
        '', '.', '..', 'a b', 'a/b', 'ä', 'n' * 250)))
    create('unusual names', *map(new_topic, (
        name('n' * 240), name('A.b_c'), '__' + name('x'), '-' + name('y'))),
        validate_only=True)
    create('internal names', new_topic('__consumer_offsets'),
           new_topic('__cluster_metadata'), validate_only=True)
    create('with a dot', new_topic(name('h.i')))
    create('with an underscore in its place', new_topic(name('h_i')))
    create('invalid settings',
           new_topic(name('unknown'), settings={'nonsense': '1'}),
           new_topic(name('value'), settings={'retention.ms': 'x'}),
           new_topic(name('null'), settings={'retention.ms': None}))
    create('a setting twice', {**new_topic(name('j')), 'configs': [
        {'name': 'retention.ms', 'value': value} for value in '12']},
        validate_only=True)
    for timeout in (0, -1):
        s.ask(f'timeout {timeout}', 'CreateTopics', timeout_ms=timeout,
              omit=['configs', 'topic_id'],
              topics=[new_topic(name(f'timeout{timeout}'))])


@sequence('CreatePartitions')
def enlargement(s):
    topic, here = s.topic(), [BROKER_ID]

    def entry(count, *placed, name=topic.name):
        return {'name': name, 'count': count, 'assignments':
                [{'broker_ids': ids} for ids in placed] or None}

    def enlarge(label, *topics, **more):
        s.ask(label, 'CreatePartitions', timeout_ms=TIMEOUT_MS,
              topics=list(topics), **more)
    enlarge('to 2', entry(2))
    enlarge('validate only', entry(9), validate_only=True)
    enlarge('placed', entry(3, here))
    for count in (3, 2, 0, -1):
        enlarge(f'from 3 to {count}', entry(count))
    enlarge('too few placements', entry(5, here))
    enlarge('too many placements', entry(4, here, here))
    enlarge('empty placements', {**entry(4), 'assignments': []})
    enlarge('no replicas', entry(4, []))
    enlarge('unknown broker', entry(4, [7]))
    enlarge('a broker twice', entry(4, here * 2))
    enlarge('twice', entry(4), entry(5))
    enlarge('unknown topics', entry(4, name=s.name('missing')),
            entry(4, name='a b'), entry(4, name=''))
    enlarge('none')
    _describe(s, 'enlarged', topic.name)


@sequence('DeleteTopics')
def deletion(s):
    def delete(label, *names):
        s.ask(label, 'DeleteTopics', timeout_ms=TIMEOUT_MS,
              topic_names=list(names),
              topics=[{'name': name} for name in names])
    topic, missing = s.topic(), s.missing()
    s.store(topic, 0, batch())
    delete('twice', topic.name, topic.name)
    delete('with unknown topics', topic.name, missing.name, 'a b', '')
    delete('again', topic.name)
    delete('none')
    _describe(s, 'deleted', topic.name)
    s.ask('produce', 'Produce', **messages.produce((topic, 0, batch())))
    again = s.topic()
    s.ask('fetch by the old id', 'Fetch', **messages.fetch((topic, 0, 0)))
    s.ask('the new topic is empty', 'Fetch', **messages.fetch((again, 0, 0)))
    if s.version('DeleteTopics') < 6:
        return
    for label, topics in {
            'unknown id': [{'topic_id': missing.id}],
            'neither name nor id': [{}],
            'name and id': [{'name': again.name, 'topic_id': again.id}],
            'an id twice': [{'topic_id': again.id}] * 2,
            'by name and by id': [{'name': again.name}, {'topic_id': again.id}],
            'by id': [{'topic_id': s.topic('u').id}],
    }.items():
        s.ask(label, 'DeleteTopics', timeout_ms=TIMEOUT_MS, topics=topics)
