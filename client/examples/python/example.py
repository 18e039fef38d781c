"""Produces lines, reads a whole topic, or consumes as a member of a group.

One address is enough, and brokers may fail meanwhile.
"""

import sys
import uuid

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
    """Reads in a group of its own, up to the present end of the topic."""
    group = f'read-{uuid.uuid4()}'
    with barnabas.Admin(brokers) as admin:
        starts = admin.reset_offsets(group, topic, to='start', dry_run=True)
        ends = admin.reset_offsets(group, topic, to='end', dry_run=True)
        left = {each.partition: range(starts[each].new_offset, end.new_offset)
                for each, end in ends.items()}
        if not any(left.values()):
            return
        with barnabas.Consumer(brokers, topic, group=group) as consumer:
            for record in consumer:
                # After a failure, a group delivers some records again.
                if record.offset in (offsets := left[record.partition]):
                    handle(record)
                    left[record.partition] = range(record.offset + 1,
                                                   offsets.stop)
                if not any(left.values()):
                    consumer.stop()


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
