// Decodes the bytes of each job with a third-party client, and encodes the result again for the topic of the job.
const load = require('node:module').createRequire(`${process.cwd()}/`);
const [client, url] = process.argv.slice(2);

async function kafkajs({ type, topic, schema, references }, bytes) {
  const { SchemaRegistry } = load('@kafkajs/confluent-schema-registry');
  const registry = new SchemaRegistry({ host: url });
  const value = await registry.decode(bytes);
  const { id } = await registry.register({ type, schema, references }, { subject: `${topic}-value` });
  return [value, await registry.encode(id, value)];
}

async function confluent({ type, topic, schema, references }, bytes) {
  const library = load('@confluentinc/schemaregistry');
  const registry = new library.SchemaRegistryClient({ baseURLs: [url] });
  const name = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'Json' }[type];
  const create = (role, config) => new library[name + role](registry, library.SerdeType.VALUE, config);
  const deserializer = create('Deserializer', {});
  const value = await deserializer.deserialize(type, bytes);
  if (type !== 'PROTOBUF') {
    await registry.register(`${topic}-value`, { schemaType: type, schema, references });
    return [value, await create('Serializer', { useLatestVersion: true }).serialize(topic, value)];
  }
  const types = deserializer.fileRegistry;
  const serializer = create('Serializer', { autoRegisterSchemas: true, registry: types });
  const json = load('@bufbuild/protobuf').toJson(types.getMessage(value.$typeName), value);
  return [json, await serializer.serialize(topic, value)];
}

async function main() {
  for (const job of JSON.parse(require('node:fs').readFileSync(0, 'utf8'))) {
    const [value, bytes] = await { kafkajs, confluent }[client](job, Buffer.from(job.hex, 'hex'));
    process.stdout.write(`${JSON.stringify({ value, hex: bytes.toString('hex') })}\n`);
  }
}

void main();
