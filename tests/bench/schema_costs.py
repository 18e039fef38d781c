"""Measures the schema registry, validation at the broker, and decoding in SQL.

    TEST_TMPDIR=$(mktemp -d) tests/harness/run_python.sh \\
        tests/bench/schema_costs.py BARNABAS BROKER CONTROLLER \\
        [--other URL] [--only PART...] [--rounds N] [--scale FACTOR]

One broker runs on loopback; `capacity` has three brokers and three controllers.
Each round measures both sides of a ratio, in changing order, after one round
that does not count. A line has the median and the range of the ratios, and the
medians of both sides. Lookups and batches are encoded beforehand. The client
limits their rate only if it needs nearly a whole core, so its share is printed
too.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import functools
import http.client
import json
import os
import pathlib
import re
import select
import socket
import statistics
import struct
import time
import urllib.parse
from unittest import mock

from harness import commands, dev_cluster
from harness.commands import PATIENCE_S, ask, run
from harness.kafka_connection import string

# The sizes of one turn at scale 1.
LOOKUP_S = 1
PRODUCED_BYTES = 256 * 2**20
QUERIED_RECORDS = 500_000
STORED_SCHEMAS = (1000, 10_000)
CAPACITY_SUBJECTS = 5000

VERSIONS_OF_SUBJECT = 10
REGISTRATIONS = 20
BATCH_BYTES = 256 * 2**10
# The types in Avro and in Protobuf.
FIELDS = {'id': ('long', 'int64'), 'customer': ('string', 'string'),
          'item': ('string', 'string'), 'amount': ('int', 'int32'),
          'price': ('double', 'double'), 'note': ('string', 'string')}
QUERIES = {'sum of one field': 'sum(amount)',
           'all fields': ', '.join(f'max({name})' for name in FIELDS)}
CONTENT_LENGTH = re.compile(rb'(?i)content-length: *(\d+)')

Load = collections.namedtuple('Load', 'rate client_cores broker_s')


def interleave(rounds, measure, sides):
    """Returns the results of `measure` for each side."""
    results = [{side: measure(side) for side in sides[::(-1)**i]}
               for i in range(1 + rounds)][1:]
    return [[each[side] for each in results] for side in sides]


def report(what, above, below, unit, aim=''):
    ratios = [a / b for a, b in zip(above, below, strict=True)]
    print(f'{what}: {statistics.median(ratios):.2f} ({min(ratios):.2f} to '
          f'{max(ratios):.2f}){aim and "; aim "}{aim}; '
          f'{statistics.median(above):,.2f} / {statistics.median(below):,.2f} '
          f'{unit}', flush=True)


def report_cores(*sides):
    for who, cores in (('client', lambda load: load.client_cores),
                       ('broker', lambda load: load.broker_s * load.rate)):
        print(f'  cores of the {who}:', ' / '.join(
            f'{statistics.median(map(cores, loads)):.2f}' for loads in sides))


def address_of(url):
    parts = urllib.parse.urlsplit(url)
    if parts.scheme != 'http' or parts.hostname != '127.0.0.1':
        raise argparse.ArgumentTypeError('use http://127.0.0.1:PORT')
    return parts.hostname, parts.port or 80


def own_registry():
    return address_of(os.environ['SCHEMA_REGISTRY_URL'].split(',')[0])


def call(address, method, path, body=None):
    with contextlib.closing(http.client.HTTPConnection(
            *address, timeout=PATIENCE_S)) as connection:
        connection.request(method, path, body and json.dumps(body).encode(), {
            'Content-Type': 'application/vnd.schemaregistry.v1+json'})
        response = connection.getresponse()
        assert response.status == 200, response.read()
        return json.load(response)


def register(address, subject):
    """Returns the id of an Avro schema that only this subject has."""
    schema = {'type': 'record', 'name': subject.replace('-', '_'), 'fields': [
        {'name': name, 'type': kind} for name, (kind, _) in FIELDS.items()]}
    return call(address, 'POST', f'/subjects/{subject}/versions',
                {'schema': json.dumps(schema)})['id']


def repeat(address, request, is_complete, connections, seconds, count=10**9):
    """Keeps one request in flight on each connection, until either bound."""
    # This is the number that clock_getcpuclockid(3) returns on Linux.
    broker_clock = ~dev_cluster.pid_of(100) << 3 | 2
    clocks = time.CLOCK_MONOTONIC, time.CLOCK_PROCESS_CPUTIME_ID, broker_clock
    with contextlib.ExitStack() as stack:
        poll, waiting = stack.enter_context(select.epoll()), {}
        for _ in range(connections):
            peer = stack.enter_context(socket.create_connection(address))
            peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            # Python's own timeout would add a system call to each operation.
            peer.setsockopt(socket.SOL_SOCKET, socket.SO_SNDTIMEO,
                            struct.pack('ll', PATIENCE_S, 0))
            poll.register(peer, select.EPOLLIN)
            waiting[peer.fileno()] = peer, b''
        begin, sent = list(map(time.clock_gettime, clocks)), connections
        for peer, _ in waiting.values():
            peer.sendall(request)
        while waiting:
            events = poll.poll(PATIENCE_S)
            assert events, 'the server does not answer'
            in_time = time.monotonic() < begin[0] + seconds
            for number, _ in events:
                peer, response = waiting.pop(number)
                response += (part := peer.recv(4096))
                assert part, 'the server has closed a connection'
                if not is_complete(response):
                    waiting[number] = peer, response
                elif in_time and sent < count:
                    peer.sendall(request)
                    waiting[number] = peer, b''
                    sent += 1
        elapsed, client, broker = (
            time.clock_gettime(clock) - before
            for clock, before in zip(clocks, begin, strict=True))
    return Load(sent / elapsed, client / elapsed, broker / sent)


# Most responses are equal, so the client rarely parses one.
@functools.lru_cache(16)
def is_schema(response):
    head, _, body = response.partition(b'\r\n\r\n')
    if not body or len(body) < int(CONTENT_LENGTH.search(head)[1]):
        return False
    assert head.startswith(b'HTTP/1.1 200') and b'customer' in body, response
    return True


def lookups(chosen):
    def measure(address):
        request = (f'GET /schemas/ids/{register(address, "schema-costs")} '
                   'HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n').encode()
        return repeat(address, request, is_schema, 16, LOOKUP_S * chosen.scale)

    sides = interleave(chosen.rounds, measure,
                       list(filter(None, (own_registry(), chosen.other))))
    rates = [[load.rate for load in loads] for loads in sides]
    if chosen.other:
        report('lookups by id, Barnabas / other', *rates, 'a second', '5')
    else:
        print(f'lookups by id: {statistics.median(rates[0]):,.0f} a second')
    report_cores(*sides)


def varint(number):
    encoded, rest = bytearray(), 2 * number
    while rest > 127:
        encoded.append(rest & 127 | 128)
        rest >>= 7
    return bytes([*encoded, rest])


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
    return crc ^ 0xffffffff


def produce_request(value, count):
    """Returns version 3 of Kafka's Produce, with one batch for the topic w."""
    now_ms = int(time.time() * 1000)
    records = [b'\0\0' + varint(i) + b'\1' + varint(len(value)) + value + b'\0'
               for i in range(count)]
    body = struct.pack('>hiqqqhii', 0, count - 1, now_ms, now_ms, -1, -1, -1,
                       count) + b''.join(varint(len(r)) + r for r in records)
    batch = struct.pack('>qiibI', 0, len(body) + 9, -1, 2, crc32c(body)) + body
    request = (struct.pack('>hhi', 0, 3, 1) + string('bench') +
               struct.pack('>hhii', -1, 1, 1000 * PATIENCE_S, 1) + string('w') +
               struct.pack('>iii', 1, 0, len(batch)) + batch)
    return struct.pack('>i', len(request)) + request


