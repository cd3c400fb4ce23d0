import fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { batch, readAll, smallConfig } from '../../log/testing/log-world.ts';
import { producerBatch } from '../../log/testing/producer-batches.ts';
import type { Partition } from '../../replication/partition.ts';
import type { AppendOutcome } from '../../replication/partition-outcomes.ts';
import { ReplicaWorld } from '../../replication/testing/replica-world.ts';
import { AppendBatcher } from './append-batcher.ts';

interface Request {
  readonly records: Uint8Array;
  readonly requiresAll: boolean;
}

/** Two leaders for the same records. The first receives them together, the second one at a time. */
async function twoLeaders(): Promise<{ world: ReplicaWorld; batching: Partition; single: Partition }> {
  const world = new ReplicaWorld(1);
  world.tailBytes = 100_000;
  await world.start();
  const [batching, single] = [await world.replica(0), await world.replica(1)];
  for (const partition of [batching, single]) await world.lead(partition, 5);
  return { world, batching, single };
}

const newBatcher = (nowMs = (): number => 0): AppendBatcher => new AppendBatcher(nowMs, setImmediate);

/** Appends all requests in one turn. Returns the outcomes in the order of the requests. */
async function appendBatched(
  queued: AppendBatcher,
  partition: Partition,
  requests: readonly Request[],
): Promise<AppendOutcome[]> {
  const outcomes: AppendOutcome[] = [];
  const settled: number[] = [];
  for (const [i, { records, requiresAll }] of requests.entries()) {
    const settle = (outcome: AppendOutcome): void => {
      settled.push(i);
      outcomes[i] = outcome;
    };
    queued.add(partition, { records: new Uint8Array(records), requiresAll, settle });
  }
  expect(settled).toEqual([]);
  await null;
  expect(settled).toEqual(requests.map((_, i) => i));
  return outcomes;
}

function appendEach(partition: Partition, requests: readonly Request[]): AppendOutcome[] {
  return requests.map(({ records, requiresAll }) => partition.append(new Uint8Array(records), requiresAll));
}

const plain = (count = 1, valueBytes = 50): Request => ({ records: batch(count, { valueBytes }), requiresAll: false });

interface Step {
  readonly producerId: number;
  readonly epoch: number;
  readonly kind: 'next' | 'again' | 'gap';
  readonly count: number;
}

/** Requests of idempotent producers, and of producers without an id (-1). */
class Producers {
  readonly #sent = new Map<string, { readonly sequence: number; readonly count: number }[]>();

  request({ producerId, epoch, kind, count }: Step): Request {
    if (producerId < 0) return plain(count);
    const key = `${producerId}/${epoch}`;
    const sent = this.#sent.get(key) ?? [];
    this.#sent.set(key, sent);
    const last = sent.at(-1);
    const next = last === undefined ? 0 : last.sequence + last.count;
    let one = { sequence: kind === 'gap' ? next + 1 : next, count };
    if (kind === 'again') one = sent[Math.max(0, sent.length - count)] ?? one;
    else if (kind === 'next') sent.push(one);
    return { records: producerBatch({ producerId, epoch, ...one }), requiresAll: count > 1 };
  }
}

const producerId = fc.constantFrom(-1, 1, 2);
const epoch = fc.constantFrom(0, 0, 0, 1);
const kind = fc.constantFrom('next', 'next', 'next', 'next', 'again', 'gap' as const);
const count = fc.integer({ min: 1, max: 3 });
/** Requests that arrive in one read usually come from one client. */
const piece: fc.Arbitrary<readonly Step[]> = fc.oneof(
  fc
    .record({ producerId, epoch, steps: fc.array(fc.record({ kind, count }), { minLength: 1, maxLength: 8 }) })
    .map((one) => one.steps.map((step) => ({ producerId: one.producerId, epoch: one.epoch, ...step }))),
  fc.array(fc.record({ producerId, epoch, kind, count }), { minLength: 1, maxLength: 30 }),
);

