"""Builds an example offline, with the commands of client/examples/README.md."""

import os
import pathlib
import re
import shutil
import subprocess
import sys

from harness import rotation
from live_cluster import TEMPORARY

# The languages whose libraries tools/setup fetches if it finds these tools.
OPTIONAL = {'go': 'Go 1.26', 'java': 'JDK 17 and Maven',
            'node': 'Node.js 18 and npm', 'typescript': 'Node.js 18 and npm',
            'rust': 'Rust 1.88'}
PAGE = pathlib.Path('client/examples/README.md')
# These checks only analyse or compile code. A seed runs at most one of them.
SLOW_CHECKS = ('go vet', 'the unused Java stubs', 'cargo check')
TURNS = 4


def has_turn(check):
    """Returns whether one of SLOW_CHECKS runs with the present seed."""
    if SLOW_CHECKS.index(check) in rotation.share(range(TURNS), shift=1):
        return True
    print(f'Seed {rotation.SEED} leaves out {check}.', flush=True)
    return False


def skip_if_missing(language):
    """Ends the test, which then counts as skipped."""
    cache = pathlib.Path(os.environ['CLIENTS'], language)
    if language in OPTIONAL and not (cache / 'path').exists():
        print(f'SKIPPED: needs {OPTIONAL[language]}; install and run '
              'tools/setup --full')
        sys.exit(0)


class Toolchain:
    """A copy of the folder of one language, and the commands of its section."""

    def __init__(self, language, heading=None):
        block = re.search(rf'^### {heading or language}\n.*?^```sh\n(.*?)^```',
                          PAGE.read_text('utf-8'), re.I | re.M | re.S)
        self._commands = block[1].splitlines()
        for part in ('proto', f'client/examples/{language}'):
            shutil.copytree(part, TEMPORARY / part)
        self.folder = TEMPORARY / 'client/examples' / language
        self._cache = pathlib.Path(os.environ['CLIENTS'], language)
        self.environment = {**os.environ, **self._settings(language)}
        if language in OPTIONAL:
            self.environment['PATH'] = (self._cache / 'path').read_text()

    def _settings(self, language):
        cache = self._cache
        if language == 'go':
            return {'GOMODCACHE': cache / 'modules', 'GOCACHE': cache / 'build',
                    'GOPROXY': 'off', 'CGO_ENABLED': '0',
                    'GOGC': 'off', 'GOMEMLIMIT': '1GiB',
                    # Without optimisation, the libraries compile faster.
                    'GOFLAGS': '-trimpath -buildvcs=false -ldflags=-s '
                               '"-gcflags=all=-N -l -dwarf=false"'}
        if language == 'java':
            return {'JAVA_TOOL_OPTIONS':
                    '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData '
                    '-XX:+UnlockDiagnosticVMOptions '
                    '-XX:-BytecodeVerificationRemote',
                    # The stubs are large, so javac would often grow its heap.
                    'MAVEN_OPTS': '-Xms1g -Xmn600m -XX:+UseTransparentHugePages'
                                  ' -Dmaven.compiler.proc=none'}
        if language == 'rust':
            home = TEMPORARY / 'cargo'
            home.mkdir()
            (home / 'config.toml').write_text(
                'source.crates-io.replace-with = "vendor"\n'
                f'source.vendor.directory = "{cache}/vendor"\n')
            return {'CARGO_HOME': home, 'CARGO_NET_OFFLINE': 'true',
                    'CARGO_INCREMENTAL': '0',
                    'RUSTFLAGS': '-D warnings -C debug-assertions=off '
                                 '-C codegen-units=1',
                    # With huge pages, rustc has fewer page faults.
                    'MALLOC_CONF': 'thp:always',
                    'CARGO_PROFILE_DEV_DEBUG': 'false'}
        if language == 'python':
            return {'PATH': f'{os.path.dirname(sys.executable)}:'
                            f'{os.environ["PATH"]}'}
        return {'npm_config_cache': TEMPORARY / 'npm',
                'npm_config_offline': 'true'}

    def keep_protos(self, *names):
        """Removes all protos of the API but these and their imports."""
        unused = {path.stem: path
                  for path in TEMPORARY.glob('proto/barnabas/v1/*.proto')}
        needed = list(names)
        while needed:
            if path := unused.pop(needed.pop(), None):
                needed += re.findall(r'^import .*"barnabas/v1/(\w+)',
                                     path.read_text('utf-8'), re.M)
        for path in unused.values():
            path.unlink()

    def build(self):
        """Runs the commands that need no cluster."""
        for command in self._commands:
            if command.startswith('npm ci'):
                # A lock file with download addresses works with one registry.
                self.run('! grep resolved package-lock.json')
                (self.folder / 'node_modules').symlink_to(
                    self._cache / 'node_modules')
            elif command.startswith('mvn'):
                self.run(f'{command} --offline '
                         f'"-Dmaven.repo.local={self._cache}/repository"')
            elif command.endswith('go build'):
                # tests/kafka has the same cache and lock. Concurrent builds
                # would both compile the standard library.
                self.run(f'(flock 9 && {command}) 9>"{self._cache}/build.lock"')
            # run.sh provides the Python package, which has its own test of pip.
            elif '$BROKER' not in command and not command.startswith('pip'):
                self.run(command)

    def program(self):
        """Returns the command of the program, without its arguments."""
        programs = {command.rpartition(' | ')[2].partition(' $BROKER')[0]
                    for command in self._commands if '$BROKER' in command}
        assert len(programs) == 1, programs
        return programs.pop()

    def run(self, command, check=True, feed=''):
        """Runs a line of bash in the folder. With `check`, it must succeed."""
        done = subprocess.run(
            ['bash', '-c', command], cwd=self.folder, env=self.environment,
            input=feed, capture_output=True, encoding='utf-8', check=False,
            timeout=1200)
        assert not (check and done.returncode), (
            f'{command}: {done.returncode}\n{done.stdout}{done.stderr}')
        return done
