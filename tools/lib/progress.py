"""Runs one stage of a command, and shows the remaining time of the command.

progress.sh calls it. With --bazel, it replaces the status that Bazel draws with
--curses=yes, and copies all other output. With --redraw, it updates one line of
a terminal. Otherwise it prints a line every 20 seconds. It forwards SIGTERM,
and ends with the exit code of the stage. A stage that runs within another stage
shows no progress of its own.
"""

import argparse
import os
import re
import select
import signal
import subprocess
import sys
import time
from pathlib import Path

from estimate import Estimate

_LINE_INTERVAL_SECONDS = 20
_IN_STAGE = 'BARNABAS_IN_STAGE'
_ERASE = re.compile(r'\x1b\[1A|\x1b\[K')
_COLOUR = re.compile(r'\x1b\[[\d;]*m')
_STATUS = re.compile(r'\[[\d,]+ / [\d,]+\]|(Loading|Analyzing):|'
                     ' checking cached actions')


class Lines:
    """Divides a stream into lines."""

    def __init__(self) -> None:
        self._rest = b''

    def read(self, data: bytes) -> list[str]:
        """Returns the completed lines. Empty data ends the stream."""
        *lines, self._rest = (self._rest + data).split(b'\n')
        if not data and self._rest:
            lines.append(self._rest)
        return [line.decode(errors='replace') for line in lines]


class BazelOutput:
    """Separates Bazel's messages from the status below them.

    Bazel erases the status before it prints a message or the next status.
    """

    def __init__(self) -> None:
        # The last status that has arrived completely.
        self.status = ''
        self._next_status = ''
        self._lines = Lines()
        self._last_message = ''

    def read(self, data: bytes) -> list[str]:
        """Returns the lines of messages. Empty data ends the output."""
        messages = []
        for raw in self._lines.read(data):
            line, erased = _ERASE.subn('', raw)
            line = line.replace('\r', '')
            plain = _COLOUR.sub('', line)
            if self._next_status and not erased and not plain[:4].strip():
                self._next_status += '\n' + plain
                continue
            self.status = self._next_status or self.status
            self._next_status = plain if _STATUS.match(plain) else ''
            # Bazel's status can also be empty, or repeat the result.
            is_repeated = (plain in ('', self._last_message) and
                           self._last_message.startswith(('INFO', 'FAILED')))
            if not self._next_status and not is_repeated and (data or plain):
                self._last_message = plain
                messages.append(line)
        return messages


class Display:
    """Writes messages and the line of progress to standard error."""

    def __init__(self, redraws: bool) -> None:
        self._redraws = redraws
        self._next_line_time: float = _LINE_INTERVAL_SECONDS

    def write(self, text: str) -> None:
        erase = '\r\x1b[0m\x1b[K' if self._redraws else ''
        print(erase + text, end='', file=sys.stderr, flush=True)

    def show(self, now: float, line: str) -> None:
        if self._redraws:
            self.write(line[:(os.get_terminal_size(2).columns or 80) - 1])
        elif now >= self._next_line_time:
            self._next_line_time = now + _LINE_INTERVAL_SECONDS
            self.write(line + '\n')


def follow(options: argparse.Namespace, estimate: Estimate) -> int:
    # The terminal also sends Ctrl-C to the stage, whose last output must show.
    signal.signal(signal.SIGINT, lambda *_: None)
    pipe = subprocess.PIPE if options.bazel else None
    stage = subprocess.Popen(options.command, stdout=pipe, stderr=pipe,
                             env=os.environ | {_IN_STAGE: '1'})
    signal.signal(signal.SIGTERM, lambda *_: stage.terminate())
    output, display = BazelOutput(), Display(options.redraw)
    # Standard output has the logs of failed tests, and no status.
    readers = {file.fileno(): read for file, read in (
        (stage.stderr, output.read), (stage.stdout, Lines().read)) if file}
    began = time.monotonic()
    while True:
        has_ended = stage.poll() is not None
        timeout = 0 if has_ended else 0.5 if readers else 0.05
        ready, _, _ = select.select(list(readers), [], [], timeout)
        for descriptor in ready:
            data = os.read(descriptor, 1 << 16)
            for message in readers[descriptor](data):
                display.write(message + '\n')
            if not data:
                del readers[descriptor]
        if has_ended and not ready:
            display.write('')
            return stage.returncode
        now = time.monotonic() - began
        estimate.observe(now, output.status)
        if _IN_STAGE in os.environ:
            continue
        minutes, seconds = divmod(int(options.elapsed + now), 60)
        tests = re.search(r' [\d,]+ / [\d,]+ tests(, \d+ failed)?',
                          output.status)
        display.show(now, f'[{minutes}:{seconds:02}] {options.stage}:'
                     f'{tests[0] + "," if tests else ""} '
                     f'{estimate.describe(now)}')


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument('--stage', required=True)
    parser.add_argument('--later', action='append', default=[])
    parser.add_argument('--jobs', type=int, required=True)
    parser.add_argument('--elapsed', type=int, required=True)
    parser.add_argument('--slowness-file', type=Path, required=True)
    parser.add_argument('--bazel', action='store_true')
    parser.add_argument('--redraw', action='store_true')
    parser.add_argument('command', nargs='+')
    options = parser.parse_args()
    file = options.slowness_file
    # The file is empty if its writer was killed.
    slowness = float(file.read_text() or 0) if file.exists() else 0
    estimate = Estimate(options.stage, options.later, options.jobs, slowness)
    code = follow(options, estimate)
    if code == 0 and estimate.has_measured_machine():
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(f'{estimate.slowness():.2f}\n')
    return code if code >= 0 else 128 - code


if __name__ == '__main__':
    sys.exit(main())
