"""Tests damaged logs with a controller and three brokers."""

import base64
import fcntl
import functools
import json
import pathlib
import shutil
import signal
import struct
import subprocess
import sys
import unittest

from harness import commands, dev_cluster, rotation
from harness.commands import ask, run, wait_for
from harness.sql_topics import produce_malformed

PATIENCE_S = 60
RECORDS = 500
BATCH = 100
VALUES = [f'{number:0200}' for number in range(RECORDS)]
# Positions in a batch.
MAGIC, CHECKSUM, CHECKED, VALUE = 16, 17, 21, 100
PYTHON_CONSUMER = '''
import sys
from barnabas import Consumer
with Consumer(sys.argv[1], sys.argv[2], group='python') as consumer:
    for record in consumer.records(limit=int(sys.argv[3]), timeout=60):
        print(record.value.decode())
'''


def setUpModule():
    commands.prepare(PROGRAMS)
    dev_cluster.start('--brokers 3 --racks 3 --data $HOME/cluster')
    unittest.addModuleCleanup(run, 'barnabas dev stop')


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
    return crc ^ 0xffffffff


def broker(number):
    return next(one for one in ask('broker list')['brokers']
                if one['id'] == number)


@functools.cache
def address_of(number):
    return next(f'{one["host"]}:{one["port"]}'
                for one in broker(number)['endpoints']
                if one['listener'] == 'client')


def call(address, method, request):
    return run(f"barnabas rpc {method} -b {address} -d '{json.dumps(request)}'",
               check=False).stdout


@rotation.one_of('test_a_damaged_header_ends_no_consumer',
                 'test_the_python_consumer_gets_every_record',
                 'test_a_reader_at_a_follower_continues_at_the_leader')
