"""With --access, ACLs and quotas follow the source until the first switch."""

import os
import pathlib
import unittest

from harness import dev_cluster
from harness.commands import ask, run
from mirror import sources

RUNNER = '--user runner --password-file ~/password'


def acls():
    """Returns the ACLs of the target, each as in "User:a ALLOW READ orders"."""
    return {' '.join((each['principal'], each['permission'].split('_', 1)[1],
                      each['operation'].split('_', 1)[1], each['name']))
            for each in ask('security acl list')['acls']}


def quotas():
    return {each['entity']['user']: each['values'][0]['value']
            for each in ask('quota list')['quotas']}


def findings(flags):
    return {(each['kind'], each['status']): each['items']
            for each in ask(f'mirror check {flags}')['findings']}


class AccessTest(unittest.TestCase):
    """The tests are the steps of one move."""

    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(dev_cluster.temporary())
        cls.source = cls.enterClassContext(sources.start(
            sources.BARNABAS, sasl=True, authorizer=True, users=['ann']))
        cls.there = cls.source.barnabas
        cls.there('topic create orders bills early -p 1')
        cls.there('security acl create --allow User:ann --allow User:bob '
                  '--operation read --topic orders')
        cls.there("security acl create --deny 'User:*' --operation alter "
                  '--cluster')
        cls.there('quota set user=ann producer_byte_rate=1000000')

        password = pathlib.Path.home() / 'password'
        password.touch(0o600)
        password.write_text('a secret of the target')
        for user in ('root', 'runner'):
            run(f'barnabas security user create {user} '
                f'--password-file {password}')
        os.environ.update(BARNABAS_USER='root',
                          BARNABAS_PASSWORD_FILE=str(password),
                          BARNABAS_SOURCE_CONFIG=cls.source.config_file())
        run('barnabas security role add admin User:root && '
            'barnabas security authorization on && '
            'barnabas security acl create --allow User:runner --operation all '
            "--cluster --topic '*' --group '*' --transactional-id mirror.old")
        run('barnabas security acl create --allow User:local '
            '--allow Role:staff --operation read --topic orders && '
            'barnabas quota set user=local producer_byte_rate=5000')
        cls.kept = acls()
        run('barnabas security acl create --allow User:stale --operation read '
            '--topic orders')

    def test_1_check_names_what_stays_behind_or_is_removed(self):
        self.assertEqual(['3 ACLs', '1 quota'], findings('')['access', 'NOTE'])
        self.assertEqual(
            ['allow User:stale to read topic/orders'],
            findings('--access --local-principal User:local')[
                'local-access', 'FINDING'])

    def test_2_check_names_missing_rights(self):
        self.assertIn('the settings of orders', findings(
            f'--source-config {self.source.config_file("ann")}')[
                'rights', 'FINDING'])

    def test_3_rules_are_copied_without_locking_out_the_runner(self):
        run('barnabas mirror create old --access --local-principal User:local '
            '--exclude-topics early --accept passwords,local-access')
        said = run(f'barnabas mirror run old -e {RUNNER}').stderr
        self.assertEqual(self.kept | {'User:ann ALLOW READ orders',
                                      'User:bob ALLOW READ orders'}, acls())
        self.assertEqual({'ann': 1000000, 'local': 5000}, quotas())
        self.assertIn('removed the ACL "allow User:stale to read', said)
        self.assertIn('"deny User:* to alter cluster" is not copied', said)
        run('barnabas mirror verify old')

    def test_4_changes_are_differences_until_they_are_copied(self):
        self.there('security acl delete --principal User:bob --yes')
        self.there('security acl create --allow User:eve --operation read '
                   "--topic '*'")
        self.there('security acl create --deny User:eve --operation read '
                   '--topic bills')
        self.there('quota delete user=ann')
        done = run('barnabas mirror verify old', check=False)
        self.assertEqual(7, done.returncode)
        self.assertEqual(4, done.stdout.count('DIFFERS'))
        self.assertRegex(run(f'barnabas mirror run old -e {RUNNER}').stderr,
                         '(?s)deny User:eve.*allow User:eve.*allow User:bob')
        self.assertEqual({'local': 5000}, quotas())
        run('barnabas mirror verify old')

    def test_5_the_fence_of_another_mirror_is_not_copied(self):
        before = acls()
        run('barnabas mirror create first --topics early --accept all && '
            'barnabas mirror run first -e && '
            'barnabas mirror promote first --yes')
        self.assertIn('early', self.there('security acl list').stdout)
        run(f'barnabas mirror run old -e {RUNNER}')
        self.assertEqual(before, acls())

    def test_6_the_first_promotion_copies_the_rules_for_the_last_time(self):
        expected = acls() | {'User:late ALLOW WRITE orders'}
        self.there('security acl create --allow User:late --operation write '
                   '--topic orders')
        run('barnabas mirror promote old orders --yes')
        self.there('security acl delete --principal User:ann --yes')
        run(f'barnabas mirror run old -e {RUNNER}')
        self.assertEqual(expected, acls())


if __name__ == '__main__':
    dev_cluster.main()
