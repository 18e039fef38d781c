"""Runs the manual's examples for a script, Go, JUnit and Bazel."""

import os
import re
import shlex
import shutil
import unittest
from pathlib import Path

from packaged import (
    BAZEL_JVM,
    PACKAGES,
    SOURCE,
    code_blocks,
    run,
    temporary_folder,
)

PAGE = 'docs/testing.md'
CLIENTS = Path.home() / '.cache/barnabas/clients'
UNPACKED = temporary_folder()
[SCRIPT] = code_blocks(PAGE, 'One cluster for any suite')
[COMMAND] = re.findall(r'\$ (barnabas dev run .*)',
                       (SOURCE / PAGE).read_text('utf-8'))
# Bazel 4 would download these repositories for its own sh_test.
OFFLINE = [
    '--experimental_repository_disable_download',
    '--override_repository=rules_java=/usr/share/bazel/rules/java',
    f'--override_repository=rules_cc={SOURCE}/tools/bazel/rules_cc',
    f'--override_repository=remote_coverage_tools={SOURCE}/tools/bazel/coverage',
]

# Bazel runs the wrapped test `direct` too, which shows what it should receive.
FORWARDING = r'''
load("@barnabas//:defs.bzl", "barnabas_test")
sh_binary(name = "tool", srcs = ["show.sh"])
genrule(name = "made", outs = ["made.txt"], cmd = "echo generated > $@")
sh_test(
    name = "direct",
    srcs = ["show.sh"],
    data = [":made", ":tool", "@barnabas//:defs.bzl"],
    args = ["$(location :made)", "two words", "'one word'", "\"it's\"",
            "--tool=$(rootpath :tool)", "$(location @barnabas//:defs.bzl)",
            "$(COMPILATION_MODE)", "$(execpath :made)"],
    env = {"SHOW_FILE": "$(rootpath :made)", "SHOW_TEXT": "a 'b' $$c"},
)
barnabas_test(name = "wrapped", test = ":direct")
barnabas_test(name = "failing", test = ":direct", args = ["own"],
              env = {"SHOW_TEXT": "own", "CODE": "7"})
'''
SHOW = '''#!/bin/sh -e
printf '> %s\\n' "$(cat "$1")" "$SHOW_FILE" "$SHOW_TEXT" "$SHOW_FLAG" \\
  "$TESTBRIDGE_TEST_ONLY" "$@"
exit "${CODE:-0}"
'''


def setUpModule():
    [tarball] = PACKAGES.glob('barnabas-*-linux-*.tar.gz')
    run('tar', '-xf', tarball, '--strip-components=1', '-C', UNPACKED)


def write_script(path, text):
    path.write_text(text)
    path.chmod(0o755)


