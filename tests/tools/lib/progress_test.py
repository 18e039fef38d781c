"""Tests the estimate of the remaining time, and how it is shown."""

import contextlib
import io
import unittest

from estimate import UNIT_SECONDS, Estimate
from progress import BazelOutput, Display


def status(units):
    return '\n'.join(f'Compiling tools/bazel/bundles/a_unit{unit}.cc; 1s'
                     for unit in units)


class ProgressTest(unittest.TestCase):

    def test_estimate_follows_the_cache_the_cores_and_the_speed(self):
        for units, jobs, slowness in ((48, 2, 1), (48, 2, 0.5), (48, 2, 2),
                                      (48, 8, 0.5), (10, 2, 1)):
            seconds = int(UNIT_SECONDS * slowness)
            whole = units // jobs * seconds
            estimate = Estimate('programs', [], jobs, 0)
            # The cached units leave the queue at once.
            estimate.observe(0, status(range(48)))
            for now in range(1, whole * 2 // 5):
                estimate.observe(now, status(range(now // seconds * jobs,
                                                   units)))
            self.assertAlmostEqual(whole - now, estimate.measured_rest(now),
                                   delta=whole / 10 + seconds)

    def test_waiting_at_low_priority_does_not_count_as_slowness(self):
        estimate = Estimate('sanitize, building', [], 2, 1)
        estimate.observe(0, status(range(20)))
        estimate.observe(2400, status(range(4, 20)))
        self.assertLess(estimate.measured_rest(2400), 10 * UNIT_SECONDS)

    def test_queue_does_not_count_before_the_headers_are_ready(self):
        estimate = Estimate('programs', [], 2, 0)
        estimate.observe(1, 'Precompiling rpc.h\n' + status([1]))
        self.assertIn('if nothing is cached', estimate.describe(1))

    def test_later_stages_are_included(self):
        estimate = Estimate('lint', ['full'], 2, 1)
        estimate.observe(30, '[5 / 9] 9 / 10 tests')
        self.assertRegex(estimate.describe(30),
                         r'about (?!1 )\d+ min left \(1 min in this stage')

    def test_messages_pass_and_the_status_does_not(self):
        erase = b'\r\x1b[1A\x1b[K'
        data = (b'\x1b[32m[1 / 1,200]\x1b[0m 2 actions\n    Compiling a.cc\n' +
                erase * 2 + b'ERROR: a.cc\n    int a\n\nlast')
        output = BazelOutput()
        lines = [line for i in range(len(data) + 1)
                 for line in output.read(data[i:i + 1])]
        self.assertEqual(['ERROR: a.cc', '    int a', '', 'last'], lines)
        self.assertIn('Compiling a.cc', output.status)

    def test_log_gets_a_line_every_20_seconds(self):
        display = Display(redraws=False)
        with contextlib.redirect_stderr(io.StringIO()) as log:
            for now in range(61):
                display.show(now, str(now))
        self.assertEqual('20\n40\n60\n', log.getvalue())


if __name__ == '__main__':
    unittest.main()
