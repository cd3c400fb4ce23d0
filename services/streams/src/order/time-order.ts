import { EventLoopShare } from '@naru/client/internal';
import { sleep } from '@naru/runtime';
import type { ActiveTask } from '../worker/active-task.ts';
import { type Problem, type ThreadContext, turnMs } from '../worker/thread-context.ts';
import { InputWatch, type WatchParts } from './input-watch.ts';
import { isTimeSensitive, type OrderPlan } from './order-plan.ts';
import { ProgressLookup } from './progress-lookup.ts';
import { newInput, openTransaction, stuckWriter, unknownState } from './wait-reasons.ts';
import { type Observation, Watermarks } from './watermarks.ts';

/** The pause between two lookups grows with the partitions, so that a thread's load on the brokers does not. */
const lookupMs = { perPartition: 0.25, afterProblem: 500 };
const membersMs = 5_000;
const stuckMs = 10_000;
/** The merged inputs of a thread share this memory for each of `bufferedRecordsPerPartition`, 64 MB by default. */
const bytesPerBufferedRecord = 64_000;
/** With a smaller share, an input would discard most of each fetch. */
const sharesMax = 32;

const mixedGroup: Problem = {
  reason:
    "records may become late in repartition topics, because an instance has 'maxTaskIdle' -1 or another topology. " +
    'Tasks wait for each other again when it has left the group',
};

export interface OrderParts extends WatchParts {
  readonly plan: OrderPlan;
}

/**
 * Supplies the merged inputs of a thread with watermarks. Without them, a task that runs ahead of another, in a backlog
 * or after a crash, would close the windows that the records of the other belong to.
 */
export class TimeOrder {
  readonly #context: ThreadContext;
  readonly #parts: OrderParts;
  readonly #inputs: InputWatch;
  readonly #watchesInputs: boolean;
  readonly #lookup: ProgressLookup;
  /** A record must pass each of these. The wait for empty partitions trusts discarded records, so it is not enough. */
  readonly #watermarks: readonly Watermarks[];
  readonly #isEnabled: boolean;
  #isMixed = false;
  /** Why records wait for the writers of merged topics. */
  #waits: readonly Problem[] = [];
  /** The same, and why records wait for other input of their own tasks. */
  #reported: readonly Problem[] = [];
  /** Both are infinite during their request. */
  #lookupAtMs = 0;
  #membersAtMs = 0;
  #failingSinceMs: number | undefined;

  constructor(context: ThreadContext, parts: OrderParts) {
    const { maxTaskIdle, isExactlyOnce, commitInterval } = context.settings;
    this.#context = context;
    this.#parts = parts;
    this.#inputs = new InputWatch(context, parts);
    this.#watchesInputs = maxTaskIdle >= 0 && isTimeSensitive(context.topology, context.topology.nodes);
    this.#lookup = new ProgressLookup(context, parts.admin, parts.plan, this.#inputs);
    const writerStuckMs = Math.max(stuckMs, isExactlyOnce ? 4 * commitInterval : 0);
    const waitsMs = maxTaskIdle > 0 ? [maxTaskIdle, 0] : [0];
    this.#watermarks = waitsMs.map((idleMs) => new Watermarks(parts.plan, idleMs, writerStuckMs));
    this.#isEnabled = parts.plan.size > 0 && maxTaskIdle >= 0;
  }

  get problems(): readonly Problem[] {
    return this.#isMixed ? [mixedGroup, ...this.#reported] : this.#reported;
  }

  onAssigned(): void {
    void this.#checkMembers();
  }

  /** Call this between a poll and the turns of the tasks. */
  async prepare(running: readonly ActiveTask[]): Promise<void> {
    if (this.#parts.plan.size > 0) await this.#prepareReaders(running);
    if (!this.#watchesInputs) return;
    this.#inputs.poll(running);
    this.#report(running);
  }

  async #prepareReaders(running: readonly ActiveTask[]): Promise<void> {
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
   * A member whose topology merges no topic resumes at the committed offset, and would repeat the processed records
   * after it. Tasks that may move to such a member therefore process the records that they hold first, for up to
   * `waitMs`.
   */
  async handOver(leaving: readonly ActiveTask[], waitMs: number): Promise<void> {
    const holding = () => leaving.filter(({ mergedInputs }) => mergedInputs.some(({ length }) => length > 0));
    if (holding().length > 0) await this.#checkMembers();
    if (!this.#isMixed) return;
    this.configure(leaving);
    const share = EventLoopShare.of(this.#context.runtime);
    for (const deadlineMs = this.#nowMs() + waitMs; holding().length > 0 && this.#nowMs() < deadlineMs; ) {
      await share.turn(turnMs);
      for (const active of holding()) active.processBuffered(share.remainingMs);
      await sleep(this.#context.runtime.timers, 1);
    }
    for (const { id: taskId, mergedInputs } of holding())
      for (const input of mergedInputs) {
        const { offset, cuts = [] } = input.checkpoint();
        if (cuts.length === 0) continue;
        const fields = { taskId, ...input.place, offset: Number(offset) };
        this.#context.logger.warn(
          fields,
          'if an instance with another topology takes over this task, it repeats records after the offset',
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
      this.#waits = await this.#explainStuckTasks(seen);
      pauseMs = Math.max(
        this.#waits.length > 0 ? pauseMs : 0,
        this.#inputs.pauseMs,
        seen.ends.size * lookupMs.perPartition,
      );
      this.#parts.wake();
    } catch (error) {
      this.#failingSinceMs ??= startMs;
      if (this.#nowMs() - this.#failingSinceMs >= stuckMs)
        this.#waits = [unknownState('the progress of upstream tasks', error as Error)];
    }
    this.#lookupAtMs = startMs + pauseMs;
  }

  async #explainStuckTasks(seen: Observation): Promise<Problem[]> {
    const stuck = this.#lookup.writers.filter(({ id }) => this.#watermarks[0]!.stuckTasks.has(id));
    const open = await this.#lookup.atOpenTransactions(stuck, seen);
    return stuck.map(({ id, partitions }) => {
      if (partitions.some((one) => this.#inputs.unassigned.includes(one))) return newInput(id);
      const place = partitions.find((one) => open.includes(one));
      return place === undefined ? stuckWriter(id) : openTransaction(id, place);
    });
  }

  #report(running: readonly ActiveTask[]): void {
    const byTask = new Map(this.#waits.map((problem) => [problem.taskId, problem]));
    const { error } = this.#inputs;
    for (const { id, gate } of running) {
      if (gate?.obstacle === undefined || this.#nowMs() - gate.obstacle.sinceMs < stuckMs) continue;
      const { cause } = gate.obstacle;
      if (cause !== 'topics') byTask.set(id, openTransaction(id, cause.place));
      else if (error === undefined) byTask.set(id, newInput(id));
      else byTask.set(undefined, unknownState('the list of input partitions', error));
    }
    for (const [taskId, { reason }] of byTask)
      if (!this.#reported.some((one) => one.taskId === taskId)) this.#context.logger.warn({ taskId }, reason);
    if (byTask.size > 0) this.#inputs.recheckOwners();
    this.#reported = [...byTask.values()];
  }

  #nowMs(): number {
    return this.#context.runtime.clock.monotonicMs();
  }
}
