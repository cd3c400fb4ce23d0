import type { GroupOffset } from '@naru/client';
import { type PlannedTask, partitionName } from '../assignment/task-layout.ts';
import { type CommitMetadata, decodeCommitMetadata, progressIn } from '../tasks/commit-metadata.ts';
import type { MergedTopic } from '../tasks/task-host.ts';
import { Milestones } from './milestones.ts';
import type { OrderPlan } from './order-plan.ts';

/** The records that existed at one moment. */
export interface Moment {
  readonly atMs: number;
  /** The highest progress among the writers of each merged topic. */
  readonly times: ReadonlyMap<string, number>;
  /** The end offsets of the partitions that this thread reads. */
  readonly ends: ReadonlyMap<string, number>;
}

/** What a topic is known to contain, up to the end offsets that were observed together with the watermark. */
export interface Watermark {
  /** It has all records before this time. */
  readonly time: number;
  /** It has the results of all input that the application had at this moment. */
  readonly moment: Moment;
}

/** The group's offsets, and the end offsets that were looked up after them. The keys are names of partitions. */
export interface Observation {
  readonly atMs: number;
  readonly committed: ReadonlyMap<string, GroupOffset>;
  readonly ends: ReadonlyMap<string, number>;
  /** The part of `ends` that this thread reads. */
  readonly ownEnds: ReadonlyMap<string, number>;
}

export const noWatermark: Watermark = {
  time: -1,
  moment: { atMs: Number.NEGATIVE_INFINITY, times: new Map(), ends: new Map() },
};
const milestonesMax = 64;

interface Writer {
  /** For each input topic, the watermark up to which the task has committed it. */
  readonly inputs: Map<string, Milestones<Watermark>>;
  commit: string;
  /** Since when the task has had input without changing `commit`. */
  behindSinceMs: number | undefined;
}

/**
 * Derives the watermarks of merged topics from the commits of their writers. A task is idle if its offsets have reached
 * the ends of its partitions, so it needs no heartbeat, and a task that has died with input left never appears idle.
 */
export class Watermarks {
  /** The tasks that have had input for `stuckMs` without committing any, as of the last observation. */
  readonly stuckTasks = new Set<string>();
  readonly #plan: OrderPlan;
  readonly #idleMs: number;
  readonly #stuckMs: number;
  readonly #writers = new Map<string, Writer>();
  readonly #moments = new Milestones(noWatermark.moment, milestonesMax);
  #previousEnds = noWatermark.moment.ends;

  /** `idleMs` is how long an empty partition is awaited. */
  constructor(plan: OrderPlan, idleMs: number, stuckMs: number) {
    this.#plan = plan;
    this.#idleMs = idleMs;
    this.#stuckMs = stuckMs;
  }

  /** Returns the watermark of each merged topic. `tasks` are all tasks that write one. */
  observe(tasks: readonly PlannedTask[], seen: Observation): ReadonlyMap<string, Watermark> {
    const progress = new Map(Array.from(this.#plan, ([name, topic]) => [name, this.#progressOf(tasks, topic, seen)]));
    const highest = (topic: string) => [...progress.get(topic)!.values()].reduce((a, b) => Math.max(a, b), -1);
    const times = new Map(Array.from(this.#plan.keys(), (topic) => [topic, highest(topic)]));
    // End offsets come from several brokers in no order, so only those of the previous observation precede all of them.
    this.#moments.add(seen.atMs + this.#idleMs, { atMs: seen.atMs, times, ends: this.#previousEnds });
    this.#previousEnds = seen.ownEnds;
    const ofInput: Watermark = { time: -1, moment: this.#moments.reach(seen.atMs) };
    const found = new Map<string, Watermark>();
    const watermarkOf = (topic: string): Watermark => {
      const known = this.#plan.has(topic) ? found.get(topic) : ofInput;
      if (known !== undefined) return known;
      let [time, moment] = [Number.POSITIVE_INFINITY, ofInput.moment];
      for (const [task, own] of progress.get(topic)!)
        for (const passed of this.#follow(task, this.#plan.get(topic)!, seen, watermarkOf)) {
          // Ordered input that arrives after a moment is not earlier than what any writer had written by then.
          time = Math.min(time, Math.max(own, passed.time, passed.moment.times.get(topic) ?? -1));
          if (passed.moment.atMs < moment.atMs) moment = passed.moment;
        }
      found.set(topic, { time, moment });
      return { time, moment };
    };
    this.stuckTasks.clear();
    for (const topic of this.#plan.keys()) watermarkOf(topic);
    return found;
  }

  /** Returns the watermark that the task has passed in each input that the readers of `topic` await. */
  #follow(
    { id, partitions }: PlannedTask,
    topic: MergedTopic,
    seen: Observation,
    watermarkOf: (topic: string) => Watermark,
  ): Watermark[] {
    const key = `${id} ${topic.name}`;
    const before = this.#writers.get(key);
    const awaited = partitions.map((place) => topic.awaits(place.topic));
    const writer: Writer = { inputs: new Map(), commit: '', behindSinceMs: undefined };
    let [isBehind, suppliedAtMs] = [false, seen.atMs];
    const passed = partitions.map((place, index) => {
      const { offset = 0n, metadata = '' } = seen.committed.get(partitionName(place)) ?? {};
      const [end, watermark] = [seen.ends.get(partitionName(place))!, watermarkOf(place.topic)];
      const input = before?.inputs.get(place.topic) ?? new Milestones(noWatermark, milestonesMax);
      input.add(end, watermark);
      writer.inputs.set(place.topic, input);
      writer.commit += `${offset} ${metadata} `;
      isBehind ||= awaited[index]! && offset < end;
      suppliedAtMs = Math.min(suppliedAtMs, watermark.moment.atMs);
      return input.reach(Number(offset));
    });
    // A task that waits for its own writers is not the cause of the wait.
    const isSupplied = seen.atMs - suppliedAtMs < this.#idleMs + this.#stuckMs / 2;
    if (isBehind && isSupplied) {
      writer.behindSinceMs = (writer.commit === before?.commit ? before.behindSinceMs : undefined) ?? seen.atMs;
      if (seen.atMs - writer.behindSinceMs >= this.#stuckMs) this.stuckTasks.add(id);
    }
    this.#writers.set(key, writer);
    // While a pattern matches no topic, the watermark must not become infinite.
    return awaited.includes(true)
      ? passed.filter((_, index) => awaited[index])
      : passed.map(({ moment }) => ({ time: -1, moment }));
  }

  /** Returns the tasks that write a topic, with the progress that they have committed in it. */
  #progressOf(tasks: readonly PlannedTask[], topic: MergedTopic, seen: Observation): Map<PlannedTask, number> {
    // The wait for an empty partition also ends with a record that the task discards.
    const timeOf = (metadata: CommitMetadata): number =>
      Math.max(progressIn(metadata, topic.name), this.#idleMs > 0 ? metadata.partitionTime : -1);
    const ofTask = ({ partitions }: PlannedTask): number =>
      partitions
        .filter((place) => topic.isFedBy(place.topic))
        .map((place) => decodeCommitMetadata(seen.committed.get(partitionName(place))?.metadata ?? ''))
        .reduce((time, metadata) => Math.max(time, timeOf(metadata)), -1);
    return new Map(tasks.filter(({ group }) => topic.writers.includes(group)).map((task) => [task, ofTask(task)]));
  }
}
