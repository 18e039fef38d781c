// The tab Records of a topic: pages, search, the live view and the download.
import {rest, stream} from './api.js';
import {readLines} from './cluster.js';
import {storedForms} from './codecs.js';
import {el, update} from './dom.js';
import {cli, count, counted, quoted, utc} from './format.js';
import {decodes, formatChoice, isDecoded, preview, schemaLink, shownAs} from './record.js';
import {Table} from './table.js';
import {badge, banner, button, card, choice, command, field, form, link, remember, save, slot, toast} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */
/** @typedef {import('./widgets.js').Route} Route */

const LIVE_ROWS_MAX = 1000;

/** @param {Route} route */
function requestOf({topic, from, at, until, partitions, search, match, keyAs}) {
  const keys = search && match === 'key' ? storedForms(keyAs, search) : undefined;
  return {
    topic, partitions, search: keys?.join() ?? search, match: keys ? 'key-hex' : match, limit: search ? 500 : 50,
    mode: !from ? 'newest' : from === 'live' ? 'live' : 'oldest',
    begin: from === 'offset' ? at?.replace(/[,\s]/g, '') : undefined,
    since: from === 'time' ? at : undefined,
    until: from === 'live' ? undefined : until,
  };
}

/**
 * Says which offsets a cursor has left.
 * @param {string} cursor
 */
function unreadText(cursor) {
  const ranges = cursor.split(' ').slice(1).map(each => each.split(':'));
  return 'Not searched yet: ' + ranges.slice(0, 8).map(([partition, begin, end]) =>
    `partition ${partition}` + (end.length < 19 ? `, offsets ${begin} to ${BigInt(end) - 1n}` : '')).join('; ') +
    (ranges.length > 8 ? `; ${ranges.length - 8} more partitions` : '');
}

/** @param {import('./record.js').Shown} shown @param {string} absent @param {string} subject */
export function cell(shown, absent, subject) {
  const mark = shown?.undecodable ? el('span', {title: shown.undecodable}, badge('not decoded', 'warn')) : schemaLink(shown, subject);
  return [mark && [mark, ' '], preview(shown, absent)];
}

/** The result of one search. It has at most one stream. */
export class Listing {
  /** @type {Message[]} */
  rows = [];
  /**
   * By their messages.
   * @type {Map<string, Message>}
   */
  problems = new Map();
  cursor = '';
  complete = false;
  counts = {read: 0n, skipped: 0n, found: 0};
  control = new AbortController();
  emptyText = 'There are no records here.';

  /** @param {Route} route */
  constructor(route) {
    this.route = route;
    this.request = requestOf(route);
    this.live = route.from === 'live';
    this.table = new Table([
      {name: 'Time (UTC)', style: 'dim.minor', show: each => el('code', {}, utc(each.timestampMs))},
      {name: 'Partition', style: 'number.minor', show: each => each.partition},
      {name: 'Offset', style: 'number', show: ({partition, offset}) =>
        link({view: 'record', topic: route.topic, partition, offset, keyAs: route.keyAs, valueAs: route.valueAs}, offset)},
      {name: 'Key', show: each => !each.malformed && cell(shownAs(each.key, route.keyAs), 'no key', route.topic + '-key')},
      {name: 'Value', style: 'wide', show: each => each.malformed ? [badge('cannot be decoded', 'bad'), ' ', each.malformed] :
        cell(shownAs(each.value, route.valueAs), 'tombstone', route.topic + '-value')},
    ], '', {opens: true});
    this.notes = slot();
    this.status = el('header');
    this.footer = slot();
    this.nodes = [this.notes, card('', this.status, this.table.node), this.footer];
  }

  stop() {
    this.control.abort();
    this.draw();
  }

  async start() {
    const {signal} = this.control = new AbortController();
    const firstNew = this.rows.length;
    this.draw();
    do {
      await this.readOnce(signal).catch(
        error => signal.aborted || this.problems.set(error.message, {code: 'Error', ...error, message: error.message}));
      if (signal.aborted) return;
      this.draw();
      if (this.live) await rest(this.problems.size ? 1000 : 0);
    } while (this.live);
    this.table.set(this.rows, Math.floor(firstNew / 200));
    this.stop();
  }

