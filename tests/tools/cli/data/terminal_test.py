"""Tests that records and names of clients cannot control a terminal."""

import contextlib
import json
import os
import pathlib
import pty
import subprocess
import sys
import tty
import unittest

from harness import commands, dev_cluster
from harness.commands import run

# It sets the title, returns the cursor, and has a C1 control and an override.
TEXT = 'é😀\x1b]0;mark\x07\r\x9b\u202e.'
NAME = 'mark\x9b\u202e'
BINARY = b'\x9b\xc0\x9b\xe2\x80'


def setUpModule() -> None:
    unittest.addModuleCleanup(run, 'barnabas dev stop', check=False)
    dev_cluster.start('--data data')
    pathlib.Path('text').write_bytes(TEXT.encode())
    pathlib.Path('binary').write_bytes(BINARY)
    run('barnabas produce t text binary -D END -k "$(<text)" -H "h=$(<text)"')
    run('barnabas produce names', feed=json.dumps({TEXT: TEXT}))
    run(f'barnabas consume t --from-beginning -e -g {NAME} > /dev/null')


def on_terminal(command: str) -> bytes:
    """Returns what `barnabas COMMAND` writes to a terminal."""
    ours, theirs = pty.openpty()
    tty.setraw(theirs)
    shown = b''
    with subprocess.Popen(['bash', '-c', 'TERM=xterm barnabas ' + command],
                          stdin=subprocess.DEVNULL, stdout=theirs,
                          stderr=theirs):
        os.close(theirs)
        # Linux reports the end of the output as EIO.
        with contextlib.suppress(OSError):
            while part := os.read(ours, 4096):
                shown += part
    os.close(ours)
    return shown


class TerminalTest(unittest.TestCase):

    def test_commands_escape_control_characters(self) -> None:
        for command in (
                'consume t -o start -e', 'consume t -o start -e -f json',
                'consume t -o start -e -f "%k %h %v{json}"',
                'consume t --from-beginning -e -g other',
                'produce echo text binary -T', 'produce echo text -f "%d.%v"',
                'produce echo text -T --transactional-id id',
                'produce echo text --output-format %v',
                'sql "SELECT * FROM names"', 'sql "SELECT * FROM names" -o csv',
                'sql "SELECT * FROM names" -o json', 'sql --flink-ddl names',
                'group list', 'group list -o json', 'group list -o yaml',
                'group list -o name', f'group describe {NAME}',
                f'group describe no{NAME}', f'group describe no{NAME} -o json'):
            with self.subTest(command):
                shown = on_terminal(command + ' --no-color').decode()
                # The progress line erases itself.
                shown = shown.replace('\r\x1b[K', '')
                self.assertIn('mark', shown)
                self.assertNotRegex(shown, '[\x1b\x07\r\x9b\u202e]')

    def test_json_keeps_its_meaning(self) -> None:
        shown = on_terminal('consume t -o start -e -q -f json')
        self.assertEqual(TEXT, json.loads(shown.splitlines()[0])['value'])

    def test_pipes_and_raw_keep_the_bytes(self) -> None:
        for rest in ('-f raw', '-f %v | cat'):
            self.assertEqual(TEXT.encode() + BINARY,
                             on_terminal('consume t -o start -e -q ' + rest))

    def test_colours_of_tables_and_of_the_pattern_stay(self) -> None:
        self.assertIn(b'\x1b[1mNAME', on_terminal('topic list'))
        self.assertIn('\x1b[1mé😀\\x1b'.encode(),
                      on_terminal(r"consume t -o start -e -f '\x1b[1m%v'"))


if __name__ == '__main__':
    os.chdir(commands.prepare(sys.argv[1:4]))
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
