"""Runs all queries in a real Prometheus that reads a cluster with TLS.

    queries_test.py BARNABAS BROKER CONTROLLER
"""

import json
import math
import re
import shutil
import string
import subprocess
import sys
import threading
import time
import unittest
import urllib.error
import urllib.parse
import urllib.request

import promtool
import yaml
from harness import dev_cluster, kafka_connection
from harness.commands import wait_for
from metrics_recording import tls_context
from monitored_cluster import (
    PATIENCE_S,
    MonitoredCluster,
    barnabas,
    producing,
    running,
)

SELECTOR = re.compile(r'\w+\{[^}]*\}')


class QueriesTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.addClassCleanup(barnabas, 'dev stop')
        cls.cluster = MonitoredCluster(PROGRAMS, size=1, with_issuer=True)
        cls.start_prometheus()
        barnabas('topic create orders')
        barnabas('produce orders <<< job')
        barnabas('queue create emails --topic orders')
        barnabas('queue work emails -e -- true')
        # A mirror has its gauges even when its source is gone.
        barnabas("dev run -q -- env -u BARNABAS_BOOTSTRAP sh -c 'barnabas "
                 "mirror create old --source $KAFKA_BOOTSTRAP_SERVERS "
                 "--accept all'")
        cls.enterClassContext(producing('orders'))
        cls.enterClassContext(running(
            ['barnabas', 'consume', 'orders', '-g', 'billing'],
            stdout=subprocess.DEVNULL))
        # The member does not exist, so the answer is an error.
        kafka_connection.call(
            dev_cluster.kafka_bootstrap(), kafka_connection.HEARTBEAT,
            kafka_connection.string('audit') + bytes(4) +
            kafka_connection.string('nobody'),
            tls_context(cls.cluster.home / 'prometheus-tls'))
        cls.deadline = time.monotonic() + PATIENCE_S
        cls.variables = {
            'cluster': 'main', 'instance': cls.cluster.addresses[100],
            'topic': 'orders', 'group': 'billing', 'queue': 'emails',
            '__rate_interval': '2m'}
        cls.dashboards = [json.loads(path.read_text()) for path in
                          promtool.MONITORING.glob('dashboards/*.json')]
        assert len(cls.dashboards) == 3

    @classmethod
    def start_prometheus(cls):
        """Uses the shipped configuration with other ports and intervals."""
        home = cls.cluster.home
        config = yaml.safe_load(
            (promtool.MONITORING / 'prometheus.yaml').read_text())
        config['global'] = {'scrape_interval': '2s',
                            'evaluation_interval': '2s'}
        config['scrape_configs'][0]['static_configs'][0]['targets'] = list(
            cls.cluster.addresses.values())
        (home / 'prometheus.yaml').write_text(yaml.safe_dump(config))
        shutil.copy(promtool.RULES, home)
        log = home / 'prometheus.log'
        with log.open('w') as file:
            server = cls.enterClassContext(running(
                [promtool.find('prometheus'), '--config.file=prometheus.yaml',
                 '--storage.tsdb.path=tsdb',
                 '--web.listen-address=127.0.0.1:0'], cwd=home, stderr=file))

        def address_when_ready():
            text = log.read_text()
            assert server.poll() is None, text
            return 'Server is ready' in text and re.search(
                r'address=(127\.0\.0\.1:[1-9]\d*)\s', text)

        cls.address = wait_for('Prometheus starts', address_when_ready,
                               PATIENCE_S)[1]

    def call(self, path, **parameters):
        url = (f'http://{self.address}/api/v1/{path}?' +
               urllib.parse.urlencode(parameters))
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(url, timeout=PATIENCE_S) as answer:
                return json.load(answer)['data']
        except urllib.error.HTTPError as error:
            self.fail(f'{parameters}: {error.read().decode()}')

    def series_of(self, query):
        """Waits until the query gives numbers, and returns their labels."""
        query = string.Template(query).substitute(self.variables)
        while True:
            series = [one['metric']
                      for one in self.call('query', query=query)['result']
                      if math.isfinite(float(one['value'][1]))]
            if series:
                return series
            if time.monotonic() > self.deadline:
                errors = [target['lastError'] for target in
                          self.call('targets')['activeTargets']]
                self.fail(f'no data for {query}; scrape errors: {errors}')
            threading.Event().wait(0.2)

    def check_query(self, query, result_labels):
        """Checks that all metrics and labels exist, and that there is data."""
        present = {label for selector in SELECTOR.findall(query)
                   for series in self.series_of(selector) for label in series}
        for labels in re.findall(r'\b(?:by|on) ?\(([^)]*)\)', query):
            self.assertLessEqual(set(re.findall(r'\w+', labels)), present)
        for series in self.series_of(query):
            self.assertLessEqual(set(result_labels), set(series))

    def test_every_alert_has_a_value_before_any_fault(self):
        rules = [rule for group in self.call('rules')['groups']
                 for rule in group['rules']]
        self.assertEqual(len(rules),
                         promtool.RULES.read_text().count('- alert:'))
        for rule in rules:
            with self.subTest(rule['name']):
                value, _operator, _limit = rule['query'].rsplit(' ', 2)
                self.check_query(value, re.findall(
                    r'\$labels\.(\w+)', rule['annotations']['description']))

    def test_every_panel_has_data_and_the_labels_of_its_legend(self):
        for dashboard in self.dashboards:
            declared = {one['name'] for one in dashboard['templating']['list']}
            for panel in dashboard['panels']:
                if panel['type'] == 'row':
                    continue
                with self.subTest(f'{dashboard["title"]}: {panel["title"]}'):
                    [target] = panel['targets']
                    used = re.findall(r'\$([a-z]+)', target['expr'])
                    self.assertLessEqual(set(used), declared)
                    self.check_query(target['expr'], re.findall(
                        r'\{\{(\w+)\}\}', target['legendFormat']))

    def test_every_menu_offers_its_values(self):
        for dashboard in self.dashboards:
            for menu in dashboard['templating']['list']:
                if menu['type'] != 'query':
                    continue
                with self.subTest(f'{dashboard["title"]}: {menu["name"]}'):
                    selector, label = re.fullmatch(
                        r'label_values\((.*)\}, (\w+)\)',
                        menu['query']).groups()
                    self.series_of(f'{selector}, {label}="${menu["name"]}"}}')


if __name__ == '__main__':
    PROGRAMS = sys.argv[1:4]
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
