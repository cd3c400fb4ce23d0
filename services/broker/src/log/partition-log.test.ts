import { batchesOf, setPartitionLeaderEpoch, validateBatch } from '@naru/record';
import { describe, expect, test } from 'vitest';
import type { StorageError } from './log-errors.ts';
import { applyRetention, batch, LogWorld, readAll, smallConfig } from './testing/log-world.ts';
import { permit } from './testing/permit.ts';

describe('append', () => {
  test('a leader sets offsets and its epoch in place and changes no other byte', async () => {
    const world = new LogWorld('append');
    const log = await world.open();
    await world.complete(log.assignEpoch(3, 0));
    const two = Buffer.concat([batch(2), batch(3)]);
    expect(log.appendAsLeader(two, 3, 0)).toEqual({ baseOffset: 0, lastOffset: 4, logAppendTimeMs: -1 });
    expect(log.appendAsLeader(batch(1), 3, 0)).toEqual({ baseOffset: 5, lastOffset: 5, logAppendTimeMs: -1 });
    const headers = [...batchesOf(await readAll(world, log))].map(({ header }) => header);
    expect(headers.map((h) => [h.baseOffset, h.lastOffset, h.partitionLeaderEpoch])).toEqual([
      [0, 1, 3],
      [2, 4, 3],
      [5, 5, 3],
    ]);
  });

  test('LogAppendTime sets the timestamps and updates the CRC', async () => {
    const world = new LogWorld('time', { ...smallConfig, 'message.timestamp.type': 'LogAppendTime' });
    const log = await world.open();
    await world.complete(log.assignEpoch(0, 0));
    expect(log.appendAsLeader(batch(2), 0, 777).logAppendTimeMs).toBe(777);
    const bytes = await readAll(world, log);
    expect(validateBatch(bytes, 0, { maxBatchBytes: 10_000, source: 'log' })).toMatchObject({
      kind: 'valid',
      header: { maxTimestampMs: 777, timestampType: 'LogAppendTime' },
    });
  });

  test('row 21: a follower rejects a batch with a wrong CRC and appends nothing of the response', async () => {
    const { world, log, bytes } = await twoLogs('crc');
    const bad = Buffer.from(bytes);
    bad[bad.length - 1] = (bad[bad.length - 1] as number) ^ 1;
    expect(log.followerAppender.append(bad)).toMatchObject({ kind: 'invalid-batch', reason: 'bad-crc' });
    expect(log.logEndOffset).toBe(0);
    expect(log.followerAppender.append(bytes)).toMatchObject({ kind: 'appended', firstOffset: 0, lastOffset: 4 });
    expect(await readAll(world, log)).toEqual(bytes);
    expect(log.leaderEpochs.entries).toEqual([
      { epoch: 1, startOffset: 0 },
      { epoch: 4, startOffset: 2 },
    ]);
  });

  test('L1, L2: a follower rejects an offset or an epoch that does not continue the log', async () => {
    const { log, bytes, second } = await twoLogs('order');
    expect(log.followerAppender.append(second)).toEqual({ kind: 'unexpected-offset', expected: 0, found: 2 });
    log.followerAppender.append(bytes);
    expect(log.followerAppender.append(bytes)).toEqual({ kind: 'unexpected-offset', expected: 5, found: 0 });
  });

  test('a full disk rejects the append, leaves the log unchanged and is not a permanent failure', async () => {
    const world = new LogWorld('full');
    const log = await world.open();
    await world.complete(log.assignEpoch(0, 0));
    log.appendAsLeader(batch(2), 0, 0);
    world.node.disk.fillUpAfter(10);
    expect(() => log.appendAsLeader(batch(2), 0, 0)).toThrow(expect.objectContaining({ code: 'full' }));
    expect(log.logEndOffset).toBe(2);
    world.node.disk.fillUpAfter(Number.POSITIVE_INFINITY);
    log.appendAsLeader(batch(2), 0, 0);
    await world.complete(log.flush());
    expect([...batchesOf(await readAll(world, log))]).toHaveLength(2);
    expect(log.state.kind).toBe('open');
  });
});

