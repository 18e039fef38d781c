"""`barnabas view`, with three brokers."""

import json
import os
import pathlib
import pty
import re
import subprocess

from harness import dev_cluster
from harness.commands import ask, run, wait_for
from harness.rotation import ALL_CASES
from harness.sql_topics import consume, produce, query
from harness.view_kills import check_totals, stored

GOLDEN = {number: pathlib.Path(__file__).with_name(
    f'view_format_{number}.sql').read_text() for number in (1, 2)}
UNIT = pathlib.Path('tools/deploy/systemd/view.service').read_text()
COUNTS = ('CREATE TABLE t(k PRIMARY KEY, n);\nINSERT INTO t SELECT k, count(*) '
          'FROM new.%s GROUP BY 1 '
          'ON CONFLICT DO UPDATE SET n = n + excluded.n;')
STRICT = COUNTS.replace('KEY', "KEY CHECK(k != '!')")


def send(topic, keys):
    produce(topic, [{'value': {'k': key}} for key in keys])


def view(name, flags='', script=COUNTS, check=True):
    pathlib.Path(f'{name}.sql').write_text(script % name)
    return run(f'barnabas view run {name}.sql --db {name}.db -e {flags}', check)


def table(name):
    return stored(f'{name}.db', 'SELECT * FROM t ORDER BY 1')


def published(topic):
    return [each['value'] and json.loads(each['value'])
            for each in consume(topic)]


def restore(number, name, output):
    script = GOLDEN[number].replace('golden', name).replace(
        'INPUT', ask(f'topic describe {name}')['id']).replace(
        'OUTPUT', ask(f'topic describe {output}')['id'])
    run(f'rm -f {name}.db*; sqlite3 {name}.db', feed=script)


