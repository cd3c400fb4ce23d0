import { type ActiveTask, recordsBetweenClockReads } from '../worker/active-task.ts';
import type { TaskInput } from '../worker/task-input.ts';
import type { ThreadContext } from '../worker/thread-context.ts';

/** How long a lane waits for one record or promise while nothing in the instance is catching up. */
export const waitMaxMs = 30_000;
/** A partition with this lag has a backlog, rather than a fetch in progress. */
const backlogMin = 100;

/** The knowledge that a lane needs about the rest of the instance. */
export interface Surroundings {
  /** Returns the highest timestamp that the lane may process, given the tasks that it does not run. */
  limit(): number;
  /** Returns the lowest timestamp that the instance may still write to an input whose fetched records are processed. */
  upstreamTime(input: TaskInput): number;
  /** Whether a task of the instance is restoring or working through a backlog, so that waiting will come to an end. */
  isCatchingUp(): boolean;
}

/** Processes the records of several tasks in the order of their timestamps, as a task does for its own partitions. */
export class Lane {
  readonly tasks: readonly ActiveTask[];
  /** When the lane last processed records of a backlog. */
  backlogAtMs = Number.NEGATIVE_INFINITY;
  readonly #context: ThreadContext;
  readonly #around: Surroundings;
  readonly #inputs: readonly TaskInput[];
  /** The timestamp of the record that the lane is waiting to process. */
  #held: { readonly timestamp: number; sinceMs: number } | undefined;
  /** Set while the lane has given up waiting. It is the last time at which the lane would have waited. */
  #blockedAtMs: number | undefined;

  constructor(context: ThreadContext, tasks: readonly ActiveTask[], around: Surroundings) {
    this.tasks = tasks;
    this.#context = context;
    this.#around = around;
    this.#inputs = tasks.flatMap(({ inputs }) => inputs);
  }

  /** False while the tasks run independently, because the lane has waited too long. */
  get isOrdered(): boolean {
    return this.#blockedAtMs === undefined;
  }

  /** The lowest timestamp that the lane may still process. */
  get nextTimestamp(): number {
    const unfetched = (input: TaskInput): number =>
      input.lag === 0 ? this.#around.upstreamTime(input) : Number.NEGATIVE_INFINITY;
    return Math.min(
      this.#earliest()?.task.nextTimestamp ?? Number.POSITIVE_INFINITY,
      ...this.#inputs.filter(({ isEmpty }) => isEmpty).map(unfetched),
    );
  }

  /** Processes records for approximately this long at most. Returns the number of records that it started. */
  takeTurn(turnMs: number): number {
    const { clock } = this.#context.runtime;
    const startMs = clock.monotonicMs();
    if (!this.isOrdered) return this.#takeSeparateTurns(startMs, turnMs);
    const counts = new Map(this.tasks.filter((active) => active.beginTurn(startMs)).map((active) => [active, 0]));
    const count = this.#process(counts, startMs, turnMs);
    const endMs = clock.monotonicMs();
    for (const active of this.tasks) active.endTurn(counts.get(active) ?? 0, (endMs - startMs) / count);
    const isAwaitingBacklog = (): boolean => this.#inputs.some(({ isEmpty, lag = 0 }) => isEmpty && lag >= backlogMin);
    if (count > 0 && (endMs - startMs >= turnMs || isAwaitingBacklog())) this.backlogAtMs = endMs;
    this.#watch(endMs);
    return count;
  }

  /** `counts` has an entry for each task that may start records. */
  #process(counts: Map<ActiveTask, number>, startMs: number, turnMs: number): number {
    const { clock } = this.#context.runtime;
    let { limit, ifEmpty } = this.#limits(startMs);
    let count = 0;
    for (let next = this.#earliest(); next !== undefined; next = this.#earliest()) {
      const [timestamp, own] = [next.task.nextTimestamp as number, counts.get(next)];
      if (timestamp > limit || own === undefined || !next.processNext()) break;
      counts.set(next, own + 1);
      if (this.#held !== undefined && timestamp >= this.#held.timestamp) this.#held = undefined;
      for (const input of next.inputs) if (input.isEmpty) limit = Math.min(limit, ifEmpty.get(input) as number);
      if (count++ % recordsBetweenClockReads === 0 && clock.monotonicMs() - startMs >= turnMs) break;
    }
    return count;
  }

  /** Returns the highest timestamp that may be processed now, and the limit that each input sets when it is empty. */
  #limits(nowMs: number): { limit: number; readonly ifEmpty: ReadonlyMap<TaskInput, number> } {
    const ifEmpty = new Map<TaskInput, number>();
    if (this.#inputs.every(({ isEmpty }) => isEmpty)) {
      for (const input of this.#inputs) input.rest();
      return { limit: Number.POSITIVE_INFINITY, ifEmpty };
    }
    let limit = this.#around.limit();
    for (const input of this.#inputs) {
      const own = input.expectsRecords(nowMs) ? Number.NEGATIVE_INFINITY : this.#around.upstreamTime(input);
      ifEmpty.set(input, own);
      if (input.isEmpty) limit = Math.min(limit, own);
    }
    return { limit, ifEmpty };
  }

  #earliest(): ActiveTask | undefined {
    let earliest: ActiveTask | undefined;
    let lowest = Number.POSITIVE_INFINITY;
    for (const active of this.tasks) {
      const timestamp = active.task.nextTimestamp;
      if (timestamp === undefined || timestamp >= lowest) continue;
      earliest = active;
      lowest = timestamp;
    }
    return earliest;
  }

  /** An offline partition or a promise that never settles must not stop the other tasks for long. */
  #watch(nowMs: number): void {
    const { logger, settings } = this.#context;
    const timestamp = this.#earliest()?.task.nextTimestamp;
    if (timestamp === undefined) this.#held = undefined;
    else this.#held ??= { timestamp, sinceMs: nowMs };
    if (this.#held !== undefined && this.#around.isCatchingUp()) this.#held.sinceMs = nowMs;
    const isOverdue = this.#held !== undefined && nowMs - this.#held.sinceMs >= waitMaxMs + settings.maxTaskIdle;
    if (!isOverdue && !this.#hasSlowPromise()) return;
    this.#held = undefined;
    this.#blockedAtMs = nowMs;
    const fields = {
      taskIds: this.tasks.map(({ id }) => id),
      unfetched: this.#inputs.flatMap(({ isEmpty, lag, place }) =>
        isEmpty && lag !== 0 ? `${place.topic}-${place.partition}` : [],
      ),
    };
    logger.warn(fields, 'the tasks have waited too long for earlier records: continuing without timestamp order');
  }

  #takeSeparateTurns(nowMs: number, turnMs: number): number {
    const { limit } = this.#limits(nowMs);
    const isAhead = this.tasks.some(({ task }) => (task.nextTimestamp ?? Number.NEGATIVE_INFINITY) > limit);
    if (isAhead || this.#hasSlowPromise()) this.#blockedAtMs = nowMs;
    else if (nowMs - (this.#blockedAtMs as number) >= waitMaxMs) this.#blockedAtMs = undefined;
    return this.tasks.reduce((count, active) => count + active.takeTurn(turnMs / this.tasks.length), 0);
  }

  #hasSlowPromise(): boolean {
    return this.tasks.some(({ awaitingMs }) => awaitingMs >= waitMaxMs);
  }
}
