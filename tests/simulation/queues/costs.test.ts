// A job costs the same in any shape of a queue, and no slowness prevents all deliveries. The tests count work.
import { Client } from '@naru/client';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Partition } from '../../../services/broker/src/replication/partition.ts';
import { inRunsOf, type Load, type Shape, ShapedQueue } from './shapes.ts';

const ordered = { order: 'option' } as const;
const onDisk = { 'log.memory.bytes': 0 };
const twoJobsIn = (partitions: number): Shape => ({ jobs: 2 * partitions, partitions, keyOf: (index) => index });
const skewed: Shape['keyOf'] = (_, random) => Math.floor(1_000 ** random.nextFloat());

test.each<[string, Shape, number]>([
  ['in memory', twoJobsIn(300), 1.5],
  ['on disk', { ...twoJobsIn(300), brokerConfig: onDisk }, 7],
  ['compressed', { ...twoJobsIn(300), compressionType: 'gzip' }, 12],
  ['of many topics', { ...twoJobsIn(3), jobs: 360, topics: 60 }, 1.5],
])('the work for a job does not grow with the partitions: %s', async (_, shape, visitsMax) => {
  const queue = await ShapedQueue.create(shape);
  // The slow jobs let the leases of all other partitions expire.
  const loads: Load[] = [{}, ordered, { ...ordered, jobMs: 700 }, { order: 1, protocol: 'kafka', jobMs: 700 }];
  for (const load of loads) {
    const { visits, writes } = await queue.run(load);
    expect.soft(visits, JSON.stringify(load)).toBeLessThan(visitsMax);
    // The load of a partition, and for each job at most a lease and an acknowledgement, which has two records.
    expect.soft(writes, JSON.stringify(load)).toBeLessThan(3.5);
  }
});

// A session holds its responses for a short call, and passes over the partition during a long one.
test.for([20, 100])('a fast worker does not wait in each request for a coordinator with syncs of %i ms', async (ms) => {
  const queue = await ShapedQueue.create({ jobs: 1_500, partitions: 500, keyOf: (index) => index });
  const { disk } = queue.cluster.node('b1');
  disk.times = { ...disk.times, sync: { minMs: ms, meanMs: ms + 1 } };
  const [control, inOrder] = [await queue.run({}), await queue.run(ordered)];
  expect(inOrder.ms).toBeLessThan(2 * control.ms);
});

test('the indexes of all partitions together do a bounded amount of work in one turn', async () => {
  const queue = await ShapedQueue.create({ jobs: 60_000, partitions: 20, valueBytes: 0, keyOf: (index) => index % 20 });
  const { sim } = queue.cluster;
  let [indexed, most] = [0, 0];
  sim.afterEvent(() => {
    const counts = queue.cluster.broker(1).shares.partitions.map(({ state }) => state?.order?.indexedCount ?? 0);
    const total = counts.reduce((sum, count) => sum + count, 0);
    [indexed, most] = [total, Math.max(most, total - indexed)];
  });
  await queue.run({ ...ordered, concurrency: 100, jobMs: 100, jobs: 200 });
  expect(indexed).toBeGreaterThan(50_000);
  expect(most).toBeLessThan(13_000);
});

test('the work for a job does not grow when many ordered partitions change their leader', async () => {
  const queue = await ShapedQueue.create({ jobs: 1_200, partitions: 150, brokers: 3, keyOf: (index) => index % 300 });
  const { cluster } = queue;
  const stop = (): void => cluster.sim.at(500, () => cluster.crashBroker(cluster.leaderOf('q0', 0) as number));
  expect((await queue.run({ ...ordered, workers: 2, jobMs: 100 }, stop)).visits).toBeLessThan(4);
});

const slowly = { minMs: 1_300, meanMs: 1_301 };

test.each<[string, (queue: ShapedQueue) => unknown]>([
  ['every turn of the brokers outlasts a lease', (queue) => Object.assign(queue, { turnMs: 600 })],
  ['the brokers run for a hundredth of the time', ({ cluster }) => cluster.node('b1').starve(0.01, 900)],
  [
    'every message of the worker outlasts a lease',
    ({ cluster }) => cluster.brokerIds.map((id) => cluster.sim.network.setDelay('client', `b${id}`, slowly)),
  ],
  ['the coordinator is far away', ({ cluster }) => cluster.sim.network.setDelay('b1', 'b2', slowly)],
  [
    'both the worker and the coordinator are far away',
    ({ cluster }) => ['client', 'b1'].map((name) => cluster.sim.network.setDelay(name, 'b2', slowly)),
  ],
])('ordered jobs continue while %s', async (_, slowDown) => {
  const brokerConfig = { ...onDisk, 'offsets.topic.replication.factor': 1, 'session.timeout.ms': 60_000 };
  const shape = { jobs: 48, partitions: 4, brokers: 2, replicas: 1, brokerConfig, compressionType: 'gzip' } as const;
  const queue = await ShapedQueue.create({ ...shape, keyOf: (index) => index % 12 });
  expect((await queue.run({ ...ordered, jobMs: 1_000 }, () => slowDown(queue))).ms).toBeLessThan(5_000);
});

