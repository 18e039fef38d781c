"""Tests the first start of a cluster, and controllers that lose their disks.

    first_start_test.py BARNABAS BROKER CONTROLLER [TEST...]

Every node is formatted from its node file before each start, as in a pod.
"""

import http.client
import itertools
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
# Below the ports of outgoing connections, so that a restarted node finds its
# ports free. Each test has its own loopback address.
PORT_BASE = 17000
HTTP_PORT_BASE = 17200


class Node:
    """A server with its node file, data directory and log."""

    def __init__(self, folder, host, number):
        self.id = number
        self.host = host
        self.role = 'broker' if number >= 100 else 'controller'
        self.address = f'{host}:{PORT_BASE + number}'
        self.data = folder / f'{number}'
        self.file = folder / f'{number}.yaml'
        self.log = folder / f'{number}.log'
        self.process = None
        settings = {
            'node': {'id': number},
            'cluster': {'id': CLUSTER, 'controllers': [
                f'{each}@{host}:{PORT_BASE + each}' for each in (1, 2, 3)]},
            'listeners': {'http': {
                'bind': f'{host}:{HTTP_PORT_BASE + number}'}},
        }
        if self.role == 'broker':
            settings['node']['data_dirs'] = [str(self.data)]
            settings['listeners']['client'] = {'bind': self.address}
        else:
            settings['node']['data_dir'] = str(self.data)
            settings['listeners']['peer'] = {'bind': self.address}
            settings['snapshots'] = {'bytes': 400}
        self.file.write_text(json.dumps(settings))

    def launch(self):
        run(f'barnabas storage format --config {self.file} --ignore-formatted')
        with self.log.open('w') as log:
            self.process = subprocess.Popen(
                ['barnabas-' + self.role, '--config', self.file], stderr=log)

    def start(self):
        self.launch()
        wait_for(f'{self.id} listens',
                 lambda: 'listens on port' in self.log.read_text())

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def lose_disk(self):
        self.kill()
        shutil.rmtree(self.data)

    def probe(self, path):
        connection = http.client.HTTPConnection(
            self.host, HTTP_PORT_BASE + self.id, timeout=PATIENCE_S)
        try:
            connection.request('GET', path)
            response = connection.getresponse()
            return response.status, response.read().decode()
        finally:
            connection.close()

    def wait_until_ready(self):
        wait_for(f'{self.id} is ready', lambda: self.probe('/readyz')[0] == 200)

    def call(self, method, request):
        return ask(f"rpc QuorumAdmin/{method} -b {self.address} "
                   f"-d '{json.dumps(request)}'")

    def quorum(self):
        return self.call('DescribeQuorum', {'local': True})

    def is_empty(self):
        return int(self.quorum().get('logEnd', 0)) == 0

    def segments(self):
        return {path: path.read_bytes() for path in self.data.rglob('*.log')
                if path.parent.name != 'offsets'}


@rotation.one_of('test_an_interrupted_first_start_completes_by_itself',
                 'test_a_first_start_that_was_lost_with_its_disk_is_repeated',
                 'test_an_interrupted_replacement_can_be_completed')
