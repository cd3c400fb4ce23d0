import type { Admin, TopicPartition } from '@naru/client';
import { type PlannedTask, partitionName } from '../assignment/task-layout.ts';
import type { ThreadContext } from '../worker/thread-context.ts';
import type { InputWatch, Layout } from './input-watch.ts';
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
  readonly #inputs: InputWatch;

  constructor(context: ThreadContext, admin: Admin, plan: OrderPlan, inputs: InputWatch) {
    this.#context = context;
    this.#admin = admin;
    this.#plan = plan;
    this.#inputs = inputs;
  }

  /** `own` are the partitions of this thread's tasks that read a merged topic. */
  async observe(own: readonly TopicPartition[]): Promise<Observation> {
    const { settings, runtime } = this.#context;
    const offsets = await this.#admin.listGroupOffsets(settings.applicationId, limit);
    // A partition that this lookup does not find is newer than the commits, and so are its records.
    this.writers = this.#writersIn(await this.#inputs.lookUp());
    const atMs = runtime.clock.monotonicMs();
    // The records behind an open transaction are unread input, so each partition ends at its high watermark.
    const inputs = this.writers.flatMap(({ partitions }) => partitions);
    const ends = await this.#endsOf([...own, ...inputs], 'read_uncommitted');
    const ownEnds = new Map(own.map(partitionName).map((name) => [name, ends.get(name)!]));
    return { atMs, committed: new Map(offsets.map((one) => [partitionName(one), one])), ends, ownEnds };
  }

  /** Returns the input partitions that their tasks have committed up to an open transaction. */
  async atOpenTransactions(tasks: readonly PlannedTask[], seen: Observation): Promise<TopicPartition[]> {
    const { isExactlyOnce, consumer } = this.#context.settings;
    if (!isExactlyOnce && consumer.isolationLevel === 'read_uncommitted') return [];
    const inputs = tasks.flatMap(({ partitions }) => partitions).filter(({ topic }) => !this.#plan.has(topic));
    const stableEnds = await this.#endsOf(inputs, 'read_committed');
    return inputs.filter((place) => {
      const name = partitionName(place);
      const stableEnd = stableEnds.get(name)!;
      return stableEnd < seen.ends.get(name)! && (seen.committed.get(name)?.offset ?? 0) >= stableEnd;
    });
  }

  #writersIn({ groups, counts, tasks }: Layout): PlannedTask[] {
    const ids = [...this.#plan.values()].flatMap(({ writers }) => writers);
    const wanted = groups.flatMap(({ id, topics }) => (ids.includes(id) ? topics : []));
    // A broker may not know a new topic yet, and a writer that is overlooked would not be awaited.
    const missing = wanted.find((topic) => !counts.has(topic));
    if (missing !== undefined) throw new RangeError(`the topic ${missing} does not exist`);
    return tasks.filter(({ group }) => ids.includes(group));
  }

  async #endsOf(
    partitions: readonly TopicPartition[],
    isolationLevel: 'read_committed' | 'read_uncommitted',
  ): Promise<Map<string, number>> {
    const queries = new Map(partitions.map((one) => [partitionName(one), { ...one, spec: 'latest' as const }]));
    if (queries.size === 0) return new Map();
    const found = await this.#admin.listOffsets([...queries.values()], { ...limit, isolationLevel });
    return new Map(found.map((one) => [partitionName(one), Number(one.offset ?? 0)]));
  }
}
