"""TransferTimeout: a timeout that grows until a large message fits in it.

gRPC delivers only whole messages, so a receiver cannot tell a slow link from a
silent broker. With a fixed timeout, it would abort and repeat a slow transfer
without end.
"""

import math
import time

# The time for the largest message, 33 MiB, at 64 KiB/s.
_TIMEOUT_S_MAX = 528.0
_DOUBLINGS_MAX = 20
RECOVERY_S = 60.0
# A call that fails after this share of its timeout counts as timed out, because
# gRPC measures the time with another clock.
_EXPIRED_SHARE = 0.95


class TransferTimeout:
    """Doubles each time it expires. It is not thread-safe.

    It returns to its normal length when all transfers have been quick for
    `recovery` seconds. One quick transfer is not enough, because small messages
    may precede the large one in every attempt.
    """

    def __init__(self, recovery: float = RECOVERY_S) -> None:
        self._recovery = recovery
        self._doublings = 0
        # The end of the first quick transfer since the last slow one.
        self._quick_since = math.inf

    def extend(self, normal: float) -> float:
        """Returns the present length of a timeout of `normal` seconds."""
        return max(normal, min(normal * 2.0 ** self._doublings, _TIMEOUT_S_MAX))

    def on_expired(self) -> None:
        self._doublings = min(self._doublings + 1, _DOUBLINGS_MAX)
        self._quick_since = math.inf

    def on_call_failed(self, seconds: float, timeout: float) -> None:
        """Only a call that has used up its timeout extends the next one."""
        if seconds >= _EXPIRED_SHARE * timeout:
            self.on_expired()

    def on_transferred(self, quick: bool) -> None:
        """A transfer is quick if the normal timeout would have been enough."""
        now = time.monotonic()
        self._quick_since = min(self._quick_since, now) if quick else math.inf
        if now - self._quick_since >= self._recovery:
            self._doublings = 0
