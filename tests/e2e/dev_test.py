"""Tests closed and full standard streams, and two clusters on one port.

    dev_test.py BARNABAS BROKER CONTROLLER
"""

import json
import os
import subprocess

from harness import commands, dev_cluster
from harness.commands import run, wait_for

STREAMS = ('0', '1', '2')


def second_cluster(data):
    """`dev start` of another user does not mistake this cluster for its own."""
    with open(data + '/cluster.json', encoding='utf-8') as file:
        state = json.load(file)
    home = os.path.join(os.environ['TEST_TMPDIR'], 'another')
    command = 'HOME=%s barnabas dev ' % home
    done = run(command + 'start --port-base %s' % state['portBase'],
               check=False)
    assert done.returncode == 5, done
    assert 'is in use by barnabas-broker (process' in done.stderr, done.stderr
    assert run(command + 'status', check=False).returncode == 4
    # A node that runs and another cluster that answers on its port.
    mine = state['clusterId']
    state['clusterId'] = run('barnabas storage random-id').stdout.strip()
    with open(data + '/cluster.json', 'w', encoding='utf-8') as file:
        json.dump(state, file)
    done = run('barnabas dev start', check=False)
    assert done.returncode == 5, done
    assert 'of another cluster, ' + mine in done.stderr, done.stderr
    state['clusterId'] = mine
    with open(data + '/cluster.json', 'w', encoding='utf-8') as file:
        json.dump(state, file)


def command_streams():
    run('barnabas topic create t 2>&-')
    done = run('timeout 60 barnabas produce t <&-')
    assert done.stderr.startswith('0 records'), done
    for command, reason in (('>&-', 'it is closed'),
                            ('> /dev/full', 'No space left on device')):
        done = run('barnabas topic list ' + command, check=False)
        assert done.returncode == 1, done
        assert 'cannot write to standard output: ' + reason in done.stderr, done


def node_streams(data, node):
    """No file of the node gets the number of a closed stream."""
    role, node_id = node['role'], int(node['id'])
    endpoint = [each['endpoint'] for each in commands.ask(
        'dev status')['nodes'] if int(each['id']) == node_id][0]
    run('barnabas dev kill %d' % node_id)
    command = 'exec barnabas-%s --config %s/%s-%d/node.yaml <&- >&- 2>&-' % (
        role, data, role, node_id)
    with subprocess.Popen(['bash', '-c', command]) as process:
        try:
            wait_for('%s %d serves' % (role, node_id), lambda: run(
                'barnabas health -b ' + endpoint,
                check=False).returncode == 0)
            opened = [os.readlink('/proc/%d/fd/%s' % (process.pid, stream))
                      for stream in STREAMS]
            assert opened == ['/dev/null'] * len(STREAMS), opened
        finally:
            process.terminate()
    run('barnabas dev resume %d' % node_id)


class DevTest(dev_cluster.ClusterTest):

    def test_1_another_cluster_is_not_taken_for_this_one(self):
        second_cluster(self.data)

    def test_2_commands_notice_closed_and_full_streams(self):
        command_streams()

    def test_3_nodes_start_with_closed_streams(self):
        for node in dev_cluster.nodes()[1]:
            node_streams(self.data, node)


if __name__ == '__main__':
    dev_cluster.main()
