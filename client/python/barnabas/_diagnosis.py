"""Connects again after a failure, because gRPC does not name its cause."""

import socket
import ssl
from collections.abc import Callable

from ._error_code import ErrorCode
from ._errors import Error, KafkaPortError, TlsError
from ._tls import Credentials, tls_error, unusual_key

_TIMEOUT_S = 2.0
# The preface of an HTTP/2 client with an empty SETTINGS frame (RFC 9113, 3.4).
_PREFACE = b'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0'
# Kafka's ApiVersions request in version 0, which needs no login: length, API
# key, version, correlation id and an empty client id.
_CORRELATION_ID = b'port'
_API_VERSIONS = b'\0\0\0\x0a\0\x12\0\0' + _CORRELATION_ID + b'\0\0'
# OpenSSL's X509_V_ERR codes.
_UNKNOWN_CA = (2, 7, 18, 19, 20, 21)
_WRONG_NAME = (62, 64)


def _host(address: str) -> str:
    return address.rpartition(':')[0].strip('[]')


def _connect(address: str) -> socket.socket:
    return socket.create_connection(
        (_host(address), int(address.rpartition(':')[2])), _TIMEOUT_S)


def _first_byte(connection: socket.socket) -> bytes:
    """Returns a zero byte for HTTP/2, and nothing if the server closes."""
    try:
        connection.sendall(_PREFACE)
        return connection.recv(1)
    except (ConnectionError, ssl.SSLError):
        return b''


def _accepts_plaintext(address: str) -> bool:
    with _connect(address) as connection:
        return _first_byte(connection) == b'\0'


def _serves_kafka(address: str, own: Credentials | None) -> bool:
    try:
        with (_connect(address) as plain,
              own.for_ssl.wrap_socket(
                  plain, server_hostname=own.server_name or _host(address))
              if own else plain as connection,
              connection.makefile('rb') as answer):
            connection.sendall(_API_VERSIONS)
            return answer.read(8)[4:] == _CORRELATION_ID
    except OSError:
        # Other servers close the connection, or wait for more bytes.
        return False


def _diagnose_plaintext(address: str) -> TlsError | None:
    if _accepts_plaintext(address):
        return None
    # It trusts no CA, so it fails as soon as a server shows a certificate.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        with _connect(address) as plain:
            context.wrap_socket(plain, server_hostname=_host(address)).close()
    except ssl.SSLCertVerificationError:
        return tls_error(
            f'{address} requires TLS, but this client uses plaintext',
            'pass tls=barnabas.Tls(...)')
    return None


def _refused_server(address: str, name: str,
                    error: ssl.SSLCertVerificationError) -> TlsError:
    subject = f'the certificate of {address}'
    inspect = f'barnabas security certs inspect {address}'
    if error.verify_code in _UNKNOWN_CA:
        return tls_error(f'{subject} is from an unknown CA',
                         'pass the ca.crt of the cluster as ca_file')
    if error.verify_code in _WRONG_NAME:
        return tls_error(f'{subject} is not valid for the name {name}',
                         f'pass one of its names as server_name: {inspect}')
    return tls_error(f'{subject} is invalid: {error.verify_message}', inspect)


def _refused_by_grpc(address: str, own: Credentials, server: bytes | None,
                     cause: str) -> TlsError | None:
    """OpenSSL has connected. grpcio from PyPI has BoringSSL instead."""
    if not cause:
        return None
    for owner, certificate in ((own.certificate_file, own.certificate),
                               (address, server)):
        if certificate and (kind := unusual_key(certificate)):
            return tls_error(
                f'the certificate of {owner} has a key of the type {kind}, '
                'which the TLS library of grpcio does not support',
                'issue a certificate with a P-256, P-384 or RSA key')
    if 'failed to connect' not in cause:
        return None
    return tls_error(
        f'the TLS library of grpcio cannot connect to {address}, although '
        f'OpenSSL can: {cause}',
        'set GRPC_VERBOSITY=debug to see its reason')


def _diagnose_tls(address: str, own: Credentials,
                  connect_again: Callable[[], str]) -> TlsError | None:
    name = own.server_name or _host(address)
    try:
        with (_connect(address) as plain,
              own.for_ssl.wrap_socket(plain, server_hostname=name) as secure):
            server = secure.getpeercert(binary_form=True)
            if _first_byte(secure):
                # The node may have started since gRPC failed.
                return _refused_by_grpc(address, own, server, connect_again())
    except ssl.SSLCertVerificationError as error:
        return _refused_server(address, name, error)
    except (ConnectionError, ssl.SSLError):
        if not _accepts_plaintext(address):
            return None
        return tls_error(
            f'{address} is a plaintext port, but this client uses TLS',
            'leave out tls, or set tls.folder in the node file')
    # With TLS 1.3, a server refuses a client after the client's handshake.
    if not own.certificate_file:
        return tls_error(f'{address} requires a client certificate',
                         'pass certificate_file and key_file')
    return tls_error(
        f'{address} did not accept the client certificate '
        f'{own.certificate_file}',
        'use a current client certificate from a CA of the cluster')


def diagnose(address: str, own: Credentials | None,
             connect_again: Callable[[], str]) -> Error | None:
    """Returns the cause if TLS or Kafka's protocol prevents a connection.

    `connect_again` returns why a new connection of gRPC fails, if it does.
    """
    try:
        if _serves_kafka(address, own) or (
                own and _serves_kafka(address, None)):
            return KafkaPortError(
                ErrorCode.BROKER_NOT_AVAILABLE,
                f"{address} serves Kafka's protocol, but this client uses gRPC",
                "pass the broker's gRPC port, which is 9292 by default")
        return (_diagnose_tls(address, own, connect_again) if own
                else _diagnose_plaintext(address))
    except (OSError, UnicodeError):
        # The node is unknown, down or silent, which gRPC's error says.
        return None
