"""Repeats a share of the tests with grpcio and protobuf from PyPI.

    run.sh pypi pypi_test.py FILE…
"""

import os
import subprocess
import sys
import tempfile

from harness import rotation

TURNS = 5


def passes(file):
    print(f'== {file}', flush=True)
    # Each file starts its own cluster, which needs an empty folder.
    folder = tempfile.mkdtemp(dir=os.environ['TEST_TMPDIR'])
    return subprocess.call([sys.executable, '-P', file],
                           env=os.environ | {'TEST_TMPDIR': folder}) == 0


if __name__ == '__main__':
    failed = [file for file in rotation.share(sys.argv[1:], TURNS)
              if not passes(file)]
    assert not failed, f'these files have failed: {failed}'
