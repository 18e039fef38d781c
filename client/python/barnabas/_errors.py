"""The exceptions of the package, and their conversion from the API's errors."""

import re
import shlex
from collections.abc import Iterable
from typing import Any

import grpc

from ._api import Message, message_class
from ._error_code import RETRIABLE, ErrorCode


class Error(Exception):
    """The base class of the exceptions of all clients."""

    # The seconds to wait after QUOTA_EXCEEDED.
    retry_after: float = 0.0

    def __init__(self, code: ErrorCode, message: str, hint: str = '') -> None:
        super().__init__(code, message, hint)
        # What programs compare.
        self.code: ErrorCode = code
        # What has happened, for people.
        self.message: str = message
        # The next step, for people.
        self.hint: str = hint

    def __str__(self) -> str:
        hint = f' (hint: {self.hint})' if self.hint else ''
        return f'{self.code.name}: {self.message}{hint}'


class NotFoundError(Error):
    """The topic, partition, group, queue, member, user or schema is absent."""


class AlreadyExistsError(Error):
    """The topic or user exists already."""


class UnavailableError(Error):
    """The cluster cannot serve the request now. It may be repeated."""


class KafkaPortError(UnavailableError):
    """The address serves Kafka's protocol, so a retry cannot succeed."""


class OutcomeUnknownError(Error):
    """The record or change was sent, and may or may not have been stored."""


class BufferFullError(Error):
    """The producer had no memory for the record, and did not accept it."""


class CommitError(Error):
    """A commit or settlement was not confirmed. Records may come again."""


class DeserializationError(Error):
    """A deserializer raised `__cause__`. `record` has the stored bytes."""

    record: Any


class TlsError(Error):
    """The TLS files are unusable, or the settings do not fit the cluster."""


class AuthenticationError(Error):
    """The password or token is missing, unusable or not accepted."""


class PermissionDeniedError(Error):
    """The caller lacks a right. `hint` has the command that grants it."""


_CLASSES: dict[ErrorCode, type[Error]] = {
    **dict.fromkeys(RETRIABLE, UnavailableError),
    ErrorCode.UNKNOWN_TOPIC: NotFoundError,
    ErrorCode.UNKNOWN_PARTITION: NotFoundError,
    ErrorCode.UNKNOWN_GROUP: NotFoundError,
    ErrorCode.UNKNOWN_QUEUE: NotFoundError,
    ErrorCode.UNKNOWN_MEMBER: NotFoundError,
    ErrorCode.TOPIC_ALREADY_EXISTS: AlreadyExistsError,
    ErrorCode.UNKNOWN_USER: NotFoundError,
    ErrorCode.UNKNOWN_SUBJECT: NotFoundError,
    ErrorCode.UNKNOWN_SCHEMA: NotFoundError,
    ErrorCode.UNKNOWN_SCHEMA_VERSION: NotFoundError,
    ErrorCode.SCHEMA_DELETED: NotFoundError,
    ErrorCode.USER_ALREADY_EXISTS: AlreadyExistsError,
    ErrorCode.UNAUTHENTICATED: AuthenticationError,
    ErrorCode.PERMISSION_DENIED: PermissionDeniedError,
    ErrorCode.TOPIC_PERMISSION_DENIED: PermissionDeniedError,
}
_GRANT = re.compile(
    r'(.*barnabas security acl create --allow .+?) --operation (\S+ --.+)')

# A request that fails with one of these codes may have taken effect.
IN_DOUBT = frozenset({
    ErrorCode.UNSPECIFIED, ErrorCode.INTERNAL, ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.STORAGE_ERROR, ErrorCode.COORDINATOR_NOT_AVAILABLE})


def is_temporary(error: Error) -> bool:
    return (isinstance(error, UnavailableError) and
            not isinstance(error, KafkaPortError))


def from_message(error: Message) -> Error:
    try:
        code = ErrorCode(error.code)
    except ValueError:
        code = ErrorCode.UNSPECIFIED
    result = _CLASSES.get(code, Error)(code, error.message, error.hint)
    if code == ErrorCode.QUOTA_EXCEEDED:
        result.retry_after = error.retry_after_ms / 1000
    return result


def granted_by(error: Error, right: str, names: Iterable[tuple[str, str]],
               refused: str = '') -> Error:
    """Returns a refusal with the command that allows the client's whole task.

    The broker names only the right that it has checked first, often `describe`.
    Its hint stays if a deny has decided, or if its flags after `--operation` do
    not begin with the pattern `refused`.
    """
    found = _GRANT.fullmatch(error.hint)
    if not (isinstance(error, PermissionDeniedError) and found and
            re.match(refused, found[2])):
        return error
    flags = [f'--{kind}{"=" if name[:1] == "-" else " "}{shlex.quote(name)}'
             for kind, name in names]
    return PermissionDeniedError(error.code, error.message,
                                 ' '.join([found[1], right, *flags]))


def for_producer(error: Error, topic: str) -> Error:
    return granted_by(error, '--producer', [('topic', topic)])


def for_reader(error: Error, topic: str) -> Error:
    return granted_by(error, '--operation read', [('topic', topic)])


def from_item(item: Message) -> Error | None:
    """Returns the field `error` of a message, if it is set."""
    return from_message(item.error) if item.HasField('error') else None


def from_call(call: grpc.RpcError, address: str) -> Error:
    for key, value in call.trailing_metadata() or ():
        if key != 'grpc-status-details-bin':
            continue
        status = message_class('Status', 'google.rpc').FromString(value)
        for detail in status.details:
            if detail.type_url.endswith('/barnabas.v1.Error'):
                return from_message(
                    message_class('Error').FromString(detail.value))
    if call.code() == grpc.StatusCode.UNIMPLEMENTED:
        return Error(ErrorCode.UNSUPPORTED_FEATURE,
                     f'{address} does not know this call',
                     'check the address, or upgrade the broker')
    return no_answer(address, call.details())


def no_answer(address: str, cause: str) -> Error:
    return UnavailableError(
        ErrorCode.REQUEST_TIMED_OUT, f'no answer from {address}: {cause}',
        'check the address and the cluster: barnabas health')


def outcome_unknown(cause: Error, what: str) -> Error:
    return OutcomeUnknownError(
        cause.code, f'{what} may have been stored: {cause.message}',
        'check whether it was stored before you send it again')


def closed() -> Error:
    return Error(ErrorCode.SHUTTING_DOWN, 'the client was closed',
                 'create a new client')


def internal(cause: Exception) -> Error:
    return Error(ErrorCode.INTERNAL, repr(cause),
                 'report this bug with the log')
