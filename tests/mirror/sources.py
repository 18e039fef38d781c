"""Starts the source of a mirror on free loopback ports: Kafka or Barnabas.

    with sources.start(sasl=True, authorizer=True) as source:
        source.kcat('-P', '-t', 'orders', feed='a\\n')
        run(f'barnabas mirror check --source {source.address} '
            f'--source-config {source.config_file()}')

The variable MIRROR_SOURCE chooses one of KINDS. Start nodes only on the main
thread, because the kernel ends them with the thread that has started them.
"""

import base64
import contextlib
import itertools
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from typing import NamedTuple

from harness import dev_cluster
from harness.commands import PATIENCE_S, run, wait_for
from harness.machines import end_with_parent
from kafka import installed

# Tests with the tag `full` can import confluent_kafka after this module.
sys.path.append(str(installed.PYTHON_SITE))

BARNABAS = 'barnabas'
KINDS = ('2.8', '3.9', '4.3', BARNABAS)
KIND = os.environ.get('MIRROR_SOURCE', '4.3')
MECHANISMS = ('PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512')
# The super user.
ADMIN = 'admin'
START_S_MAX = 300
# Read on import, because the harness later gives each test a HOME of its own.
_JARS = pathlib.Path(os.environ['HOME'], '.cache/barnabas/kafka')
_port_seeds = itertools.count(dev_cluster.ATTEMPTS)


def kind_if(uses_kafka):
    """Kafka needs ten CPU seconds to start, so some tests prefer Barnabas."""
    return KIND if uses_kafka or 'MIRROR_SOURCE' in os.environ else BARNABAS


def password_of(user):
    return f'secret-of-{user}'


def _lines(settings):
    return ''.join(f'{key}={value}\n' for key, value in settings.items())


class Record(NamedTuple):
    """What kcat prints."""

    partition: int
    offset: int
    timestamp_type: str
    timestamp_ms: int
    key: str | None
    value: str | None
    # Names and values alternate.
    headers: list[str | None]


def equal_records(source, target, topic):
    """Returns the committed records. The copy must have exactly these."""
    records = source.records(topic)
    for original, copy in itertools.zip_longest(
            records, target.records(topic, 'read_uncommitted')):
        assert original == copy, (f'{topic}: the source has {original!s:.300}, '
                                  f'and the copy {copy!s:.300}')
    return records


