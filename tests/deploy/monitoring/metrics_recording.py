"""Records /metrics of running nodes, and says which alerts would have fired.

    recording = Recording({'broker-0': 'https://HOST:PORT/metrics', ...},
                          tls_context(FOLDER), interval_s=2)
    with recording.in_background():
        ...
    assert not recording.alerts('page')

promtool evaluates the unchanged rules on the recorded values. Each scrape
counts as `interval_s` seconds. So a test that calls `scrape` itself gets
minutes of history without waiting for them.
"""

import concurrent.futures
import contextlib
import http.client
import os
import re
import ssl
import threading
import time
import urllib.request

import promtool

SAMPLE = re.compile(r'^(\w+)(?:\{(.*)\})? (\S+)$', re.M)
# The clock of promtool begins at 0, so these values are shifted.
TIMESTAMPS = ('barnabas_tls_certificate_expiry_timestamp_seconds',
              'process_start_time_seconds')


def tls_context(folder):
    """Returns a client context for ca.crt, tls.crt and tls.key in `folder`."""
    context = ssl.create_default_context(cafile=os.path.join(folder, 'ca.crt'))
    context.load_cert_chain(os.path.join(folder, 'tls.crt'),
                            os.path.join(folder, 'tls.key'))
    return context


class Recording:
    """The scrapes of one cluster.

    `targets` maps the name of each node to the URL of its metrics, or to a
    function that returns their text and raises OSError if the node is down.
    """

    def __init__(self, targets, tls=None, interval_s=2):
        self._targets = targets
        self._interval_s = interval_s
        self._opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}),
            urllib.request.HTTPSHandler(context=tls))
        self._begin = time.time()
        self._used = set(re.findall(r'(\w+)\{job=', promtool.RULES.read_text()))
        # For each node, a list of scrapes: {(metric, labels): value}.
        self._scrapes = {node: [] for node in targets}
        self._errors = {}

    def read(self, node):
        """Returns one scrape of `node` without recording it."""
        target = self._targets[node]
        try:
            if callable(target):
                text = target()
            else:
                with self._opener.open(target, timeout=10) as page:
                    text = page.read().decode()
        except (OSError, http.client.HTTPException) as error:
            self._errors[node] = error
            return {('up', ''): 0}
        values = {('up', ''): 1}
        for metric, labels, value in SAMPLE.findall(text):
            if metric in self._used:
                shift = self._begin if metric in TIMESTAMPS else 0
                values[metric, labels] = float(value) - shift
        return values

    def scrape(self):
        """Records all nodes once."""
        for node, scrapes in self._scrapes.items():
            scrapes.append(self.read(node))

    @contextlib.contextmanager
    def in_background(self):
        """Records all nodes in real time while the block runs."""
        stopped = threading.Event()
        begin = time.monotonic()

        def follow(node):
            scrapes = self._scrapes[node]
            while True:
                values = self.read(node)
                elapsed = time.monotonic() - begin
                # A slow scrape stands for all intervals that it took.
                while len(scrapes) * self._interval_s <= elapsed:
                    scrapes.append(values)
                if stopped.wait(len(scrapes) * self._interval_s - elapsed):
                    return

        with concurrent.futures.ThreadPoolExecutor(len(self._targets)) as pool:
            threads = [pool.submit(follow, node) for node in self._targets]
            try:
                yield self
            finally:
                stopped.set()
        for thread in threads:
            thread.result()

    def alerts(self, severity, state='firing'):
        """Returns {alert: seconds} for the alerts that were ever in `state`.

        An alert is 'pending' while its condition holds, but not long enough.
        """
        for node, scrapes in self._scrapes.items():
            assert any(scrape['up', ''] for scrape in scrapes), (
                f'{node} never answered: {self._errors.get(node)}')
        seconds = max(map(len, self._scrapes.values())) * self._interval_s
        # promtool prints a result only if it is unexpected. The test expects
        # none, and vector(0) makes sure that there is one.
        query = ('max by (alertname) (count_over_time(ALERTS{'
                 f'severity="{severity}", alertstate="{state}"}}[{seconds}s]))'
                 ' or vector(0)')
        output = promtool.test_rules([{
            'input_series': list(self._input_series(severity)),
            'promql_expr_test': [{
                'expr': query, 'eval_time': f'{seconds - self._interval_s}s'}],
        }], f'{self._interval_s}s', severity).stdout
        result = output.partition('got:')[2]
        assert '{} 0' in result, f'promtool gave no result: {output}'
        found = re.findall(r'\{alertname="(\w+)"\} ([\d.E+]+)', result)
        assert len(found) == result.count('alertname'), output
        return {name: round(float(count)) * self._interval_s
                for name, count in found}

    def _input_series(self, severity):
        rules = promtool.shipped_rules(severity)
        for node, scrapes in self._scrapes.items():
            for key in sorted(set().union(*scrapes)):
                metric, labels = key
                if metric not in rules:
                    continue
                yield {
                    'series': f'{metric}{{job="barnabas",'
                              'barnabas_cluster="test",'
                              f'instance="{node}",{labels}}}',
                    'values': ' '.join(
                        f'{scrape[key]:f}' if key in scrape else 'stale'
                        for scrape in scrapes),
                }
