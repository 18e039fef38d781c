"""Checks the journals, transactions, access rules and view of an older cluster.

    transactional_data.py write FOLDER BARNABAS BROKER CONTROLLER
    transactional_data.py check FOLDER BARNABAS BROKER CONTROLLER

FOLDER has the files that replicated_data.py describes. Each archive has an open
transaction and the database of a view. After the crash, only the journals have
the last records of one topic.

`check` starts each archive and compares its contents. The open transaction must
then be aborted, and the committed one and the view must continue.
"""

import json
import os
import pathlib
import sys

import checks
import replicated_data
from checks import barnabas
from harness import commands
from harness.commands import ask, output, wait_for
from harness.sql_topics import bytes_json, consume, query
from harness.view_kills import stored
from replicated_data import produce

FOREVER_MS = 9 * 10**15
TOPICS = 'orders counts pending journaled'
PASSWORD = 'password-of-this-test'
AS_ADMIN = '--user ops --password-file password '
JOURNALED = 'only in the journal'
COUNTS = 'SELECT _key, count(*) FROM %s GROUP BY 1'
RUN_VIEW = ('view run data/shop.sql --db data/shop.db --publish counts=counts '
            '-e -q')


def call(method, **request):
    answer = output('barnabas', 'rpc', method, '-d', json.dumps(request), '-o',
                    'json')
    assert '"error"' not in answer, answer
    return json.loads(answer)


def batches(topic, value, **more):
    return [{'topic': {'name': topic}, 'partition': 0, **more, 'structured': {
        'records': [{'key': bytes_json(b'key')['base64'],
                     'value': bytes_json(value.encode())['base64']}]}}]


def begin(name, topic):
    """Leaves a transaction with one record open."""
    producer = call('InitProducer', transactional_id=name,
                    transaction_timeout_ms=60000)
    call('Produce', transactional_id=name, routing='ROUTING_ANY_BROKER',
         batches=batches(topic, name, producer=producer))


def commit(sequence):
    """Commits a record and an offset. Returns whether that was a duplicate."""
    return call('Write', transactional_id='committed', sequence=sequence,
                batches=batches('orders', f'committed {sequence}'),
                group='audit', await_visible=True, offsets=[
                    {'topic': 'orders', 'offset': sequence}])['duplicate']


def open_transactions():
    return barnabas('txn list --open -o name').split()


def abort(name):
    # The coordinator may have aborted it already, because of its timeout.
    barnabas(f'txn abort {name} -y', check=False)
    wait_for('the markers', lambda: not open_transactions())
    state = ask(f'txn describe {name}')['transaction']['state']
    assert state == 'TRANSACTION_STATE_ABORTED', state


def fill():
    # The data must not expire while it is in the repository.
    barnabas('config set cluster retention.ms=-1 ' + ' '.join(
        f'{key}.ms={FOREVER_MS}' for key in (
            'offsets.retention', 'producer.id.expiration',
            'transactional.id.expiration')))
    barnabas(f'topic create {TOPICS} -r 3')
    produce('journaled', range(2), 'in the segment')
    produce('orders', range(3), 'before the view')
    begin('aborted', 'orders')
    abort('aborted')
    commit(1)
    barnabas('consume orders -g billing -n 2 -q')
    pathlib.Path('data/shop.sql').write_text(
        'CREATE TABLE counts(key PRIMARY KEY, n);\n'
        f'INSERT INTO counts {COUNTS % "new.orders"}\n'
        '  ON CONFLICT DO UPDATE SET n = n + excluded.n;\n')
    barnabas(RUN_VIEW)
    produce('orders', range(2), 'after the view')
    for command in (
            'user create ann --password-file password',
            'user create ops --password-file password',
            'role add shop User:ann',
            'acl create --allow Role:shop --consumer --topic ord* --group bi*',
            'acl create --deny User:ann --operation read --topic pending'):
        barnabas('security ' + command)
    barnabas('quota set user=ann producer_byte_rate=10MiB')
    barnabas('quota set user=<default> client-id=export request_percentage=2')
    barnabas('security role add admin User:ops')
    barnabas(AS_ADMIN + 'security authorization observe -y')
    begin('open', 'pending')
    produce('pending', [0], 'behind the open transaction')


def contents():
    for topic, isolation in (('orders', 'committed'), *(
            (each, 'uncommitted') for each in TOPICS.split())):
        yield from output(
            'barnabas', 'consume', topic, '--from-beginning', '-e',
            '--read-' + isolation, '-f',
            isolation + r' %t offset %o time %d key %k value %v\n').splitlines()
    for command in (
            'group offsets export billing', 'group offsets export audit',
            'security whoami -o name',
            'security can User:ann read topic/orders -o template={allowed}',
            'security status -o template={mode}'):
        yield f'{command}: {" ".join(barnabas(AS_ADMIN + command).split())}'
    # Later versions may add fields.
    for command, rows, fields in (
            ('security acl list', 'acls', 'principal permission operation '
             'resourceType name pattern'),
            ('security role list', 'roles', 'role member'),
            ('quota list', 'quotas', 'entity values')):
        yield from sorted(f'{rows}: {[row[each] for each in fields.split()]}'
                          for row in ask(AS_ADMIN + command)[rows])


def crash(data):
    """Kills all nodes. Segments lose unsynced batches, as in a power cut."""
    topic = ask('topic describe journaled')['id']
    synced = {log: log.stat().st_size for log in pathlib.Path(data).glob(
        f'broker-*/data/{topic}-0/*.log')}
    for number in (2, 3):
        produce('journaled', [number], JOURNALED, '-z', 'none')
    lines = list(contents())
    assert open_transactions() == ['open']
    replicated_data.kill_all(data)
    for log, size in synced.items():
        os.truncate(log, size)
    return lines


def check_view():
    barnabas(RUN_VIEW)
    rows = stored('data/shop.db', 'SELECT * FROM counts ORDER BY 1')
    assert rows == query(COUNTS % 'orders'), rows
    wait_for('the published table', lambda: rows == query(
        'SELECT key, n FROM latest.counts ORDER BY 1'))
    changes = [record['value'] for record in consume('counts')]
    assert len(changes) == len(set(changes)), changes


def check(folder, home, state):
    data, wanted = replicated_data.unpack(folder, home, state)
    if state == 'crashed':
        holders = [path.name for path in pathlib.Path(data).rglob('*')
                   if path.is_file()
                   and JOURNALED.encode() in path.read_bytes()]
        assert holders == ['journal'] * 3, holders
    with checks.cluster(data):
        checks.raise_level()
        checks.await_health()
        replicated_data.compare(wanted, state, contents)
        abort('open')
        values = [record['value'] for record in consume('pending')]
        assert values == ['0 behind the open transaction'], values
        assert commit(1), 'the sequence of the transactional id is lost'
        assert not commit(2)
        check_view()
        checks.check_undamaged(data)


def main():
    action, folder, *programs = sys.argv[1:]
    folder, home = os.path.abspath(folder), commands.prepare(programs)
    os.chdir(home)
    pathlib.Path('password').touch(0o600)
    pathlib.Path('password').write_text(PASSWORD)
    if action == 'write':
        replicated_data.write(folder, os.path.join(home, 'data'), fill,
                              contents, crash)
        return
    for state in replicated_data.STATES:
        check(folder, home, state)


if __name__ == '__main__':
    main()
