import { getHeapStatistics } from 'node:v8';
import { parentPort, workerData } from 'node:worker_threads';
import { assert } from '../assert.ts';
import { type Call, execute } from '../workers/messages.ts';
import type { Task } from '../workers/task.ts';
import { collectGarbage } from './collect-garbage.ts';

/** The main function of a worker thread. It replies to the calls in the order of their arrival. */
export function serveTasks(tasks: readonly Task<never, unknown>[]): void {
  const port = parentPort;
  assert(port !== null, 'tasks are served only on a worker thread');
  const garbageBytesMax: number | undefined = workerData?.garbageBytesMax;
  let liveBytes = 0;
  port.on('message', (call: Call) => {
    const task = tasks.find(({ name }) => name === call.name);
    assert(task !== undefined, `the thread's program does not serve the task ${call.name}`);
    const reply = execute(task, call);
    port.postMessage(reply, reply.buffers);
    if (garbageBytesMax === undefined || getHeapStatistics().external_memory <= liveBytes + garbageBytesMax) return;
    collectGarbage();
    liveBytes = getHeapStatistics().external_memory;
  });
  port.postMessage('ready');
}
