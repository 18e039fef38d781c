"""Four brokers with TLS, ACLs and quotas, for pair_chaos_test.py.

The lasting topics of the workloads and both internal topics are on the three
BROKERS. The broker SPARE relays calls and has replicas of other topics.

`offers` says which work must make progress. It knows only what the test has
done to the nodes. If it asked the cluster, a replica that leaves the in-sync
set without need would excuse the delay that it causes.
"""

import enum
import json
import os
import pathlib
import re
import signal

from harness.commands import wait_for
from harness.machines import BROKERS, CONTROLLERS
from harness.namespaces import run
from remote.stores import Folder
from replicated_cluster import ReplicatedCluster
from transaction_workload import Place

SPARE = 103
ADMIN = 'admin'
KAFKA_PORT = 9092
PATIENCE_S = 90
RESERVE_PERCENT = 30
# A busy machine must not add a third condition. The controller notices the end
# of a process without a timeout.
SETTINGS = ('broker.session.timeout.ms=10s', 'disk.stall.timeout.ms=60s',
            'replica.lag.time.max.ms=30s', 'log.cleaner.backoff.ms=2s',
            f'disk.reserve.percent={RESERVE_PERCENT}', 'balance.mode=off',
            'remote.storage.enable=true', 'remote.point.interval.ms=5s',
            'remote.restore.window.ms=20s')


class Need(enum.Flag):
    NOTHING = 0
    # Reads, commits of offsets and ends of transactions. They use the reserve.
    COMMITS = enum.auto()
    # New records.
    WRITES = enum.auto()
    # Changes of the metadata.
    CONTROLLERS = enum.auto()
    # Uploads and evicted records.
    STORE = enum.auto()


