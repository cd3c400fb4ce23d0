import type { Consumer, OffsetToCommit } from '@naru/client';
import type { TaskGroup } from '../application/plan.ts';
import { Sensor } from '../metrics/sensor.ts';
import { InputGate } from '../order/input-gate.ts';
import { MergedInput } from '../order/merged-input.ts';
import { isTimeSensitive } from '../order/order-plan.ts';
import type { TaskState } from '../stores/task-state.ts';
import { decodeCommitMetadata, encodeCommitMetadata } from '../tasks/commit-metadata.ts';
import { StreamTask } from '../tasks/stream-task.ts';
import type { TaskHost, TaskRecord } from '../tasks/task-host.ts';
import { generatedTopics, hashOf } from '../topology/generated-topics.ts';
import { positionOf, type ReadChangelog, type Restoration } from './restoration.ts';
import { TaskInput } from './task-input.ts';
import type { ThreadContext } from './thread-context.ts';

export interface ActiveTaskParts {
  readonly group: TaskGroup;
  readonly partition: number;
  /** The completed restoration of the task's stores. */
  readonly restoration: Restoration;
  readonly consumer: Consumer;
  readonly host: Omit<TaskHost, 'send' | 'taskId'>;
}

/** A task whose stores are restored. It processes records and tracks its uncommitted work. */
export class ActiveTask {
  readonly id: string;
  readonly partition: number;
  readonly task: StreamTask;
  readonly state: TaskState;
  readonly inputs: readonly TaskInput[];
  readonly mergedInputs: readonly MergedInput[];
  /** Undefined unless the task must keep several partitions in timestamp order, now or later. */
  readonly gate: InputGate | undefined;
  /** Whether the task writes a merged topic, whose readers wait for its commits. */
  readonly isAwaited: boolean;
  /** The changelogs by topic. Their positions advance as changes are acknowledged. */
  readonly changelogs: ReadonlyMap<string, ReadChangelog>;
  /** The changelogs whose changes expire, with the highest timestamp that the task has sent to each, or -1. */
  readonly expiringChangelogs = new Map<string, { readonly retentionMs: number; latestTimestamp: number }>();
  readonly sensors: Readonly<Record<'process' | 'lateness' | 'endToEnd', Sensor>>;
  /** The records that the task has written and that have not been passed to the producer yet. */
  outbox: TaskRecord[] = [];
  /** True if records of this task were passed to the producer since the task's last commit. */
  hasSent = false;
  /** True while a commit waits for the task's promises. The task starts no new records in that time. */
  isDraining = false;
  readonly #context: ThreadContext;
  readonly #signatures = new Map<number, number>();
  #progressAtMs: number;
  #isWarned = false;
  /** A merged input can advance without a change of its offset. */
  #hasProcessed = false;

  constructor(context: ThreadContext, { group, partition, restoration, consumer, host }: ActiveTaskParts) {
    const { topology, settings, runtime } = context;
    const { committed, changelogs = [], parts } = restoration;
    const sensor = (): Sensor => new Sensor(() => runtime.clock.monotonicMs());
    this.id = parts.taskId;
    this.partition = partition;
    this.state = parts.state;
    this.changelogs = new Map(changelogs.map((changelog) => [changelog.topic, changelog]));
    for (const { topic, retentionMs } of group.changelogs)
      if (retentionMs !== undefined) this.expiringChangelogs.set(topic, { retentionMs, latestTimestamp: -1 });
    for (const { name, owner, signature } of generatedTopics(topology))
      if (group.nodes.includes(owner)) this.#signatures.set(hashOf(name), signature);
    this.sensors = { process: sensor(), lateness: sensor(), endToEnd: sensor() };
    this.#context = context;
    this.#progressAtMs = runtime.clock.monotonicMs();
    const wake = (): void => {
      this.#progressAtMs = runtime.clock.monotonicMs();
      host.wake();
    };
    const send = (record: TaskRecord): void => void this.outbox.push(record);
    const { nodes, patterns, topics } = group;
    const mayGainPartitions = patterns.length > 0 || committed.length < topics.length;
    const isOrdered =
      settings.maxTaskIdle >= 0 && (mayGainPartitions || committed.length > 1) && isTimeSensitive(topology, nodes);
    // With `maxTaskIdle`, the time of a dropped record ends the wait for its partition.
    const previewsFilters = isOrdered && committed.length > 1 && settings.maxTaskIdle === 0;
    const isWhole = (topic: string): boolean => this.inputs.some((one) => one.place.topic === topic && one.isWhole);
    const preview = previewsFilters ? { isWhole } : undefined;
    const own: TaskHost = { ...host, taskId: this.id, preview, wake, send };
    const metadata = new Map(committed.map((one) => [one.topic, decodeCommitMetadata(one.metadata)]));
    this.task = new StreamTask({ topology, nodes, state: this.state, host: own }, metadata);
    this.inputs = committed.map((one) => {
      const merged = host.mergedTopics?.get(one.topic);
      return merged === undefined
        ? new TaskInput(one, this.task, consumer, settings)
        : new MergedInput(one, this.task, consumer, settings, merged);
    });
    this.mergedInputs = this.inputs.filter((input) => input instanceof MergedInput);
    this.gate = isOrdered ? new InputGate(this.inputs, mayGainPartitions) : undefined;
    this.isAwaited = settings.maxTaskIdle >= 0 && this.task.running.progress.size > 0;
  }

