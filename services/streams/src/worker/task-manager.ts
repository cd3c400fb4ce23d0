import type { Consumer, ConsumerRecord, TopicPartition } from '@naru/client';
import { type TaskGroup, taskGroups } from '../application/plan.ts';
import { runningOffsetSum, type TaskAssignment } from '../assignment/member.ts';
import { StateDirectoryError } from '../stores/engine/errors.ts';
import type { TaskState } from '../stores/task-state.ts';
import { ActiveTask, type ActiveTaskParts } from './active-task.ts';
import type { ChangelogReader } from './changelog-reader.ts';
import { openState } from './open-state.ts';
import { Restoration } from './restoration.ts';
import type { TaskInput } from './task-input.ts';
import type { ThreadContext } from './thread-context.ts';

/** A task whose stores are open. It is between two roles, restoring, on standby, or running. */
export interface OpenTask {
  readonly id: string;
  readonly group: TaskGroup;
  readonly partition: number;
  readonly state: TaskState;
  restoration: Restoration | undefined;
  active: ActiveTask | undefined;
}

/** Opens, restores, starts and closes the tasks of a thread until they match the group's assignment. */
export class TaskManager {
  readonly open = new Map<string, OpenTask>();
  /** The group's current assignment. */
  active = new Map<string, readonly TopicPartition[]>();
  standby: ReadonlySet<string> = new Set();
  running: readonly ActiveTask[] = [];
  readonly #context: ThreadContext;
  readonly groups: readonly TaskGroup[];
  readonly #reader: ChangelogReader;
  readonly #consumer: Consumer;
  readonly #host: ActiveTaskParts['host'];

  constructor(context: ThreadContext, reader: ChangelogReader, consumer: Consumer, host: ActiveTaskParts['host']) {
    this.#context = context;
    this.groups = taskGroups(context.topology, context.settings.applicationId);
    this.#reader = reader;
    this.#consumer = consumer;
    this.#host = host;
  }

  assign({ active, standby }: TaskAssignment): void {
    this.active = new Map(active);
    this.standby = standby;
    for (const [id, partitions] of active)
      if (this.open.get(id)?.active === undefined) this.#consumer.pause(partitions);
    for (const task of this.open.values()) {
      const kind = active.has(task.id) ? 'active' : 'standby';
      if (!active.has(task.id) && !standby.has(task.id)) this.#close(task);
      else if (task.restoration !== undefined && task.restoration.parts.kind !== kind) this.#rest(task);
    }
  }

  /** Closes active tasks and discards their uncommitted work. */
  revoke(taskIds: Iterable<string>): void {
    for (const id of taskIds) {
      this.active.delete(id);
      const task = this.open.get(id);
      if (task !== undefined) this.#close(task);
    }
  }

  /** Rolls the running tasks back to their last commit, from which they are restored. */
  rollBack(): void {
    for (const task of this.open.values()) if (task.active !== undefined) this.#close(task);
  }

  /** Advances each task that does not match the assignment by one step. */
  reconcile(): void {
    for (const id of [...this.active.keys(), ...this.standby]) {
      const task = this.open.get(id) ?? this.#open(id);
      if (task === undefined || task.active !== undefined) continue;
      if (task.restoration === undefined) this.#restore(task);
      else if (task.restoration.parts.kind === 'active' && task.restoration.isCaughtUp)
        this.#start(task, task.restoration);
    }
  }

  /** Drops the records of tasks that are not running. Those tasks fetch them again when they start. */
  add(records: readonly ConsumerRecord[]): void {
    let last: TopicPartition | undefined;
    let reader: TaskInput | undefined;
    for (const record of records) {
      if (last?.topic !== record.topic || last.partition !== record.partition) {
        last = record;
        reader = this.#readerOf(record);
      }
      reader?.add(record);
    }
  }

  /** Returns how much of each task's changelogs this instance has. */
  offsetSums(): Map<string, number> {
    const sums = this.#context.directory.offsetSums();
    for (const { id, active, restoration } of this.open.values()) {
      const restored = restoration?.changelogs?.reduce((sum, { position }) => sum + position, 0);
      if (active !== undefined) sums.set(id, runningOffsetSum);
      else if (restored !== undefined) sums.set(id, restored);
    }
    return sums;
  }

  close(): void {
    this.revoke(this.open.keys());
  }

  #readerOf({ topic, partition }: TopicPartition): TaskInput | undefined {
    return this.running
      .flatMap((one) => (one.partition === partition ? one.inputs : []))
      .find(({ place }) => place.topic === topic);
  }

  /** Returns undefined while another thread still has the task open. */
  #open(id: string): OpenTask | undefined {
    const [groupId, partition = 0] = id.split('_').map(Number);
    const group = this.groups.find((one) => one.id === groupId) as TaskGroup;
    try {
      const state = openState(this.#context, id, group.nodes, this.#context.settings.cacheMaxBytes > 0);
      this.open.set(id, { id, group, partition, state, restoration: undefined, active: undefined });
    } catch (error) {
      if (!(error instanceof StateDirectoryError && error.problem === 'task-in-use')) throw error;
    }
    return this.open.get(id);
  }

  #restore(task: OpenTask): void {
    const { id, group, partition, state } = task;
    const partitions = group.changelogs.map(({ store, topic, isSource }) => ({
      store,
      topic,
      partition,
      isInput: isSource,
    }));
    const assigned = this.active.get(id);
    const inputs = assigned ?? partitions.filter(({ isInput }) => isInput).map(({ topic }) => ({ topic, partition }));
    if (assigned !== undefined) this.#consumer.pause(assigned);
    task.restoration = new Restoration({
      taskId: id,
      kind: assigned === undefined ? 'standby' : 'active',
      state,
      partitions,
      hasUnloggedStores: assigned !== undefined && group.stores.length > group.changelogs.length,
      committed: async () => (inputs.length === 0 ? [] : this.#consumer.committed(inputs)),
    });
    this.#reader.add(task.restoration);
  }

  #start(task: OpenTask, restoration: Restoration): void {
    const { group, partition } = task;
    this.#rest(task);
    const parts = { group, partition, restoration, consumer: this.#consumer, host: this.#host };
    task.active = new ActiveTask(this.#context, parts);
    this.running = [...this.running, task.active];
  }

  #rest(task: OpenTask): void {
    const { restoration } = task;
    task.restoration = undefined;
    if (restoration !== undefined) this.#reader.remove(restoration);
  }

  /** An error in one task must not prevent the other tasks from being closed. */
  #close(task: OpenTask): void {
    this.open.delete(task.id);
    this.running = this.running.filter((one) => one !== task.active);
    try {
      this.#rest(task);
      task.active?.task.close();
    } catch (err) {
      this.#context.logger.warn({ taskId: task.id, err }, 'failed to close the task');
    }
    task.state.close();
  }
}
