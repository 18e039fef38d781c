"""Compares metadata/schema with other libraries, on random schemas and values.

    oracles_test.py SCHEMA_DRIVER [TEST...]
"""

import base64
import datetime
import decimal
import io
import itertools
import json
import os
import random
import subprocess
import sys
import unittest
from unittest import mock

from harness import rotation
from harness.seed import SEED

sys.path[:0] = [os.path.expanduser('~/.cache/barnabas/clients/' + folder)
                for folder in ('serializers', 'python/site')]

import avro.compatibility  # noqa: E402
import avro.schema  # noqa: E402
import fastavro  # noqa: E402
import jsonschema  # noqa: E402
from avro.test import test_compatibility  # noqa: E402
from google.protobuf import (  # noqa: E402
    descriptor_pb2,
    json_format,
    message_factory,
)

DRIVER = sys.argv.pop(1)
CHECKER = avro.compatibility.ReaderWriterCompatibilityChecker
# One in this many random cases is compared, unless all cases run.
TURNS = 4
CHANGED_MIN = 100 if rotation.ALL_CASES else 10
PRIMITIVES = 'null boolean int long float double bytes string'.split()
LOGICAL = [
    {'type': 'int', 'logicalType': 'date'},
    {'type': 'long', 'logicalType': 'time-micros'},
    {'type': 'long', 'logicalType': 'timestamp-micros'},
    {'type': 'bytes', 'logicalType': 'decimal', 'precision': 25, 'scale': 3}]
FIELD = descriptor_pb2.FieldDescriptorProto


class Choices:
    """Two objects with one seed choose alike, except for the share `noise`."""

    def __init__(self, seed, noise=0.0):
        self.seed, self.noise = seed, noise
        self._same = random.Random(seed)
        self._other = random.Random(f'{seed} other')

    def of(self, items):
        share = self._same.random()
        if self._other.random() < self.noise:
            share = self._other.random()
        return items[int(share * len(items))]

    def below(self, step):
        return Choices(f'{self.seed}_{step}', self.noise)


def pairs(make, count):
    for number in rotation.share(range(count), TURNS):
        seed = f'{SEED}_{number}'
        yield make(Choices(seed, 0.12)), make(Choices(seed))


def avro_type(choose, depth=3, leaves=PRIMITIVES):
    name = 'N' + choose.seed + choose.of(['', '', '', 'x'])
    inner = (avro_type(choose.below(i), depth - 1, leaves) for i in range(3))
    kind = choose.of(['leaf', 'leaf', 'enum', 'fixed'] + (
        ['array', 'map', 'union', 'record', 'record'] * depth))
    if kind == 'leaf':
        return choose.of(leaves)
    if kind == 'union':
        return list({each if isinstance(each, str) else each['type']: each
                     for each in ('null', *inner)
                     if not isinstance(each, list)}.values())
    if kind in ('array', 'map'):
        return {'type': kind,
                'values' if kind == 'map' else 'items': next(inner)}
    named = {'type': kind, 'name': name,
             'aliases': choose.of([[], [name + 'x']])}
    if kind == 'fixed':
        return {**named, 'size': choose.of([1, 2])}
    if kind == 'enum':
        return {**named, 'symbols': list(choose.of(['A', 'AB', 'CBA'])),
                **choose.of([{}, {'default': 'A'}])}
    return {**named, 'fields': [
        {'name': choose.of('ab') + str(i), 'type': each,
         'aliases': choose.of([[], [f'a{i}']]),
         **({'default': None} if isinstance(each, list) else {})}
        for i, each in enumerate(inner) if choose.of([1, 1, 1, 0])]}


def avro_value(draw, schema):
    if isinstance(schema, list):
        return avro_value(draw, draw.choice(schema))
    kind = schema if isinstance(schema, str) else schema.get(
        'logicalType', schema['type'])
    some = range(draw.randrange(3))
    time = datetime.datetime(1800, 1, 1, tzinfo=datetime.UTC) + (
        datetime.timedelta(microseconds=draw.getrandbits(54)))
    return {
        'null': lambda: None, 'boolean': lambda: draw.random() < 0.5,
        'int': lambda: draw.getrandbits(32) - 2**31,
        'long': lambda: draw.getrandbits(64) - 2**63,
        'float': lambda: draw.randint(-99, 99) / 4,
        'double': lambda: draw.gauss(0, 1) * 10.0**draw.randint(-30, 30),
        'bytes': lambda: draw.randbytes(len(some)),
        'string': lambda: ''.join(draw.choice('a"\\\n\0ü😀') for _ in some),
        'fixed': lambda: draw.randbytes(schema['size']),
        'enum': lambda: draw.choice(schema['symbols']),
        'array': lambda: [avro_value(draw, schema['items']) for _ in some],
        'map': lambda: {f'k"{i}': avro_value(draw, schema['values'])
                        for i in some},
        'record': lambda: {each['name']: avro_value(draw, each['type'])
                           for each in schema['fields']},
        'date': time.date, 'time-micros': time.time,
        'timestamp-micros': lambda: time,
        'decimal': lambda: decimal.Decimal(draw.choice([1, -1]) * (
            draw.getrandbits(draw.randrange(80)))).scaleb(-3)}[kind]()


