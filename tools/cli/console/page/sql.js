// The screen SQL.
import {stream} from './api.js';
import {listTopics} from './cluster.js';
import {el, update} from './dom.js';
import {cli, counted} from './format.js';
import {Table} from './table.js';
import {badge, banner, button, card, command, field, form, heading, link, remember, save, slot} from './widgets.js';

/** @typedef {null | string | [string]} Cell A list holds the text of a number. */

/**
 * The route of a query that shows the columns of a topic.
 * @param {string} topic
 */
export const firstQuery = topic => ({view: 'sql', statement: `SELECT * FROM "${topic}" LIMIT 50`});

/** @param {string[]} names @param {Cell[][]} rows */
const resultTable = (names, rows) => new Table(names.map((name, i) => ({
  name,
  style: rows.every(row => typeof row[i] !== 'string') ? 'number' : rows.some(row => String(row[i]).length > 40) ? 'wrap' : '',
  show: row => row[i] === null ? badge('NULL') : el('code', {}, String(row[i]).slice(0, 1024), row[i].length > 1024 && '…'),
})), 'The result has no rows.').set(rows).node;

/** @param {string} statement @param {Element} result @param {AbortController} control */
async function runQuery(statement, result, control) {
  /** @type {import('./api.js').Message[]} */
  const lines = [];
  const [begin, status, output] = [performance.now(), el('span.dim', {}, 'Running…'), slot()];
  const warnings = () => lines.filter(line => line.notice).map(line => banner({code: 'Warning', message: line.notice}, 'warn'));
  let read = '';
  output.append(card('', el('header', {}, status, button('Stop', () => control.abort()))));
  result.replaceChildren(output, command(cli('sql', [statement])));
  try {
    await stream('sql', {statement}, control.signal, line => {
      if (line.progress) update(status, read = `${counted(line.progress.read, 'record')} read`);
      else lines.push(line);
    });
  } catch (error) {
    return output.replaceChildren(
      control.signal.aborted ? banner({message: 'The query was stopped.'}, 'warn') : banner(error), ...warnings());
  }
  const [head, ...rows] = lines.filter(line => 'csv' in line);
  update(status, `${counted(rows.length, 'row')} · ${read} · ${((performance.now() - begin) / 1000).toFixed(2)} s`);
  // Spreadsheets need the byte-order mark to recognise UTF-8.
  const download = () => save('result.csv', ['\ufeff', ...[head, ...rows].map(line => line.csv + '\r\n')]);
  output.replaceChildren(...warnings(),
    card('', el('header', {}, status, button('Download CSV', download)), resultTable(head.columns, rows.map(line => line.row))));
}

/** @type {import('./widgets.js').Screen} */
export function sql(route, signal) {
  const [result, names] = [slot(), el('p.row.dim')];
  let control = new AbortController();
  /** @param {Record<string, string>} values */
  const run = ({statement}) => {
    remember(route, {statement});
    control.abort();
    runQuery(statement, result, control = new AbortController());
  };
  const editor = form('stack.pad', run,
    field('Statement', 'statement', route.statement,
      {rows: 5, required: true, placeholder: 'SELECT _key, count(*) FROM orders WHERE _time > ago(\'1h\') GROUP BY 1'}),
    el('div.row', {}, el('button.primary', {}, 'Run'), el('small.dim', {},
      'Ctrl+Enter. Topics are tables, JSON fields are columns, and latest.TOPIC has the last record of each key.')));
  editor.onkeydown = (/** @type {KeyboardEvent} */ event) => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) editor.requestSubmit();
  };
  signal.addEventListener('abort', () => control.abort());
  listTopics(signal).then(
    topics => update(names, topics.length ? 'Tables:' : 'There are no topics that you can see.',
      topics.slice(0, 20).map(({name}) => link(firstQuery(name), badge(name, 'name'))),
      topics.length > 20 && link({view: 'topics'}, 'all topics')),
    error => update(names, 'The topics are unknown: ', error.message));
  if (route.statement) run(route);
  return [heading('SQL'), names, card('', editor), result];
}
