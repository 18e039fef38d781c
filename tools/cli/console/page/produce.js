// The dialogs that send a record. It gets the present time.
import {call} from './api.js';
import {change} from './change.js';
import {el} from './dom.js';
import {cli, quoted} from './format.js';
import {choice, field} from './widgets.js';

/** @typedef {string | {base64: string} | null} Bytes As in `consume -f json`. */

// It carries any bytes, and tells absent from empty.
const COPY_FORMAT = '%k{json}\\t%v{json}\\t%h{json}\\n';

/** @param {string} topic */
const target = topic => el('div.fields', {}, field('Topic', 'topic', topic, {required: true, size: 34}),
  field('Partition', 'partition', '', {type: 'number', min: 0, placeholder: 'by key'}));

/**
 * @param {Record<string, string>} values @param {object} content
 * @param {string} source A command that prints the record. @param {string} format
 * @returns {Promise<import('./change.js').Plan>}
 */
async function planSending({topic, partition}, content, source, format, remark = '') {
  const request = {topic, partition, ...content};
  const planned = await call('produce', {...request, validateOnly: true});
  return {
    preview: `One record goes to ${planned.partition < 0 ? 'any partition' : 'partition ' + planned.partition} of ${topic}. ${remark}`,
    command: `${source} | ${cli('produce', [topic], {'-p': partition, '-f': format, '--no-create': true})}`,
    apply: () => call('produce', request).then(
      stored => `Stored in ${topic}, partition ${stored.partition}, at offset ${stored.offset}`),
  };
}

/**
 * @param {string} fromTopic @param {string} fromPartition @param {string} fromOffset
 * @param {(format: string) => string} consume The command that prints the record.
 */
export function sendAgain(fromTopic, fromPartition, fromOffset, consume) {
  change('Send the record again', [target(fromTopic)], values =>
    planSending(values, {fromTopic, fromPartition, fromOffset}, consume(COPY_FORMAT), COPY_FORMAT,
      `It has the key, value and headers of the original in partition ${fromPartition}.`));
}

/** @param {string} label @param {Bytes} bytes @param {number} rows */
function bytesEditor(label, bytes, rows) {
  const original = typeof bytes === 'string' ? bytes : bytes?.base64 ?? '';
  const text = field(label, label.toLowerCase(), original, {rows});
  const kind = choice(`${label} is`, label.toLowerCase() + 'Kind', [['text'], ['base64'], ['absent']],
    bytes === null ? 'absent' : typeof bytes === 'string' ? 'text' : 'base64');
  // The control replaces carriage returns, so an edited text gets the original's first line ending.
  const untouched = text.control.value;
  text.oninput = () => {
    if (kind.control.value === 'absent') kind.control.value = 'text';
  };
  /** @returns {Bytes} */
  const read = () => {
    const now = text.control.value === untouched ? original :
      text.control.value.replaceAll('\n', /\r\n?|\n/.exec(original)?.[0] ?? '\n');
    return kind.control.value === 'absent' ? null : kind.control.value === 'text' ? now : {base64: now};
  };
  return {node: el('div.fields', {}, text, kind), read};
}

/** @param {{name: Bytes, value: Bytes}} header */
function headerLine(header) {
  const plain = typeof header.name === 'string' && typeof header.value === 'string' &&
    /^[\w.-]+$/.test(header.name) && !/\p{Cc}/u.test(header.value);
  return plain ? `${header.name}=${header.value}` : JSON.stringify(header);
}

/**
 * Returns JSON, which the server checks.
 * @param {string} line
 */
function headerJson(line) {
  const [name, ...value] = line.split('=');
  return line.startsWith('{') ? line : JSON.stringify({name, value: value.length ? value.join('=') : null});
}

/** @param {string} topic @param {import('./api.js').Message} original */
export function produce(topic, original = {key: null, value: '', headers: []}) {
  if (JSON.stringify(original).length > 2 << 20) {
    throw {message: 'a record of more than 2 MiB cannot be edited here', hint: 'send it again unchanged, or download it'};
  }
  const [key, value] = [bytesEditor('Key', original.key, 1), bytesEditor('Value', original.value, 7)];
  change('Produce a record', [target(topic), key.node, value.node,
    field('Headers, one NAME=VALUE in each line', 'headers', original.headers.map(headerLine).join('\n'), {rows: 2}),
  ], values => {
    const record = `{"key":${JSON.stringify(key.read())},"value":${JSON.stringify(value.read())},` +
      `"headers":[${values.headers.split('\n').filter(Boolean).map(headerJson)}]}`;
    return planSending(values, {record}, `printf '%s\\n' ${quoted(record)}`, 'json',
      value.read() === null ? 'It is a tombstone, which deletes its key from a compacted topic.' : '');
  });
}
