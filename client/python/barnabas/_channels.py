"""Channels: one gRPC channel for each address, with the newest credentials."""

import contextlib
import string
import threading
import time
import urllib.parse
import weakref
from collections.abc import Callable, Collection
from typing import Any

import grpc

from . import _errors, _grpc_runtime
from ._tls import Credentials

_CHANNEL_OPTIONS = [
    ('grpc.max_receive_message_length', 64 << 20),
    ('grpc.keepalive_time_ms', 10_000),
    ('grpc.http2.max_pings_without_data', 0),
    ('grpc.initial_reconnect_backoff_ms', 100),
    ('grpc.max_reconnect_backoff_ms', 1000),
    ('grpc.dns_min_time_between_resolutions_ms', 1000),
    ('grpc.enable_http_proxy', 0),
    ('grpc.service_config_disable_resolution', 1),
    ('grpc.use_local_subchannel_pool', 1),
]


def _hold_thread(channel: grpc.Channel, calls: Collection[Any],
                 released: threading.Event, deadline: float) -> None:
    """Keeps the polling thread of a channel in a callback until `released`.

    The callback belongs to a call that has expired before it could be sent.
    """
    held = threading.Event()

    def hold() -> None:
        held.set()
        released.wait()
    while True:
        expired = channel.unary_unary('/none/none').future(b'', timeout=-1)
        # It refuses the callback if the thread has ended the call already.
        if expired.add_callback(hold):
            held.wait(deadline - time.monotonic())
            return
        if time.monotonic() >= deadline or all(call.done() for call in calls):
            return


class Channels:
    """Thread-safe. A channel with old credentials finishes its calls."""

    def __init__(self, credentials: Credentials | None,
                 client_name: str) -> None:
        self._credentials = credentials
        # A header takes only printable ASCII.
        agent = urllib.parse.quote(client_name, string.punctuation + ' ')
        self._options = [*_CHANNEL_OPTIONS, ('grpc.primary_user_agent', agent)]
        self._lock = threading.Lock()
        self._closed = False
        self._current: dict[str, grpc.Channel] = {}
        # All open channels. Weak references do not keep old responses alive.
        self._calls: dict[grpc.Channel, weakref.WeakSet[Any]] = {}
        # The next call to these addresses gets a new connection. Callbacks of
        # gRPC add to it without the lock.
        self.stale: set[str] = set()

    def start(self, address: str, begin: Callable[[grpc.Channel], Any]) -> Any:
        """Returns the call that `begin` starts."""
        with self._lock:
            if self._closed:
                raise _errors.closed()
            if self._credentials and self._credentials.refresh():
                self._current.clear()
            if address not in self._current or address in self.stale:
                self.stale.discard(address)
                self._current[address] = self._open(address)
            channel = self._current[address]
            calls = self._calls.setdefault(channel, weakref.WeakSet())
            call = begin(channel)
            calls.add(call)
            unused = [old for old in self._calls.keys() - self._current.values()
                      if all(other.done() for other in self._calls[old])]
            for old in unused:
                del self._calls[old]
        for old in unused:
            old.close()
        return call

    def keep_only(self, addresses: Collection[str]) -> None:
        with self._lock:
            gone = [self._current.pop(old)
                    for old in self._current.keys() - addresses]
            for channel in gone:
                del self._calls[channel]
        for channel in gone:
            channel.close()

    def close(self) -> None:
        with self._lock:
            self._closed = True
            channels, self._calls, self._current = self._calls, {}, {}
        for channel in channels:
            channel.close()

    def suspend(self, deadline: float) -> bool:
        """Keeps the lock until `resume`. The next two methods need it."""
        return self._lock.acquire(timeout=max(deadline - time.monotonic(), 0))

    def close_if_idle(self, deadline: float) -> bool:
        calls = [call for calls in self._calls.values() for call in calls]
        for call in calls:
            # A stream has no deadline.
            if not call.done() and call.time_remaining() is None:
                return False
            with contextlib.suppress(grpc.FutureTimeoutError,
                                     grpc.FutureCancelledError):
                call.exception(max(deadline - time.monotonic(), 0))
        if not all(call.done() for call in calls):
            return False
        channels, self._calls, self._current = self._calls, {}, {}
        for channel in channels:
            channel.close()
        return True

    def stop_polling(self, released: threading.Event, deadline: float) -> None:
        for channel, calls in self._calls.items():
            _hold_thread(channel, calls, released, deadline)

    def resume(self) -> None:
        self._lock.release()

    def _open(self, address: str) -> grpc.Channel:
        _grpc_runtime.prepare(self)
        target = 'dns:///' + address
        if not self._credentials:
            return grpc.insecure_channel(target, self._options)
        name = self._credentials.server_name
        override = [('grpc.ssl_target_name_override', name)] if name else []
        return grpc.secure_channel(target, self._credentials.for_grpc,
                                   [*self._options, *override])
