"""What happens to the cluster in each step of the scenario."""

import contextlib
import http.client
import json
import pathlib
import random
import re
import shutil
import socket
import time

from harness.commands import wait_for
from metrics_recording import Recording, tls_context
from namespace import TIMEOUT_S, Namespace, run
from pages import run_section
from pod_history import NODES

from storage.object import s3_server

MANUAL = pathlib.Path(__file__).resolve().parents[3] / 'docs'
OVERLAYS_PAGE = 'reference/kubernetes-overlays.md'
# A node looks for it only on its own loopback.
_MISSING_IMAGE = 'localhost:1/barnabas:missing'
_ROLES = ('controller', 'broker')


def _free_port_prefix():
    """Returns a number that gives a free port when 0, 1 or 2 is appended."""
    prefix = random.randrange(2000, 3000)
    try:
        for index in range(3):
            socket.create_server(('127.0.0.1', prefix * 10 + index)).close()
    except OSError:
        return None
    return prefix


def _close_used(forwards):
    # This machine may also reach the pods directly.
    for forward in forwards:
        forward.close()
        assert 'Handling connection' in forward.text(), (
            f'the client did not use this address: {forward.text()}')


def _is_ready(pod):
    return 'deletionTimestamp' not in pod['metadata'] and any(
        condition['type'] == 'Ready' and condition['status'] == 'True'
        for condition in pod['status'].get('conditions', []))


class _MetricsReader:
    """Reads /metrics of a pod, and of its successors, by port-forward."""

    def __init__(self, namespace, pod, tls):
        self._namespace, self._pod, self._tls = namespace, pod, tls
        self._forward = self._port = None

    def __call__(self):
        if not self._forward or self._forward.has_ended():
            self._forward, self._port = self._namespace.forward(self._pod,
                                                                ':9294')
        try:
            with contextlib.closing(http.client.HTTPSConnection(
                    'localhost', self._port, timeout=10,
                    context=self._tls)) as connection:
                connection.request('GET', '/metrics')
                response = connection.getresponse()
                if response.status != 200:
                    raise ConnectionError(response.reason)
                return response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            self._forward.close()
            raise ConnectionError(f'no metrics from {self._pod}') from error


