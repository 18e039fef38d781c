"""Containers under runc, each with a network namespace of its own."""

import json
import shutil
import subprocess
import uuid

from packaged import (
    HUGE_PAGES,
    PACKAGES,
    SERVER_MANUAL,
    code_blocks,
    eventually,
    run,
    temporary_folder,
)

# What dpkg needs, and systemd for the sandboxes of units.
_CAPABILITIES = ['CAP_' + name for name in (
    'AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_ADMIN SETGID '
    'SETPCAP SETUID SYS_ADMIN SYS_CHROOT SYS_PTRACE').split()]
# The services, package sources and installation policies of the machine.
_HIDDEN = (
    'etc/systemd/system/*', 'usr/lib/systemd/system/*.wants',
    'usr/lib/systemd/system-generators', 'etc/fstab', 'etc/hostname',
    'etc/hosts', 'etc/resolv.conf', 'etc/machine-id', 'usr/sbin/policy-rc.d',
    'etc/dpkg/dpkg.cfg.d/*', 'etc/apt/apt.conf.d/*', 'etc/apt/sources.list',
    'etc/apt/sources.list.d/*', 'var/lib/man-db/auto-update',
    'etc/nsswitch.conf')


def tmpfs(path, *options):
    return {'destination': path, 'type': 'tmpfs', 'source': 'tmpfs',
            'options': options}


def bind(source, path, access='ro'):
    return {'destination': path, 'type': 'bind', 'source': str(source),
            'options': ['bind', access]}


class Container:
    """Runs a process until it ends, or until the end of `test`.

    `root`, `process` and `mounts` are parts of the OCI runtime configuration.
    `output` may name files for `stdout` and `stderr`.
    """

    def __init__(self, test, root, process, mounts, **output):
        bundle = temporary_folder()
        self._id = f'barnabas-test-{uuid.uuid4().hex}'
        self._runc = ('runc', '--root', bundle / 'state')
        run('runc', 'spec', cwd=bundle)
        config = json.loads((bundle / 'config.json').read_text())
        config.update(root=root, process=process, hostname='localhost')
        config['linux']['namespaces'] = [{'type': kind} for kind in (
            'pid', 'network', 'ipc', 'uts', 'mount', 'cgroup')]
        config['mounts'] = [mount for mount in config['mounts']
                            if mount['type'] != 'cgroup'] + mounts
        (bundle / 'config.json').write_text(json.dumps(config))
        self.process = subprocess.Popen(
            [*self._runc, 'run', '--keep', self._id], cwd=bundle,
            stdin=subprocess.DEVNULL, **output)
        self._children = [self.process]
        test.addCleanup(self._delete)

    def _delete(self):
        run(*self._runc, 'delete', '--force', self._id)
        for child in self._children:
            child.wait(120)

    def start(self, *command):
        """Starts another process, which ends with the container."""
        self._children.append(subprocess.Popen(
            [*self._runc, 'exec', self._id, *command],
            stdin=subprocess.DEVNULL))

    def stop(self, signal):
        """Sends a signal to process 1, and returns its exit code."""
        run(*self._runc, 'kill', self._id, signal)
        return self.process.wait(120)

    def pid(self):
        return json.loads(run(*self._runc, 'state', self._id))['pid']

    def run(self, *command, input=''):
        if self.process.poll() is not None:
            raise RuntimeError('the container has ended; see its output above')
        return run(*self._runc, 'exec', self._id, *command, input=input)


class Server(Container):
    """Runs systemd on an overlay of `base`, which remains unchanged.

    Commands run as root in a folder that has links to the packages.
    """

    def __init__(self, test, mounts=(), base='/'):
        folder = temporary_folder()
        run('mount', '-t', 'tmpfs', 'tmpfs', folder)
        test.addCleanup(run, 'umount', '--lazy', folder)
        for name in ('upper', 'scratch', 'root'):
            (folder / name).mkdir()
            (folder / name).chmod(0o755)
        self.root = folder / 'root'
        run('mount', '-t', 'overlay', 'overlay', self.root, '-o',
            f'lowerdir={base},upperdir={folder}/upper,workdir={folder}/scratch')
        self._prepare_root()
        super().__init__(test, {'path': str(self.root)}, {
            'args': ['/lib/systemd/systemd', '--unit=multi-user.target'],
            'env': ['PATH=/usr/sbin:/usr/bin', 'HOME=/mnt', 'container=runc',
                    'DEBIAN_FRONTEND=noninteractive', 'LANG=C.UTF-8',
                    # For apt and g++. The units do not inherit it.
                    HUGE_PAGES],
            'cwd': '/mnt', 'user': {'uid': 0, 'gid': 0},
            'capabilities': dict.fromkeys(
                ('bounding', 'effective', 'permitted'), _CAPABILITIES),
        }, [{'destination': '/sys/fs/cgroup', 'type': 'cgroup',
             'source': 'cgroup'},
            tmpfs('/run'), tmpfs('/tmp'), tmpfs('/mnt'),
            bind(PACKAGES, '/mnt/packages'), *mounts])
        self.wait_for('systemctl start systemd-journald')
        test.addCleanup(
            lambda: print(self.shell('journalctl --no-hostname -n 40')))
        self.shell('ln -s packages/* .')

    def _prepare_root(self):
        for pattern in _HIDDEN:
            parent, name = pattern.rsplit('/', 1)
            folder = (self.root / parent).resolve()
            assert folder.is_relative_to(self.root.resolve()), (
                f'/{parent} is a link that leads out of the overlay')
            for path in list(folder.glob('*')):
                if not path.match(name):
                    continue
                if path.is_dir() and not path.is_symlink():
                    shutil.rmtree(path)
                else:
                    path.unlink()
        # Without an id, systemd would enable all units as at a first boot.
        (self.root / 'etc/machine-id').write_text(uuid.uuid4().hex + '\n')
        (self.root / 'etc/hosts').write_text('127.0.0.1 localhost\n')
        # There is no name server, and gRPC would wait for one.
        (self.root / 'etc/nsswitch.conf').write_text('hosts: files\n')
        (self.root / 'etc/apt/apt.conf.d/yes').write_text(
            'APT::Get::Assume-Yes "true";\n')

    def shell(self, script, input=''):
        return self.run('bash', '-euo', 'pipefail', '-c', script,
                        input=input).strip()

    def wait_for(self, script):
        return eventually(lambda: self.shell(script))

    def follow(self, heading, page=SERVER_MANUAL):
        """Runs the commands in a section of a manual."""
        (commands,) = code_blocks(page, heading)
        return self.shell(commands)

    def unit(self, role, name):
        """Returns a property of the unit of the broker or the controller."""
        return self.shell(f'systemctl show -P {name} barnabas-{role}')
