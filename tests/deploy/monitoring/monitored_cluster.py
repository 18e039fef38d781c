"""A cluster of `barnabas dev` with TLS, and the addresses of its metrics."""

import contextlib
import json
import os
import pathlib
import select
import signal
import subprocess

from harness import commands, dev_cluster
from harness.token_issuer import TokenIssuer
from metrics_recording import Recording, tls_context

PATIENCE_S = 120


def barnabas(command):
    return commands.run(f'barnabas {command}').stdout


@contextlib.contextmanager
def running(command, **options):
    """Runs a process until the block ends."""
    with subprocess.Popen(command, **options) as process:
        try:
            yield process
        finally:
            process.kill()


def producing(topic):
    """Sends 20 records a second until the block ends."""
    return running(['barnabas', 'bench', 'produce', topic, '--acks', 'all',
                    '--rate', '20', '--duration', '15m'],
                   stdout=subprocess.DEVNULL)


class MonitoredCluster:
    """Has `size` brokers from id 100 and `size` controllers from id 1."""

    def __init__(self, programs, size, with_issuer=False):
        self.home = pathlib.Path(commands.prepare(programs))
        if with_issuer:
            TokenIssuer(self.home)
        dev_cluster.start(f'--tls --brokers {size} --controllers {size}')
        self._data = pathlib.Path(dev_cluster.nodes()[0])
        state = json.loads((self._data / 'cluster.json').read_text())
        self.id = state['clusterId']
        self.ca = self._data / 'dev-tls/ca'
        self.addresses = {
            int(node['id']):
                'localhost:%d' % (state['portBase'] + 10 * node['slot'] + 2)
            for node in state['nodes']}
        self._client = self.home / 'prometheus-tls'
        barnabas(f'security certs issue user prometheus {self._client} '
                 f'--ca {self.ca}')
        # A busy machine must not cause faults of its own.
        barnabas('config set cluster broker.session.timeout.ms=60000 '
                 'replica.lag.time.max.ms=60000')

    def recording(self, interval_s):
        return Recording({node: f'https://{address}/metrics'
                          for node, address in self.addresses.items()},
                         tls_context(self._client), interval_s)

    def broker_folder(self, node):
        return self._data / f'broker-{node}'

    def broker_tls_folder(self, node):
        return self._data / f'dev-tls/node-{node}'

    @contextlib.contextmanager
    def without(self, *nodes, stop=signal.SIGKILL):
        """Ends the processes of `nodes`, and starts them after the block."""
        for node in nodes:
            with open(os.pidfd_open(dev_cluster.pid_of(node)), 'rb') as process:
                signal.pidfd_send_signal(process.fileno(), stop)
                ended, _, _ = select.select([process], [], [], PATIENCE_S)
                assert ended, f'node {node} did not stop'
        try:
            yield
        finally:
            for node in nodes:
                barnabas(f'dev resume {node}')
