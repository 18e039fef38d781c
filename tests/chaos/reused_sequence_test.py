"""librdkafka reuses the sequence of an unanswered batch after an abort.

The broker has stored that batch. The next transaction must not commit without
the record that has got its sequence.
"""

import socket
import sys
import unittest

from delaying_proxy import Proxies
from harness import dev_cluster
from harness.commands import PATIENCE_S, output, run, wait_for
from kafka import installed

sys.path.append(str(installed.PYTHON_SITE))
import confluent_kafka  # noqa: E402

# The API key of Produce, after the length of a request.
PRODUCE = b'\x00\x00'
ATTEMPTS = 3


def exchange(connection, request):
    connection.sendall(request)
    with connection.makefile('rb') as answer:
        size = answer.read(4)
        return size + answer.read(int.from_bytes(size, 'big'))


class ProduceProxies(Proxies):
    """While it disturbs, no Produce request gets an answer."""

    # If set, the first of the next two Produce requests uses this connection.
    detour = None

    def pass_on(self, data, connection):
        if self.detour and (connection.kept or data[4:6] == PRODUCE):
            connection.kept += data
            end = 4 + int.from_bytes(connection.kept[:4], 'big')
            if len(connection.kept) <= end:
                return
            connection.client.sendall(
                exchange(self.detour, connection.kept[:end]))
            data, connection.kept = connection.kept[end:], b''
            self.detour = None
        elif self.disturbs and data[4:6] == PRODUCE:
            connection.cut()
        connection.server.sendall(data)


class ReusedSequenceTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(dev_cluster.running(''))

    def setUp(self):
        self.topic = self.id().rsplit('.', 1)[1]
        run(f'barnabas topic create {self.topic} -p 2')
        address = dev_cluster.kafka_bootstrap()
        self.old_connection = self.enterContext(
            socket.create_connection(address.rsplit(':', 1), PATIENCE_S))
        self.proxies = self.enterContext(ProduceProxies([address], '', seed=0))
        self.producer = confluent_kafka.Producer({
            'bootstrap.servers': self.proxies.proxy_of[address],
            'transactional.id': self.topic, 'retry.backoff.ms': 1000,
            'batch.num.messages': 1})
        self.producer.init_transactions(PATIENCE_S)
        self.producer.begin_transaction()
        self.producer.produce(self.topic, 'aborted', partition=0)
        wait_for('the first record', lambda: self.read('--read-uncommitted'))
        # The batch now waits for its next attempt, which the abort prevents.
        self.proxies.disturbs = False
        self.producer.abort_transaction(PATIENCE_S)
        self.producer.begin_transaction()

    def read(self, *flags):
        return output('barnabas', 'consume', self.topic, '-p', '0', '-e',
                      '--from-beginning', '-f', r'%v\n', *flags).split()

    def assert_commits(self, values):
        """Repeats the transaction if the client demands an abort."""
        for _ in range(ATTEMPTS):
            try:
                for value in values:
                    self.producer.produce(self.topic, value, partition=0)
                self.producer.commit_transaction(PATIENCE_S)
                break
            except confluent_kafka.KafkaException as failure:
                self.assertTrue(failure.args[0].txn_requires_abort(), failure)
                self.producer.abort_transaction(PATIENCE_S)
                self.producer.begin_transaction()
        wait_for('the markers', lambda: not output(
            'barnabas', 'txn', 'list', '--open', '-o', 'name'))
        self.assertEqual(values, self.read())

    def test_a_new_record_is_no_repetition(self):
        self.assert_commits(['first'])

    def test_the_next_batch_does_not_overtake_it(self):
        # The coordinator then trusts the client's connection again.
        self.producer.produce(self.topic, 'other', partition=1)
        self.assertEqual(0, self.producer.flush(PATIENCE_S))
        # On a connection from before the abort, a batch gets a temporary error.
        self.proxies.detour = self.old_connection
        self.assert_commits(['first', 'second'])
        self.assertIsNone(self.proxies.detour)


if __name__ == '__main__':
    dev_cluster.main()
