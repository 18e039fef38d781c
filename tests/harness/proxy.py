"""A TCP proxy on loopback, which can slow down, change and lose bytes."""

import contextlib
import dataclasses
import select
import socket
import socketserver
import threading
import time

HOST = '127.0.0.1'
_READ_BYTES = 1 << 18
# With a rate, one read has the bytes of at most this time.
_STEP_S = 0.02


@dataclasses.dataclass
class Connection:
    """The two sockets of one connection, and the notes of a subclass."""

    client: socket.socket
    server: socket.socket
    kept: bytes = b''
    label: str = ''

    def cut(self):
        """Ends the connection, unless it has ended."""
        with contextlib.suppress(OSError):
            self.client.shutdown(socket.SHUT_RDWR)


class Proxy(socketserver.ThreadingTCPServer):
    """Passes each connection to the first of `backends` that accepts it.

    It serves inside of `with`. Subclasses override `on_request` and
    `on_response`, which run on the thread of their connection. They end the
    connection by raising ConnectionAbortedError.
    """

    daemon_threads = True

    def __init__(self, backends):
        super().__init__((HOST, 0), socketserver.BaseRequestHandler)
        self.port = self.server_address[1]
        self.address = f'{HOST}:{self.port}'
        self.backends = backends
        self.connections = 0
        # The bytes per second of each connection, or 0 for no limit.
        self.rate = 0

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=[0.05],
                         daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def on_request(self, connection, data):
        connection.server.sendall(data)

    def on_response(self, connection, data):
        connection.client.sendall(data)

    def process_request(self, request, client_address):
        self.connections += 1
        super().process_request(request, client_address)

    def finish_request(self, request, client_address):
        for backend in self.backends:
            # A killed server refuses or resets the connection.
            try:
                server = socket.create_connection(backend.rsplit(':', 1))
            except ConnectionError:
                continue
            with server, contextlib.suppress(ConnectionError):
                self._copy(Connection(request, server))
            return

    def _copy(self, connection):
        """Copies in both directions until one side closes."""
        sides = {connection.server: self.on_response,
                 connection.client: self.on_request}
        for side in sides:
            side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while True:
            for side in select.select(list(sides), [], [])[0]:
                rate = self.rate
                data = side.recv(int(rate * _STEP_S) or _READ_BYTES)
                if not data:
                    return
                if rate:
                    time.sleep(len(data) / rate)
                sides[side](connection, data)
