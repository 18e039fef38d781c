"""A target of a shared test program runs all its own tests, and no others."""

import pathlib
import re
import subprocess
import sys
import unittest

TARGET, PROGRAM, *SOURCES = sys.argv[1:]


def run(*command, **environment):
    return subprocess.run(command, env={'PATH': '/usr/bin', **environment},
                          capture_output=True, text=True, check=False)


def passed(*options, **environment):
    output = run(TARGET, *options, **environment).stdout
    return sorted(re.findall(r'\[ +OK \] (\S+)', output))


class SharedMainTest(unittest.TestCase):

    def setUp(self):
        text = ''.join(pathlib.Path(path).read_text() for path in SOURCES)
        self.declared = sorted('.'.join(name) for name in re.findall(
            r'^TEST(?:_F)?\(\s*(\w+),\s*(\w+)\)', text, re.MULTILINE))
        self.assertGreater(len(self.declared), 2)

    def test_the_target_runs_the_tests_of_its_sources(self):
        self.assertEqual(self.declared, passed())

    def test_filters_apply_within_the_target(self):
        first, *others = self.declared
        self.assertEqual([first], passed(TESTBRIDGE_TEST_ONLY=first))
        self.assertEqual(others, passed(f'--gtest_filter=-{first}'))

    def test_shards_divide_the_tests_of_the_target(self):
        shards = [passed(GTEST_TOTAL_SHARDS='2', GTEST_SHARD_INDEX=index)
                  for index in '01']
        self.assertEqual(self.declared, sorted(shards[0] + shards[1]))

    def test_a_target_without_tests_fails(self):
        result = run(PROGRAM, BARNABAS_TEST_SOURCES='absent_test.cc')
        self.assertEqual(1, result.returncode)
        self.assertIn('no test from absent_test.cc', result.stderr)


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1])
