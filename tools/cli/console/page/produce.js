// The dialogs that send a record. It gets the present time.
import {call, rest} from './api.js';
import {change} from './change.js';
import {CODECS, encode, fromJson, toBase64} from './codecs.js';
import {el} from './dom.js';
import {cli, quoted} from './format.js';
import {listVersions} from './registry.js';
import {choice, field} from './widgets.js';

/** @typedef {import('./codecs.js').Bytes} Bytes */
/** @typedef {import('./record.js').Shown} Shown */

// It carries any bytes, and tells absent from empty.
const COPY_FORMAT = '%k{json}\\t%v{json}\\t%h{json}\\n';

const KINDS = [['text', 'Text'], ['schema', 'JSON with schema'], ['base64', 'Base64'], ['absent', 'Absent'],
  ...[...CODECS].map(([name, {label}]) => [name, name === 'uuid' ? 'UUID (16 bytes)' : label])];

/** @param {Bytes} bytes */
const base64Of = bytes => typeof bytes === 'string' ? toBase64(fromJson(bytes)) : bytes?.base64;

/** @param {string} topic */
const target = topic => el('div.fields', {}, field('Topic', 'topic', topic, {required: true, size: 34}),
  field('Partition', 'partition', '', {type: 'number', min: 0, placeholder: 'automatic'}),
  choice('Partitioner', 'partitioner', [['', 'Automatic'], ['murmur2', 'murmur2 (Java)'], ['crc32', 'crc32 (librdkafka)']]));

/**
 * @param {Record<string, string>} values @param {object} content
 * @param {string} source A command that prints the record. @param {string} format
 * @returns {Promise<import('./change.js').Plan>}
 */
