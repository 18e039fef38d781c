"""Upgrades a cluster node by node while clients produce and consume.

    rolling_upgrade.py --before DIR BARNABAS BROKER CONTROLLER

DIR contains the three programs of an earlier version. They run three
controllers and three brokers, a producer with acks=all and a member of a group.
Each node is then stopped and started with the given programs, and at last the
feature level is raised. Both clients run throughout.

No record may fail, be lost or be stored twice, and the member must get all of
them. Nothing may be set aside, and the cluster must be healthy in the end.
"""

import argparse
import contextlib
import os
import re
import signal
import subprocess

import checks
from checks import barnabas
from harness import commands, dev_cluster
from harness.commands import ask, wait_for

TOPIC = 'records'
GROUP = 'readers'
RATE = 2000
# Records that must be committed after each step.
PROGRESS = 2000
LOAD_S = 600
# New brokers meet old controllers, and old brokers meet new controllers.
ORDER = (100, 1, 2, 101, 3, 102)
VERDICT = re.compile(r'verified: (\d+) acknowledged, \1 read, 0 lost, '
                     r'0 doubled, 0 out of order, .* 0 errors.*')


def partitions():
    return ask('topic describe %s -p' % TOPIC)['partitions']


def committed():
    return sum(int(each.get('highWatermark', 0)) for each in partitions())


def await_progress():
    wait_for('all replicas in sync', lambda: all(
        len(each['partition']['isr']) == 3 and 'highWatermark' in each
        for each in partitions()))
    goal = committed() + PROGRESS
    wait_for('more records', lambda: committed() > goal)


@contextlib.contextmanager
def client(program, command, output):
    with open(output, 'wb') as file:
        process = subprocess.Popen([program, *command.split()], stdout=file)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def upgrade(data, node):
    if node >= 100:
        barnabas('broker can-restart %d --wait' % node)
    pid = dev_cluster.pids(data)[node]
    os.kill(pid, signal.SIGTERM)
    wait_for('node %d stops' % node, lambda: dev_cluster.ended(pid))
    # `dev` starts the programs that are in its own folder, or else in PATH.
    barnabas('dev resume %d' % node)
    program = os.readlink('/proc/%d/exe' % dev_cluster.pids(data)[node])
    await_progress()
    # The node also leads while the others may be older.
    if node >= 100:
        barnabas('partition transfer-leader %s:0 --to %d' % (TOPIC, node),
                 check=False)
        wait_for('broker %d leads' % node,
                 lambda: partitions()[0]['partition'].get('leader') == node)
    elif ask('quorum status')['leaderId'] != node:
        barnabas('quorum transfer-leader %d' % node)
    await_progress()
    print('node %d runs %s' % (node, program), flush=True)


def lines_of(path):
    with open(path, encoding='utf-8') as file:
        return file.read().splitlines()


def run_under_load(home, data, old):
    barnabas('topic create %s -p 3 -c segment.bytes=262144' % TOPIC)
    verdict, read = (os.path.join(home, name) for name in ('verdict', 'read'))
    with client(old, 'bench produce %s --verify --rate %d --duration %ds '
                '--batch 32KiB' % (TOPIC, RATE, LOAD_S), verdict) as producer, \
            client(old, r'consume %s -g %s -q -f %%p:%%o\n' % (TOPIC, GROUP),
                   read) as member:
        await_progress()
        for node in ORDER:
            upgrade(data, node)
        print('the level is %d' % checks.raise_level(), flush=True)
        await_progress()
        producer.send_signal(signal.SIGINT)
        code = producer.wait(commands.PATIENCE_S)
        found = VERDICT.search('\n'.join(lines_of(verdict)))
        if code != 0 or not found:
            raise SystemExit('\n'.join(lines_of(verdict)))
        print(found.group(0))
        count = int(found.group(1))
        wait_for('the member has all records', lambda: (
            member.poll() is not None or len(set(lines_of(read))) >= count))
        if member.poll() is not None:
            raise SystemExit('the member ended with %d' % member.returncode)
        print('the member got %d records in %d lines' % (count,
                                                         len(lines_of(read))))
    checks.check_undamaged(data)


def main():
    parser = argparse.ArgumentParser(description=__doc__.split('\n')[0])
    parser.add_argument('--before', metavar='DIR', required=True)
    parser.add_argument('programs', nargs=3)
    chosen = parser.parse_args()
    old = os.path.join(os.path.realpath(chosen.before), 'barnabas')
    home = commands.prepare(chosen.programs)
    data = os.path.join(home, 'data')
    with checks.cluster(data, '--controllers', '3', '--brokers', '3',
                             program=old):
        run_under_load(home, data, old)
    print('nothing was set aside, and the cluster is healthy')


if __name__ == '__main__':
    main()
