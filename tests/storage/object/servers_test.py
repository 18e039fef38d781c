"""Tests the four calls, uploads and remote reads on a folder and on S3."""

import random
import unittest

from harness.commands import wait_for
from storage.object.s3_server import PROGRAM, Server
from storage.object.stores import SECRET, Store, StoreError, bucket


class FolderTest(unittest.TestCase):

    def setUp(self):
        self.store = self.enterContext(Store('store'))
        self.store.put('identity', b'id')

    def test_a_range_ends_with_its_object(self):
        content = random.Random(1).randbytes(3_000_000)
        self.store.put('a/b=c', content)
        for position, size in [(0, 1), (0, 3_000_000), (0, 4_000_000),
                               (1_048_570, 70_000), (2_999_999, 9),
                               (3_000_000, 1), (9_000_000, 1)]:
            self.assertEqual(content[position:position + size],
                             self.store.get('a/b=c', position, size))

    def test_an_empty_object_differs_from_a_deleted_one(self):
        self.store.put('a/b', b'')
        self.assertEqual(b'', self.store.get('a/b'))
        for _ in range(2):
            self.store.call('delete', 'a/b')
            self.assertIsNone(self.store.get('a/b'))
        self.assertEqual([], self.store.list('a'))

    def test_a_listing_has_all_pages_and_only_its_folder(self):
        names = [f't/{i % 30}/n={i}' for i in range(1100)]
        for name in [*names, 't-other/a']:
            self.store.put(name, b'abc')
        self.assertEqual(sorted(f'{name}:3' for name in names),
                         self.store.list('t'))
        self.assertEqual([], self.store.list('t-other/a'))

    def test_an_uploaded_log_is_read_back_through_a_small_cache(self):
        written = self.store.call('fill', 'log', 70)
        self.assertEqual('2', self.store.call('upload'))
        self.assertEqual(written, self.store.call('read', 8))


@unittest.skipUnless(PROGRAM.exists(),
                     'needs an S3 server; install micromamba and run '
                     'tools/setup --full')
class BucketTest(FolderTest):

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Server())

    def setUp(self):
        self.prefix = self.id().rpartition('.')[2]
        self.store = self.enterContext(
            bucket(self.server.endpoint, f's3://history/{self.prefix}/'))

    def test_other_programs_see_the_same_objects(self):
        self.store.put('ours', b'one')
        self.assertEqual('one', self.server.curl(f'/{self.prefix}/ours').stdout)
        for name in 'theirs', 'no%20valid%26name':
            self.server.curl(f'/{self.prefix}/{name}', '-X', 'PUT', '-d', 'two')
        self.assertEqual(b'two', self.store.get('theirs'))
        self.assertEqual(['ours:3', 'theirs:3'], self.store.list())

    def test_a_wrong_bucket_or_key_is_named(self):
        for wrong, cause in [
                ({'url': 's3://mistyped'}, 'NoSuchBucket.*remote.url'),
                ({'AWS_ACCESS_KEY_ID': 'GK' + '0' * 24}, '403.*check the key'),
                ({'AWS_SECRET_ACCESS_KEY': SECRET[1:]}, '403.*check the key')]:
            with bucket(self.server.endpoint, **wrong) as store:
                for call in store.get, store.list:
                    with self.subTest(wrong):
                        self.assertRaisesRegex(StoreError, cause, call, 'a')

    def test_reads_continue_after_the_server_was_killed(self):
        written = self.store.call('fill', 'log', 3)
        self.store.call('upload')
        self.server.kill()
        try:
            with self.assertRaisesRegex(StoreError, 'that the server runs'):
                self.store.call('read', 8)
        finally:
            self.server.restart()

        def read():
            try:
                return self.store.call('read', 8)
            except StoreError as error:
                self.assertIn('cannot read s3://', str(error))
                return None
        self.assertEqual(written, wait_for('a read', read))


if __name__ == '__main__':
    unittest.main()
