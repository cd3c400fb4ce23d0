import { SeededRandom } from '@naru/runtime/simulated';
import type { FuzzTarget } from '../target.ts';
import type { Coverage } from './coverage.ts';
import { Judge } from './judge.ts';
import { Mutator } from './mutator.ts';

/** The amount that a client may send before it authenticates. */
const bytesMaxDefault = 65_536;
/** Longer inputs are tested but not mutated further, because each mutation would be slow. */
const keptBytesMax = 2_048;
const latestCount = 20;
const shrinkRunsMax = 2_000;
/** Most inputs are rejected with an error, and capturing its stack trace costs more than the decoder does. */
const stackLines = { search: 2, report: 20 } as const;

export interface Finding {
  readonly input: Buffer;
  readonly fault: string;
}

/** An input that increased coverage. */
interface Kept {
  readonly input: Buffer;
  /** The input reached code that no earlier input had reached. */
  readonly isFurther: boolean;
}

/**
 * Searches for an input that causes a decoder to break a rule. Mutates inputs at random and continues with those that
 * reach new code. The same seed produces the same inputs.
 */
export class Search {
  readonly #coverage: Coverage;
  readonly #judge: Judge;
  readonly #mutator: Mutator;
  readonly #random: SeededRandom;
  readonly #onInput: (input: Buffer) => void;
  readonly #kept: Kept[] = [];
  runs = 0;
  accepted = 0;

  /** `onInput` is called before each input, in case the decoder never returns. */
  constructor(
    target: FuzzTarget,
    coverage: Coverage,
    seed: number,
    isTimed: boolean,
    onInput: (input: Buffer) => void,
  ) {
    this.#coverage = coverage;
    this.#judge = new Judge(target, isTimed);
    this.#random = new SeededRandom(String(seed));
    this.#mutator = new Mutator(this.#random.fork('mutator'), target.bytesMax ?? bytesMaxDefault);
    this.#onInput = onInput;
    coverage.reset();
    Error.stackTraceLimit = stackLines.search;
  }

  /** Inputs that reached code that no earlier input had reached. */
  get furtherInputs(): readonly Buffer[] {
    return this.#kept.filter(({ isFurther }) => isFurther).map(({ input }) => input);
  }

  /** Tries one generated input. */
  step(): Promise<Finding | undefined> {
    return this.try(this.#mutator.mutate(this.#pick(), this.#pick()));
  }

  /** A seed is always mutated later, because it may differ from the others only in the code of a library. */
  async try(input: Buffer, isSeed = false): Promise<Finding | undefined> {
    this.#onInput(input);
    this.runs++;
    const { isAccepted, fault } = await this.#judge.judge(input);
    const regions = this.#coverage.finish();
    if (fault !== undefined) return this.#reported(await this.#shrink(input, fault), fault);
    if (isAccepted) this.accepted++;
    if (regions === undefined && !isSeed) return undefined;
    for (const literal of regions?.flatMap(({ literals }) => literals) ?? []) this.#mutator.learn(literal);
    if (input.length <= keptBytesMax || isSeed) this.#kept.push({ input, isFurther: Boolean(regions?.length) });
    return undefined;
  }

  /** Picks the shorter of two inputs, because it runs faster and a mutation affects it more. */
  #pick(): Buffer {
    const [one, other] = [this.#any(), this.#any()];
    return one.length < other.length ? one : other;
  }

  /** Picks one of the most recent inputs half of the time, because they reach the deepest code. */
  #any(): Buffer {
    const count = this.#kept.length;
    if (count === 0) return Buffer.alloc(0);
    const latest = this.#random.chance(0.5) ? Math.min(count, latestCount) : count;
    return (this.#kept[count - 1 - this.#random.nextInt(latest)] as Kept).input;
  }

  async #reported(input: Buffer, fault: string): Promise<Finding> {
    Error.stackTraceLimit = stackLines.report;
    return { input, fault: (await this.#judge.judge(input)).fault ?? fault };
  }

  /** Removes parts of the input as long as the fault stays the same. */
  async #shrink(input: Buffer, fault: string): Promise<Buffer> {
    // A slow input would take many minutes to shrink, and would end just above the limit, where it fails only at times.
    if (/^takes \d+ ms$/.test(fault)) return input;
    let smallest = input;
    let runs = 0;
    for (let size = smallest.length >> 1; size > 0; size >>= 1) {
      for (let at = 0; at < smallest.length && runs < shrinkRunsMax; runs++) {
        const shorter = Buffer.concat([smallest.subarray(0, at), smallest.subarray(at + size)]);
        this.#onInput(shorter);
        const judged = await this.#judge.judge(shorter);
        if (judged.fault !== undefined && kindOf(judged.fault) === kindOf(fault)) smallest = shorter;
        else at += size;
      }
    }
    return smallest;
  }
}

/** The fault without the numbers and names that depend on the input. */
function kindOf(fault: string): string {
  const place = /\n\s+at .*/.exec(fault)?.[0] ?? '';
  return fault.replace(/[^A-Za-z ].*/s, '') + place;
}
