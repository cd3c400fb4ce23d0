import { batchesOf } from '@naru/record';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { PartitionLog } from '../partition-log.ts';
import { compactConfig } from '../testing/compacted-log.ts';
import { LogWorld, readAll, smallConfig } from '../testing/log-world.ts';
import { permit } from '../testing/permit.ts';
import { marker, NaiveReader, readBoth, transactionalBatch } from '../testing/transactional-log.ts';

const someProducer = fc.integer({ min: 1, max: 4 });
const part = fc.double({ min: 0, max: 1, noNaN: true });

const step = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({
      kind: fc.constant('write' as const),
      producerId: someProducer,
      keys: fc.array(fc.constantFrom('a', 'b', 'c', 'd'), { minLength: 1, maxLength: 3 }),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('write-plain' as const) }) },
  {
    weight: 7,
    arbitrary: fc.record({
      kind: fc.constant('end' as const),
      producerId: someProducer,
      outcome: fc.constantFrom('commit' as const, 'abort' as const),
      raisesEpoch: fc.boolean(),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constantFrom('flush' as const, 'clean' as const, 'idle' as const) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constantFrom('truncate' as const, 'delete' as const), part }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('stop' as const),
      how: fc.constantFrom('clean' as const, 'kill' as const, 'power' as const),
      indexes: fc.constantFrom('kept' as const, 'lost' as const, 'cut' as const),
    }),
  },
);
type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

/** A log with transactions, and a reader that knows how each of them ended. */
class Scenario {
  readonly world: LogWorld;
  readonly naive = new NaiveReader();
  log!: PartitionLog;
  #leaderEpoch = 0;
  readonly #epochs = new Map<number, number>();

  constructor(seed: string, isCompacted: boolean) {
    this.world = new LogWorld(seed, isCompacted ? { ...compactConfig, 'segment.ms': 500 } : smallConfig);
  }

