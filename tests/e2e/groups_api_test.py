"""Tests the service Groups on three brokers, with generated messages alone."""

import glob
import importlib
import os
import queue
import re
import signal
import subprocess
import sys
import unittest
import urllib.request

import grpc
from harness import commands, dev_cluster
from harness.commands import ask, run, wait_for

FOLDER = commands.prepare(sys.argv[1:4])
subprocess.run(['protoc', '-Iproto', '-I/usr/include', f'--python_out={FOLDER}',
                *glob.glob('proto/**/*.proto', recursive=True)], check=True)
sys.path.insert(0, FOLDER)
importlib.import_module('google').__path__.append(f'{FOLDER}/google')
groups = importlib.import_module('barnabas.v1.groups_pb2')
consumer = importlib.import_module('barnabas.v1.consumer_pb2')
CODES = importlib.import_module('barnabas.v1.error_pb2').ErrorCode
BROKERS = (100, 101, 102)
NODES = {}
TIMEOUT_S = 90


def connect(broker):
    return grpc.insecure_channel(NODES[broker]['endpoint'],
                                 [('grpc.enable_http_proxy', 0)])


def call_once(method, broker=101, timeout=60, **fields):
    module, service = ((consumer, 'Consumer') if method == 'Poll'
                       else (groups, 'Groups'))
    request = getattr(module, method + 'Request')(**fields)
    with connect(broker) as channel:
        return getattr(module, method + 'Response').FromString(
            channel.unary_unary(f'/barnabas.v1.{service}/{method}')(
                request.SerializeToString(), timeout=timeout))


def call(*arguments, **fields):
    """Repeats the call while the cluster is not available, as clients do."""
    def attempt():
        try:
            return [call_once(*arguments, **fields)]
        except grpc.RpcError as error:
            if error.code() != grpc.StatusCode.UNAVAILABLE:
                raise
            return None
    return wait_for(arguments[0], attempt, TIMEOUT_S)[0]


def commit(group, offset, broker=101):
    response = call('CommitOffsets', broker, group=group,
                    offsets=[{'topic': 'orders', 'offset': offset}])
    assert not response.refused, response


def committed(group, broker=101):
    return [each.offset
            for each in call('GetOffsets', broker, group=group).offsets]


def session(broker, *frames):
    """Sends the frames and returns all replies, up to the last one."""
    outgoing = queue.Queue()
    for frame in frames:
        outgoing.put(groups.JoinSessionRequest(**frame).SerializeToString())
    replies = []
    with connect(broker) as channel:
        for data in channel.stream_stream('/barnabas.v1.Groups/JoinSession')(
                iter(outgoing.get, None), timeout=90):
            replies.append(groups.JoinSessionResponse.FromString(data))
            if replies[-1].WhichOneof('frame') in ('left', 'failed'):
                break
        outgoing.put(None)
    return replies


def lag_metric(group):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    text = ''
    for broker in BROKERS:
        with opener.open(f'http://{NODES[broker]["http"]}/metrics') as page:
            text += page.read().decode()
    return re.findall(
        rf'barnabas_group_lag{{group="{group}",topic="orders"}} (\d+)', text)


def setUpModule():
    unittest.addModuleCleanup(run, 'barnabas dev stop', check=False)
    dev_cluster.start('--brokers 3 --metadata-level 4')
    NODES.update({node['id']: node for node in ask('dev status')['nodes']})
    run('barnabas topic create orders -p 3 -c retention.ms=-1')
    run("seq -f '17000000000%02g x' 0 99 | "
        r"barnabas produce orders -p 0 -f '%d %v\n'")
    refused = session(101, {'join': {'group': 'early'}})[0].failed
    assert 'features upgrade' in refused.hint, refused
    run('barnabas cluster features upgrade metadata --yes')
    for broker in BROKERS:
        wait_for('the upgrade', lambda at=NODES[broker]['endpoint']: run(
            f'barnabas -b {at} group list', check=False).returncode == 0,
            TIMEOUT_S)


