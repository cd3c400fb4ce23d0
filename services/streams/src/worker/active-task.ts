import type { Consumer, OffsetToCommit } from '@naru/client';
import { Sensor } from '../metrics/sensor.ts';
import type { TaskState } from '../stores/task-state.ts';
import { decodeCommitMetadata, encodeCommitMetadata } from '../tasks/commit-metadata.ts';
import { StreamTask } from '../tasks/stream-task.ts';
import type { TaskHost, TaskRecord } from '../tasks/task-host.ts';
import type { TopologyNode } from '../topology/node.ts';
import { positionOf, type ReadChangelog, type Restoration } from './restoration.ts';
import { TaskInput } from './task-input.ts';
import type { ThreadContext } from './thread-context.ts';

/** Reading the clock costs as much as a simple record. */
const recordsBetweenClockReads = 16;

export interface ActiveTaskParts {
  readonly nodes: readonly TopologyNode[];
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
  /** The changelogs by topic. Their positions advance as changes are acknowledged. */
  readonly changelogs: ReadonlyMap<string, ReadChangelog>;
  readonly sensors: Readonly<Record<'process' | 'lateness' | 'endToEnd', Sensor>>;
  /** The records that the task has written and that have not been passed to the producer yet. */
  outbox: TaskRecord[] = [];
  /** True if records of this task were passed to the producer since the task's last commit. */
  hasSent = false;
  /** True while a commit waits for the task's promises. The task starts no new records in that time. */
  isDraining = false;
  readonly #context: ThreadContext;
  #progressAtMs: number;
  #isWarned = false;

  constructor(context: ThreadContext, { nodes, partition, restoration, consumer, host }: ActiveTaskParts) {
    const { topology, settings, runtime } = context;
    const { committed, changelogs = [], parts } = restoration;
    const sensor = (): Sensor => new Sensor(() => runtime.clock.monotonicMs());
    this.id = parts.taskId;
    this.partition = partition;
    this.state = parts.state;
    this.changelogs = new Map(changelogs.map((changelog) => [changelog.topic, changelog]));
    this.sensors = { process: sensor(), lateness: sensor(), endToEnd: sensor() };
    this.#context = context;
    this.#progressAtMs = runtime.clock.monotonicMs();
    const wake = (): void => {
      this.#progressAtMs = runtime.clock.monotonicMs();
      host.wake();
    };
    const own: TaskHost = { ...host, taskId: this.id, wake, send: (record) => this.outbox.push(record) };
    const metadata = new Map(committed.map((one) => [one.topic, decodeCommitMetadata(one.metadata)]));
    this.task = new StreamTask({ topology, nodes, state: this.state, host: own }, metadata);
    this.inputs = committed.map((one) => new TaskInput(one, this.task.queueOf(one.topic), consumer, settings));
  }

  /** No promise of the task has settled for `max.poll.interval.ms`. */
  get isStuck(): boolean {
    const { settings, runtime } = this.#context;
    const limitMs = Number(settings.consumer.maxPollIntervalMs ?? 300_000);
    return this.task.isBusy && runtime.clock.monotonicMs() - this.#progressAtMs >= limitMs;
  }

  /** Processes records for approximately this long at most. Returns the number of records that it started. */
  takeTurn(turnMs: number): number {
    const { task } = this;
    const { clock } = this.#context.runtime;
    const startMs = clock.monotonicMs();
    if (!task.isBusy) this.#progressAtMs = startMs;
    task.advance();
    const count = !this.isDraining && task.punctuate(clock.wallMs()) ? this.#process(startMs, turnMs) : 0;
    for (const input of this.inputs) input.regulate();
    if (count > 0) this.#measure(count, clock.monotonicMs() - startMs);
    this.#warnIfStuck();
    return count;
  }

  /**
   * Returns the offsets to commit, or none if nothing has happened. Unchanged offsets are included, because they let
   * the group reject the transaction of an instance that has lost the task.
   */
  async offsets(): Promise<OffsetToCommit[]> {
    const next = await Promise.all(this.inputs.map((input) => input.next()));
    if (!this.hasSent && this.inputs.every(({ committed }, index) => committed === next[index])) return [];
    const processors = this.task.running.metadata;
    return this.inputs.flatMap(({ place, queue: { partitionTime } }, index) => {
      const offset = next[index];
      return offset === undefined
        ? []
        : [{ ...place, offset, metadata: encodeCommitMetadata({ partitionTime, processors }) }];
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
    if (offsets.length > 0 || this.state.uncommittedBytes > 0)
      this.state.commit(Array.from(this.changelogs.values(), positionOf));
    this.hasSent = false;
  }

  #process(startMs: number, turnMs: number): number {
    const { clock } = this.#context.runtime;
    if (this.inputs.every(isEmpty)) {
      for (const input of this.inputs) input.rest();
      return 0;
    }
    const awaited = this.inputs.length > 1 ? this.inputs.filter((input) => input.expectsRecords(startMs)) : [];
    let count = 0;
    while (!awaited.some(isEmpty) && this.task.processNext())
      if (count++ % recordsBetweenClockReads === 0 && clock.monotonicMs() - startMs >= turnMs) break;
    return count;
  }

  #measure(count: number, tookMs: number): void {
    const { task, sensors } = this;
    sensors.process.record(tookMs / count, count);
    sensors.lateness.record(task.latenessMax);
    sensors.endToEnd.record(Math.max(0, this.#context.runtime.clock.wallMs() - task.timestampMin));
    task.latenessMax = 0;
    task.timestampMin = Number.POSITIVE_INFINITY;
  }

  #warnIfStuck(): void {
    const { isStuck } = this;
    if (isStuck && !this.#isWarned) {
      const fields = { taskId: this.id, operator: this.task.running.stepQueue.awaitedOperator };
      this.#context.logger.warn(fields, 'the task is stuck: a promise has not settled for max.poll.interval.ms');
    }
    this.#isWarned = isStuck;
  }
}

function isEmpty({ queue }: TaskInput): boolean {
  return queue.first === undefined;
}
