"""The drivers of librdkafka and aiokafka. README.md describes their use."""

import asyncio
import faulthandler
import json
import pathlib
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
    'mechanism': 'sasl.mechanism',
    'user': 'sasl.username',
    'password': 'sasl.password',
    'request_timeout_ms': 'socket.timeout.ms',
    'reconnect_ms_max': 'reconnect.backoff.max.ms',
    'compression': 'compression.type',
    'batch_bytes': 'batch.size',
    'transactional_id': 'transactional.id',
    'transaction_timeout_ms': 'transaction.timeout.ms',
    'group': 'group.id',
    'queue': 'group.id',
    'records_max': 'max.poll.records',
    'instance': 'group.instance.id',
    'rack': 'client.rack',
}
POLL_S = 0.2
TRANSACTION_STEP_S = 15
TRANSACTION_ATTEMPTS = 4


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
        if error.fatal() or 'SSL alert' in error.str() or (
                'SASL authentication error' in error.str()):
            emit('error', message=str(error))
        else:
            print(error, file=sys.stderr)

    settings = {setting: OPTIONS[option] for option, setting in SETTINGS.items()
                if option in OPTIONS}
    if 'request_timeout_ms' in OPTIONS:
        settings['socket.connection.setup.timeout.ms'] = OPTIONS[
            'request_timeout_ms']
    if 'ca' in OPTIONS:
        settings['security.protocol'] = (
            'sasl_ssl' if 'mechanism' in OPTIONS else 'ssl')
    if OPTIONS.get('mechanism') == 'OAUTHBEARER':
        token = pathlib.Path(OPTIONS['password'])
        settings['oauth_cb'] = lambda _: (token.read_text(), time.time() + 3600)
    return {**settings, 'error_cb': on_error}


def librdkafka_produce():
    import confluent_kafka

    # The default partitioner of librdkafka differs from that of Java.
    producer = confluent_kafka.Producer({
        **librdkafka_settings(), 'enable.idempotence': True,
        'partitioner': 'murmur2_random'})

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


class LibrdkafkaTransactions:
    """Each public method is a command, and returns its result."""

    def __init__(self):
        import confluent_kafka
        self._kafka = confluent_kafka
        settings = librdkafka_settings()
        # It must be below the timeout of transactions.
        settings.pop('socket.timeout.ms', None)
        self._producer = confluent_kafka.Producer(settings)
        self._consumer = confluent_kafka.Consumer({
            **{name: value for name, value in settings.items()
               if not name.startswith('transaction')},
            'group.id': OPTIONS['transactional_id']})
        self._failed = False
        self._attempt(self._producer.init_transactions)

    def _attempt(self, step, *arguments):
        """Returns False if the transaction must be aborted."""
        for _ in range(TRANSACTION_ATTEMPTS):
            # After the failure of a coordinator, send_offsets_to_transaction
            # may hang (librdkafka's issues 5456 and 5511).
            faulthandler.dump_traceback_later(2 * TRANSACTION_STEP_S, exit=True)
            try:
                step(*arguments, TRANSACTION_STEP_S)
                return True
            except self._kafka.KafkaException as failure:
                print(failure, file=sys.stderr)
                if failure.args[0].txn_requires_abort():
                    return False
                if not failure.args[0].retriable():
                    raise
            finally:
                faulthandler.cancel_dump_traceback_later()
        raise TimeoutError(step.__name__)

    def begin(self):
        self._failed = False
        self._producer.begin_transaction()

    def send(self, topic, partition, key, value):
        def on_delivery(error, message):
            if error:
                self._failed = True
            elif message.offset() is not None:
                emit('stored', value=value, offset=message.offset())

        try:
            self._producer.produce(topic, value, key, partition=int(partition),
                                   on_delivery=on_delivery)
        except self._kafka.KafkaException as failure:
            print(failure, file=sys.stderr)
            self._failed = True

    def flush(self, *offsets):
        if self._failed or not self._attempt(
                self._producer.send_offsets_to_transaction,
                [self._kafka.TopicPartition(OPTIONS['input_topic'], number,
                                            int(offset))
                 for number, offset in enumerate(offsets)],
                self._consumer.consumer_group_metadata()):
            return False
        return self._producer.flush(TRANSACTION_STEP_S) == 0 and (
            not self._failed)

    def commit(self):
        return self._attempt(self._producer.commit_transaction) or self.abort()

    def abort(self):
        self._attempt(self._producer.abort_transaction)
        return False

    def fetch(self, count):
        found = self._consumer.committed([
            self._kafka.TopicPartition(OPTIONS['input_topic'], number)
            for number in range(int(count))], TRANSACTION_STEP_S)
        for each in found:
            if each.error:
                raise self._kafka.KafkaException(each.error)
        return [max(each.offset, 0) for each in found]


def librdkafka_transact():
    transactions = LibrdkafkaTransactions()
    emit('done', result=True)
    for command, *arguments in map(str.split, sys.stdin):
        result = getattr(transactions, command)(*arguments)
        if result is not None:
            emit('done', result=result)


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
    if 'read_committed' in OPTIONS:
        settings['isolation.level'] = 'read_committed'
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


def action_of(value, count):
    steps = (value or '').split(' ')[0].split(',')
    step = steps[min(count, len(steps)) - 1]
    return step if step in ('release', 'reject', 'hold') else 'accept'


def librdkafka_work():
    import confluent_kafka

    reader = in_background(sys.stdin.read)
    with confluent_kafka.ShareConsumer({
            **librdkafka_settings(),
            'share.acknowledgement.mode': 'explicit'}) as consumer:
        consumer.subscribe(OPTIONS['topics'])
        while reader.is_alive():
            offsets = {}
            for message in consumer.poll(POLL_S):
                if message.error():
                    raise confluent_kafka.KafkaException(message.error())
                value, count = decode(message.value()), message.delivery_count()
                action = action_of(value, count)
                emit('delivery', time=time.monotonic_ns(),
                     topic=message.topic(), partition=message.partition(),
                     offset=message.offset(), key=decode(message.key()),
                     value=value, count=count, action=action)
                if action == 'hold':
                    reader.join()
                    return
                consumer.acknowledge(
                    message, confluent_kafka.AcknowledgeType[action.upper()])
                offsets.setdefault((message.topic(), message.partition()),
                                   []).append(message.offset())
            if not offsets:
                continue
            reader.join(OPTIONS.get('work_ms', 0) / 1000)
            for each, error in consumer.commit_sync().items():
                if error is not None:
                    emit('refused', message=str(error))
                else:
                    emit('settled', time=time.monotonic_ns(), topic=each.topic,
                         partition=each.partition,
                         offsets=offsets[each.topic, each.partition])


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
    elif 'queue' in OPTIONS:
        librdkafka_work()
    elif 'transactional_id' in OPTIONS:
        librdkafka_transact()
    else:
        librdkafka_produce()


if __name__ == '__main__':
    try:
        main()
    except Exception as failure:
        emit('error', message=repr(failure))
        raise
