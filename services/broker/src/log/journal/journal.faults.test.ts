import { sleep } from '@naru/runtime';
import { SeededRandom } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { testSeeds } from '../../../../../tests/harness/test-seeds.ts';
import { LogManager } from '../log-manager.ts';
import type { PartitionLog } from '../partition-log.ts';
import { append, commit, JournalWorld } from '../testing/journal-world.ts';
import { batch, readAll } from '../testing/log-world.ts';
import { permit } from '../testing/permit.ts';

/** What one log must contain: the first `committed` batches, and nothing but `batches`. Each has one record. */
interface Model {
  readonly topic: string;
  batches: Buffer[];
  committed: number;
}

async function changeLog(world: JournalWorld, log: PartitionLog, model: Model, random: SeededRandom): Promise<void> {
  const { timers } = world.node.runtime;
  // As for a replica, no commit helps before this call.
  if (log.unprovenFrom !== undefined) await log.acceptSegments();
  await log.assignEpoch(log.latestEpoch + 1, log.logEndOffset);
  for (;;) {
    if (random.chance(0.03)) {
      const offset = Math.max(0, log.logEndOffset - random.nextInt(6));
      model.committed = Math.min(model.committed, offset);
      await log.lifecycle.truncateTo(permit, offset);
      model.batches.length = offset;
      await log.assignEpoch(log.latestEpoch + 1, offset);
    }
    if (random.chance(0.03)) await log.assignEpoch(log.latestEpoch + 1, log.logEndOffset, { mayDefer: true });
    if (random.chance(0.02) && model.batches.length > 0) log.lifecycle.rollWhenOld(Number.MAX_SAFE_INTEGER);
    model.batches.push(
      append(
        log,
        batch(1, { valueBytes: random.chance(0.03) ? 33_000 : random.nextInt(300) }),
        log.logEndOffset % 5 > 0,
      ),
    );
    if (random.chance(0.5)) await commit(log);
    else await Promise.race([log.commit(), sleep(timers, random.nextFloat())]);
    model.committed = log.flushedOffset;
  }
}

test.each(testSeeds([0, 1, 2, 3, 4]))(
  'rows 76, 77: concurrent logs keep their committed batches and regain no truncated batch (seed %i)',
  async (seed) => {
    const random = new SeededRandom(`journal ${seed}`);
    const world = new JournalWorld(seed);
    world.journalBytes = 16_384 << (seed % 5);
    world.tailBytes = seed % 2 === 0 ? 1_000 : 200_000;
    const models = [...'abc'].map((topic): Model => ({ topic, batches: [], committed: 0 }));
    let replayedCount = 0;
    for (let run = 0; run < 8; run++) {
      await world.start();
      const logs: PartitionLog[] = [];
      for (const model of models) {
        const log = await world.log(model.topic, model.topic.repeat(22));
        expect(log.logEndOffset).toBeGreaterThanOrEqual(model.committed);
        expect(log.damage?.beyondRecoveryPoint ?? log.damage === undefined).toBe(true);
        if (log.damage !== undefined) await world.complete(log.lifecycle.truncateTo(permit, log.logEndOffset));
        model.batches = model.batches.slice(0, log.logEndOffset);
        expect((await readAll(world, log)).equals(Buffer.concat(model.batches))).toBe(true);
        logs.push(log);
      }
      // Slow syncs overlap.
      const slowdown = seed % 4 === 3 ? 200 : 1;
      world.node.disk.times = { ...world.node.disk.times, sync: { minMs: 0.2 * slowdown, meanMs: 0.6 * slowdown } };
      for (const [i, log] of logs.entries()) void changeLog(world, log, models[i] as Model, random);
      await world.simulation.runFor(30 * slowdown * random.nextFloat());
      if (random.chance(0.5)) void world.manager.checkpoint();
      await world.simulation.runFor(30 * slowdown * random.nextFloat());
      replayedCount += logs.filter((log) => log.flushedOffset > (log.recoveryPoint ?? Infinity)).length;
      if (random.chance(0.3)) {
        world.node.crash();
        world.node.restart();
        void LogManager.open(world.managerOptions());
        await world.simulation.runFor(10 * random.nextFloat());
      }
      world.node.losePower({ unsynced: random.chance(0.5) ? 'lost' : 'random' });
    }
    expect(world.failures).toEqual([]);
    expect(replayedCount).toBeGreaterThan(0);
  },
);
