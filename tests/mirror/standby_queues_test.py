"""The queues of a standby continue where those of the primary have stopped."""

import json
import unittest

import sources
from harness import dev_cluster
from harness.commands import PATIENCE_S, wait_for
from mirrors import Background, Mirror


def receive(cluster, queue):
    """Leases the ready jobs of one partition. Returns tokens by offset."""
    found = cluster.ask(f'queue receive {queue} -n 1000 --wait 0s --lease 10m')
    return {int(each['offset']): each['token'] for each in found['deliveries']}


def settle(cluster, queue, action, tokens, offsets):
    cluster.barnabas(f'queue settle {queue} {action} -- ' +
                     ' '.join(tokens[each] for each in offsets))


def describe(cluster, queue):
    request = json.dumps({'queue': queue})
    return cluster.ask(f"rpc Queues/DescribeQueue -d '{request}'")


def total(cluster, queue, field):
    return sum(int(each[field])
               for each in describe(cluster, queue)['partitions'])


def names(cluster, kind):
    return cluster.barnabas(f'{kind} list -o name').stdout.split()


class StandbyQueuesTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.old = cls.enterClassContext(sources.start(sources.BARNABAS))
        cls.new = cls.enterClassContext(sources.start(sources.BARNABAS))
        cls.primary, = (each['endpoint'] for each in cls.old.ask(
            'dev status')['nodes'] if each['role'] == 'broker')

    def add_queue(self, name, jobs, flags='', partitions=1):
        """Its topic has the same name. The keys a and b alternate."""
        self.old.barnabas(f'topic create {name} -p {partitions}')
        self.old.barnabas(f'queue create {name} -t {name} {flags}')
        self.old.kcat('-P', '-t', name, '-p', '0', '-K:', feed=''.join(
            f'{"ab"[each % 2]}:{each}\n' for each in range(jobs)))

    def standby(self, name, groups=None):
        """Returns a mirror that has caught up."""
        mirror = self.enterContext(Mirror(name, self.old, self.new))
        mirror.create(f"--standby {self.primary} --topics '(dlq.)?{name}.*' "
                      f"--groups '{groups or name}'")
        mirror.call('run', '-e')
        return mirror

    def test_a_failover_keeps_unfinished_jobs_and_dead_letters(self):
        self.add_queue('mail', 8)
        tokens = receive(self.old, 'mail')
        settle(self.old, 'mail', 'accept', tokens, [0, 1, 6])
        settle(self.old, 'mail', 'release --delay 1h', tokens, [2])
        mirror = self.standby('mail')
        settle(self.old, 'mail', 'reject', tokens, [3])
        self.await_letters('mail')
        self.old.barnabas('queue redrive mail')
        settle(self.old, 'mail', 'reject', tokens, [4])
        self.await_letters('mail')
        self.old.barnabas('topic trim mail --to 2 --yes')
        mirror.call('run', '-e')

        for command in ('receive mail --wait 0s', 'redrive mail'):
            refused = self.new.barnabas(f'queue {command}', check=False)
            self.assertIn('standby of mirror mail', refused.stderr)
        self.assertEqual(['mail.redrive'], [
            each for each in names(self.new, 'group') if 'mail' in each])
        self.assertEqual(0, total(self.new, 'mail', 'removed'))

        self.assertIn('repeat no finished job', mirror.call('verify'))
        settle(self.old, 'mail', 'accept', tokens, [5])
        self.assertIn('repeat up to 1 finished job', mirror.call('verify'))

        mirror.call('failover', '--skip 1000 --yes')
        self.new.barnabas('produce mail', feed='new\n')
        self.assertEqual([2, 3, 5, 7, 1008], list(receive(self.new, 'mail')))
        self.new.barnabas('queue redrive mail')
        self.assertEqual([4], list(receive(self.new, 'mail')))

    def test_only_a_redriven_job_gets_a_letter_if_its_record_is_gone(self):
        self.add_queue('post', 3)
        tokens = receive(self.old, 'post')
        settle(self.old, 'post', 'reject', tokens, [0])
        settle(self.old, 'post', 'release --delay 1h', tokens, [1, 2])
        self.await_letters('post')
        self.old.barnabas('queue redrive post')
        mirror = self.standby('post')
        mirror.call('switchover', '--yes')

        self.new.barnabas('topic trim post --to 2 --yes')
        self.assertEqual([2], list(receive(self.new, 'post')))
        self.assertEqual(1, total(self.new, 'post', 'removed'))
        wait_for('the letter of the redriven job',
                 lambda: total(self.new, 'post', 'deadLetters') == 1)

    def await_letters(self, queue):
        wait_for('the dead letters',
                 lambda: total(self.old, queue, 'dead') == 0)

    def test_a_promotion_waits_for_leases_and_keeps_the_order(self):
        self.add_queue('pay', 6, '--order key')
        mirror = self.standby('pay')
        settle(self.old, 'pay', 'accept', receive(self.old, 'pay'), [0, 1])
        tokens = receive(self.old, 'pay')
        promotion = mirror.start('promote', '--unfenced --yes')
        promotion.await_output('queue pay at the source: workers have leased 2')
        promotion.kill()
        settle(self.old, 'pay', 'return', tokens, [2])
        settle(self.old, 'pay', 'accept', tokens, [3])
        mirror.call('promote', '--unfenced --yes')
        self.assertEqual([2, 5], list(receive(self.new, 'pay')))

    def test_the_definitions_follow_the_source(self):
        self.add_queue('def', 2)
        self.old.barnabas('topic create def2 -p 1')
        self.old.barnabas('queue create def-gone -t def --no-dead-letter-topic')
        self.old.barnabas('queue create def-two -t def -t def2 '
                          '--no-dead-letter-topic')
        mirror = self.standby('def', groups='def.*')
        self.assertIn('def-gone', names(self.new, 'queue'))
        self.new.barnabas('queue create def-local -t def '
                          '-c share.auto.offset.reset=latest')
        self.old.barnabas('queue delete def-gone --yes')
        self.old.barnabas('queue alter def-two --remove-topic def --yes')
        mirror.call('run', '-e')
        self.assertNotIn('def-gone', names(self.new, 'queue'))
        self.assertNotIn('dlq.def-local', names(self.new, 'topic'))
        self.assertEqual(['def2'],
                         describe(self.new, 'def-two')['queue']['topics'])
        # Runners add the topics that only share consumers read in this way.
        request = json.dumps({'queue': 'def-local', 'topics': ['def2'],
                              'memberTopics': True})
        self.new.barnabas(f"rpc Queues/CreateQueue -d '{request}'")
        self.assertEqual(
            ['def2'], describe(self.new, 'def-local')['queue']['memberTopics'])
        # This queue has no job, but a standby cannot know that.
        worker = Background(f'{self.new.program()} queue work def-two -e -- '
                            'true', self.new.folder)
        self.addCleanup(worker.kill)
        worker.await_output('standby of mirror def; retrying')
        self.assertIsNone(worker.process.poll())
        mirror.call('failover', '--yes')
        self.assertEqual(0, worker.process.wait(PATIENCE_S))
        self.assertEqual([0, 1], list(receive(self.new, 'def-local')))

    def test_a_queue_that_only_the_standby_has_keeps_its_settings(self):
        self.add_queue('own', 1)
        mirror = self.standby('own', groups='own.*')
        self.addCleanup(mirror.call, 'failover', '--yes')
        self.new.barnabas('topic create site -p 1')
        self.new.barnabas('queue create own-site -t site --order key')
        before = describe(self.new, 'own-site')['queue']
        mirror.call('run', '-e')
        self.assertEqual(before, describe(self.new, 'own-site')['queue'])
        self.assertEqual('key\n', self.new.barnabas(
            'config get group/own-site queue.order').stdout)

    def test_the_end_of_the_hold_needs_a_confirmation(self):
        self.add_queue('ends', 1)
        mirror = self.standby('ends')
        self.addCleanup(mirror.call, 'failover', '--yes')
        self.assertIn('--yes', mirror.call('alter', '--no-standby', fails=True))
        mirror.call('alter', '--no-standby --yes')

    def test_check_finds_a_group_with_the_name_of_a_queue(self):
        self.add_queue('clash', 1)
        self.new.barnabas('topic create other -p 1')
        self.new.barnabas('produce other', feed='a\n')
        self.new.barnabas('consume other -g clash --from-beginning -n 1')
        found = self.new.barnabas(
            f'mirror check --source {self.old.address} --topics clash '
            f'--standby {self.primary}', check=False)
        self.assertIn('a consumer group of this cluster has its name',
                      ' '.join(found.stdout.split()))

    def test_a_demoted_topic_gives_200_jobs_of_a_large_queue(self):
        self.add_queue('big', 210, partitions=51)
        mirror = self.standby('big')
        tokens = receive(self.old, 'big')
        self.alter_old({'create': {'source': self.new.address,
                                   'sourceClusterId': 'other'}})
        self.alter_old({'topics': [{
            'topic': 'big', 'action': 'MIRROR_ACTION_DEMOTE',
            'topicId': mirror.topics()['big']['copy']['sourceTopicId']}]})
        settle(self.old, 'big', 'return', tokens, range(200))
        settle(self.old, 'big', 'accept', tokens, range(200, 210))
        refused = self.old.barnabas('queue receive big --wait 0s', check=False)
        self.assertIn('READ_ONLY_TOPIC', refused.stderr)
        mirror.call('promote', '--unfenced --yes')
        self.assertEqual(list(range(200)), list(receive(self.new, 'big')))

    def alter_old(self, request):
        text = json.dumps({'name': 'reverse', **request})
        self.old.barnabas(f"rpc Mirrors/AlterMirror -d '{text}'")


if __name__ == '__main__':
    dev_cluster.main()
