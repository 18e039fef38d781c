"""What becomes of clients on a fork, when they are dropped, and at exit.

A client is a small object that the application holds. Its threads and
connections belong to an engine, which does not refer to the client. So a client
can be collected while its threads run, and a child process can replace the
engine, whose threads it does not have.
"""

import atexit
import ctypes
import os
import threading
import weakref
from collections.abc import Callable
from typing import Any, Generic, TypeVar

_E = TypeVar('_E')

_lock = threading.RLock()
_slots: weakref.WeakSet['EngineSlot[Any]'] = weakref.WeakSet()
# Called when the program ends. They may be called more than once.
exit_functions: set[Callable[[], None]] = set()


def keep_forever(inherited: object) -> None:
    """Prevents destructors, which would use the connections of the parent."""
    ctypes.pythonapi.Py_IncRef(ctypes.py_object(inherited))


def start_thread(name: str, function: Callable[[], object], *,
                 daemon: bool = True) -> threading.Thread:
    thread = threading.Thread(target=function, name='barnabas-' + name,
                              daemon=daemon)
    thread.start()
    return thread


class EngineSlot(Generic[_E]):
    """Holds the engine of one client for the present process.

    `create` returns an engine and a function that releases its resources. That
    function runs on a new thread if the client is dropped without `close`.
    """

    def __init__(self,
                 create: Callable[[], tuple[_E, Callable[[], None]]]) -> None:
        self._create = create
        # None between a fork and the first use in the child.
        self.engine: _E | None = None
        self.get()

    def get(self) -> _E:
        if self.engine is not None:
            return self.engine
        with _lock:
            if self.engine is None:
                self.engine, release = self._create()
                # The collector may run in a thread that holds any lock.
                self._finalizer = weakref.finalize(self, start_thread,
                                                   'release', release)
                self._finalizer.atexit = False  # type: ignore[misc]
                _slots.add(self)
            return self.engine

    def on_closed(self) -> None:
        """The engine stays closed, also in a child process."""
        with _lock:
            self._finalizer.detach()
            _slots.discard(self)


def _after_fork() -> None:
    global _lock
    _lock = threading.RLock()
    keep_forever(list(exit_functions))
    exit_functions.clear()
    for slot in list(_slots):
        keep_forever(slot.engine)
        slot.on_closed()
        slot.engine = None


def _run_exit_functions() -> None:
    for function in list(exit_functions):
        function()


def _after_other_threads() -> None:
    while others := [thread for thread in threading.enumerate()
                     if not thread.daemon and thread.is_alive() and
                     thread is not threading.current_thread() and
                     thread is not threading.main_thread()]:
        others[0].join()
    _run_exit_functions()


def _on_main_thread_ended() -> None:
    try:
        start_thread('exit', _after_other_threads, daemon=False)
    except RuntimeError:
        # Python 3.12.0 to 3.12.2 start no thread at this point.
        _run_exit_functions()


if hasattr(os, 'register_at_fork'):
    os.register_at_fork(after_in_child=_after_fork)
# Workers of multiprocessing skip `atexit`, and since Python 3.12 its functions
# cannot start the threads that gRPC needs. concurrent.futures uses this hook
# for the same reasons. It refuses functions after the main thread has ended.
if threading.main_thread().is_alive():
    threading._register_atexit(  # type: ignore[attr-defined]
        _on_main_thread_ended)
# For records that other `atexit` functions send.
atexit.register(_run_exit_functions)
