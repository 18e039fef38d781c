"""Installs the package with the commands of its README, without a network."""

import filecmp
import os
import pathlib
import shutil
import subprocess
import unittest

from live_cluster import TEMPORARY, code_blocks

GUIDE = 'client/python/README.md'
CHECKOUT = TEMPORARY / 'checkout'
CLIENTS = pathlib.Path(os.environ['CLIENTS'])
# Produces a record with whichever package Python finds.
USE = (f'python {os.getcwd()}/tests/client/python/scripted_test.py '
       '-k repeated_unchanged')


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


class InstallTest(unittest.TestCase):

    def test_from_checkout_git_url_and_wheel(self):
        commands = code_blocks(GUIDE, 'sh')[0].splitlines()
        self.assertEqual(3, len(commands))
        self.assertIn(commands[0], pathlib.Path('README.md').read_text('utf-8'))
        for command in commands:
            run('pip uninstall -y barnabas')
            run('python -c "import barnabas"', code=1)
            run(command)
            run(USE)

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
        for number, block in enumerate(code_blocks(GUIDE, 'python')):
            (CHECKOUT / f'good{number}.py').write_text(block)
        (CHECKOUT / 'bad.py').write_text(
            'import barnabas\n'
            'barnabas.Producer("").send("t", 1)\n'
            '_ = barnabas.AsyncAdmin("").delete_topic(1)\n')
        found = run(f'PYTHONPATH={CLIENTS.parent}/python python -m mypy '
                    '--strict good*.py bad.py', code=1)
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
