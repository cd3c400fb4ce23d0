// Q9 with the SDK's worker and complete simulated brokers.
import assert from 'node:assert/strict';
import { PostponeError, UnrecoverableError, UnsupportedVersionError } from '@naru/client';
import { shares } from '@naru/rpc';
import { expect, onTestFinished, test, vi } from 'vitest';
import { eventually, numbers, type Stage } from '../../conformance/on-kafka/stage.ts';
import { accepted, createQueue, setGroup, startWorker } from '../../conformance/on-kafka/worker.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { sdkProtocols, stageOf, withSdk } from './sdk-stage.ts';

const ordered = { orderBy: 'key', concurrency: 8 } as const;
const setLimit = (stage: Stage, limit: number) => setGroup(stage, 'q', 'share.key.concurrency', `${limit}`);
const jobsOf = (keys: string, count: number) => numbers(count).flatMap((i) => [...keys].map((key) => key + i));

/** The first letter of a job is its key, and `-` is none. */
async function add(stage: Stage, jobs: string[], options = {}): Promise<void> {
  await using producer = stage.client.producer(options);
  await producer.sendMany(jobs.map((value) => ({ topic: 'q', key: value[0] === '-' ? null : value.charAt(0), value })));
}

/** Records the starts of each key, and how many of its jobs have run at once. */
function observer(stage: Stage) {
  const [running, most]: [Record<string, number>, Record<string, number>] = [{}, {}];
  const starts: string[] = [];
  const handle = async ({ value }: { value: unknown }): Promise<void> => {
    const key = `${value}`.charAt(0);
    starts.push(`${value}`);
    running[key] = (running[key] ?? 0) + 1;
    most[key] = Math.max(most[key] ?? 0, running[key]);
    await stage.pause(150);
    running[key]--;
  };
  return { most, handle, of: (key: string) => starts.filter((job) => job.startsWith(key)) };
}

async function withBroker(settings: object, work: (stage: Stage, cluster: SimulatedCluster) => Promise<void>) {
  const brokerConfig = { 'offsets.topic.num.partitions': 1, ...settings };
  const cluster = await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 1, brokerConfig });
  await cluster.sim.complete(work(stageOf('naru', cluster), cluster), 600_000);
}

test.each(['none', 'gzip', 'snappy', 'lz4', 'zstd'])(
  'keys keep their order through retries and deaths: %s',
  (compressionType) =>
    withSdk('naru', async (stage) => {
      await createQueue(stage, 'q', []);
      await add(stage, jobsOf('ab-', 4), { compressionType, batchSize: 120 });
      const { most, handle, of } = observer(stage);
      const { settles } = startWorker(stage, 'q', ordered, async (job, { attempt }) => {
        await handle(job);
        if (job.value === 'a1' && attempt === 1) throw new Error('once');
        if (job.value === 'b1') throw new UnrecoverableError('always');
      });
      await settles('a1 released', 'b1 rejected', ...accepted(jobsOf('ab-', 4).filter((job) => job !== 'b1')));
      expect([of('a'), of('b'), most]).toEqual([
        ['a0', 'a1', 'a1', 'a2', 'a3'],
        jobsOf('b', 4),
        { a: 1, b: 1, '-': 4 },
      ]);
    }),
);

test.each(sdkProtocols)('the setting limits a member that knows nothing of it, protocol %s', (protocol) =>
  withSdk(protocol, async (stage) => {
    await createQueue(stage, 'q', []);
    await setLimit(stage, 3);
    await add(stage, jobsOf('ab', 10));
    const { most, handle } = observer(stage);
    await startWorker(stage, 'q', { concurrency: 20 }, handle).settles(...accepted(jobsOf('ab', 10)));
    expect(most).toEqual({ a: 3, b: 3 });
  }),
);

