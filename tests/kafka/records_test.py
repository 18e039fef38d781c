"""Records pass unchanged between Kafka's clients and gRPC clients."""

import re
import urllib.request

from harness import dev_cluster, rotation
from harness.commands import ask, run, wait_for

from kafka import clients, installed
from kafka.clients import Record
from kafka.fixture import KafkaTest, numbered

CODECS = ('none', 'gzip', 'snappy', 'lz4', 'zstd')


def codecs_of(client):
    # kafkajs needs further packages for the others.
    return CODECS[:2] if client == 'kafkajs' else CODECS


def samples(topic):
    """Returns records of all forms. Their timestamps do not rise."""
    now = clients.now_ms()
    # Some clients compress only what becomes smaller.
    text = 'Grüße, 世界! ' * 50
    headers = (('source', text), ('empty', ''))
    return [
        *(Record(topic, f'key-{number}', f'{number} {text}',
                 now - number % 4 * 1000, headers) for number in range(20)),
        Record(topic, None, text, now),
        Record(topic, 'no value', None, now, headers),
        Record(topic, 'empty value', '', now, headers),
        Record(topic, 'large', text * 200, now)]


def as_read_by(client, records):
    """kafka-go returns an empty value as an absent one, also from Kafka."""
    if client != 'kafka-go':
        return records
    return {place: record._replace(value=record.value or None)
            for place, record in records.items()}


def partitions_of_keys(records):
    return {record.key: partition
            for (_, partition, _), record in records.items() if record.key}


class RecordsTest(KafkaTest):

    def assert_codec(self, codec, topic, places):
        """The batches at these places must be stored with that codec."""
        last = max(offset for _, partition, offset in places if partition == 0)

        def all_batches():
            found = self.batches(topic, 0)
            return found and int(found[-1]['lastOffset']) >= last and found
        batches = wait_for('the batches in their segment', all_batches)
        self.assertEqual({codec}, {
            batch['codec'] for batch in batches
            if (topic, 0, int(batch['baseOffset'])) in places})

    def test_grpc_clients_read_what_each_client_writes_with_each_codec(self):
        for shift, client in enumerate(clients.ALL):
            with self.subTest(client):
                topic = self.create_topic(f'from-{client}')
                stored = {}
                for codec in rotation.share(codecs_of(client), shift=shift):
                    new = clients.produce(client, self.bootstrap,
                                          samples(topic), compression=codec)
                    self.assert_codec(codec, topic, new)
                    stored |= new
                self.assertEqual(stored, self.consume_with_grpc(topic))
                self.assertEqual(
                    partitions_of_keys(self.produce_with_grpc(samples(topic))),
                    partitions_of_keys(stored))

    def test_each_client_reads_what_grpc_clients_write_with_each_codec(self):
        stored = {}
        for codec in CODECS:
            topic = self.create_topic(codec)
            stored[codec] = self.produce_with_grpc(samples(topic), '-z', codec)
            self.assert_codec(codec, topic, stored[codec])
        for client in clients.ALL:
            with self.subTest(client):
                topics = codecs_of(client)
                expected = {place: record for topic in topics
                            for place, record in stored[topic].items()}
                self.assertEqual(as_read_by(client, expected), clients.consume(
                    client, self.bootstrap, f'codecs-{client}', topics,
                    len(expected)))

    def check_emptied_batches(self, topic, readers):
        self.create_topic(
            topic, 2, '-c cleanup.policy=compact -c delete.retention.ms=0')
        now = clients.now_ms()
        # Partition 0 then ends with empty batches, and 1 has no others.
        kept = self.produce_with_grpc([Record(topic, 'a', 'a', now)], '-p', '0')
        for partition in '01':
            for value in ('first', 'second', None):
                self.produce_with_grpc([Record(topic, 'removed', value, now)],
                                       '-p', partition)

        def is_emptied():
            run(f'barnabas topic compact {topic} --wait')
            return [[1, 0, 0, 0], [0, 0, 0]] == [
                [batch['recordCount'] for batch in self.batches(topic, number)]
                for number in (0, 1)]
        wait_for('empty batches', is_emptied)

        members = [self.enterContext(clients.Member(
            client, self.bootstrap, f'emptied-{client}', [topic]))
            for client in readers]
        for member in members:
            self.assertEqual(kept, member.await_records(1), member.name)
        for partition in '01':
            kept |= self.produce_with_grpc([Record(topic, 'b', 'b', now)], '-p',
                                           partition)
        for member in members:
            with self.subTest(member.name):
                self.assertEqual(kept, member.await_records(3))
                member.finish()

    def test_clients_read_past_batches_that_compaction_has_emptied(self):
        self.check_emptied_batches('emptied', rotation.share(
            [name for name in clients.ALL if name != 'kafka-go'], 3))

    def test_kafka_go_reads_past_batches_that_compaction_has_emptied(self):
        # It panics if a response has several empty batches in a row.
        self.check_emptied_batches('emptied-for-kafka-go', ['kafka-go'])

    def test_a_client_with_a_rack_reads_from_the_replica_there(self):
        racks = {broker['id']: broker['rack']
                 for broker in ask('broker list')['brokers']}
        addresses = {node['id']: node['http']
                     for node in ask('dev status')['nodes']}

        def has_served(broker, topic):
            with urllib.request.urlopen(
                    f'http://{addresses[broker]}/metrics') as response:
                return re.search(
                    rf'^barnabas_fetch_bytes_total{{topic="{topic}"}} [1-9]',
                    response.read().decode(), re.M)

        for client in rotation.share(clients.MAIN, shift=1):
            with self.subTest(client):
                topic = self.create_topic(f'rack-{client}', 1)
                stored = self.produce_with_grpc(numbered(topic, range(10)))
                partition = ask(f'topic describe {topic} -p')['partitions'][0][
                    'partition']
                follower = min(racks.keys() - {partition['leader']})
                self.assertEqual(stored, clients.consume(
                    client, self.bootstrap, topic, [topic], len(stored),
                    rack=racks[follower]))
                self.assertEqual([follower], [
                    broker for broker in racks if has_served(broker, topic)])


if __name__ == '__main__':
    installed.skip_unless('go', 'java', 'node')
    dev_cluster.main()
