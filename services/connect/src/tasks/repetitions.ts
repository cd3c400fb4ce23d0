import type { TaskFailure } from './task.ts';

/** What a run has done before it failed. */
export interface RunSummary {
  /** The number of records that it has added to topics. */
  readonly produced: number;
  /** Whether it has stored a new offset. */
  readonly hasAdvanced: boolean;
  /** Whether it has lasted long enough to suggest that its failure is a new one. */
  readonly wasStable: boolean;
}

/** Ends the restarts of a task whose error has another text or comes after other records each time. */
const fruitlessMax = 5;

/** Recognizes the restarts that only write the same records again. A restart that writes nothing does no harm. */
export class Repetitions {
  #last: { readonly message: string; readonly produced: number } | undefined;
  #fruitless = 0;

  /** Notes a permanent failure, and returns whether the task must stay failed. */
  note(
    { error: { message }, isOfRecord = false }: TaskFailure,
    { produced, hasAdvanced, wasStable }: RunSummary,
  ): boolean {
    if (produced === 0) return false;
    const last = this.#last;
    this.#last = { message, produced };
    // A source without offsets never advances, and its rare failures must not add up.
    this.#fruitless = hasAdvanced || (wasStable && !isOfRecord) ? 0 : this.#fruitless + 1;
    const isSamePlace = isOfRecord || (!hasAdvanced && last?.produced === produced);
    return (last?.message === message && isSamePlace) || this.#fruitless >= fruitlessMax;
  }
}
