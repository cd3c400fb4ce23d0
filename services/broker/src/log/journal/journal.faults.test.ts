import { sleep } from '@naru/runtime';
import { SeededRandom } from '@naru/runtime/simulated';
import { expect, test, vi } from 'vitest';
import { testSeeds } from '../../../../../tests/harness/test-seeds.ts';
import { StorageError } from '../log-errors.ts';
import { LogManager } from '../log-manager.ts';
import type { PartitionLog } from '../partition-log.ts';
import { stateFileName } from '../state/state-file.ts';
import { append, commit, JournalWorld } from '../testing/journal-world.ts';
import { batch, readAll } from '../testing/log-world.ts';
import { permit } from '../testing/permit.ts';

/** What one log must contain. Each batch has one record. */
interface Model {
  readonly topic: string;
  /** The log has no others. */
  batches: Buffer[];
  /** The log reaches this offset without damage. */
  keptTo: number;
  /** The target of a truncation in progress. */
  cutTo: number;
  deletedTo: number;
}

async function changeLog(world: JournalWorld, log: PartitionLog, model: Model, random: SeededRandom): Promise<void> {
  const { timers } = world.node.runtime;
  const elect = (mayDefer = false) => log.assignEpoch(log.latestEpoch + 1, log.logEndOffset, { mayDefer });
  await elect();
  for (;;) {
    if (random.chance(0.03)) {
      model.cutTo = Math.max(log.logStartOffset, log.logEndOffset - random.nextInt(6));
      await log.lifecycle.truncateTo(permit, model.cutTo);
      model.batches.length = model.cutTo;
      model.cutTo = Number.POSITIVE_INFINITY;
      await elect();
    }
    if (random.chance(0.02)) {
      await log.lifecycle.deleteRecordsBefore(permit, Math.min(log.flushedOffset, log.logStartOffset + 5));
      model.deletedTo = log.logStartOffset;
    }
    // These make the state so long that it is rewritten.
    if (random.chance(0.05)) await Promise.all(Array.from({ length: 80 }, () => elect()));
    if (random.chance(0.05)) await elect(true);
    if (random.chance(0.03)) log.lifecycle.rollWhenOld(Number.MAX_SAFE_INTEGER);
    const records = batch(1, { valueBytes: random.chance(0.03) ? 33_000 : random.nextInt(300) });
    model.batches.push(append(log, records, log.logEndOffset % 5 > 0));
    if (random.chance(0.5)) await commit(log);
    else await Promise.race([log.commit(), sleep(timers, random.nextFloat())]);
  }
}

async function recover(world: JournalWorld, model: Model, hasLostPower: boolean): Promise<PartitionLog> {
  const log = await world.log(model.topic, model.topic.repeat(22));
  // A damaged log ends at its damage, so this also finds a durable batch that has become uncertain (R13).
  expect(log.logEndOffset, log.damage?.reason).toBeGreaterThanOrEqual(model.keptTo);
  expect(log.logStartOffset).toBeGreaterThanOrEqual(model.deletedTo);
  if (log.damage !== undefined) {
    expect([hasLostPower, log.damage.beyondRecoveryPoint], log.damage.reason).toEqual([true, true]);
    await world.complete(log.lifecycle.truncateTo(permit, log.logEndOffset));
  }
  expect(log.logEndOffset).toBeLessThanOrEqual(model.batches.length);
  model.batches.length = log.logEndOffset;
  model.cutTo = Number.POSITIVE_INFINITY;
  expect((await readAll(world, log)).equals(Buffer.concat(model.batches.slice(log.logStartOffset)))).toBe(true);
  return log;
}

test.each(testSeeds([0, 1, 2, 3, 4, 5, 6, 7]))(
  'R13, rows 76, 77: concurrent logs keep their committed batches and regain no removed batch (seed %i)',
  async (seed) => {
    const random = new SeededRandom(`journal ${seed}`);
    const world = new JournalWorld(seed);
    const { disk } = world.node;
    world.journalBytes = 16_384 << (seed % 5);
    world.tailBytes = seed % 2 === 0 ? 1_000 : 200_000;
    const models = [...'abc'].map((topic): Model => ({ topic, batches: [], keptTo: 0, cutTo: 0, deletedTo: 0 }));
    const syncs = vi.spyOn(disk, 'takeSyncFault');
    let [replayedCount, hasLostPower] = [0, false];
    for (let run = 0; run < 16; run++) {
      await world.start();
      const logs: PartitionLog[] = [];
      for (const model of models) logs.push(await recover(world, model, hasLostPower));
      // Slow syncs overlap.
      const slowdown = seed % 4 === 3 ? 200 : 1;
      disk.times = { ...disk.times, sync: { minMs: 0.2 * slowdown, meanMs: 0.6 * slowdown } };
      const errors: unknown[] = [];
      for (const [i, log] of logs.entries())
        changeLog(world, log, models[i] as Model, random).catch((error) => errors.push(error));
      await world.simulation.runFor(30 * slowdown * random.nextFloat());
      expect([...errors, ...world.failures]).toEqual([]);
      const fault = random.nextInt(8);
      if (fault === 0) disk.fillUpAfter(random.nextInt(5_000));
      if (fault === 1) disk.failSyncs(stateFileName);
      if (fault === 2) disk.failSyncs('a-0');
      if (random.chance(0.5)) world.manager.checkpoint().catch((error) => errors.push(error));
      await world.simulation.runFor(30 * slowdown * random.nextFloat());
      const codes = [...errors, ...world.failures.splice(0)].map((e) => (e instanceof StorageError ? e.code : e));
      expect(fault === 0 ? ['full'] : fault <= 2 ? ['failed'] : []).toEqual(expect.arrayContaining(codes));
      replayedCount += logs.filter((log) => log.flushedOffset > (log.recoveryPoint ?? Infinity)).length;
      hasLostPower = random.chance(0.8);
      for (const [i, model] of models.entries()) {
        const { flushedOffset, writtenOffset } = logs[i] as PartitionLog;
        model.keptTo = Math.min(model.cutTo, hasLostPower ? flushedOffset : writtenOffset);
      }
      disk.stopFailingSyncs();
      disk.fillUpAfter(Number.POSITIVE_INFINITY);
      if (random.chance(0.3)) {
        world.node.crash();
        world.node.restart();
        void LogManager.open(world.managerOptions());
        await world.simulation.runFor(15 * slowdown * random.nextFloat());
      }
      if (hasLostPower) world.node.losePower({ unsynced: random.chance(0.5) ? 'lost' : 'random' });
      else world.node.crash();
    }
    expect(replayedCount).toBeGreaterThan(0);
    expect(syncs.mock.calls.flat()).toContainEqual(expect.stringContaining(`${stateFileName}.tmp`));
  },
);