class DamageTest(unittest.TestCase):

    def create(self, replicas=(100, 101, 102), settings=''):
        self.topic = self.id().rsplit('.', 1)[1]
        created = ask(f'topic create {self.topic} --replica-assignment '
                      f'<(echo {json.dumps([list(replicas)])}) '
                      f'-c segment.bytes=65536 {settings}')
        self.folder = created['results'][0]['id'] + '-0'
        self.addCleanup(run, f'barnabas topic delete {self.topic} --yes')
        wait_for('all replicas are open', lambda: self.verify()[0] == 0,
                 PATIENCE_S)

    def fill(self, replicas=(100, 101, 102)):
        self.create(replicas)
        self.produce(address_of(replicas[0]))

    def produce(self, leader):
        before = self.stored()
        # Each call stores exactly one batch.
        for first in range(0, RECORDS, BATCH):
            records = [{'value': base64.b64encode(value.encode()).decode()}
                       for value in VALUES[first:first + BATCH]]
            batch = {'topic': {'name': self.topic}, 'partition': 0,
                     'structured': {'records': records}}
            call(leader, 'Produce', {'batches': [batch]})
        self.assertEqual(before + RECORDS, self.stored())

    def data_of(self, number):
        return pathlib.Path.home() / f'cluster/broker-{number}/data'

    def segment_of(self, number):
        return self.data_of(number) / self.folder / f'{0:020}.log'

    def flip(self, number, byte=VALUE, reseal=False):
        """Changes one bit in the second batch of a replica."""
        with self.segment_of(number).open('r+b') as file:
            stored = bytearray(file.read())
            begin = 12 + struct.unpack_from('>i', stored, 8)[0]
            end = begin + 12 + struct.unpack_from('>i', stored, begin + 8)[0]
            stored[begin + byte] ^= 1
            if reseal:
                struct.pack_into('>I', stored, begin + CHECKSUM,
                                 crc32c(stored[begin + CHECKED:end]))
            file.seek(begin)
            file.write(stored[begin:end])

    def consume(self, flags):
        return run(f'barnabas consume {self.topic} -e {flags}', check=False)

    def assert_reads_all(self, flags):
        done = self.consume(flags)
        self.assertEqual(0, done.returncode, done.stderr)
        self.assertEqual(VALUES, done.stdout.split())

    def verify(self):
        """Returns the exit code, and the result of each broker."""
        done = run(f'barnabas partition verify {self.topic} -o json',
                   check=False)
        return done.returncode, {one['brokerId']: one for one in
                                 json.loads(done.stdout)['replicas']}

    def in_sync(self):
        return ask(f'partition list {self.topic}')['partitions'][0]['isr']

    def assert_repaired(self, number):
        wait_for('the log is set aside', lambda: list(
            self.data_of(number).glob(f'set-aside/{self.folder}*')), PATIENCE_S)
        wait_for('the replica is in sync', lambda: number in self.in_sync(),
                 PATIENCE_S)
        code, replicas = self.verify()
        self.assertEqual(0, code, replicas)

    def start(self, command):
        process = self.enterContext(subprocess.Popen(
            command.split(), stdout=subprocess.PIPE, stderr=subprocess.PIPE,
            text=True))
        self.addCleanup(process.kill)
        return process

    def stored(self):
        done = run(f'barnabas topic offsets {self.topic} --output json')
        return int(json.loads(done.stdout)['partitions'][0]['highWatermark'])

    def test_verify_names_malformed_batches_and_repairs_nothing(self):
        self.fill()
        produce_malformed(self.topic)
        code, replicas = self.verify()
        self.assertEqual(1, code)
        self.assertEqual(['MALFORMED'] * 3,
                         [one['status'] for one in replicas.values()])
        self.assertIn('offsets 500 to 501', replicas[100]['message'])
        self.assertEqual(3, len(self.in_sync()))

    def test_verify_tells_what_a_copy_needs_from_its_journal(self):
        self.create([100])
        run(f'seq 3 | barnabas produce {self.topic}')
        data, copy = self.data_of(100), pathlib.Path.home() / 'copy'
        shutil.copytree(data / self.folder, copy / self.folder)
        for name in ('identity', 'journal', 'journal-salt'):
            shutil.copy(data / name, copy)
        # A power cut may leave the segment empty.
        (copy / self.folder / f'{0:020}.log').write_bytes(b'')
        self.assertRegex(run(f'barnabas storage verify {copy}').stdout,
                         'UNREPLAYED .* offsets 0 to 2')
        (copy / 'journal').unlink()
        done = run(f'barnabas storage verify {copy}', check=False)
        self.assertNotEqual(0, done.returncode)
        self.assertIn('journal is missing', done.stderr)

    def test_verify_omits_a_replica_that_is_removed_meanwhile(self):
        self.fill([100])
        copy = pathlib.Path.home() / 'leaving' / self.folder
        shutil.copytree(self.segment_of(100).parent, copy)
        # A lease stops the command when it opens the first segment.
        with (copy / f'{0:020}.log').open('r+b') as file:
            fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)
            fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            verify = self.start(f'barnabas storage verify {copy.parent}')
            wait_for('the command opens the segment', lambda: fcntl.fcntl(
                file, fcntl.F_GETLEASE) != fcntl.F_WRLCK)
            shutil.rmtree(copy)
        output, errors = verify.communicate()
        self.assertEqual(0, verify.returncode, errors)
        self.assertNotIn(self.folder, output)

    def test_a_group_gets_every_record_under_load(self):
        self.create()
        bench = self.start(f'barnabas bench produce {self.topic} --verify '
                           '--rate 500 --size 200 --duration 5m')
        wait_for('a closed segment', lambda: self.stored() > 500, PATIENCE_S)
        self.flip(100)
        first = self.consume('-g billing -f "%o\\n"')
        self.assertEqual(0, first.returncode, first.stderr)
        self.assert_repaired(100)
        bench.send_signal(signal.SIGINT)
        output = bench.communicate(timeout=PATIENCE_S)
        self.assertEqual(0, bench.returncode, output)
        offsets = first.stdout + self.consume('-g billing -f "%o\\n"').stdout
        self.assertEqual(list(range(self.stored())),
                         [int(one) for one in offsets.split()])

    def test_a_damaged_header_ends_no_consumer(self):
        self.fill()
        self.flip(100, MAGIC)
        self.assert_reads_all('-o start')
        self.assert_repaired(100)

    def test_the_python_consumer_gets_every_record(self):
        self.fill()
        self.flip(100)
        output = subprocess.run(
            ['/usr/bin/python3', '-sBc', PYTHON_CONSUMER, address_of(102),
             self.topic, str(RECORDS)], stdout=subprocess.PIPE, text=True,
            timeout=2 * PATIENCE_S, check=True).stdout
        self.assertEqual(VALUES, output.split())
        self.assert_repaired(100)

    def test_a_reader_at_a_follower_continues_at_the_leader(self):
        self.fill()
        self.flip(101)
        self.assert_reads_all(f'-o start --rack {broker(101)["rack"]}')
        self.assert_repaired(101)

    def test_poll_is_told_to_try_again(self):
        self.fill()
        self.flip(100)
        request = {'topic': {'name': self.topic}, 'begin': {'offset': BATCH},
                   'routing': 'ROUTING_LEADER_ONLY'}
        self.assertIn('LEADER_NOT_AVAILABLE',
                      call(address_of(100), 'Poll', request))
        self.assert_repaired(100)

    def test_a_relayed_poll_continues_at_another_replica(self):
        self.fill()
        self.flip(100)
        request = {'topic': {'name': self.topic}, 'begin': {'offset': BATCH}}
        self.assertIn(f'"offset": "{BATCH}"',
                      call(address_of(100), 'Poll', request))
        self.assert_repaired(100)

    def test_a_consumer_waits_for_the_replica_that_is_down(self):
        self.fill((100, 101))
        run('barnabas dev kill 101')
        try:
            wait_for('one replica', lambda: self.in_sync() == [100], PATIENCE_S)
            self.flip(100)
            consumer = self.start(f'barnabas consume {self.topic} -o start '
                                  f'-n {RECORDS} --skip-damaged --timeout 60s')
            self.assertTrue(any('waits for the replica on broker 101' in line
                                for line in consumer.stderr))
        finally:
            run('barnabas dev resume 101')
        output = consumer.communicate(timeout=PATIENCE_S)[0]
        self.assertEqual((0, VALUES), (consumer.returncode, output.split()))
        self.assert_repaired(100)

    def test_an_unclean_election_waits_for_a_follower_that_hangs(self):
        def prints(command, text):
            wait_for(text, lambda: text in run(
                f'barnabas {command} -b {address_of(100)}', check=False).stdout,
                PATIENCE_S)

        self.create((100, 101), '-c min.insync.replicas=1')
        run('barnabas dev kill 101')
        try:
            wait_for('one replica', lambda: self.in_sync() == [100], PATIENCE_S)
            self.produce(address_of(100))
            self.flip(100)
        finally:
            run('barnabas dev resume 101')
        elect = f'partition elect {self.topic}:0 --unclean'
        prints('cluster health', elect)
        # The paused follower is not fenced during the test.
        run('barnabas config set cluster broker.session.timeout.ms=60s')
        self.addCleanup(
            run, 'barnabas config unset cluster broker.session.timeout.ms')
        run('barnabas dev kill 101 --pause')
        try:
            prints(elect + ' --yes', 'gives up')
            prints('cluster health', 'wait for broker 101, which may have')
        finally:
            run('barnabas dev resume 101')
        wait_for('the repair', lambda: self.verify()[0] == 0, PATIENCE_S)
        self.assertEqual(VALUES[:BATCH] + VALUES[2 * BATCH:],
                         self.consume('-o start').stdout.split())
        run(f"barnabas cluster confirm-loss 'topic {self.topic}' --yes")

    def test_the_only_copy_is_skipped_only_on_request(self):
        self.fill((102,))
        self.flip(102)
        stopped = self.consume('-g only')
        self.assertEqual((1, VALUES[:BATCH]),
                         (stopped.returncode, stopped.stdout.split()))
        self.assertIn('--skip-damaged', stopped.stderr)
        self.assertEqual('', self.consume('-g only').stdout)
        skipped = self.consume('-g only --skip-damaged')
        self.assertEqual((1, VALUES[2 * BATCH:]),
                         (skipped.returncode, skipped.stdout.split()))
        self.assertIn('offsets 100 to 199 are damaged', skipped.stderr)

    def test_health_names_damage_until_it_is_trimmed(self):
        def is_named():
            health = run('barnabas cluster health', check=False).stdout
            return 'LOG_DAMAGED' in health and self.topic in health

        def restart():
            run('barnabas dev kill 102; barnabas dev resume 102')

        self.fill((102,))
        self.flip(102)
        self.assertEqual(1, self.verify()[0])
        wait_for('the finding', is_named, PATIENCE_S)
        marker = self.segment_of(102).with_name('verified')
        wait_for('the damage is remembered', marker.exists, PATIENCE_S)
        restart()
        wait_for('the finding after a restart', is_named, PATIENCE_S)
        run(f'barnabas topic trim {self.topic} --to {2 * BATCH} --yes')
        restart()
        run('barnabas cluster health --exit-when-healthy')
        self.assertEqual(0, self.verify()[0])

    def test_the_only_copy_opens_after_its_loss_is_accepted(self):
        self.fill((102,))
        segment = self.segment_of(102)
        accept = f'barnabas partition accept-loss {segment.parent} --yes'
        self.assertIn('DIRECTORY_LOCKED', run(accept, check=False).stderr)
        run('barnabas dev kill 102')
        try:
            self.assertIn('has its first', run(accept, check=False).stderr)
            segment.unlink()
            self.assertIn('a mirror of this cluster keeps its copy',
                          run(accept + ' --dry-run -q').stderr)
            self.assertIn('offsets 0 to 299 are given up', run(accept).stdout)
        finally:
            run('barnabas dev resume 102')
        run('barnabas cluster health --exit-when-healthy')
        self.assertEqual(VALUES[300:], self.consume('-o start').stdout.split())

    def test_a_loss_is_accepted_while_it_contains_the_durable_point(self):
        self.fill((102,))
        segment = self.segment_of(102)
        run('barnabas dev kill 102')
        try:
            # A crash soon after the end of the first segment leaves this point.
            file = segment.with_name('durable-point')
            point = bytearray(file.read_bytes())
            for slot in (0, 512):
                struct.pack_into('>qqi', point, slot + 16, 300, 0,
                                 segment.stat().st_size)
                struct.pack_into('>I', point, slot + 4,
                                 crc32c(point[slot + 8:slot + 68]))
            file.write_bytes(point)
            segment.unlink()
            run(f'barnabas partition accept-loss {segment.parent} --yes')
        finally:
            run('barnabas dev resume 102')
        run('barnabas cluster health --exit-when-healthy')
        self.assertEqual(VALUES[300:], self.consume('-o start').stdout.split())

    def test_health_names_the_ways_out_for_a_log_that_cannot_be_opened(self):
        self.fill((102,))
        folder = self.segment_of(102).parent
        run('barnabas dev kill 102')
        sorted(folder.glob('*.log'))[1].unlink()
        run('barnabas dev resume 102')
        elect = f'barnabas partition elect {self.topic}:0 --unclean'
        health = run('barnabas cluster health', check=False).stdout
        self.assertIn(f'storage verify {folder.parent}', health)
        self.assertIn(elect, health)
        self.assertIn('all records are given up', run(elect + ' --yes').stdout)
        run(f'echo again | barnabas produce {self.topic}')
        kept = self.consume('-o start --skip-damaged').stdout.split()
        self.assertEqual(VALUES[:300] + ['again'], kept)

    def test_a_lost_first_segment_returns_from_a_log_that_does_not_open(self):
        self.create((100, 101), '-c min.insync.replicas=1')
        self.produce(address_of(100))
        run('barnabas dev kill 101')
        try:
            wait_for('one replica', lambda: self.in_sync() == [100], PATIENCE_S)
            run('barnabas dev kill 100')
            self.segment_of(100).unlink()
            max(self.segment_of(101).parent.glob('*.log')).unlink()
            run('barnabas dev resume 100')
        finally:
            run('barnabas dev resume 101')
        run(f'barnabas partition elect {self.topic}:0 --unclean --yes')
        wait_for('the repair', lambda: self.verify()[0] == 0, PATIENCE_S)
        self.assert_reads_all('-o start')
        run(f"barnabas cluster confirm-loss 'topic {self.topic}' --yes")

    def test_a_log_that_does_not_open_and_a_short_one_keep_all_they_have(self):
        self.create((100, 101), '-c min.insync.replicas=1')
        run(f'echo first | barnabas produce {self.topic}')
        run('barnabas dev kill 101')
        try:
            wait_for('one replica', lambda: self.in_sync() == [100], PATIENCE_S)
            self.produce(address_of(100))
            run('barnabas dev kill 100')
            self.segment_of(100).unlink()
            run('barnabas dev resume 100')
        finally:
            run('barnabas dev resume 101')
        elect = f'barnabas partition elect {self.topic}:0 --unclean'
        wait_for('the advice', lambda: elect in run(
            'barnabas cluster health', check=False).stdout, PATIENCE_S)
        run(elect + ' --yes')
        wait_for('the repair', lambda: self.verify()[0] == 0, PATIENCE_S)
        self.assertEqual(['first'] + VALUES[300:],
                         self.consume('-o start').stdout.split())
        run(f"barnabas cluster confirm-loss 'topic {self.topic}' --yes")

    def test_no_loss_is_accepted_while_other_replicas_have_the_records(self):
        self.fill()
        segment = self.segment_of(102)
        run('barnabas dev kill 102')
        try:
            segment.unlink()
            accept = f'barnabas partition accept-loss {segment.parent}/ --yes'
            self.assertIn('has 3 replicas', run(accept, check=False).stderr)
            run(accept + ' --force --dry-run')
        finally:
            run('barnabas dev resume 102')
        self.assert_repaired(102)

    def test_the_background_check_finds_what_nobody_reads(self):
        self.fill()
        self.flip(101)
        for number in (101, 102):
            run(f'barnabas config set broker/{number} '
                'log.verify.interval.ms=1000')
            self.addCleanup(run, f'barnabas config unset broker/{number} '
                            'log.verify.interval.ms')
        self.assert_repaired(101)
        self.segment_of(102).unlink()
        self.assert_repaired(102)

    def test_verify_finds_damage_and_has_it_repaired(self):
        self.fill()
        self.flip(102)
        code, replicas = self.verify()
        self.assertEqual(
            (1, {100: 'OK', 101: 'OK', 102: 'DAMAGED'}),
            (code, {number: one['status'] for number, one in replicas.items()}))
        self.assertIn(str(self.segment_of(102)), replicas[102]['message'])
        self.assert_repaired(102)

    def test_verify_finds_a_replica_with_other_records(self):
        self.fill()
        self.flip(100, reseal=True)
        code, replicas = self.verify()
        self.assertEqual(
            (1, {100: 'DIFFERS', 101: 'OK', 102: 'OK'}),
            (code, {number: one['status'] for number, one in replicas.items()}))

    def test_verify_accepts_logs_that_are_compacted_and_trimmed(self):
        self.create(settings='-c cleanup.policy=compact,delete')
        self.start(f'barnabas bench produce {self.topic} --keys 300 '
                   '--rate 1000 --size 200 --duration 5m')
        for step in range(1, 5 if rotation.ALL_CASES else 3):
            wait_for('records', lambda step=step: self.stored() > 500 * step,
                     PATIENCE_S)
            # Only the leader compacts on request.
            run(f'barnabas topic compact {self.topic}')
            run(f'barnabas topic trim {self.topic} --to {33 * step} --yes')
            code, replicas = self.verify()
            self.assertEqual(0, code, replicas)
            self.assertGreater(int(replicas[100]['comparedBatches']), 0)


if __name__ == '__main__':
    PROGRAMS = sys.argv[1:4]
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
