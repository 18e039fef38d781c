"""Classic groups: joins, rebalances, static members, commits and listings."""

from harness.commands import wait_for
from kafka.answers import messages
from kafka.answers.messages import commit, committed, delete_offsets
from kafka.answers.script import sequence

APIS = ('JoinGroup', 'SyncGroup', 'Heartbeat', 'LeaveGroup', 'DescribeGroups')
MEMBER_ID_REQUIRED = 79


class Member:
    """A client of the group 'g'. Its name is its client id."""

    def __init__(self, s, name, instance=None, protocols=('first',), **join):
        self.s, self.name, self.instance = s, name, instance
        self.connection = s.connect(name)
        self.id, self.generation = '', -1
        self.join_fields = join
        # What the last join has chosen.
        self.chosen = {'protocol_type': 'test', 'protocol_name': 'first'}
        self.offer(*protocols)
        self._waiting = None

    def offer(self, *protocols, metadata=None):
        self.protocols = [
            {'name': name,
             'metadata': metadata or f'{name} of {self.name}'.encode()}
            for name in protocols]

    def _send(self, api, **fields):
        self._waiting = self.connection.send(api, self.s.version(api), **fields)

    def identity(self):
        return {'group_id': self.s.name('g'), 'member_id': self.id,
                'group_instance_id': self.instance}

    def answer(self, label):
        """Keeps the answer to the request that was sent last."""
        answer = self.s.receive(label, self.connection, self._waiting)
        if self._waiting.api.name == 'JoinGroup':
            if answer.error_code in (0, MEMBER_ID_REQUIRED):
                self.id, self.generation = (answer.member_id,
                                            answer.generation_id)
            if answer.error_code == 0:
                self.chosen = {name: answer[name] or value
                               for name, value in self.chosen.items()}
        return answer

    def send_join(self, **more):
        self._send('JoinGroup', **{
            **messages.join('', protocols=self.protocols), **self.identity(),
            **self.join_fields, **more})

    def begin_join(self, **more):
        """Gets an id if the member needs one, and sends the join."""
        if (not self.id and self.instance is None and
                self.s.version('JoinGroup') >= 4):
            self.send_join(**more)
            self.id = self.connection.receive(self._waiting).member_id
        self.send_join(**more)

    def join(self, label, **more):
        self.begin_join(**more)
        return self.answer(label)

    def try_join(self, label, **more):
        """Sends one join, which is expected to fail."""
        self.send_join(**more)
        self.s.receive(label, self.connection, self._waiting)

    def begin_sync(self, *members, **more):
        self._send('SyncGroup', **{
            **self.identity(), **self.chosen, 'generation_id': self.generation,
            'assignments': [
                {'member_id': member.id,
                 'assignment': f'for {member.name}'.encode()}
                for member in members], **more})

    def sync(self, label, *members, **more):
        self.begin_sync(*members, **more)
        return self.answer(label)

    def _heartbeat_fields(self, **more):
        return {**self.identity(), 'generation_id': self.generation, **more}

    def heartbeat(self, label, **more):
        self.s.ask(label, 'Heartbeat', **self._heartbeat_fields(**more))

    def await_rebalance(self):
        wait_for('a rebalance', lambda: self.s.call(
            'Heartbeat', **self._heartbeat_fields()).error_code, brief=True)

    def leave(self, label, **more):
        fields = {**self.identity(), **more}
        self.s.ask(label, 'LeaveGroup', group_id=fields.pop('group_id'),
                   member_id=fields['member_id'], members=[fields])

    def commit(self, label, topic, **more):
        fields = {**self.identity(), 'generation': self.generation, **more}
        self.s.ask(label, 'OffsetCommit', **commit(
            fields.pop('group_id'), (topic, 0, len(self.s.answers)), **fields))


def describe(s, label):
    s.ask(label, 'DescribeGroups', groups=[s.name('g')])


def await_members(s, count):
    wait_for(f'{count} members', lambda: count == len(s.call(
        'DescribeGroups', groups=[s.name('g')]).groups[0].members), brief=True)


def form(s, *members):
    """Makes a stable group, which the first member leads."""
    for count, new in enumerate(members, 1):
        new.begin_join()
        await_members(s, count)
        for member in members[:count - 1]:
            member.begin_join()
        for member in members[:count]:
            member.answer(f'{member.name} joins a group of {count}')
        for member in members[:count]:
            member.sync(f'{member.name} syncs in a group of {count}',
                        *members[:count] if member is members[0] else ())
    return members


