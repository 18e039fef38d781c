"""A cluster of three brokers, and programs from documents that run on it."""

import contextlib
import os
import pathlib
import re
import subprocess
import sys
import threading

from harness import commands, dev_cluster
from harness.commands import run, wait_for

PATIENCE_S = 90
TEMPORARY = pathlib.Path(os.environ['TEST_TMPDIR'])


def code_blocks(path, language):
    return re.findall(rf'^```{language}\n(.*?)^```',
                      pathlib.Path(path).read_text('utf-8'), re.M | re.S)


def programs_of(path, address):
    """Returns the commands that run the Python programs of a document."""
    blocks = code_blocks(path, 'python')
    assert all('localhost:9292' in block for block in blocks)
    return [[sys.executable, '-c', block.replace('localhost:9292', address)]
            for block in blocks]


@contextlib.contextmanager
def start(flags='--brokers 3'):
    """Yields the addresses by broker id."""
    commands.prepare(['tools/cli/barnabas', 'broker/barnabas-broker',
                         'controller/barnabas-controller'])
    try:
        dev_cluster.start(flags)
        yield {broker['id']: f'{at["host"]}:{at["port"]}'
               for broker in commands.ask('broker list')['brokers']
               for at in broker['endpoints'] if at['listener'] == 'client'}
    finally:
        run('barnabas dev stop', check=False)


def stored_values(topic):
    return run(f'barnabas consume {topic} --from-beginning --exit-at-end '
               r'-f "%v\n"').stdout.splitlines()


class Program(subprocess.Popen):
    """Collects the lines of a program, and kills it at the end of `with`."""

    def __init__(self, command, **options):
        super().__init__(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                         text=True, **options)
        self.lines = []
        self._reader = threading.Thread(target=self._read)
        self._reader.start()

    def _read(self):
        for line in self.stdout:
            self.lines.append(line.rstrip('\n'))

    def wait_for_lines(self, expected):
        wait_for('the output of the consumer', lambda: (
            self.poll() is not None or set(expected) <= set(self.lines)),
            PATIENCE_S)
        assert self.poll() is None, f'it ended with {self.returncode}'

    def __exit__(self, *raised):
        self.kill()
        self._reader.join()
        super().__exit__(*raised)
