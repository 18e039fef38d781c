"""Tests which unit tests `tools/test --changed` selects."""

import unittest

from changed_tests import select

KAFKA = '//tests/broker/kafka:kafka_test'
CORE = '//tests/broker/partition/core:core_test'
PARTITION = ['//tests/broker/partition:partition_test',
             '//tests/broker/partition:threads_test']


def selected(*paths):
    return select([KAFKA, CORE, *PARTITION], paths)


class ChangedTestsTest(unittest.TestCase):

    def test_a_source_selects_only_the_tests_of_its_folder(self):
        self.assertEqual(PARTITION, selected('broker/partition/a.cc'))
        self.assertEqual([CORE], selected('broker/partition/core/a.cc'))

    def test_a_folder_without_tests_uses_the_folder_above(self):
        self.assertEqual([KAFKA], selected('broker/kafka/api/fetch.cc'))

    def test_a_changed_test_selects_itself_once(self):
        self.assertEqual([KAFKA], selected('tests/broker/kafka/a_test.cc',
                                           'tests/broker/kafka/a b.h'))

    def test_documents_and_other_folders_select_nothing(self):
        self.assertEqual([], selected('broker/kafka/README.md', 'WORKSPACE',
                                      'broker/kafka/python/a.py',
                                      'broker/kafka2/a.cc'))


if __name__ == '__main__':
    unittest.main()
