"""Tests what workers send to brokers whose answers the test chooses."""

import asyncio
import collections
import json
import logging
import subprocess
import sys
import threading
import unittest

import barnabas
import grpc
from barnabas import ErrorCode
from barnabas._api import enum_word, optional
from harness.commands import wait_for
from scripted_broker import PATIENCE_S, ScriptedBroker, refusal

Sent = collections.namedtuple('Sent', 'token action reason delay_ms',
                              defaults=('', None))


class QueueBroker(ScriptedBroker):
    """Delivers each value once. Its token is the value."""

    def __init__(self):
        self._changed = threading.Condition()
        self._values = []
        self.lease_ms = 600_000
        self.receives = []
        # Responses of Receive that come before the values.
        self.responses = []
        self.sent = []
        # Returns the result for a Sent.
        self.result = lambda sent: {}
        # Queues' calls wait while it is clear.
        self.awake = threading.Event()
        self.awake.set()
        super().__init__()

    def add(self, *values):
        with self._changed:
            self._values += values
            self._changed.notify_all()

    def Receive(self, request, context):
        self.receives.append(request)
        self.awake.wait()
        if self.responses:
            if response := self.responses.pop(0):
                return response
            context.abort(grpc.StatusCode.UNAVAILABLE, 'connection lost')
        with self._changed:
            self._changed.wait_for(lambda: self._values, request.wait_ms / 1000)
            taken = self._values[:request.records_max]
            del self._values[:request.records_max]
        return {'deliveries': [
            {'token': value, 'topic': 't', 'partition': 3, 'delivery_count': 2,
             'last_delivery': value == 'last',
             'lease_ms': self.lease_ms, 'record': {
                 'offset': 7, 'timestamp_ms': 9, 'value': value.encode(),
                 'headers': [{'name': 'h'}]}} for value in taken]}

    def Settle(self, request, context):
        self.awake.wait()
        sent = [Sent(each.token, enum_word('SettleAction', each.action),
                     each.reason, optional(each, 'delay_ms'))
                for each in request.settlements]
        results = list(map(self.result, sent))
        self.sent += sent
        return {'results': results}

    def await_sent(self, token, action, count=1):
        wait_for(f'{action} of {token}', lambda: [
            each[:2] for each in self.sent].count((token, action)) >= count,
            brief=True)


class WorkerCase(unittest.TestCase):

    def setUp(self):
        self.broker = self.new_broker()

    def new_broker(self):
        broker = QueueBroker()
        self.addCleanup(lambda: broker.server.stop(None).wait())
        self.addCleanup(broker.awake.set)
        return broker

    def worker(self, *values, **options):
        self.broker.add(*values)
        return self.enterContext(
            barnabas.Worker(self.broker.address, 'q', **options))

    def one_job(self, **options):
        worker = self.worker('a', **options)
        return worker, next(iter(worker))


