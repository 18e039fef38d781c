"""The commands `security` and `quota`, with a real cluster."""

import base64
import concurrent.futures
import hashlib
import json
import os
import pathlib
import shlex
from typing import Any

import grpc
import programs
from harness.commands import ask, run

SECURITY = 'barnabas security'
ACL = f'{SECURITY} acl'
QUOTA = 'barnabas quota'
# The output for a mistyped first administrator.
TYPO: list[str] = []


def setUpModule() -> None:
    os.umask(0o077)
    broker = programs.start_cluster()
    TYPO.append(run(f'{SECURITY} role add admin User:opps --dry-run').stderr)
    run(f'set -e; {SECURITY} user create ops > ops; '
        f'{SECURITY} role add admin User:ops; '
        f'barnabas context create ops --use -b {broker["endpoint"]} '
        f'--user ops --password-file ops; {SECURITY} authorization on')


def acls(flags: str) -> Any:
    return ask(f'security acl list {flags}')['acls']


def new_user(name: str) -> str:
    """Returns the flags with which it logs in."""
    run(f'{SECURITY} user create {name} > {name}')
    return f'--user {name} --password-file {name}'


class AclTest(programs.ProgramTest):

    def test_the_hints_work_as_printed(self) -> None:
        for resource in ('cluster', "group/it's #1", 'group/-g', 'group/a*',
                         'transactional-id/[a,b]', 'user/u'):
            with self.subTest(resource):
                can = (f"{SECURITY} can 'User:CN=a b,O=c' describe "
                       f'{shlex.quote(resource)} -o json')
                refused = run(can, check=False)
                self.assertEqual(6, refused.returncode)
                allow = json.loads(refused.stdout)['hint']
                run(f'{allow} && {allow.replace("--allow", "--deny")}')
                run(json.loads(run(can, check=False).stdout)['hint'])
                self.assertEqual('PATTERN_TYPE_LITERAL',
                                 json.loads(run(can).stdout)['acl']['pattern'])

    def test_complete_flags_delete_only_their_acl(self) -> None:
        flags = '--allow User:d --operation read --topic d'
        run(f"{ACL} create {flags} --topic 'd*' --host '*' --host ::1")
        run(f'{ACL} delete {flags}')
        self.assertEqual(3, len(acls('--principal User:d')))
        self.assertEqual(2, len(acls('--topic d2 --match')))
        self.assert_fails(f'{ACL} delete {flags}', 4)
        run(f'{ACL} delete {flags} --if-exists')
        self.assert_fails(f'{ACL} delete --principal User:d', 2, '--yes')
        run(f'{ACL} delete --principal User:d --yes')
        self.assertEqual([], acls('--principal User:d'))

    def test_files_in_each_form_and_encoding(self) -> None:
        lines = '# Shop\n\n--allow "User:Zoë" --consumer --topic=f*  # why\n'
        run(f'{ACL} create --file -', feed=lines)
        listed = f'{ACL} list --allow User:Zoë -o '
        for text, encoding in ((lines, 'utf-16'),
                               (run(listed + 'json').stdout, 'utf-8-sig'),
                               (run(listed + 'jsonl').stdout, 'utf-8')):
            pathlib.Path('acls').write_text(text, encoding, newline='\r\n')
            self.assertEqual(2, run(f'{ACL} create --file acls').stdout.count(
                'already exists'))

    def test_a_fault_in_a_file_is_named_and_creates_nothing(self) -> None:
        start = '--allow User:faulty --producer --topic'
        for rest, cause in (('', 'needs a value'), ("'a", 'not closed'),
                            ('\u201ca\u201d', 'typographic'),
                            ('a --host example.org', 'not an IP address'),
                            ('a --group g', '--producer needs')):
            self.assert_failed(
                run(f'{ACL} create --file -', check=False,
                    feed=f'{start} a\n{start} {rest}'), 2, 'line 2', cause)
        self.assertEqual([], acls('--principal User:faulty'))

    def test_more_acls_than_a_call_and_a_page_hold(self) -> None:
        run(f'{ACL} create --file -', feed=''.join(
            f'--allow User:u{number} --operation read --topic many\n'
            for number in range(5001)))
        self.assertEqual(5001, len(acls('--topic many')))
        run(f'{ACL} delete --topic many --yes')
        self.assertEqual([], acls('--topic many'))

    def test_the_commands_for_queues_name_missing_rights(self) -> None:
        worker = new_user('worker')
        run('barnabas topic create sq sq2 -p 1 && '
            'barnabas queue create sq -t sq,sq2')
        for command in (f'work sq {worker} -- true', f'redrive sq {worker}',
                        f'create sq -t sq {worker}'):
            self.assert_fails('barnabas queue ' + command, 6,
                              '--operation read --group sq')
        run(f'{ACL} create --allow User:worker --operation read --group sq')
        run(f'{ACL} create --allow User:worker --operation read --topic sq2')
        self.assertIn('leave out topics',
                      run(f'barnabas queue describe sq {worker}').stderr)
        self.assertIn('needs READ on them',
                      run(f'barnabas queue work sq -e {worker} -- true',
                          check=False).stderr)
        self.assert_fails(f'barnabas queue dead sq {worker}', 1,
                          'may not see', 'READ on that topic')
        run("echo a | barnabas produce sq && "
            "barnabas queue work sq -e -- sh -c 'exit 65' && "
            f'{ACL} create --allow User:worker --consumer --topic dlq.sq '
            '--group sq.redrive')
        self.assert_fails(f'barnabas queue redrive sq --skip {worker}', 6,
                          'READ on all topics')
        self.assertIn('rejected', run('barnabas queue dead sq').stdout)
        run('echo b | barnabas produce sq && '
            f'{ACL} create --allow User:worker --operation describe --topic sq')
        done = run(f'barnabas queue work sq -e {worker} -- true', check=False)
        self.assertEqual(6, done.returncode, done)
        self.assertIn('--operation read --topic sq', done.stderr)
        run('barnabas topic trim sq -o 1 --yes')
        done = run(f'barnabas queue redrive sq --republish --dry-run {worker}',
                   check=False)
        self.assertEqual(6, done.returncode, done)
        self.assertIn('--operation write --topic sq', done.stderr)

    def test_a_reader_can_describe_its_topic_and_group(self) -> None:
        reader = new_user('reader')
        run('barnabas topic create hidden && seq 3 | barnabas produce own && '
            f'{ACL} create --allow User:reader --consumer --topic own --group g'
            f' && barnabas consume own -g g -o start -e {reader}')
        for command in ('topic list', 'topic list -d', 'topic describe own -a',
                        'topic offsets own', 'group describe g', 'group lag g'):
            done = run(f'barnabas {command} {reader}')
            self.assertGreater(len(done.stdout.splitlines()), 1, command)
            self.assertNotIn('hidden', done.stdout)
            self.assertNotRegex(done.stderr, 'warning|may not')
        self.assert_fails(f'{ACL} suggest {reader}', 6, 'describe cluster')

    def test_hidden_values_are_not_shown_as_zero(self) -> None:
        guest = new_user('guest')
        run('seq 3 | barnabas produce h && barnabas consume h -g h -o start -e '
            f'&& {ACL} create --allow User:guest --operation read --group h')
        self.assertNotIn('0B', run(f'barnabas broker list {guest}').stdout)
        self.assertNotRegex(run(f'barnabas cluster info {guest}').stdout,
                            'topics +0|reached')
        for command in ('lag', 'offsets export'):
            self.assertIn('User:guest may not describe', run(
                f'barnabas group {command} h {guest}', check=False).stderr)
        self.assert_fails(f'barnabas {guest} security user alter guest', 6,
                          'can grant all others')

    def test_a_failed_check_for_hidden_topics_gets_a_warning(self) -> None:
        class EmptyCluster(grpc.GenericRpcHandler):
            def service(self, details):
                def answer(_, context):
                    if details.method.endswith('/CheckAccess'):
                        context.abort(grpc.StatusCode.INTERNAL, 'broken')
                    return b''
                return grpc.unary_unary_rpc_method_handler(answer)

        server = grpc.server(concurrent.futures.ThreadPoolExecutor(),
                             [EmptyCluster()])
        port = server.add_insecure_port('127.0.0.1:0')
        server.start()
        self.addCleanup(server.stop, None)
        self.assertIn('unknown whether access rules hide topics', run(
            f'barnabas group lag h -b 127.0.0.1:{port}').stderr)

    def test_rules_without_the_intended_effect_get_a_warning(self) -> None:
        create = f'{ACL} create --dry-run --operation write'
        for flags, warning in (
                ("--topic w --deny 'User:svc-*'", 'wildcard'),
                ("--topic w --deny 'User:CN=a, O=b'", 'spaces'),
                ('--topic w --allow User:a,User:b', 'list'),
                ('--topic w --deny User:ops', 'bypasses'),
                ('--group w --allow User:a', 'no call needs')):
            self.assertIn(warning, run(f'{create} {flags}').stderr)
        self.assertNotIn('warning', run(
            f"{create} --topic 'w*' --deny 'User:CN=a b,O=c'").stderr)

    def test_a_writer_gets_no_suggestion_for_its_producer_id(self) -> None:
        writer = new_user('writer')
        self.addCleanup(run, f'{SECURITY} authorization on')
        run(f'barnabas topic create s && {SECURITY} authorization observe && '
            f'echo a | barnabas produce s {writer} && '
            f'{ACL} suggest | grep User:writer | {ACL} create --file -')
        self.assertNotIn('User:writer', run(f'{ACL} suggest').stdout)


