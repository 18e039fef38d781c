"""The two kinds of stores, with one interface. STORE=s3 chooses the bucket."""

import contextlib
import fcntl
import os
import pathlib
import re
import signal
import tempfile

from storage.object import s3_server


class Folder(contextlib.ExitStack):

    def __init__(self, parent=None):
        super().__init__()
        self._parent = parent or os.environ['TEST_TMPDIR']

    def __enter__(self):
        # Brokers may still write while the folder is removed.
        self.path = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(
            dir=self._parent, ignore_cleanup_errors=True)), 'store')
        # The section `remote` of a node file.
        self.section = {'url': str(self.path), 'durable': True}
        return self

    def kill(self):
        """Leaves an empty mount point."""
        self.path.rename(self.path.with_name('away'))

    def restart(self):
        if self.path.exists():
            self.path.rename(tempfile.mkdtemp(dir=self.path.parent))
        self.path.with_name('away').rename(self.path)

    def names(self):
        return {os.path.relpath(f'{folder}/{name}', self.path)
                for folder, _, names in os.walk(self.path) for name in names
                if not folder.endswith('.incoming')}

    def get(self, name):
        return (self.path / name).read_bytes()

    def put(self, name, data):
        (self.path / name).write_bytes(data)

    def delete(self, name):
        (self.path / name).unlink()

    @contextlib.contextmanager
    def hanging(self, names):
        """Whoever opens a leased file waits, and its holder gets SIGIO."""
        signal.signal(signal.SIGIO, signal.SIG_IGN)
        with contextlib.ExitStack() as files:
            for name in names:
                fcntl.fcntl(files.enter_context((self.path / name).open()),
                            fcntl.F_SETLEASE, fcntl.F_WRLCK)
            yield


class Bucket(s3_server.Server):

    def __enter__(self):
        super().__enter__()
        keys = self.folder / 'keys'
        keys.write_text(f'[default]\naws_access_key_id = {s3_server.KEY}\n'
                        f'aws_secret_access_key = {s3_server.SECRET}\n')
        self.section = {'url': 's3://history/a', 'endpoint': self.endpoint,
                        'credentials': f'file:{keys}'}
        return self

    def names(self):
        names = ['0']
        while page := re.findall('<Key>a/(.*?)</Key>', self.curl(
                '?list-type=2&prefix=a%2F' + (len(names) > 1) *
                f'&start-after=a/{names[-1]}'.replace('/', '%2F')).stdout):
            names += page
            if len(page) < 1000:
                break
        return set(names[1:])

    def get(self, name):
        self.curl(f'/a/{name}', '-o', self.folder / 'object')
        return (self.folder / 'object').read_bytes()

    def put(self, name, data):
        (self.folder / 'object').write_bytes(data)
        self.curl(f'/a/{name}', '-T', self.folder / 'object')

    def delete(self, name):
        self.curl(f'/a/{name}', '-X', 'DELETE')

    @contextlib.contextmanager
    def hanging(self, _):
        self.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)


def chosen(*place):
    return Bucket(*place) if os.environ.get('STORE') == 's3' else Folder()
