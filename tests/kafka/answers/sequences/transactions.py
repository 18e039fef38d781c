"""Transactions of old and of new clients, and the requests of tools."""

from harness.commands import wait_for
from kafka.answers import batches, messages
from kafka.answers.messages import LATEST, Topic, committed, partition_of
from kafka.answers.script import sequence
from kafka.answers.sequences.classic_groups import Member

# From these versions on, a request belongs to a new client (KIP-890).
NEW_SINCE = {'Produce': 12, 'EndTxn': 5, 'TxnOffsetCommit': 5}
CONCURRENT_TRANSACTIONS = 51


class Producer:
    """A transactional producer. The answer of a step with a label is kept.

    The version of `api` decides whether it is an old or a new client.
    """

    def __init__(self, s, api=None, name='id', timeout_ms=120_000):
        self.s, self.api, self.name = s, api, s.name(name)
        self.is_new = api in NEW_SINCE and s.version(api) >= NEW_SINCE[api]
        self.timeout_ms = timeout_ms
        self.id, self.epoch, self._sequences = -1, -1, {}
        self.init()

    def _send(self, label, api, /, **fields):
        version = self.s.version(api)
        if api in NEW_SINCE and api != self.api and not self.is_new:
            version = NEW_SINCE[api] - 1
        connection = self.s.connection
        request = connection.send(api, version, **fields)
        if label is None:
            return connection.receive(request)
        return self.s.receive(label, connection, request)

    def _adopt(self, answer):
        if answer.error_code == 0 and answer.producer_id >= 0 and (
                answer.producer_id, answer.producer_epoch) != (self.id,
                                                               self.epoch):
            self.id, self.epoch = answer.producer_id, answer.producer_epoch
            self._sequences = {}

    def identity(self):
        return {'transactional_id': self.name, 'producer_id': self.id,
                'producer_epoch': self.epoch}

    def mistakes(self):
        """Returns fields that do not identify this producer, by their label."""
        return {'unknown id': {'transactional_id': self.s.name('unknown')},
                'empty id': {'transactional_id': ''},
                'another producer id': {'producer_id': self.id + 2**20},
                'no producer id': {'producer_id': -1},
                'earlier epoch': {'producer_epoch': self.epoch - 1},
                'later epoch': {'producer_epoch': self.epoch + 1}}

    def state(self):
        described, = self.s.call('DescribeTransactions', transactional_ids=[
            self.name]).transaction_states
        return described.transaction_state

    def await_markers(self):
        wait_for('the markers', lambda: not self.state().startswith('Prepare'))

    def describe(self, label):
        self.s.ask(label, 'DescribeTransactions', transactional_ids=[self.name])

    def init(self, label=None, **more):
        fields = {'transactional_id': self.name,
                  'transaction_timeout_ms': self.timeout_ms, **more}
        answer = self._send(label, 'InitProducerId', **fields)
        if answer.error_code == CONCURRENT_TRANSACTIONS:
            self.await_markers()
            answer = self._send(None, 'InitProducerId', **fields)
        self._adopt(answer)

    def add(self, label, *rows, **more):
        """A row is a topic and its partitions."""
        fields = {**self.identity(), **more, 'topics': [
            {'name': topic.name, 'partitions': partitions}
            for topic, *partitions in rows]}
        self._send(label, 'AddPartitionsToTxn', **{
            f'v3_and_below_{name}': value for name, value in fields.items()})

    def add_group(self, label, **more):
        self._send(label, 'AddOffsetsToTxn',
                   **{**self.identity(), 'group_id': self.s.name('g'), **more})

    def produce(self, label, topic, partition=0, number=None, acks=-1,
                attributes=batches.TRANSACTIONAL, **more):
        fields = {**self.identity(), **more}
        if number is None:
            number = self._sequences.get((topic, partition), 0)
        batch = batches.batch(attributes=attributes, producer=(
            fields['producer_id'], fields['producer_epoch'], number))
        answer = self._send(
            label, 'Produce', transactional_id=fields['transactional_id'],
            **messages.produce((topic, partition, batch), acks=acks))
        if partition_of(answer).error_code == 0:
            self._sequences[topic, partition] = number + 1

    def write(self, topic, partition=0, label=None):
        """Stores a record in the transaction, as a correct client does."""
        if not self.is_new:
            self.add(None, (topic, partition))
        self.produce(label, topic, partition)

    def stage(self, label, *rows, each=None, **more):
        """A row is a topic, a partition and an offset."""
        topics = [{'name': topic['name'], 'partitions': topic['partitions']}
                  for topic in messages.commit('', *rows, each=each)['topics']]
        self._send(label, 'TxnOffsetCommit', topics=topics,
                   **{**self.identity(), 'group_id': self.s.name('g'), **more})

    def end(self, label, commit, **more):
        self._adopt(self._send(label, 'EndTxn', committed=commit,
                               **{**self.identity(), **more}))
        self.await_markers()


