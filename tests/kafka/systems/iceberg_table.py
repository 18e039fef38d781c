"""Iceberg's sink writes each record once while a broker and its worker fail.

PyIceberg reads the table, which gets a further column on the way.
"""

import json
import os
import pathlib
import sys

from barnabas import Admin, Producer
from exactly_once import GRPC, restart_broker
from harness.commands import output, run
from recipe import Recipe, expect, say

SOFTWARE = ('connect', 'iceberg', 'pyiceberg')
EVENTS_PER_STEP = 1000
PRINT_ROWS = """
import json, sys
from pyiceberg.table import StaticTable
table = StaticTable.from_metadata(sys.argv[1])
print(json.dumps(table.scan().to_arrow().to_pylist()))
"""


class Table:
    """Reads the rows of db.events, without their empty columns."""

    def __init__(self, warehouse, cache):
        self._metadata = warehouse / 'db/events/metadata'
        self._packages = cache / 'pyiceberg'
        self._version, self._rows = None, []

    def rows(self):
        version = max(self._metadata.glob('v*.metadata.json'), default=None,
                      key=lambda path: int(path.name[1:].partition('.')[0]))
        if version != self._version:
            found = json.loads(output('env', f'PYTHONPATH={self._packages}',
                                      sys.executable, '-c', PRINT_ROWS,
                                      version))
            self._version = version
            self._rows = [
                {name: value for name, value in row.items()
                 if value is not None}
                for row in sorted(found, key=lambda row: row['id'])]
        return self._rows


def configure(cache):
    """Returns the warehouse, which it moves to the folder of the scenario."""
    os.mkdir('plugins')
    os.symlink(cache / 'iceberg', 'plugins/iceberg')
    warehouse = pathlib.Path('warehouse').absolute()
    connector = pathlib.Path('lake.json')
    connector.write_text(json.dumps({
        **json.loads(connector.read_text()),
        'iceberg.catalog.warehouse': warehouse.as_uri()}))
    with open('worker.properties', 'a', encoding='ascii') as file:
        # Otherwise the task of a killed worker stays idle for 5 minutes.
        print('scheduled.rebalance.max.delay.ms=0', file=file)
    return warehouse


def check(cache):
    recipe = Recipe('kafka-recipes.md')
    table = Table(configure(cache), cache)
    run('barnabas dev start --brokers 3')
    worker = recipe.start('connect-distributed.sh', 'connect.log')
    recipe.wait('Connect runs', lambda: run(
        'curl -f http://127.0.0.1:8083/health', check=False).returncode, 0)
    recipe.run('barnabas topic create events')
    recipe.run('barnabas topic create control-iceberg')
    recipe.run('curl --fail-with-body -X PUT --json @lake.json')
    recipe.run('echo')
    sent = [{'id': 0, 'page': 'home'}]

    def send(**fields):
        with Producer(GRPC) as producer:
            for _ in range(EVENTS_PER_STEP):
                sent.append({'id': len(sent), 'page': 'cart', **fields})
                producer.send('events', json.dumps(sent[-1]),
                              key=str(len(sent)))

    def wait_for_rows():
        recipe.wait(f'the table has {len(sent)} rows or more',
                    lambda: len(table.rows()) >= len(sent))
        expect('the rows', table.rows(), sent)

    wait_for_rows()
    send(user='ann')
    with Admin(GRPC) as admin:
        [control] = admin.describe_topic('control-iceberg').partitions
    restart_broker(control.leader)
    send(user='bob')
    wait_for_rows()

    send(user='eve')
    recipe.kill(worker)
    say('killed the worker')
    recipe.start('connect-distributed.sh', 'connect.log')
    send(user='joe')
    wait_for_rows()
    say(f'ok: the table has each of the {len(sent)} records once')
