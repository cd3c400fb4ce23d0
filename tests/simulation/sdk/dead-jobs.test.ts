// Tests `listDeadJobs` and `retryDeadJobs` against complete simulated brokers.
import { type DeadJob, UnrecoverableError } from '@naru/client';
import { expect, test } from 'vitest';
import { numbers, type Stage } from '../../conformance/on-kafka/stage.ts';
import { accepted, createQueue, startWorker } from '../../conformance/on-kafka/worker.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { sdkProtocols, stageOf, withSdk } from './sdk-stage.ts';

const first = { topic: 'q', partition: 0 };
const placesOf = (jobs: DeadJob[]): string => jobs.map(({ partition, offset }) => `${partition}@${offset}`).join(' ');
const rejected = (values: string[]): string[] => values.map((value) => `${value} rejected`);

function fail(): never {
  throw new UnrecoverableError('the job fails');
}

async function rejectAll(stage: Stage, values: string[], options = {}): Promise<void> {
  const { worker, settles } = startWorker(stage, 'q', { concurrency: 500, ...options }, fail);
  await settles(...rejected(values));
  await worker.close();
}

test.each(sdkProtocols)('the jobs of an outage run again in their group only, protocol %s', (protocol) =>
  withSdk('naru', async (stage, cluster) => {
    const admin = stage.client.admin();
    await createQueue(stage, 'q', numbers(30));
    const other = startWorker(stage, 'q', { groupId: 'other' });
    const ran: string[] = [];
    let isDown = true;
    startWorker(stageOf(protocol, cluster), 'q', { concurrency: 30 }, ({ value }, { attempt }) => {
      if (isDown) throw new Error('the dependency is down');
      ran.push(`${value}:${attempt}`);
    });
    await stage.pause(25_000);
    isDown = false;
    expect(await admin.retryDeadJobs('q').settled()).toEqual([
      { ...first, retried: 30, notDead: [], error: undefined },
    ]);
    await stage.pause(2_000);
    expect(ran).toEqual(numbers(30).map((value) => `${value}:1`));
    await other.settles(...accepted(numbers(30)));
    const unprocessed = { lost: 0, discarded: 0, evicted: 0, retryable: 0 };
    expect(await admin.listShareGroupOffsets('q').settled()).toMatchObject([
      { lag: 0n, counts: { dead: 0 }, unprocessed },
    ]);
  }),
);

test('jobs are listed in pages, and are selected by their place and time', () =>
  withSdk('naru', async (stage, cluster) => {
    const admin = stage.client.admin();
    await createQueue(stage, 'q', numbers(6), 2);
    await rejectAll(stage, numbers(6));
    const page = await admin.listDeadJobs('q', { limit: 2, includeRecords: true });
    const record = { value: Buffer.from('2'), headers: [['own', Buffer.from('header')]] };
    expect(page[1]).toMatchObject({
      ...first,
      offset: 1n,
      cause: 'rejected',
      deliveryCount: 1,
      hasLetter: false,
      record,
    });
    expect(placesOf(await admin.listDeadJobs('q', { limit: 3, after: page[1] }))).toBe('0@2 1@0 1@1');
    await stage.pause(2_000);
    const since = Math.floor(cluster.client.runtime.clock.wallMs());
    expect(await admin.retryDeadJobs('q', { ...first, offsets: [] }).settled()).toMatchObject([{ retried: 0 }]);
    expect(await admin.retryDeadJobs('q', { ...first, offsets: [9n, 1n, 1n] }).settled()).toMatchObject([
      { retried: 1, notDead: [9n] },
    ]);
    await rejectAll(stage, ['2'], { deadLetter: 'q-dead' });
    expect(await admin.listDeadJobs('q', { since })).toMatchObject([{ ...first, offset: 1n, hasLetter: true }]);
    await expect(admin.retryDeadJobs('typo')).rejects.toThrow('not found');
    await expect(admin.retryDeadJobs('q', { topic: 'q', partition: 2 })).rejects.toThrow('has not read q-2');
    await expect(admin.retryDeadJobs('q', { offsets: [1n] })).rejects.toThrow(TypeError);
    await expect(admin.retryDeadJobs('q', page[0])).rejects.toThrow("has no option 'offset'");
    await expect(stageOf('kafka', cluster).client.admin().listDeadJobs('q')).rejects.toThrow("protocol: 'naru'");
  }));

