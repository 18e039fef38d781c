"""Tests that a response arrives although it needs more than the usual time."""

import threading
import unittest
from unittest import mock

import barnabas
from barnabas import _leases, _poller
from barnabas._transfer_timeout import TransferTimeout
from scripted_broker import ASSIGNED, ScriptedCase, records

ATTEMPTS_MAX = 8


def transfer(context, seconds):
    """Takes this time as a slow link would, unless the call ends earlier."""
    ended = threading.Event()
    if context.add_callback(ended.set):
        ended.wait(seconds)


class TransferTimeoutTest(unittest.TestCase):

    def test_it_doubles_up_to_a_bound(self):
        timeout = TransferTimeout()
        timeout.on_call_failed(1, 9)
        self.assertEqual(9, timeout.extend(9))
        timeout.on_call_failed(9, 9)
        self.assertEqual(18, timeout.extend(9))
        for _ in range(2000):
            timeout.on_expired()
        self.assertEqual([528, 600], [timeout.extend(9), timeout.extend(600)])

    def test_it_is_normal_after_a_minute_of_only_quick_transfers(self):
        timeout = TransferTimeout()
        timeout.on_expired()
        for now, quick, expected in ((100, True, 18), (170, False, 18),
                                     (171, True, 18), (230, True, 18),
                                     (231, True, 9)):
            with mock.patch('barnabas._transfer_timeout.time') as clock:
                clock.monotonic.return_value = now
                timeout.on_transferred(quick)
            self.assertEqual(expected, timeout.extend(9))


class SlowLinkTest(ScriptedCase):

    def setUp(self):
        super().setUp()
        self.attempts = 0

    def attempt(self, context, seconds):
        """The last attempt is quick, so that a failing test ends."""
        self.attempts += 1
        if self.attempts < ATTEMPTS_MAX:
            transfer(context, seconds)

    def test_a_consumer_gets_a_slow_frame(self):
        self.assert_gets_a_slow_frame(barnabas.Consumer)

    def test_a_processor_gets_a_slow_frame(self):
        self.assert_gets_a_slow_frame(barnabas.Processor)

    def assert_gets_a_slow_frame(self, kind):
        received = threading.Event()

        def consume(requests, context):
            yield from ({'ready': {'heartbeat_ms': 100}}, ASSIGNED)
            self.attempt(context, 1.4)
            yield records(2, 7)
            while context.is_active() and not received.wait(0.05):
                yield {'heartbeat': {}}
            for request in requests:
                if request.done.confirm:
                    yield {'committed': {}}
        self.broker.Consume = consume
        with kind(self.broker.address, 't', group='g') as client:
            loop = iter(client)
            self.assertEqual(7, next(loop).offset)
            received.set()
        self.assertLess(self.attempts, ATTEMPTS_MAX)

    def test_a_reader_gets_a_slow_response(self):
        def poll(request, context):
            self.attempt(context, 0.4)
            return {'partitions': [{**records(1, 7)['records'],
                                    'next_offset': 8, 'high_watermark': 8}]}
        self.broker.Poll = poll
        self.broker.ListOffsets = lambda request, context: {
            'partitions': [{'log_end': 8, 'high_watermark': 8}]}
        self.enterContext(mock.patch.object(_poller, '_ANSWER_S', 0.02))
        with barnabas.Reader(self.broker.address, 't', end='end') as reader:
            self.assertEqual(7, next(iter(reader)).offset)
        self.assertLess(self.attempts, ATTEMPTS_MAX)

    def test_a_worker_gets_a_slow_record_that_returns_after_its_lease(self):
        leased = False

        def receive(request, context):
            nonlocal leased
            leased = not leased
            if not leased:
                return {}
            self.attempt(context, request.wait_ms / 1000 + 0.3)
            return {'deliveries': [{'token': 'a', 'record': {'offset': 7}}]}
        self.broker.Receive = receive
        self.broker.Settle = lambda request, context: {
            'results': [{}] * len(request.settlements)}
        self.enterContext(mock.patch.multiple(
            _leases, _WAIT_S=0.01, _SILENCE_S=0.1))
        with barnabas.Worker(self.broker.address, 'q') as worker:
            self.assertEqual(7, next(iter(worker)).offset)
        self.assertLess(self.attempts, ATTEMPTS_MAX)


if __name__ == '__main__':
    unittest.main()
