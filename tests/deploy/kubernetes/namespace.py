"""A temporary Kubernetes namespace, and the kubectl processes that use it."""

import contextlib
import json
import re
import secrets
import subprocess
import threading

from harness.commands import wait_for

TIMEOUT_S = 300


def run(*command, stdin='', check=True):
    done = subprocess.run(command, input=stdin, text=True, capture_output=True,
                          timeout=TIMEOUT_S)
    assert not check or done.returncode == 0, (
        f'{command} ended with {done.returncode}: {done.stdout}{done.stderr}')
    return done


class Stream:
    """Collects the output of a process that runs in the background."""

    def __init__(self, command, on_line):
        self.lines = []
        self._process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, errors='replace')
        self._reader = threading.Thread(target=self._read, args=[on_line])
        self._reader.start()

    def _read(self, on_line):
        with self._process:
            for line in self._process.stdout:
                self.lines.append(line)
                if on_line:
                    on_line(line)

    def text(self):
        return ''.join(self.lines)

    def has_ended(self):
        return not self._reader.is_alive()

    def close(self):
        self._process.kill()
        self._reader.join()


class Namespace:
    """Exists within `with`, and admits only restricted pods."""

    def __init__(self):
        self.name = f'barnabas-test-{secrets.token_hex(3)}'
        self._streams = contextlib.ExitStack()

    def __enter__(self):
        self.kubectl('create', '-f', '-', stdin=json.dumps({
            'apiVersion': 'v1', 'kind': 'Namespace',
            'metadata': {'name': self.name, 'labels': {
                'pod-security.kubernetes.io/enforce': 'restricted'}}}))
        return self

    def __exit__(self, kind, error, traceback):
        self._streams.close()
        if error:
            print(self.kubectl('get', 'events,pods,pvc', check=False).stdout)
            for pod in self.kubectl(
                    'get', 'pods', '--field-selector=status.phase=Failed',
                    '-o', 'name', check=False).stdout.split():
                print(self.kubectl('logs', pod, check=False).stdout)
        self.kubectl('delete', 'namespace', self.name, '--wait=false')
        self.kubectl('delete', 'pods', '--all', '--now', '--wait=false')

    def kubectl(self, *words, **options):
        return run('kubectl', '-n', self.name, *words, **options)

    def get(self, *words):
        return json.loads(self.kubectl('get', *words, '-o', 'json').stdout)

    def barnabas(self, *words):
        """Runs the command line in a ready broker, and returns its JSON."""
        def connect():
            done = self.kubectl('exec', 'svc/barnabas', '--', 'barnabas',
                                *words, '-o', 'json', check=False)
            # On a loaded machine, the TLS handshake can time out.
            if '"message":"cannot reach ' in done.stderr:
                print(done.stderr)
                return None
            return done
        done = wait_for(f'a connection for {words}', connect, TIMEOUT_S)
        assert done.returncode == 0, (
            f'{words} ended with {done.returncode}: {done.stdout}{done.stderr}')
        return json.loads(done.stdout)

    def stream(self, *words, on_line=None):
        stream = Stream(['kubectl', '-n', self.name, *words], on_line)
        self._streams.callback(stream.close)
        return stream

    def forward(self, pod, ports):
        """Returns the stream of a port-forward and its local port."""
        stream = self.stream('port-forward', pod, ports)
        wait_for('a port-forward', lambda: stream.lines or stream.has_ended(),
                 TIMEOUT_S)
        started = re.search(r'Forwarding from \S+:(\d+)', stream.text())
        if not started:
            stream.close()
            raise ConnectionError(f'no port-forward to {pod}: {stream.text()}')
        return stream, int(started[1])
