"""The pages of the reference whose source is the programs."""

import collections
import contextlib
import json
import os
import pathlib
import re
import ssl
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Iterator

from markdown import blocks, code, table, text

_HELP_PAGES = ('formats', 'exit-codes', 'tls', 'kafka')
_TIMEOUT_S = 60


class CommandLine:
    """Runs `barnabas` with a home folder of its own."""

    def __init__(self, programs: pathlib.Path, home: pathlib.Path) -> None:
        self._program = programs / 'barnabas'
        self._variables = {'HOME': str(home),
                           'PATH': f'{programs}:{os.defpath}'}
        self.home = home

    def run(self, *words: str, feed: str = '', **variables: str) -> str:
        done = subprocess.run(
            [self._program, *words], input=feed,
            env=self._variables | variables,
            capture_output=True, text=True, timeout=_TIMEOUT_S, check=False)
        if done.returncode != 0:
            raise SystemExit(f'barnabas {" ".join(words)}: {done.stderr}')
        return done.stdout


@contextlib.contextmanager
def command_line(programs: pathlib.Path) -> Iterator[CommandLine]:
    with tempfile.TemporaryDirectory() as home:
        yield CommandLine(programs, pathlib.Path(home))


def _help_texts(barnabas: CommandLine,
                path: tuple[str, ...]) -> Iterator[str]:
    page = barnabas.run('help', *path)
    shown = page.replace('Flags of every command: barnabas --help\n', '')
    yield blocks('#' * min(max(len(path) + 1, 2), 3) + ' ' +
                 ' '.join(path or ('barnabas',)), f'```\n{shown.rstrip()}\n```')
    children = page.partition('\nCommands:\n')[2].partition('\n\n')[0]
    for child in re.findall(r'^  ([a-z][\w-]*)', children, re.M):
        yield from _help_texts(barnabas, (*path, child))


def cli(barnabas: CommandLine) -> str:
    return blocks(
        '# Commands',
        '`barnabas help COMMAND` prints these texts. '
        '[Command line](../console.md) describes what they share.',
        *_help_texts(barnabas, ()),
        *(blocks(f'## help {name}', f'```\n{barnabas.run("help", name)}```')
          for name in _HELP_PAGES))


def _add_issuer(barnabas: CommandLine) -> None:
    """Restarts only the broker, because a controller refuses the variable."""
    keys = barnabas.home / 'issuer'
    barnabas.run('security', 'token', 'init', str(keys))
    barnabas.run('dev', 'kill', '100')
    barnabas.run(
        'dev', 'resume', '100', BARNABAS_CFG_AUTHENTICATION__ISSUERS=json.dumps(
            [{'issuer': 'local', 'prefix': 'local:',
              'keys_file': str(keys / 'keys.json')}]))


def _scrape(barnabas: CommandLine, port_base: int) -> dict[str, str]:
    """Returns /metrics of both servers after records and a group exist."""
    data = barnabas.home / 'data'
    barnabas.run('dev', 'start', '--tls', f'--data={data}',
                 f'--port-base={port_base}')
    try:
        _add_issuer(barnabas)
        barnabas.run('produce', 'orders', feed='record\n')
        barnabas.run('remote', 'check')
        barnabas.run('consume', 'orders', '-g', 'billing', '-n', '1')
        barnabas.run('queue', 'create', 'emails', '--topic', 'orders')
        barnabas.run('queue', 'work', 'emails', '-e', '--', 'true')
        barnabas.run('rpc', 'Mirrors/AlterMirror', '-d',
                     json.dumps({'name': 'old', 'create': {
                         'source': 'localhost:1', 'sourceClusterId': 'id'}}))
        user = data / 'dev-tls/user'
        context = ssl.create_default_context(cafile=user / 'ca.crt')
        context.load_cert_chain(user / 'tls.crt', user / 'tls.key')
        opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}),
            urllib.request.HTTPSHandler(context=context))
        nodes = json.loads((data / 'cluster.json').read_text())['nodes']
        ports = {node['role']: port_base + 10 * int(node['slot']) + 2
                 for node in nodes}
        deadline = time.monotonic() + _TIMEOUT_S
        while time.monotonic() < deadline:
            pages = {role: opener.open(f'https://localhost:{port}/metrics',
                                       timeout=_TIMEOUT_S).read().decode()
                     for role, port in ports.items()}
            # The broker measures groups and queues every few seconds.
            if ('barnabas_group_lag{' in pages['broker'] and
                    'barnabas_queue_backlog{' in pages['broker'] and
                    'barnabas_mirror_runners{' in pages['controller']):
                return pages
            time.sleep(0.2)
        raise SystemExit('the metrics lack a group, a queue or a mirror')
    finally:
        barnabas.run('dev', 'stop')


def _metrics_table(page: str) -> str:
    meanings = dict(re.findall(r'^# HELP (\S+) (.*)', page, re.M))
    labels = collections.defaultdict(set)
    for name, pairs in re.findall(r'^(\w+)\{(.*)\} ', page, re.M):
        family = name if name in meanings else name.rpartition('_')[0]
        labels[family].update(re.findall(r'(\w+)="', pairs))
    kinds = re.findall(r'^# TYPE (\S+) (\S+)', page, re.M)
    return table(('metric', 'type', 'labels', 'meaning'), (
        (code(name), kind, ', '.join(sorted(labels[name] - {'le'})),
         text(meanings[name])) for name, kind in sorted(kinds)))


def metrics(barnabas: CommandLine, port_base: int) -> str:
    pages = _scrape(barnabas, port_base)
    return blocks(
        '# Metrics',
        'Each node serves these on `/metrics` of its HTTP listener. The '
        'metrics of a topic, a group, a queue, a mirror, a method, an issuer, '
        'an object store or TLS appear when the node has one. '
        ' [Monitoring](../monitoring.md) has alerts and dashboards.',
        '## Broker', _metrics_table(pages['broker']),
        '## Controller', _metrics_table(pages['controller']))
