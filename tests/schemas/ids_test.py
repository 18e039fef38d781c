"""Tests the registry while controllers fail."""

import concurrent.futures
import itertools
import json
import random
import threading
import unittest

from harness import dev_cluster, rotation
from harness.commands import ask, run, wait_for
from harness.seed import SEED
from rest import call, record, urls

RETRIABLE = (503, 50002, 50003)
CLIENTS = 20
REGISTRATIONS_MAX = 2000
PAUSE_S_MAX = 0 if rotation.ALL_CASES else 0.4
KILLS = 6 if rotation.ALL_CASES else 2


class IdsTest(unittest.TestCase):

    def setUp(self):
        self.enterContext(dev_cluster.temporary('--brokers 3 --controllers 3'))
        self.urls = urls()

    def register_until(self, client, stop, known):
        choice = random.Random(f'{SEED} {client}')
        for number in range(REGISTRATIONS_MAX):
            if stop.wait(choice.uniform(0, PAUSE_S_MAX)):
                return
            # `x` can change its type only after a version without it.
            fields = choice.choice(
                [{}, {'x': ('int', 0)}, {'x': ('string', '')}])
            text = record(**fields, **{f'f{client}_{number}': ('int', 0)})
            answer = call(choice.choice(self.urls), 'POST',
                          f'/subjects/s{client % 4}/versions', {'schema': text})
            if answer in (409, *RETRIABLE):
                continue
            self.assertEqual(text, known.setdefault(answer['id'], text))
            for url in self.urls:
                read = call(url, 'GET', f'/schemas/ids/{answer["id"]}')
                if read not in RETRIABLE:
                    self.assertEqual(text, read['schema'])

    def test_ids_and_versions_hold_while_controllers_are_killed(self):
        known = {}
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            clients = [pool.submit(self.register_until, each, stop, known)
                       for each in range(CLIENTS)]
            try:
                for _ in range(KILLS):
                    leader = ask('quorum status')['leaderId']
                    for verb in ('kill', 'resume'):
                        run(f'barnabas dev {verb} {leader}')
                        goal = len(known) + 60
                        wait_for('new ids', lambda n=goal: len(known) > n)
            finally:
                stop.set()
            for client in clients:
                client.result()
        for url in self.urls:
            versions = call(url, 'GET', '/schemas')
            self.assertLessEqual(known.items(), {
                each['id']: each['schema'] for each in versions}.items())
            for pair in itertools.pairwise(versions):
                types = {field['type'] for each in pair for field in
                         json.loads(each['schema'])['fields']
                         if field['name'] == 'x'}
                if pair[0]['subject'] == pair[1]['subject']:
                    self.assertLess(len(types), 2, pair)
        print(len(known), 'ids; seed', SEED)

    def test_known_schemas_are_served_without_controllers(self):
        body = {'schema': record(a='int')}
        path = '/subjects/t-value/versions'
        first = call(self.urls[0], 'POST', path, body)
        run('barnabas topic create t -c schema.validation=value')
        for url in self.urls:
            self.assertEqual([1], call(url, 'GET', path))
        produce = 'barnabas produce t --no-create --idempotent=false'
        for controller in (1, 2, 3):
            run(f'barnabas dev kill {controller}')
        url = self.urls[1]
        self.assertEqual(first, call(url, 'POST', path, body))
        self.assertEqual(1, call(url, 'GET', path + '/latest')['id'])
        run(produce + ' --schema latest', feed='{"a":1}')
        self.assertEqual('a\n1\n', run(
            'barnabas sql "SELECT a FROM t" -o csv').stdout)
        self.assertEqual(50003, call(url, 'GET', '/schemas/ids/2'))
        self.assertIn('CONTROLLER_NOT_AVAILABLE', run(
            'barnabas schema get none --timeout 8s', check=False).stderr)
        self.assertIn('cannot confirm', run(
            rf'printf "\0\0\0\0\2\2" | {produce} -D "|" --timeout 5s',
            check=False).stderr)
        run('for id in 1 2 3; do barnabas dev resume $id & done; wait')
        wait_for('a definite answer',
                 lambda: call(url, 'GET', '/schemas/ids/2') == 40403)


if __name__ == '__main__':
    dev_cluster.main()
