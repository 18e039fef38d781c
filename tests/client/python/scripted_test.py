"""Tests the package with a broker whose answers the test chooses."""

import asyncio
import concurrent.futures
import json
import pathlib
import pickle
import socket
import sys
import threading
import unittest
import unittest.mock

import barnabas
from barnabas import ErrorCode
from barnabas._record_batch import portable_crc32c
from scripted_broker import (
    ASSIGNED,
    PATIENCE_S,
    READY,
    ScriptedCase,
    records,
    refusal,
)


class ProducerTest(ScriptedCase):

    def producer(self, *results, **options):
        """Its batches wait for `flush`. They get `results`, then success."""
        left = iter(results)
        self.broker.answer = lambda _: next(left, {})
        return self.enterContext(barnabas.Producer(
            self.broker.address, **{'linger': 100, **options}))

    def send(self, producer, values):
        """Sends a record for each letter. Returns the types of the results."""
        deliveries = [producer.send('t', each, partition=0) for each in values]
        try:
            producer.flush()
        except barnabas.Error as error:
            self.error = error
        kinds = []
        for delivery in deliveries:
            try:
                kinds.append(type(delivery.result(0)).__name__)
            except barnabas.Error as error:
                kinds.append(type(error).__name__)
        return kinds

    def hold_answers(self):
        arrived, release = threading.Event(), threading.Event()
        self.addCleanup(release.set)

        def answer(_):
            arrived.set()
            release.wait()
            return {}
        self.broker.answer = answer
        return arrived, release

    def test_keys_go_to_the_partitions_of_kafka(self):
        rows = pathlib.Path('client/testdata/murmur2.tsv').read_text()
        for row in rows.rstrip().split('\n'):
            key, _, *expected = row.split('\t')
            self.assertEqual(expected, [
                str(barnabas.partition_for_key(bytes.fromhex(key), count))
                for count in (7, 12, 1000)])

    def test_a_batch_is_repeated_unchanged(self):
        producer = self.producer(None, refusal(ErrorCode.NOT_LEADER),
                                 refusal(ErrorCode.DUPLICATE_SEQUENCE))
        self.assertEqual(['Receipt'] * 2, self.send(producer, 'ab'))
        self.send(producer, 'c')
        self.assertEqual([(0, 0, 'ab')] * 3 + [(0, 2, 'c')],
                         self.broker.attempts)

    def test_a_refusal_after_a_lost_answer_is_an_unknown_outcome(self):
        for result in (refusal(ErrorCode.UNKNOWN_PRODUCER_ID),
                       refusal(ErrorCode.BATCH_TOO_LARGE),
                       refusal(ErrorCode.INVALID_RECORD, records=[{}])):
            self.broker.attempts.clear()
            producer = self.producer(None, result)
            self.assertEqual(['OutcomeUnknownError'] * 2,
                             self.send(producer, 'ab'))
            self.assertEqual(['Receipt'], self.send(producer, 'c'))
            self.assertEqual([(0, 0, 'ab')] * 2 + [(1, 0, 'c')],
                             self.broker.attempts)

    def test_a_forgotten_producer_continues_with_a_new_epoch(self):
        producer = self.producer({}, refusal(ErrorCode.UNKNOWN_PRODUCER_ID))
        self.send(producer, 'a')
        self.assertEqual(['Receipt'], self.send(producer, 'b'))
        self.assertEqual([(0, 1, 'b'), (1, 0, 'b')], self.broker.attempts[1:])

    def test_only_refused_records_fail(self):
        producer = self.producer(
            refusal(ErrorCode.INVALID_RECORD, records=[{'index': 1}]),
            refusal(ErrorCode.BATCH_TOO_LARGE))
        self.assertEqual(['Receipt', 'Error', 'Receipt'],
                         self.send(producer, 'abc'))
        self.assertEqual([(0, 0, 'ac'), (0, 0, 'a'), (0, 1, 'c')],
                         self.broker.attempts[1:])
        copy = pickle.loads(pickle.dumps(self.error))
        self.assertEqual((ErrorCode.INVALID_RECORD, 'wait'),
                         (copy.code, copy.hint))

    def test_expiry_tells_refused_from_unanswered(self):
        producer = self.producer(linger=0, delivery_timeout=2)
        self.broker.answer = lambda _: refusal(ErrorCode.NOT_ENOUGH_REPLICAS)
        self.assertEqual(['UnavailableError'], self.send(producer, 'a'))
        self.broker.answer = lambda _: None
        self.assertEqual(['OutcomeUnknownError'], self.send(producer, 'b'))

    def test_a_newer_error_code_is_an_unknown_outcome(self):
        self.assertEqual(['OutcomeUnknownError'],
                         self.send(self.producer(refusal(9999)), 'a'))

    def test_close_raises_an_error_that_nobody_has_seen(self):
        producer = self.producer(refusal(ErrorCode.INVALID_RECORD))
        producer.send('t', 'a')
        self.assertRaisesRegex(barnabas.Error, 'INVALID_RECORD', producer.close)
        self.assertRaisesRegex(barnabas.Error, 'closed', producer.send, 't', '')

    def test_close_with_a_timeout_tells_sent_from_unsent(self):
        producer = self.producer(linger=0)
        arrived, _ = self.hold_answers()
        producer.send('t', 'a')
        self.assertTrue(arrived.wait(PATIENCE_S))
        unsent = producer.send('t', 'b')
        self.assertRaises(TimeoutError, producer.flush, 0)
        self.assertRaises(barnabas.OutcomeUnknownError, producer.close, 0)
        with self.assertRaises(barnabas.Error) as raised:
            unsent.result(0)
        self.assertIs(barnabas.Error, type(raised.exception))

    def test_a_full_buffer_refuses_records(self):
        producer = self.producer(buffer_bytes=500, send_timeout=2)
        _, release = self.hold_answers()
        first = producer.send('t', 'a')
        self.assertRaises(barnabas.BufferFullError, producer.send, 't', 'b')
        release.set()
        first.result()
        self.send(producer, 'c')
        self.assertEqual([(0, 0, 'a'), (0, 1, 'c')], self.broker.attempts)

    def test_a_cancelled_send_sends_nothing(self):
        _, release = self.hold_answers()

        async def main():
            async with barnabas.AsyncProducer(self.broker.address,
                                              buffer_bytes=500) as producer:
                await producer.send('t', 'a')
                with self.assertRaises(asyncio.TimeoutError):
                    await asyncio.wait_for(producer.send('t', 'b'), 0.05)
                release.set()
                await (await producer.send('t', 'c'))
        asyncio.run(main())
        self.assertEqual([(0, 0, 'a'), (0, 1, 'c')], self.broker.attempts)

    def test_a_resuming_producer_leaves_no_gap(self):
        producer = self.producer(producer_id=7)
        self.broker.answer = lambda values: refusal(
            ErrorCode.INVALID_RECORD, records=[{'index': values.index('b')}]
        ) if 'b' in values else {}
        self.assertRaisesRegex(ValueError, 'resume', self.send, producer, 'a')
        self.assertEqual([2**31 - 1], producer.resume('t'))
        self.assertEqual(['Receipt', 'Error', 'Error'],
                         self.send(producer, 'abc'))
        self.assertEqual((0, 0, 'b'), self.broker.attempts[-1])
        self.assertRaisesRegex(barnabas.Error, 'earlier record', self.send,
                               producer, 'd')

    def test_bad_records_do_not_stop_the_producer(self):
        producer = self.producer(buffer_bytes=1000)
        for kind, fields in (
                (TypeError, {'key': 1}), (TypeError, {'headers': {1: 'a'}}),
                (ValueError, {'timestamp_ms': 1.5}),
                (ValueError, {'partition': -1}),
                (barnabas.Error, {'key': bytes(1000)})):
            self.assertRaises(kind, producer.send, 't', 'a', **fields)
        self.assertEqual(['Receipt'], self.send(producer, 'a'))

    def test_tasks_keep_their_order_while_they_wait(self):
        values = [letter * size for letter, size in zip(
            'abcdefgh', (1, 300, 1, 1, 300, 1, 300, 1), strict=True)]

        async def main():
            async with barnabas.AsyncProducer(self.broker.address,
                                              buffer_bytes=1000) as producer:
                await asyncio.gather(*[producer.send('t', each)
                                       for each in values])
        asyncio.run(main())
        self.assertEqual(''.join(values),
                         ''.join(each for *_, each in self.broker.attempts))

    @unittest.mock.patch('barnabas._sender.NOT_FOUND_S', 0.1)
    def test_tasks_share_the_failure_to_find_a_topic(self):
        self.broker.DescribeTopics = unittest.mock.Mock(return_value={
            'topics': [refusal(ErrorCode.UNKNOWN_TOPIC)]})

        async def main():
            async with barnabas.AsyncProducer(self.broker.address) as producer:
                return await asyncio.gather(
                    *[producer.send('t', '') for _ in range(100)],
                    return_exceptions=True)
        self.assertEqual({barnabas.NotFoundError},
                         set(map(type, asyncio.run(main()))))
        self.assertLess(self.broker.DescribeTopics.call_count, 20)

    def test_callbacks_get_each_result_before_flush_returns(self):
        producer = self.producer(
            refusal(ErrorCode.INVALID_RECORD, records=[{'index': 1}]),
            refusal(ErrorCode.BATCH_TOO_LARGE), {'base_offset': 5},
            {'base_offset': 6})
        found = {}

        def note(delivery):
            error = delivery.exception()
            found[delivery] = error.code if error else delivery.result().offset
        sent = [producer.send('t', each, on_delivery=note) for each in 'abc']
        producer.flush()
        self.assertEqual([5, ErrorCode.INVALID_RECORD, 6],
                         [found[each] for each in sent])

    def test_flush_raises_the_exception_of_a_callback(self):
        producer = self.producer()
        for kind, callback in ((KeyError, {}.pop), (TypeError, asyncio.sleep),
                               (RuntimeError, lambda _: producer.flush()),
                               (SystemExit, sys.exit)):
            with self.assertLogs('barnabas', 'ERROR'):
                producer.send('t', 'a', on_delivery=callback)
                self.assertRaises(kind, producer.flush)

    def test_a_callback_can_send_while_the_buffer_is_full(self):
        producer = self.producer(buffer_bytes=500, send_timeout=5)
        producer.send('t', 'a', on_delivery=lambda _: [
            producer.send('t', each, on_delivery=repr) for each in 'bc'])
        producer.flush()
        producer.flush()
        self.assertEqual('abc',
                         ''.join(each for *_, each in self.broker.attempts))

    def test_callbacks_of_asyncio_run_in_the_event_loop(self):
        async def main():
            called = asyncio.Queue()
            async with barnabas.AsyncProducer(self.broker.address) as producer:
                await producer.send('t', 'a', on_delivery=lambda _: (
                    called.put_nowait(threading.current_thread())))
                return await asyncio.wait_for(called.get(), PATIENCE_S)
        self.assertIs(threading.current_thread(), asyncio.run(main()))

    def test_a_failure_is_logged_without_a_flush(self):
        producer = self.producer(refusal(ErrorCode.INVALID_RECORD), linger=0)
        logged = threading.Event()
        with unittest.mock.patch('barnabas._sender.LOG') as log:
            log.warning.side_effect = lambda *_: logged.set()
            delivery = producer.send('t', 'a')
            self.assertTrue(logged.wait(PATIENCE_S))
        self.assertIn(str(delivery.exception()), log.warning.call_args.args[1])

    def test_an_attempt_ends_when_the_partition_has_a_new_leader(self):
        producer = self.producer(linger=0, request_timeout=2 * PATIENCE_S)
        arrived, _ = self.hold_answers()
        delivery = producer.send('t', 'a')
        self.assertTrue(arrived.wait(PATIENCE_S))
        self.broker.answer = lambda _: {}
        self.broker.topic = {'partitions': [{'leader': 2, 'leader_epoch': 1}]}
        delivery.result(PATIENCE_S)
        self.assertEqual([(0, 0, 'a')] * 2, self.broker.attempts)

    @unittest.mock.patch('barnabas._sender.NOT_FOUND_S', 0.1)
    def test_a_broker_that_lags_does_not_bring_back_a_deleted_topic(self):
        self.broker.topic = {'id': 'new', 'partitions': [{'leader': 1}]}
        producer = self.producer()
        producer.send('t', 'a')
        self.broker.topic = {'id': 'old', 'partitions': [{'leader': 1}] * 2}
        self.broker.metadata_version -= 1
        self.assertRaises(barnabas.NotFoundError, producer.send, 't', 'b',
                          partition=1)

    def test_serializers_are_not_called_for_none(self):
        producer = self.producer(value_serializer=json.dumps,
                                 key_serializer=str.upper)
        producer.send('t', [1])
        producer.send('t', None, key='k')
        self.assertRaises(TypeError, producer.send, 't', {1})
        producer.flush()
        self.assertEqual([(0, 0, '[1]')], self.broker.attempts)

    def test_a_missing_codec_names_the_pip_command(self):
        with unittest.mock.patch.dict(sys.modules, zstandard=None):
            self.assertRaisesRegex(barnabas.Error, 'pip install zstandard',
                                   self.producer, compression='zstd')
        self.assertRaisesRegex(ValueError, "'gzip'", self.producer,
                               compression='zip')

    def test_the_portable_checksum_equals_the_definition(self):
        self.assertEqual(0xe3069283, portable_crc32c(b'123456789'))
        data, state = bytes(range(256)) * 5, 0xffffffff
        for length, byte in enumerate(data):
            self.assertEqual(state ^ 0xffffffff, portable_crc32c(data[:length]))
            state ^= byte
            for _ in range(8):
                state = state >> 1 ^ 0x82f63b78 * (state & 1)


