import { expect, test } from 'vitest';
import { sizesOf } from './volume.ts';

test('a size of the volume is -1 if it is unlimited or cannot be read', async () => {
  const unlimited = { totalBytes: async () => Number.POSITIVE_INFINITY, freeBytes: async () => 300 };
  expect(await sizesOf(unlimited, '/data')).toEqual({ totalBytes: -1, usableBytes: 300 });
  const failed = () => Promise.reject(new Error('input/output error'));
  expect(await sizesOf({ totalBytes: failed, freeBytes: failed }, '/data')).toEqual({
    totalBytes: -1,
    usableBytes: -1,
  });
});
