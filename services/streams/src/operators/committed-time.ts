import type { ProcessorContext } from '../topology/processor.ts';

/**
 * A timestamp of an operator that never decreases. It is committed with the offsets, so a restart or migration of the
 * task does not reopen closed windows.
 */
export class CommittedTime {
  readonly #context: ProcessorContext<never, never>;
  readonly #name: string;
  #value: number | undefined;

  constructor(context: ProcessorContext<never, never>, name: string) {
    this.#context = context;
    this.#name = name;
  }

  /** Initially -1. Do not read it before the first record, because the task may not have its offsets yet. */
  get value(): number {
    this.#value ??= this.#context.metadata.get(this.#name) ?? -1;
    return this.#value;
  }

  /** Returns the new value. */
  advance(time: number): number {
    if (time <= this.value) return this.value;
    this.#value = time;
    this.#context.metadata.set(this.#name, time);
    return time;
  }
}
