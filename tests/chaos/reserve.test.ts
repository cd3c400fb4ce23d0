import { join } from 'node:path';
import { type ReserveFile, SpaceReserve } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import { describe, expect, test } from 'vitest';
import { DiskImage, fileSystems } from './cluster/disk-image.ts';

describe.each(fileSystems)('on %s', (fileSystem) => {
  const withImage = test.skipIf(!DiskImage.isAvailable(fileSystem));

  withImage('the part of a loan that a write has not used returns to the reserve', async () => {
    using image = new DiskImage(16 * 1_048_576, fileSystem);
    const { disk } = createNodeRuntime();
    const lock = await disk.lock(image.path);
    lock.reserve?.resize(1_048_576);
    const reserve = new SpaceReserve(lock.reserve as ReserveFile);
    for (let file = 0; file < 10; file++) {
      image.fill();
      await reserve.cover(() => disk.replaceFile(join(image.path, `${file}`), Buffer.alloc(16_384)));
    }
    await lock.release();
    expect(reserve.heldBytes).toBeGreaterThan(1_048_576 - 10 * 32_768);
  });

  withImage.each([0, 1_048_576])(
    'a new reserve of %i bytes survives a power cut, after which another program fills the disk before every start',
    async (bytes) => {
      using image = new DiskImage(16 * 1_048_576, fileSystem);
      const { disk } = createNodeRuntime();
      const first = await disk.lock(image.path);
      first.reserve?.resize(bytes);
      // The lock syncs the space that it needs itself.
      if (bytes > 0) await first.reserve?.sync();
      await first.release();
      image.cutPower();
      for (let start = 0; start < 25; start++) {
        image.fill();
        const next = await disk.lock(image.path);
        await next.release();
        // A full disk may not give back all that the lock has borrowed.
        expect(next.reserve?.sizeBytes).toBeGreaterThanOrEqual(bytes - 65_536);
      }
    },
  );
});
