"""The seed of the tests that choose their cases at random."""

import os
import pathlib

SEED = int(os.environ.get('BARNABAS_SEED') or
           pathlib.Path(__file__).with_name('seed.txt').read_text())
