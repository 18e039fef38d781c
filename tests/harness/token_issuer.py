"""An issuer of tokens that the brokers of `barnabas dev` accept."""

import base64
import json
import math
import pathlib
import shlex
import shutil
import subprocess
import time

from harness.commands import output

# The lifetime of a token in tests of renewal. A client must be able to renew it
# in time even if a busy machine stalls the client for several seconds.
SHORT_LIFE_S = 18


def _encoded(content):
    return base64.urlsafe_b64encode(content).decode().rstrip('=')


class TokenIssuer:
    """Create it between `commands.prepare`, which gives `home`, and the start.

    Its users are User:test:SUBJECT.
    """

    def __init__(self, home):
        folder = pathlib.Path(home, 'issuer')
        folder.mkdir()
        self._key = folder / 'key.pem'
        output('openssl', 'genrsa', '-out', self._key, '2048')
        modulus = output('openssl', 'rsa', '-in', self._key, '-noout',
                         '-modulus').removeprefix('Modulus=')
        (folder / 'keys.json').write_text(json.dumps({'keys': [{
            'kty': 'RSA', 'kid': 'one', 'e': 'AQAB',
            'n': _encoded(bytes.fromhex(modulus))}]}))
        issuers = json.dumps([{
            'issuer': 'test', 'audience': 'barnabas', 'prefix': 'test:',
            'keys_file': str(folder / 'keys.json')}])
        # A controller would refuse the variable, so a script sets it.
        script = pathlib.Path(home, 'bin/barnabas-broker')
        broker = script.rename(folder / script.name)
        script.write_text(
            '#!/bin/sh\nBARNABAS_CFG_AUTHENTICATION__ISSUERS='
            f'{shlex.quote(issuers)} exec {shlex.quote(str(broker))} "$@"\n')
        script.chmod(0o755)
        # `barnabas dev` prefers the broker beside its own file to that in PATH.
        link = script.with_name('barnabas')
        if link.resolve().with_name(script.name).exists():
            shutil.copy(link.rename(folder / link.name), link)

    def sign(self, subject, life_s=3600):
        text = '.'.join(_encoded(json.dumps(part).encode()) for part in (
            {'alg': 'RS256', 'kid': 'one'},
            {'iss': 'test', 'aud': 'barnabas', 'sub': subject,
             'exp': math.ceil(time.time() + life_s)}))
        return text + '.' + _encoded(subprocess.check_output(
            ['openssl', 'dgst', '-sha256', '-sign', self._key],
            input=text.encode()))