def as_text(value):
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    if isinstance(value, datetime.datetime | datetime.time):
        return value.isoformat(timespec='microseconds').replace('+00:00', 'Z')
    return str(value)


def json_schema(choose, depth=2):
    if depth < 0:
        return choose.of([True, False, {'type': 'integer'}, {'enum': ['a', 1]}])
    one, two = (json_schema(choose.below(i), depth - 1) for i in range(2))
    number = choose.of([0, 1, 2])
    keywords = [
        {'type': choose.of(['number', 'integer', 'object', ['array', 'null']])},
        *({name: number} for name in (
            'minimum', 'exclusiveMaximum', 'maxLength', 'minItems', 'const',
            'maxProperties')),
        *({name: one} for name in (
            'items', 'not', 'contains', 'additionalProperties',
            'propertyNames')),
        *({name: [one, two]} for name in ('anyOf', 'allOf', 'prefixItems')),
        *({name: {choose.of('ab'): two}} for name in (
            'properties', 'patternProperties', 'dependentSchemas')),
        {'properties': {choose.of('ab'): one}, 'additionalProperties': two},
        {'multipleOf': number + 1}, {'pattern': choose.of(['a', '^b'])},
        {'required': [choose.of('ab')]}, {'uniqueItems': number == 1},
        {'dependentRequired': {'a': ['b'][:number]}},
        {'if': one, choose.of(['then', 'else']): two}, {}]
    return choose.of(keywords) | choose.of(keywords)


def json_value(draw, depth=2):
    names = draw.sample(['a', 'b', 'ab', 'c'], draw.randrange(3))
    kind = draw.randrange(3) if depth else 0
    if kind == 0:
        return draw.choice([None, True, -1, 0, 1, 2.0, 1.5, '', 'a', 'bü'])
    items = {name: json_value(draw, depth - 1) for name in names}
    return items if kind == 1 else list(items.values())


def proto_file(choose):
    file = descriptor_pb2.FileDescriptorProto(name='m', syntax='proto3')
    file.enum_type.add(name='E').value.add(name='Z', number=0)
    message = file.message_type.add(name='M')
    alternatives = choose.of([0, 0, 1, 2])
    if alternatives:
        message.oneof_decl.add(name='o')
    for number in range(1, choose.of([4, 5, 6])):
        kind = choose.of([each for each in range(1, 19)
                          if each != FIELD.TYPE_GROUP])
        repeated = choose.of([0, 0, 1]) and number > alternatives
        message.field.add(
            name=f'f_{number}', number=number, type=kind,
            label=FIELD.LABEL_REPEATED if repeated else FIELD.LABEL_OPTIONAL,
            type_name={FIELD.TYPE_MESSAGE: '.M',
                       FIELD.TYPE_ENUM: '.E'}.get(kind),
            oneof_index=0 if number <= alternatives else None)
    return (base64.b64encode(file.SerializeToString()).decode(),
            message_factory.GetMessages([file])['M'])


def proto_value(draw, kind, depth=2):
    def of(field):
        if field.message_type:
            return proto_value(draw, kind, depth - 1)
        if field.type == FIELD.TYPE_BYTES:
            return avro_value(draw, 'string').encode()
        value = avro_value(draw, (
            'int long int long double float boolean int string'.split()
            )[field.cpp_type - 1])
        return abs(value) * 2 if field.cpp_type in (3, 4) else value

    return kind(**{
        field.name: [of(field), of(field)] if field.is_repeated else of(field)
        for field in kind.DESCRIPTOR.fields if depth and draw.random() < 0.7})


