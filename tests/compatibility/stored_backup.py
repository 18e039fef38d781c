"""Checks that the object store of an older cluster can be restored.

    stored_backup.py write FOLDER BARNABAS BROKER CONTROLLER
    stored_backup.py check FOLDER BARNABAS BROKER CONTROLLER

FOLDER has the store in `store.tar.xz`, and what the cluster answered in
`contents.json`. The store has chunks, a compacted topic, recent records,
aborted transactions and a group. `check` restores the cluster, waits for its
backfill, and then restores each topic by itself.
"""

import datetime
import json
import os
import pathlib
import sys
import tarfile

from harness import dev_cluster
from remote import stores
from remote.nodes import FAST, Nodes

TOPICS = {
    'evicted': '-p 2 -c local.retention.ms=500',
    'table': '-p 1 -c cleanup.policy=compact -c segment.ms=1s',
    'recent': '-p 3 -c max.message.bytes=2000000'}


def transact(nodes, topic, value, commits):
    def call(method, **request):
        return json.loads(nodes.run(
            f'barnabas rpc {method} -o json -d "$(cat)"',
            feed=json.dumps(request)).stdout)

    producer = call('InitProducer', transactional_id=value)
    call('Produce', transactional_id=value, routing='ROUTING_ANY_BROKER',
         batches=[{'topic': {'name': topic}, 'partition': 0,
                   'producer': producer, 'structured': {
                       'records': [{'key': 'MQ==', 'value': 'MQ=='}]}}])
    nodes.cli(f'txn abort {value} -y')
    if commits:
        nodes.cli(f'produce {topic} -K : --transactional-id {value}',
                  feed='2:committed\n')


def contents_of(nodes, topic):
    described = nodes.ask(f'topic describe {topic} -p')
    records = nodes.run(
        f"kcat -C -e -t {topic} -f '%p %o %T %k %s\\n'").stdout.splitlines()
    # The backup may still have records that compaction has replaced.
    if topic == 'table':
        records = {each.split()[3]: each for each in records}.values()
    return {'partitions': len(described['partitions']),
            'records': sorted(records),
            'offsets': sorted(nodes.cli(
                f'group offsets export of-{topic}').splitlines())}


def write(folder):
    with stores.Folder() as store, Nodes(store.section) as nodes:
        nodes.begin(f'{FAST} remote.storage.enable=true retention.ms=-1 '
                    'offsets.retention.ms=9000000000000000')
        for topic, flags in TOPICS.items():
            nodes.cli(f'topic create {topic} {flags}')
            for codec in 'none', 'zstd':
                nodes.run(f"seq -f '%g:{codec}' 20 | barnabas produce {topic} "
                          f'-K : -z {codec}')
                transact(nodes, topic, f'{topic}-{codec}', codec == 'none')
            nodes.cli(f'consume {topic} -g of-{topic} --from-beginning -n 9')
        nodes.cli('topic compact table')
        nodes.await_eviction('evicted')
        time_ms = nodes.await_point()
        contents = {'cluster': nodes.cluster_id, 'time_ms': time_ms, 'topics': {
            topic: contents_of(nodes, topic) for topic in TOPICS}}
        nodes.destroy()
        folder.mkdir(exist_ok=True)
        (folder / 'contents.json').write_text(json.dumps(contents) + '\n')
        with tarfile.open(folder / 'store.tar.xz', 'w:xz') as archive:
            archive.add(store.path, store.path.name)


def check(folder):
    wanted = json.loads((folder / 'contents.json').read_text())
    with stores.Folder() as store, Nodes(
            store.section, cluster_id=wanted['cluster']) as nodes:
        with tarfile.open(folder / 'store.tar.xz') as archive:
            archive.extractall(store.path.parent)
        nodes.restore()
        nodes.cli('remote verify --full')
        nodes.cli('topic alter evicted -c local.retention.ms=-2')
        nodes.wait_for('the backfill', lambda: all(
            each.get('localStart', '0') == '0'
            for each in nodes.partitions('evicted')))
        at = datetime.datetime.fromtimestamp(
            wanted['time_ms'] / 1000 + 0.001, datetime.UTC).isoformat(
                timespec='milliseconds')
        for topic, contents in wanted['topics'].items():
            assert contents == contents_of(nodes, topic), topic
            nodes.cli(f'topic delete {topic} --yes')
            nodes.cli(f'topic restore {topic} --at {at}')
            assert contents == contents_of(nodes, topic), f'{topic} by itself'


if __name__ == '__main__':
    FOLDER = pathlib.Path(os.path.abspath(sys.argv[2]))
    dev_cluster.prepare(sys.argv[3:])
    {'write': write, 'check': check}[sys.argv[1]](FOLDER)
