"""The values of Admin's methods for access rules and quotas."""

import dataclasses
import enum
from typing import Any, Literal

from ._api import Message, enum_number, enum_word, optional
from ._errors import Error

Mode = Literal['off', 'observe', 'on']


@dataclasses.dataclass(frozen=True)
class Acl:
    """One rule, for example Acl('User:alice', 'write', 'topic', 'orders')."""

    principal: str
    operation: str
    # 'topic', 'group', 'transactional_id', 'subject' or 'cluster'.
    resource_type: str
    # '*' stands for all. The cluster has no name.
    name: str = ''
    _: dataclasses.KW_ONLY
    prefixed: bool = False
    deny: bool = False
    host: str = '*'


@dataclasses.dataclass(frozen=True)
class Caller:
    """The result of `Admin.who_am_i`."""
    principal: str
    groups: list[str]
    roles: list[str]
    host: str
    expiry_time_ms: int | None


@dataclasses.dataclass(frozen=True)
class Decision:
    """The result of `Admin.check_access`. It is true if access is allowed."""

    allowed: bool
    reason: str
    acl: Acl | None
    # The command that changes a refusal.
    hint: str
    # A fact that `reason` names, such as a group, may change the answer.
    uncertain: bool = False

    def __bool__(self) -> bool:
        return self.allowed


@dataclasses.dataclass(frozen=True)
class AccessStatus:
    """The result of `Admin.describe_access`."""
    # 'off', 'observe' or 'on'.
    mode: str
    administrators: list[str]
    # They may alter the cluster, and so grant any right.
    grantors: list[str]
    acl_count: int
    user_count: int
    blocked: list[str] = dataclasses.field(default_factory=list)


@dataclasses.dataclass(frozen=True)
class Denial:
    """An access that the rules do not allow, and how often it was tried."""
    # The rule that would allow it, unless `deny` has matched.
    missing: Acl
    deny: Acl | None
    count: int
    # The address and the call of the first occurrence.
    host: str
    call: str


@dataclasses.dataclass(frozen=True)
class NodeDenials:
    """The denials that one node has counted."""
    denials: list[Denial]
    # When the node began to count; None if it did not answer.
    since_ms: int | None
    # Occurrences for which the node had no room.
    dropped: int
    error: Error | None = None


class Default(enum.Enum):
    """Each user or client that has no quota of its own."""

    DEFAULT = 'default'


DEFAULT = Default.DEFAULT


@dataclasses.dataclass(frozen=True)
class Quota:
    """The limits of a user, of a client id, or of a pair of both."""
    user: str | Default | None
    client_id: str | Default | None
    limits: dict[str, float]


def encode_acl(acl: Acl) -> dict[str, Any]:
    """Returns the fields of an Acl, which also select it as an AclFilter."""
    is_cluster = acl.resource_type == 'cluster'
    return {
        'principal': acl.principal or '', 'host': acl.host or '*',
        'name': acl.name or ('kafka-cluster' if is_cluster else ''),
        'operation': enum_number('Operation', acl.operation),
        'resource_type': enum_number('ResourceType', acl.resource_type),
        'permission': enum_number('Permission',
                                  'deny' if acl.deny else 'allow'),
        'pattern': enum_number('PatternType',
                               'prefixed' if acl.prefixed else 'literal')}


def _decode_allow(item: Message) -> Acl:
    kind = enum_word('ResourceType', item.resource_type)
    return Acl(item.principal, enum_word('Operation', item.operation), kind,
               '' if kind == 'cluster' and item.name == 'kafka-cluster'
               else item.name)


def decode_acl(acl: Message) -> Acl:
    return dataclasses.replace(
        _decode_allow(acl), host=acl.host or '*',
        prefixed=enum_word('PatternType', acl.pattern) == 'prefixed',
        deny=enum_word('Permission', acl.permission) == 'deny')


def decode_denials(found: Message) -> NodeDenials:
    return NodeDenials([
        Denial(_decode_allow(each),
               decode_acl(each.deny) if each.HasField('deny') else None,
               each.count, each.host, each.call)
        for each in found.denials], found.since_ms, found.dropped)


def encode_entity(user: str | Default | None,
                  client_id: str | Default | None) -> dict[str, Any]:
    if user is None and client_id is None:
        raise ValueError('pass user, client_id or both')
    return dict([
        ('default_user', True) if user is DEFAULT else ('user', user),
        ('default_client', True) if client_id is DEFAULT
        else ('client_id', client_id)])


def decode_quota(quota: Message) -> Quota:
    entity = quota.entity
    return Quota(
        DEFAULT if entity.default_user else optional(entity, 'user'),
        DEFAULT if entity.default_client else optional(entity, 'client_id'),
        {each.key: each.value for each in quota.values})
