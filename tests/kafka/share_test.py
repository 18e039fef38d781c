"""The share consumers of Kafka's clients work on queues."""

import collections
import json
import pathlib

from harness import dev_cluster, rotation
from harness.commands import ask, output, run, wait_for

from kafka import clients, installed
from kafka.fixture import KafkaTest

PASSWORD = 'correct-horse'
DELIVERIES_MAX = 3


def accepted(workers):
    return [each for worker in workers for each in worker.settlements()
            if each['action'] == 'accept']


class ShareTest(KafkaTest):
    """The workers may read the topics and queues that begin with `job`."""

    flags = '--brokers 3 --racks 3 --secure'

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        # Brokers with a sanitizer miss heartbeats, and a new leader refuses the
        # acknowledgements for the former one.
        run('barnabas config set cluster broker.session.timeout.ms=60s')
        cls.tls = f'{cls.data}/dev-tls/user'
        password = clients.new_folder('user') / 'password'
        password.write_text(PASSWORD)
        run(f'barnabas security user create worker --password-file {password}')
        run('barnabas security acl create --allow User:worker --consumer '
            "--topic 'job*' --group 'job*'")
        for client in clients.MAIN:
            clients.command_of(client)

    def create_queue(self, queue, topic):
        """Its leases outlast the test, and it has no back-off."""
        run(f'barnabas queue create {queue} --topic {topic} '
            f'-c share.delivery.count.limit={DELIVERIES_MAX} '
            '-c share.record.lock.duration.ms=1h -c queue.backoff.min.ms=0')

    def store(self, topic, values):
        self.produce_with_grpc([
            clients.Record(topic, value, value, clients.now_ms())
            for value in values])

    def work(self, client, queue, topic, **options):
        return self.enterContext(clients.Worker(
            client, self.bootstrap, queue, [topic], ca=f'{self.tls}/ca.crt',
            mechanism='PLAIN', user='worker', password=PASSWORD, **options))

    def await_end(self, queue):
        """Returns the totals of the queue once nothing is unfinished."""
        def finished():
            partitions = ask(f'queue describe {queue}')['partitions']
            totals = {name: sum(int(each.get(name, 0)) for each in partitions)
                      for name in ('backlog', 'leased', 'delayed', 'dead',
                                   'accepted', 'deadLetters')}
            return not any(map(totals.get, ('backlog', 'leased', 'delayed',
                                            'dead'))) and not any(
                each.get('error') for each in partitions) and totals
        try:
            return wait_for(f'the end of {queue}', finished)
        except AssertionError as error:
            state = run(f'barnabas queue describe {queue} -p -m --records 20',
                        check=False)
            raise AssertionError(
                f'{error}\n{state.stdout}{state.stderr}') from None

    def test_each_client_accepts_releases_and_rejects(self):
        topic = self.create_topic('job-results')
        counts = {'release,accept 1': 2, 'release 2': DELIVERIES_MAX,
                  'reject 3': 1} | {f'accept {i}': 1 for i in range(30)}
        self.store(topic, counts)
        for client in clients.MAIN:
            self.create_queue(f'job-{client}', topic)
        workers = {client: self.work(client, f'job-{client}', topic)
                   for client in clients.MAIN}
        for client, worker in workers.items():
            with self.subTest(client):
                worker.wait_for('all settlements', lambda worker=worker: len(
                    worker.settlements()) >= sum(counts.values()))
                totals = self.await_end(f'job-{client}')
                worker.finish()
                self.assertEqual((31, 2),
                                 (totals['accepted'], totals['deadLetters']))
                self.assertEqual([], worker.events('refused'))
                seen = collections.defaultdict(list)
                for each in worker.events('delivery'):
                    seen[each['value']].append(each['count'])
                self.assertEqual({value: list(range(1, count + 1))
                                  for value, count in counts.items()}, seen)
                letters = self.consume_with_grpc(f'dlq.job-{client}').values()
                self.assertEqual(
                    {'release 2': 'released', 'reject 3': 'rejected'},
                    {each.value: dict(each.headers)['barnabas.dlq.cause']
                     for each in letters})

    def test_the_record_of_a_killed_worker_goes_to_a_native_one(self):
        topic = self.create_topic('job-held', 1)
        self.store(topic, ['hold'])
        for client in rotation.share(clients.MAIN):
            with self.subTest(client):
                self.create_queue(f'job-held-{client}', topic)
                worker = self.work(client, f'job-held-{client}', topic)
                worker.wait_for('the record', lambda worker=worker:
                                worker.events('delivery'))
                worker.process.kill()
                request = json.dumps({'queue': f'job-held-{client}',
                                      'waitMs': 30_000})
                delivery, = json.loads(output(
                    'barnabas', 'rpc', 'Queues/Receive', '-d',
                    request))['deliveries']
                self.assertEqual(2, delivery['deliveryCount'])

    def test_workers_continue_after_a_killed_leader(self):
        topic = self.create_topic('job-failover')
        self.create_queue(topic, topic)
        # At least two workers compete for the records.
        libraries = ['franz-go', *rotation.share(clients.MAIN, shift=1)]
        workers = [self.work(client, topic, topic, records_max=5)
                   for client in libraries]
        values = []

        def store_more(count=60):
            more = [str(len(values) + i) for i in range(count)]
            values.extend(more)
            self.store(topic, more)

        def await_work_of_all(partition):
            """Each worker must accept a record that is stored from now on."""
            first = len(values)

            def has_accepted(worker):
                worker.check()
                return any(int(each['value']) >= first and
                           each['partition'] == partition
                           for each in accepted([worker]))
            wait_for('an acceptance of each worker',
                     lambda: all(map(has_accepted, workers)) or store_more())

        await_work_of_all(0)
        leader = ask(f'topic describe {topic} -p')[
            'partitions'][0]['partition']['leader']
        store_more(300)
        run(f'barnabas dev kill {leader}')
        self.addCleanup(run, f'barnabas dev resume {leader}')
        await_work_of_all(0)
        # When franz-go joins a new coordinator, it discards the records of its
        # open fetches. Their leases end with its sessions.
        for client, worker in zip(libraries, list(workers), strict=True):
            if client == 'franz-go':
                worker.finish()
                workers.append(self.work(client, topic, topic, records_max=5))
        self.assertEqual(len(values), self.await_end(topic)['accepted'])
        # A worker may not have got the answer to an acceptance that was stored.
        deliveries = [each for worker in workers
                      for each in worker.events('delivery')]
        self.assertEqual(set(values), {each['value'] for each in deliveries})
        # A worker may handle a delivery late, so times prove nothing here.
        counts = collections.Counter(
            each['value'] for each in accepted(workers))
        self.assertEqual([], [value for value in counts if counts[value] > 1])

    def test_each_client_reports_a_missing_right(self):
        self.create_topic('job-rights', 1)
        self.create_topic('private', 1)
        run('barnabas security acl create --allow User:worker '
            '--operation describe --topic private')
        refused = [(self.work(client, queue, topic), error)
                   for client in rotation.share(clients.MAIN, shift=2)
                   for queue, topic, error in (
                       ('private', 'job-rights', 'group.?authorization'),
                       ('job-rights', 'private', 'topic.?authorization'))]
        for worker, error in refused:
            self.assertRegex(worker.first_error().lower(), error)
        self.assertNotRegex(run('barnabas queue list').stdout,
                            'private|job-rights')

    def kafka_share_groups(self, *words):
        folder = clients.new_folder('tool')
        tls = pathlib.Path(self.tls)
        (folder / 'user.pem').write_text(
            (tls / 'tls.key').read_text() + (tls / 'tls.crt').read_text())
        (folder / 'settings').write_text(
            'security.protocol=SSL\n'
            f'ssl.truststore.type=PEM\nssl.truststore.location={tls}/ca.crt\n'
            f'ssl.keystore.type=PEM\nssl.keystore.location={folder}/user.pem\n')
        return output(*clients.java(
            f'{installed.TOOL_JARS}/*',
            'org.apache.kafka.tools.consumer.group.ShareGroupCommand',
            '--bootstrap-server', self.bootstrap, '--timeout', '60000',
            '--command-config', folder / 'settings', *words))

    def test_kafkas_tool_resets_and_describes_a_queue(self):
        topic = self.create_topic('job-tool', 1)
        self.store(topic, ['a', 'b', 'c'])
        self.create_queue(topic, topic)
        describe = '--describe', '--group', topic
        self.assertRegex(self.kafka_share_groups(*describe),
                         rf'{topic} +{topic} +0 +0 +3')
        self.kafka_share_groups('--reset-offsets', '--group', topic, '--topic',
                                topic, '--to-latest', '--execute')
        progress, = ask(f'queue describe {topic}')['partitions']
        self.assertEqual(3, int(progress['startOffset']))


if __name__ == '__main__':
    installed.skip_unless('go', 'java')
    dev_cluster.main()
