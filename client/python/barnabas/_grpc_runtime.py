"""Keeps grpcio usable after a fork and under gevent, or says why it is not.

grpcio 1.80 and later restart their threads in a child process, unless
GRPC_ENABLE_FORK_SUPPORT turns that off. Otherwise a child shares the poller of
its parent and has no timer thread, so calls hang. It is safe only if no channel
was open and gRPC does not use epoll. This module therefore selects poll, closes
idle channels before such a fork, and refuses to open channels in the child if
one was busy.

A thread of grpcio polls for the calls of each channel, and the core points to
its stack meanwhile. A child reuses that stack, so it may crash when the core
ends the inherited calls. grpcio stops these threads for a fork only if
GRPC_ENABLE_FORK_SUPPORT is set. Without the variable, this module stops them.
"""

import contextlib
import functools
import os
import pathlib
import re
import sys
import threading
import time
import weakref
from typing import Protocol

import grpc

from ._error_code import ErrorCode
from ._errors import Error
from ._process import start_thread

# How long a fork waits for running calls, and then for the threads of gRPC.
_CALLS_WAIT_S = 2.0
_THREADS_WAIT_S = 1.0
# Clients continue after this time if a signal has ended the hook after a fork.
_FORK_WAIT_S = 5.0
# Under gevent, each channel with a call occupies a thread of the hub's pool.
_GEVENT_THREADS = 128
# Linux shortens these names. The executors are alone for a moment, until the
# thread that ends the core has got its name.
_CORE_THREADS = (b'grpc_', b'event_engine', b'lifeguard', b'timer_manager',
                 b'default-execut', b'resolver-execut')
_FORK_HINT = ("fork before the first call, use the start method 'spawn', or "
              'use grpcio 1.80 or later without GRPC_ENABLE_FORK_SUPPORT=0')
_FORKS_UNSAFELY = hasattr(os, 'fork') and not (
    [int(part) for part in re.findall(r'\d+', grpc.__version__)] >= [1, 80] and
    os.environ.get('GRPC_ENABLE_FORK_SUPPORT', '1').lower() in (
        '1', 't', 'true', 'y', 'yes'))


class Suspendable(Protocol):

    def suspend(self, deadline: float) -> bool:
        """Blocks new calls, and returns whether that was possible in time.

        A signal handler may fork while its thread starts a call.
        """

    def close_if_idle(self, deadline: float) -> bool:
        """Waits for running calls. Returns whether all channels are closed."""

    def stop_polling(self, released: threading.Event, deadline: float) -> None:
        """Blocks the threads that poll for running calls."""

    def resume(self) -> None:
        """Permits calls again."""


class _Fork(threading.local):
    """The present fork of a thread. Several threads may fork at once."""

    def __init__(self) -> None:
        self.suspended: list[Suspendable] = []
        self.done = threading.Event()


_fork = _Fork()
_users: weakref.WeakSet[Suspendable] = weakref.WeakSet()
_used = False
_busy_at_fork = False
# In a child process: the parent had a call, or had used gRPC at all.
_unusable = False
_inherited = False


@functools.cache
def _enable_gevent() -> None:
    from grpc.experimental.gevent import init_gevent
    init_gevent()
    pool = sys.modules['gevent'].get_hub().threadpool
    pool.maxsize = max(pool.maxsize, _GEVENT_THREADS)


@functools.cache
def _select_poll() -> None:
    """The epoll set of gRPC outlives all channels, so a child would share it.

    gRPC reads the variable once, for its first channel. Other programs that
    this process starts do not inherit it.
    """
    if 'GRPC_POLL_STRATEGY' not in os.environ:
        os.environ['GRPC_POLL_STRATEGY'] = 'poll'
        try:
            # A channel connects only for a call.
            grpc.insecure_channel('localhost:0').close()
        finally:
            os.environ.pop('GRPC_POLL_STRATEGY', None)


def prepare(user: Suspendable) -> None:
    """Call it before each new channel."""
    global _used
    if _unusable:
        raise Error(
            ErrorCode.UNSUPPORTED_FEATURE,
            f'grpcio {grpc.__version__} cannot connect after this fork, '
            'because a Barnabas client of the parent had a running call',
            _FORK_HINT)
    eventlet = sys.modules.get('eventlet.patcher')
    if eventlet and eventlet.is_monkey_patched('thread'):
        raise Error(ErrorCode.UNSUPPORTED_FEATURE,
                    'grpcio does not work in a program that eventlet patches',
                    'use threads, asyncio or gevent')
    gevent = sys.modules.get('gevent.monkey')
    if gevent and gevent.is_module_patched('threading'):
        _enable_gevent()
    if _FORKS_UNSAFELY:
        _select_poll()
    _users.add(user)
    _used = True


def fork_hint() -> str:
    """Returns an addition to the hint of a failed connection, or nothing.

    The application may have had gRPC channels of its own at the fork.
    """
    return f'; if the cluster is up, {_FORK_HINT}' if _inherited else ''


def _has_core_threads() -> bool:
    """Only Linux shows them."""
    for name in pathlib.Path('/proc/self/task').glob('*/comm'):
        # A thread may end at any time.
        with contextlib.suppress(OSError):
            if name.read_bytes().startswith(_CORE_THREADS):
                return True
    return False


def _before_fork() -> None:
    global _busy_at_fork
    deadline = time.monotonic() + _CALLS_WAIT_S
    _busy_at_fork = False
    for user in list(_users):
        if user.suspend(deadline):
            _fork.suspended.append(user)
            _busy_at_fork |= not user.close_if_idle(deadline)
        else:
            _busy_at_fork = True
    # The core of gRPC ends in the background, after its last channel.
    deadline = time.monotonic() + _THREADS_WAIT_S
    while (_used and not _busy_at_fork and time.monotonic() < deadline and
           _has_core_threads()):
        time.sleep(0.002)


def _stop_polling() -> None:
    """A new thread does the work, because no signal interrupts it."""
    deadline = time.monotonic() + _CALLS_WAIT_S
    suspended = _fork.suspended = []
    done = _fork.done = threading.Event()
    stopped, released = threading.Event(), threading.Event()

    def stop_until_done() -> None:
        try:
            for user in list(_users):
                if user.suspend(deadline):
                    suspended.append(user)
                    user.stop_polling(released, deadline)
            stopped.set()
            done.wait(_FORK_WAIT_S)
        finally:
            stopped.set()
            released.set()
            _resume(suspended)
    if _users:
        start_thread('fork', stop_until_done)
        stopped.wait(_CALLS_WAIT_S)


def _resume(suspended: list[Suspendable]) -> None:
    while suspended:
        suspended.pop().resume()


def _after_fork_in_child() -> None:
    global _unusable, _inherited
    _unusable |= _busy_at_fork
    _inherited = _used and _FORKS_UNSAFELY
    _resume(_fork.suspended)
    _users.clear()


if _FORKS_UNSAFELY:
    os.register_at_fork(before=_before_fork,
                        after_in_parent=lambda: _resume(_fork.suspended),
                        after_in_child=_after_fork_in_child)
elif hasattr(os, 'fork') and 'GRPC_ENABLE_FORK_SUPPORT' not in os.environ:
    os.register_at_fork(before=_stop_polling,
                        after_in_parent=lambda: _fork.done.set(),
                        after_in_child=_after_fork_in_child)
