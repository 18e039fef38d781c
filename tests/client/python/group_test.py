"""Tests what a consumer sends to a scripted broker that has controls."""

import asyncio
import concurrent.futures
import threading
import time
import unittest

import barnabas
import live_cluster
from barnabas import ErrorCode
from harness.commands import wait_for
from scripted_broker import (
    ASSIGNED,
    PATIENCE_S,
    READY,
    ScriptedCase,
    records,
    refusal,
    summary,
)

FIRST, SECOND = ('t', 0), ('t', 1)
BEGIN = [
    {'ready': {'heartbeat_ms': 60_000, 'has_controls': True}},
    {'sequence': 1, 'assignment': {'assigned': [
        {'topic': 't'}, {'topic': 't', 'partition': 1}]}}]


def revoked(sequence):
    return {'sequence': sequence, 'assignment': {'revoked': [{'topic': 't'}]}}


class GroupTest(ScriptedCase):

    def setUp(self):
        super().setUp()
        self.requests = []

    def consumer(self, *streams, **options):
        self.broker.streams = list(streams)
        return self.enterContext(barnabas.Consumer(
            self.broker.address, 't', group='g', **options))

    def read_until(self, requests, kind):
        for request in requests:
            self.requests.append(summary(request))
            if self.requests[-1][0] == kind:
                return

    def sent_by(self, consumer):
        """Closes it. Returns its requests after the `done` of BEGIN."""
        consumer.close()
        return (self.requests + self.broker.later)[1:]

    def later(self, consumer, *frames):
        """Returns a stream, and a function that lets `frames` arrive."""
        go = threading.Event()
        self.addCleanup(go.set)

        def rest():
            go.wait(PATIENCE_S)
            yield from frames

        def arrive(condition):
            go.set()
            stream = consumer()._slot.get().connection.stream
            wait_for('the frames', lambda: condition(stream),
                     live_cluster.PATIENCE_S, brief=True)
        return rest(), arrive

    def test_a_revocation_overtakes_records(self):
        rest, arrive = self.later(lambda: consumer, revoked(5))
        events = []
        consumer = self.consumer(
            (frame for part in (
                BEGIN, [records(2, 0, 1, 2), records(3, 7, partition=1),
                        records(4, 3)], rest) for frame in part),
            on_revoked=events.append)
        for record in consumer.records(limit=2):
            events.append(record.offset)
            if record.offset == 0:
                arrive(lambda stream: stream.changes)
        self.assertEqual([], list(consumer.records(timeout=0)))
        self.assertEqual([0, [FIRST], 7], events)
        self.assertEqual([('done', 2, 1), ('release', 5), ('done', 2, 0),
                          ('done', 3, 0), ('done', 4, 0), ('done', 5, 0)],
                         self.sent_by(consumer)[:6])

    def test_an_older_broker_gets_no_release(self):
        consumer = self.consumer([READY, ASSIGNED, records(2, 0, 1), revoked(3),
                                  records(4, 7, partition=1)])
        self.assertEqual([0, 1, 7],
                         [each.offset for each in consumer.records(limit=3)])
        self.assertEqual({'done'}, {each[0] for each in self.sent_by(consumer)})

    def test_an_older_broker_refuses_new_features(self):
        consumer = self.consumer([READY, ASSIGNED, records(2, 0)])
        next(iter(consumer))
        self.assertRaisesRegex(barnabas.Error, 'upgrade', consumer.pause)
        self.assertRaisesRegex(barnabas.Error, 'upgrade', consumer.seek, 0)
        consumer = self.consumer([READY, ASSIGNED, records(2, 0)],
                                 auto_commit=False)
        self.assertRaisesRegex(barnabas.Error, 'upgrade', next, iter(consumer))

    def test_no_record_begins_during_a_hold(self):
        rest, arrive = self.later(lambda: consumer, {'hold': {'held': True}})
        consumer = self.consumer(frame for part in (
            BEGIN, [records(2, 0, 1)], rest) for frame in part)
        loop = iter(consumer)
        next(loop)
        arrive(lambda stream: not stream.readable_until())
        with concurrent.futures.ThreadPoolExecutor() as pool:
            second = pool.submit(next, loop, None)
            self.assertRaises(TimeoutError, second.result, 0.3)
            consumer.stop()
        self.assertIsNone(second.result())

    def test_no_record_begins_after_a_session_timeout_of_silence(self):
        taken = threading.Event()
        self.addCleanup(taken.set)

        def first(_):
            yield from ({'ready': {'heartbeat_ms': 1000}}, ASSIGNED,
                        records(2, 0, 1))
            while not taken.wait(0.1):
                yield {'heartbeat': {}}
        consumer = self.consumer(first, [READY, records(1, 7)],
                                 session_timeout=1)
        loop = iter(consumer)
        next(loop)
        taken.set()
        stream = consumer._slot.get().connection.stream
        wait_for('silence', lambda: stream.readable_until() < time.monotonic(),
                 live_cluster.PATIENCE_S, brief=True)
        self.assertEqual(7, next(loop).offset)

    def test_a_seek_skips_records_up_to_its_answer(self):
        def stream(requests):
            yield from (*BEGIN, records(2, 0, 1, 2))
            self.read_until(requests, 'seek')
            yield from (records(3, 3), records(4, 7, partition=1),
                        {'controlled': {}}, records(5, 40))
        consumer, seen = self.consumer(stream), []
        for record in consumer.records(limit=4):
            seen.append(record.offset)
            if record.offset == 1:
                consumer.seek(40, [FIRST])
        self.assertEqual([0, 1, 7, 40], seen)
        self.assertEqual([('done', 2, 1), ('seek', 0), ('done', 2, 0)],
                         self.sent_by(consumer)[:3])

    def test_a_pause_that_crosses_a_revocation_commits_nothing_skipped(self):
        def stream(requests):
            yield from (*BEGIN, records(2, 0, 1))
            self.read_until(requests, 'pause')
            yield from (revoked(3),
                        {'controlled': refusal(ErrorCode.STALE_MEMBER_EPOCH)},
                        records(4, 7, partition=1))
        consumer = self.consumer(stream)
        for record in consumer.records(limit=2):
            if record.partition == 0:
                consumer.pause([FIRST])
        self.assertEqual([], consumer.paused)
        self.assertEqual(
            [('done', 2, 1), ('pause', 0), ('release', 3), ('done', 2, 0)],
            self.sent_by(consumer)[:4])

    def test_partitions_of_others_cannot_be_controlled(self):
        consumer = self.consumer([*BEGIN, records(2, 0)])
        self.assertRaisesRegex(barnabas.Error, 'on_assigned', consumer.seek, 0)
        next(iter(consumer))
        self.assertRaisesRegex(barnabas.Error, 't/2', consumer.pause,
                               [('t', 2)])
        self.assertRaisesRegex(ValueError, 'auto_commit', consumer.commit,
                               offsets={FIRST: 1})

    def test_manual_commits_come_before_the_release(self):
        def stream(requests):
            yield from (*BEGIN, records(2, 0, 1))
            self.read_until(requests, 'commit')
            yield {'committed': refusal(ErrorCode.STALE_MEMBER_EPOCH)}
            yield revoked(3)
            self.read_until(requests, 'commit')
            yield from ({'committed': {}}, records(4, 7, partition=1))

        async def main():
            async def on_revoked(partitions):
                if FIRST in partitions:
                    await consumer.commit()
            async with barnabas.AsyncConsumer(
                    self.broker.address, 't', group='g', auto_commit=False,
                    on_revoked=on_revoked) as consumer:
                async for record in consumer.records(limit=3):
                    if record.offset == 1:
                        with self.assertRaises(barnabas.CommitError):
                            await consumer.commit(offsets={FIRST: 1})
        self.broker.streams = [stream]
        asyncio.run(main())
        self.assertEqual(
            [('commit', 1), ('commit', 2), ('release', 3)],
            [each for each in self.requests + self.broker.later
             if each[0] != 'done'])

    def test_a_deserializer_fails_at_its_record_until_a_seek(self):
        def stream(requests):
            yield from (*BEGIN, records(2, 0, 1, 2))
            self.read_until(requests, 'seek')
            yield from ({'controlled': {}}, records(3, 2))
        consumer = self.consumer(
            stream, value_deserializer={b'0': 'a', b'2': 'c'}.__getitem__)
        self.assertEqual('a', next(consumer.batches())[0].value)
        for _ in range(2):
            with self.assertRaises(barnabas.DeserializationError) as raised:
                list(consumer)
            self.assertEqual(b'1', raised.exception.record.value)
        consumer.seek(2, [FIRST])
        self.assertEqual('c', next(iter(consumer)).value)

    def test_inputs_are_not_committed_after_an_output_has_failed(self):
        self.broker.answer = lambda values: (
            refusal(ErrorCode.INVALID_RECORD) if '2' in values else {})
        producer = self.enterContext(barnabas.Producer(self.broker.address,
                                                       linger=100))
        consumer = self.consumer(
            [*BEGIN, records(2, 0, 1), records(3, 2), records(4, 3)],
            outputs=[producer])
        for _ in range(2):
            with self.assertRaisesRegex(barnabas.CommitError, 'output'):
                for record in consumer:
                    # The callback sees the error, so `flush` would not raise.
                    producer.send('t', record.value,
                                  on_delivery=barnabas.Delivery.exception)
        self.assertRaises(barnabas.CommitError, consumer.commit)
        self.assertRaises(barnabas.CommitError, consumer.close)
        self.assertEqual(('done', 2, 0), self.sent_by(consumer)[-1])


if __name__ == '__main__':
    unittest.main(verbosity=2)
