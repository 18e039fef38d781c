"""Shows that kafka_history.py finds each kind of anomaly."""

import json
import unittest

from kafka.clients import Record
from kafka_history import COMPACTED, EXPIRING, RETAINED, History


def stored(topic, offset, number=None):
    """Returns a place and its record. Keys repeat after three records."""
    number = offset if number is None else number
    return (topic, 0, offset), Record(topic, f'{number % 3}', f'{number}', 0)


def log_of(topic, offsets):
    return dict(stored(topic, offset) for offset in offsets)


def history_of(topic, count=5):
    return History({'producer': list(log_of(topic, range(count)).items())})


def kinds(anomalies):
    return [text.split(':')[0] for text in anomalies]


def assigned(time, topic='t'):
    return {'event': 'assigned', 'time': time, 'partitions': [[topic, 0]]}


def revoked(time):
    return {**assigned(time), 'event': 'revoked'}


def committed(time, offset):
    return {'event': 'committed', 'began': time, 'time': time + 1,
            'offsets': [['t', 0, offset]]}


def reads(*offsets, topic='t'):
    return [{**json.loads(stored(topic, offset)[1].line()), 'event': 'record',
             'partition': 0, 'offset': offset} for offset in offsets]


class ProducerTest(unittest.TestCase):

    def kinds(self, *offsets):
        """The producer's records have got these offsets."""
        return kinds(History({'producer': [
            stored('t', offset, number) for number, offset in enumerate(offsets)
        ]}).producer_anomalies())

    def test_an_acknowledgement_without_an_offset_must_be_in_the_log(self):
        acknowledged = list(log_of('t', range(5)).items())
        acknowledged[2] = ('t', 0, None), acknowledged[2][1]
        history = History({'producer': acknowledged})
        self.assertEqual(kinds(history.producer_anomalies()), [])
        self.assertEqual(kinds(history.log_anomalies(log_of('t', range(5)))),
                         [])
        self.assertEqual(
            kinds(history.log_anomalies(log_of('t', (0, 1, 3, 4)))),
            ['lost record'])

    def test_consecutive_offsets_are_correct(self):
        self.assertEqual([], self.kinds(0, 1, 2))

    def test_an_offset_that_is_used_twice_is_a_lost_record(self):
        self.assertIn('lost record', self.kinds(0, 1, 1))

    def test_an_offset_that_nobody_got_is_a_doubled_record(self):
        self.assertEqual(['doubled record'], self.kinds(0, 2))

    def test_exchanged_records_are_out_of_order(self):
        self.assertEqual(['out of order'], self.kinds(0, 2, 1))


class LogTest(unittest.TestCase):

    def kinds(self, topic, offsets, count=5):
        return kinds(history_of(topic, count).log_anomalies(
            log_of(topic, offsets)))

    def test_a_missing_record_is_lost(self):
        self.assertEqual([], self.kinds('t', range(5)))
        self.assertEqual(['lost record'], self.kinds('t', range(1, 5)))

    def test_compaction_must_keep_the_last_record_of_each_key(self):
        self.assertEqual([], self.kinds(COMPACTED, [2, 3, 4]))
        self.assertEqual(['lost record'], self.kinds(COMPACTED, [3, 4]))

    def test_retention_must_keep_the_newest_records(self):
        end = RETAINED + 5
        self.assertEqual([], self.kinds(EXPIRING, range(5, end), end))
        self.assertEqual(['lost record'],
                         self.kinds(EXPIRING, range(6, end), end))

    def test_a_further_record_is_doubled_or_unknown(self):
        for number, kind in ((4, 'doubled record'), (5, 'unknown record')):
            log = log_of('t', range(5)) | dict([stored('t', 5, number)])
            self.assertEqual([kind], kinds(history_of('t').log_anomalies(log)))


class GroupTest(unittest.TestCase):

    def kinds(self, later_of_a, later_of_b):
        """Member a has committed offset 2, and then b gets the partition."""
        return kinds(history_of('t').group_anomalies({
            'a': [assigned(1), *reads(0, 1), committed(2, 2), *later_of_a],
            'b': [assigned(10), *later_of_b]}))

    def test_uncommitted_records_may_be_read_again(self):
        self.assertEqual([], self.kinds([*reads(2, 3), revoked(20)],
                                        [*reads(2, 3, 4), committed(11, 5)]))

    def test_a_member_that_goes_back_was_reset(self):
        self.assertEqual(['reset'], self.kinds([], reads(2, 3, 3, 4)))

    def test_a_rebalance_may_repeat_only_the_last_record_once(self):
        before = [*reads(2, 3), assigned(11, 'other')]
        self.assertEqual([], self.kinds([], before + reads(3, 4)))
        for offsets in ((2, 3, 4), (3, 3, 4), (4, 3)):
            self.assertEqual(['reset'],
                             self.kinds([], before + reads(*offsets)))

    def test_a_member_that_jumps_ahead_skips_records(self):
        self.assertEqual(['skipped records'], self.kinds([], reads(2, 4)))

    def test_an_older_position_is_a_lost_commit(self):
        self.assertEqual(['lost commit'], self.kinds([], reads(1, 2, 3, 4)))

    def test_a_fenced_member_must_not_commit(self):
        self.assertEqual(['two owners'], self.kinds(
            [committed(20, 2)], [*reads(2, 3, 4), committed(11, 5)]))

    def test_records_need_an_assignment(self):
        self.assertEqual(['not the owner'], self.kinds(
            [revoked(5), *reads(2)], reads(2, 3, 4)))

    def test_a_changed_record_is_unknown(self):
        changed = {**reads(4)[0], 'value': 'other'}
        self.assertEqual(['unknown record'],
                         self.kinds([], [*reads(2, 3), changed]))

    def test_only_replaced_records_of_a_compacted_topic_may_be_missed(self):
        for offsets, expected in (((2, 3, 4), []),
                                  ((3, 4), ['skipped records'])):
            self.assertEqual(expected, kinds(
                history_of(COMPACTED).group_anomalies({'a': [
                    assigned(1, COMPACTED),
                    *reads(*offsets, topic=COMPACTED)]})))


if __name__ == '__main__':
    unittest.main()
