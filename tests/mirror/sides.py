"""Uses a cluster of sources.py through librdkafka, as an application does."""

import concurrent.futures
import contextlib
import itertools
import sys
import threading

from harness.commands import PATIENCE_S, wait_for
from kafka import installed
from sources import ADMIN

sys.path.append(str(installed.PYTHON_SITE))
import confluent_kafka
from confluent_kafka import KafkaException, TopicPartition, admin


def results(futures):
    return [each.result(PATIENCE_S) for each in futures.values()]


def numbered(count, prefix='value'):
    return [{'key': f'key-{number}', 'value': f'{prefix}-{number}'}
            for number in range(count)]


def deliver(producer, topic, records):
    """Takes arguments of `produce`. Returns the report for each record."""
    reports = []
    for record in records:
        producer.produce(
            topic, on_delivery=lambda _, report: reports.append(report),
            **record)
    assert producer.flush(PATIENCE_S) == 0, f'{topic} does not answer'
    return reports


def send(producer, topic, records):
    """All records must be stored. Returns their offsets."""
    reports = deliver(producer, topic, records)
    for report in reports:
        if report.error():
            raise KafkaException(report.error())
    return [report.offset() for report in reports]


def _dotted(settings):
    return {key.replace('_', '.'): str(value)
            for key, value in settings.items()}


