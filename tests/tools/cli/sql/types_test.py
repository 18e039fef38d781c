"""The types of columns in `barnabas sql`, and the warnings about them."""

import sqlite3

from harness import dev_cluster
from harness.commands import run
from harness.sql_topics import produce, query

COLUMNS: dict[str, list[object]] = {
    'n': ['1', '2', '3', '10'],
    'v': ['1.10', '1.1', '-9.50', '10'],
    'gap': ['5', '', '30', '7'],
    'na': ['5', 'NA', '30', '-1.5'],
    'comma': ['1,5', '10,25', '2', '3'],
    'money': ['$5', '$1,200.50', '12 %', '3 €'],
    'padded': [' 5', '10 ', ' 7', ' 8'],
    'code': ['007', '123', '010', '200'],
    'gene': ['1e5', '12E3', '2e1', '3e2'],
    'big': ['9007199254740993', '9007199254740992', '1', '2'],
    'huge': ['18446744073709551615', '18446744073709551614', '1', '2'],
    'us': ['1/2/2026', '12/31/2025', '3/4/2026', '3/5/2026'],
    'slash': ['2026/01/02', '2025/12/31', '2026/03/04', '2026/03/05'],
    'zoned': ['2026-01-01T10:00:00+02:00', '2026-01-01T09:00:00Z', None, None],
    'flag': ['TRUE', 'FALSE', 'TRUE', 'TRUE'],
    'truth': [True, False, True, True],
    'note': ['a', '', '=1+1', '-1+2'],
    'title': ['1984', 'Emma', 'Ulysses', ' Dune'],
    'unit': ['5kg', '12kg', None, None],
    'ms': [1_767_225_600_000] * 4,
    'o': [{'a': '35', 'b': [1]}, 'text', {'a': '4'}, None],
    'list': [[1], [2], None, None],
    'string': ['[1]', '[2]', None, None],
    'either': [[1], '[1]', None, None],
}


