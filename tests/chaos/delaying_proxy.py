"""Proxies on loopback that delay requests of transactions, and lose answers.

In both cases the client loses its connection, and repeats the request on a new
one. A delayed request arrives on the old connection, after some later requests
of the same producer. The proxies replace the addresses of the brokers in all
answers by their own, so clients keep using them.
"""

import collections
import contextlib
import random
import re
import select
import socket
import socketserver
import threading

HOST = '127.0.0.1'
# The API key of Kafka's EndTxn, after the length of a request.
END_TXN = b'\x00\x1a'
# The shares of the requests that are disturbed.
END_SHARE = 0.25
OTHER_SHARE = 0.03
DELAY_S_MAX = 3


def _forms_of(host, port):
    """An address in Kafka's protocol, in Protocol Buffers, and as text."""
    varint = bytes([port & 127 | 128, port >> 7 & 127 | 128, port >> 14])
    return (host.encode() + port.to_bytes(4, 'big'),
            host.encode() + b'\x18' + varint, f'{host}:{port}'.encode())


class Proxies:
    """Serves inside of `with`. `id_pattern` finds the transactional ids."""

    def __init__(self, addresses, id_pattern, seed):
        self.proxy_of = {}
        # By transactional id: requests that have arrived late, those of them
        # that were EndTxn, and lost answers.
        self.late = collections.Counter()
        self.late_ends = collections.Counter()
        self.lost = collections.Counter()
        self.disturbs = True
        self._id_pattern = re.compile(id_pattern.encode())
        self._random = random.Random(seed)
        self._passed = collections.Counter()
        self._changed = threading.Condition()
        self._servers = []
        self._replacements = []
        for address in addresses:
            host, port = address.rsplit(':', 1)
            server = socketserver.ThreadingTCPServer(
                (HOST, 0), lambda client, *_, broker=(host, int(port)): (
                    self._serve(client, broker)))
            server.daemon_threads = True
            self._servers.append(server)
            own = server.server_address[1]
            self.proxy_of[address] = f'{HOST}:{own}'
            self._replacements += zip(_forms_of(host, int(port)),
                                      _forms_of(host, own), strict=True)

    def __enter__(self):
        for server in self._servers:
            threading.Thread(target=server.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_):
        for server in self._servers:
            server.shutdown()
            server.server_close()

    def _serve(self, client, address):
        with contextlib.suppress(ConnectionError), socket.create_connection(
                address) as broker:
            for side in (client, broker):
                side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                for side in select.select([client, broker], [], [])[0]:
                    data = side.recv(1 << 18)
                    if not data:
                        return
                    if side is broker:
                        for old, new in self._replacements:
                            data = data.replace(old, new)
                        client.sendall(data)
                    elif not self._pass_on(data, client, broker):
                        return

    def _pass_on(self, data, client, broker):
        """Returns False if the connection has ended."""
        found = self._id_pattern.search(data)
        ends = data[4:6] == END_TXN
        if not found or not self.disturbs or self._random.random() > (
                END_SHARE if ends else OTHER_SHARE):
            broker.sendall(data)
            with self._changed:
                self._passed[found and found[0].decode()] += 1
                self._changed.notify_all()
            return True
        name = found[0].decode()
        client.shutdown(socket.SHUT_RDWR)
        with self._changed:
            if self._random.random() < 0.2:
                self.lost[name] += 1
            else:
                due = self._passed[name] + self._random.randint(1, 8)
                self._changed.wait_for(lambda: self._passed[name] >= due,
                                       DELAY_S_MAX)
                self.late[name] += 1
                self.late_ends[name] += ends
        broker.sendall(data)
        # A broker may drop the request of a connection that has ended.
        select.select([broker], [], [], DELAY_S_MAX)
        return False
