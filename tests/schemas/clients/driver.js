// The driver for Confluent's and KafkaJS's registry clients. See README.md.
const readline = require('node:readline');
const protobuf = require('@bufbuild/protobuf');
const {FileDescriptorSetSchema} = require('@bufbuild/protobuf/wkt');
const confluent = require('@confluentinc/schemaregistry');
const {SchemaRegistry} = require('@kafkajs/confluent-schema-registry');

const HEADER = '__value_schema_id';
const PREFIXES = {AVRO: 'Avro', JSON: 'Json', PROTOBUF: 'Protobuf'};
const bytes = (text) => Buffer.from(text, 'base64');

function newSerde(job, kind, config) {
  return new confluent[PREFIXES[job.type] + kind](
      new confluent.SchemaRegistryClient({baseURLs: [job.url]}),
      confluent.SerdeType.VALUE, {validate: true, ...config});
}

const ACTIONS = {
  async 'write confluent-js'(job) {
    const writer = newSerde(job, 'Serializer', {
      autoRegisterSchemas: job.auto,
      useLatestVersion: !job.auto && job.type !== 'PROTOBUF',
      schemaIdSerializer: job.inHeader ? confluent.HeaderSchemaIdSerializer :
                                         confluent.PrefixSchemaIdSerializer,
    });
    let value = job.value;
    if (job.type === 'PROTOBUF') {
      const files =
          protobuf.fromBinary(FileDescriptorSetSchema, bytes(job.descriptors));
      const type = protobuf.createFileRegistry(files).getMessage(job.message);
      writer.registry.add(type);
      value = protobuf.fromJson(type, value);
    }
    const headers = {};
    const payload = await writer.serialize(job.topic, value, headers);
    return {
      payload: payload.toString('base64'),
      header: headers[HEADER]?.toString('base64'),
    };
  },

  async 'read confluent-js'(job) {
    return newSerde(job, 'Deserializer').deserialize(
        job.topic, bytes(job.payload),
        job.inHeader ? {[HEADER]: bytes(job.header)} : {});
  },

  async 'write kafkajs'(job) {
    const {type, schema, reference: name} = job;
    const registry = new SchemaRegistry({host: job.url});
    const subject = `${job.topic}-value`;
    if (job.auto) {
      await registry.register({type, schema: job.referenced}, {subject: name});
      const references = [{name, subject: name, version: 1}];
      await registry.register({type, schema, references}, {subject});
    }
    const id = await registry.getLatestSchemaId(subject);
    return {payload: (await registry.encode(id, job.value)).toString('base64')};
  },

  async 'read kafkajs'(job) {
    return new SchemaRegistry({host: job.url}).decode(bytes(job.payload));
  },
};

readline.createInterface(process.stdin).on('line', async (line) => {
  const job = JSON.parse(line);
  const result = await ACTIONS[`${job.action} ${job.client}`](job).catch(
      (error) => ({error: String(error)}));
  console.log(JSON.stringify(
      result, (key, value) => key === '$typeName' ? undefined : value));
});
