"""A topic and a group move from Kafka to Barnabas with MirrorMaker, and back.

The group must get each record exactly once. The oldest records are deleted
before each move, so that offsets differ between the clusters and an offset that
is not translated is noticed.
"""

import json
import pathlib
import re

import software
from harness.commands import output, run
from recipe import Recipe, expect, say

SOFTWARE = ('connect', 'kafka')
KAFKA = '127.0.0.1:19092'
BARNABAS = '127.0.0.1:9092'
NAMES = {KAFKA: 'Kafka', BARNABAS: 'Barnabas'}
PARTITIONS = range(3)
RETENTION = 'retention.ms=86400000'
# Records that one step writes to each partition.
STEP = 200


class Shop:
    """A producer of numbered records, and the group that reads them."""

    def __init__(self):
        self._next = 0

    def trade(self, address, reset='error'):
        """Writes records, which must be exactly those that the group reads."""
        numbers = range(self._next, self._next + STEP)
        self._next += STEP
        for partition in PARTITIONS:
            run(f'kcat -P -b {address} -t trades -p {partition} -K : -z lz4 '
                f'-H origin={NAMES[address]} -X enable.idempotence=true',
                feed=''.join(f'key {n}:{n}\n' for n in numbers))
        lines = output('kcat', '-b', address, '-G', 'settler', '-e', '-q',
                       '-X', f'auto.offset.reset={reset}', '-f', r'%p %o %s\n',
                       'trades').splitlines()
        records = sorted(tuple(map(int, line.split())) for line in lines)
        expect(f'what the group reads on {NAMES[address]}',
               [(partition, value) for partition, _, value in records],
               [(partition, n) for partition in PARTITIONS for n in numbers])
        say(f'ok: on {NAMES[address]} the group reads the records {numbers[0]} '
            f'to {numbers[-1]} of each partition, from offset {records[0][1]}')


def trim(address, offset):
    starts = [{'topic': 'trades', 'partition': partition, 'offset': offset}
              for partition in PARTITIONS]
    pathlib.Path('trim.json').write_text(
        json.dumps({'version': 1, 'partitions': starts}))
    done = output('kafka-delete-records.sh', '--bootstrap-server', address,
                  '--offset-json-file', 'trim.json')
    expect('trimmed partitions', done.count(f'low_watermark: {offset}'),
           len(PARTITIONS))


def content(address):
    """Returns the records of each partition, without their offsets."""
    lines = output('kcat', '-C', '-b', address, '-t', 'trades', '-e', '-q',
                   '-f', r'%p|%T|%k|%s|%h\n').splitlines()
    return sorted(lines, key=lambda line: line.split('|')[0])


def lags(command):
    table = run(command, check=False).stdout
    return re.findall(r'^settler +trades +\d+ +\d+ +\d+ +(\d+)', table, re.M)


def move(recipe, shop, settings, source, target):
    mirror = recipe.start(f'connect-mirror-maker.sh {settings}.properties',
                          f'{settings}.log')
    # The comparison of the page would create the topic on first use.
    recipe.wait(f'{NAMES[target]} has the topic',
                lambda: '"trades"' in output('kcat', '-L', '-b', target))
    shop.trade(source)

    recipe.wait('all records are the same',
                lambda: run(recipe.command('diff'), check=False).stdout, '')
    describe = recipe.command('kafka-consumer').replace(BARNABAS, target)
    recipe.wait(f'the group has no lag on {NAMES[target]}',
                lambda: lags(describe), ['0'] * len(PARTITIONS))
    recipe.stop(mirror)

    copied = content(target)
    expect('the copy', copied, content(source))
    topic = output('kafka-topics.sh', '--bootstrap-server', target,
                   '--describe', '--topic', 'trades')
    expect(f'{RETENTION} in {topic}', RETENTION in topic, True)
    say(f'ok: the copy has the same {len(copied)} records, and {RETENTION}')
    shop.trade(target)


def check(cache):
    recipe = Recipe('reference/mirrormaker.md')
    run('barnabas dev start --brokers 3')
    recipe.run('barnabas config')
    run([software.KAFKA, 'start'])
    run(f'kafka-topics.sh --bootstrap-server {KAFKA} --create --topic trades '
        f'--partitions {len(PARTITIONS)} --config {RETENTION}')
    shop = Shop()
    shop.trade(KAFKA, reset='earliest')
    trim(KAFKA, 70)
    move(recipe, shop, 'mirror', KAFKA, BARNABAS)

    trim(BARNABAS, 50)
    recipe.run('kafka-topics.sh')
    recipe.run('sed')
    move(recipe, shop, 'back', BARNABAS, KAFKA)
    run([software.KAFKA, 'stop'])