def _topic(s, partitions=1):
    # Markers are much newer than the records, and would begin a new segment.
    return s.topic(partitions=partitions, settings={'segment.ms': str(2**50)})


def _read(s, label, topic, offset=0, isolation_level=1):
    s.ask(label, 'Fetch', **messages.fetch((topic, 0, offset),
                                           isolation_level=isolation_level))


@sequence('InitProducerId')
def initialising(s):
    topic, producer = _topic(s), Producer(s)
    producer.describe('new')
    producer.init('again')
    for timeout_ms in (-1, 0, 900_001, 3_600_001):
        s.ask(f'timeout {timeout_ms}', 'InitProducerId',
              transactional_id=s.name(str(timeout_ms)),
              transaction_timeout_ms=timeout_ms, omit=['producer_id'])
    for label, name in (('unusual', 'ä /:#'), ('255 bytes of', 'i' * 246),
                        ('control character in the', '\1'),
                        ('256 bytes of', 'i' * 247)):
        s.ask(f'{label} id', 'InitProducerId', transactional_id=s.name(name),
              transaction_timeout_ms=60_000, omit=['producer_id'])
    if s.version('InitProducerId') >= 3:
        own = producer.identity()
        producer.init('its own epoch', **own)
        producer.init('its own epoch again', **own)
        producer.init()
        for label, wrong in producer.mistakes().items():
            s.ask(label, 'InitProducerId', transaction_timeout_ms=60_000,
                  **{**producer.identity(), **wrong})
    producer.write(topic)
    producer.init('during a transaction')
    _read(s, 'it is aborted', topic)


@sequence('AddOffsetsToTxn', 'AddPartitionsToTxn')
def adding(s):
    topic, producer = _topic(s, 3), Producer(s)
    producer.init()
    for label, wrong in producer.mistakes().items():
        producer.add(f'partition, {label}', (topic, 0), **wrong)
        producer.add_group(f'group, {label}', **wrong)
    producer.add('some are unknown', (topic, 0, 3, -1), (s.missing(), 0))
    producer.add('invalid name', (Topic('a b'), 0))
    producer.describe('nothing has begun')
    producer.add('valid', (topic, 0))
    producer.add('again, with another', (topic, 0, 1))
    producer.add('a partition twice', (topic, 1, 1))
    producer.add('no topics')
    producer.add('no partitions', (topic,))
    producer.add('internal topic', (Topic('__consumer_offsets'), 0))
    producer.add_group('group')
    producer.add_group('group again')
    producer.add_group('empty group id', group_id='')
    producer.end('commit', True)
    _read(s, 'a marker without records', topic)


@sequence('EndTxn')
def ending(s):
    topic = _topic(s)
    for name, commit in (('commit', True), ('abort', False)):
        producer = Producer(s, 'EndTxn', name)
        producer.init()
        producer.write(topic)
        for label, wrong in producer.mistakes().items():
            producer.end(f'{name}, {label}', commit, **wrong)
        producer.describe(f'before {name}')
        ended = producer.identity()
        producer.end(name, commit)
        producer.describe(f'after {name}')
        producer.end(f'{name} again', commit, **ended)
        producer.end(f'the opposite of {name}', not commit, **ended)
        producer.init()
        producer.end(f'{name} again, fenced', commit, **ended)
    _read(s, 'records', topic)
    for name, commit in (('abort', False), ('commit', True)):
        Producer(s, 'EndTxn', f'empty {name}').end(f'empty {name}', commit)


@sequence('EndTxn')
def late_endings(s):
    topic, producer = _topic(s), Producer(s, 'EndTxn')
    earlier, first = s.connection, producer.identity()
    producer.write(topic)
    s.connection = s.connect()
    producer.end('first', True)
    producer.write(topic)
    s.receive('the first one again', earlier, earlier.send(
        'EndTxn', s.version('EndTxn'), committed=True, **first))
    producer.await_markers()
    s.note('the second transaction', producer.state())