class TypesTest(dev_cluster.ClusterTest):

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        run('barnabas topic create t -c retention.ms=-1')
        produce('t', [
            {'key': COLUMNS['n'][i], 'timestampMs': 1_767_225_600_000 + i,
             'value': {name: cells[i] for name, cells in COLUMNS.items()}}
            for i in range(4)])

    def assert_answers(self, answers: dict[str, str],
                       form: str = 'csv') -> None:
        """Each statement prints these lines, and no warning."""
        for rest, lines in answers.items():
            with self.subTest(rest):
                done = run(['barnabas', 'sql', '-o', form, '--no-headers',
                            f'SELECT {rest}'])
                self.assertEqual((lines.split(), ''),
                                 (done.stdout.split(), done.stderr))

    def assert_warnings(self, warnings: dict[str, str]) -> None:
        for rest, part in warnings.items():
            with self.subTest(rest):
                self.assertIn(part, run(
                    ['barnabas', 'sql', '-q', f'SELECT {rest}']).stderr)

    def test_numbers_keep_their_digits(self) -> None:
        self.assert_answers({
            'v FROM t': '1.10 1.1 -9.50 10',
            'v FROM t WHERE v > 1 ORDER BY v DESC, n': '10 1.10 1.1',
            'v FROM latest.t ORDER BY v, n LIMIT 3': '-9.50 1.10 1.1',
            'b.v FROM t a JOIN t b USING(v) WHERE a.n = 1': '1.10 1.1',
            'DISTINCT v FROM t': '1.10 -9.50 10',
            'v FROM t WHERE n = 1 UNION SELECT v FROM t WHERE n > 2':
                '-9.50 1.10 10',
            '* FROM (SELECT v FROM t ORDER BY v LIMIT 1)': '-9.50',
            'v, abs(v) FROM t WHERE n > 2': '-9.50,9.5 10,10',
            'v, abs(v) / 4 FROM t WHERE _offset = 3': '10,2',
            'v FROM t WHERE abs(v) > 2': '-9.50 10',
            'min(v), max(v) FROM t': '-9.50,10',
            "n FROM t WHERE v LIKE '%.10'": '1',
            "n FROM t WHERE CAST(v AS TEXT) = '1.1'": '2'})
        self.assert_answers({
            'v, code, gene, big FROM t LIMIT 1':
                '{"v":1.10,"code":"007","gene":"1e5",'
                '"big":"9007199254740993"}'},
            'jsonl')

    def test_in_finds_numbers_with_any_digits(self) -> None:
        # A later SQLite may need floating point for IN.
        column, found, missed = (
            ('v', '1.10 1.1', '1.10 1.1 -9.50')
            if sqlite3.sqlite_version_info < (3, 41) else ('n', '1 2', '1 2 3'))
        self.assert_answers({
            f'{column} FROM t WHERE v IN (1.1, 2, 3)': found,
            f'{column} FROM t WHERE v NOT IN (SELECT n FROM t)': missed})

    def test_right_answers_have_no_warning(self) -> None:
        self.assert_answers({
            'count(gap), avg(gap), max(gap) FROM t': '3,14,30',
            "n FROM t WHERE gap >= '30'": '3',
            'n FROM t WHERE _key = 10 AND truth': '10',
            'count(*) FROM t a JOIN latest.t b ON b._key = a.n': '4',
            'n FROM t WHERE big = 9007199254740993': '1',
            "n FROM t WHERE huge = '18446744073709551614'": '2',
            "n FROM t WHERE code = '007' OR na = 'NA'": '1 2',
            'min(code), max(title), min(slash) FROM t':
                '007,Ulysses,2025/12/31',
            'count(*) FROM t GROUP BY comma, us': '1 1 1 1',
            'max(number(na)), sum(padded) FROM t': '30,30',
            "sum(number(replace(comma, ',', '.'))) FROM t": '16.75',
            "count(nullif(note, '')) FROM t": '3',
            "n FROM t WHERE note IN ('a', 'b', 'c')": '1',
            "n FROM t WHERE flag = 'FALSE'": '2',
            "count(*) FROM t WHERE _time >= '2026-01-01'": '4',
            "count(*) FROM t WHERE date(_time) = '2026-01-01'": '4',
            "count(*) FROM t WHERE _time > ago('1s')": '0'})

    def test_misjudged_values_get_a_warning(self) -> None:
        for column in ('na', 'comma', 'money', 'padded', 'huge', 'unit',
                       '_key'):
            self.assert_warnings({
                f'1 FROM t WHERE {column} > 6': f't.{column}',
                f'1 FROM latest.t ORDER BY {column}': f't.{column}'})
        self.assert_warnings({
            'avg(na) FROM t': "'NA'",
            'sum(x) FROM (SELECT comma x FROM t LIMIT 9) GROUP BY x': "'1,5'",
            'CAST(money AS REAL) FROM t': 'counts as 0',
            'max(us) FROM t': 'not by time',
            'max(zoned) FROM t': 'not by time',
            "strftime('%Y', slash) FROM t": 'give NULL',
            'max(trim(padded)) FROM t': 'ordered as text',
            "date(ms, 'unixepoch') FROM t": 'milliseconds',
            'date(n) FROM t': 'Julian',
            'count(note) FROM t': 'empty text',
            'v / 4 FROM t': 'remainder',
            "1 FROM t GROUP BY n HAVING max(v) > '3'": 'without quotes',
            '1 FROM t a JOIN t b ON a.comma = b.v': 't.comma'})
        self.assert_warnings({
            f'1 FROM t WHERE {condition}': part for condition, part in {
                'code IN (7, 8, 9)': "'007'",
                'huge = 18446744073709551615': 'single quotes',
                'flag': 't.flag', 'flag = true': 't.flag',
                "flag = 'true'": 't.flag', "truth = 'true'": 't.truth',
                'note IS NULL': 'empty text', "gap = ''": 'IS NULL',
                "slash > '2026-02-01'": 'times differently',
                "_time > '2026-01-01 12:00'": 'times differently',
                "_time > '2026-01-01T00:00:00.000+01:00'": 'times differently',
                "_time > datetime('now')": 'times differently',
                "_time = '2026-01-01T00:00'": 'differs',
                "_time > strftime('%s')": 'times differently',
                "title = 'Dune'": 'differs',
                '_time > 9767225600': 't._time',
                "strftime('%Y', _time) = 2026": 'strftime',
                "o ->> 'a' > 5": "the field 'a'",
                "field(_value, 'v') > 5": "the field 'v'"}.items()})

    def test_equal_times_with_another_precision(self) -> None:
        produce('clock', [{'value': {
            'd': '2026/01/02', 'm': '2026/01/02 03:00',
            's': '2026/01/02 03:00:00'}}])
        self.assert_warnings({
            '1 FROM clock a JOIN clock b ON a.m = b.s': 'times differently',
            '1 FROM clock WHERE s > m': 'times differently',
            "1 FROM clock WHERE s = '2026/01/02 03:00'": 'differs',
            "1 FROM t WHERE _time = date('now')": 'times differently',
            "1 FROM t WHERE n > '2026-01-02'": "unixepoch('2026-01-02')"})
        self.assert_answers({
            "1 FROM clock WHERE s >= d AND s >= '2026/01/02 03:00'": '1'})

    def test_json_that_is_compared_with_plain_values(self) -> None:
        for topic, key, path in (('quoted', '"2"', '$'),
                                 ('wrapped', '{"id":2}', 'id')):
            produce(topic, [{'key': key, 'value': {}}])
            join = f'n FROM t JOIN latest.{topic} k ON n = k._key'
            self.assert_warnings({join: 'brackets of JSON'})
            self.assert_answers({f"{join} ->> '{path}'": '2',
                                 f"1 FROM {topic} WHERE _key = '{key}'": '1'})
        self.assert_warnings({
            "1 FROM t WHERE _value -> 'title' = 'Emma'": 'brackets of JSON'})
        produce('said', [{'value': {'s': s}} for s in ('"no"', 'yes')])
        self.assert_answers({"s FROM said WHERE s = 'yes'": 'yes'})

    def test_divisions_that_drop_fractions(self) -> None:
        self.assert_warnings({
            '(v + n) / 3 FROM t': 'remainder',
            'x / n FROM (SELECT n, 100 * v AS x FROM t)': 'remainder',
            'v % 2 FROM t': 'mod('})
        self.assert_answers({
            'max(1.0 * v / 4), max((n + 2) / 4), max(n % 2) FROM t': '2.5,3,1',
            'mod(v, 2) FROM t WHERE n = 3': '-1.5'})

    def test_ignored_and_unknown_arguments_get_a_warning(self) -> None:
        self.assert_warnings({f'{call} FROM t': part for call, part in {
            'round(n, -3)': 'negative', 'round(n, 1 - n)': 'negative',
            'round(n, v)': 'negative',
            'CAST(n AS DECIMAL) / 2': 'AS REAL',
            'CAST(n AS NUMERIC) / 2': 'AS REAL',
            'CAST(v AS NUMERIC(5, 1))': 'ignores its digits',
            'CAST(ms AS TIMESTAMP)': 'lacks that type',
            'length(list)': 'json_array_length',
            "length(_value ->> 'list')": 'json_array_length',
            "strftime('%Y %a', _time)": "format '%Y %a'",
            "strftime(_time, '%H')": 'format comes first',
            "date(_time, '%Y')": 'format comes first',
            "date(_time, '+1 week')": "modifier '+1 week'",
            "date('today')": "time 'today'",
            "format('{}', n)": 'ignores an argument',
            "format('%d%b', n, n)": 'part of its format',
            "date_trunc('day', us)": "NULL for '1/2/2026'",
            "date_trunc('day', _time) = '2026-01-01'": 'differs'}.items()})
        self.assert_answers({
            "round(v, n), CAST(v AS NUMERIC), length(_value) > 0, "
            "format('%*d%%', 1, n), strftime('%H', _time, '+2 hours'), "
            "date(ms / 1000, 'unixepoch') FROM t LIMIT 1":
                '1.1,1.1,1,1%,02,2026-01-01'})

    def test_wrong_arguments_of_added_functions_are_errors(self) -> None:
        for call, part in {
                'median(na)': "not 'NA'", 'quantile_cont(n, 95)': '0 to 1',
                'quantile_cont(n, n / 10.0)': 'constant',
                "date_trunc(_time, 'day')": 'does not know the part',
                "regexp_extract(na, '(')": 'regexp_extract(): ',
                "regexp_extract(na, 'a', 'i')": '(?i)'}.items():
            done = run(['barnabas', 'sql', f'SELECT {call} FROM t'],
                       check=False)
            self.assertNotEqual(0, done.returncode, call)
            self.assertIn(part, done.stderr)

    def test_sums_without_decimals_are_those_of_sqlite(self) -> None:
        reference = sqlite3.connect(':memory:')
        for values in ("(0.1), (0.2), (NULL), ('3'), ('1.5x'), (1e16), (-1e16)",
                       "(NULL), (9007199254740993), ('2'), (-5)"):
            statement = (
                'SELECT sum(column1) OVER w, total(column1) OVER w, '
                f'typeof(sum(column1) OVER w) FROM (VALUES {values}) '
                'WINDOW w AS (ROWS 2 PRECEDING)')
            self.assertEqual(reference.execute(statement).fetchall(), [
                (total if kind != 'real' else float(total), float(real), kind)
                for total, real, kind in query(statement)])
        self.assertIn('integer overflow', run(
            ['barnabas', 'sql', 'SELECT sum(9223372036854775807) FROM t'],
            check=False).stderr)

    def test_spelling_does_not_change_an_answer(self) -> None:
        self.assert_answers({
            'v FROM t WHERE coalesce(v, 0) > 2': '10',
            'v FROM t WHERE +v < 0': '-9.5',
            'v FROM t WHERE 1.1 IN (v, n)': '1.1 1.1',
            'v FROM t WHERE abs(v) > 2 ORDER BY 1': '-9.5 10',
            'v FROM t UNION SELECT 2 ORDER BY v': '-9.5 1.1 2 10',
            'DISTINCT v COLLATE nocase FROM t': '1.1 -9.5 10',
            'v, count(*) OVER (w RANGE 9 PRECEDING) FROM t '
            'WINDOW w AS (ORDER BY v)': '-9.5,1 1.1,2 1.1,2 10,3'})

    def test_the_check_follows_names(self) -> None:
        self.assert_warnings(dict.fromkeys((
            'na AS n FROM t ORDER BY n',
            'na [x y] FROM t WHERE "X Y" > 6',
            'a.* FROM (SELECT n, na FROM t) a ORDER BY 2',
            'n FROM t UNION ALL SELECT na FROM t ORDER BY 1',
            '(SELECT a.na + n FROM t) FROM t a',
            'rank() OVER w FROM t WINDOW w AS (ORDER BY na)',
            '1; WITH c(x) AS (SELECT na FROM t) SELECT sum(x) FROM c',
            '1; CREATE VIEW w(x) AS SELECT na FROM t; SELECT sum(x) FROM w',
            '1; CREATE TABLE s(k PRIMARY KEY, x); INSERT INTO s(x, k) '
            'SELECT na, 1 FROM t WHERE true '
            'ON CONFLICT DO UPDATE SET x = x + excluded.x'), 't.na'))
        self.assert_answers({'n AS na FROM t ORDER BY na': '1 2 3 10'})

    def test_a_statement_beyond_the_check_runs_with_a_warning(self) -> None:
        done = run(['barnabas', 'sql', '-o', 'csv',
                    f'SELECT v FROM t WHERE n{" * 1" * 300} = 1'])
        self.assertEqual(['v', '1.1'], done.stdout.split())
        self.assertIn('check of types', done.stderr)

    def test_bytes_that_are_no_text_get_a_warning(self) -> None:
        produce('latin', [{'key': b'caf\xe9', 'value': b'caf\xe9'}])
        self.assert_warnings({
            "1 FROM latin WHERE _value LIKE 'caf%'": 'not UTF-8',
            "1 FROM latin WHERE _key = 'café'": 'not UTF-8'})
        self.assert_answers({
            "length(_value) FROM latin WHERE _key > x'00'": '4'})

    def test_values_outside_the_sample(self) -> None:
        usual = [{'value': {'n': '1', 'code': '7', 'rare': ''}}] * 1000
        produce('late', [
            *usual, {'value': {'n': 'n/a', 'code': '007', 'rare': '9.50'}},
            {'value': {'n': '1.10', 'rare': '10'}}, *usual])
        self.assert_answers({
            'max(rare), count(rare) FROM late': '10,2',
            'n, code, rare FROM late WHERE rare > 9': 'n/a,007,9.50 1.10,,10'})
        self.assert_warnings({
            'count(*) FROM late WHERE n > 5': "'n/a'",
            "max(n) FROM late WHERE _value LIKE '%n/a%'": "'n/a'",
            'max(n) FROM late': "'n/a'",
            "count(*) FROM late WHERE code = '007'": "'007'"})

    def test_nested_json_stays_json_and_strings_stay_strings(self) -> None:
        self.assert_answers({
            f'list, string, json_array(n) a FROM {rest} LIMIT 1':
                '{"list":[1],"string":"[1]","a":[1]}'
            for rest in ('t', 't ORDER BY n', 'latest.t')} | {
            'either e FROM t LIMIT 2': '{"e":[1]} {"e":"[1]"}',
            "o -> 'b' b FROM t WHERE n = 1 ORDER BY v": '{"b":[1]}',
            'json_array(list, string) a FROM latest.t LIMIT 1':
                '{"a":[[1],"[1]"]}'}, 'jsonl')
        self.assert_warnings({
            'either FROM t ORDER BY n': 'becomes a string',
            'json_group_array(list) FROM t GROUP BY n': 'becomes a string',
            "o ->> 'a' FROM t": '1 read of a nested field gave NULL'})

    def test_csv_guards_formulas_but_not_negative_numbers(self) -> None:
        self.assert_answers({
            'na, note FROM t WHERE n > 2': "30,'=1+1 -1.5,'-1+2"})

    def test_copies_of_functions_count_against_the_heap_limit(self) -> None:
        done = run(['barnabas', 'sql', 'PRAGMA hard_heap_limit = 10000000; '
                    'SELECT length(to_json(zeroblob(2000000)))'], check=False)
        self.assertIn('out of memory', done.stderr)


if __name__ == '__main__':
    dev_cluster.main()
