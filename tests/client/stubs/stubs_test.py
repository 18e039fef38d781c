"""The unchanged protos give stubs that compile, with the documented commands.

    stubs_test.py node|python|rust|typescript

tests/client/examples compiles the stubs of Go and Java.
"""

import pathlib
import sys
import unittest

import live_cluster
from client.examples.toolchain import Toolchain, has_turn, skip_if_missing
from harness.commands import run

NAMES = [path.stem for path in pathlib.Path().glob('proto/barnabas/v1/*.proto')]


class StubsTest(unittest.TestCase):

    def setUp(self):
        self.assertIn('consumer', NAMES)

    def test_node(self):
        tools = Toolchain('node')
        tools.build()
        files = [f'barnabas/v1/{name}.proto' for name in NAMES]
        services = tools.run('node --throw-deprecation', feed=f'''
            const definition = require('@grpc/proto-loader').loadSync(
                {files}, {{includeDirs: ['../../../proto']}});
            const {{v1}} = require('@grpc/grpc-js')
                .loadPackageDefinition(definition).barnabas;
            console.log(...Object.keys(v1).filter((name) => v1[name].service));
            ''').stdout.split()
        self.assertLessEqual({'Consumer', 'Groups', 'NodeAdmin', 'Queues'},
                             set(services))

    def test_python(self):
        tools = Toolchain('python', 'Python without the package')
        tools.build()
        del tools.environment['PYTHONPATH']
        tools.run('python3 -s', feed=''.join(
            f'import barnabas.v1.{name}_pb2, barnabas.v1.{name}_pb2_grpc\n'
            for name in NAMES))
        tools.run('python3 -m py_compile barnabas/v1/*.pyi')

    def test_rust(self):
        tools = Toolchain('rust')
        if not has_turn('cargo check'):
            # The lock file must still match the manifest.
            tools.run('cargo tree --locked')
            return
        tools.build()
        stubs, = tools.folder.glob('target/debug/build/*/out/barnabas.v1.rs')
        self.assertIn('pub struct NodeAdminClient', stubs.read_text())

    def test_typescript(self):
        tools = Toolchain('typescript')
        tools.build()
        for name in NAMES:
            self.assertTrue(
                (tools.folder / f'target/generated/{name}.js').exists(), name)
        with live_cluster.start() as brokers:
            run('barnabas topic create orders -p 3 && for p in 0 1 2; do '
                'echo order-$p | barnabas produce orders -p $p -q; done')
            done = tools.run(f'{tools.program()} {brokers[100]} orders')
        self.assertEqual([f'{p} 0 order-{p}' for p in range(3)],
                         sorted(done.stdout.splitlines()))


if __name__ == '__main__':
    skip_if_missing(sys.argv[1])
    unittest.main(argv=[sys.argv[0], f'StubsTest.test_{sys.argv[1]}'])
