"""The commands for queues, on a cluster of three brokers.

    queue_commands_test.py BARNABAS BROKER CONTROLLER EXAMPLE [TEST…]
"""

import json
import os
import pathlib
import signal
import subprocess
import sys
import unittest

from harness import commands, dev_cluster, rotation
from harness.commands import PATIENCE_S, ask, run, wait_for
from harness.sql_topics import produce

EXAMPLE = os.path.abspath(sys.argv[4])
# A command that begins, and ends when the test lets it.
GATED = ("sh -c 'echo $BARNABAS_JOB_DELIVERY_COUNT >> $N.begun; "
         "until [ -e $N.open ]; do sleep 0.2; done'")
REJECT = "barnabas queue work $N -j 4 -e -- sh -c 'echo bad >&2; exit 65'"


def setUpModule():
    os.chdir(commands.prepare(sys.argv[1:4]))
    dev_cluster.start('--brokers 3')
    unittest.addModuleCleanup(run, 'barnabas dev stop')


def address_of(broker):
    endpoint = ask('broker list')['brokers'][broker - 100]['endpoints'][0]
    return f'{endpoint["host"]}:{endpoint["port"]}'


@rotation.one_of('test_queues_share_their_dead_letters',
                 'test_a_removed_record_is_republished',
                 'test_a_letter_without_a_copy_is_skipped')
