"""One measurement of tests/bench/python, with one client library.

    python_client.py CLIENT produce|keyed|consume BOOTSTRAP TOPIC COUNT

It prints records/s and the processor time of a record as JSON. All producers
are idempotent, wait for all replicas and linger 5 ms. All consumers are in a
new group and commit automatically.
"""

import asyncio
import itertools
import json
import sys
import time
import uuid

VALUE = b'x' * 100
KEYS = [b'customer-%d' % number for number in range(10_000)]
BATCH_BYTES = 256 << 10
# About 1 MiB, which the other libraries fetch from a partition by default.
FRAME_RECORDS = 8000
PATIENCE_S = 60


class Meter:
    """Starts after the first records, so connecting and joining are free."""

    def __init__(self, count):
        self.count = count
        self.records = 0
        self.bytes = 0
        self.first = None
        self.deadline = time.monotonic() + 2 * PATIENCE_S

    def add(self, records, size):
        """Returns whether the measurement is complete."""
        self.records += records
        self.bytes += size
        now = (self.records, time.perf_counter(), time.process_time())
        if records and not self.first:
            self.first = now
        if time.monotonic() > self.deadline:
            sys.exit(f'only {self.records} of {self.count} records came')
        if self.records < self.count:
            return False
        assert self.bytes == self.records * len(VALUE)
        count, seconds, processor = (
            end - begin for begin, end in zip(self.first, now, strict=True))
        print(json.dumps({'records/s': count / seconds,
                          'ns': 1e9 * processor / count}))
        return True

    def produced(self, records):
        self.add(records, records * len(VALUE))


def barnabas_produce(bootstrap, topic, keys, meter):
    from barnabas import Producer
    with Producer(bootstrap) as producer:
        for count in (1, meter.count):
            for key in itertools.islice(keys, count):
                producer.send(topic, VALUE, key=key)
            producer.flush()
            meter.produced(count)


def barnabas_consume(bootstrap, topic, group, meter):
    from barnabas import Consumer
    with Consumer(bootstrap, topic, group=group,
                  records_max=FRAME_RECORDS) as consumer:
        count = 1
        while True:
            size = 0
            for record in consumer.records(limit=count, timeout=PATIENCE_S):
                size += len(record.value)
            if meter.add(count, size):
                break
            count = meter.count - 1


async def barnabas_asyncio_produce(bootstrap, topic, keys, meter):
    from barnabas import AsyncProducer
    async with AsyncProducer(bootstrap) as producer:
        for count in (1, meter.count):
            for key in itertools.islice(keys, count):
                await producer.send(topic, VALUE, key=key)
            await producer.flush()
            meter.produced(count)


async def barnabas_asyncio_consume(bootstrap, topic, group, meter):
    from barnabas import AsyncConsumer
    async with AsyncConsumer(bootstrap, topic, group=group,
                             records_max=FRAME_RECORDS) as consumer:
        count = 1
        while True:
            size = 0
            async for record in consumer.records(limit=count,
                                                 timeout=PATIENCE_S):
                size += len(record.value)
            if meter.add(count, size):
                break
            count = meter.count - 1


def confluent_kafka_produce(bootstrap, topic, keys, meter):
    from confluent_kafka import Producer
    failures = []
    # The queue takes all records, and only failures cause a callback.
    producer = Producer({
        'bootstrap.servers': bootstrap, 'enable.idempotence': True,
        'linger.ms': 5, 'queue.buffering.max.messages': meter.count,
        'delivery.report.only.error': True,
        'on_delivery': lambda error, _: failures.append(error)})
    for count in (1, meter.count):
        for key in itertools.islice(keys, count):
            producer.produce(topic, VALUE, key)
        assert producer.flush(PATIENCE_S) == 0 and not failures, failures[:1]
        meter.produced(count)


def confluent_kafka_consume(bootstrap, topic, group, meter):
    from confluent_kafka import Consumer
    # By default, it stops fetching for 1 s whenever its queue is full.
    consumer = Consumer({'bootstrap.servers': bootstrap, 'group.id': group,
                         'auto.offset.reset': 'earliest',
                         'fetch.queue.backoff.ms': 10})
    consumer.subscribe([topic])
    while True:
        batch = consumer.consume(min(500, meter.count - meter.records), 1)
        if meter.add(len(batch), sum(len(each.value()) for each in batch)):
            break
    consumer.close()


async def aiokafka_produce(bootstrap, topic, keys, meter):
    from aiokafka import AIOKafkaProducer
    async with AIOKafkaProducer(
            bootstrap_servers=bootstrap, enable_idempotence=True, linger_ms=5,
            max_batch_size=BATCH_BYTES) as producer:
        for count in (1, meter.count):
            for key in itertools.islice(keys, count):
                last = await producer.send(topic, VALUE, key)
            await producer.flush()
            await last
            meter.produced(count)


async def aiokafka_consume(bootstrap, topic, group, meter):
    from aiokafka import AIOKafkaConsumer
    async with AIOKafkaConsumer(topic, bootstrap_servers=bootstrap,
                                group_id=group,
                                auto_offset_reset='earliest') as consumer:
        while not add_polled(
                meter, await consumer.getmany(timeout_ms=1000,
                                              max_records=500)):
            pass


def kafka_python_produce(bootstrap, topic, keys, meter):
    from kafka import KafkaProducer
    producer = KafkaProducer(bootstrap_servers=bootstrap, acks='all',
                             enable_idempotence=True, linger_ms=5,
                             batch_size=BATCH_BYTES)
    for count in (1, meter.count):
        for key in itertools.islice(keys, count):
            last = producer.send(topic, VALUE, key)
        producer.flush(PATIENCE_S)
        last.get(PATIENCE_S)
        meter.produced(count)
    producer.close()


def kafka_python_consume(bootstrap, topic, group, meter):
    from kafka import KafkaConsumer
    consumer = KafkaConsumer(topic, bootstrap_servers=bootstrap, group_id=group,
                             auto_offset_reset='earliest')
    while not add_polled(meter, consumer.poll(1000)):
        pass
    consumer.close()


def add_polled(meter, polled):
    return meter.add(
        sum(map(len, polled.values())),
        sum(len(each.value) for batch in polled.values() for each in batch))


def main(client, work, bootstrap, topic, count):
    action, argument = {
        'produce': ('produce', itertools.repeat(None)),
        'keyed': ('produce', itertools.cycle(KEYS)),
        'consume': ('consume', str(uuid.uuid4()))}[work]
    function = globals()[f'{client.replace("-", "_")}_{action}']
    if coroutine := function(bootstrap, topic, argument, Meter(int(count))):
        asyncio.run(coroutine)


if __name__ == '__main__':
    main(*sys.argv[1:])
