"""Runs a real S3 server on loopback, with the empty bucket "history".

`tools/setup --full` installs SeaweedFS. For another server, S3_PROGRAM is the
path of `minio` or `garage`.
"""

import contextlib
import fcntl
import json
import os
import pathlib
import subprocess
import tempfile

from harness.commands import output, run, wait_for
from harness.dev_cluster import free_base

PROGRAM = pathlib.Path(os.environ.get('S3_PROGRAM') or pathlib.Path(
    os.environ['HOME'], '.cache/barnabas/clients/s3/weed'))
# Garage requires "GK" and 24 hexadecimal digits, and 64 for the secret.
KEY, SECRET = 'GK' + 'a1' * 12, 'b2' * 32
START_S = 300


class Server(contextlib.ExitStack):
    """`prefix` is a command that enters the network namespace of `host`."""

    def __init__(self, host='127.0.0.1', prefix=()):
        super().__init__()
        self.host, self._prefix = host, prefix

    def __enter__(self):
        self.folder = pathlib.Path(
            self.enter_context(tempfile.TemporaryDirectory()))
        self.port = self._reserve_ports()
        self.endpoint = f'http://{self.host}:{self.port}'
        self._launch()
        self.callback(self.kill)
        try:
            if PROGRAM.name == 'garage':
                self._configure_garage()
            self._await('', '-X', 'PUT')
            self._await_writes()
        except BaseException:
            self.close()
            raise
        return self

    def kill(self):
        self.process.kill()
        self.process.wait()

    def restart(self):
        self._launch()
        self._await_writes()

    def curl(self, path, *words, check=True):
        """Sends a request for the bucket without the product's code."""
        return run([*self._prefix, 'curl', '-q', '-fsS', '--noproxy', '*',
                    '-m', '120', '--aws-sigv4', 'aws:amz:us-east-1:s3', '-u',
                    f'{KEY}:{SECRET}', '-H',
                    'x-amz-content-sha256: UNSIGNED-PAYLOAD',
                    f'{self.endpoint}/history{path}', *words], check=check)

    def _reserve_ports(self):
        """The parts of SeaweedFS use sockets in /tmp that are named by port.

        Tests share that folder even if each has its own network namespace.
        """
        for port in filter(None, map(free_base, range(50))):
            lock = os.open(f'/tmp/barnabas-s3-{port}.lock', os.O_CREAT, 0o644)
            self.callback(os.close, lock)
            with contextlib.suppress(BlockingIOError):
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                return port
        raise AssertionError('no ports are free for the S3 server')

    def _await(self, *words):
        def succeeds():
            assert self.process.poll() is None, (
                self.folder / 'log').read_text()[-3000:]
            return self.curl(*words, check=False).returncode == 0
        wait_for(PROGRAM.name, succeeds, START_S)

    def _await_writes(self):
        self._await('/probe', '-X', 'PUT', '-d', 'x' * 5000)

    def _launch(self):
        words = {'weed': self._weed, 'garage': self._garage, 'minio': lambda: [
            'server', f'--address={self.host}:{self.port}', 'data'],
        }[PROGRAM.name]()
        with (self.folder / 'log').open('a') as log:
            self.process = subprocess.Popen(
                [*self._prefix, PROGRAM, *words], cwd=self.folder,
                stdout=log, stderr=log,
                env={'HOME': self.folder, 'AWS_EC2_METADATA_DISABLED': 'true',
                     'MINIO_ROOT_USER': KEY, 'MINIO_ROOT_PASSWORD': SECRET,
                     'MINIO_BROWSER': 'off', 'MINIO_UPDATE': 'off'})

    def _weed(self):
        (self.folder / 'users.json').write_text(json.dumps({'identities': [{
            'name': 'broker', 'actions': ['Admin'],
            'credentials': [{'accessKey': KEY, 'secretKey': SECRET}]}]}))
        flags = {'dir': '.', 'ip': self.host, 'ip.bind': self.host,
                 's3': 'true', 's3.config': 'users.json', 's3.port.iceberg': 0,
                 's3.localSocket': 's3.sock', 'filer.localSocket': 'filer.sock',
                 'master.peers': 'none', 'master.telemetry': 'false',
                 'master.volumeSizeLimitMB': 500, 'volume.max': 100}
        for i, role in enumerate(['s3', 'master', 'volume', 'filer']):
            flags[f'{role}.port'] = self.port + i
            flags[f'{role}.port.grpc'] = self.port + 4 + i
        return ['-logtostderr', 'server',
                *(f'-{name}={value}' for name, value in flags.items())]

    def _garage(self):
        rpc = f'{self.host}:{self.port + 1}'
        settings = {'data_dir': f'{self.folder}/data', 'replication_factor': 1,
                    'metadata_dir': f'{self.folder}/tables',
                    'rpc_bind_addr': rpc, 'rpc_public_addr': rpc,
                    'rpc_secret': SECRET, 's3_api.s3_region': 'us-east-1',
                    's3_api.api_bind_addr': f'{self.host}:{self.port}'}
        (self.folder / 'node.toml').write_text(''.join(
            f'{name} = {value!r}\n' for name, value in settings.items()))
        return ['-c', 'node.toml', 'server']

    def _configure_garage(self):
        garage = [*self._prefix, str(PROGRAM), '-c',
                  str(self.folder / 'node.toml')]
        wait_for('garage', lambda: run([*garage, 'status'],
                                       check=False).returncode == 0, START_S)
        node = output(*garage, 'node', 'id', '-q').partition('@')[0]
        for words in (f'layout assign --zone one --capacity 20G {node}',
                      'layout apply --version 1',
                      f'key import --yes {KEY} {SECRET}',
                      f'key allow --create-bucket {KEY}'):
            run([*garage, *words.split()])
