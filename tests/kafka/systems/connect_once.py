"""Connect copies a file once while its worker and each broker are killed."""

import json
import os
import pathlib

from exactly_once import (
    BROKERS,
    check_settled,
    kill_in_transaction,
    restart_broker,
    values,
)
from harness.commands import run
from recipe import Recipe, expect, say

SOFTWARE = ('connect', 'file-connector')
CONNECTOR = {'connector.class': 'FileStreamSource', 'file': 'lines.txt',
             'topic': 'lines', 'exactly.once.support': 'required',
             'value.converter':
                 'org.apache.kafka.connect.storage.StringConverter'}
API = 'http://127.0.0.1:8083'


def check(cache):
    recipe = Recipe('kafka-recipes.md')
    os.mkdir('plugins')
    jar, = (cache / 'file-connector').glob('connect-file-*.jar')
    os.symlink(jar, 'plugins/file.jar')
    with open('worker.properties', 'a', encoding='ascii') as file:
        print(recipe.command('exactly.once.source.support'), file=file)
        # Otherwise the task of a killed worker stays idle for 5 minutes.
        print('scheduled.rebalance.max.delay.ms=0', file=file)
    run('barnabas dev start --brokers 3')
    run('barnabas topic create lines -p 3')
    pathlib.Path('file.json').write_text(json.dumps(CONNECTOR), 'ascii')
    written = []

    def write():
        lines = [f'{len(written) + number:07}' for number in range(20000)]
        written.extend(lines)
        with open('lines.txt', 'a', encoding='ascii') as file:
            file.write('\n'.join(lines) + '\n')
        return lines[0]

    def write_until_copied():
        first = write()
        recipe.wait('the worker copies', lambda: first in values('lines'))

    for broker in BROKERS:
        worker = recipe.start('connect-distributed.sh', 'connect.log')
        if not written:
            recipe.wait('Connect runs', lambda: run(
                f'curl -f {API}/health', check=False).returncode, 0)
            run(f'curl -f -X PUT --json @file.json {API}/connectors/f/config')
        write_until_copied()
        write()
        restart_broker(broker)
        write_until_copied()
        kill_in_transaction(recipe, worker, write)
    recipe.start('connect-distributed.sh', 'connect.log')
    write_until_copied()
    recipe.wait('all lines are copied', lambda: written[-1] in values('lines'))
    check_settled(recipe, 'lines')
    expect('the topic', values('lines'), written)
    say(f'ok: the topic has each of the {len(written)} lines once')
