import type { ProcessorContext } from '../topology/processor.ts';

/**
 * A time of an operator that only goes forward. It is committed with the offsets, so a restart or a move of the task
 * does not open closed windows again.
 */
export class KeptTime {
  readonly #context: ProcessorContext<never, never>;
  readonly #name: string;
  #value: number | undefined;

  constructor(context: ProcessorContext<never, never>, name: string) {
    this.#context = context;
    this.#name = name;
  }

  /** -1 in the beginning. Not to be read before the first record: the task may not have its offsets until then. */
  get value(): number {
    this.#value ??= this.#context.metadata.get(this.#name) ?? -1;
    return this.#value;
  }

  /** Returns the time afterwards. */
  advance(time: number): number {
    if (time <= this.value) return this.value;
    this.#value = time;
    this.#context.metadata.set(this.#name, time);
    return time;
  }
}