  /** For how long the task has been waiting for a promise without any of them settling. */
  get awaitingMs(): number {
    return this.task.isBusy || this.task.isReading ? this.#context.runtime.clock.monotonicMs() - this.#progressAtMs : 0;
  }

  /** No promise of the task has settled for `max.poll.interval.ms`. */
  get isStuck(): boolean {
    return this.awaitingMs >= Number(this.#context.settings.consumer.maxPollIntervalMs ?? 300_000);
  }

  /** Processes records for approximately this long at most. Returns the number of records that it started. */
  takeTurn(turnMs: number): number {
    const { clock } = this.#context.runtime;
    const startMs = clock.monotonicMs();
    const { task, inputs } = this;
    if (!task.isBusy && !task.isReading) this.#progressAtMs = startMs;
    task.advance();
    // Until the start position is committed, a restart could move to a later end and skip records.
    this.isDraining ||= inputs.some((input) => input.committed === undefined && input.lag !== undefined);
    const mayStart = !this.isDraining && !task.isFlushing && task.punctuate(clock.wallMs());
    const count = mayStart ? this.#process(startMs, turnMs, false) : 0;
    for (const input of inputs) input.regulate();
    if (count > 0) this.#measure(count, (clock.monotonicMs() - startMs) / count);
    this.#warnIfStuck();
    return count;
  }

  /** Takes a turn in which no partition waits for the unfetched records of another, even during a shutdown. */
  processBuffered(turnMs: number): void {
    this.task.advance();
    this.#process(this.#context.runtime.clock.monotonicMs(), turnMs, true);
  }

  /**
   * Returns the offsets to commit, or none if nothing has happened. Unchanged offsets are included, because they let
   * the group reject the transaction of an instance that has lost the task.
   */
  offsets(): OffsetToCommit[] {
    const { retried } = this.task.running.failures;
    if (retried !== undefined) throw retried;
    const next = this.inputs.map((input) => input.checkpoint());
    const hasMoved = this.inputs.some(({ committed }, index) => committed !== next[index]!.offset);
    if (!this.hasSent && !this.#hasProcessed && !hasMoved) return [];
    const outputs = [...this.task.running.progress.values()];
    const common = { processors: this.task.running.metadata, signatures: this.#signatures };
    return this.inputs.flatMap(({ place, queue: { partitionTime } }, index) => {
      const { offset, cuts = [] } = next[index]!;
      const merged = cuts.length === 0 ? undefined : new Map([[place.topic, cuts]]);
      const fed = outputs.filter(({ topic }) => topic.isFedBy(place.topic));
      const written = new Map(fed.map(({ topic, time }) => [topic.name, time]));
      return offset === undefined
        ? []
        : [{ ...place, offset, metadata: encodeCommitMetadata({ ...common, partitionTime, written, merged }) }];
    });
  }

  /**
   * Called when the cluster has these offsets and all preceding changes. Only then may the state be written to disk.
   */
  committed(offsets: readonly OffsetToCommit[]): void {
    for (const input of this.inputs) {
      const { offset } = offsets.find(({ topic }) => topic === input.place.topic) ?? {};
      if (offset === undefined) continue;
      input.committed = BigInt(offset);
      const changelog = this.changelogs.get(input.place.topic);
      if (changelog?.isInput) changelog.position = Number(offset);
    }
    if (offsets.length > 0 || this.state.uncommittedBytes > 0) {
      for (const changelog of this.changelogs.values()) changelog.completeAtMs = this.#context.runtime.clock.wallMs();
      this.state.commit(Array.from(this.changelogs.values(), positionOf));
    }
    this.hasSent = false;
    this.#hasProcessed = false;
  }

  #process(startMs: number, turnMs: number, isHandOver: boolean): number {
    const { clock } = this.#context.runtime;
    const { task, mergedInputs } = this;
    const gate = isHandOver ? undefined : this.gate;
    const synchronized = isHandOver || this.inputs.length === 1 ? [] : this.inputs;
    for (const input of mergedInputs) input.refill();
    if (this.inputs.every(isEmpty)) {
      for (const input of this.inputs) input.rest();
      gate?.admits(undefined, startMs);
      return 0;
    }
    const awaited = synchronized.filter((input) => input.expectsRecords(startMs));
    const blocks = (input: TaskInput): boolean =>
      input.isIncomplete && (task.next === undefined || input.mayPrecede(task.next));
    let count = 0;
    gate?.update();
    while (gate?.admits(task.next?.origin, startMs) !== false && !awaited.some(blocks)) {
      if ((!isHandOver && this.#context.lifetime.isClosing) || !task.processNext()) break;
      this.#hasProcessed = true;
      for (const input of mergedInputs) input.refill();
      count++;
      if (clock.monotonicMs() - startMs >= turnMs) break;
    }
    return count;
  }

  #measure(count: number, recordMs: number): void {
    const { task, sensors } = this;
    sensors.process.record(recordMs, count);
    sensors.lateness.record(task.latenessMax);
    sensors.endToEnd.record(Math.max(0, this.#context.runtime.clock.wallMs() - task.timestampMin));
    task.latenessMax = 0;
    task.timestampMin = Number.POSITIVE_INFINITY;
  }

  #warnIfStuck(): void {
    const { isStuck } = this;
    if (isStuck && !this.#isWarned) {
      const fields = { taskId: this.id, operator: this.task.awaitedOperator };
      this.#context.logger.warn(fields, 'the task is stuck: a promise has not settled for max.poll.interval.ms');
    }
    this.#isWarned = isStuck;
  }
}

function isEmpty(input: TaskInput): boolean {
  return input.isEmpty;
}
