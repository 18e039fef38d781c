"""Reads the resident memory of a program under test."""

import functools
import os
import pathlib
import re


@functools.cache
def _is_measurable():
    if 'BARNABAS_SANITIZER' not in os.environ:
        return True
    print('NOT CHECKED HERE: memory, because a sanitizer has its own allocator')
    return False


def memory_mib(pid, name):
    """Returns VmRSS or VmHWM. With a sanitizer, the result is 0."""
    if not _is_measurable():
        return 0
    status = pathlib.Path(f'/proc/{pid}/status').read_text()
    return int(re.search(rf'{name}:\s+(\d+) kB', status)[1]) / 1024
