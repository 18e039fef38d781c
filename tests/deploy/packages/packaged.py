"""The files under test, the manuals, and functions to run commands."""

import os
import re
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

SOURCE = Path(os.environ['BARNABAS_SOURCE']).resolve()
PACKAGES = Path(os.environ['BARNABAS_PACKAGES']).resolve()
VERSION = re.search(r'kVersion\[\] = "(.*)"',
                    (SOURCE / 'proto/types/version.h').read_text())[1]
IMAGE = PACKAGES / f'barnabas-{VERSION}-image.tar'
SERVER_MANUAL = 'docs/install.md'
TARBALL_MANUAL = 'docs/reference/packages.md'
UPGRADE_MANUAL = 'docs/upgrade.md'
CPP_MANUAL = 'docs/cpp-client.md'
ROLES = ('controller', 'broker')
# With these startup options, a short run of Bazel needs less CPU time.
BAZEL_JVM = [f'--host_jvm_args=-XX:{option}' for option in (
    'TieredStopAtLevel=1', '+UseTransparentHugePages', 'NewSize=256m')]
HUGE_PAGES = 'GLIBC_TUNABLES=glibc.malloc.hugetlb=1'


def run(*command, input='', **options):
    """Returns the standard output of a command that must succeed."""
    done = subprocess.run(command, input=input, capture_output=True, text=True,
                          check=False, timeout=800, **options)
    assert done.returncode == 0, (
        f'{" ".join(map(str, command))}\nended with code {done.returncode}:\n'
        f'{done.stdout}{done.stderr}')
    return done.stdout


def eventually(check):
    """Calls `check` until it raises no AssertionError; returns its result."""
    deadline = time.monotonic() + 120
    pause_s = 0.2
    while True:
        try:
            return check()
        except AssertionError:
            if time.monotonic() > deadline:
                raise
        time.sleep(pause_s)
        # Most checks start programs.
        pause_s = min(pause_s * 1.5, 1)


def temporary_folder():
    return Path(unittest.enterModuleContext(tempfile.TemporaryDirectory()))


def code_blocks(page, heading):
    """Returns the fenced blocks between a heading and the next section."""
    text = (SOURCE / page).read_text('utf-8')
    section = text.split(f'# {heading}\n')[1].split('\n## ')[0]
    return re.findall(r'^```\w+\n(.*?)^```', section, re.M | re.S)


def cpp_example():
    return code_blocks(CPP_MANUAL, 'The C++ client in your project')[0]
