"""Tests controllers that are restored or lost, and `quorum recover`.

    recovery_test.py BARNABAS BROKER CONTROLLER [TEST...]

Each test has its own loopback address, with three brokers and up to three
controllers.
"""

import contextlib
import http.client
import json
import os
import pathlib
import secrets
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

from harness import commands, rotation
from harness.commands import ask, run, wait_for

CLUSTER = 'q1Sh-9_ISia_zwGINzRvyQ'
PATIENCE_S = 60
# Below the ports of outgoing connections.
PORT_BASE = 17400
HTTP_PORT_BASE = 17600
ADVICE = 'barnabas quorum recover'


class Node:
    """A server with its node file, data directory, copy and log."""

    def __init__(self, folder, host, number):
        self.id = number
        self.host = host
        self.role = 'broker' if number >= 100 else 'controller'
        self.address = f'{host}:{PORT_BASE + number}'
        self.data = folder / f'{number}'
        self.copy = folder / f'{number}.copy'
        self.file = folder / f'{number}.yaml'
        self.log = folder / f'{number}.log'
        self.process = None
        self.configure([1, 2, 3])

    def configure(self, controllers):
        broker = self.role == 'broker'
        self.file.write_text(json.dumps({
            'node': {'id': self.id, **({'data_dirs': [str(self.data)]} if broker
                                       else {'data_dir': str(self.data)})},
            'cluster': {'id': CLUSTER, 'controllers': [
                f'{each}@{self.host}:{PORT_BASE + each}'
                for each in controllers]},
            'listeners': {
                'client' if broker else 'peer': {'bind': self.address},
                'http': {'bind': f'{self.host}:{HTTP_PORT_BASE + self.id}'}},
        }))

    def launch(self):
        if not self.data.exists():
            run(f'barnabas storage format --config {self.file}')
        with self.log.open('w') as log:
            self.process = subprocess.Popen(
                ['barnabas-' + self.role, '--config', self.file], stderr=log)

    def restore(self):
        shutil.rmtree(self.data)
        shutil.copytree(self.copy, self.data)

    def readiness(self):
        connection = http.client.HTTPConnection(
            self.host, HTTP_PORT_BASE + self.id, timeout=PATIENCE_S)
        try:
            connection.request('GET', '/readyz')
            response = connection.getresponse()
            return 'ready' if response.status == 200 else (
                response.read().decode())
        except ConnectionError:
            return 'not listening'
        finally:
            connection.close()

    def metrics(self):
        connection = http.client.HTTPConnection(
            self.host, HTTP_PORT_BASE + self.id, timeout=PATIENCE_S)
        with contextlib.closing(connection):
            connection.request('GET', '/metrics')
            return connection.getresponse().read().decode()

    def wait_until(self, words):
        wait_for(f'{self.id} says {words}', lambda: (
            self.readiness() == words if words == 'ready'
            else words in self.readiness()))


def start(nodes):
    for node in nodes:
        node.launch()
    for node in nodes:
        wait_for(f'{node.id} listens',
                 lambda node=node: 'listens on port' in node.log.read_text())


def stop(nodes, how=signal.SIGKILL):
    running = [node.process for node in nodes if node.process is not None]
    for process in running:
        process.send_signal(how)
    for process in running:
        process.wait(PATIENCE_S)


@rotation.one_of('test_two_old_copies_elect_an_intact_controller_that_runs',
                 'test_one_old_copy_is_harmless',
                 'test_two_old_copies_do_not_overwrite_an_intact_controller')
