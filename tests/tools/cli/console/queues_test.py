"""The screens of queues. The test makes the calls of a worker itself."""

import json
import shlex

from harness import dev_cluster, kafka_connection
from harness.browser import Browser
from harness.commands import ask, run, wait_for
from harness.console import Console
from harness.sql_topics import produce

MARKUP = '<img src=x>\u202e\x1b'
SHOWN_MARKUP = r'<img src=x>\u202e\u001b'
REJECT = {'action': 'SETTLE_ACTION_REJECT'}


def call(method, **fields):
    return ask(f'rpc Queues/{method} -d {shlex.quote(json.dumps(fields))}')


def create(queue, values, settings=None):
    """The queue reads a topic with its name."""
    run(f'barnabas topic create {queue} -p 1')
    call('CreateQueue', queue=queue, topics=[queue], settings=settings or {})
    produce(queue, [{'value': value} for value in values])


def work(queue, *results, **fields):
    """Receives one record for each result. With None, it stays leased."""
    for result in results:
        [delivery] = call('Receive', queue=queue, waitMs=8000, leaseMs=3600000,
                          **fields)['deliveries']
        if result:
            reply = call('Settle', queue=queue,
                         settlements=[{'token': delivery['token'], **result}])
            assert 'error' not in reply['results'][0], reply


def total(queue, name):
    return sum(int(each.get(name, 0)) for each in
               call('DescribeQueue', queue=queue)['partitions'])


def reject(queue, count):
    work(queue, *[REJECT] * count)
    wait_for('the dead letters', lambda: not total(queue, 'dead'))


def join(queue, member):
    """Sends the first heartbeat of a share consumer of Kafka."""
    def compact(text):
        return bytes([len(text) + 1]) + text.encode()

    # The request has epoch 0, no rack, one topic and no tagged fields.
    kafka_connection.call(
        dev_cluster.kafka_bootstrap(), kafka_connection.SHARE_GROUP_HEARTBEAT,
        b'\0' + compact(queue) + compact(member) + bytes(5) + b'\2' +
        compact(queue) + b'\0', version=1)


