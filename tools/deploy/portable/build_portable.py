"""Builds the tarball and the wheel barnabas_server from the Debian packages.

    build_portable.py check PROGRAM…
    build_portable.py pack FOLDER PACKAGE.deb…

`check` fails unless the programs and their libraries run with glibc 2.34.
tools/package calls both, with VERSION and SOURCE_DATE_EPOCH in the environment.
"""

import base64
import gzip
import hashlib
import os
import re
import stat
import sys
import tempfile
import time
import zipfile
from pathlib import Path

from tools.deploy import libraries
from tools.deploy.image.image_archive import GZIP_LEVEL, Entry, Tree, tar

_VERSION = os.environ['VERSION']
_TIME = int(os.environ['SOURCE_DATE_EPOCH'])
# The newest symbol versions of glibc and libgcc_s in RHEL 9.
_VERSIONS_MAX = {'GLIBC': (2, 34), 'GCC': (11, 0, 0)}
# These libraries must match the system's loader, so the system provides them.
_OF_THE_SYSTEM = re.compile(r'ld-linux|lib(c|m|dl|rt|pthread|resolv|gcc_s)\.so')
_LIBRARIES = 'lib/barnabas'
# `pip install --target` discards the folder lib.
_WHEEL_LIBRARIES = 'libexec/barnabas'
_SEARCH_PATH = f'$ORIGIN/../{_LIBRARIES}:$ORIGIN/../{_WHEEL_LIBRARIES}'
_NOTICES = 'share/doc/barnabas/notices'


def _bundled(programs: list[Path]) -> list[Path]:
    return [path for path in libraries.shared_libraries(programs)
            if not _OF_THE_SYSTEM.match(path.name)]


def _is_available(library: str, version: str) -> bool:
    # A version can also be a word, such as ABI_DT_RELR of glibc 2.36.
    return (version[0].isdigit() and
            tuple(map(int, version.split('.'))) <= _VERSIONS_MAX[library])


def check(programs: list[Path]) -> None:
    for file in programs + _bundled(programs):
        text = libraries.run('readelf', '--dynamic', '--version-info', file)
        for library, version in re.findall(r'Name: (GLIBC|GCC)_(\S+)', text):
            if not _is_available(library, version):
                sys.exit(f'error: {file} needs {library}_{version}, but the '
                         'tarball and the wheel are for glibc 2.34; build them '
                         'on Debian 12, or leave them out with --image-only')
        if file in programs and f'rpath: [{_SEARCH_PATH}]' not in text:
            sys.exit(f'error: {file} does not search {_SEARCH_PATH} for its '
                     'libraries; build it with tools/build')


def _runtime(root: Path) -> Tree:
    """Returns the programs, their libraries, and the notices of both."""
    programs = list((root / 'usr/bin').iterdir())
    bundled = _bundled(programs)
    packages = libraries.owners(bundled) | libraries.static_packages()
    notices = libraries.notices(packages) | libraries.common_licences()
    notices['packages.txt'] = libraries.status(packages).encode()
    tree = {f'{_NOTICES}/{path}': Entry(text) for path, text in notices.items()}
    for folder, files in (('bin', programs), (_LIBRARIES, bundled)):
        for file in files:
            tree[f'{folder}/{file.name}'] = Entry(file.read_bytes(), mode=0o755)
    return tree


def _read(folder: Path, *patterns: str) -> dict[str, bytes]:
    return {str(file.relative_to(folder)): file.read_bytes()
            for pattern in patterns for file in folder.glob(pattern)
            if file.is_file()}


def _only_in_tarball(root: Path) -> Tree:
    files = _read(root, 'etc/barnabas/*')
    files |= _read(libraries.SOURCE, 'proto/barnabas/v1/*.proto',
                   'proto/google/**/*.proto', 'proto/grpc/**/*.proto')
    # The manual copies bin, lib and share to /usr/local.
    for path, text in _read(root, 'lib/systemd/system/*').items():
        files[path] = text.replace(b'=/usr/bin/', b'=/usr/local/bin/')
    for path, text in _read(root / 'usr', 'share/**/*').items():
        if not re.search('/(lintian|notices)/', path):
            files[path.replace('/vendor-completions', '/site-functions')] = text
    tree = {path: Entry(text) for path, text in files.items()}

    for file in (libraries.SOURCE / 'tools/deploy/bazel').glob('[!.]*'):
        if file.name not in ('BUILD.bazel', 'README.md'):
            tree[file.name.removesuffix('.in')] = Entry(
                file.read_bytes().replace(b'@version@', _VERSION.encode()),
                mode=0o755 if os.access(file, os.X_OK) else 0o644)
    return tree


def _write_tarball(folder: Path, tree: Tree) -> None:
    name = f'barnabas-{_VERSION}-linux-{os.environ["DEB_HOST_ARCH"]}'
    archive = tar({f'{name}/{path}': tree[path] for path in tree}, _TIME)
    (folder / f'{name}.tar.gz').write_bytes(
        gzip.compress(archive, GZIP_LEVEL, mtime=0))


def _record_line(path: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest())
    return f'{path},sha256={digest.decode().rstrip("=")},{len(content)}\n'


def _write_wheel(folder: Path, runtime: Tree) -> None:
    name = f'barnabas_server-{_VERSION}'
    major, minor = _VERSIONS_MAX['GLIBC']
    machine = libraries.MULTIARCH.partition('-')[0]
    tag = f'py3-none-manylinux_{major}_{minor}_{machine}'
    # Installers put `data` into PREFIX. The programs are not `scripts`, because
    # uv can link to the unpacked wheel, where they must find the libraries too.
    prefix = f'{name}.data/data/'
    tree = {prefix + path.replace(_LIBRARIES, _WHEEL_LIBRARIES): entry
            for path, entry in sorted(runtime.items())}
    tree[f'{name}.dist-info/METADATA'] = Entry(
        f'Metadata-Version: 2.1\nName: barnabas-server\nVersion: {_VERSION}\n'
        'Summary: Broker, controller and command line of Barnabas\n'.encode())
    tree[f'{name}.dist-info/WHEEL'] = Entry(
        'Wheel-Version: 1.0\nGenerator: barnabas\nRoot-Is-Purelib: false\n'
        f'Tag: {tag}\n'.encode())
    record = f'{name}.dist-info/RECORD'
    lines = ''.join(_record_line(path, entry.content or b'')
                    for path, entry in tree.items())
    tree[record] = Entry(f'{lines}{record},,\n'.encode())

    # The zip format has no dates before 1980.
    date = max(time.gmtime(_TIME)[:6], (1980, 1, 1, 0, 0, 0))
    with zipfile.ZipFile(folder / f'{name}-{tag}.whl', 'w') as wheel:
        for path, entry in tree.items():
            member = zipfile.ZipInfo(path, date)
            member.external_attr = (stat.S_IFREG | entry.mode) << 16
            wheel.writestr(member, entry.content or b'', zipfile.ZIP_DEFLATED,
                           GZIP_LEVEL)


def pack(folder: Path, debs: list[str]) -> None:
    with tempfile.TemporaryDirectory() as root:
        for deb in debs:
            libraries.run('dpkg-deb', '--extract', deb, root)
        runtime = _runtime(Path(root))
        _write_tarball(folder, runtime | _only_in_tarball(Path(root)))
    _write_wheel(folder, runtime)


def main(arguments: list[str]) -> None:
    match arguments:
        case ['check', *programs]:
            check([Path(program) for program in programs])
        case ['pack', folder, *debs]:
            pack(Path(folder), debs)
        case _:
            sys.exit(__doc__)


if __name__ == '__main__':
    main(sys.argv[1:])
