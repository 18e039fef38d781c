"""Runs the programs under test, and waits for conditions."""

import json
import os
import shutil
import subprocess
import threading
import time

PATIENCE_S = 60
# Never set. It serves for waiting between two checks.
PULSE = threading.Event()


def prepare(programs):
    """Adds `programs` to PATH and sets HOME to a folder of the test."""
    home = os.environ['TEST_TMPDIR']
    folder = os.path.join(home, 'bin')
    os.makedirs(folder)
    for program in programs:
        shutil.copy(program, folder)
    os.environ['PATH'] = folder + ':' + os.environ['PATH']
    os.environ['HOME'] = home
    for name in ('XDG_CONFIG_HOME', 'XDG_DATA_HOME', 'XDG_STATE_HOME',
                 'BARNABAS_BOOTSTRAP'):
        os.environ.pop(name, None)
    return home


def run(command, check=True, feed=''):
    """Runs a line of bash or a list of words. With `check`, it must succeed."""
    words = ['bash', '-c', command] if isinstance(command, str) else command
    done = subprocess.run(words, input=feed, text=True, timeout=120,
                          capture_output=True, check=False)
    if check and done.returncode != 0:
        raise AssertionError('%s: %d\n%s%s' % (
            command, done.returncode, done.stdout, done.stderr))
    return done


def output(*words, **options):
    """Returns the standard output of a program."""
    return run(words, **options).stdout


def ask(command):
    """Returns the output of `barnabas COMMAND -o json`."""
    return json.loads(run('barnabas %s -o json' % command).stdout)


def wait_for(what, condition, patience_s=PATIENCE_S):
    """Waits for a result of `condition`. Returns it and the seconds."""
    begin = time.monotonic()
    while time.monotonic() - begin < patience_s:
        found = condition()
        if found:
            return found, time.monotonic() - begin
        PULSE.wait(0.02)
    raise AssertionError('not in %d s: %s' % (patience_s, what))