describe('a new leader epoch', () => {
  test('is durable or rejected while the disk is full, and leaves the space for a deletion (rows 62, 74)', async () => {
    const world = new LogWorld('epoch without room');
    const log = await world.open();
    await world.complete(log.assignEpoch(0, 0));
    log.appendAsLeader(batch(2), 0, 0);
    await world.complete(log.flush());
    world.node.disk.fillUpAfter(0);
    const elect = async (): Promise<void> => {
      for (let epoch = 1; epoch < 1_000; epoch++) await log.assignEpoch(epoch, 2);
    };
    await expect(world.complete(elect())).rejects.toMatchObject({ name: 'StorageError', code: 'full' });
    await world.complete(log.lifecycle.deleteRecordsBefore(permit, 1));
    world.node.disk.fillUpAfter(Number.POSITIVE_INFINITY);
    await world.complete(log.assignEpoch(1_000, 2));
    world.node.losePower({ unsynced: 'lost' });
    expect(await world.open()).toMatchObject({ logStartOffset: 1, latestEpoch: 1_000 });
  });
});

describe('the leader epoch of a stored batch, which the CRC does not cover', () => {
  test('is compared with the leader epochs of the log before the batch is served: a follower would keep a wrong one forever (rows 21, 62)', async () => {
    const world = new LogWorld('flipped epoch');
    world.tailBytes = 0;
    const log = await world.open();
    await world.complete(log.assignEpoch(3, 0));
    log.appendAsLeader(batch(2), 3, 0);
    await world.complete(log.flush());
    // Byte 13 of the batch: the epoch becomes 524291.
    world.node.disk.flipBit(world.path('00000000000000000000.log'), 8 * 13 + 3);
    expect(await world.complete(log.read(0, 1_000, 2))).toMatchObject({ kind: 'damaged' });
    expect(log.damage?.reason).toContain('leader epoch 524291 instead of 3');
  });

  test('is rejected by a follower when it is later than the epoch of the leader', async () => {
    const world = new LogWorld('epoch from the future');
    const log = await world.open();
    const records = batch(2);
    setPartitionLeaderEpoch(records, 0, 9);
    expect(log.followerAppender.append(records, { epochMax: 8 })).toMatchObject({ kind: 'unexpected-epoch', found: 9 });
    expect(log.logEndOffset).toBe(0);
    expect(log.followerAppender.append(records, { epochMax: 9 })).toMatchObject({ kind: 'appended' });
  });
});

describe('a truncation', () => {
  test('that finds damage below it is rejected and the damage reported: a log that lost records must not count as complete (R8, row 57)', async () => {
    const world = new LogWorld('cut over damage', { ...smallConfig, 'segment.bytes': 1_000_000 });
    const log = await world.open();
    await world.complete(log.assignEpoch(0, 0));
    for (let i = 0; i < 6; i++) log.appendAsLeader(batch(2), 0, 0);
    await world.complete(log.flush());
    world.node.disk.flipBit(world.path('00000000000000000000.log'), 8 * 300);
    await expect(world.complete(log.lifecycle.truncateTo(permit, 10))).rejects.toMatchObject({ code: 'damaged' });
    expect(log.logEndOffset).toBe(12);
    expect(log.damage?.offset).toBeLessThan(10);
    expect(world.manager.damaged).toHaveLength(1);
  });
});

