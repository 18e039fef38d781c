"""Tests that a replicated topic keeps every record through all kinds of faults.

    replicated_chaos_test.py BARNABAS BROKER CONTROLLER [--seed N] \
        [--all | --only FAULT/ROLE...]

For each combination of a fault and a role, it starts three controllers and
three brokers, produces records with acks=all, and injects the fault into the
nodes with this role. Every acknowledged record must be read once and in order.
Then all replicas must be in sync and equal. A combination counts only if the
fault had an effect and at least 20,000 records were acknowledged.

Without options, it runs 8 combinations, which change every day.
"""

import os
import random
import re
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.realpath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, '..', 'e2e')]
sys.dont_write_bytecode = True
import combinations
import machines
from machines import BROKERS, say, wait_for
from namespaces import Trouble
from replicated_cluster import TOPIC, running_cluster
from replicated_faults import COMBINATIONS, Faults, nodes_of

RATE = 2500
ACKNOWLEDGED_MIN = 20000
# Records that are committed before the fault.
BEFORE = 3000
# How long records are produced. Most faults are repaired within 10 s.
LOAD_S = 14
LONGER_LOAD_S = {('restart', 'all'): 24}
PATIENCE_S = 120
DAILY = 8
# Has no common divisor with the number of combinations, so that the days select
# different faults and roles.
STRIDE = 11
VERDICT = re.compile(r'verified: (\d+) acknowledged, (\d+) read, (\d+) lost, '
                     r'(\d+) doubled, (\d+) out of order')


class Load:
    """Produces records for a given time, then reads and checks them."""

    def __init__(self, cluster, seconds):
        brokers = ','.join(cluster.client(broker) for broker in BROKERS)
        self.process = subprocess.Popen(
            cluster.network.inside(
                'callers', cluster.barnabas, '--bootstrap', brokers, 'bench',
                'produce', TOPIC, '--verify', '--acks', 'all', '--rate',
                str(RATE), '--duration', '%ds' % seconds),
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            preexec_fn=machines.end_with_parent)
        self.end = time.monotonic() + seconds

    def check_running(self):
        if time.monotonic() > self.end or self.process.poll() is not None:
            raise Trouble('the load ended before the fault')

    def finish(self):
        """Returns the number of acknowledged records."""
        text = self.process.communicate(timeout=PATIENCE_S)[0]
        found = VERDICT.search(text)
        if self.process.returncode != 0 or not found:
            raise AssertionError(text)
        say(found.group(0))
        acknowledged, _, lost, doubled, reordered = map(int, found.groups())
        if lost or doubled or reordered:
            raise AssertionError(found.group(0))
        if acknowledged < ACKNOWLEDGED_MIN:
            raise Trouble('only %d records were acknowledged' % acknowledged)
        return acknowledged

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()


def settings_of(fault, role, choice):
    """Returns the settings of the topic."""
    # With `flush: os`, a power failure of all replicas may lose records.
    synced = fault == 'failing_sync' or (fault, role) == ('power', 'all')
    return {'flush': 'disk' if synced else choice.choice(['disk', 'os']),
            'min_insync_replicas': choice.choice([1, 2])}


def run_combination(fault, role, seed, folder, programs):
    choice = random.Random('%s %s %d' % (fault, role, seed))
    with running_cluster(folder, programs) as cluster:
        cluster.set_up_topic(**settings_of(fault, role, choice))
        with Load(cluster, LONGER_LOAD_S.get((fault, role), LOAD_S)) as load:
            wait_for('records', lambda: cluster.committed() > BEFORE)
            nodes = nodes_of(cluster, role)
            say('%s of %s %s' % (fault, role, nodes))
            getattr(Faults(cluster, role, nodes, choice), fault)()
            load.check_running()
            say('the fault is repaired')
            wait_for('all replicas in sync', cluster.in_sync)
            wait_for('a settled quorum', cluster.settled)
            acknowledged = load.finish()
        wait_for('all replicas in sync', cluster.in_sync)
        cluster.check_logs()
        return '%d acknowledged' % acknowledged


def combinations_of_day(day):
    count = len(COMBINATIONS)
    return [COMBINATIONS[(day * DAILY + i) * STRIDE % count]
            for i in range(DAILY)]


if __name__ == '__main__':
    combinations.main(__doc__, COMBINATIONS, combinations_of_day,
                      run_combination)
