"""Checks that today's programs read data that an older build wrote.

    stored_data.py write FOLDER BARNABAS BROKER CONTROLLER
    stored_data.py check FOLDER BARNABAS BROKER CONTROLLER

`write` makes FOLDER with these programs; `check` reads it with them, and its
exit code is 1 if the contents differ or a log counts as damaged.

FOLDER has data.tar.gz, the data directories of a controller and a broker after
a clean stop, and contents.txt, what the programs that wrote them showed of it.
"""

import difflib
import glob
import json
import os
import shutil
import sys
import tarfile

import checks
from harness import commands
from harness.commands import output
from kafka.answers import batches

CODECS = ('none', 'gzip', 'snappy', 'lz4', 'zstd')
TOPIC = 'orders'
# Written anew at each start, or of no use to the next one.
LEFT_OUT = ('log.txt', 'lock', 'node.yaml')


def fill():
    output('barnabas', 'topic', 'create', TOPIC, '-p', '2', '-c',
           'retention.ms=-1')
    output('barnabas', 'config', 'set', 'cluster', 'num.partitions=3')
    # Enough metadata for a snapshot.
    for number in range(8):
        output('barnabas', 'topic', 'create', 'other-%d' % number, '-p', '5')
    # One batch for each codec, then one without headers in partition 1.
    for codec in CODECS:
        output('barnabas', 'produce', TOPIC, '-p', '0', '-K', ':', '-z', codec,
               '-H', 'codec=' + codec, '-H', 'second=2',
               feed=''.join('%s-%d:%s\n' % (codec, number, 'value' * 20)
                            for number in range(5)))
    output('barnabas', 'produce', TOPIC, '-p', '1', feed='no key\n')


def contents():
    """Every record, and the metadata that a restart does not change."""
    topic = json.loads(output('barnabas', 'topic', 'describe', TOPIC, '-o',
                              'json'))
    yield 'topic %s %s' % (topic['name'], topic['id'])
    yield 'all topics: ' + ' '.join(output('barnabas', 'topic', 'list', '-o',
                                           'name').split())
    for scope, key in (('topic/' + TOPIC, 'retention.ms'),
                       ('cluster', 'num.partitions')):
        value = output('barnabas', 'config', 'get', scope, key).strip()
        yield '%s %s=%s' % (scope, key, value)
    for partition in ('0', '1'):
        text = output('barnabas', 'consume', TOPIC, '-p', partition,
                      '--from-beginning', '--exit-at-end', '-f',
                      'partition %p offset %o time %d headers %h key %k '
                      'value %v\\n')
        yield from text.splitlines()


def write(folder, data):
    # So small that the controller also writes snapshots.
    with checks.cluster(data, '--snapshot-bytes', '1KiB'):
        fill()
        lines = list(contents())
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(folder, 'contents.txt'), 'w',
              encoding='utf-8') as file:
        file.write('\n'.join(lines) + '\n')
    with tarfile.open(os.path.join(folder, 'data.tar.gz'), 'w:gz') as archive:
        archive.add(data, 'data', filter=lambda entry: None if os.path.basename(
            entry.name) in LEFT_OUT else entry)


def set_transactional_bit(data):
    """Commit 8ccb8d7 stored this bit of a client's batch, without an effect."""
    changed = 0
    for path in glob.glob(glob.escape(data) + '/broker-*/data/*/*.log'):
        with open(path, 'r+b') as file:
            stored = batches.split(file.read())
            file.seek(0)
            for batch in stored:
                header = batch._replace(
                    attributes=batch.attributes | batches.TRANSACTIONAL,
                    crc=None)
                file.write(batches.batch(
                    payload=batch.bytes[batches.HEADER_BYTES:],
                    **header._asdict()))
                changed += batch.producer_id >= 0
    assert changed > 0, 'no batch has a producer id'


def check(folder, home, stopped_cleanly, transactional):
    """Whether the contents are the same; prints the difference."""
    data = os.path.join(home, 'data')
    shutil.rmtree(data, ignore_errors=True)
    with tarfile.open(os.path.join(folder, 'data.tar.gz')) as archive:
        archive.extractall(home)
    if transactional:
        set_transactional_bit(data)
    if not stopped_cleanly:
        for parent, _, names in os.walk(data):
            if 'clean-stop' in names:
                os.remove(os.path.join(parent, 'clean-stop'))
    if transactional and not stopped_cleanly:
        # Recovery must then find the state of producers in the batches.
        for path in glob.glob(
                glob.escape(data) + '/broker-*/data/*/*.snapshot'):
            os.remove(path)
    with open(os.path.join(folder, 'contents.txt'), encoding='utf-8') as file:
        wanted = file.read().splitlines()
    with checks.cluster(data):
        found = list(contents())
        checks.raise_level()
        checks.check_undamaged(data)
    # Now the logs are opened at the new level.
    with checks.cluster(data):
        checks.check_undamaged(data)
        if found == wanted:
            found = list(contents())
    for line in difflib.unified_diff(wanted, found, 'written', 'read',
                                     lineterm=''):
        print(line)
    print('%d lines, as after a %s%s' % (
        len(found), 'clean stop' if stopped_cleanly else 'crash',
        ', with the transactional bit' if transactional else ''))
    return bool(wanted) and wanted == found


def main():
    action, folder, *programs = sys.argv[1:]
    home = commands.prepare(programs)
    if action == 'write':
        write(folder, os.path.join(home, 'data'))
        return 0
    same = [check(folder, home, stopped_cleanly, transactional)
            for transactional in (False, True)
            for stopped_cleanly in (True, False)]
    return 0 if all(same) else 1


if __name__ == '__main__':
    sys.exit(main())