class ResultTest(WorkerCase):

    def test_a_job_has_the_record_and_the_request_has_the_options(self):
        _, job = self.one_job(records_max=5, lease=2.5, worker_name='w')
        self.assertEqual(
            ('t', 3, 7, 9, None, b'a', [('h', None)], 2),
            (job.topic, job.partition, job.offset, job.timestamp_ms, job.key,
             job.value, job.headers, job.delivery_count))
        [request] = self.broker.receives
        self.assertEqual(('q', 5, 2500, 'w'), (
            request.queue, request.records_max, request.lease_ms,
            request.worker_name))

    def test_each_job_gets_one_result_and_the_loop_survives_exceptions(self):
        worker = self.worker('good', 'bad', 'late', 'never', 'both')
        with self.assertLogs('barnabas', 'WARNING') as logs:
            for job in worker.jobs(limit=5):
                with job:
                    if job.value == b'late':
                        job.release(1.5)
                    if job.value in (b'never', b'both'):
                        job.reject('no address')
                    if job.value in (b'bad', b'both'):
                        raise OSError('no route')
        worker.flush()
        self.assertEqual([
            Sent('good', 'accept'), Sent('bad', 'release', 'OSError: no route'),
            Sent('late', 'release', '', 1500),
            Sent('never', 'reject', 'no address'),
            Sent('both', 'reject', 'no address')], self.broker.sent)
        self.assertEqual(2, '\n'.join(logs.output).count('Traceback'))

    def test_an_interruption_releases_at_once_and_ends_the_loop(self):
        for kind in (KeyboardInterrupt, SystemExit):
            with self.assertRaises(kind), self.worker('a') as worker:
                for job in worker:
                    with job:
                        raise kind
            self.assertEqual(Sent('a', 'release', kind.__name__, 0),
                             self.broker.sent.pop())

    def test_any_text_fits_into_a_reason(self):
        worker, job = self.one_job()
        job.reject('\udc80x' + 'ä' * 5_000_000)
        worker.flush()
        self.assertEqual('\\udc80x' + 'ä' * 124, self.broker.sent[0].reason)

    def test_mistakes_raise_and_send_nothing(self):
        worker, job = self.one_job()
        for delay in (-1, 43_201, float('nan')):
            self.assertRaisesRegex(ValueError, 'delay', job.release, delay)
        job.accept()
        self.assertRaisesRegex(barnabas.Error, 'has a result', job.reject)
        worker.close()
        self.assertEqual([Sent('a', 'accept')], self.broker.sent)
        self.assertRaisesRegex(barnabas.Error, 'closed', list, worker)
        for options in ({'lease': 0.5}, {'records_max': 0}, {'queue': ''},
                        {'records_max': 10_001}, {'handling_timeout': 0}):
            with self.assertRaisesRegex(ValueError, next(iter(options))):
                barnabas.Worker('localhost:1', **{'queue': 'q', **options})

    def test_a_record_that_cannot_be_deserialized_is_released(self):
        worker = self.worker('{', '[1]', value_deserializer=json.loads)
        self.assertEqual([1], next(iter(worker)).value)
        self.assertEqual(('{', 'release'), self.broker.sent[0][:2])
        self.assertIn('JSONDecodeError', self.broker.sent[0].reason)

    def test_results_are_sent_before_the_next_records_are_asked_for(self):
        for number, job in enumerate(self.worker(*'abcdef').jobs(limit=6)):
            self.assertEqual(number, len(self.broker.sent))
            job.accept()

    def test_a_limit_leases_no_further_record(self):
        list(self.worker(*'abc', records_max=9).jobs(limit=2))
        self.assertEqual([2], [r.records_max for r in self.broker.receives])


class LeaseTest(WorkerCase):

    def setUp(self):
        super().setUp()
        self.broker.lease_ms = 1000

    def test_a_running_job_is_extended_and_records_behind_it_return(self):
        worker = self.worker('a', 'b', records_max=2)
        for job in worker.jobs(timeout=0):
            with job:
                self.broker.await_sent('a', 'extend', 2)
        self.assertEqual(
            [Sent('b', 'return'), Sent('a', 'accept')],
            [each for each in self.broker.sent if each.action != 'extend'])

    def test_a_lost_lease_is_shown_and_no_longer_extended(self):
        for result in (refusal(ErrorCode.LEASE_LOST),
                       {'already_finished': True}):
            self.broker.sent.clear()
            self.broker.result = lambda sent, lost=result: (
                lost if sent.token == 'a' else {})
            first, second = self.worker('a', 'b').jobs(limit=2)
            self.broker.await_sent('b', 'extend', 3)
            self.assertEqual(ErrorCode.LEASE_LOST, first.error.code)
            self.assertEqual(1, self.broker.sent.count(Sent('a', 'extend')))
            second.accept()

    def test_a_job_is_not_extended_after_its_handling_timeout(self):
        _, _hanging = self.one_job(handling_timeout=0.01)
        _running = next(iter(self.worker('b')))
        self.broker.await_sent('b', 'extend', 2)
        self.assertNotIn(Sent('a', 'extend'), self.broker.sent)

    def test_a_dropped_job_is_released(self):
        with self.assertLogs('barnabas', 'WARNING') as logs:
            self.one_job()
            self.broker.await_sent('a', 'release')
        self.assertIn('with job', logs.output[0])


