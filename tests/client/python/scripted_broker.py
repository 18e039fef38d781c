"""A broker whose answers a test chooses."""

import concurrent.futures
import queue
import unittest

import grpc
from barnabas._api import message_class

PATIENCE_S = 60


def refusal(code, **fields):
    return {'error': {'code': code, 'message': 'no', 'hint': 'wait', **fields}}


def records(sequence, *offsets, partition=0):
    return {'sequence': sequence, 'records': {
        'topic': 't', 'partition': partition, 'structured': {'records': [
            {'offset': offset, 'value': b'%d' % offset}
            for offset in offsets]}}}


def summary(request):
    kind = request.WhichOneof('frame')
    if kind == 'done':
        return (kind, request.done.sequence, request.done.next_offset)
    if kind == 'release':
        return (kind, request.release.sequence)
    if kind == 'commit':
        return (kind, *(each.offset for each in request.commit.offsets))
    return (request.control.WhichOneof('action'),
            *(each.partition for each in request.control.partitions))


# From a broker without `has_controls`.
READY = {'ready': {'heartbeat_ms': 60_000}}
ASSIGNED = {'sequence': 1, 'assignment': {'assigned': [{'topic': 't'}]}}


class ScriptedBroker(grpc.GenericRpcHandler):
    """Leads the one partition of every topic."""

    def __init__(self):
        # Returns the result for the values of a batch, or None to lose it.
        self.answer = lambda values: {}
        # Epoch, sequence and values of each attempt.
        self.attempts = []
        # The frames of each Consume stream.
        self.streams = []
        # The requests after those frames.
        self.done = queue.Queue()
        self.later = []
        self.commit_result = {}
        self.creations = 0
        self.metadata_version = 5
        self.topic = {'partitions': [{'leader': 1}]}
        # The `open` frame of each Consume stream.
        self.openings = []
        # The headers of each call.
        self.headers = []
        self.server = grpc.server(concurrent.futures.ThreadPoolExecutor(8),
                                  handlers=[self])
        self.port = self.server.add_insecure_port('127.0.0.1:0')
        self.address = f'127.0.0.1:{self.port}'
        self.server.start()

    def service(self, details):
        self.headers.append(dict(details.invocation_metadata))
        # Process has the messages of Consume.
        name = details.method.split('/')[-1].replace('Process', 'Consume')
        if not hasattr(self, name):
            return None
        make = (grpc.stream_stream_rpc_method_handler if name == 'Consume'
                else grpc.unary_unary_rpc_method_handler)
        response = message_class(name + 'Response')
        return make(getattr(self, name),
                    message_class(name + 'Request').FromString,
                    lambda fields: response(**fields).SerializeToString())

    def GetServerInfo(self, request, context):
        return {'node_id': 1, 'role': 'ROLE_BROKER'}

    def DescribeCluster(self, request, context):
        return {'brokers': [{
            'id': 1, 'state': 'BROKER_STATE_RUNNING', 'endpoints': [{
                'listener': 'client', 'host': '127.0.0.1',
                'port': self.port}]}]}

    def DescribeTopics(self, request, context):
        return {'metadata_version': self.metadata_version, 'topics': [
            {'topic': {'name': topic.name, **self.topic}}
            for topic in request.topics]}

    def InitProducer(self, request, context):
        return {'producer_id': 7, 'producer_epoch': (
            request.producer_epoch + request.HasField('producer_id'))}

    def DescribeProducer(self, request, context):
        return {'known': True, 'last_sequence': 2**31 - 2}

    def CreateTopics(self, request, context):
        self.creations += 1
        context.abort(grpc.StatusCode.UNAVAILABLE, 'connection lost')

    def Produce(self, request, context):
        [batch] = request.batches
        values = ''.join(r.value.decode() for r in batch.structured.records)
        self.attempts.append((batch.producer.producer_epoch,
                              batch.producer.base_sequence, values))
        result = self.answer(values)
        if result is None:
            context.abort(grpc.StatusCode.UNAVAILABLE, 'connection lost')
        return {'results': [result]}

    def Consume(self, requests, context):
        self.openings.append(next(requests).open)
        stream = self.streams.pop(0)
        # A function gets the requests, and plays a part of the conversation.
        yield from stream(requests) if callable(stream) else stream
        for request in requests:
            self.later.append(summary(request))
            self.done.put((request.done.sequence, request.done.next_offset))
            if request.done.confirm:
                yield {'committed': self.commit_result}


class ScriptedCase(unittest.TestCase):

    def setUp(self):
        self.broker = ScriptedBroker()
        self.addCleanup(lambda: self.broker.server.stop(None).wait())
