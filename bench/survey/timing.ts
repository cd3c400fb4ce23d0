// What every part of the survey reports, and the one way in which it measures.
import { cpuSecondsOf, peakMebibytesOf, resetPeakMemory } from '../usage.ts';

/** What one execution of an operation costs. */
export interface Cost {
  readonly elapsedMs: number;
  /** Of the processes that serve the operation. */
  readonly cpuMs: number;
  /** The peak of their resident memory. */
  readonly memoryMiB: number;
}

/** A value for a small input, for a usual one, and for ten times the usual one. */
export type BySize<Value> = readonly [Value, Value, Value];

export interface Timing {
  readonly operation: string;
  /** What the sizes count, such as `partitions`. An operation whose input has no size leaves it out. */
  readonly input?: string | undefined;
  /** The three sizes, or fewer if the input has no size or a limit. The costs have the same order. */
  readonly sizes: readonly number[];
  readonly naru: readonly Cost[];
  /** The same operation on Kafka or on Java's Streams, if they have it. */
  readonly peer?: readonly Cost[] | undefined;
}

export interface SurveyOptions {
  /** Whether `--cases` selects an operation of this part. */
  readonly isSelected: (operation: string) => boolean;
  readonly withKafka: boolean;
  /** Multiplies the durations of the warm-up and of the measurement. */
  readonly scale: number;
  /** Seeded by `--seed`. All inputs are drawn from it. */
  readonly random: () => number;
}

/**
 * A part takes its operations from a table of the product, and yields each timing as soon as it has it. An operation
 * that fails yields an error that names it, and the part continues.
 */
export type SurveyPart = (options: SurveyOptions) => AsyncIterable<Timing | Error>;

export interface Repetition {
  /** The processes that serve the operation. */
  readonly pids: readonly number[];
  readonly durationMs: number;
  /** Creates what one execution uses up. Its time does not count. */
  readonly prepare?: (() => Promise<unknown>) | undefined;
}

/** Executes an operation for the duration, and at least once. Returns the median time and the mean CPU time. */
export async function repeated(execute: () => Promise<unknown>, repetition: Repetition): Promise<Cost> {
  const { pids, durationMs, prepare } = repetition;
  resetPeakMemory(pids);
  const times: number[] = [];
  const endMs = performance.now() + durationMs;
  let cpuSeconds = -cpuSecondsOf(pids);
  do {
    if (prepare !== undefined) {
      cpuSeconds += cpuSecondsOf(pids);
      await prepare();
      cpuSeconds -= cpuSecondsOf(pids);
    }
    const startMs = performance.now();
    await execute();
    times.push(performance.now() - startMs);
  } while (performance.now() < endMs);
  cpuSeconds += cpuSecondsOf(pids);
  return {
    elapsedMs: times.sort((a, b) => a - b)[times.length >> 1] as number,
    cpuMs: (1_000 * cpuSeconds) / times.length,
    memoryMiB: pids.reduce((sum, pid) => sum + peakMebibytesOf(pid), 0),
  };
}
