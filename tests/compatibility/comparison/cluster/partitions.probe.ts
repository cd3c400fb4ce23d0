import { inspect } from 'node:util';
import { Client, partitionForKey, type Serde, serdes } from '@naru/client';
import { Streams, StreamsBuilder, windows } from '@naru/streams';

interface Input {
  readonly bootstrapServers: string;
  readonly directory: string;
  /** Keys by the name of their serde. */
  readonly keys: Readonly<Record<'string' | 'bytes' | 'integer' | 'long' | 'json', readonly unknown[]>>;
}

/** Observes the bytes and the partition that a key receives from the producer and from Streams. */
export default async function observe({ bootstrapServers, directory, keys }: Input): Promise<Record<string, unknown>> {
  await using client = new Client({ bootstrapServers });
  const topics = Object.entries({ keyed: 3, copied: 4, windowed: 5 }).map(([name, partitions]) => ({
    name,
    partitions,
  }));
  await client.admin().createTopics(topics).orThrow();
  let count = 0;
  for (const protocol of ['naru', 'kafka'] as const) {
    await using sender = new Client({ bootstrapServers, protocol });
    for (const [name, values] of Object.entries(keys)) {
      const producer = sender.producer({ key: serdes[name as 'json']() as Serde<unknown> });
      const label = (key: unknown): string => `${protocol} ${name} ${inspect(key, { compact: true, depth: null })}`;
      await producer.sendMany(values.map((key) => ({ topic: 'keyed', key, value: label(key), timestamp: 1_000 })));
      count += values.length;
    }
  }

  const builder = new StreamsBuilder();
  const stream = builder.stream('keyed', { key: serdes.bytes(), value: serdes.string() });
  stream.to('copied');
  stream
    .groupByKey()
    .windowedBy(windows.tumbling({ size: 300, grace: 0 }))
    .reduce((_, last) => last, { caching: false })
    .toStream()
    .to('windowed');
  await using application = new Streams(builder.build(), {
    applicationId: 'app',
    bootstrapServers,
    stateDir: `${directory}/state`,
  });
  await application.start();

  const observed: Record<string, unknown> = {};
  const consumer = client.consumer({ groupId: 'observer', autoOffsetReset: 'earliest' });
  consumer.subscribe(topics.map(({ name }) => name));
  let remaining = count * topics.length;
  for await (const { topic, partition, key, value } of consumer) {
    observed[`${topic}: ${value}`] = [key, partition, partitionForKey(key as Buffer, 1_000)];
    if (--remaining === 0) break;
  }
  const internal = (await client.admin().listTopics()).filter(({ name }) => name.startsWith('app-'));
  for (const { name } of internal) {
    const [described] = await client.admin().describeConfigs([{ type: 'topic', name }]);
    for (const entry of described?.entries ?? [])
      if (/cleanup|retention|timestamp/.test(entry.name)) observed[`${name}: ${entry.name}`] = entry.value;
  }
  return observed;
}
