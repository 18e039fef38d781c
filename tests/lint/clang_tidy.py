#!/usr/bin/env python3
"""Runs clang-tidy over C++ files in few translation units.

    clang_tidy.py [--fast] [--cache FOLDER] FILE…

Run it in the workspace, with relative paths.

clang-tidy spends nearly all its time on the headers of gRPC, protobuf and
Abseil, which every source includes. So the files are not checked one by one:
one translation unit includes many files, in the order of their folders. Sources
that define the same name in an unnamed namespace do not compile together; the
compiler finds them, and they go to the next unit.

With --fast, similar warnings of the compiler replace the two slowest checks.

With --cache, a file that has passed is not checked again until its content, the
configuration or this program changes.

Prints clang-tidy's findings in the given files; exit code 1 if there are any.
"""

import argparse
import hashlib
import os
import pathlib
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator

_FLAGS = ['-std=c++20', '-I.', '-Wno-everything']
_FAST = ['--checks=-bugprone-reserved-identifier,-bugprone-stringview-nullptr,'
         'clang-diagnostic-reserved-*,clang-diagnostic-nonnull',
         '--extra-arg=-Wreserved-identifier', '--extra-arg=-Wnonnull']
# Limits the memory of clang-tidy, and the work that a clash of names repeats.
_UNIT_FILES_MAX = 200
# Programs define these functions, so each file gets its own names for them.
_ENTRY_POINTS = ('main', 'LLVMFuzzerInitialize', 'LLVMFuzzerTestOneInput')
_LINES_PER_FILE = len(_ENTRY_POINTS) + 1


def generate_messages(folder: str) -> None:
    """Writes the headers that a build generates from proto/ into `folder`."""
    protos = [os.path.relpath(os.path.join(parent, name), 'proto')
              for parent, _, names in os.walk('proto')
              for name in names if name.endswith('.proto')]
    subprocess.run(
        ['protoc', '-Iproto', '-I/usr/include',
         '--plugin=protoc-gen-grpc=/usr/bin/grpc_cpp_plugin',
         '--cpp_out=' + folder, '--grpc_out=' + folder, *sorted(protos)],
        check=True)


def write_unit(path: str, files: list[str]) -> None:
    with open(path, 'w', encoding='utf-8') as unit:
        for index, file in enumerate(files):
            unit.writelines(f'#define {name} {name}_{index}\n'
                            for name in _ENTRY_POINTS)
            # The check for suspicious includes is about exactly this.
            unit.write(f'#include "{file}"  // NOLINT\n')


def failing_files(unit: str, flags: list[str]) -> tuple[set[int], str]:
    """Returns the indexes of the files with errors, and the compiler's text."""
    result = subprocess.run(
        ['clang-14', '-fsyntax-only', '-fno-color-diagnostics',
         '-ferror-limit=0', '-fdiagnostics-show-note-include-stack', *flags,
         unit],
        stderr=subprocess.PIPE, text=True, check=False)
    failing = set()
    index = 0
    for text in result.stderr.splitlines():
        # An include stack is printed only when it differs from the last one.
        match = re.match(r'In file included from (.*):(\d+):$', text)
        if match and match.group(1) == unit:
            index = (int(match.group(2)) - 1) // _LINES_PER_FILE
        elif re.search(r':\d+:\d+: (fatal )?error: ', text):
            failing.add(index)
    return failing, result.stderr


def make_units(files: list[str], unit: str,
               flags: list[str]) -> Iterator[tuple[list[str], str]]:
    """Writes one unit after another to the path `unit`, and yields its files.

    A file that does not compile is yielded alone, with the compiler's text.
    """
    while files:
        members = files[:_UNIT_FILES_MAX]
        while True:
            write_unit(unit, members)
            failing, errors = failing_files(unit, flags)
            if not failing or len(members) == 1:
                break
            # The first file stays, so each unit takes at least one.
            members = [file for index, file in enumerate(members) if index == 0
                       or (index not in failing and failing != {0})]
        yield members, errors
        files = [file for file in files if file not in members]


def check(unit: str, members: list[str], files: list[str],
          flags: list[str], fast: bool) -> tuple[set[str], str]:
    """Returns those of `files` that have not passed, and the findings."""
    names = '|'.join(re.escape(file) for file in files)
    result = subprocess.run(
        ['clang-tidy-14', '--quiet', '--config-file=.clang-tidy',
         *(_FAST if fast else []),
         f'--header-filter=(^|/)({names})$', unit, '--', *flags],
        capture_output=True, text=True, check=False)
    if result.returncode != 0:
        return set(members), (
            f'clang-tidy failed\n{result.stdout}{result.stderr}')
    failed = {file for file in files if f'/{file}:' in result.stdout}
    # A finding in a header may appear only with the source that instantiates a
    # template, so the next run needs the whole unit.
    if result.stdout and {file.endswith('.cc') for file in failed} != {True}:
        failed.update(members)
    return failed, result.stdout


def receipt(cache: pathlib.Path, file: str, fast: bool) -> pathlib.Path:
    """Returns the path that exists if this content of `file` has passed."""
    digest = hashlib.sha256(f'{file} {fast}'.encode())
    for path in (file, '.clang-tidy', __file__):
        digest.update(pathlib.Path(path).read_bytes())
    return cache / digest.hexdigest()


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument('--fast', action='store_true')
    parser.add_argument('--cache', type=pathlib.Path)
    parser.add_argument('files', nargs='+')
    options = parser.parse_args()
    failed: set[str] = set()
    with tempfile.TemporaryDirectory() as folder:
        cache = options.cache or pathlib.Path(folder)
        cache.mkdir(parents=True, exist_ok=True)
        receipts = {file: receipt(cache, file, options.fast)
                    for file in options.files}
        # Tests come last, so that the other units need no GoogleTest.
        files = sorted(
            (file for file in receipts if not receipts[file].exists()),
            key=lambda file: (file.startswith('tests/'), os.path.split(file)))
        print(f'{len(files)} of {len(receipts)} files need a check', flush=True)
        if files and os.path.isdir('proto'):
            generate_messages(folder)
        flags = [*_FLAGS, '-isystem', folder]
        unit = os.path.join(folder, 'unit.cc')
        for members, errors in make_units(files, unit, flags):
            print(f'Unit of {len(members)} files, {members[0]} to '
                  f'{members[-1]}', flush=True)
            found, text = ((set(members), errors) if errors else
                           check(unit, members, files, flags, options.fast))
            failed |= found
            print(text, end='', flush=True)
        # Any unit can have a finding in a header, so receipts are written last.
        for file in set(files) - failed:
            receipts[file].touch()
    return 1 if failed else 0


if __name__ == '__main__':
    sys.exit(main())
