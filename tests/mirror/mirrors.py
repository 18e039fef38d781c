"""Runs the commands of one mirror between two clusters of sources.py."""

import contextlib
import json
import pathlib
import re
import shlex
import subprocess
import tempfile

from harness.commands import PATIENCE_S, output, run, wait_for
from harness.machines import end_with_parent


class Background:
    """A running command, with its output in a file."""

    def __init__(self, line, folder):
        with tempfile.NamedTemporaryFile(dir=folder, delete=False) as log:
            self._log = pathlib.Path(log.name)
            self.process = subprocess.Popen(
                shlex.split(line), stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, preexec_fn=end_with_parent)

    def output(self):
        return self._log.read_text()

    def await_output(self, pattern):
        def has_printed():
            has_ended = self.process.poll() is not None
            found = re.search(pattern, self.output())
            assert found or not has_ended, self.output()
            return found
        wait_for(f'the output "{pattern}"', has_printed)

    def stop(self):
        """It must still run, and end without an error."""
        assert self.process.poll() is None, self.output()
        self.process.terminate()
        assert self.process.wait(PATIENCE_S) == 0, self.output()

    def kill(self):
        self.process.kill()
        self.process.wait()


class Mirror(contextlib.AbstractContextManager):
    """Leaving a `with` block kills its commands, and prints what they said."""

    def __init__(self, name, source, target, **login):
        self.name = name
        self._source, self._target = source, target
        self._variable = f'BARNABAS_SOURCE_CONFIG={source.config_file(**login)}'
        self._outputs = []
        self._started = []

    def __exit__(self, *_):
        for command in self._started:
            command.kill()
            print(f'--- a command of mirror {self.name}',
                  *command.output().splitlines()[-20:], sep='\n')

    def _line(self, verb, flags):
        name = '' if verb in ('check', 'list') else self.name
        return (f'{self._target.program(self._variable)} mirror {verb} {name} '
                f'{flags}')

    def call(self, verb, flags='', fails=False):
        """Returns both outputs of `barnabas mirror VERB NAME FLAGS`."""
        done = run(self._line(verb, flags), check=not fails)
        self._outputs.append(done.stdout + done.stderr)
        assert (done.returncode > 0) == fails, done
        return self._outputs[-1]

    def start(self, verb='run', flags=''):
        self._started.append(
            Background(self._line(verb, flags), self._target.folder))
        return self._started[-1]

    def create(self, flags=''):
        self.call('create',
                  f'--source {self._source.address} --accept all {flags}')

    def all_output(self):
        return ''.join([*self._outputs, *map(Background.output, self._started)])

    def described(self):
        request = json.dumps({'name': self.name})
        return self._target.ask(
            f"rpc Mirrors/DescribeMirrors -d '{request}'")['mirrors'][0]

    def topics(self):
        return {each['name']: each
                for each in self.described().get('topics', [])}

    def state(self, topic):
        return self.topics()[topic]['copy']['state'].removeprefix(
            'MIRROR_STATE_').lower()

    def await_state(self, topic, state):
        """Returns the cause of a stop."""
        wait_for(f'{topic} is {state}', lambda: self.state(topic) == state)
        return self.topics()[topic]['copy'].get('cause')

    def findings(self):
        """Returns the kinds that `cluster health` reports for this mirror."""
        health = self._target.ask('cluster health', check=False)
        return {each['kind'].removeprefix('HEALTH_KIND_')
                for each in health.get('findings', [])
                if each['subject'] == f'mirror {self.name}'}

    def gauge(self, name):
        """Returns barnabas_mirror_NAME of the controller, or None."""
        address, = (each['http'] for each in self._target.ask(
            'dev status')['nodes'] if each['role'] == 'controller')
        found = re.search(
            rf'(?m)^barnabas_mirror_{name}{{mirror="{self.name}"}} (\S+)',
            output('curl', '-sSf', '--noproxy', '*', f'{address}/metrics'))
        return found and float(found[1])

    def await_gauge(self, name, value):
        wait_for(f'{name} is {value}', lambda: self.gauge(name) == value)
