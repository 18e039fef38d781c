"""Tests transactions through proxies that delay and repeat requests.

    late_requests_test.py BARNABAS BROKER CONTROLLER DRIVER [--kafka] \\
        [--seed N] [--late N]

The C++ client, Java, librdkafka and franz-go run transaction_workload.py, and
transaction_history.py must find no anomaly. With --kafka, Kafka's clients run
against Kafka instead. A late EndTxn ends the next transaction there
(KAFKA-17754), so the checker must find an anomaly.

Without --late and --kafka, the seed chooses one of Kafka's clients.
"""

import argparse
import collections
import contextlib
import os
import pathlib

from delaying_proxy import Proxies
from harness import commands, dev_cluster, rotation
from harness.commands import ask, run
from harness.namespaces import Trouble
from harness.seed import SEED
from kafka import clients, installed
from transaction_history import BALANCES, ENTRIES
from transaction_workload import ID_PREFIX, NATIVE, PARTITIONS, Place, Workload

KAFKA = pathlib.Path(__file__).resolve().parents[1] / 'bench/peers/kafka'
PEERS = os.path.expanduser('~/.cache/barnabas/peers')
NAMES = (NATIVE, *clients.MAIN)
LATE_DEFAULT = 2
# The proxies end connections so often that librdkafka would wait 10 s before
# each new one. Meanwhile the other clients would use up their transactions.
OPTIONS = {'reconnect_ms_max': 1000}


def start_barnabas(cleanup, programs):
    cleanup.enter_context(dev_cluster.running('--brokers 3 --racks 3'))
    run(f'barnabas topic create {ENTRIES} -p {PARTITIONS} -r 3')
    run(f'barnabas topic create {BALANCES} -p {PARTITIONS} -r 3 '
        '-c cleanup.policy=compact')
    grpc = [f'{endpoint["host"]}:{endpoint["port"]}'
            for broker in ask('broker list')['brokers']
            for endpoint in broker['endpoints']
            if endpoint['listener'] == 'client']
    return Place(dev_cluster.kafka_bootstrap(), ','.join(grpc),
                 ('barnabas', programs[3]))


def start_kafka(cleanup):
    port = next(filter(None, map(dev_cluster.free_base, range(5))))
    os.environ.update(PEERS_DIR=PEERS, KAFKA_PORT=str(port),
                      KAFKA_NODES_DIR=str(clients.new_folder('kafka')))
    cleanup.callback(run, [KAFKA, 'stop'])
    run([KAFKA, 'start', '1'])
    run([KAFKA, 'topic', ENTRIES, str(PARTITIONS)])
    run([KAFKA, 'topic', BALANCES, str(PARTITIONS), '1',
         'cleanup.policy=compact'])
    return Place(f'127.0.0.1:{port}')


def clients_of(chosen):
    if chosen.kafka:
        return clients.MAIN
    if chosen.late:
        return NAMES
    return (NATIVE, *rotation.share(clients.MAIN, shift=2, seed=chosen.seed))


def run_workload(chosen, place, cleanup):
    """Returns the anomalies."""
    kafka, grpc = place.kafka.split(','), place.grpc.split(',') * bool(
        place.grpc)
    proxies = cleanup.enter_context(Proxies(
        kafka + grpc, f'{ID_PREFIX}({"|".join(NAMES)})', chosen.seed))
    through = Place(','.join(map(proxies.proxy_of.get, kafka)),
                    ','.join(map(proxies.proxy_of.get, grpc)), place.programs,
                    options=OPTIONS)
    workload = Workload(clients_of(chosen), through, place, cleanup,
                        chosen.seed)
    anomalies = []
    try:
        for count in range(1, (chosen.late or LATE_DEFAULT) + 1):
            workload.wait_for(
                f'{count} late requests', lambda client, count=count: (
                    proxies.late if client.name == NATIVE else
                    proxies.late_ends)[ID_PREFIX + client.name] >= count)
        proxies.disturbs = False
        workload.finish()
    except (AssertionError, Trouble) as failure:
        workload.print_logs()
        anomalies.append(str(failure))
    for client in workload.clients:
        name = ID_PREFIX + client.name
        print(f'{client.summary()}; {proxies.late[name]} late requests, '
              f'{proxies.late_ends[name]} of them EndTxn; '
              f'{proxies.lost[name]} lost answers')
        for error, count in collections.Counter(client.errors).items():
            print(f'  {count} times: {error:.200}')
    return anomalies + workload.anomalies()


def main():
    parser = argparse.ArgumentParser(description=__doc__.split('\n')[0])
    parser.add_argument('programs', nargs=4, type=os.path.realpath)
    parser.add_argument('--kafka', action='store_true')
    parser.add_argument('--seed', type=int, default=SEED)
    parser.add_argument('--late', type=int,
                        help='late EndTxn requests of each client; '
                        f'default {LATE_DEFAULT}')
    chosen = parser.parse_args()
    installed.skip_unless('go', 'java')
    commands.prepare(chosen.programs[:3])
    with contextlib.ExitStack() as cleanup:
        anomalies = run_workload(
            chosen, start_kafka(cleanup) if chosen.kafka else start_barnabas(
                cleanup, chosen.programs), cleanup)
    # The kind and the client of each.
    print(dict(collections.Counter(
        ':'.join(text.split(':')[:2]) for text in anomalies)))
    if chosen.kafka:
        assert any(text.startswith(('aborted read', 'torn', 'lost write'))
                   for text in anomalies), 'the late EndTxn was not found'
    else:
        assert not anomalies, '\n'.join(anomalies[:10])


if __name__ == '__main__':
    main()
