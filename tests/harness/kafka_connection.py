"""Sends single requests of Kafka's protocol, for tests that need no client."""

import contextlib
import socket
import struct

from harness.commands import PATIENCE_S

JOIN_GROUP = 11
HEARTBEAT = 12
SYNC_GROUP = 14
API_VERSIONS = 18
SHARE_GROUP_HEARTBEAT = 76


def string(text):
    encoded = text.encode()
    return struct.pack('>h', len(encoded)) + encoded


def _take_string(data):
    """Returns the string at the beginning of `data`, and the rest."""
    end = 2 + struct.unpack_from('>h', data)[0]
    return data[2:end].decode(), data[end:]


def call(address, api, body=b'', tls=None, version=0):
    """Sends a request. Returns the error code and what follows.

    Returns None if the broker closes the connection instead.
    """
    host, port = address.rsplit(':', 1)
    request = struct.pack('>hhi', api, version, 1) + string('test') + body
    with contextlib.ExitStack() as stack:
        connection = stack.enter_context(
            socket.create_connection((host, int(port)), PATIENCE_S))
        if tls:
            connection = stack.enter_context(
                tls.wrap_socket(connection, server_hostname=host))
        stream = stack.enter_context(connection.makefile('rb'))
        try:
            connection.sendall(struct.pack('>i', len(request)) + request)
            size = stream.read(4)
        except (ConnectionResetError, BrokenPipeError):
            return None
        if not size:
            return None
        response = stream.read(int.from_bytes(size, 'big'))
    return struct.unpack_from('>h', response, 4)[0], response[6:]


def is_served(address, tls=None):
    """Whether the broker answers ApiVersions without an error."""
    answer = call(address, API_VERSIONS, tls=tls)
    return answer is not None and answer[0] == 0


def join_alone(coordinator, group, protocol_type):
    """Makes a stable classic group with one member, and returns its id."""
    session_timeout_ms = 300_000
    error, rest = call(
        coordinator, JOIN_GROUP,
        string(group) + struct.pack('>i', session_timeout_ms) + string('') +
        string(protocol_type) + struct.pack('>i', 1) + string('default') +
        struct.pack('>i', 0))
    assert error == 0, f'JoinGroup: error {error}'
    generation, rest = rest[:4], rest[4:]
    _protocol, rest = _take_string(rest)
    leader, _ = _take_string(rest)
    error, _ = call(coordinator, SYNC_GROUP, string(group) + generation +
                    string(leader) + struct.pack('>i', 0))
    assert error == 0, f'SyncGroup: error {error}'
    return leader
