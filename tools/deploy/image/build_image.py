"""Builds the container image from the Debian packages.

    SOURCE_DATE_EPOCH=SECONDS build_image.py OUTPUT PACKAGE.deb…

The first layer has the libraries that the programs load, from the packages of
this machine. The second has the programs and the list of all packages.
"""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from image_archive import Entry, Tree, pack

_USER = 10001
_CA_BUNDLE = 'etc/ssl/certs/ca-certificates.crt'
# What vulnerability scanners read about a package.
_STATUS = ('Package: ${Package}\nStatus: install ok installed\n'
           'Architecture: ${Architecture}\nVersion: ${Version}\n'
           'Source: ${source:Package} (${source:Version})\n\n')
_SETTINGS = {
    'etc/passwd': 'root:x:0:0::/:/nonexistent\n'
                  f'barnabas:x:{_USER}:{_USER}::/tmp:/nonexistent\n',
    'etc/group': f'root:x:0:\nbarnabas:x:{_USER}:\n',
    # Without this file, gRPC cannot resolve localhost.
    'etc/hosts': '127.0.0.1 localhost\n::1 localhost\n',
    'etc/nsswitch.conf': 'passwd: files\ngroup: files\nhosts: files dns\n',
}


def _run(*command: str | Path) -> str:
    # Variables such as LD_LIBRARY_PATH must not select other libraries.
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True,
                          env={'PATH': '/usr/bin:/bin'}, check=False)
    if done.returncode != 0:
        sys.exit(f'error: {command[0]} failed; the line above says why. The '
                 'image takes its libraries from installed Debian packages.')
    return done.stdout


def _libraries(programs: list[Path]) -> list[str]:
    """Returns the paths under which the programs load their libraries."""
    listing = _run('ldd', *programs)
    if missing := re.search(r'(\S+) => not found', listing):
        sys.exit(f'error: {missing[1]} is not installed; run tools/setup')
    return sorted(set(re.findall(r'(/\S+) \(0x', listing)))


def _owners(libraries: list[str]) -> set[str]:
    # dpkg knows some libraries below /lib and others below /usr/lib.
    patterns = ['*' + os.path.realpath(path).removeprefix('/usr')
                for path in libraries]
    return set(re.findall(r'^(\S+): /(?:usr/)?lib',
                          _run('dpkg-query', '-S', *patterns), re.M))


def _system_layer(libraries: list[str], packages: list[str]) -> Tree:
    tree = {path: Entry(text.encode()) for path, text in _SETTINGS.items()}
    for path in libraries:
        tree[path[1:]] = Entry(Path(path).read_bytes(), mode=0o755)
    # The licences of the libraries require that their notices are included.
    notices = [Path('/usr/share/doc', name.partition(':')[0], 'copyright')
               for name in packages]
    for file in (*notices, *Path('/usr/share/common-licenses').iterdir(),
                 Path('/etc/os-release'), Path('/etc/debian_version')):
        tree[str(file)[1:]] = Entry(file.read_bytes())
    # Debian's CAs, without those that were added on this machine.
    authorities = Path('/usr/share/ca-certificates/mozilla').iterdir()
    tree[_CA_BUNDLE] = Entry(b''.join(
        file.read_bytes().strip() + b'\n' for file in sorted(authorities)))
    tree['usr/lib/ssl/cert.pem'] = Entry(target='/' + _CA_BUNDLE)
    tree['tmp'] = Entry(mode=0o1777)
    tree['var/lib/barnabas'] = Entry(mode=0o755, owner=_USER)
    return tree


def _layers(debs: list[str]) -> list[Tree]:
    with tempfile.TemporaryDirectory() as folder:
        for deb in debs:
            _run('dpkg-deb', '--extract', deb, folder)
        programs = list(Path(folder, 'usr/bin').iterdir())
        libraries = _libraries(programs)
        own = {f'usr/bin/{file.name}': Entry(file.read_bytes(), mode=0o755)
               for file in programs}
    packages = sorted(_owners(libraries) | {'base-files', 'ca-certificates'})
    show = ('--show', f'--showformat={_STATUS}')
    status = [_run('dpkg-query', *show, *packages)]
    status += [_run('dpkg-deb', *show, deb) for deb in debs]
    own['var/lib/dpkg/status'] = Entry(''.join(status).encode())
    return [_system_layer(libraries, packages), own]


def main(output: str, debs: list[str]) -> None:
    version, architecture = _run(
        'dpkg-deb', '--show', '--showformat=${Version} ${Architecture}',
        debs[0]).split()
    config = {
        'User': f'{_USER}:{_USER}',
        'Env': ['PATH=/usr/bin'],
        'Cmd': ['barnabas', 'help'],
        'WorkingDir': '/',
        'ExposedPorts': {f'{port}/tcp': {}
                         for port in (9092, 9292, 9293, 9294)},
        'Labels': {'org.opencontainers.image.title': 'Barnabas',
                   'org.opencontainers.image.version': version},
    }
    Path(output).write_bytes(pack(
        'barnabas', version, architecture, int(os.environ['SOURCE_DATE_EPOCH']),
        config, _layers(debs)))


if __name__ == '__main__':
    main(sys.argv[1], sys.argv[2:])
