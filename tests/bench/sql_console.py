"""Measures `barnabas sql` and the console, with three brokers.

    TEST_TMPDIR=$(mktemp -d) tests/harness/run_python.sh \\
        tests/bench/sql_console.py BARNABAS BROKER CONTROLLER [PART…]

The parts are sql, search, newest and topics. They need 13 GiB of disk. Topics
have one replica. A line has the median and the range of three rounds.
"""

import json
import os
import statistics
import subprocess
import sys
import time

from harness import commands, dev_cluster
from harness.browser import Browser
from harness.commands import ask, run
from harness.console import Console

ROUNDS = range(3)
ORDERS = r"""awk 'BEGIN { for (i = 0; i < %d; i++) printf "{\"id\":%%d,\
\"customer\":\"c%%d\",\"amount\":%%d,\"item\":\"green tea\",\
\"to\":{\"city\":\"Oslo\"}}\n", i, rand() * 1000, rand() * 100 }'"""
SQL = ('exec barnabas sql -o json '
       '"SELECT customer, sum(amount) FROM %s GROUP BY 1"')
# With +=, jq 1.6 would take ten times as long.
JQ = ('barnabas consume small -o start -e | '
      "jq -n 'reduce inputs as $r ({}; .[$r.customer] as $sum | "
      "setpath([$r.customer]; $sum + $r.amount))'")
# From the change of the address to the frame after the one with the rows.
APPEARING = """
const [address, text, done] = arguments, begin = performance.now();
const look = () => requestAnimationFrame(
  !document.body.textContent.includes(text) ? look :
  () => done((performance.now() - begin) / 1000));
location.hash = address;
look();"""


def report(what, values, aim=''):
    print(f'{what}: {statistics.median(values):.2f} ({min(values):.2f} to '
          f'{max(values):.2f}){aim and "; aim "}{aim}', flush=True)


def create(topic):
    run(f'barnabas topic create {topic} -p 6 -r 1 -c flush=os')


def timed(command):
    """Returns the seconds, the peak memory in MiB, and the JSON output."""
    begin = time.monotonic()
    with subprocess.Popen(['bash', '-c', command],
                          stdout=subprocess.PIPE) as process:
        result = json.load(process.stdout)
        _, code, usage = os.wait4(process.pid, 0)
    assert code == 0, command
    return time.monotonic() - begin, usage.ru_maxrss / 1024, result


def sql(_):
    for topic, count in (('small', 10**6), ('large', 10**7)):
        create(topic)
        run(f'{ORDERS % count} | barnabas produce {topic}')
    os.sync()
    rounds = [(timed(JQ), timed(SQL % 'small'), timed(SQL % 'large'))
              for _ in ROUNDS]
    run('barnabas topic delete small large -y')
    for jq, small, _ in rounds:
        assert jq[2] == dict(row.values() for row in small[2])
    report('sql, 1 million records, s', [each[1][0] for each in rounds])
    report('time of jq / sql', [a[0] / b[0] for a, b, _ in rounds], '3')
    report('10 million / 1 million', [c[0] / b[0] for _, b, c in rounds], '12')
    for i, what in ((1, '1 million'), (2, '10 million')):
        report(f'MiB for {what}', [each[i][1] for each in rounds], '256')


def search(console):
    for size, count in ((100, 8_000_000), (1024, 900_000)):
        create('hay')
        run(f'barnabas bench produce hay --size {size} --records {count}')
        os.sync()
        ratios = []
        for _ in ROUNDS:
            rate = ask(f'bench consume hay --records {count}')[
                'recordsPerSecond']
            begin = time.monotonic()
            last = console.call('records', {'topic': 'hay', 'limit': 500,
                                            'search': 'order-4711'})[-1]
            assert int(last['progress']['read']) >= count, last
            ratios.append(count / (time.monotonic() - begin) / rate)
        report(f'search / bench consume, {size} bytes', ratios, '0.5')
        run('barnabas topic delete hay -y')


def seconds_until_shown(console, address, text):
    with Browser(console) as page:
        for _ in ROUNDS:
            page.go(view='access')
            page.see('You are')
            yield page.driver.execute_async_script(APPEARING, address, text)


def newest(console):
    create('huge')
    for _ in range(10):
        run(f'barnabas bench produce huge --size 1024 --records {2**20}')
    os.sync()
    report('newest 50 records of 10 GiB, s', list(seconds_until_shown(
        console, 'view=topic&topic=huge', '50 shown')), '0.3')
    run('barnabas topic delete huge -y')


def topics(console):
    for i in range(20):
        run(f'barnabas topic create t{i}-{{1..500}} -r 1')
    run('barnabas cluster health -e')
    os.sync()
    for what, text in (('first 200', '1 to 200'), ('all', '10,000 topics')):
        report(f'{what} of 10,000 topics, s',
               list(seconds_until_shown(console, 'view=topics', text)), '1')


def main():
    parts = {each.__name__: each for each in (sql, search, newest, topics)}
    chosen = [parts[name] for name in sys.argv[4:] or parts]
    os.chdir(commands.prepare(sys.argv[1:4]))
    with dev_cluster.temporary('--brokers 3'), Console() as console:
        for part in chosen:
            part(console)


if __name__ == '__main__':
    main()
