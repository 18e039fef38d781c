"""Follows the pages of the manual one after another, on one cluster.

    manual_test.py BARNABAS BROKER CONTROLLER [PAGE…]

Without a page, it follows the pages in the order of docs/README.md.
"""

import compileall
import os
import re
import sys
import time
import unittest
import zipfile
from pathlib import Path

from harness import pages, rotation
from harness.commands import output, prepare, run

ROOT = Path.cwd()
CLIENTS = Path.home() / '.cache/barnabas/clients'
README = 'README.md'
TUTORIAL = 'docs/tutorial.md'

# The guides that cannot run on a local cluster: what each needs, and the folder
# of the tests that provide it.
EXCLUDED = {
    'client/examples/README.md':
        'four other toolchains (tests/client/examples)',
    'docs/containers.md': 'the image (tests/deploy/packages)',
    'docs/cpp-client.md': 'the installed library (tests/deploy/packages)',
    'docs/install.md': 'servers (tests/deploy/packages)',
    'docs/kafka-recipes.md': 'Connect and Flink (tests/kafka/systems)',
    'docs/kubernetes-lost-disk.md': 'Kubernetes (tests/deploy/kubernetes)',
    'docs/kubernetes.md': 'Kubernetes (tests/deploy/kubernetes)',
    'docs/mirrormaker.md': 'a Kafka cluster (tests/kafka/systems)',
}
# These guides start several clusters of their own. The main paths of their
# features are in tests/remote, tests/e2e and tests/deploy/suites.
ROTATING = ('docs/backup.md', 'docs/disk-copies.md', 'docs/testing.md')
# Reading the shared state starts ten programs. The test reads it after a page
# with such a command, and after the last page.
CHANGES_STATE = re.compile(
    r'\$ .*barnabas (dev (?!run|status)|broker|context|quota|security'
    r'|config \w+ (cluster|broker))')


def text_of(page: str) -> str:
    return (ROOT / page).read_text('utf-8')


def guides() -> list[str]:
    """Returns the pages in the tables of the index, except the reference."""
    index = text_of('docs/README.md').partition('\n## Reference\n')[0]
    rows = '\n'.join(re.findall(r'(?m)^\|.*', index))
    return list(dict.fromkeys(
        os.path.normpath('docs/' + link)
        for link in re.findall(r'\]\(([^)#]+\.md)', rows)))


def can_run(page: str) -> bool:
    # An excluded page may have commands that act on the user's own servers.
    return page not in EXCLUDED and any(
        isinstance(example, pages.Command)
        for example in pages.examples(text_of(page)))


def chosen_pages() -> list[str]:
    left_out = set(ROTATING) - set(rotation.share(ROTATING))
    return [page for page in guides() if can_run(page) and page not in left_out]


def install_package(home: Path) -> None:
    """Stands for `pip install ./client/python`, which needs a network."""
    (home / 'bin/python3').symlink_to(sys.executable)
    os.environ.update(PYTHONPATH=f'{ROOT}/client/python',
                      PYTHONDONTWRITEBYTECODE='1')
    # Otherwise each example compiles the package. By hand, the bytecode would
    # go into the source tree.
    if 'TEST_SRCDIR' in os.environ:
        compileall.compile_dir(ROOT / 'client/python/barnabas', quiet=1)


def install_libraries(home: Path) -> None:
    """Provides the further libraries of the guides, from `setup --full`."""
    site = home / '.site'
    for wheel in (CLIENTS / 'pytest/wheels').glob('*.whl'):
        with zipfile.ZipFile(wheel) as archive:
            archive.extractall(site)
    pytest = home / 'bin/pytest'
    # Under Bazel, only the first call compiles pytest.
    keep = 'PYTHONDONTWRITEBYTECODE= ' if 'TEST_SRCDIR' in os.environ else ''
    pytest.write_text(f'#!/bin/sh\n{keep}python3 -m pytest "$@"\n')
    pytest.chmod(0o755)
    os.environ['PYTHONPATH'] += (
        f':{site}:{CLIENTS}/arrow:{CLIENTS}/serializers')
    os.environ['PYTEST_PLUGINS'] = 'pytest_barnabas'


def shared_state() -> dict[str, str]:
    """Returns what each page must leave as it found it."""
    run('barnabas cluster health --exit-when-healthy --timeout 60s')
    return {command: output('barnabas', *command.split()) for command in (
        'cluster id', 'broker list --columns ID,STATE', 'quota list',
        'config list cluster', 'security whoami -o name',
        *(f'config list broker/{broker}' for broker in (100, 101, 102)),
        'security status -o template={mode}')}


class ManualTest(unittest.TestCase):

    maxDiff = None

    def test_pages_work_one_after_another(self) -> None:
        self.addCleanup(run, 'barnabas dev stop', check=False)
        state = None
        chosen = sys.argv[4:] or chosen_pages()
        for page in chosen:
            # These two pages start their clusters themselves. The cluster of
            # the tutorial stays for all later pages.
            if state is None and page not in (README, TUTORIAL):
                run('barnabas dev start --brokers 3')
                state = shared_state()
            begin = time.monotonic()
            with self.subTest(page):
                self.assertTrue(can_run(page), 'excluded, or has no command')
                pages.follow(text_of(page))
            print(f'{page}: {time.monotonic() - begin:.1f} s', flush=True)
            if page == TUTORIAL:
                state = shared_state()
            elif page != README and (rotation.ALL_CASES or page == chosen[-1] or
                                     CHANGES_STATE.search(text_of(page))):
                self.assertEqual(state, shared_state(), f'after {page}')


class IndexTest(unittest.TestCase):

    def test_each_guide_is_either_run_or_excluded(self) -> None:
        written = {f'docs/{page.name}' for page in ROOT.glob('docs/*.md')}
        no_guides = {'docs/README.md', 'docs/glossary.md'}
        followed = set(filter(can_run, guides()))
        self.assertEqual(set(EXCLUDED),
                         {*written, *guides()} - no_guides - followed)


if __name__ == '__main__':
    os.chdir(prepare(sys.argv[1:4]))
    install_package(Path.home())
    if sys.argv[4:] != [README, TUTORIAL]:
        install_libraries(Path.home())
    unittest.main(argv=sys.argv[:1],
                  defaultTest='ManualTest' if sys.argv[4:] else None)
