"""Runs a view under load, while its runner and the brokers are killed."""

import concurrent.futures
import contextlib
import json
import pathlib
import random
import sqlite3
import subprocess
import threading

from harness.commands import PULSE, run, wait_for
from harness.seed import SEED
from harness.sql_topics import consume, produce, query

TOTALS = ('SELECT substr(_time, 1, 13), customer, sum(amount) FROM %s '
          'GROUP BY 1, 2')
RUN = ('barnabas view run sales.sql --db sales.db --publish hourly=hourly '
       '--dead-letter refused --no-progress').split()


def stored(path, statement):
    with contextlib.closing(sqlite3.connect(path, timeout=60)) as database:
        return database.execute(statement).fetchall()


def send_sales(chance):
    produce('sales', [{
        'key': str(chance.randrange(100)),
        'timestampMs': 1_767_225_600_000 + chance.randrange(10**8),
        'value': {'customer': chance.choice('abcd'),
                  'amount': chance.randrange(1, 100)}} for _ in range(300)])
    produce('refunds', [{'value': {'amount': None}}])


def kill_runner_and_brokers(kills, chance):
    def position():
        return stored('sales.db', 'SELECT sum(next) FROM _view_offsets')

    def await_batch(runner):
        before = position()
        wait_for('a batch', lambda: runner.poll() or position() != before, 180,
                 brief=True)
        assert runner.poll() is None, 'the runner has ended'

    for number in range(kills):
        with subprocess.Popen(RUN) as runner:
            try:
                await_batch(runner)
                if number % 5 == 4:
                    broker = chance.choice((100, 101, 102))
                    run(f'barnabas dev kill {broker} && '
                        f'barnabas dev resume {broker}')
                    await_batch(runner)
                # It chooses the moment of the kill. Publishing follows a batch.
                PULSE.wait(chance.random() * chance.choice((0.02, 0.3)))
            finally:
                runner.kill()


def check_totals(kills):
    """Needs three brokers. Returns the rows, after it has compared them."""
    print('seed', SEED, flush=True)
    chance, ended = random.Random(SEED), threading.Event()
    pathlib.Path('sales.sql').write_text(
        'CREATE TABLE hourly(hour, customer, total, PRIMARY KEY(hour, customer)'
        f'); INSERT INTO hourly {TOTALS % "new.sales"} '
        'ON CONFLICT DO UPDATE SET total = total + excluded.total; '
        'CREATE TABLE refunded(amount NOT NULL); '
        'INSERT INTO refunded SELECT amount FROM new.refunds')
    # Without compaction, a repeated change stays visible.
    run('barnabas topic create sales hourly -p 3 -c retention.ms=-1')
    send_sales(chance)
    run([*RUN, '-e'])

    def load():
        for _ in range(20_000):
            if ended.wait(0.1):
                break
            send_sales(chance)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        loading = pool.submit(load)
        try:
            kill_runner_and_brokers(kills, random.Random(SEED))
        finally:
            ended.set()
    loading.result()
    run([*RUN, '-e'])
    rows = stored('sales.db', 'SELECT * FROM hourly ORDER BY 1, 2')
    assert rows == query(TOTALS % 'sales'), 'the view differs from the query'
    wait_for('the published table', lambda: rows == query(
        'SELECT hour, customer, total FROM latest.hourly ORDER BY 1, 2'))
    last = {}
    for record in consume('hourly'):
        total = json.loads(record['value'])['total']
        assert total > last.get(record['key'], 0), f'repeated: {record}'
        last[record['key']] = total
    assert query('SELECT _offset FROM refunds') == query(
        "SELECT CAST(_headers ->> '$.\"barnabas.offset\"' AS INT) FROM refused"
    ), 'a dead letter is missing or repeated'
    [(records,)] = query('SELECT count(*) FROM sales')
    print(f'{records} records give {len(rows)} equal rows after {kills} kills '
          f'of the runner and {kills // 5} of brokers')
    return rows
