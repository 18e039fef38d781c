"""The commands for consumer groups, on a cluster of three brokers.

    group_commands_test.py BARNABAS BROKER CONTROLLER [unittest arguments]
"""

import json
import os
import pathlib
import select
import signal
import subprocess
import sys
import unittest

from harness import commands, dev_cluster, kafka_connection, rotation
from harness.commands import ask, run, wait_for

PATIENCE_S = 90
COORDINATOR_KILLS = 10 if rotation.ALL_CASES else 2


def setUpModule():
    os.chdir(commands.prepare(sys.argv[1:4]))
    dev_cluster.start('--brokers 3')
    unittest.addModuleCleanup(run, 'barnabas dev stop')


def lines_of(path):
    return pathlib.Path(path).read_text(encoding='utf-8').splitlines()


class GroupCommandsTest(unittest.TestCase):
    """Each test has a topic and a group, both named $N in commands."""

    def setUp(self):
        self.name = os.environ['N'] = self.id().split('.test_')[1]

    def create(self, records, partitions=1, flags=''):
        run(f'barnabas topic create $N -p {partitions} {flags}')
        self.produce(0, records, partitions)

    def produce(self, begin, end, partitions=1):
        for partition in range(partitions):
            run(f'seq {begin + partition} {partitions} {end - 1} | '
                f'barnabas produce $N -p {partition}')

    def spawn(self, command, **options):
        process = self.enterContext(subprocess.Popen(
            ['bash', '-c', 'exec barnabas ' + command], **options))
        self.addCleanup(process.kill)
        return process

    def stop(self, process, number=signal.SIGINT, code=0):
        process.send_signal(number)
        self.assertEqual(process.wait(PATIENCE_S), code)

    def fails(self, command, code, text):
        done = run('barnabas ' + command, check=False)
        self.assertEqual(done.returncode, code, done)
        self.assertIn(text, done.stderr)

    def consume(self, flags):
        done = run('barnabas consume $N -g $N ' + flags)
        return [int(line) for line in done.stdout.split()]

    def offsets(self):
        reply = ask(f'''rpc GetOffsets -d '{{"group": "{self.name}"}}' ''')
        return [int(one['offset']) for one in reply['offsets']]

    def stable(self, members):
        def described():
            done = run('barnabas group describe $N -o json', check=False)
            group = json.loads(done.stdout or '{}')
            return (group.get('state') == 'GROUP_STATE_STABLE' and
                    len(group['members']) == members and group)
        return wait_for(f'{members} members', described, PATIENCE_S)

    def assert_left_at(self, offset):
        self.assertEqual(ask('group describe $N -m')['members'], [])
        self.assertEqual(self.offsets(), [offset])

    def row(self, command):
        """Returns the only row of a table, by column."""
        names, cells = run('barnabas ' + command).stdout.splitlines()
        return dict(zip(names.split(), cells.split(), strict=True))

    def test_members_of_grpc_have_a_protocol(self):
        self.create(1)
        self.spawn('consume $N -g $N -q', stdout=subprocess.DEVNULL)
        self.assertEqual(['GROUP_PROTOCOL_GRPC'], self.stable(1)['protocols'])
        for command in ('list --filter GROUP=$N', 'describe $N -s',
                        'describe $N -m'):
            self.assertEqual('grpc', self.row('group ' + command)['PROTOCOL'])

    def test_a_classic_consumer_has_partitions_and_shares_them(self):
        self.create(2, 2)
        member = self.enterContext(subprocess.Popen(
            ['kcat', '-q', '-b', dev_cluster.kafka_bootstrap(), '-G', self.name,
             self.name], stdout=subprocess.DEVNULL))
        self.addCleanup(member.kill)
        group = self.stable(1)
        self.assertEqual((['GROUP_PROTOCOL_KAFKA_CLASSIC'], 'consumer'),
                         (group['protocols'], group['protocolType']))
        self.assertEqual(
            'kafka-classic',
            self.row('group list --filter GROUP=$N')['PROTOCOL'])
        shown = self.row('group describe $N -m')
        self.assertEqual('kafka-classic', shown['PROTOCOL'])
        self.assertIn(self.name, shown['PARTITIONS'])
        self.assertNotIn('CONNECTED', shown)
        self.spawn('consume $N -g $N -q', stdout=subprocess.DEVNULL)
        self.assertEqual([1, 1], [len(each['assigned'][0]['partitions'])
                                  for each in self.stable(2)['members']])

    def test_the_assignor_changes_with_the_members(self):
        self.create(2, 2)
        old = self.spawn('consume $N -g $N -q --assignor range',
                         stdout=subprocess.DEVNULL)
        self.spawn('consume $N -g $N -q --assignor uniform',
                   stdout=subprocess.DEVNULL)
        self.assertEqual('range', self.stable(2)['assignor'])
        self.stop(old)
        self.assertEqual('uniform', self.stable(1)['assignor'])

    def test_a_group_has_settings_before_it_exists(self):
        key = 'consumer.session.timeout.ms'
        run(f'barnabas config set group/$N {key}=1m')
        shown = self.row(f'config list group/$N {key}')
        self.assertEqual(('60000', 'group'), (shown['VALUE'], shown['ORIGIN']))
        run(f'barnabas config unset group/$N {key}')
        self.assertEqual('45000',
                         self.row(f'config list group/$N {key}')['VALUE'])

    def test_a_group_of_connect_has_only_members(self):
        self.create(1)
        self.consume('-n 1')
        coordinator = ask('group describe $N -m')['coordinatorId']
        run('barnabas group delete $N --yes')
        member = kafka_connection.join_alone(
            dev_cluster.kafka_addresses()[coordinator], self.name, 'connect')
        summary = self.row('group describe $N -s')
        self.assertEqual(('kafka-classic:connect', '-'),
                         (summary['PROTOCOL'], summary['LAG']))
        self.assertEqual(member, self.row('group describe $N -m')['MEMBER'])
        self.assertNotIn('PARTITION', run('barnabas group describe $N').stdout)

    def test_short_runs_take_the_partitions_in_turn(self):
        # With one leader, the order does not depend on which one is faster.
        replicas = json.dumps([[101]] * 6)
        self.create(600, 6, f'--replica-assignment <(echo "{replicas}")')
        run('barnabas group seek $N -t $N --to start --yes')
        read = [self.consume('-n 5 -q -f "%p\\n"')[0] for _ in range(6)]
        self.assertEqual(sorted(read), list(range(6)))

    def test_a_signal_that_is_sent_twice_counts_once(self):
        self.create(5)
        member = self.spawn('consume $N -g $N -q', stdout=subprocess.PIPE)
        for _ in range(5):
            member.stdout.readline()
        member.send_signal(signal.SIGINT)
        # The kernel merges a signal with the same one that is still pending.
        status = pathlib.Path(f'/proc/{member.pid}/status')
        while 'ShdPnd:\t0000000000000002' in status.read_text(encoding='ascii'):
            pass
        self.stop(member)
        self.assert_left_at(5)

    def test_the_lag_ends_although_the_last_records_were_compacted(self):
        run('barnabas topic create $N -c cleanup.policy=compact '
            '-c delete.retention.ms=0 -c segment.ms=100')
        run(r"printf 'kept:1\ngone:1\ngone:\n' | barnabas produce $N -K : -Z")
        wait_for('compaction', lambda: run(
            'barnabas topic compact $N --wait > /dev/null; '
            'barnabas consume $N -o start -e').stdout == '1\n', PATIENCE_S)
        member = self.spawn('consume $N -g $N -q', stdout=subprocess.DEVNULL)
        wait_for('the commit', lambda: self.offsets() == [3], PATIENCE_S)
        self.stop(member)

    def test_rpc_accepts_the_former_name_of_raw_name(self):
        self.create(0)
        topic = {'topic': {'name': self.name}}
        for field in ('name_bytes', 'raw_name', 'nameBytes'):
            request = {'batches': [{**topic, 'structured': {
                'records': [{'headers': [{field: '/w=='}]}]}}]}
            run(f"barnabas rpc Produce -d '{json.dumps(request)}'")
        polled = ask(f"rpc Poll -d '{json.dumps(topic)}'")
        self.assertEqual(['/w=='] * 3, [
            record['headers'][0]['nameBytes']
            for record in polled['partitions'][0]['structured']['records']])

    def test_members_share_a_topic(self):
        self.create(600, 6)
        shells = [self.spawn(f'consume $N -g $N > {name}') for name in 'abc']
        before = self.stable(3)
        steps = (
            (shells[0].kill, 2, 'SILENT', 2),
            (lambda: self.stop(shells[1], signal.SIGTERM, 143), 1, 'LEFT', 3),
            (lambda: self.spawn('consume $N -g $N > d'), 2, 'JOINED', 3))
        for step, (change, members, cause, moved) in enumerate(steps, 1):
            self.produce(600 * step, 600 * step + 300, 6)
            change()
            self.produce(600 * step + 300, 600 * step + 600, 6)
            after = self.stable(members)
            last = after['rebalances'][-1]
            self.assertEqual(last['cause'], 'REBALANCE_CAUSE_MEMBER_' + cause)
            self.assertEqual(last['movedCount'], moved)
            self.assertEqual(
                sorted(one['partition'] for one in last['moved']),
                [new['partition'] for old, new in zip(
                    before['partitions'], after['partitions'], strict=True)
                 if old['memberId'] != new['memberId']])
            self.assertIn(last['reason'],
                          run('barnabas group describe $N').stdout)
            before = after
        wait_for('all commits', lambda: self.offsets() == [400] * 6, PATIENCE_S)
        clean = [line for name in 'bcd' for line in lines_of(name)]
        self.assertEqual(len(clean), len(set(clean)))
        self.assertEqual(set(map(int, clean + lines_of('a'))), set(range(2400)))

    def test_count_and_end_commit_exactly(self):
        self.create(1500, 3)
        first = self.consume('-n 7')
        self.assertEqual((len(first), sum(self.offsets())), (7, 7))
        self.assertEqual(sorted(first + self.consume('-e')), list(range(1500)))
        self.assertEqual(self.consume('-e'), [])

    def test_end_includes_the_partitions_of_a_killed_member(self):
        self.create(0, 2)
        member = self.spawn('consume $N -g $N')
        self.stable(1)
        self.stop(member, signal.SIGKILL, -signal.SIGKILL)
        self.produce(0, 10, 2)
        self.assertEqual(sorted(self.consume('-e')), list(range(10)))

    def test_records_left_in_a_closed_pipe_are_not_committed(self):
        self.create(30000)
        run('set -o pipefail; barnabas consume $N -g $N | (read a; read b)')
        self.assert_left_at(2)

    def test_a_signal_ends_a_member_whose_pipe_is_not_read(self):
        self.create(30000)
        member = self.spawn('consume $N -g $N', stdout=subprocess.PIPE,
                            pipesize=4096)
        self.assertTrue(select.select([member.stdout], [], [], PATIENCE_S)[0])
        self.assertEqual(self.offsets(), [0])
        self.stop(member)
        text = member.stdout.read()
        self.assertTrue(text.endswith(b'\n'))
        self.assert_left_at(text.count(b'\n'))

    def test_a_full_output_commits_only_whole_records(self):
        self.create(1000)
        self.fails('consume $N -g $N > /dev/full', 1, 'No space left')
        self.assert_left_at(0)
        done = run('trap "" XFSZ; ulimit -f 1; barnabas consume $N -g $N > cut',
                   check=False)
        self.assertEqual(done.returncode, 1, done)
        self.assertEqual(lines_of('cut')[-2:], ['282', '28'])
        self.assert_left_at(283)

    def test_policies(self):
        self.create(10)
        self.assertEqual(self.consume('-o end -e'), [])
        self.produce(10, 20)
        self.assertEqual(self.consume('-o end -n 1'), [10])
        run('barnabas topic trim $N -o 18 --yes')
        self.fails('consume $N -g $N -e --out-of-range fail', 1, 'OUT_OF_RANGE')
        done = run('barnabas consume $N -g $N -e')
        self.assertEqual(done.stdout, '18\n19\n')
        self.assertIn('offset 11 is outside of the log', done.stderr)

    def test_a_pattern_follows_topics(self):
        member = self.spawn('consume -r "$N.*" -g $N > matched')
        self.stable(1)
        self.create(2)
        wait_for('the commit', lambda: self.offsets() == [2], PATIENCE_S)
        run('barnabas topic delete $N --yes')
        self.create(3)
        wait_for('the commit', lambda: self.offsets() == [3], PATIENCE_S)
        self.stop(member)
        self.assertEqual(lines_of('matched'), list('01012'))

    def test_refusals_name_their_cause(self):
        self.create(1)
        member = self.spawn('consume $N -g $N --instance-id one '
                            '--assignor range --session-timeout 10m')
        wait_for('the commit', lambda: self.offsets() == [1], PATIENCE_S)
        for case in (
                ('consume $N -g $N --instance-id one --timeout 5s', 5,
                 'UNRELEASED_INSTANCE_ID'),
                ('consume -r "(" -g $N', 2, 'invalid regular expression'),
                ('consume missing -g $N', 4, 'UNKNOWN_TOPIC'),
                ('consume $N -g ""', 2, 'empty'),
                ('consume $N -g $N -p 0', 2, 'omit -p'),
                ('consume $N -g $N -o 5', 2, 'group seek'),
                ('consume $N --instance-id one', 2, 'add -g'),
                ('bench consume -g $N', 5, 'GROUP_NOT_EMPTY'),
                ('group seek $N --to start --yes', 5, 'GROUP_NOT_EMPTY'),
                ('group seek $N --to start --dry-run', 0, 'has members'),
                ('group seek missing --to start --yes', 4, '--topics'),
                ('group offsets delete $N $N --yes', 5, 'GROUP_SUBSCRIBED'),
                ('group offsets export missing', 4, 'no committed offsets'),
                ('group offsets import $N .', 2, 'Is a directory'),
                ('group delete $N --yes', 5, 'GROUP_NOT_EMPTY'),
                ('group delete $N --dry-run', 5, 'GROUP_NOT_EMPTY'),
                ('group lag missing', 4, 'UNKNOWN_GROUP'),
                ('group lag -r "missing.*"', 4, 'no group matches'),
                ('group remove-member $N two --yes', 4, 'UNKNOWN_MEMBER')):
            self.fails(*case)
        self.stop(member)
        run('barnabas group remove-member $N one --dry-run')
        run('barnabas group remove-member $N one --yes')
        run('barnabas group delete $N --dry-run')
        self.assert_left_at(1)
        run('barnabas group delete $N --yes')
        self.assertEqual(self.offsets(), [])
        run('barnabas group delete $N --yes --if-exists')

    def test_seek_and_lag(self):
        self.create(0, flags='-c retention.ms=-1')
        # One record per millisecond; offset 500 is the first one of 2024.
        run("seq 1704067199500 1704067201499 | sed 's/$/ 1/' | "
            r"barnabas produce $N -f '%d %v\n'")
        self.consume('-e')
        run('barnabas group lag $N --fail-above 0')
        seek = 'group seek $N --to @2024-01-01T00:00'
        change, = ask(seek + ' --dry-run')['changes']
        self.assertEqual(change['newOffset'], '500')
        self.fails(seek, 2, '--yes')
        self.assertEqual(self.offsets(), [2000])
        self.assertEqual(ask(seek + ' --yes')['changes'], [change])
        self.fails('group lag $N --fail-above 1000', 7, '1500')
        run('barnabas group lag $N --fail-above 1500')
        self.produce(0, 5)
        run('barnabas group seek other -t $N:0 --to 77 --yes')
        for target, offset in (
                ('+10', 510), ('-20', 490), ('-9999', 0), ('end', 2005),
                ('-1h', 2000), ('start', 0), ('42', 42), ('group:other', 77),
                ('file:<(echo $N,0,9999)', 2005)):
            ask(f'group seek $N --to {target} --yes')
            self.assertEqual(self.offsets(), [offset], target)

    def test_an_unknown_lag_is_no_success(self):
        self.create(1, flags='--replica-assignment <(echo "[[102]]")')
        self.consume('-e')
        run('barnabas dev kill 102')
        self.addCleanup(self.resume, 102)
        wait_for('an unknown lag', lambda: '?' in run(
            'barnabas group lag $N', check=False).stdout, PATIENCE_S)
        self.fails('group lag $N --fail-above 1000', 3, 'is unknown')

    def test_export_and_import(self):
        self.create(20, 2)
        pathlib.Path('saved').write_text(
            f'Topic\tPartition\tOffset\r\n{self.name}\t0\t3\r\n'
            f'{self.name}\t1\t99\r\n', encoding='utf-16')
        self.fails('group offsets import $N saved --dry-run', 0, 'outside')
        self.fails('group offsets import $N <(echo $N,0,1; echo $N,7,1) --yes',
                   4, 'UNKNOWN_PARTITION')
        self.assertEqual(self.offsets(), [])
        ask('group offsets import $N saved --yes')
        self.assertEqual(run('barnabas group offsets export $N').stdout,
                         f'{self.name},0,3\n{self.name},1,99\n')
        exported = ask('group offsets export $N')
        exported['offsets'][0]['metadata'] = text = '=1+1 "é"\n\x1b[2J'
        pathlib.Path('saved').write_text(json.dumps(exported), encoding='ascii')
        ask('group offsets import copy - --yes < saved')
        self.assertEqual(
            ask('group offsets export copy')['offsets'][0]['metadata'], text)
        self.assertIn(r'\n\x1b[2J',
                      run('barnabas group offsets export copy -o wide').stdout)
        ask('group offsets delete $N $N:1 --dry-run')
        ask('group offsets delete $N $N:0 --yes')
        self.assertEqual(self.offsets(), [99])

    def test_names_stay_text(self):
        self.create(1)
        self.consume('-e')
        os.environ['ODD'] = self.name + '\x9b2J$(x)'
        for command in ('consume $N -g "$ODD" -e', 'group list',
                        'group list -o name', 'group describe "$ODD"',
                        'group lag -r "$N.*"', 'group delete "$ODD" --dry-run'):
            done = run(f'barnabas {command} 2>&1')
            self.assertIn(r'\u009b2J$(x)', done.stdout)
            self.assertNotIn('\x9b', done.stdout)
        # Completion offers nothing if the cluster is slow.
        offers = wait_for('an offer', lambda: run(
            'barnabas __complete -- group lag $N').stdout.splitlines()[:-1],
            PATIENCE_S)
        self.assertEqual(offers, [self.name + '\t0 members'])

    def test_bench_commit_removes_its_groups(self):
        self.create(60, 3)
        bench = 'bench commit $N --calls 10 --groups 3 --clients 2'
        self.assertEqual(ask(bench)['records'], '30')
        self.fails('group lag -r "bench-commit-.*"', 4, 'no group matches')
        ask(bench + ' --keep')
        kept = ask('group lag -r "bench-commit-.*"')
        self.assertEqual(len(kept['partitions']), 9)

    def test_bench_consume_reads_each_record(self):
        self.create(3000, 3)
        self.assertEqual(ask('bench consume $N -g $N --clients 2')['records'],
                         '3000')
        self.assertEqual(self.offsets(), [1000] * 3)

    def test_verify_finds_skipped_records(self):
        self.create(20)
        self.consume('-n 5')
        run('barnabas topic trim $N -o 8 --yes')
        done = run('barnabas bench consume -g $N --verify', check=False)
        self.assertEqual(done.returncode, 1, done)
        self.assertIn(' 3 records skipped', done.stdout)

    def resume(self, broker):
        run(f'barnabas dev resume {broker}')
        run('barnabas cluster health --exit-when-healthy '
            f'--timeout {PATIENCE_S}s')

    def test_verify_holds_while_coordinators_are_killed(self):
        self.create(0, 6)
        producer = self.spawn('bench produce $N --rate 100 --records 100000')
        bench = self.spawn(
            'bench consume $N -g $N --verify --clients 2 --duration 15m '
            '--patience 2m --timeout 2m -o json', stdout=subprocess.PIPE)

        def await_commits():
            before = sum(self.offsets())
            wait_for('commits', lambda: bench.poll() is not None or
                     sum(self.offsets()) > before, PATIENCE_S)
        await_commits()
        for _ in range(COORDINATOR_KILLS):
            coordinator = ask('group describe $N -m')['coordinatorId']
            run(f'barnabas dev kill {coordinator}')
            await_commits()
            self.resume(coordinator)
        self.stop(producer)
        end = sum(int(one['highWatermark']) for one in
                  ask('topic offsets $N')['partitions'])
        wait_for('the end', lambda: sum(self.offsets()) == end, PATIENCE_S)
        self.stop(bench)
        result = json.load(bench.stdout)
        verdict = result['verdict']
        print(verdict)
        self.assertTrue(verdict['holds'])
        self.assertGreaterEqual(int(verdict['coordinatorMoves']),
                                COORDINATOR_KILLS)
        self.assertEqual(int(result['records']) - int(verdict['repeated']), end)


if __name__ == '__main__':
    unittest.main(argv=[sys.argv[0], '-v', *sys.argv[4:]])
