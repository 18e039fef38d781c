"""Checks the parts of the pages about Kafka clients that are not commands."""

import json
import os
import re
import shutil
import socket
import struct
import subprocess
import sys
import time
import unittest
from pathlib import Path

from harness import dev_cluster
from harness.commands import output, run, wait_for
from kafka import installed

sys.path.append(str(installed.PYTHON_SITE))
import confluent_kafka  # noqa: E402

PAGE = Path('docs/kafka-clients.md').read_text('utf-8')
DIFFERENCES = Path('docs/reference/kafka-differences.md').read_text('utf-8')
MOVING = Path('docs/reference/mirrormaker.md').read_text('utf-8')
LIST_TOPICS = Path('tests/docs/ListTopics.java').absolute()


def block(text, language):
    [found] = re.findall(rf'^```{language}\n(.*?)^```', text, re.M | re.S)
    return found


def java(jars, *arguments):
    return [shutil.which('java', path=installed.search_path('java')),
            '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC',
            '-cp', ':'.join(map(str, jars)), *arguments]


def served_versions(address):
    """Returns the first and last version by key, from ApiVersions 0."""
    host, port = address.split(':')
    with socket.create_connection((host, int(port)), 60) as connection:
        connection.sendall(struct.pack('>ihhih', 10, 18, 0, 1, -1))
        answer = connection.makefile('rb')
        _, _, _, count = struct.unpack('>iihi', answer.read(14))
        return {key: (first, last) for key, first, last in
                struct.iter_unpack('>hhh', answer.read(6 * count))}


class KafkaPagesTest(unittest.TestCase):

    def setUp(self):
        os.chdir(os.environ['TEST_TMPDIR'])

    def test_the_page_lists_the_served_versions(self):
        listed = {int(key): (int(first), int(last or first))
                  for key, first, last in
                  re.findall(r'[A-Z]\w+ \((\d+)\) (\d+)(?:–(\d+))?',
                             DIFFERENCES)}
        with dev_cluster.running('--data versions'):
            self.assertEqual(served_versions(dev_cluster.kafka_bootstrap()),
                             listed)

    def test_the_move_has_the_same_client_settings_in_both_directions(self):
        settings = block(MOVING, 'properties')
        kafka, barnabas = (
            re.findall(rf'^{name}\.((?:consumer|producer)\..*)', settings, re.M)
            for name in ('kafka', 'barnabas'))
        self.assertEqual(kafka, barnabas)
        self.assertIn('consumer.isolation.level=read_committed', kafka)
        self.assertIn('producer.compression.type=zstd', kafka)

    def test_the_check_of_the_move_hides_no_difference(self):
        Path('records.sh').write_text(block(MOVING, 'bash'))
        with dev_cluster.running('--data move'):
            address = dev_cluster.kafka_bootstrap()

            def lines(topic):
                return output('bash', 'records.sh', address, topic).splitlines()

            run('barnabas topic create orders -p 1')
            producer = confluent_kafka.Producer(
                {'bootstrap.servers': address, 'transactional.id': 'move'})
            producer.init_transactions(60)
            producer.begin_transaction()
            now = int(time.time() * 1000)
            sent = [('b\n1', '\0a'), ('a', None), ('', 'NULL'), (None, '')]
            for value, header in sent:
                producer.produce('orders', value, timestamp=now,
                                 headers=[('h', header and header.encode())])
            self.assertEqual(producer.flush(60), 0)
            self.assertIn(f'{address} has an open transaction',
                          ''.join(lines('orders')))
            producer.commit_transaction(60)
            wait_for('the commit',
                     lambda: len(lines('orders')) == len(sent), 60)
            self.assertEqual(
                [json.loads(line) for line in lines('orders')],
                [{'topic': 'orders', 'partition': 0, 'ts': now, 'key': None,
                  'payload': value, 'headers': ['h', header]}
                 for value, header in sent])
            self.assertEqual(lines('no/topic'),
                             [f'{address} could not be read'])

    def test_the_java_program_of_the_page_prints_records(self):
        jars = [installed.clients_jar(), *installed.JARS.glob('slf4j-api-*')]
        printed = Path('printed')
        with dev_cluster.running('--data audit'), printed.open('w') as file:
            run('barnabas topic create groceries -p 3')
            run('barnabas produce groceries -K :', feed='ann:tea\nbob:milk\n')
            Path('Audit.java').write_text(block(PAGE, 'java').replace(
                '127.0.0.1:9092', dev_cluster.kafka_bootstrap()))
            program = subprocess.Popen(java(jars, 'Audit.java'), stdout=file)
            self.addCleanup(program.wait)
            self.addCleanup(program.kill)
            wait_for('both records', lambda: ['milk', 'tea'] == sorted(
                printed.read_text().split()), 120)

    def test_java_connects_with_the_tls_settings_of_the_page(self):
        Path('tls.properties').write_text(
            block(PAGE.split('\n## TLS')[1].split('\n## ')[0], 'properties'))
        with dev_cluster.running('--data kafka-tls --tls'):
            run('barnabas topic create orders')
            run(re.search(r'^    \$ (cat .*)', PAGE, re.M)[1])
            self.assertEqual('orders\n', output(*java(
                installed.JARS.glob('*.jar'), LIST_TOPICS,
                dev_cluster.kafka_bootstrap(), 'tls.properties')))


if __name__ == '__main__':
    installed.skip_unless('java')
    dev_cluster.main()
