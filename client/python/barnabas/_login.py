"""Passwords and tokens, and the header that carries them on each call."""

import base64
import dataclasses
import inspect
import json
import logging
import math
import os
import pathlib
import re
import threading
import time
from collections.abc import Callable

from ._error_code import ErrorCode
from ._errors import AuthenticationError

_TOKEN_BYTES_MAX = 12 << 10
# RFC 6750, section 2.1. gRPC would log a header with other characters.
_TOKEN = re.compile(r'[A-Za-z0-9._~+/-]+=*')
# The bounds of the time between two requests for a token.
_GAP_S_MIN = 0.1
_GAP_S_MAX = 60.0
# That time after a failure, and while the newest token has expired.
_RETRY_S = 1.0
_WARNING_GAP_S = 30.0


class Password:
    """A user of `barnabas security user`."""

    def __init__(self, user: str, password: str) -> None:
        if not isinstance(user, str) or not isinstance(password, str):
            raise TypeError('pass the user and the password as str')
        if not user or not password or ':' in user:
            raise ValueError("pass a user name without ':' or 'User:', and a "
                             'password that is not empty')
        self.user = user
        self._basic = base64.b64encode(
            f'{user}:{password}'.encode(errors='surrogateescape')).decode()

    def __repr__(self) -> str:
        return f'Password({self.user!r}, <hidden>)'


@dataclasses.dataclass(frozen=True)
class TokenFile:
    """A file with a token, which another program replaces in time."""

    path: str | os.PathLike[str]

    def __post_init__(self) -> None:
        if re.match(r'\s*eyJ[\w-]+\.[\w-]+\.', os.fspath(self.path)):
            raise ValueError('pass the path of a file, not the token')


Credential = Password | TokenFile | Callable[[], str]


def _unusable(message: str, hint: str) -> AuthenticationError:
    return AuthenticationError(ErrorCode.UNAUTHENTICATED, message, hint)


def _checked(text: object, origin: str) -> str:
    token = text.strip() if isinstance(text, str) else ''
    if len(token) > _TOKEN_BYTES_MAX or not _TOKEN.fullmatch(token):
        raise _unusable(f'{origin} does not provide a token',
                        'provide only the text of a JWT of at most 12 KiB')
    return token


def _read(path: pathlib.Path) -> str:
    try:
        with path.open('rb') as file:
            data = file.read(4 * _TOKEN_BYTES_MAX)
        wide = data.startswith((b'\xff\xfe', b'\xfe\xff'))
        return _checked(
            data.decode('utf-16' if wide else 'utf-8-sig', 'replace'),
            str(path))
    except OSError as error:
        raise _unusable(f'{path} cannot be read: {error.strerror}',
                        'check the path and its permissions') from None


def _ask(function: Callable[[], str]) -> str:
    try:
        token = function()
    except Exception as error:
        # The text of the exception may contain a secret.
        raise _unusable(
            f'the function of `credentials` raised {type(error).__name__}',
            'check the function and the issuer') from error
    return _checked(token, 'the function of `credentials`')


def _expiry_of(token: str) -> float:
    """Returns the claim `exp`. Only the broker judges the token."""
    try:
        return float(json.loads(
            base64.urlsafe_b64decode(token.split('.')[1] + '=='))['exp'])
    except (ValueError, LookupError, TypeError, OverflowError):
        return math.inf


class Login:
    """The present credential of a client. Thread-safe.

    Only `refresh` blocks, so that an event loop can start calls.
    """

    def __init__(self, credentials: Credential | None) -> None:
        self.given = credentials is not None
        # The metadata of a call, and the token in it.
        self.headers: tuple[tuple[str, str], ...] = ()
        self.token = ''
        self._source: Callable[[], str] | None = None
        if isinstance(credentials, Password):
            self.headers = (('authorization', 'Basic ' + credentials._basic),)
        elif isinstance(credentials, TokenFile):
            path = pathlib.Path(credentials.path).absolute()
            self._source = lambda: _read(path)
        elif callable(credentials) and not inspect.iscoroutinefunction(
                credentials):
            function = credentials
            self._source = lambda: _ask(function)
        elif self.given:
            raise TypeError('credentials must be a Password, a TokenFile, or a '
                            'function without `async` that returns a token')

        self._lock = threading.Lock()
        self._expiry = 0.0
        self._asked_at = self._due_at = self._warn_at = -math.inf

    def due_in(self) -> float:
        """Returns the seconds until `refresh` asks for a token."""
        return self._due_at - time.monotonic() if self._source else math.inf

    def on_refused(self) -> None:
        self._expiry = 0.0
        self._due_at = self._asked_at + _GAP_S_MIN

    def refresh(self) -> None:
        """Gets a token if one is due. Raises only if there never was one."""
        if not self._source or (self.token and self.due_in() > 0):
            return
        # While the present token is valid, only one thread waits for the next.
        if not self._lock.acquire(blocking=time.time() >= self._expiry):
            return
        try:
            try:
                if not self.token or self.due_in() <= 0:
                    self._replace(self._source)
            finally:
                self._lock.release()
        except AuthenticationError as error:
            if not self.token:
                raise
            if time.monotonic() >= self._warn_at:
                self._warn_at = time.monotonic() + _WARNING_GAP_S
                logging.getLogger('barnabas').warning(
                    'The client keeps its earlier token: %s', error)

    def _replace(self, source: Callable[[], str]) -> None:
        gap = _RETRY_S
        try:
            token = source()
            self.headers = (('authorization', 'Bearer ' + token),)
            self.token, self._expiry = token, _expiry_of(token)
            gap = _GAP_S_MAX
        finally:
            # A source may return the same token until shortly before its end.
            left = self._expiry - time.time()
            self._asked_at = time.monotonic()
            self._due_at = self._asked_at + (
                min(gap, max(left / 3, _GAP_S_MIN)) if left > 0 else _RETRY_S)