class PairCluster(ReplicatedCluster):
    """`programs` also has transaction_driver and the library for clocks."""

    brokers = (*BROKERS, SPARE)

    def __init__(self, network, folder, programs):
        super().__init__(network, folder, programs[:3])
        self._driver, self.clock_library = programs[3:]
        self.broker_ports['kafka'] = KAFKA_PORT
        self.racks = {node: f'rack-{number}'
                      for number, node in enumerate(self.brokers, 1)}
        # Brokers whose free space is below the reserve, and those without any.
        self.at_reserve, self.full = set(), set()
        # Set while a replica has failed that no controller could remove.
        self.awaits_controllers = False
        # SPARE takes the place of such a broker.
        self.leaving = set()
        self.store = Folder().__enter__()
        self.remote = self.store.section
        self.has_store = True

    def close(self):
        super().close()
        self.store.close()

    # What must work.

    def has_quorum(self):
        return len(self.away & set(CONTROLLERS)) < 2

    def running_brokers(self):
        return [each for each in self.brokers if each not in self.away]

    def writable_brokers(self):
        return sorted(set(self.brokers) - self.away - self.at_reserve -
                      self.leaving)

    def offers(self, needs):
        offered = Need.CONTROLLERS if self.has_quorum() else Need.NOTHING
        if self.has_quorum() or not (self.awaits_controllers or
                                     self.at_reserve):
            if len(set(BROKERS) - self.away - self.full) >= 2:
                offered |= Need.COMMITS
            if len(set(BROKERS) - self.away - self.at_reserve) >= 2:
                offered |= Need.WRITES
        if self.has_store:
            offered |= Need.STORE
        return needs in offered

    # Setting up.

    def set_up(self):
        run(self.barnabas, 'security', 'certs', 'init', self._keys('ca'))
        self._issue('user', ADMIN, self._keys(ADMIN))
        super().set_up()
        self.admin('config', 'set', 'cluster', *SETTINGS)
        for broker in self.brokers:
            self.await_probe(broker, 'readyz')
        self.admin('security', 'role', 'add', 'admin', f'User:{ADMIN}')
        self.admin('security', 'authorization', 'on')
        self.admin('broker', 'drain', str(SPARE))
        for noun, topic in (('group', '__consumer_offsets'),
                            ('txn', '__transaction_state')):
            # The first call creates the topic, although it finds nothing.
            partitions = wait_for(topic, lambda noun=noun, topic=topic: (
                self.admin(noun, 'describe', 'none', check=False) and
                self.partitions(topic)), PATIENCE_S)
            assert all(set(each['replicas']) == set(BROKERS)
                       for each in partitions), partitions
        self.admin('broker', 'undrain', str(SPARE))

    def prepare(self, node):
        self._issue('node', self._keys(node), f'--cluster-id={self.cluster_id}',
                    '--node-id', str(node), '--host', self._host(node))
        if node in self.brokers:
            super().prepare(node)

    def security(self, node):
        return f'tls: {{folder: "{self._keys(node)}", principal: common_name}}'

    def add_user(self, user, rights, quota):
        """Returns how the clients of the user reach the cluster."""
        self._issue('user', user, self._keys(user))
        path = pathlib.Path(self._keys(user), 'acls')
        path.write_text(''.join(f'--allow User:{user} {each}\n'
                                for each in rights))
        self.admin('security', 'acl', 'create', '--file', str(path))
        self.admin('quota', 'set', f'user={user}', *quota)
        return self.place_of(user)

    def add_topic(self, topic, replicas, **settings):
        path = pathlib.Path(self.folder, topic + '.json')
        path.write_text(json.dumps(replicas))
        self._create(topic, ['--replica-assignment', str(path),
                             '--if-not-exists'], settings)

    def _keys(self, owner):
        return os.path.join(self.folder, f'tls-{owner}')

    def _issue(self, *words):
        run(self.barnabas, 'security', 'certs', 'issue', *words, '--ca',
            self._keys('ca'))

    def _host(self, node):
        return self.network.addresses[self.name(node)]

    # Calls.

    def place_of(self, user):
        ca, certificate, key = (os.path.join(self._keys(user), name)
                                for name in ('ca.crt', 'tls.crt', 'tls.key'))
        return Place(
            ','.join(f'{self._host(each)}:{KAFKA_PORT}'
                     for each in self.brokers),
            ','.join(map(self.client, self.brokers)),
            (self.barnabas, self._driver),
            self.network.inside(
                'callers', 'env', f'BARNABAS_CACERT={ca}',
                f'BARNABAS_CERT={certificate}', f'BARNABAS_KEY={key}'),
            {'ca': ca, 'certificate': certificate, 'key': key})

    def call(self, node, *words, check=True, user=ADMIN):
        return run(*self.place_of(user).prefix, self.barnabas, '-b',
                   self.client(node), *words, check=check, seconds=PATIENCE_S)

    def admin(self, *words, check=True):
        return self.call(self.running_brokers()[0], *words, check=check)

    def findings(self):
        return {(each['kind'].removeprefix('HEALTH_KIND_'), each['subject'])
                for each in (self.health() or {}).get('findings', [])}

    def await_finding(self, kind, node):
        """Only the active controller has findings about single nodes."""
        role = 'broker' if node in self.brokers else 'controller'
        if self.has_quorum():
            wait_for(f'health reports {kind} for {role} {node}',
                     lambda: (kind, f'{role} {node}') in self.findings(),
                     PATIENCE_S)

    def _get(self, node, page):
        place = self.place_of(ADMIN)
        return run(
            *place.prefix, 'curl', '-sf', '--noproxy', '*', '-m', '5',
            '--cacert', place.options['ca'], '--key', place.options['key'],
            '--cert', place.options['certificate'],
            f'https://{self._host(node)}:9294/{page}', check=False)

    def await_probe(self, node, name):
        wait_for(f'/{name} of node {node}', lambda: self.check_nodes() or
                 self._get(node, name).returncode == 0, PATIENCE_S)

    def has_throttled(self):
        return any(re.search(
            r'(?m)^barnabas_quota_throttled_seconds_total\S* [0.]*[1-9]',
            self._get(each, 'metrics').stdout) for each in self.brokers)

    # Stops and starts.

    def check_nodes(self):
        for node, process in self.processes.items():
            assert node in self.away or process.poll() is None, (
                f'node {node} has ended with code {process.returncode}')

    def note_failure(self, node):
        self.awaits_controllers |= node in BROKERS and not self.has_quorum()

    def take_down(self, node, cleanly=False):
        self.away = self.away | {node}
        self.note_failure(node)
        if cleanly:
            self.signal(node, signal.SIGTERM)
            code = self.processes[node].wait(PATIENCE_S)
            assert code == 0, f'node {node} has stopped with code {code}'
        else:
            self.kill(node)
        if node in self.brokers and node not in self.leaving:
            self.await_finding('BROKER_FENCED', node)

    def bring_back(self, node):
        """A broker stays away until the controllers run."""
        self.start(node)
        if node in CONTROLLERS:
            self.away = self.away - {node}
        if not self.has_quorum():
            return
        self.awaits_controllers = False
        for each in self.away:
            if each == node or self.processes[each].poll() is None:
                self.away = self.away - {each}
                self.await_probe(each, 'readyz')
