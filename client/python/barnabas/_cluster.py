"""Cluster: the brokers that a client knows, and calls to any one of them."""

import logging
import random
import re
import threading
import time
from collections.abc import Iterator, Sequence
from typing import Any

import grpc

from . import _errors
from ._api import Message, message_class
from ._channels import Channels
from ._diagnosis import diagnose
from ._error_code import ErrorCode
from ._errors import Error, TlsError, UnavailableError
from ._tls import Credentials, Tls

LOG = logging.getLogger('barnabas')

# A cluster that has never answered gets only this time, so that a wrong address
# is reported soon.
_FIRST_CONTACT_S = 5
# The time for the first read on a node. It doubles, because all may be slow.
_SILENCE_S = 2.0
# The most addresses whose failures are examined and reported.
_CAUSES_MAX = 3
_ROLE_BROKER = 2
_BROKER_RUNNING = 1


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


class Cluster:
    """Thread-safe. Calls block until their deadline, or until `close`."""

    def __init__(self, bootstrap: str | Sequence[str],
                 tls: Tls | None = None) -> None:
        self._bootstrap = _parse_addresses(bootstrap)
        self._closed = threading.Event()
        self._lock = threading.Lock()
        # Addresses by broker id. Replaced, never changed.
        self.brokers: dict[int, str] = {}
        # All addresses, in the order in which they are tried.
        self._candidates = list(self._bootstrap)
        self._credentials = None if tls is None else Credentials(tls)
        self._channels = Channels(self._credentials)

    def close(self) -> None:
        self._closed.set()
        self._channels.close()

    def pause(self, seconds: float) -> None:
        if self._closed.wait(seconds):
            raise _errors.closed()

    def avoid(self, address: str) -> None:
        """Tries all other addresses before this one."""
        with self._lock:
            self._candidates.sort(key=lambda other: other == address)

    def start(self, address: str, method: str,
              request: dict[str, Any] | Iterator[Message],
              timeout: float | None = None) -> Any:
        """Starts 'Service/Method'. Returns a future, or a response stream."""
        name = method.split('/')[1]
        request_class = message_class(name + 'Request')
        signature = ('/barnabas.v1.' + method, request_class.SerializeToString,
                     message_class(name + 'Response').FromString)

        def begin(channel: grpc.Channel) -> Any:
            if isinstance(request, dict):
                return channel.unary_unary(*signature).future(
                    request_class(**request), timeout)
            return channel.stream_stream(*signature)(request)

        return self._channels.start(address, begin)

    def call_at(self, address: str, method: str, timeout: float,
                **fields: Any) -> Message:
        """Makes one attempt."""
        try:
            return self.start(address, method, fields, timeout).result()
        except grpc.RpcError as failure:
            raise _errors.from_call(failure, address) from None

    def call(self, method: str, timeout: float, *, repeatable: bool = True,
             **fields: Any) -> Message:
        """Calls any broker, and retries after temporary errors.

        A call that is not repeatable is retried only if it had no effect.
        """
        deadline = time.monotonic() + timeout
        failures = 0
        while True:
            address = self.find_broker(deadline)
            left = max(deadline - time.monotonic(), 0.1)
            if repeatable:
                left = min(left, 2 * _SILENCE_S * (failures + 1))
            try:
                return self.call_at(address, method, left, **fields)
            except Error as error:
                if not repeatable and error.code in _errors.IN_DOUBT:
                    raise _errors.outcome_unknown(error, 'the change') from None
                failures += 1
                delay = backoff(failures)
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
            causes: dict[str, str] = {}
            # The addresses that failed before their time was over.
            refused: list[str] = []
            while address := self._first_except(causes):
                left = max(deadline - time.monotonic(), _SILENCE_S)
                silent_at = time.monotonic() + _SILENCE_S
                try:
                    if self._probe(address, min(
                            left, _SILENCE_S * 2 ** min(rounds, 3))):
                        return address
                    causes[address] = f'{address} is not a running broker'
                except UnavailableError as error:
                    causes[address] = error.message
                    if time.monotonic() < silent_at:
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
                raise UnavailableError(
                    ErrorCode.BROKER_NOT_AVAILABLE,
                    'no broker is available: ' +
                    '; '.join(list(causes.values())[:_CAUSES_MAX]),
                    'check the address, or start a cluster: barnabas dev start')
            rounds += 1
            self.pause(backoff(rounds))

    def _diagnose(self, addresses: list[str]) -> dict[str, TlsError]:
        return {address: error for address in addresses[:_CAUSES_MAX]
                if (error := diagnose(address, self._credentials))}

    def _first_except(self, tried: dict[str, str]) -> str | None:
        with self._lock:
            return next((address for address in self._candidates
                         if address not in tried), None)

    def _probe(self, address: str, timeout: float) -> bool:
        """Learns the brokers from a node. Returns whether it is one of them."""
        node = self.call_at(address, 'Discovery/GetServerInfo', timeout)
        cluster = self.call_at(address, 'Discovery/DescribeCluster', timeout)
        brokers = {
            broker.id: (f'[{at.host}]:{at.port}' if ':' in at.host
                        else f'{at.host}:{at.port}')
            for broker in cluster.brokers for at in broker.endpoints
            if at.listener == 'client'}
        if not brokers:
            return False
        known = [*self._bootstrap, *brokers.values()]
        with self._lock:
            self.brokers = brokers
            self._candidates = list(dict.fromkeys(
                [old for old in self._candidates if old in known] + known))
        self._channels.keep_only(known)
        return node.role == _ROLE_BROKER and any(
            broker.id == node.node_id and broker.state == _BROKER_RUNNING
            for broker in cluster.brokers)
