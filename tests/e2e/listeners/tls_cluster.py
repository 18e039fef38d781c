"""A cluster of local processes whose settings and certificates tests change."""

import contextlib
import http.client
import json
import os
import pathlib
import signal
import socket
import ssl
import subprocess
import tempfile
import typing
from collections.abc import Iterator, Sequence

from harness.commands import wait_for

HOST = '127.0.0.1'
CLUSTER_ID = 'Xk3mYpQvT1eRz0aBcDeFgA'
FIRST_BROKER = 100
PATIENCE_S = 90
# The preface of HTTP/2 and an empty SETTINGS frame.
GREETING = b'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0'


class Cluster:
    """Nodes with certificates from the CA "ca", and the client "user"."""

    def __init__(self, programs: list[str], size: int,
                 below: str | None = None,
                 controllers: int | None = None) -> None:
        self.programs = {os.path.basename(path): os.path.abspath(path)
                         for path in programs}
        self.cleanup = contextlib.ExitStack()
        self.folder = pathlib.Path(self.cleanup.enter_context(
            tempfile.TemporaryDirectory(
                dir=below or os.environ.get('TEST_TMPDIR'))))
        self.environment = {'HOME': str(self.folder)} | {
            name: value for name, value in os.environ.items()
            if name.endswith('SAN_OPTIONS')}
        self.controllers = list(range(1, (controllers or size) + 1))
        self.brokers = list(range(FIRST_BROKER, FIRST_BROKER + size))
        self.nodes = self.controllers + self.brokers
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self.ports: dict[tuple[int, str], int] = {}
        self.modes: dict[int, str] = {}
        # The flags of the command line for TLS.
        self.flags: list[str] = []
        self.run('security', 'certs', 'init', 'ca')
        self.issue_user('user')
        for node in self.nodes:
            self.issue_node(f'tls-{node}', node)

    def close(self) -> None:
        self.cleanup.close()

    def spawn(self, program: str, *words: str,
              **streams: typing.Any) -> subprocess.Popen[bytes]:
        process = subprocess.Popen([self.programs[program], *words],
                                   cwd=self.folder, env=self.environment,
                                   **streams)
        self.cleanup.enter_context(process)
        self.cleanup.callback(process.kill)
        return process

    def run(self, *words: str, check: bool = True,
            feed: str = '') -> subprocess.CompletedProcess[str]:
        done = subprocess.run([self.programs['barnabas'], *words], input=feed,
                              cwd=self.folder, env=self.environment, text=True,
                              capture_output=True, timeout=PATIENCE_S,
                              check=False)
        assert not check or done.returncode == 0, done
        return done

    def access(self, listener: str = 'client') -> list[str]:
        return ['-b', ','.join(self.address(broker, listener)
                               for broker in self.brokers), *self.flags]

    def ask(self, *words: str, check: bool = True) -> typing.Any:
        done = self.run(*words, *self.access(), '-o', 'json', check=check)
        return json.loads(done.stdout or '{}')

    def issue_user(self, name: str, *flags: str, ca: str = 'ca') -> None:
        self.run('security', 'certs', 'issue', 'user', name, name, '--ca', ca,
                 *flags)

    def issue_node(self, name: str, node: int, ca: str = 'ca',
                   cluster_id: str = CLUSTER_ID,
                   flags: Sequence[str] = ()) -> None:
        self.run('security', 'certs', 'issue', 'node', name, '--ca', ca,
                 '--cluster-id', cluster_id, '--node-id', str(node),
                 '--host', HOST, *flags)

    def flags_of(self, name: str) -> list[str]:
        """A client with the certificate `name`, or without one."""
        own = ['--cert', f'{name}/tls.crt', '--key', f'{name}/tls.key']
        return ['--cacert', 'user/ca.crt', *(own if name else [])]

    def context_of(self, name: str) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.folder / 'user/ca.crt')
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
        context.set_alpn_protocols(['h2'])
        if name:
            context.load_cert_chain(self.folder / name / 'tls.crt',
                                    self.folder / name / 'tls.key')
        return context

    def port(self, node: int, listener: str) -> int:
        if (node, listener) not in self.ports:
            # While this socket is bound, the kernel gives the port to nobody
            # else, and the node can still listen on it.
            holder = self.cleanup.enter_context(socket.socket())
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            holder.bind((HOST, 0))
            self.ports[node, listener] = holder.getsockname()[1]
        return self.ports[node, listener]

    def address(self, node: int, listener: str) -> str:
        return f'{HOST}:{self.port(node, listener)}'

    def start(self, node: int, mode: str, *settings: str) -> None:
        """Starts a node in a mode of TLS, or with '' without TLS."""
        broker = node in self.brokers
        data = f'data-{node}'
        names = ['peer', 'http'] + (['client', 'external'] if broker else [])
        file: dict[str, object] = {
            'node': {'id': node, **({'data_dirs': [data]} if broker
                                    else {'data_dir': data})},
            'cluster': {'id': CLUSTER_ID, 'controllers': [
                f'{each}@{self.address(each, "peer")}'
                for each in self.controllers]},
            'listeners': {name: {'bind': self.address(node, name)}
                          for name in names}}
        if mode:
            file['tls'] = {'folder': f'tls-{node}', 'mode': mode}
        self.modes[node] = mode
        (self.folder / f'{node}.yaml').write_text(json.dumps(file))
        config = f'--config={node}.yaml'
        self.run('storage', 'format', config, '--ignore-formatted')
        with open(self.folder / f'{node}.log', 'ab') as log:
            self.processes[node] = self.spawn(
                'barnabas-broker' if broker else 'barnabas-controller', config,
                *(f'--set={each}' for each in settings), stderr=log)

    def start_all(self, mode: str) -> None:
        self.flags = self.flags_of('user') if mode else []
        for node in self.nodes:
            self.start(node, mode)
        self.run('quorum', 'begin', '--config=1.yaml', '--wait')
        for node in self.nodes:
            self.wait_ready(node)

    def stop(self, node: int) -> None:
        self.processes[node].terminate()
        assert self.processes[node].wait(PATIENCE_S) == 0, self.log(node)

    def restart(self, node: int, mode: str, *settings: str) -> None:
        self.stop(node)
        self.start(node, mode, *settings)
        self.wait_ready(node)

    def wait_ready(self, node: int) -> None:
        path = '/syncz' if node in self.brokers else '/readyz'
        wait_for(f'{path} of {node}', lambda: self.get(node, path)[0] == 200,
                 PATIENCE_S)

    def log(self, node: int) -> str:
        return (self.folder / f'{node}.log').read_text()

    def get(self, node: int, path: str, name: str = 'user',
            plaintext: bool = False) -> tuple[int, str]:
        """Returns HTTP status and body, or 0 and the error."""
        assert self.processes[node].poll() is None, self.log(node)
        address = self.address(node, 'http')
        connection = http.client.HTTPConnection(address, timeout=PATIENCE_S)
        if self.modes[node] and not plaintext:
            connection = http.client.HTTPSConnection(
                address, timeout=PATIENCE_S, context=self.context_of(name))
        with contextlib.closing(connection):
            try:
                connection.request('GET', path)
                reply = connection.getresponse()
                return reply.status, reply.read().decode()
            except OSError as error:
                return 0, str(error)

    @contextlib.contextmanager
    def load(self, topic: str, rate: int) -> Iterator[None]:
        """Produces during the block, and then verifies every record."""
        self.ask('topic', 'create', topic, '-p', '3', '-r', '3', '-c',
                 'min.insync.replicas=2')
        process = self.spawn(
            'barnabas', 'bench', 'produce', topic, '--verify', '--acks', 'all',
            '--rate', str(rate), '--duration', '15m', '-o', 'json',
            *self.access(), stdout=subprocess.PIPE)
        self.run('consume', topic, '--from-beginning', '-n', '1', '-f', '%o',
                 *self.access())
        yield
        process.send_signal(signal.SIGINT)
        result = json.loads(process.communicate(timeout=PATIENCE_S)[0])
        verdict = result['verdict']
        assert process.returncode == 0 and verdict['errors'] == '0', result
        print(f'{topic}: {result["records"]} records, none lost, doubled or '
              f'failed; longest pause {verdict["longestPauseMs"]} ms')
