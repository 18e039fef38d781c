"""A cluster for tests that send single requests, and its brokers' memory."""

import itertools
import pathlib

from harness import dev_cluster
from harness.commands import run, wait_for
from harness.memory import memory_mib
from kafka import installed
from kafka.answers import errors, messages, wire
from kafka.answers.batches import batch
from kafka.answers.messages import Topic, partition_of
from kafka.answers.script import BROKER_ID, wait_until_loaded


def configure():
    """Groups begin at once. A slow run fences no broker and moves nothing."""
    run('barnabas config set cluster group.initial.rebalance.delay.ms=0 '
        'broker.session.timeout.ms=60000 balance.mode=off')


class WireTest(dev_cluster.ClusterTest):
    """Methods use the first broker, unless they are given another one."""

    _numbers = itertools.count()

    @classmethod
    def setUpClass(cls):
        # The classes of a file have different clusters.
        cls.addClassCleanup(run, 'barnabas dev purge --yes')
        super().setUpClass()
        cls.addresses = dev_cluster.kafka_addresses()
        configure()
        if len(cls.addresses) == 1:
            wait_until_loaded(cls.addresses[BROKER_ID])

    def connect(self, broker=BROKER_ID):
        return self.enterContext(wire.Connection(self.addresses[broker]))

    def call(self, *arguments, broker=BROKER_ID, **fields):
        with wire.Connection(self.addresses[broker]) as connection:
            return connection.call(*arguments, **fields)

    def topic(self, partitions=1, settings=None, replicas=(BROKER_ID,),
              name=None):
        """Returns a new topic, once the first of `replicas` leads it."""
        created, = self.call('CreateTopics', topics=[messages.new_topic(
            name or f'topic-{next(self._numbers)}', -1, -1,
            {'retention.ms': '-1', **(settings or {})},
            assignments=[{'partition_index': i, 'broker_ids': replicas}
                         for i in range(partitions)])]).topics
        self.assertEqual('NONE', errors.of(created), created)
        topic = Topic(created.name, created.topic_id)
        lookup = messages.list_offsets(
            *[(topic, i, messages.LATEST) for i in range(partitions)])
        wait_for('the leaders', lambda: not any(
            partition.error_code for partition in self.call(
                'ListOffsets', broker=replicas[0],
                **lookup).topics[0].partitions))
        return topic

    def produce(self, topic, records, broker=BROKER_ID):
        """Returns the offset, or the name of the error."""
        answer = partition_of(self.call(
            'Produce', broker=broker, **messages.produce((topic, 0, records))))
        return errors.of(answer) if answer.error_code else answer.base_offset

    def assert_is_served(self, topic, connection=None):
        """Produces a record and reads it, by default on a new connection."""
        if connection is None:
            with wire.Connection(self.addresses[BROKER_ID]) as new:
                return self.assert_is_served(topic, new)
        stored = partition_of(connection.call(
            'Produce', **messages.produce((topic, 0, batch(value=b'mine')))))
        self.assertEqual('NONE', errors.of(stored))
        read = partition_of(connection.call(
            'Fetch', **messages.fetch((topic, 0, stored.base_offset))))
        self.assertIn(b'mine', read.records)

    def await_log(self, text):
        wait_for(f'"{text}" in the log', lambda: text in run(
            f'barnabas dev logs {BROKER_ID} -n 1000').stdout)


class Memory:
    """The resident memory of the first broker, in MiB above that at first."""

    def __init__(self):
        self.process = pathlib.Path(f'/proc/{dev_cluster.pid_of(BROKER_ID)}')
        # This resets the peak.
        (self.process / 'clear_refs').write_text('5')
        self._first = self._read('VmRSS')

    def _read(self, name):
        return memory_mib(self.process.name, name)

    def now(self):
        return self._read('VmRSS') - self._first

    def peak(self):
        return self._read('VmHWM') - self._first


def main():
    # The jar that describes the messages is installed only with Java.
    installed.skip_unless('java')
    dev_cluster.main()