class QueuesTest(dev_cluster.ClusterTest):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.console = cls.enterClassContext(Console())
        cls.page = cls.enterClassContext(Browser(cls.console))

    def tearDown(self):
        self.page.check_log(refusals=True)

    def open_letters(self, queue, text):
        self.page.go(view='queue', queue=queue, tab='dead')
        self.page.see(text)

    def run_shown_command(self, selector='.command code'):
        return run(self.page.find(selector).text).stdout

    def test_numbers_and_holders_are_those_of_the_queue(self):
        create('busy', map(str, range(10)))
        later = {'action': 'SETTLE_ACTION_RELEASE', 'delayMs': 600000}
        reject('busy', 1)
        work('busy', None, None, later, later, later, workerName=MARKUP)
        self.page.go(view='queues', filter='busy')
        self.page.see('working', 'tbody')
        self.assertEqual(['busy', 'working', '4', '2', '3', '1'],
                         self.page.rows()[0][:6])
        self.assertIn('busy', self.run_shown_command())
        self.page.press('busy')
        self.page.see('Partitions')
        self.assertEqual(['busy', '0', 'working', '4', '2', '3', '1'],
                         self.page.rows()[0][:7])
        join('busy', 'consumer-1')
        self.page.see('consumer-1')
        self.assertRegex(self.page.text(), r'consumer-1\s+test\s+\S+\s+busy')
        self.page.press('Unfinished records')
        self.page.see('Time left')
        rows = self.page.rows()
        self.assertEqual(['busy[0] 1', 'leased', '1', SHOWN_MARKUP],
                         rows[0][:4])
        self.assertEqual(['busy[0] 5', 'delayed', '1', '–'], rows[4][:4])
        self.assertRegex(rows[4][4], r'^(9|10)(\.\d)? min$')
        self.assertIn('<img', self.run_shown_command())

    def test_a_topic_gets_a_queue_that_is_paused_and_listed(self):
        run('barnabas topic create fresh -p 1')
        run('seq 7 | barnabas produce fresh')
        self.page.go(view='topic', topic='fresh', tab='groups')
        self.page.press('Create queue')
        self.page.fill(queue='mailer\n')
        self.page.see('gets 5 attempts')
        self.page.press('Apply')
        self.page.see('Retries for')
        for button, state in ('Pause', 'paused'), ('Resume', 'waiting'):
            self.page.press(button)
            self.page.press('Apply')
            self.page.see(state, 'header [role=status]')
        for route in {'view': 'overview'}, {'view': 'topic', 'topic': 'fresh'}:
            self.page.go(**route)
            # The message of the last change also has the name.
            self.page.find('td a', 'mailer')
            self.assertRegex(self.page.text(), r'mailer\s+waiting\s+7\s')
        self.page.go(view='topic', topic='fresh', tab='settings')
        self.page.press('Delete topic')
        self.page.fill(typed='fresh\n')
        self.page.see('Queue mailer loses 7 unfinished jobs')
        self.page.press('Cancel')

    def test_a_setting_is_changed(self):
        create('tuned', ['a'])
        self.page.go(view='queue', queue='tuned', tab='settings')
        self.page.find('td code', 'share.delivery.count.limit').find_element(
            'xpath', 'ancestor::tr//button').click()
        self.assertNotIn('consumer.session', self.page.text('table'))
        self.page.fill(value='9\n')
        self.page.press('Apply')
        self.page.see('Changed', '.toast')
        wait_for('the value', lambda: call('DescribeQueue', queue='tuned')[
            'settings']['share.delivery.count.limit'] == '9')

    def test_a_letter_has_its_reason_and_leads_to_its_record(self):
        create('read', ['first', 'second'], {'share.delivery.count.limit': '1'})
        self.open_letters('read', 'No dead letter waits')
        work('read', REJECT | {'reason': MARKUP},
             {'action': 'SETTLE_ACTION_RELEASE', 'reason': 'timeout'})
        self.page.see('given up 2 more records')
        self.page.press('Load again')
        self.page.see('2 shown')
        self.assertEqual(
            [['read[0] 1', 'released at delivery 1timeout', 'no keysecond'],
             ['read[0] 0', 'rejected at delivery 1' + SHOWN_MARKUP,
              'no keyfirst']], [row[1:4] for row in self.page.rows()])
        self.assertIn('timeout', self.run_shown_command())
        self.page.fill(search='timeout\n')
        self.page.see('2 read, 1 found')
        self.page.press('read[0] 1')
        self.page.see('second', 'pre')
        self.page.see('The record has no headers.')
        run('barnabas topic delete read --yes && barnabas topic create read '
            '-p 1 && seq 2 | barnabas produce read')
        self.page.driver.refresh()
        self.page.see('deleted and created again')

    def test_queues_that_share_a_topic_see_their_own_letters(self):
        shared = {'errors.deadletterqueue.topic.name': 'failed'}
        create('left', ['of-left'], shared)
        create('right', ['of-right'], shared | {
            'errors.deadletterqueue.copy.record.enable': 'false'})
        reject('left', 1)
        reject('right', 1)
        produce('failed', [{'value': 'no letter'}, {'value': 'odd', 'headers': [
            {'name': '__dlq.errors.group', 'value': 'left'}]}])
        self.open_letters('left', '2 shown')
        self.assertCountEqual(['–', 'left[0] 0'],
                              [row[1] for row in self.page.rows()])
        self.page.see('its headers do not name a record')
        self.page.press('Redrive')
        self.page.press('Preview')
        self.page.see('Some dead letters may remain')
        self.page.press('Apply')
        self.page.see('1 requeued; other dead letters remain', 'dialog')
        self.page.see('1 shown')
        self.assertEqual((1, 0),
                         (total('left', 'backlog'), total('right', 'backlog')))
        self.open_letters('right', '1 shown')
        self.assertRegex(self.page.rows()[0][3], '^no copy.')

    def test_one_record_is_requeued_and_then_all(self):
        create('back', 'abc')
        reject('back', 3)
        self.open_letters('back', '3 shown')
        self.page.press('Requeue')
        self.page.see('offset 2 of back[0]', 'dialog')
        self.assertEqual(0, total('back', 'backlog'))
        requeue = self.page.find('dialog .command code').text
        self.page.press('Apply')
        self.page.see('Requeued the record')
        self.assertEqual(1, total('back', 'backlog'))
        self.assertRegex(run(requeue).stdout, 'alreadyUnfinished": ?true')
        self.page.press('Redrive')
        self.page.press('Preview')
        self.page.see('Expected: 2 requeued, 1 already unfinished')
        self.assertEqual(1, total('back', 'backlog'))
        self.page.press('Apply')
        self.page.see('2 requeued, 1 already unfinished', '.toast')
        self.assertEqual(3, total('back', 'backlog'))
        self.page.see('No dead letter waits')
        self.page.fill(all='All')
        self.page.see('3 shown')
        self.assertIn('rejected', self.run_shown_command())

    def test_a_removed_record_needs_a_choice(self):
        create('gone', ['lost', 'unread'])
        reject('gone', 1)
        run('barnabas topic trim gone --to end --yes')
        self.open_letters('gone', '1 shown')
        self.page.see('has removed 1 unfinished record')
        self.page.press('Requeue')
        self.page.press('Apply')
        self.page.see('OFFSET_OUT_OF_RANGE', 'dialog')
        self.page.press('Cancel')
        self.page.press('Redrive')
        self.page.press('Preview')
        self.page.see('no longer has the record 0', 'dialog')
        self.page.fill(skip='Skip')
        self.page.press('Preview')
        self.page.see('Expected: 1 skipped')
        self.page.fill(republish='Append')
        self.page.press('Preview')
        self.page.see('Expected: 1 republished')
        shown = self.page.find('dialog .command code').text
        self.assertIn('--republish --skip', shown)
        run(shown + ' --dry-run')
        self.page.press('Apply')
        self.page.see('1 republished', '.toast')
        self.assertEqual('lost\n',
                         run('barnabas consume gone -o start -e').stdout)

    def test_an_obstacle_is_named(self):
        create('stuck', ['a'])
        run('barnabas topic delete dlq.stuck --yes')
        work('stuck', REJECT | {'reason': 'no address'})
        self.page.go(view='queue', queue='stuck', tab='unfinished')
        self.page.see('held back', 'header')
        self.page.see('dlq.stuck', '.banner')
        self.page.see('Dead letters to write')
        self.assertEqual(['stuck[0] 0', 'dead', '1', '–', '–', 'no address'],
                         self.page.rows()[0])

    def test_missing_things_are_explained(self):
        create('bare', ['a'], {'errors.deadletterqueue.topic.name': ''})
        self.open_letters('bare', 'has no dead-letter topic')
        self.open_letters('nobody', 'UNKNOWN_QUEUE')
        with dev_cluster.temporary('--metadata-level 14'), Console() as old:
            self.assertIn('UNSUPPORTED_FEATURE', old.error('Queues/ListQueues'))


if __name__ == '__main__':
    dev_cluster.main()
