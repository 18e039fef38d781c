"""Large requests do not make a broker exceed its memory limit."""

import collections
import concurrent.futures
import os
import queue
import unittest

import grpc
from access.calls import METHODS, Client, Reply
from harness import dev_cluster
from harness.commands import ask, run, wait_for
from harness.memory import memory_mib

LIMIT_MIB = 768
# The nodes read their limit from a private mount.
LIMITED = ("unshare -rm sh -c 'mount -t tmpfs none /sys/fs/cgroup && "
           'mkdir /sys/fs/cgroup/memory && '
           f'echo {LIMIT_MIB << 20} | tee /sys/fs/cgroup/memory.max '
           '> /sys/fs/cgroup/memory/memory.limit_in_bytes && '
           '"$0" "$@"\' barnabas')
# Field 2047, which no message has.
UNKNOWN_FIELD = b'\xf8\x7f\x01'
# An admitted write has 10 s, which may be too short on a busy machine.
TOO_SLOW = ('TRANSACTION_ABORTED', 'REQUEST_TIMED_OUT')

SANITIZED = 'BARNABAS_SANITIZER' in os.environ
without_sanitizer = unittest.skipIf(
    SANITIZED, "the sanitizer's own memory exceeds the broker's limit")


def write_of(records):
    part = METHODS['Write'][1](batches=[{
        'topic': {'name': 'small'},
        'structured': {'records': [{'value': b'x'}] * 10_000}}])
    return part.SerializeToString() * (records // 10_000)


class MemoryTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        if run(LIMITED + ' version', check=False).returncode != 0:
            raise unittest.SkipTest('a private mount is not permitted')
        cls.enterClassContext(dev_cluster.temporary(
            '', 'barnabas' if SANITIZED else LIMITED))
        run('barnabas topic create small -p 4')
        cls.broker = ask('dev status')['nodes'][0]
        cls.channel = cls.enterClassContext(
            grpc.insecure_channel(cls.broker['endpoint'],
                                  [('grpc.max_receive_message_length', -1)]))

    def tearDown(self):
        self.assertLess(memory_mib(self.broker['pid'], 'VmHWM'), LIMIT_MIB)

    def send(self, method, request, timeout=120):
        """Returns the errors of a call of any kind."""
        reply = Reply()
        try:
            list(self.channel.stream_stream(METHODS[method][0])(
                iter([request]), timeout))
        except grpc.RpcError as error:
            reply.fail(error)
        return ' '.join(reply.errors)

    def test_every_call_refuses_too_many_elements(self):
        for method, (path, _, _) in METHODS.items():
            if path.startswith('/barnabas.v1.'):
                self.assertEqual('MESSAGE_TOO_LARGE', self.send(
                    method, UNKNOWN_FIELD * 1_000_001), method)

    @without_sanitizer
    def test_a_response_that_cannot_fit_becomes_smaller(self):
        run('barnabas topic create tiny && '
            'barnabas bench produce tiny --records 1000000 --size 1')
        [part] = self.channel.unary_unary(
            METHODS['Poll'][0], None, METHODS['Poll'][2].FromString)(
                METHODS['Poll'][1](topic={'name': 'tiny'},
                                   begin={'start': True},
                                   bytes_max=32 << 20).SerializeToString(),
                120).partitions
        self.assertTrue(0 < part.next_offset < 600_000, part.next_offset)

    @without_sanitizer
    def test_a_write_that_cannot_fit_is_refused(self):
        self.assertEqual('MESSAGE_TOO_LARGE',
                         self.send('Write', write_of(1_900_000)))

    @without_sanitizer
    def test_outputs_keep_their_memory_and_other_streams_wait_for_it(self):
        run('barnabas topic create input -p 1 && echo | barnabas produce input')
        run("barnabas quota set 'user=<default>' producer_byte_rate=1000")
        self.assertEqual('', self.send('Write', write_of(10_000), timeout=10))
        path, request, response = METHODS['Process']
        outputs = METHODS['Write'][1].FromString(write_of(300_000)).batches

        def process(group):
            requests = queue.SimpleQueue()
            self.addCleanup(requests.put, None)
            requests.put(request(open={'group': group, 'topics': ['input']}))
            stream = self.channel.stream_stream(
                path, request.SerializeToString, response.FromString)(
                    iter(requests.get, None), 120)
            for frame in stream:
                done = {'sequence': frame.sequence}
                if frame.HasField('records'):
                    requests.put(request(
                        done={**done, 'outputs': outputs, 'confirm': True}))
                    break
                if frame.sequence:
                    requests.put(request(done=done))
            return stream

        first = process('first')
        self.assertTrue(any(frame.HasField('delay') for frame in first))
        # It would report a delay if it had reached the quota.
        second = process('second')
        waiting = next(second).WhichOneof('frame')
        run("barnabas quota set 'user=<default>' producer_byte_rate=100GiB")
        self.assertEqual('heartbeat', waiting)
        last = next(frame for frame in second if frame.HasField('committed'))
        if last.committed.HasField('error'):
            self.assertRegex(str(last.committed.error), '|'.join(TOO_SLOW))

    @without_sanitizer
    def test_writes_that_fit_only_alone_are_asked_to_retry(self):
        request = write_of(300_000)
        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            results = pool.map(self.send, ['Write'] * 20, [request] * 20)
            Client(self.channel).call('ListTopics')
            counts = collections.Counter(results)
        self.assertIn('OVERLOADED', counts)
        self.assertLessEqual(set(counts), {'', 'OVERLOADED', *TOO_SLOW}, counts)
        if '' not in counts:
            wait_for('a repeated write succeeds',
                     lambda: self.send('Write', request) == '', 120)


if __name__ == '__main__':
    dev_cluster.main()