class Source:
    """A cluster that runs inside a `with` block. It creates no topic itself.

    Args:
      nodes: the number of brokers, from 1 to 3.
      sasl: clients log in with one of MECHANISMS and `password_of(user)`.
      tls: clients need TLS, and without `sasl` also a certificate.
      authorizer: ACLs apply to all users except ADMIN.
      users: the users beside ADMIN.
      properties: further settings of all brokers.
    """

    first_id = 0

    def __init__(self, kind, nodes=1, sasl=False, tls=False, authorizer=False,
                 users=(), properties=None):
        self.kind = kind
        self.sasl, self.tls, self.authorizer = sasl, tls, authorizer
        self.users = (ADMIN, *users)
        self.properties = {'auto.create.topics.enable': 'false',
                           **(properties or {})}
        self.protocol = ('SASL_' if sasl else '') + (
            'SSL' if tls else 'PLAINTEXT')
        self.ids = list(range(self.first_id, self.first_id + nodes))
        self.folder = pathlib.Path(tempfile.mkdtemp(
            prefix='source-', dir=os.environ['TEST_TMPDIR']))
        # The listeners for Kafka's clients, by the id of the broker.
        self.addresses = {}
        # The killed and the paused brokers.
        self._away = set()
        # With `tls`, it has ca.crt and ca.key.
        self.ca_folder = self.folder / 'ca'
        self._base = next(filter(None, map(
            dev_cluster.free_base, itertools.islice(_port_seeds, 20))))

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            self._create()
            on_failure.pop_all()
        return self

    def __exit__(self, failure, *_):
        if failure:
            self.print_logs()
        self._stop()
        shutil.rmtree(self.folder)

    # Clients.

    @property
    def address(self):
        return ','.join(self.addresses.values())

    def certificate(self, user):
        """Returns a folder with ca.crt, tls.crt and tls.key."""
        folder = self.folder / f'user-{user}'
        if not folder.exists():
            run(f'barnabas security certs issue user {user} {folder} '
                f'--ca {self.ca_folder}')
        return folder

    def settings(self, user=ADMIN, mechanism='PLAIN'):
        """Returns the settings of librdkafka for a user."""
        settings = {'bootstrap.servers': self.address,
                    'security.protocol': self.protocol}
        if self.tls:
            settings['ssl.ca.location'] = f'{self.ca_folder}/ca.crt'
        if self.sasl:
            settings |= {'sasl.mechanism': mechanism, 'sasl.username': user,
                         'sasl.password': password_of(user)}
        elif self.tls:
            folder = self.certificate(user)
            settings |= {'ssl.certificate.location': f'{folder}/tls.crt',
                         'ssl.key.location': f'{folder}/tls.key'}
        return settings

    def config_file(self, user=ADMIN, mechanism='PLAIN'):
        """Returns a file with `settings`, for --source-config and kcat."""
        path = self.folder / f'{user}-{mechanism}.conf'
        if not path.exists():
            path.touch(0o600)
            path.write_text(_lines(self.settings(user, mechanism)))
        return str(path)

    def kcat(self, *words, user=ADMIN, **options):
        """Uses PLAIN, because Kafka 4 refuses the SCRAM of Debian's kcat."""
        running = ','.join(self.addresses[node] for node in self.ids
                           if node not in self._away)
        return run(['kcat', '-F', self.config_file(user), '-b', running,
                    *words], **options)

    def records(self, topic, isolation='read_committed'):
        lines = self.kcat('-CeJ', '-t', topic, '-Xcheck.crcs=true',
                          f'-Xisolation.level={isolation}',
                          '-Xfetch.wait.max.ms=10').stdout.splitlines()
        return sorted(Record(
            each['partition'], each['offset'], each['tstype'], each['ts'],
            each['key'], each['payload'], each.get('headers', []))
            for each in map(json.loads, lines))

    def end(self, topic, partition=0):
        """Returns -1 while the partition is absent or does not answer."""
        done = self.kcat('-Q', '-t', f'{topic}:{partition}:-1', check=False)
        found = re.search(r'offset (\d+)$', done.stdout)
        return int(found[1]) if found else -1

    def partitions(self, topic, node=None):
        """Returns what one broker knows, in the form of `kcat -LJ`."""
        node = node or min(set(self.ids) - self._away)
        listed = self.kcat('-b', self.addresses[node], '-LJ', '-m', '60').stdout
        return [partition for each in json.loads(listed)['topics']
                if each['topic'] == topic for partition in each['partitions']]

    def await_in_sync(self, topic, nodes):
        wait_for(f'{nodes} are in sync for {topic}', lambda: {
            frozenset(replica['id'] for replica in each['isrs'])
            for each in self.partitions(topic)} == {frozenset(nodes)})

    def admin(self):
        """Returns a new AdminClient. Keep it until its calls have ended."""
        from confluent_kafka.admin import AdminClient
        return AdminClient(self.settings() | {'log_level': 2})

    def brokers_known_to(self, node):
        """Returns the ids in the metadata of a broker; none after a failure."""
        done = self.kcat('-b', self.addresses[node], '-LJ', check=False)
        return [] if done.returncode else sorted(
            each['id'] for each in json.loads(done.stdout)['brokers'])

    # Faults.

    def kill(self, node):
        self._away.add(node)

    def pause(self, node):
        self._away.add(node)

    def resume(self, node):
        """Restarts a killed broker, or continues a paused one."""
        self._away.discard(node)

    def replace(self):
        """Starts an empty cluster with another id at the same addresses."""
        self._stop()
        shutil.rmtree(self.folder)
        self.folder.mkdir()
        self._away.clear()
        self._create()

    def print_logs(self):
        for log in sorted(self.folder.glob('**/log.txt')):
            print(f'--- {log}', *log.read_text(
                errors='replace').splitlines()[-15:], sep='\n')

    def _create(self):
        raise NotImplementedError

    def _stop(self):
        raise NotImplementedError


