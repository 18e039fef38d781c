// The screen of one record, and how keys and values are shown.
import {changeButton} from './change.js';
import {readLines} from './cluster.js';
import {CODECS, fromHex, fromJson, fromText, toBase64, toText} from './codecs.js';
import {el, textNodes, update} from './dom.js';
import {cli, size, utc} from './format.js';
import {produce, sendAgain} from './produce.js';
import {typeOf} from './registry.js';
import {Table} from './table.js';
import {badge, banner, button, card, choice, command, copy, heading, link, remember, save, slot, stats} from './widgets.js';

/** @typedef {import('./api.js').Message} Message */
/**
 * `hex` has the stored bytes if `text` does not give them. `misfit` names a chosen format that the bytes do not have.
 * With `schema`, `text` is decoded; JSON behind an unknown id has an empty `schema`. `undecodable` says why decoding failed.
 * @typedef {{format: string, text: string, size: string, cut: boolean, hex?: string, misfit?: string,
 *   schema?: {id?: number, type: string}, undecodable?: string} | null} Shown
 */

const FORMATS = [['', 'Automatic'], ['text', 'Text'], ['json', 'JSON'], ...[...CODECS].map(([name, {label}]) => [name, label])];

/**
 * A menu of the formats, which keeps its choice in the address.
 * @param {string} label @param {string} name @param {import('./widgets.js').Route} route @param {() => void} draw
 */
export function formatChoice(label, name, route, draw) {
  const node = choice(label, name, FORMATS, route[name]);
  node.onchange = () => {
    remember(route, {[name]: node.control.value});
    draw();
  };
  return node;
}

/** @param {string} text */
function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/**
 * Whether a format uses schemas. The others show the stored bytes.
 * @param {string} format
 */
export const decodes = format => !format || format === 'json';

/**
 * Returns the stored bytes of a decoded key or value, as the server sends bytes without a schema.
 * @param {NonNullable<Shown>} shown @returns {Shown}
 */
function undecoded({hex = '', size}) {
  const cut = hex.length / 2 < Number(size);
  try {
    const text = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true}).decode(fromHex(hex), {stream: cut});
    return {format: 'text', text, hex, size, cut};
  } catch {
    return {format: 'hex', text: hex, size, cut};
  }
}

/**
 * Converts what the server has sent to the chosen format.
 * @param {Shown} shown @param {string} format @returns {Shown}
 */
