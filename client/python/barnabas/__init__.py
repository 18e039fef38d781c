"""Producer, consumer and administration for Barnabas, blocking and asyncio."""

import pkgutil

from ._admin import (
    Admin,
    AsyncAdmin,
    Group,
    Member,
    OffsetChange,
    Partition,
    PartitionLag,
    Topic,
)
from ._consumer import AsyncConsumer, Consumer, OffsetReset, Rebalance, Record
from ._error_code import ErrorCode
from ._errors import (
    AlreadyExistsError,
    BufferFullError,
    CommitError,
    Error,
    NotFoundError,
    OutcomeUnknownError,
    TlsError,
    UnavailableError,
)
from ._partitions import TopicPartition, partition_for_key
from ._producer import AsyncProducer, Producer
from ._send_queue import Delivery, Receipt
from ._tls import Tls

# Stubs that a program generates itself are named barnabas.v1. This keeps them
# importable from other folders of sys.path.
__path__ = pkgutil.extend_path(__path__, __name__)

__all__ = [
    'Admin', 'AlreadyExistsError', 'AsyncAdmin', 'AsyncConsumer',
    'AsyncProducer', 'BufferFullError', 'CommitError', 'Consumer', 'Delivery',
    'Error', 'ErrorCode', 'Group', 'Member', 'NotFoundError', 'OffsetChange',
    'OffsetReset', 'OutcomeUnknownError', 'Partition', 'PartitionLag',
    'Producer', 'Rebalance', 'Receipt', 'Record', 'Tls', 'TlsError', 'Topic',
    'TopicPartition', 'UnavailableError', 'partition_for_key',
]