class ExamplesTest(unittest.TestCase):

    def setUp(self):
        self.folder = temporary_folder()

    def shell(self, command, path=os.defpath, **variables):
        temporary = temporary_folder()
        command = f'exec 2>&1; {command}'
        output = run('bash', '-ec', command, cwd=self.folder, env={
            'PATH': f'{UNPACKED}/bin:{path}', 'TMPDIR': temporary, **variables})
        self.assertEqual([], os.listdir(temporary))
        return output

    def run_example(self, heading, file, flags='', **variables):
        """Also checks that the manual's excerpt is a part of the file."""
        source = Path('client/examples', file)
        excerpt, command = code_blocks(PAGE, heading)
        for part in excerpt.split('// …'):
            self.assertIn(' '.join(part.split()),
                          ' '.join((SOURCE / source).read_text().split()))
        path = CLIENTS / source.parent.name / 'path'
        if not path.exists():
            print(f'NOT CHECKED HERE: {heading}; install its tools and run '
                  'tools/setup --full')
            self.skipTest(f'needs the tools for {heading}')
        shutil.copytree(SOURCE / source.parent, self.folder / source.parent)
        return self.shell(f'{command.strip()} {flags}', path.read_text(),
                          **variables)

    def test_script(self):
        write_script(self.folder / 'tickets_test.sh', SCRIPT)
        self.assertIn('broker 100 killed', self.shell(COMMAND))

    def test_go(self):
        # With the flags of tests/kafka, the libraries are already compiled.
        self.assertIn('--- PASS: TestRecordsSurviveACrash', self.run_example(
            'Go', 'go-test/cluster_test.go', '-count=1 -vet=off',
            GOMODCACHE=CLIENTS / 'go-test/modules', GOPROXY='off',
            GOCACHE=CLIENTS / 'go/build', CGO_ENABLED='0',
            GOFLAGS='-trimpath "-gcflags=all=-N -l -dwarf=false"'))

    def test_junit(self):
        self.assertIn(
            'Tests run: 1, Failures: 0, Errors: 0, Skipped: 0',
            self.run_example(
                'JUnit', 'junit/OrdersTest.java',
                f'-B --offline "-Dmaven.repo.local={CLIENTS}/junit/repository"',
                JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC'))


class BazelTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        bazel = shlex.split(os.environ.get('BAZEL', '')) or [
            'bazel', '--batch', f'--output_user_root={temporary_folder()}']
        flags = (shlex.split(os.environ.get('BAZEL_FLAGS', ''))
                 if 'BAZEL' in os.environ else OFFLINE)
        cls.workspace = temporary_folder()
        # The first line of a block is a comment with the name of the file.
        files = {block.split()[1]: block.replace('FOLDER', str(UNPACKED))
                 for block in code_blocks(PAGE, 'Bazel')}
        files['more/BUILD.bazel'] = FORWARDING
        if version := os.environ.get('RULES_SHELL'):
            files['MODULE.bazel'] += (
                f'bazel_dep(name = "rules_shell", version = "{version}")\n')
            for name in ('BUILD.bazel', 'more/BUILD.bazel'):
                files[name] = ''.join(
                    f'load("@rules_shell//shell:{rule}.bzl", "{rule}")\n'
                    for rule in ('sh_binary', 'sh_test')) + files[name]
        (cls.workspace / 'more').mkdir()
        for name, text in files.items():
            (cls.workspace / name).write_text(text)
        write_script(cls.workspace / 'tickets_test.sh', SCRIPT)
        write_script(cls.workspace / 'more/show.sh', SHOW)
        # The exit code 3 means that the build succeeded and a test failed.
        cls.output = run(
            'sh', '-c', '"$@" 2>&1; test $? = 3', '-', *bazel, '--nohome_rc',
            *BAZEL_JVM, 'test', '//...',
            '--nosandbox_debug', '--sandbox_default_allow_network=false',
            '--test_output=errors', '--test_arg=last', '--test_filter=filter',
            '--test_env=SHOW_FLAG=flag', *flags, cwd=cls.workspace,
            env={'PATH': os.defpath, 'HOME': temporary_folder()})

    def shown(self, name):
        log = self.workspace / 'bazel-testlogs/more' / name / 'test.log'
        return re.findall('^> (.*)', log.read_text(), re.M)

    def test_ten_lines_test_against_a_cluster_and_compile_nothing(self):
        self.assertRegex(self.output, '//:tickets_test +PASSED')
        lines = ''.join(code_blocks(PAGE, 'Bazel')).splitlines()
        self.assertLessEqual(len(lines), 10)
        self.assertEqual([], list((self.workspace / 'bazel-out').rglob('*.o')))

    def test_runfiles_arguments_and_variables_are_forwarded(self):
        self.assertRegex(self.output, '//more:wrapped +PASSED')
        self.assertEqual('generated', self.shown('direct')[0])
        self.assertEqual(self.shown('direct'), self.shown('wrapped'))

    def test_the_rule_adds_arguments_and_replaces_variables(self):
        shown = self.shown('failing')
        self.assertEqual(['own', 'own', 'last'], [shown[2], *shown[-2:]])

    def test_a_failure_is_reported(self):
        self.assertRegex(self.output, '//more:failing +FAILED')


if __name__ == '__main__':
    unittest.main()
