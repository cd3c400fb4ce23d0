// Tests `listBlockedKeys` against complete simulated brokers.
import assert from 'node:assert/strict';
import { type BlockedKeyList, PostponeError, type WorkerOptions } from '@naru/client';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { eventually, numbers, type Stage } from '../../conformance/on-kafka/stage.ts';
import { createQueue, setGroup, startWorker } from '../../conformance/on-kafka/worker.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { stageOf, withSdk } from './sdk-stage.ts';
import { play } from './worker-stage.ts';

const hourMs = 3_600_000;
const listOf = (stage: Stage, options = {}) =>
  stage.client.admin().listBlockedKeys('q', { includeRecords: true, ...options });
const rowsOf = ({ keys }: BlockedKeyList): string[] =>
  keys.map(({ partition, key, waiting, isLowerBound, job: { offset, state, deliveryCount } }) =>
    [partition, key, `${waiting}${isLowerBound ? '+' : ''}`, offset, `${state}#${deliveryCount}`].join(' '),
  );

type Job = readonly [partition: number, key: string | null, action: string];

async function add(stage: Stage, jobs: readonly Job[], options = {}): Promise<void> {
  await using producer = stage.client.producer(options);
  await producer.sendMany(jobs.map(([partition, key, value]) => ({ topic: 'q', partition, key, value })));
}

const line = (partition: number, key: string, count: number, action = 'postpone'): Job[] =>
  numbers(count).map(() => [partition, key, action]);

function work(stage: Stage, options: Partial<WorkerOptions<string, unknown>> = {}) {
  const all = { orderBy: 'key', concurrency: 100, retry: { backoffMs: hourMs }, ...options } as const;
  return startWorker(stage, 'q', all, async ({ value }, { signal }) => {
    if (value === 'postpone') throw new PostponeError(hourMs);
    if (value === 'fail') throw new Error('the job fails');
    if (value === 'hang') await new Promise((resolve) => signal.addEventListener('abort', resolve));
  });
}

/** In each key, the first job that does not complete blocks all later ones. */
function modelOf(jobs: readonly Job[]): { rows: string[]; waiting: number } {
  const states: Record<string, string> = { postpone: 'postponed#0', fail: 'awaiting-retry#1', hang: 'running#1' };
  const lines = [0, 1, 2].flatMap((partition) => {
    const log = jobs.filter((job) => job[0] === partition).map(([, key, action], offset) => ({ key, action, offset }));
    return [...Map.groupBy(log, ({ key }) => key)].flatMap(([key, own]) => {
      const at = own.findIndex(({ action }) => action !== 'complete');
      const [blocker, waiting] = [own[at], own.length - at - 1];
      return key !== null && blocker && waiting > 0 ? { ...blocker, partition, waiting } : [];
    });
  });
  lines.sort((a, b) => b.waiting - a.waiting || a.partition - b.partition || a.offset - b.offset);
  return {
    rows: lines.map((one) => [one.partition, one.key, one.waiting, one.offset, states[one.action]].join(' ')),
    waiting: lines.reduce((sum, { waiting }) => sum + waiting, 0),
  };
}

test('the list is that of a model, also after a change of leader', { timeout: 120_000 }, () => {
  const action = fc.constantFrom('complete', 'complete', 'postpone', 'fail', 'hang');
  const job = fc.tuple(fc.nat(2), fc.constantFrom(null, ...'aaaabbcdef'), action);
  const [jobs, codec] = [fc.array(job, { minLength: 20, maxLength: 80 }), fc.constantFrom('none', 'gzip')];
  const property = fc.asyncProperty(jobs, codec, fc.integer({ min: 1, max: 12 }), (all, compressionType, limit) =>
    play(3, async (stage, cluster) => {
      await createQueue(stage, 'q', [], 3);
      await add(stage, all, { compressionType, batchSize: 200 });
      work(stage);
      const { rows, waiting } = modelOf(all);
      const expectModel = async (): Promise<void> => {
        await stage.pause(15_000);
        const list = await listOf(stage, { limit });
        expect([rowsOf(list), list.waiting, list.gaps]).toEqual([rows.slice(0, limit), waiting, []]);
      };
      await expectModel();
      await cluster.broker(cluster.leaderOf('q', 0) as number).close();
      await expectModel();
    }),
  );
  return fc.assert(property, { numRuns: Number(process.env.NARU_SEEDS ?? 2) });
});

