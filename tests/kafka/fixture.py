"""A cluster of three brokers, and the tools of both sides that examine it."""

import glob

from harness import dev_cluster
from harness.commands import ask, output, run

from kafka import clients, installed


class KafkaTest(dev_cluster.ClusterTest):
    """`barnabas` stands for the gRPC clients."""

    flags = '--brokers 3 --racks 3'

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.bootstrap = dev_cluster.kafka_bootstrap()

    def create_topic(self, name, partitions=3, flags=''):
        run(f'barnabas topic create {name} -p {partitions} -r 3 {flags}')
        return name

    def produce_with_grpc(self, records, *flags):
        """Returns the records by the places that the client has reported."""
        return clients.parse_lines(output(
            'barnabas', 'produce', records[0].topic, '-f', 'json',
            '--output-format', 'json', *flags,
            feed=''.join(record.line() for record in records)))

    def consume_with_grpc(self, *words):
        return clients.parse_lines(output(
            'barnabas', 'consume', *words, '--from-beginning', '-e', '-f',
            'json'))

    def batches(self, topic, partition):
        """Returns the batches that the leader of a partition has stored."""
        described = ask(f'topic describe {topic} -p')
        leader = described['partitions'][partition]['partition']['leader']
        files = sorted(glob.glob(f'{self.data}/broker-{leader}/data/'
                                 f'{described["id"]}-{partition}/*.log'))
        return ask(f'inspect segment {" ".join(files)}')['batches']

    def kcat(self, *words, **options):
        return run(['kcat', '-b', self.bootstrap, *words], **options)

    def kafka_consumer_groups(self, *words):
        return output(*clients.java(
            f'{installed.TOOL_JARS}/*',
            'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand',
            '--bootstrap-server', self.bootstrap, '--timeout', '60000', *words))


def numbered(topic, numbers):
    """Returns records whose keys cover all partitions of a small topic."""
    return [clients.Record(topic, f'key-{number}', f'value-{number}',
                           clients.now_ms()) for number in numbers]