class ConsumerTest(ScriptedCase):

    def consumer(self, *streams, **options):
        self.broker.streams = list(streams)
        return self.enterContext(barnabas.Consumer(
            self.broker.address, 't', group='g', **options))

    def test_a_caught_exception_leaves_its_record_to_the_next_loop(self):
        consumer = self.consumer([READY, records(1, 3, 5, 9)])
        with self.assertRaises(KeyError):
            for record in consumer:
                if record.offset == 5:
                    raise KeyError
        self.assertEqual(5, next(iter(consumer)).offset)
        consumer.close()
        self.assertEqual({(1, 5)}, set(self.broker.done.queue))

    def test_a_silent_broker_is_replaced(self):
        changes = []
        consumer = self.consumer(
            [{'ready': {'heartbeat_ms': 700}}, ASSIGNED],
            [READY, ASSIGNED, records(2, 0)], on_rebalance=changes.append)
        with self.assertLogs('barnabas', 'WARNING'):
            self.assertEqual(1, len(list(consumer.records(limit=1))))
        self.assertEqual([[], [('t', 0)], []], [each.lost for each in changes])
        self.assertIn('silent', changes[1].reason)
        first, second = (each.consumer_id for each in self.broker.openings)
        self.assertTrue(first and first == second)

    def test_records_of_a_lost_partition_are_dropped(self):
        handling = threading.Event()

        def first_stream():
            yield from (READY, ASSIGNED, records(2, 0, 1))
            handling.wait(PATIENCE_S)
            yield {'sequence': 3, 'assignment': {'lost': [{'topic': 't'}]}}
        consumer = self.consumer(first_stream(), [READY, records(1, 7)])
        loop = iter(consumer)
        self.assertEqual(0, next(loop).offset)
        handling.set()
        self.assertRaises(barnabas.CommitError, consumer.commit)
        self.assertEqual(7, next(loop).offset)

    @unittest.mock.patch('barnabas._member._PROGRESS_S', 0)
    def test_a_slow_loop_commits_within_a_frame(self):
        loop = iter(self.consumer([READY, records(1, 0, 1, 2)]))
        self.assertEqual([0, 1], [next(loop).offset, next(loop).offset])
        self.assertEqual((1, 1), self.broker.done.get(timeout=PATIENCE_S))

    def test_a_refused_commit_raises_also_on_close(self):
        self.broker.commit_result = refusal(ErrorCode.STALE_MEMBER_EPOCH)
        consumer = self.consumer([READY, records(1, 0)])
        next(iter(consumer))
        self.assertRaises(barnabas.CommitError, consumer.commit)
        self.assertRaises(barnabas.CommitError, consumer.close)

    def test_a_callback_that_raises_is_called_again(self):
        missing = {}
        consumer = self.consumer([READY, ASSIGNED, records(2, 0)],
                                 on_rebalance=lambda _: missing['key'])
        for _ in range(2):
            self.assertRaises(KeyError, next, iter(consumer))
        missing['key'] = 1
        self.assertEqual(0, next(iter(consumer)).offset)

    def test_an_error_of_a_partition_is_raised_once(self):
        consumer = self.consumer([
            READY, {'sequence': 1, 'records': refusal(ErrorCode.LOG_TRUNCATED)},
            records(2, 4)])
        self.assertRaisesRegex(barnabas.Error, 'LOG_TRUNCATED', list, consumer)
        self.assertEqual(4, next(iter(consumer)).offset)

    def test_reconnecting_ends(self):
        failed = {'failed': {'code': ErrorCode.OVERLOADED}}
        consumer = self.consumer(*[[READY, {'heartbeat': {}}, failed]] * 50,
                                 reconnect_timeout=0.2)
        self.assertRaisesRegex(barnabas.UnavailableError, 'OVERLOADED', list,
                               consumer)

    def test_stop_from_another_thread_ends_a_waiting_loop(self):
        consumer = self.consumer([READY, ASSIGNED])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            loop = pool.submit(list, consumer)
            self.broker.done.get(timeout=PATIENCE_S)
            consumer.stop()
            self.assertEqual([], loop.result(PATIENCE_S))

    def test_a_cancelled_handler_commits_only_earlier_records(self):
        self.broker.streams = [[READY, ASSIGNED, records(2, 0, 1, 2)]]
        changes = asyncio.Queue()

        async def main():
            async with barnabas.AsyncConsumer(
                    self.broker.address, 't', group='g',
                    on_rebalance=changes.put) as consumer:
                async for record in consumer:
                    if record.offset == 1:
                        asyncio.current_task().cancel()
                        await asyncio.Event().wait()
        self.assertRaises(asyncio.CancelledError, asyncio.run, main())
        self.assertEqual({(1, 0), (2, 1)}, set(self.broker.done.queue))
        self.assertEqual(2, changes.qsize())

    def test_a_wrong_address_does_not_look_like_an_empty_topic(self):
        with socket.socket() as unused:
            unused.bind(('127.0.0.1', 0))
            address = '127.0.0.1:%d' % unused.getsockname()[1]
            with barnabas.Consumer(address, 't', group='g',
                                   reconnect_timeout=0.5) as consumer:
                self.assertRaisesRegex(barnabas.UnavailableError, address, list,
                                       consumer.records(timeout=0))


