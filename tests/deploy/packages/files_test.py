"""Checks the files of tools/package without installing them."""

import base64
import filecmp
import gzip
import hashlib
import os
import re
import shutil
import sys
import tomllib
import unittest
import zipfile

from harness import rotation
from packaged import (
    IMAGE,
    PACKAGES,
    ROLES,
    SOURCE,
    VERSION,
    run,
    temporary_folder,
)

DEBS = sorted(PACKAGES.glob('*.deb'))
PACKAGE = SOURCE / 'tools/package'


class FilesTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        assert len(DEBS) == 3, f'{PACKAGES} lacks packages; run tools/package'
        cls.root = temporary_folder()
        for deb in DEBS:
            run('dpkg-deb', '--extract', deb, cls.root)
        cls.tarball = temporary_folder()
        run('tar', 'xzf', *PACKAGES.glob('*.tar.gz'), '--strip-components=1',
            '-C', cls.tarball)

    def test_lintian_finds_no_error(self):
        # Lintian needs minutes for the many sections of a static C++ library,
        # so it gets that package without this file.
        *programs, library = DEBS
        folder = temporary_folder()
        run('sh', '-ec', 'dpkg-deb --raw-extract "$0" tree; '
            'rm tree/usr/lib/*/libbarnabas.a; '
            'sed -i "/libbarnabas[.]a$/d" tree/DEBIAN/md5sums; '
            'dpkg-deb --root-owner-group -Zgzip -z1 --build tree .',
            library, cwd=folder)
        # mandoc checks the pages in a fraction of the time.
        print(run('lintian', '--no-cfg', '--fail-on', 'error',
                  '--dont-check-part', 'documentation/manual',
                  *rotation.share([*programs, folder / library.name])))

    def test_exposure_of_the_units_is_at_most_2(self):
        for role in (*ROLES, 'view@', 'mirror@', 'worker@'):
            print(run(
                'systemd-analyze', 'security', '--offline=true',
                '--threshold=20',
                self.root / f'lib/systemd/system/barnabas-{role}.service',
            ).splitlines()[-1])

    def test_mandoc_accepts_all_pages(self):
        folder = temporary_folder()
        for page in self.root.glob('usr/share/man/*/*'):
            (folder / page.stem).write_bytes(gzip.decompress(page.read_bytes()))
        pages = list(folder.iterdir())
        self.assertIn(folder / 'barnabas-topic-create.1', pages)
        self.assertEqual('', run('mandoc', '-T', 'lint', *pages))

    def test_pages_of_the_servers_name_all_flags(self):
        for role in ROLES:
            # Abseil ends with code 1 after it has printed the help.
            usage = run('sh', '-c', '"$0" --help || [ $? = 1 ]',
                        self.root / f'usr/bin/barnabas-{role}')
            page = self.root / f'usr/share/man/man8/barnabas-{role}.8.gz'
            text = gzip.decompress(page.read_bytes()).decode()
            self.assertEqual(
                {'help', 'version', *re.findall(r'--(\w+) \(', usage)},
                set(re.findall(r'\\-\\-(\w+)', text)))

    def test_each_shell_completes_from_its_installed_file(self):
        share = self.root / 'usr/share'
        scripts = {
            'bash': f'. {share}/bash-completion/completions/barnabas; '
                    'COMP_LINE="barnabas top" COMP_POINT=12 COMP_CWORD=1; '
                    'COMP_WORDS=(barnabas top); _barnabas; echo $COMPREPLY',
            'zsh': f'fpath=({share}/zsh/vendor-completions); '
                   'autoload _barnabas; _describe() { print ${(P)2}; }; '
                   'words=(barnabas top) CURRENT=2; _barnabas; exit 0',
            'fish': f'set fish_complete_path {share}/fish/vendor_completions.d;'
                    'complete -C "barnabas top"'}
        for shell, script in scripts.items():
            with self.subTest(shell):
                self.assertIn('topic', run(shell, '-c', script, env={
                    'PATH': f'{self.root}/usr/bin:/usr/bin',
                    'HOME': temporary_folder()}))

    def test_all_manifests_are_packaged(self):
        self.assertEqual('', run(
            'diff', '-r', '-x', 'BUILD.bazel',
            SOURCE / 'tools/deploy/kubernetes',
            self.root / 'usr/share/barnabas/kubernetes'))

    def test_static_libraries_are_listed_and_have_notices(self):
        static = {'grpc': 'libgrpc-dev', 'abseil': 'libabsl-dev',
                  'rocksdb': 'librocksdb-dev', 'cli11': 'libcli11-dev',
                  'nlohmann-json3': 'nlohmann-json3-dev'}
        image = temporary_folder()
        run('tar', 'xf', IMAGE, '-C', image)
        for layer in run('jq', '-r', '.[0].Layers[]',
                         image / 'manifest.json').split():
            run('tar', 'xzf', image / layer, '-C', image)
        notices = self.tarball / 'share/doc/barnabas/notices'
        for source, package in static.items():
            version = run('dpkg-query', '-Wf', '${source:Version}', package)
            for deb in DEBS[:2]:
                self.assertIn(f'{source} (= {version})',
                              run('dpkg-deb', '--field', deb, 'Built-Using'))
            for file in notices / 'packages.txt', image / 'var/lib/dpkg/status':
                self.assertIn(f'Source: {source} ({version})', file.read_text())
            for folder in (notices, image / 'usr/share/doc',
                           self.root / 'usr/share/doc/barnabas/notices'):
                run('cmp', folder / package / 'copyright',
                    f'/usr/share/doc/{package}/copyright')
        for name in ('libssl3/copyright', 'common-licenses/Apache-2.0'):
            self.assertIn('Apache', (notices / name).read_text())

    def test_tarball_has_the_same_programs_and_complete_protos(self):
        run('diff', '-r', self.root / 'usr/bin', self.tarball / 'bin')
        run('sh', '-c', 'protoc -o /dev/null barnabas/v1/*.proto',
            cwd=self.tarball / 'proto')

    def test_wheel_records_its_files_and_loads_its_own_libraries(self):
        (file,) = PACKAGES.glob('barnabas_server-*-manylinux_2_34_*.whl')
        record = f'barnabas_server-{VERSION}.dist-info/RECORD'
        expected = [f'{record},,']
        with zipfile.ZipFile(file) as wheel:
            for name in set(wheel.namelist()) - {record}:
                data = wheel.read(name)
                text = base64.urlsafe_b64encode(hashlib.sha256(data).digest())
                expected += [f'{name},sha256={text[:43].decode()},{len(data)}']
            self.assertCountEqual(expected, wheel.read(record).decode().split())
        fresh = temporary_folder()
        run('python3', '-m', 'venv', '--without-pip', fresh)
        run('python3', '-m', 'pip', '--python', fresh / 'bin/python', 'install',
            '--no-index', file)
        self.assertIn(VERSION, run(fresh / 'bin/barnabas-broker', '--version'))
        target = temporary_folder()
        run('python3', '-m', 'pip', 'install', '--no-index', '--no-deps',
            '--no-compile', '--target', target, *PACKAGES.glob('*.whl'))
        run(sys.executable, '-c',
            'from barnabas.testing import Cluster; Cluster().close()',
            cwd=target, env={'PATH': '/nonexistent'})
        # uv can install links to the files of the unpacked wheel.
        unpacked = temporary_folder()
        shutil.unpack_archive(file, unpacked, 'zip')
        for root in (fresh, target, unpacked):
            self.assertCountEqual(['libc', 'libm', 'libgcc_s'], re.findall(
                r'(\S+)\.so\S* => (?!.*/libexec/barnabas/)',
                run('ldd', *root.rglob('barnabas-broker'))))

    def test_programs_that_do_not_match_the_labels_are_refused(self):
        programs, output = temporary_folder(), temporary_folder()
        for name in ('barnabas', 'barnabas-broker'):
            (programs / name).symlink_to(self.root / 'usr/bin' / name)
        good = (self.root / 'usr/bin/barnabas-controller').read_bytes()
        stamp = f'@(#)barnabas {VERSION} '.encode()
        changed = programs / 'barnabas-controller'
        changed.touch(0o755)
        for message, old, new in rotation.share([
                ('controller needs GLIBC_2.38', b'GLIBC_2.34', b'GLIBC_2.38'),
                ('so.6 needs GLIBC_2.36', b'libcrypto.so.3', b'libstdc++.so.6'),
                ('does not search', b'$ORIGIN/..', b'$ORIGIN/xx'),
                ('is not a program for', good[:18], good[:18] + b'\2'),
                ('is not version', stamp, stamp + b'X')]):
            begin = good.index(old)
            changed.write_bytes(good[:begin] + new + good[begin + len(new):])
            with self.assertRaisesRegex(AssertionError, message):
                run(PACKAGE, '--programs', programs, '--output', output,
                    '--library', SOURCE / 'out/library')
        self.assertEqual([], list(output.iterdir()))

    def test_image_has_at_most_42_megabytes(self):
        print(f'The image has {IMAGE.stat().st_size:,} bytes.')
        self.assertLessEqual(IMAGE.stat().st_size, 42_000_000)

    def test_python_package_of_the_checkout_has_the_same_version(self):
        text = (SOURCE / 'client/python/pyproject.toml').read_text()
        self.assertEqual(VERSION, tomllib.loads(text)['project']['version'])

    def test_second_run_gives_the_same_bytes(self):
        # Bazel is busy with this test, so this run takes what it has built.
        again = temporary_folder() / 'another folder'
        time = int((self.root / 'usr/bin/barnabas').stat().st_mtime)
        name, address = run('dpkg-deb', '--field', DEBS[0],
                            'Maintainer').rstrip('>\n').split(' <')
        run(PACKAGE, '--programs', SOURCE / 'out/bin', '--library',
            SOURCE / 'out/library', '--output', again, umask=0o077,
            env={**os.environ, 'TZ': 'JST-9', 'SOURCE_DATE_EPOCH': str(time),
                 'DEBFULLNAME': name, 'DEBEMAIL': address})
        files = list(again.iterdir())
        self.assertEqual(7, len(files))
        for file in files:
            self.assertTrue(filecmp.cmp(file, PACKAGES / file.name, False),
                            f'{file.name} differs')

    def test_wrong_arguments_are_refused(self):
        empty, old = temporary_folder(), temporary_folder()
        (old / 'barnabas').write_text('@(#)barnabas 0.0.1 dev\0')
        (old / 'barnabas').chmod(0o755)
        for message, *arguments in (
                ('unknown argument', '--image'),
                ('needs a folder', '--programs'),
                ('needs a name', '--arch'),
                ('cannot build for', '--arch', 'sparc'),
                ('has no program', '--programs', empty),
                ('is not version', '--programs', old),
                ('has no library.a', '--programs', self.root / 'usr/bin',
                 '--library', empty)):
            with self.assertRaisesRegex(AssertionError, message):
                run(PACKAGE, '--output', empty, *arguments)
        self.assertEqual([], list(empty.iterdir()))


if __name__ == '__main__':
    unittest.main()
