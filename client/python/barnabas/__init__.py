"""Producer, consumer, reader, worker and administration for Barnabas."""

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
from ._arrow import ArrowSource
from ._batch import Delivery, Receipt
from ._consumer import AsyncConsumer, Consumer
from ._error_code import ErrorCode
from ._errors import (
    AlreadyExistsError,
    AuthenticationError,
    BufferFullError,
    CommitError,
    DeserializationError,
    Error,
    NotFoundError,
    OutcomeUnknownError,
    PermissionDeniedError,
    TlsError,
    UnavailableError,
)
from ._login import Password, TokenFile
from ._member import OffsetReset, Rebalance
from ._offsets import OffsetRange
from ._partitions import TopicPartition, partition_for_key
from ._processor import AsyncProcessor, Processor
from ._producer import AsyncProducer, Producer
from ._queues import Queue, QueueMember, QueueProgress, UnfinishedRecord
from ._reader import AsyncReader, Reader
from ._records import Record
from ._schemas import Incompatibility, Schema, SchemaVersion
from ._security import (
    DEFAULT,
    AccessStatus,
    Acl,
    Caller,
    Decision,
    Denial,
    NodeDenials,
    Quota,
)
from ._tls import Tls
from ._transaction import Transaction
from ._worker import AsyncWorker, Job, Worker

__version__ = '0.2.0'

# Stubs that a program generates itself are named barnabas.v1. This keeps them
# importable from other folders of sys.path.
__path__ = pkgutil.extend_path(__path__, __name__)

__all__ = [
    'DEFAULT', 'AccessStatus', 'Acl', 'Admin', 'AlreadyExistsError',
    'ArrowSource', 'AsyncAdmin', 'AsyncConsumer', 'AsyncProcessor',
    'AsyncProducer', 'AsyncReader', 'AsyncWorker', 'AuthenticationError',
    'BufferFullError', 'Caller', 'CommitError', 'Consumer', 'Decision',
    'Delivery', 'Denial', 'DeserializationError', 'Error', 'ErrorCode', 'Group',
    'Incompatibility', 'Job', 'Member', 'NodeDenials', 'NotFoundError',
    'OffsetChange', 'OffsetRange', 'OffsetReset', 'OutcomeUnknownError',
    'Partition', 'PartitionLag', 'Password', 'PermissionDeniedError',
    'Processor', 'Producer', 'Queue', 'QueueMember', 'QueueProgress', 'Quota',
    'Reader', 'Rebalance', 'Receipt', 'Record', 'Schema', 'SchemaVersion',
    'Tls', 'TlsError', 'TokenFile', 'Topic', 'TopicPartition', 'Transaction',
    'UnavailableError', 'UnfinishedRecord', 'Worker', 'partition_for_key',
]
