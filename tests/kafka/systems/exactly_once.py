"""The faults and checks of the scenarios with transactions."""

import random
import signal

from barnabas import Reader
from harness.commands import PULSE, ask, run
from harness.seed import SEED
from recipe import expect, say

GRPC = 'localhost:9292'
BROKERS = (100, 101, 102)
KAFKA = '127.0.0.1:9092'
_CHANCE = random.Random(SEED)


def restart_broker(broker):
    run(f'barnabas dev kill {broker}')
    run(f'barnabas dev resume {broker}')
    say(f'killed and started broker {broker}')


def kill_in_transaction(recipe, process, feed):
    """Calls `feed` until it finds the process with an open transaction."""
    for _ in range(500):
        process.send_signal(signal.SIGSTOP)
        if any(each['state'].endswith('OPEN')
               for each in ask('txn list --open').get('transactions', [])):
            recipe.kill(process)
            say('killed the program in a transaction')
            return
        feed()
        process.send_signal(signal.SIGCONT)
        PULSE.wait(_CHANCE.random() / 5)
    raise AssertionError('the program has no open transaction')


def committed(topic):
    with Reader(GRPC, topic, end='end') as reader:
        return list(reader)


def values(topic):
    return sorted(record.value.decode() for record in committed(topic))


def check_settled(recipe, topic):
    """No transaction may stay open, so that each LSO equals its HW."""
    recipe.wait('no transaction is open',
                lambda: ask('txn list --open').get('transactions', []), [])
    expect('open transactions in the partitions',
           ask(f'txn producers {topic} --open').get('producers', []), [])
    stored = run(f'barnabas consume {topic} -o start -e --read-uncommitted')
    say(f'{topic} has {len(committed(topic))} committed records of '
        f'{len(stored.stdout.splitlines())}')
