"""Cluster: the brokers that a client knows, and calls to any one of them.

An advertised address may be unreachable for the client, or lead to another node
than it does inside the cluster. So a leader is called directly only after the
node at its address has identified itself. Until then, any broker relays.
"""

import dataclasses
import functools
import ipaddress
import logging
import queue
import random
import re
import threading
import time
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

import grpc

from . import _errors, _grpc_runtime
from ._api import (
    ROUTING_ANY_BROKER,
    ROUTING_LEADER_ONLY,
    Message,
    message_class,
)
from ._channels import Channels
from ._diagnosis import diagnose
from ._error_code import ErrorCode
from ._errors import Error, UnavailableError
from ._login import Credential, Login
from ._tls import Credentials, Tls, tls_error

LOG = logging.getLogger('barnabas')

# A cluster that has never answered gets only this time, so that a wrong address
# is reported soon.
_FIRST_CONTACT_S = 5
# The time for the first read on a node. It doubles, because all may be slow.
_SILENCE_S = 2.0
# The next address is tried as well after this time without an answer.
_STAGGER_S = 0.25
# The time between two attempts to reach a leader at its advertised address.
_RECHECK_S = 2.0
# A call is cancelled this long after its deadline. gRPC's own timers do not run
# in some child processes.
OVERDUE_S = 2.0
# The most addresses whose failures are examined and reported.
_CAUSES_MAX = 3
_ROLE_BROKER = 2
_BROKER_RUNNING = 1
_LOGIN_ERRORS = (ErrorCode.UNAUTHENTICATED, ErrorCode.CREDENTIALS_EXPIRED)


def backoff(failures: int) -> float:
    """Returns the seconds to wait after this number of failures in a row."""
    return min(1.0, 0.025 * 2 ** min(failures, 6)) * random.uniform(0.8, 1.2)


def _parse_addresses(bootstrap: str | Sequence[str]) -> list[str]:
    text = bootstrap if isinstance(bootstrap, str) else ','.join(bootstrap)
    addresses = [address.strip() for address in text.split(',')]
    for address in addresses:
        match = re.fullmatch(r'(?:[\w.-]+|\[[\w:.%]+\]):(\d{1,5})', address)
        if not match or not 0 < int(match[1]) < 65536:
            raise ValueError(f'{address!r} is not an address; pass HOST:PORT, '
                             "for example 'localhost:9292'")
    return addresses


def _is_loopback(address: str) -> bool:
    host = address.rpartition(':')[0].strip('[]')
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host.lower() == 'localhost'


class Route(NamedTuple):
    address: str
    routing: int


@dataclasses.dataclass
class _Node:
    """What is known of the node at an address."""
    # Cluster id and node id, from the last answer.
    identity: tuple[str, int] | None = None
    asking: bool = False
    asked_at: float = -_RECHECK_S
    # Whether the last question had no usable answer.
    failed: bool = False
    # When a question last got no answer in its time.
    silent_at: float = 0


