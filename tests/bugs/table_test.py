"""Checks the table against the working tree, and the programs that read it."""

import dataclasses
import pathlib
import re
import tempfile
import unittest
from unittest import mock

import detection
import insert

_FOLDER = pathlib.Path(__file__).resolve().parent
_ROOT = _FOLDER.parent.parent
_BUGS = insert.read_table(_FOLDER)
_EDITS = [edit for bug in _BUGS for edit in bug.edits]
_PRODUCT = ('broker', 'client', 'controller', 'metadata', 'proto', 'storage',
            'tools')

_EDIT = insert.Edit('Skips', 'a.cc', 'Sync(file);', 'if (!BUG) Sync(file);')
_BUG = insert.Bug('Skips', 'groups', [_EDIT], detector='groups', seed=9)


class TableTest(unittest.TestCase):

    def test_every_passage_occurs_once_and_overlaps_no_other(self):
        self.assertTrue(_EDITS)
        for file in sorted({edit.file for edit in _EDITS}):
            with self.subTest(file):
                self.assertTrue(file.endswith('.cc'))
                insert.apply_edits(
                    [edit for edit in _EDITS if edit.file == file],
                    (_ROOT / file).read_text('utf-8'))

    def test_names_are_unique(self):
        names = [bug.name for bug in _BUGS]
        self.assertCountEqual(names, set(names))

    def test_every_bug_has_a_switch(self):
        self.assertEqual(
            {bug.name for bug in _BUGS},
            {edit.bug for edit in _EDITS if 'BUG' in edit.replacement})

    def test_scripted_detectors_exist(self):
        for bug in _BUGS:
            run = detection.plan_runs(bug, 1)[0]
            if run.seed is not None:
                continue
            program, test = run.detector.split()
            pattern = r'\(' + test.replace('.', r',\s*') + r'\)'
            self.assertTrue(any(
                re.search(pattern, path.read_text('utf-8'))
                for path in (_ROOT / program).parent.glob('*.cc')), test)

    def test_product_has_no_switches(self):
        found = [str(path.relative_to(_ROOT)) for folder in _PRODUCT
                 for path in (_ROOT / folder).rglob('*')
                 if path.suffix in ('.cc', '.h')
                 and b'seeded_bug' in path.read_bytes().lower()]
        self.assertEqual(['proto/types/seeded_bug.h'], found)


class InsertTest(unittest.TestCase):

    def test_unit_without_bugs_is_unchanged(self):
        unit = '#line 1 "b.cc"\nSync(file);\n'
        self.assertEqual(unit, insert.insert([_BUG], unit))

    def test_only_the_named_file_changes_and_keeps_its_line_numbers(self):
        other = '#line 1 "b.cc"\nSync(file);\n'
        self.assertIn(
            '"a.cc"\nif (!bug_Skips) Sync(file);\n\n' + other,
            insert.insert([_BUG], '#line 1 "a.cc"\nSync(\n  file);\n' + other))

    def test_seed_does_not_change_the_unit(self):
        unit = '#line 1 "a.cc"\nSync(file);\n'
        self.assertEqual(
            insert.insert([_BUG], unit),
            insert.insert([dataclasses.replace(_BUG, seed=3)], unit))

    def test_passage_that_does_not_fit_is_refused(self):
        for edits, source, message in (
                ([_EDIT], 'DataSync(file);', '0 times'),
                ([_EDIT], 'Sync(file); Sync(file);', '2 times'),
                ([_EDIT, _EDIT], 'Sync(file);', 'overlaps')):
            with self.assertRaisesRegex(insert.TableError, message):
                insert.apply_edits(edits, source)


class DetectionTest(unittest.TestCase):

    def detect(self, with_bug, without_bug=()):
        """Returns the row for a simulator that fails with these seeds."""
        def simulate(run, name):
            failing = with_bug if name else without_bug
            return 'G1' if run.seed in failing else None

        with mock.patch.object(detection, 'find_violation', simulate):
            return detection.detect(_BUG, 5)

    def test_recorded_seed_is_tried_first(self):
        self.assertRegex(self.detect([2, 9]), '^detected .* 9  G1')

    def test_bug_survives_a_bounded_search(self):
        self.assertRegex(self.detect([6]), '^SURVIVED')

    def test_failure_without_the_bug_is_an_error(self):
        self.assertRegex(self.detect([9], [9]), '^ERROR')

    def test_found_seed_replaces_the_recorded_one(self):
        entry = "[Skips]\ndetector = 'groups'\nseed = {}\n[[Skips.edit]]\n"
        with tempfile.TemporaryDirectory() as folder:
            path = pathlib.Path(folder, 'groups.toml')
            path.write_text(entry.format(9))
            detection.record(self.detect([2]), path.parent)
            self.assertEqual(entry.format(2), path.read_text())


if __name__ == '__main__':
    unittest.main()
