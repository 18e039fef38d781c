"""The personal console in a browser, with three brokers."""

import http.server
import json
import os
import struct
import subprocess
import threading
import time
import uuid

from harness import dev_cluster
from harness.browser import Browser
from harness.commands import PATIENCE_S, ask, run, wait_for
from harness.console import Console
from harness.rotation import ALL_CASES, share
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
        command = self.page.find('.command code').get_property('innerText')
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
        copies = []
        for offset in range(4):
            page.go(view='record', topic='exact', partition=0, offset=offset)
            for button in share(('Send again', 'Edit and send'), shift=offset):
                run(self.change(button, topic='copy'))
                copies += [original[offset]] * 2
        self.assertEqual([[MARKUP, MARKUP]], page.rows())
        self.assertEqual(original + copies, contents('copy'))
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

    def test_settings_of_the_cluster_and_of_a_broker_can_be_changed(self):
        key = 'log.cleaner.backoff.ms'

        def values():
            return [int(run(f'barnabas config get broker/{each} {key}').stdout)
                    for each in (100, 101)]

        self.page.go(view='settings', filter=key)
        self.change('Change', value='20s')
        self.page.go(view='settings', broker=101, filter=key)
        command = self.change('Change', value='30s')
        wait_for('both values', lambda: values() == [20000, 30000])
        self.change('Change', value='')
        wait_for('the inherited value', lambda: values() == [20000, 20000])
        self.page.press('Change')
        self.page.fill(value='1\n')
        self.page.see('INVALID_SETTING', 'dialog')
        self.page.fill(value='40s\n')
        self.page.find('button', 'Apply')
        run(command)
        self.page.press('Apply')
        self.page.see('VERSION_MISMATCH', 'dialog')
        wait_for('the value of the command', lambda: values() == [20000, 30000])

    def test_a_preview_and_a_query_show_their_warnings(self):
        produce('warned', [{'value': {'n': 1}}] * 6 + [{'value': 'text'}])
        self.page.go(view='topic', topic='warned', tab='settings',
                     filter='retention.ms')
        self.page.press('Change')
        self.page.fill(value='30\n')
        self.page.see('to 30 (30 ms)', 'dialog')
        self.page.see('up to 7', 'dialog .banner.bad')
        self.page.go(view='sql', statement='SELECT sum(n) FROM warned')
        self.assertEqual([['6']], self.page.rows())
        self.page.see('JSON', '.banner.warn')

    def test_each_format_is_shown_found_and_edited_in_its_partition(self):
        page, name = self.page, uuid.UUID(int=2**127 + 5)
        cases = [('short', struct.pack('>h', -2), '-2'),
                 ('integer', b'{  }', '2065703037'),
                 ('long', struct.pack('>q', 2**53 + 1), '9007199254740993'),
                 ('float', struct.pack('>f', 0.1), '0.1'),
                 ('double', struct.pack('>d', -1.5e300), '-1.5e+300'),
                 ('uuid', name.bytes, str(name))]
        run('barnabas topic create typed -p 3')
        produce('typed', [{'key': stored, 'value': stored}
                          for _, stored, _ in cases], '-p', '2')
        for kind, _, text in share(cases, 3):
            page.go(view='topic', topic='typed', keyAs=kind, valueAs=kind,
                    match='key', search=text)
            self.assertEqual([[text, text]], [row[3:] for row in page.rows()])
            page.press('', 'tbody a')
            page.find('pre', text)
            self.change('Edit and send', value=text)
        original = contents('typed')[:6]
        self.assertEqual(original + share(original, 3),
                         contents('typed', '-p2'))
        produce('typed', [{'key': str(name), 'value': 'abc'}])
        page.go(view='topic', topic='typed', keyAs='uuid', match='key',
                search=str(name).upper())
        found = 2 + share(cases, 3).count(cases[-1])
        page.see(f'{found} found')
        self.assertEqual(found,
                         run(page.text('.command code')).stdout.count('\n'))
        page.fill(valueAs='Long')
        page.see('not Long (8 bytes) abc')
        page.fill(keyAs='Short', search='32768\n')
        page.see('from -32768 to 32767')

    def test_the_page_loads_below_a_prefix_without_a_final_slash(self):
        with Console('--public-url http://localhost/a/b') as console:
            self.page.driver.get(f'{console.url}a/b#key={console.key}')
            self.page.see('Brokers running')
            self.page.driver.get(self.console.address)
        self.page.see('Brokers running')
        self.page.driver.get_log('browser')

    def test_a_value_of_30_mib_is_cut_and_downloaded(self):
        line = ('ä' + '123456' * (1 if ALL_CASES else 16) + '\n').encode()
        value = line * (30 * 2**20 // len(line))
        run('barnabas topic create large -r 1 -c max.message.bytes=33000000 && '
            'barnabas produce large -D END', feed=value.decode())
        # No script runs while the browser lays out up to 116,000 lines.
        self.page.driver.set_script_timeout(2 * PATIENCE_S)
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

    def test_one_record_of_many_is_found_and_sent_again(self):
        page, driver = self.page, self.page.driver
        # Programs with a sanitizer need minutes for a million records.
        million = ALL_CASES and 'BARNABAS_SANITIZER' not in os.environ
        half = 500_000 if million else 50_000
        run(f'barnabas topic create big -p 6 && seq {half} | barnabas produce '
            'big && echo wanted | barnabas produce big -H trace=4711 && '
            f'seq {half - 1} | barnabas produce big')
        page.go(view='topics')
        page.press('big')
        page.see(f'{2 * half:,}', '.stats')
        page.press('Load more')
        page.see('100 shown')
        page.press('', 'tbody a')
        page.see('Local time')
        driver.back()
        page.see('100 shown')
        self.assertEqual(100, len({tuple(row) for row in page.rows()}))
        page.fill(search='trace=4711\n')
        page.see(f'{2 * half:,} read, 1 found')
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
