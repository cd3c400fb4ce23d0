import { expect, test } from 'vitest';
import { compress, compressions, decompress } from './compression.ts';
import { withTemporaryContent } from './temporary-content.ts';

test.each(compressions)('only large content that %s produces within the scope is freed', (compression) => {
  const inputs = [100, 100_000].map((length) => compress(compression, Buffer.alloc(length, 1)));
  const contents = (): Uint8Array[] => inputs.map((input) => decompress(compression, input));
  const before = contents();
  let within: Uint8Array[] = [];
  const work = (): void => {
    within = contents();
    throw new Error('failed');
  };
  expect(() => withTemporaryContent(work)).toThrow('failed');
  const after = contents();
  withTemporaryContent(() => {});
  const lengths = [before, within, after].map((each) => each.map(({ length }) => length));
  expect(lengths).toEqual([100_000, compression === 'none' ? 100_000 : 0, 100_000].map((large) => [100, large]));
});

test('work that decompresses many batches does not hold all of them', () => {
  const input = compress('zstd', Buffer.alloc(12 * 1_048_576));
  let contents: Uint8Array[] = [];
  withTemporaryContent(() => {
    contents = [input, input, input].map((each) => decompress('zstd', each));
  });
  expect(contents.map(({ length }) => length === 0)).toEqual([true, true, false]);
});