describe('while the journal pauses', () => {
  /** The journal has just begun a round with four logs. The earlier syncs took 1 ms. */
  async function paused(syncMs = 1) {
    const world = new ReplicaWorld(1, { ...smallConfig, 'segment.bytes': 100_000_000 });
    await world.start();
    const partitions: Partition[] = [];
    for (let i = 0; i < 4; i++) partitions.push(await world.replica(i));
    for (const partition of partitions) await world.lead(partition, 5);
    const { disk } = world.node;
    disk.times = { ...disk.times, sync: { minMs: 1, meanMs: 1 } };
    for (let round = 0; round < 4; round++) {
      await world.simulation.runFor(50);
      if (round === 3) disk.times = { ...disk.times, sync: { minMs: syncMs, meanMs: syncMs } };
      for (const partition of partitions) partition.append(batch(1), true);
    }
    await world.simulation.runFor(0.2);
    const [partition] = partitions as [Partition];
    const writes = vi.spyOn(partition.log, 'appendAsLeader');
    const queued = newBatcher();
    const offsets: number[] = [];
    const add = async (request: Partial<Request> = {}) => {
      const settle = (outcome: AppendOutcome) => offsets.push(outcome.kind === 'appended' ? outcome.baseOffset : -1);
      queued.add(partition, { ...plain(), requiresAll: true, ...request, settle });
      await world.simulation.runFor(0.3);
    };
    return { world, partition, writes, offsets, add };
  }

  test('appends with acks=all share one write, and the next round makes them durable', async () => {
    const { world, partition, writes, offsets, add } = await paused();
    for (let i = 0; i < 3; i++) await add();
    expect(offsets).toEqual([]);
    await world.simulation.runFor(2);
    expect([offsets, writes.mock.calls.length, partition.log.flushedOffset]).toEqual([[4, 5, 6], 1, 7]);
  });

  test.each<[string, Partial<Request>]>([
    ['with acks=1', { requiresAll: false }],
    ['that bypasses the journal', { records: batch(1, { valueBytes: 100_000 }) }],
  ])('an append %s does not wait, and does not overtake earlier ones', async (_, request) => {
    const { offsets, add } = await paused();
    await add();
    await add(request);
    expect(offsets).toEqual([4, 5]);
  });

  test('a sync that hangs does not prolong the wait', async () => {
    const { world, offsets, add } = await paused(60_000);
    await add();
    expect(offsets).toEqual([]);
    await world.simulation.runFor(2);
    expect(offsets).toEqual([4]);
  });

  test('an append fails without a trace if its leader resigns', async () => {
    const { world, partition, offsets, add } = await paused();
    await add();
    partition.replica.becomeIdle();
    await world.simulation.runFor(2);
    expect([offsets, partition.log.logEndOffset]).toEqual([[-1], 4]);
  });
});

