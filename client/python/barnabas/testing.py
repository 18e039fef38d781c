"""A temporary cluster for tests, which `barnabas dev run` provides."""

import importlib.metadata
import io
import json
import os
import pathlib
import re
import selectors
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ._tls import Tls

__all__ = ['Cluster', 'ClusterError']

# Inherited variables that describe another cluster or a login to it.
_FOREIGN_VARIABLE = re.compile(
    'BARNABAS_(DEV_.*|BOOTSTRAP|CONTEXT|TLS|CACERT|CERT|KEY|SERVER_NAME|USER|'
    'PASSWORD_FILE|TOKEN|TOKEN_FILE|ALLOW_PLAINTEXT)')
_STOP_S_MAX = 60

# The standard inputs of the running clusters. A cluster stops when no process
# has its pipe open, so a forked child must not keep a copy.
_pipes: set[io.FileIO] = set()


def _close_inherited_pipes() -> None:
    while _pipes:
        _pipes.pop().close()


if hasattr(os, 'register_at_fork'):
    os.register_at_fork(after_in_child=_close_inherited_pipes)


class ClusterError(RuntimeError):
    """The cluster did not start, a node has crashed, or a command failed."""


def _find_program(program: str | os.PathLike[str] | None) -> str:
    candidates = [os.fspath(program or 'barnabas')]
    if not program:
        # PATH lacks the programs of a virtual environment that is not active.
        # After `pip install --target`, the recorded path is wrong.
        candidates[:0] = [
            str(wheel.locate_file(file)) for wheel in
            importlib.metadata.distributions(name='barnabas_server')
            for file in ['bin/barnabas', *map(str, wheel.files or ())]
            if os.path.basename(file) == 'barnabas']
    for candidate in candidates:
        if found := shutil.which(candidate):
            return os.path.abspath(found)
    raise ClusterError(
        f'the program {candidates[-1]} was not found; install the file '
        'barnabas_server-*.whl that tools/package builds, or add the folder '
        'of the programs to PATH')


def _inherited_environment() -> dict[str, str]:
    return {name: value for name, value in os.environ.items()
            if not _FOREIGN_VARIABLE.fullmatch(name)}