def is_acknowledgement(response):
    if len(response) < 4 + int.from_bytes(response[:4]):
        return False
    error = int.from_bytes(response[23:25])
    assert error == 0, f'Produce: error {error}'
    return True


def produce_batches(request, scale, validated):
    run('barnabas topic create w -p 1 -c flush=os' +
        ' -c schema.validation=value' * validated)
    plain = run('barnabas produce w', check=False, feed='no schema')
    assert ('INVALID_RECORD' in plain.stderr) == validated, plain
    load = repeat(address_of('http://' + dev_cluster.kafka_bootstrap()),
                  request, is_acknowledgement, 4, PATIENCE_S,
                  PRODUCED_BYTES * scale / BATCH_BYTES)
    # The kernel must not write the records of one turn during the next one.
    run('barnabas topic delete w -y')
    return load


def produce(chosen):
    frame = struct.pack('>bi', 0, register(own_registry(), 'w-value'))
    for size in (100, 1024):
        count = BATCH_BYTES // size
        request = produce_request(frame.ljust(size, b'x'), count)
        sides = interleave(3 * chosen.rounds, functools.partial(
            produce_batches, request, chosen.scale), [True, False])
        report(f'produce of {size} bytes, validated / not',
               *([load.rate * count for load in loads] for loads in sides),
               'records a second', '0.8')
        report('  processor time of the broker',
               *([load.broker_s * 1e9 / count for load in loads]
                 for loads in sides), 'ns a record')
        report_cores(*sides)


