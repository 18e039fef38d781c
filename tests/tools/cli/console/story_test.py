"""The personal console in a browser, with three brokers."""

import http.server
import json
import subprocess
import threading
import time

from harness import dev_cluster
from harness.browser import Browser
from harness.commands import ask, run, wait_for
from harness.console import Console
from harness.sql_topics import consume, produce, produce_malformed

MARKUP = '<img src=x onerror=alert(1)>'


def contents(topic, *flags):
    return [(each['key'], each['value'], each['headers'])
            for each in consume(topic, *flags)]


class StoryTest(dev_cluster.ClusterTest):

    flags = '--brokers 3'

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.console = cls.enterClassContext(Console())
        cls.page = cls.enterClassContext(Browser(cls.console))

    def tearDown(self):
        self.page.go(view='access')
        self.page.check_log()

    def change(self, button, **values):
        """Carries out a change, and returns its command."""
        self.page.press(button)
        self.page.find('form.stack')
        self.page.fill(**values)
        if values:
            self.page.press('Preview')
        command = self.page.find('.command code').text
        self.page.press('', '.primary')
        wait_for('the change', lambda: not self.page.text('dialog'))
        return command

    def test_each_command_has_the_effect_of_its_change(self):
        def state():
            topic = ask('topic describe made -p')
            return len(topic['partitions']), topic['settings'], contents('made')

        page = self.page
        page.go(view='topics')
        commands = [self.change('Create topic', topic='made', partitions='2',
                                settings='retention.ms=999999999')]
        commands.append(self.change('Produce', key="it's", value='a\n$b\\',
                                    headers='h=1\nnone'))
        page.press('Partitions')
        commands.append(self.change('Add partitions', total='3'))
        page.press('Settings')
        commands.append(self.change('Change', value='-1'))
        made = state()
        self.assertEqual((3, [{'key': 'retention.ms', 'value': '-1'}], [
            ("it's", 'a\n$b\\', [{'name': 'h', 'value': '1'},
                                 {'name': 'none', 'value': None}])]), made)
        delete = self.change('Delete topic', typed='made')
        run(' && '.join(commands))
        self.assertEqual(made, state())
        run(delete + ' && ! barnabas topic describe made')
        # A poll may have met the deleted topic.
        page.go(view='access')
        page.check_log(refusals=True)

    def test_groups_with_any_name_can_be_changed(self):
        page, name = self.page, f"-{MARKUP}'\u202e"
        run('seq 10 | barnabas produce work')

        def describe():
            return json.loads(run(['barnabas', 'group', 'describe', '-ojson',
                                   '--', name]).stdout)

        with subprocess.Popen(
                ['timeout', '100', 'kcat', '-b', dev_cluster.kafka_bootstrap(),
                 '-X', f'client.id={MARKUP}', '-Xauto.offset.reset=earliest',
                 '-quG', name, 'work'], stdout=subprocess.PIPE) as member:
            self.assertIn(b'10\n', member.stdout)
            page.go(view='groups')
            page.press(f"-{MARKUP}'\\u202e")
            page.find('td', MARKUP)
            page.see('Kafka classic')
            member.terminate()
        page.see('The group has no members')
        command = self.change('Move offsets', to='-3')
        self.assertEqual('3', describe()['partitions'][0]['lag'])
        run(command)
        self.assertEqual('6', describe()['partitions'][0]['lag'])
        page.find('tbody a[href$="offset=4"]')
        self.assertEqual('6', page.rows()[0][2])
        run(['barnabas', 'rpc', 'CommitOffsets', '-d', json.dumps({
            'group': name, 'offsets': [{'topic': 'work', 'offset': 99}]})])
        page.see('beyond the end')
        command = self.change('Delete group', typed=f"-{MARKUP}'\\u202e")
        run(['barnabas', 'group', 'seek', '--to=0', '-ytwork', '--', name])
        run(command)
        self.assertEqual([], ask('group list')['groups'])
        page.go(view='access')
        page.check_log(refusals=True)

    def test_a_member_can_be_removed(self):
        run('echo 1 | barnabas produce held')
        with subprocess.Popen('barnabas consume held -g held --instance-id one '
                              '--session-timeout 5m'.split(),
                              stdout=subprocess.PIPE) as member:
            member.stdout.readline()
            member.kill()
        self.page.go(view='group', group='held')
        self.assertIn('remove-member held', self.change('Remove'))
        self.page.go(view='access')
        run('barnabas group seek held --to 0 -t held -y && '
            'barnabas group delete held -y')

    def test_bytes_are_shown_and_copied_exactly(self):
        page = self.page
        numbers = '{"n":18446744073709551615,"n":1.10,"e":{}}'
        produce('exact', [
            {'key': '', 'value': numbers}, {'key': 'k', 'value': None},
            {'key': b'\xff\0', 'value': 'a\0\r\n\u202e'},
            {'key': MARKUP, 'value': '=' + MARKUP,
             'headers': [{'name': MARKUP, 'value': MARKUP}]}])
        original = contents('exact')
        page.go(view='topic', topic='exact', **{'from': 'start'})
        self.assertEqual(
            [['empty', numbers], ['k', 'tombstone'],
             ['hex ff00', r'a\u0000\r\n\u202e'], [MARKUP, '=' + MARKUP]],
            [row[3:] for row in page.rows()])
        saved = page.download('Download all', 'exact.jsonl').decode()
        self.assertEqual(run(page.text('.command code')).stdout, saved)
        run('barnabas produce copy -f json', feed=saved)
        for offset in range(4):
            page.go(view='record', topic='exact', partition=0, offset=offset)
            run(self.change('Send again', topic='copy'))
            run(self.change('Edit and send', topic='copy'))
        self.assertEqual([[MARKUP, MARKUP]], page.rows())
        self.assertEqual(original + [each for each in original for _ in '1234'],
                         contents('copy'))
        page.go(view='record', topic='exact', partition=0, offset=0)
        page.see('{\n  "n": 18446744073709551615,\n  "n": 1.10,\n  "e": {}\n}')
        page.go(view='sql', statement='SELECT _value, 9007199254740993 n '
                'FROM exact WHERE _offset = 3')
        self.assertEqual([['=' + MARKUP, '9007199254740993']], page.rows())
        self.assertEqual(f"\ufeff_value,n\r\n'={MARKUP},9007199254740993\r\n",
                         page.download('Download CSV', 'result.csv').decode())
        produce_malformed('exact')
        page.go(view='topic', topic='exact')
        self.assertIn('cannot be decoded', page.rows()[0][4])

    def test_an_edit_keeps_line_endings_and_an_offset_has_a_command(self):
        run('barnabas topic create uneven -p 2')
        produce('uneven', [{'value': 'a\r\nb'}], '-p', '1')
        self.page.go(view='record', topic='uneven', partition=1, offset=0)
        self.change('Edit and send', partition='1', value='a\nc')
        self.page.go(view='topic', topic='uneven', at=1, **{'from': 'offset'})
        self.page.see('1 shown')
        self.assertEqual('a\r\nc', json.loads(
            run(self.page.text('.command code')).stdout)['value'])

    def test_a_value_of_30_mib_is_cut_and_downloaded(self):
        value = 'ä123456\n'.encode() * (30 * 2**20 // 9)
        run('barnabas topic create large -r 1 -c max.message.bytes=33000000 && '
            'barnabas produce large -D END', feed=value.decode())
        self.page.go(view='record', topic='large', partition=0, offset=0)
        self.page.find('.badge', 'only the first 1 MiB is shown')
        self.assertTrue(value == self.page.download('Download value',
                                                    'value.txt'))

    def test_another_site_can_neither_call_nor_frame_it(self):
        driver = self.page.driver
        with http.server.ThreadingHTTPServer(
                ('127.0.0.1', 0), http.server.BaseHTTPRequestHandler) as site:
            threading.Thread(target=site.serve_forever, daemon=True).start()
            driver.get(f'http://127.0.0.1:{site.server_port}/')
            site.shutdown()
        self.assertEqual('refused', driver.execute_async_script("""
            const [url, key, done] = arguments;
            const frame = document.createElement('iframe');
            frame.src = url;
            frame.onload = () => fetch(url + 'api/session', {
              method: 'POST', headers: {'Authorization': 'Bearer ' + key,
                                        'Content-Type': 'application/json'},
            }).then(() => done('called'), () => done('refused'));
            document.body.append(frame)""", self.console.url, self.console.key))
        self.assertIn('frame-ancestors', str(driver.get_log('browser')))
        driver.get(self.console.address)
        self.page.see('Brokers running')
        driver.get_log('browser')

    def test_one_record_of_a_million_is_found_and_sent_again(self):
        page, driver = self.page, self.page.driver
        run('barnabas topic create big -p 6 && seq 500000 | barnabas produce '
            'big && echo wanted | barnabas produce big -H trace=4711 && '
            'seq 499999 | barnabas produce big')
        page.go(view='topics')
        page.press('big')
        page.see('1,000,000', '.stats')
        page.press('Load more')
        page.see('100 shown')
        page.press('', 'tbody a')
        page.see('Local time')
        driver.back()
        page.see('100 shown')
        self.assertEqual(100, len({tuple(row) for row in page.rows()}))
        page.fill(search='trace=4711\n')
        page.see('1,000,000 read, 1 found')
        found = json.loads(run(page.text('.command code')).stdout)
        self.assertEqual([str(found['partition']), found['offset']],
                         page.rows()[0][1:3])
        link = page.find('tbody a').get_attribute('href')
        self.assertNotIn(self.console.key, link + driver.current_url)
        page.fill(**{'from': 'Live'})
        page.find('.badge', 'live')

        driver.switch_to.new_window('tab')
        driver.get(link)
        self.change('Send again', topic='big')
        page.press('Overview')
        page.see('Healthy')
        page.check_log()
        run('barnabas dev kill 100')
        begin = time.monotonic()
        page.see('broker 100', '.findings')
        print(f'the broker is named after {time.monotonic() - begin:.1f} s')
        driver.close()
        driver.switch_to.window(driver.window_handles[0])
        for number in range(6):
            run(f'echo later | barnabas produce big -H trace=4711 -p{number}')
        page.see('7 read, 7 found')
        self.assertCountEqual(['wanted'] + ['later'] * 6,
                              [row[4] for row in page.rows()])
        run('barnabas dev resume 100')
        page.check_log(refusals=True)


if __name__ == '__main__':
    dev_cluster.main()
