import { createNodeRuntime } from '@naru/runtime/node';
import { expect, test } from 'vitest';
import { Ext4Image } from './cluster/ext4-image.ts';

test.skipIf(!Ext4Image.isAvailable).each([0, 1_048_576])(
  'a new reserve of %i bytes survives a power cut, after which another program fills the disk',
  async (bytes) => {
    using image = new Ext4Image(16 * 1_048_576);
    const { disk } = createNodeRuntime();
    const first = await disk.lock(image.path);
    first.reserve?.resize(bytes);
    // The lock syncs the space that it needs itself.
    if (bytes > 0) await first.reserve?.sync();
    await first.release();
    image.cutPower();
    image.fill();
    const second = await disk.lock(image.path);
    await second.release();
    // Taking the lock releases 64 KiB, which a full disk may not give back.
    expect(second.reserve?.sizeBytes).toBeGreaterThanOrEqual(bytes - 65_536);
  },
);