describe('appends that arrive together', () => {
  test('give the same results as separate appends: offsets, duplicates, rejections (KIP-98, L1)', async () => {
    await fc.assert(
      fc.asyncProperty(fc.array(piece, { maxLength: 8 }), async (pieces) => {
        const { world, batching, single } = await twoLeaders();
        const queued = newBatcher();
        const producers = new Producers();
        for (const steps of pieces) {
          const requests = steps.map((one) => producers.request(one));
          expect(await appendBatched(queued, batching, requests)).toEqual(appendEach(single, requests));
        }
        expect(batching.log.logEndOffset).toBe(single.log.logEndOffset);
        expect(await readAll(world, batching.log)).toEqual(await readAll(world, single.log));
      }),
      { numRuns: 60 },
    );
  });

  test('are one write if they fit into a segment, independent of other partitions', async () => {
    const { batching, single } = await twoLeaders();
    const append = vi.spyOn(batching.log, 'appendAsLeader');
    const queued = newBatcher();
    const other = appendBatched(queued, single, [plain()]);
    await appendBatched(queued, batching, [plain(2), plain(), plain(3)]);
    await other;
    expect(append).toHaveBeenCalledTimes(1);
    await appendBatched(
      queued,
      batching,
      Array.from({ length: 40 }, () => plain()),
    );
    const written = append.mock.calls.slice(1).map(([records]) => records.length);
    expect(written.length).toBeLessThan(8);
    expect(Math.max(...written)).toBeLessThanOrEqual(batching.log.config['segment.bytes']);
  });

  test('report to each request when the write ended, and its share of the time', async () => {
    const { batching } = await twoLeaders();
    let nowMs = 100;
    const { log } = batching;
    const write = log.appendAsLeader.bind(log);
    vi.spyOn(log, 'appendAsLeader').mockImplementation((...given) => {
      nowMs += 6;
      return write(...given);
    });
    const queued = newBatcher(() => nowMs);
    const works: unknown[] = [];
    const settle = (_outcome: AppendOutcome, _partition: Partition, work: unknown): void => void works.push(work);
    for (let i = 0; i < 3; i++) queued.add(batching, { ...plain(), settle });
    nowMs = 101;
    await null;
    expect(works).toEqual(Array(3).fill({ fromMs: 101, endMs: 107, busyMs: 2 }));
  });

  test('of many bytes are spread over several turns, and later ones do not overtake them', async () => {
    const world = new ReplicaWorld(1);
    await world.start();
    const partitions = [await world.replica(0), await world.replica(1), await world.replica(2)];
    for (const partition of partitions) await world.lead(partition, 5);
    const queued = newBatcher();
    const settled: string[] = [];
    const add = (index: number, valueBytes: number, name: string, onSettled = (): void => {}): void => {
      const settle = (outcome: AppendOutcome): void => {
        settled.push(`${name}${outcome.kind === 'appended' ? outcome.baseOffset : outcome.kind}`);
        onSettled();
      };
      const records = new Uint8Array(batch(1, { valueBytes }));
      queued.add(partitions[index] as Partition, { records, requiresAll: false, settle });
    };
    const large = 8 * 1024 * 1024;
    // The first response immediately admits another request.
    add(0, large, 'a', () => add(1, 10, 'd'));
    add(1, large, 'b');
    add(2, 10, 'c');
    await null;
    expect(settled).toEqual(['a0']);
    add(0, 10, 'e');
    add(2, 10, 'f');
    await null;
    expect(settled).toEqual(['a0', 'e1']);
    while (settled.length < 6) await new Promise(setImmediate);
    expect(settled).toEqual(['a0', 'e1', 'b0', 'd1', 'c0', 'f1']);
  });

  test('on a full disk only the appends without room fail, and the log remains usable', async () => {
    const { world, batching } = await twoLeaders();
    const queued = newBatcher();
    const [small, large, last] = [plain(), plain(8), plain()] as const;
    world.node.disk.fillUpAfter(small.records.length + last.records.length + 10);
    const outcomes = await appendBatched(queued, batching, [small, large, last]);
    expect(outcomes).toMatchObject([
      { kind: 'appended', baseOffset: 0, endOffset: 1 },
      { kind: 'storage-failed', error: { code: 'full' } },
      { kind: 'appended', baseOffset: 1, endOffset: 2 },
    ]);
    world.node.disk.fillUpAfter(Number.POSITIVE_INFINITY);
    expect(await appendBatched(queued, batching, [large, small])).toMatchObject([
      { baseOffset: 2 },
      { baseOffset: 10 },
    ]);
  });

  test('acks=all is rejected below min.insync.replicas, and an acks=1 beside it is not affected (row 7)', async () => {
    const world = new ReplicaWorld(1);
    await world.start();
    const alone = await world.replica(0);
    await world.lead(alone, 5, [1]);
    alone.replica.rulesChanged({ minInSyncReplicas: 2, lagTimeMaxMs: 10_000, flushBeforeAck: true });
    const outcomes = await appendBatched(newBatcher(), alone, [plain(), { ...plain(), requiresAll: true }, plain()]);
    expect(outcomes).toMatchObject([
      { kind: 'appended', baseOffset: 0 },
      { kind: 'not-enough-replicas' },
      { kind: 'appended', baseOffset: 1 },
    ]);
  });

  test('if the leadership ends before they are appended, all are rejected', async () => {
    const { batching } = await twoLeaders();
    const outcomes = appendBatched(newBatcher(), batching, [plain(), plain()]);
    batching.replica.becomeIdle();
    expect(await outcomes).toEqual([{ kind: 'not-leader' }, { kind: 'not-leader' }]);
    expect(batching.log.logEndOffset).toBe(0);
  });
});

test('a request with acks=1 reaches the file immediately, also among requests with acks=all', async () => {
  const { batching } = await twoLeaders();
  const all = { ...plain(1, 20_000), requiresAll: true };
  const isWritten = () => batching.log.segments.every(({ writtenBytes, sizeBytes }) => writtenBytes === sizeBytes);
  batching.log.updateConfig({ ...batching.log.config, 'segment.bytes': 1_000_000 });
  appendEach(batching, [all, all]);
  expect(isWritten()).toBe(false);
  await appendBatched(newBatcher(), batching, [all, plain(1, 20_000)]);
  expect(isWritten()).toBe(true);
});
