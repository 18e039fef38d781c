"""Gives servers slow syncs, or a delay between them, without root.

The servers load ../peers/conditions.c, which reads the file that is written
here. The connections of clients have no delay.
"""

import contextlib
import os
import struct
from collections.abc import Iterator

import machine

# The fields of `struct conditions`.
_SYNC_US = struct.Struct('=I')
_PORT = struct.Struct('=H')
_FILE_BYTES = _SYNC_US.size + 2**16 * _PORT.size


class Conditions:
    """Controls all servers that were started with `environment`."""

    def __init__(self, folder: str) -> None:
        os.makedirs(folder, exist_ok=True)
        self._built = os.path.abspath(
            os.path.join(os.environ['PEERS_DIR'], 'kafka'))
        self._path = os.path.abspath(os.path.join(folder, 'conditions'))
        with open(self._path, 'wb') as file:
            file.write(bytes(_FILE_BYTES))
        self.environment = {
            'LD_PRELOAD': os.path.join(self._built, 'conditions.so'),
            'BENCH_CONDITIONS': self._path}

    @contextlib.contextmanager
    def _field(self, position: int, value: bytes) -> Iterator[None]:
        with open(self._path, 'r+b') as file:
            os.pwrite(file.fileno(), value, position)
            try:
                yield
            finally:
                os.pwrite(file.fileno(), bytes(len(value)), position)

    def slow_syncs(self,
                   sync_ms: int) -> contextlib.AbstractContextManager[None]:
        return self._field(0, _SYNC_US.pack(1000 * sync_ms))

    @contextlib.contextmanager
    def delayed(self, ports: list[int], round_trip_ms: int) -> Iterator[None]:
        """Delays new connections to the ports, and closes them at the end."""
        relays = []
        with contextlib.ExitStack() as stack:
            for port in ports if round_trip_ms else []:
                relay = machine.Dialogue(
                    [os.path.join(self._built, 'delay_relay'), str(port),
                     str(round_trip_ms)], f'{self._path}-{port}.log', None)
                relays.append(relay)
                stack.callback(relay.end)
                stack.enter_context(self._field(
                    _SYNC_US.size + port * _PORT.size,
                    _PORT.pack(relay.read(10)['port'])))
            yield
            if any(relay.ask('', 10)['connections'] < len(ports) - 1
                   for relay in relays):
                raise machine.Trouble('some servers have not used the relays')