  /**
   * Records count only together with their cursor.
   * @param {AbortSignal} signal
   */
  readOnce(signal) {
    // Notices have no code, and stay.
    const [before, problems] = [this.counts, new Map([...this.problems].filter(([, each]) => !each.code))];
    /** @type {Message[]} */
    let arrived = [];
    return stream('records', {...this.request, cursor: this.cursor}, signal, line => {
      if (line.record) arrived.push(line.record);
      if (line.problem) problems.set(line.problem.message, line.problem);
      if (line.notice) problems.set(line.notice, {message: line.notice});
      if (!line.progress) return;
      this.problems = problems;
      this.cursor = line.progress.cursor;
      this.complete = !this.cursor;
      this.counts = {
        read: before.read + BigInt(line.progress.read),
        skipped: before.skipped + BigInt(line.progress.skipped),
        found: this.counts.found + arrived.length,
      };
      this.rows = this.live ? arrived.reverse().concat(this.rows).slice(0, LIVE_ROWS_MAX) : this.rows.concat(arrived);
      this.draw(arrived.length > 0);
      arrived = [];
    });
  }

  async download() {
    this.stop();
    toast('Reading all matching records…');
    const lines = await readLines({...this.request, mode: 'download'});
    save(this.route.topic + '.jsonl', lines);
    toast(`Records in the download: ${count(lines.length)}`);
  }

  commandText() {
    const {topic, partitions, search, match = '', begin, since, until} = this.request;
    const flag = match === 'regex' ? '--grep-regex' : match === 'key' ? '--grep-key' : '--grep';
    // The command refuses a partition that ends before the offset.
    const reached = begin && [...new Set([...this.rows.map(each => each.partition),
      ...this.cursor.split(' ').slice(1).map(each => parseInt(each))])].sort((a, b) => a - b).join();
    const range = {
      '-p': reached || partitions,
      '-o': this.live ? [] : [begin || (since ? '@' + since : 'start'), until && 'e@' + until],
      '-e': !this.live,
    };
    // A search covers decoded values in each format.
    const decode = this.rows.some(each => isDecoded(each, search ? {} : this.route));
    // The command compares the JSON of a decoded key, in which a string has quotes.
    const stringKey = match === 'key' && search && this.rows.some(({key}) => key?.schema && key.text.startsWith('"'));
    const wanted = stringKey ? JSON.stringify(search) : search;
    if (match !== 'key-hex') return cli('consume', [topic], {...range, '--decode': decode, [flag]: wanted, '-f': 'json'});
    // An argument of a command cannot contain a zero byte.
    return cli('consume', [topic], {...range, '-f': '%k{hex} %p %o %v{json}\\n'}) +
      ` | grep -E ${quoted(`^(${search.replaceAll(',', '|')}) `)}`;
  }

  draw(withRows = true) {
    const running = !this.control.signal.aborted;
    const {read, skipped, found} = this.counts;
    const searches = !!(this.request.search || this.request.until);
    const next = this.live ? 'Resume' : searches ? 'Continue search' : 'Load more';
    this.table.empty = running ? (this.live ? 'Waiting for new records…' : 'Reading…') :
      !this.complete ? 'No records so far.' : searches ? 'No record matches.' : this.emptyText;
    if (withRows) this.table.set(this.rows);
    const problems = [...this.problems.values()];
    const failures = this.rows.map(({key, value}) =>
      decodes(this.route.valueAs) && value?.undecodable || decodes(this.route.keyAs) && key?.undecodable).filter(Boolean);
    update(this.notes, problems.slice(0, 5).map(each => banner(each, each.code ? 'bad' : 'warn')),
      problems.length > 5 && banner({message: 'Also: ' + problems.slice(5).map(each => each.message.split(':')[0]).join(', ')}),
      failures.length > 0 && banner({
        message: `${counted(failures.length, 'record')} in this list cannot be decoded. The first reason: ${failures[0]}`,
        hint: 'if these bytes have no schema, choose their format under "Keys as" or "Values as"',
      }, 'warn'),
      searches && !running && !this.live && this.cursor && banner({message: unreadText(this.cursor)}, 'warn'));
    update(this.status,
      el('span.dim', {}, this.live && this.cursor && [
        !running ? badge('paused') : problems.some(each => each.code) ? badge('retrying', 'bad') : badge('live', 'good'), ' '],
        searches ? `${count(read)} read, ${count(found)} found` : `${count(this.rows.length)} shown`,
        skipped > 0 && `, ${count(skipped)} skipped above 200 records/s`),
      running ? button(this.live ? 'Pause' : 'Stop', () => this.stop()) : !this.complete && button(next, () => this.start()),
      !this.live && button('Download all', () => this.download()));
    update(this.footer, !this.live && !this.complete && found > 10 && button(next, () => running || this.start()),
      command(this.commandText()));
  }
}

