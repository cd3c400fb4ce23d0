import { batchesOf } from '@naru/record';
import { describe, expect, test, vi } from 'vitest';
import type { LogConfig } from '../log-config.ts';
import { StorageError } from '../log-errors.ts';
import type { PartitionLog } from '../partition-log.ts';
import { ProducerStateStore } from '../producers/producer-state-store.ts';
import { compactConfig } from '../testing/compacted-log.ts';
import { LogWorld, smallConfig } from '../testing/log-world.ts';
import { permit } from '../testing/permit.ts';
import { marker, NaiveReader, readBoth, type SeenRecord, transactionalBatch } from '../testing/transactional-log.ts';

/** A log of leader epoch 0, with a reader that knows how each transaction ended. */
class Writer {
  readonly world: LogWorld;
  readonly naive = new NaiveReader();
  log!: PartitionLog;
  readonly #sequences = new Map<number, number>();

  static async start(seed: string, config: LogConfig = smallConfig): Promise<Writer> {
    const writer = new Writer(seed, config);
    writer.log = await writer.world.open();
    await writer.world.complete(writer.log.assignEpoch(0, 0));
    return writer;
  }

  private constructor(seed: string, config: LogConfig) {
    this.world = new LogWorld(seed, config);
  }

  append(records: Uint8Array): void {
    this.log.appendAsLeader(records, this.log.latestEpoch, 0);
    this.naive.appended(records);
  }

  write(producerId: number, keys: readonly string[] = ['k']): void {
    const sequence = this.#sequences.get(producerId) ?? 0;
    this.#sequences.set(producerId, sequence + keys.length);
    this.append(transactionalBatch({ producerId, sequence, keys, isTransactional: producerId >= 0 }));
  }

  /** Transactions of two records each, every other one aborted. */
  transactions(count: number): void {
    for (let i = 0; i < count; i++) {
      this.write(1 + (i % 3));
      this.write(1 + (i % 3));
      this.append(marker(1 + (i % 3), i % 2 === 0 ? 'abort' : 'commit'));
    }
  }

  get indexes(): string[] {
    return [...this.world.node.disk.files().keys()].filter((path) => path.endsWith('.txnindex'));
  }

  async restart(how: 'clean' | 'kill'): Promise<void> {
    if (how === 'clean') await this.world.complete(this.world.manager.close(1));
    this.world.node.crash();
    this.log = await this.world.open();
    // After a power loss, a replica in this state is truncated to its intact part.
    const { damage, logEndOffset } = this.log;
    if (damage?.beyondRecoveryPoint) await this.world.complete(this.log.lifecycle.truncateTo(permit, logEndOffset));
    expect(this.log.state.kind).toBe('open');
  }

  /** Reads the log in small steps, from several offsets, and compares it with the naive reader. */
  async check(): Promise<SeenRecord[]> {
    const { log, world, naive } = this;
    let last: SeenRecord[] = [];
    for (const start of [0.7, 0.3, 0]) {
      last = [];
      const end = log.committed.lastStableOffset(log.logEndOffset);
      for (let from = Math.floor(log.logEndOffset * start); from < end; ) {
        const read = await readBoth(world, log, { from, maxBytes: 250 });
        expect(read.committed).toEqual(naive.committed(read.all));
        expect(read.nextOffset).toBeGreaterThan(from);
        last.push(...read.committed);
        from = read.nextOffset;
      }
    }
    return last;
  }
}

test('a log without aborted transactions has no additional file', async () => {
  const writer = await Writer.start('none');
  for (let i = 0; i < 40; i++) {
    writer.write(1);
    writer.append(marker(1, 'commit'));
  }
  await writer.restart('clean');
  expect(writer.log.segmentsCount).toBeGreaterThan(2);
  const names = [...writer.world.node.disk.files().keys()].map((path) => path.slice(path.lastIndexOf('.')));
  expect(new Set(names)).toEqual(new Set(names.filter((name) => !/txnindex/.test(name))));
});