def store_orders(count):
    with open('orders', 'w', encoding='utf-8') as file:
        for i in range(count):
            print(f'{{"id":{i},"customer":"customer-{i % 9973}","item":"item-'
                  f'{i % 101}","amount":{i % 50},"price":{i % 1000}.25,'
                  f'"note":"deliver to door {i % 997}"}}', file=file)
    fields = ''.join(f'{kind} {name} = {i};'
                     for i, (name, (_, kind)) in enumerate(FIELDS.items(), 1))
    pathlib.Path('order.proto').write_text(
        f'syntax = "proto3"; message Order {{{fields}}}')
    run('barnabas schema register protobuf-value order.proto')
    register(own_registry(), 'avro-value')
    for topic in ('plain', 'avro', 'protobuf'):
        run(f'barnabas topic create {topic} -p 2 -c flush=os')
        run(f'cat orders | barnabas produce {topic}' +
            ' --schema latest' * (topic != 'plain'))
    os.remove('orders')
    os.sync()


def query_rate(columns, count, answers, topic):
    begin = time.monotonic()
    answers.append(ask(f'sql "SELECT {columns} FROM {topic}"'))
    assert answers[-1] == answers[0], answers
    return count / (time.monotonic() - begin)


def sql(chosen):
    count = int(QUERIED_RECORDS * chosen.scale)
    store_orders(count)
    for what, columns in QUERIES.items():
        avro, plain, protobuf = interleave(
            chosen.rounds, functools.partial(query_rate, columns, count, []),
            ['avro', 'plain', 'protobuf'])
        unit = 'records a second'
        report(f'SQL, {what}, Avro / JSON', avro, plain, unit, '1')
        report(f'SQL, {what}, Protobuf / JSON', protobuf, plain, unit)


def registration_ms(address):
    """Returns the mean time, which includes the work between two requests."""
    begin = time.monotonic()
    for i in range(REGISTRATIONS):
        register(address, f'new{i}')
    elapsed = time.monotonic() - begin
    for i in range(REGISTRATIONS):
        call(address, 'DELETE', f'/subjects/new{i}')
        call(address, 'DELETE', f'/subjects/new{i}?permanent=true')
    return 1000 * elapsed / REGISTRATIONS


def registrations(chosen):
    few, many = (int(count * chosen.scale) for count in STORED_SCHEMAS)
    small = own_registry()
    # The second cluster replaces the variables of the first one.
    with mock.patch.dict(os.environ), dev_cluster.temporary():
        large = own_registry()
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            for address, count in ((small, few), (large, many)):
                list(pool.map(functools.partial(register, address),
                              (f'stored{i}' for i in range(count))))
        report(f'time of a registration, {many:,} / {few:,} schemas',
               *interleave(chosen.rounds, registration_ms, [large, small]),
               'ms', '2 or less')


