"""Reads the image with skopeo and runs a cluster from it with runc."""

import functools
import itertools
import json
import os
import re
import shutil
import ssl
import unittest
from pathlib import Path

import yaml
from container import Container, bind
from packaged import (
    IMAGE,
    ROLES,
    SOURCE,
    VERSION,
    code_blocks,
    eventually,
    run,
    temporary_folder,
)

CLUSTER = 'ImageTestClusterIdAAAA'
OCI = f'oci-archive:{IMAGE}:{VERSION}'
DOCKER = f'docker-archive:{IMAGE}:barnabas:{VERSION}'
MANUAL = 'docs/reference/containers.md'
COMPOSE = 'tools/deploy/compose/compose.yaml'


@functools.cache
def configuration(reference):
    return json.loads(run('skopeo', 'inspect', '--config', reference))


@functools.cache
def unpacked():
    blobs, root = temporary_folder(), temporary_folder()
    root.chmod(0o755)
    run('skopeo', 'copy', OCI, f'dir:{blobs}')
    manifest = json.loads((blobs / 'manifest.json').read_text())
    for layer in manifest['layers']:
        run('tar', 'xzf', blobs / layer['digest'].removeprefix('sha256:'),
            '-C', root)
    return root


def compose_service():
    file = yaml.safe_load((SOURCE / COMPOSE).read_text())
    return file['services']['barnabas']


def new_volume():
    volume = temporary_folder()
    os.chown(volume, 10001, 10001)
    return volume


def start_image(test, volume, variables, command=(), **output):
    """Runs the image with a read-only root and no capabilities."""
    config = configuration(OCI)['config']
    return Container(test, {'path': str(unpacked()), 'readonly': True}, {
        'args': command or config['Cmd'], 'cwd': config['WorkingDir'],
        'env': [*config['Env'], *map('='.join, variables.items())],
        'user': {'uid': 10001, 'gid': 10001},
        'capabilities': {}, 'noNewPrivileges': True,
    }, [bind(volume, '/var/lib/barnabas', 'rw')], **output)


class ImageTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.root = unpacked()

    def test_is_also_a_docker_archive(self):
        # Copying verifies the digests of the uncompressed layers.
        run('skopeo', 'copy', DOCKER, f'dir:{temporary_folder()}')
        self.assertEqual(configuration(OCI), configuration(DOCKER))

    def test_has_no_other_programs(self):
        self.assertCountEqual(
            ['barnabas', 'barnabas-broker', 'barnabas-controller'],
            [path.name for path in self.root.rglob('*bin/*')])

    def test_has_no_entry_point(self):
        self.assertNotIn('Entrypoint', configuration(OCI)['config'])

    def test_any_user_can_use_the_data_folder(self):
        container = Container(self, {'path': str(self.root)}, {
            'args': [*configuration(OCI)['config']['Cmd'], '--', 'barnabas',
                     'cluster', 'health'],
            'env': ['PATH=/usr/bin'], 'cwd': '/', 'capabilities': {},
            'user': {'uid': 12345, 'gid': 12345}}, [])
        self.assertEqual(0, container.process.wait(120))

    def test_recipes_name_this_version(self):
        for file in (MANUAL, COMPOSE):
            self.assertEqual({VERSION}, set(re.findall(
                r'barnabas[:-](\d+\.\d+\.\d+)', (SOURCE / file).read_text())))

    def test_has_the_public_authorities(self):
        context = ssl.create_default_context(
            cafile=self.root / 'etc/ssl/certs/ca-certificates.crt')
        self.assertGreater(len(context.get_ca_certs()), 50)

    def test_lists_its_packages(self):
        status = (self.root / 'var/lib/dpkg/status').read_text()
        self.assertLess({'barnabas-server', 'libc6', 'libssl3', 'zlib1g'},
                        set(re.findall('^Package: (.*)', status, re.M)))

    def test_stores_a_record_with_read_only_root_and_no_capabilities(self):
        config = configuration(OCI)['config']
        self.assertEqual('10001:10001', config['User'])
        volume = new_volume()

        def start(*command):
            return start_image(
                self, volume, {'BARNABAS_CFG_CLUSTER__ID': CLUSTER}, command)

        node = {}
        for role in ROLES:
            shutil.copy(SOURCE / f'tools/deploy/systemd/{role}.yaml', volume)
            node[role] = f'--config=/var/lib/barnabas/{role}.yaml'
            self.assertEqual(0, start('barnabas', 'storage', 'format', '--role',
                                      role, node[role]).process.wait(120))
        container = start('barnabas-controller', node['controller'])
        self.assertIn('produce', eventually(
            lambda: container.run('barnabas', 'help')))
        container.start('barnabas-broker', node['broker'])
        container.run('barnabas', 'quorum', 'begin', '--wait', node['broker'])
        eventually(lambda: container.run('barnabas', 'cluster', 'health'))
        container.run('barnabas', 'produce', 'greetings', input='hello\n')
        self.assertEqual('hello\n', container.run(
            'barnabas', 'consume', 'greetings', '--from-beginning', '-e'))


