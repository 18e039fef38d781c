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
import threading

from harness.proxy import Proxy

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


class _BrokerProxy(Proxy):
    def __init__(self, address, proxies):
        super().__init__([address])
        self._proxies = proxies

    def on_request(self, connection, data):
        self._proxies.pass_on(data, connection)

    def on_response(self, connection, data):
        super().on_response(connection, self._proxies.with_own_addresses(data))


class Proxies(contextlib.ExitStack):
    """Serves inside of `with`. `id_pattern` finds the transactional ids."""

    def __init__(self, addresses, id_pattern, seed):
        super().__init__()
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
        self._replacements = []
        for address in addresses:
            host, port = address.rsplit(':', 1)
            proxy = self.enter_context(_BrokerProxy(address, self))
            self.proxy_of[address] = proxy.address
            self._replacements += zip(_forms_of(host, int(port)),
                                      _forms_of(host, proxy.port), strict=True)

    def with_own_addresses(self, data):
        for old, new in self._replacements:
            data = data.replace(old, new)
        return data

    def pass_on(self, data, connection):
        """Sends a request to the broker, at once or late."""
        broker = connection.server
        found = self._id_pattern.search(data)
        ends = data[4:6] == END_TXN
        if not found or not self.disturbs or self._random.random() > (
                END_SHARE if ends else OTHER_SHARE):
            broker.sendall(data)
            with self._changed:
                self._passed[found and found[0].decode()] += 1
                self._changed.notify_all()
            return
        name = found[0].decode()
        connection.cut()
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
        raise ConnectionAbortedError