test("one worker's option holds for the group after a restart, until the setting is 0", () =>
  withSdk('naru', async (stage, cluster) => {
    await createQueue(stage, 'q', ['first']);
    const first = startWorker(stage, 'q', ordered);
    await first.settles('first accepted');
    await first.worker.close();
    for (const shared of cluster.broker(1).shares.partitions) shared.close(undefined);
    await add(stage, jobsOf('a', 50));
    const { most, handle } = observer(stage);
    const { settles } = startWorker(stage, 'q', { concurrency: 8 }, handle);
    await stage.pause(2_000);
    expect(most).toEqual({ a: 1 });
    await setLimit(stage, 0);
    await settles(...accepted(jobsOf('a', 50)));
    expect([most, cluster.broker(1).shares.partitions[0]?.state?.order]).toEqual([{ a: 8 }, undefined]);
  }));

test.each([
  ['kafka', 1, UnsupportedVersionError],
  ['naru', 0, /share.key.concurrency=0.*Set it to 1/],
  ['naru', 2, /share.key.concurrency=2/],
] as const)('a worker with the protocol %s and the setting %i runs nothing', (protocol, limit, error) =>
  withSdk(protocol, async (stage) => {
    await createQueue(stage, 'q', ['job']);
    await setLimit(stage, limit);
    const { worker, outcomes } = startWorker(stage, 'q', ordered);
    await expect(worker.done).rejects.toThrow(error);
    expect(outcomes).toEqual([]);
  }),
);

test('a worker runs nothing on a broker that is too old to know the order', () =>
  withSdk('naru', async (stage) => {
    const { decode } = shares.ShareFetchResponse;
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(shares.ShareFetchResponse, 'decode').mockImplementation((...input) => ({
      ...decode(...input),
      revision: 1,
    }));
    await createQueue(stage, 'q', ['job']);
    const { worker, outcomes } = startWorker(stage, 'q', ordered);
    await expect(worker.done).rejects.toThrow(/upgrade it to 0.9.0/);
    expect(outcomes).toEqual([]);
  }));

test('an outage keeps the order', () =>
  withSdk('naru', async (stage, { sim }) => {
    await createQueue(stage, 'q', []);
    await add(stage, jobsOf('abcd', 5));
    const { handle, of } = observer(stage);
    const options = { ...ordered, pauseOnOutage: { failedJobs: 3 }, retry: { attempts: 1 } };
    startWorker(stage, 'q', options, (job) => (sim.nowMs < 10_000 ? Promise.reject(new Error('down')) : handle(job)));
    await eventually(stage, () => assert.equal(of('').length, 20));
    for (const key of 'abcd') expect(of(key)).toEqual(jobsOf(key, 5));
  }));

test('a repeating job does not overlap itself', () =>
  withSdk('naru', async (stage) => {
    await createQueue(stage, 'q', [], 3);
    await stage.client.producer().schedule({ topic: 'q', key: 'a', value: 'a' }, { id: 'rule', everyMs: 1_000 });
    const { most, handle, of } = observer({ ...stage, pause: () => stage.pause(2_500) });
    startWorker(stage, 'q', ordered, handle);
    await eventually(stage, () => assert.equal(of('a').length, 4));
    expect(most).toEqual({ a: 1 });
  }));

test('the jobs of a batch that is too large to decode run one at a time', () =>
  withBroker({ 'batch.max.decoded.bytes': 1_024 }, async (stage) => {
    await createQueue(stage, 'q', []);
    const jobs = jobsOf('ab', 3).map((job, i) => job.padEnd(i === 2 ? 9_000 : 0));
    for (const part of [jobs.slice(0, 2), jobs.slice(2, 4), jobs.slice(4)])
      await add(stage, part, { compressionType: 'gzip' });
    const { most, handle, of } = observer(stage);
    await startWorker(stage, 'q', ordered, handle).settles(...accepted(jobs));
    expect([of(''), most]).toEqual([jobs, { a: 1, b: 1 }]);
  }));