class GroupsApiTest(unittest.TestCase):

    def setUp(self):
        wait_for('a healthy cluster', lambda: run(
            'barnabas cluster health', check=False).returncode == 0, TIMEOUT_S)

    def test_every_broker_commits_and_reads(self):
        for writer in BROKERS:
            commit('größe', writer, writer)
            for reader in BROKERS:
                self.assertEqual([writer], committed('größe', reader))

    def test_groups_are_listed_in_pages_by_name(self):
        names = sorted(f'zz{number ** 3}' for number in range(7))
        for name in names:
            commit(name, 1)
        first = call('ListGroups', after='zz', groups_max=4)
        rest = call('ListGroups', after=first.groups[-1].group, groups_max=4)
        self.assertEqual((True, False), (first.more, rest.more))
        self.assertEqual(
            names, [each.group for each in [*first.groups, *rest.groups]])

    def test_resets_stay_within_the_log(self):
        commit('reset', 50)
        for target, expected in [
                ({'shift': -7}, 43), ({'shift': 2**63 - 1}, 100),
                ({'shift': -2**63}, 0), ({'position': {'last': 3}}, 97),
                ({'position': {'timestamp_ms': 1700000000020}}, 20),
                ({'position': {'timestamp_ms': 2**62}}, 100)]:
            for broker in BROKERS:
                changes = call('ResetOffsets', broker, group='reset',
                               resets=[target], dry_run=True).changes
                self.assertEqual([expected, 0, 0],
                                 [each.new_offset for each in changes])
        with self.assertRaisesRegex(grpc.RpcError, 'no partition 9'):
            call('ResetOffsets', group='reset', resets=[{
                'partitions': {'topic': 'orders', 'partitions': [0, 9]},
                'shift': 1}])
        self.assertEqual([50], committed('reset'))

    def test_poll_begins_at_the_committed_offset(self):
        commit('poll', 98)
        for broker in BROKERS:
            polled = call('Poll', broker, topic={'name': 'orders'},
                          group='poll')
            records = polled.partitions[0].structured.records
            self.assertEqual([98, 99], [record.offset for record in records])

    def test_the_lag_is_a_metric_while_the_group_exists(self):
        commit('lag', 60)
        wait_for('the lag', lambda: lag_metric('lag') == ['40'], TIMEOUT_S)
        call('DeleteGroup', group='lag')
        wait_for('no lag', lambda: not lag_metric('lag'), TIMEOUT_S)

    def test_an_offset_beyond_the_end_has_no_lag(self):
        commit('beyond', 100)
        wait_for('the lag', lambda: lag_metric('beyond') == ['0'], TIMEOUT_S)
        commit('beyond', 101)
        lag, = call('DescribeGroup', group='beyond',
                    include_lag=True).partitions
        self.assertFalse(lag.HasField('lag'))
        self.assertEqual(100, lag.high_watermark)
        shown = run('barnabas group lag beyond --fail-above 9', check=False)
        self.assertEqual(1, shown.returncode)
        self.assertIn('beyond the end', shown.stderr)
        wait_for('no lag', lambda: not lag_metric('beyond'), TIMEOUT_S)
        call('DeleteGroup', group='beyond')

    def test_commits_name_the_epoch_of_the_record_before_them(self):
        for command in ('consume orders -g epoch -o end -e',
                        'group seek epoch -t orders --to 7 --yes'):
            run('barnabas ' + command)
            offset = call('GetOffsets', group='epoch').offsets[0]
            self.assertTrue(offset.HasField('leader_epoch'), command)
            call('DeleteGroup', group='epoch')

    def test_a_commit_inside_a_frame_names_its_epoch(self):
        for group in ('done', 'manual'):
            outgoing = queue.Queue()
            outgoing.put({'open': {'group': group, 'topics': ['orders'],
                                   'manual_commit': group == 'manual'}})
            with connect(101) as channel:
                for reply in channel.stream_stream(
                        '/barnabas.v1.Consumer/Consume',
                        lambda fields: consumer.ConsumeRequest(
                            **fields).SerializeToString(),
                        consumer.ConsumeResponse.FromString)(
                            iter(outgoing.get, None), timeout=TIMEOUT_S):
                    if not reply.records.structured.records:
                        if reply.sequence:
                            outgoing.put({'done': {'sequence': reply.sequence}})
                        continue
                    outgoing.put(
                        {'done': {'sequence': reply.sequence, 'next_offset': 1}}
                        if group == 'done' else {'commit': {'offsets': [
                            {'topic': 'orders', 'offset': 1}]}})
                    outgoing.put(None)
            offset = call('GetOffsets', group=group).offsets[0]
            self.assertEqual(1, offset.offset, group)
            self.assertTrue(offset.HasField('leader_epoch'), group)
            call('DeleteGroup', group=group)

    def test_a_session_answers_more_frames_than_it_reads_ahead(self):
        def attempt():
            replies = session(
                call('DescribeGroup', group='raw').coordinator_id,
                {'join': {'group': 'raw', 'member_id': 'a'}}, {},
                *({'heartbeat': {'number': n}} for n in range(300)),
                {'leave': {}})
            return replies[-1].HasField('left') and replies

        commit('raw', 1)
        replies = wait_for('a complete session', attempt, TIMEOUT_S)
        self.assertEqual(list(range(300)), [
            each.heartbeat.number for each in replies
            if each.HasField('heartbeat')])
        self.assertTrue(any(each.HasField('unsupported') for each in replies))

    def test_a_session_must_begin_with_join(self):
        failed = session(101, {'heartbeat': {}})[0].failed
        self.assertEqual('ERROR_CODE_PROTOCOL_ERROR', CODES.Name(failed.code))

    def test_without_its_followers_a_coordinator_answers_no_read(self):
        commit('alone', 5)
        alone = call('DescribeGroup', group='alone').coordinator_id
        for pid in [dev_cluster.pid_of(b) for b in BROKERS if b != alone]:
            os.kill(pid, signal.SIGSTOP)
            self.addCleanup(os.kill, pid, signal.SIGCONT)
            wait_for('the pause', lambda pid=pid: not run(
                f'grep -L stopped /proc/{pid}/task/*/status',
                check=False).stdout, TIMEOUT_S, brief=True)
        with self.assertRaises(grpc.RpcError):
            call_once('GetOffsets', alone, timeout=1, group='alone')
        self.doCleanups()
        self.assertEqual([5], committed('alone', alone))


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1])
