import { setImmediate as settle } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { SpaceReserve } from './space-reserve.ts';

/** `adjust` returns the size of the file at each sync that it has started. */
function reserveWith(sync: () => Promise<void>) {
  const syncedSizes: number[] = [];
  const file = {
    sizeBytes: 0,
    resize: (bytes: number) => {
      file.sizeBytes = bytes;
    },
    sync: () => {
      syncedSizes.push(file.sizeBytes);
      return sync();
    },
    freeBytesNow: () => undefined,
  };
  const reserve = new SpaceReserve(file);
  const adjust = async (wantedBytes: number, freeBytes = 1e9) => {
    await settle();
    reserve.adjust(wantedBytes, freeBytes);
    return syncedSizes.splice(0);
  };
  return { reserve, adjust };
}

test('a reserve is synced whenever it grows, also below an earlier size', async () => {
  const { adjust } = reserveWith(async () => {});
  expect(await adjust(900)).toEqual([900]);
  expect(await adjust(900)).toEqual([]);
  expect(await adjust(100)).toEqual([]);
  expect(await adjust(500)).toEqual([500]);
});

test('a returned loan is synced when the disk has space again', async () => {
  const { reserve, adjust } = reserveWith(async () => {});
  await adjust(900);
  reserve.lendNow(() => {});
  expect(await adjust(900, 0)).toEqual([]);
  expect(await adjust(900)).toEqual([900]);
});

test('a failed sync is repeated until it succeeds', async () => {
  let failuresLeft = 2;
  const { adjust } = reserveWith(async () => {
    if (failuresLeft-- > 0) throw new Error('EIO');
  });
  for (const sizes of [[900], [900], [900], []]) expect(await adjust(900)).toEqual(sizes);
});

test('a hung sync delays neither growth nor loans, and no second sync starts beside it', async () => {
  const hung = Promise.withResolvers<void>();
  const { reserve, adjust } = reserveWith(() => hung.promise);
  await adjust(500);
  expect(await adjust(900)).toEqual([]);
  expect(await reserve.lend(async () => reserve.heldBytes)).toBe(900);
  hung.resolve();
  expect(await adjust(900)).toEqual([900]);
});
