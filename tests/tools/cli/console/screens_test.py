"""Opens each screen when it is empty, in use and failing.

No screen may be wider than its window, and each control needs a name. If
SCREENSHOTS names a folder, it gets pictures in two widths, light and dark. The
manual has busy-records-1280-light.png, busy-preview-1280-light.png,
busy-letters-1280-light.png and failing-overview-1280-dark.png.
"""

import concurrent.futures
import json
import os
import random
import subprocess
import threading
import time

from harness import dev_cluster
from harness.browser import Browser
from harness.commands import ask, run, wait_for
from harness.console import Console
from harness.sql_topics import produce

FOLDER = os.environ.get('SCREENSHOTS')
ORDERS = {'view': 'topic', 'topic': 'orders'}
PARCELS = {'view': 'subject', 'subject': 'parcels-value'}
EMAILS = {'view': 'queue', 'queue': 'emails'}
# The route of each screen, and a text that shows that it has its data.
SCREENS = {
    'overview': ({'view': 'overview'}, 'Broker 102'),
    'topics': ({'view': 'topics'}, 'Retention'),
    'groups': ({'view': 'groups'}, 'Protocol'),
    'transactions': ({'view': 'transactions'}, 'Coordinator'),
    'access': ({'view': 'access'}, 'Permission'),
    'schemas': ({'view': 'schemas'}, 'Latest version'),
    'queues': ({'view': 'queues'}, 'Backlog'),
    'balance': ({'view': 'balance'}, 'replicas per broker'),
    'backup': ({'view': 'backup'}, 'Newest restore point'),
    'cluster': ({'view': 'settings'}, 'num.partitions'),
    'broker': ({'view': 'settings', 'broker': 102}, 'disk.reserve.bytes'),
    'records': (ORDERS, '50 shown'),
    'partitions': (ORDERS | {'tab': 'partitions'}, 'High watermark'),
    'settings': (ORDERS | {'tab': 'settings'}, 'retention.ms'),
    'readers': (ORDERS | {'tab': 'groups'}, 'billing'),
    'group': ({'view': 'group', 'group': 'billing'}, ' old'),
    'queue': (EMAILS, 'Partitions'),
    'unfinished': (EMAILS | {'tab': 'unfinished'}, 'mailer-1'),
    'letters': (EMAILS | {'tab': 'dead'}, 'no such mailbox'),
    'sql': ({'view': 'sql', 'statement':
             'SELECT item, count(*) AS orders, round(sum(amount)) AS total\n'
             "FROM orders WHERE _time > ago('1h')\nGROUP BY 1 ORDER BY 3 DESC"},
            'Download CSV'),
    'subject': (PARCELS, 'schema get'),
    'difference': (PARCELS | {'compare': 1}, 'schema diff'),
    'tiers': ({'view': 'topic', 'topic': 'parcels', 'tab': 'partitions'},
              'Uploaded up to'),
    'decoded': ({'view': 'topic', 'topic': 'parcels'}, 'cannot be decoded'),
    'parcel': ({'view': 'record', 'topic': 'parcels', 'offset': 0}, 'Oslo'),
    'record': ({'view': 'record', 'topic': 'orders', 'partition': 0,
                'offset': 1}, 'trace'),
}


def send_orders(chance):
    produce('orders', [{
        'key': f'order-{chance.randrange(10000, 99999)}',
        'timestampMs': int(time.time() * 1000) - age,
        'headers': [{'name': 'trace', 'value': chance.randbytes(8).hex()}],
        'value': {'item': chance.choice(['tea', 'rice', 'milk', 'coffee']),
                  'amount': chance.randrange(9999) / 100,
                  'to': {'city': chance.choice(['Oslo', 'Lyon', 'Porto'])}},
    } for age in range(chance.randrange(80, 400), 0, -1)])


def send_parcels():
    fields = [{'name': 'city', 'type': 'string'}]
    run('barnabas topic create parcels -p 1 -c remote.storage.enable=true '
        '-c local.retention.ms=1s')
    for kind in ('int', 'double'):
        run('cd && cat > parcel.avsc && '
            'barnabas schema register parcels-value parcel.avsc',
            feed=json.dumps({'type': 'record', 'name': 'Parcel', 'fields': [
                *fields, {'name': 'kg', 'type': kind}]}))
        produce('parcels', [{'value': {'city': 'Oslo', 'kg': 2}}],
                '--schema=latest')
    produce('parcels', [{'value': b'\0\0\0\0\1\x7e'}])


