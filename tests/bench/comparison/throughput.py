"""Measurements of throughput: producing, consuming, codecs, many partitions."""

import kafka
import machine

PARTITIONS = 6
KEYS = 10000
MANY = 10000


def _rate(result):
    return result['recordsPerSecond']


def send(cluster, topic, records, size, *more):
    if '--rate' not in more:
        machine.touch_free_memory()
    result = cluster.json('bench', 'produce', topic, '--records', str(records),
                          '--size', str(size), *more)
    if result['failed'] != '0':
        raise machine.Trouble('%s records failed' % result['failed'])
    return result


def produced(bench, size, records, partitions, flush, *more):
    """Records/s into a new topic, which is deleted afterwards."""
    cluster, topic = bench.cluster(), bench.topic()
    cluster.create(topic, partitions, flush)
    result = send(cluster, topic, records, size, *more)
    cluster.delete(topic)
    return _rate(result)


def produced_by_kafka(bench, size, records, partitions, acks, keys=0,
                      setting='', replicas=1):
    topic = bench.topic()
    bench.kafka.create(topic, partitions, setting, replicas)
    rate = bench.kafka.produce(topic, records, size, acks, keys)
    bench.kafka.delete(topic)
    return rate


def ceiling(bench, size, records, files, work='produce', *more):
    machine.touch_free_memory()
    return bench.cluster().json(
        'bench', 'ceiling', '--work', work, '--records', str(records),
        '--size', str(size), '--files', str(files), '--dir', bench.folder,
        *more)


def produce(bench, size, records):
    records = bench.count(records)
    contestants = [
        ('ceiling', lambda: _rate(ceiling(bench, size, records, PARTITIONS))),
        ('barnabas', lambda: produced(bench, size, records, PARTITIONS, 'os',
                                      '--acks', 'leader')),
    ]
    if bench.kafka:
        contestants.append(('kafka', lambda: produced_by_kafka(
            bench, size, records, PARTITIONS, '1')))
    return bench.take_turns(contestants)


def callbacks(bench, size, records):
    """Default settings in both systems, with a callback for every record."""
    records = bench.count(records)
    words = ('--callbacks', '--keys', str(KEYS))
    contestants = [
        ('barnabas', lambda: produced(bench, size, records, PARTITIONS, 'os',
                                      *words)),
        ('barnabas, flush: disk', lambda: produced(
            bench, size, records, PARTITIONS, 'disk', *words)),
    ]
    if bench.kafka:
        contestants.append(('kafka', lambda: produced_by_kafka(
            bench, size, records, PARTITIONS, 'all', KEYS)))
    return bench.take_turns(contestants)


def flush_disk(bench, size, records, partitions):
    records = bench.count(records)
    contestants = [
        # The window is the credit that a broker gives to a producer.
        ('ceiling', lambda: _rate(ceiling(
            bench, size, records, partitions, 'produce', '--flush', 'disk',
            '--window', '16MiB'))),
        ('barnabas', lambda: produced(bench, size, records, partitions, 'disk',
                                      '--acks', 'leader'))]
    if bench.kafka:
        contestants.append(('kafka', lambda: produced_by_kafka(
            bench, size, records, partitions, '1',
            setting=kafka.SYNCED)))
    return bench.take_turns(contestants)


def consume(bench, size, records):
    """One topic per system, written once and read in every round."""
    records = bench.count(records)
    cluster, topic = bench.cluster(), bench.topic()
    cluster.create(topic, PARTITIONS)
    send(cluster, topic, records, size, '--acks', 'leader')

    def read():
        result = cluster.json('bench', 'consume', topic)
        if int(result['records']) != records:
            raise machine.Trouble('%s of %d records were read' %
                                  (result['records'], records))
        return _rate(result)

    def cached():
        # The first read brings back pages that the kernel has evicted.
        read()
        return read()

    def raw():
        result = ceiling(bench, size, records, PARTITIONS, 'fetch')
        return result['ceilings'][0]['recordsPerSecond']

    contestants = [('ceiling', raw), ('barnabas', cached)]
    if bench.kafka:
        bench.kafka.create(topic, PARTITIONS)
        bench.kafka.produce(topic, records, size, '1')
        contestants.append(
            ('kafka', lambda: bench.kafka.consume(topic, records)))
    samples = bench.take_turns(contestants)
    cluster.delete(topic)
    if bench.kafka:
        bench.kafka.delete(topic)
    return samples


def codecs(bench, size, records):
    """CPU time of the broker in ns per record that is sent and read."""
    records = bench.count(records)
    cluster = bench.cluster()
    broker = cluster.broker()

    def there_and_back(codec):
        topic = bench.topic()
        cluster.create(topic, PARTITIONS)
        begin = machine.cpu_seconds(broker)
        send(cluster, topic, records, size, '--acks', 'leader', '-z', codec)
        cluster.json('bench', 'consume', topic)
        used = machine.cpu_seconds(broker) - begin
        cluster.delete(topic)
        return used / records * 1e9

    return bench.take_turns([
        (codec, lambda codec=codec: there_and_back(codec))
        for codec in ('none', 'lz4', 'zstd')])


def many_partitions(bench, size, records):
    """Uses a separate cluster: many partitions affect other rows."""
    records = bench.count(records)
    cluster = bench.cluster('many')
    few, many = bench.topic(), bench.topic()
    cluster.create(few, PARTITIONS)

    def create():
        cluster.create(many, MANY)
        return True

    created = machine.wait_until(create, 300, 'creating %d partitions' % MANY)
    bench.say('%d partitions were made in %.1f s' % (MANY, created))
    broker = cluster.broker()

    def rate(topic):
        return _rate(send(cluster, topic, records, size, '--acks', 'leader'))

    samples = bench.take_turns([('six', lambda: rate(few)),
                                ('many', lambda: rate(many))])
    samples['create s'] = [created]
    samples['files'] = [machine.open_files(broker)]
    samples['resident'] = [machine.resident_mib(broker)]
    bench.drop('many')
    return samples
