"""Measures what access rules cost, and how exactly quotas hold.

    TEST_TMPDIR=$(mktemp -d) tests/harness/run_python.sh \\
        tests/bench/access_costs.py BARNABAS BROKER CONTROLLER \\
        [--rounds N] [--scale FACTOR]

One broker runs on loopback with 10,000 ACLs. Each round measures both sides of
a ratio, in changing order. With `off` the client has no credential, and with
`on` it has a token. A line has the median and the range of the ratios, and the
medians of both sides.
"""

import argparse
import base64
import collections
import concurrent.futures
import contextlib
import os
import pathlib
import secrets
import statistics
import threading
import time

import grpc
from harness import commands, dev_cluster
from harness.commands import ask, run
from harness.token_issuer import TokenIssuer

AS_ADMIN = ' --token-file admin'
QUOTA = 4 * 2**20
SECONDS = 10
# Clients start and use the first second of their bucket in this time.
WARM_UP_S = 2
GUESSERS = 200
STORED = 10_000_000
# The command, and its last argument at scale 1.
WORKS = {
    'produce stream, 100 bytes': ('produce w --size 100 --records', 1_500_000),
    'fetch stream, 100 bytes': ('consume r --records', STORED),
    'unary commits, 8 clients': ('commit r --clients 8 --calls', 3000),
}


def prepare_rules(issuer, scale):
    for user in ('admin', 'app', 'greedy'):
        pathlib.Path(user).touch(0o600)
        pathlib.Path(user).write_text(issuer.sign(user))
    run('barnabas topic create w r quiet greedy -p 2 -c flush=os')
    run(f'barnabas bench produce r --records {int(STORED * scale)}')
    # Otherwise the first round would create the topic of the offsets.
    run('barnabas bench commit r --calls 1')
    run('barnabas security user create ops')
    pathlib.Path('acls').write_text(''.join(
        f'--allow User:test:{"app" if i % 10 == 0 else i % 500} '
        f'--operation write --topic t{i}{"*" * (i % 3 == 0)}\n'
        for i in range(10000)))
    run('barnabas security acl create --file acls')
    for user in ('app', 'greedy'):
        run(f'barnabas security acl create --allow User:test:{user} '
            '--operation all --topic w --topic r --topic quiet --topic greedy '
            '--group "*"')
    run(f'barnabas quota set user=test:greedy producer_byte_rate={QUOTA}')
    run('barnabas security role add admin User:test:admin')


def rate_of(work, mode):
    # The kernel must not write the records of one run during the next one.
    run('barnabas topic delete w -y' + AS_ADMIN)
    run('barnabas topic create w -p 2 -c flush=os' + AS_ADMIN)
    run(f'barnabas security authorization {mode}{AS_ADMIN}')
    return ask(f'bench {work}' + ' --token-file app' * (mode == 'on'))[
        'recordsPerSecond']


def p99_of_others(seconds):
    return ask('bench produce quiet --rate 1000 --token-file app '
               f'--duration {int(seconds * 1000)}ms')['latency']['p99Ms']


def stored_bytes():
    found = ask('topic describe greedy -p' + AS_ADMIN)['partitions']
    return time.monotonic(), sum(int(each['sizeBytes']) for each in found)


@contextlib.contextmanager
def beside(load, *arguments):
    """Repeats `load` while a measurement runs."""
    measured = threading.Event()

    def repeat():
        while not measured.is_set():
            load(*arguments)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(repeat)
        try:
            p99_of_others(WARM_UP_S)
            yield
        finally:
            measured.set()
        running.result()


def produce_greedily(clients, seconds):
    """Sends what the quota allows in this time, on new connections."""
    run(f'barnabas bench produce greedy --size 1024 --clients {clients} '
        f'--records {int(seconds * QUOTA / 1024)} --token-file greedy')


def guess_passwords(channel, answers):
    call = channel.unary_unary('/barnabas.v1.Security/WhoAmI')
    guesses = [call.future(b'', timeout=30, metadata=[(
        'authorization', 'Basic ' + base64.b64encode(
            f'ops:{secrets.token_hex()}'.encode()).decode())])
        for _ in range(GUESSERS)]
    answers.update(guess.code().name for guess in guesses)


def report(what, pairs, unit, aim):
    ratios = [above / below for above, below in pairs]
    above, below = map(statistics.median, zip(*pairs, strict=True))
    print(f'{what}: {statistics.median(ratios):.2f} ({min(ratios):.2f} to '
          f'{max(ratios):.2f}); aim {aim}; {above:,.2f} / {below:,.2f} {unit}',
          flush=True)


def measure_rates(rounds, scale):
    for what, (work, count) in WORKS.items():
        rates = [{mode: rate_of(f'{work} {int(count * scale)}', mode)
                  for mode in sorted(('off', 'on'), reverse=i % 2)}
                 for i in range(rounds)]
        report(what + ', on / off',
               [(each['on'], each['off']) for each in rates], 'a second',
               0.9 if 'unary' in what else 0.97)


def measure_neighbours(rounds, seconds, port):
    greedy = {'a greedy producer': (1, WARM_UP_S + seconds + 2),
              '20 reconnecting producers': (20, 2)}
    rates, p99s = collections.defaultdict(list), collections.defaultdict(list)
    answers = collections.Counter()
    for _ in range(rounds):
        alone = p99_of_others(seconds)
        for who, arguments in greedy.items():
            with beside(produce_greedily, *arguments):
                begin, before = stored_bytes()
                p99s[who].append((p99_of_others(seconds), alone))
                end, after = stored_bytes()
            rates[who].append(((after - before) / (end - begin), QUOTA))
        with (grpc.insecure_channel(f'127.0.0.1:{port}') as channel,
              beside(guess_passwords, channel, answers)):
            p99s['wrong passwords'].append((p99_of_others(seconds), alone))
    for who, pairs in rates.items():
        report(f'rate of {who} / quota', pairs, 'bytes/s', '0.9 to 1.1')
    for who, pairs in p99s.items():
        report(f'p99 beside {who} / alone', pairs, 'ms', '2 or less')
    print('answers to the wrong passwords:', dict(answers))
    assert answers['UNAUTHENTICATED'] and not answers['OK']


def main():
    parser = argparse.ArgumentParser(description=__doc__.split('\n')[0])
    parser.add_argument('programs', nargs=3, type=os.path.realpath)
    parser.add_argument('--rounds', type=int, default=5,
                        help='rates get six times as many; default 5')
    parser.add_argument('--scale', type=float, default=1,
                        help='multiplies counts and durations; default 1')
    chosen = parser.parse_args()
    home = commands.prepare(chosen.programs)
    os.chdir(home)
    issuer = TokenIssuer(home)
    with dev_cluster.running('') as port:
        prepare_rules(issuer, chosen.scale)
        os.sync()
        measure_rates(6 * chosen.rounds, chosen.scale)
        run('barnabas security authorization on' + AS_ADMIN)
        measure_neighbours(chosen.rounds, SECONDS * chosen.scale, port)


if __name__ == '__main__':
    main()
