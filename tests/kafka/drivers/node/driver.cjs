// The driver of kafkajs. ../README.md describes its input and output.

const {text} = require('node:stream/consumers');
const {CompressionTypes, Kafka, Partitioners, logLevel} = require('kafkajs');

const options = JSON.parse(process.argv[2]);
const kafka = new Kafka({
  brokers: options.bootstrap.split(','),
  logLevel: logLevel.WARN,
  logCreator: () => entry => console.error(JSON.stringify(entry.log)),
});

function emit(event, fields) {
  console.log(JSON.stringify({event, ...fields}));
}

async function produce() {
  const records = (await text(process.stdin)).split('\n').filter(Boolean)
      .map(line => JSON.parse(line));
  // The client reports only the first offset of each partition, so the driver
  // notes the partition of each record.
  const partitions = [];
  const choose = Partitioners.DefaultPartitioner();
  const producer = kafka.producer({
    createPartitioner: () => given =>
      (partitions[given.message.index] = choose(given)),
  });
  await producer.connect();
  const results = await producer.send({
    topic: records[0].topic,
    compression: {none: CompressionTypes.None, gzip: CompressionTypes.GZIP}[
        options.compression ?? 'none'],
    messages: records.map((record, index) => ({
      index,
      key: record.key,
      value: record.value,
      timestamp: record.timestampMs,
      headers: Object.fromEntries(
          record.headers.map(header => [header.name, header.value])),
    })),
  });
  const next = Object.fromEntries(
      results.map(result => [result.partition, Number(result.baseOffset)]));
  partitions.forEach((partition, index) =>
    emit('stored', {index, partition, offset: next[partition]++}));
  await producer.disconnect();
}

async function consume() {
  // To stop, the client waits for its last fetch.
  const consumer = kafka.consumer(
      {groupId: options.group, maxWaitTimeInMs: 500});
  consumer.on(consumer.events.CRASH,
      crash => emit('error', {message: String(crash.payload.error)}));
  await consumer.connect();
  await consumer.subscribe({topics: options.topics, fromBeginning: true});
  await consumer.run({
    eachMessage: async ({topic, partition, message}) => emit('record', {
      topic,
      partition,
      offset: message.offset,
      timestampMs: message.timestamp,
      key: message.key?.toString() ?? null,
      value: message.value?.toString() ?? null,
      headers: Object.entries(message.headers).map(
          ([name, value]) => ({name, value: value.toString()})),
    }),
  });
  await text(process.stdin);
  await consumer.disconnect();
}

(options.group ? consume() : produce()).catch(error => {
  emit('error', {message: String(error)});
  process.exit(1);
});