class EndTest(WorkerCase):
    AFTER_BREAK = [Sent('a', 'accept'), Sent('b', 'return')]

    def test_close_releases_running_jobs_and_returns_unused_records(self):
        worker = self.worker('a', 'b', records_max=2)
        job = next(iter(worker))
        worker.close()
        self.assertEqual([('a', 'release'), ('b', 'return')],
                         [each[:2] for each in self.broker.sent])
        with self.assertRaisesRegex(barnabas.Error, 'closed'), job:
            pass

    def test_records_that_arrive_after_the_loop_are_returned(self):
        self.broker.awake.clear()
        worker = self.worker('a')
        loop = threading.Thread(target=list, args=[worker])
        loop.start()
        wait_for('the call', lambda: self.broker.receives)
        closing = threading.Thread(target=worker.close)
        closing.start()
        loop.join()
        self.broker.awake.set()
        closing.join()
        self.assertEqual([Sent('a', 'return')], self.broker.sent)

    def test_a_dropped_worker_ends_after_its_last_job(self):
        self.broker.add('a', 'b')
        job = next(iter(barnabas.Worker(self.broker.address, 'q',
                                        records_max=2)))
        job.accept()
        del job
        wait_for('the end of the threads', lambda: not any(
            each.name.startswith('barnabas') for each in threading.enumerate()))
        self.assertEqual(self.AFTER_BREAK, self.broker.sent)

    def test_the_end_of_the_program_sends_the_last_results(self):
        self.broker.add('a', 'b')
        subprocess.run([sys.executable, '-c', f'''if True:
            from barnabas import Worker
            for job in Worker({self.broker.address!r}, 'q', records_max=2):
                with job:
                    break'''], check=True, timeout=PATIENCE_S)
        self.assertEqual(self.AFTER_BREAK, self.broker.sent)

    def test_flush_and_close_report_results_without_an_answer(self):
        worker, job = self.one_job()
        self.broker.awake.clear()
        job.accept()
        for method in (worker.flush, worker.close):
            with self.assertRaisesRegex(barnabas.CommitError, '7 of t/3'):
                method(0.05)
        self.assertIsInstance(job.error, barnabas.CommitError)


class FailureTest(WorkerCase):

    def test_only_a_settlement_with_a_temporary_error_is_repeated(self):
        results = {'a': [refusal(ErrorCode.NOT_LEADER)] * 2 + [{}],
                   'b': [refusal(ErrorCode.LEASE_LOST)],
                   'c': [{'already_finished': True}]}
        self.broker.result = lambda sent: results[sent.token].pop(0)
        worker = self.worker(*'abc', records_max=3)
        jobs = list(worker.jobs(limit=3))
        for job in jobs:
            job.accept()
        worker.flush()
        self.assertEqual([None, ErrorCode.LEASE_LOST, None],
                         [job.error and job.error.code for job in jobs])
        self.assertCountEqual('aaabc', [s.token for s in self.broker.sent])

    def test_an_unavailable_partition_does_not_stop_the_others(self):
        self.broker.result = lambda sent: (
            refusal(ErrorCode.NOT_LEADER) if sent.token == 'a' else {})
        worker, job = self.one_job(reconnect_timeout=0.5)
        job.accept()
        self.broker.add('b')
        next(iter(worker)).accept()
        worker.flush()
        self.assertEqual(ErrorCode.NOT_LEADER, job.error.code)

    def test_a_failure_does_not_look_like_an_empty_queue(self):
        self.broker.responses = [
            None, {'errors': [refusal(ErrorCode.LEADER_NOT_AVAILABLE)]}]
        self.assertEqual([b'a'], [
            job.value for job in self.worker('a').jobs(timeout=0)])

    def test_an_endless_loop_warns_of_topics_that_it_may_not_read(self):
        refused = {'errors': [refusal(ErrorCode.TOPIC_PERMISSION_DENIED)],
                   'topics_hidden': True}
        self.broker.responses = [refused] * 3
        with self.assertLogs('barnabas', 'WARNING') as logs:
            self.assertEqual(b'a', next(iter(self.worker('a'))).value)
        self.assertEqual(2, sum('leaves out' in line for line in logs.output))

    def test_lasting_failures_and_refusals_raise(self):
        for response, kind in (
                (None, barnabas.UnavailableError),
                ({'errors': [refusal(ErrorCode.LEADER_NOT_AVAILABLE)]},
                 barnabas.UnavailableError),
                ({'errors': [refusal(ErrorCode.TOPIC_PERMISSION_DENIED)]},
                 barnabas.PermissionDeniedError)):
            self.broker.responses = [response] * 100
            with self.assertRaises(kind):
                list(self.worker(reconnect_timeout=0.2).jobs(timeout=0))

    def test_calls_go_to_another_broker_while_one_hangs(self):
        other = self.new_broker()
        for broker in (self.broker, other):
            broker.responses = [{'deliveries': [{'token': 'a'}]}]
        worker = self.enterContext(barnabas.Worker(
            [self.broker.address, other.address], 'q'))
        job = next(iter(worker))
        hanging, other = ((self.broker, other) if self.broker.receives
                          else (other, self.broker))
        hanging.awake.clear()
        job.accept()
        other.responses.clear()
        other.add('b')
        self.assertEqual(b'b', next(iter(worker)).value)
        other.await_sent('a', 'accept')

    def test_all_calls_have_the_credentials(self):
        worker, job = self.one_job(credentials=lambda: 'secret')
        job.accept()
        worker.flush()
        self.assertEqual({'Bearer secret'}, {
            each.get('authorization') for each in self.broker.headers})


