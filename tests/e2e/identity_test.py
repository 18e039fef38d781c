"""Tests that nodes with a wrong identity refuse to start and lose nothing.

    identity_test.py BARNABAS BROKER CONTROLLER

It starts a controller with the directory of another cluster, a second
controller and a second broker with existing ids, and a controller with an
incomplete snapshot.
"""

import glob
import hashlib
import os
import re
import signal
import subprocess

from harness import dev_cluster
from harness.commands import ask, run, wait_for

# A second broker waits for two session timeouts for the first one to stop.
PATIENCE_S = 30
TOPICS = 8


def digest(folder):
    """Returns names and contents of all files in a folder."""
    sums = []
    for path in sorted(glob.glob(folder + '/**', recursive=True)):
        if os.path.isfile(path):
            with open(path, 'rb') as file:
                sums.append((path, hashlib.sha256(file.read()).hexdigest()))
    return sums


def node_file(data, node, directory, port):
    """Copies the node file of `node` with another directory and free ports."""
    with open('%s/%s/node.yaml' % (data, node), encoding='utf-8') as file:
        text = file.read()
    lines = []
    for line in text.split('\n'):
        if 'bind:' in line:
            line = re.sub(r'(?<=bind: "127.0.0.1:)\d+', str(port), line)
            port += 1
        lines.append(line.replace('%s/%s/data' % (data, node), directory))
    path = directory + '.yaml'
    with open(path, 'w', encoding='utf-8') as file:
        file.write('\n'.join(lines))
    return path


def refused(program, path, words):
    """Checks that the program ends with an error that contains `words`."""
    done = subprocess.run([program, '--config', path], timeout=PATIENCE_S,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, check=False)
    assert done.returncode == 1, (done.returncode, done.stdout)
    for word in words:
        assert word in done.stdout, (word, done.stdout)
    print(done.stdout.strip().split('\n')[-1])


def cluster_id():
    return ask('cluster id')['clusterId']


def check_all_well():
    wait_for('healthy', lambda: run('barnabas cluster health',
                                    check=False).returncode == 0)
    names = sorted(topic['name'] for topic in ask('topic list')['topics'])
    assert names == ['kept-%d' % i for i in range(TOPICS)], names


def another_cluster(data, base):
    other = os.path.join(data, 'other')
    run('barnabas storage format %s --cluster-id $(barnabas storage random-id)'
        ' --role controller --node-id 2 --voter 2@localhost:%d' % (other, base))
    before = digest(other)
    path = node_file(data, 'controller-2', other, base)
    refused('barnabas-controller', path,
            ['belongs to controller 2 of cluster', cluster_id(),
             'nothing was changed'])
    assert digest(other) == before, 'its files changed'


def second_controller(data, base):
    twin = os.path.join(data, 'twin')
    run('barnabas storage format %s --cluster-id %s --role controller'
        ' --node-id 2 --join' % (twin, cluster_id()))
    path = node_file(data, 'controller-2', twin, base)
    refused('barnabas-controller', path,
            ['controller 2 is already a voter', 'another node.id'])
    refused('barnabas-controller', data + '/controller-2/node.yaml',
            ['is locked by process'])


def second_broker(data, base):
    twin = os.path.join(data, 'broker-twin')
    run('barnabas storage format %s --cluster-id %s --role broker'
        ' --node-id 100' % (twin, cluster_id()))
    path = node_file(data, 'broker-100', twin, base)
    refused('barnabas-broker', path,
            ['broker 100 not registered', 'holds this id'])
    broker = ask('broker describe 100')
    assert broker['state'] == 'BROKER_STATE_RUNNING', broker


def snapshots_in(folder):
    found = os.listdir(folder) if os.path.isdir(folder) else []
    return sorted(name for name in found if name.endswith('.snapshot'))


def half_snapshot(data):
    """With a truncated snapshot, the controller uses the previous one."""
    folder = data + '/controller-3/data/snapshots'
    found = wait_for('two snapshots', lambda: (
        len(snapshots_in(folder)) >= 2 and snapshots_in(folder)))
    os.kill(dev_cluster.pid_of(3), signal.SIGKILL)
    newest = os.path.join(folder, found[-1])
    with open(newest, 'rb+') as file:
        file.truncate(os.path.getsize(newest) // 2)
    run('barnabas dev resume 3')
    with open(data + '/controller-3/log.txt', encoding='utf-8') as file:
        said = [line for line in file if 'is damaged. It is renamed' in line]
    assert said and newest in said[-1], said
    print(said[-1].strip())
    # As the leader it needs all of its metadata.
    run('barnabas quorum transfer-leader 3')


class IdentityTest(dev_cluster.ClusterTest):

    flags = '--controllers 3 --brokers 2 --snapshot-bytes 1000'

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.spare = next(
            filter(None, map(dev_cluster.free_base, range(50, 90))))
        for number in range(TOPICS):
            run('barnabas topic create kept-%d -p 20' % number)

    def test_1_the_directory_of_another_cluster_is_refused(self):
        another_cluster(self.data, self.spare)

    def test_2_a_second_controller_is_refused(self):
        second_controller(self.data, self.spare)

    def test_3_a_second_broker_is_refused(self):
        second_broker(self.data, self.spare)

    def test_4_half_a_snapshot_is_refused(self):
        half_snapshot(self.data)

    def test_5_nothing_was_lost(self):
        check_all_well()


if __name__ == '__main__':
    dev_cluster.main()
