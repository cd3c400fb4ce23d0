import type { DecodeBudget } from '@naru/record';
import { TaskMemory } from '@naru/runtime';
import type { CheckStep } from './validation-queue.ts';

/** The number of batches that are with the threads at the same time. */
const slotsCount = 4;
/** A slot does not keep more memory than this between two batches. */
const slotBytesMax = 2 * 1024 * 1024;

/** A buffer, and the end of the queue of the batches that wait for it. */
interface Slot {
  memory: TaskMemory;
  last: Promise<unknown>;
}

/** The buffers in which produced batches travel to the worker threads. They bound the memory of that work. */
export class ThreadSlots {
  readonly #slots: Slot[] = [];
  /** The batches of a request use one slot in turn, so that each one sees what the earlier ones have spent. */
  readonly #slotOfRequest = new WeakMap<DecodeBudget, Slot>();

  /** Calls `work` when the slot of the request is free, and returns its result or throws its error. */
  *use<Result>(budget: DecodeBudget, work: (memory: TaskMemory) => Promise<Result>): Generator<CheckStep, Result> {
    const slot = this.#slotOf(budget);
    let outcome: PromiseSettledResult<Result> | undefined;
    const done = slot.last.then(async () => {
      [outcome] = await Promise.allSettled([work(slot.memory)]);
      if (slot.memory.bytes.length > slotBytesMax) slot.memory = new TaskMemory();
    });
    slot.last = done;
    yield done;
    if (outcome?.status !== 'fulfilled') throw outcome?.reason;
    return outcome.value;
  }

  /** Requests take the slots in rotation. */
  #slotOf(budget: DecodeBudget): Slot {
    let slot = this.#slotOfRequest.get(budget);
    if (slot !== undefined) return slot;
    if (this.#slots.length < slotsCount) slot = { memory: new TaskMemory(), last: Promise.resolve() };
    else slot = this.#slots.shift() as Slot;
    this.#slots.push(slot);
    this.#slotOfRequest.set(budget, slot);
    return slot;
  }
}