describe('flush', () => {
  test('one sync serves all calls that came before it started', async () => {
    const world = new LogWorld('group');
    const log = await world.open();
    await world.complete(log.assignEpoch(0, 0));
    log.appendAsLeader(batch(1), 0, 0);
    const first = log.flush();
    expect(log.flush()).toBe(first);
    log.appendAsLeader(batch(1), 0, 0);
    await world.complete(first);
    expect(log.flushedOffset).toBe(2);
  });

  test('a sync does not make an append durable that came after its start', async () => {
    const world = new LogWorld('late');
    const log = await world.open();
    await world.complete(log.assignEpoch(0, 0));
    // The first sync of a segment starts later, because it replaces the proof.
    log.appendAsLeader(batch(1), 0, 0);
    await world.complete(log.flush());
    log.appendAsLeader(batch(1), 0, 0);
    const first = log.flush();
    await Promise.resolve();
    await Promise.resolve();
    log.appendAsLeader(batch(1), 0, 0);
    const second = log.flush();
    expect(second).not.toBe(first);
    await world.complete(first);
    expect(log.flushedOffset).toBe(2);
    await world.complete(second);
    expect(log.flushedOffset).toBe(3);
  });

  test('row 56: a failed sync is final for waiting and for later calls', async () => {
    const world = new LogWorld('eio');
    const log = await world.open();
    await world.complete(log.assignEpoch(0, 0));
    log.appendAsLeader(batch(1), 0, 0);
    world.node.disk.failSyncs('.log');
    const waiters = [log.flush(), log.flush()];
    for (const waiter of waiters) await expect(world.complete(waiter)).rejects.toMatchObject({ code: 'failed' });
    await expect(world.complete(log.flush())).rejects.toMatchObject({ code: 'failed' });
    expect(() => log.appendAsLeader(batch(1), 0, 0)).toThrow(expect.objectContaining({ code: 'failed' }));
    expect(log.flushedOffset).toBe(0);
    expect(world.failures.map((failure: StorageError) => failure.code)).toEqual(['failed']);
    expect(log.readNow(0, 1000, 1)).toBeUndefined();
  });
});

describe('read', () => {
  test('KIP-74: the first batch is returned completely even when it is larger than the limit', async () => {
    const { world, log } = await filled('kip-74', 30);
    for (const offset of [0, 7, 44]) {
      const result = await world.complete(log.read(offset, 1, log.logEndOffset));
      expect(result).toMatchObject({ kind: 'batches' });
      if (result.kind !== 'batches') return;
      expect(result.records).toHaveLength(1);
      expect(result.firstOffset).toBeLessThanOrEqual(offset);
      expect(result.nextOffset).toBeGreaterThan(offset);
    }
  });

  test('nothing at or above the bound is served, from memory or disk', async () => {
    const { world, log } = await filled('bound', 30);
    for (const tailOf of [log.logEndOffset - 2, 10]) {
      const result = await world.complete(log.read(tailOf - 6, 10_000, tailOf));
      if (result.kind !== 'batches') throw new Error(result.kind);
      expect(result.nextOffset).toBeLessThanOrEqual(tailOf);
    }
    const atBound = await world.complete(log.read(10, 10_000, 10));
    expect(atBound).toEqual({ kind: 'batches', records: [], sizeBytes: 0, firstOffset: 10, nextOffset: 10 });
  });

  test('an offset outside the log returns the start and end offset of the log', async () => {
    const { world, log } = await filled('range', 3);
    await world.complete(log.lifecycle.deleteRecordsBefore(permit, 2));
    const expected = { kind: 'out-of-range', logStartOffset: 2, logEndOffset: log.logEndOffset };
    expect(await world.complete(log.read(1, 100, log.logEndOffset))).toEqual(expected);
    expect(await world.complete(log.read(log.logEndOffset + 1, 100, log.logEndOffset))).toEqual(expected);
  });

  test('reads from memory and from disk return the same bytes', async () => {
    const { world, log, expected } = await filled('same', 40);
    expect((await readAll(world, log)).equals(expected)).toBe(true);
    for (let offset = 0; offset < log.logEndOffset; offset++) {
      const result = await world.complete(log.read(offset, 500, log.logEndOffset));
      if (result.kind !== 'batches') throw new Error(result.kind);
      expect(result.firstOffset).toBeLessThanOrEqual(offset);
      expect(expected.includes(Buffer.concat(result.records))).toBe(true);
    }
  });

  test('row 21, L4: a batch that became corrupt on disk is not served, and the log is damaged', async () => {
    const { world, log } = await filled('rot', 40);
    world.node.disk.flipBit(world.path('00000000000000000000.log'), 8 * 300);
    const result = await world.complete(log.read(0, 10_000, log.logEndOffset));
    const next =
      result.kind === 'batches' ? await world.complete(log.read(result.nextOffset, 10_000, log.logEndOffset)) : result;
    expect(next.kind).toBe('damaged');
    expect(log.state.kind).toBe('damaged');
    expect(() => log.appendAsLeader(batch(1), 0, 0)).toThrow(expect.objectContaining({ code: 'damaged' }));
  });
});

