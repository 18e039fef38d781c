"""How the loops of processors end, and where all writers put their keys."""

import asyncio
import concurrent.futures
import signal
import socket
import unittest

import barnabas
import live_cluster
from barnabas import AsyncProcessor, Processor
from harness.commands import ask, output, run, wait_for
from live_cluster import PATIENCE_S

BROKERS = {}


def setUpModule():
    BROKERS.update(
        unittest.enterModuleContext(live_cluster.start('--brokers 1')))


class ProcessorTest(unittest.IsolatedAsyncioTestCase):

    def setUp(self):
        [self.address] = BROKERS.values()
        self.name = self._testMethodName
        self.out = self.name + '-out'
        self.admin = self.enterContext(barnabas.Admin(self.address))
        self.admin.create_topic(self.name, 1)
        self.admin.create_topic(self.out, 7)
        run(f'barnabas produce {self.name}', feed='a\nb\nc\n')

    def create(self, kind, **options):
        return kind(self.address, self.name, group=self.name, **options)

    def outputs(self):
        wait_for('the markers', lambda: not ask('txn list --open').get(
            'transactions'), PATIENCE_S)
        with barnabas.Reader(self.address, self.out, end='end') as reader:
            return list(reader)

    def offset(self):
        return sum(self.admin.get_offsets(self.name).values())

    def assert_committed(self, values):
        self.assertEqual(
            values, b''.join(sorted(each.value for each in self.outputs())))
        self.assertEqual(len(values), self.offset())

    def test_stop_in_the_loop_commits_the_present_record(self):
        for expected in (b'a', b'ab', b'abc'):
            with self.create(Processor) as processor:
                for record in processor:
                    processor.stop()
                    processor.send(self.out, record.value)
                self.assertEqual([], list(processor))
            self.assert_committed(expected)

    def test_an_idle_end_without_partitions_is_reported(self):
        with self.create(Processor, idle_timeout=0.3) as owner:
            wait_for('the records', lambda: list(owner), PATIENCE_S)
            with self.assertNoLogs('barnabas', 'WARNING'):
                list(owner)
            with (self.create(Processor, idle_timeout=0.3) as second,
                  self.assertLogs('barnabas', 'WARNING') as logs):
                self.assertEqual([], list(second))
        self.assertIn('records may remain', logs.output[0])

    def test_a_refused_last_commit_names_the_remedy(self):
        with (self.assertRaises(barnabas.CommitError) as raised,
              self.create(Processor) as processor):
            for record in processor:
                processor.send('missing', record.value)
                processor.stop()
        self.assertRegex(raised.exception.hint, 'topic.*then run')

    def test_another_thread_stops_a_loop_that_waits(self):
        with (concurrent.futures.ThreadPoolExecutor() as pool,
              self.create(Processor) as processor):
            loop = pool.submit(list, processor)
            wait_for('the commit', lambda: self.offset() == 3, PATIENCE_S)
            processor.stop()
            self.assertEqual(3, len(loop.result(PATIENCE_S)))

    def test_a_signal_stops_a_loop_whose_broker_is_silent(self):
        with (socket.create_server(('127.0.0.1', 0)) as silent,
              Processor('%s:%d' % silent.getsockname(), 't',
                        group='g') as processor):
            self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(
                signal.SIGALRM, lambda *_: processor.stop()))
            signal.setitimer(signal.ITIMER_REAL, 0.3)
            self.assertEqual([], list(processor))

    async def test_cancellation_discards_only_the_outputs_of_its_record(self):
        holds = asyncio.Event()

        async def copy():
            async with self.create(AsyncProcessor) as processor:
                async for record in processor:
                    processor.send(self.out, record.value)
                    if record.value == b'c':
                        holds.set()
                        await asyncio.Future()

        task = asyncio.create_task(copy())
        await asyncio.wait_for(holds.wait(), PATIENCE_S)
        task.cancel()
        with self.assertRaises(asyncio.CancelledError):
            await task
        self.assert_committed(b'ab')
        self.assertEqual([], self.admin.describe_group(self.name).members)

    async def test_a_loop_continues_after_a_cancelled_wait(self):
        async with self.create(AsyncProcessor,
                               partitioner='crc32') as processor:
            records = aiter(processor)
            for _ in range(3):
                with self.assertRaises(TimeoutError):
                    async with asyncio.timeout(0):
                        await anext(records)
                record = await anext(records)
                processor.send(self.out, record.value, key='k')
            processor.stop()
            self.assertIsNone(await anext(records, None))
        self.assert_committed(b'abc')

    async def test_after_break_the_record_comes_again_unchanged(self):
        async with self.create(AsyncProcessor,
                               value_deserializer=bytearray) as processor:
            async for record in processor:
                processor.send(self.out, record.value)
                if record.offset == 1:
                    record.value.clear()
                    break
            with self.assertRaisesRegex(barnabas.Error, 'belong to a record'):
                processor.send(self.out, 'outside')
            async for record in processor:
                processor.send(self.out, record.value)
                processor.stop()
        self.assert_committed(b'ab')

    async def test_a_second_task_is_refused(self):
        async with self.create(AsyncProcessor) as processor:
            async for record in processor:
                with self.assertRaisesRegex(RuntimeError, 'two tasks'):
                    await asyncio.create_task(anext(aiter(processor)))
                processor.send(self.out, record.value)
                processor.stop()
        self.assert_committed(b'a')

    def test_all_writers_agree_with_the_command_line_on_partitions(self):
        keys = [f'kü{number}' for number in range(40)]
        for name in ('murmur2', 'crc32'):
            output('barnabas', 'produce', self.out, '-K', ':', '--partitioner',
                   name, feed=''.join(f'{key}:{name}\n' for key in keys))
            with (barnabas.Producer(self.address, partitioner=name) as producer,
                  self.create(Processor, partitioner=name) as processor):
                for key in keys:
                    producer.send(self.out, name, key)
                with producer.transaction() as transaction:
                    for _ in processor:
                        for key in keys:
                            transaction.send(self.out, name, key)
                            processor.send(self.out, name, key)
                        processor.stop()
        records = self.outputs()
        self.assertEqual(2 * 4 * len(keys), len(records))
        for each in records:
            self.assertEqual(each.partition, barnabas.partition_for_key(
                each.key, 7, each.value.decode()))

    def test_an_unknown_partitioner_is_refused(self):
        with self.assertRaisesRegex(ValueError, 'crc32'):
            self.create(Processor, partitioner='fnv')
        with self.assertRaisesRegex(ValueError, 'crc32'):
            barnabas.Producer(self.address, partitioner='fnv')


if __name__ == '__main__':
    unittest.main()
