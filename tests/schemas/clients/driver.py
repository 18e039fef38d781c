"""The driver for confluent-kafka. See README.md."""

import base64
import contextlib
import json
import sys

import confluent_kafka as kafka
from confluent_kafka import schema_registry as registry
from confluent_kafka.schema_registry import avro, json_schema, protobuf
from confluent_kafka.serialization import SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory

HEADER = '__value_schema_id'
PATIENCE_S = 60


def record_of(payload, headers):
    return {'payload': base64.b64encode(payload).decode(),
            'header': headers and base64.b64encode(headers[0][1]).decode()
            or None}


def headers_of(job):
    header = job.get('header')
    return [(HEADER, base64.b64decode(header))] if header else []


def message_class(job):
    files = descriptor_pb2.FileDescriptorSet.FromString(
        base64.b64decode(job['descriptors']))
    pool = message_factory.GetMessages(files.file)[
        'shop.Order'].DESCRIPTOR.file.pool
    return message_factory.GetMessageClass(
        pool.FindMessageTypeByName(job['message']))


def write(job):
    client = registry.SchemaRegistryClient({'url': job['url']})
    config = {'auto.register.schemas': job['auto']}
    if job['inHeader']:
        config['schema.id.serializer'] = registry.header_schema_id_serializer
    value, name = job['value'], job['reference']
    schema = registry.Schema(job['schema'], job['type'],
                             [registry.SchemaReference(name, name, 1)])
    if job['auto'] and job['type'] != 'PROTOBUF':
        client.register_schema(
            name, registry.Schema(job['referenced'], job['type']))
    if job['type'] == 'AVRO':
        writer = avro.AvroSerializer(client, schema, conf=config)
    elif job['type'] == 'JSON':
        writer = json_schema.JSONSerializer(schema, client, conf=config)
    else:
        value = message_class(job)(**value)
        writer = protobuf.ProtobufSerializer(type(value), client, config)
    context = SerializationContext(job['topic'], 'value', [])
    return record_of(writer(value, context), context.headers)


def read(job):
    client = registry.SchemaRegistryClient({'url': job['url']})
    record = (base64.b64decode(job['payload']),
              SerializationContext(job['topic'], 'value', headers_of(job)))
    if job['type'] == 'AVRO':
        return avro.AvroDeserializer(client)(*record)
    if job['type'] == 'JSON':
        return json_schema.JSONDeserializer(
            None, schema_registry_client=client)(*record)
    return json_format.MessageToDict(protobuf.ProtobufDeserializer(
        message_class(job), schema_registry_client=client)(*record))


def produce(job):
    errors = []
    producer = kafka.Producer({'bootstrap.servers': job['bootstrap']})
    producer.produce(job['topic'], base64.b64decode(job['payload']),
                     headers=headers_of(job),
                     on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(PATIENCE_S) == 0, 'no acknowledgement'
    return {'refusal': errors[0] and errors[0].name()}


def fetch(job):
    with contextlib.closing(kafka.Consumer({
            'bootstrap.servers': job['bootstrap'], 'group.id': 'unused',
            'enable.auto.commit': False, 'fetch.wait.max.ms': 10})) as consumer:
        consumer.assign([kafka.TopicPartition(job['topic'], 0, 0)])
        record = consumer.poll(PATIENCE_S)
        return record_of(record.value(), record.headers())


def main():
    actions = {each.__name__: each for each in (write, read, produce, fetch)}
    for job in map(json.loads, sys.stdin):
        try:
            result = actions[job['action']](job)
        except Exception as error:
            result = {'error': f'{type(error).__name__}: {error}'}
        print(json.dumps(result), flush=True)


if __name__ == '__main__':
    main()
