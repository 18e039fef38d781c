"""Admin and AsyncAdmin: topics, groups, queues, schemas, access and quotas."""

import asyncio
import contextlib
import dataclasses
import functools
from collections.abc import Callable, Coroutine, Iterable, Mapping, Sequence
from typing import Any, Concatenate, ParamSpec, TypeVar

from . import _errors, _offsets, _queues, _schemas, _security
from ._api import (
    Message,
    Position,
    check_positive,
    encode_position,
    enum_number,
    enum_word,
    optional,
)
from ._cluster import LOG, Cluster
from ._errors import Error, PermissionDeniedError
from ._login import Credential
from ._offsets import OffsetRange
from ._partitions import TopicPartition
from ._process import EngineSlot
from ._queues import Queue
from ._schemas import Incompatibility, Schema, SchemaVersion
from ._security import (
    AccessStatus,
    Acl,
    Caller,
    Decision,
    Default,
    Mode,
    NodeDenials,
    Quota,
)
from ._tls import Tls

_P = ParamSpec('_P')
_T = TypeVar('_T')
Settings = Mapping[str, str | int | float | bool | None]
_STATES = {1: 'empty', 2: 'reconciling', 3: 'stable'}
# Earlier coordinators have only gRPC members, and name no protocol.
_PROTOCOLS = {0: 'grpc', 1: 'grpc', 2: 'kafka-consumer', 3: 'kafka-classic'}


@dataclasses.dataclass(frozen=True)
class Partition:
    """The leader, the replicas and the in-sync replicas of one partition."""
    partition: int
    leader: int | None
    replicas: list[int]
    isr: list[int]


@dataclasses.dataclass(frozen=True)
class Topic:
    """The result of `Admin.describe_topic`."""
    name: str
    id: str
    partitions: list[Partition]
    # The settings that differ from the default.
    settings: dict[str, str]


@dataclasses.dataclass(frozen=True)
class Member:
    """One member of a `Group`, with the partitions that it reads."""
    member_id: str
    instance_id: str
    client_name: str
    host: str
    connected: bool
    assigned: list[TopicPartition]
    # 'grpc', 'kafka-consumer' (KIP-848) or 'kafka-classic'.
    protocol: str = 'grpc'


@dataclasses.dataclass(frozen=True)
class Group:
    """The result of `Admin.describe_group`."""
    name: str
    # 'empty', 'reconciling' or 'stable'.
    state: str
    epoch: int
    assignor: str
    coordinator: int
    members: list[Member]
    # The reasons of the last rebalances, oldest first.
    rebalances: list[str]
    # The protocols of the members, each once.
    protocols: list[str] = dataclasses.field(default_factory=list)
    # What classic members use the group for, such as 'consumer' or 'connect'.
    protocol_type: str = ''


@dataclasses.dataclass(frozen=True)
class PartitionLag:
    """How far a group is behind the end of one partition."""
    committed: int | None
    # None if the leader did not answer, and `error` says why.
    high_watermark: int | None
    # None without a high watermark, or if the committed offset is beyond it.
    lag: int | None
    error: Error | None


@dataclasses.dataclass(frozen=True)
class OffsetChange:
    """The offset of a group or queue in a partition, around a reset."""
    old_offset: int | None
    new_offset: int


def _encode_settings(settings: Settings) -> list[dict[str, str | None]]:
    return [{'key': key, 'value': None if value is None else
             str(value).lower() if isinstance(value, bool) else str(value)}
            for key, value in settings.items()]


def _encode_partitions(topic: str,
                       partitions: Iterable[int] | None) -> dict[str, Any]:
    numbers = None if partitions is None else list(partitions)
    # The API would take an empty list for all partitions.
    if numbers == []:
        raise ValueError('partitions is empty; leave it out to select all')
    return {'topic': topic, 'partitions': numbers}


def _key(item: Message) -> TopicPartition:
    return TopicPartition(item.topic, item.partition)


