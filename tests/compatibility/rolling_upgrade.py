"""Upgrades a cluster node by node while clients produce and consume.

    rolling_upgrade.py --before DIR BARNABAS BROKER CONTROLLER

DIR contains the three programs of an earlier version. They run three
controllers and three brokers, a producer with acks=all and a member of a group.
Each node is then stopped and started with the given programs, and at last the
feature level is raised. Both clients run throughout, and so does a Python
member, whose stream a broker relays. Each running broker also gets plain calls
that it must pass on to other nodes.

No plain call may fail. No record may fail, be lost or be stored twice, and both
members must get all of them. Nothing may be set aside, and the cluster must be
healthy in the end.
"""

import argparse
import concurrent.futures
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import threading

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] /
                    'client/python'))
import checks
import grpc
from barnabas import Consumer
from barnabas._api import message_class
from checks import barnabas
from harness import commands, dev_cluster
from harness.commands import ask, wait_for

TOPIC = 'records'
GROUP = 'readers'
PARTITIONS = range(3)
RATE = 2000
# Records that must be committed after each step.
PROGRESS = 2000
LOAD_S = 600
# New brokers meet old controllers, and old brokers meet new controllers.
ORDER = (100, 1, 2, 101, 3, 102)
VERDICT = re.compile(r'verified: (\d+) acknowledged, \1 read, 0 lost, '
                     r'0 doubled, 0 out of order, .* 0 errors.*')


class PlainCaller:
    """Calls one broker without retries, for a topic and a group of its own."""

    def __init__(self, pool, broker, endpoint):
        self._pool = pool
        self._endpoint = endpoint
        self._name = 'plain-%d' % broker
        self._stopped = threading.Event()
        self._running = None
        self._channel = None
        self.calls = 0
        self.relayed = 0
        barnabas('topic create %s -p %d' % (self._name, len(PARTITIONS)))

    def start(self, relays):
        """Earlier brokers pass on only the calls of groups and controllers."""
        self._stopped.clear()
        self._running = self._pool.submit(self._run, relays)

    def stop(self):
        self._stopped.set()
        self._running.result()

    def await_calls(self):
        goal = self.calls + 10
        wait_for('plain calls',
                 lambda: self._running.done() or self.calls > goal)
        if self._running.done():
            self._running.result()

    def _call(self, service, method, **fields):
        request = message_class(method + 'Request')(**fields)
        response = message_class(method + 'Response').FromString(
            self._channel.unary_unary('/barnabas.v1.%s/%s' % (service, method))(
                request.SerializeToString(), timeout=commands.PATIENCE_S))
        assert 'error {' not in str(response), (self._name, method, response)
        self.calls += 1
        return response

    def _forward(self):
        number = self.calls
        self._call('Groups', 'CommitOffsets', group=self._name,
                   offsets=[{'topic': self._name, 'offset': number}])
        found = self._call('Groups', 'GetOffsets', group=self._name)
        assert found.offsets[0].offset == number, found
        self._call('TopicAdmin', 'AlterTopics', topics=[{
            'name': self._name, 'settings': [
                {'key': 'retention.ms', 'value': str(10**9 + number)}]}])

    def _relay(self, producer_id, offset):
        topic, value = {'name': self._name}, b'%d' % offset
        stored = self._call('Producer', 'Produce', batches=[
            {'topic': topic, 'partition': partition,
             'producer': {'producer_id': producer_id, 'base_sequence': offset},
             'structured': {'records': [{'value': value}]}}
            for partition in PARTITIONS]).results
        assert {each.base_offset for each in stored} == {offset}, stored
        self.relayed += sum(each.relayed for each in stored)
        read, = self._call(
            'Consumer', 'Poll', topic=topic, wait_ms=10000, partitions=[
                {'partition': offset % len(PARTITIONS),
                 'begin': {'offset': offset}}]).partitions
        assert [each.value for each in read.structured.records] == [value], read
        self._call('Consumer', 'ListOffsets', topic=topic)

    def _run(self, relays):
        # A shared connection may still wait after the restart of the broker.
        with grpc.insecure_channel(self._endpoint, [
                ('grpc.use_local_subchannel_pool', 1)]) as self._channel:
            producer_id = self._call('Producer', 'InitProducer').producer_id
            offset = 0
            while not self._stopped.is_set():
                try:
                    self._forward()
                except grpc.RpcError as error:
                    # Earlier brokers pass this refusal on to the client.
                    if relays or 'controller is stopping' not in str(error):
                        raise
                if relays:
                    self._relay(producer_id, offset)
                    offset += 1


def partitions():
    return ask('topic describe %s -p' % TOPIC)['partitions']


def committed():
    return sum(int(each.get('highWatermark', 0)) for each in partitions())


