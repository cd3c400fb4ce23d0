import v8 from 'node:v8';
import type { FuzzTarget } from '../target.ts';

/** The time limits for one input. A client can repeat its input, whereas a file or a setting is read once. */
const networkMsMax = 100;
const localMsMax = 1_000;
/** The memory limit for one input. */
const memoryBytesMax = 64 * 1_048_576;
/** A slow run counts only if it is reproducible, because the first run may include compilation. */
const slowRunsMin = 3;

export interface Judgement {
  readonly isAccepted: boolean;
  /** A description of the decoder's fault. */
  readonly fault?: string | undefined;
}

/** Measuring memory takes longer than most decoders, so it is measured for only one in this many inputs. */
const measuredEvery = 8;

interface Run extends Judgement {
  readonly ms: number;
  readonly bytes: number;
}

/** Passes one input to the decoder and checks the result, the time and the memory use. */
export class Judge {
  readonly #target: FuzzTarget;
  readonly #msMax: number;
  #runs = 0;

  /** The time depends on the processor, so only exploration judges it. */
  constructor(target: FuzzTarget, isTimed: boolean) {
    this.#msMax = !isTimed ? Number.POSITIVE_INFINITY : target.isLocal ? localMsMax : networkMsMax;
    this.#target = target;
  }

  async judge(input: Buffer): Promise<Judgement> {
    const first = this.#runs++ % measuredEvery === 0 ? await this.#measured(input) : await this.#run(input);
    if (first.fault !== undefined || (first.ms <= networkMsMax && first.bytes <= memoryBytesMax)) return first;
    // A slow run is measured even if its time is acceptable, because it may have used much memory.
    let { ms, bytes } = await this.#measured(input);
    for (let runs = 1; runs < slowRunsMin && (ms > this.#msMax || bytes > memoryBytesMax); runs++) {
      const again = await this.#measured(input);
      [ms, bytes] = [Math.min(ms, again.ms), Math.min(bytes, again.bytes)];
    }
    if (ms > this.#msMax) return { isAccepted: false, fault: `takes ${Math.round(ms)} ms` };
    if (bytes <= memoryBytesMax) return first;
    return { isAccepted: false, fault: `takes ${Math.round(bytes / 1_048_576)} MiB of memory` };
  }

  /** Measures CPU time, which other processes do not affect. */
  async #measured(input: Buffer): Promise<Run> {
    const before = usedBytes();
    const started = process.threadCpuUsage();
    const run = await this.#run(input);
    const { user, system } = process.threadCpuUsage(started);
    return { ...run, ms: (user + system) / 1_000, bytes: usedBytes() - before };
  }

  async #run(input: Buffer): Promise<Run> {
    const startMs = performance.now();
    let judgement: Judgement;
    try {
      const answer = this.#target.check(input);
      judgement = { isAccepted: typeof answer === 'boolean' ? answer : await answer };
    } catch (error) {
      judgement = { isAccepted: false, fault: describe(error) };
    }
    return { ...judgement, ms: performance.now() - startMs, bytes: 0 };
  }
}

/** Includes memory that the next garbage collection will free. */
function usedBytes(): number {
  const { used_heap_size: heap, external_memory: external } = v8.getHeapStatistics();
  return heap + external;
}

function describe(error: unknown): string {
  if (!(error instanceof Error)) return `throws ${String(error)}`;
  return error.stack ?? `${error.name}: ${error.message}`;
}