  async open(): Promise<void> {
    this.log = await this.world.open();
    if (this.log.state.kind === 'damaged')
      await this.world.complete(this.log.lifecycle.truncateTo(permit, this.log.logEndOffset));
    this.naive.truncated(this.log.logEndOffset);
    await this.world.complete(this.log.assignEpoch(this.#leaderEpoch++, this.log.logEndOffset));
  }

  append(records: Uint8Array): void {
    this.log.appendAsLeader(records, this.#leaderEpoch - 1, 0);
    this.naive.appended(records);
  }

  async run(one: Step): Promise<void> {
    const { world, log } = this;
    const { logStartOffset, logEndOffset } = log;
    switch (one.kind) {
      case 'write': {
        const { producerId, keys } = one;
        const epoch = this.#epochs.get(producerId) ?? 0;
        const known = [...log.producers.entries()].find((entry) => entry.producerId === producerId);
        const sequence = known?.epoch === epoch ? known.lastSequence + 1 : 0;
        return this.append(transactionalBatch({ producerId, epoch, sequence, keys }));
      }
      case 'write-plain':
        return this.append(transactionalBatch({ producerId: -1, epoch: -1, sequence: -1, isTransactional: false }));
      case 'end': {
        const { producerId, outcome, raisesEpoch } = one;
        const producerEpoch = (this.#epochs.get(producerId) ?? 0) + (raisesEpoch ? 1 : 0);
        this.#epochs.set(producerId, producerEpoch);
        return this.append(marker(producerId, outcome, { producerEpoch }));
      }
      case 'flush':
        return world.complete(log.flush());
      case 'idle':
        return world.complete(log.lifecycle.releaseIdle());
      case 'clean':
        await world.complete(log.flush());
        await world.simulation.runFor(1_500);
        return world.complete(world.manager.compact());
      case 'truncate':
        await world.complete(
          log.lifecycle.truncateTo(permit, logStartOffset + Math.floor((logEndOffset - logStartOffset) * one.part)),
        );
        this.naive.truncated(log.logEndOffset);
        return world.complete(log.assignEpoch(this.#leaderEpoch++, log.logEndOffset));
      case 'delete':
        await world.complete(log.flush());
        return world.complete(log.lifecycle.deleteRecordsBefore(permit, Math.floor(logEndOffset * one.part)));
      case 'stop':
        return this.#stop(one);
    }
  }

  async #stop({ how, indexes }: Extract<Step, { kind: 'stop' }>): Promise<void> {
    const { world } = this;
    if (how === 'clean') await world.complete(world.manager.close(1));
    if (how === 'power') world.node.losePower();
    else world.node.crash();
    for (const [path, size] of world.node.disk.files()) {
      if (!path.endsWith('.txnindex') || indexes === 'kept') continue;
      world.node.disk.truncateFile(path, indexes === 'lost' ? 0 : size - 1);
    }
    await this.open();
  }

  /** T4, T15: the filtered fetch equals the naive reader's view of the same bytes, whatever the range. */
  async check(
    log: PartitionLog,
    ranges: readonly { readonly part: number; readonly maxBytes: number }[],
  ): Promise<void> {
    const end = log.committed.lastStableOffset(log.logEndOffset);
    expect(end).toBe(Math.max(log.logStartOffset, this.naive.firstOpen ?? log.logEndOffset));
    for (const range of ranges) {
      const from = log.logStartOffset + Math.floor((end - log.logStartOffset) * range.part);
      const read = await readBoth(this.world, log, { from, maxBytes: range.maxBytes });
      expect(read.nextOffset).toBeLessThanOrEqual(end);
      expect(read.committed).toEqual(this.naive.committed(read.all));
    }
  }
}

const ranges = fc.array(fc.record({ part, maxBytes: fc.integer({ min: 1, max: 6_000 }) }), {
  minLength: 3,
  maxLength: 6,
});

test.each([false, true])(
  'T4, T15, T19: read_committed returns what a reader returns that knows all markers (compacted: %s)',
  async (isCompacted) => {
    await fc.assert(
      fc.asyncProperty(
        fc.integer(),
        fc.array(step, { minLength: 20, maxLength: 120 }),
        ranges,
        async (seed, steps, checked) => {
          const scenario = new Scenario(String(seed), isCompacted);
          await scenario.open();
          for (const [i, one] of steps.entries()) {
            await scenario.run(one);
            const { log, naive } = scenario;
            const open = [...log.producers.entries()].filter(({ transactionStart }) => transactionStart >= 0);
            expect(open.map(({ producerId }) => producerId).sort((a, b) => a - b)).toEqual(naive.open);
            if (one.kind !== 'write' || i === steps.length - 1) await scenario.check(log, checked);
          }
          await checkFollower(scenario, checked);
          scenario.world.node.crash();
        },
      ),
      { numRuns: 25 },
    );
  },
);

/** A follower that copies the log returns the same results as soon as it becomes leader. */
async function checkFollower(scenario: Scenario, checked: Parameters<Scenario['check']>[1]): Promise<void> {
  const { world, log } = scenario;
  const follower = await world.log('copy', 'BBBBBBBBBBBBBBBBBBBBBB');
  const bytes = await readAll(world, log);
  const [first] = batchesOf(bytes);
  if (first === undefined) return;
  await world.complete(follower.lifecycle.truncateFullyAndStartAt(permit, first.header.baseOffset));
  for (const batch of batchesOf(bytes)) {
    const appended = follower.followerAppender.append(Buffer.from(batch.bytes), { fetchOffset: follower.logEndOffset });
    expect(appended.kind).toBe('appended');
  }
  await world.complete(follower.lifecycle.deleteRecordsBefore(permit, log.logStartOffset));
  const ends = [follower, log].map((each) => each.committed.lastStableOffset(each.logEndOffset));
  // A transaction whose first batches were deleted on the leader begins later on the follower.
  expect(ends[0]).toBeGreaterThanOrEqual(ends[1] as number);
  for (const { part: at, maxBytes } of checked) {
    const from = log.logStartOffset + Math.floor(((ends[1] as number) - log.logStartOffset) * at);
    const read = await readBoth(world, follower, { from, maxBytes });
    expect(read.committed).toEqual(scenario.naive.committed(read.all));
  }
}

test('a marker that is not replicated holds back the last stable offset after a restart, too', async () => {
  const scenario = new Scenario('unreplicated', false);
  await scenario.open();
  for (const producerId of [1, 2]) await scenario.run({ kind: 'write', producerId, keys: ['a'] });
  for (const producerId of [2, 1])
    await scenario.run({ kind: 'end', producerId, outcome: 'commit', raisesEpoch: true });
  await scenario.run({ kind: 'write', producerId: 1, keys: ['a'] });
  await scenario.run({ kind: 'stop', how: 'clean', indexes: 'kept' });
  expect([2, 3, 4, 5].map((highWatermark) => scenario.log.committed.lastStableOffset(highWatermark))).toEqual([
    0, 0, 4, 4,
  ]);
});
