"""Installs the package with the commands of its README, without a network."""

import filecmp
import http.client
import importlib.util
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
PAGES = [GUIDE, 'docs/python.md', 'docs/reference/python-options.md',
         'docs/transactions.md']
CHECKOUT = TEMPORARY / 'checkout'
CLIENTS = pathlib.Path(os.environ['CLIENTS'])
BROKERS = {}
FROM_CHECKOUT, FROM_GIT, FROM_WHEEL = code_blocks(GUIDE, 'sh')[0].splitlines()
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
        ['bash', '-ec', 'pip() { python -m pip "$@"; }; ' + command],
        cwd=CHECKOUT, text=True, check=False,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env={
            'PATH': f'{TEMPORARY / environment}/bin:/usr/bin:/bin',
            'HOME': TEMPORARY, 'PIP_CONFIG_FILE': os.devnull,
            'PIP_COMPILE': '0',
            'PIP_NO_INDEX': '1', 'PIP_FIND_LINKS': CLIENTS / 'python/wheels'})
    assert done.returncode == code, f'{command}\n{done.stdout}'
    return done.stdout


def create_environment(name):
    """Creates a venv with the system's pip, which is slow to install."""
    pip = pathlib.Path(importlib.util.find_spec('pip').origin).parent
    run(f'/usr/bin/python3 -m venv --without-pip ../{name}; '
        f'ln -s {pip} ../{name}/lib/*/site-packages/')
    run('python -c "import grpc"', name, code=1)


def setUpModule():
    for folder in ('client/python', 'proto'):
        shutil.copytree(folder, CHECKOUT / folder)
    run('git init -q; git add .; '
        'git -c user.name=test -c user.email=test commit -qm test')
    # Other cases install this wheel too, because each build takes seconds.
    create_environment('pypi')
    run(f'{FROM_WHEEL} googleapis-common-protos gunicorn')
    BROKERS.update(
        unittest.enterModuleContext(live_cluster.start('--brokers 1')))


class InstallTest(unittest.TestCase):

    def test_from_a_git_url(self):
        create_environment('git')
        run(FROM_GIT, 'git')
        run(USE, 'git')
        run('diff -r -x __pycache__ ../{git,pypi}/lib/*/site-packages/barnabas')

    def test_producing_under_gunicorn_and_consuming_with_a_pool(self):
        [address] = BROKERS.values()
        (CHECKOUT / 'shop.py').write_text(SHOP.format(address=address))
        (CHECKOUT / 'pool.py').write_text(code_blocks(
            PAGES[2], 'python')[-1].replace('localhost:9292', address))
        commands.run('barnabas topic create letters -p 3')
        with socket.create_server(('127.0.0.1', 0)) as port, subprocess.Popen(
                [TEMPORARY / 'pypi/bin/gunicorn', '--preload', '-w2',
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
        self.assertEqual(151, len(set(run('python pool.py').splitlines())))
        self.assertEqual('', run('python pool.py'))

    def test_the_extras_install_the_codecs(self):
        run('pip install "$(echo out/*.whl)[snappy,lz4,zstd]"')
        run('python -c "import barnabas, google_crc32c; '
            "[barnabas.Producer('localhost:1', compression=codec).close() "
            ''' for codec in ('snappy', 'lz4', 'zstd')]"''')

    def test_the_version_is_that_of_the_programs(self):
        module, package = run(
            'python -c "import barnabas, importlib.metadata as m; '
            '''print(barnabas.__version__, m.version('barnabas'))"''').split()
        self.assertEqual(module, package)
        self.assertIn(module, commands.run('barnabas --version').stdout.split())

    def test_from_a_checkout_with_debian_packages_as_dependencies(self):
        run('/usr/bin/python3 -m venv --system-site-packages --without-pip '
            '../debian')
        self.assertIn('Installing collected packages: barnabas\n',
                      run(FROM_CHECKOUT, 'debian'))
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
                    '--cache-dir=/dev/null --strict --ignore-missing-imports '
                    'good*.py bad.py', code=1)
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
