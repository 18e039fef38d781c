"""ACLs, quotas, SCRAM users, and SASL on a listener without it."""

from typing import Any

from kafka.answers.script import Script, sequence

ANY, MATCH, LITERAL, PREFIXED = 1, 2, 3, 4
Fields = dict[str, Any]


@sequence('SaslAuthenticate', 'SaslHandshake')
def sasl(s: Script) -> None:
    s.ask('no handshake', 'SaslAuthenticate', auth_bytes=b'\0a\0b')
    s.connection = s.connect()
    s.ask('handshake', 'SaslHandshake', mechanism='GSSAPI')


@sequence('DescribeAcls', 'CreateAcls', 'DeleteAcls')
def acls(s: Script) -> None:
    user = 'User:' + s.name('a')
    mine = {'resource_type_filter': ANY, 'resource_name_filter': None,
            'pattern_type_filter': ANY, 'principal_filter': user,
            'host_filter': None, 'operation': ANY, 'permission_type': ANY}
    rule = {'resource_type': 2, 'resource_name': 'orders', 'principal': user,
            'host': '*', 'operation': 3, 'permission_type': 3}
    s.ask('create none', 'CreateAcls')
    s.ask('create', 'CreateAcls', creations=[rule | change for change in (
        {}, {}, {'resource_name': '*', 'operation': 2},
        {'resource_name': 'or', 'resource_pattern_type': PREFIXED},
        {'resource_name': 'g', 'resource_type': 3, 'permission_type': 2},
        {'resource_name': 'kafka-cluster', 'resource_type': 4,
         'host': '10.0.0.1'})])
    s.ask('create again', 'CreateAcls', creations=[rule])
    for field, value in (
            ('resource_name', ''), ('resource_type', 4), ('principal', 'a'),
            ('operation', 0), ('resource_pattern_type', 0)):
        s.ask(f'create with {field} "{value}"', 'CreateAcls',
              creations=[rule | {field: value}])
    s.await_metadata()
    filters: dict[str, Fields] = {
        'all': {}, 'groups': {'resource_type_filter': 3},
        'host *': {'host_filter': '*'}, 'reading': {'operation': 3},
        'operation ALL': {'operation': 2}, 'denies': {'permission_type': 2},
        **{f'{name} with pattern {pattern}': {
            'resource_name_filter': name, 'pattern_type_filter': pattern}
           for name in ('orders', 'or', '*', None)
           for pattern in (ANY, MATCH, LITERAL, PREFIXED)}}
    for label, change in filters.items():
        s.ask(f'describe {label}', 'DescribeAcls', **mine | change)
    s.ask('delete with operation "0"', 'DeleteAcls',
          filters=[mine | {'operation': 0}])
    s.ask('delete', 'DeleteAcls', filters=[
        mine | filters[f'orders with pattern {MATCH}'],
        mine | {'resource_name_filter': 'missing'}])
    s.ask('delete twice', 'DeleteAcls', filters=[mine, mine])
    s.await_metadata()
    s.ask('describe none', 'DescribeAcls', **mine)


def _quota(entity: Fields, **values: float | None) -> Fields:
    return {'entity': [{'entity_type': kind, 'entity_name': name}
                       for kind, name in entity.items()],
            'ops': [{'key': key, 'value': value or 0, 'remove': value is None}
                    for key, value in values.items()]}


@sequence('DescribeClientQuotas', 'AlterClientQuotas', alone=True)
def quotas(s: Script) -> None:
    def alter(label: str, *entries: Fields, **more: bool) -> None:
        s.ask(label, 'AlterClientQuotas', omit=['entity'], entries=entries,
              **more)

    def describe(label: str, *parts: tuple[str, int, str | None],
                 strict: bool = False) -> None:
        answer = s.ask(
            label, 'DescribeClientQuotas', omit=['entries'], strict=strict,
            components=[{'entity_type': kind, 'match_type': how, 'match': name}
                        for kind, how, name in parts])
        s.note(f'{label}, entries', sorted(' '.join(sorted(
            '{}={}'.format(*pair.values())
            for pair in entry.entity + entry['values']))
            for entry in answer.entries or ()))

    user = {'user': 'a'}
    entities: list[Fields] = [
        user, {'client-id': 'c'}, {'user': 'a', 'client-id': None},
        {'user': None, 'client-id': 'c'}]
    alter('set', *(_quota(each, producer_byte_rate=1000, request_percentage=1.5)
                   for each in entities))
    alter('validate', _quota(user, consumer_byte_rate=5), validate_only=True)
    alter('unknown key', _quota(user, other=1))
    alter('negative', _quota(user, producer_byte_rate=-1))
    alter('fraction', _quota(user, producer_byte_rate=1.5))
    alter('no entity', _quota({}, producer_byte_rate=1))
    alter('unknown type', _quota({'other': 'a'}, producer_byte_rate=1))
    alter('address', _quota({'ip': '10.0.0.1'}, connection_creation_rate=1),
          validate_only=True)
    s.await_metadata()
    for strict in (False, True):
        describe(f'all, {strict=}', strict=strict)
        describe(f'named, {strict=}', ('user', 0, 'a'), strict=strict)
        describe(f'default, {strict=}', ('user', 1, None), strict=strict)
        describe(f'any, {strict=}', ('user', 2, None), strict=strict)
    describe('both', ('user', 2, None), ('client-id', 0, 'c'))
    describe('addresses', ('ip', 2, None))
    describe('filter without a name', ('user', 0, None))
    describe('filter of unknown type', ('other', 2, None))
    describe('filter with a repetition', ('user', 2, None), ('user', 2, None))
    alter('remove', *(
        _quota(each, producer_byte_rate=None, request_percentage=None)
        for each in entities))
    s.await_metadata()
    describe('none')


@sequence('DescribeUserScramCredentials', 'AlterUserScramCredentials',
          alone=True)
def scram_users(s: Script) -> None:
    alter = 'AlterUserScramCredentials'
    describe = 'DescribeUserScramCredentials'
    named = {'name': 'a', 'mechanism': 1}
    new = named | {'iterations': 8192, 'salt': b's' * 25,
                   'salted_password': b'p' * 32}
    s.ask('delete unknown', alter, deletions=[named])
    s.ask('create', alter, upsertions=[new])
    s.ask('create twice', alter, upsertions=[new, new])
    s.ask('delete other mechanism', alter, deletions=[named | {'mechanism': 2}])
    for field, value in (('name', ''), ('mechanism', 0), ('mechanism', 3),
                         ('iterations', 4095), ('iterations', 16385)):
        s.ask(f'{field} "{value}"', alter, upsertions=[new | {field: value}])
    s.await_metadata()
    s.ask('describe null', describe, users=None)
    for names in ('', 'a', 'b', 'aa'):
        s.ask(f'describe "{names}"', describe,
              users=[{'name': name} for name in names])
    s.ask('delete', alter, deletions=[named])
    s.await_metadata()
    s.ask('describe none', describe, users=None)
