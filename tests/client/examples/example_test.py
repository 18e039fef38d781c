"""Builds, lints and runs an example with the commands of its README.

    example_test.py go|java|node

The broker that the producer and the consumer use is killed while they run. Each
line must be stored once, and be consumed and committed.
"""

import os
import pathlib
import shutil
import signal
import subprocess
import sys
import unittest

import barnabas
import live_cluster
from harness import dev_cluster
from live_cluster import PATIENCE_S, TEMPORARY, Program, wait_for

# In the order of the README.
TOOLS = {'go': 'Go 1.26', 'java': 'JDK 17 and Maven',
         'node': 'Node.js 18 and npm'}
LINT = {
    'go': '"$(go env GOROOT)/bin/gofmt" main.go | diff main.go - && go vet',
    'java': "javac -Xlint:all -Werror -cp 'target/classes:target/dependency/*' "
            '-d target/lint Example.java',
    # A lock file with download addresses works with one registry only.
    'node': 'node --check example.mjs && ! grep resolved package-lock.json',
}
LINES = [f'line-{number}' for number in range(150)]


def build(language, command, cache):
    """Returns the folder and environment in which the example runs."""
    for part in ('proto', f'client/examples/{language}'):
        shutil.copytree(part, TEMPORARY / part)
    folder = TEMPORARY / 'client/examples' / language
    environment = {**os.environ, 'PATH': (cache / 'path').read_text()}
    if language == 'go':
        environment.update(
            GOMODCACHE=cache / 'modules', GOCACHE=cache / 'build',
            GOPROXY='off', CGO_ENABLED='0',
            # Without optimisation, the libraries compile faster.
            GOFLAGS='-trimpath -buildvcs=false '
                    '"-gcflags=all=-N -l -dwarf=false"')
    elif language == 'java':
        environment.update(JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1')
        command += f' --offline "-Dmaven.repo.local={cache}/repository"'
    else:
        # tools/setup has run the command.
        command = f'ln -s "{cache}/node_modules" .'
    place = {'cwd': folder, 'env': environment}
    for step in (command, LINT[language]):
        subprocess.run(['bash', '-c', step], check=True, **place)
    return place


def run_with_kill(produce, consume, place, brokers, admin):
    """Returns the lines that the consumer has printed."""
    def start(command):
        return Program(['bash', '-c', 'exec ' + command], **place)

    def wait_for_commit(offset):
        wait_for(f'the commit of offset {offset}', lambda: (
            admin.get_offsets('billing').get(('orders', 0)) == offset))

    admin.create_topic('orders', 3)
    leader = admin.describe_topic('orders').partitions[0].leader
    pid = dev_cluster.pid_of(leader)
    place['env']['BROKERS'] = ','.join([brokers.pop(leader), *brokers.values()])
    expected = [f'0 {offset} {line}' for offset, line in enumerate(LINES)]
    with start(consume) as consumer, start(produce) as producer:
        print(*LINES[:50], sep='\n', file=producer.stdin, flush=True)
        consumer.wait_for_lines(expected[:50])
        wait_for_commit(50)
        print(*LINES[50:140], sep='\n', file=producer.stdin, flush=True)
        consumer.wait_for_lines(expected[:51])
        os.kill(pid, signal.SIGKILL)
        print(*LINES[140:], sep='\n', file=producer.stdin)
        producer.stdin.close()
        assert producer.wait(PATIENCE_S) == 0
        consumer.wait_for_lines(expected)
        wait_for_commit(len(LINES))
    assert live_cluster.stored_values('orders') == LINES
    assert list(dict.fromkeys(consumer.lines)) == expected, consumer.lines
    assert not set(expected[:50]) & set(consumer.lines[50:]), consumer.lines
    return consumer.lines


def run_example(language):
    cache = pathlib.Path(os.environ['CLIENTS'], language)
    if not (cache / 'path').exists():
        print(f'SKIPPED: needs {TOOLS[language]}; install and run '
              'tools/setup --tests')
        return
    blocks = live_cluster.code_blocks('client/examples/README.md', 'sh')
    command, produce, consume = blocks[list(TOOLS).index(language)].splitlines()
    place = build(language, command, cache)
    with (live_cluster.start() as brokers,
          barnabas.Admin(list(brokers.values())) as admin):
        lines = run_with_kill(produce.removeprefix('seq 10 | '), consume, place,
                              brokers, admin)
        refused = subprocess.run(
            ['bash', '-c', produce.replace('orders', 'absent')], check=False,
            capture_output=True, text=True, timeout=PATIENCE_S, **place)
        assert refused.returncode and 'absent' in refused.stderr, refused
    print(f'{language}: broker killed; {len(LINES)} records stored once, none '
          f'missing, {len(lines) - len(LINES)} delivered again')


class ExampleTest(unittest.TestCase):

    def test_the_example_survives_a_killed_broker(self):
        run_example(sys.argv[1])


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1])
