"""Simulates machines: a network namespace for each node, and a switch.

It needs root and iproute2. To block one direction, the sender gets a route to
the receiver through a machine that does not exist. Its packets are then sent
but lost, as with a broken cable. Everything created here has the id of this
process in its name and is removed by `close`.
"""

import ctypes
import os
import select
import shutil
import socket
import subprocess
import time

NOWHERE = '02:de:ad:00:00:01'
# From sched.h and sys/mount.h.
CLONE_NEWNS = 0x00020000
CLONE_NEWNET = 0x40000000
MS_REC = 1 << 14
MS_PRIVATE = 1 << 18
# The port of the datagrams that test whether a machine reaches another one.
ECHO_PORT = 7
PULSE_S = 0.05
# A datagram needs far less; address resolution may need most of it.
ARRIVAL_S = 2.0
SILENCE_S = 0.4
LIBC = ctypes.CDLL(None, use_errno=True)


class Trouble(Exception):
    """A fault could not be injected or had no effect."""


def run(*words, check=True, seconds=30):
    done = subprocess.run(words, timeout=seconds, capture_output=True,
                          text=True, check=False)
    if check and done.returncode != 0:
        raise Trouble('%s: %s' % (' '.join(words), done.stderr.strip()))
    return done


def missing():
    """Returns why namespaces cannot be created here, or ''."""
    if os.geteuid() != 0:
        return 'network namespaces need root'
    if shutil.which('ip') is None:
        return 'there is no program `ip` (iproute2)'
    name = 'bq%d-try' % os.getpid()
    tried = run('ip', 'netns', 'add', name, check=False)
    if tried.returncode != 0:
        return 'no network namespace can be made: ' + tried.stderr.strip()
    made = run('ip', '-n', name, 'link', 'add', 'br0', 'type', 'bridge',
               check=False)
    run('ip', 'netns', 'del', name, check=False)
    return '' if made.returncode == 0 else (
        'no bridge can be made: ' + made.stderr.strip())


def own_mounts():
    """Gives this process mounts of its own, which end with its last child."""
    if LIBC.unshare(CLONE_NEWNS) != 0 or LIBC.mount(
            b'none', b'/', None, MS_REC | MS_PRIVATE, None) != 0:
        raise Trouble('no mounts of its own: ' + os.strerror(
            ctypes.get_errno()))


def socket_in(space):
    """Returns a datagram socket in another network namespace."""
    with open('/proc/thread-self/ns/net') as own, \
            open('/run/netns/' + space) as other:
        if LIBC.setns(other.fileno(), CLONE_NEWNET) != 0:
            raise Trouble('%s cannot be entered' % space)
        try:
            made = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        finally:
            if LIBC.setns(own.fileno(), CLONE_NEWNET) != 0:
                os._exit(1)
    made.setblocking(False)
    made.bind(('0.0.0.0', ECHO_PORT))
    return made


class Network:
    """Machines 10.77.0.1, 10.77.0.2, … in the order of their creation."""

    def __init__(self):
        self.prefix = 'bq%d-' % os.getpid()
        self.switch = self.prefix + 'sw'
        self.addresses = {}
        self.sockets = {}
        run('ip', 'netns', 'add', self.switch)
        run('ip', '-n', self.switch, 'link', 'add', 'br0', 'type', 'bridge')
        run('ip', '-n', self.switch, 'link', 'set', 'br0', 'up')

    def space(self, name):
        return self.prefix + name

    def add(self, name):
        space, number = self.space(name), len(self.addresses) + 1
        port = 'v%d' % number
        run('ip', 'netns', 'add', space)
        self.addresses[name] = '10.77.0.%d' % number
        run('ip', '-n', self.switch, 'link', 'add', port, 'type', 'veth',
            'peer', 'name', 'eth0', 'netns', space)
        run('ip', '-n', self.switch, 'link', 'set', port, 'master', 'br0')
        run('ip', '-n', self.switch, 'link', 'set', port, 'up')
        run('ip', '-n', space, 'addr', 'add', self.addresses[name] + '/24',
            'dev', 'eth0')
        run('ip', '-n', space, 'link', 'set', 'lo', 'up')
        run('ip', '-n', space, 'link', 'set', 'eth0', 'up')
        self.sockets[name] = socket_in(space)
        return self.addresses[name]

    def inside(self, name, *words):
        """Returns the command that runs `words` on a machine.

        Unlike `ip netns exec`, it shares the mounts of this process, so that a
        disk can be unmounted while other machines run.
        """
        return ('nsenter', '--net=/run/netns/' + self.space(name)) + words

    def cut(self, pairs):
        """Blocks all packets from the first machine of each pair to the second.
        """
        for sender, receiver in pairs:
            run('ip', '-n', self.space(sender), 'neigh', 'replace',
                self.addresses[receiver], 'lladdr', NOWHERE, 'dev', 'eth0',
                'nud', 'permanent')
        leaks = self.arriving(pairs, SILENCE_S)
        if leaks:
            raise Trouble('packets still arrive: %s' % sorted(leaks))

    def heal(self, pairs):
        for sender, receiver in pairs:
            run('ip', '-n', self.space(sender), 'neigh', 'del',
                self.addresses[receiver], 'dev', 'eth0', check=False)
        lost = set(pairs) - self.arriving(pairs, ARRIVAL_S)
        if lost:
            raise Trouble('packets still get lost: %s' % sorted(lost))

    def arriving(self, pairs, seconds):
        """Returns the pairs between which datagrams arrive."""
        self._received(0)
        missing = set(pairs)
        begin = time.monotonic()
        while missing and time.monotonic() - begin < seconds:
            for sender, receiver in missing:
                self.sockets[sender].sendto(
                    ('%s %s' % (sender, receiver)).encode(),
                    (self.addresses[receiver], ECHO_PORT))
            missing -= self._received(PULSE_S)
        return set(pairs) - missing

    def _received(self, seconds):
        found = set()
        for each in select.select(self.sockets.values(), [], [], seconds)[0]:
            while select.select([each], [], [], 0)[0]:
                found.add(tuple(each.recv(100).decode().split()))
        return found

    def close(self):
        for each in self.sockets.values():
            each.close()
        for name in list(self.addresses):
            run('ip', 'netns', 'del', self.space(name), check=False)
        run('ip', 'netns', 'del', self.switch, check=False)
