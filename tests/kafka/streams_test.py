"""A Kafka Streams program processes the records of gRPC clients."""

from harness import dev_cluster
from harness.commands import ask

from kafka import clients, installed
from kafka.fixture import KafkaTest

REPARTITION = 'count-words-repartition'
CHANGELOG = 'count-totals-changelog'


class StreamsTest(KafkaTest):

    def counts(self):
        return {record.key: int(record.value) for _, record in sorted(
            self.consume_with_grpc('counts').items())}

    def is_repartition_topic_purged(self):
        return all(each['logStart'] == each['highWatermark'] for each in ask(
            f'topic describe {REPARTITION} -p')['partitions'])

    def count(self, lines, expected):
        """Runs a new instance, which has no local state."""
        self.produce_with_grpc([
            clients.Record('lines', None, line, clients.now_ms())
            for line in lines])
        with clients.Process('streams', (
                *clients.java_program('WordCount'), self.bootstrap,
                clients.new_folder('state'))) as streams:
            streams.wait_for(f'the counts {expected}',
                             lambda: self.counts() == expected)
            streams.wait_for('the removal of processed records',
                             self.is_repartition_topic_purged)
            streams.finish()

    def test_it_counts_words_and_restores_its_state_from_the_changelog(self):
        self.create_topic('lines')
        self.create_topic('counts')
        self.count(['a b c', 'a b', 'a'], {'a': 3, 'b': 2, 'c': 1})
        self.count(['c d', 'a'], {'a': 4, 'b': 2, 'c': 2, 'd': 1})
        changelog = ask(f'topic describe {CHANGELOG}')
        self.assertEqual(3, changelog['replicationFactor'])
        self.assertIn(('cleanup.policy', 'compact'), [
            (each['key'], each['value']) for each in changelog['settings']])


if __name__ == '__main__':
    installed.skip_unless('java')
    dev_cluster.main()
