import { expect, test } from 'vitest';
import { append, exhaustHeap, exit, litter, sort, waitFor, whichThread } from '../contracts/sample-tasks.ts';
import { TaskMemory, workersOf } from '../workers/index.ts';
import { nodeTimers } from './timers.ts';
import { createNodeWorkers } from './workers.ts';

const died = { name: 'WorkerError', code: 'died' };

test('a thread that exits fails its tasks, and the next task gets a new thread', async () => {
  const workers = createNodeWorkers({ threadsMax: 1, idleMs: 100 });
  const results = await Promise.allSettled([workers.run(exit, 3), workers.run(sort, [1])]);
  expect(results).toMatchObject([{ reason: died }, { reason: died }]);
  expect(await workers.run(whichThread, undefined)).toBeGreaterThan(0);
});

test('a task that exhausts the heap ends only its thread', async () => {
  await expect(createNodeWorkers({ heapMiB: 32 }).run(exhaustHeap, undefined)).rejects.toMatchObject({
    ...died,
    cause: { code: 'ERR_WORKER_OUT_OF_MEMORY' },
  });
});

test('a thread keeps its dead buffers within their limit, also if they are old', async () => {
  const workers = createNodeWorkers({ threadsMax: 1, idleMs: 100, garbageBytesMax: 2_500_000 });
  const sizes = await Promise.all(Array.from({ length: 12 }, () => workers.run(litter, 1_000_000)));
  expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThan(4_000_000);
});

test('a thread is kept while it has work, and exits when it is idle', async () => {
  const workers = createNodeWorkers({ threadsMax: 1, idleMs: 1 });
  const [first, second] = await Promise.all([workers.run(whichThread, undefined), workers.run(whichThread, undefined)]);
  expect(second).toBe(first);
  // Timers fire in the order of their deadlines.
  await new Promise((resolve) => setTimeout(resolve, 5));
  expect(await workers.run(whichThread, undefined)).not.toBe(first);
});

test('a blocked thread delays neither the other lane nor a caller that abandons its task', async () => {
  const workers = createNodeWorkers({ threadsMax: 1, idleMs: 100 });
  const [gate, stopping] = [new Int32Array(new SharedArrayBuffer(4)), new AbortController()];
  const blocked = workers.run(waitFor, gate, { signal: stopping.signal });
  expect(await workers.run({ ...sort, lane: 'request' }, [2, 1])).toEqual([1, 2]);
  stopping.abort(new Error('stopped'));
  await expect(blocked).rejects.toThrow('stopped');
  Atomics.store(gate, 0, 1);
  Atomics.notify(gate, 0);
});

test('if no thread can be started, tasks run on the event loop, and the failure is reported once', async () => {
  const failures: Error[] = [];
  const workers = createNodeWorkers({ threadsMax: 1, onStartFailure: (error) => failures.push(error) });
  const program = (): URL => new URL('./no-such-program.js', import.meta.url);
  const memory = new TaskMemory();
  memory.reserve(1).fill(7);
  await Promise.all([
    workers.run({ ...append, program }, 8, { memory: [memory] }),
    workers.run({ ...sort, program }, []),
  ]);
  expect([...memory.bytes]).toEqual([7, 8]);
  expect(failures).toMatchObject([{ message: expect.stringContaining('no-such-program') }]);
});

test('a runtime without workers runs tasks on the event loop', async () => {
  expect(await workersOf({ timers: nodeTimers }).run(whichThread, undefined)).toBe(0);
});
