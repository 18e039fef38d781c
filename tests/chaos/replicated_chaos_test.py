"""Tests that a replicated topic keeps every record through all kinds of faults.

    replicated_chaos_test.py BARNABAS BROKER CONTROLLER [CLOCK_LIBRARY] \
        [--seed N] [--all | --only FAULT/ROLE...]

For each combination of a fault and a role, it starts three controllers and
three brokers, produces records with acks=all, and injects the fault into the
nodes with this role. Every acknowledged record must be read once and in order.
Then all replicas must be in sync and equal. A combination counts only if the
fault had an effect and at least 20,000 records were acknowledged.

Without options, it runs kill/leader, and 2 combinations that the seed chooses.
"""

import random
import re
import signal
import subprocess
import time

import combinations
import replicated_state_faults as state_faults
from harness import machines, rotation
from harness.commands import wait_for
from harness.machines import BROKERS, PATIENCE, say
from harness.namespaces import Trouble
from replicated_cluster import TOPIC, running_cluster
from replicated_faults import COMBINATIONS, Faults, nodes_of

RATE = 2500
ACKNOWLEDGED_MIN = 20000
# Records that are committed before the fault.
BEFORE = 3000
# Records that are committed after the repair.
AFTER = 1000
PATIENCE_S = 120
# The test ends the load long before.
LOAD_S_MAX = 600
# After a fault of the network, partitions should be writable within this time.
WRITABLE_AIM_S = 5
ALWAYS = ('kill', 'leader')
# Has no common divisor with the number of combinations, so that the seeds
# select different faults and roles.
STRIDE = 11
VERDICT = re.compile(r'verified: (\d+) acknowledged, (\d+) read, (\d+) lost, '
                     r'(\d+) doubled, (\d+) out of order')
PAUSE = re.compile(r'(\d+) errors, longest pause (\d+) ms')


class Load:
    """Produces records for a given time, then reads and checks them."""

    def __init__(self, cluster, seconds, *flags):
        brokers = ','.join(cluster.client(broker) for broker in BROKERS)
        self.process = subprocess.Popen(
            cluster.network.inside(
                'callers', cluster.barnabas, '--bootstrap', brokers, 'bench',
                'produce', TOPIC, '--verify', '--acks', 'all', '--rate',
                str(RATE), '--duration', '%ds' % seconds, *flags),
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            preexec_fn=machines.end_with_parent)
        self.end = time.monotonic() + seconds
        # The longest time without an acknowledgement in one partition.
        self.pause_s = None
        # Records that the producer reported as failed.
        self.errors = None

    def stop_sending(self):
        self.process.send_signal(signal.SIGINT)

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
        self.errors, pause_ms = map(int, PAUSE.search(text).groups())
        self.pause_s = pause_ms / 1000
        return acknowledged

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()


def settings_of(fault, role, choice):
    """Returns the settings of the topic."""
    if (fault, role) in state_faults.COMBINATIONS:
        # With a minimum of 1, the last in-sync replica has the only copy of
        # some records.
        return {'flush': 'disk' if fault in state_faults.HANGING
                else choice.choice(['disk', 'os']),
                'min_insync_replicas': 2,
                'segment_bytes': state_faults.SEGMENT_BYTES
                if fault in state_faults.STORED else 1 << 30}
    # With `flush: os`, a power failure of all replicas may lose records.
    synced = fault == 'failing_sync' or (fault, role) == ('power', 'all')
    return {'flush': 'disk' if synced else choice.choice(['disk', 'os']),
            'min_insync_replicas': choice.choice([1, 2])}


def await_health(cluster):
    try:
        wait_for('a healthy cluster',
                 lambda: (cluster.health() or {}).get('healthy'), PATIENCE)
    except (AssertionError, Trouble) as trouble:
        raise Trouble('%s: %s' % (trouble, cluster.health())) from None


def finish_after_repair(cluster, load):
    """Returns the number of acknowledged records."""
    load.check_running()
    say('the fault is repaired')
    wait_for('all replicas in sync', cluster.in_sync, PATIENCE)
    wait_for('a settled quorum', cluster.settled, PATIENCE)
    enough = max(cluster.committed(), ACKNOWLEDGED_MIN) + AFTER
    wait_for('enough records', lambda: cluster.committed() > enough, PATIENCE_S)
    load.stop_sending()
    return load.finish()


def run_state_fault(cluster, fault, role, choice):
    size = state_faults.LARGE_BYTES if fault == 'large_packets' else 100
    with Load(cluster, LOAD_S_MAX, '--size', str(size), '--batch',
              '32KiB') as load:
        wait_for('records', lambda: cluster.committed() > BEFORE, PATIENCE)
        faults = state_faults.StateFaults(cluster, role,
                                          nodes_of(cluster, role), choice)
        say('%s of %s %d' % (fault, role, faults.node))
        getattr(faults, fault)()
        acknowledged = finish_after_repair(cluster, load)
    assert not load.errors, '%d records failed' % load.errors
    await_health(cluster)
    cluster.check_logs()
    pause = 'longest pause %.1f s' % load.pause_s
    if fault in state_faults.NETWORK:
        pause = 'writable after %.1f s (aim: %d s)' % (load.pause_s,
                                                       WRITABLE_AIM_S)
    return ', '.join(['%d acknowledged' % acknowledged, pause, *faults.notes])


def run_combination(fault, role, seed, folder, programs):
    choice = random.Random('%s %s %d' % (fault, role, seed))
    with running_cluster(folder, programs[:3]) as cluster:
        cluster.data_loops = 8
        cluster.set_up_topic(**settings_of(fault, role, choice))
        if (fault, role) in state_faults.COMBINATIONS:
            cluster.clock_library = programs[3] if programs[3:] else None
            return run_state_fault(cluster, fault, role, choice)
        with Load(cluster, LOAD_S_MAX) as load:
            wait_for('records', lambda: cluster.committed() > BEFORE, PATIENCE)
            nodes = nodes_of(cluster, role)
            say('%s of %s %s' % (fault, role, nodes))
            getattr(Faults(cluster, role, nodes, choice), fault)()
            acknowledged = finish_after_repair(cluster, load)
        wait_for('all replicas in sync', cluster.in_sync, PATIENCE)
        cluster.check_logs()
        return '%d acknowledged' % acknowledged


def combinations_of_seed(seed):
    others = [each for each in COMBINATIONS if each != ALWAYS]
    return [ALWAYS, *rotation.share(others, seed=seed * STRIDE),
            *rotation.share(state_faults.COMBINATIONS, seed=seed * STRIDE)]


if __name__ == '__main__':
    combinations.main(__doc__, COMBINATIONS + state_faults.COMBINATIONS,
                      combinations_of_seed, run_combination)
