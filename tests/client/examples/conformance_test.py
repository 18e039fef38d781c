"""Runs the same scenario with the example of each language.

    conformance_test.py go|java|node|python

Three brokers are behind one address. A producer, two members of a group and a
reader use it while first another broker and then the one behind it is killed.
"""

import collections
import contextlib
import pathlib
import subprocess
import sys
import threading
import unittest

import barnabas
import live_cluster
from balancer import Balancer
from harness import rotation
from harness.commands import run, wait_for
from live_cluster import PATIENCE_S, Program
from toolchain import Toolchain, has_turn, skip_if_missing

LANGUAGE = sys.argv[1]
# The Python package connects to the leaders. The others need the relay.
IS_RELAYED = LANGUAGE != 'python'
EARLIER = pathlib.Path('tests/client/examples/earlier').absolute()
JAVAC = ("javac -Xlint:all -Werror -cp 'target/classes:target/dependency/*' "
         '-d target/lint')
# Linters, and programs for earlier protos, which must still compile.
CHECKS = {
    'go': ['"$(go env GOROOT)/bin/gofmt" main.go | diff main.go -',
           f'bash "{EARLIER}/mapped_packages.sh"'],
    'java': [f'{JAVAC} Example.java "{EARLIER}/HeaderNames.java"'],
    'node': ['node --check example.mjs'],
    'python': [],
}
PARTITIONS = 6
# murmur2 has a case for each length modulo 4, and bytes above 127 are unsigned.
KEYS = ['', *(stem + 'x' * length for stem in ('k', 'ä', 'customer-')
              for length in range(5)), 'é', 'ab€', 'k€', 'ключ']
LINES_PER_KILL = 200
# 32 MB are more than the buffers between a leader and a reader hold.
HISTORY = [f'{number}:{"x" * 8000}' for number in range(4000)]


def by_partition(lines):
    """Returns the output that is expected for these lines of input."""
    expected = collections.defaultdict(list)
    for line in lines:
        partition = barnabas.partition_for_key(
            line.partition(':')[0].encode(), PARTITIONS)
        expected[partition].append(
            f'{partition} {len(expected[partition])} {line}')
    return expected


def split_output(lines):
    """Returns the lines of each partition, in the order of the output."""
    found = collections.defaultdict(list)
    for line in lines:
        found[int(line.partition(' ')[0])].append(line)
    return found


# With every seed, each of these scenarios runs in at least one language.
@rotation.one_of('test_nothing_is_lost_doubled_or_reordered_while_brokers_die',
                 'test_transactions_take_effect_once_while_processes_die',
                 'test_workers_share_a_partition_while_its_leader_dies',
                 shift=list(CHECKS).index(LANGUAGE))
class ConformanceTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.tools = Toolchain(LANGUAGE)
        if LANGUAGE == 'java' and not has_turn('the unused Java stubs'):
            cls.tools.keep_protos('consumer', 'discovery', 'producer', 'queues',
                                  'transactions')
        cls.tools.build()
        cls.brokers = cls.enterClassContext(live_cluster.start())
        cls.admin = cls.enterClassContext(
            barnabas.Admin(list(cls.brokers.values())))
        cls.balancer = cls.enterClassContext(
            Balancer(list(cls.brokers.values())))

    def command(self, arguments, address=None):
        address = address or self.balancer.address
        return f'exec {self.tools.program()} {address} {arguments}'

    def start(self, arguments, kind=Program, **options):
        return kind(['bash', '-c', self.command(arguments)], encoding='utf-8',
                    cwd=self.tools.folder, env=self.tools.environment,
                    **options)

    def wait_for(self, what, condition):
        """Fails at once if a program has ended."""
        wait_for(what, lambda: (
            any(p.poll() is not None for p in self.programs) or condition()),
            PATIENCE_S)
        self.assertEqual([], [p for p in self.programs if p.poll() is not None])

    def send(self, count, tag='line'):
        for _ in range(count):
            number = len(self.sent)
            self.sent.append(f'{KEYS[number % len(KEYS)]}:{tag}:{number}')
            print(self.sent[-1], file=self.producer.stdin, flush=True)

    def wait_until_consumed(self, lines):
        self.wait_for('the output of the group', lambda: set(lines) <= {
            line.split(' ', 2)[2] for member in self.members
            for line in member.lines})

    def wait_until_committed(self):
        self.wait_until_consumed(self.sent)
        ends = {('orders', partition): len(lines)
                for partition, lines in by_partition(self.sent).items()}
        self.wait_for('the commits of the group', lambda: all(
            self.admin.get_offsets('billing').get(partition, 0) >= end
            for partition, end in ends.items()))

    def consumer_ids(self):
        """Waits until both members have half of the partitions."""
        members = []

        def is_balanced():
            with contextlib.suppress(barnabas.NotFoundError):
                members[:] = self.admin.describe_group('billing').members
            return [len(m.assigned) for m in members if m.connected] == [3, 3]

        self.wait_for('a balanced group', is_balanced)
        return {member.member_id.partition('/')[0] for member in members}

    @contextlib.contextmanager
    def reading_history(self):
        """Inside of `with`, a reader is blocked at the start of the topic."""
        with self.start('read history', subprocess.Popen,
                        stdout=subprocess.PIPE) as reader:
            watchdog = threading.Timer(2 * PATIENCE_S, reader.kill)
            watchdog.start()
            try:
                first = reader.stdout.readline()
                self.assertTrue(first, 'the reader has ended')
                yield
                lines = (first + reader.stdout.read()).splitlines()
                self.assertEqual(0, reader.wait())
            finally:
                watchdog.cancel()
                reader.kill()
        # assertEqual would need minutes for the difference.
        self.assertTrue(by_partition(HISTORY) == split_output(lines),
                        f'{len(lines)} lines for {len(HISTORY)} records')

    def kill(self, broker):
        for topic in ('orders', 'history'):
            self.assertIn(broker, [
                p.leader for p in self.admin.describe_topic(topic).partitions])
        run(f'barnabas dev kill {broker}')

    def restart(self, broker):
        run(f'barnabas dev resume {broker}')
        self.wait_for('all replicas in sync', lambda: all(
            len(partition.isr) == 3 for topic in ('orders', 'history')
            for partition in self.admin.describe_topic(topic).partitions))

    def kill_another_leader(self, broker):
        with self.reading_history():
            connections = self.balancer.connections
            self.send(LINES_PER_KILL // 2)
            self.wait_until_consumed([self.sent[-LINES_PER_KILL // 2]])
            self.kill(broker)
            self.send(LINES_PER_KILL // 2)
        self.wait_until_committed()
        if IS_RELAYED:
            self.assertEqual(connections, self.balancer.connections,
                             'a program had to retry although its broker lived')
        self.restart(broker)

    def kill_the_broker_behind_the_address(self, broker):
        with self.reading_history():
            connections = self.balancer.connections
            # The record is stored, but the producer must send it again.
            self.balancer.marker = b'unanswered'
            self.send(1, 'unanswered')
            self.wait_until_consumed(self.sent)
            self.balancer.marker = None
            self.send(LINES_PER_KILL // 2)
            self.kill(broker)
            self.send(LINES_PER_KILL // 2)
        self.wait_until_committed()
        if IS_RELAYED:
            self.assertTrue(self.balancer.marker_seen)
            self.assertGreaterEqual(self.balancer.connections, connections + 4,
                                    'not all four programs were interrupted')
        self.restart(broker)

    def check_members(self, committed):
        """`committed` are lines that must not have been delivered again."""
        expected = by_partition(self.sent)
        for member in self.members:
            self.assertTrue(member.lines)
            for partition, lines in split_output(member.lines).items():
                first_deliveries = dict.fromkeys(lines)
                self.assertEqual([line for line in expected[partition]
                                  if line in first_deliveries],
                                 list(first_deliveries))
        deliveries = collections.Counter(
            line.split(' ', 2)[2] for member in self.members
            for line in member.lines)
        self.assertEqual(set(self.sent), set(deliveries))
        self.assertEqual([], [one for one in committed if deliveries[one] > 1])

    def test_nothing_is_lost_doubled_or_reordered_while_brokers_die(self):
        run(f'barnabas topic create orders history -p {PARTITIONS} -r 3')
        run('barnabas produce history -K : -q', feed='\n'.join(HISTORY) + '\n')
        behind_address, *others = self.brokers
        self.sent = []
        with (self.start('produce orders') as self.producer,
              self.start('consume orders billing') as first,
              self.start('consume orders billing') as second):
            self.members = [first, second]
            self.programs = [self.producer, first, second]
            consumer_ids = self.consumer_ids()
            self.send(2 * len(KEYS))
            self.wait_until_committed()
            committed = list(self.sent)

            # One of the two killed brokers coordinates the group.
            coordinator = self.admin.describe_group('billing').coordinator
            self.kill_another_leader(
                coordinator if coordinator in others else others[0])
            self.kill_the_broker_behind_the_address(behind_address)

            self.assertEqual(consumer_ids, self.consumer_ids())
            self.producer.stdin.close()
            self.assertEqual(0, self.producer.wait(PATIENCE_S))
        self.check_members(committed)
        # The command line confirms what the example reads.
        for output in (self.tools.run(self.command('read orders')),
                       run(r'barnabas consume orders -o start -e '
                           r'-f "%p %o %k:%v\n"')):
            self.assertEqual(by_partition(self.sent),
                             split_output(output.stdout.splitlines()))

    def test_transactions_take_effect_once_while_processes_die(self):
        run(f'barnabas topic create inputs copies -p {PARTITIONS} -r 3')
        sent = []

        def write(sequence):
            lines = [f'{key}:{sequence}' for key in KEYS]
            sent.extend(lines)
            for _ in range(2):
                self.tools.run(self.command(f'write inputs job {sequence}'),
                               feed='\n'.join(lines))

        def copies():
            return sorted(run(r'barnabas consume copies -o start -e '
                              r'-f "%k:%v\n"').stdout.splitlines())

        refused = self.tools.run(self.command('write inputs job 0'), False,
                                 'a:b\nno key\n')
        self.assertIn('a line is not KEY:VALUE', refused.stderr)
        write(0)
        with self.start('process inputs copier copies') as program:
            wait_for('the first record', lambda: program.lines, PATIENCE_S)
        with self.start('process inputs copier copies') as program:
            self.programs = [program]
            broker = self.admin.describe_topic('copies').partitions[0].leader
            run(f'barnabas dev kill {broker}')
            write(1)
            self.wait_for('the copies', lambda: set(sent) <= set(copies()))
        run(f'barnabas dev resume {broker}')
        self.assertEqual(sorted(sent), copies())

    def create_queue(self, name, *values):
        self.admin.create_topic(name, 1)
        self.admin.create_queue(name, name, settings={
            'share.record.lock.duration.ms': 3000, 'queue.backoff.min.ms': 0})
        self.add_jobs(name, values)

    def add_jobs(self, topic, values):
        with barnabas.Producer(list(self.brokers.values())) as producer:
            for value in values:
                producer.send(topic, value)

    def await_dead_letters(self, queue):
        """Waits for the end of all work. Returns the reason for each value."""
        self.wait_for('the end of all work',
                      lambda: self.admin.describe_queue(queue).finished)
        with barnabas.Reader(list(self.brokers.values()), f'dlq.{queue}',
                             begin='start', end='end') as reader:
            return {each.value: dict(each.headers)['__dlq.errors.message']
                    for each in reader}

    def test_workers_share_a_partition_while_its_leader_dies(self):
        self.create_queue('jobs', '')
        values = [f'job-{number}' for number in range(1, 201)]
        with (self.start('work jobs') as first,
              self.start('work jobs') as second):
            self.programs = [first, second]
            self.add_jobs('jobs', values[:100])
            self.wait_for('the first job', lambda: first.lines or second.lines)
            broker = self.admin.describe_topic('jobs').partitions[0].leader
            run(f'barnabas dev kill {broker}')
            self.add_jobs('jobs', values[100:])
            dead_letters = self.await_dead_letters('jobs')
        run(f'barnabas dev resume {broker}')
        self.assertEqual({b'': b'the record has no value'}, dead_letters)
        self.assertEqual(
            {f'0 {offset} {value}' for offset, value in enumerate(values, 1)},
            {*first.lines, *second.lines})

    if LANGUAGE == 'python':
        def test_ten_lines_make_a_worker(self):
            path = self.tools.folder / 'worker.py'
            self.assertLessEqual(len(path.read_text().splitlines()), 10)
            self.create_queue('numbers', '2', 'x', '3')
            with Program([sys.executable, path, self.balancer.address,
                          'numbers']) as program:
                self.programs = [program]
                dead_letters = self.await_dead_letters('numbers')
            self.assertEqual({'4', '9'}, set(program.lines))
            self.assertEqual([b'x'], list(dead_letters))
            self.assertIn(b'ValueError: invalid literal', dead_letters[b'x'])

    def test_a_list_of_addresses_and_a_given_partition_work(self):
        run('barnabas topic create plain -p 3')
        with Balancer([]) as closing:
            addresses = f'{closing.address},{self.balancer.address}'
            self.tools.run(self.command('produce plain 2', addresses),
                           feed='one\ntwo:three\n')
        self.assertEqual('2 0 one\n2 1 two:three\n',
                         self.tools.run(self.command('read plain')).stdout)

    def test_an_error_shows_its_code_and_hint(self):
        # The first is the error of an item, the second is in the trailers.
        for arguments in ('produce absent', 'read absent'):
            done = self.tools.run(self.command(arguments), False, 'a:b\n')
            self.assertNotEqual(0, done.returncode)
            self.assertRegex(done.stderr,
                             r'UNKNOWN_TOPIC: .*absent.*; hint: .*barnabas to')

    def test_the_token_reaches_the_broker(self):
        done = self.tools.run(
            'BARNABAS_TOKEN=wrong ' + self.command('read absent'), False)
        self.assertIn('UNAUTHENTICATED', done.stderr)

    def test_linters_pass_and_earlier_programs_compile(self):
        for command in CHECKS[LANGUAGE]:
            self.tools.run(command)

    if LANGUAGE == 'go' and has_turn('go vet'):
        def test_go_vet_passes(self):
            self.tools.run('go vet')


if __name__ == '__main__':
    skip_if_missing(LANGUAGE)
    unittest.main(argv=sys.argv[:1] + sys.argv[2:], verbosity=2)