/** One of the two leaders is the group's coordinator, and every job has its own key. */
function twoLeaders(jobs: number, partitions: number): Promise<ShapedQueue> {
  const brokerConfig = { 'offsets.topic.replication.factor': 1, 'session.timeout.ms': 60_000 };
  const shape = { jobs, valueBytes: 0, partitions, brokers: 2, replicas: 1, brokerConfig };
  return ShapedQueue.create({ ...shape, keyOf: (index) => index });
}

function separate({ cluster }: ShapedQueue, delayMs: number): void {
  cluster.sim.network.setDelay('b1', 'b2', { minMs: delayMs, meanMs: delayMs + 1 });
}

test('a leader that is far from the coordinator does not hold up the jobs of other leaders', async () => {
  const queue = await twoLeaders(3_000, 30);
  // Ten handlers need 2 ms for each job.
  expect((await queue.run({ ...ordered, jobMs: 20, jobs: 1_500 }, () => separate(queue, 400))).ms).toBeLessThan(2.6);
});

// The durations are those of release 0.8.0, which renewed the leases of all partitions.
test.each([
  { jobMs: 1, jobs: 900, durationsMs: { 0: 102, 50: 262, 200: 861, 400: 1_661, 700: 2_865 } },
  { jobMs: 20, jobs: 900, durationsMs: { 200: 1_791, 400: 2_837, 700: 4_640 } },
  { jobMs: 1_000, jobs: 150, durationsMs: { 50: 14_754, 400: 15_632, 700: 23_857 } },
])('jobs of $jobMs ms do not wait for a distant coordinator in each partition', async (row) => {
  const { jobMs, jobs, durationsMs } = row;
  const queue = await twoLeaders(jobs, 30);
  for (const [delayMs, durationMs] of Object.entries(durationsMs)) {
    separate(queue, Number(delayMs));
    const { ms } = await queue.run({ ...ordered, jobMs });
    expect.soft(ms * jobs, `with a delay of ${delayMs} ms`).toBeLessThan(1.1 * durationMs + 50);
  }
});

test('the calls to a distant coordinator follow the jobs and not the partitions', async () => {
  const queue = await twoLeaders(600, 300);
  separate(queue, 400);
  expect((await queue.run({ ...ordered, jobMs: 1_000 })).writes).toBeLessThan(3.5);
});

test.each<[string, Shape]>([
  ['one key after another', { jobs: 5_000, keyOf: inRunsOf(50) }],
  ['a compressed batch for each key', { jobs: 5_000, keyOf: inRunsOf(50), compressionType: 'gzip', batchSize: 11_000 }],
  ['skewed keys', { jobs: 3_000, keyOf: skewed, batchSize: 4_000 }],
  [
    'skewed keys in large compressed batches',
    { jobs: 3_000, keyOf: skewed, compressionType: 'zstd', batchSize: 300_000 },
  ],
  ['a key in each partition', { jobs: 2_000, partitions: 100, keyOf: inRunsOf(20) }],
])('an ordered worker downloads at most three times the bytes of an unordered one: %s', async (_, shape) => {
  const queue = await ShapedQueue.create(shape);
  const loads: Load[] = [
    ordered,
    { order: 1 },
    { order: 3 },
    { ...ordered, workers: 5 },
    { order: 1, protocol: 'kafka' },
  ];
  for (const load of loads) {
    const control = await queue.run({ ...load, order: undefined, concurrency: 50 });
    const { sentBytes } = await queue.run({ ...load, concurrency: 50 });
    expect.soft(sentBytes / control.sentBytes, JSON.stringify(load)).toBeLessThan(3);
  }
});

test('batches that exceed all caches together are neither read nor sent for each job', async () => {
  const shape = { jobs: 6_000, keyOf: inRunsOf(100), valueBytes: 8_000, batchSize: 810_000, brokerConfig: onDisk };
  const { readBytes, sentBytes } = await (await ShapedQueue.create(shape)).run({ ...ordered, concurrency: 60 });
  expect(sentBytes).toBeLessThan(1.3 * shape.valueBytes);
  expect(readBytes).toBeLessThan(10 * shape.valueBytes);
});

test('the loads of a group share their calls and batches, and write only what they change', async () => {
  const queue = await ShapedQueue.create({ jobs: 1, partitions: 200, keyOf: () => 0 });
  const { cluster } = queue;
  const client = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime, logger: false });
  const loads = vi.spyOn(cluster.broker(1).groups.shareProgress, 'load');
  const appends = vi.spyOn(Partition.prototype, 'append');
  onTestFinished(() => appends.mockRestore());
  const join = async (): Promise<number> => {
    const before = cluster.logOf(1, '__consumer_offsets')?.logEndOffset ?? 0;
    client.worker({ groupId: 'g', topics: queue.topics }, () => {});
    await cluster.sim.runFor(3_000);
    return (cluster.logOf(1, '__consumer_offsets')?.logEndOffset ?? 0) - before;
  };
  // A member has two records, and the job has one.
  expect([await join(), await join()]).toEqual([203, 2]);
  expect(loads.mock.calls.flatMap(([request]) => request.loads)).toHaveLength(400);
  expect(loads.mock.calls.length).toBeLessThanOrEqual(10);
  expect(appends.mock.calls.length).toBeLessThanOrEqual(10);
});
