// All connections of a client share one narrow link. The client has its default settings (row 121).
import { Client, type Consumer } from '@naru/client';
import { silentLogger } from '@naru/observability';
import { describe, expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { sdkProtocols, stageOf } from './sdk-stage.ts';

const megabit = 125_000;
const brokerConfig = {
  'default.replication.factor': 1,
  'offsets.topic.num.partitions': 1,
  'group.initial.rebalance.delay.ms': 0,
};

interface Load {
  readonly brokers: number;
  readonly partitions: number;
  readonly count: number;
  readonly bytes: number;
  readonly megabits: number;
}

const largeRecord: Load = { brokers: 1, partitions: 1, count: 1, bytes: 900_000, megabits: 0.16 };

describe.each(sdkProtocols)('with the protocol %s', (protocol) => {
  async function start({ brokers, partitions, count, bytes, megabits }: Load) {
    const cluster = await SimulatedCluster.start({ seed: 1, brokers, coordinators: 1, brokerConfig });
    const { sim } = cluster;
    const near = stageOf('naru', cluster).client;
    await sim.complete(
      near
        .admin()
        .createTopics([{ name: 't', partitions }])
        .settled(),
    );
    const { runtime } = sim.addNode('far');
    const hosts = Array.from({ length: brokers }, (_, index) => `b${index + 1}`);
    const warnings: string[] = [];
    const logger = { ...silentLogger, warn: (_: object, message: string) => void warnings.push(message) };
    const value = Buffer.alloc(bytes);
    const records = Array.from({ length: count }, (_, index) => ({ topic: 't', partition: index % partitions, value }));
    const withinMs = 5_000 + (1_200 * count * bytes) / (megabits * megabit);
    const send = (client: Client, options: { acks?: 0 } = {}): Promise<unknown> => {
      const producer = client.producer(options);
      return sim.complete(Promise.all(records.map((record) => producer.send(record))), withinMs);
    };
    const far = new Client({ bootstrapServers: 'b1:9092', protocol, runtime, logger });
    const up = sim.network.narrow(['far'], hosts, megabits * megabit);
    const down = sim.network.narrow(hosts, ['far'], megabits * megabit);
    return { sim, near, far, up, down, send, warnings, withinMs };
  }

  test.each([{ brokers: 3, partitions: 24, count: 2_400, bytes: 10_000, megabits: 4 }, largeRecord])(
    'a member of a group downloads each record once, and commits: %o',
    async (load) => {
      const { sim, near, far, down, send, warnings, withinMs } = await start(load);
      await send(near);
      const consumer = far.consumer({ groupId: 'g', autoOffsetReset: 'earliest' });
      await sim.complete(readAndCommit(consumer, load.count), withinMs);
      expect(down.carriedBytes).toBeLessThan(1.1 * load.count * load.bytes);
      expect(warnings.filter((text) => !text.includes('slow to respond'))).toEqual([]);
    },
  );

  test('close waits for the upload of records with acks=0', async () => {
    const { sim, far, up, send } = await start({ brokers: 1, partitions: 1, count: 600, bytes: 10_000, megabits: 1 });
    await send(far, { acks: 0 });
    await sim.complete(far.close(), 60_000);
    expect(up.carriedBytes).toBeGreaterThan(6_000_000);
  });

  test('a backlog delays neither the first records nor other calls for long', async () => {
    const { sim, near, far, send } = await start({ brokers: 1, partitions: 8, count: 800, bytes: 10_000, megabits: 1 });
    await send(near);
    const consumer = far.consumer({ groupId: 'g', autoOffsetReset: 'earliest' });
    await sim.complete(readAndCommit(consumer, 1), 12_000);
    const ends = await sim.complete(consumer.endOffsets([{ topic: 't', partition: 0 }]), 12_000);
    expect(ends).toMatchObject([{ offset: 100n }]);
  });

  test.each([
    { brokers: 1, partitions: 24, count: 800, bytes: 10_000, megabits: 1 },
    { brokers: 3, partitions: 24, count: 800, bytes: 10_000, megabits: 1 },
    { brokers: 1, partitions: 1, count: 120, bytes: 10_000, megabits: 0.2 },
  ])('a producer uploads each record once: %o', async (load) => {
    const { far, up, send } = await start(load);
    await send(far);
    expect(up.carriedBytes).toBeLessThan(1.05 * load.count * load.bytes);
  });

  test.each([{ brokers: 3, partitions: 24, count: 600, bytes: 10_000, megabits: 1 }, largeRecord])(
    'a worker runs each job once: %o',
    async (load) => {
      const { sim, near, far, send, withinMs } = await start(load);
      // A job must arrive before its lock expires.
      const longerLocks = {
        resource: { type: 'group', name: 'w' },
        set: { 'share.record.lock.duration.ms': '60000' },
      } as const;
      if (load === largeRecord) await sim.complete(near.admin().incrementalAlterConfigs([longerLocks]).orThrow());
      const jobs: string[] = [];
      far.worker({ groupId: 'w', topics: ['t'] }, async (job) => void jobs.push(`${job.partition} ${job.offset}`));
      await sim.runFor(6_000);
      await send(near);
      await sim.runUntil(() => jobs.length >= load.count, 2 * withinMs);
      expect(new Set(jobs).size).toBe(load.count);
    },
  );

  test.each([1, 500])('a response that slows down to %i bytes per second times out', async (bytesPerSecond) => {
    const { sim, near, far, down, send } = await start(largeRecord);
    await send(near);
    const consumer = far.consumer({ autoOffsetReset: 'earliest' });
    consumer.assign([{ topic: 't', partition: 0 }]);
    const polled = consumer.poll(100_000);
    await sim.runFor(10_000);
    down.bytesPerSecond = bytesPerSecond;
    await sim.runFor(31_000 + 20 * bytesPerSecond);
    // Only a repeated response passes through this line as a whole.
    const repaired = sim.network.narrow(['b1'], ['far'], 100 * megabit);
    await sim.complete(polled, 15_000);
    expect(repaired.carriedBytes).toBeGreaterThan(0.95 * largeRecord.bytes);
  });
});

async function readAndCommit(consumer: Consumer, count: number): Promise<void> {
  consumer.subscribe(['t']);
  for (let readCount = 0; readCount < count; ) {
    readCount += (await consumer.poll(1_000)).length;
    await consumer.commitSync();
  }
}
