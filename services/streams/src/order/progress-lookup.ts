import type { Admin, TopicPartition } from '@naru/client';
import { taskGroups } from '../application/plan.ts';
import { type PlannedTask, partitionName, planTasks } from '../assignment/task-layout.ts';
import { partitionCounts } from '../assignment/topics.ts';
import type { ThreadContext } from '../worker/thread-context.ts';
import type { OrderPlan } from './order-plan.ts';
import type { Observation } from './watermarks.ts';

const limit = { timeoutMs: 5_000 };

/** Asks the brokers how far the tasks that write merged topics have come. */
export class ProgressLookup {
  /** The tasks of all instances that write merged topics, as of the last observation. */
  writers: readonly PlannedTask[] = [];
  readonly #context: ThreadContext;
  readonly #admin: Admin;
  readonly #plan: OrderPlan;
  /** The number of committed offsets when `writers` was looked up. A new task changes it. */
  #offsetCount: number | undefined;

  constructor(context: ThreadContext, admin: Admin, plan: OrderPlan) {
    this.#context = context;
    this.#admin = admin;
    this.#plan = plan;
  }

  /** Call this if topics or partitions may have changed. */
  forgetWriters(): void {
    this.#offsetCount = undefined;
  }

  /** `own` are the partitions of this thread's tasks that read a merged topic. */
  async observe(own: readonly TopicPartition[]): Promise<Observation> {
    const { settings, runtime } = this.#context;
    const offsets = await this.#admin.listGroupOffsets(settings.applicationId, limit);
    if (offsets.length !== this.#offsetCount) {
      this.#offsetCount = offsets.length;
      this.writers = await this.#findWriters();
    }
    const atMs = runtime.clock.monotonicMs();
    const ends = await this.#endsOf([...own, ...this.writers.flatMap(({ partitions }) => partitions)]);
    const ownEnds = new Map(own.map(partitionName).map((name) => [name, ends.get(name)!]));
    return { atMs, committed: new Map(offsets.map((one) => [partitionName(one), one])), ends, ownEnds };
  }

  async #findWriters(): Promise<PlannedTask[]> {
    const { topology, settings } = this.#context;
    const ids = [...this.#plan.values()].flatMap(({ writers }) => writers);
    const groupsOf = (known: readonly string[]) =>
      taskGroups(topology, settings.applicationId, known).filter(({ id }) => ids.includes(id));
    const named = groupsOf([]);
    const listed = named.some(({ patterns }) => patterns.length > 0) ? await this.#admin.listTopics(limit) : [];
    const groups = groupsOf(listed.map(({ name }) => name));
    const wanted = groups.flatMap(({ topics }) => topics);
    const counts = await partitionCounts(this.#admin, wanted);
    // A broker may not know a new topic yet, and a writer that is overlooked would not be awaited.
    const missing = wanted.find((topic) => !counts.has(topic));
    if (missing !== undefined) throw new RangeError(`the topic ${missing} does not exist`);
    return planTasks(groups, counts);
  }

  /**
   * An input ends where its task can stop reading. A merged topic ends at its high watermark, because a writer's
   * committed records may follow the open transaction of another.
   */
  async #endsOf(partitions: readonly TopicPartition[]): Promise<Map<string, number>> {
    const { isExactlyOnce, consumer } = this.#context.settings;
    const readsCommitted = isExactlyOnce || consumer.isolationLevel === 'read_committed';
    const queries = [
      ...new Map(partitions.map((one) => [partitionName(one), { ...one, spec: 'latest' as const }])).values(),
    ];
    const lookups = (['read_committed', 'read_uncommitted'] as const).map((isolationLevel) => {
      const some = queries.filter(
        ({ topic }) => (readsCommitted && !this.#plan.has(topic)) === (isolationLevel === 'read_committed'),
      );
      return some.length === 0 ? [] : this.#admin.listOffsets(some, { ...limit, isolationLevel });
    });
    return new Map((await Promise.all(lookups)).flat().map((one) => [partitionName(one), Number(one.offset ?? 0)]));
  }
}
