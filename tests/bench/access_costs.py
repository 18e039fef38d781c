"""Measures what access rules cost, and how exactly quotas hold.

    TEST_TMPDIR=$(mktemp -d) tests/harness/run_python.sh \\
        tests/bench/access_costs.py BARNABAS BROKER CONTROLLER [--rounds N]

One broker runs on loopback with 10,000 ACLs. Each round measures both sides of
a ratio, in changing order. With `off` the client has no credential, and with
`on` it has a token.
"""

import argparse
import base64
import concurrent.futures
import contextlib
import os
import pathlib
import secrets
import statistics
import time

import grpc
from harness import commands, dev_cluster
from harness.commands import ask, run
from harness.token_issuer import TokenIssuer

AS_ADMIN = ' --token-file admin'
QUOTA = 4 * 2**20
SECONDS = 10
# Clients start and use the first second of their bucket in this time.
WARM_UP_S = 3
GUESSERS = 200
WORKS = {
    'produce stream, 100 bytes': 'produce w --size 100 --records 3000000',
    'fetch stream, 100 bytes': 'consume r',
    'unary commits, 8 clients': 'commit r --clients 8 --calls 6000',
}


def prepare_rules(issuer):
    for user in ('admin', 'app', 'greedy'):
        pathlib.Path(user).touch(0o600)
        pathlib.Path(user).write_text(issuer.sign(user))
    run('barnabas topic create w r quiet greedy -p 2 -c flush=os')
    run('barnabas bench produce r --records 5000000')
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
    run(f'barnabas security authorization {mode}{AS_ADMIN}')
    return ask(f'bench {work}' + ' --token-file app' * (mode == 'on'))[
        'recordsPerSecond']


def p99_of_others(seconds):
    return ask(f'bench produce quiet --rate 1000 --duration {seconds}s '
               '--token-file app')['latency']['p99Ms']


def stored_bytes():
    found = ask('topic describe greedy -p' + AS_ADMIN)['partitions']
    return time.monotonic(), sum(int(each['sizeBytes']) for each in found)


@contextlib.contextmanager
def beside(load):
    """Repeats `load` while a measurement runs, and for a limited time."""
    end = [time.monotonic() + 6 * SECONDS]

    def repeat():
        while time.monotonic() < end[0]:
            load()

    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(repeat)
        p99_of_others(WARM_UP_S)
        yield
        end[0] = 0
        running.result()


def produce_greedily():
    """Uses 20 new connections for three seconds of the quota."""
    run(f'barnabas bench produce greedy --size 1024 --clients 20 '
        f'--records {3 * QUOTA // 1024} --token-file greedy')


def guess_passwords(channel):
    call = channel.unary_unary('/barnabas.v1.Security/WhoAmI')
    guesses = [call.future(b'', timeout=30, metadata=[(
        'authorization', 'Basic ' + base64.b64encode(
            f'ops:{secrets.token_hex()}'.encode()).decode())])
        for _ in range(GUESSERS)]
    assert all(guess.code() != grpc.StatusCode.OK for guess in guesses)


def report(what, ratios, aim):
    print(f'{what}: {statistics.median(ratios):.2f} ({min(ratios):.2f} to '
          f'{max(ratios):.2f}); aim {aim}', flush=True)


def measure_neighbours(rounds, port):
    shares, beside_greedy, beside_guesses = [], [], []
    for _ in range(rounds):
        alone = p99_of_others(SECONDS)
        with beside(produce_greedily):
            begin, before = stored_bytes()
            beside_greedy.append(p99_of_others(SECONDS) / alone)
            end, after = stored_bytes()
        shares.append((after - before) / (end - begin) / QUOTA)
        with grpc.insecure_channel(f'127.0.0.1:{port}') as channel, beside(
                lambda channel=channel: guess_passwords(channel)):
            beside_guesses.append(p99_of_others(SECONDS) / alone)
    report('rate of 20 reconnecting producers / quota', shares, '0.9 to 1.1')
    report('p99 beside them / alone', beside_greedy, '2 or less')
    report('p99 beside wrong passwords / alone', beside_guesses, '2 or less')


def main():
    parser = argparse.ArgumentParser(description=__doc__.split('\n')[0])
    parser.add_argument('programs', nargs=3, type=os.path.realpath)
    parser.add_argument('--rounds', type=int, default=3,
                        help='rates get three times as many; default 3')
    chosen = parser.parse_args()
    home = commands.prepare(chosen.programs)
    os.chdir(home)
    issuer = TokenIssuer(home)
    with dev_cluster.running('') as port:
        prepare_rules(issuer)
        for what, work in WORKS.items():
            rates = [{mode: rate_of(work, mode)
                      for mode in sorted(('off', 'on'), reverse=i % 2)}
                     for i in range(3 * chosen.rounds)]
            report(what + ', on / off',
                   [each['on'] / each['off'] for each in rates],
                   0.9 if 'unary' in what else 0.97)
        run('barnabas security authorization on' + AS_ADMIN)
        measure_neighbours(chosen.rounds, port)


if __name__ == '__main__':
    main()
