// The screen of one record, and how keys and values are shown.
import {changeButton} from './change.js';
import {readLines} from './cluster.js';
import {el, textNodes, update} from './dom.js';
import {cli, size, utc} from './format.js';
import {produce, sendAgain} from './produce.js';
import {Table} from './table.js';
import {badge, banner, button, card, command, copy, heading, link, save, slot, stats} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */
/** @typedef {{format: string, text: string, size: string, cut: boolean} | null} Shown */

/**
 * Colours the tokens of JSON without parsing them.
 * @param {string} text @param {boolean} lines
 */
function coloured(text, lines) {
  if (text.length > 100000) return [textNodes(text, lines)];
  const parts = text.split(/("(?:[^"\\]|\\.)*"?|[\w.+-]+)/);
  return parts.map((part, i) => i % 2 === 0 ? textNodes(part, lines) :
    el(part[0] !== '"' ? 'span.warn' : /^\s*:/.test(parts[i + 1]) ? 'span.name' : 'span.good', {}, part));
}

/** @param {string} hex */
function hexDump(hex) {
  return (hex.match(/.{1,32}/g) ?? []).map((line, i) => {
    const letters = line.replace(/../g, byte => String.fromCharCode(parseInt(byte, 16)));
    return `${(16 * i).toString(16).padStart(6, '0')}  ${line.replace(/../g, '$& ').padEnd(49)}` +
      letters.replace(/[^ -~]/g, '.');
  }).join('\n');
}

/**
 * One line for a table.
 * @param {Shown} shown @param {string} absent
 */
export function preview(shown, absent, length = 200) {
  if (!shown || !shown.text) return badge(shown ? 'empty' : absent);
  const text = shown.text.slice(0, length);
  return el('code', {}, shown.format === 'hex' && [badge('hex'), ' '],
    shown.format === 'json' ? coloured(text, false) : text, (shown.cut || text !== shown.text) && '…');
}

/**
 * @param {string} title @param {Shown} shown @param {string} absent
 * @param {() => Promise<string | {base64: string}>} whole Fetches the stored bytes.
 */
function part(title, shown, absent, whole) {
  const name = title.toLowerCase();
  if (!shown?.text) return card('', el('header', {}, el('h2', {}, title), preview(shown, absent)));
  const {format, text, cut} = shown;
  return card('',
    el('header', {}, el('h2', {}, title, ' ', badge(format, 'name'), badge(size(shown.size)),
      cut && badge('only the first 1 MiB is shown', 'warn')),
    button(format === 'hex' ? `Copy ${name} as base64` : `Copy ${name}`,
      () => whole().then(bytes => copy(typeof bytes === 'string' ? bytes : bytes.base64))),
    button(`Download ${name}`, async () => {
      const bytes = await whole();
      if (typeof bytes === 'string') return save(`${name}.txt`, [bytes]);
      const raw = atob(bytes.base64);
      save(`${name}.bin`, [new Uint8Array(raw.length).map((_, i) => raw.charCodeAt(i))]);
    })),
    el('pre', {}, format === 'json' ? coloured(text, true) : textNodes(format === 'hex' ? hexDump(text) : text, true)));
}

/** @type {import('./widgets.js').Screen} */
export function record({topic = '', partition = '0', offset}, signal) {
  if (!/^\d+$/.test(offset)) return banner({message: 'the address has no valid offset'});
  const end = String(BigInt(offset) + 1n);
  /** @param {string} mode @returns {Promise<Message>} */
  const read = async mode => {
    const [line] = await readLines({topic, partitions: partition, begin: offset, end, mode}, signal);
    if (line) return JSON.parse(line);
    throw {
      message: 'no record can be read at this offset: it was deleted or compacted, lies behind an open transaction, ' +
        'was aborted, or is the marker of a transaction',
      hint: link({view: 'topic', topic, partitions: partition, from: 'offset', at: offset}, 'show the next records'),
    };
  };
  /** @param {string} format */
  const consume = format => cli('consume', [topic], {'-p': partition, '-o': `${offset}:${end}`, '-f': format});
  const body = slot();
  read('record').then(({record: found}) => {
    if (found.malformed) throw {code: 'CORRUPT_RECORD', message: found.malformed};
    const local = new Date(Number(found.timestampMs)).toLocaleString(undefined, {timeZoneName: 'short'});
    body.append(
      stats({'Partition': partition, 'Offset': offset, 'Time (UTC)': el('small', {}, utc(found.timestampMs)),
        'Local time': el('small', {}, found.timestampMs === '-1' ? 'none' : local)}),
      part('Key', found.key, 'no key', async () => (await read('download')).key),
      part('Value', found.value, 'tombstone', async () => (await read('download')).value),
      card(found.headerCount > found.headers.length ? `The first headers of ${found.headerCount}` : 'Headers', new Table([
        {name: 'Name', show: each => preview(each.name, '', Infinity)},
        {name: 'Value', style: 'wrap.wide', show: each => preview(each.value, 'no value', Infinity)},
      ], 'The record has no headers.').set(found.headers).node));
  }).catch(error => update(body, banner(error)));
  return [
    heading([link({view: 'topics'}, 'Topics'), link({view: 'topic', topic}, topic), 'Record'],
      button('Copy link', () => copy(location.href)),
      changeButton('Edit and send', async () => produce(topic, await read('download'))),
      changeButton('Send again', () => sendAgain(topic, partition, offset, consume), 'primary')),
    body, command(consume('json'))];
}
