"""Tests a transaction through a broker whose clock has just stepped."""

import os
import struct
import time
import unittest

import barnabas
import live_cluster
from harness.commands import run

LIBRARY = os.path.abspath('tests/e2e/clock_offset.so')
DAY_S = 86400


class ClockTest(unittest.TestCase):

    def test_records_get_the_time_of_their_leader(self):
        brokers = self.enterContext(live_cluster.start('--brokers 2'))
        offset = live_cluster.TEMPORARY / 'clock-offset'
        offset.write_bytes(bytes(8))
        run(f'barnabas dev kill 101 && CLOCK_OFFSET_FILE={offset} '
            f'LD_PRELOAD={LIBRARY} barnabas dev resume 101')
        run('barnabas topic create t --replica-assignment -', feed='[[100]]')
        producer = self.enterContext(barnabas.Producer(brokers[101]))

        def write():
            with producer.transaction() as transaction:
                transaction.send('t', 'a')

        write()
        # A controller would correct the clock with the next heartbeat.
        run('barnabas dev kill 1')
        # Without a controller, a controlled stop waits for its timeout.
        self.addCleanup(run, 'barnabas dev kill 100 && barnabas dev kill 101')
        for days in (8, -8):
            with offset.open('r+b') as file:
                file.write(struct.pack('q', days * DAY_S))
            write()
        times = run(
            "barnabas consume t -o start -n 3 -f '%T\\n'").stdout.split()
        self.assertEqual(3, len(times))
        for time_ms in times:
            self.assertAlmostEqual(time.time(), int(time_ms) / 1000,
                                   delta=DAY_S)


if __name__ == '__main__':
    unittest.main()
