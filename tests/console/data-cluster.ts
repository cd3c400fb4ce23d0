import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { avroSerde, jsonSchemaSerde, protobufSerde, SchemaRegistryClient } from '@naru/schema-registry';
import { Streams, StreamsBuilder, serdes } from '@naru/streams';
import { writeProperties } from '../harness/node-process.ts';
import { freePort } from '../harness/ports.ts';
import { launcher, Program } from '../harness/processes.ts';
import { waitUntil } from '../harness/wait.ts';
import { startRegistry } from '../schema-registry/harness.ts';
import { ConsoleCluster } from './console-cluster.ts';

/** A sink with a password. Its task fails while the file that `fault.file` names exists. */
const warehouse = `import { existsSync, readFileSync } from 'node:fs';
import { sink } from 'naru/connect';
export default sink({
  config: { pin: { type: 'string', isSecret: true, doc: 'The PIN.' }, 'fault.file': { type: 'string', doc: 'A file.' } },
  start({ config }) {
    if (config.pin !== 'tiger-4711') throw new Error('The PIN is wrong.');
    if (existsSync(config['fault.file'])) throw new Error(readFileSync(config['fault.file']) + ' with ' + config.pin);
    return { put() {} };
  },
});`;

export type DataCluster = Awaited<ReturnType<typeof startDataCluster>>;

/** A secured broker with a registry and a Connect worker, both of which need credentials. */
export async function startDataCluster() {
  await using parts = new AsyncDisposableStack();
  const [registryUrl, connectUrl] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  const cluster = parts.use(
    await ConsoleCluster.startSecured(1, {
      'console.schema.registry.url': registryUrl,
      'console.schema.registry.credentials': 'registry-token',
      'group.streams.min.heartbeat.interval.ms': 200,
      'group.streams.heartbeat.interval.ms': 200,
      'group.streams.initial.rebalance.delay.ms': 0,
      'console.connect.url': connectUrl,
      'console.connect.credentials': 'console:connect-secret',
    }),
  );
  const file = (name: string): string => join(cluster.directory, name);
  await writeFile(file('warehouse.mjs'), warehouse);
  const properties = writeProperties(file('connect.properties'), {
    ...cluster.clientSettings(),
    listeners: connectUrl,
    'rest.users.file': writeProperties(file('users.properties'), { console: 'connect-secret' }),
    'offset.storage.file.filename': file('offsets.json'),
    'plugin.path': cluster.directory,
    'key.converter': 'StringConverter',
    'value.converter': 'StringConverter',
  });
  const worker = parts.use(new Program(launcher('connect-standalone.sh'), [properties]));
  const store = Object.entries(cluster.clientSettings()).map(([key, value]) => [`kafkastore.${key}`, value]);
  const settings = {
    ...Object.fromEntries(store),
    'kafkastore.topic': 'catalog',
    listeners: registryUrl,
    'rest.bearer.token': 'registry-token',
  };
  const services = parts.use(new AsyncDisposableStack());
  services.use(await startRegistry(cluster.bootstrapServers, settings));
  services.use(worker);
  const api = await cluster.signIn('admin');
  await waitUntil(async () => (await api.request('GET', 'connectors')).status === 200, 120_000, 200);
  const client = cluster.client();
  const owned = parts.move();
  return {
    ...{ cluster, api, client, file },
    producer: client.producer(),
    registry: new SchemaRegistryClient({ schemaRegistryUrl: registryUrl, bearerAuthToken: 'registry-token' }),
    createTopics: (names: string[], partitions = 1) =>
      client
        .admin()
        .createTopics(names.map((name) => ({ name, partitions })))
        .orThrow(),
    stopServices: () => services.disposeAsync(),
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

/** Starts an application like examples/word-count.ts. The caller closes it. */
export function countWords(
  { cluster, file }: DataCluster,
  applicationId: string,
  [input, output]: [string, string],
  groupProtocol: 'classic' | 'streams' = 'classic',
): Streams {
  const text = { key: serdes.string(), value: serdes.string() };
  const builder = new StreamsBuilder();
  builder
    .stream(input, text)
    .flatMapValues((line) => line.split(' '))
    .groupBy(({ value }) => value, text)
    .count({ store: 'counts' })
    .toStream()
    .to(output);
  const settings = { ...cluster.clientSettings(), applicationId, groupProtocol, stateDir: file(applicationId) };
  const consumer = groupProtocol === 'classic' ? { heartbeatIntervalMs: 200 } : {};
  const app = new Streams(builder.build(), { ...settings, consumer, commitInterval: 100, logger: false });
  app.start().catch(() => {});
  return app;
}

/** Writes a value with the serde that applications use. */
export async function sendWithSchema(
  { registry, producer }: DataCluster,
  topic: string,
  [type, schema]: readonly [keyof typeof formats, string],
  value: object,
): Promise<void> {
  const bytes = await formats[type](registry, { schema }).serialize(value, { topic, part: 'value', headers: [] });
  await producer.send({ topic, value: bytes });
}

const formats = { Avro: avroSerde, Protobuf: protobufSerde, 'JSON Schema': jsonSchemaSerde };
