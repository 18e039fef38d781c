"""Runs the programs under test, and waits for conditions."""

import json
import os
import subprocess
import threading
import time

PATIENCE_S = 60
PAUSE_S_MIN = 0.02
PAUSE_S_MAX = 0.2
# A wait that has lasted this long continues with the longer pause.
LONG_WAIT_S = 3
LONG_PAUSE_S = 0.5
# Never set. It serves for waiting between two checks.
PULSE = threading.Event()


def prepare(programs):
    """Adds `programs` to PATH and sets HOME to a folder of the test."""
    home = os.environ['TEST_TMPDIR']
    folder = os.path.join(home, 'bin')
    os.makedirs(folder)
    for program in programs:
        # A hard link cannot cross the mounts of Bazel's sandbox.
        os.symlink(os.path.realpath(program, strict=True),
                   os.path.join(folder, os.path.basename(program)))
    os.environ['PATH'] = folder + ':' + os.environ['PATH']
    os.environ['HOME'] = home
    for name in ('XDG_CONFIG_HOME', 'XDG_DATA_HOME', 'XDG_STATE_HOME',
                 'BARNABAS_BOOTSTRAP', 'BARNABAS_DEV_DATA'):
        os.environ.pop(name, None)
    return home


def run(command, check=True, feed='', timeout_s=120):
    """Runs a line of bash or a list of words. With `check`, it must succeed."""
    words = ['bash', '-c', command] if isinstance(command, str) else command
    done = subprocess.run(words, input=feed, text=True, timeout=timeout_s,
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


def wait_for(what, condition, patience_s=PATIENCE_S, brief=False):
    """Returns the first true result of `condition`.

    Most conditions start a program, so the pause between two checks grows. It
    stays short with `brief`, for a state that ends by itself.
    """
    begin = time.monotonic()
    while True:
        # One check begins after the deadline, because a busy machine may have
        # delayed this process instead of the awaited event.
        elapsed = time.monotonic() - begin
        if found := condition():
            return found
        if elapsed >= patience_s:
            raise AssertionError('not in %d s: %s' % (patience_s, what))
        pause_s = (LONG_PAUSE_S if elapsed > LONG_WAIT_S else
                   min(PAUSE_S_MIN + elapsed / 4, PAUSE_S_MAX))
        PULSE.wait(PAUSE_S_MIN if brief else pause_s)


def time_until(what, condition, timeout_s=PATIENCE_S):
    """Returns the seconds until `condition` is true."""
    begin = time.monotonic()
    wait_for(what, condition, timeout_s, brief=True)
    return time.monotonic() - begin
