"""Tests the restore points of 5,000 active compacted topics with a slow S3.

    many_topics_test.py TRANSACTION_DRIVER BARNABAS BROKER CONTROLLER
"""

import itertools
import os
import re
import sys
import unittest

from harness import dev_cluster
from harness.commands import PULSE
from harness.proxy import Proxy
from kafka import clients
from remote import stores
from remote.nodes import Nodes

DRIVER = os.path.realpath(sys.argv.pop(1))
TOPICS = [f'table{each}' for each in range(5000)]
INTERVAL_MS = 15_000
POINTS = 8
ROUNDS_MAX = 500


class SlowStore(Proxy):
    """Delays each request by 80 ms, and counts them."""

    requests = writes = 0

    def on_request(self, connection, data):
        if re.match(rb'(GET|PUT|DELETE|HEAD) /', data):
            self.requests += 1
            self.writes += data.startswith(b'PUT')
            PULSE.wait(0.08)
        super().on_request(connection, data)


class ManyTopicsTest(unittest.TestCase):

    def write_round(self, number):
        """Changes each topic, and leaves a transaction open meanwhile."""
        self.driver.process.stdin.write(
            f'begin\nsend ledger 0 k {number}\nflush {number + 1}\n'.encode())
        self.producer.send([
            clients.Record(topic, 'k', str(number), clients.now_ms())
            for topic in TOPICS])
        self.producer.wait_for('the records', lambda: len(
            self.producer.events('stored')) == len(self.producer.sent), 300)
        self.driver.process.stdin.write(b'commit\n')
        self.driver.wait_for('the commit', lambda: len(
            self.driver.events('done')) >= 3 + 2 * number)

    def test_each_interval_has_a_complete_point(self):
        bucket = self.enterContext(stores.Bucket())
        slow = self.enterContext(SlowStore([f'{bucket.host}:{bucket.port}']))
        nodes = self.enterContext(Nodes(
            bucket.section | {'endpoint': f'http://{slow.address}'})).begin(
                f'balance.mode=off remote.point.interval.ms={INTERVAL_MS}')
        for first in range(0, len(TOPICS), 500):
            nodes.cli(f'topic create {" ".join(TOPICS[first:first + 500])} '
                      '-p 1 -r 3 -c cleanup.policy=compact --timeout 100s')
        nodes.cli('topic create ledger orders -p 1')
        nodes.await_health()
        self.producer = self.enterContext(
            clients.Producer('franz-go', nodes.bootstrap('kafka')))
        self.driver = self.enterContext(clients.Process('driver', [
            DRIVER, nodes.bootstrap(), 'teller', '600000', 'orders']))
        self.write_round(0)
        nodes.cli('config set cluster remote.storage.enable=true')
        nodes.await_point()
        first = len(nodes.ask('remote points')['points']) - 1
        writes = slow.writes
        for number in range(1, ROUNDS_MAX):
            self.write_round(number)
            points = nodes.ask('remote points')['points'][first:]
            if len(points) > POINTS:
                break
            PULSE.wait(1)
        gaps = [int(later['timeMs']) - int(earlier['timeMs'])
                for earlier, later in itertools.pairwise(points)]
        print(f'{number} rounds, {slow.writes - writes} writes, gaps: {gaps}')
        self.assertEqual([True] * (POINTS + 1),
                         [each.get('complete') for each in points])
        # No interval was skipped.
        self.assertLess(max(gaps), 2 * INTERVAL_MS)
        self.assertLess(slow.writes - writes, 25 * POINTS)

        nodes.await_point()
        nodes.destroy()
        nodes.start_all()
        requests = slow.requests
        nodes.restore(timeout_s=600)
        print(f'the restore has sent {slow.requests - requests} requests')
        self.assertLess(slow.requests - requests, len(TOPICS))
        for topic in ['ledger', *TOPICS[::250]]:
            self.assertEqual(str(number), nodes.lines(topic)[-1])


if __name__ == '__main__':
    dev_cluster.main()