/**
 * The last result, so that the way back from a record does not search again.
 * @type {{visit: number, secret: string | null, listing: Listing} | undefined}
 */
let kept;
addEventListener('changed', () => kept = undefined);

/** @type {import('./widgets.js').Screen} */
export function records(route, signal) {
  // Saved links may have this name for the search by key.
  if (route.match === 'key-anywhere') route.match = 'key';
  const result = slot();
  /** @type {Listing | undefined} */
  let listing;
  const search = () => {
    listing?.stop();
    try {
      listing = new Listing({...route});
    } catch (error) {
      listing = undefined;
      return result.replaceChildren(banner(error));
    }
    kept = {visit: Math.random(), secret: sessionStorage.getItem('secret'), listing};
    history.replaceState(kept.visit, '');
    result.replaceChildren(...listing.nodes);
    listing.start();
  };
  const from = choice('Show', 'from', [['', 'Newest first'], ['start', 'From the start'],
    ['offset', 'From an offset'], ['time', 'From a time'], ['live', 'Live']], route.from);
  const at = field('At', 'at', route.at, {size: 14});
  const until = field('Until (UTC)', 'until', route.until, {size: 14, placeholder: '2026-01-31T12:00'});
  /** @param {string} label @param {string} name */
  const format = (label, name) => formatChoice(label, name, route, () => {
    // The format of keys also says which bytes a search by key looks for.
    if (!listing || (name === 'keyAs' && route.search && route.match === 'key')) return search();
    listing.route[name] = route[name];
    listing.draw();
    history.replaceState(kept?.visit, '');
  });
  const controls = form('fields', values => {
    remember(route, values);
    search();
  }, from, at, until, field('Partitions', 'partitions', route.partitions, {size: 5, placeholder: 'all'}),
  field('Search the whole topic', 'search', route.search, {type: 'search', placeholder: 'Key, value or header'}),
  choice('As', 'match', [['', 'Text'], ['regex', 'Pattern (RE2)'], ['key', 'Exact key']], route.match),
  el('button', {}, 'Search'));
  const adapt = () => {
    at.hidden = !['offset', 'time'].includes(from.control.value);
    at.control.placeholder = from.control.value === 'time' ? '-1h or 2026-01-31' : '0';
    until.hidden = from.control.value === 'live';
  };
  from.onchange = () => {
    adapt();
    at.control.value = '';
    if (at.hidden) controls.requestSubmit();
  };
  // A hidden tab gives up its connection, and later continues at the cursor.
  let suspended = false;
  document.addEventListener('visibilitychange', () => {
    if (!listing) return;
    if (suspended) listing.start();
    suspended = document.hidden && listing.live && !listing.control.signal.aborted;
    if (suspended) listing.stop();
  }, {signal});
  addEventListener('changed', () => route.from || route.search || search(), {signal});
  signal.addEventListener('abort', () => listing?.stop());
  adapt();
  if (kept && kept.visit === history.state && kept.secret === sessionStorage.getItem('secret')) {
    ({listing} = kept);
    result.append(...listing.nodes);
    if (listing.live) listing.start();
  } else {
    search();
  }
  return [controls, el('div.row.formats', {}, format('Keys as', 'keyAs'), format('Values as', 'valueAs')), result];
}
