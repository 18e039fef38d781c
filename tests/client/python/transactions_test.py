"""Tests transactions and Processor on three brokers, while processes die."""

import asyncio
import collections
import itertools
import json
import os
import random
import signal
import unittest

import barnabas
import live_cluster
from harness import dev_cluster
from harness.commands import ask, run
from live_cluster import Program, stored_values, wait_for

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
             lambda: not ask('txn list --open').get('transactions'))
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
        for recipe in live_cluster.programs_of('docs/delivery.md',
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

    def test_the_bank_of_the_manual_while_processes_are_killed(self):
        setup, bank = live_cluster.programs_of('docs/transactions.md',
                                               self.address)
        run(setup)
        self.assertEqual(['+10', '-10'], committed_values('bookings'))
        expected = [('alice', -10), ('bob', 10)]
        # It must not end by itself while a broker starts.
        lasting = [*bank[:2], bank[2].replace('timeout=3', 'timeout=None')]

        def transfer_until_handled(program):
            transfers = []
            for amount in range(len(expected), len(expected) + 1000):
                source, target = random.sample(ACCOUNTS, 2)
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
                wait_for('the end', lambda pid=pid: dev_cluster.ended(pid))
                run('barnabas dev start')
                transfer_until_handled(program)
        with Program(lasting):
            wait_for('all transfers',
                     lambda: len(stored_values('bookings')) >= len(expected))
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
