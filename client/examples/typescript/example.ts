// Prints the records of a topic, through any broker.
import { fileURLToPath } from 'node:url';
import grpc from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import type { TailResponse__Output } from './generated/barnabas/v1/TailResponse.js';
import type { ProtoGrpcType } from './generated/consumer.js';

const [broker, name] = process.argv.slice(2);
if (!name) throw new Error('usage: BROKER TOPIC');

// The options are those with which the types were generated. The path counts
// from the compiled file.
const { barnabas } = grpc.loadPackageDefinition(loadSync('barnabas/v1/consumer.proto', {
  includeDirs: [fileURLToPath(new URL('../../../../proto', import.meta.url))],
  longs: String, enums: String, defaults: true,
})) as unknown as ProtoGrpcType;

const consumer = new barnabas.v1.Consumer(broker, grpc.credentials.createInsecure(),
  { 'grpc.max_receive_message_length': 33 << 20 });
const stream: AsyncIterable<TailResponse__Output> =
  consumer.tail({ topic: { name }, begin: { start: true }, until: { end: true } });
for await (const { records } of stream) {
  if (records?.error) throw new Error(records.error.message);
  for (const { offset, value } of records?.structured?.records ?? []) {
    console.log(`${records?.partition} ${offset} ${value ?? ''}`);
  }
}
