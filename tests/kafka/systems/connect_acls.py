"""Connect runs a source and a sink with the ACLs of Kafka's manual.

The rules follow "ACL requirements" in Connect's user guide. The worker and each
connector have their own user. The worker restarts with an exactly-once source.
"""

import json
import os
import pathlib

import secured
from connect_once import API
from harness.commands import run
from recipe import Recipe, expect

SOFTWARE = ('connect', 'file-connector')
STORES = ('connect-configs', 'connect-offsets', 'connect-status')
RULES = (('worker', 'read', '--group connect'),
         *(('worker', 'read write create', f'--topic {topic}')
           for topic in STORES),
         ('source', 'write create', '--topic lines'),
         ('sink', 'read', '--group connect-sink --topic lines'),
         ('sink', 'write', '--topic dead'))
# IDEMPOTENT_WRITE is left out, which the guide lists only for Kafka before 2.8.
EXACTLY_ONCE_RULES = (
    ('worker', 'write describe', '--transactional-id connect-cluster-connect'),
    ('source', 'write describe', '--transactional-id connect-source-0'),
    # Some editions list only DESCRIBE, but the task keeps its position there.
    ('source', 'read write describe', '--topic connect-offsets'))
# Connect tries to create and examine its existing topics, and continues if it
# is refused.
HARMLESS = {
    'User:source create topic/connect-offsets',
    'User:source describe-configs topic/connect-offsets',
    *(f'User:worker describe-configs topic/{topic}' for topic in STORES)}
CONNECTORS = {
    'source': {'connector.class': 'FileStreamSource', 'file': 'in.txt',
               'topic': 'lines', 'topic.creation.default.partitions': 1,
               'topic.creation.default.replication.factor': -1,
               'value.converter':
                   'org.apache.kafka.connect.storage.StringConverter'},
    'sink': {'connector.class': 'FileStreamSink', 'file': 'out.txt',
             'topics': 'lines', 'errors.tolerance': 'all',
             'errors.deadletterqueue.topic.name': 'dead'}}


def append(path, *lines):
    with open(path, 'a', encoding='ascii') as file:
        file.writelines(f'{line}\n' for line in lines)


def values(topic):
    return run(f'barnabas consume {topic} -o start -e', False).stdout.split()


def add_connector(name):
    run(f'curl -f -X PUT --json @- {API}/connectors/{name}/config',
        feed=json.dumps(CONNECTORS[name] | secured.login(
            name, 'producer.override.', 'consumer.override.',
            'admin.override.')))


def copied():
    """The sink writes JSON to its file, and other lines to the topic `dead`."""
    return pathlib.Path('out.txt').read_text().split(), values('dead')


def check(cache):
    recipe = Recipe('kafka-recipes.md')
    os.mkdir('plugins')
    jar, = (cache / 'file-connector').glob('connect-file-*.jar')
    os.symlink(jar, 'plugins/file.jar')
    append('worker.properties', 'scheduled.rebalance.max.delay.ms=0',
           *map('='.join, secured.login('worker').items()))
    append('in.txt', 1, 'one')
    append('out.txt')
    secured.start('worker', *CONNECTORS)
    secured.allow(*RULES)
    run('barnabas topic create dead -p 1')
    worker = recipe.start('connect-distributed.sh', 'connect.log')
    recipe.wait('Connect runs',
                lambda: run(f'curl -f {API}/health', False).returncode, 0)
    add_connector('source')
    recipe.wait('the source copies', lambda: values('lines'), ['1', 'one'])
    add_connector('sink')
    recipe.wait('the sink copies', copied, (['1'], ['one']))
    recipe.stop(worker)

    secured.allow(*EXACTLY_ONCE_RULES)
    append('worker.properties', recipe.command('exactly.once.source.support'))
    append('in.txt', 2, 'two')
    worker = recipe.start('connect-distributed.sh', 'connect.log')
    recipe.wait('both continue', copied, (['1', '2'], ['one', 'two']))
    recipe.stop(worker)
    run('barnabas txn describe connect-source-0')
    expect('the refusals', secured.refusals(), HARMLESS)
