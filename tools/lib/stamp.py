"""Reads and writes the version in the file of a program, without running it.

    stamp.py PROGRAM            prints the version and the revision
    stamp.py PROGRAM REVISION   replaces the revision

Bazel never sees the commit, so a commit repeats no build and no test.
proto/types/version.cc defines the text.
"""

import re
import sys

_STAMP = re.compile(rb'@\(#\)barnabas (\d\S*) ([!-~]+)\0')
_STAMP_BYTES = 96


def main(path: str, revision: str | None = None) -> None:
    with open(path, 'rb' if revision is None else 'r+b') as file:
        stamp = _STAMP.search(file.read())
        if stamp is None:
            sys.exit(f'error: {path} has no version; build it with tools/build')
        if revision is None:
            print(stamp[1].decode(), stamp[2].decode())
            return
        if not re.fullmatch(r'[\w.+-]{1,48}', revision, re.ASCII):
            sys.exit(f'error: the revision "{revision}" is not valid; use up '
                     'to 48 letters, digits and the characters _.+-')
        file.seek(stamp.start(2))
        file.write(revision.encode().ljust(
            stamp.start() + _STAMP_BYTES - stamp.start(2), b'\0'))


if __name__ == '__main__':
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(*sys.argv[1:])
