"""Tests workers and the administration of queues on three brokers."""

import asyncio
import json
import logging
import unittest

import barnabas
import live_cluster
from barnabas import ErrorCode
from harness.commands import run, wait_for
from live_cluster import PATIENCE_S

BROKERS = {}


def setUpModule():
    BROKERS.update(unittest.enterModuleContext(live_cluster.start()))


class QueuesTest(unittest.TestCase):

    def setUp(self):
        self.addresses = list(BROKERS.values())
        self.admin = self.enterContext(barnabas.Admin(self.addresses))

    def create(self, name, values, **settings):
        """Creates a topic of one partition, and the queue `name` on it."""
        self.name = name
        self.admin.create_topic(name, 1)
        self.admin.create_queue(name, name, settings={
            key.replace('_', '.'): value for key, value in settings.items()})
        with barnabas.Producer(self.addresses) as producer:
            for value in values:
                producer.send(name, value)

    def worker(self, **options):
        return self.enterContext(
            barnabas.Worker(self.addresses, self.name, **options))

    def progress(self):
        return self.admin.describe_queue(
            self.name, records_max=10).partitions[self.name, 0]

    def await_finished(self):
        wait_for('the end of all work',
                 lambda: self.admin.describe_queue(self.name).finished,
                 PATIENCE_S)
        return self.progress()

    def accept(self, count):
        values = []
        with self.worker() as worker:
            for job in worker.jobs(limit=count, timeout=PATIENCE_S):
                with job:
                    values.append(job.value.decode())
        return ''.join(values)

    def test_pauses_retry_times_and_topics_can_be_changed(self):
        self.create('changed', 'a')
        self.admin.create_topic('changed.2', 1)
        self.admin.create_queue('changed', 'changed.2', retry_ms=60_000)
        self.admin.pause_queue('changed')
        self.admin.remove_queue_topics('changed', 'changed.2')

        def state():
            queue = self.admin.describe_queue('changed')
            return queue.paused, queue.retry_ms, queue.topics
        wait_for('the changes', lambda: state() == (True, 63_000, ['changed']))
        self.admin.pause_queue('changed', False)
        self.assertEqual('a', self.accept(1))

    def test_failed_jobs_become_dead_letters_and_can_be_requeued(self):
        self.create('mail', 'abc', share_delivery_count_limit=2,
                    queue_backoff_min_ms=0)
        for job in self.worker().jobs(limit=4, timeout=PATIENCE_S):
            with job:
                if job.value == b'b':
                    raise OSError(f'attempt {job.delivery_count}')
                if job.value == b'c':
                    job.reject('no address')
        found = self.await_finished()
        self.assertEqual((1, 2), (found.accepted, found.dead_letters))
        with barnabas.Reader(self.addresses, 'dlq.mail', begin='start',
                             end='end') as reader:
            self.assertEqual(
                {b'b': b'OSError: attempt 2', b'c': b'no address'},
                {each.value: dict(each.headers)['__dlq.errors.message']
                 for each in reader})
        self.assertEqual(2, self.admin.requeue('mail', 'mail', 0, [1, 2]))
        with self.assertRaisesRegex(barnabas.Error, '1 of 2 .* offset 99'):
            self.admin.requeue('mail', 'mail', 0, [1, 99])
        self.assertEqual('bc', self.accept(2))

    def test_a_queue_is_listed_described_reset_and_deleted(self):
        self.create('tasks', 'abc', queue_order='key')
        self.assertIn('tasks', self.admin.list_queues())
        queue = self.admin.describe_queue('tasks')
        self.assertEqual((['tasks'], 'dlq.tasks', 'key', False), (
            queue.topics, queue.dead_letter_topic,
            queue.settings['queue.order'], queue.finished))
        self.assertEqual('abc', self.accept(3))
        for dry_run in (True, False):
            self.assertEqual(
                {('tasks', 0): barnabas.OffsetChange(3, 1)},
                self.admin.reset_queue('tasks', to=1, dry_run=dry_run))
        self.assertEqual('bc', self.accept(2))
        self.admin.delete_queue('tasks')
        self.assertRaises(barnabas.NotFoundError, self.admin.describe_queue,
                          'tasks')
        self.assertRaises(barnabas.NotFoundError, list,
                          self.worker().jobs(timeout=PATIENCE_S))

    def test_a_job_outlasts_its_lease_until_a_reset_ends_it(self):
        self.create('long', 'a', queue_backoff_min_ms=0)
        worker = self.worker(lease=3, worker_name='slow')
        with next(iter(worker)) as job:
            self.assertEqual([], list(self.worker().jobs(timeout=4)))
            [record] = self.progress().records
            self.assertEqual((0, 'leased', 1, 'slow'), (
                record.offset, record.state, record.delivery_count,
                record.worker_name))
            self.admin.reset_queue('long', to='start')
        worker.flush()
        self.assertEqual(ErrorCode.LEASE_LOST, job.error.code)

    def test_returned_records_come_again_as_first_deliveries(self):
        self.create('rest', 'abc')
        with self.worker(records_max=3, lease=3600) as worker:
            next(iter(worker)).accept()
        self.assertEqual([(b'b', 1), (b'c', 1)], [
            (job.value, job.delivery_count)
            for job in self.worker().jobs(limit=2, timeout=PATIENCE_S)])

    def test_a_worker_fetches_the_schema_of_its_records(self):
        self.create('typed', [])
        schema = self.admin.register_schema('typed-value', barnabas.Schema(
            type='json', text='{"type": "object"}'))
        with barnabas.Producer(self.addresses) as producer:
            producer.send('typed', b'\0' + schema.id.to_bytes(4) + b'{"a": 1}')
        self.assertEqual({'a': 1}, next(iter(
            self.worker(value_deserializer='schema'))).value)

    def test_work_with_asyncio_survives_the_death_of_broker_and_leader(self):
        self.create('hard', map(str, range(200)),
                    share_record_lock_duration_ms=2000)
        leader = self.progress().leader
        values = set()

        async def main():
            async with barnabas.AsyncWorker(
                    BROKERS[leader], 'hard', records_max=10,
                    value_deserializer=json.loads) as worker:
                async for job in worker.jobs(timeout=PATIENCE_S):
                    with job:
                        values.add(job.value)
                    if len(values) == 95 and not killed:
                        killed.append(run(f'barnabas dev kill {leader}'))
                    if len(values) == 200:
                        worker.stop()
            async with barnabas.AsyncAdmin(self.addresses) as admin:
                return await admin.describe_queue('hard')

        killed = []
        self.addCleanup(run, f'barnabas dev resume {leader}')
        self.assertNotEqual(leader,
                            asyncio.run(main()).partitions['hard', 0].leader)
        self.assertEqual(set(range(200)), values)


if __name__ == '__main__':
    logging.getLogger('barnabas').addHandler(logging.NullHandler())
    unittest.main(verbosity=2)
