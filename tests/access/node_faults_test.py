"""Tests what operators learn about nodes with other or failing settings."""

import json
import shutil

from access.secure_cluster import (
    CONTROLLER,
    OTHER,
    SecureCluster,
    SecureTest,
    main,
)
from harness.commands import wait_for


class NodeFaultsTest(SecureTest):
    brokers = 2

    def restart(self, node, edit=lambda _: None):
        file = SecureCluster._node_file(self.cluster, node)
        edit(file)
        self.cluster._node_file = lambda _: file
        self.cluster.processes[node].terminate()
        self.cluster.processes[node].wait()
        self.cluster.kill(node)
        self.cluster.launch(node)
        self.cluster.wait_ready(node)

    def wait_for_finding(self, text, present=True):
        def holds():
            reply = self.cluster.admin().attempt('CheckHealth')
            return not reply.errors and (text in reply.text) == present
        wait_for(f'{text} in the health to be {present}', holds)

    def test_health_names_a_broker_that_accepts_other_credentials(self):
        self.addCleanup(self.restart, OTHER)
        self.restart(OTHER, lambda file: file.pop('authentication'))
        self.wait_for_finding('accepts no passwords or tokens')
        copy = self.cluster.folder / 'copy.json'
        shutil.copy(self.cluster.folder / 'issuer.json', copy)
        self.restart(OTHER, lambda file: file['authentication']['issuers'][0]
                     .update(keys_file=copy.name))
        self.wait_for_finding('AUTHENTICATION_DIFFERS', present=False)
        keys = json.loads(copy.read_text())
        keys['keys'][0]['kid'] = 'second'
        copy.write_text(json.dumps(keys))
        self.wait_for_finding('AUTHENTICATION_DIFFERS')

    def test_health_names_a_node_that_cannot_write_its_audit_file(self):
        for node in (OTHER, CONTROLLER):
            link = self.cluster.folder / f'full-{node}'
            link.symlink_to('/dev/full')
            self.restart(node, lambda file, path=str(link): file.update(
                log={'audit_file': path}))
            self.cluster.client('stranger', node).attempt('GetLogLevels')
            self.wait_for_finding(f'{link.name}: No space left')
            self.assertIn('Audit lines are dropped',
                          (self.cluster.folder / f'{node}.log').read_text())
            link.unlink()
            self.cluster.client('another', node).attempt('GetLogLevels')
            self.wait_for_finding('AUDIT_FAILED', present=False)


if __name__ == '__main__':
    main()
