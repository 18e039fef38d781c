"""Tests which cases run with a seed."""

import unittest
from unittest import mock

from harness import rotation


def run_rotating_class(shift):
    """Returns the names of the methods that ran, and unittest's result."""
    names = []

    @rotation.one_of('test_first', 'test_second', shift=shift)
    class Example(unittest.TestCase):

        def test_always(self):
            names.append(self._testMethodName)

        test_first = test_second = test_always

    suite = unittest.defaultTestLoader.loadTestsFromTestCase(Example)
    return names, suite.run(unittest.TestResult())


class RotationTest(unittest.TestCase):

    def setUp(self):
        self.enterContext(mock.patch.object(rotation, 'ALL_CASES', False))

    def test_consecutive_seeds_run_each_case_once(self):
        for turns in (None, 1, 3, 7):
            for first in (1, 50, 999_999_999):
                self.assertCountEqual(range(7), [
                    case for seed in range(first, first + (turns or 7))
                    for case in rotation.share(range(7), turns, seed=seed)])

    def test_a_share_is_never_empty(self):
        self.assertRaises(AssertionError, rotation.share, 'ab', 3)
        self.assertRaises(AssertionError, rotation.share, '')

    def test_only_the_named_methods_rotate(self):
        self.assertCountEqual(
            [['test_always', 'test_first'], ['test_always', 'test_second']],
            [run_rotating_class(shift)[0] for shift in (0, 1)])

    def test_a_method_that_is_left_out_is_not_counted(self):
        _, result = run_rotating_class(0)
        self.assertEqual((2, []), (result.testsRun, result.skipped))

    def test_all_cases_run_on_request(self):
        rotation.ALL_CASES = True
        self.assertEqual(list('abc'), rotation.share('abc'))
        self.assertEqual(3, run_rotating_class(0)[1].testsRun)


if __name__ == '__main__':
    unittest.main()