class Side:
    """The source or the target. In keywords, `_` stands for a setting's dot."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.records = cluster.records
        self.admin = admin.AdminClient(self._settings(ADMIN))

    def _settings(self, user, **settings):
        return self.cluster.settings(user) | {'log_level': 2} | _dotted({
            'allow_auto_create_topics': 'false',
            'reconnect_backoff_max_ms': 500, **settings})

    # Topics.

    def create_topic(self, topic, partitions=1, replicas=None, **settings):
        placement = {'replica_assignment': [replicas] * partitions
                     } if replicas else {}
        results(self.admin.create_topics([admin.NewTopic(
            topic, partitions, config=_dotted(settings), **placement)]))
        self.await_partitions(topic, partitions)

    def delete_topic(self, topic):
        results(self.admin.delete_topics([topic]))
        self.await_partitions(topic, 0)
        # ZooKeeper keeps the name until all replicas are deleted.
        wait_for(f'the name {topic} is free', lambda: not (
            self.admin.create_topics([admin.NewTopic(topic, 1)],
                                     validate_only=True)[topic].exception()))

    def add_partitions(self, topic, total):
        results(self.admin.create_partitions(
            [admin.NewPartitions(topic, total)]))
        self.await_partitions(topic, total)

    def topics(self):
        """Returns the partitions of each topic that is not internal."""
        found = self.admin.list_topics(timeout=PATIENCE_S).topics
        return {name: each.partitions for name, each in found.items()
                if not name.startswith('__')}

    def await_partitions(self, topic, count):
        wait_for(f'{count} partitions of {topic}', lambda: all(
            len(self.cluster.partitions(topic, node)) == count
            for node in self.cluster.ids))

    def settings_of(self, topic):
        found, = results(self.admin.describe_configs(
            [admin.ConfigResource('topic', topic)]))
        return {key: each.value for key, each in found.items()}

    def configure(self, topic, key, value):
        entry = admin.ConfigEntry(
            key, value, incremental_operation=admin.AlterConfigOpType.SET)
        results(self.admin.incremental_alter_configs([admin.ConfigResource(
            'topic', topic, incremental_configs=[entry])]))
        wait_for(key, lambda: self.settings_of(topic)[key] == value)

    def trim(self, topic, offset):
        results(self.admin.delete_records([TopicPartition(topic, 0, offset)]))

    def bounds(self, topic):
        """Returns the log start and the high watermark of each partition."""
        with self.consumer('unused', isolation_level='read_uncommitted') as one:
            return [one.get_watermark_offsets(TopicPartition(topic, number),
                                              PATIENCE_S)
                    for number in sorted(self.topics()[topic])]

    # Records.

    def producer(self, user=ADMIN, **settings):
        producer = confluent_kafka.Producer(self._settings(user, **settings))
        if 'transactional_id' in settings:
            producer.init_transactions(PATIENCE_S)
        return producer

    def send(self, topic, records, **settings):
        """Sends one batch to each partition."""
        producer = self.producer(linger_ms=1000, **settings)
        producer.list_topics(topic, PATIENCE_S)
        return send(producer, topic, records)

    def refusal(self, topic, user=ADMIN, **settings):
        """Sends a record. Returns the name of the error, or None."""
        producer = self.producer(user, **settings)
        if 'transactional_id' in settings:
            producer.begin_transaction()
        report, = deliver(producer, topic, numbered(1, 'probe'))
        if 'transactional_id' in settings:
            producer.abort_transaction(PATIENCE_S)
        return report.error() and report.error().name()

    # Groups.

    def consumer(self, group, user=ADMIN, **settings):
        return contextlib.closing(confluent_kafka.Consumer(self._settings(
            user, group_id=group, enable_auto_commit='false',
            auto_offset_reset='earliest', **settings)))

    def commit(self, group, topic, offset):
        self._at_coordinator(group, lambda consumer: consumer.commit(
            offsets=[TopicPartition(topic, 0, offset)], asynchronous=False))

    def offsets(self, group, topic):
        """Returns the offset of each partition; a negative one for none."""
        partitions = [TopicPartition(topic, number)
                      for number in sorted(self.topics()[topic])]
        return [each.offset for each in self._at_coordinator(
            group, lambda consumer: consumer.committed(partitions, PATIENCE_S))]

    def _at_coordinator(self, group, call):
        """librdkafka does not wait for a coordinator that is starting."""
        def attempt():
            try:
                return call(consumer)
            except KafkaException as failure:
                if 'COORD' not in failure.args[0].name():
                    raise
                return None

        with self.consumer(group) as consumer:
            return wait_for(f'the coordinator of {group}', attempt)

    def groups(self):
        found = self.admin.list_consumer_groups().result(PATIENCE_S)
        assert not found.errors, found.errors
        return {each.group_id for each in found.valid}

    # Access.

    def allow(self, user, kind, name, *operations):
        """For librdkafka, the cluster is of the kind `broker`."""
        acls = [admin.AclBinding(kind, name, 'literal', f'User:{user}', '*',
                                 each, 'allow') for each in operations]
        results(self.admin.create_acls(acls))
        wait_for('the ACLs', lambda: set(acls) <= self.acls())

    def acls(self):
        return set(self.admin.describe_acls(admin.AclBindingFilter(
            'any', None, 'any', None, None, 'any', 'any')).result(PATIENCE_S))


class Load(contextlib.AbstractContextManager):
    """Produces on a thread, until it is stopped or refused.

    With a transactional id, it aborts every third transaction.
    """

    STEP_RECORDS = 30

    def __init__(self, side, topic, **settings):
        # The partition, offset and value of each committed record.
        self.stored = []
        # The names of errors.
        self.refusals = set()
        self._stopping = threading.Event()
        pool = concurrent.futures.ThreadPoolExecutor(1)
        self._running = pool.submit(self._run, side.producer(**settings), topic,
                                    'transactional_id' in settings)
        pool.shutdown(wait=False)

    def __exit__(self, *_):
        self.stop()

    def stop(self):
        self._stopping.set()
        self._running.result()

    def _run(self, producer, topic, transactional):
        for step in itertools.count():
            if self.refusals or self._stopping.wait(0.05):
                return
            if transactional:
                producer.begin_transaction()
            reports = deliver(producer, topic,
                              numbered(self.STEP_RECORDS, f'load-{step}'))
            self.refusals |= {each.error().name() for each in reports
                              if each.error()}
            if transactional and step % 3 == 1:
                producer.abort_transaction(PATIENCE_S)
                continue
            if transactional:
                producer.commit_transaction(PATIENCE_S)
            self.stored += [
                (each.partition(), each.offset(), each.value().decode())
                for each in reports if not each.error()]

    def missing_in(self, records):
        assert self.stored, 'the load has stored nothing'
        return set(self.stored) - {(each.partition, each.offset, each.value)
                                   for each in records}
