"""Tests `mirror back`. All tests share one promotion, and each has a topic."""

import contextlib
import itertools
import random
import struct
import threading
import unittest

import sources
from harness.commands import PATIENCE_S, wait_for
from harness.proxy import Proxy
from mirrors import Mirror
from sides import Side, numbered, send

PROMOTED = ('plain', 'gaps', 'killed', 'lost', 'late', 'unanswered', 'busy',
            'foreign', 'imitated', 'member', 'grown', 'large', 'aged',
            'twice', 'unfinished')
OLD_RECORDS = 5
# The source's limit, so that a few records need several batches.
BATCH_BYTES_MAX = 4000
PRODUCE, METADATA, OFFSET_COMMIT, FIND_COORDINATOR = 0, 3, 8, 10


def read_frame(stream):
    size = stream.read(4)
    return size + stream.read(int.from_bytes(size, 'big'))


class Relay(Proxy):
    """Forwards to a source of one broker, but holds one request."""

    def __init__(self, source, held_number, held_key):
        super().__init__([source.address])
        self._source_port = int(source.address.split(':')[1])
        self._left = itertools.count(held_number - 1, -1)
        self._key = held_key
        self._passes = False
        self._released = threading.Event()
        # Sends the held request to the source, and returns its response.
        self.deliver = None

    def __exit__(self, *_):
        self.release()
        super().__exit__()

    def release(self, passes=False):
        """Closes the connection of the held request, unless it `passes`."""
        self._passes |= passes
        self._released.set()

    def on_request(self, connection, data):
        data = connection.kept + data
        while len(data) >= (size := 4 + int.from_bytes(data[:4], 'big')):
            self._answer(connection, data[:size])
            data = data[size:]
        connection.kept = data

    def _answer(self, connection, frame):
        def exchange():
            connection.server.sendall(frame)
            with connection.server.makefile('rb') as responses:
                return read_frame(responses)

        key, = struct.unpack_from('>h', frame, 4)
        if key == self._key and next(self._left) == 0:
            self.deliver = exchange
            self._released.wait()
            if not self._passes:
                raise ConnectionAbortedError
        response = exchange()
        if key in (METADATA, FIND_COORDINATOR):
            response = response.replace(*(
                b'127.0.0.1' + struct.pack('>i', port)
                for port in (self._source_port, self.port)))
        connection.client.sendall(response)


def without_offsets(records):
    return [each._replace(offset=0) for each in records]


class BackTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.source = cls.enterClassContext(
            sources.start(sasl=True, authorizer=True, users=['app']))
        target = cls.enterClassContext(sources.start(sources.BARNABAS))
        cls.old, cls.new = Side(cls.source), Side(target)
        producer = cls.old.producer()
        for topic in (*PROMOTED, 'failed', 'copying'):
            cls.old.create_topic(topic, 3 if topic == 'plain' else 1,
                                 max_message_bytes=BATCH_BYTES_MAX)
            producer.list_topics(topic, PATIENCE_S)
            send(producer, topic, numbered(OLD_RECORDS, 'old'))
        # The fence applies to this user, unlike to a super user.
        cls.old.allow('app', 'topic', '*', 'read', 'write', 'describe_configs')
        cls.old.allow('app', 'group', '*', 'read')
        cls.old.allow('app', 'broker', 'kafka-cluster', 'alter',
                      'describe_configs')
        cls.old.commit('readers', 'plain', 0)
        cls.mirror = cls.enterClassContext(
            Mirror('old', cls.source, target, user='app'))
        cls.mirror.create()
        cls.mirror.call('run', '-e')
        cls.mirror.call('promote', '--yes ' + ' '.join(PROMOTED))
        cls.mirror.call('failover', '--yes failed')

    def back(self, topic, fails=False):
        return self.mirror.call('back', f'{topic} --yes', fails)

    def fill(self, topic):
        self.new.send(topic, numbered(400), batch_num_messages=50)

    def fill_with_gaps(self, topic):
        producer = self.new.producer(transactional_id=topic)
        producer.list_topics(topic, PATIENCE_S)
        for step in range(9):
            producer.begin_transaction()
            send(producer, topic, numbered(50, f'step-{step}'))
            (producer.abort_transaction if step % 3 == 0 else
             producer.commit_transaction)(PATIENCE_S)
        wait_for('the markers', lambda: len(
            self.new.records(topic)) == OLD_RECORDS + 300)

    @contextlib.contextmanager
    def held(self, topic, number=2, key=PRODUCE):
        """Yields a command that waits for that request, and a relay."""
        with Relay(self.source, number, key) as relay:
            command = self.mirror.start(
                'back', f'{topic} --yes --source {relay.address}')
            wait_for('the request', lambda: (
                relay.deliver or command.process.poll() is not None))
            self.assertTrue(relay.deliver, command.output())
            yield command, relay

    def assert_equal_sides(self, topic):
        self.assertEqual(self.new.records(topic), self.old.records(topic))

    def assert_each_record_once(self, topic):
        self.assertEqual(
            without_offsets(self.new.records(topic)),
            without_offsets(self.old.records(topic, 'read_uncommitted')))

    def test_records_and_groups_return_only_after_a_confirmation(self):
        self.fill('plain')
        self.new.send('plain', [
            {'key': None, 'value': '', 'timestamp': 1234},
            {'key': '', 'value': None, 'headers': [('a', '1'), ('a', None)]}])
        self.new.commit('readers', 'plain', 17)
        self.assertRegex(self.mirror.call('back', 'plain --dry-run'),
                         r'plain +402 +1 +lift')
        self.assertIn('--yes', self.mirror.call('back', 'plain', fails=True))
        self.assertEqual('TOPIC_AUTHORIZATION_FAILED',
                         self.old.refusal('plain', 'app'))
        self.assertFalse(self.mirror.topics()['plain']['copy'].get('returned'))

        self.assertNotIn('other offsets', self.back('plain'))
        self.assert_equal_sides('plain')
        self.assertEqual(17, self.old.offsets('readers', 'plain')[0])
        self.assertTrue(self.mirror.topics()['plain']['copy']['returned'])

        self.old.commit('readers', 'plain', 30)
        self.assertIn('wrote 0 records', self.back('plain'))
        self.assertEqual(30, self.old.offsets('readers', 'plain')[0])
        self.assertIsNone(self.old.refusal('plain', 'app'))

    def test_groups_continue_with_their_next_record_despite_gaps(self):
        self.fill_with_gaps('gaps')
        offsets = [each.offset for each in self.new.records('gaps')]
        # Before the promotion, in an aborted transaction, on both sides of the
        # interruption, and after the last marker.
        committed = (2, 20, offsets[30], offsets[290], offsets[-1] + 2)
        for offset in committed:
            self.new.commit(f'at-{offset}', 'gaps', offset)
        with self.held('gaps', 3) as (command, _):
            command.kill()
        self.assertIn('other offsets in gaps[0]', self.back('gaps'))
        self.assert_each_record_once('gaps')
        self.assertEqual(
            [[2], [OLD_RECORDS], [30], [290], [len(offsets)]],
            [self.old.offsets(f'at-{each}', 'gaps') for each in committed])

    def test_a_batch_that_arrived_before_a_kill_is_not_repeated(self):
        self.fill_with_gaps('killed')
        with self.held('killed') as (command, relay):
            relay.deliver()
            command.kill()
        self.back('killed')
        self.assert_each_record_once('killed')

    def test_a_batch_that_a_kill_has_lost_is_repeated(self):
        self.fill('lost')
        with self.held('lost', 1) as (command, _):
            command.kill()
        self.back('lost')
        self.assert_equal_sides('lost')

    def test_a_late_request_of_a_killed_command_doubles_nothing(self):
        self.fill('late')
        with self.held('late') as (first, early):
            first.kill()
            with self.held('late', 1) as (second, relay):
                early.deliver()
                relay.deliver()
                relay.release()
                second.await_output(r'wrote \d+ records')
        self.assert_equal_sides('late')

    def test_the_later_of_two_commands_takes_over(self):
        self.fill('twice')
        with self.held('twice', 1, OFFSET_COMMIT) as (first, relay):
            self.back('twice')
            relay.release(passes=True)
            first.await_output('another command has taken over')
        self.assert_equal_sides('twice')

    def test_an_unfinished_return_is_reported(self):
        self.fill('unfinished')
        with self.held('unfinished') as (command, _):
            command.kill()
        self.assertRegex(self.mirror.call('describe'),
                         'unfinished .*mirror back has not finished')
        self.assertIn('try: barnabas mirror back old',
                      self.mirror.call('verify', 'unfinished', fails=True))
        self.assertIn('lack records of topic unfinished',
                      self.mirror.call('delete', '--dry-run', fails=True))
        wait_for('the finding',
                 lambda: 'MIRROR_STOPPED' in self.mirror.findings())
        self.back('unfinished')
        self.assertRegex(self.mirror.call('describe'),
                         'unfinished .*returned to the source')
        self.mirror.call('verify', 'unfinished')

    def test_a_lost_response_doubles_nothing(self):
        self.fill('unanswered')
        with self.held('unanswered') as (command, relay):
            relay.deliver()
            relay.release()
            command.await_output('wrote 400 records')
        self.assert_equal_sides('unanswered')

    def test_it_fails_if_an_application_writes_here_meanwhile(self):
        self.fill('busy')
        with self.held('busy') as (command, relay):
            self.new.send('busy', numbered(3, 'meanwhile'))
            relay.release()
            self.assertEqual(5, command.process.wait(PATIENCE_S))
            self.assertIn('wrote to busy[0]', command.output())
            self.assertIn('accepts producers again', command.output())
        self.assertIn('wrote 3 records', self.back('busy'))
        self.assert_equal_sides('busy')

    def test_it_refuses_a_source_with_other_records(self):
        self.fill('foreign')
        self.old.send('foreign', numbered(1, 'super-user'))
        self.assertIn('got other records', self.back('foreign', fails=True))
        self.assertEqual('TOPIC_AUTHORIZATION_FAILED',
                         self.old.refusal('foreign', 'app'))

    def test_other_records_do_not_count_as_a_lost_batch_of_their_number(self):
        self.new.send('imitated', numbered(3))
        with self.held('imitated', 1) as (command, _):
            command.kill()
        self.old.send('imitated', numbered(3, 'other'))
        self.assertIn('got other records', self.back('imitated', fails=True))

    def test_it_refuses_a_member_even_before_its_first_commit(self):
        with self.new.consumer('active') as consumer:
            consumer.subscribe(['member'])
            self.assertIsNone(consumer.poll(PATIENCE_S).error())
            self.assertIn('group active has members',
                          self.back('member', fails=True))
        self.back('member')

    def test_the_fence_stays_if_a_record_is_too_old_for_the_source(self):
        self.new.send('aged', [*numbered(1), {'value': 'a', 'timestamp': 1234}])
        word = 'difference' if sources.KIND == '2.8' else 'before'
        setting = f'message.timestamp.{word}.max.ms'
        self.old.configure('aged', setting, '3600000')
        self.assertIn(f'offset 6 of aged[0], which is older than {setting}',
                      self.back('aged', fails=True))
        self.assertEqual('TOPIC_AUTHORIZATION_FAILED',
                         self.old.refusal('aged', 'app'))

    def test_it_refuses_topics_without_a_promotion(self):
        self.assertIn('failover', self.back('failed', fails=True))
        self.assertIn('not promoted', self.back('copying', fails=True))

    def test_the_source_needs_the_partitions_that_were_added_here(self):
        self.new.add_partitions('grown', 2)
        self.fill('grown')
        self.assertIn('lacks grown[1]', self.back('grown', fails=True))
        self.old.add_partitions('grown', 2)
        self.back('grown')
        self.assert_equal_sides('grown')

    def test_records_near_and_above_the_size_limit_return(self):
        noise = random.Random(1).randbytes((BATCH_BYTES_MAX - 72) // 2).hex()
        self.new.send('large', [{'value': noise}])
        # Together, they also exceed the buffer of the command.
        self.new.send('large', [{'value': 'x' * 900_000}] * 20,
                      compression_type='zstd')
        self.back('large')
        self.assertTrue(self.new.records('large') == self.old.records('large'))


if __name__ == '__main__':
    sources.main()
