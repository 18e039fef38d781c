"""Tests topics whose old records are only in the store."""

import concurrent.futures
import json
import unittest

from harness import dev_cluster, rotation
from harness.memory import memory_mib
from kafka import clients
from kafka.answers import messages, wire
from remote import stores
from remote.nodes import EVICTING, TIERED, Nodes

TIME_MS = 1_700_000_000_000


def numbers(first, last):
    return [str(each) for each in range(first, last + 1)]


class SharedCluster(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.store = cls.enterClassContext(stores.chosen())
        cls.nodes = cls.enterClassContext(Nodes(cls.store.section)).begin()

    def evicted(self, topic, flags=''):
        """Creates a topic with the numbers up to 1000, and returns its id."""
        self.nodes.cli(f'topic create {topic} -p 1 {EVICTING} {flags}')
        self.nodes.run(f'seq 1000 | barnabas produce {topic}')
        self.nodes.await_eviction(topic)
        return self.nodes.ask(f'topic describe {topic}')['id']

    def objects(self, topic_id):
        return [each for each in self.store.names() if topic_id in each]


class MainPathTest(SharedCluster):

    def test_twins_give_equal_answers(self):
        nodes = self.nodes
        self.assertEqual(0, nodes.metric(100, 'barnabas_remote'))
        self.assertEqual(set(), self.store.names())
        for topic, flags in (('plain', ''), ('tiered', EVICTING)):
            nodes.cli(f'topic create {topic} -p 1 -c retention.ms=-1 {flags}')
            for turn, codec in enumerate(['none', 'zstd', 'lz4', 'gzip']):
                nodes.cli(
                    f'produce {topic} -f json -z {codec}' +
                    ' --transactional-id a' * (turn == 3),
                    feed=''.join(json.dumps({
                        'key': f'k{i}', 'value': f'{turn}-{i}',
                        'timestampMs': TIME_MS + turn % 3 * 10_000 + i * 100,
                    }) + '\n' for i in range(50)))
                nodes.cli(f'partition move {topic}:0 --replicas ' + (
                    '100,101' if turn % 2 else '102,101'))
                nodes.wait_for('the move', lambda topic=topic: len(
                    nodes.partitions(topic)[0]['partition']['replicas']) == 2)
        nodes.await_eviction('tiered')
        for topic in ('plain', 'tiered'):
            nodes.cli(f'topic trim {topic} --to 7 --yes')
        at = '@2023-11-14T22:13:3'
        for line in (
                f'barnabas consume $T -o {at}1Z -e',
                f'barnabas topic offsets $T -o {at}2Z | cut -c 8- | xargs',
                "barnabas consume $T -o start -e -f '%o %k %v\\n'",
                "kcat -C -t $T -e -f '%o %k %s %T\\n'",
                f'kcat -C -t $T -e -o s@{TIME_MS + 21_050}',
                'kcat -C -t $T -e -o -60',
                'barnabas sql "SELECT count(*), sum(_offset) FROM $T"',
                'barnabas consume $T -g g-$T --from-beginning -e',
                f'barnabas group seek g-$T --to {at}3Z --yes >&2 && '
                'barnabas consume $T -g g-$T -e',
                'barnabas queue create q-$T --topic $T >&2 && '
                f'barnabas queue reset q-$T --to {at}9Z --yes >&2 && '
                'barnabas queue work q-$T -e -- cat'):
            with self.subTest(line):
                plain, tiered = (nodes.run(f'T={topic}; {line}').stdout
                                 for topic in ('plain', 'tiered'))
                self.assertTrue(plain)
                self.assertEqual(plain, tiered)
        for words in ('remote check', 'remote verify', 'remote points',
                      'partition verify tiered'):
            nodes.cli(words)
        nodes.await_health()
        nodes.stop(100)
        nodes.cli(f'storage verify {nodes.data(100)}')


@rotation.one_of('test_losing_all_replicas_keeps_the_uploaded_records',
                 'test_many_readers_stay_within_the_cache')
class FaultsTest(SharedCluster):

    def test_a_formerly_compacted_topic_is_uploaded(self):
        nodes = self.nodes
        nodes.cli('topic create former -p 1 -c cleanup.policy=compact')
        nodes.cli('produce former -K :', feed='a:1\nb:2\na:3\n')
        nodes.cli('topic compact former --wait')
        nodes.cli(f'topic alter former -c cleanup.policy=delete {EVICTING} -y')
        nodes.await_eviction('former')
        self.assertEqual(['2', '3'], nodes.lines('former'))

    def test_a_failed_copy_of_the_manifest_is_repeated(self):
        nodes = self.nodes
        nodes.cli(f'topic create copied -p 1 {EVICTING}')
        folder = nodes.data(100) / (
            nodes.ask('topic describe copied')['id'] + '-0')
        nodes.wait_for('the log', (folder / 'durable-point').exists)
        (folder / 'remote-manifest.tmp').mkdir()
        nodes.cli('produce copied', feed='1\n')
        nodes.wait_for('the failure', lambda: 'remote-manifest.tmp' in (
            nodes.folder / '100.log').read_text())
        (folder / 'remote-manifest.tmp').rmdir()
        nodes.wait_for('the copy', (folder / 'remote-manifest').exists)

    def test_a_trim_reaches_followers_that_have_evicted_less(self):
        nodes = self.nodes
        nodes.cli(f'topic create uneven -p 1 -r 1 {EVICTING} -c segment.ms=1s')

        # No backfill copies records whose timestamps lie in the future.
        def produce(first, last):
            nodes.cli('produce uneven -f json', feed='\n'.join(json.dumps({
                'value': each, 'timestampMs': clients.now_ms() + 1_800_000})
                for each in numbers(first, last)))

        produce(1, 3)
        nodes.await_eviction('uneven')
        nodes.cli('topic alter uneven -c local.retention.ms=1d --yes')
        produce(4, 9)
        nodes.wait_for('a chunk', lambda: '9' == nodes.partitions(
            'uneven')[0].get('remoteEnd'))
        old = nodes.partitions('uneven')[0]['partition']['leader']
        new = 100 + (old == 100)
        nodes.cli(f'partition move uneven:0 --replicas {new},{old}')
        nodes.wait_for('the new leader', lambda: nodes.run(
            f'barnabas partition transfer-leader uneven:0 --to {new}',
            check=False) and
            nodes.partitions('uneven')[0].get('localStart') == '9')
        self.assertEqual(0, nodes.local_bytes(new, 'uneven'))
        nodes.cli('topic trim uneven --to 7 --yes')
        self.assertEqual(['8', '9'], nodes.lines('uneven'))
        nodes.cli('topic delete uneven --yes')

    def test_an_outage_stops_only_the_reads_of_evicted_records(self):
        nodes = self.nodes
        self.evicted('outage')
        self.store.kill()
        try:
            readers = [self.enterContext(clients.Process('reader', words))
                       for words in (
                ['barnabas', '-b', nodes.bootstrap(), 'consume', 'outage',
                 '-o', 'start', '-f', '{"event": "r", "value": "%v"}\\n'],
                ['kcat', '-b', nodes.bootstrap('kafka'), '-CuE', '-t', 'outage',
                 '-f', '{"event": "r", "value": "%s"}\\n'])]
            nodes.run('seq 1001 1100 | barnabas produce outage')
            nodes.await_finding('REMOTE_UNAVAILABLE')
            nodes.destroy(101)
            nodes.start(101)
            nodes.wait_for('the repair', lambda: (
                nodes.local_bytes(101, 'outage') and
                len(nodes.partitions('outage')[0]['partition']['isr']) == 3))
            self.assertEqual(numbers(1001, 1100),
                             nodes.cli('consume outage -o 1000 -e').split())
            nodes.wait_for('a message', lambda: 'outage' in readers[0].log())
            self.assertRegex(nodes.cli(
                "sql 'SELECT sum(_offset) FROM outage' --timeout 6s 2>&1",
                check=False), '(?s)still waiting.*REMOTE_UNAVAILABLE')
            self.assertEqual([[], []], [each.events() for each in readers])
        finally:
            self.store.restart()
        for each in readers:
            each.wait_for('all records',
                          lambda each=each: len(each.events()) >= 1100, 120)
            self.assertEqual(numbers(1, 1100),
                             [event['value'] for event in each.events()])
        nodes.await_eviction('outage')
        nodes.await_health()

    def test_damage_is_an_error_and_no_gap(self):
        nodes = self.nodes
        name = max(self.objects(self.evicted('damage')),
                   key=lambda each: len(self.store.get(each)))
        chunk = self.store.get(name)
        self.store.put(name, chunk[:99] + bytes([chunk[99] ^ 1]) + chunk[100:])
        done = nodes.run('barnabas consume damage -o start -e', check=False)
        self.assertIn(name, done.stderr)
        self.assertEqual(numbers(1, len(done.stdout.split())),
                         done.stdout.split())
        nodes.cli('produce damage', feed='1001\n')
        self.assertEqual('1001', nodes.cli(
            'consume damage -o start -e --skip-damaged', check=False)[-5:-1])
        nodes.cli('queue create patient --topic damage')
        nodes.cli('queue receive patient --timeout 2s', check=False)
        nodes.await_point()
        self.store.delete(name)
        done = nodes.run('barnabas remote verify', check=False)
        self.assertEqual(1, done.returncode)
        self.assertIn(name, done.stdout + done.stderr)
        nodes.await_finding('REMOTE_DAMAGED.*topic damage')
        self.store.put(name, chunk)
        nodes.await_health()
        # Readers get the error of the queue's last download for a second.
        nodes.wait_for('the records', lambda: numbers(1, 1001) == nodes.cli(
            'consume damage -o start -e', check=False).split())
        self.assertEqual([], nodes.lines('dlq.patient'))
        nodes.cli('queue delete patient --yes')

    def test_kafka_lists_the_ends_of_both_tiers(self):
        self.evicted('ends')
        leader = self.nodes.partitions('ends')[0]['partition']['leader']
        with wire.Connection(self.nodes.address(leader, 'kafka')) as kafka:
            # The start, the local start, the last upload and the next one.
            found = [kafka.call('ListOffsets', **messages.list_offsets(
                (messages.Topic('ends'), 0, time))).topics[0].partitions[0]
                for time in (-2, -4, -5, -6)]
        self.assertEqual([0, 1000, 999, 1000], [each.offset for each in found])

    def test_calls_with_a_time_wait_for_their_download(self):
        # Each broker leads a partition, so the coordinator also asks itself.
        self.nodes.cli(f'topic create times -p 3 {EVICTING}')
        for partition in range(3):
            self.nodes.cli(f'produce times -p {partition}', feed='1\n')
        self.nodes.await_eviction('times')
        for words in ('group seek timed -t times --to @2020-01-01T00:00:00Z',
                      'topic trim times --to @2021-01-01T00:00:00Z'):
            self.nodes.cli(f'{words} --yes')
        self.assertEqual(
            ['1'] * 3, self.nodes.cli('consume times -g timed -e').split())

    def test_a_seek_to_a_time_waits_for_a_slow_store(self):
        names = self.objects(self.evicted('slow'))
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            with self.store.hanging(names):
                seek = pool.submit(
                    self.nodes.cli,
                    'group seek slow -t slow --to @2020-01-01T00:00:00Z --yes')
                # The store needs this time for its answer.
                concurrent.futures.wait([seek], timeout=4)
            seek.result()

    def test_a_poll_of_a_hanging_store_is_not_empty(self):
        names = self.objects(self.evicted('hanging'))
        poll = ("""rpc Poll -d '{"topic": {"name": "hanging"}, "partitions": """
                """[{"begin": {"start": true}}]}' 2>&1""")
        with self.store.hanging(names):
            self.assertIn('being downloaded', self.nodes.cli(poll, check=False))
            for words in ('consume hanging -o start',
                          'consume hanging -o @2020-01-01T00:00:00Z',
                          'topic trim hanging --to @2020-01-01T00:00:00Z -y'):
                self.assertIn('being downloaded', self.nodes.cli(
                    f'{words} --timeout 2s 2>&1', check=False), words)
        self.nodes.wait_for('records', lambda: '"records"' in self.nodes.cli(
            poll, check=False))

    def test_replicas_upload_lost_objects_again(self):
        nodes = self.nodes
        nodes.cli(f'topic create again -p 1 {TIERED} -c segment.ms=1s')
        for end in ('10', '20'):
            nodes.run('seq 9 | barnabas produce again --transactional-id again')
            nodes.wait_for('a chunk', lambda end=end: end == nodes.partitions(
                'again')[0].get('remoteEnd'))
        nodes.await_point()
        for name in self.objects(nodes.ask('topic describe again')['id']):
            self.store.delete(name)
        nodes.wait_for('the repair', lambda: 0 == nodes.run(
            'barnabas remote verify', check=False).returncode)
        nodes.cli(f'topic alter again {EVICTING} --yes')
        nodes.await_eviction('again')
        self.assertEqual(2 * numbers(1, 9), nodes.lines('again'))

    def test_local_limits_need_no_other_setting(self):
        nodes = self.nodes
        nodes.cli(f'topic create ahead -p 1 {EVICTING}')
        nodes.cli('produce ahead -f json', feed=json.dumps({
            'value': 'a', 'timestampMs': clients.now_ms() + 3_000_000}))
        nodes.cli(f'topic create sized -p 1 {TIERED} '
                  '-c local.retention.bytes=1MiB')
        nodes.cli('bench produce sized --size 10000 --records 600')
        nodes.await_eviction('ahead')
        nodes.wait_for('the eviction',
                       lambda: nodes.local_bytes(100, 'sized') < 3 << 20)

    def test_losing_all_replicas_keeps_the_uploaded_records(self):
        nodes = self.nodes
        self.evicted('lost', '-r 2')
        replicas = nodes.partitions('lost')[0]['partition']['replicas']
        nodes.destroy(*replicas)
        [other] = set(nodes.brokers) - set(replicas)
        nodes.await_finding('(?s)BROKER_FENCED.*BROKER_FENCED')
        nodes.cli(f'partition move lost:0 --replicas {other}')
        nodes.wait_for('a leader', lambda: nodes.run(
            'barnabas partition elect lost:0 --unclean --yes --timeout 3s; '
            'barnabas topic offsets lost --timeout 3s',
            check=False).returncode == 0)
        for node in replicas:
            nodes.start(node)
        nodes.cli('produce lost', feed='1001\n')
        self.assertEqual(numbers(1, 1001), nodes.lines('lost'))
        nodes.cli('cluster confirm-loss --all --yes')

    def test_an_accepted_loss_hides_no_uploaded_records(self):
        nodes = self.nodes
        nodes.cli(f'topic create gap -p 1 -r 1 {TIERED} -c segment.ms=1s')
        node = nodes.partitions('gap')[0]['partition']['leader']
        folder = nodes.data(node) / (
            nodes.ask('topic describe gap')['id'] + '-0')
        for end in ('1', '2'):
            nodes.cli('produce gap', feed=f'{end}\n')
            nodes.wait_for('a chunk', lambda end=end: end == nodes.partitions(
                'gap')[0].get('remoteEnd'))
        nodes.stop(node)
        min(folder.glob('*.log')).unlink()
        (nodes.data(node) / 'cluster-metadata').unlink()
        refused = nodes.run(f'barnabas partition accept-loss {folder} --yes',
                            check=False)
        nodes.start(node)
        self.assertIn('--unclean', refused.stderr)
        nodes.wait_for('a leader', lambda: nodes.run(
            'barnabas partition elect gap:0 --unclean --yes --timeout 3s; '
            'barnabas topic offsets gap --timeout 3s',
            check=False).returncode == 0)
        self.assertEqual(['1', '2'], nodes.lines('gap'))
        nodes.cli('cluster confirm-loss --all --yes')
        nodes.cli('topic delete gap --yes')

    def test_many_readers_stay_within_the_cache(self):
        nodes = self.nodes
        nodes.cli(f'topic create wide -p 1 -r 1 {EVICTING} -c flush=os')
        nodes.cli('bench produce wide --size 10000 --records 24000')
        leader = nodes.partitions('wide')[0]['partition']['leader']
        nodes.cli(f'config set broker/{leader} remote.cache.bytes=16MiB')
        nodes.await_eviction('wide')
        nodes.stop(leader)
        nodes.start(leader)
        nodes.await_health()
        with concurrent.futures.ThreadPoolExecutor(24) as pool:
            read = pool.map(lambda first: nodes.run(
                f"kcat -C -t wide -o {first} -c 1000 -f '%o ' "
                '-X queued.max.messages.kbytes=2000').stdout,
                range(0, 24000, 1000))
        self.assertEqual(numbers(0, 23999), ''.join(read).split())
        self.assertLessEqual(
            nodes.metric(leader, 'barnabas_remote_cache_bytes'), 16 << 20)
        self.assertLess(memory_mib(nodes.processes[leader].pid, 'VmHWM'), 200)

    def test_retention_covers_both_tiers(self):
        nodes = self.nodes
        chunks = set(self.objects(self.evicted('expiring')))
        nodes.cli('config set cluster remote.restore.window.ms=1s')
        nodes.cli('topic alter expiring -c retention.ms=1s --yes')
        nodes.wait_for('the sweep', lambda: not chunks & self.store.names())
        nodes.cli('topic alter expiring -c retention.ms=1d')
        nodes.cli('produce expiring', feed='new\n')
        nodes.await_eviction('expiring')
        self.assertEqual(['1000'], nodes.lines('expiring', "-f '%o '"))

    def test_settings_cannot_drop_the_history_by_accident(self):
        nodes = self.nodes
        topic_id = self.evicted('kept')
        # The end of tiering keeps the records that any replica has.
        nodes.await_empty_disks('kept')
        for setting, message in (
                ('remote.storage.enable=false', 'delete.on.disable'),
                ('cleanup.policy=compact', 'cannot become compacted')):
            self.assertIn(message, nodes.cli(
                f'topic alter kept -c {setting} --yes 2>&1', check=False))
        nodes.cli('topic alter kept -c remote.log.copy.disable=true')
        nodes.cli('produce kept', feed='1001\n')
        self.assertEqual(numbers(1, 1001), nodes.lines('kept'))
        nodes.cli('config set cluster remote.restore.window.ms=1s')
        self.assertIn('deletes up to 1,000 of 1,001', nodes.cli(
            'topic alter kept -c remote.storage.enable=false '
            '-c remote.log.delete.on.disable=true --yes 2>&1'))
        nodes.wait_for('the sweep', lambda: not self.objects(topic_id))
        self.assertEqual(['1001'], nodes.lines('kept'))

    def test_the_store_is_empty_without_topics(self):
        nodes = self.nodes
        self.evicted('last')
        nodes.cli(f'topic create keys {EVICTING} -c cleanup.policy=compact')
        nodes.cli('produce keys -K : --transactional-id a', feed='a:b\n')
        nodes.await_point()
        nodes.cli('config set cluster remote.restore.window.ms=1s')
        nodes.cli('topic delete --yes $(barnabas topic list -o name)')
        nodes.wait_for('the sweep', lambda: sorted(
            each.split('/')[0] for each in self.store.names()
            if '/' in each) == ['claims', 'floors', 'points'])

    def test_a_limited_repair_runs_once_and_follows_a_higher_limit(self):
        store = self.enterContext(stores.chosen())
        nodes = self.enterContext(Nodes(store.section, brokers=1)).begin()
        nodes.cli(f'topic create slow -p 1 {TIERED} -c segment.ms=1s')
        nodes.run('seq 1000 | barnabas produce slow')
        nodes.wait_for('a chunk', lambda: '1000' == nodes.partitions(
            'slow')[0].get('remoteEnd'))
        nodes.await_point()
        limit = 'config set cluster remote.upload.max.bytes.per.second'
        nodes.cli(f'{limit}=1')
        topic_id = nodes.ask('topic describe slow')['id']
        for name in store.names():
            if topic_id in name:
                store.delete(name)

        def is_whole():
            return nodes.run('barnabas remote verify',
                             check=False).returncode == 0

        nodes.wait_for('a second request', lambda: not is_whole() and
                       'an earlier repair still runs' in nodes.logs())
        nodes.cli(f'{limit}=1MiB')
        nodes.wait_for('the repair', is_whole)

    def test_a_lost_store_is_replaced_only_on_request(self):
        url = self.store.section['url']
        nodes = self.enterContext(Nodes(
            self.store.section | {'url': url + '1'}, brokers=1)).begin()
        nodes.cli('config set cluster remote.storage.enable=true segment.ms=1s')
        nodes.run('seq 9 | barnabas produce a')
        nodes.wait_for('a chunk',
                       lambda: 'remoteEnd' in nodes.partitions('a')[0])
        nodes.await_point()
        nodes.section['url'] = url + '2'
        nodes.stop(100)
        nodes.start(100)
        nodes.await_finding('REMOTE_UNAVAILABLE')
        self.assertIn('(1 left)',
                      nodes.cli('remote check 2>&1', check=False))
        nodes.cli('config set cluster remote.storage.enable=false '
                  'remote.log.delete.on.disable=true --yes')
        nodes.wait_for('the check', lambda: 'OK' in nodes.cli(
            'remote check --columns STATUS', check=False))
        nodes.cli('config set cluster remote.storage.enable=true')
        nodes.await_point()
        nodes.destroy()
        nodes.start_all()
        nodes.restore()
        self.assertEqual(numbers(1, 9), nodes.lines('a'))

    def test_wrong_stores_are_named(self):
        self.evicted('owned')
        wrong = self.nodes.folder / 'wrong-keys'
        wrong.write_text('aws_access_key_id = a\naws_secret_access_key = b\n')
        cases = [({}, 'belongs to cluster'),
                 ({'url': f'{wrong}/below'}, 'wrong-keys')]
        if 'endpoint' in self.store.section:
            cases[1:] = [
                ({'endpoint': f'http://127.0.0.1:{self.store.port + 99}'},
                 '(?i)connect'),
                ({'credentials': f'file:{wrong}'}, '(?i)key')]
            # SeaweedFS creates a bucket at an administrator's first write.
            if stores.s3_server.PROGRAM.name != 'weed':
                cases.append(({'url': 's3://absent'}, '(?i)bucket'))
        for change, pattern in cases:
            with self.subTest(change), Nodes(self.store.section | change,
                                             brokers=1) as other:
                done = other.begin().run('barnabas remote check', check=False)
                self.assertRegex(done.stderr, pattern)
                print(done.stderr)


if __name__ == '__main__':
    dev_cluster.main()
