import type { Cause } from './step-queue.ts';
import type { TaskHost } from './task-host.ts';

/** After this time without a line, the next dropped record is logged whatever its number is. */
const quietMaxMs = 60_000;

/** Counts and logs the records that the operators of a task drop. */
export class DropLog {
  total = 0;
  readonly #host: TaskHost;
  /** Operator → reason → the number of records, and the time of the last line. */
  readonly #counts = new Map<string, Map<string, { dropped: number; loggedAtMs: number }>>();

  constructor(host: TaskHost) {
    this.#host = host;
  }

  /** Logs the 1st, 2nd, 4th, … record for each operator and reason, so that a backlog does not flood the log. */
  add(operator: string, reason: string, timestamp: number | undefined, cause: Cause | undefined): void {
    this.total++;
    const reasons = this.#counts.get(operator) ?? new Map();
    const count = reasons.get(reason) ?? { dropped: 0, loggedAtMs: 0 };
    // A processor may put the contents of a record into its reason.
    if (reasons.size === 100 && count.dropped === 0) reasons.clear();
    this.#counts.set(operator, reasons.set(reason, count));
    const [dropped, now] = [++count.dropped, this.#host.now()];
    if (!Number.isInteger(Math.log2(dropped)) && now - count.loggedAtMs < quietMaxMs) return;
    count.loggedAtMs = now;
    const { origin, streamTime = -1 } = cause ?? {};
    const source = origin && { topic: origin.topic, partition: origin.partition, offset: String(origin.offset) };
    const latenessMs = timestamp === undefined || timestamp < 0 ? undefined : Math.max(0, streamTime - timestamp);
    const fields = { operator, reason, taskId: this.#host.taskId, ...source, timestamp, latenessMs, dropped };
    this.#host.warn(fields, `dropped a record: ${reason}`);
  }
}
