import { expect, test } from 'vitest';
import { MemoryLimit } from './memory-limit.ts';
import { ProcessResident } from './process-resident.ts';

const mebibyte = 1_048_576;

/** A process whose allocator never returns memory. Sizes are in MiB. */
function start(limit: number) {
  const state = { limit, heap: 30, buffers: 0, sockets: 0, garbage: 0, peak: 0, collections: 0, nowMs: 0, pauseMs: 0 };
  const measure = () => {
    state.peak = Math.max(state.peak, 50 + state.heap + state.buffers + state.garbage);
    const bufferBytes = (state.buffers + state.garbage) * mebibyte;
    const socketBytes = state.sockets * mebibyte;
    return { anonymousBytes: state.peak * mebibyte, heapBytes: state.heap * mebibyte, bufferBytes, socketBytes };
  };
  const collect = (): void => {
    Object.assign(state, { garbage: 0, collections: state.collections + 1, nowMs: state.nowMs + state.pauseMs });
  };
  const stalledPeers = async () => [{ localPort: 1, host: 'stalled', port: 2 }];
  const source = { readLimit: () => state.limit * mebibyte, measure, collect, stalledPeers };
  const resident = new ProcessResident(source, { monotonicMs: () => state.nowMs });
  return { state, resident };
}

test.each([256, 1_024, 16_384])('garbage stays within %i MiB, and is left to V8 if there is room', (limit) => {
  const { state, resident } = start(limit);
  for (let i = 0; i < 2_000; i++) {
    state.garbage++;
    resident.count(mebibyte);
  }
  expect(state.peak).toBeLessThan(0.85 * limit);
  expect(state.collections > 0).toBe(limit < 2_000);
});

test('garbage and requests follow a limit that shrinks and grows', () => {
  const { state, resident } = start(16_384);
  const changes: number[] = [];
  resident.onLimitChanged(() => changes.push(resident.limitBytes / mebibyte));
  const fitsIn = (limit: number): boolean => {
    Object.assign(state, { limit, nowMs: state.nowMs + 2_000 });
    resident.check();
    return resident.makeRoom(200 * mebibyte, false);
  };
  expect(fitsIn(256)).toBe(false);
  for (let i = 0; i < 2_000; i++, state.garbage++) resident.count(mebibyte);
  expect(state.peak).toBeLessThan(0.85 * 256);
  expect([fitsIn(1_024), fitsIn(1_024)]).toEqual([true, true]);
  expect(changes).toEqual([256, 1_024]);
});

test('a lack of room ends with its cause, although the memory stays resident', () => {
  const { state, resident } = start(1_024);
  state.buffers = 850;
  resident.check();
  expect(resident.makeRoom(50 * mebibyte, false)).toBe(false);
  expect(resident.describe()).toContain('930 MiB of the 1024 MiB');
  Object.assign(state, { buffers: 0, garbage: 850 });
  expect(resident.makeRoom(50 * mebibyte, false)).toBe(true);
  expect(resident.neededBytes).toBeLessThan(128 * mebibyte);
  expect(resident.describe()).toContain('its allocator keeps 829 MiB more');
});

test('socket buffers refuse nothing and close nobody while the container stays below 90 %', async () => {
  const decisionsOf = async (heap: number, sockets: number, request: number) => {
    const { state, resident } = start(1_000);
    Object.assign(state, { heap, sockets });
    resident.collect();
    const fits = [false, true].map((isAllocated) => resident.makeRoom(request * mebibyte, isAllocated));
    return [resident.neededBytes, resident.isShort, fits, await resident.stalledPeers(0)];
  };
  for (let heap = 30; heap < 800; heap += 40)
    for (const request of [1, 10, 50])
      for (let sockets = 849 - heap - request; sockets > 0; sockets -= 70)
        expect(await decisionsOf(heap, sockets, request)).toEqual(await decisionsOf(heap, 0, request));
});

