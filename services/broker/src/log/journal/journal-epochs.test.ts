import { batchLayout } from '@naru/record';
import { describe, expect, test, vi } from 'vitest';
import { LogManager } from '../log-manager.ts';
import { assignOffsets } from '../log-validator.ts';
import type { PartitionLog } from '../partition-log.ts';
import { stateFileName } from '../state/state-file.ts';
import { append, commit, JournalWorld } from '../testing/journal-world.ts';
import { batch } from '../testing/log-world.ts';
import { permit } from '../testing/permit.ts';

function follow(log: PartitionLog, ...epochs: number[]): Promise<void> {
  const batches = epochs.map((leaderEpoch, i) => {
    const records = batch(1);
    assignOffsets(records, { baseOffset: log.logEndOffset + i, leaderEpoch, logAppendTimeMs: undefined });
    return records;
  });
  log.followerAppender.append(Buffer.concat(batches));
  return commit(log);
}

const roles: Record<string, (log: PartitionLog) => Promise<void>> = {
  'a follower': (log) => follow(log, log.latestEpoch + 1),
  'a leader without a batch': (log) => log.assignEpoch(log.latestEpoch + 1, log.logEndOffset),
  'a leader with its first batch': async (log) => {
    await log.assignEpoch(log.latestEpoch + 1, log.logEndOffset, { mayDefer: true });
    append(log);
    await commit(log);
  },
};

/** Each of these makes the log independent of its entries. */
const sequels: Record<string, (world: JournalWorld, log: PartitionLog) => Promise<unknown>> = {
  'a checkpoint': (world) => world.manager.checkpoint(),
  'a checkpoint on a full disk': (world) => {
    world.node.disk.fillUpAfter(0);
    return world.manager.checkpoint();
  },
  'the end of the lease': (_, log) => log.betweenSyncs(async () => {}),
  'a recovery': (world) => {
    world.node.losePower({ unsynced: 'lost' });
    world.node.restart();
    return LogManager.open(world.managerOptions());
  },
};

async function started(seed = 1): Promise<{ world: JournalWorld; log: PartitionLog }> {
  const world = new JournalWorld(seed);
  await world.start();
  return { world, log: await world.leasedLog() };
}

function stateOf({ damage, logEndOffset, leaderEpochs }: PartitionLog): unknown {
  return { damage, logEndOffset, epochs: [...leaderEpochs.entries] };
}

describe.each(Object.entries(roles))('rows 62, 76: the new epoch of %s', (_, begin) => {
  test('needs only syncs of the journal, also directly after a recovery', async () => {
    let { world, log } = await started();
    for (let run = 0; run < 3; run++) {
      using syncs = vi.spyOn(world.node.disk, 'takeSyncFault');
      for (let i = 0; i < 2; i++) await world.complete(begin(log));
      expect(new Set(syncs.mock.calls.flat())).toEqual(new Set(world.pathsWith('0.journal')));
      const expected = stateOf(log);
      log = await world.afterPowerLoss(log);
      expect(stateOf(log)).toEqual(expected);
    }
  });

  test.each(Object.entries(sequels))('survives a power failure at any time during %s', async (_, sequel) => {
    for (let step = 0, isDone = false; !isDone; step++) {
      const { world, log } = await started(step);
      await world.complete(begin(log));
      const expected = stateOf(log);
      void sequel(world, log).then(() => {
        isDone = true;
      });
      await world.simulation.runFor(step / 4);
      world.node.losePower({ unsynced: isDone || step % 2 === 0 ? 'lost' : 'random' });
      world.node.disk.fillUpAfter(Number.POSITIVE_INFINITY);
      expect(stateOf((await world.start()).get(log.topicId, 0) as PartitionLog)).toEqual(expected);
    }
  });

  test('is durable if the disk has no space for the journal', async () => {
    const { world, log } = await started();
    world.node.disk.fillUpAfter(1_000);
    await world.complete(begin(log));
    expect(stateOf(await world.afterPowerLoss(log))).toEqual(stateOf(log));
  });

  test('survives a killed process without the journal', async () => {
    const { world, log } = await started();
    await world.complete(begin(log));
    world.node.crash();
    for (const path of world.pathsWith('.journal')) world.node.disk.loseFile(path);
    expect(stateOf((await world.start()).get(log.topicId, 0) as PartitionLog)).toEqual(stateOf(log));
  });
});

test('a truncated epoch does not contradict the batches of an earlier epoch that replace it', async () => {
  const { world, log } = await started();
  await world.complete(log.assignEpoch(5, 1));
  await world.complete(log.lifecycle.truncateTo(permit, 1));
  await world.complete(follow(log, 1));
  await world.complete(follow(log, 3, 6));
  expect(stateOf(await world.afterPowerLoss(log))).toEqual(stateOf(log));
});

test.each([0, 1, 2])('a corrupt epoch in batch %i is found beyond the recovery point', async (offset) => {
  const { world, log } = await started();
  const position = offset * log.sizeBytes + batchLayout.partitionLeaderEpoch + 3;
  await world.complete(follow(log, 2, 2));
  await world.complete(log.betweenSyncs(async () => {}));
  const [segment = ''] = world.pathsWith('.log');
  const recovered = await world.afterPowerLoss(log, () => world.node.disk.flipBit(segment, 8 * position + 4));
  expect(recovered.logEndOffset).toBe(offset);
});

test('row 56: the journal keeps an epoch whose sync in the state has failed', async () => {
  const { world, log } = await started();
  await world.complete(follow(log, 2));
  const expected = stateOf(log);
  world.node.disk.failSyncs(stateFileName);
  await expect(world.complete(log.flush())).rejects.toMatchObject({ code: 'failed' });
  world.node.crash();
  await world.start();
  expect(stateOf(await world.afterPowerLoss(log))).toEqual(expected);
});