class DefaultCommandTest(unittest.TestCase):
    """The clients run in the network namespace that run.sh gives the test."""

    links = itertools.count()

    def setUp(self):
        self.volume, self.folder = new_volume(), temporary_folder()
        self.records = []

    def start(self, **variables):
        out, log = self.folder / 'out', self.folder / 'log'
        with out.open('w') as stdout, log.open('a') as stderr:
            self.container = start_image(self, self.volume, variables,
                                         stdout=stdout, stderr=stderr)

    def tearDown(self):
        print((self.folder / 'log').read_text()[-5000:])

    def wait_for(self, name, text):
        """Returns the file `out` or `log` as soon as it contains `text`."""
        def read():
            content = (self.folder / name).read_text()
            if self.container.process.poll() is not None:
                raise RuntimeError('the container has ended; see its log')
            self.assertIn(text, content)
            return content
        return eventually(read)

    def ready(self):
        line = json.loads(self.wait_for('out', '\n'))
        return line['bootstrap'], line['kafkaBootstrap']

    def inside(self, command):
        return run('nsenter', f'--net=/proc/{self.container.pid()}/ns/net',
                   *command.split())

    def connect(self, ports):
        """Names the container `barnabas`, and forwards ports of 127.0.0.1."""
        number = next(self.links)
        link = f'to{number}'
        own, address = (f'192.0.2.{4 * number + n}' for n in (1, 2))
        run('ip', '-batch', '-', input=(
            'link set lo up\n'
            f'link add {link} up type veth peer name lan '
            f'netns {self.container.pid()}\n'
            f'address add {own}/30 dev {link}\n'))
        self.inside(f'ip address add {address}/30 dev lan')
        self.inside('ip link set lan up')
        (self.folder / 'hosts').write_text(f'{address} barnabas\n')
        Path(f'/proc/sys/net/ipv4/conf/{link}/route_localnet').write_text('1')
        rules = ''.join(
            f'ip daddr 127.0.0.1 tcp dport {outer} dnat to {address}:{inner};'
            for outer, inner in ports.items())
        run('nft', '-f', '-', input=f"""
            add table barnabas
            flush table barnabas
            table barnabas {{
              chain ports {{ type nat hook output priority -100; {rules} }}
              chain sources {{
                type nat hook postrouting priority 100
                oifname {link} masquerade
              }}
            }}""")

    def client(self, *command, input=''):
        return run('unshare', '--mount', 'sh', '-c',
                   'mount --bind hosts /etc/hosts && exec timeout 60 "$@"', '-',
                   *command, input=input, cwd=self.folder,
                   env={'PATH': f'{unpacked()}/usr/bin:/usr/bin'})

    def assert_serves(self, bootstrap, kafka_bootstrap):
        """Each client adds a record, and reads all records of this test."""
        cli = ('barnabas', '-b', bootstrap)
        kcat = ('kcat', '-b', kafka_bootstrap)
        for producer in ((*cli, 'produce'), (*kcat, '-P', '-t')):
            self.records.append(f'record-{len(self.records)}')
            self.client(*producer, 'orders', input=self.records[-1] + '\n')
        group = f'group-{len(self.records)}'
        for consumer in ((*cli, 'consume', '--from-beginning'),
                         (*kcat, '-G', group, '-o', 'beginning')):
            self.assertCountEqual(
                self.records, self.client(*consumer, '-e', 'orders').split())

    def open_ports(self):
        """Returns the ports on which the container listens outside loopback."""
        addresses = (line.split()[3].rpartition(':')
                     for line in self.inside('ss -Hltn').splitlines())
        return {int(port) for host, _, port in addresses if host != '127.0.0.1'}

    def test_keeps_records_after_sigterm_and_sigkill(self):
        self.start()
        self.assertEqual(('127.0.0.1:9292', '127.0.0.1:9092'), self.ready())
        self.wait_for('log', 'for development and has no authentication')
        self.assertEqual({9292, 9092, 8081}, self.open_ports())
        self.connect({9292: 9292, 9092: 9092})
        self.assert_serves(*self.ready())

        for signal, code, port in (('TERM', 0, 30000), ('KILL', 137, 30010)):
            self.assertEqual(code, self.container.stop(signal))
            self.start(BARNABAS_DEV_ADVERTISED=f'127.0.0.1:{port}',
                       BARNABAS_DEV_KAFKA_ADVERTISED=f'127.0.0.1:{port + 1}')
            addresses = self.ready()
            self.connect({port: 9292, port + 1: 9092})
            self.assert_serves(*addresses)
        self.assertCountEqual(self.records, self.container.run(
            'barnabas', 'consume', 'orders', '--from-beginning', '-e',
            '-b', '127.0.0.1:19292').split())

    def test_waits_for_the_address_file(self):
        self.start(BARNABAS_DEV_ADDRESS_FILE='/tmp/addresses')
        self.wait_for('log', 'waiting for the address file')
        # An engine creates the file as root before it writes the content.
        file = unpacked() / 'tmp/addresses'
        file.touch()
        file.chmod(0o644)
        self.connect({31001: 9292, 31002: 9092})
        file.write_text(code_blocks(MANUAL, 'Testcontainers')[0])
        self.assert_serves(*self.ready())

    def test_is_unhealthy_and_can_be_stopped_while_it_waits(self):
        self.start(BARNABAS_DEV_ADDRESS_FILE='/tmp/absent')
        self.wait_for('log', 'waiting for the address file')
        with self.assertRaisesRegex(AssertionError, '(?m)^reason: '):
            self.container.run(*compose_service()['healthcheck']['test'][1:])
        self.assertEqual(0, self.container.stop('TERM'))

    def test_compose_service_serves_other_containers_and_the_host(self):
        service = compose_service()
        self.start(**service['environment'])
        kind, *check = service['healthcheck']['test']
        self.assertEqual('CMD', kind)
        eventually(lambda: self.container.run(*check))
        self.assertEqual({9292, 9092, 8081, 19292, 19092}, self.open_ports())
        self.connect(dict(entry.removeprefix('127.0.0.1:').split(':')
                          for entry in service['ports']))
        app = yaml.safe_load(code_blocks(MANUAL, 'Compose')[1])
        bootstrap, kafka_bootstrap, url = app['app']['environment'].values()
        listing = self.client('kcat', '-L', '-b', kafka_bootstrap)
        self.assertIn(f'at {kafka_bootstrap}', listing)
        self.assertIn('"orders" with 3 partitions', listing)
        self.assert_serves(bootstrap, kafka_bootstrap)
        self.assert_serves(*self.ready())
        self.client('curl', '-fsS', '--json', json.dumps({'schema': '"int"'}),
                    f'{url}/subjects/orders-key/versions')
        self.assertEqual(['orders-key'], json.loads(
            self.client('curl', '-fsS', 'http://127.0.0.1:8081/subjects')))


if __name__ == '__main__':
    unittest.main()
