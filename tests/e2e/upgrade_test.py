"""Tests that a cluster of an earlier version can be upgraded.

    upgrade_test.py ARCHIVE BARNABAS BROKER CONTROLLER

ARCHIVE was written by tests/golden/make_cluster.sh: the data of a controller
and three brokers that did not copy records to each other. Today's programs
start on it and must return every record. Then the feature level is raised. If
the new level replicates records, every broker must get a copy of them: all
records can be read while any one broker is down, and the logs are equal. None
of the data may count as damaged. `dev start` must add Kafka listeners.
"""

import collections
import glob
import json
import os
import sys
import tarfile
import unittest

from harness import commands, dev_cluster, kafka_connection
from harness.commands import ask, run, wait_for

# The level of the feature "metadata" from which on brokers copy records.
REPLICATION_LEVEL = 3
FIELDS = ('partition', 'offset', 'timestampMs', 'key', 'value', 'headers')


def contents(text, compacted):
    """Returns what must not change of each topic, from `consume -f json`.

    Compaction may remove older values of a key at any time, so only the last
    one counts in the topics `compacted`.
    """
    topics = collections.defaultdict(dict)
    for line in text.splitlines():
        record = json.loads(line)
        topic = record['topic']
        place = record['partition'], int(record['offset'])
        if topic in compacted:
            place = record['key']
        topics[topic][place] = [record[field] for field in FIELDS]
        if topic in compacted and record['value'] is None:
            del topics[topic][place]
    return topics


def check(expected, topics, when):
    """Compares the records of `topics` with the expected ones."""
    count = 0
    for topic in topics:
        text = run('barnabas consume %s --from-beginning -e -f json' % topic)
        found = contents(text.stdout, compacted())[topic]
        wanted = expected[topic]
        assert wanted and found == wanted, '%s: %s has %d of %d records' % (
            when, topic, len(found), len(wanted))
        count += len(found)
    print('%s: %d records as written' % (when, count))


def compacted():
    return {topic['name'] for topic in ask('topic list')['topics']
            if topic['cleanupPolicy'] == 'compact'}


def partitions(topics):
    return [each['partition'] for topic in topics
            for each in ask('topic describe %s -p' % topic)['partitions']]


def all_in_sync(topics):
    return all(len(each['isr']) == 3 for each in partitions(topics))


def raise_level():
    """Raises the feature level as far as possible and returns it."""
    run('barnabas cluster features upgrade metadata -y', check=False)
    feature, = [each for each in ask('cluster features')['features']
                if each['name'] == 'metadata']
    assert feature['level'] == feature['maxLevel'], feature
    return feature['level']


def read_without_each_broker(expected, topics):
    wait_for('all replicas in sync', lambda: all_in_sync(topics))
    for broker in sorted(partitions(topics)[0]['replicas']):
        run('barnabas dev kill %d' % broker)
        wait_for('other leaders', lambda gone=broker: all(
            each.get('leader', -1) not in (-1, gone)
            for each in partitions(topics)))
        check(expected, topics, 'without broker %d' % broker)
        run('barnabas dev resume %d' % broker)
        wait_for('all replicas in sync', lambda: all_in_sync(topics))


def log_of(data, broker, partition):
    """Returns the contents of all segments of a partition."""
    folder = os.path.join(data, 'broker-%d' % broker, 'data', partition)
    text = b''
    for name in sorted(os.listdir(folder)):
        if name.endswith('.log'):
            with open(os.path.join(folder, name), 'rb') as file:
                text += file.read()
    return text


def compare_logs(data, names, brokers):
    for name in names:
        logs = sorted((log_of(data, broker, name) for broker in brokers),
                      key=len)
        # A copy begins at the log start, the original with its segment.
        assert logs[0] and all(log.endswith(logs[0]) for log in logs), (
            name, [len(log) for log in logs])
    print('the logs of %d partitions are equal' % len(names))


def upgrade(archive, *programs):
    home = commands.prepare(programs)
    with tarfile.open(archive) as packed:
        packed.extractall(home)
    data = os.path.join(home, 'cluster')
    dev_cluster.start('--data ' + data)
    try:
        with open(os.path.join(home, 'records.jsonl'),
                  encoding='utf-8') as file:
            expected = contents(file.read(), compacted())
        listed = ask('topic list')['topics']
        assert {topic['name'] for topic in listed} == set(expected)
        check(expected, sorted(expected), 'before the upgrade')
        level = raise_level()
        assert all(map(kafka_connection.is_served,
                       dev_cluster.kafka_bootstrap().split(',')))
        check(expected, sorted(expected), 'at level %d' % level)
        if level < REPLICATION_LEVEL:
            print('brokers do not copy records at this level')
            return
        replicated = sorted(topic['name'] for topic in listed
                            if topic['replicationFactor'] == 3)
        read_without_each_broker(expected, replicated)
        run('barnabas cluster health --exit-when-healthy')
        aside = glob.glob(glob.escape(data) + '/*/data/set-aside/*')
        assert not aside, aside
        # The default follows the replicas as soon as these are in sync.
        minimum = run('barnabas config get topic/%s min.insync.replicas' %
                      replicated[0]).stdout
        assert minimum.strip() == '2', minimum
        # Brokers compact their copies independently.
        names = ['%s-%d' % (topic['id'], partition) for topic in listed
                 if topic['name'] in set(replicated) - compacted()
                 for partition in range(topic['partitions'])]
        brokers = partitions(replicated)[0]['replicas']
    finally:
        run('barnabas dev stop')
    compare_logs(data, names, brokers)


class UpgradeTest(unittest.TestCase):

    def test_every_record_is_kept_and_replicated(self):
        upgrade(*sys.argv[1:])


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1])