class FirstStartTest(unittest.TestCase):

    def setUp(self):
        folder = pathlib.Path(tempfile.mkdtemp(dir=os.environ['TEST_TMPDIR']))
        host = '127.' + '.'.join(
            str(1 + secrets.randbelow(254)) for _ in range(3))
        self.controllers = [Node(folder, host, each) for each in (1, 2, 3)]
        self.broker = Node(folder, host, 100)
        for node in [*self.controllers, self.broker]:
            self.addCleanup(node.kill)
        self.begin = f'barnabas quorum begin --config {self.broker.file}'
        os.environ['BARNABAS_BOOTSTRAP'] = ','.join(
            node.address for node in self.controllers)

    def start_controllers(self):
        for node in self.controllers:
            node.start()

    def start_cluster(self):
        self.start_controllers()
        self.assertIn('has begun', run(self.begin).stderr)
        return self.one_first_start()

    def one_first_start(self):
        ids = {wait_for('a first start id',
                        lambda node=node: node.quorum().get('firstStartId'))
               for node in self.controllers}
        self.assertEqual(len(ids), 1)
        return ids.pop()

    def store_record(self):
        self.broker.start()
        self.broker.wait_until_ready()
        run(f'barnabas topic create kept -b {self.broker.address}')
        run(f'echo one | barnabas produce kept -p 0 -b {self.broker.address}')

    def check_record(self):
        self.broker.wait_until_ready()
        self.assertEqual(run('barnabas consume kept -o start -e -b ' +
                             self.broker.address).stdout, 'one\n')

    def take_snapshots(self):
        """Changes the metadata until no log has its first entry any more."""
        values = itertools.count(1)

        def trimmed():
            for _ in range(5):
                run('barnabas config set cluster '
                    f'num.partitions={next(values)}')
            return all(int(node.quorum().get('logStart', 0)) > 0
                       for node in self.controllers)
        wait_for('trimmed logs', trimmed)

    def refused(self, command, code, words):
        done = run(command, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertIn(words, done.stderr)

    def check_broker_refuses(self, *words):
        self.assertEqual(self.broker.process.wait(PATIENCE_S), 1)
        line = self.broker.log.read_text().splitlines()[-1]
        print(line)
        for word in words:
            self.assertIn(word, line)

    def test_begins_only_if_all_answer_and_are_empty(self):
        self.start_cluster()
        for node in self.controllers:
            node.kill()
            node.data.rename(node.data.with_suffix('.used'))
            node.data.with_suffix('.empty').mkdir()
        before = ('unreachable',) * 3
        # The combination that changes the empty directories is the last one.
        *others, all_empty = itertools.product(
            ('unreachable', 'used', 'empty'), repeat=3)
        used = [states for states in others if 'used' in states]
        unused = [states for states in others if 'used' not in states]
        for states in [*rotation.share(used, 4), *rotation.share(unused, 4),
                       all_empty]:
            for node, old, new in zip(self.controllers, before, states,
                                      strict=True):
                if new != old:
                    node.kill()
                if new not in (old, 'unreachable'):
                    node.data.unlink(missing_ok=True)
                    node.data.symlink_to(node.data.with_suffix('.' + new))
                    node.start()
            before = states
            done = run(self.begin, check=False)
            expected = (0, 'has begun')
            if 'used' in states:
                expected = (0, 'exists; nothing was changed')
            elif 'unreachable' in states:
                expected = (3, 'only when all controllers answer')
            self.assertEqual(done.returncode, expected[0], (states, done))
            self.assertIn(expected[1], done.stderr, states)
            print('%-12s%-12s%-12s exit %d: %s' % (states + expected))
            for node, state in zip(self.controllers, states, strict=True):
                if state == 'empty' and set(states) != {'empty'}:
                    self.assertTrue(node.is_empty(), states)
        self.one_first_start()

    def test_concurrent_runs_wait_and_begin_one_cluster(self):
        addresses = [f'{node.id}@{node.address}' for node in self.controllers]
        jobs = [subprocess.Popen(
            ['barnabas', 'quorum', 'begin', '--wait', *order], text=True,
            stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
            for order in itertools.permutations(addresses)]
        for job in jobs:
            self.addCleanup(job.kill)
        for job in jobs:
            self.assertIn('waiting', job.stderr.readline())
        self.start_controllers()
        texts = [job.communicate(timeout=PATIENCE_S)[1] for job in jobs]
        self.assertEqual([job.returncode for job in jobs], [0] * 6, texts)
        self.assertEqual(sum('has begun' in text for text in texts), 1, texts)
        self.one_first_start()

    def begin_on_first_controller_only(self):
        """Makes the call of a run that is killed, while the others are down."""
        self.start_controllers()
        voters = [{'id': node.id, 'host': node.host,
                   'port': PORT_BASE + node.id,
                   'directoryId': node.quorum()['directoryId']}
                  for node in self.controllers]
        for node in self.controllers[1:]:
            node.kill()
        return self.controllers[0].call(
            'BeginQuorum', {'voters': voters})['firstStartId']

    def test_an_interrupted_first_start_completes_by_itself(self):
        first_start = self.begin_on_first_controller_only()
        self.refused(self.begin, 3, 'controller 2')
        self.controllers[0].kill()
        self.start_controllers()
        self.assertIn('exists', run(self.begin).stderr)
        self.assertEqual(self.one_first_start(), first_start)

    def test_a_first_start_that_was_lost_with_its_disk_is_repeated(self):
        lost = self.begin_on_first_controller_only()
        self.controllers[0].lose_disk()
        self.assertNotEqual(self.start_cluster(), lost)

    def test_empty_controllers_wait_for_a_command_that_names_all(self):
        self.start_controllers()
        node = self.controllers[0]
        self.assertIn('dry run', run(self.begin + ' --dry-run').stderr)
        self.refused(f'barnabas quorum begin 1@{node.address}', 1,
                     'names 1, 2, 3')
        self.assertTrue(node.is_empty())
        self.assertEqual(node.probe('/livez')[0], 200)
        self.assertIn('barnabas quorum begin', node.probe('/readyz')[1])
        self.assertIn('barnabas quorum begin', node.log.read_text())

    def test_a_controller_with_an_empty_disk_votes_only_after_replace(self):
        first_start = self.start_cluster()
        self.take_snapshots()
        lost, other, _ = self.controllers
        directory = lost.quorum()['directoryId']
        lost.lose_disk()
        self.refused('barnabas quorum replace 1 -y', 3, 'nothing was changed')
        lost.start()
        advice = (f'belongs to directory {directory}; if that directory is '
                  'lost, run: barnabas quorum replace 1')
        wait_for('the advice', lambda: advice in lost.probe('/readyz')[1])
        print(lost.probe('/readyz'))
        self.assertIn(advice, lost.log.read_text())
        self.assertEqual(lost.probe('/livez')[0], 200)
        self.assertIn('barnabas quorum replace 1', run(self.begin).stdout)

        # Two of three controllers run, but only one of them has a vote.
        other.kill()
        self.assertNotEqual(run('barnabas quorum status --timeout 2s',
                                check=False).returncode, 0)
        other.start()
        run('barnabas quorum replace 1 --dry-run')
        self.assertTrue(lost.is_empty())

        print(run('barnabas quorum replace 1 -y').stdout)
        self.assertIn('already', run('barnabas quorum replace 1 -y').stdout)
        self.assertEqual(self.one_first_start(), first_start)
        other.kill()
        run('barnabas quorum status')

    def test_an_interrupted_replacement_can_be_completed(self):
        self.start_cluster()
        lost = self.controllers[2]
        lost.lose_disk()
        lost.start()
        run('barnabas quorum remove 3 -y')
        self.refused('barnabas quorum replace 3 -y', 1, 'barnabas quorum add 3')
        run(f'barnabas quorum replace 3 --config {lost.file}')
        self.assertEqual(run(self.begin).stdout.split().count('VOTER'), 3)

    def test_a_broker_refuses_another_first_start(self):
        first = self.start_cluster()
        self.store_record()
        segments = self.broker.segments()
        self.assertTrue(any(segments.values()))
        # The broker continues when the new log is longer than the one that it
        # has followed, so that offsets alone show no difference.
        self.broker.process.send_signal(signal.SIGSTOP)
        for node in self.controllers:
            node.kill()
            node.data.rename(node.data.with_suffix('.earlier'))
        second = self.start_cluster()
        self.take_snapshots()
        self.broker.process.send_signal(signal.SIGCONT)
        self.check_broker_refuses(first, second)
        self.broker.launch()
        self.check_broker_refuses(first, second)
        # Directories of earlier versions do not have this file.
        (self.broker.data / 'first-start').unlink()
        self.broker.launch()
        self.check_broker_refuses('without an id', second)
        self.assertEqual(self.broker.segments(), segments)
        self.assertFalse(ask('broker list').get('brokers'))

        for node in self.controllers:
            node.lose_disk()
            node.data.with_suffix('.earlier').rename(node.data)
        self.start_controllers()
        self.broker.start()
        self.check_record()
        self.assertIn(first, (self.broker.data / 'first-start').read_text())

    def test_can_restart_finds_the_local_broker(self):
        self.start_cluster()
        local = 'barnabas broker can-restart --local'
        by_file = f'{local} --config {self.broker.file}'
        self.assertIn('broker 100 can be', run(by_file).stderr)
        self.store_record()
        self.refused(by_file, 7, 'broker 100 should not')
        self.refused(f'{local} -b {self.broker.address}', 7, 'broker 100')
        self.refused(f'{local} -b {self.controllers[0].address}', 2,
                     'is not a broker')
        self.refused(f'{local} 100', 2, 'either')
        with subprocess.Popen([*by_file.split(), '--wait', '--timeout', '60s',
                               '--trace'], text=True,
                              stderr=subprocess.PIPE) as hook:
            self.assertIn('CheckRestart', hook.stderr.readline())
            run('barnabas topic delete kept -y')
            self.assertIn('broker 100 can be', hook.communicate()[1])
            self.assertEqual(hook.returncode, 0)

    def test_format_reads_the_settings_of_the_server(self):
        command = f'barnabas storage format --config {self.broker.file}'
        self.refused(command + ' --role controller', 2, 'data_dirs')
        self.refused(command + ' --node-id 5', 2, 'only with')
        self.refused(command + '.missing', 2, 'cannot be read')
        self.assertIn('formatted for broker 107',
                      run('BARNABAS_CFG_NODE__ID=107 ' + command).stderr)
        self.refused(command + ' --ignore-formatted', 5,
                     'belongs to broker 107')


if __name__ == '__main__':
    commands.prepare(sys.argv[1:4])
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
