import { parseShard, positiveNumber, type Values } from '../../tests/harness/command-line.ts';
import { type TestResult, writeReport } from '../../tests/harness/report.ts';
import { hashOf } from './code-hash.ts';
import type { Check, CheckRecord } from './record.ts';

/** The options that all sweeps have. */
export const portionOptions = {
  minutes: { type: 'string' },
  shard: { type: 'string' },
  resume: { type: 'boolean' },
} as const;

export const portionUsage = `   --minutes 10       start no new check after this time
   --shard 2/4        run only the second of four parts
   --resume           skip the checks that the current code has already passed (npm run checks)`;

/** The part of a sweep that one command runs. */
export interface Portion {
  readonly limitMs: number;
  readonly shard: readonly [number: number, count: number];
  readonly resumes: boolean;
}

/** Throws a UsageError if the options are invalid. */
export function portionOf({ minutes, shard, resume = false }: Values<typeof portionOptions>): Portion {
  const limitMs = minutes === undefined ? Number.POSITIVE_INFINITY : 60_000 * positiveNumber('minutes', minutes);
  return { limitMs, shard: parseShard(shard), resumes: resume };
}

/** Hands out the checks of one portion of a sweep, and records their results. */
export class CheckQueue<Task extends Check> {
  /** The checks that were skipped because they had passed before. */
  readonly resumed: Task[] = [];
  readonly #results: TestResult[] = [];
  readonly #waiting: Iterator<Task, undefined>;
  readonly #record: CheckRecord | undefined;
  readonly #deadlineMs: number;
  #startedCount = 0;

  /** Without a record, no check is skipped and no result is kept. */
  constructor(tasks: Iterable<Task>, { limitMs, shard, resumes }: Portion, record: CheckRecord | undefined) {
    this.#record = record;
    this.#deadlineMs = performance.now() + limitMs;
    this.#waiting = Iterator.from(tasks).filter((task) => {
      if (shardOf(task, shard[1]) !== shard[0]) return false;
      if (!resumes || !record?.hasPassed(task)) return true;
      this.resumed.push(task);
      return false;
    });
  }

  get isOutOfTime(): boolean {
    return performance.now() > this.#deadlineMs;
  }

  /** Returns undefined when there are no more checks, or when the time has run out. */
  next(): Task | undefined {
    const task = this.isOutOfTime ? undefined : this.#waiting.next().value;
    if (task !== undefined) this.#startedCount++;
    return task;
  }

  /** `failure` is the reason why the check failed, or undefined if it passed. */
  finish(task: Task, failure: string | undefined, name = String(task.id)): void {
    this.#record?.add(task, failure === undefined, name);
    const outcome = failure === undefined ? 'passed' : 'failed';
    this.#results.push({ suite: task.suite.name, name, outcome, detail: failure });
  }

  /** Prints the totals and writes the report for CI. Returns false if a check has failed. */
  close(program: string, otherResults: readonly TestResult[] = []): boolean {
    const isComplete = this.#waiting.next().done && this.#startedCount === this.#results.length;
    const results = [...this.#results, ...otherResults];
    const failedCount = results.filter(({ outcome }) => outcome === 'failed').length;
    const count = this.resumed.length;
    console.log(`${program}: ran ${results.length} checks, of which ${failedCount} failed; ${count} had passed before`);
    if (!isComplete) console.log('The sweep is incomplete. Repeat the command with --resume to continue.');
    if (count > 0) results.push({ name: 'the checks that had passed before', outcome: 'passed', count });
    writeReport(program, results);
    return failedCount === 0;
  }
}

/** The position of a check depends on the failures in a machine's record, so it cannot determine the shard. */
function shardOf({ id }: Check, count: number): number {
  return 1 + ((typeof id === 'number' ? id : Number.parseInt(hashOf([id]).slice(0, 8), 16)) % count);
}
