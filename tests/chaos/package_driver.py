"""Runs a client of the Python package, like a driver of Kafka's clients.

tests/kafka/drivers/README.md describes the producer and the member of a group.
Three options select other clients:

* With `topic`, a Reader prints the value of each record.
* With `output_topic`, a Processor writes each record to that topic, as its
  offset, a space and its value.
* With `transactional_id`, each line of the input is a transaction: a JSON list
  of records, each a list of topic, partition and value. `done` follows its
  commit.
"""

import functools
import json
import sys
import time

import barnabas

OPTIONS = json.loads(sys.argv[1])
CONNECTION = {'bootstrap': OPTIONS['bootstrap'].split(',')}
if 'ca' in OPTIONS:
    CONNECTION['tls'] = barnabas.Tls(
        ca_file=OPTIONS['ca'], key_file=OPTIONS['key'],
        certificate_file=OPTIONS['certificate'])
# Longer than any round. The test decides when a client has waited too long.
TIMEOUT_S = 900


def emit(kind, **fields):
    sys.stdout.write(json.dumps({'event': kind, **fields}) + '\n')
    sys.stdout.flush()


def produce():
    def on_delivery(index, delivery):
        if error := delivery.exception():
            emit('error', message=str(error))
        else:
            emit('stored', index=index, partition=delivery.result().partition,
                 offset=delivery.result().offset)

    with barnabas.Producer(**CONNECTION, delivery_timeout=TIMEOUT_S,
                           compression=OPTIONS['compression']) as producer:
        for index, record in enumerate(map(json.loads, sys.stdin)):
            producer.send(record['topic'], record['value'], key=record['key'],
                          timestamp_ms=record['timestampMs'],
                          on_delivery=functools.partial(on_delivery, index))


def consume():
    def listener(kind):
        return lambda partitions: emit(kind, time=time.monotonic_ns(),
                                       partitions=partitions)

    with barnabas.Consumer(
            **CONNECTION, topics=OPTIONS['topics'], group=OPTIONS['group'],
            session_timeout=OPTIONS['session_timeout_ms'] / 1000,
            on_assigned=listener('assigned'), on_revoked=listener('revoked'),
            on_lost=listener('revoked')) as consumer:
        for batch in consumer.batches():
            for each in batch:
                emit('record', topic=each.topic, partition=each.partition,
                     offset=each.offset, timestampMs=each.timestamp_ms,
                     key=each.key.decode(), value=each.value.decode(),
                     headers=[])
            last, began = batch[-1], time.monotonic_ns()
            try:
                consumer.commit()
            except barnabas.CommitError as error:
                emit('refused', message=str(error))
            else:
                emit('committed', began=began, time=time.monotonic_ns(),
                     offsets=[(last.topic, last.partition, last.offset + 1)])


def read():
    with barnabas.Reader(**CONNECTION, topic=OPTIONS['topic'], begin='start',
                         reconnect_timeout=TIMEOUT_S) as reader:
        for record in reader:
            emit('record', value=record.value.decode())


def process():
    with barnabas.Processor(**CONNECTION, topics=OPTIONS['topics'],
                            group=OPTIONS['group'],
                            reconnect_timeout=TIMEOUT_S) as processor:
        for record in processor:
            processor.send(OPTIONS['output_topic'],
                           b'%d %s' % (record.offset, record.value),
                           partition=record.partition)


def transact():
    with barnabas.Producer(**CONNECTION) as producer:
        for sequence, line in enumerate(sys.stdin, 1):
            with producer.transaction(OPTIONS['transactional_id'], sequence,
                                      timeout=TIMEOUT_S) as transaction:
                for topic, partition, value in json.loads(line):
                    transaction.send(topic, value, partition=partition)
            emit('done', result=True)


if __name__ == '__main__':
    try:
        if 'output_topic' in OPTIONS:
            process()
        elif 'topic' in OPTIONS:
            read()
        elif 'group' in OPTIONS:
            consume()
        elif 'transactional_id' in OPTIONS:
            transact()
        else:
            produce()
    except barnabas.Error as failure:
        emit('error', message=str(failure))
        raise
