"""A broker serves more segments and partitions than it may open files."""

import contextlib
import glob
import os
import resource
import socket
import subprocess

from harness import dev_cluster
from harness.commands import run, wait_for

LIMIT = 256
RECORDS = 400
KEYS = 10
# Each record fills a segment, and is large enough for sendfile.
VALUES = [f'{number:08}' * 9000 for number in range(RECORDS)]


class OpenFilesTest(dev_cluster.ClusterTest):
    kcat: str
    broker: int

    @classmethod
    def setUpClass(cls) -> None:
        resource.setrlimit(resource.RLIMIT_NOFILE, (LIMIT, LIMIT))
        super().setUpClass()
        cls.kcat = f'kcat -b {dev_cluster.kafka_bootstrap()}'
        cls.broker, = dev_cluster.kafka_addresses()

    def segments(self) -> int:
        return len(glob.glob(f'{self.data}/**/{"[0-9]" * 20}.log',
                             recursive=True))

    def fill(self, topic: str, settings: str = '') -> None:
        before = self.segments()
        run(f'barnabas topic create {topic} -p 1 -c segment.bytes=100000 '
            + settings)
        run(f'{self.kcat} -P -t {topic} -K: -X batch.num.messages=1 '
            '-X message.timeout.ms=30000',
            feed=''.join(f'{number % KEYS}:{value}\n'
                         for number, value in enumerate(VALUES)))
        self.assertGreater(self.segments() - before, LIMIT)

    def assert_values(self, topic: str, values: list[str]) -> None:
        for reader in (f'barnabas consume {topic} -o start -e',
                       f'{self.kcat} -C -t {topic} -e'):
            read = run(reader).stdout.split()
            self.assertTrue(read == values, f'{reader}: {len(read)} records')
        self.assertLess(
            len(os.listdir(f'/proc/{dev_cluster.pid_of(self.broker)}/fd')),
            LIMIT * 0.8)

    def test_a_long_log_survives_a_kill_and_is_trimmed(self) -> None:
        self.fill('long', '-c file.delete.delay.ms=0')
        self.assert_values('long', VALUES)
        run(f'barnabas dev kill {self.broker} && '
            f'barnabas dev resume {self.broker}')
        self.assert_values('long', VALUES)
        run(f'barnabas topic trim long -p 0 --to {RECORDS - 5} --yes')
        wait_for('removed segments', lambda: self.segments() < LIMIT)
        self.assert_values('long', VALUES[-5:])

    def test_segments_roll_during_a_burst_of_connections(self) -> None:
        run('barnabas topic create burst -p 1 -c segment.bytes=100000')
        host, port = dev_cluster.kafka_bootstrap().rsplit(':', 1)
        descriptors = f'/proc/{dev_cluster.pid_of(self.broker)}/fd'
        with contextlib.ExitStack() as stack:
            producer = stack.enter_context(subprocess.Popen(
                f'{self.kcat} -P -t burst -X batch.num.messages=1 '
                '-X message.timeout.ms=10000'.split(),
                stdin=subprocess.PIPE, text=True))
            print(*VALUES[:5], sep='\n', file=producer.stdin, flush=True)
            wait_for('a connected producer', lambda: VALUES[0] in run(
                'barnabas consume burst -o start -e').stdout)
            idle = [stack.enter_context(
                socket.create_connection((host, int(port)), timeout=30))
                for _ in range(LIMIT // 2)]
            self.assertEqual(b'', idle[-1].recv(1))
            producer.communicate('\n'.join(VALUES[5:100]) + '\n')
            self.assertEqual(0, producer.returncode)
        wait_for('closed connections',
                 lambda: len(os.listdir(descriptors)) < LIMIT * 0.8)
        self.assert_values('burst', VALUES[:100])
        run('barnabas cluster health')

    def lose_closed_segment(self, topic: str, command: str) -> None:
        pattern = f'{self.data}/**/{1:020}.log'
        before = set(glob.glob(pattern, recursive=True))
        self.fill(topic)
        path, = set(glob.glob(pattern, recursive=True)) - before
        descriptors = f'ls -l /proc/{dev_cluster.pid_of(self.broker)}/fd'

        def is_closed() -> bool:
            run(f'barnabas consume {topic} -o 2 -e')
            return path not in run(descriptors, check=False).stdout

        wait_for('a closed segment', is_closed)
        run(command.format(path))
        read = run(f'barnabas consume {topic} -o start -e', check=False)
        self.assertIn('CORRUPT_RECORD', read.stderr)
        self.await_finding('LOG_DAMAGED')
        run(f'barnabas partition elect {topic}:0 --unclean --yes')

    def await_finding(self, text: str) -> None:
        wait_for(text, lambda: text in run('barnabas cluster health',
                                           check=False).stdout)

    def delete(self, topic: str) -> None:
        run(f'barnabas topic delete {topic} --yes && '
            'barnabas cluster health --exit-when-healthy --timeout 60s')

    def test_a_removed_closed_segment_is_given_up_alone(self) -> None:
        self.lose_closed_segment('removed', 'rm {0}')
        wait_for('the repair', lambda: run(
            'barnabas consume removed -o start -e',
            check=False).returncode == 0)
        self.assert_values('removed', VALUES[:1] + VALUES[2:])
        self.delete('removed')

    def test_a_replaced_closed_segment_is_not_given_up(self) -> None:
        self.lose_closed_segment('replaced', 'cp {0} {0}.x && mv {0}.x {0}')
        self.await_finding('its repair has failed')
        run(f'barnabas dev kill {self.broker} && '
            f'barnabas dev resume {self.broker}')
        self.assert_values('replaced', VALUES)
        self.delete('replaced')

    def test_compaction_replaces_closed_segments(self) -> None:
        self.fill('keyed')
        run('barnabas topic alter keyed -c cleanup.policy=compact && '
            'barnabas topic compact keyed --wait')
        self.assert_values('keyed', VALUES[-KEYS:])

    def test_more_partitions_than_descriptors_take_records(self) -> None:
        run(f'barnabas topic create wide -p {LIMIT + 50} && '
            'barnabas bench produce wide --records 5000 --keys 5000 --verify '
            '&& barnabas cluster health')


if __name__ == '__main__':
    dev_cluster.main()
