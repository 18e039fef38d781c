"""Runs the documented programs with the packaged clients and servers."""

import pathlib
import unittest

from container import Server, bind, tmpfs
from packaged import CPP_MANUAL, SOURCE, VERSION, code_blocks, cpp_example

# tools/setup fetches grpcio from PyPI, because tests have no network.
WHEELS = pathlib.Path.home() / '.cache/barnabas/clients/python/wheels'


class ClientsTest(unittest.TestCase):

    def setUp(self):
        # An empty folder hides the checkout.
        self.server = Server(
            self, [bind(WHEELS, '/mnt/wheels'), tmpfs(str(SOURCE))])
        self.server.follow('Install')
        self.server.follow('One server')

    def test_python_in_a_fresh_environment(self):
        server = self.server
        server.shell('cat > postage.py',
                     code_blocks('docs/python.md', 'A service')[0])
        server.shell('''
            python3 -m venv --without-pip fresh
            python3 -m pip --python fresh/bin/python install --no-compile \\
              --no-index --find-links wheels barnabas-*.whl
            barnabas topic create letters -p 1
            echo book | barnabas produce letters
            fresh/bin/python postage.py &> printed < /dev/null &''')
        server.wait_for('''cat printed; grep -x "0 0 b'book'" printed''')

    def test_cpp_with_pkg_config_alone(self):
        server = self.server
        server.shell('cat > hello.cc', cpp_example())
        server.follow('With pkg-config', CPP_MANUAL)
        self.assertIn('stored at offset', server.shell('./hello'))
        self.assertCountEqual(['hello', 'C++'], server.shell(
            'barnabas consume greetings --from-beginning -e').split())
        self.assertEqual(VERSION,
                         server.shell('pkg-config --modversion barnabas'))

        released = (SOURCE / 'tests/compatibility/headers.txt').read_text()
        server.shell('cd /usr/include/barnabas && xargs ls', released)

        # The other headers compile, and all objects find their libraries. The
        # program has its own copy of one file of messages.
        server.shell('mkdir -p barnabas/v1 && cat > barnabas/v1/record.proto',
                     (SOURCE / 'proto/barnabas/v1/record.proto').read_text())
        server.shell('protoc --cpp_out=. barnabas/v1/record.proto')
        server.shell(
            'cat > member.cc',
            (SOURCE / 'client/examples/cpp/at_least_once.cc').read_text())
        server.shell('g++ member.cc -o member -include client/admin/admin.h '
                     '-include client/admin/schema_admin.h '
                     '-include barnabas/v1/record.pb.cc '
                     '-Wl,--whole-archive -lbarnabas -Wl,--no-whole-archive '
                     '$(pkg-config --cflags --libs barnabas)')
        self.assertCountEqual(['hello', 'C++'], server.shell(
            './member localhost:9292 greetings readers 2').split())


if __name__ == '__main__':
    unittest.main()
