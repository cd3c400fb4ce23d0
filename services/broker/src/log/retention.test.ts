import { expect, test } from 'vitest';
import type { PartitionLog } from './partition-log.ts';
import { applyRetention, batch, LogWorld, smallConfig } from './testing/log-world.ts';

const hourMs = 60 * 60 * 1000;

/** A log with several segments, and in the first of them a record with a timestamp in microseconds. */
async function written(world: LogWorld): Promise<PartitionLog> {
  const log = await world.open();
  await world.complete(log.assignEpoch(0, 0));
  const { clock } = world.node.runtime;
  for (let i = 0; i < 60; i++) {
    log.appendAsLeader(batch(1, { timestampMs: clock.wallMs() * (i === 3 ? 1_000 : 1) }), 0, 0);
  }
  await world.complete(log.flush());
  return log;
}

test('a timestamp in the future does not stop deletion by age; no segment is deleted too early', async () => {
  const world = new LogWorld('future', { ...smallConfig, 'retention.ms': hourMs });
  const log = await written(world);
  const { clock } = world.node.runtime;
  const writtenMs = clock.wallMs();
  expect(log.segmentsCount).toBeGreaterThan(2);
  await world.complete(applyRetention(log, writtenMs + hourMs - 60_000, log.logEndOffset));
  expect(log.logStartOffset).toBe(0);
  await world.complete(applyRetention(log, writtenMs + hourMs + 60_000, log.logEndOffset));
  expect(log.logStartOffset).toBe(60);
});

test('a timestamp in the future that the topic accepts is used', async () => {
  const config = { ...smallConfig, 'retention.ms': hourMs, 'message.timestamp.after.max.ms': Number.MAX_SAFE_INTEGER };
  const world = new LogWorld('planned', config);
  const log = await written(world);
  const laterMs = world.node.runtime.clock.wallMs() + 100 * hourMs;
  await world.complete(applyRetention(log, laterMs, log.logEndOffset));
  expect(log.logStartOffset, 'it starts a segment, which is kept').toBe(3);
});

test('the age of records without a timestamp is that of the last write, not of the segment', async () => {
  const world = new LogWorld('timeless', { ...smallConfig, 'segment.bytes': 1_000_000, 'retention.ms': hourMs });
  const log = await world.open();
  await world.complete(log.assignEpoch(0, 0));
  log.appendAsLeader(batch(1, { timestampMs: -1 }), 0, 0);
  await world.simulation.runFor(50 * 60_000);
  log.appendAsLeader(batch(1, { timestampMs: -1 }), 0, 0);
  await world.simulation.runFor(50 * 60_000);
  const { clock } = world.node.runtime;
  await world.complete(applyRetention(log, clock.wallMs(), log.logEndOffset));
  expect(log.logStartOffset).toBe(0);
  await world.simulation.runFor(20 * 60_000);
  await world.complete(applyRetention(log, clock.wallMs(), log.logEndOffset));
  expect(log.logStartOffset).toBe(2);
});