@sequence('EndTxn', alone=True)
def fencing(s):
    topic, producer = _topic(s, 2), Producer(s, 'EndTxn')
    producer.write(topic)
    Producer(s)
    _continue_after_abort(producer, topic)


@sequence('EndTxn', alone=True)
def transaction_timeouts(s):
    topic, producer = _topic(s, 2), Producer(s, 'EndTxn', timeout_ms=1)
    producer.write(topic)
    wait_for('the timeout', lambda: producer.state() == 'CompleteAbort')
    _continue_after_abort(producer, topic)


def _continue_after_abort(producer, topic):
    before = producer.identity()
    producer.produce('produce', topic)
    producer.produce('produce to another partition', topic, 1)
    producer.add('add a partition', (topic, 1))
    producer.add_group('add a group')
    producer.stage('offsets', (topic, 0, 1))
    producer.end('commit', True)
    producer.end('abort', False)
    producer.init('initialise', **before)


# Kafka verifies concurrent requests together, which changes their errors.
@sequence('Produce', alone=True)
def transactional_batches(s):
    topic, producer = _topic(s, 4), Producer(s, 'Produce')
    producer.init()
    for label, wrong in producer.mistakes().items():
        producer.produce(label, topic, 1, **wrong)
    producer.produce('no id', topic, 1, transactional_id=None)
    producer.produce('a partition that was not added', topic, 2)
    producer.write(topic, label='first')
    producer.produce('repeated', topic, number=0)
    producer.produce('a gap', topic, number=5)
    producer.produce('acks 1', topic, acks=1)
    producer.produce('outside of the transaction', topic, attributes=0)
    producer.produce('a marker', topic,
                     attributes=batches.TRANSACTIONAL | batches.CONTROL)
    ended = producer.identity()
    producer.end(None, True)
    producer.produce('after the commit', topic, number=2, **ended)
    if producer.is_new:
        producer.produce('new epoch, not sequence 0', topic, number=2)
    producer.write(topic, label='the next transaction')


@sequence('Fetch', 'ListOffsets')
def isolation(s):
    topic = _topic(s)
    first, second = Producer(s, name='first'), Producer(s, name='second')

    def read(label):
        for level in (0, 1):
            _read(s, f'{label}, level {level}', topic, 0, level)
            for time in (LATEST, batches.TIME):
                s.ask(f'{label}, level {level}, time {time}', 'ListOffsets',
                      **messages.list_offsets((topic, 0, time),
                                              isolation_level=level))
    first.write(topic)
    s.store(topic, 0, batches.batch())
    second.write(topic)
    read('both are open')
    _read(s, 'above the stable offset', topic, 2)
    first.end(None, False)
    read('one is aborted')
    second.end(None, True)
    read('the other is committed')
    for offset in (1, 3, 4, 5):
        _read(s, f'from {offset}', topic, offset)


@sequence('TxnOffsetCommit', alone=True)
def staged_offsets(s):
    topic, group = _topic(s, 3), s.name('g')
    producer = Producer(s, 'TxnOffsetCommit')
    producer.init()

    def fetch(label):
        for stable in (False, True):
            s.ask(f'{label}, stable {stable}', 'OffsetFetch',
                  require_stable=stable,
                  **committed(group, (topic, 0), (topic, 1)))
        s.ask(f'{label}, all', 'OffsetFetch', require_stable=True,
              **committed(group))

    def begin():
        if not producer.is_new:
            producer.add_group(None)
    for label, wrong in producer.mistakes().items():
        producer.stage(label, (topic, 0, 1), **wrong)
    producer.stage('a group that was not added', (topic, 0, 1))
    begin()
    producer.stage('some are unknown', (topic, 0, 2), (topic, 3, 1),
                   (s.missing(), 0, 1))
    producer.stage('no topics')
    producer.stage('4097 bytes of metadata', (topic, 1, 1),
                   each={'committed_metadata': 'm' * 4097})
    producer.stage('valid', (topic, 0, 5), each={
        'committed_leader_epoch': 3, 'committed_metadata': 'größe'})
    fetch('open')
    producer.end(None, True)
    fetch('committed')
    begin()
    producer.stage(None, (topic, 0, 6), (topic, 1, 6))
    producer.end(None, False)
    fetch('aborted')
    begin()
    producer.stage(None, (topic, 0, 7), (topic, 1, 7))
    s.call('OffsetCommit', **messages.commit(group, (topic, 0, 8)))
    producer.end(None, True)
    fetch('a plain commit came later')
    begin()
    producer.stage(None, (topic, 0, 9))
    s.ask('delete the offset', 'OffsetDelete',
          **messages.delete_offsets(group, (topic, 0)))
    producer.end(None, True)
    fetch('the offset was deleted')
    begin()
    producer.stage(None, (topic, 0, 10))
    s.ask('delete the group', 'DeleteGroups', groups_names=[group])