@sequence(*APIS)
def one_member(s):
    a = Member(s, 'a')
    describe(s, 'unknown group')
    if s.version('JoinGroup') >= 4:
        a.send_join()
        a.answer('an id is required')
    a.join('join')
    describe(s, 'before the sync')
    a.heartbeat('heartbeat before the sync')
    a.join('the same join before the sync')
    a.sync('sync', a)
    a.sync('sync again')
    a.heartbeat('heartbeat')
    describe(s, 'stable')
    s.ask('operations', 'DescribeGroups', include_authorized_operations=True,
          groups=[s.name('g')], omit=['members'])
    s.ask('delete with a member', 'DeleteGroups', groups_names=[s.name('g')])
    a.join('the leader joins again', reason='a test')
    a.sync('sync without assignments')
    a.leave('leave')
    describe(s, 'empty')
    a.heartbeat('heartbeat after leaving')
    a.sync('sync after leaving')
    a.leave('leave again')
    a.try_join('join with the old id')
    b = Member(s, 'b', protocols=['other'], protocol_type='connect')
    b.join('another type joins the empty group')
    b.leave('leave before the sync')
    s.ask('delete', 'DeleteGroups', groups_names=[s.name('g')])
    describe(s, 'deleted')
    Member(s, 'c').join('the generations begin again')


@sequence(*APIS)
def invalid_requests(s):
    a, b = Member(s, 'a'), Member(s, 'b')
    for label, fields in {
            'empty group id': {'group_id': ''},
            'session timeout 0': {'session_timeout_ms': 0},
            'session timeout 999': {'session_timeout_ms': 999},
            'session timeout above 30 minutes': {
                'session_timeout_ms': 1_800_001},
            'no protocols': {'protocols': []},
            'empty protocol type': {'protocol_type': ''},
            'an id in an unknown group': {'member_id': 'm'},
    }.items():
        b.try_join(label, **{'group_id': s.name(label), **fields})
    for label, group in (('unknown group', s.name('g')), ('no group', '')):
        stranger = {'group_id': group, 'member_id': 'm'}
        b.heartbeat(f'heartbeat, {label}', **stranger)
        b.sync(f'sync, {label}', **stranger)
        b.leave(f'leave, {label}', **stranger)
    form(s, a)
    b.try_join('other protocol type', protocol_type='other')
    b.try_join('other protocol', protocols=[{'name': 'other'}])
    b.try_join('no protocols in a stable group', protocols=[])
    b.try_join('unknown member id', member_id='m')
    a.try_join('a member changes the type', protocol_type='other')
    for label, fields in {
            'old generation': {'generation_id': 0},
            'future generation': {'generation_id': 2},
            'generation -1': {'generation_id': -1},
            'unknown member': {'member_id': 'm'},
            'unknown member and generation': {'member_id': 'm',
                                              'generation_id': 9},
            'empty member id': {'member_id': ''},
            'unknown instance': {'group_instance_id': 'i'},
    }.items():
        a.heartbeat(f'heartbeat, {label}', **fields)
        a.sync(f'sync, {label}', **fields)
    a.sync('sync, other type', protocol_type='other')
    a.sync('sync, other protocol', protocol_name='other')
    a.sync('sync, no type', protocol_type=None)
    a.sync('sync, no protocol', protocol_name=None)
    a.leave('leave, unknown member', member_id='m')
    a.leave('leave, empty member id', member_id='')
    if s.version('LeaveGroup') >= 3:
        s.ask('leave, no members', 'LeaveGroup', group_id=s.name('g'))
    a.heartbeat('the group is still stable')
    s.ask('describe several', 'DescribeGroups', omit=['members'],
          groups=[s.name('g'), s.name('unknown'), s.name('g')])
    s.ask('describe none', 'DescribeGroups')


