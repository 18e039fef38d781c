"""Every relative link of a page leads to a file, and to a heading in it."""

import functools
import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGES = [*ROOT.glob('*.md'), *(
    page for folder in ROOT.iterdir()
    if folder.is_dir() and folder.name not in ('out', '.git')
    for page in folder.rglob('*.md') if 'node_modules' not in page.parts)]
PRODUCT = ('broker', 'client', 'controller', 'metadata', 'proto', 'storage',
           'tools')
# Building the examples puts the files of other projects into this folder.
EXAMPLES = ROOT / 'client/examples'


def prose(page):
    return re.sub(r'^```.*?^```', '', page.read_text(), flags=re.M | re.S)


@functools.cache
def anchors(page):
    return {re.sub(r'[^\w -]', '', heading).lower().replace(' ', '-')
            for heading in re.findall(r'^#+ (.*)', prose(page), re.M)}


def links(page):
    """Yields the file and the heading of each relative link."""
    text = re.sub(r'^    .*', '', prose(page), flags=re.M)
    for path, anchor in re.findall(r'\]\(([^):#\s]*)#?([\w-]*)\)', text):
        yield (page.parent / path).resolve() if path else page, anchor


def mentions():
    """Yields each docs/PAGE.md#HEADING in alerts, messages and comments."""
    for folder in PRODUCT:
        for source in (ROOT / folder).rglob('*'):
            if (source.is_file() and source.suffix not in ('.md', '.pyc')
                    and not source.is_relative_to(EXAMPLES)):
                text = source.read_text(errors='ignore')
                for path, anchor in re.findall(
                        r'(docs/[\w/-]+\.md)#?([\w-]*)', text):
                    yield source, ROOT / path, anchor


def exists(target, anchor):
    return target.exists() and (not anchor or anchor in anchors(target))


class LinksTest(unittest.TestCase):

    def test_all_links_lead_somewhere(self):
        self.assertIn(ROOT / 'docs/README.md', PAGES)
        self.assertEqual([], [
            f'{page}: {target}#{anchor}'
            for page in PAGES for target, anchor in links(page)
            if not exists(target, anchor)])

    def test_pages_that_the_product_names_exist(self):
        named = set(mentions())
        self.assertIn('alerts.yaml', {source.name for source, _, _ in named})
        self.assertEqual([], [
            f'{source}: {target}#{anchor}' for source, target, anchor in named
            if not exists(target, anchor)])

    def test_the_indexes_list_every_page_of_the_manual(self):
        listed = {target for index in ('docs/README.md', 'ARCHITECTURE.md')
                  for target, _ in links(ROOT / index)}
        self.assertEqual({ROOT / 'docs/README.md'},
                         set((ROOT / 'docs').rglob('*.md')) - listed)


if __name__ == '__main__':
    unittest.main()
