"""Calls the product's object stores through store_driver."""

import contextlib
import pathlib
import subprocess
import sys
import tempfile

from storage.object.s3_server import KEY, SECRET

DRIVER = str(pathlib.Path(sys.argv.pop(1)).resolve())
KEY_VARIABLES = {'AWS_ACCESS_KEY_ID': KEY, 'AWS_SECRET_ACCESS_KEY': SECRET}


class StoreError(Exception):
    """It has the message and the hint."""


class Store(contextlib.ExitStack):
    """The driver gets no variables except the given ones."""

    def __init__(self, *arguments, variables=None):
        super().__init__()
        self.folder = pathlib.Path(
            self.enter_context(tempfile.TemporaryDirectory()))
        self.process = subprocess.Popen(
            [DRIVER, *map(str, arguments)], env=variables or {}, text=True,
            cwd=self.folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.callback(self._end)

    def _end(self):
        self.process.communicate()
        assert self.process.returncode == 0, self.process.returncode

    def call(self, *words):
        print(*words, file=self.process.stdin, flush=True)
        kind, _, text = self.process.stdout.readline().strip().partition(' ')
        if kind != 'ok':
            raise StoreError(text)
        return text

    def put(self, name, content):
        (self.folder / 'bytes').write_bytes(content)
        self.call('put', name, 'bytes')

    def get(self, name, position=0, size=100):
        if self.call('get', name, position, size, 'bytes') == 'absent':
            return None
        return (self.folder / 'bytes').read_bytes()

    def list(self, folder=''):
        """Returns texts of the form NAME:SIZE."""
        return sorted(self.call('list', folder).split())


def bucket(endpoint, url='s3://history', region='', credentials='environment',
           ca_file='', patience_s=120, proxy='', addressing='', sse='',
           sse_kms_key_id='', **variables):
    return Store(url, endpoint, region, credentials, ca_file, patience_s,
                 proxy, addressing, sse, sse_kms_key_id,
                 variables=KEY_VARIABLES | variables)
