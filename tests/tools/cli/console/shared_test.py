"""The shared console with TLS, tokens and two users."""

import json
import os
import pathlib
import ssl

from harness import dev_cluster
from harness.browser import Browser
from harness.commands import run, wait_for
from harness.console import Console
from harness.token_issuer import TokenIssuer


class SharedTest(dev_cluster.ClusterTest):

    # The console has the administrator's certificate, which no user may borrow.
    flags = '--brokers 3 --secure'

    @classmethod
    def setUpClass(cls):
        os.chdir(pathlib.Path.home())
        cls.issuer = TokenIssuer(pathlib.Path.home())
        super().setUpClass()
        for user in ('ann', 'bob'):
            run(f'echo of-{user} | barnabas produce {user} && '
                f'barnabas security acl create --allow User:test:{user} '
                f'--operation all --topic {user}')
        run('mkdir web; openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=web'
            ' -addext subjectAltName=IP:127.0.0.1 -keyout web/tls.key '
            '-out web/tls.crt')
        cls.console = cls.enterClassContext(Console(
            '--shared --allow-changes --tls-folder web',
            ssl.create_default_context(cafile='web/tls.crt')))

    def header(self, user):
        return {'Authorization': 'Bearer ' + self.issuer.sign(user)}

    def test_replies_keep_their_end_with_tls(self):
        # Only about one reply in a hundred meets the race.
        self.assertEqual(1, len({
            str(self.console.error('records', {}, Authorization=''))
            for _ in range(300)}))

    def test_each_request_has_the_rights_of_its_user(self):
        ann, bob = self.header('ann'), self.header('bob')
        for path, body in [
                ('records', {'topic': 'ann'}),
                ('sql', {'statement': 'SELECT * FROM ann'}),
                ('produce', {'topic': 'ann', 'record': '{"value":"x"}'}),
                ('TopicAdmin/DescribeTopic', {'topic': {'name': 'ann'}})]:
            self.assertEqual('', self.console.error(path, body, **ann))
            self.assertIn('User:test:bob may not',
                          self.console.error(path, body, **bob))
            self.assertIn('no token',
                          self.console.error(path, body, Authorization=''))
        self.assertIn('UNAUTHENTICATED',
                      self.console.error('session', Authorization='Bearer x'))

        def audited():
            lines = run(f"grep -h '^{{.*topic/ann' {self.data}/*/log.txt")
            return {(each['principal'], each['operation'], each['outcome'])
                    for each in map(json.loads, lines.stdout.splitlines())}

        wait_for('the audit lines', lambda: audited() >= {
            ('User:test:ann', 'read', 'allowed'),
            ('User:test:ann', 'write', 'allowed'),
            ('User:test:bob', 'describe', 'refused')})

    def test_settings_and_their_preview_need_rights(self):
        change = {'scope': {'kind': 'SCOPE_KIND_CLUSTER'},
                  'settings': [{'key': 'retention.ms', 'value': '1'}]}
        self.assertIn('User:test:bob may not', str(self.console.call(
            'ConfigAdmin/AlterConfig', {'changes': [change]},
            **self.header('bob'))))
        change['scope'] = {'kind': 'SCOPE_KIND_TOPIC', 'name': 'bob'}
        for user, visible in (('bob', 1), ('ann', 0)):
            [reply] = self.console.call('deletions', change,
                                        **self.header(user))
            self.assertEqual(visible, sum(int(each['stored'])
                                          for each in reply['deletions']))

    def test_dead_letters_and_their_redrive_need_rights(self):
        run('barnabas topic create jobs -p 1 && echo secret | barnabas produce '
            'jobs && barnabas queue create mail --topic jobs && '
            "barnabas queue work mail -e -- sh -c 'exit 65'")
        run('barnabas security acl create --allow User:test:cat --operation '
            'read --topic jobs --topic dlq.mail --group mail '
            '--group mail.redrive')
        # The user dan may look at the queue, but at none of its records.
        run('barnabas security acl create --allow User:test:dan --operation '
            'describe --topic jobs --topic dlq.mail --group mail '
            '--group mail.redrive')
        bob, cat, dan = map(self.header, ('bob', 'cat', 'dan'))
        queue = {'queue': 'mail'}
        wait_for('the rules', lambda: not self.console.error(
            'Queues/DescribeQueue', queue, **dan))
        self.assertIn('User:test:bob may not', self.console.error(
            'Queues/DescribeQueue', queue, **bob))
        self.assertEqual(
            [], self.console.call('Queues/ListQueues', **bob)[0]['queues'])
        for path, body, result in [
                ('records', {'topic': 'dlq.mail', 'waiting': True}, 'secret'),
                ('redrive', {}, "'requeued': '1'"),
                ('Queues/Requeue', {'topic': {'name': 'jobs'}, 'offsets': [0]},
                 "'alreadyUnfinished': True")]:
            refused = str(self.console.call(path, queue | body, **dan))
            self.assertIn('User:test:dan may not', refused)
            self.assertNotIn(result, refused)
            self.assertIn(result,
                          str(self.console.call(path, queue | body, **cat)))

    def test_subjects_and_decoding_need_rights(self):
        pathlib.Path('unit.proto').write_text(
            'syntax = "proto3"; message Unit { string symbol = 1; }')
        pathlib.Path('size.proto').write_text(
            'syntax = "proto3"; import "unit.proto"; '
            'message Size { Unit unit = 1; }')
        run('barnabas schema register ann-value size.proto -I . && '
            'barnabas produce ann --schema latest',
            feed='{"unit": {"symbol": "kg"}}\n')
        run("barnabas consume ann -o start -e -f '%v{hex}\\n' | "
            "barnabas produce bob -f '%v{hex}\\n'")
        ann, bob = self.header('ann'), self.header('bob')
        self.assertIn('symbol', str(
            self.console.call('records', {'topic': 'ann'}, **ann)))
        copied = str(self.console.call('records', {'topic': 'bob'}, **bob))
        self.assertIn('User:test:bob may not', copied)
        self.assertNotRegex(copied, 'symbol|ann-value')
        for path, body in [('Schemas/GetSchema', {}),
                           ('Schemas/GetSchemaSettings', {}),
                           ('Schemas/ListSchemas', {}),
                           ('schema-diff', {'from': '1', 'to': '1'})]:
            body['subject'] = 'ann-value'
            self.assertEqual('', self.console.error(path, body, **ann))
            self.assertIn('User:test:bob may not',
                          self.console.error(path, body, **bob))
        with Browser(self.console) as page:
            page.fill(secret=self.issuer.sign('ann') + '\n')
            page.press('Schemas')
            self.assertEqual(['ann-value'], [row[0] for row in page.rows()])
            page.press('ann-value')
            page.press('unit.proto')
            page.see('string symbol')
            page.see('not the rest of its subject')
            page.go(view='subject', subject='bob-value')
            page.see('User:test:ann may not')
            page.check_log(refusals=True)

    def test_changes_need_the_flag_and_a_user_has_four_reads(self):
        ann, live = self.header('ann'), {'topic': 'ann', 'mode': 'live'}
        with Console('--shared --behind-proxy '
                     '--public-url https://a.example/b/') as console:
            self.assertIn('only reads', console.error(
                'produce', Origin='https://a.example', **ann))
            for _ in range(4):
                self.enterContext(console.open('records', live, **ann))
            self.assertIn('OVERLOADED', console.error('records', live, **ann))
            self.assertEqual('', console.error('records', {'topic': 'bob'},
                                               **self.header('bob')))

    def test_it_serves_nobody_after_authorization_is_turned_off(self):
        run('barnabas security authorization observe --yes')
        wait_for('the refusal', lambda: 'needs authorization' in
                 self.console.error('session', **self.header('ann')))
        run('barnabas security authorization on')
        wait_for('the service', lambda:
                 not self.console.error('session', **self.header('ann')))

    def test_two_users_see_their_own_topics_until_a_token_expires(self):
        with Browser(self.console) as ann, Browser(self.console) as bob:
            for page, user in ((ann, 'ann'), (bob, 'bob')):
                page.fill(secret=self.issuer.sign(user) + '\n')
                page.press('Topics')
            self.assertEqual(['ann', 'bob'],
                             [row[0] for row in ann.rows() + bob.rows()])
            ann.press('ann')
            ann.see('of-ann')
            ann.driver.execute_script('sessionStorage.secret = arguments[0]',
                                      self.issuer.sign('ann', -3600))
            ann.see('expired', '.login')
            ann.fill(secret=self.issuer.sign('ann') + '\n')
            ann.see('of-ann')
            bob.press('Overview')
            bob.see('Broker 102')
            self.assertNotRegex(bob.text(), 'leaders|Partitions')
            bob.press('Access')
            bob.fill(resource='ann\n')
            bob.see('Not allowed')
            for page in (ann, bob):
                page.check_log(refusals=True)


if __name__ == '__main__':
    dev_cluster.main()
