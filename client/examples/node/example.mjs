// Produces the lines of standard input, or consumes as a member of a group.
// Both continue on another broker when one fails.
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import grpc from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';

const [addresses, verb, topic, argument] = process.argv.slice(2);
if (!(verb === 'consume' && argument || verb === 'produce' && /^\d{1,9}$/.test(argument))) {
  console.error('usage: BROKER,... produce TOPIC PARTITION | BROKER,... consume TOPIC GROUP');
  process.exit(1);
}

const { Producer, Consumer } = grpc.loadPackageDefinition(loadSync('barnabas/v1/consumer.proto', {
  includeDirs: [fileURLToPath(new URL('../../../proto', import.meta.url))],
  longs: String, enums: String, defaults: true,
})).barnabas.v1;

// The first broker is in use.
const brokers = addresses.split(',').map((address) =>
  new (verb === 'produce' ? Producer : Consumer)(address, grpc.credentials.createInsecure(), {
    'grpc.keepalive_time_ms': 10_000, // Detects a silent broker.
    'grpc.max_receive_message_length': 33 << 20,
  }));
let failures; // Since the last success.

// grpc-js reports some broken connections as CANCELLED.
const temporary = [grpc.status.UNAVAILABLE, grpc.status.DEADLINE_EXCEEDED, grpc.status.CANCELLED,
  'ERROR_CODE_NOT_LEADER', 'ERROR_CODE_LEADER_NOT_AVAILABLE', 'ERROR_CODE_NOT_ENOUGH_REPLICAS',
  'ERROR_CODE_REQUEST_TIMED_OUT', 'ERROR_CODE_BROKER_NOT_AVAILABLE', 'ERROR_CODE_SHUTTING_DOWN'];

// Calls `attempt` until it succeeds, each time with the next broker.
async function retry(attempt) {
  for (failures = 0; ; await setTimeout(200)) {
    try {
      return await attempt(brokers[0]);
    } catch (error) {
      if (++failures > 150 || !temporary.includes(error.code)) throw error;
      console.error('trying the next broker:', error.message);
      brokers.push(brokers.shift());
    }
  }
}

async function produce(partition) {
  const id = await retry((broker) => promisify(broker.initProducer).call(broker, {}));
  let sequence = 0;
  for await (const line of createInterface({ input: process.stdin })) {
    // A repeated request has the same sequence, so the line is stored once.
    const batches = [{
      topic: { name: topic },
      partition,
      producer: { ...id, baseSequence: sequence++ },
      structured: { records: [{ value: Buffer.from(line) }] },
    }];
    await retry(async (broker) => {
      const { results: [{ error }] } = await promisify(broker.produce).call(broker, { batches });
      if (error) throw Object.assign(new Error(error.message), error);
    });
  }
}

async function consume(broker, group) {
  const print = promisify(process.stdout.write).bind(process.stdout);
  const stream = broker.consume();
  stream.write({ open: { group, topics: [topic] } });
  for await (const { sequence, records } of stream) {
    if (records?.error) throw new Error(`${records.error.message}; ${records.error.hint}`);
    for (const record of records?.structured?.records ?? []) {
      await print(`${records.partition} ${record.offset} ${record.value ?? ''}\n`);
    }
    if (sequence !== '0') { // Commits the frame and asks for more.
      failures = 0;
      stream.write({ done: { sequence } });
    }
  }
}

await (verb === 'produce' ? produce(Number(argument)) : retry((broker) => consume(broker, argument)));
