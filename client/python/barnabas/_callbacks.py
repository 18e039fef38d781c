"""DeliveryCallbacks: runs `on_delivery` outside of the sender thread.

A blocking producer has a thread for them. An asyncio producer runs them in the
event loop. An exception of a callback is logged, and `flush` raises it.
"""

import asyncio
import inspect
import threading

from ._batch import Batch
from ._cluster import LOG
from ._monitor import Monitor
from ._process import start_thread
from ._send_buffer import SendBuffer


class DeliveryCallbacks:

    def __init__(self, monitor: Monitor, buffer: SendBuffer) -> None:
        self._monitor = monitor
        self._buffer = buffer
        # The event loop of the last `send` with a callback.
        self.loop: asyncio.AbstractEventLoop | None = None
        self._thread: threading.Thread | None = None
        # The number of batches whose callbacks have ended.
        self.batches_run = 0
        self._scheduled = False
        self._running: Batch | None = None
        self._exception: BaseException | None = None

    def is_current_thread(self) -> bool:
        return self._thread is threading.current_thread()

    def have_run(self, last: int) -> bool:
        """Whether no batch up to this number waits. It needs the lock."""
        return all(batch.number > last
                   for batch in (self._running, *self._buffer.uncalled)
                   if batch)

    def take_exception(self) -> BaseException | None:
        exception, self._exception = self._exception, None
        return exception

    def schedule(self) -> None:
        """Call it with the lock after batches have got results."""
        if not self._buffer.uncalled:
            return
        if self.loop:
            try:
                self.loop.call_soon_threadsafe(self.run)
            except RuntimeError:
                # The loop is closed. `flush` in a later loop runs them, and
                # otherwise the producer reports them when it ends.
                self.loop = None
        elif not self._monitor.for_asyncio and not self._scheduled:
            self._thread = start_thread('callbacks', self.run)
            self._scheduled = True

    def run(self) -> None:
        while batch := self._next_batch():
            callbacks, batch.callbacks = batch.callbacks, {}
            for callback, delivery in callbacks.values():
                try:
                    result = callback(delivery)
                    if result is not None and inspect.iscoroutine(result):
                        result.close()
                        raise TypeError('on_delivery must not be async; await '
                                        'the delivery instead')
                except BaseException as exception:
                    # SystemExit would end only this thread, and silently.
                    if not self._exception:
                        LOG.exception('A delivery callback failed')
                        self._exception = exception

    def _next_batch(self) -> Batch | None:
        with self._monitor:
            self.batches_run += self._running is not None
            waiting = self._buffer.uncalled
            self._running = batch = waiting.popleft() if waiting else None
            self._scheduled = batch is not None
            if batch:
                self._buffer.free_bytes += batch.size
            self._monitor.notify_all()
            return batch
