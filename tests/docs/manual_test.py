"""Follows the pages of the manual, each on a new cluster.

    manual_test.py BARNABAS BROKER CONTROLLER [PAGE…]

Without a page, it follows the pages that have commands, except for the README
and the tutorial.
"""

import compileall
import contextlib
import os
import re
import sys
import tempfile
import time
import unittest
import zipfile
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

from harness import pages, rotation
from harness.commands import prepare, run

ROOT = Path.cwd()
CLIENTS = Path.home() / '.cache/barnabas/clients'
README = 'README.md'
TUTORIAL = 'docs/tutorial.md'

# The pages that cannot run on a local cluster: what each needs, and the folder
# of the tests that provide it.
EXCLUDED = {
    'client/examples/README.md':
        'four other toolchains (tests/client/examples)',
    'docs/cpp-client.md': 'the installed library (tests/deploy/packages)',
    'docs/install.md': 'servers (tests/deploy/packages)',
    'docs/kafka-recipes.md': 'Connect, Flink and Celery (tests/kafka/systems)',
    'docs/kubernetes.md': 'Kubernetes (tests/deploy/kubernetes)',
    'docs/reference/kubernetes-lost-disk.md':
        'Kubernetes (tests/deploy/kubernetes)',
    'docs/reference/kubernetes-overlays.md':
        'Kubernetes (tests/deploy/kubernetes)',
}
# These guides start several clusters of their own. The main paths of their
# features are in tests/remote, tests/e2e and tests/deploy/suites.
ROTATING = ('docs/backup.md', 'docs/reference/disk-copies.md',
            'docs/testing.md')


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


def reference() -> list[str]:
    """Returns the pages of the reference that are not generated."""
    found = sorted(f'docs/reference/{page.name}'
                   for page in ROOT.glob('docs/reference/*.md'))
    return [page for page in found if not text_of(page).startswith('<!--')]


def chosen_pages() -> list[str]:
    # Another target follows the README and the tutorial.
    left_out = {README, TUTORIAL, *ROTATING} - set(rotation.share(ROTATING))
    return [page for page in guides() + reference()
            if can_run(page) and page not in left_out]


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


@contextlib.contextmanager
def new_home() -> Iterator[None]:
    """Hides the clusters, contexts and files of other pages."""
    with (tempfile.TemporaryDirectory(dir=Path.home()) as home,
          mock.patch.dict(os.environ, HOME=home), contextlib.chdir(home)):
        try:
            yield
        finally:
            run('barnabas dev stop', check=False)


class ManualTest(unittest.TestCase):

    maxDiff = None

    def test_each_page_works_on_a_new_cluster(self) -> None:
        for page in sys.argv[4:] or chosen_pages():
            begin = time.monotonic()
            with self.subTest(page), new_home():
                self.assertTrue(can_run(page), 'excluded, or has no command')
                # These two pages start their clusters themselves.
                if page not in (README, TUTORIAL):
                    run('barnabas dev start --brokers 3')
                    # Other programs may have filled most of this disk.
                    run('barnabas config set cluster balance.disk.percent=99')
                pages.follow(text_of(page))
            print(f'{page}: {time.monotonic() - begin:.1f} s', flush=True)


class IndexTest(unittest.TestCase):

    def test_each_guide_is_either_run_or_excluded(self) -> None:
        written = {f'docs/{page.name}' for page in ROOT.glob('docs/*.md')}
        followed = set(filter(can_run, guides()))
        self.assertEqual(set(EXCLUDED) - set(reference()),
                         {*written, *guides()} - {'docs/README.md'} - followed)


if __name__ == '__main__':
    os.chdir(prepare(sys.argv[1:4]))
    install_package(Path.home())
    if sys.argv[4:] != [README, TUTORIAL]:
        install_libraries(Path.home())
    unittest.main(argv=sys.argv[:1],
                  defaultTest='ManualTest' if sys.argv[4:] else None)
