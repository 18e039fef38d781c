"""Queues on a bad day: outages, stopped workers and deleted jobs.

    queue_outages_test.py BARNABAS BROKER CONTROLLER [TEST…]
"""

import contextlib
import os
import pathlib
import signal
import subprocess
import unittest

from harness import dev_cluster, kafka_connection
from harness.commands import PATIENCE_S, ask, run, wait_for
from harness.sql_topics import produce

REJECT = "barnabas queue work $N -j 4 -e -- sh -c 'exit 65'"


def children_of(process):
    return [int(each)
            for path in pathlib.Path(f'/proc/{process}/task').glob('*/children')
            for each in path.read_text().split()]


class QueueOutagesTest(unittest.TestCase):
    """Each test has a topic and a queue, both named $N in commands."""

    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(dev_cluster.temporary('--brokers 3'))

    def setUp(self):
        self.name = os.environ['N'] = self.id().split('.test_')[1]

    def create(self, records, flags=''):
        run('barnabas topic create $N -p 1 && '
            f'seq {records} | barnabas produce $N')
        return run(f'barnabas queue create $N --topic $N {flags}').stdout

    def spawn(self, command):
        process = self.enterContext(subprocess.Popen(
            ['bash', '-c', 'exec barnabas ' + command], text=True,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def work(self):
        done = run('barnabas queue work $N -j 4 -e -- awk 1')
        return sorted(int(line) for line in done.stdout.split())

    def progress(self):
        return ask('queue describe $N --records 10')['partitions'][0]

    def health(self):
        """Returns the lines about this queue."""
        done = run('barnabas cluster health', check=False)
        return [line for line in (done.stdout + done.stderr).splitlines()
                if f'queue {self.name}' in line]

    def confirm_loss(self, text):
        [line] = wait_for('the finding', self.health)
        self.assertRegex(line, 'RECORDS_LOST.*' + text)
        run('barnabas cluster confirm-loss "queue $N" --yes')
        self.assertEqual(self.health(), [])

    def test_the_time_of_retries_is_chosen_and_shown(self):
        self.assertIn('retried for 15s (5 deliveries)', self.create(0))
        for _ in range(2):
            self.assertIn('1h7m3s (16 deliveries)', run(
                'barnabas queue create $N.2 -t $N --retry-for 1h').stdout)
        run('barnabas queue alter $N --backoff 1m --backoff-max 1m '
            '--retry-for 1h')
        self.assertEqual(ask('queue describe $N')['queue']['retries'],
                         {'deliveries': 61, 'durationMs': '3600000'})
        self.assertIn('raise its retention.ms', run(
            'barnabas queue alter $N.2 --backoff-max 1h --retry-for 8d').stderr)
        self.assertIn(str(14 * 86400_000), run(
            'barnabas config describe topic/dlq.$N -o json').stdout)
        for flags, text in (('--retry-for 30d', '--backoff-max'),
                            ('--retry-for 1h --backoff 0', '(--backoff)'),
                            ('--retry-for 1h --deliveries 3', 'omit one')):
            self.assertIn(text, run('barnabas queue alter $N ' + flags,
                                    check=False).stderr)

    def test_a_paused_queue_only_takes_settlements(self):
        self.create(2)
        token = run('barnabas queue receive $N -o name').stdout
        run('barnabas queue pause $N')
        run('barnabas queue settle $N accept ' + token)
        self.assertEqual(ask('queue receive $N --wait 1s')['deliveries'], [])
        self.assertIn('PAUSED', run('barnabas queue describe $N -s').stdout)
        self.assertRegex(self.health()[0], '^note: .* paused')
        worker = self.spawn('queue work $N -e -- awk 1')
        self.assertIn('paused', worker.stderr.readline())
        run('barnabas queue resume $N')
        self.assertEqual(worker.communicate(timeout=PATIENCE_S)[0], '2\n')
        self.assertEqual(
            run('barnabas queue pause missing', check=False).returncode, 4)

    def test_a_redriven_job_that_is_removed_can_be_redriven_again(self):
        self.create(5)
        run(REJECT + ' && barnabas queue redrive $N && '
            'barnabas topic trim $N -o end --yes')
        wait_for('the new letters', lambda: [
            each['cause'] for each in ask('queue dead $N')['letters']
        ] == ['removed'] * 5)
        self.assertIn('--republish',
                      run('barnabas queue redrive $N', check=False).stderr)
        run('barnabas queue redrive $N --republish')
        self.assertEqual(self.work(), [1, 2, 3, 4, 5])
        self.assertEqual(self.health(), [])

    def test_an_outage_of_the_registry_uses_no_delivery(self):
        self.create(1, '--deliveries 1')
        self.assertEqual(self.work(), [1])
        (pathlib.Path.home() / 'number.avsc').write_text('"long"')
        [version] = ask('schema register $N-value ~/number.avsc')['results']
        frame = int(version['id']).to_bytes(5, 'big')
        # Only a controller can tell that the id of this key is a foreign one.
        produce(self.name, [{'key': frame + b'abc', 'value': frame + b'\4'}])
        work = ('queue work $N -e --decode --lease 1s --timeout 1s -- '
                "sh -c 'echo $BARNABAS_JOB_DELIVERY_COUNT $(cat)'")

        def waiting_worker():
            worker = self.spawn(work)
            self.assertTrue(any('cannot be fetched' in line
                                for line in worker.stderr))
            return worker

        run('barnabas dev kill 1 --pause')
        try:
            self.assertIn('the records are back in the queue', run(
                'barnabas queue receive $N --decode --wait 1s --timeout 1s',
                check=False).stderr)
            worker = waiting_worker()
            worker.terminate()
            self.assertEqual(worker.wait(PATIENCE_S), 0)
            worker = waiting_worker()
        finally:
            run('barnabas dev resume 1')
        self.assertEqual(worker.communicate(timeout=PATIENCE_S)[0], '1 2\n')

    def test_health_reports_trimmed_jobs(self):
        self.create(3)
        run('barnabas topic trim $N -o 2 --yes')
        self.confirm_loss('a trim has removed')
        self.assertEqual(self.work(), [3])

    def test_health_reports_the_jobs_of_a_deleted_topic(self):
        # The leader reports the newest jobs, and the coordinator leased ones.
        for prepare in ('', 'barnabas queue receive $N --lease 1h &&'):
            name = self.name = os.environ['N'] = self.name + 'x'
            self.create(0)
            done = run(f'echo 1 | barnabas produce $N && '
                       f'{prepare} '
                       'barnabas topic delete $N --yes')
            self.assertIn(f'queue {name} has 1 unfinished job', done.stderr)
            self.confirm_loss('the deletion of topic ' + name)

    def test_redriven_jobs_of_a_deleted_topic_can_run_again(self):
        self.create(3)
        run(REJECT + ' && barnabas queue redrive $N && '
            'barnabas topic delete $N --yes')
        self.confirm_loss('the deletion of topic')
        run('barnabas topic create $N -p 1 && barnabas group seek $N.redrive '
            '--topics dlq.$N --to start --yes && '
            'barnabas queue redrive $N --republish')
        self.assertEqual(self.work(), [1, 2, 3])

    def test_the_removal_of_a_topic_ends_its_leases(self):
        self.create(1)
        run(REJECT + ' && echo 2 | barnabas produce $N && '
            'barnabas topic create $N.2 && '
            'barnabas queue alter $N --add-topic $N.2')
        worker = self.spawn(
            "queue work $N -- sh -c 'echo $$; exec tail -f /dev/null'")
        job = int(worker.stdout.readline())
        self.assertIn('has had dead letters', run(
            'barnabas queue alter $N --remove-topic $N --yes').stderr)
        os.kill(job, signal.SIGKILL)
        self.assertIn('no longer has the topic', next(
            line for line in worker.stderr if 'handled again' in line))

    def test_a_finished_topic_is_deleted_without_a_finding(self):
        self.create(1)
        run('barnabas topic create $N.2 && echo 1 | barnabas produce $N.2 && '
            'barnabas queue create $N.2 -t $N.2 && barnabas queue receive $N.2')
        self.work()
        self.assertNotIn('warning',
                         run('barnabas topic delete $N --yes').stderr)
        # The report of the other queue comes no sooner than a wrong one would.
        run('barnabas topic delete $N.2 --yes')
        for line in wait_for('the other finding', self.health):
            self.assertIn(self.name + '.2', line)

    def test_a_large_job_keeps_its_content(self):
        run('barnabas topic create $N -p 1 -c max.message.bytes=8MiB && '
            'barnabas queue create $N -t $N && head -c 6000000 /dev/urandom | '
            'base64 -w0 | barnabas produce $N && ' + REJECT)
        [letter] = ask('queue dead $N')['letters']
        self.assertEqual(len(letter['value']), 8_000_000)
        run('barnabas topic alter dlq.$N -c max.message.bytes=1MiB')
        self.assertIn('raise max.message.bytes',
                      run('barnabas queue create $N -t $N').stderr)

    def test_the_topic_of_a_share_consumer_reaches_no_worker(self):
        def compact(text):
            return bytes([len(text) + 1]) + text.encode()

        def heartbeat(epoch):
            # One of the brokers is the coordinator.
            for address in dev_cluster.kafka_bootstrap().split(','):
                kafka_connection.call(
                    address, kafka_connection.SHARE_GROUP_HEARTBEAT,
                    b'\0' + compact(self.name) + compact('m') +
                    epoch.to_bytes(4, 'big', signed=True) + b'\0\2' +
                    compact(self.name + '.2') + b'\0', version=1)

        self.create(1)
        run('barnabas topic create $N.2 && echo 2 | barnabas produce $N.2')
        heartbeat(0)
        self.assertEqual(ask('queue describe $N')['queue']['memberTopics'],
                         [self.name + '.2'])
        self.assertEqual(self.work(), [1])
        self.assertEqual(run('barnabas queue create $N -t $N.2',
                             check=False).returncode, 5)
        remove = 'barnabas queue alter $N --yes --remove-topic '
        self.assertIn('stop it first', run(remove + '$N.2', check=False).stderr)
        heartbeat(-1)
        self.assertIn('1 unfinished job', run(remove + '$N.2').stderr)
        self.assertEqual(ask('queue describe $N')['queue']['topics'],
                         [self.name])
        self.assertIn('no topic', run(remove + '$N', check=False).stderr)

    def stop_with_jobs(self, flags, trap, select):
        """Signals a worker, and those of its children that `select` returns."""
        worker = self.spawn(f"queue work $N {flags} -- sh -c 'trap \"{trap}\" "
                            "TERM; tail -f /dev/null & echo $$; wait'")
        job = int(worker.stdout.readline())
        for process in worker.pid, *select(job, children_of(worker.pid)):
            with contextlib.suppress(ProcessLookupError):
                os.kill(process, signal.SIGTERM)
        self.assertEqual(worker.wait(PATIENCE_S), 0)
        return int(self.progress()['records'][0].get('deliveryCount', 0))

    def test_a_signal_for_all_processes_finishes_no_job(self):
        self.create(1)
        self.assertEqual(0, self.stop_with_jobs(
            '', 'exit 0', lambda job, _: [job]))
        self.assertEqual(0, self.stop_with_jobs(
            '', 'sleep 2; exit 0', lambda _, children: children))

    def test_an_orderly_stop_can_leave_the_delivery_unused(self):
        self.create(1, '--deliveries 1')
        self.assertEqual(0, self.stop_with_jobs(
            '--return-on-stop --grace 0', 'exit 1', lambda *_: []))
        self.assertEqual(self.work(), [1])

    def test_a_full_partition_is_reported_and_a_redrive_waits_for_it(self):
        self.create(2, '--order key')
        run(REJECT)
        run("seq 100010 | sed 's/^/a:/' | barnabas produce $N -K :")
        run('barnabas queue receive $N --lease 10m')
        [line] = wait_for('the finding', lambda: not ask(
            'queue receive $N --wait 1s')['deliveries'] and self.health())
        self.assertRegex(line, 'QUEUE_STOPPED.*100000 records are unfinished')
        self.assertIn('after 0 records, the redrive will wait',
                      run('barnabas queue redrive $N --dry-run').stderr)
        redrive = self.spawn('queue redrive $N')
        self.assertIn('the redrive waits', redrive.stderr.readline())
        run('barnabas queue reset $N --to end --yes')
        self.assertEqual(redrive.wait(PATIENCE_S), 0)
        self.assertEqual(self.work(), [1, 2])
        wait_for('the end of the finding', lambda: not self.health())


if __name__ == '__main__':
    dev_cluster.main()
