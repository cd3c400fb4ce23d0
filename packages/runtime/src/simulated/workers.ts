import { Lanes } from '../workers/lanes.ts';
import { execute } from '../workers/messages.ts';
import { WorkerError, type Workers } from '../workers/task.ts';
import type { SimulatedProcess } from './process.ts';
import type { Delay, SeededRandom } from './seeded-random.ts';

/** The behaviour of a node's worker threads, which a test may change at any time. */
export interface WorkerFaults {
  /** The time from the call of a task to its result. */
  delay: Delay;
  /** The number of upcoming tasks whose thread dies. */
  deaths: number;
}

/** Runs each task as an event of the process after a seeded delay. Messages are copied and moved as between threads. */
export function simulatedWorkers(process: SimulatedProcess, random: SeededRandom, faults: WorkerFaults): Workers {
  return new Lanes(async (task, call) => {
    const received = structuredClone(call, { transfer: call.buffers });
    await process.wait(random.delayMs(faults.delay));
    if (faults.deaths > 0) {
      faults.deaths--;
      throw new WorkerError('died', task.name, 'its thread exited');
    }
    const reply = execute(task, received);
    return structuredClone(reply, { transfer: reply.buffers });
  });
}
