"""Leases: the engine of a worker, which makes the calls Receive and Settle.

One thread calls Receive when a loop asks for records. Another one calls Settle
for all leases that are due:

    lease     when it is due                what is sent
    unused    after a third of its time     RETURN
    running   after each third of its time  EXTEND; RELEASE for a dropped job
    settled   at once, and after a backoff  its settlement, until it is answered

The engine never cancels a Receive before `close` gives up. The records of a
lost response would wait for the end of their leases.
"""

import collections
import dataclasses
import math
import threading
import time
from collections.abc import Callable
from typing import Any

from . import _errors, _process
from ._api import Message
from ._cluster import LOG, Cluster, backoff
from ._error_code import RETRIABLE, ErrorCode
from ._errors import CommitError, Error, PermissionDeniedError
from ._loops import CHECK_S
from ._monitor import Monitor
from ._transfer_timeout import RECOVERY_S, TransferTimeout

LEASE_S_MIN = 1
# Also the limit of a delay.
LEASE_S_MAX = 12 * 3600
# The limit of both calls.
RECORDS_MAX = 10_000
_REASON_BYTES_MAX = 256
# The longest wait of one Receive, and so the time that `close` may wait for it.
_WAIT_S = 1.0
# A broker counts as silent after this time. It grows, because all may be slow.
_SILENCE_S = 4.0
_SILENCE_S_MAX = 12.0
# The lease that the worker assumes if only the queue sets one.
_ASSUMED_LEASE_S = 300.0
# Other workers get the records that wait behind a slow job after this time.
_UNUSED_S_MAX = 10.0
# The time for the last settlements of a worker that is not closed.
_EXIT_S = 10.0

# The fields of a Settlement, without its token.
Settlement = dict[str, Any]


def settlement(action: str, reason: str = '',
               delay: float | None = None) -> Settlement:
    # The text of an exception may have any size, and lone surrogates.
    text = reason.encode(errors='backslashreplace')[:_REASON_BYTES_MAX]
    return {'action': 'SETTLE_ACTION_' + action,
            'reason': text.decode(errors='ignore'),
            'delay_ms': None if delay is None else math.ceil(delay * 1000)}


_RETURN = settlement('RETURN')
_EXTEND = 'SETTLE_ACTION_EXTEND'


class Lease:
    """One delivery. The monitor of the engine guards it."""

    def __init__(self, delivery: Message, now: float) -> None:
        self.delivery = delivery
        self.seconds: float = max(delivery.lease_ms / 1000, LEASE_S_MIN)
        self.due_at = now + min(self.seconds / 3, _UNUSED_S_MAX)
        # A weak reference to the job. None while the lease is unused.
        self.job: Callable[[], object] | None = None
        self.extend_until = math.inf
        self.settlement: Settlement | None = None
        self.give_up_at = math.inf
        # Whether a call with the settlement has ended.
        self.tried = False
        self.failures = 0
        self.error: Error | None = None

    def __str__(self) -> str:
        found = self.delivery
        return (f'offset {found.record.offset} of {found.topic}/'
                f'{found.partition}')


@dataclasses.dataclass
class _Attempt:
    """One call of Receive."""
    records_max: int
    wait: float
    done: bool = False
    answered: bool = False
    has_records: bool = False
    # The error of the call, or of a partition if there are no records.
    error: Error | None = None


@dataclasses.dataclass(frozen=True, kw_only=True)
class LeaseOptions:
    queue: str
    worker_name: str
    lease_ms: int
    handling_timeout: float
    reconnect_timeout: float
    isolate_last_delivery: bool


