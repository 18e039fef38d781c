"""The TLS settings of a client, and the credentials in their files."""

import base64
import codecs
import dataclasses
import datetime
import logging
import os
import pathlib
import re
import ssl
import time

import grpc

from ._error_code import ErrorCode
from ._errors import TlsError

# The shortest time between two readings of the files.
_READ_GAP_S = 1.0
_FILE_BYTES_MAX = 1 << 20
_DER_SEQUENCE = 0x30
_DER_UTC_TIME = 0x17
# By the object identifier of the algorithm or curve.
_UNUSUAL_KEYS = {'2b81040023': 'P-521', '2b6570': 'Ed25519', '2b6571': 'Ed448',
                 '2a864886f70d01010a': 'RSA-PSS'}
_ISSUE = 'barnabas security certs issue user creates the files'


@dataclasses.dataclass(frozen=True, kw_only=True)
class Tls:
    """Paths of PEM files. New connections use their latest content."""

    # The CAs of the brokers; by default those of the system.
    ca_file: str | os.PathLike[str] | None = None
    # The identity of this client, if the cluster requires one.
    certificate_file: str | os.PathLike[str] | None = None
    key_file: str | os.PathLike[str] | None = None
    # The name in the certificates of all brokers; by default their hosts.
    server_name: str | None = None

    def __post_init__(self) -> None:
        if (self.certificate_file is None) != (self.key_file is None):
            raise ValueError('pass both certificate_file and key_file')
        for path in (self.ca_file, self.certificate_file, self.key_file):
            if '-----BEGIN' in str(path):
                raise ValueError('pass the path of a file, not its content')


def tls_error(message: str, hint: str) -> TlsError:
    return TlsError(ErrorCode.UNAUTHENTICATED, message, hint)


def _read(path: pathlib.Path) -> bytes:
    try:
        with path.open('rb') as file:
            content = file.read(_FILE_BYTES_MAX + 1)
    except OSError as error:
        raise tls_error(f'{path} cannot be read: {error.strerror}',
                        'check the path and its permissions') from None
    if len(content) > _FILE_BYTES_MAX:
        raise tls_error(f'{path} is larger than 1 MiB', 'pass a PEM file')
    return content


def _der_items(der: bytes) -> list[tuple[int, bytes]]:
    """Splits valid DER into tags and contents."""
    items = []
    while der:
        size, begin = der[1], 2
        if size & 0x80:
            begin += size & 0x7f
            size = int.from_bytes(der[2:begin], 'big')
        items.append((der[0], der[begin:begin + size]))
        der = der[begin + size:]
    return items


def _der_time(tag: int, text: bytes) -> datetime.datetime:
    if tag == _DER_UTC_TIME:
        text = (b'19' if text >= b'50' else b'20') + text
    return datetime.datetime.strptime(text.decode(), '%Y%m%d%H%M%S%z')


def _sequences(der: bytes) -> list[bytes]:
    """Returns these parts of a certificate (RFC 5280, 4.1), which `ssl` hides:
    signature algorithm, issuer, validity, subject and public key.
    """
    signed = _der_items(_der_items(der)[0][1])[0][1]
    return [content for tag, content in _der_items(signed)
            if tag == _DER_SEQUENCE]


def _first_certificate(pem: bytes) -> bytes:
    return base64.b64decode(re.findall(rb'CERTIFICATE-----([^-]+)', pem)[0])


def _period(der: bytes) -> list[datetime.datetime]:
    return [_der_time(*item) for item in _der_items(_sequences(der)[2])]


def unusual_key(der: bytes) -> str | None:
    """Returns the type of a certificate's key, if BoringSSL refuses it."""
    algorithm = _der_items(_sequences(der)[4])[0][1]
    return next((_UNUSUAL_KEYS[content.hex()]
                 for _, content in _der_items(algorithm)
                 if content.hex() in _UNUSUAL_KEYS), None)


def _current_cas(pem: bytes) -> bytes:
    """Leaves out the CAs that are not valid now, if any other one is.

    BoringSSL tries only the first CA with a matching name.
    """
    def is_current(block: bytes) -> bool:
        begin, end = _period(_first_certificate(block))
        return begin.timestamp() <= time.time() <= end.timestamp()
    blocks = re.findall(
        rb'-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----', pem)
    current = [block for block in blocks if is_current(block)]
    if len(current) in (0, len(blocks)):
        return pem
    return b'\n'.join([*current, b''])


def _check_period(path: pathlib.Path, der: bytes) -> None:
    begin, end = _period(der)
    if time.time() > end.timestamp():
        raise tls_error(f'the certificate {path} expired at {end}', _ISSUE)
    if time.time() < begin.timestamp():
        raise tls_error(
            f'the certificate {path} is not yet valid; it begins at {begin}',
            'check the clock of this machine')


class Credentials:
    """The last valid content of the files. One thread at a time refreshes."""

    def __init__(self, tls: Tls) -> None:
        if not isinstance(tls, Tls):
            raise TypeError('tls must be a barnabas.Tls, for example Tls()')
        self.server_name = tls.server_name
        ca_file = (ssl.get_default_verify_paths().cafile
                   if tls.ca_file is None else tls.ca_file)
        # The program may change its working directory later.
        self.ca_file, self._key_file, self.certificate_file = (
            None if path is None else pathlib.Path(path).absolute()
            for path in (ca_file, tls.key_file, tls.certificate_file))
        self._read_at = time.monotonic()
        self._reported = ''
        self._load(self._read_all())

    def refresh(self) -> bool:
        """Returns whether `for_grpc` and `for_ssl` have changed."""
        if time.monotonic() - self._read_at < _READ_GAP_S:
            return False
        self._read_at = time.monotonic()
        try:
            content = self._read_all()
            changed = content != self._content
            if changed:
                self._load(content)
        except TlsError as error:
            if error.message != self._reported:
                self._reported = error.message
                logging.getLogger('barnabas').warning(
                    'The earlier TLS files stay in use: %s', error.message)
            return False
        self._reported = ''
        return changed

    def _read_all(self) -> list[bytes | None]:
        return [_read(path) if path else None for path in (
            self.ca_file, self._key_file, self.certificate_file)]

    def _load(self, content: list[bytes | None]) -> None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.set_alpn_protocols(['h2'])
        try:
            if self.ca_file:
                context.load_verify_locations(self.ca_file)
            else:
                context.load_default_certs()
        except OSError as error:
            raise tls_error(f'{self.ca_file} has no valid CAs: {error}',
                            'pass the ca.crt of the cluster') from None
        if self.certificate_file:
            try:
                # Without a password, OpenSSL would ask on the terminal.
                context.load_cert_chain(self.certificate_file, self._key_file,
                                        password=b'')
            except OSError as error:
                raise tls_error(
                    f'{self.certificate_file} and {self._key_file} are not a '
                    f'certificate and its unencrypted key: {error}',
                    _ISSUE) from None
        # `ssl` has read the files itself.
        if content != self._read_all():
            raise tls_error('the TLS files changed while they were read',
                            'try again')
        # OpenSSL skips a byte order mark, but BoringSSL does not.
        cas, key, chain = (pem and pem.replace(codecs.BOM_UTF8, b'')
                           for pem in content)
        certificate = chain and _first_certificate(chain)
        if self.certificate_file and certificate:
            _check_period(self.certificate_file, certificate)
        self._content: list[bytes | None] = content
        # The certificate of this client, as DER.
        self.certificate = certificate
        self.for_ssl = context
        self.for_grpc = grpc.ssl_channel_credentials(
            cas and _current_cas(cas), key, chain)
