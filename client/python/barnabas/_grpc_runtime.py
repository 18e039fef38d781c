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
import time
import weakref
from typing import Protocol

import grpc

from ._error_code import ErrorCode
from ._errors import Error

# How long a fork waits for running calls, and then for the threads of gRPC.
_CALLS_WAIT_S = 2.0
_THREADS_WAIT_S = 1.0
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

    def suspend(self) -> None:
        """Blocks new calls."""

    def close_if_idle(self, deadline: float) -> bool:
        """Waits for running calls. Returns whether all channels are closed."""

    def stop_polling(self, deadline: float) -> None:
        """Blocks the threads that poll for running calls."""

    def resume(self) -> None:
        """Permits calls again."""


_users: weakref.WeakSet[Suspendable] = weakref.WeakSet()
_suspended: list[Suspendable] = []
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


def _suspend_users() -> list[Suspendable]:
    users = list(_users)
    for user in users:
        user.suspend()
        _suspended.append(user)
    return users


def _before_fork() -> None:
    global _busy_at_fork
    deadline = time.monotonic() + _CALLS_WAIT_S
    _busy_at_fork = False
    for user in _suspend_users():
        _busy_at_fork |= not user.close_if_idle(deadline)
    # The core of gRPC ends in the background, after its last channel.
    deadline = time.monotonic() + _THREADS_WAIT_S
    while (_used and not _busy_at_fork and time.monotonic() < deadline and
           _has_core_threads()):
        time.sleep(0.002)


def _stop_polling() -> None:
    deadline = time.monotonic() + _CALLS_WAIT_S
    for user in _suspend_users():
        user.stop_polling(deadline)


def _after_fork_in_parent() -> None:
    while _suspended:
        _suspended.pop().resume()


def _forget_users() -> None:
    """A child does not have the threads of the inherited channels."""
    _after_fork_in_parent()
    _users.clear()


def _after_fork_in_child() -> None:
    global _unusable, _inherited
    _unusable |= _busy_at_fork
    _inherited = _used
    _forget_users()


if _FORKS_UNSAFELY:
    os.register_at_fork(before=_before_fork,
                        after_in_parent=_after_fork_in_parent,
                        after_in_child=_after_fork_in_child)
elif hasattr(os, 'fork') and 'GRPC_ENABLE_FORK_SUPPORT' not in os.environ:
    os.register_at_fork(before=_stop_polling,
                        after_in_parent=_after_fork_in_parent,
                        after_in_child=_forget_users)
