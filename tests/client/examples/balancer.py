"""A TCP load balancer on loopback, which can lose the answer to a request."""

import contextlib
import select
import socket
import socketserver
import threading


class Balancer(socketserver.ThreadingTCPServer):
    """Passes each connection to the first of `backends` that accepts it.

    It serves inside of `with`, whose end waits until all clients have closed.
    """

    def __init__(self, backends):
        super().__init__(('127.0.0.1', 0), None)
        self.address = f'127.0.0.1:{self.server_address[1]}'
        self.backends = backends
        self.connections = 0
        # A client gets no more bytes on a connection on which it has sent this.
        self.marker = None
        self.marker_seen = False

    def __enter__(self):
        threading.Thread(target=self.serve_forever).start()
        return self

    def __exit__(self, *raised):
        self.shutdown()
        super().__exit__(*raised)

    def process_request(self, request, client_address):
        self.connections += 1
        super().process_request(request, client_address)

    def finish_request(self, request, client_address):
        for backend in self.backends:
            # A killed broker refuses or resets the connection.
            try:
                broker = socket.create_connection(backend.rsplit(':', 1))
            except ConnectionError:
                continue
            with broker, contextlib.suppress(ConnectionError):
                self._copy(request, broker)
            return

    def _copy(self, client, broker):
        """Copies in both directions until one side closes."""
        for side in (client, broker):
            side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        recent = b''
        answers_are_lost = False
        while True:
            for side in select.select([client, broker], [], [])[0]:
                data = side.recv(1 << 18)
                if not data:
                    return
                if side is client:
                    # The marker may be divided between two reads.
                    recent = recent[-100:] + data
                    if self.marker and self.marker in recent:
                        self.marker_seen = answers_are_lost = True
                    broker.sendall(data)
                elif not answers_are_lost:
                    client.sendall(data)
