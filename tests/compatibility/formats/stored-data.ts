import type { Client, TopicPartition } from '@naru/client';

/** The content of the archive of a data format. It is written once, and every later version must read it. */
export const size = { brokers: 2, coordinators: 1 };
export const brokerSettings = { 'offsets.topic.num.partitions': '4' };

const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
const ordersOfEach = 300;
const deletedBefore = 700;
const customers = 10;
const session = { type: 'group', name: 'billing' } as const;

export interface StoredData {
  /** The records of `orders` as `PARTITION@OFFSET KEY VALUE CODEC`. */
  readonly orders: readonly string[];
  readonly customers: Readonly<Record<string, string>>;
  readonly committed: readonly string[];
  readonly retentionMs: string | undefined;
  readonly sessionTimeoutMs: string | undefined;
}

export async function write(client: Client): Promise<void> {
  await using admin = client.admin();
  const topics = [
    { name: 'orders', partitions: 2, configs: { 'segment.bytes': 1_048_576, 'retention.ms': -1 } },
    { name: 'customers', partitions: 1, configs: { 'cleanup.policy': 'compact' } },
  ];
  await admin.createTopics(topics.map((topic) => ({ ...topic, replicationFactor: 2 }))).orThrow();
  for (const [round, compressionType] of codecs.entries()) {
    await using producer = client.producer({ compressionType });
    const orders = Array.from({ length: 2 * ordersOfEach }, (_, i) => orderOf(i % 2, round * ordersOfEach + (i >> 1)));
    await producer.sendMany(
      orders.map((order) => ({ ...order, topic: 'orders', headers: { codec: compressionType } })),
    );
  }
  await using producer = client.producer();
  for (let version = 0; version < 20; version++) {
    const keys = Array.from({ length: customers }, (_, i) => `c${i}`);
    await producer.sendMany(keys.map((key) => ({ topic: 'customers', key, value: `${key} version ${version}` })));
  }
  await producer.send({ topic: 'customers', key: 'c3', value: null });
  await admin.deleteRecords([{ topic: 'orders', partition: 0, beforeOffset: deletedBefore }]).orThrow();
  await admin.alterGroupOffsets('billing', [{ topic: 'orders', partition: 1, offset: 123n }]).orThrow();
  const timeout = { 'consumer.session.timeout.ms': 50_000 };
  await admin.incrementalAlterConfigs([{ resource: session, set: timeout }]).orThrow();
}

function orderOf(partition: number, offset: number) {
  return { partition, key: `o${offset}`, value: `order ${offset} `.padEnd(1_000, '.') };
}

/** The data that `write` has written. */
export const expected: StoredData = {
  orders: [0, 1].flatMap((partition) => {
    const first = partition === 0 ? deletedBefore : 0;
    return Array.from({ length: codecs.length * ordersOfEach - first }, (_, i) => {
      const { key, value } = orderOf(partition, first + i);
      return `${partition}@${first + i} ${key} ${value} ${codecs[Math.floor((first + i) / ordersOfEach)]}`;
    });
  }),
  customers: Object.fromEntries(
    [0, 1, 2, 4, 5, 6, 7, 8, 9].map((customer) => [`c${customer}`, `c${customer} version 19`]),
  ),
  committed: ['orders-1:123'],
  retentionMs: '-1',
  sessionTimeoutMs: '50000',
};

export async function read(client: Client): Promise<StoredData> {
  await using admin = client.admin();
  const orders = await recordsOf(
    client,
    [0, 1].map((partition) => ({ topic: 'orders', partition })),
  );
  const last = new Map<string, string>();
  for (const { key, value } of await recordsOf(client, [{ topic: 'customers', partition: 0 }])) {
    if (value === null) last.delete(String(key));
    else last.set(String(key), String(value));
  }
  const committed = await admin.listGroupOffsets('billing');
  const [topic] = await admin.describeConfigs([{ type: 'topic', name: 'orders' }]).settled();
  const [group] = await admin.describeConfigs([session]).settled();
  return {
    orders: orders.map((record) => {
      const codec = record.headers.find(([name]) => name === 'codec')?.[1];
      return `${record.partition}@${record.offset} ${record.key} ${record.value} ${codec}`;
    }),
    customers: Object.fromEntries([...last].sort()),
    committed: committed.map((one) => `${one.topic}-${one.partition}:${one.offset}`),
    retentionMs: topic?.entries.find(({ name }) => name === 'retention.ms')?.value,
    sessionTimeoutMs: group?.entries.find(({ name }) => name === 'consumer.session.timeout.ms')?.value,
  };
}

export async function recordsOf(client: Client, partitions: readonly TopicPartition[]) {
  await using admin = client.admin();
  await using consumer = client.consumer({ autoOffsetReset: 'earliest' });
  const ends = await admin.listOffsets(partitions.map((one) => ({ ...one, spec: 'latest' as const })));
  const begins = await admin.listOffsets(partitions.map((one) => ({ ...one, spec: 'earliest' as const })));
  const records = [];
  for (const [i, partition] of partitions.entries()) {
    consumer.assign([partition]);
    const end = ends[i]?.offset ?? 0n;
    let position = begins[i]?.offset ?? 0n;
    while (position < end) {
      const polled = await consumer.poll(1_000);
      records.push(...polled);
      position = (await consumer.position(partition)) ?? position;
    }
  }
  return records;
}