class Leases:
    """Thread-safe. Its threads start with the first loop."""

    def __init__(self, cluster: Cluster, options: LeaseOptions,
                 for_asyncio: bool) -> None:
        self.cluster = cluster
        self.monitor = Monitor(for_asyncio)
        self._options = options

        self._threads: list[threading.Thread] = []
        # The broker that gets the calls. None after a failure.
        self._address: str | None = None
        self._attempt: _Attempt | None = None
        # The records of a Receive that has timed out return after their lease.
        # Only the receiving thread uses this.
        self._receive_timeout = TransferTimeout(RECOVERY_S + (
            options.lease_ms / 1000 if options.lease_ms else _ASSUMED_LEASE_S))
        # The receiving thread has logged these once.
        self._warnings: set[str] = set()
        # All leases whose settlement is not answered, oldest first.
        self._leases: dict[Lease, None] = {}
        self._unused: collections.deque[Lease] = collections.deque()
        # The newest last delivery that is not also the first of its record.
        self._last: Lease | None = None
        # A closed engine takes no requests. Its threads run until `_ended`.
        self.closed = False
        self._ended = False

    # The application's side.

    async def next_unused(self, records_max: int, timeout: float,
                          stopped: Callable[[], bool]) -> Lease | None:
        """Returns None after `timeout` seconds in which the queue was empty."""
        began = answered_at = idle_since = time.monotonic()
        attempt = None
        while not stopped():
            with self.monitor:
                waits = self._isolates()
            if waits:
                await self.monitor.until(lambda: not self._isolates(), CHECK_S)
                began = answered_at = idle_since = time.monotonic()
                continue
            with self.monitor:
                if self.closed:
                    break
                # A last delivery may have arrived since the check above.
                if self._isolates():
                    continue
                while self._unused:
                    lease = self._unused[0]
                    if not lease.job and not lease.settlement:
                        return lease
                    self._unused.popleft()
                attempt = attempt or self._ask(
                    records_max, idle_since + timeout - time.monotonic())
            if not await self.monitor.until(
                    lambda asked=attempt: asked.done,  # type: ignore[misc]
                    CHECK_S):
                continue
            ended, attempt, now = attempt, None, time.monotonic()
            if ended.answered:
                answered_at = now
            if ended.error and not self.closed:
                # A loop that never ends by itself serves the other partitions.
                endless = timeout == math.inf
                since = answered_at if endless else began
                if ((self._is_final(ended) and
                     not (endless and ended.answered)) or
                        now - since >= self._options.reconnect_timeout):
                    raise ended.error
                idle_since = now
                continue
            began = now
            if not ended.has_records and now >= idle_since + timeout:
                break
        return None

    def _isolates(self) -> bool:
        """Whether a last delivery runs, or waits for the running jobs."""
        if not self._options.isolate_last_delivery or not self._last:
            return False
        now = time.monotonic()
        # A job counts until its result is sent, but not beyond its lease.
        def is_open(lease: Lease) -> bool:
            return not lease.tried and now < lease.extend_until
        return is_open(self._last) and any(
            lease.job and is_open(lease) for lease in self._leases)

    def _is_final(self, attempt: _Attempt) -> bool:
        assert attempt.error
        if attempt.answered:
            return isinstance(attempt.error, PermissionDeniedError)
        return not (_errors.is_temporary(attempt.error) and
                    self.cluster.brokers)

    def _ask(self, records_max: int, wait: float) -> _Attempt:
        if not self._threads:
            _process.exit_functions.add(self.release)
            self._threads = [
                _process.start_thread('receiver', self._receive_on_demand),
                _process.start_thread('settler', self._settle_when_due)]
        if not self._attempt:
            self._attempt = _Attempt(records_max, min(max(wait, 0), _WAIT_S))
            self.monitor.notify_all()
        return self._attempt

    def try_begin(self, lease: Lease, job: Callable[[], object]) -> bool:
        """Declines if the lease is no longer unused."""
        with self.monitor:
            if lease.job or lease.settlement:
                return False
            lease.job = job
            lease.extend_until = (time.monotonic() +
                                  self._options.handling_timeout)
            return True

    def try_settle(self, lease: Lease, result: Settlement) -> bool:
        """Declines if the lease has a settlement. It does not wait."""
        with self.monitor:
            if lease.settlement:
                return False
            lease.settlement, lease.failures = result, 0
            lease.due_at = time.monotonic()
            lease.give_up_at = lease.due_at + self._options.reconnect_timeout
            self.monitor.notify_all()
            return True

    async def flush(self, timeout: float) -> None:
        with self.monitor:
            waiting = [lease for lease in self._leases if lease.settlement]
        if not await self.monitor.until(
                lambda: self._leases.keys().isdisjoint(waiting), timeout):
            with self.monitor:
                if error := self._unconfirmed(waiting):
                    raise error

    def _unconfirmed(self, leases: list[Lease]) -> Error | None:
        left = [lease for lease in leases if lease in self._leases]
        if not left:
            return None
        cause = left[0].error or _errors.no_answer('the cluster',
                                                   'the time is over')
        return CommitError(
            cause.code, f'{len(left)} settlements are not confirmed, the first '
            f'for {left[0]}: {cause.message}',
            'the queue may deliver these records again')

    def close(self, timeout: float) -> None:
        """Blocks. Raises CommitError if settlements stay without an answer."""
        with self.monitor:
            if self.closed:
                self.monitor.wait_for(lambda: self._ended, timeout)
                return
            self.closed = True
            for lease in self._leases:
                self.try_settle(lease, _RETURN if not lease.job else settlement(
                    'RELEASE', 'the worker was closed during the job', 0))
            self.monitor.notify_all()
        try:
            with self.monitor:
                self.monitor.wait_for(
                    lambda: not self._leases and not self._attempt, timeout)
        finally:
            error = self._end()
        if error:
            raise error

    def _end(self) -> Error | None:
        with self.monitor:
            error = self._unconfirmed(list(self._leases))
            for lease in self._leases:
                lease.error = error
            self._leases.clear()
            self._unused.clear()
            self._ended = True
            self.monitor.notify_all()
        _process.exit_functions.discard(self.release)
        self.cluster.close()
        for thread in self._threads:
            thread.join()
        return error

    def release(self) -> None:
        """Closes a worker that was dropped, or whose program ends."""
        try:
            self.close(_EXIT_S)
        except CommitError as error:
            LOG.error('A worker has ended without `close`: %s', error)

    # The threads.

    def _call(self, method: str, failures: int, wait: float,
              transfer: TransferTimeout, **fields: Any) -> Message:
        """Makes one attempt. After a failure, the next uses another broker."""
        timeout = wait + min(_SILENCE_S * (failures + 1), _SILENCE_S_MAX)
        address = self._address = self._address or self.cluster.find_broker(
            time.monotonic() + timeout)
        timeout = max(timeout, wait + transfer.extend(_SILENCE_S))
        began = time.monotonic()
        try:
            response = self.cluster.call_at(
                address, 'Queues/' + method, timeout,
                queue=self._options.queue, **fields)
        except Error:
            transfer.on_call_failed(time.monotonic() - began, timeout)
            self._avoid(address)
            raise
        transfer.on_transferred(time.monotonic() - began <= wait + _SILENCE_S)
        # This broker may be the only one that does not reach a leader.
        items = response.results if method == 'Settle' else response.errors
        if any(each.error.code in RETRIABLE for each in items):
            self._avoid(address)
        return response

    def _avoid(self, address: str) -> None:
        self.cluster.avoid(address)
        if self._address == address:
            self._address = None

    def _receive_on_demand(self) -> None:
        failures = 0
        while attempt := self._next_attempt():
            deliveries = self._receive(attempt, failures)
            failures = failures + 1 if attempt.error else 0
            with self.monitor:
                if attempt.error and not self._is_final(attempt):
                    if failures == 1 and not self.closed:
                        LOG.warning('The worker asks again: %s',
                                    attempt.error.message)
                    self.monitor.wait_for(lambda: self.closed, max(
                        backoff(failures), attempt.error.retry_after))
                now = time.monotonic()
                for delivery in () if self._ended else deliveries:
                    lease = Lease(delivery, now)
                    self._leases[lease] = None
                    self._unused.append(lease)
                    if delivery.last_delivery and delivery.delivery_count > 1:
                        self._last = lease
                    if self.closed:
                        self.try_settle(lease, _RETURN)
                attempt.done, self._attempt = True, None
                self.monitor.notify_all()

    def _next_attempt(self) -> _Attempt | None:
        with self.monitor:
            self.monitor.wait_for(lambda: self._attempt or self.closed)
            # The next job may end the process. Earlier results must not be lost
            # with it, but an unavailable partition must not stop the others.
            earlier = [lease for lease in self._leases if lease.settlement]
            self.monitor.wait_for(lambda: self.closed or all(
                lease.tried for lease in earlier))
            if self.closed:
                self._attempt = None
                self.monitor.notify_all()
            return self._attempt

    def _receive(self, attempt: _Attempt, failures: int) -> list[Message]:
        try:
            response = self._call(
                'Receive', failures, attempt.wait, self._receive_timeout,
                records_max=attempt.records_max,
                wait_ms=math.ceil(attempt.wait * 1000),
                lease_ms=self._options.lease_ms,
                worker_name=self._options.worker_name)
        except Exception as cause:
            attempt.error = _as_error(cause)
            return []
        attempt.answered, attempt.has_records = True, bool(response.deliveries)
        errors = [_errors.from_message(each.error) for each in response.errors]
        for error in errors:
            if isinstance(error, PermissionDeniedError):
                self._warn_once(f'a topic: {error.message}')
        if response.topics_hidden:
            self._warn_once('topics that it may not describe; it needs READ on '
                            'them')
        if errors and not response.deliveries:
            attempt.error = errors[0]
        return list(response.deliveries)

    def _warn_once(self, left_out: str) -> None:
        if left_out not in self._warnings:
            self._warnings.add(left_out)
            LOG.warning('The worker of queue %s leaves out %s',
                        self._options.queue, left_out)

    def _settle_when_due(self) -> None:
        while due := self._next_due():
            errors: list[Error | None]
            try:
                results = self._call(
                    'Settle', max(lease.failures for lease in due), 0,
                    # Settlements are small, so they need no further time.
                    TransferTimeout(),
                    settlements=[{'token': lease.delivery.token, **sent}
                                 for lease, sent in due.items()]).results
                errors = [_error_of(*each)
                          for each in zip(due.values(), results, strict=True)]
            except Exception as cause:
                errors = [_as_error(cause)] * len(due)
            with self.monitor:
                if self._ended:
                    return
                # Leases that have failed together are repeated in one call.
                now = time.monotonic()
                pause = backoff(1 + max(lease.failures for lease in due))
                for (lease, sent), error in zip(due.items(), errors,
                                                strict=True):
                    retry_at = None
                    if error and error.code in RETRIABLE:
                        retry_at = now + max(pause, error.retry_after)
                    if sent is lease.settlement:
                        self._on_settled(lease, error, retry_at)
                    elif not lease.settlement:
                        self._on_extended(lease, error, retry_at)
                self.monitor.notify_all()

    def _next_due(self) -> dict[Lease, Settlement]:
        """Waits for what must be sent. Returns nothing at the end."""
        with self.monitor:
            while not self._ended:
                now = time.monotonic()
                due: dict[Lease, Settlement] = {}
                for lease in self._leases:
                    if (lease.due_at <= now and len(due) < RECORDS_MAX and
                            (sent := self._prepare(lease, now))):
                        due[lease] = sent
                if due:
                    return due
                self.monitor.wait(min(
                    (lease.due_at - now for lease in self._leases),
                    default=None))
            return {}

    def _prepare(self, lease: Lease, now: float) -> Settlement | None:
        if not lease.job:
            self.try_settle(lease, _RETURN)
        elif not lease.job() and self.try_settle(lease, settlement(
                'RELEASE', 'the worker dropped the job without a result')):
            LOG.warning('The job at %s was dropped without a result, and is '
                        'released; handle it inside of `with job`', lease)
        if lease.settlement:
            return lease.settlement
        lease.due_at = now + lease.seconds / 3
        if now >= lease.extend_until:
            return None
        return {'action': _EXTEND, 'lease_ms': round(lease.seconds * 1000)}

    def _on_extended(self, lease: Lease, error: Error | None,
                     retry_at: float | None) -> None:
        lease.failures = lease.failures + 1 if error else 0
        if retry_at:
            lease.due_at = retry_at
        elif error:
            lease.error, lease.extend_until = error, 0
            LOG.warning('The lease of %s is not extended: %s', lease, error)

    def _on_settled(self, lease: Lease, error: Error | None,
                    retry_at: float | None) -> None:
        lease.tried, lease.error = True, error
        if retry_at and retry_at < lease.give_up_at:
            lease.due_at = retry_at
            lease.failures += 1
            return
        del self._leases[lease]
        if error and not (lease.settlement is _RETURN and
                          error.code == ErrorCode.LEASE_LOST):
            LOG.warning('The result for %s is not confirmed: %s', lease, error)


def _error_of(sent: Settlement, result: Message) -> Error | None:
    if result.already_finished and sent['action'] == _EXTEND:
        return Error(ErrorCode.LEASE_LOST, 'the record is finished already',
                     'end the job; its result changes nothing')
    return _errors.from_item(result)


def _as_error(cause: Exception) -> Error:
    if isinstance(cause, Error):
        return cause
    LOG.error('A call of the worker has failed', exc_info=cause)
    return _errors.internal(cause)
