"""Reads the image with skopeo and runs a cluster from it with runc."""

import json
import os
import re
import shutil
import ssl
import unittest

from container import Container, bind
from packaged import (
    IMAGE,
    ROLES,
    SOURCE,
    VERSION,
    eventually,
    run,
    temporary_folder,
)

CLUSTER = 'ImageTestClusterIdAAAA'
OCI = f'oci-archive:{IMAGE}:{VERSION}'
DOCKER = f'docker-archive:{IMAGE}:barnabas:{VERSION}'


def configuration(reference):
    return json.loads(run('skopeo', 'inspect', '--config', reference))


class ImageTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        blobs, cls.root = temporary_folder(), temporary_folder()
        cls.root.chmod(0o755)
        run('skopeo', 'copy', OCI, f'dir:{blobs}')
        manifest = json.loads((blobs / 'manifest.json').read_text())
        for layer in manifest['layers']:
            run('tar', 'xzf', blobs / layer['digest'].removeprefix('sha256:'),
                '-C', cls.root)

    def test_is_also_a_docker_archive(self):
        # Copying verifies the digests of the uncompressed layers.
        run('skopeo', 'copy', DOCKER, f'dir:{temporary_folder()}')
        self.assertEqual(configuration(OCI), configuration(DOCKER))

    def test_has_no_other_programs(self):
        self.assertCountEqual(
            ['barnabas', 'barnabas-broker', 'barnabas-controller'],
            [path.name for path in self.root.rglob('*bin/*')])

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
        volume = temporary_folder()
        os.chown(volume, 10001, 10001)

        def start(*command):
            return Container(self, {'path': str(self.root), 'readonly': True}, {
                'args': command, 'cwd': config['WorkingDir'],
                'env': [*config['Env'], f'BARNABAS_CFG_CLUSTER__ID={CLUSTER}'],
                'user': {'uid': 10001, 'gid': 10001},
                'capabilities': {}, 'noNewPrivileges': True,
            }, [bind(volume, '/var/lib/barnabas', 'rw')])

        node = {}
        for role in ROLES:
            shutil.copy(SOURCE / f'tools/deploy/systemd/{role}.yaml', volume)
            node[role] = f'--config=/var/lib/barnabas/{role}.yaml'
            self.assertEqual(0, start('barnabas', 'storage', 'format', '--role',
                                      role, node[role]).process.wait(120))
        container = start('barnabas-controller', node['controller'])
        self.assertIn('produce', eventually(
            lambda: container.run(*config['Cmd'])))
        container.start('barnabas-broker', node['broker'])
        container.run('barnabas', 'quorum', 'begin', '--wait', node['broker'])
        eventually(lambda: container.run('barnabas', 'cluster', 'health'))
        container.run('barnabas', 'produce', 'greetings', input='hello\n')
        self.assertEqual('hello\n', container.run(
            'barnabas', 'consume', 'greetings', '--from-beginning', '-e'))


if __name__ == '__main__':
    unittest.main()