class Cluster:
    """A cluster on free ports, which is ready when the constructor returns.

    It runs until `close`, or until the process that created it ends in any
    way. Forked children can use it, but neither stop it nor keep it running.

    `topics` has names, or maps names to numbers of partitions. `flags` are
    further flags of `barnabas dev run`. `timeout` limits the start and each
    command, in seconds. Failures raise ClusterError.
    """

    def __init__(self, *, brokers: int | None = None,
                 controllers: int | None = None,
                 topics: Mapping[str, int] | Iterable[str] = (),
                 tls: bool = False, secure: bool = False,
                 flags: Sequence[str] = (),
                 program: str | os.PathLike[str] | None = None,
                 timeout: float = 120) -> None:
        if isinstance(topics, str) or isinstance(flags, str):
            raise TypeError('pass topics and flags as lists, not as strings')
        if isinstance(topics, Mapping):
            topics = [f'{name}:{count}' for name, count in topics.items()]
        words = [f'--topic={topic}' for topic in topics]
        if brokers is not None:
            words.append(f'--brokers={brokers}')
        if controllers is not None:
            words.append(f'--controllers={controllers}')
        if secure or tls:
            words.append('--secure' if secure else '--tls')
        self._program = _find_program(program)
        self._timeout = timeout
        # The errors of `dev run`, after it has ended.
        self._last_errors = ''
        ready = self._start([*words, *flags])

        # The addresses for gRPC clients and for Kafka's clients, with commas.
        self.bootstrap: str = ready['bootstrap']
        self.kafka_bootstrap: str = ready['kafkaBootstrap']
        # The URL of the schema registry, for Kafka's serializers.
        self.schema_registry_url: str = ready['environment'].get(
            'SCHEMA_REGISTRY_URL', '')
        # The ids of the nodes.
        self.brokers: list[int] = ready['brokers']
        self.controllers: list[int] = ready['controllers']
        # The data directory.
        self.data: pathlib.Path = pathlib.Path(ready['data'])
        # The option `tls` for the clients of this package.
        self.tls: Tls | None = None
        if folder := ready.get('certificates'):
            self.tls = Tls(ca_file=f'{folder}/ca.crt',
                           certificate_file=f'{folder}/tls.crt',
                           key_file=f'{folder}/tls.key')
        self._variables: dict[str, str] = ready['environment']

    def __enter__(self) -> 'Cluster':
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    @property
    def kafka_config(self) -> dict[str, Any]:
        """A new dictionary with the settings that confluent-kafka needs."""
        config: dict[str, Any] = {'bootstrap.servers': self.kafka_bootstrap}
        if self.tls:
            config |= {'security.protocol': 'ssl',
                       'ssl.ca.location': self.tls.ca_file,
                       'ssl.certificate.location': self.tls.certificate_file,
                       'ssl.key.location': self.tls.key_file}
        return config

    @property
    def environment(self) -> dict[str, str]:
        """The whole environment for a program that uses this cluster."""
        return _inherited_environment() | self._variables

    def kill(self, node: int) -> None:
        """Kills a node with SIGKILL, and waits until it has ended."""
        self.run('dev', 'kill', str(node))

    def pause(self, node: int) -> None:
        """Makes a node hang. Its connections stay open."""
        self.run('dev', 'kill', '--pause', str(node))

    def resume(self, node: int) -> None:
        """Undoes `kill` or `pause`, and waits until the node is ready."""
        self.run('dev', 'resume', str(node))

    def logs(self, node: int | None = None, *, lines: int = 50) -> str:
        """Returns the last lines of the log of one node, or of each node."""
        return self.run('dev', 'logs', f'--lines={lines}',
                        *([] if node is None else [str(node)]))

    def run(self, *arguments: str, input: str = '') -> str:
        """Runs `barnabas ARGUMENTS` on this cluster, and returns its output."""
        name = shlex.join(['barnabas', *map(str, arguments)])
        if self._errors.closed:
            # Another cluster may have these ports by now.
            raise ClusterError(f'`{name}` cannot run: the cluster is closed')
        try:
            done = subprocess.run(
                [self._program, *arguments], input=input, env=self.environment,
                capture_output=True, encoding='utf-8', check=False,
                errors='backslashreplace', timeout=self._timeout)
        except subprocess.TimeoutExpired:
            raise ClusterError(f'`{name}` did not end in {self._timeout} s; '
                               'pass a longer timeout to Cluster') from None
        if done.returncode:
            raise ClusterError(f'`{name}` ended with code {done.returncode}:\n'
                               f'{done.stderr}')
        return done.stdout

    def close(self) -> None:
        """Stops the nodes and deletes their data. It can be repeated.

        It raises ClusterError if a node has ended without `kill`.
        """
        if not self._pipe.closed and (code := self._stop()):
            raise ClusterError(f'`barnabas dev run` ended with code {code}:\n'
                               f'{self._last_errors}')

    def _start(self, flags: list[str]) -> dict[str, Any]:
        # Nobody would read a pipe while the test runs, so this is a file.
        self._errors = tempfile.TemporaryFile()
        reader, writer = os.pipe()
        self._pipe = io.FileIO(writer, 'w')
        _pipes.add(self._pipe)
        try:
            # In its own session, the cluster outlasts Ctrl-C in a debugger,
            # and deletes its data after our process group has been killed.
            self._process = subprocess.Popen(
                [self._program, 'dev', 'run', '-q', '--until-stdin-closes',
                 *flags], stdin=reader, stdout=subprocess.PIPE,
                stderr=self._errors, env=_inherited_environment(),
                start_new_session=True)
        except BaseException:
            self._close_files()
            raise
        finally:
            os.close(reader)
        try:
            line = self._read_line()
            if line:
                return dict(json.loads(line))
        except BaseException:
            self._stop()
            raise
        code = self._stop()
        cause = (f'was not ready in {self._timeout} s; pass a longer timeout'
                 if line is None else f'ended with code {code}:')
        raise ClusterError(
            f'`{self._program} dev run` {cause}\n{self._last_errors}')

    def _read_line(self) -> bytes | None:
        """Returns None after the timeout."""
        output = self._process.stdout
        assert output
        with output, selectors.DefaultSelector() as selector:
            selector.register(output, selectors.EVENT_READ)
            return output.readline() if selector.select(self._timeout) else None

    def _stop(self) -> int:
        # A library may have forked without Python, and then has the pipe too.
        self._process.terminate()
        try:
            self._process.wait(_STOP_S_MAX)
        except subprocess.TimeoutExpired:
            self._process.kill()
        finally:
            self._close_files()
        return self._process.wait()

    def _close_files(self) -> None:
        self._pipe.close()
        _pipes.discard(self._pipe)
        with self._errors:
            self._errors.seek(0)
            self._last_errors = self._errors.read().decode(errors='replace')
