import type { ProcessorContext } from '../topology/processor.ts';

/** The name in the task's metadata for the stream time of the operator that owns a store. */
export function clockOf(store: string): string {
  return `${store}:time`;
}

/**
 * A timestamp of an operator that never decreases. It is committed with the offsets, so a restart or migration of the
 * task does not reopen closed windows. Operators that use the same name share it.
 */
export class CommittedTime {
  readonly #context: ProcessorContext<never, never>;
  readonly #name: string;

  constructor(context: ProcessorContext<never, never>, name: string) {
    this.#context = context;
    this.#name = name;
  }

  /** Initially -1. Do not read it before the first record, because the task may not have its offsets yet. */
  get value(): number {
    return this.#context.metadata.get(this.#name) ?? -1;
  }

  /** Returns the new value. */
  advance(time: number): number {
    const { value } = this;
    if (time <= value) return value;
    this.#context.metadata.set(this.#name, time);
    return time;
  }
}