def await_progress(callers):
    wait_for('all replicas in sync', lambda: all(
        len(each['partition']['isr']) == 3 and 'highWatermark' in each
        for each in partitions()))
    goal = committed() + PROGRESS
    wait_for('more records', lambda: committed() > goal)
    for caller in callers.values():
        caller.await_calls()


@contextlib.contextmanager
def client(program, command, output):
    with open(output, 'wb') as file:
        process = subprocess.Popen([program, *command.split()], stdout=file)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


@contextlib.contextmanager
def plain_clients():
    """Yields the callers by broker, and a count of the member's records."""
    brokers = {int(node['id']): node['endpoint']
               for node in ask('dev status')['nodes'] if int(node['id']) >= 100}
    member = Consumer(list(brokers.values()), TOPIC, group='relayed')
    places = set()

    def consume():
        with member:
            for record in member:
                places.add((record.partition, record.offset))

    def consumed():
        assert not consuming.done(), consuming.result()
        return len(places)

    with (concurrent.futures.ThreadPoolExecutor() as pool,
          contextlib.ExitStack() as stack):
        consuming = pool.submit(consume)
        stack.callback(member.stop)
        wait_for('the relayed member', consumed)
        callers = {broker: PlainCaller(pool, broker, endpoint)
                   for broker, endpoint in brokers.items()}
        checks.await_health()
        for caller in callers.values():
            caller.start(relays=False)
            stack.callback(caller.stop)
        yield callers, consumed
    consuming.result()
    for broker, caller in callers.items():
        assert caller.relayed, 'broker %d relayed nothing' % broker
        print('broker %d answered %d plain calls, and relayed %d batches' % (
            broker, caller.calls, caller.relayed))


def upgrade(data, node, callers):
    if node >= 100:
        barnabas('broker can-restart %d --wait' % node)
        callers[node].stop()
    pid = dev_cluster.pids(data)[node]
    os.kill(pid, signal.SIGTERM)
    wait_for('node %d stops' % node, lambda: dev_cluster.ended(pid))
    # `dev` starts the programs that are in its own folder, or else in PATH.
    barnabas('dev resume %d' % node)
    if node >= 100:
        callers[node].start(relays=True)
    program = os.readlink('/proc/%d/exe' % dev_cluster.pids(data)[node])
    await_progress(callers)
    # The node also leads while the others may be older.
    if node >= 100:
        barnabas('partition transfer-leader %s:0 --to %d' % (TOPIC, node),
                 check=False)
        wait_for('broker %d leads' % node,
                 lambda: partitions()[0]['partition'].get('leader') == node)
    elif ask('quorum status')['leaderId'] != node:
        barnabas('quorum transfer-leader %d' % node)
    await_progress(callers)
    print('node %d runs %s' % (node, program), flush=True)


def lines_of(path):
    with open(path, encoding='utf-8') as file:
        return file.read().splitlines()


def run_under_load(home, data, old):
    barnabas('topic create %s -p 3 -c segment.bytes=262144' % TOPIC)
    verdict, read = (os.path.join(home, name) for name in ('verdict', 'read'))
    with client(old, 'bench produce %s --verify --rate %d --duration %ds '
                '--batch 32KiB' % (TOPIC, RATE, LOAD_S), verdict) as producer, \
            client(old, r'consume %s -g %s -q -f %%p:%%o\n' % (TOPIC, GROUP),
                   read) as member, plain_clients() as (callers, consumed):
        await_progress(callers)
        for node in ORDER:
            upgrade(data, node, callers)
        print('the level is %d' % checks.raise_level(), flush=True)
        await_progress(callers)
        producer.send_signal(signal.SIGINT)
        code = producer.wait(commands.PATIENCE_S)
        found = VERDICT.search('\n'.join(lines_of(verdict)))
        if code != 0 or not found:
            raise SystemExit('\n'.join(lines_of(verdict)))
        print(found.group(0))
        count = int(found.group(1))
        wait_for('the member has all records', lambda: (
            member.poll() is not None or len(set(lines_of(read))) >= count))
        if member.poll() is not None:
            raise SystemExit('the member ended with %d' % member.returncode)
        print('the member got %d records in %d lines' % (count,
                                                         len(lines_of(read))))
        wait_for('the relayed member has all records',
                 lambda: consumed() == count)
    checks.check_undamaged(data)


def main():
    parser = argparse.ArgumentParser(description=__doc__.split('\n')[0])
    parser.add_argument('--before', metavar='DIR', required=True)
    parser.add_argument('programs', nargs=3)
    chosen = parser.parse_args()
    old = os.path.join(os.path.realpath(chosen.before), 'barnabas')
    home = commands.prepare(chosen.programs)
    data = os.path.join(home, 'data')
    with checks.cluster(data, '--controllers', '3', '--brokers', '3',
                        program=old):
        run_under_load(home, data, old)
    print('nothing was set aside, and the cluster is healthy')


if __name__ == '__main__':
    main()
