import type { Admin, TopicPartition } from '@naru/client';
import { type TaskGroup, taskGroups } from '../application/plan.ts';
import type { Membership } from '../assignment/member.ts';
import { type PlannedTask, planTasks } from '../assignment/task-layout.ts';
import { partitionCounts } from '../assignment/topics.ts';
import type { ActiveTask } from '../worker/active-task.ts';
import type { ThreadContext } from '../worker/thread-context.ts';

const limit = { timeoutMs: 5_000 };
/** A pattern needs the metadata of all topics, so the pause between two lookups grows with the cluster. */
const lookupMs = { min: 100, perPartition: 0.1, afterProblem: 500 };
/** The pause is this many times as long while no record waits. */
const idleFactor = 20;
/** The pause doubles, because members that disagree about the topics would otherwise rebalance continuously. */
const rebalanceMs = { min: 1_000, max: 300_000 };

/** The topics that the application reads, as of one lookup. */
export interface Layout {
  readonly groups: readonly TaskGroup[];
  readonly counts: ReadonlyMap<string, number>;
  readonly tasks: readonly PlannedTask[];
}

export interface WatchParts {
  readonly admin: Admin;
  readonly membership: Membership;
  readonly wake: () => void;
}

/** Finds new and deleted input partitions before their records can become late, and has the group assign them. */
export class InputWatch {
  /** The partitions that had no owner when the group was last checked. */
  unassigned: readonly TopicPartition[] = [];
  /** Set if the last lookup has failed. */
  error: Error | undefined;
  pauseMs = lookupMs.min;
  readonly #context: ThreadContext;
  readonly #parts: WatchParts;
  readonly #named: readonly TaskGroup[];
  #running: readonly ActiveTask[] = [];
  #known: (Layout & { readonly key: string }) | undefined;
  #lookedAtMs = Number.NEGATIVE_INFINITY;
  #lookupsCount = 0;
  /** The layout that the group is known to have assigned. */
  #assigned: Layout | undefined;
  /** Infinite during the request. */
  #checkAtMs = 0;
  #rebalancesCount = 0;

  constructor(context: ThreadContext, parts: WatchParts) {
    this.#context = context;
    this.#parts = parts;
    this.#named = taskGroups(context.topology, context.settings.applicationId);
  }

  /** Starts the requests that are due. */
  poll(running: readonly ActiveTask[]): void {
    const nowMs = this.#nowMs();
    this.#running = running;
    const isAwaited = running.some(({ gate }) => gate?.obstacle?.cause === 'topics');
    const isDue = nowMs - this.#lookedAtMs >= this.pauseMs * (isAwaited ? 1 : idleFactor);
    // A failure is reported through `error`.
    if (isDue && this.#lookupsCount === 0) this.lookUp().then(this.#parts.wake, () => {});
    if (this.#known !== undefined && this.#known !== this.#assigned && nowMs >= this.#checkAtMs)
      void this.#checkOwners(this.#known);
  }

  /** Call this while records wait for long, because a leader with outdated metadata may have omitted a partition. */
  recheckOwners(): void {
    this.#assigned = undefined;
  }

  /** Returns a layout that includes every partition that existed at the time of the call. */
  async lookUp(): Promise<Layout> {
    const gated = this.#running.flatMap(({ id, gate }) => (gate ? [{ id, gate, ends: gate.ends() }] : []));
    this.#lookedAtMs = this.#nowMs();
    this.#lookupsCount++;
    try {
      const layout = this.#layoutOf(await this.#counts());
      const planned = new Map(layout.tasks.map(({ id, partitions }) => [id, partitions]));
      for (const { id, gate, ends } of gated)
        if ((planned.get(id) ?? []).every(({ topic }) => ends.has(topic))) gate.confirm(ends);
      this.error = undefined;
      return layout;
    } catch (error) {
      this.error = error as Error;
      this.pauseMs = Math.max(this.pauseMs, lookupMs.afterProblem);
      throw error;
    } finally {
      this.#lookupsCount--;
    }
  }

  get #hasPatterns(): boolean {
    return this.#named.some(({ patterns }) => patterns.length > 0);
  }

  async #counts(): Promise<Map<string, number>> {
    const { admin } = this.#parts;
    const named = this.#named.flatMap(({ topics }) => topics);
    const counts = this.#hasPatterns ? await allCounts(admin, named) : await partitionCounts(admin, named, limit);
    const total = [...counts.values()].reduce((sum, count) => sum + count, 0);
    this.pauseMs = Math.max(lookupMs.min, total * lookupMs.perPartition);
    return counts;
  }

  #layoutOf(counts: ReadonlyMap<string, number>): Layout {
    const { topology, settings } = this.#context;
    const groups = this.#hasPatterns ? taskGroups(topology, settings.applicationId, counts.keys()) : this.#named;
    const key = groups.flatMap(({ topics }) => topics.map((topic) => `${topic} ${counts.get(topic)}`)).join();
    if (this.#known?.key === key) return this.#known;
    this.#rebalancesCount = 0;
    this.#known = { key, groups, counts, tasks: planTasks(groups, counts) };
    return this.#known;
  }

  async #checkOwners(layout: Layout): Promise<void> {
    const { membership } = this.#parts;
    this.#checkAtMs = Number.POSITIVE_INFINITY;
    const partitions = layout.tasks.flatMap((task) => task.partitions);
    const found = await membership.compareAssignment(partitions).catch(() => undefined);
    let pauseMs = rebalanceMs.min;
    if (found !== undefined && layout === this.#known) {
      this.unassigned = found.unassigned;
      if (found.unassigned.length + found.deleted.length === 0) [this.#assigned, this.#rebalancesCount] = [layout, 0];
      else {
        membership.rebalance('the input topics have changed');
        pauseMs = Math.min(rebalanceMs.max, rebalanceMs.min * 2 ** this.#rebalancesCount++);
      }
    }
    this.#checkAtMs = this.#nowMs() + pauseMs;
  }

  #nowMs(): number {
    return this.#context.runtime.clock.monotonicMs();
  }
}

/** No pattern matches the brokers' internal topics, so these count only if they are `named`. */
async function allCounts(admin: Admin, named: readonly string[]): Promise<Map<string, number>> {
  const counts = new Map<string, number>();
  for (const topic of await admin.describeTopics(undefined, limit).settled())
    if ('partitions' in topic && (!topic.internal || named.includes(topic.name)))
      counts.set(topic.name, topic.partitions.length);
  return counts;
}
