import { positiveNumber } from '../../harness/command-line.ts';
import { type TestResult, writeReport } from '../../harness/report.ts';

/** The time that the option `--minutes` allows. Throws a UsageError if its value is invalid. */
export function limitMsOf(minutes: string | undefined): number {
  return minutes === undefined ? Number.POSITIVE_INFINITY : 60_000 * positiveNumber('minutes', minutes);
}

/** Hands out the tasks of a sweep until its time has run out, and collects their results. */
export class TaskQueue<Task> {
  readonly #results: TestResult[] = [];
  readonly #waiting: Iterator<Task, undefined>;
  readonly #deadlineMs: number;
  #isStarted = false;

  constructor(tasks: Iterable<Task>, limitMs = Number.POSITIVE_INFINITY) {
    this.#waiting = Iterator.from(tasks);
    this.#deadlineMs = performance.now() + limitMs;
  }

  /** Even the shortest sweep starts one task. */
  get isOutOfTime(): boolean {
    return this.#isStarted && performance.now() > this.#deadlineMs;
  }

  /** Returns undefined when there are no more tasks, or when the time has run out. */
  next(): Task | undefined {
    if (this.isOutOfTime) return undefined;
    this.#isStarted = true;
    return this.#waiting.next().value;
  }

  /** `failure` is the reason why the task failed, or undefined if it passed. */
  finish(name: string, failure: string | undefined): void {
    this.#results.push({ name, outcome: failure === undefined ? 'passed' : 'failed', detail: failure });
  }

  /** Prints the totals and writes the report for CI. Returns false if a task has failed. */
  close(program: string): boolean {
    const failedCount = this.#results.filter(({ outcome }) => outcome === 'failed').length;
    const end = this.isOutOfTime ? ', until the time ran out' : '';
    console.log(`${program}: ran ${this.#results.length} checks${end}; ${failedCount} failed`);
    writeReport(program, this.#results);
    return failedCount === 0;
  }
}
