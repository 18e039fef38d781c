"""Starts a cluster of given programs with `barnabas dev`, for these tests."""

import contextlib
import glob
import json
import os
import random
import subprocess
import sys
import threading
import time

PATIENCE_S = 60
# Never set. It serves for waiting between two checks.
PULSE = threading.Event()


def run(*words, feed='', check=True):
    """Returns the standard output. With `check`, the command must succeed."""
    done = subprocess.run(words, input=feed, text=True, timeout=120,
                          capture_output=True, check=False)
    if check and done.returncode != 0:
        raise SystemExit('%s: exit code %d\n%s%s' % (
            ' '.join(words), done.returncode, done.stdout, done.stderr))
    return done.stdout


def barnabas(command, check=True):
    return run('barnabas', *command.split(), check=check)


def ask(command):
    return json.loads(barnabas(command + ' -o json'))


def wait_for(what, condition):
    begin = time.monotonic()
    while not condition():
        if time.monotonic() - begin > PATIENCE_S:
            raise SystemExit('not in %d s: %s' % (PATIENCE_S, what))
        PULSE.wait(0.05)


def await_health():
    barnabas('cluster health --exit-when-healthy --timeout %ds' % PATIENCE_S)


def pids(data):
    """Returns the process ids of the running nodes, by node id."""
    with open(os.path.join(data, 'cluster.json'), encoding='utf-8') as file:
        return {node['id']: node['pid'] for node in json.load(file)['nodes']
                if node['pid'] > 0 and not ended(node['pid'])}


def ended(pid):
    try:
        with open('/proc/%d/stat' % pid, encoding='utf-8') as file:
            # The other threads of a zombie may still have its files open.
            return (file.read().rsplit(')', 1)[1].split()[0] == 'Z' and
                    len(os.listdir('/proc/%d/task' % pid)) == 1)
    except (FileNotFoundError, ProcessLookupError):
        return True


def raise_level():
    """Raises the feature "metadata" to its highest level, and returns it."""
    # `dev start` may have raised it already.
    barnabas('cluster features upgrade metadata -y', check=False)
    feature, = [each for each in ask('cluster features')['features']
                if each['name'] == 'metadata']
    if feature['level'] != feature['maxLevel']:
        raise SystemExit('the level is not the highest: %s' % feature)
    return feature['level']


def check_undamaged(data):
    """All logs must be intact, nothing set aside, and the cluster healthy."""
    await_health()
    barnabas('partition verify --all')
    barnabas('cluster health')
    aside = glob.glob(os.path.join(glob.escape(data), '*/data/set-aside/*'))
    if aside:
        raise SystemExit('these logs were set aside: %s' % aside)


def prepare(programs):
    """Adds `programs` to PATH and sets HOME to a folder of the test."""
    home = os.environ['TEST_TMPDIR']
    folder = os.path.join(home, 'bin')
    os.makedirs(folder)
    for program in programs:
        os.symlink(os.path.realpath(program),
                   os.path.join(folder, os.path.basename(program)))
    os.environ['PATH'] = folder + ':' + os.environ['PATH']
    os.environ['HOME'] = home
    for name in ('XDG_CONFIG_HOME', 'XDG_DATA_HOME', 'XDG_STATE_HOME',
                 'BARNABAS_BOOTSTRAP'):
        os.environ.pop(name, None)
    return home


@contextlib.contextmanager
def cluster(data, *flags, program='barnabas'):
    """Runs the nodes, by default two. Yields the first of their ports."""
    for _ in range(5):
        base = random.randrange(20000, 32000, 100)
        started = subprocess.run(
            [program, 'dev', 'start', '--data', data, '--port-base',
             str(base), *flags], check=False)
        if started.returncode == 0:
            break
    else:
        raise SystemExit('the cluster did not start')
    try:
        yield base
    finally:
        run('barnabas', 'dev', 'stop')


def main():
    """Runs a program with the address of a fresh cluster: PROGRAM BARNABAS…"""
    program, *programs = sys.argv[1:]
    program = os.path.realpath(program)
    data = os.path.join(prepare(programs), 'data')
    with cluster(data) as base:
        return subprocess.run([program, 'localhost:%d' % base],
                              check=False).returncode


if __name__ == '__main__':
    sys.exit(main())