def register_versions(address, subject):
    """Each version has about 1,750 bytes, and one more field than the last."""
    for count in range(13, 13 + VERSIONS_OF_SUBJECT):
        schema = {'type': 'record', 'name': subject, 'fields': [
            {'name': f'attribute_{i}', 'type': ['null', 'string'],
             'default': None, 'doc': 'What it means.'} for i in range(count)]}
        call(address, 'POST', f'/subjects/{subject}/versions',
             {'schema': json.dumps(schema)})


def resident_mib(node):
    status = pathlib.Path(f'/proc/{dev_cluster.pid_of(node)}/status')
    return int(re.search(r'VmRSS:\s*(\d+)', status.read_text())[1]) / 1024


def seconds_until_registered(subject):
    begin = time.monotonic()
    run(f'barnabas schema register {subject} one.avsc')
    return time.monotonic() - begin


def fail_over(environments, side):
    """Returns the pause of registrations, and the time to restart a broker."""
    with mock.patch.dict(os.environ, environments[side]):
        leader = ask('quorum status')['leaderId']
        run(f'barnabas dev kill {leader}')
        pause = seconds_until_registered(f'after{time.monotonic_ns()}')
        run(f'barnabas dev resume {leader} && barnabas dev kill 102')
        begin = time.monotonic()
        run('barnabas dev resume 102')
        restart = time.monotonic() - begin
        commands.wait_for('the cluster is healthy', lambda: run(
            'barnabas cluster health', check=False).returncode == 0)
    return pause, restart


def capacity(chosen):
    subjects = int(CAPACITY_SUBJECTS * chosen.scale)
    what = f'{subjects * VERSIONS_OF_SUBJECT:,} versions / none'
    pathlib.Path('one.avsc').write_text('"int"')
    environments, memory = [], []
    with contextlib.ExitStack() as stack:
        for count in (subjects, 0):
            stack.enter_context(mock.patch.dict(os.environ))
            stack.enter_context(
                dev_cluster.temporary('--brokers 3 --controllers 3'))
            environments.append(dict(os.environ))
            run('barnabas config set cluster schema.registry.bytes=128MiB')
            with concurrent.futures.ThreadPoolExecutor(16) as pool:
                list(pool.map(
                    functools.partial(register_versions, own_registry()),
                    (f'stored{i}' for i in range(count))))
            memory.append([max(map(resident_mib, nodes))
                           for nodes in ((100, 101, 102), (1, 2, 3))])
        for who, full, empty in zip(('broker', 'controller'), *memory,
                                    strict=True):
            report(f'memory of a {who}, {what}', [full], [empty], 'MiB')
        sides = interleave(chosen.rounds,
                           functools.partial(fail_over, environments), [0, 1])
    for i, name in enumerate(('pause after kill -9 of the active controller',
                              'start of a broker')):
        report(f'{name}, {what}',
               *([each[i] for each in side] for side in sides), 's')


def main():
    parts = {each.__name__: each
             for each in (lookups, produce, sql, registrations, capacity)}
    parser = argparse.ArgumentParser(description=__doc__.split('\n')[0])
    parser.add_argument('programs', nargs=3, type=os.path.realpath)
    parser.add_argument('--other', type=address_of, metavar='URL',
                        help='another registry on 127.0.0.1; it gets the '
                        'subject schema-costs')
    parser.add_argument('--only', nargs='+', choices=parts, default=parts)
    parser.add_argument('--rounds', type=int, default=5,
                        help='produce gets three times as many; default 5')
    parser.add_argument('--scale', type=float, default=1,
                        help='multiplies counts and durations; default 1')
    chosen = parser.parse_args()
    os.chdir(commands.prepare(chosen.programs))
    for name in chosen.only:
        with dev_cluster.temporary():
            parts[name](chosen)


if __name__ == '__main__':
    main()
