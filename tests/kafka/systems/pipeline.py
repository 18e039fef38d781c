"""Changes in PostgreSQL pass through Debezium and Flink while a broker fails.

Barnabas's Python client reads the totals, which must equal those that
PostgreSQL computes. Debezium's topic must have each change exactly once.
"""

import collections
import json
import os
import subprocess

import software
from barnabas import Admin, Reader
from harness.commands import output, run
from recipe import PATIENCE_S, Recipe, expect, follow, say

SOFTWARE = ('connect', 'debezium', 'flink')
GRPC = 'localhost:9292'
CHANGES = 'shop.public.orders'
# The recipes name only broker 100, so new clients need that one.
VICTIM = 101
PSQL = ('psql', '-h', '127.0.0.1', '-U', 'postgres', '-XAtq', '-c')
# PostgreSQL refuses to run as root, which this process is in its namespace.
NOT_ROOT = 'unshare --map-user=65534 --map-group=65534'
ROWS_AT_FIRST = 100
LAST_ROW = 2000


def transactions(begin, end):
    """Returns SQL with one transaction for each new row of [begin, end).

    Each also moves an earlier row to another customer, and each fifth deletes
    a row. The pause spreads the transactions over the failure of the broker.
    """
    return f"""DO $$ BEGIN FOR n IN {begin}..{end - 1} LOOP
        INSERT INTO orders VALUES (n, 'customer ' || n % 7, n);
        UPDATE orders SET amount = amount + n, customer = 'customer ' || n % 11
            WHERE id = n - 10;
        DELETE FROM orders WHERE id = n - 50 AND n % 5 = 0;
        COMMIT;
        PERFORM pg_sleep(0.01);
    END LOOP; END $$"""


def succeeds(command):
    return run(command, check=False).returncode == 0


def start_postgres(recipe):
    programs = software.postgres_programs()
    run(f'{NOT_ROOT} {programs}/initdb --no-sync -A trust -U postgres postgres')
    recipe.start_server(
        f'{NOT_ROOT} {programs}/postgres -D postgres -h 127.0.0.1 -k "" '
        '-c wal_level=logical -c fsync=off -c dynamic_shared_memory_type=mmap',
        'postgres.log')
    recipe.wait('PostgreSQL runs', lambda: succeeds([*PSQL, 'SELECT 1']))
    recipe.run('psql')
    output(*PSQL, "INSERT INTO orders SELECT n, 'first customer', n "
           f'FROM generate_series(0, {ROWS_AT_FIRST - 1}) n')


def start_debezium(recipe, cache):
    os.mkdir('plugins')
    os.symlink(cache / 'debezium', 'plugins/debezium')
    recipe.start('connect-distributed.sh', 'connect.log')
    recipe.wait('Connect runs',
                lambda: succeeds('curl -f http://127.0.0.1:8083/health'))
    recipe.run('curl --fail-with-body -X PUT --json @shop.json')
    recipe.wait('Debezium has created its topic',
                lambda: succeeds(f'barnabas topic describe {CHANGES}'))


def wait_for_totals(recipe, reader, totals):
    rows = output(*PSQL, 'SELECT customer, sum(amount) FROM orders GROUP BY 1')
    wanted = {customer: int(total) for customer, total in
              (row.split('|') for row in rows.splitlines())}
    recipe.wait(
        f'Python reads the totals of PostgreSQL, {sum(wanted.values())} in all',
        lambda: {customer: json.loads(value)['total']
                 for customer, value in follow(reader, totals).items()}, wanted)


def kill_broker():
    with Admin(GRPC) as admin:
        for topic in (CHANGES, 'totals'):
            leaders = [partition.leader for partition in
                       admin.describe_topic(topic).partitions]
            expect(f'broker {VICTIM} leads a part of {topic}',
                   VICTIM in leaders, True)
    say(run(f'barnabas dev kill {VICTIM}').stderr.strip())


def check_changes(recipe):
    with Reader(GRPC, CHANGES, end='end') as reader:
        kinds = collections.Counter(
            json.loads(record.value)['op'] if record.value else 'tombstone'
            for record in reader)
    count = LAST_ROW - ROWS_AT_FIRST
    expect('the changes by kind', dict(kinds),
           {'r': ROWS_AT_FIRST, 'c': count, 'u': count, 'd': count // 5,
            'tombstone': count // 5})
    say(f'ok: {CHANGES} has each change once: {dict(kinds)}')
    with Admin(GRPC) as admin:
        recipe.wait('Flink has committed all offsets',
                    lambda: sum(admin.get_offsets('totals').values()),
                    kinds.total())


def check(cache):
    recipe = Recipe('kafka-recipes.md')
    run('barnabas dev start --brokers 3')
    start_postgres(recipe)
    start_debezium(recipe, cache)
    recipe.run('barnabas topic create totals')
    recipe.start('sql-client.sh', 'flink.log')
    totals = {}
    with Reader(GRPC, 'totals') as reader:
        wait_for_totals(recipe, reader, totals)

        with Reader(GRPC, CHANGES, begin='end') as changes:
            writer = subprocess.Popen(
                [*PSQL, transactions(ROWS_AT_FIRST, 1500)])
            expect('changes that arrive before the kill',
                   len(list(changes.records(limit=300, timeout=PATIENCE_S))),
                   300)
        kill_broker()
        expect('the exit code of psql', writer.wait(PATIENCE_S), 0)
        output(*PSQL, transactions(1500, 1800))
        wait_for_totals(recipe, reader, totals)

        say(run(f'barnabas dev resume {VICTIM}').stderr.strip())
        output(*PSQL, transactions(1800, LAST_ROW))
        wait_for_totals(recipe, reader, totals)
    check_changes(recipe)
    print(output('barnabas', 'group', 'list'), end='')
