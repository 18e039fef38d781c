"""Tests `barnabas man` with mandoc."""

import pathlib
import re

import programs
from harness.commands import run

MAN = 'SOURCE_DATE_EPOCH=1700000000 barnabas man'


def setUpModule():
    run(f'{MAN} pages')


def rendered(page):
    return re.sub('.\b', '', run(f'mandoc -T utf8 pages/{page}.1').stdout)


class ManTest(programs.ProgramTest):

    def test_mandoc_finds_nothing(self):
        self.assertEqual('', run('mandoc -T lint pages/*').stdout)

    def test_the_pages_depend_only_on_the_given_date(self):
        run(f'TZ=EAST-12 HOME=$PWD/other {MAN} again && diff -r pages again')
        self.assertIn('2023-11-14', rendered('barnabas'))
        self.assert_fails('SOURCE_DATE_EPOCH=x barnabas man none', 2,
                          'SOURCE_DATE_EPOCH')

    def test_references_and_pages_agree(self):
        pages = {path.stem: path.read_text().replace(r'\-', '-')
                 for path in pathlib.Path('pages').iterdir()}
        self.assertEqual(set(pages), set(
            re.findall(r'^\.BR (\S+)', ''.join(pages.values()), re.M)))
        self.assertIn('barnabas-security-certs-issue-node', pages)
        self.assertNotIn('barnabas-rollout', pages)

    def test_flags_and_examples_can_be_copied(self):
        page = rendered('barnabas-produce')
        self.assertIn(r"printf 'a:1\nb:2\n' | barnabas produce orders -K", page)
        self.assertIn('-K, --key-delimiter DELIM', page)
        self.assertIn('--transactional-id ID', page)
        self.assertIn('--cacert FILE', rendered('barnabas'))


if __name__ == '__main__':
    programs.main()
