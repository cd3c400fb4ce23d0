import type { Cluster } from './cluster.ts';

/** What a load beside the measured writes has seen. */
export interface Tally {
  duplicates: number;
}

/** Prepares a load, and returns the function that runs it without end. */
type Load = (cluster: Cluster, tally: Tally) => Promise<() => Promise<unknown>>;

const topic = 'load';
const shortLived = { 'segment.bytes': 2 ** 22, 'retention.bytes': 2 ** 22, 'file.delete.delay.ms': 0 };
const megabyte = Buffer.alloc(1_000_000);
/** More than a broker keeps in memory. */
const storedCount = 24;

const none: Load = async () => async () => {};

/** Each leader of the load uses `cores`. */
const steady =
  (partitions: number, cores: number): Load =>
  async (cluster) => {
    await cluster.createTopic(topic, partitions, shortLived);
    const producer = cluster.client().producer();
    const indexes = Array.from({ length: partitions }, (_, partition) => partition);
    return async () => {
      for (const host of cluster.hosts)
        host.demandCores = () => (indexes.some((each) => cluster.leaderOf(topic, each) === host.id) ? cores : 0.1);
      for (let count = 0; ; count++) {
        producer.send({ topic, partition: count % partitions, value: megabyte.subarray(0, 300_000) }, () => {});
        await Promise.all([producer.ready(), cluster.sleep(50)]);
      }
    };
  };

/** Bulk loads of a producer without idempotence, which stores records twice if their leader is replaced. */
const bursts =
  (segmentBytes: number, { replicas = 3, pauseMs = 2_500, diskBytesPerMs = 30_000 } = {}): Load =>
  async (cluster, tally) => {
    await cluster.createTopic(
      topic,
      1,
      { ...shortLived, 'segment.bytes': segmentBytes, 'min.insync.replicas': Math.min(2, replicas) },
      replicas,
    );
    const client = cluster.client();
    const producers = Array.from({ length: 40 }, () => client.producer({ 'enable.idempotence': false }));
    for (const host of cluster.hosts) Object.assign(host, { diskBytesPerMs, isCached: true });
    return async () => {
      for (let sentCount = producers.length; ; sentCount += producers.length) {
        const results = await Promise.all(producers.map((each) => each.send({ topic, value: megabyte })));
        tally.duplicates = Math.max(...results.map(({ offset }) => Number(offset))) + 1 - sentCount;
        await cluster.sleep(pauseMs);
      }
    };
  };

async function store(cluster: Cluster): Promise<void> {
  await cluster.createTopic(topic, 1);
  const producer = cluster.client().producer();
  for (let i = 0; i < storedCount; i++) await producer.send({ topic, value: megabyte });
}

/** Each reader fetches the first megabyte again and again, at most once in `intervalMs`. */
const replay =
  (readers: number, intervalMs: number, limits: { diskBytesPerMs?: number; linkBytesPerMs?: number } = {}): Load =>
  async (cluster) => {
    await store(cluster);
    for (const host of cluster.hosts) Object.assign(host, limits);
    const read = async (): Promise<never> => {
      const consumer = cluster.client().consumer({ autoOffsetReset: 'earliest', maxPartitionFetchBytes: 1_000_000 });
      consumer.assign([{ topic, partition: 0 }]);
      for (;;) {
        const [records] = await Promise.all([consumer.poll(500), cluster.sleep(intervalMs)]);
        if (Number(records.at(-1)?.offset) >= storedCount / 3) consumer.seekToBeginning();
      }
    };
    return () => Promise.all(Array.from({ length: readers }, read));
  };

const backup: Load = async (cluster) => {
  await store(cluster);
  for (const host of cluster.hosts) host.diskBytesPerMs = 5_000;
  return () => cluster.client().admin().enableBackup({ url: 's3://backups' });
};

export const loads = {
  idle: none,
  /** 6 MB/s on three partitions. */
  steady: steady(3, 0.35),
  /** 6 MB/s on one partition, whose leader is busy. */
  hot: steady(1, 0.95),
  burst: bursts(2 ** 26),
  'burst-small-segments': bursts(2 ** 20),
  'burst-unreplicated': bursts(2 ** 26, { replicas: 1, pauseMs: 8_000, diskBytesPerMs: 22_000 }),
  /** 15 MB/s, which a healthy host serves easily. */
  replay: replay(3, 200),
  'replay-fills-disk': replay(4, 0, { diskBytesPerMs: 15_000 }),
  /** The syncs of its leader are slow for only a part of the time. */
  'replay-near-limit': replay(2, 170, { diskBytesPerMs: 14_000 }),
  'replay-fills-link': replay(1, 0, { linkBytesPerMs: 5_000 }),
  backup,
} as const satisfies Record<string, Load>;
