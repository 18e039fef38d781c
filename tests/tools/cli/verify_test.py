"""Tests that `bench produce --verify` checks a run that a signal ends."""

import json
import signal
import subprocess
import time

import programs
from harness.commands import ask, run, wait_for

PATIENCE_S = 60


def setUpModule():
    programs.start_cluster()


def stored(topic):
    return min(int(partition['highWatermark']) for partition in json.loads(run(
        f'barnabas topic offsets {topic} --output json').stdout)['partitions'])


class VerifyTest(programs.ProgramTest):

    def start(self, topic, flags=''):
        ask(f'topic create {topic} -p 3')
        bench = self.enterContext(subprocess.Popen(
            f'barnabas bench produce {topic} --verify --acks all --rate 1000 '
            f'--duration 5m {flags}'.split(), stdout=subprocess.PIPE,
            text=True))
        self.addCleanup(bench.kill)
        wait_for('records', lambda: stored(topic) > 50, PATIENCE_S)
        return bench

    def finish(self, bench, number):
        bench.send_signal(number)
        output = bench.communicate(timeout=PATIENCE_S)[0]
        self.assertEqual(0, bench.returncode, output)
        return output

    def test_sigint_ends_with_the_verdict(self):
        self.assertRegex(
            self.finish(self.start('a'), signal.SIGINT),
            r'\nverified: ([1-9]\d+) acknowledged, \1 read, 0 lost, 0 doubled, '
            r'.*, 0 errors, longest pause \d+ ms \(partition \d\)\n$')

    def test_a_paused_broker_is_a_pause_of_each_partition(self):
        bench = self.start('b', '-o json')
        run('barnabas dev kill 100 --pause')
        paused_ms = time.time() * 1000
        # The call takes a second, which is the length of the fault.
        run('barnabas cluster id --timeout 1s', check=False)
        run('barnabas dev resume 100')
        resumed_ms = time.time() * 1000
        verdict = json.loads(self.finish(bench, signal.SIGTERM))['verdict']
        self.assertEqual(verdict['accepted'], verdict['read'])
        self.assertEqual('0', verdict['errors'])
        self.assertEqual({0, 1, 2}, {
            pause['partition'] for pause in verdict['pauses']
            if paused_ms - pause['ms'] < pause['beginUnixMs'] < resumed_ms})
        self.assertEqual(max(pause['ms'] for pause in verdict['pauses']),
                         verdict['longestPauseMs'])

    def test_refused_records_are_errors(self):
        run('barnabas topic create c -c cleanup.policy=compact')
        verdict = ask('bench produce c --verify --records 5')['verdict']
        self.assertEqual('5', verdict['errors'])
        self.assertIn('key', verdict['firstError'])


if __name__ == '__main__':
    programs.main()
