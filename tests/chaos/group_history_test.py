"""Shows that group_history.py finds each kind of anomaly."""

import sys
import unittest

sys.dont_write_bytecode = True
import group_history

# Member a is paused after its commit, and b takes over.
START = ['a assigned 1 2 0 0 0', 'a records 3 4 0 0 5', 'a committed 5 6 0 5 0',
         'b assigned 10 11 0 0 0']
CONTINUES = 'b records 12 13 0 5 5'


def kinds(*lines):
    events = [group_history.parse(*line.split(' ', 1))
              for line in [*START, *lines]]
    return [text.split(':')[0]
            for text in group_history.anomalies(events, [10])]


class GroupHistoryTest(unittest.TestCase):

    def test_a_fenced_member_may_finish_its_poll(self):
        self.assertEqual(kinds(CONTINUES, 'a records 7 20 0 5 1',
                               'a refused 21 22 0 6 0', 'a lost 23 24 0 0 0'),
                         [])

    def test_a_fenced_member_must_not_poll_or_commit(self):
        for late in ('a records 20 21 0 5 1', 'a committed 20 21 0 6 0'):
            self.assertEqual(kinds(CONTINUES, late), ['two owners'])

    def test_records_need_an_assignment(self):
        self.assertEqual(kinds('c records 12 13 0 5 5'), ['not the owner'])

    def test_an_older_position_is_a_lost_commit(self):
        self.assertEqual(kinds('b records 12 13 0 4 6'), ['lost commit'])
        self.assertEqual(kinds(CONTINUES, 'b read 14 15 0 -1 0'),
                         ['lost commit'])

    def test_a_gap_and_a_missing_end_are_skipped_records(self):
        self.assertEqual(kinds('b records 12 13 0 6 3'),
                         ['skipped records'] * 2)


if __name__ == '__main__':
    unittest.main()