class IdentityTest(programs.ProgramTest):

    def test_the_life_of_a_user(self) -> None:
        pathlib.Path('saved').write_text('sésame\r\n', 'utf-16')
        pathlib.Path('plain').write_text('sésame', 'utf-8')
        run('barnabas --user ops --password-file ops security user create eva '
            '--password-file saved')
        whoami = f'{SECURITY} whoami -o name --user eva --password-file '
        self.assert_fails(f'{SECURITY} user create eva', 5)
        again = run(f'{SECURITY} user create eva --if-not-exists')
        self.assertEqual('', again.stdout)
        self.assertIn('already exists', again.stderr)
        for file in ('plain', 'saved'):
            self.assertEqual('User:eva\n', run(whoami + file).stdout)
        pathlib.Path('new').write_text(
            ask('security user alter eva')['results'][0]['password'])
        run(whoami + 'new')
        run(f'{SECURITY} user delete eva --yes')
        self.assert_fails(f'{SECURITY} user alter eva', 4)

    def test_the_own_password_does_not_become_the_new_one(self) -> None:
        self.assert_fails(
            f'{SECURITY} user create x --user ops --password-file ops', 2,
            'names the new password')

    def test_an_unknown_first_administrator_gets_a_warning(self) -> None:
        self.assertIn('--node-file', TYPO[0])

    def test_commands_name_a_group_of_administrators(self) -> None:
        run(f'{SECURITY} role add admin Group:i:ops')
        self.addCleanup(run, f'{SECURITY} role remove admin Group:i:ops')
        for command in (
                'acl create --deny User:i:a --operation all --cluster '
                '--dry-run',
                'role remove admin User:i:a', 'can User:i:a alter cluster'):
            done = run(f'{SECURITY} {command}', check=False)
            self.assertIn('Group:i:ops', done.stdout + done.stderr)

    def test_a_block_holds_until_it_is_removed(self) -> None:
        user = 'User:CN=' + 'long' * 100
        can = f'{SECURITY} can {user} read topic/b'
        run(f'{ACL} create --allow {user} --operation read --topic b && '
            f'{SECURITY} user block {user}')
        self.assertEqual([user], ask('security status')['blocked'])
        self.assertIn('it is blocked', run(can, check=False).stdout)
        run(f'{SECURITY} user unblock {user} && {can}')
        self.assert_fails(f'{SECURITY} user unblock {user}', 4)

    def test_a_block_leaves_an_administrator(self) -> None:
        grantor = new_user('grantor')
        run(f'{ACL} create --allow User:grantor --operation alter --cluster')
        for flags, cause in (('', 'itself'), (grantor, 'last administrator')):
            done = run(f'{SECURITY} user block User:ops {flags}', check=False)
            self.assertIn(cause, done.stdout + done.stderr)

    def test_roles(self) -> None:
        run(f'{SECURITY} role add team User:a Group:b && '
            f'{SECURITY} role remove team User:a')
        self.assert_fails(f'{SECURITY} role remove team User:a', 4)
        self.assertEqual([{'role': 'team', 'member': 'Group:b'}],
                         ask('security role list team')['roles'])
        run(f'{SECURITY} role delete team --yes')
        self.assert_fails(f'{SECURITY} role delete team --yes', 4)
        self.assertEqual(['User:ops'], ask('security status')['administrators'])

    def test_a_signing_key_is_private_and_never_replaced(self) -> None:
        run(f'umask 022; {SECURITY} token init keys')
        self.assertEqual(0o600, os.stat('keys/signing.key').st_mode & 0o777)
        self.assert_fails(f'{SECURITY} token init keys', 5)
        token = run(f'{SECURITY} token create a --keys keys --group b').stdout
        claims = json.loads(
            base64.urlsafe_b64decode(token.split('.')[1] + '=='))
        self.assertEqual(('a', ['b'], 3600), (
            claims['sub'], claims['groups'], claims['exp'] - claims['iat']))

    def test_no_certificate_has_a_reserved_name(self) -> None:
        run(f'{programs.CERTS} init ca')
        for name in ('*', 'ANONYMOUS', 'a\tb'):
            self.assert_fails(f"{programs.CERTS} issue user '{name}' u --ca ca",
                              2, 'the name')

    def test_no_dump_shows_a_verifier(self) -> None:
        secret = hashlib.sha256().hexdigest()[:32]
        encoded = base64.b64encode(secret.encode()).decode()
        run(['barnabas', 'rpc', 'AlterUsers', '-d', json.dumps({'changes': [{
            'name': 'dumped', 'verifiers': [{
                'mechanism': 1, 'iterations': 4096, 'salt': encoded,
                'storedKey': encoded, 'serverKey': encoded}]}]})])
        data = 'data/controller-1/data'
        shown = run(f'barnabas inspect meta {data} -o jsonl && barnabas '
                    f'inspect segment --records {data}/*/*.log').stdout
        self.assertTrue('"dumped"' in shown)
        self.assertNotRegex(shown, f'{secret}|"(salt|[a-z]+Key)":"[^"]')


class QuotaTest(programs.ProgramTest):

    def test_a_listed_entity_can_be_deleted(self) -> None:
        run(f"{QUOTA} set user=CN=a,O=b 'client-id=<default>' "
            'producer_byte_rate=1MiB/s request_percentage=0.5')
        entity = shlex.quote(run(f'{QUOTA} list -o name').stdout.strip())
        run(f'{QUOTA} delete {entity} request_percentage')
        self.assertEqual(
            [{'entity': {'user': 'CN=a,O=b', 'defaultClient': True},
              'values': [{'key': 'producer_byte_rate', 'value': 2**20}]}],
            ask('quota list user=CN=a,O=b')['quotas'])
        run(f'{QUOTA} delete {entity}')
        self.assert_fails(f'{QUOTA} delete {entity}', 4)

    def test_mistakes_are_named(self) -> None:
        for words, cause in (('user=User:a x=1', 'not a principal'),
                             ('user= x=1', 'names nobody'),
                             ('user=a x=1', 'no quota x'),
                             ('user=a producer_byte_rate=0', 'cannot be 0')):
            self.assert_fails(f'{QUOTA} set {words}', 2, cause)


if __name__ == '__main__':
    programs.main()