async function planSending({topic, partition, partitioner}, content, source, format, remark = '') {
  const request = {topic, partition, partitioner, ...content};
  const planned = await call('produce', {...request, validateOnly: true});
  return {
    preview: `One record goes to ${planned.partition < 0 ? 'any partition' : 'partition ' + planned.partition} of ${topic}. ${remark}`,
    command: `${source} | ${cli('produce', [topic], {'-p': planned.partition >= 0 && planned.partition, '-f': format, '--no-create': true})}`,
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

/**
 * @param {string} label @param {Bytes} stored @param {Shown} shown @param {number} rows
 * @param {string} format The editor begins with this format if it reproduces the bytes.
 * @param {string} [type] The type of the topic's subject for this part.
 */
function bytesEditor(label, stored, shown, rows, format, type) {
  const name = label.toLowerCase();
  const hasSchema = !!shown?.schema?.id;
  // Avro and Protobuf may be valid UTF-8, but an edit as text would damage them.
  const bytes = hasSchema ? {base64: base64Of(stored) ?? ''} : stored;
  const shownWith = CODECS.get(format);
  const decoded = bytes ? shownWith?.read(fromJson(bytes)) : undefined;
  const exact = shownWith && decoded && toBase64(encode(shownWith, decoded)) === base64Of(bytes);
  const asJson = hasSchema && !shown?.cut && !exact;
  const original = exact ? decoded : asJson ? shown?.text ?? '' : typeof bytes === 'string' ? bytes : bytes?.base64 ?? '';
  // Kafka's serializer writes a UUID as text.
  const kindOfNew = shownWith && format !== 'uuid' ? format : type ? 'schema' : 'text';
  const text = field(label, name, original, {rows: asJson ? Math.max(rows, Math.min(14, original.split('\n').length)) : rows});
  const kind = choice(`${label} is`, name + 'Kind', KINDS,
    exact ? format : asJson || !shown && bytes === '' && kindOfNew === 'schema' ? 'schema' :
      bytes === null ? 'absent' : typeof bytes === 'string' ? 'text' : 'base64');
  const message = !hasSchema && /PROTOBUF/.test(type ?? '') && field('Protobuf message', name + 'Message', '', {placeholder: 'the first one'});
  let unset = !bytes;
  kind.onchange = () => unset = false;
  // The control replaces carriage returns, so an edited text gets the original's first line ending.
  const untouched = text.control.value;
  text.oninput = () => {
    if (unset || kind.control.value === 'absent') kind.control.value = kindOfNew;
  };
  /** @returns {Bytes} */
  const read = () => {
    // The server applies the JSON to the stored bytes.
    if (kind.control.value === 'schema') return hasSchema ? bytes : null;
    const now = text.control.value === untouched ? original :
      text.control.value.replaceAll('\n', /\r\n?|\n/.exec(original)?.[0] ?? '\n');
    const codec = CODECS.get(kind.control.value);
    if (codec) return {base64: toBase64(encode(codec, now))};
    return kind.control.value === 'absent' ? null : kind.control.value === 'text' ? now : {base64: now};
  };
  const json = () => {
    if (kind.control.value !== 'schema' && message && message.control.value) {
      throw {message: `a Protobuf message is only for a ${name} that is JSON with schema`, hint: 'choose that format, or remove the message'};
    }
    // An untouched part stays as it is, even if its schema would refuse it.
    return kind.control.value !== 'schema' || asJson && text.control.value === untouched ? undefined : text.control.value;
  };
  return {node: el('div.fields', {}, text, kind, message), read, json};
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

/**
 * Returns the types of the subjects TOPIC-key and TOPIC-value. Producing also works without the registry.
 * @param {string} topic @returns {Promise<Record<string, string>>}
 */
async function subjectTypes(topic) {
  const versions = await Promise.race([listVersions({subjectPrefix: topic + '-', latestOnly: true}), rest(3000).then(() => [])]).catch(() => []);
  return Object.fromEntries(versions.map(each => [each.subject.slice(topic.length + 1), each.schema.type]));
}

/**
 * Warns about a key or value without a schema id, if the topic has a subject for it.
 * @param {string} topic @param {Record<string, Bytes>} parts @param {string} headers
 */
async function schemaWarnings(topic, parts, headers) {
  const types = await subjectTypes(topic);
  return Object.entries(parts).filter(([name, bytes]) => bytes !== null && types[name] &&
    // These are the beginnings of base64 whose first byte is zero.
    !/^A[A-P]/.test(base64Of(bytes) ?? '') && !headers.includes(`__${name}_schema_id`))
    .map(([name]) => `The ${name} has no schema id, so consumers that use the subject ${topic}-${name} cannot read it.`);
}

/**
 * @param {import('./widgets.js').Route} route @param {import('./api.js').Message} original It has the stored bytes.
 * @param {import('./api.js').Message} shown The original as its screen shows it.
 */
export async function produce({topic, keyAs, valueAs}, original = {key: null, value: '', headers: []}, shown = {}) {
  if (JSON.stringify(original).length > 2 << 20) {
    throw {message: 'a record of more than 2 MiB cannot be edited here', hint: 'send it again unchanged, or download it'};
  }
  const types = await subjectTypes(topic);
  const key = bytesEditor('Key', original.key, shown.key, 1, keyAs, types.key);
  const value = bytesEditor('Value', original.value, shown.value, 7, valueAs, types.value);
  change('Produce a record', [target(topic), key.node, value.node,
    field('Headers, one NAME=VALUE in each line', 'headers', original.headers.map(headerLine).join('\n'), {rows: 2}),
  ], async values => {
    let parts = {key: key.read(), value: value.read()};
    let record = `${JSON.stringify(parts).slice(0, -1)},"headers":[${values.headers.split('\n').filter(Boolean).map(headerJson)}]}`;
    const [keyJson, valueJson, {keyMessage, valueMessage}] = [key.json(), value.json(), values];
    const encoded = (keyJson ?? valueJson) !== undefined &&
      await call('encode', {topic: values.topic, record, keyJson, valueJson, keyMessage, valueMessage});
    if (encoded) [parts, record] = [{key: encoded.record.key, value: encoded.record.value}, JSON.stringify(encoded.record)];
    // The records of a key must stay in one partition, whichever partitioner has chosen it.
    const stays = values.topic === original.topic && base64Of(parts.key) === base64Of(original.key);
    const partition = values.partition || (stays && !values.partitioner ? String(original.partition) : '');
    return planSending({...values, partition}, {record}, `printf '%s\\n' ${quoted(record)}`, 'json', [
      stays && `The original is in partition ${original.partition}.`,
      !partition && !values.partitioner && parts.key !== null &&
        'Kafka\'s Java client puts this key there too; other clients may not.',
      encoded?.remarks,
      parts.value === null && 'It is a tombstone: in a compacted topic, it deletes its key from this partition only.',
      ...await schemaWarnings(values.topic, parts, values.headers),
    ].filter(Boolean).join(' '));
  });
}
