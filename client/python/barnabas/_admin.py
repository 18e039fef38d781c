"""Admin and AsyncAdmin: topics, groups and committed offsets."""

import asyncio
import dataclasses
import functools
from collections.abc import Callable, Coroutine, Iterable, Mapping, Sequence
from typing import Any, Concatenate, ParamSpec, TypeVar

from . import _errors, _offsets
from ._api import Message, Position, check_positive, encode_position, optional
from ._cluster import Cluster
from ._errors import Error
from ._offsets import OffsetRange
from ._partitions import TopicPartition
from ._process import EngineSlot
from ._tls import Tls

_P = ParamSpec('_P')
_T = TypeVar('_T')
Settings = Mapping[str, str | int | float | bool | None]
_STATES = {1: 'empty', 2: 'reconciling', 3: 'stable'}
# Earlier coordinators have only gRPC members, and name no protocol.
_PROTOCOLS = {0: 'grpc', 1: 'grpc', 2: 'kafka-consumer', 3: 'kafka-classic'}


@dataclasses.dataclass(frozen=True)
class Partition:
    partition: int
    leader: int | None
    replicas: list[int]
    isr: list[int]


@dataclasses.dataclass(frozen=True)
class Topic:
    name: str
    id: str
    partitions: list[Partition]
    # Those that differ from the default.
    settings: dict[str, str]


@dataclasses.dataclass(frozen=True)
class Member:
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
    committed: int | None
    # Both are None if the leader did not answer, and `error` says why.
    high_watermark: int | None
    lag: int | None
    error: Error | None


@dataclasses.dataclass(frozen=True)
class OffsetChange:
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


class Admin:
    """Thread-safe. Each call retries on other brokers for `timeout` seconds.

    A change whose answer is lost raises OutcomeUnknownError.
    """

    def __init__(self, bootstrap: str | Sequence[str], *,
                 timeout: float = 30, tls: Tls | None = None) -> None:
        check_positive(timeout=timeout)
        self._timeout = timeout

        def create() -> tuple[Cluster, Callable[[], None]]:
            cluster = Cluster(bootstrap, tls)
            return cluster, cluster.close
        self._slot = EngineSlot(create)

    def close(self) -> None:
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
        self._read('Groups/GetOffsets', group=group)
        return self._change('Groups/' + method, group=group, **fields)

    def create_topic(self, name: str, partitions: int | None = None, *,
                     replication_factor: int | None = None,
                     settings: Settings | None = None) -> None:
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
        self._change_topic('AddPartitions', name=name, total=total)

    def delete_topic(self, name: str) -> None:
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
        """Returns the number of deleted offsets."""
        return self._change_group('DeleteOffsets', group, topics=[
            _encode_partitions(topic, partitions)]).deleted

    def delete_group(self, group: str) -> None:
        self._change_group('DeleteGroup', group)

    def remove_member(self, group: str, member: str) -> None:
        """`member` is a member id or an instance id."""
        self._change_group('RemoveMember', group, member=member)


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
                 timeout: float = 30, tls: Tls | None = None) -> None:
        self._admin = Admin(bootstrap, timeout=timeout, tls=tls)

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