class ReaderTest(ScriptedCase):

    def test_a_leader_that_is_cut_off_does_not_look_like_an_idle_topic(self):
        polls = []

        def poll(request, _):
            """Like a real leader, it refuses only the calls that wait."""
            polls.append(request.wait_ms)
            if len(polls) == 50:
                return {'partitions': [refusal(ErrorCode.INVALID_REQUEST)]}
            return {'partitions': [refusal(ErrorCode.LEADER_NOT_AVAILABLE)
                                   if request.wait_ms else {}]}
        self.broker.Poll = poll
        self.broker.ListOffsets = lambda *_: {'partitions': [{}]}
        with barnabas.Reader(self.broker.address, 't',
                             reconnect_timeout=0.5) as reader:
            self.assertRaisesRegex(barnabas.UnavailableError,
                                   'LEADER_NOT_AVAILABLE', list, reader)


class AdminTest(ScriptedCase):

    def test_a_change_without_an_answer_is_not_repeated(self):
        with barnabas.Admin(self.broker.address) as admin:
            self.assertRaises(barnabas.OutcomeUnknownError,
                              admin.create_topic, 't')
        self.assertEqual(1, self.broker.creations)

    def test_an_old_broker_is_reported(self):
        with barnabas.Admin(self.broker.address) as admin:
            self.assertRaisesRegex(barnabas.Error, 'upgrade', admin.list_groups)

    def test_no_partitions_do_not_mean_all(self):
        with barnabas.Admin(self.broker.address) as admin:
            self.assertRaises(ValueError, admin.delete_offsets, 'g', 't',
                              partitions=[])

    def test_malformed_addresses_are_refused(self):
        for bad in ('', [], 'localhost', 'localhost:0', 'localhost:65536'):
            self.assertRaisesRegex(ValueError, 'HOST:PORT', barnabas.Admin, bad)

    def test_asyncio_has_all_methods(self):
        for name in ('Admin', 'Producer', 'Consumer', 'Reader'):
            self.assertEqual(*(
                [each for each in dir(getattr(barnabas, kind + name))
                 if not each.startswith('_')] for kind in ('', 'Async')))


if __name__ == '__main__':
    unittest.main(verbosity=2)
