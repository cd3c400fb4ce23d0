import { batchesOf } from '@naru/record';
import { describe, expect, test } from 'vitest';
import type { PartitionLog } from './partition-log.ts';
import { batch, dataDirectory, LogWorld, readAll } from './testing/log-world.ts';

/** A stopped log with several segments and two epochs, and its batches by base offset. */
async function stoppedLog(seed: string, how: 'clean' | 'kill') {
  const world = new LogWorld(seed);
  const log = await world.open();
  for (const epoch of [1, 2]) {
    await world.complete(log.assignEpoch(epoch, log.logEndOffset));
    for (let i = 0; i < 12; i++) log.appendAsLeader(batch(3, { timestampMs: 1_000 + i }), epoch, 0);
  }
  await world.complete(log.flush());
  await world.complete(world.manager.checkpoint());
  const bytes = await readAll(world, log);
  const held = new Map([...batchesOf(bytes)].map((view) => [view.header.baseOffset, Buffer.from(view.bytes)]));
  if (how === 'clean') await world.complete(world.manager.close(1));
  world.node.crash();
  return { world, held, end: log.logEndOffset };
}

/** Reads until the end or the first damage. Every served batch must be one that was appended at its offset. */
async function expectOnlyTruth(world: LogWorld, log: PartitionLog, held: Map<number, Buffer>): Promise<number> {
  let offset = log.logStartOffset;
  while (offset < log.logEndOffset) {
    const result = await world.complete(log.read(offset, 900, log.logEndOffset));
    if (result.kind !== 'batches') return offset;
    for (const records of result.records) {
      for (const { header, bytes } of batchesOf(records)) expect(held.get(header.baseOffset)?.equals(bytes)).toBe(true);
    }
    expect(result.nextOffset).toBeGreaterThan(offset);
    offset = result.nextOffset;
  }
  return offset;
}

describe.each(['clean', 'kill'] as const)('after a %s stop', (how) => {
  test('row 21, CORDS: a flipped bit in any file is detected or harmless, never served and never fatal', async () => {
    const { world: original, held, end } = await stoppedLog(`files-${how}`, how);
    const image = original.node.disk.image();
    const files = [...original.node.disk.files()].filter(([path]) => path.startsWith(`${dataDirectory}/topic-0/`));
    expect(files.length).toBeGreaterThan(6);
    const stateBytes = original.node.disk.contentOf(original.path('log-state')).indexOf(0);
    for (const [path, size] of files) {
      const stride = Math.max(1, Math.floor((size * 8) / 40)) | 1;
      for (let bit = 0; bit < size * 8; bit += stride) {
        const world = new LogWorld(`files-${how}`);
        world.node.crash();
        world.node.disk.restore(image);
        world.node.disk.flipBit(path, bit);
        const log = await world.open();
        const reached = await expectOnlyTruth(world, log, held);
        const isInState = path.endsWith('/log-state') && bit < 8 * stateBytes;
        if (isInState) expect([bit, log.damage?.isStateLost]).toEqual([bit, true]);
        // Only a corrupt batch or record of the state may lose records. A corrupt index must not.
        else if (!path.endsWith('.log')) expect([path, bit, reached, log.state.kind]).toEqual([path, bit, end, 'open']);
        if (reached < end) expect([path, bit, log.state.kind]).toEqual([path, bit, 'damaged']);
      }
    }
  }, 120_000);
});

test('row 21: a read that starts inside a batch notices its corrupt base offset', async () => {
  for (let index = 0; index < 6; index++) {
    const { world, held } = await stoppedLog('inside', 'clean');
    const { length } = held.get(0) as Buffer;
    const log = await world.open();
    world.node.disk.flipBit(world.path('00000000000000000000.log'), 8 * (index * length + 7));
    // The offset is in the batch, whether the flip has raised or lowered its base offset.
    const result = await world.complete(log.read(3 * index + 1, 1, log.logEndOffset));
    expect([index, result.kind]).toEqual([index, 'damaged']);
  }
});

describe('large batches', () => {
  test('L8: are found and read completely with any read limit', async () => {
    const world = new LogWorld('large', { ...new LogWorld('x').config, 'segment.bytes': 400_000 });
    world.tailBytes = 0;
    const log = await world.open();
    await world.complete(log.assignEpoch(0, 0));
    const sizes = [10, 150_000, 10, 70_000, 66_000, 10, 300_000, 10, 10, 90_000];
    for (const valueBytes of sizes) log.appendAsLeader(batch(2, { valueBytes: valueBytes / 2 }), 0, 0);
    for (let offset = 0; offset < log.logEndOffset; offset++) {
      for (const maxBytes of [1, 60_000, 500_000]) {
        const result = await world.complete(log.read(offset, maxBytes, log.logEndOffset));
        if (result.kind !== 'batches') throw new Error(JSON.stringify(result));
        expect(result.firstOffset).toBe(offset - (offset % 2));
        expect(result.records.length).toBe(1);
        if (result.sizeBytes > maxBytes) expect(result.nextOffset).toBe(result.firstOffset + 2);
      }
    }
  });
});
