"""Checks that no data of an older cluster of three brokers counts as damaged.

    replicated_data.py write FOLDER BARNABAS BROKER CONTROLLER
    replicated_data.py check FOLDER BARNABAS BROKER CONTROLLER

`write` makes FOLDER with these programs. stopped.tar.xz has the data
directories after a clean stop, and crashed.tar.xz after SIGKILL of all nodes.
stopped.txt and crashed.txt have the records and the offsets of groups, as these
programs showed them.

`check` starts each archive, raises the feature level and reads everything;
after the crash, also from the replicas of a broker that the seed chooses. The
contents must be the same, nothing may be set aside, and the cluster must be
healthy.
"""

import difflib
import glob
import json
import os
import shutil
import signal
import sys
import tarfile

import checks
from checks import await_health, barnabas
from harness import commands, dev_cluster, rotation
from harness.commands import ask, output, wait_for
from stored_data import CODECS, LEFT_OUT

BROKERS = (100, 101, 102)
STATES = ('stopped', 'crashed')
GROUPS = ('billing', 'audit')
# The smallest size of a segment, and a value of which 100 fill most of one.
SEGMENTS = 'segment.bytes=65536'
LARGE = 'large' * 100
COMPACT = ('cleanup.policy=compact', 'delete.retention.ms=0', SEGMENTS)


def create(topic, assignment, *settings):
    path = os.path.join(os.environ['TEST_TMPDIR'], 'assignment.json')
    with open(path, 'w', encoding='utf-8') as file:
        json.dump(assignment, file)
    barnabas('topic create %s --replica-assignment %s %s' % (
        topic, path, ' '.join('-c ' + each for each in settings)))


def produce(topic, numbers, text, *flags):
    output('barnabas', 'produce', topic, '-q', '-K', ':', *flags, feed=''.join(
           'key-%d:%d %s\n' % (each % 10, each, text) for each in numbers))


def fill_segments(topic, count):
    for first in range(0, count * 100, 100):
        produce(topic, range(first, first + 100), LARGE)


def compact(topic):
    """Leaves gaps, and removes the records of one key with their tombstone."""
    fill_segments(topic, 3)
    output('barnabas', 'produce', topic, '-q', '-K', ':', '-Z', feed='key-3:\n')
    for number in (300, 301):
        barnabas('topic compact %s --wait' % topic)
        produce(topic, [number], 'after a pass')
    barnabas('topic compact %s --wait' % topic)


def move(topic, replicas):
    barnabas('partition move %s:0 --replicas %s' % (topic, replicas))
    wait_for('the end of the move',
             lambda: not ask('partition status')['partitions'])


def fill():
    # The data must not expire while it is in the repository.
    barnabas('config set cluster retention.ms=-1 '
             'offsets.retention.ms=9000000000000000')
    everywhere = [list(BROKERS)]
    create('orders', [[100, 101, 102], [101, 102, 100]])
    for codec, leader in zip(CODECS, (101, 102, 100, 102, 101), strict=True):
        produce('orders', range(6), 'sent with ' + codec, '-z', codec, '-H',
                'codec=' + codec)
        lead('orders', 0, leader)
    create('empty', everywhere)
    create('unsynced', everywhere, 'flush=os')
    produce('unsynced', range(20), 'not synced')
    for topic, start in (('trimmed', '350'), ('trimmed-to-end', 'end')):
        create(topic, everywhere, SEGMENTS)
        fill_segments(topic, 4)
        barnabas('topic trim %s -o %s -y' % (topic, start))
    create('retained', everywhere, SEGMENTS, 'retention.bytes=65536')
    fill_segments('retained', 5)
    wait_for('retention', lambda: int(ask(
        'topic describe retained -p')['partitions'][0]['logStart']) > 0)
    barnabas('config unset topic/retained retention.bytes')
    create('compacted', everywhere, *COMPACT)
    compact('compacted')
    # The new replicas begin within a segment, or with gaps.
    create('moved-trimmed', [[100]], SEGMENTS)
    fill_segments('moved-trimmed', 3)
    barnabas('topic trim moved-trimmed -o 270 -y')
    move('moved-trimmed', '101,102')
    create('moved-compacted', [[100, 101]], *COMPACT)
    compact('moved-compacted')
    move('moved-compacted', '102,101,100')
    for group, count in zip(GROUPS, (7, 20), strict=True):
        barnabas('consume orders -g %s -n %d -q' % (group, count))
    # This broker has recovered its logs once.
    barnabas('dev kill 101')
    produce('orders', range(6), 'without broker 101')
    barnabas('dev resume 101')
    await_health()


