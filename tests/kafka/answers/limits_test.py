"""Tests the limits of the Kafka listener at their values and past them.

    limits_test.py BARNABAS BROKER CONTROLLER

It leaves out the ten minutes after which an idle connection is closed.
"""

import concurrent.futures
import resource
import struct
import time

from harness.commands import PULSE, run, wait_for
from kafka.answers import batches, cluster, errors, messages, wire
from kafka.answers.batches import batch
from kafka.answers.cluster import Memory
from kafka.answers.messages import MIB, fetch, partition_of, produce

ELEMENTS_MAX = 400_000
CONNECTIONS_MAX = 10_000
# The memory that a broker may need besides what a limit permits.
SLACK_MIB = 32
LARGE_BATCH = batch(value=bytes(1_000_000))


def padded(connection, size):
    """Returns a request of `size` bytes. Brokers ignore bytes at its end."""
    head = len(connection.encode('Metadata', 1, b'').bytes) - 4
    return connection.encode('Metadata', 1, bytes(size - head))


def is_open(connection):
    """Whether the broker's side is established, even if bytes are unread."""
    ends = [f'0100007F:{port:04X}' for _, port in (
        connection.socket.getpeername(), connection.socket.getsockname())]
    # The table is long, so it is read rarely.
    PULSE.wait(2)
    with open('/proc/net/tcp', encoding='ascii') as table:
        return f'{ends[0]} {ends[1]} 01 ' in table.read()


class SizesTest(cluster.WireTest):

    def test_a_request_has_100_mib(self):
        memory, connection = Memory(), self.connect()
        request = padded(connection, 100 * MIB)
        connection.write(request.bytes)
        self.assertEqual(1, len(connection.receive(request).brokers))
        self.assertLess(memory.peak(), 100 + SLACK_MIB)
        wait_for('the release of the buffer', lambda: memory.now() < SLACK_MIB)
        connection.write(struct.pack('>i', 100 * MIB + 1))
        self.assertTrue(connection.ends())
        self.await_log('a request of 104857601 bytes')

    def test_a_produce_request_of_100_mib_is_stored_without_a_copy(self):
        count = 100 * MIB // (len(LARGE_BATCH) + 20)
        topic, memory = self.topic(count, {'flush': 'os'}), Memory()
        answer, = self.call('Produce', **produce(
            *[(topic, i, LARGE_BATCH) for i in range(count)])).responses
        self.assertEqual(['NONE'] * count,
                         list(map(errors.of, answer.partition_responses)))
        self.assertLess(memory.peak(), 100 + SLACK_MIB)

    def test_a_request_has_400000_elements(self):
        connection = self.connect()
        answer = connection.call(
            'ListGroups', states_filter=wire.Numbered(ELEMENTS_MAX - 1, ''),
            types_filter=[''])
        self.assertEqual('NONE', errors.of(answer))
        connection.send(
            'ListGroups', states_filter=wire.Numbered(ELEMENTS_MAX, ''),
            types_filter=[''])
        self.assertTrue(connection.ends())

    def test_a_count_above_the_remaining_bytes_allocates_nothing(self):
        memory = Memory()
        for count in (2, ELEMENTS_MAX, 2**31 - 1):
            connection = self.connect()
            connection.send('CreateTopics', 2, struct.pack('>ib', count, 0))
            self.assertTrue(connection.ends())
        self.assertLess(memory.peak(), 8)

    def test_a_fetch_response_has_55_mib(self):
        topic, count = self.topic(1, {'flush': 'os'}), 60
        for _ in range(count):
            self.produce(topic, LARGE_BATCH)
        memory, fitting = Memory(), 55 * MIB // len(LARGE_BATCH)
        for offset, expected in ((0, fitting), (fitting, count - fitting)):
            answer = partition_of(self.call('Fetch', **fetch(
                (topic, 0, offset), each={'partition_max_bytes': 2**31 - 1})))
            self.assertEqual(expected, len(batches.split(answer.records)))
        self.assertLess(memory.peak(), SLACK_MIB)

    def test_a_fetch_copies_8_mib_of_small_ranges(self):
        count, small = 400, batch(value=bytes(30_000))
        topic = self.topic(count, {'flush': 'os'})
        self.call('Produce',
                  **produce(*[(topic, i, small) for i in range(count)]))
        memory, missing = Memory(), set(range(count))
        for _ in range(2):
            answer = self.call(
                'Fetch', **fetch(*[(topic, i, 0) for i in missing]))
            missing -= {partition.partition_index for each in answer.responses
                        for partition in each.partitions if partition.records}
        self.assertEqual(set(), missing)
        # The batches are copied into a response, whose buffer grows.
        self.assertLess(memory.peak(), 4 * 8 + SLACK_MIB)