describe('a transaction index is made again from the batches', () => {
  test.each(['removed', 'empty', 'cut', 'flipped'])('%s', async (how) => {
    const writer = await Writer.start(`lost-${how}`);
    writer.write(9);
    writer.transactions(30);
    writer.append(marker(9, 'abort'));
    writer.transactions(30);
    await writer.restart('clean');
    const whole = await writer.check();
    const before = new Map(writer.indexes.map((path) => [path, writer.world.node.disk.contentOf(path)]));
    expect(before.size).toBe(writer.log.segmentsCount);
    await writer.world.complete(writer.world.manager.close(1));
    const { disk } = writer.world.node;
    for (const path of before.keys()) {
      if (how === 'flipped') disk.flipBit(path, 50);
      else disk.truncateFile(path, how === 'cut' ? 60 : 0);
    }
    if (how === 'removed')
      for (const path of before.keys()) await writer.world.complete(writer.world.node.runtime.disk.remove(path));
    await writer.restart('kill');
    expect(await writer.check()).toEqual(whole);
    await writer.restart('clean');
    for (const [path, bytes] of before) expect(disk.contentOf(path), path).toEqual(bytes);
  });
});

describe('row 47: an index is not made from the batches before a corrupt one alone', () => {
  const firstSegmentOf = ({ log }: Writer): string => `${log.directory}/${'0'.repeat(20)}`;

  test('in the active segment, the start reports the damage', async () => {
    const writer = await Writer.start('corrupt-active', { ...smallConfig, 'segment.bytes': 1_000_000 });
    writer.transactions(100);
    await writer.world.complete(writer.world.manager.close(1));
    const { node } = writer.world;
    node.disk.flipBit(`${firstSegmentOf(writer)}.log`, 8 * 70);
    node.disk.truncateFile(`${firstSegmentOf(writer)}.txnindex`, 0);
    node.crash();
    expect((await writer.world.open()).damage).toMatchObject({ offset: 0 });
  });

  test('in a closed segment, the read fails', async () => {
    const writer = await Writer.start('corrupt-closed');
    writer.transactions(100);
    await writer.restart('clean');
    const { log, world } = writer;
    // In the second batch, before the marker that aborts the first one.
    world.node.disk.flipBit(`${firstSegmentOf(writer)}.log`, 8 * (transactionalBatch({ producerId: 1 }).length + 70));
    world.node.disk.truncateFile(`${firstSegmentOf(writer)}.txnindex`, 0);
    await expect(world.complete(log.committed.read(0, 1, log.logEndOffset))).rejects.toThrow(StorageError);
    expect(log.damage).toMatchObject({ offset: 1 });
  });
});

test('an index from before a truncation is not used, even if the log has the same end again', async () => {
  const writer = await Writer.start('regrown');
  writer.transactions(40);
  await writer.world.complete(writer.log.flush());
  const [, segment] = writer.log.sealedSegments;
  const end = segment?.nextOffset as number;
  const start = (segment?.baseOffset as number) + 1;
  await writer.world.complete(writer.log.lifecycle.truncateTo(permit, start));
  writer.naive.truncated(writer.log.logEndOffset);
  // The same producers as before, but now they commit.
  while (writer.log.logEndOffset < end - 3) writer.write(1 + (writer.log.logEndOffset % 3));
  for (const producerId of [1, 2, 3]) writer.append(marker(producerId, 'commit'));
  expect(writer.log.logEndOffset).toBe(end);
  await writer.restart('kill');
  await writer.check();
});

test('an index from an orderly stop is not used when the segment has grown since', async () => {
  const writer = await Writer.start('grown');
  writer.write(1);
  writer.append(marker(1, 'abort'));
  await writer.restart('clean');
  expect(writer.indexes).toHaveLength(1);
  writer.write(1);
  writer.append(marker(1, 'abort'));
  await writer.restart('kill');
  expect(await writer.check()).toEqual([]);
});

test('a transaction that was aborted just before a kill, without any sync, stays aborted', async () => {
  const writer = await Writer.start('unsynced');
  writer.write(1);
  writer.append(marker(1, 'abort'));
  await writer.restart('kill');
  expect(await writer.check()).toEqual([]);
});

