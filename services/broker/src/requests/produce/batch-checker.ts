import { type BatchHeader, type DecodeBudget, elementBytes } from '@naru/record';
import type { Workers } from '@naru/runtime';
import { checkBatch, checkBatchTask, isTooLarge, type RecordRules, tooLarge, type Verdict } from './record-check.ts';
import { ThreadSlots } from './thread-slots.ts';
import type { CheckStep } from './validation-queue.ts';

/** Decoding this much takes less than a millisecond, so a hand-over to a thread would gain little. */
const inlineBytesMax = 256 * 1024;
/** A larger compressed batch is likely to exceed `inlineBytesMax`, so it is not tried on the event loop. */
const inlineCompressedBytesMax = 32 * 1024;

/** Checks the records of produced batches: cheap batches on the event loop, and all others on a worker thread. */
export class BatchChecker {
  readonly #workers: Workers;
  readonly #slots = new ThreadSlots();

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
    return yield* this.#slots.use(budget, async (memory) => {
      if (budget.isSpent) return requestTooLarge(budget); // Other batches were decoded while this one waited.
      memory.reserve(batch.length).set(batch);
      const checked = await this.#workers.run(checkBatchTask, { ...rules, decodedBytesMax }, { memory: [memory] });
      budget.spentBytes += checked.decodedBytes;
      return checked.verdict;
    });
  }
}

function requestTooLarge({ totalBytesMax }: DecodeBudget): Verdict {
  return tooLarge('The batches of the request exceed request.max.decoded.bytes', totalBytesMax);
}
