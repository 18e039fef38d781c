"""What a broker needs in a pod: its probes and the external listener."""

import ctypes
import json
import os
import pathlib
import sys
import unittest

from harness.commands import time_until, wait_for
from tls_cluster import PATIENCE_S, Cluster

PTRACE_SEIZE, PTRACE_INTERRUPT, PTRACE_DETACH = 0x4206, 0x4207, 17
WAIT_FOR_THREADS = 0x40000000


class PodsTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(sys.argv[1:4], 2)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.start_all('')

    def test_livez_fails_while_a_loop_is_stuck(self):
        threads = pathlib.Path(f'/proc/{self.cluster.processes[100].pid}/task')
        thread = next(int(name.parent.name) for name in threads.glob('*/comm')
                      if name.read_text().startswith('reader'))
        ptrace = ctypes.CDLL(None).ptrace
        if ptrace(PTRACE_SEIZE, thread, None, None) != 0:
            print('NOT CHECKED HERE: a stuck loop, because ptrace is refused')
            return
        try:
            ptrace(PTRACE_INTERRUPT, thread, None, None)
            os.waitpid(thread, WAIT_FOR_THREADS)
            seconds = time_until('a failure', lambda: (
                '"reader"' in self.cluster.get(100, '/livez')[1]), PATIENCE_S)
            self.assertGreater(seconds, 5)
            self.assertEqual(self.cluster.get(100, '/livez')[0], 503)
        finally:
            ptrace(PTRACE_DETACH, thread, None, None)
        wait_for('success', lambda: self.cluster.get(100, '/livez')[0] == 200,
                 PATIENCE_S)

    def test_syncz_waits_for_replicas_that_catch_up(self):
        cluster = self.cluster
        cluster.ask('topic', 'create', 'behind', '-r', '2')
        cluster.stop(101)
        # The leader cannot be reached at this address.
        cluster.restart(100, '', 'listeners.peer.advertised=' +
                        cluster.address(100, 'unused'))
        cluster.start(101, '')
        wait_for('readiness', lambda: cluster.get(101, '/readyz')[0] == 200,
                 PATIENCE_S)
        status, reason = cluster.get(101, '/syncz')
        self.assertEqual(status, 503)
        self.assertIn('not been in sync', reason)
        cluster.restart(100, '')
        cluster.wait_ready(101)

    def test_answers_have_the_addresses_of_the_called_listener(self):
        cluster = self.cluster
        cluster.ask('topic', 'create', 't', '-p', '2', '-r', '1')
        leaders = cluster.ask('topic', 'describe', 't', '-p')['partitions']
        other = [each.get('partition', each)['leader']
                 for each in leaders].index(101)
        topic = {'topic': {'name': 't'}}
        direct = {'routing': 'ROUTING_LEADER_ONLY'}
        calls = {
            'Discovery/DescribeCluster': {},
            'Consumer/ListOffsets': {**topic, **direct},
            'Consumer/OffsetsForTimes': {**topic, **direct, 'timestampMs': 1},
            'TopicAdmin/CompactTopic': topic,
            'Producer/Produce': {**direct, 'batches': [{
                **topic, 'partition': other,
                'structured': {'records': [{'value': 'eA=='}]}}]},
        }
        for listener, wrong in ('client', 'external'), ('external', 'client'):
            for method, request in calls.items():
                answer = cluster.run('rpc', f'barnabas.v1.{method}',
                                     '-d', json.dumps(request), '-b',
                                     cluster.address(100, listener)).stdout
                self.assertRegex(answer, rf'\b{cluster.port(101, listener)}\b')
                self.assertNotRegex(answer, rf'\b{cluster.port(101, wrong)}\b')

    def test_external_clients_never_need_the_client_listener(self):
        cluster = self.cluster
        hidden = {broker: 'listeners.client.advertised=' +
                  cluster.address(broker, 'unused')
                  for broker in cluster.brokers}
        for broker, setting in hidden.items():
            cluster.restart(broker, '', setting)
            self.addCleanup(cluster.restart, broker, '')
        access = ['-b', cluster.address(100, 'external')]
        cluster.run('topic', 'create', 'outside', '-p', '4', *access)
        cluster.run('produce', 'outside', '-K', ':', *access,
                    feed=''.join(f'{key}:x\n' for key in range(20)))
        # The coordinators of these groups are different brokers.
        for group in [], ['-g', 'a'], ['-g', 'b']:
            self.assertEqual('x\n' * 20, cluster.run(
                'consume', 'outside', '--from-beginning', '-n', '20', *group,
                *access).stdout)


if __name__ == '__main__':
    unittest.main(argv=[sys.argv[0], *sys.argv[4:]])
