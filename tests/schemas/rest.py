"""Calls the REST API of the schema registry."""

import contextlib
import http.client
import http.server
import json
import threading

from harness.commands import ask


def call(url, method, path, body=None, headers=None):
    """Returns the JSON of the answer, or the number of its error."""
    with contextlib.closing(http.client.HTTPConnection(
            url.removeprefix('http://'), timeout=60)) as connection:
        connection.request(
            method, path, None if body is None else json.dumps(body),
            headers or {'Content-Type': 'application/json'})
        response = connection.getresponse()
        answer = json.load(response)
    if response.status == 200:
        return answer
    assert str(answer['error_code']).startswith(str(response.status)), answer
    return answer['error_code']


@contextlib.contextmanager
def other_registry(answers):
    """Serves the JSON of `answers` by path, and yields its URL."""
    class Handler(http.server.BaseHTTPRequestHandler):

        def do_GET(self):
            path = self.path.partition('?')[0]
            self.send_response(200 if path in answers else 404)
            self.end_headers()
            self.wfile.write(json.dumps(answers.get(path)).encode())

    with http.server.HTTPServer(('127.0.0.1', 0), Handler) as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        try:
            yield f'http://127.0.0.1:{server.server_port}'
        finally:
            server.shutdown()
            thread.join()


def urls():
    return [node['schemaRegistryUrl'] for node in ask('dev status')['nodes']
            if node['schemaRegistryUrl']]


def record(name='R', /, **fields):
    """Returns a schema of Avro. A field is a type, or (type, default)."""
    return json.dumps({'type': 'record', 'name': name, 'fields': [
        {'name': key, 'type': value[0], 'default': value[1]}
        if isinstance(value, tuple) else {'name': key, 'type': value}
        for key, value in fields.items()]}, indent=1)