class ConnectionsTest(cluster.WireTest):

    def test_a_listener_has_10000_connections(self):
        _, descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors, descriptors))
        # A connection has two descriptors, and the broker keeps some for files.
        count = min(CONNECTIONS_MAX, (descriptors - 512) // 2)
        memory, connections = Memory(), []
        while len(connections) < count:
            some = [self.connect()
                    for _ in range(min(100, count - len(connections)))]
            for each in some:
                each.send('ApiVersions', 0)
            for each in some:
                each.read_response()
            connections += some
        kib = memory.now() * 1024 / count
        print(f'each of {count} idle connections has {kib:.1f} KiB')
        self.assertLess(kib, 6)
        self.assertFalse(self.is_answered())
        connections[0].call('Metadata')
        connections.pop().socket.close()
        wait_for('a free place', self.is_answered)

    def is_answered(self):
        try:
            return bool(self.call('Metadata'))
        except (wire.Closed, ConnectionResetError):
            return False


class WrongProtocolsTest(cluster.WireTest):

    def test_the_log_names_other_protocols(self):
        for first_bytes, line in (
                (b'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'it uses gRPC'),
                (b'\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03', 'TLS')):
            connection = self.connect()
            connection.write(first_bytes)
            self.assertTrue(connection.ends())
            self.await_log(line)


class TimeoutsTest(cluster.WireTest):
    """One test runs all waits at once, because they take up to a minute."""

    def patient(self):
        connection = self.connect()
        connection.socket.settimeout(120)
        return connection

    def wait_of_a_fetch(self):
        topic, connection = self.topic(), self.patient()
        begin = time.monotonic()
        connection.call(
            'Fetch', **fetch((topic, 0, 0), max_wait_ms=2**31 - 1, min_bytes=1))
        self.assertAlmostEqual(39.9, time.monotonic() - begin, delta=10)

    def large_requests(self):
        memory, begin = Memory(), time.monotonic()
        slow = [self.patient() for _ in range(3)]
        # The kernel holds far less, so each request is being read afterwards.
        for connection, mib in zip(slow, (100, 100, 56), strict=True):
            connection.write(padded(connection, mib * MIB).bytes[:-1])
        small, large = self.patient(), self.patient()
        request = padded(small, MIB)
        small.write(request.bytes)
        small.receive(request)
        self.assertFalse(any(each.is_readable() for each in slow))
        request = padded(large, MIB + 1)
        large.write(request.bytes)
        large.receive(request)
        self.assertGreater(time.monotonic() - begin, 29)
        self.assertTrue(all(each.ends() for each in slow))
        self.assertLess(time.monotonic() - begin, 55)
        self.assertLess(memory.peak(), 256 + SLACK_MIB)
        self.await_log('a large request did not arrive within 30 s')

    def unread_response(self, topic):
        connection, begin = self.patient(), time.monotonic()
        connection.send('Fetch', **fetch(
            (topic, 0, 0), each={'partition_max_bytes': 50 * MIB}))
        wait_for('the end of the connection', lambda: not is_open(connection),
                 100)
        self.assertGreater(time.monotonic() - begin, 59)
        with self.assertRaises(wire.Closed):
            connection.read_response()

    def test_waits_end_at_their_limits(self):
        topic = self.topic(1, {'flush': 'os'})
        for _ in range(40):
            self.produce(topic, LARGE_BATCH)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waits = {'fetch': pool.submit(self.wait_of_a_fetch),
                     'large requests': pool.submit(self.large_requests),
                     'unread': pool.submit(self.unread_response, topic)}
            for name, wait in waits.items():
                with self.subTest(name):
                    wait.result()


class OpenRequestsTest(cluster.WireTest):
    """Requests stay open because the follower is paused."""

    flags = '--brokers 2'

    def assert_begun(self, records, sent, begun):
        run('barnabas config set cluster replica.lag.time.max.ms=600000')
        topic, connection = self.topic(replicas=(100, 101)), self.connect()
        self.assertEqual(0, self.produce(topic, batch()))

        def appended():
            return partition_of(self.call(
                'OffsetForLeaderEpoch',
                **messages.end_of_epoch((topic, 0, 0)))).end_offset - 1
        requests = [connection.encode('Produce', **produce(
            (topic, 0, records), timeout_ms=120_000)) for _ in range(sent)]
        memory = Memory()
        run('barnabas dev kill 101 --pause')
        with concurrent.futures.ThreadPoolExecutor() as pool:
            written = pool.submit(connection.write, b''.join(
                request.bytes for request in requests))
            try:
                wait_for('the open requests', lambda: appended() >= begun,
                         brief=True)
                # Each look gives the broker time to read on.
                self.assertEqual({begun}, {appended() for _ in range(100)})
                self.assertLess(memory.peak(), 16 + SLACK_MIB)
            finally:
                run('barnabas dev resume 101')
            self.assertEqual(list(range(1, sent + 1)), [
                partition_of(connection.receive(request)).base_offset
                for request in requests])
            written.result()

    def test_256_requests_are_open(self):
        self.assert_begun(batch(), 600, 256)

    def test_16_mib_are_open(self):
        self.assert_begun(LARGE_BATCH, 60, 16)


class ClassicGroupTest(cluster.WireTest):

    def join(self, connection, group, metadata=b'', member_id=''):
        return connection.send('JoinGroup', **messages.join(
            group, member_id=member_id,
            protocols=[{'name': 'first', 'metadata': metadata}]))

    def test_a_group_has_1000_members_including_pending_ids(self):
        connection = self.connect()

        def answer(**more):
            return connection.receive(self.join(connection, 'full', **more))
        self.assertEqual('NONE',
                         errors.of(answer(member_id=answer().member_id)))
        self.assertEqual(
            ['MEMBER_ID_REQUIRED'] * 999 + ['GROUP_MAX_SIZE_REACHED'],
            [errors.of(answer()) for _ in range(1000)])

    def test_the_record_of_a_group_has_8_mib(self):
        connection, memory = self.connect(), Memory()

        def outcome(group, metadata, assignment):
            joined = connection.call('JoinGroup', 3, **messages.join(
                group, protocols=[{'name': 'first', 'metadata': metadata}]))
            if joined.error_code:
                return errors.of(joined)
            return errors.of(connection.call(
                'SyncGroup', 2, group_id=group, member_id=joined.member_id,
                generation_id=joined.generation_id, assignments=[
                    {'member_id': joined.member_id, 'assignment': assignment}]))
        half = bytes(4 * MIB)
        self.assertEqual('NONE', outcome('fits', half, half[4096:]))
        self.assertEqual('GROUP_MAX_SIZE_REACHED', outcome('sync', half, half))
        self.assertEqual('GROUP_MAX_SIZE_REACHED',
                         outcome('join', half * 2, b''))
        self.assertLess(memory.peak(), 12 * 8 + SLACK_MIB)


if __name__ == '__main__':
    cluster.main()
