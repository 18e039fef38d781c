"""Runs the files and commands of a page of the manual, and checks results."""

import pathlib
import re
import subprocess
import time

from harness.commands import PULSE, run
from software import ROOT

# Java programs start slowly on a busy machine.
PATIENCE_S = 600
_BEGIN = time.monotonic()


def say(text):
    print(f'{time.monotonic() - _BEGIN:4.0f} s  {text}', flush=True)


def expect(what, got, wanted):
    if got != wanted:
        raise AssertionError(f'{what}: {got!r:.600} instead of {wanted!r:.600}')


def follow(reader, table):
    """Applies the new records of a topic to a dictionary, and returns it."""
    for record in reader.records(timeout=1):
        if record.value is None:
            table.pop(record.key.decode(), None)
        else:
            table[record.key.decode()] = record.value.decode()
    return table


class Recipe:
    """Writes the files of a page to the current folder, and runs its commands.

    A file is a fenced block after a paragraph that ends with "`NAME`:". A
    command is an indented line, and is selected by its first words.
    """

    def __init__(self, page):
        text = (ROOT / 'docs' / page).read_text('utf-8')
        block = re.compile(r'`([\w.]+)`:\n\n```\w+\n(.*?)^```', re.M | re.S)
        for name, content in block.findall(text):
            pathlib.Path(name).write_text(content, 'utf-8')
        self._commands = re.findall(r'^ {4,}(\S.*)', block.sub('', text), re.M)
        # The log of each process that must keep running.
        self._servers = {}

    def command(self, beginning):
        found = [line for line in self._commands if line.startswith(beginning)]
        expect(f'commands that begin with {beginning}', len(found), 1)
        return found[0]

    def run(self, beginning):
        say('$ ' + self.command(beginning))
        run(self.command(beginning))

    def start(self, beginning, log):
        """Starts a command of the page that runs until `stop`."""
        say('$ ' + self.command(beginning))
        return self.start_server(self.command(beginning), log)

    def start_server(self, command, log):
        with open(log, 'ab') as file:
            process = subprocess.Popen(
                ['bash', '-c', 'exec ' + command], stdin=subprocess.DEVNULL,
                stdout=file, stderr=file)
        self._servers[process] = log
        return process

    def stop(self, process):
        del self._servers[process]
        process.terminate()
        process.wait(PATIENCE_S)

    def kill(self, process):
        del self._servers[process]
        process.kill()
        process.wait(PATIENCE_S)

    def wait(self, what, observe, wanted=True):
        """Waits until `observe` returns `wanted`, while all servers run."""
        end = time.monotonic() + PATIENCE_S
        while True:
            got = observe()
            for process, log in self._servers.items():
                expect(f'the exit code for {log}', process.poll(), None)
            if got == wanted or time.monotonic() > end:
                break
            PULSE.wait(2)
        expect(what, got, wanted)
        say('ok: ' + what)
