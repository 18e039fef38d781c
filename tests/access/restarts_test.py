"""A node without current metadata never allows what the rules refuse."""

import shutil

import grpc
from access.calls import PATIENCE_S
from access.secure_cluster import HOME, Right, SecureTest, batch, main
from harness.commands import wait_for

TOPIC = {'topic': {'name': 'orders'}}
CALLS = {
    'DescribeTopic': TOPIC, 'Poll': TOPIC, 'GetLogLevels': {},
    'Produce': {'batches': [batch('orders')]}, 'SetLogLevel': {'verbosity': 0},
    'ListDenials': {}}
RETRIABLE = {'CONTROLLER_NOT_AVAILABLE', 'NOT_CONTROLLER',
             'BROKER_NOT_AVAILABLE'}
REFUSED = {'PERMISSION_DENIED', 'TOPIC_PERMISSION_DENIED'}
READ = Right('read', 'topic', 'orders')


class RestartsTest(SecureTest):
    controllers, brokers = 3, 1
    # A controller always replays the first entry, so it must have no rules.
    begins_with_administrator = False

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_topic('orders')
        wait_for('the mode on each controller', lambda: all(
            cls.cluster.client('eve', node).attempt('GetLogLevels').errors
            & REFUSED for node in cls.cluster.controllers))

    def errors(self, node):
        """Returns the errors of the calls, which must all fail."""
        client = self.cluster.client('eve', node)
        found = set()
        for method, fields in CALLS.items():
            reply = client.attempt(method, **fields)
            self.assertTrue(reply.errors, (node, method, reply))
            found |= reply.errors - {'UNIMPLEMENTED'}
        self.assertLessEqual(found, RETRIABLE | REFUSED)
        # An empty node answers, because it has nothing to protect.
        self.assertNotIn("'snapshot'", client.attempt(
            'DescribeMetadata', with_snapshot=True).text)
        for method in ('InstallMetadata', 'BeginQuorum'):
            reply = client.attempt(method)
            self.assertTrue(
                reply.errors & {'UNIMPLEMENTED', *RETRIABLE, *REFUSED},
                (node, method, reply))
        return found

    def await_refusals(self, *nodes):
        wait_for('the rules',
                 lambda: all([self.errors(node) == REFUSED for node in nodes]))

    def standby(self):
        leader = self.cluster.eventually('DescribeQuorum').leader_id
        return max(set(self.cluster.controllers) - {leader})

    def launch(self, node):
        self.cluster.launch(node)
        grpc.channel_ready_future(
            self.cluster.client('eve', node).channel).result(PATIENCE_S)

    def launch_alone(self, node):
        self.launch(node)
        self.assertLessEqual(self.errors(node), RETRIABLE)

    def test_all_controllers_audit_a_change(self):
        version = self.cluster.change(
            'CreateAcls', acls=[READ.acl('User:ann')],
            request_id='ticket').metadata_version
        wait_for('the audit lines', lambda: all(
            self.cluster.audit(node, request_id='ticket', outcome='applied',
                               metadata_version=version)
            for node in self.cluster.controllers))

    def test_a_standby_leaves_a_refusal_to_the_leader(self):
        client = self.cluster.client('eve', self.standby())
        self.assert_errors(client.attempt('CheckHealth'), 'NOT_CONTROLLER')

    def test_nodes_with_old_or_no_rules_wait_for_a_leader(self):
        cluster = self.cluster
        cluster.allow('User:CN=eve', READ)
        stale = self.standby()
        others = set(cluster.controllers) - {stale}
        wait_for('the right', lambda: not cluster.client('eve', stale).attempt(
            'DescribeTopic', **TOPIC).errors)
        # A broker gives out its saved metadata if that has no rules yet.
        saved = cluster.folder / f'data-{HOME}' / 'cluster-metadata'
        wait_for('the saved rules', lambda: b'CN=eve' in saved.read_bytes())
        cluster.kill(stale)
        cluster.kill(HOME)
        wait_for('the removal', lambda: any(
            not cluster.admin(node).attempt(
                'DeleteAcls', filters=[READ.acl('User:CN=eve')]).errors
            for node in others))
        for node in others:
            cluster.kill(node)

        self.launch_alone(stale)
        self.launch_alone(HOME)
        cluster.kill(stale)
        # Without this file, the rules are in its log but are not replayed.
        for path in (cluster.folder / f'data-{stale}').rglob('quorum-commit'):
            path.unlink()
        self.launch_alone(stale)
        cluster.kill(stale)
        shutil.rmtree(cluster.folder / f'data-{stale}')
        self.launch_alone(stale)
        for node in others:
            self.launch(node)
        self.await_refusals(HOME, *others)
        self.errors(stale)


if __name__ == '__main__':
    main()
