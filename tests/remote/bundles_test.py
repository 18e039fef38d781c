"""Tests the bundles that many compacted topics share."""

import unittest

from harness import dev_cluster
from remote import stores
from remote.nodes import Nodes

TOPICS = [f't{each}' for each in range(12)]


class BundlesTest(unittest.TestCase):

    def setUp(self):
        self.store = self.enterContext(stores.chosen())
        self.nodes = self.enterContext(Nodes(self.store.section)).begin()
        self.nodes.cli(f'topic create {" ".join(TOPICS)} -p 1 '
                       '-c cleanup.policy=compact')
        for topic in TOPICS:
            self.nodes.cli(f'produce {topic} -K : -z none',
                           feed=f'k:value-of-{topic}\n')
        self.nodes.cli('config set cluster remote.storage.enable=true')
        self.nodes.await_point()

    def bundles_with(self, text):
        return {each for each in self.store.names()
                if each.startswith('bundles/') and text in self.store.get(each)}

    def check_deletion_and_restore(self):
        nodes = self.nodes
        shared = self.bundles_with(b'-t0')
        self.assertTrue(shared)
        nodes.cli('topic delete t0 --yes')
        nodes.cli('config set cluster remote.restore.window.ms=1s')
        nodes.wait_for('the sweep', lambda: not shared & self.store.names())
        nodes.await_health()
        nodes.destroy()
        self.assertEqual(set(), self.bundles_with(b'-t0'))
        nodes.start_all()
        nodes.restore()
        for topic in TOPICS[1:]:
            self.assertEqual([f'value-of-{topic}'], nodes.lines(topic))

    def test_topics_without_uploads_keep_no_deleted_records(self):
        # Each broker has one bundle in the restore point.
        self.assertEqual('4', self.nodes.ask('remote verify')['objects'])
        for topic in TOPICS[1:]:
            self.nodes.cli(
                f'topic alter {topic} -c remote.log.copy.disable=true')
        self.check_deletion_and_restore()

    def test_commands_pass_over_a_broker_without_the_store(self):
        nodes = self.nodes
        nodes.stop(100)
        nodes.section = {'url': str(nodes.folder / 'unmounted')}
        nodes.start(100)
        nodes.wait_for('its refusal', lambda: 'unmounted' in nodes.run(
            'barnabas remote check 2>&1', check=False).stdout)
        self.assertIn('COMPLETE', nodes.cli('remote points'))
        nodes.cli('remote verify')

    def test_damaged_pieces_are_uploaded_again(self):
        for name in self.bundles_with(b'-t0'):
            self.store.put(name, self.store.get(name).replace(b'of', b'in'))
        self.check_deletion_and_restore()


if __name__ == '__main__':
    dev_cluster.main()
