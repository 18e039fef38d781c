"""Checks the files of tools/package without installing them."""

import filecmp
import gzip
import os
import re
import tomllib
import unittest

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
                  '--dont-check-part', 'documentation/manual', *programs,
                  folder / library.name))

    def test_exposure_of_the_units_is_at_most_2(self):
        for role in ROLES:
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

    def test_image_has_at_most_26_megabytes(self):
        print(f'The image has {IMAGE.stat().st_size:,} bytes.')
        self.assertLessEqual(IMAGE.stat().st_size, 26_000_000)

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
        self.assertEqual(5, len(files))
        for file in files:
            self.assertTrue(filecmp.cmp(file, PACKAGES / file.name, False),
                            f'{file.name} differs')

    def test_wrong_arguments_are_refused(self):
        empty, old = temporary_folder(), temporary_folder()
        (old / 'barnabas').write_text('#!/bin/sh\necho 0.0.1\n')
        (old / 'barnabas').chmod(0o755)
        for message, *arguments in (
                ('unknown argument', '--image'),
                ('needs a folder', '--programs'),
                ('has no program', '--programs', empty),
                ('is not version', '--programs', old),
                ('has no library.a', '--programs', self.root / 'usr/bin',
                 '--library', empty)):
            with self.assertRaisesRegex(AssertionError, message):
                run(PACKAGE, '--output', empty, *arguments)
        self.assertEqual([], list(empty.iterdir()))


if __name__ == '__main__':
    unittest.main()