class RecoveryTest(unittest.TestCase):

    def setUp(self):
        folder = pathlib.Path(tempfile.mkdtemp(dir=os.environ['TEST_TMPDIR']))
        host = '127.' + '.'.join(
            str(1 + secrets.randbelow(254)) for _ in range(3))
        self.controllers = [Node(folder, host, each) for each in (1, 2, 3)]
        self.brokers = [Node(folder, host, each) for each in (100, 101, 102)]
        self.addCleanup(stop, self.controllers + self.brokers)
        self.config = f'--config {self.controllers[0].file}'
        self.direct = '-b ' + ','.join(
            node.address for node in self.controllers)
        os.environ['BARNABAS_BOOTSTRAP'] = ','.join(
            node.address for node in self.brokers)
        self.records = {}

    def use_one_controller(self):
        """Makes a test about the data of brokers cheaper."""
        if not rotation.ALL_CASES:
            del self.controllers[1:]
            self.direct = f'-b {self.controllers[0].address}'
            for node in self.controllers + self.brokers:
                node.configure([1])

    def begin(self):
        start(self.controllers)
        run(f'barnabas quorum begin {self.config}')
        start(self.brokers)
        for node in self.brokers:
            node.wait_until('ready')
        self.create('early')

    def create(self, topic):
        run(f'barnabas topic create {topic} -p 1 -r 3')
        self.records[topic] = []
        self.produce(topic)
        # Brokers save it in the background, and the tests kill them.
        wait_for('the saved metadata', lambda: all(
            path.exists() and topic.encode() in path.read_bytes() for path in
            (node.data / 'cluster-metadata' for node in self.brokers)))

    def produce(self, topic, brokers=None):
        """Stores a record with a producer id from each broker."""
        for node in brokers or self.brokers:
            record = f'record-{len(self.records[topic])}'
            run(f'echo {record} | barnabas produce {topic} -p 0 '
                f'-b {node.address}')
            self.records[topic].append(record)

    def check_records(self):
        for topic, records in self.records.items():
            read = run(f'barnabas consume {topic} -o start -e').stdout
            self.assertEqual(read.split(), records)
        for node in self.brokers:
            self.assertEqual(list(node.data.glob('set-aside/*')), [])

    def check_cluster(self):
        run('barnabas cluster health --exit-when-healthy --timeout 60s')
        for topic in self.records:
            self.produce(topic)
        self.check_records()

    def copy_and_continue(self):
        """Copies the controllers, then makes changes that the copies lack."""
        stop(self.controllers)
        for node in self.controllers:
            shutil.copytree(node.data, node.copy)
        start(self.controllers)
        run('barnabas cluster health --exit-when-healthy --timeout 60s')
        self.create('late')

    def check_outdated(self, brokers):
        for node in brokers:
            node.wait_until(ADVICE)
            self.assertIn(ADVICE, node.log.read_text())
            self.assertEqual(list(node.data.glob('set-aside/*')), [])
        self.check_finding(f'-b {brokers[0].address}')

    def check_finding(self, bootstrap):
        health = run(f'barnabas cluster health {bootstrap}', check=False)
        self.assertEqual(health.returncode, 7)
        self.assertRegex(health.stdout, f'METADATA_OUTDATED.*{ADVICE}')
        self.assertNotIn('quorum replace', health.stdout)

    def check_refusal(self):
        done = run('barnabas quorum recover --yes', check=False)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn('a majority of the controllers', done.stderr)

    def test_large_schemas_are_recovered_and_lost_ids_are_skipped(self):
        def register(name):
            return json.loads(run(
                f'barnabas schema register {name} - --type json -o json',
                feed=json.dumps({'title': name + 'x' * 1_000_000})
                ).stdout)['results'][0]['id']

        self.use_one_controller()
        self.begin()
        # The image needs two pieces.
        for number in range(10):
            register(f'kept{number}')
        # A recovery skips schema ids, which changes `highestId`.
        export = ('set -o pipefail; '
                  "barnabas schema export | jq 'del(.highestId)'")
        exported = run(export).stdout
        old = self.brokers[0]
        stop([old], signal.SIGTERM)
        lost = register('lost')
        stop(self.controllers + self.brokers)
        for node in self.controllers:
            shutil.rmtree(node.data)
        start([*self.controllers, old])
        self.check_outdated([old])
        run(f'barnabas quorum recover {self.config} --yes')
        old.wait_until('ready')
        self.assertTrue(exported == run(export).stdout)
        self.assertGreater(register('new'), lost + 90_000)

    def test_all_disks_are_lost(self):
        self.begin()
        run('barnabas config set topic/early retention.ms=987654321')
        run('barnabas consume early -g readers -o start -e')
        self.check_refusal()
        old = subprocess.Popen(['barnabas', 'produce', 'early', '-q'],
                               stdin=subprocess.PIPE, text=True)
        self.addCleanup(old.kill)
        print('before', file=old.stdin, flush=True)
        wait_for('the first record of the old producer', lambda: 'before' in
                 run('barnabas consume early -o start -e').stdout)
        stop(self.controllers)
        for node in self.controllers:
            shutil.rmtree(node.data)
        start(self.controllers)
        # One broker runs on, one starts without controllers, and one is absent.
        running, restarted, absent = self.brokers
        stop([restarted, absent])
        start([restarted])
        self.check_outdated([restarted])

        plan = ask(f'quorum recover {self.config} --dry-run')
        self.assertIn(plan['source'], (running.id, restarted.id))
        self.assertIn('absent node 102', plan['losses'][0])
        self.assertEqual([node['metadata'] for node in plan['nodes'][:3]],
                         ['EMPTY'] * 3)
        self.assertEqual(run(f'barnabas quorum recover {self.config}',
                             check=False).returncode, 2)
        for node in self.controllers:
            self.assertIn('is empty', node.readiness())

        run(f'barnabas quorum recover {self.config} --yes')
        start([absent])
        old.communicate('after\n', timeout=PATIENCE_S)
        self.assertEqual(old.returncode, 0)
        self.records['early'] += ['before', 'after']
        self.check_cluster()
        self.assertIn('987654321', json.dumps(ask('topic describe early')))
        self.assertEqual(
            run('barnabas consume early -g readers -o start -e').stdout.split(),
            self.records['early'][3:])
        self.check_refusal()

    def test_copies_are_restored_while_the_brokers_are_stopped(self):
        self.begin()
        first = self.brokers[0]
        saved = first.data / 'cluster-metadata'
        older = saved.read_bytes()
        self.copy_and_continue()
        stop(self.controllers + self.brokers)
        for node in self.controllers:
            node.restore()
        start(self.controllers)
        # The restored controllers write more entries than were lost.
        for value in range(1, 25):
            run(f'barnabas config set cluster num.partitions={value} '
                f'{self.direct}')
        saved.write_bytes(older)
        # Alone, the broker with the older file would be accepted after 2 s.
        start(self.brokers[1:])
        self.check_outdated(self.brokers[1:])
        start([first])
        self.check_outdated(self.brokers)
        self.check_finding(self.direct)
        self.assertIn(ADVICE, run(f'barnabas topic create no {self.direct}',
                                  check=False).stderr)
        plan = ask('quorum recover --yes')
        self.assertEqual(plan['nodes'][0]['metadata'], 'DIFFERENT')
        self.assertGreater(plan['nodes'][0]['offset'],
                           plan['nodes'][4]['offset'])
        self.check_cluster()

    def test_copies_are_restored_under_running_brokers(self):
        self.begin()
        self.copy_and_continue()
        run('barnabas config set topic/early retention.ms=-1')
        run('barnabas topic alter early -p 2')
        stop(self.controllers)
        for node in self.controllers:
            node.restore()
        start(self.controllers)
        self.check_outdated(self.brokers)
        self.assertIn('named twice', run(
            'barnabas quorum recover 1@a:1 1@a:1', check=False).stderr)
        losses = ask('quorum recover --from 1 --dry-run')['losses']
        self.assertRegex(' '.join(losses), 'topic late.*moved partitions of '
                         'topic early.*settings for scope topic/early')
        self.produce('late')
        self.check_records()
        run('barnabas quorum recover --yes')
        self.check_cluster()

    def test_one_broker_that_was_not_restored_with_the_others_is_refused(self):
        self.begin()
        nodes = self.controllers + self.brokers
        *others, stray = self.brokers

        def restart(change):
            stop(nodes)
            for node in nodes:
                change(node)
            start(nodes)
            run('barnabas cluster health --exit-when-healthy --timeout 60s')

        restart(lambda node: shutil.copytree(node.data, node.copy))
        run('seq 100 | barnabas produce early')
        stop([stray], signal.SIGTERM)
        unrestored = stray.data.with_suffix('.unrestored')
        shutil.copytree(stray.data, unrestored)
        restart(Node.restore)
        self.produce('early')
        # The brokers show the next active controller that they run.
        stop([stray] + self.controllers)
        stray.copy = unrestored
        stray.restore()
        start([stray] + self.controllers)
        stray.wait_until(f'broker {stray.id} is refused')
        os.environ['BARNABAS_BOOTSTRAP'] = others[0].address
        run('barnabas config set cluster num.partitions=2')
        self.produce('early', others)

        self.assertIn(f'only on broker {stray.id}',
                      ' '.join(ask('quorum recover --yes')['losses']))
        self.assertEqual(stray.process.wait(PATIENCE_S), 1)
        self.assertIn('another history', stray.log.read_text())
        shutil.rmtree(stray.data)
        start([stray])
        self.check_cluster()

    def restore_all_and_start_without(self, newest, deleted=None):
        """Restores copies from different times; `newest` has the last one."""
        self.begin()
        if deleted:
            run(f'barnabas topic create {deleted} --replica-assignment '
                f'<(echo "[[{newest.id}]]")')
        others = [node for node in self.controllers + self.brokers
                  if node is not newest]
        stop(others + [newest])
        for node in others:
            shutil.copytree(node.data, node.copy)
        start(others + [newest])
        # A broker that still starts would move the deleted topic to set-aside.
        for node in self.brokers:
            node.wait_until('ready')
        run('barnabas cluster health --exit-when-healthy --timeout 60s')
        if deleted:
            run(f'barnabas topic delete {deleted} --yes')
        if newest.role == 'broker':
            self.produce('early')
        stop([newest], signal.SIGTERM)
        shutil.copytree(newest.data, newest.copy)
        stop(others)
        for node in others + [newest]:
            node.restore()
        start(others)
        for node in self.brokers[:2]:
            node.wait_until(f'newer metadata: {newest.role} {newest.id};')
        self.check_finding(self.direct)

    def test_restored_nodes_wait_for_the_broker_with_the_newest_copy(self):
        self.use_one_controller()
        self.restore_all_and_start_without(self.brokers[2], deleted='gone')
        start(self.brokers[2:])
        plan = ask('quorum recover --yes')
        self.assertEqual(plan['source'], 102)
        self.assertNotIn('lost: topic', ' '.join(plan['losses']))
        self.check_cluster()

    def test_restored_nodes_wait_for_the_controller_with_the_newest_copy(self):
        self.restore_all_and_start_without(self.controllers[2])
        start(self.controllers[2:])
        self.brokers[0].wait_until('lack metadata that controller 3 has')
        self.assertEqual(ask('quorum recover --yes')['source'], 3)
        self.check_cluster()

    def test_the_newest_copy_returns_after_a_recovery(self):
        self.use_one_controller()
        self.restore_all_and_start_without(self.brokers[2])
        run('barnabas quorum recover --yes')
        wait_for('the election waits', lambda: '102 may have newer records' in
                 run('barnabas cluster health', check=False).stdout)
        start(self.brokers[2:])
        self.check_cluster()

    def test_one_old_copy_is_harmless(self):
        self.begin()
        self.copy_and_continue()
        stop(self.controllers + self.brokers)
        self.controllers[0].restore()
        (self.brokers[0].data / 'cluster-metadata').write_text('damaged')
        start(self.controllers + self.brokers)
        self.check_cluster()
        self.check_refusal()

    def test_a_copy_that_was_the_only_voter_stops_nothing(self):
        first, *added = self.controllers
        for node in [first] + self.brokers:
            node.configure([first.id])
        start([first])
        run(f'barnabas quorum begin {self.config}')
        start(self.brokers)
        stop([first])
        shutil.copytree(first.data, first.copy)
        start(self.controllers)
        run('barnabas cluster health --exit-when-healthy --timeout 60s')
        for node in added:
            run(f'barnabas quorum add {node.id}@{node.address}')
        self.create('late')
        stop(self.controllers)
        first.restore()
        start([first])
        wait_for('it elects itself', lambda: 'leader' in first.log.read_text())
        start(added)
        wait_for('the leader refuses it', lambda: any(
            'controller 1 is refused' in node.log.read_text()
            for node in added))
        # A broker may still be connected to the wrong controller.
        for node in self.brokers:
            node.wait_until('ready')
        self.assertIn('quorum replace 1', run(
            'barnabas quorum recover --yes', check=False).stderr)
        stop([first])
        shutil.rmtree(first.data)
        start([first])
        run('barnabas quorum replace 1 --yes')
        self.check_cluster()

    def test_two_old_copies_elect_an_intact_controller_that_runs(self):
        self.begin()
        self.copy_and_continue()
        stop(self.controllers, signal.SIGTERM)
        *stale, intact = self.controllers
        for node in stale:
            node.restore()
        start([intact])
        start(stale)
        self.check_cluster()
        self.check_refusal()

    def test_two_old_copies_do_not_overwrite_an_intact_controller(self):
        self.begin()
        self.copy_and_continue()
        stop(self.brokers)
        stop(self.controllers, signal.SIGTERM)
        *stale, intact = self.controllers
        for node in stale:
            node.restore()
        start(stale)
        run(f'barnabas config set cluster num.partitions=2 {self.direct}')
        start([intact])
        intact.wait_until('keep this data directory')
        self.assertNotIn('quorum replace', intact.log.read_text())
        wait_for('the leader notices it', lambda: any(
            ADVICE in node.readiness() for node in stale))
        self.check_finding(self.direct)
        plan = ask(f'quorum recover {self.config} --yes')
        self.assertEqual(plan['source'], intact.id)
        start(self.brokers)
        self.check_cluster()

    def test_a_running_broker_keeps_a_topic_that_the_recovery_lacks(self):
        self.use_one_controller()
        self.begin()
        *others, informed = self.brokers
        stop(others)
        run('barnabas topic create late '
            f"--replica-assignment <(echo '[[{informed.id}]]')")
        run('echo kept | barnabas produce late')
        informed.process.send_signal(signal.SIGSTOP)
        stop(self.controllers)
        for node in self.controllers:
            shutil.rmtree(node.data)
        start(self.controllers + others)
        run('barnabas quorum recover --yes')
        informed.process.send_signal(signal.SIGCONT)
        self.assertEqual(informed.process.wait(PATIENCE_S), 1)
        self.assertIn('lacks partition 0 of late', informed.log.read_text())
        start([informed])
        informed.wait_until('ready')
        self.assertTrue(any(b'kept' in path.read_bytes() for path in
                            informed.data.glob('set-aside/*/*.log')))
        self.assertRegex(run('barnabas cluster health', check=False).stdout,
                         'RECORDS_LOST +topic late')
        run("barnabas cluster confirm-loss 'topic late' --yes")
        run('barnabas cluster health --exit-when-healthy --timeout 60s')

    def test_a_restore_that_tears_transactions_is_never_healthy(self):
        self.use_one_controller()
        self.begin()
        alone = self.brokers[0]
        run('barnabas topic create ledger '
            f"--replica-assignment <(echo '[[{alone.id}]]')")
        commit = 'echo a | barnabas produce ledger --transactional-id bank'
        run(commit)
        stop([alone])
        shutil.copytree(alone.data, alone.copy)
        start([alone])
        # The second commit stores what the first one has marked.
        run(f'{commit} && {commit}')
        stop([alone], signal.SIGTERM)
        alone.restore()
        start([alone])
        seen = []

        def is_reported_and_checked():
            health = run('barnabas cluster health', check=False)
            self.assertEqual(health.returncode, 7, health.stderr)
            seen.append(health.stdout)
            return 'RECORDS_LOST' in seen[-1] and 'restored' not in seen[-1]

        wait_for('the end of the check', is_reported_and_checked)
        self.assertIn('still being checked', ''.join(seen))
        wait_for('the gauge of the alert', lambda: any(
            '{kind="RECORDS_LOST"} 1' in node.metrics()
            for node in self.controllers), patience_s=3)
        run('barnabas cluster confirm-loss --all --yes')
        run(commit)
        self.check_cluster()

    def test_replaced_controllers_are_rejected_and_can_be_added_again(self):
        self.begin()
        *absent, survivor = self.controllers
        stop(absent)
        done = run('barnabas quorum recover --yes')
        self.assertIn('a new quorum of controller 3 has begun', done.stderr)
        self.check_cluster()
        self.create('late')
        # The earlier majority elects a leader of its own.
        stop([survivor])
        start(absent)
        self.check_outdated(self.brokers)
        start([survivor])
        for node in absent:
            run(f'barnabas quorum add {node.id}@{node.address} '
                f'-b {survivor.address}')
        for node in self.controllers:
            node.wait_until('ready')
        self.check_cluster()

    def test_brokers_find_controllers_that_were_added_later(self):
        first, *added = self.controllers
        for node in [first, *self.brokers]:
            node.configure([1])
        self.begin()
        for node in added:
            run(f'barnabas quorum add {node.id}@{node.address}')
        self.create('late')
        stop([first])
        stop(self.brokers[:1], signal.SIGTERM)
        start(self.brokers[:1])
        for node in self.brokers:
            node.wait_until('ready')
            run(f'barnabas topic create by-{node.id} -r 1 -b {node.address}')
        self.produce('late')
        self.check_records()


if __name__ == '__main__':
    commands.prepare(sys.argv[1:4])
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
