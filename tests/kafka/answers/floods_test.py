"""Tests a broker with clients that send too much, or nonsense.

    floods_test.py BARNABAS BROKER CONTROLLER

Other clients are served meanwhile, memory is bounded and released, and the
listener recovers without help. Every flood ends after a fixed amount.
"""

import concurrent.futures
import contextlib
import gzip
import os
import random
import resource
import signal
import socket
import struct

from harness import dev_cluster
from harness.commands import run, wait_for
from harness.seed import SEED
from kafka.answers import batches, cluster, errors, messages, wire
from kafka.answers.batches import batch
from kafka.answers.cluster import Memory
from kafka.answers.messages import MIB, fetch, produce
from kafka.answers.script import BROKER_ID
from kafka.answers.sequences.discovery import SERVED

# What the allocator may keep after a flood.
KEPT_MIB = 96


def reset(connection):
    connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER,
                                 struct.pack('ii', 1, 0))
    connection.socket.close()


def write_until_blocked(connection, data):
    """Repeats `data`. Returns whether the broker stops reading."""
    connection.socket.settimeout(2)
    try:
        for _ in range(256 * MIB // len(data)):
            connection.write(data)
    except TimeoutError:
        return True
    return False


def zeros(mib, **header):
    """Returns a small batch with one record, whose value has `mib` MiB."""
    head = batches.record(value=b'')[1:-2] + wire.varint(2 * mib * MIB)
    length = wire.varint(2 * (len(head) + mib * MIB + 1))
    return batch(codec='gzip', **header, payload=(
        gzip.compress(length + head) + gzip.compress(bytes(MIB)) * mib +
        gzip.compress(b'\0')))


class FloodsTest(cluster.WireTest):

    def setUp(self):
        self.own, self.earlier = self.topic(), self.connect()
        self.assert_is_served(self.own, self.earlier)
        self.memory = Memory()

    def tearDown(self):
        self.assert_is_served(self.own, self.earlier)
        self.assert_is_served(self.own)
        peak = self.memory.peak()
        self.doCleanups()
        wait_for('the release of memory', lambda: self.memory.now() < KEPT_MIB)
        print(f'{peak:.0f} MiB at most, {self.memory.now():.0f} afterwards')

    def serve_during(self, *floods):
        with concurrent.futures.ThreadPoolExecutor(len(floods)) as pool:
            running = [pool.submit(flood) for flood in floods]
            while concurrent.futures.wait(running, 0.05).not_done:
                self.assert_is_served(self.own, self.earlier)
            return [flood.result() for flood in running]

    def descriptors(self):
        return len(os.listdir(self.memory.process / 'fd'))

    def test_connections_that_are_reset_while_their_requests_wait(self):
        topic, before = self.topic(), self.descriptors()

        def flood(api, fields):
            for _ in range(700):
                connection = wire.Connection(self.addresses[BROKER_ID])
                connection.send(api, **fields)
                reset(connection)
        self.serve_during(
            lambda: flood('Fetch', fetch(
                (topic, 0, 0), max_wait_ms=30_000, min_bytes=MIB,
                session_epoch=0)),
            lambda: flood('Produce', produce((topic, 0, batch()))),
            lambda: flood('OffsetCommit', messages.commit('g', (topic, 0, 1))))
        # Even a slow broker keeps closing sockets. If it waited for the fetches
        # to end, it would close none for 30 s.
        while (left := self.descriptors()) >= before + 10:
            wait_for('closed sockets',
                     lambda left=left: self.descriptors() < left, 20)
        self.assertLess(self.memory.peak(), KEPT_MIB)

    def test_incomplete_requests(self):
        def flood():
            for i in range(1000):
                self.connect().write(struct.pack('>i', MIB)[:i % 5] +
                                     bytes(100 * (i % 5 == 4)))
        self.serve_during(flood)
        self.assertLess(self.memory.peak(), KEPT_MIB)

    def test_announced_sizes_reserve_no_memory(self):
        for _ in range(200):
            self.connect().write(struct.pack('>i', 100 * MIB) + bytes(100))
        self.assert_is_served(self.own)
        self.assertLess(self.memory.peak(), KEPT_MIB)

    def test_a_request_that_arrives_byte_by_byte(self):
        connection = self.connect()
        request = connection.encode('Produce', **produce(
            (self.own, 0, batch(value=bytes(20_000)))))
        self.serve_during(
            lambda: [connection.write(bytes([b])) for b in request.bytes])
        self.assertEqual('NONE', errors.of(
            messages.partition_of(connection.receive(request))))

    def test_unread_responses_do_not_accumulate(self):
        topic = self.topic(1, {'flush': 'os'})
        self.produce(topic, batch(value=bytes(20_000)))

        def flood(api, version, fields):
            connection = self.connect()
            data = connection.encode(api, version, **fields).bytes
            return lambda: write_until_blocked(connection, data * 100)
        self.assertEqual([True] * 4, self.serve_during(
            flood('ApiVersions', 0, {}),
            flood('Metadata', 1, {'topics': None}),
            flood('Fetch', 12, fetch((topic, 0, 0))),
            flood('Produce', 9, produce(*[(topic, 7, b'')] * 20))))
        self.assertLess(self.memory.peak(), KEPT_MIB)

    def test_produce_requests_without_responses(self):
        topic, count = self.topic(), 30_000
        connection = self.connect()
        data = connection.encode('Produce', **produce(
            (topic, 0, batch(value=bytes(4000))), acks=0)).bytes
        self.serve_during(
            lambda: [connection.write(data * 100) for _ in range(count // 100)])
        last = connection.call('Produce', **produce((topic, 0, batch())))
        self.assertEqual(count, messages.partition_of(last).base_offset)
        self.assertLess(self.memory.peak(), KEPT_MIB)

    def test_a_thousand_waiting_fetches(self):
        topic = self.topic()
        readers = [self.connect() for _ in range(1000)]
        requests = [reader.send('Fetch', **fetch(
            (topic, 0, 0), max_wait_ms=30_000, min_bytes=1))
            for reader in readers]
        self.assert_is_served(self.own)
        self.produce(topic, batch())
        self.assertEqual({len(batch())}, {
            len(messages.partition_of(reader.receive(request)).records)
            for reader, request in zip(readers, requests, strict=True)})
        self.assertLess(self.memory.peak(), KEPT_MIB)

    def test_no_free_file_descriptors(self):
        pid = dev_cluster.pid_of(BROKER_ID)
        limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
        self.addCleanup(resource.prlimit, pid, resource.RLIMIT_NOFILE, limits)
        # A connection takes two, so the last one lacks its first or its second.
        base = self.descriptors()
        for spare in (20, 21):
            resource.prlimit(pid, resource.RLIMIT_NOFILE,
                             (base + spare, limits[1]))
            self.exhaust_descriptors()

    def exhaust_descriptors(self):
        def refusals():
            return run(f'barnabas dev logs {BROKER_ID} -n 1000').stdout.count(
                'has no free file descriptors')

        earlier = refusals()
        connections = [self.connect() for _ in range(100)]
        self.assertTrue(connections[-1].ends())
        self.earlier.call('Metadata')
        wait_for('a line in the log', lambda: refusals() > earlier)
        before = self.descriptors()
        for connection in connections:
            connection.socket.close()
        wait_for('closed sockets', lambda: self.descriptors() < before - 10)

    def test_a_batch_that_expands_beyond_256_mib_is_refused(self):
        self.assertEqual('INVALID_RECORD',
                         self.produce(self.topic(), zeros(900)))
        self.assertLess(self.memory.peak(), KEPT_MIB)

    def test_batches_that_expand_do_not_stop_other_clients(self):
        rows = [(self.topic(), 0, zeros(100, max_timestamp=-1))] * 16
        # Connections get the network loops in turn, and there are at most 8.
        producer, *others = [self.connect() for _ in range(9)]
        request, rounds = producer.send('Produce', **produce(*rows)), 0
        while not producer.is_readable():
            for other, asked in [(each, each.send('Metadata', topics=[]))
                                 for each in others]:
                other.receive(asked)
            rounds += 1
        producer.receive(request)
        self.assertGreater(rounds, 4)
        # The broker skips the values.
        self.assertLess(self.memory.peak(), KEPT_MIB)

    def test_random_bytes_for_every_api(self):
        print('seed', SEED)
        generator = random.Random(SEED)
        for name in SERVED:
            for version in wire.api(name).versions:
                for body in (generator.randbytes(1000), b'\xff' * 1000, b'',
                             bytes(generator.choices(range(3), k=1000))):
                    with wire.Connection(self.addresses[BROKER_ID]) as sender:
                        request = sender.send(name, version, body)
                        # This ends a fetch that waits.
                        sender.socket.shutdown(socket.SHUT_WR)
                        with contextlib.suppress(wire.Closed):
                            sender.receive(request)


class StopTest(cluster.WireTest):

    def test_a_flooded_broker_stops_and_answers_what_waits(self):
        topic, reader, unread = self.topic(), self.connect(), self.connect()
        reader.call('Metadata')
        waiting = reader.send(
            'Fetch', **fetch((topic, 0, 0), max_wait_ms=30_000, min_bytes=1))
        for size in (100, MIB, 100 * MIB, 100 * MIB, 100 * MIB):
            self.connect().write(struct.pack('>i', size))
        self.assertTrue(write_until_blocked(
            unread, unread.encode('ApiVersions', 0).bytes * 1000))
        pid = dev_cluster.pid_of(BROKER_ID)
        os.kill(pid, signal.SIGTERM)
        reader.receive(waiting)
        wait_for('the end of the broker', lambda: dev_cluster.ended(pid), 20)
        self.assertIn('Stopped cleanly',
                      run(f'barnabas dev logs {BROKER_ID}').stdout)


if __name__ == '__main__':
    cluster.main()
