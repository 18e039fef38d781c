"""Tests that receipts state correctly how many replicas have a record.

    receipts_test.py BARNABAS BROKER CONTROLLER RECORDER [--rounds N] \
        [--partitions N] [--seed N]

In each round, all nodes lose power at the same time, at a random moment. Each
record that was acknowledged as synced on n replicas must then be found by
`barnabas inspect` on n disks, after each broker has replayed its journal
without any other node. In some rounds, one broker is dead before.
"""

import argparse
import collections
import json
import os
import random
import subprocess

import replicated_cluster
from harness import machines
from harness.commands import wait_for
from harness.machines import BROKERS, PATIENCE, say
from harness.namespaces import Trouble, run
from harness.seed import SEED
from replicated_cluster import ALL_NODES, TOPIC, running_cluster
from replicated_faults import Faults

# Records per second of each of the two producers.
RATE = 2000
# The power fails after so many receipts.
RECEIPTS_MIN = 500
RECEIPTS_MAX = 6000
# A log that syncs its own files reserves 1 MiB.
DISK_BYTES_PER_PARTITION = 2 << 20
# v1.Durability
LEADER_DISK, REPLICAS_DISK = 2, 4
# The least part of the receipts of a healthy cluster that state 3 replicas.
COMPLETE_MIN = 0.95

Receipt = collections.namedtuple(
    'Receipt', 'partition offset durability replicas value')


class Recorder:
    """The producers and the receipts that they got."""

    def __init__(self, cluster, program, partitions):
        self.path = os.path.join(cluster.folder, 'receipts')
        with open(self.path, 'wb') as output:
            self.process = subprocess.Popen(
                cluster.network.inside(
                    'callers', program, TOPIC, str(partitions), str(RATE),
                    *[cluster.client(broker) for broker in BROKERS]),
                stdin=subprocess.PIPE, stdout=output,
                preexec_fn=machines.end_with_parent)

    def count(self):
        with open(self.path, 'rb') as file:
            return file.read().count(b'\n')

    def finish(self):
        self.process.stdin.close()
        if self.process.wait(PATIENCE) != 0:
            raise Trouble('the recorder failed')
        receipts = []
        with open(self.path) as file:
            for line in file:
                *numbers, value = line.split()
                receipts.append(Receipt(*map(int, numbers), value))
        return receipts


def replay_journal(cluster, broker):
    """Runs the broker until it has emptied its journal. It finds no other node.
    """
    def header():
        with open(os.path.join(cluster.data(broker), 'journal'), 'rb') as file:
            return file.read(4096 + 64)[4096:]

    before = header()
    cluster.start(broker)
    wait_for('the replay on broker %d' % broker, lambda: header() != before,
             PATIENCE, brief=True)
    cluster.kill(broker)


def stored_values(cluster, broker):
    """Returns the values on a disk by partition and offset."""
    values = {}
    paths = list(cluster.log_files(broker).values())
    while paths:
        # It fails at a batch that was written only in part, after it has
        # printed those before.
        done = run(cluster.barnabas, 'inspect', 'segment', *paths, '--records',
                   '-o', 'json', check=False)
        read = 0
        for batch in json.loads(done.stdout)['batches']:
            read = paths.index(batch['file'], read)
            partition = int(os.path.dirname(batch['file']).rsplit('-', 1)[1])
            for record in batch['records']:
                values[partition, int(record['offset'])] = record['value']
        paths = paths[read + 1:] if done.returncode else []
    return values


def run_round(cluster, recorder_program, partitions, choice):
    """Returns the receipts and how many of them state too many replicas."""
    dead = choice.choice(BROKERS) if choice.random() < 0.3 else None
    if dead:
        cluster.away = {dead}
        cluster.kill(dead)
        wait_for('broker %d is not in sync' % dead, lambda: (
            all(dead not in each['isr'] for each in cluster.partitions() or
                [{'isr': [dead]}])), PATIENCE)
    recorder = Recorder(cluster, recorder_program, partitions)
    count = choice.randrange(RECEIPTS_MIN, RECEIPTS_MAX)
    wait_for('%d receipts' % count, lambda: recorder.count() >= count, PATIENCE)
    living = [node for node in ALL_NODES if node != dead]
    Faults(cluster, 'all', living, choice).lose_power()
    receipts = recorder.finish()
    for broker in BROKERS:
        replay_journal(cluster, broker)
    disks = [stored_values(cluster, broker) for broker in BROKERS]
    wrong = []
    for receipt in receipts:
        found = sum(disk.get((receipt.partition, receipt.offset)) ==
                    receipt.value for disk in disks)
        if (receipt.durability in (LEADER_DISK, REPLICAS_DISK) and
                found < receipt.replicas):
            wrong.append('%s is on %d disks' % (receipt, found))
    stated = collections.Counter(each.replicas for each in receipts)
    say('%d receipts%s; replicas stated: %s; wrong: %d' % (
        len(receipts), ', broker %d is dead' % dead if dead else '',
        dict(sorted(stated.items())), len(wrong)))
    if wrong:
        raise AssertionError('\n'.join(wrong[:10]))
    # Followers may have synced later than the leader, which alone decides with
    # acks=leader.
    complete = [each.replicas == len(BROKERS) for each in receipts
                if each.value.startswith('all')]
    if not dead and sum(complete) < COMPLETE_MIN * len(complete):
        raise AssertionError('only %d of %d receipts state %d replicas' % (
            sum(complete), len(complete), len(BROKERS)))
    for node in ALL_NODES:
        cluster.start(node)
    cluster.away = set()
    wait_for('all replicas in sync', cluster.in_sync, PATIENCE)
    wait_for('a settled quorum', cluster.settled, PATIENCE)
    return len(receipts)


def main():
    parser = argparse.ArgumentParser(description=__doc__.split('\n')[0])
    parser.add_argument('programs', nargs=4)
    parser.add_argument('--rounds', type=int, default=2)
    parser.add_argument('--partitions', type=int, default=50)
    parser.add_argument('--seed', type=int, default=SEED)
    chosen = parser.parse_args()
    folder = replicated_cluster.prepare()
    if folder is None:
        return
    say('seed %d' % chosen.seed)
    choice = random.Random(chosen.seed)
    *programs, recorder = map(os.path.realpath, chosen.programs)
    with running_cluster(os.path.join(folder, 'receipts'),
                         programs) as cluster:
        cluster.disk_bytes += chosen.partitions * DISK_BYTES_PER_PARTITION
        cluster.set_up()
        cluster.create_topic(chosen.partitions, flush='disk')
        count = sum(run_round(cluster, recorder, chosen.partitions, choice)
                    for _ in range(chosen.rounds))
    say('%d rounds, %d receipts, all true' % (chosen.rounds, count))


if __name__ == '__main__':
    main()
