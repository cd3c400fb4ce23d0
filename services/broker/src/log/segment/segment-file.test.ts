import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { DiskError, type DiskFile, joinBytes, releaseBytes, withDescriptorBudget } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import { SeededRandom } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { DeferralBudget } from './deferral-budget.ts';
import { SegmentFile } from './segment-file.ts';

/** Changes the file at random, also during its syncs, and compares it with a buffer. */
async function exercise(inner: DiskFile, budget: DeferralBudget, random: SeededRandom): Promise<void> {
  const append = inner.append.bind(inner);
  let refusalShare = 0.15;
  inner.append = (chunks) => {
    if (random.chance(refusalShare)) throw new DiskError('full', inner.path, 'refused');
    append(chunks);
  };
  const file = new SegmentFile(inner);
  let expected = Buffer.alloc(0);
  let syncing: Promise<void> | undefined;
  const write = (): void => {
    const bytes = joinBytes([Buffer.alloc(1 + random.nextInt(40_000), random.nextBytes(7))]);
    try {
      if (random.chance(0.2) || !file.defer(bytes, file.size, budget)) file.append([bytes]);
      expected = Buffer.concat([expected, bytes]);
    } catch (error) {
      expect(error).toMatchObject({ message: 'refused' });
    }
    releaseBytes(bytes);
  };
  const sync = async (): Promise<void> => {
    const { size } = file;
    const stoppedAt = await file.syncAppends();
    const stored = readFileSync(file.path);
    expect(stored.equals(expected.subarray(0, file.size - file.deferredBytes))).toBe(true);
    expect(stored.length).toBeGreaterThanOrEqual(stoppedAt ?? size);
    syncing = undefined;
  };
  for (let step = 0; step < 80; step++) {
    const [choice, position] = [random.nextFloat(), Math.max(0, expected.length - random.nextInt(90_000))];
    if (choice < 0.5) write();
    else if (choice < 0.7) syncing ??= sync();
    else if (choice < 0.8) await nextTurn();
    else if (choice < 0.9) {
      const length = random.nextInt(90_000);
      expect(expected.subarray(position, position + length).equals(await file.read(position, length))).toBe(true);
    } else {
      await syncing;
      file.truncate(position);
      expected = expected.subarray(0, position);
    }
    expect(file.size).toBe(expected.length);
  }
  await syncing;
  refusalShare = 0;
  await sync();
  await file.close();
}

// Four descriptors are available, so seven files take them from each other.
test.each([1, 2, 4, 5, 7])(
  '%i real files keep their content with deferred, refused and concurrent writes',
  async (count) => {
    using directory = mkdtempDisposableSync(`${tmpdir()}/naru-segment-`);
    const { disk } = withDescriptorBudget(createNodeRuntime(), 16);
    const budget = new DeferralBudget(300_000);
    const files = Array.from({ length: count }, (_, i) => disk.openNow(`${directory.path}/${i}`, { create: true }));
    await Promise.all(files.map((file, i) => exercise(file, budget, new SeededRandom(`${count} ${i}`))));
    expect(budget.admit(new Uint8Array(300_000))).toBe(true);
  },
);
