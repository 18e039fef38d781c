"""Finds the libraries of the programs, and the Debian packages that own them.

    libraries.py notices FOLDER   writes the notices of the static libraries
    libraries.py built-using      prints their source packages, for Built-Using

It reads the programs and does not run them. tools/package describes the target
in the environment: SYSROOT is the folder with its libraries, or empty, and
dpkg's own variables name its architecture and its database.
"""

import os
import re
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
SYSROOT = Path(os.environ['SYSROOT'] or '/')
MULTIARCH = os.environ['DEB_HOST_MULTIARCH']
# The options of dpkg that print what vulnerability scanners read.
SHOW_STATUS = (
    '--show',
    ('--showformat=Package: ${Package}\nStatus: install ok installed\n'
     'Architecture: ${Architecture}\nVersion: ${Version}\n'
     'Source: ${source:Package} (${source:Version})\n\n'))
_HEADER_ONLY_PACKAGES = {'libcli11-dev', 'nlohmann-json3-dev'}


def run(*command: str | Path) -> str:
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True,
                          check=False)
    if done.returncode != 0:
        sys.exit(f'error: {command[0]} failed; the line above says why. The '
                 'libraries must come from installed Debian packages.')
    return done.stdout


def _find_shared(name: str) -> Path:
    for folder in ('lib', 'usr/lib'):
        if (path := SYSROOT / folder / MULTIARCH / name).exists():
            return path
    sys.exit(f'error: {name} is not installed; run tools/setup')


def shared_libraries(programs: Iterable[Path], *optional: str) -> list[Path]:
    """Returns the loader and all that it loads, by the paths that it opens.

    The programs load the `optional` libraries at run time.
    """
    found = {name: _find_shared(name) for name in optional}
    unread = [*programs, *found.values()]
    while unread:
        text = run('readelf', '--program-headers', '--dynamic', unread.pop())
        for loader in re.findall(r'program interpreter: /(.*)\]', text):
            found[Path(loader).name] = SYSROOT / loader
        for name in re.findall(r'\(NEEDED\).*\[(.*)\]', text):
            if name not in found:
                found[name] = _find_shared(name)
                unread.append(found[name])
    return sorted(found.values())


def owners(libraries: Iterable[Path]) -> set[str]:
    # dpkg compares each pattern with all files, so one pattern is much faster.
    listing = run('dpkg-query', '--search', f'*/{MULTIARCH}/*')
    # dpkg knows some libraries below /lib and others below /usr/lib.
    known = {path.removeprefix('/usr'): package for package, path in
             re.findall(r'^(\S+): (/.*)', listing, re.M)}
    packages = set()
    for library in libraries:
        path = str(library.resolve()).removeprefix('/usr')
        if path not in known:
            sys.exit(f'error: no package owns {library}. The libraries must '
                     'come from installed Debian packages.')
        packages.add(known[path])
    return packages


def static_packages() -> set[str]:
    """Returns the packages whose code is inside the programs."""
    # The linker takes libstdc++ from the newest GCC that has it.
    compilers = sorted((SYSROOT / 'usr/lib/gcc' / MULTIARCH).glob('[0-9]*'),
                       key=lambda path: -int(path.name.split('.')[0]))
    folders = [SYSROOT / 'usr/lib' / MULTIARCH, *compilers]
    text = (SOURCE / 'tools/bazel/static_libraries.txt').read_text()
    archives = []
    for pattern in re.findall(r'^[^#\n].*', text, re.M):
        found = [path for folder in folders for path in folder.glob(pattern)]
        if not found:
            sys.exit(f'error: {pattern} is not installed; run tools/setup')
        archives.append(found[0])
    return owners(archives) | _HEADER_ONLY_PACKAGES


def status(packages: Iterable[str]) -> str:
    return run('dpkg-query', *SHOW_STATUS, *sorted(packages))


def notices(packages: Iterable[str]) -> dict[str, bytes]:
    """Returns the licence notices, by their paths below /usr/share/doc."""
    paths = [name.partition(':')[0] + '/copyright' for name in packages]
    return {path: (SYSROOT / 'usr/share/doc' / path).read_bytes()
            for path in paths}


def common_licences() -> dict[str, bytes]:
    """Returns the texts that notices cite, by their paths below /usr/share."""
    return {f'common-licenses/{file.name}': file.read_bytes()
            for file in (SYSROOT / 'usr/share/common-licenses').iterdir()}


def main(arguments: list[str]) -> None:
    match arguments:
        case ['notices', folder]:
            for path, text in notices(static_packages()).items():
                Path(folder, path).parent.mkdir(parents=True)
                Path(folder, path).write_bytes(text)
        case ['built-using']:
            sources = run(
                'dpkg-query', '--show',
                '--showformat=${source:Package} (= ${source:Version})\n',
                *static_packages())
            print(', '.join(sorted(set(sources.splitlines()))))
        case _:
            sys.exit(__doc__)


if __name__ == '__main__':
    main(sys.argv[1:])