class Cluster:
    """Thread-safe. Calls block until their deadline, or until `close`."""

    def __init__(self, bootstrap: str | Sequence[str],
                 tls: Tls | None = None, credentials: Credential | None = None,
                 allow_plaintext: bool = False,
                 client_name: str = 'python') -> None:
        self._bootstrap = _parse_addresses(bootstrap)
        self._secrets_anywhere = tls is not None or allow_plaintext
        self.login = Login(credentials)
        if self.login.given:
            for address in self._bootstrap:
                self._check_private(address)
        self._closed = threading.Event()
        self._lock = threading.Lock()
        self.id = ''
        # Addresses by broker id. Replaced, never changed.
        self.brokers: dict[int, str] = {}
        # The address that `find_broker` has returned last.
        self.entry = self._bootstrap[0]
        # All addresses, in the order in which they are tried.
        self._nodes = {address: _Node() for address in self._bootstrap}
        # The addresses that `check_routes` asks.
        self._unchecked: set[str] = set()
        self._credentials = None if tls is None else Credentials(tls)
        self._channels = Channels(self._credentials, client_name)

    def _is_private(self, address: str) -> bool:
        return self._secrets_anywhere or _is_loopback(address)

    def _check_private(self, address: str) -> None:
        if not self._is_private(address):
            raise tls_error(
                f'a password or token would go to {address} in plaintext',
                'pass tls=barnabas.Tls(...), or allow_plaintext=True')

    def close(self) -> None:
        self._closed.set()
        self._channels.close()

    def pause(self, seconds: float) -> None:
        if self._closed.wait(seconds):
            raise _errors.closed()

    def avoid(self, address: str, *, failed: bool = True) -> None:
        """Tries all other addresses before this one.

        After a failure, the node has to identify itself again.
        """
        with self._lock:
            if node := self._nodes.pop(address, None):
                self._nodes[address] = node
                if failed and node.identity:
                    node.identity, node.asked_at = None, -_RECHECK_S

    def was_silent(self, address: str, since: float) -> bool:
        with self._lock:
            return self._nodes.get(address, _Node()).silent_at > since

    def route(self, leader: int) -> Route | None:
        """Returns where to send a request for a leader. It makes no call.

        Call `check_routes` afterwards. None means that the answer of that check
        is expected within a moment.
        """
        with self._lock:
            address = self.brokers.get(leader, '')
            if node := self._nodes.get(address):
                if node.identity == (self.id, leader):
                    return Route(address, ROUTING_LEADER_ONLY)
                age = time.monotonic() - node.asked_at
                if not node.asking and age >= _RECHECK_S:
                    self._unchecked.add(address)
                    age = 0
                if not node.failed and not node.identity and age < _STAGGER_S:
                    return None
            return Route(self.entry, ROUTING_ANY_BROKER)

    def check_routes(self) -> None:
        """Asks the nodes that `route` was unsure of. It does not wait."""
        with self._lock:
            addresses, self._unchecked = self._unchecked, set()
        for address in addresses:
            self._identify(address, 2 * _SILENCE_S)

    def start(self, address: str, method: str,
              request: dict[str, Any] | bytes | Iterator[Message],
              timeout: float | None = None) -> Any:
        """Starts 'Service/Method'. Returns a future, or a response stream.

        It does not block, so the caller refreshes `login` before.
        """
        if headers := self.login.headers:
            self._check_private(address)
        name = method.split('/')[1]
        if name == 'Process':
            name = 'Consume'
        request_class = message_class(name + 'Request')
        path = '/barnabas.v1.' + method
        parse = message_class(name + 'Response').FromString
        if isinstance(request, dict):
            request = request_class(**request).SerializeToString()
        if isinstance(request, bytes):
            return self._channels.start(address, lambda channel: (
                channel.unary_unary(path, None, parse).future(
                    request, timeout, metadata=headers)))
        return self._channels.start(address, lambda channel: (
            channel.stream_stream(path, request_class.SerializeToString,
                                  parse)(request, metadata=headers)))

    def answer_of(self, call: Any, address: str, wait: float) -> Message:
        """Returns the response of a call, or raises. It cancels a late call."""
        try:
            return call.result(wait)
        except grpc.RpcError as failure:
            raise self.on_error(_errors.from_call(failure, address)) from None
        except (grpc.FutureTimeoutError, grpc.FutureCancelledError):
            call.cancel()
            raise _errors.no_answer(address, 'the client gave up') from None

    def on_error(self, error: Error) -> Error:
        """Notices a refused credential. Returns the error to report."""
        if error.code in _LOGIN_ERRORS:
            self.login.on_refused()
            if not self.login.given:
                return type(error)(
                    error.code, error.message, 'pass credentials='
                    'barnabas.Password(...) or barnabas.TokenFile(...)')
        return error

    def call_at(self, address: str, method: str, timeout: float,
                **fields: Any) -> Message:
        """Makes one attempt."""
        self.login.refresh()
        return self.answer_of(self.start(address, method, fields, timeout),
                              address, timeout + OVERDUE_S)

    def call(self, method: str, timeout: float, *, repeatable: bool = True,
             has_secret: bool = False, **fields: Any) -> Message:
        """Calls any broker, and retries after temporary errors.

        A call that is not repeatable is retried only if it had no effect.
        """
        deadline = time.monotonic() + timeout
        failures = 0
        while True:
            address = self.find_broker(deadline)
            if has_secret:
                self._check_private(address)
            left = max(deadline - time.monotonic(), 0.1)
            if repeatable:
                left = min(left, 2 * _SILENCE_S * (failures + 1))
            try:
                return self.call_at(address, method, left, **fields)
            except Error as error:
                if not repeatable and error.code in _errors.IN_DOUBT:
                    raise _errors.outcome_unknown(error, 'the change') from None
                failures += 1
                delay = max(backoff(failures), error.retry_after)
                if (not isinstance(error, UnavailableError) or
                        time.monotonic() + delay >= deadline):
                    raise
            self.avoid(address)
            self.pause(delay)

    def find_broker(self, deadline: float) -> str:
        """Returns a broker that answers now, and updates `brokers`.

        It tries each address at least once.
        """
        first_contact = time.monotonic() + _FIRST_CONTACT_S
        rounds = 0
        while True:
            self.login.refresh()
            causes: dict[str, str] = {}
            # The answer of a broker that runs, but does not serve this caller.
            rejection: Error | None = None
            # The addresses that failed before their time was over.
            refused: list[str] = []
            timeout = min(max(deadline - time.monotonic(), _SILENCE_S),
                          _SILENCE_S * 2 ** min(rounds, 3))
            for address, call in self._ask_in_turn(timeout):
                try:
                    self._learn_brokers(
                        address, self.answer_of(call, address, 0), timeout)
                    return address
                except Error as error:
                    # Anything may listen at an advertised address.
                    if self._closed.is_set() or (
                            address in self._bootstrap and
                            not isinstance(error, UnavailableError)):
                        raise
                    causes[address] = error.message
                    if error.code in (*_LOGIN_ERRORS, ErrorCode.QUOTA_EXCEEDED):
                        rejection = error
                    if call.code() == grpc.StatusCode.UNAVAILABLE:
                        refused.append(address)
                self.avoid(address)
            now = time.monotonic()
            late = now >= deadline or (
                not self.brokers and now >= first_contact)
            # Another node may still start, and a cluster that has answered
            # before may be renewing its certificates.
            if late or (not self.brokers and rounds == 0):
                errors = self._diagnose(refused)
                if errors and not self.brokers and (
                        late or len(errors) == len(causes)):
                    raise next(iter(errors.values()))
                causes.update((at, errors[at].message) for at in errors)
            if late:
                raise rejection or UnavailableError(
                    ErrorCode.BROKER_NOT_AVAILABLE,
                    'no broker is available: ' +
                    '; '.join(list(causes.values())[:_CAUSES_MAX]),
                    'check the address, or start a cluster: barnabas dev start'
                    + _grpc_runtime.fork_hint())
            rounds += 1
            self.pause(backoff(rounds))

    def _diagnose(self, addresses: list[str]) -> dict[str, Error]:
        return {address: error for address in addresses[:_CAUSES_MAX]
                if (error := diagnose(
                    address, self._credentials,
                    functools.partial(self._connect_again, address)))}

    def _connect_again(self, address: str) -> str:
        """Returns why gRPC cannot use a new connection; empty if it can."""
        self._channels.stale.add(address)
        call = self._identify(address, _SILENCE_S)
        return (call.details() if call.code() == grpc.StatusCode.UNAVAILABLE
                else '')

    def _ask_in_turn(self, timeout: float) -> Iterator[tuple[str, Any]]:
        """Yields each address with its GetServerInfo call, as the calls end."""
        with self._lock:
            waiting = list(self._nodes)
        ended: queue.SimpleQueue[str] = queue.SimpleQueue()
        calls: dict[str, Any] = {}
        while waiting or calls:
            if waiting:
                address = waiting.pop(0)
                calls[address] = self._identify(address, timeout)
                calls[address].add_done_callback(
                    lambda _, at=address: ended.put(at))
            try:
                address = ended.get(
                    timeout=_STAGGER_S if waiting else timeout + OVERDUE_S)
            except queue.Empty:
                if waiting:
                    continue
                yield from calls.items()
                return
            yield address, calls.pop(address)

    def _identify(self, address: str, timeout: float) -> Any:
        call = self.start(address, 'Discovery/GetServerInfo', {}, timeout)
        with self._lock:
            node = self._nodes.get(address, _Node())
            node.asking, node.asked_at = True, time.monotonic()
        call.add_done_callback(
            functools.partial(self._on_identity, address, node))
        return call

    def _on_identity(self, address: str, node: _Node, call: Any) -> None:
        code = call.code()
        found = call.result() if code == grpc.StatusCode.OK else None
        with self._lock:
            node.asking, node.failed = False, found is None
            node.identity = found and (found.cluster_id, found.node_id)
            if code == grpc.StatusCode.DEADLINE_EXCEEDED:
                node.silent_at = time.monotonic()
                # A load balancer may connect to another broker next time.
                self._channels.stale.add(address)

    def _learn_brokers(self, address: str, node: Message,
                       timeout: float) -> None:
        """Raises unless the node is a running broker of this cluster."""
        unusable = UnavailableError(
            ErrorCode.BROKER_NOT_AVAILABLE,
            f'{address} is not a running broker of the cluster')
        if address not in self._bootstrap and node.cluster_id != self.id:
            raise unusable
        cluster = self.call_at(address, 'Discovery/DescribeCluster', timeout)
        brokers = {
            broker.id: (f'[{at.host}]:{at.port}' if ':' in at.host
                        else f'{at.host}:{at.port}')
            for broker in cluster.brokers for at in broker.endpoints
            if at.listener == 'client'}
        if not brokers:
            raise unusable
        running = node.role == _ROLE_BROKER and any(
            broker.id == node.node_id and broker.state == _BROKER_RUNNING
            for broker in cluster.brokers)
        # Brokers that must not get the credential are reached by relay.
        known = [at for at in (*self._bootstrap, *brokers.values())
                 if not self.login.given or self._is_private(at)]
        with self._lock:
            self.id, self.brokers = node.cluster_id, brokers
            self._nodes = {at: self._nodes.get(at) or _Node()
                           for at in [address, *self._nodes, *known]
                           if at in known}
            if running:
                self.entry = address
        self._channels.keep_only([address, *known])
        if not running:
            raise unusable
