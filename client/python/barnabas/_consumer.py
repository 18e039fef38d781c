"""Consumer and AsyncConsumer: members of a group, through Consumer.Consume."""

import math
from collections.abc import Callable, Iterable, Mapping, Sequence

from ._api import (
    Position,
    check_callable,
    check_positive,
    encode_position,
    message_class,
)
from ._cluster import LOG, Cluster
from ._deserializers import Deserializer, Deserializers
from ._errors import CommitError
from ._login import Credential
from ._loops import AsyncLoops, BlockingLoops, Iterating
from ._member import Member, MemberOptions, OffsetReset, OnPartitions, Rebalance
from ._monitor import blocking, run
from ._partitions import TopicPartition
from ._producer import ProducerCore
from ._tls import Tls


class _ConsumerCore(Iterating[Member]):

    def __init__(self, bootstrap: str | Sequence[str],
                 topics: str | Sequence[str] = (), *, group: str,
                 pattern: str = '', begin: Position = 'start',
                 fail_out_of_range: bool = False, instance_id: str = '',
                 assignor: str = '', client_name: str = 'python',
                 auto_commit: bool = True,
                 outputs: Iterable[ProducerCore] = (),
                 on_assigned: OnPartitions | None = None,
                 on_revoked: OnPartitions | None = None,
                 on_lost: OnPartitions | None = None,
                 on_rebalance: Callable[[Rebalance], object] | None = None,
                 on_reset: Callable[[OffsetReset], object] | None = None,
                 key_deserializer: Deserializer | None = None,
                 value_deserializer: Deserializer | None = None,
                 records_max: int = 500, session_timeout: float = 15,
                 handling_timeout: float = 300,
                 reconnect_timeout: float = 300,
                 tls: Tls | None = None,
                 credentials: Credential | None = None,
                 allow_plaintext: bool = False) -> None:
        """Joins in the first loop. docs/python.md is the guide."""
        check_positive(records_max=records_max, session_timeout=session_timeout,
                       handling_timeout=handling_timeout,
                       reconnect_timeout=reconnect_timeout)
        check_callable(on_assigned=on_assigned, on_revoked=on_revoked,
                       on_lost=on_lost, on_rebalance=on_rebalance,
                       on_reset=on_reset)
        if not group or not (topics or pattern):
            raise ValueError('pass a group, and topics or a pattern')
        for_asyncio = self._FOR_ASYNCIO
        outputs = list(outputs)
        if not all(isinstance(each, ProducerCore) and
                   each._FOR_ASYNCIO == for_asyncio for each in outputs):
            raise TypeError('outputs must be a list of ' +
                            ('AsyncProducer' if for_asyncio else 'Producer'))
        options = MemberOptions(
            opening=message_class('ConsumeOpen')(
                group=group, pattern=pattern,
                topics=[topics] if isinstance(topics, str) else topics,
                begin=encode_position(begin),
                fail_out_of_range=fail_out_of_range, instance_id=instance_id,
                assignor=assignor, client_name=client_name,
                session_timeout_ms=math.ceil(session_timeout * 1000),
                done_timeout_ms=math.ceil(handling_timeout * 1000),
                records_max=records_max, manual_commit=not auto_commit),
            reconnect_timeout=reconnect_timeout, outputs=outputs,
            on_rebalance=on_rebalance, on_assigned=on_assigned,
            on_revoked=on_revoked, on_lost=on_lost, on_reset=on_reset)

        def create() -> tuple[Member, Callable[[], None]]:
            cluster = Cluster(bootstrap, tls, credentials, allow_plaintext,
                              client_name)
            member = Member(cluster, options, for_asyncio)
            return member, member.connection.release
        super().__init__(create, records_max, Deserializers(
            key_deserializer, value_deserializer, reconnect_timeout))

    @property
    def assignment(self) -> list[TopicPartition]:
        """The partitions that the group has given to this consumer."""
        return sorted(self._slot.get().assignment)

    @property
    def paused(self) -> list[TopicPartition]:
        """The partitions that `pause` holds back."""
        return sorted(self._slot.get().paused)

    def pause(self, partitions: Iterable[TopicPartition] | None = None) -> None:
        """Holds back the records of partitions, by default of all.

        A partition that is revoked or lost is no longer paused. Any thread may
        call this method.
        """
        self._source().set_paused(partitions, True)

    def resume(self,
               partitions: Iterable[TopicPartition] | None = None) -> None:
        """Continues after the last handled record. Any thread may call it."""
        self._source().set_paused(partitions, False)

    async def _seek(self, position: Position,
                    partitions: Iterable[TopicPartition] | None = None, *,
                    timeout: float = 30) -> None:
        """Continues at a position, by default in all assigned partitions.

        With automatic commits, it also commits the position.
        """
        encode_position(position)
        await self._source().seek(position, partitions, timeout)

    async def _commit(
            self, timeout: float = 30, *,
            offsets: Mapping[TopicPartition, int] | None = None) -> None:
        """Commits all records that were handed out, also the present one.

        With `offsets`, which any thread may pass, it commits only these. Each
        is that of the next record to read. The method waits until the commit
        is replicated, or raises CommitError.
        """
        if isinstance(timeout, Mapping):
            raise TypeError('pass the offsets by name: commit(offsets=...)')
        if offsets is None:
            await self._source().commit_taken(timeout)
        else:
            await self._source().commit_offsets(offsets, timeout)

    async def _close(self, timeout: float = 30) -> None:
        """Leaves the group, after an automatic commit of the handled records.

        Raises CommitError if that commit is not confirmed.
        """
        self.stop()
        try:
            await self._slot.get().close(timeout)
        finally:
            self._slot.on_closed()

    async def _exit(self, raised: BaseException | None) -> None:
        try:
            await self._close()
        except CommitError as error:
            if raised is None:
                raise
            if error.args != raised.args:
                LOG.error('While the consumer closed: %s', error)


class Consumer(_ConsumerCore, BlockingLoops[Member]):
    """Reads as a member of a group, which gets each record at least once.

    One thread at a time may use it, except where a method says otherwise.
    """

    seek = blocking(_ConsumerCore._seek)
    commit = blocking(_ConsumerCore._commit)
    close = blocking(_ConsumerCore._close)

    def __enter__(self) -> 'Consumer':
        return self

    def __exit__(self, kind: object, raised: BaseException | None,
                 traceback: object) -> None:
        run(self._exit(raised))


class AsyncConsumer(_ConsumerCore, AsyncLoops[Member]):
    """Consumer for one asyncio task. Cancelling it skips no record."""

    seek = _ConsumerCore._seek
    commit = _ConsumerCore._commit
    close = _ConsumerCore._close

    async def __aenter__(self) -> 'AsyncConsumer':
        return self

    async def __aexit__(self, kind: object, raised: BaseException | None,
                        traceback: object) -> None:
        await self._exit(raised)