describe('truncation', () => {
  test('removes batches, epochs and later segments, and appends continue', async () => {
    const { world, log } = await filled('cut', 40);
    const before = await readAll(world, log);
    await world.complete(log.lifecycle.truncateTo(permit, 11));
    expect(log.logEndOffset).toBeLessThanOrEqual(11);
    const after = await readAll(world, log);
    expect(before.subarray(0, after.length).equals(after)).toBe(true);
    await world.complete(log.assignEpoch(9, log.logEndOffset));
    log.appendAsLeader(batch(4), 9, 0);
    await world.complete(log.flush());
    world.node.losePower();
    const again = await world.open();
    expect(again.logEndOffset).toBe(log.logEndOffset);
    expect(again.leaderEpochs.entries.at(-1)).toEqual({ epoch: 9, startOffset: log.logEndOffset - 4 });
  });

  test('row 17, KAFKA-10706: also truncates the epochs when it removes no records', async () => {
    const { world, log } = await filled('no-data', 3);
    const end = log.logEndOffset;
    await world.complete(log.assignEpoch(7, end));
    expect(log.latestEpoch).toBe(7);
    await world.complete(log.lifecycle.truncateTo(permit, end));
    expect(log.latestEpoch).toBe(0);
    expect(log.logEndOffset).toBe(end);
  });

  test('starting over removes all records and survives a power loss', async () => {
    const { world, log } = await filled('over', 20);
    await world.complete(log.flush());
    await world.complete(world.manager.checkpoint());
    await world.complete(log.lifecycle.truncateFullyAndStartAt(permit, 500));
    expect([log.logStartOffset, log.logEndOffset, log.flushedOffset]).toEqual([500, 500, 500]);
    world.node.losePower();
    const again = await world.open();
    expect([again.logStartOffset, again.logEndOffset, again.state.kind]).toEqual([500, 500, 'open']);
  });
});

describe('time', () => {
  test('L8: the offset for a timestamp is the one that a linear scan finds', async () => {
    const world = new LogWorld('times');
    const log = await world.open();
    await world.complete(log.assignEpoch(0, 0));
    const records: { offset: number; timestampMs: number }[] = [];
    for (let i = 0; i < 60; i++) {
      const timestampMs = 1_000 + ((i * 37) % 50) * 10;
      const { baseOffset } = log.appendAsLeader(batch(2, { timestampMs, compression: i % 3 ? 'none' : 'gzip' }), 0, 0);
      records.push({ offset: baseOffset, timestampMs }, { offset: baseOffset + 1, timestampMs });
    }
    for (let wanted = 990; wanted < 1_520; wanted += 5) {
      const scanned = records.find((record) => record.timestampMs >= wanted);
      const found = await world.complete(log.offsetForTimestamp(wanted));
      expect(found?.offset, String(wanted)).toBe(scanned?.offset);
    }
    const largest = records.reduce((a, b) => (b.timestampMs > a.timestampMs ? b : a));
    expect(await world.complete(log.maxTimestampOffset())).toMatchObject(largest);
  });
});

test('an epoch older than the records of the log is rejected with the cause; a later epoch without records is corrupt and removed', async () => {
  const { world, log } = await filled('older coordinators', 10);
  const epoch = log.latestEpoch;
  await world.complete(log.assignEpoch(epoch + 7, log.logEndOffset));
  await world.complete(log.assignEpoch(epoch + 2, log.logEndOffset));
  expect(log.latestEpoch).toBe(epoch + 2);
  log.appendAsLeader(batch(1), epoch + 2, 0);
  const refused = world.complete(log.assignEpoch(epoch + 1, log.logEndOffset));
  await expect(refused).rejects.toMatchObject({ code: 'failed', message: expect.stringContaining('older state') });
});