export function shownAs(shown, format) {
  if (shown && !decodes(format)) shown = shown.schema ? undecoded(shown) : {...shown, undecodable: undefined};
  if (!shown?.text || !format || format === shown.format) return shown;
  const binary = shown.format === 'hex';
  if (format === 'json') {
    const fits = !binary && (shown.cut ? /^\s*[[{"]/.test(shown.text) : isJson(shown.text));
    return fits ? {...shown, format} : {...shown, misfit: 'JSON'};
  }
  const bytes = binary || shown.hex ? fromHex(shown.hex ?? shown.text) : fromText(shown.text);
  if (format === 'text') return {...shown, format, text: toText(bytes), misfit: binary ? 'UTF-8' : undefined};
  const codec = CODECS.get(format);
  const text = codec?.read(bytes);
  return text === undefined ? {...shown, misfit: codec?.label} : {...shown, format, text};
}

/**
 * Whether the command that prints a record as it is shown needs --decode.
 * @param {Message} record @param {import('./widgets.js').Route} route
 */
export const isDecoded = ({key, value}, {keyAs, valueAs}) => !!(decodes(keyAs) && key?.schema || decodes(valueAs) && value?.schema);

/**
 * Colours the tokens of JSON without parsing them.
 * @param {string} text @param {boolean} lines
 */
export function coloured(text, lines) {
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

/** @param {Shown} shown @param {string} subject The link prefers it to other subjects with the same id. */
export const schemaLink = (shown, subject) => !!shown?.schema?.id &&
  link({view: 'subject', id: shown.schema.id, subject}, badge(`${typeOf(shown.schema).label}, id ${shown.schema.id}`, 'name'));

/**
 * One line for a table.
 * @param {Shown} shown @param {string} absent
 */
export function preview(shown, absent, length = 200) {
  if (!shown || !shown.text) return badge(shown ? 'empty' : absent);
  const text = shown.text.slice(0, length);
  return el('code', {}, shown.misfit && [badge('not ' + shown.misfit, 'warn'), ' '], shown.format === 'hex' && [badge('hex'), ' '],
    shown.format === 'json' ? coloured(text, false) : text, (shown.cut || text !== shown.text) && '…');
}

/**
 * @param {string} topic @param {string} title @param {Shown} stored @param {string} chosen The format. @param {string} absent
 * @param {() => Promise<string | {base64: string}>} whole Fetches the stored bytes.
 */
function part(topic, title, stored, chosen, absent, whole) {
  const [name, shown] = [title.toLowerCase(), shownAs(stored, chosen)];
  const failure = shown?.undecodable && banner({message: `The ${name} cannot be decoded, and is shown as stored: ${shown.undecodable}`}, 'warn');
  if (!shown?.text) return card('', el('header', {}, el('h2', {}, title), preview(shown, absent)), failure);
  const {format, text, cut, misfit} = shown;
  const codec = format === chosen ? CODECS.get(format) : undefined;
  // An encoded value may be valid UTF-8, but its control characters do not survive the clipboard.
  const binary = stored?.format === 'hex' || !!(stored?.schema || stored?.undecodable);
  return card('',
    el('header', {}, el('h2', {}, title, ' ', badge(format, 'name'), badge(size(shown.size)),
      misfit && badge('not ' + misfit, 'warn'), cut && badge('only the first 1 MiB is shown', 'warn'), ' ',
      schemaLink(shown, `${topic}-${name}`)),
    shown.schema && !cut && button(`Copy ${name} as JSON`, () => copy(text)),
    button(!codec && binary ? `Copy ${name} as base64` : `Copy ${name}`,
      () => whole().then(bytes => copy(codec?.read(fromJson(bytes)) ?? (typeof bytes === 'string' && !binary ? bytes : toBase64(fromJson(bytes)))))),
    button(`Download ${name}`, async () => {
      const bytes = await whole();
      save(name + (typeof bytes === 'string' && !binary ? '.txt' : '.bin'), [fromJson(bytes)]);
    })),
    failure,
    el('pre', {}, format === 'json' ? coloured(text, true) : textNodes(format === 'hex' ? hexDump(text) : text, true)));
}

/** @type {import('./widgets.js').Screen} */
export function record(route, signal) {
  const {topic = '', topicId, partition = '0', offset} = route;
  if (!/^\d+$/.test(offset)) return banner({message: 'the address has no valid offset'});
  const end = String(BigInt(offset) + 1n);
  /** @param {string} mode @returns {Promise<Message>} */
  const read = async mode => {
    const [line] = await readLines({topic, topicId, partitions: partition, begin: offset, end, mode}, signal);
    if (line) return JSON.parse(line);
    throw {
      message: 'no record can be read at this offset: it was deleted or compacted, lies behind an open transaction, ' +
        'was aborted, or is the marker of a transaction',
      hint: link({view: 'topic', topic, partitions: partition, from: 'offset', at: offset}, 'show the next records'),
    };
  };
  /** @param {string} format */
  const consume = (format, decode = false) => cli('consume', [topic], {'-p': partition, '-o': `${offset}:${end}`, '--decode': decode, '-f': format});
  const [body, footer, loaded] = [slot(), slot(), read('record')];
  update(footer, command(consume('json')));
  loaded.then(({record: found}) => {
    if (found.malformed) throw {code: 'CORRUPT_RECORD', message: found.malformed};
    const local = new Date(Number(found.timestampMs)).toLocaleString(undefined, {timeZoneName: 'short'});
    const parts = slot();
    const draw = () => {
      update(footer, command(consume('json', isDecoded(found, route))));
      parts.replaceChildren(
        part(topic, 'Key', found.key, route.keyAs, 'no key', async () => (await read('download')).key),
        part(topic, 'Value', found.value, route.valueAs, 'tombstone', async () => (await read('download')).value));
    };
    draw();
    body.append(
      stats({'Partition': partition, 'Offset': offset, 'Time (UTC)': el('small', {}, utc(found.timestampMs)),
        'Local time': el('small', {}, found.timestampMs === '-1' ? 'none' : local)}),
      el('div.row.formats', {}, formatChoice('Key as', 'keyAs', route, draw), formatChoice('Value as', 'valueAs', route, draw)),
      parts,
      card(found.headerCount > found.headers.length ? `The first headers of ${found.headerCount}` : 'Headers', new Table([
        {name: 'Name', show: each => preview(each.name, '', Infinity)},
        {name: 'Value', style: 'wrap.wide', show: each => preview(each.value, 'no value', Infinity)},
      ], 'The record has no headers.').set(found.headers).node));
  }).catch(error => update(body, banner(error)));
  return [
    heading([link({view: 'topics'}, 'Topics'), link({view: 'topic', topic, keyAs: route.keyAs, valueAs: route.valueAs}, topic), 'Record'],
      button('Copy link', () => copy(location.href)),
      changeButton('Edit and send', async () => produce(route, await read('download'), (await loaded).record)),
      changeButton('Send again', () => sendAgain(topic, partition, offset, consume), 'primary')),
    body, footer];
}
