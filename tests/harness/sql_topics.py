"""Fills topics and queries them, for the tests of SQL and the console."""

import base64
import json
import struct

from harness.commands import ask, output, run, wait_for


def bytes_json(content):
    """Returns a key or a value as `produce -f json` takes it."""
    if isinstance(content, bytes):
        return {'base64': base64.b64encode(content).decode()}
    return json.dumps(content) if isinstance(content, dict) else content


def produce(topic, records, *flags):
    """Each record is a dictionary with "value" and optional other fields."""
    run(['barnabas', 'produce', topic, '-f', 'json', *flags], feed=''.join(
        json.dumps(each | {'key': bytes_json(each.get('key')),
                           'value': bytes_json(each['value'])}) + '\n'
        for each in records))


def produce_malformed(topic):
    """Stores a batch with a valid checksum and two unreadable records."""
    checked = struct.pack('>hiqqqhii', 0, 1, 1, 1, -1, -1, -1, 2) + b'\xff' * 20
    crc = 0xffffffff
    for byte in checked:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
    batch = struct.pack('>qiibI', 0, len(checked) + 9, -1, 2,
                        crc ^ 0xffffffff) + checked
    request = json.dumps({'routing': 'ROUTING_ANY_BROKER', 'batches': [{
        'topic': {'name': topic}, 'partition': 0,
        'encoded': base64.b64encode(batch).decode()}]})

    def is_stored():
        [result] = ask(f"rpc Produce -d '{request}'")['results']
        return 'error' not in result

    assert not is_stored()
    run(f'barnabas config set topic/{topic} message.validation.enable=false')
    wait_for('the malformed batch is stored', is_stored, 30)


def consume(topic, *flags):
    return [json.loads(line) for line in output(
        'barnabas', 'consume', topic, '-o', 'start', '-e', '-f', 'json',
        *flags).split('\n') if line]


def query(statement, *flags):
    """Returns the rows as tuples."""
    return [tuple(row.values()) for row in json.loads(
        output('barnabas', 'sql', statement, '-o', 'json', *flags))]
