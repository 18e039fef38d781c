"""The two clusters and the five commands of the scenarios with a mirror."""

import contextlib

from harness.commands import output, run
from mirror import sources
from recipe import say

BARNABAS = '127.0.0.1:9092'
PARTITIONS = 3


class Move:
    """A runner copies all topics and groups of Kafka until `promote`."""

    def __init__(self, recipe, kafka):
        self.kafka = kafka.address
        self._recipe = recipe
        self._admin = kafka.admin()
        run(f'barnabas mirror check --source {self.kafka}')
        run(f'barnabas mirror create old --source {self.kafka}')
        recipe.start_server('barnabas mirror run old', 'runner.log')

    def create_topics(self, *names):
        from confluent_kafka.admin import NewTopic
        for future in self._admin.create_topics(
                [NewTopic(name, PARTITIONS) for name in names]).values():
            future.result()

    def promote(self):
        self._recipe.wait('no group has members on Kafka', self._states_in_use,
                          [])
        for command in ('run old -e', 'verify old', 'promote old --yes'):
            done = run(f'barnabas mirror {command}')
            say(f'$ barnabas mirror {command}\n{done.stdout}{done.stderr}')

    def _states_in_use(self):
        return [group.state
                for group in self._admin.list_consumer_groups().result().valid
                if group.state.name != 'EMPTY']


@contextlib.contextmanager
def from_kafka(recipe):
    """Yields a Move. After the block, it promotes the mirror and ends Kafka."""
    run('barnabas dev start --brokers 3')
    # Flink's transactions have a timeout of one hour.
    with sources.start('4.3', authorizer=True, properties={
            'transaction.max.timeout.ms': 3_600_000}) as kafka:
        move = Move(recipe, kafka)
        yield move
        move.promote()


class Purchases:
    """Writes the topic `purchases`, whose values are products.

    It uses transactions. Their markers take offsets, so a copy that numbered
    the records again would make a restored job skip some.
    """

    def __init__(self):
        self.products = []

    def write(self, address):
        numbers = range(len(self.products), len(self.products) + 3000)
        self.products += [f'product-{number % 11}' for number in numbers]
        run(f'kcat -P -b {address} -t purchases -K : -z lz4 '
            '-X transactional.id=shop', feed=''.join(
                f'customer-{n}:{self.products[n]}\n' for n in numbers))

    def totals(self):
        return {name: self.products.count(name) for name in set(self.products)}


def counts(address, topic, isolation='read_committed'):
    """Returns the numbers that a topic has for each key, in their order."""
    found = {}
    for line in output('kcat', '-Ceq', '-b', address, '-t', topic, '-K', ' ',
                       '-X', f'isolation.level={isolation}').splitlines():
        key, count = line.split()
        found.setdefault(key, []).append(int(count))
    return found


def totals(address, topic, isolation='read_committed'):
    return {key: seen[-1]
            for key, seen in counts(address, topic, isolation).items()}
