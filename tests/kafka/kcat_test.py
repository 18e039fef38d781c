"""kcat works with the same topics and groups as `barnabas`."""

import json

from harness import dev_cluster
from harness.commands import ask, output, run, wait_for

from kafka.fixture import KafkaTest, numbered


class KcatTest(KafkaTest):

    def test_it_lists_brokers_leaders_and_replicas(self):
        topic = self.create_topic('listed')
        listed = json.loads(self.kcat('-L', '-J', '-t', topic).stdout)
        self.assertEqual(
            dev_cluster.kafka_addresses(),
            {broker['id']: broker['name'] for broker in listed['brokers']})
        self.assertEqual(
            [(each['partition']['leader'], each['partition']['replicas'])
             for each in ask(f'topic describe {topic} -p')['partitions']],
            [(each['leader'], [replica['id'] for replica in each['replicas']])
             for each in listed['topics'][0]['partitions']])

    def test_it_creates_a_topic_and_writes_with_each_codec(self):
        value = 'text ' * 100
        for codec in ('none', 'gzip', 'snappy', 'lz4', 'zstd'):
            with self.subTest(codec):
                self.kcat('-P', '-t', codec, '-p', '0', '-z', codec, '-K', ':',
                          '-H', 'from=kcat', feed=f'key:{value}\n')
                self.assertEqual(f'key from=kcat {value}', output(
                    'barnabas', 'consume', codec, '--from-beginning', '-e',
                    '-f', '%k %h %v'))
                self.assertEqual([codec], [
                    batch['codec'] for batch in self.batches(codec, 0)])

    def test_records_without_acks_are_stored_although_the_client_ends(self):
        topic = self.create_topic('no-acks', 1, '-c compression.type=zstd '
                                  '-c compression.zstd.level=12')
        lines = ''.join(f'{number ** 5}\n' for number in range(20_000))
        self.kcat('-P', '-t', topic, '-X', 'acks=0', feed=lines)
        run(f'barnabas produce {topic} --acks none', feed=lines)
        wait_for('all records', lambda: self.kcat(
            '-Q', '-t', f'{topic}:0:-1').stdout.split()[-1] == '40000')

    def test_it_reads_to_the_end_and_finds_an_offset_by_time(self):
        topic = self.create_topic('read', 1)
        records = [record._replace(timestamp_ms=record.timestamp_ms + 1000 * at,
                                   headers=(('from', 'grpc'),))
                   for at, record in enumerate(numbered(topic, range(3)))]
        self.produce_with_grpc(records)
        self.assertEqual(
            [f'{each.key} {each.value} {each.timestamp_ms} from=grpc'
             for each in records],
            self.kcat('-C', '-t', topic, '-e', '-X', 'check.crcs=true', '-f',
                      '%k %s %T %h\n').stdout.splitlines())
        self.assertEqual(f'{topic} [0] offset 2\n', self.kcat(
            '-Q', '-t', f'{topic}:0:{records[1].timestamp_ms + 1}').stdout)

    def test_it_and_a_grpc_member_continue_at_the_offsets_of_each_other(self):
        topic = self.create_topic('turns')

        def read_with_kcat():
            return self.kcat('-X', 'auto.offset.reset=earliest', '-e', '-G',
                             'turns', topic).stdout

        def read_with_grpc():
            return output('barnabas', 'consume', topic, '-g', 'turns', '-e')

        for turn, read in enumerate((read_with_kcat, read_with_grpc) * 2):
            records = numbered(topic, range(turn * 10, turn * 10 + 10))
            self.produce_with_grpc(records)
            self.assertCountEqual([record.value for record in records],
                                  read().split())

    def test_a_transaction_is_committed(self):
        topic = self.create_topic('transaction')
        self.kcat('-P', '-t', topic, '-m', '60', '-X', 'transactional.id=id',
                  feed='value\n')
        self.assertEqual('value\n', self.kcat('-C', '-t', topic, '-c1').stdout)


if __name__ == '__main__':
    dev_cluster.main()
