"""Lets blocking and asyncio clients share one implementation.

Threads of the package do all network calls. The methods that applications call
are coroutines that wait only through a Monitor. A monitor for asyncio suspends
them. Any other monitor blocks the thread instead, so the coroutine ends in its
first step, and `run` needs no event loop.
"""

import asyncio
import functools
import os
import threading
from collections.abc import Callable, Coroutine
from typing import Any, ParamSpec, TypeVar

from ._error_code import ErrorCode
from ._errors import Error

_P = ParamSpec('_P')
_T = TypeVar('_T')


class Monitor(threading.Condition):
    """A reentrant lock and a condition for which tasks can wait as well."""

    def __init__(self, for_asyncio: bool) -> None:
        # Taking this lock directly is faster than `with monitor`.
        self.lock = threading.RLock()
        super().__init__(self.lock)
        self._process = os.getpid()
        self.for_asyncio = for_asyncio
        self._tasks: dict[asyncio.Future[None], Callable[[], object]] = {}

    def notify_all(self) -> None:
        super().notify_all()
        for future, ready in list(self._tasks.items()):
            if ready() and not future.get_loop().is_closed():
                del self._tasks[future]
                future.get_loop().call_soon_threadsafe(future.set_result, None)

    def check_process(self) -> None:
        """Raises in a child process, where nothing would end a wait."""
        if self._process != os.getpid():
            raise Error(ErrorCode.INVALID_REQUEST,
                        'this delivery or loop began before a fork, and '
                        'belongs to the parent process',
                        'send or begin a loop again in the child')

    async def until(self, ready: Callable[[], object],
                    timeout: float | None = None) -> bool:
        """Returns whether `ready`, called with the lock, was true in time.

        The caller does not hold the lock.
        """
        with self:
            if ready():
                return True
            if not self.for_asyncio:
                return bool(self.wait_for(ready, timeout))
            future = asyncio.get_running_loop().create_future()
            self._tasks[future] = ready
        try:
            await asyncio.wait([future], timeout=timeout)
        finally:
            with self:
                notified = self._tasks.pop(future, None) is None
        return notified

    async def call(self, function: Callable[[], _T]) -> _T:
        """Calls a function that blocks."""
        if self.for_asyncio:
            return await asyncio.to_thread(function)
        return function()


def run(coroutine: Coroutine[Any, Any, _T]) -> _T:
    try:
        coroutine.send(None)
    except StopIteration as end:
        return end.value
    raise AssertionError('the coroutines of a blocking client never suspend')


def blocking(method: Callable[_P, Coroutine[Any, Any, _T]]) -> Callable[_P, _T]:
    @functools.wraps(method)
    def call(*args: _P.args, **kwargs: _P.kwargs) -> _T:
        return run(method(*args, **kwargs))
    return call