describe('retention', () => {
  test('by size: the oldest segments are deleted while the rest is as large as the limit, none above the high watermark', async () => {
    const { world, log } = await filled('size', 60);
    log.updateConfig({ ...log.config, 'retention.bytes': 4_000 });
    const early = await world.complete(applyRetention(log, 0, 30));
    expect(log.logStartOffset).toBeLessThanOrEqual(30);
    expect(early).toBeGreaterThan(0);
    await world.complete(applyRetention(log, 0, log.logEndOffset));
    expect(log.sizeBytes).toBeGreaterThanOrEqual(4_000);
    expect(log.sizeBytes).toBeLessThan(6_500);
    await world.simulation.runFor(100);
    expect([...world.node.disk.files().keys()].filter((file) => file.endsWith('.deleted'))).toEqual([]);
  });

  test('row 64: a corrupt time index does not expire a segment', async () => {
    const world = new LogWorld('bad time index');
    let log = await world.open();
    await world.complete(log.assignEpoch(0, 0));
    for (let i = 0; i < 30; i++) log.appendAsLeader(batch(3, { timestampMs: 100_000 }), 0, 0);
    await world.complete(world.manager.close(1));
    world.node.crash();
    const path = world.path('00000000000000000000.timeindex');
    // The timestamp of the last entry, eight bytes: 100,000 becomes 34,464.
    world.node.disk.flipBit(path, 8 * (world.node.disk.contentOf(path).length - 12 + 5));
    log = await world.open();
    log.updateConfig({ ...log.config, 'retention.ms': 1_000 });
    expect(await world.complete(applyRetention(log, 100_500, log.logEndOffset))).toBe(0);
    expect(log.logStartOffset).toBe(0);
    expect(await world.complete(applyRetention(log, 101_001, log.logEndOffset))).toBeGreaterThan(2);
  });

  test('by time: all expired segments are deleted, even the last one, and offsets continue', async () => {
    const { world, log } = await filled('age', 30);
    log.updateConfig({ ...log.config, 'retention.ms': 1_000 });
    await world.complete(applyRetention(log, 1_500, log.logEndOffset));
    expect(log.logStartOffset).toBe(0);
    const end = log.logEndOffset;
    await world.complete(applyRetention(log, 2_500, end));
    expect([log.logStartOffset, log.logEndOffset]).toEqual([end, end]);
    expect(log.appendAsLeader(batch(1), 0, 0).baseOffset).toBe(end);
    await world.complete(log.flush());
    world.node.losePower();
    const again = await world.open();
    expect([again.logStartOffset, again.logEndOffset]).toEqual([end, end + 1]);
  });
});

/** A log with `batches` batches of three records each in epoch 0, and its bytes. */
async function filled(seed: string, batches: number) {
  const world = new LogWorld(seed);
  const log = await world.open();
  await world.complete(log.assignEpoch(0, 0));
  const appended: Uint8Array[] = [];
  for (let i = 0; i < batches; i++) {
    const bytes = batch(3);
    log.appendAsLeader(bytes, 0, 0);
    appended.push(bytes);
  }
  return { world, log, expected: Buffer.concat(appended) };
}

/** An empty log of a follower, and a leader's bytes for it: two records of epoch 1, three of epoch 4. */
async function twoLogs(seed: string) {
  const world = new LogWorld(seed);
  await world.start();
  const leader = await world.log('leader', 'BBBBBBBBBBBBBBBBBBBBBB');
  await world.complete(leader.assignEpoch(1, 0));
  leader.appendAsLeader(batch(2), 1, 0);
  await world.complete(leader.assignEpoch(4, 2));
  leader.appendAsLeader(batch(3), 4, 0);
  const bytes = await readAll(world, leader);
  return { world, log: await world.log(), bytes, second: await readAll(world, leader, 2) };
}