@sequence('TxnOffsetCommit')
def staged_offsets_of_members(s):
    row, producer = (_topic(s), 0, 1), Producer(s, 'TxnOffsetCommit')
    if not producer.is_new:
        producer.add_group(None)
    producer.stage('unknown group', row, member_id='m', generation_id=1)
    member = Member(s, 'a', instance='one')
    member.join('join')
    sender = {**member.identity(), 'generation_id': member.generation}
    producer.stage('before the assignment', row, **sender)
    member.sync('sync')
    producer.stage('without a member', row)
    for label, other in {
            'valid': {},
            'another generation': {'generation_id': member.generation + 1},
            'no generation': {'generation_id': -1},
            'no instance id': {'group_instance_id': None},
            'unknown instance': {'group_instance_id': 'two'},
            'replaced instance': {'member_id': 'm'},
            'unknown member': {'member_id': 'm', 'group_instance_id': None},
    }.items():
        producer.stage(label, row, **{**sender, **other})


@sequence('ListTransactions')
def listings_of_transactions(s):
    topic = _topic(s, 2)
    producers = [Producer(s, name=name)
                 for name in ('empty', 'open', 'committed', 'aborted')]
    for producer in producers[1:]:
        producer.write(topic)
    producers[2].end(None, True)
    producers[3].end(None, False)
    names = [producer.name for producer in producers]
    for label, ids in {'each state': names, 'unknown': [s.name('unknown')],
                       'empty id': [''], 'no ids': [],
                       'an id twice': names[:1] * 2}.items():
        s.ask(f'describe {label}', 'DescribeTransactions',
              transactional_ids=ids)
    own = {'producer_id_filters': [producer.id for producer in producers]}
    for label, filters in {
            'all': {},
            'open': {'state_filters': ['Ongoing']},
            'two states': {'state_filters': ['Empty', 'CompleteAbort']},
            'unknown state': {'state_filters': ['ongoing']},
            'unknown producer': {'producer_id_filters': [-5]},
            'older than an hour': {'duration_filter': 3_600_000},
            'pattern': {'transactional_id_pattern': '.*ted'},
            'a part of the id': {'transactional_id_pattern': 'ted'},
            'invalid pattern': {'transactional_id_pattern': '('},
    }.items():
        s.ask(f'list {label}', 'ListTransactions', **{**own, **filters})
    s.ask('producers', 'DescribeProducers', topics=[
        {'name': topic.name, 'partition_indexes': [0, 1, 2, -1]},
        {'name': s.missing().name, 'partition_indexes': [0]},
        {'name': 'a b', 'partition_indexes': [0]}])
    s.ask('producers of no topics', 'DescribeProducers')


@sequence('WriteTxnMarkers')
def markers_of_operators(s):
    topic, producer = _topic(s, 2), Producer(s)
    producer.init()
    producer.write(topic)

    def mark(label, name=topic.name, partition=0, **more):
        s.ask(label, 'WriteTxnMarkers', markers=[{
            'producer_id': producer.id, 'producer_epoch': producer.epoch,
            'topics': [{'name': name, 'partition_indexes': [partition]}],
            **more}])
    s.ask('no markers', 'WriteTxnMarkers')
    mark('earlier epoch', producer_epoch=producer.epoch - 1)
    mark('unknown topic', s.missing().name)
    mark('unknown partition', partition=2)
    _read(s, 'it is still open', topic)
    mark('abort')
    _read(s, 'it is aborted', topic)
    s.note('state', producer.state())
    mark('abort again')
    mark('commit', transaction_result=True)
