import { expect, test } from 'vitest';
import { LogWorld, smallConfig } from '../../log/testing/log-world.ts';
import { marker, transactionalBatch } from '../../log/testing/transactional-log.ts';
import { DeletedRecords } from './deleted-records.ts';

/** Each transaction has one record and its marker. */
async function committed(count: number, keyBytes: number) {
  const world = new LogWorld(1, { ...smallConfig, 'segment.bytes': 100_000_000 });
  const log = await world.open();
  await world.complete(log.assignEpoch(0, 0));
  for (let sequence = 0; sequence < count; sequence++) {
    log.appendAsLeader(transactionalBatch({ producerId: 1, sequence, keys: ['k'.repeat(keyBytes)] }), 0, 0);
    log.appendAsLeader(marker(1, 'commit'), 0, 0);
  }
  await world.complete(log.flush());
  const surveyedCount = async (): Promise<number> => {
    const deleted = new DeletedRecords();
    await world.complete(deleted.survey(log, log.logEndOffset, 0));
    return deleted.recordsIn(0, log.logEndOffset);
  };
  return { world, log, surveyedCount };
}

test('a survey that meets a corrupt batch counts the unknown offsets as records, and leaves the log online', async () => {
  const { world, log, surveyedCount } = await committed(10, 1);
  expect(await surveyedCount()).toBe(10);
  world.node.disk.flipBit(world.path('00000000000000000000.log'), 8 * 65);
  expect(await surveyedCount()).toBeGreaterThan(10);
  expect(log.damage).toBeUndefined();
});

test('the offsets before the part that a survey may read count as records', async () => {
  const { surveyedCount } = await committed(20, 500_000);
  const count = await surveyedCount();
  expect([count > 20, count < 40]).toEqual([true, true]);
});

test('a consumer that repeats its request does not displace the miss of another consumer', () => {
  const deleted = new DeletedRecords();
  deleted.missed(2, 10);
  for (let i = 0; i < 100; i++) deleted.missed(7, 10);
  expect(deleted.missedIn(0, 10)).toBe(8);
});
