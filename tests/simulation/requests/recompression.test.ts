import { Client } from '@naru/client';
import { batchesOf, compressions, readBatchHeader } from '@naru/record';
import { expect, test } from 'vitest';
import { logConfigDefinition } from '../../../services/broker/src/log/log-config.ts';
import { grownBytesMax } from '../../../services/broker/src/requests/produce/recompressor.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

const topic = 'logs';

async function start(configs: Record<string, string>, isEnabled = true, brokers = 1) {
  const brokerConfig = { 'log.recompression.enable': isEnabled, 'transaction.state.log.num.partitions': 1 };
  const cluster = await SimulatedCluster.start({ seed: 1, brokers, coordinators: 1, brokerConfig });
  const bootstrapServers = cluster.brokerIds.map((id) => `b${id}:9092`);
  const client = new Client({ bootstrapServers, runtime: cluster.client.runtime, logger: false });
  const run = <Result>(work: Promise<Result>): Promise<Result> => cluster.sim.complete(work, 120_000);
  await run(
    client
      .admin()
      .createTopics([{ name: topic, partitions: 1, replicationFactor: brokers, configs }])
      .orThrow(),
  );
  const storedCodecs = async (): Promise<string[]> => {
    const found = cluster.broker(cluster.leaderOf(topic, 0) as number).replicas.find(topic, '', 0);
    const codecs: string[] = [];
    for (let offset = 0; found.kind === 'partition' && offset < found.partition.highWatermark; ) {
      const read = await run(Promise.resolve(found.partition.read(offset, 1 << 20)));
      if (read.kind !== 'batches') throw new Error(read.kind);
      const headers = Array.from(batchesOf(Buffer.concat(read.records)), ({ bytes }) => readBatchHeader(bytes));
      codecs.push(...headers.filter(({ isControl }) => !isControl).map(({ compression }) => compression));
      offset = read.nextOffset;
    }
    return codecs;
  };
  const read = async () => {
    const consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
    consumer.assign([{ topic, partition: 0 }]);
    const records = [];
    while (consumer.lag().some(({ lag }) => lag !== 0n)) records.push(...(await run(consumer.poll(50))));
    return records;
  };
  return { cluster, client, run, storedCodecs, read };
}

test.each(logConfigDefinition.settings['compression.type'].oneOf)(
  'a topic with %s accepts every codec',
  async (type) => {
    const { cluster, client, run, storedCodecs, read } = await start({ 'compression.type': type });
    const sent = compressions.map((codec, i) => {
      const bytes = Buffer.from(codec.repeat(500));
      return { topic, key: bytes, value: bytes, timestamp: 1_000 + i, headers: [['codec', bytes] as const] };
    });
    for (const [i, compressionType] of compressions.entries()) {
      const producer = client.producer({ compressionType, transactionalId: compressionType });
      await run(producer.transaction((transaction) => transaction.send(sent[i] as (typeof sent)[number])));
    }
    await cluster.sim.runFor(500);
    const stored = type === 'uncompressed' ? 'none' : type;
    expect(await storedCodecs()).toEqual(compressions.map((own) => (type === 'producer' ? own : stored)));
    expect(await read()).toMatchObject(sent);
  },
);

test('batches keep their codec until the brokers enable the setting', async () => {
  const { client, run, storedCodecs } = await start({ 'compression.type': 'zstd' }, false);
  await run(client.producer().send({ topic, value: 'before' }));
  const set = { 'log.recompression.enable': 'true' };
  await run(
    client
      .admin()
      .incrementalAlterConfigs([{ resource: { type: 'broker', name: '' }, set }])
      .orThrow(),
  );
  await run(client.producer().send({ topic, value: 'after' }));
  expect(await storedCodecs()).toEqual(['none', 'zstd']);
});

test('a batch that would be too large keeps its codec, and appended batches free their memory', async () => {
  const { client, run, storedCodecs } = await start({
    'compression.type': 'uncompressed',
    'max.message.bytes': '900000',
  });
  const producer = client.producer({ compressionType: 'zstd' });
  const count = Math.ceil(grownBytesMax / 800_000) + 2;
  for (const bytes of [950_000, ...Array(count).fill(800_000)])
    await run(producer.send({ topic, value: Buffer.alloc(bytes) }));
  expect(await storedCodecs()).toEqual(['zstd', ...Array(count).fill('none')]);
});

test('records arrive once and in order although their leader loses power', async () => {
  const { cluster, client, run, storedCodecs, read } = await start({ 'compression.type': 'lz4' }, true, 3);
  const producer = client.producer({ batchSize: 200 });
  const values = Array.from({ length: 600 }, (_, i) => `record ${i}`);
  const sends = values.map((value) => producer.send({ topic, value }));
  await run(sends[100] as Promise<unknown>);
  cluster.losePowerOfBroker(cluster.leaderOf(topic, 0) as number);
  await run(Promise.all(sends));
  expect((await read()).map(({ value }) => String(value))).toEqual(values);
  expect(new Set(await storedCodecs())).toEqual(new Set(['lz4']));
});