class QueueCommandsTest(unittest.TestCase):
    """Each test has a topic and a queue, both named $N in commands."""

    def setUp(self):
        self.name = os.environ['N'] = self.id().split('.test_')[1]

    def create(self, records, flags='', partitions=1):
        run(f'barnabas topic create $N -p {partitions} && '
            f'seq {records} | barnabas produce $N && '
            f'barnabas queue create $N --topic $N {flags}')

    def fails(self, command, code, text):
        done = run('barnabas ' + command, check=False)
        self.assertEqual(done.returncode, code, done)
        self.assertIn(text, done.stderr)
        return done

    def spawn(self, command, **options):
        process = self.enterContext(subprocess.Popen(
            ['bash', '-c', 'exec barnabas ' + command], **options))
        self.addCleanup(process.kill)
        self.addCleanup(self.open_gate)
        return process

    def open_gate(self):
        pathlib.Path(self.name + '.open').touch()

    def begun(self):
        path = pathlib.Path(self.name + '.begun')
        return path.read_text(encoding='utf-8').split() if path.exists() else []

    def work(self, queue='$N'):
        """Accepts all records, and returns their values."""
        done = run(f'barnabas queue work {queue} -j 4 -e -- awk 1')
        return sorted(int(line) for line in done.stdout.split())

    def progress(self):
        return ask('queue describe $N --records 10')['partitions'][0]

    def letters(self, flags=''):
        return ask('queue dead $N ' + flags)['letters']

    def test_create_alter_and_delete(self):
        self.create(1, '--deliveries 3 --lease 1m --order key')
        self.assertFalse(ask('queue create $N -t $N --lease 1m')['created'])
        self.fails('queue create $N -t $N --deliveries 4', 5, 'queue alter')
        self.fails('queue create new -t missing', 4, 'missing')
        self.fails('queue alter $N --deliveries 0', 1, 'delivery.count.limit')
        self.fails('queue alter missing --deliveries 2', 4, 'missing')
        run('barnabas topic create $N.2 && barnabas queue alter $N --add-topic '
            '$N.2 --backoff 2s --unset queue.order --dead-letter-topic $N.dead')
        queue = ask('queue describe $N')
        self.assertEqual(queue['queue']['topics'],
                         [self.name, self.name + '.2'])
        self.assertEqual(queue['queue']['deadLetterTopic'], self.name + '.dead')
        self.assertLessEqual(
            {'share.delivery.count.limit': '3', 'queue.order': 'none',
             'share.record.lock.duration.ms': '60000',
             'queue.backoff.min.ms': '2000'}.items(), queue['settings'].items())
        run('barnabas queue alter $N --no-dead-letter-topic')
        self.fails('queue redrive $N', 1, 'no dead-letter topic')
        self.assertIn(self.name,
                      run('barnabas queue list -o name').stdout.split())
        # A completion gives up after half a second.
        wait_for('an offer', lambda: self.name in run(
            'barnabas __complete queue describe cr').stdout)
        self.fails('queue delete $N', 2, '--yes')
        run('barnabas queue delete $N --yes')
        self.fails('queue work $N -- true', 4, self.name)
        run('barnabas queue delete $N --yes --if-exists')

    def test_mistakes_get_hints(self):
        self.create(0)
        for words, code, text in (
                ('create $N.redrive -t $N', 2, 'cannot end with'),
                ('create new -t $N --backoff 2m --backoff-max 1m', 1,
                 'exceeds queue.backoff.max.ms'),
                ('alter $N --backoff-max 500ms', 1, '1000 exceeds'),
                ("create 'a b' -t $N", 1, '--dead-letter-topic'),
                ('create new -t $N --order keys', 1, 'queue create --help'),
                ('receive $N --wait 2m', 2, '--wait 60s'),
                ('purge $N', 2, 'queue reset'),
                ('retry $N', 2, 'queue redrive')):
            with self.subTest(words):
                self.fails('queue ' + words, code, text)

    def test_dry_runs_agree_with_real_ones(self):
        self.create(3)
        run('barnabas topic create $N.plain')
        for words, text in (
                ('create $N.2 -t $N --backoff-max 500ms', 'new queue has 1s'),
                ('create $N.2 -t $N --dead-letter-topic $N.plain', 'permit'),
                ('alter $N --dead-letter-topic $N.plain', 'permit')):
            for flag in ('--dry-run', ''):
                self.fails(f'queue {words} {flag}', 1, text)
        self.assertTrue(ask('queue create $N.2 -t $N --dry-run')['created'])
        self.assertNotIn(self.name + '.2', run(
            'barnabas queue list && barnabas topic list').stdout)
        run(f'{REJECT} && barnabas queue reset $N --to start -y && {REJECT}')
        planned = ask('queue redrive $N --dry-run')
        self.assertEqual(planned['alreadyUnfinished'], '3')
        self.assertEqual(planned, ask('queue redrive $N'))

    def test_a_long_isolation_is_explained(self):
        self.create(1, '--deliveries 2 --backoff 0s')
        run('barnabas queue settle $N release '
            '"$(barnabas queue receive $N -o name)"')
        log = pathlib.Path(self.name + '.log')
        log.touch()
        worker = self.spawn(f'queue work $N -j 2 -e -- {GATED} 2> $N.log')
        wait_for('the notice', lambda: b'--no-isolation' in log.read_bytes())
        self.open_gate()
        self.assertEqual(worker.wait(), 0)

    def test_create_warns_of_the_defaults_of_kafka(self):
        self.create(0)
        again = 'barnabas queue create $N -t $N'
        self.assertNotIn('warning', run(again).stderr)
        run('barnabas queue alter $N --unset queue.backoff.min.ms '
            '--unset errors.deadletterqueue.topic.name')
        self.assertIn('alter QUEUE --dead-letter-topic dlq.QUEUE --backoff 1s',
                      run(again).stderr)

    def test_a_new_queue_passes_old_letters(self):
        self.create(1)
        run(REJECT)
        run('barnabas queue delete $N --yes && barnabas queue create $N -t $N')
        self.assertEqual((len(self.letters()), len(self.letters('--all'))),
                         (0, 1))

    def test_removed_letters_are_reported(self):
        self.create(2)
        run(REJECT)
        run('barnabas topic trim dlq.$N -o 2 --yes')
        for words in 'dead $N', 'redrive $N --dry-run', 'redrive $N':
            self.assertIn('offsets 0 to 1',
                          run('barnabas queue ' + words).stderr)
        self.assertNotIn('warning', run('barnabas queue redrive $N').stderr)

    def test_a_crash_in_a_last_delivery_spares_other_records(self):
        self.create(4, '--deliveries 2 --lease 3s --backoff 0')
        run('barnabas queue settle $N release '
            '$(barnabas queue receive $N -n 4 -o name)')
        # The other commands take long enough to be running at the crash.
        run("""barnabas queue work $N -j 4 -e -- sh -c \\
            'sleep 0.2; [ $(cat) != 2 ] || kill -9 $PPID; sleep 0.3' """,
            check=False)
        self.work()
        self.assertEqual([one['value'] for one in self.letters()], ['2'])

    def test_an_open_transaction_is_reported(self):
        self.create(0)
        producer = self.spawn('produce $N --transactional-id $N',
                              stdin=subprocess.PIPE, bufsize=0)
        producer.stdin.write(b'1\n')
        wait_for('the obstacle', lambda: self.progress().get('obstacle'))
        self.assertIn('transaction', run('barnabas queue describe $N').stdout)
        self.assertIn('records may remain',
                      run('barnabas queue work $N -e -- true').stderr)
        producer.stdin.close()
        self.assertEqual(producer.wait(PATIENCE_S), 0)

    def test_receive_settle_and_reset(self):
        self.create(3)
        first, second = ask('queue receive $N -n 2')['deliveries']
        self.assertEqual((first['value'], second['value']), ('1', '2'))
        self.assertIn('leased',
                      run('barnabas queue describe $N --records 5').stdout)
        settle = 'queue settle $N '
        run(f'barnabas {settle} accept {first["token"]}')
        self.assertIn('already finished',
                      run(f'barnabas {settle} accept {first["token"]}').stdout)
        run(f'barnabas {settle} release {second["token"]} --delay 1h')
        self.assertEqual(self.progress()['delayed'], '1')
        self.fails(settle + 'accept nonsense', 1, 'token')
        self.fails(settle + 'accept x --delay 1s', 2, 'only for release')
        self.fails(settle + 'finish x', 2, 'unknown action')
        run('barnabas queue reset $N --to end --dry-run')
        self.fails('queue reset $N --to end', 2, '--yes')
        self.assertEqual(self.progress()['backlog'], '1')
        run('barnabas queue reset $N --to end --yes')
        self.assertEqual(ask('queue receive $N --wait 0')['deliveries'], [])
        run('barnabas queue reset $N --to 1 --yes')
        self.assertEqual(self.work(), [2, 3])

    def test_a_record_is_only_data(self):
        self.create(0)
        text = '$(touch injected); `touch injected` \x1b[31m'
        run('barnabas produce $N -f json', feed=json.dumps(
            {'key': text, 'value': text + '\0end'}))
        done = run('''barnabas queue work $N -e -- sh -c \\
                   'echo "$BARNABAS_JOB_KEY"; cat; echo "$BARNABAS_JOB_KEY" >&2
                    exit 65' ''')
        self.assertEqual(done.stdout, f'{text}\n{text}\0end')
        self.assertFalse(os.path.exists('injected'))
        self.assertEqual(self.letters()[0]['reason'], text)
        self.assertNotIn('\x1b', run('barnabas queue dead $N -o wide').stdout)

    def test_decode_runs_only_jobs_that_have_their_schema(self):
        self.create(0, '--deliveries 2 --backoff 0')
        pathlib.Path('text.avsc').write_text('"string"')
        [version] = ask('schema register $N-value text.avsc')['results']
        frame = int(version['id']).to_bytes(5, 'big')
        produce(self.name, [
            {'key': frame + b'\2k', 'value': frame + b'\2v'},
            {'key': frame + b'\4ab', 'value': None}, {'value': frame + b'\4v'},
            {'value': 'plain'}, {'value': b'\0\1\0\0\0\2v'}])
        received = json.loads(self.fails(
            'queue receive $N -n 5 --decode -o json', 1,
            'offset 2 is leased, but cannot be decoded').stdout)['deliveries']
        self.assertEqual(
            [('"k"', '"v"', False), ((frame + b'\4ab').decode(), None, False),
             (None, 'plain', True)],
            [(each['key'], each['value'], 'decodeError' in each)
             for each in (*received[:2], received[3])])
        run(['barnabas', 'queue', 'settle', self.name, 'return',
             *(each['token'] for each in received)])
        self.assertEqual(['|', '"k"|"v"'], sorted(run(
            'barnabas queue work $N -e --decode -- '
            """sh -c 'echo "$BARNABAS_JOB_KEY|$(cat)"'""").stdout.split(),
                                                  key=len))
        letters = sorted(self.letters(), key=lambda each: each['offset'])
        self.assertEqual(
            [('rejected', 1), ('rejected', 1), ('released', 2)],
            [(each['cause'], each['deliveryCount']) for each in letters])
        self.assertIn('no schema id', letters[1]['reason'])

    def test_a_hidden_schema_uses_no_delivery(self):
        pathlib.Path('int.avsc').write_text('"int"')
        pathlib.Path('password').write_text('a long password')
        pathlib.Path('steps').write_text("""
            barnabas schema register hidden int.avsc
            echo 1 | barnabas produce w --schema hidden:1
            barnabas queue create w --topic w --deliveries 1
            barnabas security user create u --password-file password
            barnabas security acl create --allow User:u --consumer --topic w \\
              --group '*'
            barnabas queue work w -e --decode --user u \\
              --password-file password -- cat 2>&1 | grep 'try: .*--subject'
            [ "$(barnabas queue work w -e --decode -- cat)" = 1 ]
            """)
        run('barnabas dev run --secure -- bash -e steps')

    def test_failed_jobs_are_retried_and_redriven(self):
        self.create(20, '--deliveries 2 --backoff 0', partitions=3)
        run('''barnabas queue work $N -j 8 -e --time-limit 1s -- sh -c '
            case $(cat):$BARNABAS_JOB_DELIVERY_COUNT in
              1:*) echo "no such user" >&2; exit 65;;
              2:*) echo "try later" >&2; exit 1;;
              3:1) kill -9 $$;;
              4:*) exec tail -f /dev/null;;
            esac' ''')
        self.assertEqual(
            sorted((one['value'], one['cause'], one['deliveryCount'],
                    one['reason']) for one in self.letters()),
            [('1', 'rejected', 1, 'no such user'),
             ('2', 'released', 2, 'try later'),
             ('4', 'released', 2, 'the time limit of 1s has passed')])
        self.assertEqual(ask('queue redrive $N --dry-run')['requeued'], '3')
        self.assertEqual(ask('queue redrive $N')['requeued'], '3')
        self.assertEqual(self.work(), [1, 2, 4])
        self.assertEqual(ask('queue redrive $N')['requeued'], '0')
        self.assertEqual((len(self.letters()), len(self.letters('--all'))),
                         (0, 3))
        self.assertEqual(
            len(run('barnabas consume $N -o start -e').stdout.split()), 20)

    def test_queues_share_their_dead_letters(self):
        self.create(2)
        run('barnabas queue create $N.2 -t $N --dead-letter-topic dlq.$N')
        run(REJECT)
        run(REJECT.replace('$N', '$N.2'))
        self.assertEqual(ask('queue redrive $N')['requeued'], '2')
        self.assertEqual(len(ask('queue dead $N.2')['letters']), 2)
        self.assertEqual(self.work('$N.2'), [])

    def test_a_removed_record_is_republished(self):
        self.create(0)
        run('seq 3 | barnabas produce $N -k key -H trace=1')
        run(REJECT.replace('-j 4', ''))
        run('barnabas topic trim $N -o 2 --yes')
        self.fails('queue redrive $N', 1, '--republish')
        self.assertEqual(len(self.letters()), 3)
        result = ask('queue redrive $N --republish')
        self.assertEqual((result['republished'], result['requeued']),
                         ('2', '1'))
        copy = json.loads(run('barnabas consume $N -o 3 -n 1 -f json').stdout)
        self.assertEqual((copy['key'], copy['headers']),
                         ('key', [{'name': 'trace', 'value': '1'}]))
        self.assertEqual(self.work(), [1, 2, 3])

    def test_a_compacted_record_stops_a_redrive(self):
        self.create(0)
        run('barnabas config set topic/$N cleanup.policy=compact --yes')
        run("printf 'a:1\\nb:2\\n' | barnabas produce $N -K :")
        run(REJECT.replace('-j 4', ''))
        run('echo a:3 | barnabas produce $N -K : && '
            'barnabas topic compact $N --wait')
        self.fails('queue redrive $N', 1, '--republish')
        self.assertEqual(self.work(), [3])
        result = ask('queue redrive $N --republish')
        self.assertEqual((result['republished'], result['requeued']),
                         ('1', '1'))
        self.assertEqual(self.work(), [1, 2])

    def test_a_letter_without_a_copy_is_skipped(self):
        self.create(1, '-c errors.deadletterqueue.copy.record.enable=false')
        run(REJECT)
        run('barnabas topic trim $N -o 1 --yes')
        self.fails('queue redrive $N --republish', 1, '--skip')
        # A letter that somebody has written by hand, about another topic.
        run('barnabas topic create $N.2 && echo x | barnabas produce dlq.$N '
            '-H __dlq.errors.topic=$N.2 -H __dlq.errors.partition=0 '
            '-H __dlq.errors.offset=0 -H __dlq.errors.group=$N')
        result = ask('queue redrive $N --republish --skip')
        self.assertEqual((result['skipped'], result['republished']), ('2', '0'))
        self.assertEqual(self.letters(), [])

    def test_a_letter_of_a_deleted_topic_is_skipped(self):
        self.create(1)
        run(REJECT)
        run('barnabas topic delete $N --yes')
        self.fails('queue redrive $N --republish', 1, 'create the topic again')
        self.assertEqual(ask('queue redrive $N --skip')['skipped'], '1')

    def test_a_broken_worker_uses_no_delivery(self):
        self.create(3, '--deliveries 1')
        self.fails('queue work $N -- ./missing', 127, 'cannot be started')
        self.fails('queue work $N cat -v', 2, 'two dashes')
        run('echo "#!/missing" > broken && chmod +x broken')
        self.fails('queue work $N -j 3 -- ./broken', 127, '#!')
        self.fails('queue work $N -- yes | head -1; exit ${PIPESTATUS[0]}', 1,
                   'stay in the queue\nreason: CANCELLED')
        self.assertEqual(self.work(), [1, 2, 3])

    def test_a_signal_lets_the_command_finish(self):
        self.create(2)
        worker = self.spawn('queue work $N -- ' + GATED, stderr=subprocess.PIPE)
        wait_for('the job', self.begun)
        worker.send_signal(signal.SIGTERM)
        self.assertIn(b'stopping', worker.stderr.readline())
        self.open_gate()
        self.assertEqual(worker.wait(PATIENCE_S), 0)
        self.assertEqual(self.work(), [2])

    def test_a_signal_ends_the_command_after_the_grace(self):
        self.create(1, '--backoff 1h --backoff-max 1h')
        worker = self.spawn('queue work $N --grace 0 -- ' + GATED)
        wait_for('the job', self.begun)
        worker.send_signal(signal.SIGINT)
        self.assertEqual(worker.wait(PATIENCE_S), 0)
        self.assertEqual(self.work(), [1])

    def test_a_job_outlasts_its_lease(self):
        self.create(1, '--lease 2s --backoff 0')
        worker = self.spawn('queue work $N -e -- ' + GATED)
        wait_for('the job', self.begun)
        self.assertEqual(ask('queue receive $N --wait 3s')['deliveries'], [])
        self.open_gate()
        self.assertEqual(worker.wait(PATIENCE_S), 0)
        self.assertEqual(self.begun(), ['1'])

    def test_the_example_prints_records(self):
        self.create(2)
        address = address_of(100)
        with subprocess.Popen([EXAMPLE, address, self.name, '60'], text=True,
                              stdout=subprocess.PIPE) as example:
            lines = {example.stdout.readline(), example.stdout.readline()}
            example.kill()
        self.assertEqual(lines, {'1\n', '2\n'})

    def test_the_benchmark_accepts_its_own_records(self):
        for flags in '--create --partitions 2', '--order key --keys 100':
            result = ask(f'bench queue $N --records 500 --workers 2 {flags}')
            self.assertEqual((result['records'], result['failed']),
                             ('500', '0'))
        self.assertNotIn('bench-', run('barnabas queue list').stdout)

    # It is the last test, because the broker does not return.
    def test_work_continues_without_its_broker(self):
        self.create(12, '--lease 3s --deliveries 20 --backoff 0')
        leader = self.progress()['leaderId']
        address = address_of(leader)
        worker = self.spawn(f'queue work $N -b {address} -j 4 -e -- {GATED}')
        wait_for('four jobs', lambda: len(self.begun()) >= 4)
        run(f'barnabas dev kill {leader}')
        self.open_gate()
        self.assertEqual(worker.wait(PATIENCE_S), 0)
        self.assertEqual(self.progress()['accepted'], '12')


if __name__ == '__main__':
    unittest.main(argv=[sys.argv[0], '-v', *sys.argv[5:]])