class AsyncTest(WorkerCase):

    def test_tasks_handle_jobs_and_a_cancelled_one_releases_its_job(self):
        async def handle(job):
            async with job:
                await asyncio.sleep(PATIENCE_S if job.value == b'slow' else 0)
                if job.value == b'bad':
                    raise ValueError('no')

        async def main():
            async with barnabas.AsyncWorker(self.broker.address, 'q') as worker:
                slow, *others = [asyncio.create_task(handle(job))
                                 async for job in worker.jobs(timeout=0)]
                await asyncio.gather(*others)
                await worker.flush()
                self.assertEqual(2, len(self.broker.sent))
                slow.cancel()
                with self.assertRaises(asyncio.CancelledError):
                    await slow

        self.broker.add('slow', 'bad', 'good')
        asyncio.run(main())
        self.assertCountEqual([
            Sent('bad', 'release', 'ValueError: no'), Sent('good', 'accept'),
            Sent('slow', 'release', 'CancelledError', 0)], self.broker.sent)

    def test_a_last_delivery_runs_alone(self):
        events = []

        async def handle(job):
            name = job.value.decode()
            with job:
                events.append(f'begin {name} {job.last_delivery}')
                await asyncio.to_thread(self.broker.await_sent, name, 'extend')
                events.append(f'end {name}')

        async def main():
            async with barnabas.AsyncWorker(
                    self.broker.address, 'q',
                    isolate_last_delivery=True) as worker:
                await asyncio.gather(*[
                    asyncio.create_task(handle(job))
                    async for job in worker.jobs(timeout=0)])

        def deliver_again(sent):
            if sent.action == 'return':
                self.broker.add(sent.token)
            elif sent[:2] == ('last', 'extend') and not added:
                added.append('b')
                self.broker.add('b')
            return {}

        added = []
        self.broker.result = deliver_again
        self.broker.lease_ms = 1000
        self.broker.add('a', 'last')
        asyncio.run(main())
        self.assertEqual(['begin a False', 'end a', 'begin last True',
                          'end last', 'begin b False', 'end b'], events)

    def test_a_cancelled_loop_leaves_its_record_to_the_next_one(self):
        async def main():
            async with barnabas.AsyncWorker(self.broker.address, 'q') as worker:
                waiting = asyncio.ensure_future(anext(aiter(worker)))
                await asyncio.to_thread(wait_for, 'the call',
                                        lambda: self.broker.receives)
                waiting.cancel()
                self.broker.awake.set()
                async for job in worker:
                    with job:
                        worker.stop()

        self.broker.awake.clear()
        self.broker.add('a')
        asyncio.run(main())
        self.assertEqual([Sent('a', 'accept')], self.broker.sent)


if __name__ == '__main__':
    logging.getLogger('barnabas').addHandler(logging.NullHandler())
    unittest.main(verbosity=2)
