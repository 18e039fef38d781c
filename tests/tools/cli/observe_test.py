"""Running clients see no error from `off` through `acl suggest` to `on`.

    observe_test.py BARNABAS BROKER CONTROLLER [CLIENTS]
"""

import os
import pathlib
import shutil
import subprocess
import sys
import uuid

import programs
from harness import dev_cluster
from harness.commands import ask, run, wait_for

SECURITY = 'barnabas security'
CLIENTS = int(sys.argv.pop(4)) if len(sys.argv) > 4 else 4


class Pair:
    """A producer and a consumer of one topic, with different protocols."""

    def __init__(self, number: int) -> None:
        self.number = number
        self.topic = f't{number}'
        self.processes: list[subprocess.Popen[bytes]] = []
        run(f'barnabas topic create {self.topic} -p 2 && '
            f'{SECURITY} user create w{number} --password-file password && '
            f'{SECURITY} user create r{number} --password-file password')

    def start(self, kafka: str) -> None:
        kcat = (f'kcat -b {kafka} -X security.protocol=SASL_PLAINTEXT '
                '-X sasl.mechanism=SCRAM-SHA-256 -X sasl.password=secret '
                '-X sasl.username=')
        grpc = 'barnabas --password-file password --user '
        number, topic = self.number, self.topic
        group = f'app{number}-{uuid.uuid4()}'
        producer = f'{grpc}w{number} produce {topic}'
        consumer = f'{grpc}r{number} consume {topic} -g {group} -o start'
        if number % 2:
            producer = f'{kcat}w{number} -P -t {topic} -X enable.idempotence=1'
        else:
            consumer = f'{kcat}r{number} -u -o beginning -G {group} {topic}'
        with open(topic, 'ab') as out, open('messages', 'ab') as messages:
            self.processes = [
                subprocess.Popen(command.split(), stdin=subprocess.PIPE,
                                 stdout=out, stderr=messages, bufsize=0)
                for command in (producer, consumer)]

    def send(self, word: str) -> None:
        pipe = self.processes[0].stdin
        assert pipe is not None
        # kcat reads its input in blocks.
        pipe.write(f'{word}\n{"." * 4096}\n'.encode())

    def has(self, word: str) -> bool:
        return word in pathlib.Path(self.topic).read_text().split()

    def kill(self) -> None:
        for process in self.processes:
            process.kill()
            process.communicate()


class ObserveTest(programs.ProgramTest):

    pairs: list[Pair]

    def exchange(self, word: str) -> None:
        for pair in self.pairs:
            pair.send(word)
        try:
            wait_for(word, lambda: all(pair.has(word) for pair in self.pairs))
        finally:
            self.assertNotRegex(pathlib.Path('messages').read_text(),
                                '(?i)error|fail|warning|may not|revoked')

    def test_no_client_sees_an_error(self) -> None:
        if not shutil.which('kcat'):
            self.skipTest('kcat is not installed')
        os.umask(0o077)
        broker = programs.start_cluster('--brokers 2')
        kafka = dev_cluster.kafka_bootstrap()
        pathlib.Path('password').write_text('secret')
        self.pairs = [Pair(number) for number in range(CLIENTS // 2)]
        for pair in self.pairs:
            self.addCleanup(pair.kill)
            pair.start(kafka)
        self.exchange('off')

        run(f'set -e; {SECURITY} user create ops > ops; '
            f'{SECURITY} role add admin User:ops; '
            f'barnabas context create ops --use -b {broker["endpoint"]} '
            f'--user ops --password-file ops; {SECURITY} authorization observe')

        def all_were_counted() -> bool:
            self.exchange(uuid.uuid4().hex)
            return 3 * len(self.pairs) <= sum(
                acl['operation'] in ('OPERATION_READ', 'OPERATION_WRITE')
                for acl in ask('security acl suggest')['acls'])

        wait_for('the rights of each pair', all_were_counted)
        run(f'{SECURITY} acl suggest | {SECURITY} acl create --file -')
        wait_for('no suggestion',
                 lambda: not ask('security acl suggest')['acls'])
        run(f'{SECURITY} authorization on')
        self.exchange('on')

        for pair in self.pairs:
            pair.kill()
            pair.start(kafka)
        self.exchange('restarted')
        self.assertEqual([], ask('security acl suggest')['acls'])
        self.assert_fails('echo a | barnabas produce t1 --user w0 '
                          '--password-file password', 6)

        run('barnabas dev kill 101')
        self.assertIn('broker 101 did not answer',
                      run(f'{SECURITY} acl suggest --timeout 2s').stderr)


if __name__ == '__main__':
    programs.main()
