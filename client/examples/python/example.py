"""Produces lines, reads a whole topic, or consumes as a member of a group.

One address is enough, and brokers may fail meanwhile.
"""

import sys

import barnabas


def produce(brokers: list[str], topic: str, partition: int | None) -> None:
    """Sends each line to the partition. Without one, a line is KEY:VALUE."""
    # The end of `with` waits for all records, and raises if one has failed.
    with barnabas.Producer(brokers) as producer:
        for line in sys.stdin.buffer:
            key, value = None, line.removesuffix(b'\n')
            if partition is None:
                key, colon, value = value.partition(b':')
                if not colon:
                    sys.exit('a line is not KEY:VALUE')
            producer.send(topic, value, key=key, partition=partition)


def handle(record: barnabas.Record) -> None:
    key = b'' if record.key is None else record.key + b':'
    sys.stdout.buffer.write(b'%d %d %s%s\n' % (
        record.partition, record.offset, key, record.value or b''))
    sys.stdout.buffer.flush()


def read(brokers: list[str], topic: str) -> None:
    with barnabas.Reader(brokers, topic, begin='start', end='end') as reader:
        for record in reader:
            handle(record)


def consume(brokers: list[str], topic: str, group: str) -> None:
    with barnabas.Consumer(brokers, topic, group=group) as consumer:
        for record in consumer:
            handle(record)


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
        case _:
            sys.exit('usage: BROKER,... produce TOPIC [PARTITION] | '
                     'read TOPIC | consume TOPIC GROUP')


if __name__ == '__main__':
    try:
        main()
    except barnabas.Error as error:
        sys.exit(f'{error.code.name}: {error.message}; hint: {error.hint}')
