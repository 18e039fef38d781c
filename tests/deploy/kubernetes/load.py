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
        self._namespace.kubectl('delete', 'pod', 'load', '--wait=false')
        wait_for('the verifier', self._log.has_ended, TIMEOUT_S)
        text = self._log.text()
        assert '{' in text, f'the verifier has no result: {text}'
        decode = json.JSONDecoder().raw_decode
        try:
            result, _ = decode(text, text.index('{'))
        except json.JSONDecodeError:
            # A followed log can end before the last output of its container.
            text = self._namespace.kubectl('logs', 'load').stdout
            result, _ = decode(text, text.index('{'))
        return result['verdict']


def check_verdict(verdict):
    print('verified:', ', '.join(f'{key} {value}' for key, value in
                                 verdict.items() if key != 'pauses'))
    assert int(verdict['read']) == int(verdict['acknowledged']) > 0
    assert verdict['holds']
    for key in ('lost', 'doubled', 'reordered', 'errors'):
        assert int(verdict[key]) == 0, f'{key}: {verdict[key]}'