class Kafka(Source):
    """Version 2.8 uses ZooKeeper. Otherwise node 1 is the only controller.

    The nodes reach each other as the super user ANONYMOUS, so ACLs apply only
    with `sasl` or `tls`. The listener for clients has the name CLIENT.
    """

    first_id = 1
    _ZOOKEEPER = 0

    def __init__(self, kind, **options):
        assert (_JARS / kind / 'artifacts').exists(), (
            f'Kafka {kind} is missing; run tools/setup --mirrors')
        super().__init__(kind, **options)
        self.addresses = {node: f'127.0.0.1:{self._base + node}'
                          for node in self.ids}
        self._has_zookeeper = kind == '2.8'
        self._controller = f'127.0.0.1:{self._base}'
        self._processes = {}

    def java(self, *words):
        """Returns the command that runs a class of this version."""
        return ['env', f'PATH={installed.search_path("java")}', 'java',
                '-Xmx384m', *installed.JVM_FLAGS,
                f'-Djava.io.tmpdir={self.folder}',
                '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn',
                '-cp', f'{_JARS / self.kind}/*', *map(str, words)]

    def data(self, node):
        """Returns the folder with the partitions of a broker."""
        return self._path(node, 'data')

    def kill(self, node):
        super().kill(node)
        process = self._processes.pop(node)
        process.kill()
        process.wait()

    def pause(self, node):
        super().pause(node)
        self._processes[node].send_signal(signal.SIGSTOP)

    def resume(self, node):
        super().resume(node)
        if node in self._processes:
            self._processes[node].send_signal(signal.SIGCONT)
        else:
            self._launch(node)
        self._await(node, [node])

    def _path(self, node, name):
        return self.folder / f'node-{node}' / name

    def _create(self):
        if self.tls:
            self._create_key_store()
        if self._has_zookeeper:
            self._configure(self._ZOOKEEPER, {
                'dataDir': self.data(self._ZOOKEEPER), 'forceSync': 'no',
                'clientPortAddress': '127.0.0.1', 'clientPort': self._base,
                'admin.enableServer': 'false', 'tickTime': 500})
            self._launch(self._ZOOKEEPER,
                         'org.apache.zookeeper.server.ZooKeeperServerMain')
        cluster_id = base64.urlsafe_b64encode(os.urandom(16)).decode()[:22]
        for node in self.ids:
            self._configure(node, self._node_settings(node) |
                            self._security_settings() | self.properties)
            if not self._has_zookeeper:
                run(self.java('kafka.tools.StorageTool', 'format',
                              f'--cluster-id={cluster_id}', '--config',
                              self._path(node, 'properties')))
            self._launch(node)
        for node in self.ids:
            self._await(node, self.ids)
        if self.sasl:
            self._create_scram_users()

    def _stop(self):
        for node in list(self._processes):
            self.kill(node)

    def _configure(self, node, settings):
        self.data(node).mkdir(parents=True)
        self._path(node, 'properties').write_text(_lines(settings))

    def _launch(self, node, main_class='kafka.Kafka'):
        with open(self._path(node, 'log.txt'), 'wb') as log:
            self._processes[node] = subprocess.Popen(
                self.java(main_class, self._path(node, 'properties')),
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                preexec_fn=end_with_parent)

    def _await(self, node, brokers):
        def is_ready():
            if self._processes[node].poll() is not None:
                log = self._path(node, 'log.txt').read_text()
                # ZooKeeper may still have the session of the killed process.
                assert 'NodeExists' in log, f'Kafka has ended:\n{log[-3000:]}'
                self._launch(node)
            with socket.socket() as probe:
                if probe.connect_ex(('127.0.0.1', self._base + node)):
                    return False
            return set(brokers) <= set(self.brokers_known_to(node))

        wait_for(f'node {node} of Kafka', is_ready, START_S_MAX)

    def _node_settings(self, node):
        listeners = (f'CLIENT://{self.addresses[node]},'
                     f'PEER://127.0.0.1:{self._base + 10 + node}')
        settings = {
            'listeners': listeners, 'advertised.listeners': listeners,
            'listener.security.protocol.map':
                f'CLIENT:{self.protocol},PEER:PLAINTEXT,CONTROLLER:PLAINTEXT',
            'inter.broker.listener.name': 'PEER', 'log.dirs': self.data(node),
            'default.replication.factor': len(self.ids),
            'offsets.topic.replication.factor': len(self.ids),
            'offsets.topic.num.partitions': 2,
            'transaction.state.log.replication.factor': len(self.ids),
            'transaction.state.log.num.partitions': 2,
            'transaction.state.log.min.isr': 1,
            'group.initial.rebalance.delay.ms': 0,
            'log.cleaner.backoff.ms': 500,
            'log.cleaner.dedupe.buffer.size': 4 << 20}
        if self._has_zookeeper:
            return settings | {
                'broker.id': node, 'zookeeper.connect': self._controller,
                'zookeeper.session.timeout.ms': 6000,
                'zookeeper.connection.timeout.ms': START_S_MAX * 1000}
        settings |= {
            'node.id': node, 'process.roles': 'broker',
            'controller.listener.names': 'CONTROLLER',
            'controller.quorum.voters': f'{self.first_id}@{self._controller}',
            'initial.broker.registration.timeout.ms': START_S_MAX * 1000,
            # An idle controller would otherwise write two records a second.
            'metadata.max.idle.interval.ms': 0,
            'broker.heartbeat.interval.ms': 500,
            'broker.session.timeout.ms': 6000}
        if node == self.first_id:
            settings['process.roles'] += ',controller'
            settings['listeners'] += f',CONTROLLER://{self._controller}'
        return settings

    def _security_settings(self):
        settings = {}
        if self.authorizer:
            settings['super.users'] = f'User:ANONYMOUS;User:{ADMIN}'
            settings['authorizer.class.name'] = (
                'kafka.security.authorizer.AclAuthorizer' if self._has_zookeeper
                else 'org.apache.kafka.metadata.authorizer.StandardAuthorizer')
        if self.tls:
            settings |= {
                'ssl.keystore.type': 'PKCS12', 'ssl.keystore.password': 'store',
                'ssl.keystore.location': self.folder / 'broker.p12',
                'ssl.truststore.type': 'PEM',
                'ssl.truststore.location': self.ca_folder / 'ca.crt',
                'ssl.client.auth': 'none' if self.sasl else 'required',
                'ssl.principal.mapping.rules': 'RULE:^.*CN=([^,]*).*$/$1/'}
        if self.sasl:
            settings['sasl.enabled.mechanisms'] = ','.join(MECHANISMS)
            plain = 'plain.PlainLoginModule required ' + ' '.join(
                f'user_{user}="{password_of(user)}"' for user in self.users)
            for name in map(str.lower, MECHANISMS):
                module = (plain if name == 'plain' else
                          'scram.ScramLoginModule required')
                settings[f'listener.name.client.{name}.sasl.jaas.config'] = (
                    f'org.apache.kafka.common.security.{module};')
        return settings

    def _create_key_store(self):
        run(f'cd {self.folder} && barnabas security certs init ca && '
            'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 '
            '-noenc -CA ca/ca.crt -CAkey ca/ca.key -subj /CN=broker '
            '-addext basicConstraints=CA:FALSE '
            '-addext subjectAltName=IP:127.0.0.1,DNS:localhost '
            '-keyout broker.key -out broker.crt && '
            'openssl pkcs12 -export -in broker.crt -inkey broker.key '
            '-passout pass:store -out broker.p12')

    def _create_scram_users(self):
        from confluent_kafka import admin
        client = self.admin()
        for mechanism in (admin.ScramMechanism.SCRAM_SHA_256,
                          admin.ScramMechanism.SCRAM_SHA_512):
            for future in client.alter_user_scram_credentials([
                    admin.UserScramCredentialUpsertion(
                        user, admin.ScramCredentialInfo(mechanism, 4096),
                        password_of(user).encode())
                    for user in self.users]).values():
                future.result(PATIENCE_S)
        # Each broker learns of the users a little later.
        for node, user in itertools.product(self.ids, self.users):
            admin.AdminClient(self.settings(user, MECHANISMS[-1]) | {
                'bootstrap.servers': self.addresses[node],
            }).list_topics(timeout=PATIENCE_S)


