"""Runs the commands in a file on a new cluster and compares their output.

    pages.py BARNABAS BROKER CONTROLLER FILE BROKERS

FILE is a text file, in which the exit code follows the output, or a page (.md),
whose indented lines are commands ("$ …") and their output. In a page, "…"
stands for any text, and alone in a line for any lines.
"""

import os
import re
import sys
import time
import unittest

from harness import commands, dev_cluster

# The state of a cluster changes shortly after its cause.
PATIENCE = 30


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


def steps_of_page(text):
    """Yields (command, expected lines)."""
    command, lines = None, []
    for line in text.split('\n'):
        if command is not None and not (line.startswith('    ') and
                                        not line.startswith('    $ ')):
            yield command, lines
            command = None
        if line.startswith('    $ '):
            command, lines = line[6:], []
        elif command is not None:
            lines.append(line[4:])


def matches(wanted, got):
    pattern = ''.join(
        r'(?:.*\n)*' if line == '…' else
        '.*'.join(map(re.escape, equalised(line).split('…'))) + r'\n'
        for line in wanted)
    return re.fullmatch(pattern, ''.join(line + '\n' for line in got))


def run_from_page(command, wanted):
    """Repeats `command` until its output is right, if it only reads."""
    end = time.monotonic() + PATIENCE
    while True:
        got = run(command)[:-1]
        if matches(wanted, got):
            return wanted
        reads = command.startswith(('barnabas cluster', 'barnabas consume'))
        if not reads or time.monotonic() > end:
            return got


def equalised(text):
    text = re.sub(r'\b\d+(\.\d+)? ms\b', '<ms>', text)
    text = re.sub(r'(?<=request id: )\S{22}', '<id>', text)
    return re.sub(r'\b(localhost|127\.0\.0\.1):\d{4,5}\b', r'\1:<port>', text)


def run(command):
    done = commands.run(command, check=False)
    lines = equalised(done.stdout + done.stderr).split('\n')
    if lines[-1] == '':
        lines.pop()
    return lines + ['=> %d' % done.returncode]


class PageTest(unittest.TestCase):

    maxDiff = None

    def test_commands_print_what_the_file_says(self):
        path, brokers = sys.argv[4:]
        with open(path, encoding='utf-8') as file:
            text = file.read()
        os.chdir(commands.prepare(sys.argv[1:4]))
        self.addCleanup(run, 'barnabas dev stop')
        if brokers != '0':
            dev_cluster.start('--data data --brokers ' + brokers)
        page = path.endswith('.md')
        examples = list((steps_of_page if page else steps)(text))
        self.assertTrue(examples)
        for command, wanted in examples:
            with self.subTest(command):
                self.assertEqual(wanted, run_from_page(command, wanted) if page
                                 else run(command))


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1])
