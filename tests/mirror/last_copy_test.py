"""A mirror deletes no record that may be the last copy."""

import json
import time
import unittest

import sources
from harness import dev_cluster
from harness.commands import PATIENCE_S, wait_for
from mirrors import Mirror
from sides import Side, numbered, send


class LastCopyTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.old = cls.enterClassContext(sources.start(sources.BARNABAS))
        cls.new = cls.enterClassContext(sources.start(sources.BARNABAS))

    def setUp(self):
        self.source = Side(self.old)

    def copy(self, name):
        """Returns a mirror that has caught up."""
        mirror = self.enterContext(Mirror(name, self.old, self.new))
        mirror.create(f"--topics '{name}.*'")
        mirror.call('run', '-e')
        return mirror

    def test_an_own_setting_outlasts_a_change_of_the_default(self):
        self.source.create_topic('own', retention_bytes=-1)
        self.copy('own')
        self.new.barnabas('config set cluster retention.bytes=1GiB --yes')
        self.assertEqual(
            '-1', Side(self.new).settings_of('own')['retention.bytes'])

    def test_a_copy_that_a_restore_has_stopped_is_only_copied_again(self):
        self.source.create_topic('gap')
        mirror = self.copy('gap')
        stop = json.dumps({'name': 'gap', 'topics': [{
            'topic': 'gap', 'topicId': mirror.topics()['gap']['id'],
            'action': 'MIRROR_ACTION_STOP', 'cause':
            'this cluster was restored without some records of the copy'}]})
        self.new.barnabas(f"rpc Mirrors/AlterMirror -d '{stop}'")
        mirror.await_state('gap', 'stopped')
        self.assertIn('DIFFERS', mirror.call('verify', fails=True))
        self.assertIn('mirror recopy', mirror.call('resume', fails=True))
        mirror.call('recopy', 'gap --yes')
        mirror.call('run', '-e')

    def test_recopy_names_what_only_the_copy_has(self):
        self.source.create_topic('again')
        self.source.send('again', numbered(10))
        mirror = self.copy('again')
        self.source.trim('again', 4)
        self.assertIn('the offsets 0 to 3 of partition 0',
                      mirror.call('recopy', 'again --yes'))

    def check_loss_is_not_copied(self, topic, while_down, afterwards=(),
                                 also_lost=()):
        """The source loses its first segment, and runs these commands."""
        node, = self.old.ids
        others = set(self.old.data(node).iterdir())
        self.source.create_topic(topic, segment_bytes=2**20)
        # Each record needs a segment of its own.
        for _ in range(3):
            self.source.send(topic, [{'value': 'x' * 600000}])
        folder, = set(self.old.data(node).glob('*-0')) - others
        mirror = self.copy(topic)
        self.old.kill(node)
        try:
            min(folder.glob('*.log')).unlink()
            for name in also_lost:
                (folder.parent / name).unlink()
            for command in while_down:
                self.old.barnabas(f'{command} {folder} --yes')
        finally:
            self.old.resume(node)
        for command in afterwards:
            self.old.barnabas(f'{command} --yes')
        self.old.barnabas('cluster health --exit-when-healthy')
        self.source.send(topic, numbered(1))
        mirror.call('run', '-e')
        self.assertEqual([1, 2, 3],
                         [each.offset for each in self.old.records(topic)])
        self.assertEqual([0, 1, 2, 3],
                         [each.offset for each in self.new.records(topic)])
        self.assertIn('offset 0: the source has no such committed record',
                      mirror.call('verify', fails=True))

    def test_a_loss_that_the_source_accepts_is_not_copied(self):
        self.check_loss_is_not_copied('lost', ['partition accept-loss'])

    def test_a_loss_without_saved_metadata_is_not_copied(self):
        self.check_loss_is_not_copied('unsaved', ['partition accept-loss'],
                                      also_lost=['cluster-metadata'])

    def test_a_loss_in_an_unclean_election_is_not_copied(self):
        self.check_loss_is_not_copied('unclean', [], [
            'partition elect unclean:0 --unclean',
            "cluster confirm-loss 'topic unclean'"])

    def test_only_expired_input_is_trimmed_before_its_output_is_copied(self):
        self.source.create_topic('job-in', retention_ms=-1)
        self.source.create_topic('job-out')
        yesterday_ms = int(time.time() - 86400) * 1000
        self.source.send('job-in', [{'value': 'a', 'timestamp': yesterday_ms}])
        self.source.send('job-in', numbered(10))
        mirror = self.copy('job')
        producer = self.source.producer(transactional_id='job',
                                        transaction_timeout_ms=600000)
        producer.begin_transaction()
        send(producer, 'job-out', numbered(1))
        self.source.trim('job-in', 8)
        self.source.configure('job-in', 'retention.ms', '3600000')
        runner = mirror.start()
        wait_for('a trim', lambda: len(self.new.records('job-in')) < 11)
        runner.stop()
        self.assertEqual(10, len(self.new.records('job-in')))
        producer.commit_transaction(PATIENCE_S)
        mirror.call('run', '-e')
        self.assertEqual(3, len(self.new.records('job-in')))


if __name__ == '__main__':
    dev_cluster.main()