def lead(topic, partition, broker):
    def leads():
        described = ask('topic describe %s -p' % topic)['partitions']
        if described[partition]['partition'].get('leader') == broker:
            return True
        barnabas('partition transfer-leader %s:%d --to %d' % (
            topic, partition, broker), check=False)
        return False
    wait_for('broker %d leads %s:%d' % (broker, topic, partition), leads)


def topics():
    return sorted(barnabas('topic list -o name').split())


def contents():
    for topic in topics():
        text = output('barnabas', 'consume', topic, '--from-beginning', '-e',
                      '-f',
                      '%t:%p offset %o time %d headers %h key %k value %v\\n')
        lines = text.replace(LARGE, 'LARGE').splitlines()
        if 'compacted' in topic:
            # Each replica compacts by itself, so only the last values count.
            last = {line.split(' key ')[1].split()[0]: line for line in lines}
            # Values begin with a number. The others are tombstones.
            lines = [line for line in last.values()
                     if line.split(' value ')[1][:1].isdigit()]
        yield '%s has %d records' % (topic, len(lines))
        yield from sorted(lines)
    for group in GROUPS:
        for line in barnabas('group offsets export ' + group).splitlines():
            yield 'group %s: %s' % (group, line)


def pack(data, path):
    with tarfile.open(path, 'w:xz') as archive:
        archive.add(data, 'data', filter=lambda entry: None if os.path.basename(
            entry.name) in LEFT_OUT else entry)


def kill_all(data):
    pids = dev_cluster.pids(data).values()
    for pid in pids:
        os.kill(pid, signal.SIGKILL)
    wait_for('the end of the nodes', lambda: all(map(dev_cluster.ended, pids)))


def crash(data):
    """Kills all nodes. One replica lags, and another ends within a batch."""
    barnabas('dev kill 102')
    produce('orders', range(6), 'without broker 102')
    produce('unsynced', range(20, 30), 'without broker 102')
    lines = list(contents())
    unsynced = ask('topic describe unsynced')['id']
    kill_all(data)
    log, = glob.glob('%s/broker-100/data/%s-0/*.log' % (data, unsynced))
    with open(log, 'r+b') as file:
        first = file.read()
        # The first bytes of a batch at the next offset.
        file.write((30).to_bytes(8, 'big') + first[8:80])
    return lines


def write(folder, data, fill, contents, crash):
    os.makedirs(folder, exist_ok=True)
    # Several controllers would need the same ports at each start.
    with checks.cluster(data, '--brokers', '3', '--snapshot-bytes',
                             '8KiB'):
        fill()
        written = {'stopped': list(contents())}
    pack(data, os.path.join(folder, 'stopped.tar.xz'))
    with checks.cluster(data):
        await_health()
        written['crashed'] = crash(data)
        pack(data, os.path.join(folder, 'crashed.tar.xz'))
    for state, lines in written.items():
        with open(os.path.join(folder, state + '.txt'), 'w',
                  encoding='utf-8') as file:
            file.write('\n'.join(lines) + '\n')


def compare(wanted, when, read=contents):
    found = list(read())
    if not wanted or wanted != found:
        raise SystemExit('\n'.join(difflib.unified_diff(
            wanted, found, 'written', 'read ' + when, lineterm='')))
    print('%s: %d lines as written' % (when, len(found)), flush=True)


def lead_all(broker):
    for topic in topics():
        for each in ask('topic describe %s -p' % topic)['partitions']:
            if broker in each['partition']['replicas']:
                lead(topic, each['partition']['partition'], broker)


def unpack(folder, home, state):
    """Returns the data folder and the lines that were written with it."""
    data = os.path.join(home, 'data')
    shutil.rmtree(data, ignore_errors=True)
    with tarfile.open(os.path.join(folder, state + '.tar.xz')) as archive:
        archive.extractall(home)
    with open(os.path.join(folder, state + '.txt'), encoding='utf-8') as file:
        return data, file.read().splitlines()


def check(folder, home, state):
    data, wanted = unpack(folder, home, state)
    with checks.cluster(data):
        compare(wanted, '%s, at level %d' % (state, checks.raise_level()))
        checks.check_undamaged(data)
    # Now the logs are opened at the new level.
    with checks.cluster(data):
        await_health()
        compare(wanted, state + ', after a restart')
        # Both archives have the same logs, except for their last records.
        for broker in rotation.share(BROKERS) if state == 'crashed' else ():
            lead_all(broker)
            compare(wanted, '%s, from broker %d' % (state, broker))
        checks.check_undamaged(data)


def main():
    action, folder, *programs = sys.argv[1:]
    home = commands.prepare(programs)
    if action == 'write':
        write(folder, os.path.join(home, 'data'), fill, contents, crash)
        return
    for state in STATES:
        check(folder, home, state)


if __name__ == '__main__':
    main()
