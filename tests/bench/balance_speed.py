"""Compares the latency of produce during automatic moves with that at rest.

    TEST_TMPDIR=$(mktemp -d) tests/harness/run_python.sh \\
        tests/bench/balance_speed.py BARNABAS BROKER CONTROLLER \\
        [--rounds N] [--limit BYTES] [--megabytes N] [--repair]

In each round a fourth broker gets its share of an idle topic and of the topic
that is being written. Both topics have the default settings. The moves last
until the space of the old replicas is free. With --repair, that broker is
killed instead, and the other three replace its replicas.
"""

import argparse
import json
import pathlib
import signal
import statistics
import subprocess
import time
from collections.abc import Callable

from harness import commands, dev_cluster
from harness.commands import ask, run, wait_for

PRODUCE = 'bench produce live --rate 2000 --size 1000 --callbacks'


def p99_of(result: dict) -> float:
    return float(result['latency']['p99Ms'])


def await_freed_space() -> None:
    folders = [pathlib.Path(broker['dirs'][0]['path'])
               for broker in ask('broker log-dirs')['brokers']]
    assert len(folders) == 4 and all(each.is_dir() for each in folders)
    wait_for('the removal of the old replicas',
             lambda: not any(any(each.glob('deleted/*')) for each in folders))


def beside_producer(work: Callable[[], object]) -> tuple[float, float]:
    """Returns the seconds of `work`, and the 99th percentile meanwhile."""
    begin = time.monotonic()
    with subprocess.Popen(
            f'barnabas {PRODUCE} --duration 5m --verify -o json'.split(),
            stdout=subprocess.PIPE) as load:
        try:
            work()
        finally:
            load.send_signal(signal.SIGINT)
        seconds = time.monotonic() - begin
        p99 = p99_of(json.loads(load.communicate()[0]))
    assert load.returncode == 0
    return seconds, p99


def measure_round(repair: bool) -> float:
    def move() -> None:
        run('barnabas config set cluster balance.mode=full && '
            'barnabas cluster balance --wait')
        if not repair:
            await_freed_space()

    run('barnabas config set cluster balance.mode=off && '
        'barnabas broker undrain 103')
    if repair:
        move()
        await_freed_space()
        run('barnabas config set cluster balance.mode=off balance.gone.ms=1s '
            '&& barnabas dev kill 103')
    run('sync')
    at_rest = p99_of(ask(PRODUCE + ' --duration 10s'))
    copied = sum(int(each['remainingBytes'])
                 for each in ask('cluster balance')['goals'])
    seconds, moving = beside_producer(move)
    print(f'{copied >> 20} MiB in {seconds:.1f} s; p99 {at_rest:.1f} ms at '
          f'rest, {moving:.1f} ms during the copies', flush=True)
    if repair:
        run('barnabas config set cluster balance.mode=off && '
            'barnabas dev resume 103')
    else:
        run('barnabas broker decommission 103 --move --yes')
    await_freed_space()
    return moving / at_rest


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('programs', nargs=3)
    parser.add_argument('--rounds', type=int, default=3)
    parser.add_argument('--limit', help='replica.catchup.max.bytes.per.second')
    parser.add_argument('--megabytes', type=int, default=1500)
    parser.add_argument('--repair', action='store_true')
    options = parser.parse_args()
    commands.prepare(options.programs)
    with dev_cluster.running('--brokers 4'):
        run('barnabas broker drain 103 && barnabas topic create live -p 12 && '
            'barnabas config set cluster balance.stable.ms=1s && '
            'barnabas bench produce idle --create --partitions 12 --size 1000 '
            f'--records {options.megabytes}000')
        if options.limit:
            run('barnabas config set cluster '
                f'replica.catchup.max.bytes.per.second={options.limit}')
        # The disk may still be slow after the idle topic was written.
        for _ in range(3):
            ask(PRODUCE + ' --duration 10s')
        ratios = [measure_round(options.repair) for _ in range(options.rounds)]
    print(f'median ratio {statistics.median(ratios):.2f}')


if __name__ == '__main__':
    main()
