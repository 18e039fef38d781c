"""Starts `barnabas console` and calls its API."""

import http.client
import json
import subprocess
import urllib.parse


class Console:
    """A context manager. The console must end without an error."""

    def __init__(self, flags='', tls=None):
        self.process = subprocess.Popen(
            f'barnabas console -q --listen 127.0.0.1:0 {flags}'.split(),
            stdout=subprocess.PIPE, text=True)
        self.address = self.process.stdout.readline().strip()
        assert self.address, 'the console has not started'
        self.url, _, self.key = self.address.partition('#key=')
        self.port = urllib.parse.urlparse(self.url).port
        self._tls = tls

    def __enter__(self):
        return self

    def __exit__(self, *raised):
        self.process.terminate()
        self.process.communicate(timeout=60)
        assert self.process.returncode == 0, self.process.returncode

    def open(self, path, body=None, **headers):
        """Returns the response without reading it."""
        connection = (
            http.client.HTTPSConnection('127.0.0.1', self.port, timeout=100,
                                        context=self._tls) if self._tls else
            http.client.HTTPConnection('127.0.0.1', self.port, timeout=100))
        connection.request('POST', '/api/' + path, json.dumps(body or {}), {
            'Content-Type': 'application/json', 'Connection': 'close',
            'Authorization': 'Bearer ' + self.key} | headers)
        return connection.getresponse()

    def call(self, path, body=None, **headers):
        """Returns the lines of the response."""
        with self.open(path, body, **headers) as response:
            return [json.loads(line) for line in response.read().splitlines()
                    if line]

    def error(self, path, body=None, **headers):
        """Returns "CODE: message", or an empty text."""
        error = self.call(path, body, **headers)[-1].get('error')
        return '{code}: {message}'.format(**error) if error else ''
