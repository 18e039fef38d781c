"""Stubs that Debian's plugin generates from proto/ work on a real cluster."""

import importlib
import keyword
import pathlib
import sys

from harness import dev_cluster
from harness.commands import run


class StubsTest(dev_cluster.ClusterTest):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.stubs = pathlib.Path.home() / 'stubs'
        cls.stubs.mkdir()
        run('protoc -Iproto -I/usr/include '
            '--plugin=protoc-gen-grpc=/usr/bin/grpc_python_plugin '
            f'--python_out={cls.stubs} --grpc_out={cls.stubs} '
            '$(find -L proto -name "*.proto")')
        sys.path.insert(0, str(cls.stubs))

    def test_no_name_is_a_keyword(self):
        """`message.from` would not parse."""
        waiting = []
        for path in self.stubs.glob('barnabas/**/*_pb2.py'):
            module = importlib.import_module(
                '.'.join(path.relative_to(self.stubs).with_suffix('').parts))
            waiting += module.DESCRIPTOR.message_types_by_name.values()
        names = []
        while waiting:
            message = waiting.pop()
            waiting += message.nested_types
            names += [message.name, *(field.name for field in message.fields)]
        self.assertGreater(len(names), 100)
        self.assertEqual([], list(filter(keyword.iskeyword, names)))

    def test_a_client_produces_and_polls(self):
        run('barnabas topic create easy -p 1 -r 1')
        run(f'PYTHONPATH={self.stubs} {sys.executable} '
            f'tests/client/python/easy_client.py localhost:{self.base} easy')


if __name__ == '__main__':
    dev_cluster.main()
