"""Starts, examines and stops a cluster of `barnabas dev`."""

import contextlib
import errno
import json
import os
import socket
import subprocess
import sys
import unittest

from harness.commands import ask, prepare, run

ATTEMPTS = 5
PORTS = 100
# The sockets that reserve ranges of ports, by the first port.
_reservations = {}


def _reserve(base):
    """Keeps other tests from a range of ports until this process ends.

    Tests outside the sandbox share the ports, and those of a stopped node look
    free. An abstract socket belongs to a network namespace, as a port does.
    `dev run` uses the same names.
    """
    if base not in _reservations:
        with socket.socket(socket.AF_UNIX) as holder:
            try:
                holder.bind('\0barnabas-dev-ports-%d' % base)
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise
                return False
            _reservations[base] = holder.detach()
    return True


def free_base(seed):
    """Returns the first of `PORTS` consecutive free ports, or None."""
    # The kernel gives ports from 32768 on to outgoing connections.
    base = 10000 + (os.getpid() * 37 + seed * 101) % 220 * PORTS
    if not _reserve(base):
        return None
    for port in range(base, base + PORTS):
        with socket.socket() as probe:
            try:
                probe.bind(('127.0.0.1', port))
            except OSError:
                return None
    return base


def start(flags, program='barnabas'):
    """Returns the first port of the cluster."""
    done = None
    for base in filter(None, map(free_base, range(ATTEMPTS))):
        done = run('%s dev start %s --port-base %d' % (program, flags, base),
                   check=False)
        if done.returncode == 0:
            return base
    raise AssertionError('the cluster did not start: %s' % (done,))


@contextlib.contextmanager
def running(flags, program='barnabas'):
    """Yields the first port. The cluster must stop without an error."""
    base = start(flags, program)
    try:
        yield base
    finally:
        run('barnabas dev stop')


@contextlib.contextmanager
def temporary(flags='', program='barnabas'):
    """Yields the JSON line of `dev run`, and sets its variables meanwhile.

    It fails if a node ends without `dev kill`. A test that needs a context or
    an earlier release, or stops the whole cluster, uses `running` instead.
    """
    with subprocess.Popen(
            ['bash', '-c',
             f'{program} dev run -q --until-stdin-closes {flags}'],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        line = process.stdout.readline()
        assert line, 'the cluster did not start'
        ready = json.loads(line)
        os.environ.update(ready['environment'])
        try:
            yield ready
        finally:
            for name in ready['environment']:
                del os.environ[name]
    assert process.returncode == 0, f'dev run ended with {process.returncode}'


def _state(data):
    with open(os.path.join(data, 'cluster.json'), encoding='utf-8') as file:
        return json.load(file)


def nodes():
    """Returns data directory and nodes from the state file of `dev`."""
    data = ask('dev status')['data']
    return data, _state(data)['nodes']


def kafka_bootstrap():
    """Returns the Kafka addresses of all brokers, separated by commas."""
    return ask('dev status')['kafkaBootstrap']


def kafka_addresses():
    """Returns "host:port" of each Kafka listener, by broker id."""
    return {node['id']: node['kafka'] for node in nodes()[1]
            if 'kafka' in node}


def pid_of(node_id):
    return [int(node['pid']) for node in nodes()[1]
            if int(node['id']) == node_id][0]


def pids(data):
    """Returns the process ids of the running nodes, by node id."""
    return {node['id']: node['pid'] for node in _state(data)['nodes']
            if node['pid'] > 0 and not ended(node['pid'])}


def ended(pid):
    try:
        with open('/proc/%d/stat' % pid, encoding='utf-8') as file:
            # The other threads of a zombie may still have its files open.
            return (file.read().rsplit(')', 1)[1].split()[0] == 'Z' and
                    len(os.listdir('/proc/%d/task' % pid)) == 1)
    except (FileNotFoundError, ProcessLookupError):
        return True


class ClusterTest(unittest.TestCase):
    """The tests of a class share a cluster, and run in alphabetical order."""

    # The flags of `barnabas dev start`.
    flags = ''

    @classmethod
    def setUpClass(cls):
        cls.addClassCleanup(run, 'barnabas dev stop', check=False)
        cls.base = start(cls.flags)
        cls.data = nodes()[0]

    def run(self, result=None):
        before = len(result.failures) + len(result.errors)
        super().run(result)
        if len(result.failures) + len(result.errors) > before:
            print(run('barnabas dev logs -n 40', check=False).stdout)


def main():
    """Runs the tests of a file: FILE BARNABAS BROKER CONTROLLER [TEST…]"""
    prepare(sys.argv[1:4])
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
