"""A view, the full query and Flink SQL give equal totals after 50 kills."""

import pathlib
import re

from harness.commands import run
from harness.sql_topics import query
from harness.view_kills import check_totals
from recipe import PATIENCE_S, Recipe, expect
from software import ROOT

SOFTWARE = ('flink',)
SINK = """
CREATE TABLE sums (h STRING, customer STRING, total BIGINT) WITH (
  'connector' = 'kafka', 'topic' = 'sums', 'format' = 'json',
  'properties.bootstrap.servers' = '127.0.0.1:9092');
SET 'table.local-time-zone' = 'UTC';
INSERT INTO sums
"""


def check(_):
    run('barnabas dev start --brokers 3 && barnabas topic create sums')
    rows = check_totals(50)
    # The job must end, and the timestamps are in random order.
    table = run('barnabas sql --flink-ddl sales').stdout.replace(
        'WITH (', "WITH ('scan.bounded.mode' = 'latest-offset',").replace(
        "'5' SECOND", "'2' DAY")
    select = re.findall(r'(?s)```sql\n(.*?)```',
                        (ROOT / 'docs/reference/views.md').read_text())[-1]
    pathlib.Path('job.sql').write_text(
        table + SINK + select.replace('shop_orders', 'sales'))
    job = Recipe('views.md').start_server('sql-client.sh -f job.sql', 'job.log')
    expect('the exit code of Flink', job.wait(PATIENCE_S), 0)
    expect('the totals of Flink',
           query('SELECT h, customer, total FROM sums ORDER BY 1, 2'), rows)
