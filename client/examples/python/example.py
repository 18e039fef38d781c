"""Produces, reads and consumes, also in transactions, and works on a queue.

One address is enough, and brokers may fail meanwhile.
"""

import os
import sys

import barnabas

TOKEN = os.environ.get('BARNABAS_TOKEN', '')
LOGIN = (lambda: TOKEN) if TOKEN else None


def keyed(line: bytes) -> tuple[bytes, bytes]:
    key, colon, value = line.partition(b':')
    if not colon:
        sys.exit('a line is not KEY:VALUE')
    return key, value


def produce(brokers: list[str], topic: str, partition: int | None) -> None:
    """Sends each line to the partition. Without one, a line is KEY:VALUE."""
    # The end of `with` waits for all records, and raises if one has failed.
    with barnabas.Producer(brokers, credentials=LOGIN) as producer:
        for line in sys.stdin.buffer:
            key, value = None, line.removesuffix(b'\n')
            if partition is None:
                key, value = keyed(value)
            producer.send(topic, value, key=key, partition=partition)


def write(brokers: list[str], topic: str, name: str, sequence: int) -> None:
    """Commits all lines or none. The same name and sequence store nothing."""
    with (barnabas.Producer(brokers, credentials=LOGIN) as producer,
          producer.transaction(name, sequence) as transaction):
        for line in sys.stdin.buffer:
            key, value = keyed(line.removesuffix(b'\n'))
            transaction.send(topic, value, key=key)


def handle(record: barnabas.Record | barnabas.Job) -> None:
    key = b'' if record.key is None else record.key + b':'
    sys.stdout.buffer.write(b'%d %d %s%s\n' % (
        record.partition, record.offset, key, record.value or b''))
    sys.stdout.buffer.flush()


def read(brokers: list[str], topic: str) -> None:
    with barnabas.Reader(brokers, topic, begin='start', end='end',
                         credentials=LOGIN) as reader:
        for record in reader:
            handle(record)


def consume(brokers: list[str], topic: str, group: str) -> None:
    with barnabas.Consumer(brokers, topic, group=group,
                           credentials=LOGIN) as consumer:
        for record in consumer:
            handle(record)


def process(brokers: list[str], topic: str, group: str, output: str) -> None:
    """Prints records, and copies each to `output` exactly once."""
    with barnabas.Processor(brokers, topic, group=group,
                            credentials=LOGIN) as processor:
        for record in processor:
            handle(record)
            processor.send(output, record.value, key=record.key)


def work(brokers: list[str], queue: str) -> None:
    """Prints and accepts records. It rejects those without a value."""
    with barnabas.Worker(brokers, queue, credentials=LOGIN) as worker:
        for job in worker:
            if job.value:
                handle(job)
                job.accept()
            else:
                job.reject('the record has no value')


def main() -> None:
    match sys.argv[1:]:
        case [brokers, 'produce', topic]:
            produce(brokers.split(','), topic, None)
        case [brokers, 'produce', topic, partition] if partition.isdecimal():
            produce(brokers.split(','), topic, int(partition))
        case [brokers, 'read', topic]:
            read(brokers.split(','), topic)
        case [brokers, 'consume', topic, group]:
            consume(brokers.split(','), topic, group)
        case [brokers, 'write', topic, name, sequence] if sequence.isdecimal():
            write(brokers.split(','), topic, name, int(sequence))
        case [brokers, 'process', topic, group, output]:
            process(brokers.split(','), topic, group, output)
        case [brokers, 'work', queue]:
            work(brokers.split(','), queue)
        case _:
            sys.exit('usage: BROKER,... produce TOPIC [PARTITION] | '
                     'read TOPIC | consume TOPIC GROUP | '
                     'write TOPIC ID SEQUENCE | process TOPIC GROUP OUTPUT | '
                     'work QUEUE')


if __name__ == '__main__':
    try:
        main()
    except barnabas.Error as error:
        sys.exit(f'{error.code.name}: {error.message}; hint: {error.hint}')
