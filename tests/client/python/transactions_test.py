"""Tests transactions and Processor on three brokers, while processes die."""

import asyncio
import collections
import concurrent.futures
import itertools
import json
import os
import random
import signal
import threading
import time
import unittest
import warnings

import barnabas
import live_cluster
from harness import dev_cluster
from harness.commands import ask, run, wait_for
from harness.seed import SEED
from live_cluster import PATIENCE_S, Program, stored_values

BROKERS = {}
# How often the bank and a broker are killed.
KILLS = int(os.environ.get('BANK_KILLS', '3'))
ACCOUNTS = ('alice', 'bob', 'carol', 'dave', 'erin')
# Makes a program die while it handles one record.
CRASH = """
import builtins, os, signal
def print(value, flush):
    builtins.print(value, flush=flush)
    if value == '050':
        os.kill(os.getpid(), signal.SIGKILL)
"""


def setUpModule():
    BROKERS.update(unittest.enterModuleContext(live_cluster.start()))


def committed_values(topic):
    wait_for('the markers',
             lambda: not ask('txn list --open').get('transactions'), PATIENCE_S)
    return sorted(stored_values(topic))


class TransactionsTest(unittest.TestCase):

    def setUp(self):
        self.address = ','.join(BROKERS.values())
        self.name = self._testMethodName
        self.admin = self.enterContext(barnabas.Admin(self.address))
        self.admin.create_topic(self.name, 3)
        self.producer = self.enterContext(barnabas.Producer(self.address))

    def test_a_block_commits_all_of_its_records_or_none(self):
        with self.producer.transaction() as transaction:
            for value in 'abc':
                transaction.send(self.name, value, key=value)
        with self.assertRaises(KeyError), self.producer.transaction() as failed:
            failed.send(self.name, 'exception')
            raise KeyError
        with (self.assertRaisesRegex(barnabas.Error, 'absent'),
              self.producer.transaction() as refused):
            refused.send(self.name, 'unknown topic')
            refused.send('absent', 'value')
        self.assertEqual(list('abc'), committed_values(self.name))

    def test_a_refused_record_aborts_the_others(self):
        run('barnabas topic create small -c max.message.bytes=1024')
        with (self.assertRaises(barnabas.Error),
              self.producer.transaction() as transaction):
            transaction.send(self.name, 'fits')
            transaction.send('small', os.urandom(2000))
        self.assertEqual([], committed_values(self.name))

    def test_many_records_are_split_into_batches_that_fit(self):
        run('barnabas topic create narrow -p 1 -c max.message.bytes=20000')
        sent = []
        with self.producer.transaction() as transaction:
            for size, headers in ((1, []), (300, []), (1, [('', None)] * 70),
                                  (70, [('n' * 70, 'v' * 70)] * 3)):
                for _ in range(600):
                    sent.append('x' * size)
                    transaction.send('narrow', sent[-1], headers=headers)
        self.assertEqual(sorted(sent), committed_values('narrow'))

    def test_compression_applies_through_every_broker(self):
        run('barnabas topic create packed -p 1 -c compression.type=gzip')
        value = 'x' * 100_000
        for address in BROKERS.values():
            with (barnabas.Producer(address) as producer,
                  producer.transaction() as transaction):
                transaction.send('packed', value)
        run(f'barnabas produce {self.name}', feed='1\n2\n')
        with self.processor() as processor:
            for _ in itertools.islice(processor, 2):
                processor.send('packed', value)
        self.assertEqual([value] * 4, committed_values('packed'))
        partition = ask('partition describe packed:0')
        self.assertIn(int(partition['sizeBytes']), range(1, len(value)))

    def test_a_block_above_the_limit_is_refused(self):
        with (self.assertRaisesRegex(barnabas.Error, 'MESSAGE_TOO_LARGE'),
              self.producer.transaction(timeout=5) as transaction):
            for _ in range(34):
                transaction.send(self.name, bytes(1 << 20))

    def test_an_offset_of_an_unknown_topic_is_refused_for_good(self):
        done = run(['barnabas', 'rpc', 'Transactions/Write', '-d', json.dumps({
            'group': 'g', 'offsets': [{'topic': 'absent'}]})], check=False)
        self.assertIn('UNKNOWN_TOPIC', done.stderr)

    def processor(self, **options):
        return barnabas.Processor(self.address, self.name, group=self.name,
                                  **options)

    def test_only_the_outputs_of_one_record_must_fit_into_a_message(self):
        run('barnabas topic create large -p 1 -r 1 -c flush=os')
        run(f'barnabas produce {self.name} -p 0', feed='1\n' * 40 + '40\n')
        value = b'x' * 900_000
        with (self.assertRaisesRegex(barnabas.Error, 'TOO_LARGE.*offset 40'),
              self.processor() as processor):
            for record in itertools.islice(processor, 200):
                for _ in range(int(record.value)):
                    processor.send('large', value)
        self.assertEqual(40, len(committed_values('large')))

    def test_a_slow_processor_gives_up_records_that_it_has_received(self):
        self.admin.create_topic('copies', 1)
        values = [f'{number:04}' for number in range(1200)]
        for number, value in enumerate(values):
            self.producer.send(self.name, value, partition=number % 3)
        self.producer.flush()
        first, second = threading.Event(), threading.Event()

        def copy(has_record):
            with self.processor(idle_timeout=10) as processor:
                for record in processor:
                    has_record.set()
                    # The first one is slow until the second one has a record.
                    second.wait(0.2)
                    processor.send('copies', record.value)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            members = [pool.submit(copy, first)]
            self.assertTrue(first.wait(live_cluster.PATIENCE_S))
            members.append(pool.submit(copy, second))
            moved = second.wait(30)
            second.set()
            for member in members:
                member.result()
        self.assertTrue(moved)
        self.assertEqual(values, committed_values('copies'))

    def test_a_record_that_takes_too_long_comes_again_with_a_warning(self):
        run(f'barnabas produce {self.name}', feed='a\n')
        with (self.assertLogs('barnabas', 'WARNING') as logs,
              self.processor(handling_timeout=2) as processor):
            records = iter(processor)
            held = next(records)
            wait_for('its removal', lambda: not ask(
                f'group describe {self.name}').get('members'), PATIENCE_S)
            self.assertEqual(held, next(records))
        self.assertIn('2000 ms', ''.join(logs.output))

    def test_a_repeated_sequence_is_committed_once(self):
        for sequence, duplicate in ((7, False), (7, True), (8, False)):
            with self.producer.transaction('job', sequence) as transaction:
                transaction.send(self.name, str(sequence))
            self.assertEqual(duplicate, transaction.duplicate)
        with (self.assertRaisesRegex(barnabas.Error, 'last committed'),
              self.producer.transaction('job', 10) as transaction):
            transaction.send(self.name, '10')
        self.assertEqual(['7', '8'], committed_values(self.name))

    def test_each_recipe_keeps_its_guarantee_when_it_is_killed(self):
        for topic in ('jobs', 'results'):
            self.admin.create_topic(topic, 1)
        jobs = [f'{number:03}' for number in range(100)]
        run('barnabas produce jobs', feed='\n'.join(jobs))
        handled = []
        for recipe in live_cluster.programs_of('docs/concepts.md',
                                               self.address):
            crashed = run([*recipe[:2], CRASH + recipe[2]], check=False)
            self.assertEqual(-signal.SIGKILL, crashed.returncode)
            handled.append((crashed.stdout + run(recipe).stdout).split())
        at_least, at_most, exactly = handled
        self.assertEqual(set(jobs), set(at_least))
        self.assertEqual(len(set(at_most)), len(at_most))
        self.assertEqual([2, 1, 2], [each.count('050') for each in (
            at_least, at_most, exactly)])
        self.assertEqual(jobs, committed_values('results'))

    def test_asyncio(self):
        async def write():
            async with self.producer.transaction() as transaction:
                transaction.send(self.name, 'a')
        asyncio.run(write())
        self.assertEqual(['a'], committed_values(self.name))

    def test_a_plain_send_warns_only_in_the_thread_of_a_block(self):
        with (warnings.catch_warnings(record=True, action='always',
                                      category=RuntimeWarning) as caught,
              concurrent.futures.ThreadPoolExecutor() as pool):
            with self.producer.transaction():
                pool.submit(self.producer.send, self.name, 'beside').result()
                self.producer.send(self.name, 'within')
            self.producer.send(self.name, 'after')
        self.assertEqual([__file__], [each.filename for each in caught])
        self.assertIn('transaction.send', str(caught[0].message))

    def test_a_plain_send_warns_only_in_the_task_of_a_block(self):
        async def write():
            async with (barnabas.AsyncProducer(self.address) as producer,
                        producer.transaction()):
                await asyncio.create_task(producer.send(self.name, 'beside'))
                await producer.send(self.name, 'within')
        with warnings.catch_warnings(record=True, action='always',
                                     category=RuntimeWarning) as caught:
            asyncio.run(write())
        self.assertEqual([__file__], [each.filename for each in caught])

    def test_a_quota_slows_transactions_and_aborts_none(self):
        self.admin.set_quota({'producer_byte_rate': 10_000}, client_id='slow')
        run('barnabas topic create paced -p 1 -c max.message.bytes=200000')
        run(f'barnabas produce {self.name}', feed='1\n' * 30)

        def write(address, records, timeout):
            with (barnabas.Producer(address, client_name='slow') as producer,
                  producer.transaction(timeout=timeout) as transaction):
                for _ in range(records):
                    transaction.send('paced', bytes(1000))

        began = time.monotonic()
        with (self.assertNoLogs('barnabas', 'WARNING'),
              self.processor(client_name='slow') as processor):
            for _ in itertools.islice(processor, 30):
                processor.send('paced', bytes(1000))
        self.assertGreater(time.monotonic() - began, 1.5)
        # This takes 100 s of the quota at the leader, whichever is called.
        write(self.address, 1000, timeout=10)
        for address in BROKERS.values():
            with self.assertRaisesRegex(barnabas.Error, 'QUOTA_EXCEEDED'):
                write(address, 1, timeout=10)
        # The loop has not asked for a record after its last one.
        self.assertEqual(1029, len(committed_values('paced')))
        self.assertEqual(1029, len(run(
            "barnabas consume paced -o start -e --read-uncommitted -f '%o\\n'"
        ).stdout.split()))

    def test_a_block_without_a_timeout_waits_for_a_long_debt(self):
        self.admin.set_quota({'producer_byte_rate': 1000}, client_id='debtor')
        producer = self.enterContext(
            barnabas.Producer(self.address, client_name='debtor'))

        def write(size, **options):
            with producer.transaction(**options) as transaction:
                transaction.send(self.name, 'x' * size, partition=0)

        write(100_000, timeout=6)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(write, 1)
            self.assertRaises(TimeoutError, waiting.result, 1)
            self.admin.set_quota({'producer_byte_rate': 10**9},
                                 client_id='debtor')
            waiting.result(PATIENCE_S)
        self.assertEqual(2, len(committed_values(self.name)))

    def test_the_bank_of_the_manual_while_processes_are_killed(self):
        setup, bank, _ = live_cluster.programs_of('docs/transactions.md',
                                                  self.address)
        run(setup)
        self.assertEqual(['+10', '-10'], committed_values('bookings'))
        expected = [('alice', -10), ('bob', 10)]
        # It must not end by itself while a broker starts.
        lasting = [*bank[:2], bank[2].replace('timeout=3', 'timeout=None')]
        print('seed', SEED)
        chance = random.Random(SEED)

        def transfer_until_handled(program):
            transfers = []
            for amount in range(len(expected), len(expected) + 1000):
                source, target = chance.sample(ACCOUNTS, 2)
                transfers.append(
                    {'from': source, 'to': target, 'amount': amount})
                expected.extend([(source, -amount), (target, amount)])
                self.producer.send('transfers', json.dumps(transfers[-1]),
                                   key=source)
            self.producer.flush()
            program.wait_for_lines([str(one) for one in transfers[:10]])

        for broker in itertools.islice(itertools.cycle(BROKERS), KILLS):
            with Program(lasting) as program:
                transfer_until_handled(program)
                pid = dev_cluster.pid_of(broker)
                os.kill(pid, signal.SIGKILL)
                wait_for('the end', lambda pid=pid: dev_cluster.ended(pid),
                         PATIENCE_S)
                run('barnabas dev start')
                transfer_until_handled(program)
        with Program(lasting):
            wait_for('all transfers',
                     lambda: len(stored_values('bookings')) >= len(expected),
                     PATIENCE_S)
        run(bank)
        committed_values('bookings')
        with barnabas.Reader(self.address, 'bookings', end='end') as reader:
            booked = [(one.key.decode(), int(one.value)) for one in reader]
        total = sum(amount for _, amount in booked)
        print(f'{KILLS} kills of the bank and of a broker: {len(booked)} '
              f'bookings with the total {total}')
        self.assertEqual(0, total)
        self.assertEqual(collections.Counter(expected),
                         collections.Counter(booked))


if __name__ == '__main__':
    unittest.main()