test.each(['kill', 'power'] as const)(
  '%s at any step of a sync and of a truncation',
  async (how) => {
    for (const work of ['flush', 'truncate'] as const) {
      for (let events = 0, isOver = false; !isOver; events += 3) {
        const writer = await Writer.start(`${how}-${work}-${events}`);
        const { log, world } = writer;
        writer.write(9);
        writer.transactions(20);
        await world.complete(log.flush());
        writer.transactions(10);
        const { eventCount } = world.simulation;
        void (work === 'flush' ? log.flush() : log.lifecycle.truncateTo(permit, 40)).then(() => {
          isOver = true;
        });
        await world.simulation.runUntil(() => isOver || world.simulation.eventCount >= eventCount + events);
        if (how === 'power') world.node.losePower();
        await writer.restart('kill');
        writer.naive.truncated(writer.log.logEndOffset);
        writer.append(marker(9, 'abort'));
        for (const producerId of [1, 2, 3]) writer.append(marker(producerId, 'commit'));
        await writer.check();
        expect(writer.log.committed.lastStableOffset(writer.log.logEndOffset)).toBe(writer.log.logEndOffset);
      }
    }
  },
  120_000,
);

test('truncation brings the transaction back whose marker it removes', async () => {
  const writer = await Writer.start('alive again');
  writer.write(1);
  writer.append(marker(1, 'abort'));
  await writer.world.complete(writer.log.lifecycle.truncateTo(permit, 1));
  expect(writer.log.committed.lastStableOffset(1)).toBe(0);
  writer.append(marker(1, 'commit'));
  expect(writer.log.committed.lastStableOffset(2)).toBe(2);
  expect(await writer.world.complete(writer.log.committed.abortedBetween(0, 2))).toEqual([]);
});

test('retention may delete the beginning of an open transaction', async () => {
  const writer = await Writer.start('passed');
  writer.write(9);
  writer.transactions(30);
  await writer.world.complete(writer.log.flush());
  expect(writer.log.committed.lastStableOffset(writer.log.logEndOffset)).toBe(0);
  await writer.world.complete(writer.log.lifecycle.deleteRecordsBefore(permit, 50));
  expect(writer.log.committed.lastStableOffset(writer.log.logEndOffset)).toBe(50);
  await writer.restart('kill');
  expect(writer.log.committed.lastStableOffset(writer.log.logEndOffset)).toBe(50);
  writer.append(marker(9, 'abort'));
  expect(writer.log.committed.lastStableOffset(writer.log.logEndOffset)).toBe(writer.log.logEndOffset);
});

test('row 47: a slow read does not return aborted records whose index was deleted meanwhile', async () => {
  const writer = await Writer.start('slow read');
  writer.transactions(40);
  await writer.restart('clean');
  const { log, world } = writer;
  const abortedBetween = log.committed.abortedBetween.bind(log.committed);
  log.committed.abortedBetween = (from, end) =>
    log.lifecycle.deleteRecordsBefore(permit, 100).then(() => abortedBetween(from, end));
  const read = await world.complete(log.committed.read(0, 250, log.logEndOffset));
  expect(read).toEqual({ kind: 'out-of-range', logStartOffset: 100, logEndOffset: 120 });
});

