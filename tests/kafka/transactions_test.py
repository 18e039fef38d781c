"""Transactions of Kafka's clients and of `barnabas`, read by both sides."""

import os
import signal
import subprocess
import sys

from harness import dev_cluster
from harness.commands import ask, output, run, wait_for

from kafka import installed
from kafka.fixture import KafkaTest

sys.path.append(str(installed.PYTHON_SITE))
import confluent_kafka  # noqa: E402

PATIENCE_S = 90


class TransactionsTest(KafkaTest):

    def begin(self, name, topic, values, timeout_ms=600_000):
        """Returns a producer whose open transaction has the values."""
        producer = confluent_kafka.Producer({
            'bootstrap.servers': self.bootstrap, 'transactional.id': name,
            'transaction.timeout.ms': timeout_ms})
        producer.init_transactions(PATIENCE_S)
        self.send(producer, topic, values)
        return producer

    def send(self, producer, topic, values):
        producer.begin_transaction()
        for value in values:
            producer.produce(topic, value, value)
        self.assertEqual(0, producer.flush(PATIENCE_S))

    def read(self, topic, *flags):
        return sorted(output('barnabas', 'consume', topic, '--from-beginning',
                             '-e', '-f', r'%v\n', *flags).split())

    def assert_committed(self, topic, values):
        wait_for('the markers', lambda: not ask('txn list --open').get(
            'transactions'), PATIENCE_S)
        self.assertEqual(list(values), self.read(topic))
        self.assertEqual(list(values), sorted(
            self.kcat('-C', '-t', topic, '-e').stdout.split()))

    def test_readers_skip_aborted_records(self):
        topic = self.create_topic('skip')
        producer = self.begin('skip', topic, 'abc')
        producer.abort_transaction(PATIENCE_S)
        self.send(producer, topic, 'def')
        producer.commit_transaction(PATIENCE_S)
        self.assert_committed(topic, 'def')
        self.assertEqual(list('abcdef'), self.read(topic, '--read-uncommitted'))

    def test_an_operator_finds_and_aborts_what_blocks_readers(self):
        topic = self.create_topic('blocked', 1)
        producer = self.begin('forgotten', topic, 'a')
        run(f'barnabas produce {topic}', feed='b\n')
        self.assertEqual([], self.read(topic))
        self.assertIn('wait at offset 0 for the transaction of forgotten',
                      run(f'barnabas topic describe {topic} -p 2>&1').stdout)
        self.assertRegex(run('barnabas txn describe forgotten').stdout,
                         r'(?s)OPEN.*topic +blocked +0')
        [open_one] = ask(f'txn producers {topic} --open')['producers']
        self.assertEqual('0', open_one['transactionOffset'])
        self.assertIn('forgotten', output('barnabas', 'txn', 'describe',
                                          open_one['producerId']))
        self.assertEqual(2, len(ask(f'txn producers {topic}')['producers']))
        run('barnabas txn abort forgotten --dry-run')
        self.assertEqual([], self.read(topic))
        self.assertTrue(ask('txn abort forgotten --yes')['aborted'])
        self.assert_committed(topic, 'b')
        with self.assertRaises(confluent_kafka.KafkaException):
            producer.commit_transaction(PATIENCE_S)

    def test_a_timeout_releases_readers(self):
        topic = self.create_topic('timeout')
        producer = self.begin('timeout', topic, 'abc', timeout_ms=10_000)
        self.assert_committed(topic, '')
        with self.assertRaises(confluent_kafka.KafkaException):
            producer.commit_transaction(PATIENCE_S)

    def test_a_grpc_producer_fences_a_kafka_producer(self):
        topic = self.create_topic('fence')
        producer = self.begin('fence', topic, 'abc')
        run(f'barnabas produce {topic} --transactional-id fence', feed='d\ne\n')
        with self.assertRaisesRegex(confluent_kafka.KafkaException, 'fenced'):
            producer.commit_transaction(PATIENCE_S)
        self.assert_committed(topic, 'de')

    def test_bad_input_of_produce_commits_nothing(self):
        topic = self.create_topic('bad-input')
        done = run(f'barnabas produce {topic} --transactional-id bad -f json',
                   feed='{"value": "a"}\nno JSON\n', check=False)
        self.assertNotEqual(0, done.returncode)
        self.assert_committed(topic, '')

    def test_produce_aborts_when_its_terminal_closes(self):
        topic = self.create_topic('hangup', 1)
        with subprocess.Popen(
                ['barnabas', 'produce', topic, '--transactional-id', 'hangup',
                 '--transaction-timeout', '30m', '--output-format', r'%v\n'],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_DFL)
                ) as producer:
            print('a', file=producer.stdin, flush=True)
            wait_for('the record',
                     lambda: self.read(topic, '--read-uncommitted'))
            producer.send_signal(signal.SIGHUP)
            self.assertNotEqual(0, producer.wait(PATIENCE_S))
            self.assertEqual('', producer.stdout.read())
        self.assert_committed(topic, '')
        self.assertEqual('b\n', run(
            f'barnabas produce {topic} --transactional-id hangup '
            r"--output-format '%v\n'", feed='b\n').stdout)

    def test_produce_aborts_when_its_output_closes(self):
        topic = self.create_topic('closed-pipe', 1)
        done = run(['bash', '-c', (
            f'seq 100000 | barnabas produce {topic} --transactional-id pipe '
            '--transaction-timeout 30m -T | head -1; exit ${PIPESTATUS[1]}')],
            check=False)
        self.assertNotEqual(0, done.returncode)
        self.assertIn('the transaction is aborted', done.stderr)
        self.assert_committed(topic, '')

    def test_unusable_ids_and_timeouts_are_refused(self):
        topic = self.create_topic('refused')
        for flags, cause in (('__relay-100-0', 'belong to brokers'),
                             ('a --transaction-timeout 0', 'timeout'),
                             ('a --transaction-timeout 50d', 'any cluster'),
                             ('a --transaction-timeout 2h', 'max.timeout.ms')):
            done = run(f'barnabas produce {topic} --transactional-id {flags}',
                       feed='a\n', check=False)
            self.assertNotEqual(0, done.returncode)
            self.assertIn(cause, done.stderr)
        self.assert_committed(topic, '')

    def test_the_benchmark_commits_what_it_reports(self):
        topic = self.create_topic('bench')
        result = ask(f'bench txn {topic} --transactions 7 --clients 2')
        self.assertEqual(7, int(result['records']))
        wait_for('the records', lambda: len(
            run(f"barnabas consume {topic} -o start -e -f '%o\\n'"
                ).stdout.split()) == 70)

    def test_offsets_are_committed_with_the_transaction(self):
        topic = self.create_topic('offsets')
        consumer = confluent_kafka.Consumer({
            'bootstrap.servers': self.bootstrap, 'group.id': 'offsets'})
        self.addCleanup(consumer.close)
        producer = self.begin('offsets', topic, 'a')
        for offset, end in ((1, producer.commit_transaction),
                            (2, producer.abort_transaction)):
            producer.send_offsets_to_transaction(
                [confluent_kafka.TopicPartition(topic, 0, offset)],
                consumer.consumer_group_metadata(), PATIENCE_S)
            if offset == 2:
                self.assertIn(
                    'members of offsets wait for the transaction of offsets',
                    run('barnabas group lag offsets').stderr)
            end(PATIENCE_S)
            [stored] = consumer.committed(
                [confluent_kafka.TopicPartition(topic, 0)], PATIENCE_S)
            self.assertEqual(1, stored.offset)
            self.send(producer, topic, 'b')
        producer.abort_transaction(PATIENCE_S)
        self.assert_committed(topic, 'a')

    def test_a_commit_does_not_restore_deleted_offsets(self):
        deleted, kept = map(self.create_topic, ('deleted', 'kept'))
        consumer = confluent_kafka.Consumer({
            'bootstrap.servers': self.bootstrap, 'group.id': 'deleting'})
        self.addCleanup(consumer.close)
        producer = self.begin('deleting', kept, 'a')
        offsets = [confluent_kafka.TopicPartition(topic, 0, 1)
                   for topic in (deleted, kept)]
        consumer.commit(offsets=offsets[:1], asynchronous=False)
        producer.send_offsets_to_transaction(
            offsets, consumer.consumer_group_metadata(), PATIENCE_S)
        run(f'barnabas group offsets delete deleting {deleted} --yes')
        producer.commit_transaction(PATIENCE_S)
        self.assertEqual(
            [confluent_kafka.OFFSET_INVALID, 1],
            [each.offset for each in consumer.committed(offsets, PATIENCE_S)])

    def test_transactions_outlive_the_loss_of_all_brokers(self):
        topic = self.create_topic('restart')
        producer = self.begin('restart', topic, 'abc')
        producer.abort_transaction(PATIENCE_S)
        self.send(producer, topic, 'def')
        for pid in [dev_cluster.pid_of(broker) for broker in (100, 101, 102)]:
            os.kill(pid, signal.SIGKILL)
            wait_for('the end', lambda pid=pid: dev_cluster.ended(pid))
        subprocess.run(['barnabas', 'dev', 'start'], check=True)
        producer.commit_transaction(PATIENCE_S)
        self.assert_committed(topic, 'def')


if __name__ == '__main__':
    dev_cluster.main()
