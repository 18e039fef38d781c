"""Uses the C++ client from another Bazel workspace, as its manual describes.

It analyses the whole client and generates its messages, but compiles only the
example and one library, because the rest would take minutes.
"""

import shutil
import unittest

from packaged import (
    BAZEL_JVM,
    CPP_MANUAL,
    HUGE_PAGES,
    SOURCE,
    code_blocks,
    cpp_example,
    run,
    temporary_folder,
)


def create_workspace(folder):
    """Commits a copy of the source tree; returns a workspace that uses it."""
    clone, workspace = folder / 'clone', folder / 'workspace'
    shutil.copytree(SOURCE, clone, symlinks=True, ignore=shutil.ignore_patterns(
        '.*', 'out', 'tests', 'node_modules'))
    commit = run('sh', '-ec', 'git init -q; git add .; git -c user.name=test '
                 '-c user.email=test commit -qm test; git rev-parse HEAD',
                 cwd=clone, env={'PATH': '/usr/bin'}).strip()
    workspace.mkdir()
    (workspace / 'hello.cc').write_text(cpp_example())
    for block in code_blocks(CPP_MANUAL, 'With Bazel'):
        # The first line is a comment with the name of the file.
        (workspace / block.split()[1]).write_text(
            block.replace('COMMIT', commit).replace('CHECKOUT', str(clone)))
    return workspace


class BazelDependencyTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        folder = temporary_folder()
        cls.workspace = create_workspace(folder)
        cls.bazel = ['bazel', '--nohome_rc', *BAZEL_JVM, '--max_idle_secs=120',
                     '--connect_timeout_secs=120',
                     f'--output_user_root={folder}/bazel']
        cls.addClassCleanup(run, *cls.bazel, 'shutdown', cwd=cls.workspace)

    def built_objects(self, *words):
        run(*self.bazel, 'build', '--jobs=1', f'--action_env={HUGE_PAGES}',
            *words, cwd=self.workspace)
        return {path.name for path in self.workspace.glob('bazel-bin/**/*.o')}

    def test_example_compiles(self):
        self.assertEqual({'hello.pic.o'}, self.built_objects(
            '--output_groups=compilation_outputs', '//:hello'))

    def test_an_optimised_library_compiles_with_and_without_pic(self):
        self.assertLessEqual(
            {'error_details_0_small_unit.o',
             'error_details_0_small_unit.pic.o'},
            self.built_objects(
                # Nothing links the objects, so Clang need not generate code.
                '--per_file_copt=_unit@-emit-llvm,-Xclang,-disable-llvm-passes',
                '--compilation_mode=opt',
                '@barnabas//proto/google/rpc:error_details_proto'))


if __name__ == '__main__':
    unittest.main()
