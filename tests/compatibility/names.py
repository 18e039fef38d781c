"""Lists the names that users' scripts and dashboards depend on.

    names.py print BARNABAS BROKER CONTROLLER
    names.py check NAMES.txt BARNABAS BROKER CONTROLLER

`print` lists the names that these programs have; `check` compares them with a
list, and its exit code is 1 if a name is gone.

Starts a cluster in TEST_TMPDIR and asks the programs themselves: commands and
flags come from the help texts, settings from `config describe`, JSON fields
from `-o json`, metrics from the /metrics pages. The names of the Python
package are those of this source tree.
"""

import contextlib
import enum
import inspect
import json
import os
import pathlib
import re
import subprocess
import sys
import urllib.request

sys.path.append(str(pathlib.Path(__file__).absolute().parents[2] /
                    'client/python'))
import barnabas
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
    # Some of these commands need the effects of earlier ones.
    'bench commit orders --calls 2',
    'bench e2e orders --duration 100ms',
    'bench txn orders --transactions 2',
    'broker can-restart 100',
    'cluster id',
    'config set topic/orders retention.ms=-1',
    'config get topic/orders retention.ms',
    'config unset topic/orders retention.ms',
    'context show',
    'context test',
    'group seek readers --to start --yes',
    'group offsets delete spare orders --yes',
    'partition elect orders',
    'partition status',
    'partition verify --all',
    'quorum can-restart 1',
    'topic alter orders -p 2',
    'txn describe writer',
    'txn list',
    'txn producers orders',
    'sql --file query.sql',
    'quota set user=ann client-id=app producer_byte_rate=1MiB',
    'quota list',
    'quota delete user=ann client-id=app --yes',
    'security user create ann',
    'security user alter ann',
    'security user list',
    'security role add shop User:ann',
    'security role list',
    'security acl create --allow Role:shop --producer --topic orders',
    'security acl list',
    'security can User:ann write topic/orders',
    'security status',
    'security whoami',
    'security acl delete --allow Role:shop --yes',
    'security role remove shop User:ann --yes',
    'security user delete ann --yes',
    'security certs init ca',
    'security certs issue user ann ann --ca ca',
    'security certs inspect ann',
    'security token init keys',
    'security token create ann --keys keys',
    'security user create ops --password-file password',
    'security role add admin User:ops',
    'security authorization observe -y --user ops --password-file password',
    'topic create observed',
    'security acl suggest --user ops --password-file password',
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
        # The only node of a role cannot be restarted without an outage.
        text = output('barnabas', *words, '-o', 'json',
                      check='can-restart' not in words)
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


def broker_metrics(port):
    """Waits for the metrics of groups, which are computed in the background."""
    def complete():
        found = set(metrics('broker', port))
        return 'metric broker barnabas_group_lag gauge' in found and found
    return commands.wait_for('the metric of the lag', complete)


def python_names(name, value):
    """Yields a name with its public members and its parameters."""
    yield 'python ' + name
    if inspect.isfunction(value):
        for parameter in inspect.signature(value).parameters.keys() - {'self'}:
            yield 'python %s(%s)' % (name, parameter)
    elif isinstance(value, enum.EnumType):
        yield from ('python %s.%s' % (name, each) for each in value.__members__)
    elif inspect.isclass(value):
        members = {member for base in value.__mro__
                   if base.__module__.startswith('barnabas')
                   for member in (*vars(base), *inspect.get_annotations(base))}
        for member in members:
            if member == '__init__' or not member.startswith('_'):
                yield from python_names('%s.%s' % (name, member),
                                        getattr(value, member, None))


def names(data):
    """All names of the programs on PATH, sorted."""
    with checks.cluster(data) as base:
        output('barnabas', 'topic', 'create', TOPIC)
        output('barnabas', 'produce', TOPIC, feed='a\nb\n')
        output('barnabas', 'consume', TOPIC, '--from-beginning', '-n', '2')
        for group in ('readers', 'spare'):
            output('barnabas', 'consume', TOPIC, '-g', group,
                   '--from-beginning', '-n', '2')
        output('barnabas', 'produce', TOPIC, '--transactional-id', 'writer',
               '-K', ':', '-H', 'name=value', feed='key:c\n')
        record = output('barnabas', 'consume', TOPIC, '-o', '2', '-n', '1',
                        '-f', 'json')
        pathlib.Path('password').write_text('password-of-this-test')
        pathlib.Path('query.sql').write_text(
            'SELECT _partition, _offset, _time, _key, _value, _headers, _error '
            'FROM orders LIMIT 1')
        return sorted({
            *('json consume: ' + path for path in fields(json.loads(record))),
            *(line for name in barnabas.__all__
              for line in python_names(name, getattr(barnabas, name))),
            *flags_and_commands(), *server_flags(), *json_fields(data),
            *settings(), *broker_metrics(base + 2),
            *metrics('controller', base + 12)})


def main():
    action, *files = sys.argv[1:]
    home = commands.prepare(files[-3:])
    with contextlib.chdir(home):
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
