import v8 from 'node:v8';
import { afterEach, expect, test, vi } from 'vitest';
import { Judge } from './judge.ts';

afterEach(() => vi.restoreAllMocks());

const kinds = [
  [{}, true],
  [{ isLocal: true }, true],
  [{}, false],
] as const;

/** The faults of a network decoder and of a local decoder in exploration, and of a decoder in a gate. */
async function faultsOf(check: () => boolean) {
  const faults = [];
  for (const [source, isTimed] of kinds)
    faults.push((await new Judge({ seeds: [], check, ...source }, isTimed).judge(Buffer.alloc(0))).fault);
  return faults;
}

test.each([
  [100, [undefined, undefined, undefined]],
  [101, ['takes 101 ms', undefined, undefined]],
  [1_001, ['takes 1001 ms', 'takes 1001 ms', undefined]],
])('an input that takes %i ms', async (ms, faults) => {
  vi.spyOn(process, 'threadCpuUsage').mockReturnValue({ user: 1_000 * ms, system: 0 });
  expect(await faultsOf(() => true)).toEqual(faults);
});

test('a crash and too much memory fail everywhere', async () => {
  expect(await faultsOf(() => JSON.parse('{'))).toEqual(kinds.map(() => expect.stringContaining('SyntaxError')));
  // The count of used bytes is simulated, because a collection of other tests' garbage would hide an allocation.
  let used = 0;
  vi.spyOn(v8, 'getHeapStatistics').mockImplementation(() => ({ used_heap_size: used, external_memory: 0 }) as never);
  const allocate = (): boolean => {
    used += 65 * 1_048_576;
    return true;
  };
  expect(await faultsOf(allocate)).toEqual(kinds.map(() => 'takes 65 MiB of memory'));
});