class OraclesTest(unittest.TestCase):

    def setUp(self):
        print('seed', SEED)
        self.draw = random.Random(SEED)
        self.driver = self.enterContext(subprocess.Popen(
            [DRIVER], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))

    def ask(self, kind, schema, check=True, **more):
        print(json.dumps({'type': kind, 'schema': schema, **more}),
              file=self.driver.stdin, flush=True)
        answer = json.loads(self.driver.stdout.readline())
        self.assertFalse(check and 'error' in answer, (answer, schema, more))
        return answer.get('result')

    def check_avro_verdicts(self, texts):
        verdicts = []
        for reader, writer in texts:
            verdicts.append(CHECKER().get_compatibility(*map(
                avro.schema.parse, (reader, writer))).compatibility.value ==
                'compatible')
            refusal = self.ask('avro', reader, writer=writer)
            self.assertEqual(verdicts[-1], not refusal,
                             (reader, writer, refusal))
        print(len(verdicts), 'pairs,', sum(verdicts), 'compatible')
        self.assertGreater(min(map(verdicts.count, (True, False))), 50)

    def test_the_pairs_of_avros_own_tests_get_its_verdicts(self):
        with mock.patch.object(CHECKER, 'get_compatibility', autospec=True,
                               side_effect=CHECKER.get_compatibility) as spy:
            unittest.defaultTestLoader.loadTestsFromModule(
                test_compatibility).run(unittest.TestResult())
        self.check_avro_verdicts(
            {tuple(map(str, each.args[1:3])) for each in spy.call_args_list})

    def test_random_pairs_get_the_verdicts_of_avros_checker(self):
        self.check_avro_verdicts(
            map(json.dumps, pair) for pair in pairs(avro_type, 10000))

    def test_values_are_those_of_fastavro(self):
        # A union would round a double to its branch float.
        leaves = [each for each in PRIMITIVES + LOGICAL if each != 'float']
        compared = 0
        numbers = rotation.share(range(3000), TURNS)
        for number in numbers:
            item = avro_type(Choices(f'{SEED}_{number}'), 3, leaves)
            schema = {'type': 'array', 'items': item if number > 9 else 'float'}

            def read(data, schema=schema):
                return json.loads(json.dumps(fastavro.schemaless_reader(
                    io.BytesIO(data), schema), default=as_text))

            data, again = io.BytesIO(), io.BytesIO()
            try:
                fastavro.schemaless_writer(
                    data, schema, avro_value(self.draw, schema))
                expected = read(data.getvalue())
                fastavro.schemaless_writer(
                    again, schema, fastavro.schemaless_reader(
                        io.BytesIO(data.getvalue()), schema))
            except (OverflowError, ValueError):
                # The library has taken a plain value for a time.
                continue
            if again.getvalue() != data.getvalue():
                # It has also changed that value to fit into a day.
                continue
            compared += 1
            text = json.dumps(schema)
            decoded = self.ask('avro', text, decode=data.getvalue().hex())
            self.assertEqual(expected, json.loads(
                decoded, object_pairs_hook=lambda members: dict(
                    each for each in members if each[0] != '@type')), text)
            self.assertEqual(expected, read(bytes.fromhex(
                self.ask('avro', text, encode=decoded))), text)
        self.assertGreater(compared, len(numbers) * 5 / 6)

    def test_a_compatible_json_schema_accepts_the_values_of_the_writer(self):
        values = [json_value(self.draw) for _ in range(150)]
        changed = 0
        for reader, writer in pairs(json_schema, 3000):
            reads, writes = (jsonschema.Draft202012Validator(each).is_valid
                             for each in (reader, writer))
            text = json.dumps(reader)
            for value in self.draw.sample(values, 5):
                self.assertEqual(reads(value), bool(self.ask(
                    'json', text, False, encode=json.dumps(value))),
                    (text, value))
            if self.ask('json', text, writer=json.dumps(writer)):
                self.assertNotEqual(reader, writer)
            elif reader != writer:
                changed += 1
                self.assertEqual([], list(itertools.filterfalse(
                    reads, filter(writes, values))), (reader, writer))
        self.assertGreater(changed, CHANGED_MIN)

    def test_a_compatible_protobuf_schema_reads_as_the_library_does(self):
        changed = 0
        for (reader, read), (writer, written) in pairs(proto_file, 2000):
            if self.ask('protobuf', reader, writer=writer):
                continue
            changed += reader != writer
            # Two messages in a row are merged.
            data = b''.join(proto_value(self.draw, written).SerializeToString()
                            for _ in range(2))
            expected = read.FromString(data)
            expected.DiscardUnknownFields()
            decoded = self.ask('protobuf', reader, decode=data.hex())
            self.assertEqual(expected, json_format.Parse(decoded, read()))
            self.assertEqual(expected, read.FromString(bytes.fromhex(
                self.ask('protobuf', reader, encode=decoded))))
        self.assertGreater(changed, CHANGED_MIN)


if __name__ == '__main__':
    unittest.main()
