"""Committed offsets of groups without members."""

from harness.commands import wait_for
from kafka.answers.messages import Topic, commit, committed, delete_offsets
from kafka.answers.script import sequence


@sequence('OffsetCommit')
def commits(s):
    topic, group = s.topic(partitions=3), s.name('g')
    first = (topic, 0, 5)

    def step(label, *rows, **more):
        s.ask(label, 'OffsetCommit', **commit(group, *rows, **more))
        s.ask(f'{label}: stored', 'OffsetFetch', **committed(group, (topic, 0)))
    step('a generation in an unknown group', first, generation=1,
         member_id='m')
    step('plain', first)
    step('epoch and metadata', (topic, 0, 7), each={
        'committed_leader_epoch': 3, 'committed_metadata': 'größe'})
    step('backwards, null metadata', (topic, 0, 1),
         each={'committed_metadata': None})
    step('largest offset', (topic, 0, 2**63 - 1))
    for size in (4096, 4097):
        step(f'{size} bytes of metadata', (topic, 0, size),
             each={'committed_metadata': 'm' * size})
    step('retention', first, retention_time_ms=3_600_000)
    step('a partition twice', (topic, 0, 8), (topic, 0, 9))
    step('some are unknown', (topic, 0, 10), (topic, 3, 1), (topic, -1, 1),
         (s.missing(), 0, 1))
    step('invalid name or no id', (Topic('a b'), 0, 1))
    step('no topics')
    step('a generation', first, generation=1)
    step('generation 0', first, generation=0)
    step('a member id', (topic, 0, 11), member_id='m')
    step('an instance id', (topic, 0, 12), group_instance_id='i')
    step('generation -2', (topic, 0, 13), generation=-2)
    step('offset -1', (topic, 0, -1), each={'committed_metadata': 'm'})
    step('offset -5', (topic, 0, -5))
    for label, name in (('empty', ''), ('unusual', s.name('ä /:#')),
                        ('control character in the', s.name('\1')),
                        ('255 bytes of', s.name('g' * 246)),
                        ('256 bytes of', s.name('g' * 247))):
        s.ask(f'{label} group id', 'OffsetCommit', **commit(name, first))
        s.ask(f'{label} group id: stored', 'OffsetFetch',
              **committed(name, (topic, 0)))
    unknown = s.name('unknown')
    s.ask('only unknown topics', 'OffsetCommit',
          **commit(unknown, (s.missing(), 0, 1)))
    s.ask('they create no group', 'DescribeGroups', groups=[unknown])


@sequence('OffsetFetch')
def fetches(s):
    version = s.version('OffsetFetch')
    topic, other, group = s.topic(partitions=3), s.topic('u'), s.name('g')
    s.ask('unknown group', 'OffsetFetch', **committed(group, (topic, 0)))
    s.call('OffsetCommit', **commit(
        group, (topic, 0, 5), (topic, 2, 0), (other, 0, 9),
        each={'committed_leader_epoch': 0, 'committed_metadata': 'm'}))
    for label, rows in {
            'with and without offset': [(topic, 0), (topic, 1), (topic, 2)],
            'unknown partition': [(topic, 3), (topic, -1)],
            'unknown topic': [(s.missing(), 0), (other, 0)],
            'invalid name or no id': [(Topic('a b'), 0)],
            'a partition twice': [(topic, 0), (topic, 0)],
    }.items():
        s.ask(label, 'OffsetFetch', **committed(group, *rows))
    s.ask('stable', 'OffsetFetch', require_stable=True,
          **committed(group, (topic, 0)))
    s.ask('no topics', 'OffsetFetch', group_id=group,
          groups=[{'group_id': group}])
    s.ask('a member of no group', 'OffsetFetch',
          **committed(group, (topic, 0), member_id='m', member_epoch=3))
    if version >= 2:
        s.ask('all', 'OffsetFetch', **committed(group))
        s.ask('all of an unknown group', 'OffsetFetch',
              **committed(s.name('unknown')))
    if version >= 8:
        s.ask('no groups', 'OffsetFetch')
        s.ask('several groups', 'OffsetFetch', groups=[
            *committed(group, (other, 0))['groups'],
            *committed(s.name('unknown'), (other, 0))['groups']])
    if version >= 2:
        s.call('DeleteTopics', topics=[{'name': other.name}], timeout_ms=30_000)
        wait_for('the offsets of a deleted topic to go', lambda: len(
            s.connection.call('OffsetFetch', 9, **committed(group))
            .groups[0].topics) == 1)
        s.ask('the topic was created again', 'OffsetFetch',
              **committed(group, (s.topic('u'), 0)))


@sequence('DeleteGroups', 'OffsetDelete')
def deletions(s):
    topic, group = s.topic(partitions=3), s.name('g')

    def delete(label, name, *rows):
        s.ask(label, 'OffsetDelete', **delete_offsets(name, *rows))
    delete('unknown group', group, (topic, 0))
    delete('empty group id', '', (topic, 0))
    s.call('OffsetCommit', **commit(group, (topic, 0, 5), (topic, 1, 6)))
    delete('with and without offset', group, (topic, 0), (topic, 2))
    delete('unknown partitions', group, (topic, 3), (s.missing(), 0))
    delete('no topics', group)
    s.ask('the rest', 'OffsetFetch', **committed(group))
    s.ask('described', 'DescribeGroups', groups=[group])
    s.ask('described as a consumer group', 'ConsumerGroupDescribe',
          group_ids=[group])
    s.ask('delete groups', 'DeleteGroups',
          groups_names=[group, s.name('unknown')])
    s.ask('no offsets remain', 'OffsetFetch', **committed(group))
    s.ask('delete again', 'DeleteGroups', groups_names=[group])
    s.call('OffsetCommit', **commit(group, (topic, 0, 5)))
    s.ask('a group twice', 'DeleteGroups', groups_names=[group, group])
    s.ask('no groups', 'DeleteGroups')