test('socket buffers that fill the container count for as long as they do', () => {
  const { state, resident } = start(1_000);
  const withSockets = (sockets: number) => {
    state.sockets = sockets;
    resident.check();
    return [resident.neededBytes / mebibyte, resident.isShort, resident.makeRoom(50 * mebibyte, false)];
  };
  expect(withSockets(830)).toEqual([910, true, false]);
  expect(resident.describe()).toContain('sockets 830 MiB');
  expect(withSockets(800)).toEqual([80, false, false]);
  expect(withSockets(700)).toEqual([80, false, true]);
});

test.each([
  [{ heap: 880, sockets: 5 }, 0],
  [{ heap: 650, sockets: 237 }, 1],
  // Pages that the allocator keeps are not needed, but the kernel charges them.
  [{ peak: 700, sockets: 237 }, 1],
])('with %o MiB, %i peers are named', async (sizes, count) => {
  const { state, resident } = start(1_000);
  Object.assign(state, sizes);
  resident.collect();
  expect(await resident.stalledPeers(0)).toHaveLength(count);
});

test('collections that do not help take at most a quarter of the time', () => {
  const { state, resident } = start(1_024);
  Object.assign(state, { heap: 900, pauseMs: 100 });
  for (resident.check(); state.nowMs < 10_000; state.nowMs++) resident.makeRoom(50 * mebibyte, false);
  expect(state.collections).toBe(25);
});

test.each<[string, string, Record<string, string>, number]>([
  ['no control groups', '', {}, 8_000],
  ['no limit', '0::/a\n', { 'a/memory.max': 'max\n' }, 8_000],
  ['a container', '0::/\n', { 'memory.max': '1000\n', 'memory.high': '500\n' }, 1_000],
  ['a task', '0::/a/b\n', { 'a/memory.max': '2000\n', 'a/b/memory.max': 'max\n' }, 2_000],
  ['a limit above the host', '0::/\n', { 'memory.max': '9000\n' }, 8_000],
  ['version 1', '4:memory:/docker/a\n0::/\n', { 'memory/memory.stat': 'hierarchical_memory_limit 3000\n' }, 3_000],
])('the limit with %s', (_, groups, files, expected) => {
  expect(new MemoryLimit(reader(groups, files), () => 8_000).bytes).toBe(expected);
});

const stat = (bytes: number): string => `anon 1\nsock ${bytes}\nsock_throttled 2\n`;

test.each<[string, string, Record<string, string>, number]>([
  ['a container', '0::/\n', { 'memory.max': '1000\n', 'memory.stat': stat(70) }, 70],
  ["the host's path", '0::/a\n', { 'memory.max': '1000\n', 'memory.stat': stat(70) }, 70],
  ['a unit', '0::/a\n', { 'a/memory.max': '1000\n', 'a/memory.stat': stat(70), 'memory.stat': stat(900) }, 70],
  ['a subgroup', '0::/a/b\n', { 'a/memory.max': '1000\n', 'a/memory.stat': stat(70), 'memory.stat': stat(900) }, 70],
  ['no limit', '0::/a\n', { 'a/memory.max': 'max\n', 'a/memory.stat': stat(70) }, 0],
  ['version 1', '4:memory:/\n0::/\n', { 'memory/memory.stat': 'hierarchical_memory_limit 3000\n' }, 0],
])('the socket buffers with %s', (_, groups, files, expected) => {
  expect(new MemoryLimit(reader(groups, files), () => 8_000).socketBytes).toBe(expected);
});

test('a limit can be added and removed, and remains while its files cannot be opened', () => {
  const files = { 'memory.max': 'max\n', 'memory.stat': stat(70) };
  let read = reader('0::/\n', files);
  const limit = new MemoryLimit(
    (path) => read(path),
    () => 8_000,
  );
  const after = (text: string): number[] => {
    files['memory.max'] = text;
    return [limit.update(), limit.socketBytes];
  };
  expect(['1000\n', 'max\n', '2000\n'].flatMap(after)).toEqual([1_000, 70, 8_000, 0, 2_000, 70]);
  read = () => {
    throw new Error('EMFILE');
  };
  expect(limit.update()).toBe(2_000);
});

function reader(groups: string, files: Record<string, string>): (path: string) => string {
  return (path) => (path === '/proc/self/cgroup' ? groups : (files[path.replace(/^\/sys\/fs\/cgroup\/+/, '')] ?? ''));
}
