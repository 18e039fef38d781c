"""Tests all features together, under two conditions at once.

    pair_chaos_test.py BARNABAS BROKER CONTROLLER DRIVER CLOCK_LIBRARY \\
        [--seed N] [--all | --only CONDITION/CONDITION...]

For each pair of pair_conditions.py, all of pair_workloads.py run on a new
cluster. The checkers must find no anomaly, work whose partitions are available
must make progress, and the cluster must not be healthy while other work waits.
An odd seed reverses the order in which the two conditions begin.

Without options, the seed chooses one pair of FIXED and one set of ROTATING.
"""

import concurrent.futures
import contextlib
import itertools
import random
import time

import combinations
from harness import rotation
from harness.commands import PULSE, wait_for
from harness.machines import BROKERS, say
from harness.namespaces import Trouble
from kafka import clients, installed
from pair_cluster import PATIENCE_S, Need, PairCluster
from pair_conditions import CONDITIONS
from pair_workloads import ROTATING, WORKLOADS, Round
from replicated_chaos_test import await_health
from replicated_cluster import running_cluster

PAIRS = list(itertools.combinations(CONDITIONS, 2))
FIXED = [('broker_down', 'unrelated'), ('full_disk', 'damaged_file')]
CHECK_S = 0.25


def await_progress(shared, stage, disturbed=False):
    """Waits for all available work. Returns the seconds and the slowest."""
    say(stage)
    cluster, begin = shared.cluster, time.monotonic()
    goals = {name: each.goal(disturbed)
             for name, each in shared.workloads.items()
             if cluster.offers(each.needs)}
    if len(goals) < len(shared.workloads):
        wait_for(f'health reports a problem while {stage}',
                 lambda: not (cluster.health() or {'healthy': True})['healthy'],
                 PATIENCE_S)
    slowest = ''
    while goals:
        slowest = ' '.join(goals)
        PULSE.wait(CHECK_S)
        cluster.check_nodes()
        for workload in shared.workloads.values():
            workload.check()
        missing = {name: found for name, goal in goals.items()
                   if (found := goal())}
        assert not missing or time.monotonic() - begin < PATIENCE_S, (
            f'no progress while {stage}: {missing}')
        goals = {name: goals[name] for name in missing}
    return round(time.monotonic() - begin), slowest


def apply_conditions(shared, conditions, choice):
    """Returns the text for the table."""
    for condition in conditions:
        condition.prepare()
    if any(each.needs_later_work for each in conditions):
        await_progress(shared, 'the conditions are prepared')
    states, waits, writable = ('', ''), [], 0
    for steps in itertools.zip_longest(*(each.steps() for each in conditions)):
        states = [new or old for new, old in zip(steps, states, strict=True)]
        waits.append(await_progress(shared, ' and '.join(states), True))
        writable += shared.cluster.offers(Need.WRITES)
    for condition in sorted(choice.sample(conditions, 2),
                            key=lambda each: each.ends_last):
        condition.end()
    recovery = await_progress(shared, 'the conditions have ended')
    return (f'{writable} of {len(waits)} stages writable; progress in '
            '%d s (%s), afterwards in %d s (%s)' % (*max(waits), *recovery))


def check_results(shared):
    say('the workloads finish')
    anomalies = [f'{name}: {text[:200]}'
                 for name, workload in shared.workloads.items()
                 for text in itertools.islice(workload.finish(), 5)]
    assert not anomalies, '\n'.join(anomalies)
    cluster = shared.cluster
    wait_for('no open transaction', lambda: not cluster.admin(
        'txn', 'list', '--open', '-o', 'name').stdout, PATIENCE_S)
    wait_for('intact and equal replicas', lambda: cluster.admin(
        'partition', 'verify', '--all', check=False).returncode == 0,
        PATIENCE_S)
    await_health(cluster)
    cluster.admin('remote', 'verify')
    cluster.check_nodes()


def workloads_of(seed):
    chosen = rotation.share(ROTATING, seed=seed // len(FIXED))
    left_out = set().union(*ROTATING).difference(*chosen)
    return [kind for kind in WORKLOADS if kind not in left_out]


def run_pair(first, second, seed, folder, programs):
    details = f'{first} {second} {seed}'
    choice = random.Random(details)
    names = (second, first) if seed % 2 else (first, second)
    # librdkafka needs the least processor time.
    library = ('librdkafka' if (first, second) in FIXED else
               choice.choice(clients.MAIN))
    say(f'{" and ".join(names)}, with {library}')
    clients.command_of(library)
    with running_cluster(folder, programs, PairCluster) as cluster, \
            contextlib.ExitStack() as cleanup:
        conditions = [CONDITIONS[name](cluster, broker, choice)
                      for name, broker in zip(names, choice.sample(BROKERS, 2),
                                              strict=True)]
        cluster.set_up()
        shared = Round(cluster, library, details, cleanup)
        try:
            with concurrent.futures.ThreadPoolExecutor() as pool:
                created = list(pool.map(lambda kind: kind(shared),
                                        workloads_of(seed)))
            for workload in created:
                workload.start()
                shared.workloads[workload.name] = workload
            await_progress(shared, 'the workloads begin')
            wait_for('an effect of quotas', cluster.has_throttled, PATIENCE_S)
            result = apply_conditions(shared, conditions, choice)
            check_results(shared)
        except (AssertionError, Trouble) as failure:
            for workload in shared.workloads.values():
                workload.print_logs()
            health = cluster.health()
            print(health, cluster.admin('txn', 'list', '--open',
                                        check=False).stdout, sep='\n')
            if health and health['healthy']:
                raise Trouble(f'"healthy", but {failure}') from failure
            raise
        return f'{library}; {result}'


if __name__ == '__main__':
    installed.skip_unless('go', 'java')
    combinations.main(__doc__, PAIRS,
                      lambda seed: rotation.share(FIXED, seed=seed), run_pair)