@sequence(*APIS)
def rebalances(s):
    a, = form(s, Member(s, 'a'))
    b = Member(s, 'b')
    b.begin_join()
    await_members(s, 2)
    describe(s, 'preparing')
    a.heartbeat('heartbeat while preparing')
    a.sync('sync while preparing')
    a.join('the leader joins')
    b.answer('the follower has joined')
    b.begin_sync(b)
    a.heartbeat('heartbeat of the old generation', generation_id=1)
    a.sync('the leader omits the follower', a)
    b.answer('the follower has synced')
    describe(s, 'stable')
    b.join('the follower repeats its join')
    a.heartbeat('that starts no rebalance')
    b.offer('first', metadata=b'changed')
    b.begin_join()
    a.await_rebalance()
    a.join('join after new metadata')
    b.answer('joined with new metadata')
    b.begin_sync()
    c = Member(s, 'c')
    c.begin_join()
    b.answer('a new member ends the waiting sync')
    a.sync('the late assignment', a, b)
    b.begin_join()
    a.join('a with three')
    b.answer('b with three')
    c.answer('c with three')
    a.sync('an assignment for a stranger', a, b, c, Member(s, 'stranger'))
    c.sync('c syncs late')
    a.leave('the leader leaves')
    b.heartbeat('heartbeat after the leader has left')
    b.begin_join()
    c.leave('the last awaited member leaves')
    b.answer('b is the leader')
    b.sync('b syncs', b)


@sequence(*APIS)
def votes(s):
    a, b, c = form(s, Member(s, 'a', protocols=['x', 'y', 'z']),
                   Member(s, 'b', protocols=['x', 'y']),
                   Member(s, 'c', protocols=['w', 'y', 'x']))
    Member(s, 'd', protocols=['z', 'w']).try_join('no common protocol')
    b.offer('y', 'x')
    b.begin_join()
    a.await_rebalance()
    c.begin_join()
    a.join('the majority changes')
    b.answer('b after the change')
    c.answer('c after the change')
    if s.version('LeaveGroup') >= 3:
        s.ask('several leave', 'LeaveGroup', group_id=s.name('g'), members=[
            {'member_id': b.id, 'reason': 'a test'}, {'member_id': 'm'},
            {'member_id': c.id}])
        a.join('alone again')


@sequence(*APIS)
def pending_ids(s):
    if s.version('JoinGroup') < 4:
        return
    a, = form(s, Member(s, 'a'))
    b = Member(s, 'b')
    b.send_join()
    b.answer('b gets an id')
    a.heartbeat('that starts no rebalance')
    b.heartbeat('heartbeat with a pending id', generation_id=1)
    b.sync('sync with a pending id', generation_id=1)
    a.begin_join()
    a.await_rebalance()
    b.leave('the pending id leaves')
    a.answer('the rebalance ends without it')
    b.try_join('the id is gone')


@sequence()
def session_timeout(s):
    a, b = form(s, Member(s, 'a'), Member(s, 'b'))
    b.begin_join(session_timeout_ms=1000, protocols=[{'name': 'first'}])
    a.await_rebalance()
    a.join('join')
    b.answer('joined with a short timeout')
    a.sync('sync', a, b)
    # On a slow machine, the session may end before the sync.
    del s.answers['sync']
    a.await_rebalance()
    b.heartbeat('the expired member')
    a.join('join without it')


@sequence()
def rebalance_timeout(s):
    a, = form(s, Member(s, 'a'))
    a.join('with a short timeout', rebalance_timeout_ms=3000)
    a.sync('sync', a)
    # Its session is shorter than its wait, which must not end it.
    b = Member(s, 'b', rebalance_timeout_ms=3000, session_timeout_ms=2500)
    b.join('the first member does not join')
    a.heartbeat('the removed member')


@sequence()
def sync_timeout(s):
    a = Member(s, 'a', rebalance_timeout_ms=1000)
    a.join('join')
    a.await_rebalance()
    a.heartbeat('heartbeats do not replace the sync')


