"""Lists the names that users' scripts and dashboards depend on.

    names.py print BARNABAS BROKER CONTROLLER
    names.py check NAMES.txt BARNABAS BROKER CONTROLLER

`print` lists the names that these programs have; `check` compares them with a
list, and its exit code is 1 if a name is gone.

Starts a cluster in TEST_TMPDIR and asks the programs themselves: commands and
flags come from the help texts, settings from `config describe`, JSON fields
from `-o json`, metrics from the /metrics pages.
"""

import json
import os
import re
import subprocess
import sys
import urllib.request

import checks
from harness import commands
from harness.commands import output

TOPIC = 'orders'
# With -o json. {data} is the cluster's data folder, {log} a .log file.
JSON_COMMANDS = (
    'bench produce orders --records 100 --size 10',
    'bench consume orders --records 100',
    'broker describe 100',
    'broker list',
    'broker log-dirs 100',
    'broker log-level',
    'cluster features',
    'cluster health',
    'cluster info',
    'config describe topic/orders',
    'config list topic/orders',
    'context list',
    'dev status',
    'group describe readers',
    'group lag readers',
    'group list',
    'health',
    'inspect segment {log}',
    'partition describe orders:0',
    'partition list orders',
    'quorum describe',
    'quorum status',
    'storage info {data}/broker-100/data',
    'topic create made',
    'topic delete made --yes',
    'topic describe orders',
    'topic list',
    'topic offsets orders',
    'topic size orders',
    'version',
)


def sections(text):
    """Returns the paragraphs of a help text by heading."""
    found = {}
    for paragraph in text.split('\n\n'):
        heading, _, body = paragraph.partition('\n')
        found[heading] = body
    return found


def flags_and_commands(command=()):
    """Yields `command NAME` and `flag COMMAND FLAG` of the whole tree."""
    text = sections(output('barnabas', 'help', *command))
    path = ' '.join(command)
    for heading in ('Flags:', 'Flags of every command:'):
        for line in text.get(heading, '').split('\n'):
            match = re.match(r' {2,6}(-.*?)(?:  |$)', line)
            for flag in re.findall(r'(?<![\w-])--?[a-zA-Z][\w-]*',
                                   match.group(1) if match else ''):
                yield 'flag ' + ' '.join(filter(None, (path, flag)))
    for line in text.get('Commands:', '').split('\n'):
        match = re.match(r'  (\w[\w-]*(?:, \w[\w-]*)*)(?:  |$)', line)
        if not match:
            continue
        names = match.group(1).split(', ')
        for name in names:
            yield 'command ' + ' '.join((*command, name))
        yield from flags_and_commands((*command, names[0]))


def server_flags():
    for program in ('barnabas-broker', 'barnabas-controller'):
        # The exit code of --help is 1.
        text = subprocess.run([program, '--help'], text=True, check=False,
                              stdout=subprocess.PIPE).stdout
        for flag in re.findall(r'^    (--\w+) \(', text, re.M):
            yield 'flag %s %s' % (program, flag)


def fields(value, path=''):
    """Yields the path of every field, for example `topics[].name`."""
    if isinstance(value, dict):
        for name, inner in value.items():
            inner_path = path + '.' + name if path else name
            yield inner_path
            yield from fields(inner, inner_path)
    elif isinstance(value, list):
        for inner in value:
            yield from fields(inner, path + '[]')


def json_fields(data):
    log = next(os.path.join(folder, name)
               for folder, _, names in os.walk(os.path.join(data, 'broker-100'))
               for name in names
               if name.endswith('.log') and os.path.getsize(
                   os.path.join(folder, name)))
    for command in JSON_COMMANDS:
        words = command.format(data=data, log=log).split()
        text = output('barnabas', *words, '-o', 'json')
        for path in fields(json.loads(text)):
            yield 'json %s: %s' % (command.partition(' {')[0], path)


def settings():
    for scope in ('cluster', 'broker/100', 'topic/' + TOPIC):
        found = commands.ask('config describe ' + scope)
        for entry in found['settings']:
            yield 'setting %s %s' % (scope.split('/')[0], entry['key'])


def metrics(role, port):
    with urllib.request.urlopen('http://localhost:%d/metrics' % port,
                                timeout=30) as page:
        text = page.read().decode()
    for name, kind in re.findall(r'^# TYPE (\S+) (\S+)', text, re.M):
        yield 'metric %s %s %s' % (role, name, kind)
    for name, labels in re.findall(r'^(\w+)\{(.*)\} ', text, re.M):
        for label in re.findall(r'(\w+)="', labels):
            yield 'label %s %s %s' % (role, name, label)


def names(data):
    """All names of the programs on PATH, sorted."""
    with checks.cluster(data) as base:
        output('barnabas', 'topic', 'create', TOPIC)
        output('barnabas', 'produce', TOPIC, feed='a\nb\n')
        output('barnabas', 'consume', TOPIC, '--from-beginning', '-n', '2')
        output('barnabas', 'consume', TOPIC, '-g', 'readers',
               '--from-beginning', '-n', '2')
        return sorted({
            *flags_and_commands(), *server_flags(), *json_fields(data),
            *settings(), *metrics('broker', base + 2),
            *metrics('controller', base + 12)})


def main():
    action, *files = sys.argv[1:]
    home = commands.prepare(files[-3:])
    present = names(os.path.join(home, 'data'))
    if action == 'print':
        print('\n'.join(present))
        return 0
    with open(files[0], encoding='utf-8') as file:
        promised = [line for line in file.read().splitlines()
                    if line and not line.startswith('#')]
    gone = sorted(set(promised) - set(present))
    for name in gone:
        print('gone: ' + name)
    print('%d names, %d gone' % (len(promised), len(gone)))
    return 1 if gone or not promised else 0


if __name__ == '__main__':
    sys.exit(main())
