// Produces, reads and consumes, also in transactions, and works on a queue. One
// address is enough, and brokers may fail meanwhile.
import { randomUUID } from 'node:crypto';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import grpc from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';

const { Consumer, Discovery, Producer, Queues, Transactions } = grpc.loadPackageDefinition(loadSync(
  ['barnabas/v1/discovery.proto', 'barnabas/v1/queues.proto', 'barnabas/v1/transactions.proto'], {
    includeDirs: [fileURLToPath(new URL('../../../proto', import.meta.url))],
    longs: String, enums: String, defaults: true,
  })).barnabas.v1;

const [list = '', verb, name, ...rest] = process.argv.slice(2);
const addresses = list.split(',');
const topic = { name };
let channel, consumer, discovery, producer, queues, transactions;
let failures; // Since the last success.

const token = process.env.BARNABAS_TOKEN;
function addToken(call) {
  if (token) call.metadata.set('authorization', `Bearer ${token}`);
  return call;
}

// Uses the next address. Behind a load balancer, a new connection to the same
// address reaches another broker.
function connect() {
  const credentials = grpc.credentials.createInsecure();
  channel = new grpc.Channel(addresses[0], credentials, {
    'grpc.keepalive_time_ms': 10_000, // Detects a silent broker.
    'grpc.max_receive_message_length': 33 << 20,
    'grpc.use_local_subchannel_pool': 1, // Does not reuse the earlier connection.
  });
  [consumer, discovery, producer, queues, transactions] =
    [Consumer, Discovery, Producer, Queues, Transactions].map(
      (Service) => new Service(addresses[0], credentials,
        { channelOverride: channel, callInvocationTransformer: addToken }));
  addresses.push(addresses.shift());
}

// grpc-js reports some broken connections as CANCELLED. The names are those to
// which error.proto gives the first two statuses.
const temporary = [grpc.status.UNAVAILABLE, grpc.status.DEADLINE_EXCEEDED, grpc.status.CANCELLED,
  grpc.status.ABORTED, 'NOT_LEADER', 'UNKNOWN_LEADER_EPOCH', 'LEADER_NOT_AVAILABLE',
  'NOT_ENOUGH_REPLICAS', 'STORAGE_ERROR', 'REQUEST_TIMED_OUT', 'BROKER_NOT_AVAILABLE',
  'SHUTTING_DOWN', 'NOT_COORDINATOR', 'COORDINATOR_NOT_AVAILABLE'];

// Calls `attempt` until it succeeds, each time with a new connection.
async function retry(attempt) {
  for (failures = 0; ; connect()) {
    try {
      return await attempt();
    } catch (error) {
      if (++failures > 150 || !temporary.includes(error.code)) throw new Error(describe(error));
      console.error('trying again:', describe(error));
      channel.close();
      await setTimeout(200);
    }
  }
}

// Adds the code and the hint of the trailers to the error of a call.
function describe(error) {
  const [code] = error.metadata?.get('barnabas-error-code') ?? [];
  if (!code) return error.message;
  const [hint = ''] = error.metadata.get('barnabas-error-hint');
  return `${code}: ${error.details}; hint: ${decodeURIComponent(hint)}`;
}

// Throws the error of a topic or partition, if there is one.
function check({ error }) {
  if (!error) return;
  const code = String(error.code).replace('ERROR_CODE_', '');
  throw Object.assign(new Error(`${code}: ${error.message}; hint: ${error.hint}`), { code });
}

const call = (client, method, request) => promisify(client[method]).call(client, request);

// The hash with which all clients choose the partition of a key.
function murmur2(key) {
  const mix = (value) => Math.imul(value, 0x5bd1e995);
  let hash = 0x9747b28c ^ key.length;
  for (; key.length >= 4; key = key.subarray(4)) {
    const word = mix(key.readInt32LE());
    hash = mix(hash) ^ mix(word ^ word >>> 24);
  }
  if (key.length > 0) hash = mix(hash ^ key.readUIntLE(0, key.length));
  hash = mix(hash ^ hash >>> 13);
  return hash ^ hash >>> 15;
}

function keyed(line) {
  const bytes = Buffer.from(line);
  const colon = bytes.indexOf(':');
  if (colon < 0) throw new Error('a line is not KEY:VALUE');
  return { key: bytes.subarray(0, colon), value: bytes.subarray(colon + 1) };
}

