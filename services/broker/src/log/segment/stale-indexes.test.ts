// L8: a clean shutdown writes the indexes of the active segment, and later appends make those files stale.
import { expect, test } from 'vitest';
import type { PartitionLog } from '../partition-log.ts';
import { batch, LogWorld, smallConfig } from '../testing/log-world.ts';

const timeIndex = '00000000000000000000.timeindex';
const append = (log: PartitionLog, timestampMs: number, valueBytes = 50) =>
  log.appendAsLeader(batch(1, { timestampMs, valueBytes }), 1, 0);

/** The segment has the timestamps 1,000 and 2,000, and its index files know only the first. */
async function reopenedLog() {
  const world = new LogWorld('stale');
  const first = await world.open();
  await world.complete(first.assignEpoch(1, 0));
  append(first, 1_000);
  // The shutdown alone creates no index files for so small a segment.
  for (const segment of first.segments) await world.complete(segment.writeIndexes());
  await world.complete(world.manager.close(1));
  world.node.crash();
  const staleBytes = Buffer.from(world.node.disk.contentOf(world.path(timeIndex)));
  const log = await world.open();
  append(log, 2_000);
  await world.complete(log.flush());
  await world.complete(world.manager.checkpoint());
  return { world, log, staleBytes };
}

test('a crash directly after a roll at the recovery point does not leave stale indexes', async () => {
  const { world, log } = await reopenedLog();
  append(log, 1_500, 1_800);
  world.node.crash();
  const recovered = await world.open();
  await world.complete(recovered.flush());
  expect(Buffer.from(world.node.disk.contentOf(world.path(timeIndex))).readBigInt64BE()).toBe(2_000n);
  expect(await world.complete(recovered.offsetForTimestamp(1_200))).toMatchObject({ offset: 1 });
});

test.each([
  ['a timestamp', (log: PartitionLog) => log.offsetForTimestamp(1_200)],
  ['the largest timestamp', (log: PartitionLog) => log.maxTimestampOffset()],
])('an older version of a time index does not affect the lookup of %s', async (_, lookUp) => {
  const { world, log, staleBytes } = await reopenedLog();
  append(log, 1_500, 1_800);
  await world.complete(world.manager.close(1));
  await world.complete(world.node.runtime.disk.replaceFile(world.path(timeIndex), staleBytes));
  world.node.crash();
  expect(await world.complete(lookUp(await world.open()))).toMatchObject({ offset: 1 });
});

test('indexes that are rebuilt up to a corrupt batch do not move the end of the active segment', async () => {
  const world = new LogWorld('rebuilt');
  const log = await world.open();
  await world.complete(log.assignEpoch(1, 0));
  for (let i = 0; i < 3; i++) append(log, 1_000);
  await world.complete(log.flush());
  const batchBytes = log.sizeBytes / 3;
  world.node.disk.flipBit(world.path('00000000000000000000.log'), 8 * (2 * batchBytes - 1));
  for (const segment of log.segments) await world.complete(segment.rebuildIndexes());
  for (let i = 0; i < 2; i++) append(log, 1_000);
  await world.complete(log.flush());
  expect([log.logEndOffset, log.sizeBytes]).toEqual([5, 5 * batchBytes]);
});

/** A closed segment with two old records and a new one. Its indexes were rebuilt up to the corrupt second batch. */
async function halfIndexedLog({ endsOld = false } = {}) {
  const world = new LogWorld('half-indexed', { ...smallConfig, 'segment.ms': Number.MAX_SAFE_INTEGER });
  const first = await world.open();
  await world.complete(first.assignEpoch(1, 0));
  const nowMs = world.node.runtime.clock.wallMs();
  for (const timestampMs of [1_000, 2_000, nowMs]) append(first, timestampMs);
  const batchBytes = first.sizeBytes / 3;
  if (endsOld) append(first, 500);
  append(first, endsOld ? 500 : nowMs, 1_800);
  await world.complete(first.flush());
  world.node.disk.flipBit(world.path('00000000000000000000.log'), 8 * (2 * batchBytes - 1));
  await world.complete(first.segments[0]?.rebuildIndexes() ?? expect.unreachable());
  return { world, log: first, nowMs };
}

test('a lookup does not skip the records behind a corrupt batch at which a rebuilt index ends', async () => {
  const { world, log } = await halfIndexedLog();
  await expect(world.complete(log.offsetForTimestamp(3_000))).rejects.toMatchObject({ code: 'damaged' });
});

test('a segment does not expire by the timestamps before its corrupt batch', async () => {
  const { world, log, nowMs } = await halfIndexedLog();
  const config = { ...log.config, 'retention.ms': 60_000 };
  const expiredAt = (atMs: number) => world.complete(log.lifecycle.expiredEnd(atMs, log.logEndOffset, config));
  expect([await expiredAt(nowMs), await expiredAt(nowMs + 120_000)]).toEqual([0, 4]);
});

test('a lookup of the largest timestamp does not skip the records behind a corrupt batch', async () => {
  const { world, log } = await halfIndexedLog({ endsOld: true });
  await expect(world.complete(log.maxTimestampOffset())).rejects.toMatchObject({ code: 'damaged' });
});

test('indexes that end at a corrupt batch are not trusted after they have left the memory', async () => {
  const { world, log, nowMs } = await halfIndexedLog({ endsOld: true });
  const segment = log.segments[0] ?? expect.unreachable();
  await world.complete(segment.writeIndexes());
  for (let i = 0; i < 2; i++) await world.complete(segment.releaseIfIdle());
  const config = { ...log.config, 'retention.ms': 60_000 };
  expect(await world.complete(log.lifecycle.expiredEnd(nowMs, log.logEndOffset, config))).toBe(0);
});