def _check_results(results: Sequence[Message],
                   name: Callable[[int], str]) -> None:
    """Raises the first error of a change. `name` describes an index."""
    for index, result in enumerate(results):
        if not (error := _errors.from_item(result)):
            continue
        if error.code in _errors.IN_DOUBT:
            raise _errors.outcome_unknown(error, 'the change')
        if len(results) == 1:
            raise error
        failed = sum(each.HasField('error') for each in results)
        raise type(error)(
            error.code, f'{failed} of {len(results)} items were refused; '
            f'at {name(index)}: {error.message}', error.hint)


class Admin:
    """Manages topics, groups, queues, schemas, access rules and quotas.

    It is thread-safe. Each call retries on other brokers for `timeout` seconds.
    A change whose answer is lost raises OutcomeUnknownError.
    """

    def __init__(self, bootstrap: str | Sequence[str], *,
                 timeout: float = 30, tls: Tls | None = None,
                 credentials: Credential | None = None,
                 allow_plaintext: bool = False,
                 client_name: str = 'python') -> None:
        check_positive(timeout=timeout)
        self._timeout = timeout

        def create() -> tuple[Cluster, Callable[[], None]]:
            cluster = Cluster(bootstrap, tls, credentials, allow_plaintext,
                              client_name)
            return cluster, cluster.close
        self._slot = EngineSlot(create)

    def close(self) -> None:
        """Closes the connections. Later calls raise an Error."""
        self._slot.get().close()
        self._slot.on_closed()

    def __enter__(self) -> 'Admin':
        return self

    def __exit__(self, *raised: object) -> None:
        self.close()

    def _read(self, method: str, **fields: Any) -> Message:
        return self._slot.get().call(method, self._timeout, **fields)

    def _change(self, method: str, **fields: Any) -> Message:
        return self._slot.get().call(method, self._timeout, repeatable=False,
                                     **fields)

    def _change_topic(self, method: str, **item: Any) -> None:
        result = self._change('TopicAdmin/' + method, topics=[item]).results[0]
        if result.HasField('error'):
            error = _errors.from_message(result.error)
            raise (_errors.outcome_unknown(error, 'the change')
                   if error.code in _errors.IN_DOUBT else error)

    def _change_group(self, method: str, group: str, **fields: Any) -> Message:
        # A change that finds no coordinator cannot be told from one whose
        # coordinator failed. So a read, which can be retried, waits for one.
        # Only a refusal of the change names the right that is needed.
        with contextlib.suppress(PermissionDeniedError):
            self._read('Groups/GetOffsets', group=group)
        return self._change('Groups/' + method, group=group, **fields)

    def create_topic(self, name: str, partitions: int | None = None, *,
                     replication_factor: int | None = None,
                     settings: Settings | None = None) -> None:
        """Creates a topic, or raises AlreadyExistsError.

        The cluster's defaults apply to the arguments that are left out.
        """
        self._change_topic('CreateTopics', name=name, partitions=partitions,
                           replication_factor=replication_factor,
                           settings=_encode_settings(settings or {}))

    def list_topics(self, pattern: str = '') -> list[str]:
        """Returns all names, or those that the RE2 `pattern` matches fully."""
        names: list[str] = []
        token = ''
        while True:
            page = self._read('TopicAdmin/ListTopics', pattern=pattern,
                              page_token=token)
            names += [topic.name for topic in page.topics]
            if not (token := page.next_page_token):
                return names

    def describe_topic(self, name: str) -> Topic:
        """Returns the partitions and settings, or raises NotFoundError."""
        topic = self._read('TopicAdmin/DescribeTopic', topic={'name': name})
        return Topic(
            topic.name, topic.id,
            [Partition(each.partition, optional(each, 'leader'),
                       list(each.replicas), list(each.isr))
             for each in (detail.partition for detail in topic.partitions)],
            {setting.key: setting.value for setting in topic.settings})

    def alter_topic(self, name: str, settings: Settings) -> None:
        """Changes settings. None resets one to its default."""
        self._change_topic('AlterTopics', name=name,
                           settings=_encode_settings(settings))

    def add_partitions(self, name: str, *, total: int) -> None:
        """Raises the number of partitions to `total`.

        Stored records stay where they are, but a key may select another
        partition from then on.
        """
        self._change_topic('AddPartitions', name=name, total=total)

    def delete_topic(self, name: str) -> None:
        """Deletes the topic with all its records."""
        self._change_topic('DeleteTopics', topic={'name': name})

    def get_offset_ranges(self, topic: str) -> dict[int, OffsetRange]:
        """Returns the offsets that can be read, by partition."""
        return _offsets.list_ranges(self._slot.get(), topic, [], self._timeout)

    def create_producer_id(self) -> int:
        """Returns a new id for the option `producer_id` of a producer."""
        return self._read('Producer/InitProducer').producer_id

    def list_groups(self) -> list[str]:
        """Returns all names. Raises if a coordinator does not answer."""
        names: list[str] = []
        while True:
            page = self._read('Groups/ListGroups',
                              after=names[-1] if names else '')
            if page.errors:
                raise _errors.from_message(page.errors[0])
            names += [group.group for group in page.groups]
            if not page.more:
                return names

    def describe_group(self, group: str) -> Group:
        """Returns the state, the members and the last rebalances of a group."""
        found = self._read('Groups/DescribeGroup', group=group)
        members = [
            Member(member.member_id, member.instance_id, member.client_name,
                   member.host, member.connected,
                   [TopicPartition(each.topic, partition)
                    for each in member.assigned
                    for partition in each.partitions],
                   _PROTOCOLS.get(member.protocol, 'unknown'))
            for member in found.members]
        return Group(found.group, _STATES.get(found.state, 'unknown'),
                     found.group_epoch, found.assignor, found.coordinator_id,
                     members, [each.reason for each in found.rebalances],
                     sorted({member.protocol for member in members}),
                     found.protocol_type)

    def get_lag(self, group: str) -> dict[TopicPartition, PartitionLag]:
        """Returns how far the group is behind in each partition."""
        found = self._read('Groups/DescribeGroup', group=group,
                           include_lag=True)
        return {
            _key(each): PartitionLag(
                optional(each, 'committed_offset'),
                optional(each, 'high_watermark'), optional(each, 'lag'),
                _errors.from_item(each))
            for each in found.partitions}

    def get_offsets(self, group: str) -> dict[TopicPartition, int]:
        """Returns the offsets of the next records that the group reads."""
        found = self._read('Groups/GetOffsets', group=group)
        return {_key(each): each.offset for each in found.offsets}

    def commit_offsets(self, group: str,
                       offsets: Mapping[TopicPartition, int]) -> None:
        """Sets offsets of a group without members."""
        refused = self._change_group('CommitOffsets', group, offsets=[
            {'topic': topic, 'partition': partition, 'offset': offset}
            for (topic, partition), offset in offsets.items()]).refused
        if refused:
            error = _errors.from_message(refused[0].error)
            raise type(error)(
                error.code, f'{len(refused)} of {len(offsets)} offsets were '
                f'not committed; {refused[0].topic}/{refused[0].partition}: '
                f'{error.message}', error.hint)

    def reset_offsets(
            self, group: str, topic: str | None = None, *,
            partitions: Iterable[int] | None = None,
            to: Position | None = None, shift: int | None = None,
            dry_run: bool = False) -> dict[TopicPartition, OffsetChange]:
        """Moves the offsets of a group without members, by default all."""
        if (to is None) == (shift is None):
            raise ValueError('pass either `to` or `shift`')
        if topic is None and partitions is not None:
            raise ValueError('partitions needs a topic')
        reset = {
            'partitions': (None if topic is None
                           else _encode_partitions(topic, partitions)),
            'position': None if to is None else encode_position(to),
            'shift': shift}
        if dry_run:
            found = self._read('Groups/ResetOffsets', group=group,
                               resets=[reset], dry_run=True)
        else:
            found = self._change_group('ResetOffsets', group, resets=[reset])
        return {_key(each): OffsetChange(optional(each, 'old_offset'),
                                         each.new_offset)
                for each in found.changes}

    def delete_offsets(self, group: str, topic: str, *,
                       partitions: Iterable[int] | None = None) -> int:
        """Deletes committed offsets of a group, and returns their number."""
        return self._change_group('DeleteOffsets', group, topics=[
            _encode_partitions(topic, partitions)]).deleted

    def delete_group(self, group: str) -> None:
        """Deletes a group without members, and its committed offsets."""
        self._change_group('DeleteGroup', group)

    def remove_member(self, group: str, member: str) -> None:
        """Removes a member, given its member id or its instance id."""
        self._change_group('RemoveMember', group, member=member)

    # Queues.

    def _change_queue(self, method: str, queue: str, **fields: Any) -> Message:
        # As for a group, a read waits for the coordinator.
        with contextlib.suppress(PermissionDeniedError):
            self._read('Queues/DescribeQueue', queue=queue)
        return self._change('Queues/' + method, queue=queue, **fields)

    def create_queue(self, queue: str, topics: str | Sequence[str] = (), *,
                     settings: Settings | None = None,
                     retry_ms: int | None = None) -> None:
        """Creates a queue and its dead-letter topic.

        If the queue exists, it adds the topics and changes the settings.
        `retry_ms` chooses the number of deliveries, so that a failing record is
        retried for at least this time.
        """
        encoded = {each['key']: each['value']
                   for each in _encode_settings(settings or {})}
        if None in encoded.values():
            raise ValueError('a setting is None; pass its value')
        # Like a read, this call can be repeated.
        created = self._read(
            'Queues/CreateQueue', queue=queue, settings=encoded,
            topics=[topics] if isinstance(topics, str) else topics,
            retry_ms=retry_ms)
        for warning in created.warnings:
            LOG.warning('Queue %s: %s', queue, warning)
        if retry_ms is not None and not created.HasField('retries'):
            LOG.warning('The broker is too old for retry_ms, so queue %s keeps '
                        'its number of deliveries', queue)

    def pause_queue(self, queue: str, paused: bool = True) -> None:
        """Stops the deliveries of a queue, or continues them with False."""
        # The settings of a misspelt name would be stored without an error.
        self._read('Queues/DescribeQueue', queue=queue)
        results = self._change('ConfigAdmin/AlterConfig', changes=[{
            'scope': {'kind': 'SCOPE_KIND_GROUP', 'name': queue},
            'settings': _encode_settings({'queue.paused': paused})}]).results
        _check_results(results, lambda _: queue)

    def remove_queue_topics(self, queue: str,
                            topics: str | Sequence[str]) -> None:
        """Stops reading topics, and forgets their unfinished records."""
        self._change_queue(
            'RemoveQueueTopics', queue,
            topics=[topics] if isinstance(topics, str) else topics)

    def list_queues(self) -> list[str]:
        """Returns all names. Raises if a coordinator does not answer."""
        names: list[str] = []
        while True:
            page = self._read('Queues/ListQueues',
                              after=names[-1] if names else '')
            if page.errors:
                raise _errors.from_message(page.errors[0])
            names += [queue.name for queue in page.queues]
            if not page.more:
                return names

    def describe_queue(self, queue: str, *, records_max: int = 0) -> Queue:
        """Returns the settings and the progress, or raises NotFoundError.

        It lists up to `records_max` unfinished records of each partition.
        """
        return _queues.decode_queue(self._read(
            'Queues/DescribeQueue', queue=queue, records_max=records_max))

    def reset_queue(
            self, queue: str, topic: str | None = None, *, to: Position,
            partitions: Iterable[int] | None = None,
            dry_run: bool = False) -> dict[TopicPartition, OffsetChange]:
        """Finishes the records before `to`, and delivers all later ones anew.

        It ends all leases. `to='end'` discards everything that is left to do.
        """
        if topic is None and partitions is not None:
            raise ValueError('partitions needs a topic')
        if topic == '':
            raise ValueError('topic is empty; leave it out to select all')
        fields = {'position': encode_position(to),
                  **_encode_partitions(topic or '', partitions)}
        if dry_run:
            found = self._read('Queues/ResetQueue', queue=queue, dry_run=True,
                               **fields).partitions
        else:
            found = self._change_queue('ResetQueue', queue, **fields).partitions
        _check_results(found, lambda index: '{}/{}'.format(*_key(found[index])))
        return {_key(each): OffsetChange(each.old_offset, each.new_offset)
                for each in found}

    def requeue(self, queue: str, topic: str, partition: int,
                offsets: Iterable[int]) -> int:
        """Has up to 1,000 finished records delivered again, only in this queue.

        Returns how many of them were finished.
        """
        if not (wanted := list(offsets)):
            return 0
        results = self._change_queue(
            'Requeue', queue, topic={'name': topic}, partition=partition,
            offsets=wanted).results
        _check_results(results, lambda index: f'offset {wanted[index]}')
        return sum(not each.already_unfinished for each in results)

    def delete_queue(self, queue: str) -> None:
        """Deletes its progress and settings. Topics and dead letters remain."""
        self._change_queue('DeleteQueue', queue)

    # The schema registry.

    def register_schema(self, subject: str, schema: Schema) -> SchemaVersion:
        """Adds a version, or returns the version that has an equal schema."""
        # Like a read, this call can be repeated.
        return _schemas.decode_version(self._read(
            'Schemas/RegisterSchema', subject=subject,
            schema=_schemas.encode_schema(schema)).registered)

    def check_schema(self, subject: str,
                     schema: Schema) -> list[Incompatibility]:
        """Returns why the schema cannot be the next version, or nothing."""
        found = self._read('Schemas/CheckSchema', subject=subject,
                           schema=_schemas.encode_schema(schema))
        return [Incompatibility(each.version, each.field, each.message,
                                each.remedy)
                for each in found.incompatibilities]

    def get_schema(self, subject_or_id: str | int,
                   version: int | None = None) -> Schema:
        """Returns a schema; of a subject, by default the latest version."""
        key = 'subject' if isinstance(subject_or_id, str) else 'id'
        return _schemas.decode_schema(self._read(
            'Schemas/GetSchema', version=version, format='SCHEMA_FORMAT_SOURCE',
            **{key: subject_or_id}).found.schema)

    def list_schemas(self, subject: str = '', *,
                     include_deleted: bool = False) -> list[SchemaVersion]:
        """Returns the versions of one subject, or of all readable subjects."""
        return list(map(_schemas.decode_version, _schemas.list_versions(
            self._slot.get(), self._timeout, subject=subject,
            include_deleted=include_deleted)))

    def delete_schemas(self, subject: str, version: int | None = None, *,
                       permanent: bool = False) -> list[int]:
        """Deletes one version or all, and returns their numbers.

        Their records stay readable until a second call with `permanent`.
        """
        return list(self._change('Schemas/DeleteSchemas', subject=subject,
                                 version=version, permanent=permanent).versions)

    def get_schema_level(self, subject: str = '') -> str:
        """Returns the compatibility level of a subject, or the default."""
        return enum_word('CompatibilityLevel', self._read(
            'Schemas/GetSchemaSettings', subject=subject).effective.level)

    def set_schema_level(self, level: str | None, *, subject: str = '') -> None:
        """Sets a level such as 'full'. None removes the setting."""
        self._change('Schemas/AlterSchemaSettings', subject=subject, level=(
            0 if level is None else enum_number('CompatibilityLevel', level)))

    def get_schema_mode(self, subject: str = '') -> str:
        """Returns the mode of a subject, or the default."""
        return enum_word('SchemaMode', self._read(
            'Schemas/GetSchemaSettings', subject=subject).effective.mode)

    def set_schema_mode(self, mode: str | None, *, subject: str = '') -> None:
        """Sets 'readwrite', 'readonly' or 'import'. None removes the mode."""
        self._change('Schemas/AlterSchemaSettings', subject=subject, mode=(
            0 if mode is None else enum_number('SchemaMode', mode)))

    # Identity, access rules and quotas.

    def _change_access(self, method: str, **fields: Any) -> Message:
        """Returns the results of all items, or raises the first error."""
        results = self._change('Security/' + method, **fields).results
        _check_results(results, 'index {}'.format)
        return results

    def who_am_i(self) -> Caller:
        """Returns the identity that the cluster sees for this client."""
        found = self._read('Security/WhoAmI')
        return Caller(found.principal, list(found.groups), list(found.roles),
                      found.host, optional(found, 'expiry_time_ms'))

    def check_access(self, operation: str, resource_type: str, name: str = '',
                     *, principal: str = '', groups: Sequence[str] = (),
                     host: str = '') -> Decision:
        """Returns what the mode 'on' decides, by default for the caller."""
        found = self._read(
            'Security/CheckAccess', principal=principal, host=host, name=name,
            groups=[groups] if isinstance(groups, str) else groups,
            operation=enum_number('Operation', operation),
            resource_type=enum_number('ResourceType', resource_type))
        acl = _security.decode_acl(found.acl) if found.HasField('acl') else None
        return Decision(found.allowed, found.reason, acl, found.hint,
                        found.uncertain)

    def describe_access(self) -> AccessStatus:
        """Returns the mode of authorization, and who may grant rights."""
        found = self._read('Security/DescribeAccess')
        return AccessStatus(enum_word('AuthorizationMode', found.mode),
                            list(found.administrators), list(found.grantors),
                            found.acl_count, found.user_count,
                            list(found.blocked))

    def set_authorization(self, mode: Mode, *, force: bool = False) -> None:
        """Sets whether the cluster ignores, observes or enforces its ACLs.

        `force` permits 'on' although a peer listener accepts plaintext.
        """
        self._change('Security/SetAuthorization', force=force,
                     mode=enum_number('AuthorizationMode', mode))

    def create_acls(self, acls: Iterable[Acl]) -> int:
        """Adds access rules, and returns how many of them are new."""
        items = [_security.encode_acl(acl) for acl in acls]
        return sum(each.changed for each in self._change_access(
            'CreateAcls', acls=items)) if items else 0

    def list_acls(self, *, principal: str | None = None,
                  resource_type: str | None = None,
                  name: str | None = None) -> list[Acl]:
        """Returns the access rules that match all given arguments.

        `name` selects the rules that apply to it, also by prefix or '*'.
        """
        wanted: dict[str, Any] = {'principal': principal}
        if resource_type is not None:
            wanted['resource_type'] = enum_number('ResourceType', resource_type)
        if name is not None:
            wanted.update(name=name, pattern='PATTERN_TYPE_MATCH')
        acls: list[Message] = []
        while True:
            page = self._read('Security/DescribeAccess', acls=wanted,
                              after=acls[-1] if acls else None)
            acls += page.acls
            if not page.more:
                return [_security.decode_acl(acl) for acl in acls]

    def delete_acls(self, acls: Iterable[Acl]) -> int:
        """Deletes exactly these rules. Returns how many have existed."""
        items = [_security.encode_acl(acl) for acl in acls]
        return sum(len(each.acls) for each in self._change_access(
            'DeleteAcls', filters=items)) if items else 0

    def _store_password(self, password: str, **change: Any) -> None:
        # The error of protobuf would show the value.
        if not isinstance(password, str):
            raise TypeError('pass the password as str')
        self._change_access('AlterUsers', has_secret=True,
                            changes=[{'password': password, **change}])

    def create_user(self, name: str, password: str, *,
                    iterations: int | None = None) -> None:
        """Creates a user with a password, or raises AlreadyExistsError.

        `iterations` is the iteration count of the stored SCRAM verifiers.
        """
        self._store_password(password, name=name, iterations=iterations,
                             must_exist=False)

    def set_password(self, name: str, password: str, *,
                     iterations: int | None = None) -> None:
        """Replaces the password of a user, or raises NotFoundError."""
        self._store_password(password, name=name, iterations=iterations,
                             must_exist=True)

    def list_users(self) -> list[str]:
        """Returns the names of the users that have a password."""
        found = self._read('Security/DescribeAccess', include_users=True)
        return [user.name for user in found.users]

    def delete_user(self, name: str) -> None:
        """Deletes a user and ends its sessions. Its ACLs and roles remain."""
        self._change_access('AlterUsers', changes=[
            {'name': name, 'remove': True, 'must_exist': True}])

    def block_user(self, principal: str) -> None:
        """Ends a user's sessions and refuses its calls, whatever its roles."""
        self._change_access('AlterUsers', changes=[
            {'name': principal.removeprefix('User:'), 'blocked': True}])

    def unblock_user(self, principal: str) -> None:
        """Undoes `block_user`."""
        self._change_access('AlterUsers', changes=[
            {'name': principal.removeprefix('User:'), 'blocked': False}])

    def add_role_member(self, role: str, principal: str) -> None:
        """Gives a role to a principal, such as 'User:alice'."""
        self._change_access('AlterRoles', changes=[
            {'role': role, 'member': principal}])

    def remove_role_member(self, role: str, principal: str) -> None:
        """Takes a role from a principal."""
        self._change_access('AlterRoles', changes=[
            {'role': role, 'member': principal, 'remove': True}])

    def list_roles(self) -> dict[str, list[str]]:
        """Returns the members of each role."""
        roles: dict[str, list[str]] = {}
        for each in self._read('Security/DescribeAccess',
                               include_roles=True).roles:
            roles.setdefault(each.role, []).append(each.member)
        return roles

    def list_denials(self) -> dict[int, NodeDenials]:
        """Returns the counts of the active controller and each broker, by id.

        A broker must answer at its advertised address, or has an `error`.
        """
        cluster, method = self._slot.get(), 'Security/ListDenials'
        found = self._read(method, of_controller=True)
        nodes = {found.node_id: _security.decode_denials(found)}
        for broker, address in cluster.brokers.items():
            try:
                found = cluster.call_at(address, method, self._timeout)
                if found.node_id != broker:
                    raise _errors.no_answer(
                        f'broker {broker}', f'{address} leads to another node')
                nodes[broker] = _security.decode_denials(found)
            except Error as error:
                nodes[broker] = NodeDenials([], None, 0, error)
        return nodes

    def set_quota(self, limits: Mapping[str, float | None], *,
                  user: str | Default | None = None,
                  client_id: str | Default | None = None) -> None:
        """Changes limits such as 'producer_byte_rate'. None removes one."""
        self._change_access('AlterQuotas', changes=[{
            'entity': _security.encode_entity(user, client_id),
            'values': [{'key': key, 'value': value}
                       for key, value in limits.items()]}])

    def list_quotas(self) -> list[Quota]:
        """Returns all quotas of users and clients."""
        return [_security.decode_quota(each)
                for each in self._read('Security/DescribeQuotas').quotas]


