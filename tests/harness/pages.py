"""Runs the commands in a file and compares their output.

    pages.py BARNABAS BROKER CONTROLLER FILE BROKERS

The program runs a text file, in which the exit code follows each output, on a
new cluster. `follow` runs a page of the manual on the caller's cluster, by the
rules in tests/docs/README.md.
"""

import contextlib
import dataclasses
import os
import re
import signal
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Callable, Iterator
from pathlib import Path
from unittest import mock

from harness import commands, dev_cluster

# The state of a cluster changes shortly after its cause, so commands that only
# read are repeated for this time.
PATIENCE = 30
ONLY_READS = re.compile(
    r'sqlite3 |barnabas (cluster (health|info|balance)'
    r'|consume(?!.* (-g|--group) )|sql|remote (status|points|verify)'
    r'|(group|topic|broker|partition) (list|describe|lag|status))')
EXAMPLE = re.compile(
    r'^```(?P<language>\w*)\n(?P<block>(?s:.*?))^```'
    r'|^(?P<indent> {4,})\$ (?P<command>(?:.*\\\n)*.*)\n'
    r'(?P<output>(?:(?P=indent)(?!\$ ).*\n)*)', re.M)


@dataclasses.dataclass
class File:
    name: str
    text: str


@dataclasses.dataclass
class Command:
    text: str
    output: list[str]

    def comment_says(self, words: str) -> bool:
        return words in self.text.partition(' # ')[2]

    def accepts(self, printed: str) -> bool:
        pattern = ''.join(
            r'(?:.*\n)*' if line == '…' else
            '.*'.join(map(re.escape, equalised(line).split('…'))) + r'\n'
            for line in self.output)
        return bool(re.fullmatch(
            pattern, ''.join(line + '\n' for line in lines_of(printed))))

    def failure(self, what: str, printed: str) -> AssertionError:
        return AssertionError('\n'.join([
            f'$ {self.text}', 'The page shows:', *self.output,
            f'The command {what}, and printed:', printed]))


def steps(text):
    """Yields (command, expected lines)."""
    command, lines = None, []
    for line in text.split('\n'):
        if line.startswith('#'):
            continue
        if line.startswith('$ '):
            command, lines = line[2:], []
        elif line.startswith('=> '):
            yield command, lines + [line]
            command = None
        elif command is not None:
            lines.append(line)


def examples(page: str) -> Iterator[File | Command]:
    """Yields the files that a reader saves and the commands that they type."""
    for found in EXAMPLE.finditer(page):
        if found['command']:
            yield Command(found['command'], [
                line.removeprefix(found['indent'])
                for line in found['output'].splitlines()])
            continue
        paragraph = page[:found.start()].rstrip().rpartition('\n\n')[2]
        saved = re.search(r'(?is)\bsave\b.*?\bas `([\w./-]+)`', paragraph)
        is_program = found['language'] == 'python'
        if saved:
            assert not is_program or re.search(
                rf'(?m)^ +\$ .*(pytest|{re.escape(saved[1])})',
                page[found.end():]), f'no command runs {saved[1]}'
            yield File(saved[1], found['block'])
        elif is_program:
            name = 'line_%d.py' % (page.count('\n', 0, found.start()) + 1)
            runner = 'pytest' if 'def test_' in found['block'] else 'python3'
            yield File(name, found['block'])
            yield Command(f'{runner} {name}', ['…'])


def follow(page: str) -> None:
    """Does what the text of a page says, in the working directory."""
    with mock.patch.dict(os.environ), contextlib.ExitStack() as terminals:
        for example in examples(page):
            if isinstance(example, File):
                _save(example)
            elif example.text.startswith(('export ', 'unset ')):
                _change_variables(example)
            elif example.comment_says('another terminal'):
                terminals.enter_context(_running(example))
            elif example.comment_says('Ctrl-C'):
                with _running(example):
                    pass
            else:
                _run_to_end(example)


def _save(file: File) -> None:
    path = Path(file.name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(file.text, 'utf-8')
    if file.text.startswith('#!'):
        path.chmod(0o755)


def _change_variables(command: Command) -> None:
    listed = commands.run(f'set -e; {command.text}\nenv -0').stdout
    os.environ.clear()
    os.environ.update(each.split('=', 1) for each in listed.split('\0')[:-1])


def _becomes_true(condition: Callable[[], bool]) -> bool:
    try:
        return commands.wait_for('the output', condition, PATIENCE)
    except AssertionError:
        return False


def _run_to_end(command: Command) -> None:
    code, printed = 0, ''
    # A page can show an error, but "…" does not hide one.
    shown = '\n'.join(line for line in command.output if line != '…')

    def attempt() -> bool:
        nonlocal code, printed
        done = commands.run(command.text, check=False)
        code, printed = done.returncode, done.stdout + done.stderr
        hidden = not shown or any(word in printed and word not in shown
                                  for word in ('error: ', 'Traceback'))
        return command.accepts(printed) and not (code != 0 and hidden)

    repeat = ONLY_READS.match(command.text)
    if not (_becomes_true(attempt) if repeat else attempt()):
        raise command.failure(f'ended with {code}', printed)


@contextlib.contextmanager
def _running(command: Command) -> Iterator[None]:
    """Waits for the output of a command, and sends Ctrl-C after the block."""
    with tempfile.TemporaryDirectory() as folder:
        out, err = Path(folder, 'out'), Path(folder, 'err')
        with out.open('w') as stdout, err.open('w') as stderr:
            # Bazel may start a test with SIGINT ignored.
            process = subprocess.Popen(
                ['env', '--default-signal=INT', 'PYTHONUNBUFFERED=1', 'bash',
                 '-c', command.text], stdin=subprocess.DEVNULL, stdout=stdout,
                stderr=stderr, start_new_session=True)

        def printed() -> str:
            return (out.read_bytes() + err.read_bytes()).decode(errors='ignore')

        def ready() -> bool:
            text = printed()
            return process.poll() is not None or (
                bool(text) == bool(command.output) and command.accepts(text))

        try:
            if not _becomes_true(ready):
                raise command.failure('still runs', printed())
            yield
            if process.poll() is not None:
                raise command.failure('ended before Ctrl-C', printed())
            os.killpg(process.pid, signal.SIGINT)
            code = process.wait(PATIENCE)
            if code not in (0, -signal.SIGINT, 128 + signal.SIGINT):
                raise command.failure(f'ended with {code}', printed())
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()


def equalised(text):
    text = re.sub(r'\b\d+(\.\d+)? ms\b', '<ms>', text)
    text = re.sub(r'(?<=request id: )\S{22}', '<id>', text)
    return re.sub(r'\b(localhost|127\.0\.0\.1):\d{4,5}\b', r'\1:<port>', text)


def lines_of(printed: str) -> list[str]:
    return equalised(printed).removesuffix('\n').split('\n') if printed else []


def run(command):
    done = commands.run(command, check=False)
    return lines_of(done.stdout + done.stderr) + ['=> %d' % done.returncode]


class PageTest(unittest.TestCase):

    maxDiff = None

    def test_commands_print_what_the_file_says(self):
        path, brokers = sys.argv[4:]
        found = list(steps(Path(path).read_text('utf-8')))
        self.assertTrue(found)
        os.chdir(commands.prepare(sys.argv[1:4]))
        self.addCleanup(run, 'barnabas dev stop')
        dev_cluster.start('--data data --brokers ' + brokers)
        for command, wanted in found:
            with self.subTest(command):
                self.assertEqual(wanted, run(command))


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1])
