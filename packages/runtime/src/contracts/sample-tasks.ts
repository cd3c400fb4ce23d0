/** Tasks for tests. On a worker thread, this file is also their program. */
import { getHeapStatistics } from 'node:v8';
import { isMainThread, threadId } from 'node:worker_threads';
import { collectGarbage } from '../node/collect-garbage.ts';
import { serveTasks } from '../node/serve-tasks.ts';
import type { Task, TaskMemory } from '../workers/task.ts';

const program = (): URL => new URL(import.meta.url);

function sample<Input, Output>(name: string, run: Task<Input, Output>['run']): Task<Input, Output> {
  return { name, program, lane: 'background', run };
}

export const sort = sample('sort', (numbers: number[]) => numbers.sort());

export const append = sample('append', (byte: number, [memory]) => {
  const { length } = (memory as TaskMemory).bytes;
  (memory as TaskMemory).reserve(length + 1, length)[length] = byte;
});

export const fail = sample('fail', (message: string) => {
  throw new RangeError(message);
});

export const whichThread = sample('which-thread', (_: undefined) => threadId);

export const exit = sample('exit', (status: number) => process.exit(status));

export const exhaustHeap = sample('exhaust-heap', (_: undefined) => {
  const kept: object[] = [];
  for (let i = 0; i < 1e7; i++) kept.push({ i, list: [i] });
  return kept.length;
});

/** Leaves a dead buffer that only a full collection frees. Returns the size of the thread's buffers before that. */
export const litter = sample('litter', (bytes: number) => {
  const beforeBytes = getHeapStatistics().external_memory;
  const buffer = Buffer.alloc(bytes);
  collectGarbage('young');
  collectGarbage('young');
  return beforeBytes + (buffer[0] as number);
});

/** Blocks its thread until the first element is no longer 0. */
export const waitFor = sample('wait-for', (gate: Int32Array) => Atomics.wait(gate, 0, 0));

if (!isMainThread) serveTasks([sort, append, fail, whichThread, exit, exhaustHeap, litter, waitFor]);
