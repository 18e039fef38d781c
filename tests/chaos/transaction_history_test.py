"""Gives transaction_history.py an example of each anomaly."""

import unittest

from transaction_history import (
    ABORTED,
    BALANCES,
    COMMITTED,
    ENTRIES,
    UNKNOWN,
    History,
    Sent,
    Transaction,
)


class HistoryTest(unittest.TestCase):
    """Three transactions have one transfer each. The second is aborted."""

    def setUp(self):
        self.first, self.second, self.third = self.transactions = [
            self.transfer(0, COMMITTED, [0, 0], 0),
            self.transfer(1, ABORTED, [1, 1], 5),
            self.transfer(2, COMMITTED, [1, 1], 5)]
        self.events = self.reads(self.first, self.third)

    def transfer(self, number, outcome, end, balance):
        return Transaction(f'c-{number}', 'c', [
            Sent(ENTRIES, 0, f'credit-{number}', 5, 2 * number),
            Sent(ENTRIES, 1, f'debit-{number}', -5, 2 * number),
            Sent(BALANCES, 0, f'balance-{number}', balance, 2 * number),
        ], [0, 0], end, outcome)

    def reads(self, *transactions):
        return [{'event': 'record', 'topic': record.topic,
                 'partition': record.partition, 'offset': record.offset,
                 'value': record.value}
                for each in transactions for record in each.records]

    def kinds(self):
        history = History(self.transactions, {'reader': self.events})
        return {text.split(':')[0] for text in history.anomalies()}

    def test_a_right_history_has_none(self):
        self.assertEqual(set(), self.kinds())
        self.second.outcome = self.third.outcome = UNKNOWN
        self.events += [{'event': 'assigned', 'partitions': [[ENTRIES, 0]]},
                        self.events[3]]
        self.assertEqual(set(), self.kinds())

    def test_aborted_read(self):
        self.events = self.reads(*self.transactions)
        self.assertIn('aborted read', self.kinds())

    def test_read_before_commit(self):
        self.third.events_before = {'reader': 4}
        self.assertEqual({'read before commit'}, self.kinds())

    def test_unknown_record(self):
        self.events.append({**self.events[0], 'offset': 9, 'value': 'other'})
        self.assertEqual({'unknown record'}, self.kinds())

    def test_inconsistent_offsets(self):
        self.third.records[0].offset = 0
        self.assertIn('inconsistent offsets', self.kinds())

    def test_duplicate(self):
        self.events.append({**self.events[3], 'offset': 9})
        self.assertEqual({'duplicate', 'wrong total'}, self.kinds())

    def test_lost_write(self):
        self.events = self.reads(self.first)
        self.assertEqual({'lost write'}, self.kinds())

    def test_torn_transaction_of_unknown_outcome(self):
        self.third.outcome = UNKNOWN
        del self.events[4]
        self.assertEqual({'torn transaction'}, self.kinds())

    def test_nonmonotonic_poll(self):
        self.events.append(self.events[0])
        self.assertEqual({'nonmonotonic poll'}, self.kinds())

    def test_poll_skip(self):
        self.second.outcome = COMMITTED
        self.assertIn('poll skip', self.kinds())

    def test_nonmonotonic_send(self):
        self.first.records[1].offset = 9
        self.events = self.reads(self.first, self.third)
        self.assertIn('nonmonotonic send', self.kinds())

    def test_wrong_offsets(self):
        self.third.begin = [1, 1]
        self.assertEqual({'wrong offsets'}, self.kinds())

    def test_wrong_balance(self):
        self.third.records[2].amount = 10
        self.assertEqual({'wrong balance'}, self.kinds())


if __name__ == '__main__':
    unittest.main()
