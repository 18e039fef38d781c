"""Shows that queue_history.py finds each kind of anomaly."""

import collections
import unittest

from queue_history import DeadLetter, History

Record = collections.namedtuple('Record', 'key value')
LOG = {(0, 0): Record('a', 'x 5'), (0, 1): Record('a', 'y -5')}
LIMIT = 2


def job(second, offset, action='accept', count=1, value=None):
    """Returns the events of a delivery and its confirmed settlement."""
    common = {'time': second * 10**9, 'partition': 0}
    return [{'event': 'delivery', **common, 'offset': offset, 'count': count,
             'value': value or LOG[0, offset].value, 'action': action},
            {'event': 'settled', **common, 'offsets': [offset]}]


def letter(cause, count=LIMIT, value='y -5'):
    return DeadLetter((0, 1), 'a', value, count, cause, '')


def kinds(anomalies):
    return [text.split(':')[0] for text in anomalies]


def found(events, *letters):
    return kinds(History(LOG, [events], letters, LIMIT).anomalies())


class QueueHistoryTest(unittest.TestCase):

    def test_a_job_ends_as_accepted_or_as_a_dead_letter(self):
        self.assertEqual([], found(job(1, 0) + job(2, 1)))
        failed = job(1, 0) + job(2, 1, 'release')
        self.assertEqual([], found(failed, *[letter('released')] * 2))
        self.assertEqual(['lost job'], found(failed))

    def test_a_dead_letter_has_its_record_and_a_true_cause(self):
        for wrong in (letter('rejected'), letter('expired', count=1),
                      letter('corrupt'), letter('released', value='z')):
            self.assertEqual(['wrong dead letter'],
                             found(job(1, 0) + job(2, 1, 'release'), wrong))

    def test_only_a_deposed_leader_repeats_a_finished_record(self):
        self.assertEqual([], found(job(1, 0) + job(4, 1) + job(9, 0)))
        self.assertEqual(['finished record'],
                         found(job(1, 0) + job(5, 1) + job(9, 0)))

    def test_a_delivery_has_a_record_of_the_log_and_a_permitted_count(self):
        self.assertEqual(['unknown record'], found(
            job(1, 0) + job(2, 1) + job(3, 2, value='aborted')))
        self.assertEqual(['wrong count'],
                         found(job(1, 0) + job(2, 1, count=3)))

    def test_a_redrive_repeats_exactly_the_dead_letters(self):
        history = History(LOG, [], [letter('expired')], LIMIT)
        self.assertEqual([], kinds(history.redrive_anomalies([job(9, 1)])))
        self.assertEqual(['lost job', 'finished record'],
                         kinds(history.redrive_anomalies([job(9, 0)])))

    def test_the_list_of_an_account_has_the_order_of_the_log(self):
        for drivers, expected in (
                ([job(2, 1), job(1, 0) + job(3, 0)], []),
                ([job(1, 0, 'release') + job(3, 0), job(2, 1)], ['wrong list']),
                ([job(1, 0)], ['wrong list', 'wrong total'])):
            self.assertEqual(expected, kinds(
                History(LOG, drivers, [], LIMIT).bank_anomalies()))


if __name__ == '__main__':
    unittest.main()
