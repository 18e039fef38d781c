"""A TCP load balancer on loopback, which can lose the answer to a request."""

from harness.proxy import Proxy


class Balancer(Proxy):
    """A client gets no more bytes on a connection after it sent `marker`."""

    def __init__(self, backends):
        super().__init__(backends)
        self.marker = None
        self.marker_seen = False
        # The last connection on which a client sent the marker.
        self.unanswered = None

    def on_request(self, connection, data):
        # The marker may be divided between two reads.
        connection.kept = connection.kept[-100:] + data
        if self.marker and self.marker in connection.kept:
            self.marker_seen = True
            self.unanswered = connection
            connection.label = 'unanswered'
        super().on_request(connection, data)

    def on_response(self, connection, data):
        if connection.label != 'unanswered':
            super().on_response(connection, data)