// Sends each line to the given partition. Without one, a line is KEY:VALUE, and
// goes to the partition of its key.
async function produce(given) {
  const partitions = await retry(async () => {
    const { topics: [described] } = await call(discovery, 'describeTopics', { topics: [topic] });
    check(described);
    return described.topic.partitions.length;
  });
  const id = await retry(() => call(producer, 'initProducer', {}));
  const sequences = new Map(); // The next one of each partition.
  for await (const line of createInterface({ input: process.stdin })) {
    const record = given === undefined ? keyed(line) : { value: Buffer.from(line) };
    const partition = given ?? (murmur2(record.key) & 0x7fffffff) % partitions;
    // A repeated request has the same sequence, so the line is stored once.
    const baseSequence = sequences.get(partition) ?? 0;
    const batches = [
      { topic, partition, producer: { ...id, baseSequence }, structured: { records: [record] } }];
    await retry(async () => check((await call(producer, 'produce', { batches })).results[0]));
    sequences.set(partition, (baseSequence + 1) & 0x7fffffff);
  }
}

// Commits all lines or none. The same id and sequence again store nothing.
async function write(transactionalId, sequence) {
  const records = [];
  for await (const line of createInterface({ input: process.stdin })) records.push(keyed(line));
  const batches = [{ topic, structured: { records } }];
  await retry(() => call(transactions, 'write', { transactionalId, sequence, batches }));
}

const print = promisify(process.stdout.write).bind(process.stdout);
const show = (partition, { offset, key, value }) =>
  print(`${partition} ${offset} ${key ? `${key}:` : ''}${value ?? ''}\n`);

// Prints the records of one partition.
async function handle(fetched) {
  check(fetched);
  for (const record of fetched.structured?.records ?? []) await show(fetched.partition, record);
  failures = 0;
}

// Continues at the offsets in `next`, and advances them.
async function read(next) {
  const positions = [...next].map(([partition, offset]) => ({ partition, begin: { offset } }));
  const stream = consumer.tail({ topic, begin: { start: true }, until: { end: true }, positions });
  for await (const { records } of stream) {
    if (!records) continue;
    await handle(records);
    next.set(records.partition, records.nextOffset);
  }
}

// Prints records. With an output topic, also copies each there exactly once.
async function consume(open, output) {
  const stream = output ? transactions.process() : consumer.consume();
  stream.write({ open });
  for await (const { sequence, records } of stream) {
    if (records) await handle(records);
    if (sequence !== '0') { // Commits the frame and asks for more.
      failures = 0;
      const copies = (records?.structured?.records ?? []).map(({ key, value }) => ({ key, value }));
      const outputs = output && copies.length > 0
        ? [{ topic: { name: output }, structured: { records: copies } }] : [];
      stream.write({ done: { sequence, outputs } });
    }
  }
  throw new Error('the broker ended the stream');
}

// Prints and accepts the records of a queue. It rejects those without a value.
async function work(queue) {
  for (;;) {
    const deliveries = await retry(async () => {
      const received = await call(queues, 'receive', { queue, waitMs: 20_000 });
      if (received.deliveries.length === 0) received.errors.forEach(check);
      return received.deliveries;
    });
    for (const { token, partition, record } of deliveries) {
      let settlement = { token, action: 'SETTLE_ACTION_ACCEPT' };
      if (record.value?.length) {
        await show(partition, record);
      } else {
        settlement = { token, action: 'SETTLE_ACTION_REJECT', reason: 'the record has no value' };
      }
      const request = { queue, settlements: [settlement] };
      await retry(async () => {
        const { results: [result] } = await call(queues, 'settle', request);
        // After LEASE_LOST, the queue delivers the record again.
        if (result.error?.code !== 'ERROR_CODE_LEASE_LOST') check(result);
      });
    }
  }
}

const forms = /^(produce( \d{1,9})?|read|work|consume \S+|write \S+ \d{1,18}|process \S+ \S+)$/;
if (!name || !forms.test([verb, ...rest.map(encodeURIComponent)].join(' '))) {
  console.error('usage: BROKER,... produce TOPIC [PARTITION] | read TOPIC | consume TOPIC GROUP |',
    'write TOPIC ID SEQUENCE | process TOPIC GROUP OUTPUT | work QUEUE');
  process.exit(1);
}
connect();
if (verb === 'produce') {
  await produce(rest[0] && Number(rest[0]));
} else if (verb === 'read') {
  const next = new Map();
  await retry(() => read(next));
} else if (verb === 'write') {
  await write(...rest);
} else if (verb === 'work') {
  await work(name);
} else {
  // With the same id, a new stream replaces the member of the earlier one at once.
  const open = { group: rest[0], topics: [name], consumerId: randomUUID() };
  await retry(() => consume(open, rest[1]));
}
