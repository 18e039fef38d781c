"""Builds the container image from the Debian packages.

    build_image.py OUTPUT PACKAGE.deb…
    build_image.py --list PROGRAM…   prints the Debian packages that it uses

tools/package calls it, with REVISION and SOURCE_DATE_EPOCH in the environment.
The first layer has the libraries that the programs load, from Debian's
packages. The second has the programs and the list of all packages.
"""

import os
import sys
import tempfile
from pathlib import Path

from image_archive import Entry, Tree, pack

from tools.deploy import libraries
from tools.deploy.libraries import SYSROOT, run

_USER = 10001
_DATA = '/var/lib/barnabas'
_CA_BUNDLE = 'etc/ssl/certs/ca-certificates.crt'
_SETTINGS = {
    'etc/passwd': 'root:x:0:0::/:/nonexistent\n'
                  f'barnabas:x:{_USER}:{_USER}::/tmp:/nonexistent\n',
    'etc/group': f'root:x:0:\nbarnabas:x:{_USER}:\n',
    # Without this file, gRPC cannot resolve localhost.
    'etc/hosts': '127.0.0.1 localhost\n::1 localhost\n',
    'etc/nsswitch.conf': 'passwd: files\ngroup: files\nhosts: files dns\n',
}


def _system_layer(shared: list[Path], packages: set[str]) -> Tree:
    tree = {path: Entry(text.encode()) for path, text in _SETTINGS.items()}
    for file in shared:
        tree[str(file.relative_to(SYSROOT))] = Entry(file.read_bytes(),
                                                     mode=0o755)
    # The licences of the libraries require that their notices are included.
    for path, notice in libraries.notices(packages).items():
        tree[f'usr/share/doc/{path}'] = Entry(notice)
    for path, licence in libraries.common_licences().items():
        tree[f'usr/share/{path}'] = Entry(licence)
    for path in ('etc/os-release', 'etc/debian_version'):
        tree[path] = Entry((SYSROOT / path).read_bytes())
    # Debian's CAs, without those that were added on this machine.
    authorities = (SYSROOT / 'usr/share/ca-certificates/mozilla').iterdir()
    tree[_CA_BUNDLE] = Entry(b''.join(
        file.read_bytes().strip() + b'\n' for file in sorted(authorities)))
    tree['usr/lib/ssl/cert.pem'] = Entry(target='/' + _CA_BUNDLE)
    tree['tmp'] = Entry(mode=0o1777)
    # OpenShift and `docker run --user` choose another user.
    tree[_DATA[1:]] = Entry(mode=0o1777, owner=_USER)
    return tree


def _dependencies(programs: list[Path]) -> tuple[list[Path], set[str]]:
    """Returns the shared libraries and the Debian packages of the image."""
    shared = libraries.shared_libraries(programs, 'libcurl.so.4')
    return shared, (libraries.owners(shared) | libraries.static_packages() |
                    {'base-files', 'ca-certificates'})


def _layers(debs: list[str]) -> list[Tree]:
    with tempfile.TemporaryDirectory() as folder:
        for deb in debs:
            run('dpkg-deb', '--extract', deb, folder)
        programs = list(Path(folder, 'usr/bin').iterdir())
        shared, packages = _dependencies(programs)
        own = {f'usr/bin/{file.name}': Entry(file.read_bytes(), mode=0o755)
               for file in programs}
    status = [libraries.status(packages)]
    status += [run('dpkg-deb', *libraries.SHOW_STATUS, deb) for deb in debs]
    own['var/lib/dpkg/status'] = Entry(''.join(status).encode())
    return [_system_layer(shared, packages), own]


def main(output: str, debs: list[str]) -> None:
    version, architecture = run(
        'dpkg-deb', '--show', '--showformat=${Version} ${Architecture}',
        debs[0]).split()
    config = {
        'User': f'{_USER}:{_USER}',
        # BARNABAS_DEV_DATA lets `barnabas dev logs` find the cluster.
        'Env': ['PATH=/usr/bin', 'BARNABAS_DEV_BIND=0.0.0.0',
                f'BARNABAS_DEV_DATA={_DATA}'],
        'Cmd': ['barnabas', 'dev', 'run', '--data', _DATA,
                '--port-base', '9292'],
        'WorkingDir': '/',
        'ExposedPorts': {f'{port}/tcp': {}
                         for port in (8081, 9092, 9292, 9293, 9294)},
        'Labels': {'org.opencontainers.image.title': 'Barnabas',
                   'org.opencontainers.image.version': version,
                   'org.opencontainers.image.revision': os.environ['REVISION']},
    }
    Path(output).write_bytes(pack(
        'barnabas', version, architecture, int(os.environ['SOURCE_DATE_EPOCH']),
        config, _layers(debs)))


if __name__ == '__main__':
    if sys.argv[1] == '--list':
        _, names = _dependencies([Path(path) for path in sys.argv[2:]])
        print(*sorted(names), sep='\n')
    else:
        main(sys.argv[1], sys.argv[2:])
