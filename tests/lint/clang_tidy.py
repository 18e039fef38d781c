#!/usr/bin/env python3
"""Runs clang-tidy over C++ files in as few translation units as possible.

    clang_tidy.py [--cache FOLDER] FILE…

Run it in the workspace, with relative paths.

clang-tidy spends nearly all its time on the headers of gRPC, protobuf and
Abseil, which every source includes. So the files are not checked one by one:
one translation unit includes as many of them as compile together. Sources that
define the same name in an unnamed namespace do not; the compiler finds them,
and they go to the next unit.

With --cache, a file that has passed is not checked again until its content, the
configuration or this program changes.

Prints clang-tidy's findings in the given files; exit code 1 if there are any.
"""

import argparse
import concurrent.futures
import hashlib
import os
import pathlib
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator

_FLAGS = ['-std=c++20', '-I.', '-w']
_WARNING = re.compile(r'^\S[^:\n]*:\d+:\d+: (warning|error): ', re.M)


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
        # The check for suspicious includes is about exactly this.
        unit.writelines(f'#include "{file}"  // NOLINT\n' for file in files)


def failing_lines(unit: str, flags: list[str]) -> tuple[set[int], str]:
    """Lines of `unit` whose files have errors, and the compiler's text."""
    result = subprocess.run(
        ['clang-14', '-fsyntax-only', '-fno-color-diagnostics',
         '-ferror-limit=0', '-fdiagnostics-show-note-include-stack', *flags,
         unit],
        stderr=subprocess.PIPE, text=True, check=False)
    failing = set()
    line = 0
    for text in result.stderr.splitlines():
        # An include stack is printed only when it differs from the last one.
        match = re.match(r'In file included from (.*):(\d+):$', text)
        if match and match.group(1) == unit:
            line = int(match.group(2))
        elif re.search(r':\d+:\d+: (fatal )?error: ', text):
            failing.add(line)
    return failing, result.stderr


def make_units(files: list[str], folder: str,
               flags: list[str]) -> Iterator[tuple[str, list[str], str]]:
    """Yields each unit with its files, and the errors of an only file."""
    number = 0
    while files:
        unit = os.path.join(folder, f'unit{number}.cc')
        number += 1
        later: list[str] = []
        while True:
            write_unit(unit, files)
            failing, errors = failing_lines(unit, flags)
            if not failing or len(files) == 1:
                yield unit, files, errors
                break
            # The first file stays, so each unit takes at least one.
            later += [file for line, file in enumerate(files, 1)
                      if line > 1 and (line in failing or failing <= {0, 1})]
            files = [file for file in files if file not in later]
        files = later


def check(unit: str, files: list[str], flags: list[str]) -> str:
    """Returns clang-tidy's findings in `files` as text."""
    names = '|'.join(re.escape(file) for file in files)
    result = subprocess.run(
        ['clang-tidy-14', '--quiet', '--config-file=.clang-tidy',
         f'--header-filter=(^|/)({names})$', unit, '--', *flags],
        capture_output=True, text=True, check=False)
    if result.returncode != 0:
        return (f'{unit}:1:1: error: clang-tidy failed\n{result.stdout}'
                f'{result.stderr}')
    return result.stdout


def receipt(cache: pathlib.Path, file: str) -> pathlib.Path:
    """Returns the path that exists if this content of `file` has passed."""
    digest = hashlib.sha256(file.encode())
    for path in (file, '.clang-tidy', __file__):
        digest.update(pathlib.Path(path).read_bytes())
    return cache / digest.hexdigest()


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument('--cache', type=pathlib.Path)
    parser.add_argument('files', nargs='+')
    options = parser.parse_args()
    findings = []
    with (tempfile.TemporaryDirectory() as folder,
          concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool):
        cache = options.cache or pathlib.Path(folder)
        cache.mkdir(parents=True, exist_ok=True)
        receipts = {file: receipt(cache, file) for file in options.files}
        files = sorted(file for file in receipts if not receipts[file].exists())
        if files and os.path.isdir('proto'):
            generate_messages(folder)
        flags = [*_FLAGS, '-isystem', folder]
        checks = []
        for unit, members, errors in make_units(files, folder, flags):
            if errors:
                findings.append(errors)
            else:
                checks.append((members, pool.submit(check, unit, files, flags)))
        for members, done in checks:
            findings.append(done.result())
            for file in members:
                if (f'{file}:' not in findings[-1] and
                        'clang-tidy failed' not in findings[-1]):
                    receipts[file].touch()
    text = '\n'.join(finding for finding in findings if finding)
    print(f'{len(files)} of {len(receipts)} files in {len(checks)} translation '
          f'units\n{text}')
    return 1 if _WARNING.search(text) else 0


if __name__ == '__main__':
    sys.exit(main())
