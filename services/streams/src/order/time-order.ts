import type { Admin } from '@naru/client';
import { sleep } from '@naru/runtime';
import type { Membership } from '../assignment/member.ts';
import type { ActiveTask } from '../worker/active-task.ts';
import type { Problem, ThreadContext } from '../worker/thread-context.ts';
import type { OrderPlan } from './order-plan.ts';
import { ProgressLookup } from './progress-lookup.ts';
import { Watermarks } from './watermarks.ts';

/** The pause between two lookups grows with the partitions, so that a thread's load on the brokers does not. */
const lookupMs = { min: 100, perPartition: 0.25, afterProblem: 500 };
const membersMs = 5_000;
const stuckMs = 10_000;
/** The merged inputs of a thread share this memory for each of `bufferedRecordsPerPartition`, 64 MB by default. */
const bytesPerBufferedRecord = 64_000;
/** With a smaller share, an input would discard most of each fetch. */
const sharesMax = 32;

const mixedGroup: Problem = {
  reason:
    "records may become late in repartition topics, because an instance runs a release before 0.6.0 or has 'maxTaskIdle' " +
    '-1. Tasks wait for each other again when it has left the group',
};

export interface OrderParts {
  readonly plan: OrderPlan;
  readonly admin: Admin;
  readonly membership: Membership;
  readonly wake: () => void;
}

/**
 * Supplies the merged inputs of a thread with watermarks. Without them, a task that runs ahead of another, in a backlog
 * or after a crash, would close the windows that the records of the other belong to.
 */
export class TimeOrder {
  readonly #context: ThreadContext;
  readonly #parts: OrderParts;
  readonly #lookup: ProgressLookup;
  /** A record must pass each of these. The wait for empty partitions trusts discarded records, so it is not enough. */
  readonly #watermarks: readonly Watermarks[];
  readonly #isEnabled: boolean;
  #isMixed = false;
  #waits: readonly Problem[] = [];
  /** Both are infinite during their request. */
  #lookupAtMs = 0;
  #membersAtMs = 0;
  #failingSinceMs: number | undefined;

  constructor(context: ThreadContext, parts: OrderParts) {
    const { maxTaskIdle, isExactlyOnce, commitInterval } = context.settings;
    this.#context = context;
    this.#parts = parts;
    this.#lookup = new ProgressLookup(context, parts.admin, parts.plan);
    const writerStuckMs = Math.max(stuckMs, isExactlyOnce ? 4 * commitInterval : 0);
    const waitsMs = maxTaskIdle > 0 ? [maxTaskIdle, 0] : [0];
    this.#watermarks = waitsMs.map((idleMs) => new Watermarks(parts.plan, idleMs, writerStuckMs));
    this.#isEnabled = parts.plan.size > 0 && maxTaskIdle >= 0;
  }

  get problems(): readonly Problem[] {
    return this.#isMixed ? [mixedGroup] : this.#waits;
  }

  onAssigned(): void {
    this.#lookup.forgetWriters();
    void this.#checkMembers();
  }