def work_on_emails():
    """Leaves records in each state, and three dead letters."""
    run('barnabas topic create signups -p 1 && '
        'barnabas queue create emails --topic signups')
    produce('signups', [
        {'key': f'user-{number}', 'value': {'to': f'u{number}@example.org'}}
        for number in range(40)])
    request = {'queue': 'emails', 'recordsMax': 8, 'waitMs': 8000,
               'leaseMs': 3600000, 'workerName': 'mailer-1'}
    deliveries = ask(f"rpc Receive -d '{json.dumps(request)}'")['deliveries']
    results = [{'action': 'SETTLE_ACTION_REJECT', 'reason': reason}
               for reason in ('550 no such mailbox', '552 the mailbox is full',
                              'the template "welcome" needs the field "name"')]
    results += [{'action': 'SETTLE_ACTION_ACCEPT'},
                {'action': 'SETTLE_ACTION_RELEASE', 'delayMs': 600000}]
    request = {'queue': 'emails', 'settlements': [
        {'token': deliveries[i]['token'], **result}
        for i, result in enumerate(results)]}
    run(f"barnabas rpc Settle -d '{json.dumps(request)}'")


class ScreensTest(dev_cluster.ClusterTest):

    flags = '--brokers 3'

    def look(self, name):
        driver = self.page.driver
        for node in driver.execute_cdp_cmd('Accessibility.getFullAXTree',
                                           {})['nodes']:
            if node.get('role', {}).get('value') in (
                    'button', 'link', 'textbox', 'searchbox', 'combobox',
                    'checkbox', 'spinbutton'):
                self.assertTrue(node['name']['value'], (name, node))
        for width in (400, 1280):
            driver.execute_cdp_cmd('Emulation.setDeviceMetricsOverride', {
                'width': width, 'height': 860, 'deviceScaleFactor': 1,
                'mobile': False})
            self.assertLessEqual(driver.execute_script(
                'return document.documentElement.scrollWidth'), width, name)
            for scheme in ('light', 'dark') if FOLDER else ():
                driver.execute_cdp_cmd('Emulation.setEmulatedMedia', {
                    'features': [{'name': 'prefers-color-scheme',
                                  'value': scheme}]})
                self.assertTrue(driver.save_screenshot(
                    f'{FOLDER}/{name}-{width}-{scheme}.png'))

    def visit(self, state, names):
        for name in names:
            route, text = SCREENS[name]
            self.page.go(**route)
            self.page.see(text)
            if FOLDER and state != 'empty' and name in ('overview', 'group'):
                wait_for('some points of the chart', lambda: self.page.driver
                         .execute_script('return document.querySelector(".line"'
                                         ')?.outerHTML.split(",").length > 5'))
            self.look(f'{state}-{name}')

    def start_clients(self):
        chance, ended = random.Random(1), threading.Event()
        run('barnabas topic create orders payments shipments -p 6 && barnabas '
            'topic create customers -p 3 -c cleanup.policy=compact && barnabas '
            'security acl create --allow User:shop --producer --topic orders')
        send_orders(chance)
        send_parcels()
        work_on_emails()
        run('barnabas consume orders -g billing -e')
        send_orders(chance)

        def load():
            for _ in range(1000):
                if not ended.wait(0.5 if FOLDER else 5):
                    send_orders(chance)

        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        self.addCleanup(pool.submit(load).result)
        self.addCleanup(ended.set)
        for command in ('consume orders -g shipping', 'produce payments '
                        '--transactional-id checkout --transaction-timeout 9m'):
            client = self.enterContext(subprocess.Popen(
                ['barnabas', '-q', *command.split()], stdin=subprocess.PIPE,
                stdout=subprocess.DEVNULL, bufsize=0))
            self.addCleanup(client.kill)
            client.stdin.write(b'the first payment\n')
        wait_for('a transaction',
                 lambda: ask('txn list --open')['transactions'])

    def test_screens_fit_and_name_their_controls(self):
        self.page = self.enterContext(Browser(self.enterContext(Console())))
        self.visit('empty', list(SCREENS)[:7])
        self.start_clients()
        self.visit('busy', SCREENS)
        self.page.press('Edit and send')
        self.page.press('Preview')
        self.page.see('One record goes')
        self.look('busy-produce')
        self.page.go(view='settings', filter='retention')
        self.page.find('td code', 'retention.ms').find_element(
            'xpath', 'ancestor::tr//button').click()
        self.page.fill(value='30\n')
        self.page.see('topic orders: this change deletes', 'dialog')
        self.look('busy-preview')
        self.page.go(view='transactions')
        self.page.see('checkout')
        self.page.check_log()
        run('barnabas dev kill 102')
        self.page.go(view='topics')
        self.page.see('under-replicated')
        self.visit('failing', SCREENS if FOLDER else ['overview', 'partitions'])
        run('barnabas dev kill 1')
        self.page.go(view='overview')
        self.page.find('td .badge', 'unknown')
        run('barnabas dev resume 1')
        self.page.check_log(refusals=True)


if __name__ == '__main__':
    dev_cluster.main()