test('other keys pass a blocked one until the look-ahead ends, which is reported (row 95)', { timeout: 120_000 }, () =>
  withBroker({ 'memory.budget.bytes': 2_000_000 }, async (stage, cluster) => {
    await createQueue(stage, 'q', []);
    await add(stage, [...jobsOf('a', 15_000), 'b', ...jobsOf('a', 30_000), 'c']);
    const { settles } = startWorker(stage, 'q', ordered, ({ key }) => {
      if (key === 'a') throw new PostponeError(3_600_000);
    });
    await stage.pause(45_000);
    await settles('a0 released', 'b accepted');
    const reported = () => cluster.broker(1).consoleParts.conditions.report((name) => name === 'share-limit-reached');
    expect(reported()).toMatchObject([{ text: expect.stringMatching(/q-0.*cannot look past/) }]);
    expect(await stage.client.admin().listShareGroupOffsets('q').settled()).toMatchObject([{ lag: 45_001n }]);
    await stage.client
      .admin()
      .deleteRecords([{ topic: 'q', partition: 0, beforeOffset: 45_001n }])
      .orThrow();
    await settles('a0 released', 'b accepted', 'c accepted');
    await eventually(stage, () => assert.deepEqual(reported(), []));
  }),
);

test('jobs continue while each write takes longer than the lease', () =>
  withBroker({}, async (stage, cluster) => {
    await createQueue(stage, 'q', []);
    await add(stage, jobsOf('a', 5));
    const { disk } = cluster.node('b1');
    const { settles } = startWorker(stage, 'q', ordered, () => {
      disk.times = { ...disk.times, sync: { minMs: 900, meanMs: 1_000 } };
    });
    await settles(...accepted(jobsOf('a', 5)));
  }));

test.each([
  ['its time limit', { ...ordered, jobTimeoutMs: 500 }, 0],
  ['a change of leader', ordered, 0],
  ["a change of leader, with only the group's setting", { concurrency: 8 }, 1],
  ['its time limit, with two jobs for each key', { concurrency: 8, jobTimeoutMs: 500 }, 2],
])('a handler that outlives %s overlaps no further job of its key', (cause, options, limit) =>
  withSdk('naru', async (stage, cluster) => {
    await createQueue(stage, 'q', []);
    if (limit > 0) await setLimit(stage, limit);
    await add(stage, jobsOf('a', 4));
    let slowRuns = limit || 1;
    const { most, handle } = observer({ ...stage, pause: () => stage.pause(slowRuns-- > 0 ? 20_000 : 10) });
    const { worker } = startWorker(stage, 'q', { ...options, retry: { attempts: 2, backoffMs: 0 } }, handle);
    await eventually(stage, () => assert.ok(most.a));
    const moved = { error: 'NOT_LEADER_OR_FOLLOWER', message: '' } as const;
    if (cause.includes('leader')) for (const shared of cluster.broker(1).shares.partitions) shared.close(moved);
    await stage.pause(25_000);
    expect([most, worker.counters.accepted]).toEqual([{ a: limit || 1 }, 4]);
  }),
);

test('a handler that never returns holds up only its key, is reported, and leaves the jobs to another worker', () =>
  withBroker({ 'group.share.partition.max.record.locks': 2 }, async (stage) => {
    await createQueue(stage, 'q', []);
    await add(stage, jobsOf('ab', 2));
    const options = { ...ordered, concurrency: 1, jobTimeoutMs: 500, retry: { attempts: 2 } };
    const { worker, settles } = startWorker(stage, 'q', options, ({ key }) => key === 'c' || new Promise(() => {}));
    await stage.pause(200_000);
    await add(stage, jobsOf('c', 3));
    await settles('a0 released', 'b0 released', ...accepted(jobsOf('c', 3)));
    expect(worker.health().reason).toMatch(/handler of the job at offset \d of q-0 has not returned/);
    await worker.close();
    const attempts: string[] = [];
    const next = startWorker(stage, 'q', ordered, ({ value }, { attempt }) => attempts.push(`${value}#${attempt}`));
    await next.settles(...accepted(jobsOf('ab', 2)));
    expect(attempts.sort()).toEqual(['a0#2', 'a1#1', 'b0#2', 'b1#1']);
  }));
