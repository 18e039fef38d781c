"""Tests the warnings of changes of settings that delete records."""

import json
import time
from typing import Any

import programs
from harness.commands import ask, run, wait_for

DAY_MS = 86_400_000
NOW_MS = int(time.time() * 1000)
OLD_MS = NOW_MS - 3 * DAY_MS


def setUpModule() -> None:
    programs.start_cluster('--brokers 2')


def create(topic: str, times: list[int], flags: str = '') -> None:
    run(f'barnabas topic create {topic} {flags}')
    run(f'barnabas produce {topic} -f json', feed=''.join(
        json.dumps({'key': str(i), 'value': 'v' * 99, 'timestampMs': ms}) + '\n'
        for i, ms in enumerate(times)))


def forecasts(command: str) -> dict[str, Any]:
    return {entry['topic']: entry
            for result in ask(command + ' --dry-run')['results']
            for entry in result['deletions']}


def counts(command: str) -> dict[str, int]:
    return {topic: int(entry['records'])
            for topic, entry in forecasts(command).items()}


class DeletionsTest(programs.ProgramTest):

    def test_the_real_change_warns_and_deletes(self) -> None:
        create('all', [OLD_MS] * 20, '-p 3')
        self.assertIn('deletes all records (up to 20)', run(
            'barnabas topic alter all -c retention.ms=30').stderr)
        wait_for('the deletion', lambda: not run(
            'barnabas consume all -o start -e').stdout)

    def test_a_recent_record_keeps_all_later_ones(self) -> None:
        create('age', [OLD_MS, OLD_MS, NOW_MS, OLD_MS])
        self.assertEqual(counts('config set topic/age retention.ms=1d'),
                         {'age': 2})
        for harmless in ('retention.ms=5d', 'retention.ms=-1', 'flush=os',
                         'retention.bytes=1G'):
            self.assertEqual(counts('topic alter age -c ' + harmless), {})

    def test_a_refused_change_has_no_warning(self) -> None:
        create('refused', [OLD_MS])
        done = run('barnabas topic alter refused -c retention.ms=1 -c a=b',
                   check=False)
        self.assertIn('unknown topic setting', done.stderr)
        self.assertNotIn('warning', done.stderr)

    def test_the_age_of_historic_records_is_not_claimed(self) -> None:
        create('historic', [1000, 2000], '-c retention.ms=-1')
        found = forecasts('topic alter historic -c retention.ms=1d')
        self.assertRegex(found['historic']['message'],
                         'may delete up to 2 .*before 2000')

    def test_the_count_for_a_size_is_an_estimate(self) -> None:
        create('size', [NOW_MS] * 100)
        found = forecasts('topic alter size -c retention.bytes=5600')['size']
        self.assertTrue(found['estimated'])
        self.assertAlmostEqual(int(found['records']), 50, delta=20)

    def test_the_policy_decides_which_limits_apply(self) -> None:
        create('table', [OLD_MS, NOW_MS],
               '-c cleanup.policy=compact -c retention.ms=1d')
        self.assertEqual(counts('topic alter table -c retention.ms=1'), {})
        self.assertEqual(counts('config unset topic/table cleanup.policy'),
                         {'table': 1})
        create('log', [NOW_MS] * 3)
        self.assertEqual(counts('topic alter log -c cleanup.policy=compact'),
                         {'log': 3})

    def test_topics_inherit_the_defaults_of_the_cluster(self) -> None:
        run('barnabas config set cluster retention.ms=30d')
        self.addCleanup(run, 'barnabas config unset cluster retention.ms')
        create('heir', [NOW_MS - 10 * DAY_MS])
        create('own', [NOW_MS - 40 * DAY_MS, NOW_MS - 10 * DAY_MS],
               '-c retention.ms=-1')
        self.assertEqual(counts('config set retention.ms=8d'), {'heir': 1})
        self.assertEqual(counts('config unset retention.ms'), {'heir': 1})
        self.assertEqual(
            counts('topic alter own heir --delete-config retention.ms'),
            {'own': 1})

    def test_a_broker_that_is_down_does_not_prevent_the_change(self) -> None:
        create('down', [OLD_MS] * 20, '-p 2 --replicas 1')
        run('barnabas dev kill 101')
        self.addCleanup(run, 'barnabas dev resume 101')
        self.assertIn('unknown for 1 of its partitions', run(
            'barnabas topic alter down -c retention.ms=1d').stderr)


if __name__ == '__main__':
    programs.main()
