"""Installs the package with the commands of its README, without a network."""

import filecmp
import http.client
import os
import pathlib
import shutil
import socket
import subprocess
import unittest

import live_cluster
from harness import commands
from live_cluster import PATIENCE_S, TEMPORARY, code_blocks

GUIDE = 'client/python/README.md'
PAGES = [GUIDE, 'docs/python-producing.md', 'docs/python-reading.md',
         'docs/transactions.md']
CHECKOUT = TEMPORARY / 'checkout'
CLIENTS = pathlib.Path(os.environ['CLIENTS'])
BROKERS = {}
# Produces a record with whichever package Python finds.
USE = (f'python {os.getcwd()}/tests/client/python/scripted_test.py '
       '-k repeated_unchanged')
# The master has used the producer. Its workers end with buffered records.
SHOP = '''
from barnabas import Producer

producer = Producer({address!r}, linger=100)
producer.send('letters', 'preloaded')
producer.flush()

def application(request, start_response):
    producer.send('letters', request['PATH_INFO'], key=request['PATH_INFO'])
    start_response('200 OK', [])
    return [b'accepted']
'''


def run(command, environment='pypi', code=0):
    done = subprocess.run(
        ['bash', '-ec', command], cwd=CHECKOUT, text=True, check=False,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env={
            'PATH': f'{TEMPORARY / environment}/bin:/usr/bin:/bin',
            'HOME': TEMPORARY, 'PIP_CONFIG_FILE': os.devnull,
            'PIP_NO_INDEX': '1', 'PIP_FIND_LINKS': CLIENTS / 'python/wheels'})
    assert done.returncode == code, f'{command}\n{done.stdout}'
    return done.stdout


def setUpModule():
    for folder in ('client/python', 'proto'):
        shutil.copytree(folder, CHECKOUT / folder)
    run('git init -q; git add .; '
        'git -c user.name=test -c user.email=test commit -qm test')
    run('python3 -m venv ../pypi')
    run('pip install ./client/python googleapis-common-protos')
    BROKERS.update(
        unittest.enterModuleContext(live_cluster.start('--brokers 1')))


class InstallTest(unittest.TestCase):

    def test_from_checkout_git_url_and_wheel(self):
        lines = code_blocks(GUIDE, 'sh')[0].splitlines()
        self.assertEqual(3, len(lines))
        self.assertEqual('pip install ./client/python', lines[0])
        run(USE)
        for name, line in zip(('git', 'wheel'), lines[1:], strict=True):
            # The new environment borrows pip, which takes long to install.
            run(f'python -m venv --without-pip ../{name}; '
                f'ln -s $(echo $PWD/../pypi/lib/*/site-packages/pip) '
                f'../{name}/lib/*/site-packages/')
            run('python -c "import grpc"', name, code=1)
            run(f'pip() {{ python -m pip "$@"; }}; {line}; '
                'pip install gunicorn', name)
            self.run_applications(name)

    def run_applications(self, environment):
        """Produces under gunicorn --preload, and consumes with a pool."""
        [address] = BROKERS.values()
        (CHECKOUT / 'shop.py').write_text(SHOP.format(address=address))
        (CHECKOUT / 'pool.py').write_text(code_blocks(
            PAGES[2], 'python')[-1].replace('localhost:9292', address))
        commands.run('barnabas topic create letters -p 3')
        with socket.create_server(('127.0.0.1', 0)) as port, subprocess.Popen(
                [TEMPORARY / environment / 'bin/gunicorn', '--preload', '-w2',
                 f'--bind=fd://{port.fileno()}', 'shop:application'],
                cwd=CHECKOUT, env={'HOME': TEMPORARY},
                pass_fds=[port.fileno()]) as server:
            try:
                client = http.client.HTTPConnection(*port.getsockname(),
                                                    timeout=PATIENCE_S)
                for number in range(150):
                    client.request('GET', f'/{number}')
                    self.assertEqual(b'accepted', client.getresponse().read())
            finally:
                server.terminate()
        self.assertCountEqual(['preloaded', *map('/{}'.format, range(150))],
                              live_cluster.stored_values('letters'))
        self.assertEqual(151, len(set(
            run('python pool.py', environment).splitlines())))
        self.assertEqual('', run('python pool.py', environment))
        commands.run('barnabas group delete pool --yes && '
                     'barnabas topic delete letters --yes')

    def test_the_extras_install_the_codecs(self):
        run("pip install './client/python[snappy,lz4,zstd]'")
        run('python -c "import barnabas, google_crc32c; '
            "[barnabas.Producer('localhost:1', compression=codec).close() "
            ''' for codec in ('snappy', 'lz4', 'zstd')]"''')

    def test_the_version_is_that_of_the_programs(self):
        module, package = run(
            'python -c "import barnabas, importlib.metadata as m; '
            '''print(barnabas.__version__, m.version('barnabas'))"''').split()
        self.assertEqual(module, package)
        self.assertIn(module, commands.run('barnabas --version').stdout.split())

    def test_debian_packages_satisfy_the_dependencies(self):
        run('/usr/bin/python3 -m venv --system-site-packages --without-pip '
            '../debian')
        self.assertIn('Installing collected packages: barnabas\n',
                      run('python -m pip install ./client/python', 'debian'))
        run(USE, 'debian')

    def test_beside_googleapis_and_stubs_of_the_application(self):
        run('mkdir stubs; '
            'protoc -Iproto --python_out=stubs proto/barnabas/v1/*.proto')
        modules = ['google.rpc.status_pb2', 'google.rpc.code_pb2',
                   'barnabas.v1.consumer_pb2']
        for order in (modules, modules[::-1]):
            run(f'cd stubs; python -c "import {",".join(order)}; '
                'barnabas.Consumer"')

    def test_type_hints_accept_the_readme_and_find_mistakes(self):
        for number, block in enumerate(
                block for page in PAGES
                for block in code_blocks(page, 'python')):
            (CHECKOUT / f'good{number}.py').write_text(block)
        (CHECKOUT / 'bad.py').write_text(
            'import barnabas\n'
            'barnabas.Producer("").send(1, "v")\n'
            '_ = barnabas.AsyncAdmin("").delete_topic(1)\n')
        found = run(f'PYTHONPATH={CLIENTS.parent}/python python -m mypy '
                    '--strict --ignore-missing-imports good*.py bad.py', code=1)
        self.assertRegex(found, r'^bad.py:2: .*\nbad.py:3: .*\nFound 2 errors')

    def test_generated_files_match_the_protos(self):
        run('mkdir fresh; python client/python/generate.py fresh')
        for name in ('api.binpb', '_error_code.py'):
            self.assertTrue(
                filecmp.cmp(CHECKOUT / 'fresh' / name,
                            f'client/python/barnabas/{name}', shallow=False),
                f'{name} is out of date; run client/python/generate.py')


if __name__ == '__main__':
    unittest.main(verbosity=2)