class Barnabas(Source):
    """A cluster of `dev run`. `properties` are settings of the cluster.

    Without `tls`, it also accepts clients that do not log in.
    """

    first_id = 100

    def __init__(self, kind, **options):
        super().__init__(kind, **options)
        self._data = self.folder / 'data'
        self.ca_folder = self._data / 'dev-tls/ca'
        self._process = None
        self._variables = {}

    def barnabas(self, command, **options):
        """Runs `barnabas COMMAND` as an administrator of the source."""
        return run(f'{self.program()} {command}', **options)

    def ask(self, command, **options):
        return json.loads(self.barnabas(f'{command} -o json', **options).stdout)

    def data(self, node):
        """Returns the folder with the partitions of a broker."""
        return self._data / f'broker-{node}/data'

    def kill(self, node):
        super().kill(node)
        self.barnabas(f'dev kill {node}')

    def pause(self, node):
        super().pause(node)
        self.barnabas(f'dev kill {node} --pause')

    def resume(self, node):
        super().resume(node)
        self.barnabas(f'dev resume {node}')

    def program(self, *variables):
        """Returns the beginning of a command line for this cluster."""
        return shlex.join([
            'env', *(f'-u{name}' for name in os.environ
                     if name.startswith('BARNABAS_') and
                     name != 'BARNABAS_CHECK_INVARIANTS'),
            f'HOME={self.folder}',
            *_lines(self._variables).splitlines(), *variables, 'barnabas'])

    def _create(self):
        self._variables = {}
        self._process = subprocess.Popen(
            shlex.split(f'{self.program()} dev run -q --until-stdin-closes '
                        f'--brokers {len(self.ids)} --data {self._data} '
                        f'--port-base {self._base}' + ' --secure' * self.tls),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        line = self._process.stdout.readline()
        assert line, 'the source did not start'
        ready = json.loads(line)
        self._variables = ready['environment']
        self.addresses = dict(zip(self.ids, ready['kafkaBootstrap'].split(','),
                                  strict=True))
        self.barnabas('config set cluster ' + shlex.join(_lines(
            {'log.cleaner.backoff.ms': 1000} | self.properties).splitlines()))
        self._secure()

    def _secure(self):
        for user in self.users if self.sasl else ():
            self.barnabas(f'security user create {user} --password-file -',
                          feed=password_of(user))
        if self.authorizer:
            self.barnabas(f'security role add admin User:{ADMIN}')
        if self.authorizer and not self.tls:
            assert self.sasl, 'an authorizer needs sasl or tls'
            path = self.folder / 'password'
            path.touch(0o600)
            path.write_text(password_of(ADMIN))
            self._variables |= {'BARNABAS_USER': ADMIN,
                                'BARNABAS_PASSWORD_FILE': path}
            self.barnabas('security authorization on')
        if self.tls and not self.authorizer:
            self.barnabas('security authorization off --yes')

    def _stop(self):
        self._process.communicate(timeout=START_S_MAX)
        assert self._process.returncode == 0, 'a node of the source has failed'


def start(kind=KIND, **options):
    """Returns a Source, which runs inside `with` or `enterClassContext`."""
    assert kind in KINDS, f'the source {kind} is none of {KINDS}'
    return (Barnabas if kind == BARNABAS else Kafka)(kind, **options)


def main():
    """Like dev_cluster.main, but skips the tests if Java is missing."""
    installed.skip_unless('java')
    dev_cluster.main()
