import { getHeapStatistics } from 'node:v8';
import { parentPort, workerData } from 'node:worker_threads';
import { assert } from '../assert.ts';
import { type Call, execute } from '../workers/messages.ts';
import type { Task } from '../workers/task.ts';
import { collectGarbage } from './collect-garbage.ts';

/**
 * The main function of a worker thread. It replies to the calls in the order of their arrival. `scope` encloses each
 * call and its reply, and can free what the task has allocated.
 */
export function serveTasks(tasks: readonly Task<never, unknown>[], scope = (serve: () => void): void => serve()): void {
  const port = parentPort;
  assert(port !== null, 'tasks are served only on a worker thread');
  const garbageBytesMax: number | undefined = workerData?.garbageBytesMax;
  let liveBytes = 0;
  const hasGarbage = (): boolean =>
    garbageBytesMax !== undefined && getHeapStatistics().external_memory > liveBytes + garbageBytesMax;
  port.on('message', (call: Call) => {
    const task = tasks.find(({ name }) => name === call.name);
    assert(task !== undefined, `the thread's program does not serve the task ${call.name}`);
    scope(() => {
      const reply = execute(task, call);
      port.postMessage(reply, reply.buffers);
    });
    if (!hasGarbage()) return;
    // A full collection costs more than most tasks.
    collectGarbage('young');
    if (!hasGarbage()) return;
    collectGarbage();
    liveBytes = getHeapStatistics().external_memory;
  });
  port.postMessage('ready');
}