test('a blocking job has its member or its next attempt, and its key outlasts its record', () =>
  withSdk('naru', async (stage, cluster) => {
    const admin = stage.client.admin();
    await createQueue(stage, 'q', []);
    await add(stage, [...line(0, 'a', 4, 'hang'), ...line(0, 'b', 2)]);
    work(stage);
    await stage.pause(5_000);
    const [group] = await admin.describeShareGroups(['q']);
    const [running, postponed] = (await listOf(stage)).keys.map(({ job }) => job);
    const record = { offset: 0n, value: Buffer.from('hang') };
    expect(running).toMatchObject({ memberId: group?.members[0]?.memberId, nextAttemptAt: undefined, record });
    expect(postponed?.memberId).toBeUndefined();
    expect(hourMs + cluster.client.runtime.clock.wallMs() - Number(postponed?.nextAttemptAt)).toBeCloseTo(5_000, -4);
    expect((await admin.listBlockedKeys('q')).keys).toMatchObject([{ key: undefined }, { key: undefined }]);
    await admin.deleteRecords([{ topic: 'q', partition: 0, beforeOffset: 2n }]).orThrow();
    expect(rowsOf(await listOf(stage))).toEqual(['0 a 2 0 running#1', '0 b 1 4 postponed#0']);
  }));

test('the list says what it does not know', () =>
  withSdk('naru', async (stage, cluster) => {
    await createQueue(stage, 'q', []);
    await add(stage, line(0, 'a', 3, 'hang'));
    const unordered = startWorker(stage, 'q', { concurrency: 1 }, () => Promise.reject(new PostponeError(1_000)));
    await stage.pause(2_000);
    expect(await listOf(stage)).toEqual({ keys: [], waiting: 0, isOrdered: false, gaps: [] });
    await unordered.worker.close();
    await stage.pause(40_000);
    const idle = { reason: 'idle', message: expect.stringContaining('No member is fetching from q-0') };
    expect(await listOf(stage)).toMatchObject({ isOrdered: undefined, gaps: [idle] });
    await setGroup(stage, 'q', 'share.key.concurrency', '1');
    expect(await listOf(stage)).toMatchObject({ isOrdered: true, gaps: [idle] });
    expect(cluster.broker(1).shares.partitions).toEqual([]);
    const { worker } = work(stage, { concurrency: 1 });
    await stage.pause(3_000);
    await worker.close({ timeoutMs: 0 });
    await add(stage, line(0, 'a', 5));
    const list = await listOf(stage);
    expect(rowsOf(list)).toEqual([expect.stringMatching(/^0 a 2\+ 0 /)]);
    expect(list.gaps).toMatchObject([{ reason: 'unread', message: expect.stringContaining('up to 5 jobs of q-0') }]);
    await expect(stage.client.admin().listBlockedKeys('typo')).rejects.toThrow('not found');
    await expect(listOf(stage, { topic: 'q-dead' })).rejects.toThrow('has not read q-dead');
    await expect(listOf(stage, { limit: 101 })).rejects.toThrow(TypeError);
    await expect(listOf(stageOf('kafka', cluster))).rejects.toThrow("protocol: 'naru'");
  }));

test('at the end of the look-ahead, a count is a lower bound', async () => {
  const brokerConfig = { 'offsets.topic.num.partitions': 1, 'memory.budget.bytes': 2_000_000 };
  const cluster = await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 1, brokerConfig });
  const stage = stageOf('naru', cluster);
  await cluster.sim.complete(createQueue(stage, 'q', []).then(() => add(stage, line(0, 'a', 45_000))));
  work(stage);
  await cluster.sim.runFor(10_000);
  const { keys, waiting, gaps } = await cluster.sim.complete(listOf(stage));
  expect(keys).toMatchObject([{ waiting, isLowerBound: true }]);
  expect(gaps).toMatchObject([{ reason: 'limit', message: expect.stringContaining(`up to ${44_999 - waiting} jobs`) }]);
});

test('a leader that is down, or a missing permission, hides only its part', () =>
  play(3, async (stage, cluster) => {
    const admin = stage.client.admin();
    await setGroup(stage, 'q', 'share.auto.offset.reset', 'earliest');
    await admin.createTopics([{ name: 'q', partitions: 3, replicationFactor: 1 }]).orThrow();
    await add(stage, [...line(0, 'a', 4), ...line(1, 'b', 3), ...line(2, 'c', 2)]);
    const { worker } = work(stage);
    await eventually(stage, async () => assert.equal((await listOf(stage)).waiting, 6));
    const partition = [0, 1, 2].find((one) => cluster.leaderOf('q', one) === 3) as number;
    const expectGap = async (cause: RegExp): Promise<void> => {
      const { keys, gaps } = await listOf(stage);
      expect(keys.map((key) => key.partition)).toEqual([0, 1, 2].toSpliced(partition, 1));
      const message = expect.stringMatching(cause);
      expect(gaps).toMatchObject([{ reason: 'error', partitions: [{ topic: 'q', partition }], message }]);
    };
    cluster.crashBroker(3);
    await expectGap(/are not known/);
    await stage.pause(15_000);
    await expectGap(/has no leader/);
    await worker.close({ timeoutMs: 0 });
    const pattern = { type: 'topic', name: 'q' } as const;
    await admin.createAcls([{ pattern, entry: { principal: 'User:*', operation: 'describe' } }]).orThrow();
    await stage.pause(1_000);
    const denied = { key: undefined, job: { record: undefined }, recordError: { name: 'TopicAuthorizationError' } };
    expect((await listOf(stage)).keys).toMatchObject([denied, denied]);
  }));
