"""The drivers of librdkafka and aiokafka. README.md describes their use."""

import asyncio
import json
import sys
import threading
import time

OPTIONS = json.loads(sys.argv[1])
# librdkafka's setting for each option.
SETTINGS = {
    'bootstrap': 'bootstrap.servers',
    'ca': 'ssl.ca.location',
    'certificate': 'ssl.certificate.location',
    'key': 'ssl.key.location',
    'request_timeout_ms': 'socket.timeout.ms',
    'compression': 'compression.type',
    'batch_bytes': 'batch.size',
    'transactional_id': 'transactional.id',
    'group': 'group.id',
    'instance': 'group.instance.id',
    'rack': 'client.rack',
}
POLL_S = 0.2


def emit(kind, **fields):
    sys.stdout.write(json.dumps({'event': kind, **fields}) + '\n')
    sys.stdout.flush()


def encode(text):
    return None if text is None else text.encode()


def decode(data):
    return None if data is None else data.decode()


def parse(line):
    """Returns the topic, the timestamp, and the other parts by name."""
    record = json.loads(line)
    return record['topic'], record['timestampMs'], {
        'key': encode(record['key']), 'value': encode(record['value']),
        'headers': [(header['name'], encode(header['value']))
                    for header in record['headers']]}


def emit_record(topic, partition, offset, timestamp, key, value, headers):
    emit('record', topic=topic, partition=partition, offset=offset,
         timestampMs=timestamp, key=decode(key), value=decode(value),
         headers=[{'name': name, 'value': decode(data)}
                  for name, data in headers or []])


def in_background(function):
    thread = threading.Thread(target=function, daemon=True)
    thread.start()
    return thread


def librdkafka_settings():
    def on_error(error):
        # The library recovers from other errors, such as lost connections.
        if error.fatal() or 'SSL alert' in error.str():
            emit('error', message=str(error))
        else:
            print(error, file=sys.stderr)

    settings = {setting: OPTIONS[option] for option, setting in SETTINGS.items()
                if option in OPTIONS}
    if 'request_timeout_ms' in OPTIONS:
        settings['socket.connection.setup.timeout.ms'] = OPTIONS[
            'request_timeout_ms']
    return {**settings, 'error_cb': on_error,
            'security.protocol': 'ssl' if 'ca' in OPTIONS else 'plaintext'}


def librdkafka_produce():
    import confluent_kafka

    # The default partitioner of librdkafka differs from that of Java.
    producer = confluent_kafka.Producer({
        **librdkafka_settings(), 'enable.idempotence': True,
        'partitioner': 'murmur2_random'})
    if 'transactional_id' in OPTIONS:
        producer.init_transactions()

    def send(index, line):
        def on_delivery(error, message):
            if error:
                emit('error', message=str(error))
            else:
                emit('stored', index=index, partition=message.partition(),
                     offset=message.offset())
        topic, timestamp, parts = parse(line)
        producer.produce(topic, timestamp=timestamp, on_delivery=on_delivery,
                         **parts)

    def send_all():
        for index, line in enumerate(sys.stdin):
            send(index, line)

    sender = in_background(send_all)
    while sender.is_alive():
        producer.poll(POLL_S)
    producer.flush()


def librdkafka_commit(consumer, positions):
    from confluent_kafka import KafkaException, TopicPartition

    began = time.monotonic_ns()
    try:
        results = consumer.commit(asynchronous=False, offsets=[
            TopicPartition(*partition, offset)
            for partition, offset in positions.items()])
    except KafkaException as error:
        emit('refused', message=str(error))
        return
    offsets = [(each.topic, each.partition, each.offset)
               for each in results if not each.error]
    emit('committed', began=began, time=time.monotonic_ns(), offsets=offsets)
    for topic, partition, _ in offsets:
        del positions[topic, partition]


def librdkafka_consume():
    import confluent_kafka

    settings = {**librdkafka_settings(), 'auto.offset.reset': 'earliest',
                'enable.auto.commit': False, 'check.crcs': True}
    if OPTIONS['protocol'] == 'consumer':
        settings['group.protocol'] = 'consumer'
    else:
        settings['session.timeout.ms'] = OPTIONS['session_timeout_ms']
        settings['heartbeat.interval.ms'] = OPTIONS['heartbeat_ms']
    if OPTIONS['protocol'] == 'cooperative':
        settings['partition.assignment.strategy'] = 'cooperative-sticky'
    consumer = confluent_kafka.Consumer(settings)
    # The offsets to commit, by topic and partition.
    positions = {}

    def listener(kind):
        def on_change(_, partitions):
            changed = [(each.topic, each.partition) for each in partitions]
            for partition in changed:
                positions.pop(partition, None)
            emit(kind, time=time.monotonic_ns(), partitions=changed)
        return on_change

    consumer.subscribe(OPTIONS['topics'], on_assign=listener('assigned'),
                       on_revoke=listener('revoked'))
    reader = in_background(sys.stdin.read)
    message = None
    while reader.is_alive() or message is not None:
        # The member commits when it has handled all records that have arrived.
        message = consumer.poll(POLL_S if message is None else 0)
        if message is None:
            if positions:
                librdkafka_commit(consumer, positions)
        elif message.error():
            emit('error', message=str(message.error()))
        else:
            partition = message.topic(), message.partition()
            emit_record(*partition, message.offset(), message.timestamp()[1],
                        message.key(), message.value(), message.headers())
            positions[partition] = message.offset() + 1
    consumer.close()


async def aiokafka_produce():
    import aiokafka

    compression = OPTIONS.get('compression', 'none')
    async with aiokafka.AIOKafkaProducer(
            bootstrap_servers=OPTIONS['bootstrap'],
            compression_type=None if compression == 'none' else compression,
    ) as producer:
        results = [await producer.send(topic, timestamp_ms=timestamp, **parts)
                   for topic, timestamp, parts in map(parse, sys.stdin)]
        for index, stored in enumerate(await asyncio.gather(*results)):
            emit('stored', index=index, partition=stored.partition,
                 offset=stored.offset)


async def aiokafka_consume():
    import aiokafka

    async with aiokafka.AIOKafkaConsumer(
            *OPTIONS['topics'], bootstrap_servers=OPTIONS['bootstrap'],
            group_id=OPTIONS['group'], auto_offset_reset='earliest',
    ) as consumer:
        reader = in_background(sys.stdin.read)
        while reader.is_alive():
            batches = await consumer.getmany(timeout_ms=POLL_S * 1000)
            for records in batches.values():
                for each in records:
                    emit_record(each.topic, each.partition, each.offset,
                                each.timestamp, each.key, each.value,
                                each.headers)


def main():
    consumes = 'group' in OPTIONS
    if OPTIONS['client'] == 'aiokafka':
        asyncio.run(aiokafka_consume() if consumes else aiokafka_produce())
    elif consumes:
        librdkafka_consume()
    else:
        librdkafka_produce()


if __name__ == '__main__':
    try:
        main()
    except Exception as failure:
        emit('error', message=repr(failure))
        raise