class ViewTest(dev_cluster.ClusterTest):

    flags = '--brokers 3'

    def setUp(self):
        os.chdir(pathlib.Path.home())

    def assert_stops(self, text, name, flags='', script=COUNTS):
        before = table(name)
        done = view(name, flags, script, check=False)
        self.assertNotEqual(0, done.returncode)
        self.assertIn(text, done.stderr)
        self.assertNotRegex(done.stderr, re.escape(text) + '.*trying again')
        self.assertEqual(before, table(name))

    def test_totals_survive_kills(self):
        self.assertGreater(len(check_totals(15 if ALL_CASES else 5)), 100)

    def test_format_1_resumes_and_repeats_no_change(self):
        send('golden', 'aa')
        run('barnabas topic create golden-out')
        # The second run is like one after a crash behind the broker's commit.
        for _ in range(2):
            restore(1, 'golden', 'golden-out')
            view('golden', '--publish t=golden-out')
        send('golden', 'a')
        view('golden', '--publish t=golden-out')
        self.assertEqual([(20,), (21,)], query('SELECT n FROM "golden-out"'))

    def test_format_1_keeps_its_types_until_a_rebuild(self):
        send('old', ['1', '1', '1', ''])
        run('barnabas topic create old-out')
        restore(1, 'old', 'old-out')
        view('old', '', COUNTS + 'CREATE INDEX by_n ON t(n)')
        self.assertEqual([('', 1), ('1', 1), ('a', 20)], table('old'))
        self.assertEqual('', view('old', '--rebuild -q').stderr)
        self.assertEqual([(None, 1), (1, 3)], table('old'))
        restore(1, 'old', 'old-out')
        run('barnabas topic trim old -o 1 --yes')
        self.assertIn('loses history', view('old', '--rebuild').stderr)

    def test_format_2_resumes_and_repeats_no_dead_letter(self):
        send('second', ['x', 'x', '1'])
        run('barnabas topic create second-out')
        for _ in range(2):
            restore(2, 'second', 'second-out')
            done = view('second', '--dead-letter second-out -q')
            self.assertEqual('', done.stderr)
        self.assertEqual([(1, 21)], table('second'))
        self.assertEqual([{}], published('second-out'))

    def test_layout_is_no_change(self):
        send('layout', 'a')
        view('layout', '', STRICT.replace(';', ' -- why\n;'))
        pathlib.Path('other.sql').write_text(
            (STRICT % '"layout"').lower().replace(', ', "/* it's; */,\n"),
            encoding='utf-16', newline='\r\n')
        self.assertEqual(
            '', run('barnabas view run other.sql --db layout.db -e -q').stderr)
        self.assertIn('from now on',
                      view('layout', '-q', STRICT.replace("'!", "' !")).stderr)
        [offset] = ask('group describe view.layout')['partitions']
        self.assertEqual('1', offset['committedOffset'])

    def test_changed_statements_keep_the_rows(self):
        send('grow', ['a', None])
        view('grow', '--publish t=grown', COUNTS + 'CREATE INDEX gone ON t(n);'
             'CREATE VIEW v AS SELECT * FROM t')
        run('barnabas topic trim grow -o 2 --yes; '
            'sqlite3 grow.db "CREATE INDEX mine ON t(n)"')
        produce('grow', [{'value': {'x': '5'}}])
        send('more', 'z')
        script = """CREATE TABLE t(k PRIMARY KEY, x DEFAULT 0, n);
            CREATE VIEW v AS SELECT * FROM t; CREATE INDEX by_x ON t(x);
            INSERT INTO t SELECT k, x, 1 FROM new.%s WHERE x < 10
              ON CONFLICT DO UPDATE SET n = n + 1, x = x + excluded.x;"""
        more = 'CREATE TABLE u(k); INSERT INTO u SELECT k FROM new.more'
        for text in (script + more, script, script + more):
            view('grow', '--publish t=grown', text)
            self.assertEqual([('z',)], stored('grow.db', 'SELECT * FROM u'))
        self.assertCountEqual([(None, 5, 2), ('a', 0, 1)],
                              stored('grow.db', 'SELECT * FROM v'))
        self.assertIn({'k': 'a', 'x': 0, 'n': 1}, published('grown'))
        self.assertCountEqual([('by_x',), ('mine',)], stored(
            'grow.db', 'SELECT name FROM sqlite_master '
            "WHERE sql LIKE 'CREATE INDEX%'"))
        self.assert_stops('lose its column "x"', 'grow')
        self.assert_stops('do not fit', 'grow', '',
                          script.replace('n);', 'n CHECK(n > 1));'))
        self.assert_stops('none of the tables', 'grow', '',
                          COUNTS.replace(' t', ' other'))

    def test_latest_gets_a_new_field_and_its_loss_is_reported(self):
        script = ('CREATE TABLE t(k, v); INSERT INTO t SELECT k, FIELD FROM '
                  'new.%s LEFT JOIN latest.people p ON p._key = k')
        for key, value in (('a', {'x': 1}), ('b', {'y': '2'}), ('a', None)):
            produce('people', [{'key': key, 'value': value}])
            send('joined', key)
            view('joined', '', script.replace('FIELD', 'x'))
        send('joined', 'b')
        script = script.replace('FIELD', 'y')
        view('joined', '', script)
        self.assertCountEqual([('a', 1), ('b', None), ('a', None), ('b', 2)],
                              table('joined'))
        run('barnabas topic trim people -o 2 --yes')
        self.assertIn('1 of the keys',
                      view('joined', '--rebuild', script).stderr)

    def test_failing_records_are_named_and_count_in_no_table(self):
        send('bad', 'ab!a!')
        for conflict in ('ABORT', 'FAIL', 'ROLLBACK'):
            script = ('CREATE TABLE u(k); INSERT INTO u SELECT k FROM new.bad;'
                      + STRICT.replace('INSERT', f'INSERT OR {conflict}'))
            self.assertIn('bad[0] offset 2',
                          view('bad', '--rebuild', script, False).stderr)
            done = view('bad', '--skip-failed -q', script)
            self.assertEqual(['2', '4'], re.findall('offset (.)', done.stderr))
            self.assertEqual([('a', 2), ('b', 1)], table('bad'))
            self.assertEqual(3, len(stored('bad.db', 'SELECT * FROM u')))
        self.assertIn('bad[0] offset 2',
                      run('barnabas view check bad.sql', False).stderr)

    def test_no_record_is_blamed_for_a_statement_or_the_disk(self):
        send('blame', 'a')
        view('blame')
        send('blame', 'b')
        self.assert_stops('without new records', 'blame', '--skip-failed',
                          COUNTS + "DELETE FROM t WHERE k < ago('soon')")
        pathlib.Path('blame.sql').write_text(
            COUNTS % 'blame' + 'INSERT INTO t SELECT 1, zeroblob(40000000) '
            'FROM new.blame')
        done = run("trap '' XFSZ; ulimit -f 1000; barnabas view run blame.sql "
                   '--db blame.db --skip-failed -e', check=False)
        self.assertIn('free space', done.stderr)
        self.assertNotIn('offset', done.stderr)
        view('blame')
        self.assertEqual([('a', 1), ('b', 1)], table('blame'))

    def test_dead_letters_are_sent_once(self):
        # The headers make it larger than the default limit of a topic.
        value = {'k': '!', 'padding': 'x' * 1_048_400}
        produce('dead', [{'key': b'\xff', 'value': value}], '-H', 'trace=7')
        for command, flags in ((':', ''), (':', '--rebuild'),
                               ('rm dead.db*', '')):
            run(command)
            view('dead', f'--dead-letter letters {flags}', STRICT)
        [letter], [source] = consume('letters'), consume('dead')
        for part in ('key', 'value'):
            self.assertEqual(source[part], letter[part])
        self.assertEqual(source['headers'], letter['headers'][:1])
        self.assert_stops('already uses', 'dead', '--dead-letter dead', STRICT)

    def test_an_interrupted_rebuild_publishes_only_differences(self):
        send('long', 'x' + 'a' * 60_000 + '!b')
        view('long', '--publish t=short')
        before = published('short')
        run('barnabas topic trim long -o 1 --yes')
        view('long', '--publish t=short --rebuild', STRICT, check=False)
        self.assertEqual(['a'], [key for key, _ in table('long')])
        self.assertEqual(before, published('short'))
        view('long', '--publish t=short')
        self.assertEqual([*before, None], published('short'))

    def test_rebuild_asks_after_compaction_but_not_for_markers(self):
        run('barnabas config set cluster log.cleaner.backoff.ms=100 && '
            'barnabas topic create marked -c segment.ms=1')
        for _ in range(3):
            send('origin', 'a')
            view('origin', '--publish t=marked')
        view('marked')
        self.assertEqual('', view('marked', '--rebuild -q').stderr)
        run('barnabas config set topic/marked cleanup.policy=compact '
            'min.cleanable.dirty.ratio=0')
        wait_for('compaction', lambda: len(consume('marked')) < 3)
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        for answer, code in ((b'n\n', 2), (b'y\n', 0)):
            self.assertEqual([('a', 3)], table('marked'))
            os.write(keyboard, answer)
            self.assertEqual(code, subprocess.call(
                'barnabas view run marked.sql --db marked.db -e -q --rebuild'
                .split(), stdin=terminal, stderr=terminal, timeout=120))
        self.assertLess(table('marked'), [('a', 3)])
        restore(1, 'marked', 'marked')
        self.assertIn('loses history', view('marked', '--rebuild').stderr)

    def test_a_pause_beyond_the_life_of_tombstones_gets_a_warning(self):
        run('barnabas config set cluster log.cleaner.backoff.ms=100 && '
            'barnabas topic create gone -c segment.ms=1 '
            '-c cleanup.policy=compact -c min.cleanable.dirty.ratio=0')

        def put(key, flags=''):
            run(f'barnabas produce gone -K : {flags}', feed=key + ':{"k":1}')

        def after_an_hour():
            run('sqlite3 gone.db', feed="UPDATE _view SET value = datetime("
                "value, '-1 hour') WHERE name = 'advanced at'")
            return view('gone', '-q').stderr

        def has_no_tombstone():
            put('b')
            return not query("SELECT 1 FROM gone WHERE _key = 'a'")

        put('a')
        view('gone')
        put('a', '--transactional-id gone')
        self.assertEqual('', after_an_hour())
        run('barnabas config set topic/gone delete.retention.ms=0')
        run('barnabas produce gone -K : -Z', feed='a:')
        wait_for('compaction', has_no_tombstone)
        self.assertIn('keys that were deleted', after_an_hour())
        put('c')
        self.assertEqual('', after_an_hour())

    def test_published_values_keep_their_types(self):
        values = [{'k': k, 'o': {'a': [1]}, 'l': [1], 'b': k == 1, 's': '[1]',
                   'm': mixed} for k, mixed in enumerate(('[1]', [1], True, 7))]
        script = ('CREATE TABLE t(k PRIMARY KEY, o JSON, l, b BOOLEAN, s, '
                  "m JSON); INSERT INTO t SELECT k, o, l, b, s, _value -> 'm' "
                  'FROM new.%s')
        for part in (values[:2], values[2:]):
            produce('typed', [{'value': each} for each in part])
            view('typed', '--publish t=typed-out', script)
        view('typed', '--publish t=typed-out --rebuild', script)
        self.assertEqual(json.dumps(values), json.dumps(published('typed-out')))
        self.assertIn('as BOOLEAN', view('typed', '--publish t=typed-out',
                                         script.replace('BOOLEAN', '')).stderr)

    def test_the_first_start_publishes_while_a_broker_is_down(self):
        send('down', 'a')
        run('barnabas dev kill 101')
        self.addCleanup(run, 'barnabas dev resume 101')
        view('down', ' '.join(f'--publish t=down-{n}' for n in range(3)))
        for n in range(3):
            self.assertEqual([{'k': 'a', 'n': 1}], published(f'down-{n}'))

    def test_the_command_of_the_unit_finishes_a_rebuild(self):
        send('unit', 'a')
        view('unit', '--publish t=unit-out')
        send('unit', 'a')
        command = re.sub(r'/\S+/', '', re.search('ExecStart=(.*)', UNIT)[1])
        with subprocess.Popen(command.replace('%i', 'unit').replace(
                '$FLAGS', '--publish t=unit-out --rebuild').split()) as runner:
            try:
                wait_for('the new count', lambda: [1, 2] == [
                    row['n'] for row in published('unit-out')])
            finally:
                runner.terminate()
            self.assertEqual(0, runner.wait())

    def test_missing_keys_share_one_row(self):
        for _ in range(2):
            send('gaps', ['a', None])
            view('gaps')
        self.assertEqual([(None, 2), ('a', 2)], table('gaps'))

    def test_wrong_state_stops_the_view_and_keeps_its_rows(self):
        send('s', 'ab')
        view('s')
        self.assert_stops('typo', 's', '', COUNTS + 'DELETE FROM typo')
        self.assert_stops('typo', 's', '--rebuild', COUNTS + 'DELETE FROM typo')
        self.assert_stops('new."s"', 's', '--rebuild',
                          COUNTS.replace('new.', ''))
        send('s', 'cd')
        run('barnabas topic trim s -o 3 --yes')
        self.assert_stops('--skip-deleted', 's')
        self.assertIn('s[0]: records 2 to 2',
                      view('s', '--skip-deleted -q').stderr)
        self.assertEqual([('a', 1), ('b', 1), ('d', 1)], table('s'))
        run('barnabas topic delete s --yes')
        send('s', 'eee')
        self.assert_stops('created again', 's')
        self.assertIn('loses history', view('s', '--rebuild').stderr)
        self.assertEqual([('e', 3)], table('s'))
        run('barnabas topic trim s -o 3 --yes')
        view('s', '--rebuild')
        self.assertEqual([], table('s'))

    def test_the_topic_follows_deletions_and_rebuilds(self):
        script = COUNTS + 'DELETE FROM t WHERE n > 1'
        for keys in ('abc', 'axx'):
            send('p', keys)
            view('p', '--publish t=out', script)
        latest = 'SELECT _key, n FROM latest.out ORDER BY 1'
        self.assertEqual([('b', 1), ('c', 1)], query(latest))
        self.assertEqual([], consume('out', '--grep-key', 'x'))
        run('barnabas topic trim p -o 2 --yes')
        view('p', '--publish t=out --rebuild')
        self.assertEqual([('a', 1), ('c', 1), ('x', 2)], query(latest))
        send('others', 'x')
        self.assert_stops('has not written', 'p', '--publish t=others')
        self.assertEqual(1, len(consume('others')))

    def test_records_that_a_restored_broker_has_replaced_stop_the_view(self):
        run('barnabas topic create lost -r 1')
        send('lost', 'a')
        [found] = ask('topic describe lost -p')['partitions']
        broker = found['partition']['leader']
        data = f'{self.data}/broker-{broker}/data'
        stopped = (f'barnabas dev kill {broker} && %s && '
                   f'barnabas dev resume {broker}')
        run(stopped % f'cp -a {data} older')
        send('lost', 'b')
        view('lost')
        run(stopped % f'rm -r {data} && mv older {data}')
        self.assert_stops('--resume-at', 'lost')
        run('cp lost.db early.db')
        early = 'barnabas view run lost.sql --db early.db -e'
        run(f'{early} --resume-at lost=end')
        send('lost', 'cc')
        self.assert_stops('has lost records', 'lost')
        view('lost', f'--resume-at lost=@{consume("lost")[1]["timestampMs"]}')
        run(early)
        for name in ('lost', 'early'):
            self.assertEqual([('a', 1), ('b', 1), ('c', 2)], table(name))

    def test_a_topic_that_was_created_again_adds_to_the_tables(self):
        run('barnabas topic create anew -p 3')
        send('anew', 'ab')
        view('anew', '--publish t=anew-out')
        run('barnabas topic delete anew --yes; '
            'barnabas topic trim anew-out -o end --yes')
        send('anew', 'a')
        for text, flags in (('not read', 'typo=end'), ('position', 'anew=3'),
                            ('drops them', 'anew=end --rebuild')):
            self.assert_stops(text, 'anew', f'--resume-at {flags}')
        for text in ('continues at offset 0', 'remove the flag'):
            done = view('anew',
                        '--publish t=anew-out --resume-at anew=start -q')
            self.assertIn(text, done.stderr)
            self.assertEqual([('a', 2), ('b', 1)], table('anew'))
        self.assertCountEqual(table('anew'),
                              query('SELECT k, n FROM latest."anew-out"'))
        self.assertIn('loses history', view('anew', '--rebuild').stderr)

    def test_a_rebuild_keeps_numbers_after_a_record_with_text(self):
        for keys in (['9', '10'], ['NA']):
            send('stray', keys)
            view('stray')
        view('stray', '--rebuild')
        self.assertEqual([(9, 1), (10, 1), ('NA', 1)], table('stray'))

    def test_keys_and_files_that_would_lose_rows_are_refused(self):
        send('mix', [1, '1', 'a'])
        view('mix')
        self.assert_stops('INT PRIMARY', 'mix', '--rebuild',
                          COUNTS.replace('k PRIMARY', 'k INTEGER PRIMARY'))
        for flags in ('', '--rebuild'):
            self.assertIn('as TEXT', view('mix', f'--publish t=mixed {flags}',
                                          check=False).stderr)
        run('truncate -s -100 mix.db')
        self.assertIn('end of the file', view('mix', check=False).stderr)

    def test_a_second_runner_is_refused(self):
        send('two', 'a')
        view('two')
        os.symlink('two.db', 'link.db')
        with subprocess.Popen('barnabas view run two.sql --db link.db'.split(),
                              stderr=subprocess.PIPE) as first:
            try:
                self.assertIn(b'updates', first.stderr.readline())
                self.assert_stops('another runner', 'two')
            finally:
                first.terminate()
            self.assertEqual(0, first.wait())

    def test_check_finds_an_average_of_averages(self):
        send('avg', range(10))
        done = run('barnabas view check -', check=False, feed=(
            'CREATE TABLE t(k PRIMARY KEY, n); INSERT INTO t SELECT 1, avg(k) '
            'FROM new.avg WHERE 1 '
            'ON CONFLICT DO UPDATE SET n = (n + excluded.n) / 2'))
        self.assertEqual(7, done.returncode)
        self.assertIn('n=4.5', done.stderr)


if __name__ == '__main__':
    dev_cluster.main()
