"""Runs the short Node programs of docs/go-java-node.md on one broker."""

import base64
import pathlib
import re
import unittest

import barnabas
import live_cluster
from balancer import Balancer
from harness.commands import run, wait_for
from live_cluster import PATIENCE_S, Program
from toolchain import Toolchain, skip_if_missing

PAGE = pathlib.Path('docs/go-java-node.md').read_text('utf-8')
FILES = dict(re.findall(r'`(\w+\.mjs)`:\n\n```js\n(.*?)^```', PAGE,
                        re.M | re.S))


def command(beginning):
    """Returns the command of the page that begins with these words."""
    [found] = re.findall(rf'^    ({re.escape(beginning)}.*)', PAGE, re.M)
    return found


class GuideTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.tools = Toolchain('node')
        cls.tools.build()
        (cls.tools.folder / 'proto').symlink_to('../../../proto')
        [cls.broker] = cls.enterClassContext(
            live_cluster.start('--brokers 1')).values()
        cls.admin = cls.enterClassContext(barnabas.Admin(cls.broker))

    def setUp(self):
        self.admin.create_topic('drinks', 3)
        self.addCleanup(self.admin.delete_topic, 'drinks')
        self.balancer = self.enterContext(Balancer([self.broker]))
        for name, text in FILES.items():
            self.save(name, text.replace('localhost:9292',
                                         self.balancer.address))

    def save(self, name, text):
        (self.tools.folder / name).write_text(text, 'utf-8')

    def start(self, name):
        return self.enterContext(Program(
            ['bash', '-c', 'exec ' + command(f'node {name}')],
            cwd=self.tools.folder, env=self.tools.environment))

    def send(self, *drinks):
        with barnabas.Producer(self.broker) as producer:
            for drink in drinks:
                producer.send('drinks', drink, key=drink)

    def values(self, topic='drinks'):
        with barnabas.Reader(self.broker, topic, begin='start',
                             end='end') as reader:
            return [record.value for record in reader]

    def cut_unanswered_connection(self):
        self.balancer.marker = None
        self.balancer.unanswered.cut()

    def test_the_producer_stores_a_retried_record_once(self):
        self.balancer.marker = b'coffee'
        program = self.start('produce.mjs')
        wait_for('the first record', self.values, PATIENCE_S)
        self.cut_unanswered_connection()
        self.assertEqual(0, program.wait(PATIENCE_S))
        self.assertEqual([b'coffee', b'juice'], self.values())

    def test_the_member_commits_and_continues_on_a_new_stream(self):
        def committed():
            return sum(self.admin.get_offsets('bar').values())

        self.balancer.marker = b'drinks'
        self.send('tea', 'milk')
        program = self.start('consume.mjs')
        wait_for('the first stream', lambda: self.balancer.marker_seen,
                 PATIENCE_S)
        self.cut_unanswered_connection()
        program.wait_for_lines(['tea', 'milk'])
        wait_for('the commits', lambda: committed() == 2, PATIENCE_S)

    def test_the_worker_accepts_jobs_and_releases_the_one_that_fails(self):
        self.send('tea', 'milk')
        run(command('barnabas queue create'))
        # Only the request that releases the job contains this reason.
        self.balancer.marker = b'there is no milk'
        program = self.start('work.mjs')
        wait_for('the failure', lambda: self.balancer.marker_seen, PATIENCE_S)
        self.cut_unanswered_connection()
        wait_for('the end of all work',
                 lambda: self.admin.describe_queue('waiters').finished,
                 PATIENCE_S)
        program.wait_for_lines(['served tea'])
        self.assertEqual(['served tea'], program.lines)
        self.assertEqual([b'milk'], self.values('dlq.waiters'))
        self.assertRegex(run('barnabas queue dead waiters').stdout,
                         'released .*there is no milk')

    def test_a_string_is_decoded_and_an_object_becomes_a_tombstone(self):
        self.save('unconverted.mjs', FILES['produce.mjs'].replace(
            '[{ value: Buffer.from(drink) }]',
            "[{ value: drink }, { value: {item: 'tea'} }]"))
        self.tools.run('node unconverted.mjs milk')
        self.assertEqual([base64.b64decode('milk'), None], self.values())


if __name__ == '__main__':
    skip_if_missing('node')
    unittest.main(verbosity=2)
