"""A cluster of three controllers and three brokers on simulated machines.

Each node has a network namespace (namespaces.py) and a directory. Subclasses of
`Cluster` can give a node a disk of its own. Clients run on another machine,
`callers`. The processes end when this one does.
"""

import json
import os
import signal
import subprocess
import time

from harness import namespaces
from harness.commands import wait_for
from harness.namespaces import Trouble, run

CONTROLLERS = (1, 2, 3)
BROKERS = (100, 101, 102)
PATIENCE = 30
PR_SET_PDEATHSIG = 1


def say(text):
    print('%s  %s' % (time.strftime('%H:%M:%S'), text), flush=True)


def end_with_parent():
    """Runs in a new process, which is then killed when its parent ends."""
    namespaces.LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


class Cluster:
    """Programs, directories and running processes."""

    brokers = BROKERS

    def __init__(self, network, folder, programs):
        self.network = network
        self.folder = folder
        self.barnabas, self.broker, self.controller = programs
        self.processes = {}
        # The listeners that only brokers have. A test may add `kafka`.
        self.broker_ports = {'client': 9292}
        # By broker, if a test needs them.
        self.racks = {}
        # The section `remote` of the brokers.
        self.remote = None
        self.cluster_id = self.random_id()

    def prepare(self, node):
        """Prepares the directory `place(node)` before anything is written."""

    def environment(self, node):
        """Returns the environment variables of a node."""
        return dict(os.environ)

    def security(self, node):
        """Returns the line of the node file that decides about TLS."""
        return 'insecure: true'

    def random_id(self):
        return run(self.barnabas, 'storage', 'random-id').stdout.strip()

    def name(self, node):
        return ('c%d' if node < 100 else 'b%d') % node

    def place(self, node):
        return os.path.join(self.folder, self.name(node))

    def data(self, node):
        return os.path.join(self.place(node), 'data')

    def peer(self, node):
        return '%s:9293' % self.network.addresses[self.name(node)]

    def client(self, node):
        port = 9293 if node < 100 else 9292
        return '%s:%d' % (self.network.addresses[self.name(node)], port)

    def others(self, node):
        return [other for other in CONTROLLERS if other != node]

    def set_up(self, *format_flags):
        """Formats and starts all nodes."""
        for node in CONTROLLERS + self.brokers:
            self.network.add(self.name(node))
            os.makedirs(self.place(node))
            self.prepare(node)
        self.network.add('callers')
        voters = []
        for node in CONTROLLERS:
            voters += ['--voter', '%d@%s:%s' % (node, self.peer(node),
                                                self.random_id())]
        for node in CONTROLLERS:
            self.format(node, *voters, *format_flags)
        for node in self.brokers:
            self.format(node)
        for node in CONTROLLERS + self.brokers:
            self.start(node)
        wait_for('a cluster', self.settled, PATIENCE)

    def format(self, node, *more):
        role = 'controller' if node < 100 else 'broker'
        run(self.barnabas, 'storage', 'format', self.data(node),
            '--cluster-id', self.cluster_id, '--role', role, '--node-id',
            str(node), *more)

    def node_file(self, node):
        host = self.network.addresses[self.name(node)]
        text = ['node:', '  id: %d' % node]
        text.append('  data_dir: "%s"' % self.data(node) if node < 100 else
                    '  data_dirs: ["%s"]' % self.data(node))
        if node in self.racks:
            text.append('  rack: "%s"' % self.racks[node])
        text += ['cluster:', '  id: "%s"' % self.cluster_id,
                 '  controllers: [%s]' % ', '.join(
                     '"%d@%s"' % (each, self.peer(each))
                     for each in CONTROLLERS),
                 self.security(node), 'listeners:']
        ports = {'peer': 9293, 'http': 9294}
        if node >= 100:
            ports = {**self.broker_ports, **ports}
        for name, port in ports.items():
            text.append('  %s: {bind: "%s:%d", advertised: "%s:%d"}' % (
                name, host, port, host, port))
        if node >= 100 and self.remote:
            text.append('remote: ' + json.dumps(self.remote))
        path = os.path.join(self.folder, self.name(node) + '.yaml')
        with open(path, 'w') as file:
            file.write('\n'.join(text) + '\n')
        return path

    def log(self, node):
        return os.path.join(self.folder, self.name(node) + '.log')

    def start(self, node):
        program = self.controller if node < 100 else self.broker
        with open(self.log(node), 'ab') as log:
            self.processes[node] = subprocess.Popen(
                self.network.inside(self.name(node), program, '--config',
                                    self.node_file(node)),
                env=self.environment(node), stdout=log, stderr=log,
                stdin=subprocess.DEVNULL, cwd=self.folder,
                # Linux may share the processor by session. In one session, a
                # whole cluster would get as much as one compiler.
                start_new_session=True, preexec_fn=end_with_parent)

    def pid(self, node):
        # `nsenter` replaces itself with the program.
        return self.processes[node].pid

    def signal(self, node, number):
        os.kill(self.pid(node), number)

    def kill(self, node):
        self.signal(node, signal.SIGKILL)
        if self.processes[node].wait(PATIENCE) != -signal.SIGKILL:
            raise Trouble('node %d did not die of the kill' % node)

    def paused(self, node):
        """Whether all threads are stopped, so none is in a system call."""
        return self._thread_states(node) == {'T'}

    def running(self, node):
        return 'T' not in self._thread_states(node)

    def _thread_states(self, node):
        tasks = '/proc/%d/task' % self.pid(node)
        states = set()
        for task in os.listdir(tasks):
            try:
                with open('%s/%s/stat' % (tasks, task)) as file:
                    states.add(file.read().rsplit(')', 1)[1].split()[0])
            except (FileNotFoundError, ProcessLookupError):
                pass
        return states

    def call(self, node, *words, check=True):
        return run(*self.network.inside(
            'callers', self.barnabas, '--bootstrap', self.client(node),
            *words), check=check)

    def quorum(self, nodes=BROKERS):
        """Returns the response of the first of `nodes` that answers, or None.
        """
        for node in nodes:
            done = self.call(node, '--timeout', '2s', 'quorum', 'status', '-o',
                             'json', check=False)
            if done.returncode == 0:
                return json.loads(done.stdout)
        return None

    def leader(self):
        now = self.quorum()
        return now['leaderId'] if now and now['leaderId'] > 0 else None

    def settled(self):
        now = self.quorum()
        return (now and now['leaderId'] > 0 and len(now['replicas']) == 3 and
                all(int(each['logEnd']) >= int(now['committedEnd']) and
                    each['voter'] and int(each['silentMs']) < 1000
                    for each in now['replicas']))

    def another_leader(self, old):
        return wait_for('another leader than %d' % old, lambda: (
            lambda new: new if new not in (None, old) else None)(
                self.leader()), PATIENCE)

    def close(self):
        for process in self.processes.values():
            if process.poll() is None:
                process.kill()
                process.wait()
