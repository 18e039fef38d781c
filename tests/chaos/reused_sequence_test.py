"""librdkafka reuses the sequence of an unanswered batch after an abort.

The broker has stored that batch. It must not take the records of the next
transaction for a repetition, or this transaction would commit without them.
"""

import contextlib
import sys

from delaying_proxy import Proxies
from harness import commands, dev_cluster
from harness.commands import PATIENCE_S, output, run, wait_for
from kafka import installed

sys.path.append(str(installed.PYTHON_SITE))
import confluent_kafka  # noqa: E402

# The API key of Produce, after the length of a request.
PRODUCE = b'\x00\x00'
ATTEMPTS = 3


class LosingProxies(Proxies):
    """While it disturbs, no Produce request gets an answer."""

    def pass_on(self, data, connection):
        if self.disturbs and data[4:6] == PRODUCE:
            connection.cut()
        connection.server.sendall(data)


def read(*flags):
    return output('barnabas', 'consume', 'jobs', '--from-beginning', '-e', '-f',
                  r'%v\n', *flags).split()


def try_commit(producer, value):
    try:
        producer.begin_transaction()
        producer.produce('jobs', value)
        producer.commit_transaction(PATIENCE_S)
    except confluent_kafka.KafkaException as failure:
        print(failure)
        assert failure.args[0].txn_requires_abort()
        producer.abort_transaction(PATIENCE_S)
        return False
    return True


def main():
    commands.prepare(sys.argv[1:])
    with contextlib.ExitStack() as cleanup:
        cleanup.enter_context(dev_cluster.running(''))
        run('barnabas topic create jobs -p 1')
        address = dev_cluster.kafka_bootstrap()
        proxies = cleanup.enter_context(LosingProxies([address], '', seed=0))
        producer = confluent_kafka.Producer({
            'bootstrap.servers': proxies.proxy_of[address],
            'transactional.id': 'reuse', 'retry.backoff.ms': 1000})
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
        producer.produce('jobs', 'aborted')
        wait_for('the first record', lambda: read('--read-uncommitted'))
        # The batch now waits for its next attempt, which the abort prevents.
        proxies.disturbs = False
        producer.abort_transaction(PATIENCE_S)

        assert any(try_commit(producer, 'committed') for _ in range(ATTEMPTS))
        wait_for('the markers', lambda: not output(
            'barnabas', 'txn', 'list', '--open', '-o', 'name'))
        assert read() == ['committed'], read('--read-uncommitted')


if __name__ == '__main__':
    main()
