"""`pages.follow` accepts true pages and refuses wrong ones."""

import os
import unittest

from harness import pages

SAVED = 'Save this as `a.py`:\n\n```python\nprint(6 * 7)\n```\n\n'
ENDLESS = '    $ echo ready; exec tail -f /dev/null  # %s\n    ready\n'


class PagesTest(unittest.TestCase):

    def setUp(self) -> None:
        os.chdir(os.environ['TEST_TMPDIR'])

    def test_true_pages_pass(self) -> None:
        for page in (SAVED + '    $ python3 a.py\n    42\n',
                     '    $ seq \\\n      10\n    1\n    …\n    1…\n',
                     '    $ echo error: no; false\n    error: no\n',
                     ENDLESS % 'Ctrl-C ends it',
                     ENDLESS % 'in another terminal'):
            with self.subTest(page):
                pages.follow(page)

    def test_wrong_pages_fail(self) -> None:
        for page in (SAVED,
                     SAVED + '    $ python3 a.py\n    43\n',
                     '```python\nopen("missing")\n```\n',
                     '    $ echo more\n',
                     '1. A step:\n\n       $ false\n',
                     '    $ echo a; false\n    …\n',
                     '    $ echo a; echo error: no; false\n    a\n    …\n',
                     '    $ true  # Ctrl-C ends it\n    …\n'):
            with self.subTest(page), self.assertRaises(AssertionError):
                pages.follow(page)

    def test_a_variable_lasts_for_its_page(self) -> None:
        pages.follow('    $ export DRINK=tea\n    $ echo $DRINK\n    tea\n')
        self.assertNotIn('DRINK', os.environ)


if __name__ == '__main__':
    unittest.main()