test('a deletion ends dead jobs and loses retried ones, and a reset to the start requeues the rest', () =>
  withSdk('naru', async (stage) => {
    const admin = stage.client.admin();
    const expectState = async (places: string, progress: object): Promise<void> => {
      expect(placesOf(await admin.listDeadJobs('q'))).toBe(places);
      expect(await admin.listShareGroupOffsets('q').settled()).toMatchObject([progress]);
    };
    await createQueue(stage, 'q', numbers(5));
    await rejectAll(stage, numbers(5));
    await admin.retryDeadJobs('q', { ...first, offsets: [0n] }).orThrow();
    await admin.deleteRecords([{ ...first, beforeOffset: 3n }]).orThrow();
    await expectState('0@3 0@4', { lag: 0n, unprocessed: { lost: 1, discarded: 4, retryable: 2 } });
    await admin.alterShareGroupOffsets('q', [{ ...first, offset: 0n }]).orThrow();
    await expectState('', { lag: 2n, unprocessed: { lost: 0, discarded: 0, retryable: 0 } });
  }));

test.each(sdkProtocols)(
  'a reset keeps the dead jobs before its offset, and counts them once, protocol %s',
  (protocol) =>
    withSdk('naru', async (stage, cluster) => {
      const admin = stage.client.admin();
      const resetTo = async (offset: bigint, dead: number): Promise<void> => {
        const { client } = stageOf(protocol, cluster);
        await client
          .admin()
          .alterShareGroupOffsets('q', [{ ...first, offset }])
          .orThrow();
        await stage.pause(3_000);
        const offsets = (await admin.listDeadJobs('q')).map((job) => String(job.offset));
        expect(offsets).toEqual(numbers(dead));
        expect(await admin.listShareGroupOffsets('q').settled()).toMatchObject([
          { startOffset: offset, counts: { dead }, unprocessed: { discarded: dead, retryable: dead } },
        ]);
        expect(await admin.listGroupLosses('q')).toMatchObject([{ discarded: dead }]);
      };
      await createQueue(stage, 'q', numbers(600));
      await rejectAll(stage, numbers(600));
      await resetTo(600n, 600);
      await resetTo(600n, 600);
      await resetTo(300n, 300);
      expect(await admin.retryDeadJobs('q').orThrow()).toMatchObject([{ retried: 300 }]);
      await startWorker(stage, 'q', { concurrency: 500 }).settles(...accepted(numbers(600)));
      await stage.pause(3_000);
      expect(await admin.listGroupLosses('q')).toEqual([]);
    }),
);

test('Q8: a reset whose dead jobs exceed one batch survives a power failure', async () => {
  const brokerConfig = { 'offsets.topic.num.partitions': 1 };
  const cluster = await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 1, brokerConfig });
  const { sim } = cluster;
  const stage = stageOf('naru', cluster);
  const admin = stage.client.admin();
  await sim.complete(createQueue(stage, 'q', numbers(600)).then(() => rejectAll(stage, numbers(600))));
  const limit = { resource: { type: 'broker', name: '' }, set: { 'message.max.bytes': 1_500 } } as const;
  await sim.complete(admin.incrementalAlterConfigs([limit]).orThrow());
  await sim.runFor(1_000);
  await sim.complete(admin.alterShareGroupOffsets('q', [{ ...first, offset: 600n }]).orThrow());
  cluster.losePowerOfBroker(1);
  await cluster.restartBroker(1);
  expect(await sim.complete(admin.listDeadJobs('q'))).toHaveLength(600);
});

test('Q8: a retry for a group without members survives a power failure in its middle', async () => {
  const brokerConfig = { 'offsets.topic.num.partitions': 1 };
  const cluster = await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 1, brokerConfig });
  const { sim } = cluster;
  const stage = stageOf('naru', cluster);
  const admin = stage.client.admin();
  await sim.complete(createQueue(stage, 'q', numbers(4_500)).then(() => rejectAll(stage, numbers(4_500))));
  const retry = admin.retryDeadJobs('q').orThrow();
  await sim.runUntil(() => cluster.broker(1).shares.partitions[0]?.progress()?.lag === 4_000);
  cluster.losePowerOfBroker(1);
  await cluster.restartBroker(1);
  expect(await sim.complete(retry)).toMatchObject([{ retried: 4_500 }]);
  await sim.runUntil(() => cluster.broker(1).shares.partitions.length === 0);
  expect(await sim.complete(admin.listShareGroupOffsets('q').settled())).toMatchObject([
    { startOffset: 0n, lag: 4_500n },
  ]);
  await sim.complete(startWorker(stage, 'q', { concurrency: 500 }).settles(...accepted(numbers(4_500))));
});
