"""Sends single calls of gRPC, REST and Kafka's protocol, without retries."""

import contextlib
import dataclasses
import glob
import http.client
import json
import os
import pathlib
import queue
import re
import ssl
import subprocess

import grpc
from google.protobuf import descriptor_pb2, json_format, message_factory
from kafka.answers import errors

PATIENCE_S = 30
# Without a call, grpcio 1.51 reads its connections only every 5 s. Several idle
# channels then answer pings too late, and the servers close them.
os.environ['GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS'] = '100'


def _load_methods():
    path = pathlib.Path(os.environ['TEST_TMPDIR'], 'descriptors')
    subprocess.run(
        ['protoc', '-Iproto', '-I/usr/include', '--include_imports', '-o', path,
         *glob.glob('proto/barnabas/**/*.proto', recursive=True)], check=True)
    files = descriptor_pb2.FileDescriptorSet.FromString(path.read_bytes()).file
    types = message_factory.GetMessages(files)
    return {method.name: (f'/{file.package}.{service.name}/{method.name}',
                          types[method.input_type[1:]],
                          types[method.output_type[1:]])
            for file in files for service in file.service
            for method in service.method}


# Path, request type and response type, by the name of the method.
METHODS = _load_methods()


@dataclasses.dataclass
class Reply:
    # Everything that the caller has received.
    text: str = ''
    # The names of all errors, at any depth.
    errors: set = dataclasses.field(default_factory=set)
    # The response, or the last frame.
    message: object = dataclasses.field(default=None, repr=False)

    def add(self, message):
        text = str(json_format.MessageToDict(
            message, preserving_proto_field_name=True))
        self.message = message
        self.text += text
        self.errors.update(re.findall(r'ERROR_CODE_(\w+)', text))

    def fail(self, error):
        trailers = dict(error.trailing_metadata())
        self.text += f'{error.details()} {trailers}'
        self.errors.add(trailers.get('barnabas-error-code', error.code().name))


class Stream:
    """A call with many requests or responses."""

    def __init__(self, client, method):
        path, self._type, response = METHODS[method]
        self._requests = queue.SimpleQueue()
        self._call = client.channel.stream_stream(
            path, None, response.FromString)(
                iter(self._requests.get, None), PATIENCE_S, client.headers)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._call.cancel()
        self._requests.put(None)

    def send(self, **fields):
        self._requests.put(self._type(**fields).SerializeToString())

    def read(self, field=None):
        """Reads up to a frame with `field`, an error or the end.

        Returns what has arrived since the last call.
        """
        reply = Reply()
        try:
            for frame in self._call:
                reply.add(frame)
                if reply.errors or field in (
                        each.name for each, _ in frame.ListFields()):
                    break
        except grpc.RpcError as error:
            reply.fail(error)
        return reply


@dataclasses.dataclass
class Client:
    channel: grpc.Channel
    headers: tuple = ()

    def attempt(self, method, /, **fields):
        path, request, response = METHODS[method]
        reply = Reply()
        try:
            reply.add(self.channel.unary_unary(path, None, response.FromString)(
                request(**fields).SerializeToString(), PATIENCE_S,
                self.headers))
        except grpc.RpcError as error:
            reply.fail(error)
        return reply

    def call(self, method, /, **fields):
        """Returns the response, which must have no error."""
        reply = self.attempt(method, **fields)
        assert not reply.errors, (method, reply)
        return reply.message

    def open(self, method, *frames):
        stream = Stream(self, method)
        for frame in frames:
            stream.send(**frame)
        return stream


@dataclasses.dataclass
class RestClient:
    """Calls the schema registry. An error is Confluent's number, as text."""

    address: str
    context: ssl.SSLContext
    headers: tuple = ()

    def attempt(self, route, /, body=None, query='', **words):
        """`words` replace the letters of a route such as "GET /config/S"."""
        method, pattern = route.split()
        path = '/'.join(str(words.get(part, part))
                        for part in pattern.split('/'))
        with contextlib.closing(http.client.HTTPSConnection(
                self.address, timeout=PATIENCE_S,
                context=self.context)) as connection:
            connection.request(
                method, path + query, body and json.dumps(body),
                {'Content-Type': 'application/json', **dict(self.headers)})
            response = connection.getresponse()
            text = response.read().decode()
        reply = Reply(text, message=json.loads(text))
        if response.status != 200:
            number = str(reply.message['error_code'])
            assert number.startswith(str(response.status)), reply
            reply.errors.add(number)
        return reply


def kafka_reply(response):
    text = str(response)
    codes = re.findall(r"'(?:partition_)?error_code': (-?[1-9]\d*)", text)
    return Reply(text, {errors.name(int(code)) for code in codes}, response)