def _in_thread(
    method: Callable[Concatenate[Admin, _P], _T],
) -> Callable[Concatenate['AsyncAdmin', _P], Coroutine[Any, Any, _T]]:
    @functools.wraps(method)
    async def call(self: 'AsyncAdmin', /, *args: _P.args,
                   **kwargs: _P.kwargs) -> _T:
        return await asyncio.to_thread(method, self._admin, *args, **kwargs)
    return call


class AsyncAdmin:
    """Admin for asyncio. A change may take effect although it is cancelled."""

    def __init__(self, bootstrap: str | Sequence[str], *,
                 timeout: float = 30, tls: Tls | None = None,
                 credentials: Credential | None = None,
                 allow_plaintext: bool = False,
                 client_name: str = 'python') -> None:
        self._admin = Admin(
            bootstrap, timeout=timeout, tls=tls, credentials=credentials,
            allow_plaintext=allow_plaintext, client_name=client_name)

    async def __aenter__(self) -> 'AsyncAdmin':
        return self

    async def __aexit__(self, *raised: object) -> None:
        await self.close()

    close = _in_thread(Admin.close)
    create_topic = _in_thread(Admin.create_topic)
    list_topics = _in_thread(Admin.list_topics)
    describe_topic = _in_thread(Admin.describe_topic)
    alter_topic = _in_thread(Admin.alter_topic)
    add_partitions = _in_thread(Admin.add_partitions)
    delete_topic = _in_thread(Admin.delete_topic)
    get_offset_ranges = _in_thread(Admin.get_offset_ranges)
    create_producer_id = _in_thread(Admin.create_producer_id)
    list_groups = _in_thread(Admin.list_groups)
    describe_group = _in_thread(Admin.describe_group)
    get_lag = _in_thread(Admin.get_lag)
    get_offsets = _in_thread(Admin.get_offsets)
    commit_offsets = _in_thread(Admin.commit_offsets)
    reset_offsets = _in_thread(Admin.reset_offsets)
    delete_offsets = _in_thread(Admin.delete_offsets)
    delete_group = _in_thread(Admin.delete_group)
    remove_member = _in_thread(Admin.remove_member)
    create_queue = _in_thread(Admin.create_queue)
    pause_queue = _in_thread(Admin.pause_queue)
    remove_queue_topics = _in_thread(Admin.remove_queue_topics)
    list_queues = _in_thread(Admin.list_queues)
    describe_queue = _in_thread(Admin.describe_queue)
    reset_queue = _in_thread(Admin.reset_queue)
    requeue = _in_thread(Admin.requeue)
    delete_queue = _in_thread(Admin.delete_queue)
    register_schema = _in_thread(Admin.register_schema)
    check_schema = _in_thread(Admin.check_schema)
    get_schema = _in_thread(Admin.get_schema)
    list_schemas = _in_thread(Admin.list_schemas)
    delete_schemas = _in_thread(Admin.delete_schemas)
    get_schema_level = _in_thread(Admin.get_schema_level)
    set_schema_level = _in_thread(Admin.set_schema_level)
    get_schema_mode = _in_thread(Admin.get_schema_mode)
    set_schema_mode = _in_thread(Admin.set_schema_mode)
    who_am_i = _in_thread(Admin.who_am_i)
    check_access = _in_thread(Admin.check_access)
    describe_access = _in_thread(Admin.describe_access)
    set_authorization = _in_thread(Admin.set_authorization)
    create_acls = _in_thread(Admin.create_acls)
    list_acls = _in_thread(Admin.list_acls)
    delete_acls = _in_thread(Admin.delete_acls)
    create_user = _in_thread(Admin.create_user)
    set_password = _in_thread(Admin.set_password)
    list_users = _in_thread(Admin.list_users)
    delete_user = _in_thread(Admin.delete_user)
    block_user = _in_thread(Admin.block_user)
    unblock_user = _in_thread(Admin.unblock_user)
    add_role_member = _in_thread(Admin.add_role_member)
    remove_role_member = _in_thread(Admin.remove_role_member)
    list_roles = _in_thread(Admin.list_roles)
    list_denials = _in_thread(Admin.list_denials)
    set_quota = _in_thread(Admin.set_quota)
    list_quotas = _in_thread(Admin.list_quotas)