@sequence(*APIS)
def static_members(s):
    if s.version('JoinGroup') < 5:
        return
    a, b = form(s, Member(s, 'a', 'one'), Member(s, 'b', 'two'))
    topic = s.topic()
    describe(s, 'stable')
    new_b = Member(s, 'c', 'two')
    new_b.protocols = b.protocols
    new_b.join('the follower returns')
    new_b.sync('it has its old assignment')
    a.heartbeat('no rebalance')
    b.heartbeat('heartbeat of the old id')
    b.sync('sync of the old id')
    b.try_join('join of the old id')
    b.commit('commit of the old id', topic)
    b.leave('leave of the old id')
    b.heartbeat('the old id without its instance', group_instance_id=None)
    new_b.heartbeat('the new id without its instance', group_instance_id=None)
    new_b.heartbeat('the instance of another', group_instance_id='one')
    new_b.try_join('an unknown instance with an id', group_instance_id='three')
    new_a = Member(s, 'd', 'one')
    new_a.protocols = a.protocols
    new_a.join('the leader returns')
    new_a.sync('the leader has its old assignment')
    describe(s, 'after both have returned')
    changed = Member(s, 'e', 'two')
    changed.join('the follower returns with other metadata')
    new_a.heartbeat('the protocol stays, so the group does too')
    new_a.begin_join()
    changed.await_rebalance()
    newest_a = Member(s, 'f', 'one')
    newest_a.begin_join()
    new_a.answer('a waiting join is fenced')
    changed.join('the follower joins')
    newest_a.answer('the replacement leads')
    changed.begin_sync()
    last_b = Member(s, 'g', 'two')
    last_b.begin_join()
    changed.answer('a waiting sync is fenced')
    newest_a.join('a return before the assignment starts a rebalance')
    last_b.answer('the last follower has joined')
    last_b.leave('leave by an unknown instance', member_id='',
                 group_instance_id='three')
    last_b.leave('leave by instance', member_id='')
    newest_a.join('alone')


@sequence('OffsetCommit')
def commits_of_members(s):
    topic, other, group = s.topic(), s.topic('u'), s.name('g')
    a, b = (Member(s, name, protocol_type='consumer') for name in 'ab')
    for member in (a, b):
        member.offer('range', metadata=messages.subscription(topic))
    a.join('join')
    a.commit('before the sync', topic)
    a.sync('sync')
    a.commit('stable', topic)
    a.commit('a topic without subscription', other)
    for label, fields in {
            'old generation': {'generation': 0},
            'future generation': {'generation': 2},
            'generation -1': {'generation': -1},
            'unknown member': {'member_id': 'm'},
            'no member id': {'member_id': ''},
            'no member': {'member_id': '', 'generation': -1},
            'unknown instance': {'group_instance_id': 'i'},
    }.items():
        a.commit(label, topic, **fields)
    s.ask('delete offsets', 'OffsetDelete',
          **delete_offsets(group, (topic, 0), (other, 0)))
    b.begin_join()
    await_members(s, 2)
    a.commit('while preparing', topic)
    s.ask('stored', 'OffsetFetch', **committed(group))
    a.leave('a leaves')
    b.answer('b has joined')
    b.leave('b leaves')
    b.commit('after leaving', topic)
    b.commit('no member, empty group', topic, member_id='', generation=-1)
    s.ask('delete offsets of the empty group', 'OffsetDelete',
          **delete_offsets(group, (topic, 0)))
    form(s, Member(s, 'c', protocol_type='connect'))
    s.ask('delete offsets of another type', 'OffsetDelete',
          **delete_offsets(group, (topic, 0)))


@sequence('ListGroups')
def listings(s):
    topic = s.topic()
    form(s, Member(s, 'a'))
    Member(s, 'b').join('join', group_id=s.name('completing'))
    s.call('OffsetCommit', **commit(s.name('offsets'), (topic, 0, 1)))
    s.call('ConsumerGroupHeartbeat', group_id=s.name('new'), member_id='m',
           rebalance_timeout_ms=60_000, subscribed_topic_names=[topic.name],
           topic_partitions=[])
    version = s.version('ListGroups')
    s.asked.add(('ListGroups', version))
    for states, types in (
            ([], []), (['Stable'], []), (['stable', 'EMPTY'], []),
            (['CompletingRebalance'], []), (['nonsense'], []),
            ([], ['classic']), ([], ['Consumer']), ([], ['share']),
            ([], ['nonsense']), (['Stable'], ['classic', 'nonsense'])):
        listed = s.connection.call('ListGroups', version, states_filter=states,
                                   types_filter=types)
        s.note(f'states {states}, types {types}', {
            'error_code': listed.error_code,
            **{group.group_id.removeprefix(s.name('')):
               f'{group.protocol_type}/{group.group_state}/{group.group_type}'
               for group in listed.groups
               if group.group_id.startswith(s.name(''))}})
