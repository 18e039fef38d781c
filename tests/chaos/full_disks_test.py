"""Tests automatic moves on brokers whose small disks fill.

    full_disks_test.py BARNABAS BROKER CONTROLLER

Each broker has a tmpfs in a private mount namespace.
"""

import base64
import contextlib
import os
import sys

import replicated_cluster
from harness import commands, dev_cluster
from harness.commands import run, wait_for

PATIENCE_S = 120
DISK_MIB = {100: 60, 101: 60, 102: 66, 103: 200, 104: 200}
RECORD = base64.b64encode(os.urandom(37500)).decode() + '\n'
# Each round adds 300 kB to each disk.
ROUNDS_MAX = 200


def barnabas(words, feed=''):
    """Returns the exit code, and all output."""
    done = run('barnabas ' + words, check=False, feed=feed)
    return done.returncode, done.stdout + done.stderr


def produce(records, timeout='20s'):
    """Returns whether all partitions have taken the records."""
    return not any([barnabas(f'produce t -p {partition} -q --timeout {timeout}',
                             RECORD * records)[0] for partition in range(3)])


def fill_two_disks():
    run('barnabas config set cluster balance.stable.ms=3s && '
        'barnabas topic create t -p 3 -c flush=os')
    assert produce(340)
    for _ in range(ROUNDS_MAX):
        if not produce(2, '3s'):
            break
    wait_for('refused producers and advice', lambda: all(
        text in barnabas('cluster health')[1]
        for text in ('UNDER_MIN_ISR', 'try: add a broker')), PATIENCE_S)
    code, text = barnabas('cluster balance --wait --timeout 3s')
    assert code == 7 and 'producers are refused' in text, text


def add_two_brokers():
    run('barnabas dev add broker && barnabas dev add broker')
    wait_for('accepted records', lambda: produce(1, '3s'), PATIENCE_S)
    run(f'barnabas cluster balance --wait --timeout {PATIENCE_S}s && '
        f'barnabas cluster health -e --timeout {PATIENCE_S}s')
    assert produce(20)
    run('barnabas partition verify --all')
    assert int(run('barnabas consume t -o start -e -q | wc -l').stdout) > 1080


def foresee_a_decommission():
    text = barnabas('broker decommission 103 104 --move --dry-run')[1]
    assert 'the data does not fit' in text, text


def main():
    if replicated_cluster.prepare() is None:
        return
    folder = os.path.join(commands.prepare(sys.argv[1:4]), 'cluster')
    with contextlib.ExitStack() as cleanup:
        for broker, size in DISK_MIB.items():
            place = f'{folder}/broker-{broker}'
            os.makedirs(place)
            run(f'mount -t tmpfs -o size={size}m none {place}')
            cleanup.callback(run, f'umount -l {place}')
        dev_cluster.start(f'--brokers 3 --data {folder}')
        cleanup.callback(run, 'barnabas dev stop')
        cleanup.callback(lambda: print(barnabas('cluster balance')[1]))
        fill_two_disks()
        add_two_brokers()
        foresee_a_decommission()


if __name__ == '__main__':
    main()
