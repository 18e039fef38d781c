"""Finds coordinators and stores many transactional ids, without a library.

A library would need one producer for each id.
"""

import collections
import selectors
import socket
import struct
from collections.abc import Sequence

import machine

_FIND_COORDINATOR = 10
_INIT_PRODUCER_ID = 22
# Kafka answers COORDINATOR_LOAD_IN_PROGRESS while it fetches producer ids.
_TEMPORARY_ERRORS = (14,)
_TIMEOUT_S = 60
# Each has one request in flight, because Kafka handles no more.
_CONNECTIONS_PER_BROKER = 100
# The count of a request then fits into one byte.
_KEYS_PER_REQUEST = 100


def _connect(port: int) -> socket.socket:
    return socket.create_connection(('127.0.0.1', port), _TIMEOUT_S)


def _send(connection: socket.socket, api: int, version: int,
          body: bytes) -> None:
    header = struct.pack('>ihhih', 10 + len(body), api, version, 0, 0)
    connection.sendall(header + body)


def _receive(connection: socket.socket) -> bytes:
    """Returns the response after its correlation id."""
    data = b''
    while len(data) < 4 + int.from_bytes(data[:4], 'big'):
        if not (more := connection.recv(2**16)):
            raise machine.Trouble('the broker closed the connection')
        data += more
    return data[8:]


def _find(connection: socket.socket,
          ids: Sequence[bytes]) -> list[tuple[bytes, int, int]]:
    """Returns id, broker and port. Ids and hosts have below 127 bytes."""
    keys = b''.join(bytes([len(one) + 1]) + one for one in ids)
    _send(connection, _FIND_COORDINATOR, 4,
          bytes([0, 1, len(ids) + 1]) + keys + b'\0')
    response, at, found = _receive(connection), 6, []
    for _ in ids:
        name = response[at + 1:at + response[at]]
        at += response[at]
        broker, host = struct.unpack_from('>iB', response, at)
        port, error, message = struct.unpack_from('>ihB', response,
                                                  at + 4 + host)
        if error:
            raise machine.Trouble(f'FindCoordinator returned error {error}')
        found.append((name, broker, port))
        at += 4 + host + 6 + max(1, message) + 1
    return found


def coordinator(port: int, name: str) -> int:
    with _connect(port) as connection:
        return _find(connection, [name.encode()])[0][1]


def store(port: int, count: int) -> None:
    """Initialises so many ids. The coordinators must be running."""
    ids = [b'stored-%d' % number for number in range(count)]
    waiting = collections.defaultdict(list)
    with _connect(port) as connection:
        for begin in range(0, count, _KEYS_PER_REQUEST):
            for name, _, at in _find(connection,
                                     ids[begin:begin + _KEYS_PER_REQUEST]):
                waiting[at].append(name)

    sent: dict[socket.socket, bytes] = {}
    failures = 0
    with selectors.DefaultSelector() as selector:
        def send_next(connection: socket.socket, names: list[bytes]) -> None:
            if not names:
                selector.unregister(connection)
                connection.close()
                return
            name = sent[connection] = names.pop()
            _send(connection, _INIT_PRODUCER_ID, 1, struct.pack(
                f'>h{len(name)}si', len(name), name, 1000 * _TIMEOUT_S))

        for at, names in waiting.items():
            for _ in range(_CONNECTIONS_PER_BROKER):
                connection = _connect(at)
                selector.register(connection, selectors.EVENT_READ,
                                  (connection, names))
                send_next(connection, names)
        while selector.get_map():
            if not (ready := selector.select(_TIMEOUT_S)):
                raise machine.Trouble('InitProducerId got no response')
            for key, _ in ready:
                connection, names = key.data
                error, = struct.unpack_from('>h', _receive(connection), 4)
                if error in _TEMPORARY_ERRORS and failures < count:
                    failures += 1
                    names.insert(0, sent[connection])
                elif error:
                    raise machine.Trouble(
                        f'InitProducerId returned error {error}')
                send_next(connection, names)