class Installation:
    """A copy of the manifests that is edited and applied as a user would."""

    def __init__(self, namespace, manifests, folder, image, next_image):
        self._namespace = namespace
        self._folder = shutil.copytree(manifests, folder / namespace.name)
        self._image, self._next_image = image, next_image
        self._port_prefix = wait_for('free ports', _free_port_prefix, TIMEOUT_S)
        self._edit('components/external/brokers.yaml', ':1929',
                   f':{self._port_prefix}')
        self._kafka_prefix = wait_for('other free ports', lambda: (
            (prefix := _free_port_prefix()) != self._port_prefix and prefix),
            TIMEOUT_S)
        self._edit('components/external/brokers.yaml', 'localhost:1909',
                   f'localhost:{self._kafka_prefix}')
        self._set_image(image)

    def _edit(self, path, pattern, replacement):
        file = self._folder / path
        text, count = re.subn(pattern, replacement, file.read_text())
        assert count == 1, f'{path} has {pattern} {count} times'
        file.write_text(text)

    def _set_image(self, image):
        name, _, tag = image.rpartition(':')
        self._edit('base/kustomization.yaml', r'newName: .*(\s+)newTag: .*',
                   rf'newName: {name}\1newTag: "{tag}"')

    def _follow(self, heading, page='kubernetes.md', **limits):
        run_section(MANUAL / page, heading, self._folder, self._namespace,
                    **limits)

    def _nodes(self):
        return {pod['metadata']['name']: pod for pod in
                self._namespace.get('pods', '-l', NODES)['items']}

    def _partitions(self):
        return self._namespace.barnabas('partition', 'list',
                                        'load')['partitions']

    def settle(self):
        """Waits for health, and makes peers and clients use every broker."""
        wait_for('six ready pods',
                 lambda: sum(map(_is_ready, self._nodes().values())) == 6,
                 TIMEOUT_S)
        self._namespace.barnabas('cluster', 'health', '--exit-when-healthy',
                                 '--timeout=4m')

        def elect():
            # On a loaded machine, a replica can fall out of sync at any time.
            self._namespace.kubectl('exec', 'svc/barnabas', '--', 'barnabas',
                                    'partition', 'elect', '--all', check=False)
            return all(partition.get('leader') == partition['replicas'][0]
                       for partition in self._partitions())
        wait_for('the preferred replicas to lead', elect, TIMEOUT_S)

    def _use_from_outside(self, brokers, *flags):
        forwards = [
            self._namespace.forward(f'barnabas-broker-{index}',
                                    f'{self._port_prefix}{index}:9295')[0]
            for index in range(brokers)]
        service, port = self._namespace.forward('svc/barnabas', ':9292')
        plain = ['-b', f'localhost:{port}', '--timeout=2m', *flags]
        flags = ['-b', f'localhost:{self._port_prefix}0', '--timeout=2m',
                 *flags]
        records = [f'{key}:value\n' for key in range(100)]
        run('barnabas', 'topic', 'create', 'outside', '-p', '6', *flags)
        run('barnabas', 'produce', 'outside', '-K', ':', *flags,
            stdin=''.join(records))
        read = run('barnabas', 'consume', 'outside', '--from-beginning', '-n',
                   '100', '-f', r'%k:%v\n', *flags).stdout
        assert sorted(read.splitlines(keepends=True)) == sorted(records), read
        tail = run('barnabas', 'rpc', 'Tail', *plain, '-d', json.dumps({
            'topic': {'name': 'outside'}, 'begin': {'start': True},
            'until': {'end': True}})).stdout
        assert tail.count('"key"') == len(records), tail
        run('barnabas', 'topic', 'delete', 'outside', '--yes', *flags)
        _close_used([*forwards, service])
        print(f'100 records written and read through {brokers} port-forwards')

    def _kcat_from_outside(self, brokers, *flags, stdin=''):
        """Runs kcat, which must use a port-forward to each broker."""
        # Each run gets new ones, because a port-forward may end when its client
        # closes a connection with an open request.
        forwards = [
            self._namespace.forward(f'barnabas-broker-{index}',
                                    f'{self._kafka_prefix}{index}:9094')[0]
            for index in range(brokers)]
        output = run('kcat', '-b', f'localhost:{self._kafka_prefix}0', *flags,
                     stdin=stdin).stdout
        _close_used(forwards)
        return output

    def _use_with_kafka(self, brokers, *flags):
        service, port = self._namespace.forward('svc/barnabas', ':9092')
        listed = json.loads(run('kcat', '-b', f'localhost:{port}', '-L', '-J',
                                '-m', '120', *flags).stdout)['brokers']
        _close_used([service])
        assert {each['id']: each['name'] for each in listed} == {
            100 + index: f'barnabas-broker-{index}.barnabas-broker.'
                         f'{self._namespace.name}.svc.cluster.local:9092'
            for index in range(brokers)}, listed
        records = sorted(f'{key}:value' for key in range(100))
        self._namespace.barnabas('topic', 'create', 'kafka', '-p', '6')
        self._kcat_from_outside(brokers, '-P', '-t', 'kafka', '-K', ':', *flags,
                                stdin='\n'.join(records) + '\n')
        inside = self._namespace.kubectl(
            'exec', 'svc/barnabas', '--', 'barnabas', 'consume', 'kafka',
            '--from-beginning', '-n', '100', '-f', r'%k:%v\n').stdout
        assert sorted(inside.splitlines()) == records, inside
        read = self._kcat_from_outside(brokers, '-C', '-t', 'kafka', '-o',
                                       'beginning', '-e', '-K', ':', *flags)
        assert sorted(read.splitlines()) == records, read
        self._namespace.barnabas('topic', 'delete', 'kafka', '--yes')
        print(f'kcat moved 100 records through {brokers} port-forwards')

    def dev(self):
        self._follow('Try it')
        self._use_from_outside(1)
        self._use_with_kafka(1)
        self._view()

    def _view(self):
        """A new pod continues the count, although its records are deleted."""
        kubectl = self._namespace.kubectl
        barnabas = ('exec', '-i', 'svc/barnabas', '--', 'barnabas')
        kubectl(*barnabas, 'topic', 'create', 'clicks')
        for count in (1, 2):
            self._edit('overlays/view/view.sql', r'\Z',
                       f'CREATE INDEX index_{count} ON counts(n);\n')
            kubectl('apply', '-k', self._folder / 'overlays/view')
            kubectl('rollout', 'status', 'deployment/barnabas-view')
            kubectl(*barnabas, 'produce', 'clicks', '-k', 'home', stdin='x\n')
            wait_for('the published count', lambda n=count: f'"n":{n}' in (
                kubectl(*barnabas, 'consume', 'click-counts', '-o', 'start',
                        '-e', check=False).stdout), TIMEOUT_S)
            kubectl(*barnabas, 'topic', 'trim', 'clicks', '-o', str(count),
                    '--yes')

    def mirror(self):
        """Runners copy another namespace, also after their replacement."""
        standby = self._namespace
        barnabas = ('exec', '-i', 'svc/barnabas', '--', 'barnabas')
        with Namespace() as primary:
            for number, each in enumerate((primary, standby)):
                self._edit('overlays/dev/kustomization.yaml', '- id=.*',
                           f'- id=barnabas-development{number}A')
                each.kubectl('apply', '-k', self._folder / 'overlays/dev')
                each.kubectl('rollout', 'status', 'statefulset/barnabas-broker')
            primary.barnabas('topic', 'create', 'rides', '-p', '6')
            standby.barnabas('mirror', 'create', 'primary', '--source',
                             f'barnabas.{primary.name}:9092')
            standby.kubectl(
                'create', 'secret', 'generic', 'barnabas-mirror',
                '--from-literal=source.properties=security.protocol=PLAINTEXT')
            standby.kubectl('apply', '-k', self._folder / 'overlays/mirror')
            for count in (100, 200):
                for verb in ('restart', 'status'):
                    standby.kubectl('rollout', verb, 'deploy/barnabas-mirror')
                primary.kubectl(*barnabas, 'produce', 'rides', '-K', ':',
                                stdin=''.join(f'{i}:x\n' for i in range(100)))
                wait_for('the copy', lambda n=count: f'no difference in {n} ' in
                         standby.kubectl(*barnabas, 'mirror', 'verify',
                                         'primary', check=False).stderr,
                         TIMEOUT_S)
            wait_for('two runners', lambda: len(standby.barnabas(
                'mirror', 'describe', 'primary')['runners']) == 2, TIMEOUT_S)
        standby.barnabas('mirror', 'failover', 'primary', '--yes')
        standby.kubectl(*barnabas, 'produce', 'rides', stdin='x\n')

    def first_start(self):
        """Installs with a wrong image first, then as the page says."""
        self._set_image(_MISSING_IMAGE)
        self._namespace.kubectl('apply', '-k', self._folder / 'overlays/tls')
        wait_for('six pods', lambda: len(self._nodes()) == 6, TIMEOUT_S)
        self._set_image(self._image)
        self._follow('Install with TLS')

    def update(self):
        before = self._nodes()
        self._set_image(self._next_image)
        # These changes restart all pods even if the image stays the same.
        self._edit('base/config/controller.yaml', r'\Z', '# Updated.\n')
        self._edit('overlays/tls/kustomization.yaml', r'\Z',
                   'components: [../../components/external]\n')
        tls = tls_context(self._folder / 'shop')
        recording = Recording({pod: _MetricsReader(self._namespace, pod, tls)
                               for pod in before}, interval_s=5)
        with recording.in_background():
            self._follow('Update')
        for name, pod in self._nodes().items():
            assert pod['metadata']['uid'] != before[name]['metadata']['uid']
            assert pod['spec']['containers'][0]['image'] == self._next_image
            print(f'{name} moved from {before[name]["status"]["podIP"]} to '
                  f'{pod["status"]["podIP"]}')
        paged = recording.alerts('page')
        assert not paged, f'alerts paged during the update: {paged}'
        print('No alert paged. Pending:', recording.alerts('page', 'pending'))

    def _are_kept(self):
        """Whether the last pods are to be replaced, and their servers run."""
        nodes = self._nodes()
        return all('deletionTimestamp' in pod['metadata'] and
                   'running' in pod['status']['containerStatuses'][0]['state']
                   for pod in (nodes[f'barnabas-{role}-2'] for role in _ROLES))

    def update_with_failure(self):
        """Updates while the first controller and the first broker are down."""
        for role in _ROLES:
            pod = f'barnabas-{role}-0'
            self._namespace.kubectl('set', 'image', f'pod/{pod}',
                                    f'{role}={_MISSING_IMAGE}')
            wait_for(f'{pod} to be down', lambda pod=pod: 'running' not in
                     self._nodes()[pod]['status']['containerStatuses'][0][
                         'state'], TIMEOUT_S)
            self._edit(f'base/config/{role}.yaml', r'\Z', '# Again.\n')
        self._namespace.kubectl('apply', '-k', self._folder / 'overlays/tls')
        wait_for('the update to begin', self._are_kept, TIMEOUT_S)
        # Each round needs the quorum, and two brokers.
        end = time.monotonic() + 15
        while time.monotonic() < end:
            # The pause only limits the rate of the rounds.
            time.sleep(min(3, max(0, end - time.monotonic())))
            for command in (('topic', 'create', 'kept', '-r', '2'),
                            ('topic', 'delete', 'kept', '--yes')):
                self._namespace.kubectl('exec', 'barnabas-broker-1', '--',
                                        'barnabas', *command)
            assert self._are_kept(), self._nodes()
        self._follow('Update while a pod is down')

    def removal(self):
        """Checks that the stop hooks do not wait for pods that are removed."""
        self._follow('Remove the cluster')

    def external(self):
        user = self._folder / 'shop'
        self._use_from_outside(3, f'--cacert={user}/ca.crt',
                               f'--cert={user}/tls.crt',
                               f'--key={user}/tls.key')

    def kafka(self):
        user = self._folder / 'shop'
        self._use_with_kafka(3, '-X', 'security.protocol=ssl',
                             '-X', f'ssl.ca.location={user}/ca.crt',
                             '-X', f'ssl.certificate.location={user}/tls.crt',
                             '-X', f'ssl.key.location={user}/tls.key')

    def schemas(self):
        service, port = self._namespace.forward('svc/barnabas', ':8081')
        with contextlib.closing(http.client.HTTPSConnection(
                f'localhost:{port}', timeout=TIMEOUT_S,
                context=tls_context(self._folder / 'shop'))) as connection:
            connection.request('POST', '/subjects/orders-key/versions',
                               json.dumps({'schema': '"string"'}),
                               {'Content-Type': 'application/json'})
            answer = json.load(connection.getresponse())
        _close_used([service])
        assert 'id' in answer, answer
        inside = self._namespace.kubectl(
            'exec', 'svc/barnabas', '--', 'barnabas', 'schema', 'get', '--id',
            str(answer['id'])).stdout
        assert inside.strip() == '"string"', inside

    def _try_eviction(self, pod):
        done = self._namespace.kubectl(
            'create', '--raw',
            f'/api/v1/namespaces/{self._namespace.name}/pods/{pod}/eviction',
            '-f', '-', check=False, stdin=json.dumps({
                'apiVersion': 'policy/v1', 'kind': 'Eviction',
                'metadata': {'name': pod}}))
        assert not done.returncode or 'disruption budget' in done.stderr, done
        return done.returncode == 0

    def _evict_both(self, first, second):
        wait_for(f'the eviction of {first}', lambda: self._try_eviction(first),
                 TIMEOUT_S)
        print(f'{first} is evicted')
        wait_for(f'the eviction of {second}',
                 lambda: self._try_eviction(second), TIMEOUT_S)
        assert _is_ready(self._namespace.get('pod', first)), (
            f'{second} was evicted before {first} was ready again')
        print(f'{second} is evicted, after {first} has become ready')

    def eviction(self):
        self._evict_both('barnabas-broker-0', 'barnabas-broker-1')
        self.settle()
        leader = self._namespace.barnabas('quorum', 'status')['leaderId']
        self._evict_both(f'barnabas-controller-{leader - 1}',
                         f'barnabas-controller-{leader % 3}')

    def scaling(self):
        barnabas = self._namespace.barnabas
        barnabas('topic', 'create', 'idle', '-p', '5', '-r', '2')
        # The volumes share the node's disk, which may be nearly full.
        barnabas('config', 'set', 'cluster', 'balance.stable.ms=5s',
                 'balance.disk.percent=99')
        self._follow('Add a broker')

        def shares(topic):
            partitions = barnabas('partition', 'list', topic)['partitions']
            return sorted(sum(broker in each['isr'] for each in partitions)
                          for broker in range(100, 105))
        wait_for('equal shares', lambda: shares('load') == [7, 7, 7, 7, 8] and
                 shares('idle') == [2] * 5, TIMEOUT_S)
        self._follow('Remove a broker')
        wait_for('the removal of both brokers', lambda: len(
            barnabas('broker', 'list')['brokers']) == 3, TIMEOUT_S)
        barnabas('config', 'unset', 'cluster', 'balance.stable.ms',
                 'balance.disk.percent')
        barnabas('topic', 'delete', 'idle', '--yes')
        for partition in self._partitions():
            assert sorted(partition['replicas']) == [100, 101, 102], partition

    def _lose_disk(self, heading, claim):
        before = self._namespace.get('pvc', claim)['spec']['volumeName']
        self._follow(heading, 'reference/kubernetes-lost-disk.md')
        assert self._namespace.get('pvc', claim)['spec']['volumeName'] != before

    def broker_disk(self):
        self._lose_disk('A broker', 'data-barnabas-broker-1')

    def controller_disk(self):
        self._lose_disk('A controller', 'data-barnabas-controller-1')

    def _console(self):
        self._follow('The console', OVERLAYS_PAGE)
        token = self._namespace.kubectl(
            'create', 'token', 'shop', '--audience',
            f'barnabas.{self._namespace.name}').stdout.strip()
        service = self._namespace.get('service', 'barnabas-console')['spec']
        query = ['curl', '-s', '--noproxy', '*', '--max-time', '60',
                 '-H', 'Host: localhost',
                 '--json', '{"statement": "SELECT _value FROM orders '
                           'WHERE length(_value) = 5"}',
                 f'http://{service["clusterIP"]}:9290/api/sql']
        wait_for('the refusal of the console',
                 lambda: 'has no token' in run(*query, check=False).stdout,
                 TIMEOUT_S)
        answer = run(*query, '-H', f'Authorization: Bearer {token}').stdout
        assert '["hello"]' in answer, answer
        print(answer, end='')

    def restore(self):
        """Needs to run on the node, where it starts the store."""
        kubectl = self._namespace.kubectl
        overlay = self._folder / 'overlays/access'
        node_file = '/etc/barnabas/broker.yaml'

        def cli(words, **options):
            return kubectl('exec', '-i', 'barnabas-broker-0', '--', 'barnabas',
                           *words.split(), '--node-file', node_file,
                           **options).stdout

        def apply(component):
            with (overlay / 'kustomization.yaml').open('a') as file:
                file.write(f'  - ../../components/{component}\n')
            kubectl('apply', '-k', overlay)

        self._follow('Install with TLS', until='kubectl apply')
        self._follow('Access rules', OVERLAYS_PAGE, until='kubectl apply')
        self._edit('overlays/access/kustomization.yaml', r'\Z', 'components:\n')
        [node] = self._namespace.get('nodes')['items']
        with s3_server.Server(node['status']['addresses'][0]['address']) as s3:
            kubectl('create', 'secret', 'generic', 'barnabas-store', *(
                f'--from-literal={each}' for each in (
                    'BARNABAS_CFG_REMOTE__URL=s3://history/a',
                    f'BARNABAS_CFG_REMOTE__ENDPOINT={s3.endpoint}',
                    'BARNABAS_CFG_REMOTE__CREDENTIALS=environment',
                    f'AWS_ACCESS_KEY_ID={s3_server.KEY}',
                    f'AWS_SECRET_ACCESS_KEY={s3_server.SECRET}')))
            apply('remote')
            kubectl('rollout', 'status', 'statefulset/barnabas-broker')
            cli('topic create orders -p 1')
            cli('produce orders', stdin='tea\n')
            cli('config set cluster remote.storage.enable=true')
            wait_for('a point', lambda: 'COMPLETE' in cli('remote points'),
                     TIMEOUT_S)
            # A cascade would start the stop hooks, which wait for each other.
            kubectl('delete', 'statefulsets', '--all', '--cascade=orphan')
            kubectl('delete', 'pods,pvc', '--all', '--now')
            apply('restore')
            wait_for('a broker', lambda: cli('--help', check=False), TIMEOUT_S)
            print(kubectl('exec', 'barnabas-broker-0', '--', 'barnabas',
                          'cluster', 'restore', '--config', node_file,
                          '--brokers', '3', '--yes').stdout)
            kubectl('rollout', 'status', 'statefulset/barnabas-broker')
            cli('cluster health --exit-when-healthy --timeout=2m')
            assert cli('consume orders -o start -e') == 'tea\n'

    def access(self):
        self._edit('overlays/access/example-pod.yaml', 'image: .*',
                   f'image: {self._image}')
        self._follow('Install with TLS', until='kubectl apply')
        kubectl = self._namespace.kubectl
        try:
            self._follow('Access rules', OVERLAYS_PAGE)
        except (AssertionError, KeyboardInterrupt):
            for pod in ('barnabas-broker-0', 'shop'):
                print(kubectl('logs', pod, check=False).stdout)
            raise
        pod = json.dumps(self._namespace.get('pod', 'shop')['spec'])
        assert 'secret' not in pod.lower(), pod

        read = ['exec', 'shop', '--', 'barnabas', 'consume', 'orders',
                '--from-beginning', '--exit-at-end', '--format=json']
        refused = kubectl(*read, check=False)
        assert refused.returncode and 'acl create' in refused.stderr, refused
        print(refused.stderr, end='')
        logs = kubectl('logs', '-l', NODES, '--tail=-1').stdout
        for outcome in ('allowed', 'refused'):
            assert re.search(f':shop".*"{outcome}"', logs), outcome
        assert 'eyJhbGci' not in logs, 'a log contains a token'

        as_node = ['--node-file', '/etc/barnabas/broker.yaml']
        self._namespace.barnabas(
            'security', 'acl', 'create', '--operation=read', '--topic=orders',
            f'--allow=Group:k8s:{self._namespace.name}', *as_node)
        wait_for('the right of the namespace',
                 lambda: 'hello' in kubectl(*read, check=False).stdout,
                 TIMEOUT_S)

        self._console()

        self._namespace.barnabas('cluster', 'health', '--exit-when-healthy',
                                 '--timeout=2m', *as_node)
        # Kubernetes stops a pod whose hook fails, so the test runs them itself.
        for role in _ROLES:
            name = f'barnabas-{role}-0'
            [container] = self._nodes()[name]['spec']['containers']
            hook = container['lifecycle']['preStop']['exec']['command']
            print(kubectl('exec', name, '--', *hook).stdout, end='')
