import type { Timers } from '../clock.ts';
import { type Call, callOf, execute, outputOf, type Reply } from './messages.ts';
import { type Lane, laneTasksMax, type RunOptions, type Task, WorkerError, type Workers } from './task.ts';

/** Takes a call to the place where it runs. Rejects with `WorkerError` if the call is lost. */
export type Deliver = (task: Task<unknown, unknown>, call: Call) => Promise<Reply>;

/** The rules that all runtimes share: the limit of each lane, the ownership of memory, and abandoned tasks. */
export class Lanes implements Workers {
  readonly #deliver: Deliver;
  readonly #unfinished: Record<Lane, number> = { request: 0, background: 0 };

  constructor(deliver: Deliver) {
    this.#deliver = deliver;
  }

  async run<Input, Output>(task: Task<Input, Output>, input: Input, options: RunOptions = {}): Promise<Output> {
    const { memory = [], signal } = options;
    const { name, lane } = task;
    signal?.throwIfAborted();
    if (this.#unfinished[lane] >= laneTasksMax) throw new WorkerError('busy', name, 'too many tasks are waiting');
    const delivery = this.#deliver(task, callOf(name, input, memory));
    this.#unfinished[lane]++;
    const reply = await new Promise<Reply>((resolve, reject) => {
      const abandon = (): void => reject(signal?.reason);
      signal?.addEventListener('abort', abandon, { once: true });
      delivery
        .finally(() => {
          this.#unfinished[lane]--;
          signal?.removeEventListener('abort', abandon);
        })
        .then(resolve, reject);
    });
    return outputOf(name, reply, memory) as Output;
  }
}

/** Returns the workers of a runtime. If it has none, each task runs on the event loop, in a turn of its own. */
export function workersOf({ workers, timers }: { readonly workers?: Workers; readonly timers: Timers }): Workers {
  return (
    workers ?? new Lanes((task, call) => new Promise((resolve) => timers.nextTurn(() => resolve(execute(task, call)))))
  );
}
