"""Uses the C++ client from another Bazel workspace, as its manual describes.

It analyses the whole client and generates its messages, but compiles only the
example and one library, because the rest would take minutes.
"""

import shutil
import unittest

from packaged import (
    CPP_MANUAL,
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


def built_objects(*words):
    """Builds a library and `words` in a new workspace."""
    folder = temporary_folder()
    workspace = create_workspace(folder)
    run('bazel', '--batch', '--nohome_rc',
        '--host_jvm_args=-XX:TieredStopAtLevel=1',
        f'--output_user_root={folder}/bazel', 'build', '--jobs=1', *words,
        '@barnabas//proto/google/rpc:error_details_proto', cwd=workspace)
    return {path.name for path in (workspace / 'bazel-bin').rglob('*.o')}


class BazelDependencyTest(unittest.TestCase):

    def test_example_compiles(self):
        self.assertEqual(
            {'hello.pic.o', 'error_details_0_small_unit.pic.o'},
            built_objects('--output_groups=compilation_outputs', '//:hello',
                          '@barnabas//tools/bazel/bundles:error_details_0_small'))

    def test_an_optimised_library_compiles_with_and_without_pic(self):
        self.assertLessEqual({'error_details_0_small_unit.o',
                              'error_details_0_small_unit.pic.o'},
                             built_objects('--compilation_mode=opt'))


if __name__ == '__main__':
    unittest.main()
