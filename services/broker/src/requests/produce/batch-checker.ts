import { type BatchHeader, type DecodeBudget, elementBytes } from '@naru/record';
import { TaskMemory, type Workers } from '@naru/runtime';
import { checkBatch, checkBatchTask, isTooLarge, type RecordRules, tooLarge, type Verdict } from './record-check.ts';
import type { CheckStep } from './validation-queue.ts';

/** Decoding this much takes less than a millisecond, so a hand-over to a thread would gain little. */
const inlineBytesMax = 256 * 1024;
/** A larger compressed batch is likely to exceed `inlineBytesMax`, so it is not tried on the event loop. */
const inlineCompressedBytesMax = 32 * 1024;
/** The number of batches that are with the threads at the same time. */
const slotsCount = 4;
/** A slot does not keep more memory than this between two checks. */
const slotBytesMax = 2 * 1024 * 1024;

/** A buffer, and the end of the queue of the checks that wait for it. */
interface Slot {
  memory: TaskMemory;
  last: Promise<unknown>;
}

/** Checks the records of produced batches: cheap batches on the event loop, and all others on a worker thread. */
export class BatchChecker {
  readonly #workers: Workers;
  readonly #slots: Slot[] = [];
  /** The batches of a request use one slot in turn, so that each one sees what the earlier ones have spent. */
  readonly #slotOfRequest = new WeakMap<DecodeBudget, Slot>();

  constructor(workers: Workers) {
    this.#workers = workers;
  }

  /** `budget` belongs to the request, and `batch` must stay valid until the check is done. Throws `WorkerError`. */
  *check(
    batch: Uint8Array,
    header: BatchHeader,
    rules: RecordRules,
    budget: DecodeBudget,
  ): Generator<CheckStep, Verdict> {
    yield 0;
    if (budget.isSpent) return requestTooLarge(budget);
    const decodedBytesMax = budget.limitFor(batch.length);
    const isCompressed = header.compression !== 'none';
    const isSmall = !isCompressed || batch.length <= inlineCompressedBytesMax;
    if (isSmall && header.recordsCount * elementBytes <= inlineBytesMax) {
      const limit = Math.min(decodedBytesMax, inlineBytesMax + (isCompressed ? 0 : batch.length));
      const checked = checkBatch(batch, { ...rules, decodedBytesMax: limit });
      const isFinal = !isTooLarge(checked.verdict) || limit === decodedBytesMax;
      if (isFinal) budget.spentBytes += checked.decodedBytes;
      yield checked.decodedBytes;
      if (isFinal) return checked.verdict;
    }
    const slot = this.#slotOf(budget);
    let result: () => Verdict = () => requestTooLarge(budget);
    const done = slot.last.then(async () => {
      if (budget.isSpent) return;
      try {
        slot.memory.reserve(batch.length).set(batch);
        const input = { ...rules, decodedBytesMax };
        const checked = await this.#workers.run(checkBatchTask, input, { memory: [slot.memory] });
        budget.spentBytes += checked.decodedBytes;
        result = () => checked.verdict;
      } catch (error) {
        result = () => {
          throw error;
        };
      }
      if (slot.memory.bytes.length > slotBytesMax) slot.memory = new TaskMemory();
    });
    slot.last = done;
    yield done;
    return result();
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

function requestTooLarge({ totalBytesMax }: DecodeBudget): Verdict {
  return tooLarge('The batches of the request exceed request.max.decoded.bytes', totalBytesMax);
}
