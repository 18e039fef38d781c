"""The build depends on the libraries that it uses, and on nothing else.

    build_inputs_test.py USED-PACKAGES-AWK... SETUP HEADER PRECOMPILED-HEADER
"""

import pathlib
import re
import sys
import unittest

from harness.commands import output

*AWKS, SETUP, _, PRECOMPILED = map(pathlib.Path, sys.argv[1:])


def used(packages):
    status = ''.join(f'Package: {name}\nVersion: 1\n\n' for name in packages)
    status += 'Package: clang\nVersion: 1:19.0-63\n'
    return sorted(name for awk in AWKS for name in
                  output('awk', '-f', awk, feed=status).split()[::2])


class BuildInputsTest(unittest.TestCase):

    def test_each_library_of_the_build_is_an_input(self):
        names = re.search(r'BUILD_PACKAGES=\((.*?)\)', SETUP.read_text(), re.S)
        # This package is empty, and depends on the one with a version.
        names = names[1].replace('libclang-rt-dev', 'libclang-rt-19-dev')
        libraries = sorted(['clang-19', *re.findall(r'\S+-dev\b', names)])
        self.assertIn('librocksdb-dev', libraries)
        self.assertEqual(libraries, used(libraries),
                         f'add the missing package to {AWKS[0]}')

    def test_unrelated_packages_are_no_input(self):
        self.assertEqual([], used(['librdkafka-dev', 'python3-dev', 'dpkg-dev',
                                   'libprotobuf-c-dev', 'clang-15']))

    def test_a_precompiled_header_does_not_name_its_sandbox(self):
        self.assertEqual([], re.findall(rb'[\w/.-]{9}/execroot/',
                                        PRECOMPILED.read_bytes()))


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1])