describe('row 48: compaction', () => {
  const config: LogConfig = { ...compactConfig, 'segment.bytes': 600, 'segment.ms': 500 };

  /** Old transactions of producers that are gone, then new ones of the same keys. */
  async function oldTransactions(seed: string): Promise<Writer> {
    const writer = await Writer.start(seed, config);
    for (let i = 0; i < 12; i++) {
      writer.write(1, ['a', 'b']);
      writer.append(marker(1, i % 3 === 0 ? 'commit' : 'abort'));
    }
    return writer;
  }

  async function clean({ world, log }: Writer): Promise<void> {
    await world.complete(log.flush());
    await world.simulation.runFor(2_000);
    await world.complete(world.manager.compact());
  }

  /** Something must be dirty, or the log is not cleaned. */
  async function cleanAgain(writer: Writer): Promise<void> {
    const fields = { producerId: -1, epoch: -1, sequence: -1, isTransactional: false };
    writer.append(transactionalBatch({ ...fields, keys: ['z'] }));
    await clean(writer);
  }

  function snapshots({ world }: Writer): string[] {
    return [...world.node.disk.files().keys()].filter((path) => path.endsWith('.snapshot'));
  }

  const controlBatches = async ({ world, log }: Writer): Promise<number> => {
    let count = 0;
    for (let from = 0; from < log.logEndOffset; ) {
      const read = await world.complete(log.read(from, 1_000_000, log.logEndOffset));
      if (read.kind !== 'batches') throw new Error(read.kind);
      for (const { header } of read.records.flatMap((bytes) => [...batchesOf(bytes)])) if (header.isControl) count++;
      from = read.nextOffset;
    }
    return count;
  };

  test('markers stay while the disk has no room for a producer snapshot that follows them', async () => {
    const writer = await oldTransactions('no snapshot');
    using forget = vi.spyOn(ProducerStateStore.prototype, 'forgetBefore').mockResolvedValue(false);
    for (let pass = 0; pass < 4; pass++) await cleanAgain(writer);
    expect(await controlBatches(writer)).toBe(12);
    forget.mockRestore();
    for (let pass = 0; pass < 4; pass++) await cleanAgain(writer);
    expect(await controlBatches(writer)).toBeLessThan(12);
    await writer.check();
  });

  test('a committed value survives later aborted ones, and markers go after their batches', async () => {
    const writer = await oldTransactions('values');
    const value = (await writer.check()).findLast(({ key }) => key === 'a')?.value;
    await clean(writer);
    expect(await controlBatches(writer)).toBe(12);
    for (let pass = 0; pass < 3; pass++) await cleanAgain(writer);
    expect((await writer.check()).findLast(({ key }) => key === 'a')?.value).toBe(value);
    expect(await controlBatches(writer)).toBeLessThan(8);
    const { log, world, naive } = writer;
    for (let from = 0; from < log.logEndOffset; ) {
      const read = await readBoth(world, log, { from, maxBytes: 10_000 });
      expect(read.all, 'aborted records are removed').toEqual(naive.committed(read.all));
      from = read.nextOffset;
    }
    // Also a replay of the whole log finds the end of every transaction.
    world.node.crash();
    for (const path of snapshots(writer)) world.node.disk.truncateFile(path, 0);
    await writer.restart('kill');
    expect(writer.log.producers.transactions.openCount).toBe(0);
    await writer.check();
  });

  test('a transaction whose marker was removed is not open again after a crash, whichever snapshot is used', async () => {
    const writer = await Writer.start('forgotten', config);
    // The first batch of a leader epoch always stays. If it is transactional, so does its marker.
    writer.write(-1, ['a']);
    for (let i = 0; i < 12; i++) {
      writer.write(5, ['a', 'b']);
      // The retained records keep the segments and their snapshots separate. No segment may end with a marker, because
      // the last batch is always retained.
      writer.write(-1, [`${i}`.padEnd(90, 'x')]);
    }
    writer.append(marker(5, 'commit'));
    Array.from(writer.log.producers.expire(Number.MAX_SAFE_INTEGER, 0));
    for (let i = 0; i < 11; i++) writer.write(-1, ['a', 'b']);
    for (let pass = 0; pass < 8 && (await controlBatches(writer)) > 0; pass++) await cleanAgain(writer);
    expect(await controlBatches(writer)).toBe(0);
    for (let newest = snapshots(writer).at(-1); newest !== undefined; newest = snapshots(writer).at(-1)) {
      writer.world.node.crash();
      writer.world.node.disk.truncateFile(newest, 0);
      await writer.restart('kill');
      expect(writer.log.producers.transactions.openCount).toBe(0);
    }
  });

  test('records of an open transaction stay', async () => {
    const writer = await Writer.start('open', config);
    writer.write(5, ['a']);
    for (let i = 0; i < 20; i++) {
      writer.write(1, ['a']);
      writer.append(marker(1, 'commit'));
    }
    await clean(writer);
    writer.append(marker(5, 'commit'));
    expect((await writer.check())[0]).toMatchObject({ offset: 0, key: 'a' });
  });

  test('a kill at any step of a cleaning that removes markers leaves a readable log', async () => {
    for (let events = 0, isOver = false; !isOver; events += 7) {
      const writer = await oldTransactions(`killed-${events}`);
      for (let pass = 0; pass < 2; pass++) await cleanAgain(writer);
      // The producer continues. An index entry without its marker would hide this record.
      writer.write(1, ['a']);
      writer.append(marker(1, 'commit'));
      await writer.world.complete(writer.log.flush());
      await writer.world.simulation.runFor(2_000);
      const { simulation } = writer.world;
      const start = simulation.eventCount;
      void writer.world.manager.compact().then(() => {
        isOver = true;
      });
      await simulation.runUntil(() => isOver || simulation.eventCount >= start + events);
      await writer.restart('kill');
      const seen = await writer.check();
      expect(seen.findLast(({ key }) => key === 'a')?.offset).toBe(writer.log.logEndOffset - 2);
      expect(writer.log.producers.transactions.openCount).toBe(0);
    }
  }, 120_000);
});
