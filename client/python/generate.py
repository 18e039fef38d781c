#!/usr/bin/env python3
"""Writes the files of the package that derive from proto/.

    generate.py [FOLDER]      (by default, the folder of the package)

They are committed, so that installing the package needs no protoc.
"""

import pathlib
import re
import subprocess
import sys

_HERE = pathlib.Path(__file__).absolute().parent
_PROTOS = _HERE.parent.parent / 'proto'
# Each file stands after those that it imports.
_FILES = ['google/rpc/code.proto', 'google/rpc/status.proto'] + [
    f'barnabas/v1/{name}.proto' for name in (
        'access', 'common', 'error', 'record', 'discovery', 'producer',
        'consumer', 'groups', 'queues', 'schemas', 'security',
        'topic_admin', 'transactions', 'setting', 'config_admin')]
_CODE = re.compile(r'ERROR_CODE_(\w+) = (\d+) \[[^]]*retry: RETRY_CLASS_(\w+)')
_TEMPLATE = '''\
"""The codes of error.proto. Written by generate.py; do not edit."""

import enum


class ErrorCode(enum.IntEnum):
    # Also stands for codes that are newer than this package.
    UNSPECIFIED = 0
{codes}

# After these errors, the same request may succeed later or on another broker.
RETRIABLE = frozenset({{
{retriable}}})
'''


def write_files(folder: pathlib.Path) -> None:
    subprocess.run(['protoc', f'-I{_PROTOS}', f'-o{folder}/api.binpb', *_FILES],
                   check=True)
    codes = _CODE.findall(
        (_PROTOS / 'barnabas/v1/error.proto').read_text(encoding='utf-8'))
    (folder / '_error_code.py').write_text(_TEMPLATE.format(
        codes=''.join(f'    {name} = {number}\n' for name, number, _ in codes),
        retriable=''.join(f'    ErrorCode.{name},\n' for name, _, retry in codes
                          if retry not in ('NEVER', 'AFTER_REINIT'))))


if __name__ == '__main__':
    write_files(pathlib.Path(sys.argv[1]) if sys.argv[1:]
                else _HERE / 'barnabas')