  /** Call this between a poll and the turns of the tasks. */
  async prepare(running: readonly ActiveTask[]): Promise<void> {
    if (this.#parts.plan.size === 0) return;
    const readers = running.filter(({ mergedInputs }) => mergedInputs.length > 0);
    for (const { mergedInputs } of readers) for (const input of mergedInputs) await input.advance();
    if (this.#nowMs() >= this.#membersAtMs) void this.#checkMembers();
    const hasRecords = readers.some(({ inputs }) => inputs.some(({ length }) => length > 0));
    if (!this.#isEnabled || this.#isMixed || !hasRecords) this.#waits = [];
    else if (this.#nowMs() >= this.#lookupAtMs) void this.#observe(readers);
  }

  /** Call this before the tasks receive the records of a poll. */
  configure(running: readonly ActiveTask[]): void {
    const shares = Math.min(
      sharesMax,
      running.reduce((count, { mergedInputs }) => count + mergedInputs.length, 0),
    );
    const bytesMax = (this.#context.settings.bufferedRecordsPerPartition * bytesPerBufferedRecord) / shares;
    const isWaiting = this.#isEnabled && !this.#isMixed;
    // A store that is restored from its input must contain exactly the records before the committed offset.
    for (const { mergedInputs, changelogs } of running)
      for (const input of mergedInputs)
        input.configure({ isWaiting, isSorting: !changelogs.has(input.place.topic), bytesMax });
  }

  /**
   * An earlier release resumes at the committed offset, and would repeat the processed records after it. Tasks that
   * may move to such a member therefore process the records that they hold first, for up to `waitMs`.
   */
  async handOver(leaving: readonly ActiveTask[], waitMs: number): Promise<void> {
    const holding = () => leaving.filter(({ mergedInputs }) => mergedInputs.some(({ length }) => length > 0));
    if (holding().length > 0) await this.#checkMembers();
    if (!this.#isMixed) return;
    this.configure(leaving);
    for (const deadlineMs = this.#nowMs() + waitMs; holding().length > 0 && this.#nowMs() < deadlineMs; ) {
      for (const active of holding()) active.processBuffered(10);
      await sleep(this.#context.runtime.timers, 1);
    }
    for (const { id: taskId, mergedInputs } of holding())
      for (const input of mergedInputs) {
        const { offset, cuts = [] } = await input.checkpoint();
        if (cuts.length === 0) continue;
        const fields = { taskId, ...input.place, offset: Number(offset) };
        this.#context.logger.warn(
          fields,
          'if an earlier release takes over this task, it repeats records after the offset',
        );
      }
  }

  async #checkMembers(): Promise<void> {
    if (!this.#isEnabled) return;
    this.#membersAtMs = Number.POSITIVE_INFINITY;
    const isMixed = await this.#parts.membership.isMixed().catch(() => this.#isMixed);
    if (isMixed && !this.#isMixed) this.#context.logger.warn({}, mixedGroup.reason);
    this.#isMixed = isMixed;
    this.#membersAtMs = this.#nowMs() + membersMs;
  }

  async #observe(readers: readonly ActiveTask[]): Promise<void> {
    const startMs = this.#nowMs();
    let pauseMs = lookupMs.afterProblem;
    this.#lookupAtMs = Number.POSITIVE_INFINITY;
    try {
      const seen = await this.#lookup.observe(readers.flatMap(({ inputs }) => inputs.map(({ place }) => place)));
      const watermarks = this.#watermarks.map((one) => one.observe(this.#lookup.writers, seen));
      for (const input of readers.flatMap(({ mergedInputs }) => mergedInputs))
        input.observe(
          seen.ends.get(input.name)!,
          watermarks.map((byTopic) => byTopic.get(input.place.topic)!),
        );
      this.#failingSinceMs = undefined;
      this.#setWaits(Array.from(this.#watermarks[0]!.stuckTasks, stuckWriter));
      pauseMs = Math.max(this.#waits.length > 0 ? pauseMs : lookupMs.min, seen.ends.size * lookupMs.perPartition);
      this.#parts.wake();
    } catch (error) {
      this.#lookup.forgetWriters();
      this.#failingSinceMs ??= startMs;
      const reason = `records are waiting, because the progress of upstream tasks is unknown: ${(error as Error).message}`;
      if (this.#nowMs() - this.#failingSinceMs >= stuckMs) this.#setWaits([{ reason }]);
    }
    this.#lookupAtMs = startMs + pauseMs;
  }

  #setWaits(waits: readonly Problem[]): void {
    for (const { taskId, reason } of waits)
      if (!this.#waits.some((one) => one.taskId === taskId)) this.#context.logger.warn({ taskId }, reason);
    this.#waits = waits;
  }

  #nowMs(): number {
    return this.#context.runtime.clock.monotonicMs();
  }
}

function stuckWriter(taskId: string): Problem {
  const causes = 'Its instance may be down, restoring its stores or waiting for a promise';
  return {
    taskId,
    reason: `records are waiting for task ${taskId}, which has input but commits none of it. ${causes}`,
  };
}
