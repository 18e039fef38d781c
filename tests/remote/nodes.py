"""A cluster on loopback whose nodes are set up as on servers."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import time

from harness.commands import output, run, wait_for
from harness.dev_cluster import free_base
from harness.machines import end_with_parent

# Points, sweeps and repairs then need seconds, also on a busy machine.
FAST = ('remote.point.interval.ms=1s remote.restore.window.ms=1h '
        'balance.mode=off broker.session.timeout.ms=10s')
TIERED = '-c remote.storage.enable=true'
EVICTING = f'{TIERED} -c local.retention.ms=500'
PATIENCE_S = 120


class Nodes(contextlib.ExitStack):
    """The nodes are empty. `begin` or `restore` makes them a cluster."""

    def __init__(self, section, brokers=3, controllers=1, cluster_id=None):
        super().__init__()
        self.section = section
        self.controllers = list(range(1, 1 + controllers))
        self.brokers = list(range(100, 100 + brokers))
        self.cluster_id = cluster_id or output('barnabas', 'storage',
                                               'random-id').strip()
        self.processes = {}

    def __enter__(self):
        self.folder = pathlib.Path(self.enter_context(
            tempfile.TemporaryDirectory(dir=os.environ['TEST_TMPDIR'])))
        self.base = next(filter(None, map(free_base, range(50))))
        self.callback(self.destroy)
        self.start_all()
        return self

    def address(self, node, listener='client'):
        slot = node - 100 if node >= 100 else 10 + node
        offset = ['client', 'peer', 'http', 'kafka'].index(listener)
        return f'127.0.0.1:{self.base + 4 * slot + offset}'

    def bootstrap(self, listener='client'):
        return ','.join(self.address(each, listener) for each in self.brokers
                        if each in self.processes)

    def data(self, node):
        return self.folder / str(node)

    def node_file(self, node):
        listeners = ['peer', 'http']
        sections = {
            'node': {'id': node, 'data_dir': str(self.data(node))},
            'cluster': {'id': self.cluster_id, 'controllers': [
                f'{each}@{self.address(each, "peer")}'
                for each in self.controllers]}}
        if node in self.brokers:
            listeners += ['client', 'kafka']
            sections |= {
                'node': {'id': node, 'data_dirs': [str(self.data(node))]},
                'authentication': {'passwords': True, 'anonymous': True},
                'remote': self.section}
        sections['listeners'] = {name: dict.fromkeys(
            ('bind', 'advertised'), self.address(node, name))
            for name in listeners}
        path = self.folder / f'{node}.yaml'
        path.write_text(''.join(f'{name}: {json.dumps(value)}\n'
                                for name, value in sections.items()))
        return path

    def start(self, node):
        path = self.node_file(node)
        run(f'barnabas storage format --ignore-formatted --config {path}')
        role = 'broker' if node in self.brokers else 'controller'
        with path.with_suffix('.log').open('a') as log:
            self.processes[node] = subprocess.Popen(
                [f'barnabas-{role}', '--config', path], stdout=log, stderr=log,
                start_new_session=True, preexec_fn=end_with_parent)

    def start_all(self):
        for node in self.controllers + self.brokers:
            self.start(node)

    def stop(self, node):
        self.processes[node].terminate()
        assert self.processes.pop(node).wait(PATIENCE_S) == 0

    def destroy(self, *nodes):
        """Kills these nodes or all, and deletes their data."""
        nodes = nodes or list(self.processes)
        for node in nodes:
            self.processes[node].kill()
        codes = {self.processes.pop(node).wait() for node in nodes}
        for node in nodes:
            shutil.rmtree(self.data(node))
        assert codes <= {-9}, f'a node had ended: {codes}\n{self.logs()}'

    def logs(self):
        return run(f'tail -n 15 {self.folder}/*.log').stdout

    def begin(self, settings=FAST):
        run(f'barnabas quorum begin --wait --config {self.folder}/1.yaml')
        self.wait_for('the brokers', lambda: self.run(
            'barnabas broker list -o json', check=False).stdout.count(
                'STATE_RUNNING') == len(self.brokers))
        self.cli(f'config set cluster {settings}')
        return self

    def restore(self, flags='', check=True, **options):
        done = run(f'barnabas cluster restore --config {self.folder}/100.yaml '
                   f'--brokers {len(self.brokers)} --yes {flags}', check=False,
                   **options)
        assert not check or done.returncode == 0, (
            done.stderr + self.logs() + self.findings())
        return done

    def run(self, line, **options):
        """In the line of bash, `barnabas` and `kcat` call this cluster."""
        return run(f'export BARNABAS_BOOTSTRAP={self.bootstrap()}; kcat() '
                   f'{{ command kcat -b {self.bootstrap("kafka")} "$@"; }}; '
                   f'set -o pipefail; cd {self.folder}; {line}', **options)

    def cli(self, words, **options):
        return self.run(f'barnabas {words}', **options).stdout

    def ask(self, words):
        return json.loads(self.cli(f'{words} -o json'))

    def lines(self, topic, flags=''):
        return self.cli(f'consume {topic} --from-beginning -e {flags}').split()

    def findings(self):
        return self.cli('cluster health', check=False)

    def metric(self, node, name):
        page = output('curl', '-sf', '--noproxy', '*',
                      f'http://{self.address(node, "http")}/metrics')
        return sum(map(float, re.findall(rf'(?m)^{name}\S* (\S+)', page)))

    def wait_for(self, what, condition):
        try:
            return wait_for(what, condition, PATIENCE_S)
        except AssertionError:
            print(self.logs(), self.findings())
            raise

    def await_finding(self, pattern):
        self.wait_for(pattern, lambda: re.search(pattern, self.findings()))

    def await_health(self):
        self.cli('cluster health --exit-when-healthy --timeout 100s')

    def partitions(self, topic):
        return self.ask(f'topic describe {topic} -p')['partitions']

    def local_bytes(self, node, topic):
        total = 0
        for path in self.data(node).glob(
                self.ask(f'topic describe {topic}')['id'] + '-*/*.log'):
            with contextlib.suppress(FileNotFoundError):
                total += path.stat().st_size
        return total

    def await_empty_disks(self, topic):
        self.wait_for(f'the eviction of {topic} everywhere', lambda: not any(
            self.local_bytes(node, topic) for node in self.brokers))

    def await_eviction(self, topic):
        """Waits for the leaders. Followers may still have the records."""
        self.wait_for(f'the eviction of {topic}', lambda: all(
            'logEnd' in each and each.get('localStart', '0') == each['logEnd']
            for each in self.partitions(topic)))

    def complete_point(self):
        """Returns the newest point, or {} if it is not complete."""
        point = json.loads(self.cli('remote status -o json', check=False)
                           or '{}').get('point', {})
        return point if point.get('complete') else {}

    def await_point(self):
        """Returns the time of a complete point that began after this call."""
        now_ms = int(time.time() * 1000)
        # A cluster without changes would write none.
        self.cli(f'quota set user=clock producer_byte_rate={now_ms % 10**9}')

        def later():
            found = int(self.complete_point().get('timeMs', 0))
            return found if found > now_ms else None

        return self.wait_for('a point', later)

    def delete_topics(self, names):
        """Also waits for a complete point without these topics."""
        version = int(
            self.ask(f'topic delete {names} --yes')['metadataVersion'])
        # After the last tiered topic, there is only one more point. It may
        # begin before await_point would read the clock.
        self.wait_for('a point after the deletion', lambda: int(
            self.complete_point().get('version', 0)) > version)
