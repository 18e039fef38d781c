"""Runs the verifying producer of load.yaml, and checks its result."""

import json
import pathlib

from harness.commands import wait_for
from namespace import TIMEOUT_S


class Load:

    def __init__(self, namespace, image):
        self._namespace = namespace
        namespace.barnabas('topic', 'create', 'load', '-p', '12', '-r', '3')
        pod = pathlib.Path(__file__).with_name('load.yaml').read_text()
        namespace.kubectl('create', '-f', '-',
                          stdin=pod.replace('IMAGE', image))
        namespace.kubectl('wait', '--for=condition=Ready', 'pod/load',
                          '--timeout=4m')
        self._log = namespace.stream('logs', 'load', '--follow')
        self.wait_for_records()

    def wait_for_records(self):
        assert not self._log.has_ended(), f'the load ended: {self._log.text()}'
        self._namespace.kubectl('exec', 'svc/barnabas', '--', 'barnabas',
                                'consume', 'load', '-n', '100', '-f', '.')

    def finish(self):
        """Returns the verdict of the verifier."""
        # A followed log can end early, and a deleted pod has none. This sends
        # SIGTERM, and keeps the pod.
        kubectl = self._namespace.kubectl
        kubectl('patch', 'pod/load', '-p', 'spec: {activeDeadlineSeconds: 1}')
        wait_for('the verifier', lambda: 'terminated' in self._namespace.get(
            'pod/load')['status']['containerStatuses'][0]['state'], TIMEOUT_S)
        text = kubectl('logs', 'load').stdout
        assert '{' in text, f'the verifier has no result: {text}'
        result, _ = json.JSONDecoder().raw_decode(text, text.index('{'))
        kubectl('delete', 'pod/load')
        return result['verdict']


def check_verdict(verdict):
    print('verified:', ', '.join(f'{key} {value}' for key, value in
                                 verdict.items() if key != 'pauses'))
    assert int(verdict['read']) == int(verdict['acknowledged']) > 0
    assert verdict['holds']
    for key in ('lost', 'doubled', 'reordered', 'errors'):
        assert int(verdict[key]) == 0, f'{key}: {verdict[key]}'
