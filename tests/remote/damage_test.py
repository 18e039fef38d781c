"""Tests that damage in the store is found, and costs only its own records."""

import contextlib
import shutil
import unittest

from harness import dev_cluster, rotation
from remote import stores
from remote.nodes import EVICTING, TIERED, Nodes

TOPICS = {'evicted': EVICTING, 'recent': TIERED,
          'table': f'{TIERED} -c cleanup.policy=compact'}


def inverted(data):
    return bytes(each ^ 0xff for each in data)


class EachObjectTest(unittest.TestCase):
    """The backup has a point, a manifest, a chunk and bundles of all kinds."""

    @classmethod
    def setUpClass(cls):
        cls.store = cls.enterClassContext(stores.Folder())
        cls.nodes = nodes = cls.enterClassContext(
            Nodes(cls.store.section, brokers=1)).begin()
        for topic, flags in TOPICS.items():
            nodes.cli(f'topic create {topic} -p 1 {flags}')
            nodes.cli(f'produce {topic} -K : -z none', feed=f'k:of-{topic}\n')
        nodes.cli('consume recent -g readers -n 1 --from-beginning')
        nodes.await_eviction('evicted')
        # A restore takes the first of these if the second is damaged.
        nodes.await_point()
        nodes.await_point()
        cls.evicted_id = nodes.ask('topic describe evicted')['id']
        nodes.destroy()
        cls.objects = {each: cls.store.get(each) for each in cls.store.names()}
        point = max(each for each in cls.objects if each.startswith('points/'))
        cls.needed = sorted(
            each for each in cls.objects
            if each == point or each.startswith(cls.evicted_id) or (
                each.startswith('bundles/') and
                each.encode() in cls.objects[point]))
        cls.faults = [('identity', 'deleted')] + [
            (name, fault) for name in cls.needed
            for fault in ('deleted', 'corrupt')]

    @contextlib.contextmanager
    def damaged(self, name, fault):
        if fault == 'deleted':
            self.store.delete(name)
        else:
            self.store.put(name, inverted(self.objects[name]))
        try:
            yield
        finally:
            self.store.put(name, self.objects[name])

    @contextlib.contextmanager
    def empty_nodes(self):
        self.nodes.start_all()
        try:
            yield self.nodes
        finally:
            self.nodes.destroy()
            shutil.rmtree(self.store.path)
            for name, data in self.objects.items():
                (self.store.path / name).parent.mkdir(parents=True,
                                                      exist_ok=True)
                self.store.put(name, data)

    def test_a_full_verification_names_each_object(self):
        self.assertGreaterEqual(len(self.needed), 6)
        with self.empty_nodes() as nodes:
            # This cluster repairs nothing.
            nodes.restore('--read-only')
            for name, fault in self.faults:
                with self.subTest(name=name, fault=fault), self.damaged(
                        name, fault):
                    done = nodes.run('barnabas remote verify --full',
                                     check=False)
                    self.assertEqual(1, done.returncode)
                    self.assertIn(f'missing: {name}', done.stderr)
            nodes.cli('remote verify --full')

    def test_a_partial_restore_returns_all_other_records(self):
        table = next(each for each in self.needed
                     if b'of-table' in self.objects[each])
        for name, fault in {(table, 'corrupt'), *rotation.share(self.faults)}:
            lost = {each for each in TOPICS if name.startswith('bundles/') and
                    f'of-{each}'.encode() in self.objects[name]} - {'evicted'}
            if name.startswith(self.evicted_id):
                lost = {'evicted'}
            with (self.subTest(name=name, fault=fault),
                  self.empty_nodes() as nodes, self.damaged(name, fault)):
                for topic in lost:
                    self.assertRegex(nodes.restore(check=False).stderr,
                                     f'(?s)of topic {topic}.*--partial')
                nodes.restore('--partial --timeout 100s')
                for topic in TOPICS.keys() - lost:
                    self.assertEqual([f'of-{topic}'], nodes.lines(topic))
                for topic in lost - {'evicted'}:
                    nodes.cli(f'produce {topic} -K :', feed='k:new\n')
                    self.assertEqual(['1'], nodes.lines(topic, "-f '%o '"))
                    nodes.await_finding(f'RECORDS_LOST.*{topic}')
                nodes.await_point()


class RunningClusterTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.store = cls.enterClassContext(stores.chosen())
        cls.nodes = cls.enterClassContext(
            Nodes(cls.store.section, brokers=2)).begin()

    def uploaded(self, topic, flags):
        """Creates a topic with one record, and names its chunk."""
        nodes = self.nodes
        nodes.cli(f'topic create {topic} -p 1 -c segment.ms=1s {flags}')
        nodes.cli(f'produce {topic} -z none', feed=f'of-{topic}\n')
        nodes.wait_for('a chunk',
                       lambda: 'remoteEnd' in nodes.partitions(topic)[0])
        nodes.await_point()
        return next(each for each in self.objects_of(topic)
                    if f'of-{topic}'.encode() in self.store.get(each))

    def objects_of(self, topic):
        topic_id = self.nodes.ask(f'topic describe {topic}')['id']
        return {each for each in self.store.names() if topic_id in each}

    def corrupt(self, name):
        intact = self.store.get(name)
        self.store.put(name, intact.replace(b'of-', b'in-'))
        return intact

    def test_a_wrong_chunk_is_repaired_before_its_eviction(self):
        nodes = self.nodes
        chunk = self.uploaded('stale', TIERED)
        # After a restart, the check of the witness no longer counts.
        for node in nodes.brokers:
            nodes.stop(node)
        for node in nodes.brokers:
            nodes.start(node)
        nodes.await_health()
        nodes.wait_for('a verification', lambda: 'last verified' in nodes.cli(
            'remote status 2>&1', check=False))
        intact = self.corrupt(chunk)
        nodes.cli(f'topic alter stale {EVICTING} --yes')
        nodes.await_empty_disks('stale')
        self.assertEqual(intact, self.store.get(chunk))
        self.assertEqual(['of-stale'], nodes.lines('stale'))
        self.assertGreater(
            nodes.metric(100, 'barnabas_remote_verified_timestamp_seconds'), 0)

    def test_a_reader_reports_damage_and_other_topics_are_swept(self):
        nodes = self.nodes
        chunk = self.uploaded('broken', EVICTING)
        self.uploaded('other', TIERED)
        nodes.await_eviction('broken')
        nodes.await_empty_disks('broken')
        intact = self.corrupt(chunk)
        self.assertIn(chunk, nodes.cli('consume broken -o start -e 2>&1',
                                       check=False))
        nodes.await_finding('REMOTE_DAMAGED.*topic broken')
        self.assertRegex(nodes.cli('remote status'),
                         r'(?m)^broken .* none\n^other .*Z$')
        others = self.objects_of('other')
        nodes.cli('topic delete other --yes')
        nodes.cli('config set cluster remote.restore.window.ms=1s')
        nodes.wait_for('the sweep', lambda: not others & self.store.names())
        self.store.put(chunk, intact)
        nodes.await_health()
        nodes.cli('config set cluster remote.restore.window.ms=1h')

    def test_the_identity_is_written_again(self):
        self.uploaded('marked', TIERED)
        self.store.delete('identity')
        self.nodes.cli('remote verify', check=False)
        self.nodes.wait_for('the repair',
                            lambda: 'identity' in self.store.names())

    def test_a_stopped_topic_keeps_the_pieces_of_a_missing_bundle(self):
        nodes = self.nodes
        nodes.cli(f'topic create paused -p 1 {TIERED}')
        nodes.cli('produce paused -z none', feed='of-paused\n')
        nodes.await_point()
        nodes.cli('topic alter paused -c remote.log.copy.disable=true')
        [name] = [each for each in self.store.names()
                  if b'of-paused' in self.store.get(each)]
        bundle = self.store.get(name)
        self.store.delete(name)
        nodes.cli('remote verify', check=False)
        nodes.await_finding('REMOTE_DAMAGED.*topic paused')
        nodes.await_point()
        self.store.put(name, bundle)
        nodes.cli('topic restore paused --as resumed --partial')
        self.assertEqual(['of-paused'], nodes.lines('resumed'))
        nodes.delete_topics('paused resumed')
        nodes.cli('remote verify')
        nodes.await_health()


if __name__ == '__main__':
    dev_cluster.main()
