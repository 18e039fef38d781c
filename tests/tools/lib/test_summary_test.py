"""Tests the counting of test cases with invented results.

The folder of test_summary.py is the first argument. The others are for
unittest.
"""

import json
import os
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, sys.argv.pop(1))
# pylint: disable=wrong-import-position
import test_summary  # noqa: E402

_GTEST = """<testsuites tests="4"><testsuite name="A">
<testcase name="Good" status="run" result="completed" classname="A"/>
<testcase name="Bad" status="run" classname="A"><failure message="x"/></testcase>
<testcase name="Off" status="notrun" classname="A"/>
<testcase name="Skipped" status="run" result="skipped" classname="A"/>
</testsuite></testsuites>"""


class TestSummaryTest(unittest.TestCase):

    def setUp(self):
        self.folder = tempfile.TemporaryDirectory()
        self.addCleanup(self.folder.cleanup)
        self.run_ = test_summary.Run()

    def target(self, label, status=None, xml=None):
        self.run_.add({
            'id': {'targetConfigured': {'label': label}},
            'configured': {'targetKind': 'cc_test rule'},
        })
        if status is None:
            return
        outputs = []
        if xml is not None:
            path = os.path.join(self.folder.name, 'test.xml')
            with open(path, 'w', encoding='utf-8') as file:
                file.write(xml)
            outputs = [{'name': 'test.xml', 'uri': 'file://' + path}]
        self.run_.add({
            'id': {'testResult': {'label': label}},
            'testResult': {'status': status, 'testActionOutput': outputs},
        })

    def counts(self):
        passed, failures, skipped = test_summary.summarize(self.run_)
        return passed, len(failures), len(skipped)

    def test_cases_are_counted_one_by_one(self):
        self.target('//a:a', 'FAILED', _GTEST)
        self.assertEqual((1, 1, 1), self.counts())

    def test_a_passed_target_without_cases_is_one(self):
        self.target('//a:a', 'PASSED')
        self.assertEqual((1, 0, 0), self.counts())

    def test_a_crash_is_a_failure_though_no_case_says_so(self):
        self.target('//a:a', 'FAILED', '<testsuites/>')
        self.assertEqual((0, 1, 0), self.counts())
        self.target('//a:b', 'TIMEOUT', 'not xml')
        self.assertEqual((0, 2, 0), self.counts())

    def test_a_target_that_was_not_built_is_a_failure(self):
        self.target('//a:a')
        self.assertEqual((0, 1, 0), self.counts())

    def test_a_library_that_was_not_built_is_a_failure(self):
        for label, result in (('//a:good', {'success': True}), ('//a:bad', {})):
            self.run_.add({'id': {'targetCompleted': {'label': label}},
                           'completed': result})
        self.assertEqual((0, ['//a:bad: was not built'], []),
                         test_summary.summarize(self.run_))

    def test_of_several_runs_one_without_tests_is_a_failure(self):
        xml = os.path.join(self.folder.name, 'test.xml')
        with open(xml, 'w', encoding='utf-8') as file:
            file.write(_GTEST)
        run = os.path.join(self.folder.name, 'run')
        with open(run, 'w', encoding='utf-8') as file:
            json.dump({
                'id': {'testResult': {'label': '//a:a'}},
                'testResult': {'status': 'PASSED', 'testActionOutput': [
                    {'name': 'test.xml', 'uri': 'file://' + xml}]},
            }, file)
        nothing = os.path.join(self.folder.name, 'nothing')
        passed, failures, skipped = test_summary.summarize_all([run, nothing])
        self.assertEqual((1, 1, 1), (passed, len(failures), len(skipped)))
        passed, failures, skipped = test_summary.summarize_all([run, run])
        self.assertEqual((2, 0, 2), (passed, len(failures), len(skipped)))

    def printed(self, cases, log='', status='PASSED', flags=()):
        """Returns the lines that the program prints for one target."""
        folder = self.folder.name
        files = {'test.xml': '<testsuites>%s</testsuites>' % cases,
                 'test.log': log}
        files['events'] = json.dumps({
            'id': {'testResult': {'label': '//a:a'}},
            'testResult': {'status': status, 'testActionOutput': [
                {'name': name, 'uri': 'file://%s/%s' % (folder, name)}
                for name in files]}})
        for name, text in files.items():
            with open(folder + '/' + name, 'w', encoding='utf-8') as file:
                file.write(text)
        return subprocess.run(
            [sys.executable, test_summary.__file__, *flags, folder + '/events'],
            stdout=subprocess.PIPE, text=True, check=False).stdout.splitlines()

    def test_a_skip_fails_unless_it_is_expected(self):
        expected = os.path.join(self.folder.name, 'expected')
        with open(expected, 'w', encoding='utf-8') as file:
            file.write('# A comment.\n\nno IPv.\n')
        lines = self.printed(
            '<testcase name="a"/>',
            'NOT CHECKED HERE: no IPv6\nNOT CHECKED HERE: no Java\n',
            flags=['--expected-skips', expected])
        self.assertEqual('1 passed, 1 failed, 1 skipped', lines[-1])
        self.assertIn('no Java', lines[-2])

    def test_a_failed_stage_is_counted_although_all_cases_passed(self):
        self.assertEqual(
            ['Failed:', '  packaging: see its error above', 'More is left.',
             '1 passed, 1 failed'],
            self.printed('<testcase name="a"/>', flags=[
                '--failed', 'packaging', '--remark', 'More is left.']))

    def test_the_table_has_a_row_for_each_target(self):
        table = os.path.join(self.folder.name, 'table')
        self.printed('<testcase name="a"/>', 'CPU time of the test: 2.50 s\n',
                     flags=['--table', table])
        with open(table, encoding='utf-8') as file:
            self.assertEqual('seconds\ttarget\trun\tcached\tcpu_seconds\n'
                             '0.0\t//a:a\tevents\tno\t2.5\n', file.read())

    def test_expensive_targets_add_shards_and_omit_cached_results(self):
        path = os.path.join(self.folder.name, 'debug')
        with open(path, 'w', encoding='utf-8') as file:
            for label, seconds, cached in (
                    ('//a', 5, False), ('//b', 4, False), ('//b', 3, False),
                    ('//c', 9, True), ('//d', 1, False)):
                print(json.dumps({
                    'id': {'testResult': {'label': label}},
                    'testResult': {'cachedLocally': cached,
                                   'testAttemptDurationMillis':
                                       str(seconds * 1000)}}), file=file)
        self.assertEqual(['    7 s     0 s CPU  //b (debug)',
                          '    5 s     0 s CPU  //a (debug)'],
                         test_summary.expensive_targets([path], 2))

    def test_skipped_cases_and_reasons_precede_the_last_line(self):
        self.assertEqual(
            ['Skipped:', '  //a:a: A.Loop: needs root',
             '  //a:a: A.Bare: no reason given',
             '1 passed, 0 failed, 2 skipped'],
            self.printed("""<testcase name="Good" classname="A"/>
                <testcase name="Loop" classname="A">
                <skipped message="a/a_test.cc:75&#x0A;needs root"/></testcase>
                <testcase name="Bare" classname="A">
                <skipped message="a/a_test.cc:80&#x0A;"/></testcase>"""))

    def test_a_script_that_cannot_run_has_not_passed(self):
        for marker in ('SKIPPED', 'NOT TESTED HERE'):
            self.assertEqual(
                ['Skipped:', '  //a:a: no go', '0 passed, 0 failed, 1 skipped'],
                self.printed('<testcase name="a"/>', '\n%s: no go\n' % marker))

    def test_a_report_without_a_reason_takes_that_of_the_log(self):
        self.assertEqual(
            ['Skipped:', '  //a:a: a: no git', '0 passed, 0 failed, 1 skipped'],
            self.printed('<testcase name="a"><skipped/></testcase>',
                         'SKIPPED: no git\n'))

    def test_a_script_that_skips_a_part_has_passed(self):
        self.assertEqual(
            ['Skipped:', '  //a:a: in part: no zsh',
             '1 passed, 0 failed, 1 skipped'],
            self.printed('<testcase name="a"/>', 'NOT CHECKED HERE: no zsh\n'))

    def test_a_skip_does_not_hide_a_failure(self):
        self.assertEqual(['Failed:', '  //a:a: failed', '0 passed, 1 failed'],
                         self.printed('', 'SKIPPED: no go\n', 'FAILED'))

    def test_libraries_are_no_tests(self):
        self.run_.add({'id': {'targetConfigured': {'label': '//a:b'}},
                       'configured': {'targetKind': 'cc_library rule'}})
        self.assertEqual((0, 0, 0), self.counts())


if __name__ == '__main__':
    unittest.main()
