import { internalTopics, taskGroups } from '../../services/streams/src/application/plan.ts';
import type { Topology } from '../../services/streams/src/index.ts';
import { memoryStorage } from '../../services/streams/src/stores/engine/memory-storage.ts';
import type { SourceRecord } from '../../services/streams/src/tasks/record-queue.ts';
import { stateOf } from '../../services/streams/src/tasks/state-of.ts';
import { StreamTask } from '../../services/streams/src/tasks/stream-task.ts';
import type { TaskHost, TaskRecord } from '../../services/streams/src/tasks/task-host.ts';

const applicationId = 'app';

/** All tasks of a topology, without a cluster. The test chooses which partition delivers its next record. */
export class PartitionedTasks {
  /** The records written to topics that no task reads, including changelogs. */
  readonly written: SourceRecord[] = [];
  readonly #topology: Topology;
  readonly #isCaching: boolean;
  readonly #counts: Map<string, number>;
  #tasks: StreamTask[] = [];
  readonly #partitions = new Map<string, { readonly task: StreamTask; readonly waiting: SourceRecord[] }>();
  #offset = 0n;

  constructor(topology: Topology, partitions: Readonly<Record<string, number>>, isCaching = false) {
    this.#topology = topology;
    this.#isCaching = isCaching;
    this.#counts = new Map(Object.entries(partitions));
    for (const topic of internalTopics(topology, applicationId, this.#counts))
      this.#counts.set(topic.name, topic.partitions as number);
    this.restart();
  }

  /** Replaces all tasks by new ones, whose stores are restored from the changelogs. */
  restart(): void {
    this.flush();
    this.#tasks = [];
    const topology = this.#topology;
    for (const { id, nodes, topics, changelogs } of taskGroups(topology, applicationId)) {
      const count = Math.max(...topics.map((topic) => this.#counts.get(topic) as number));
      for (let partition = 0; partition < count; partition++) {
        const state = stateOf(topology, nodes, { applicationId, storage: memoryStorage(), isCaching: this.#isCaching });
        for (const { store, topic } of changelogs)
          for (const change of this.written.filter((one) => one.topic === topic && one.partition === partition))
            state.restore(store, { ...change, key: change.key as Buffer });
        const task = new StreamTask({ topology, nodes, state, host: this.#hostOf(id, partition) });
        this.#tasks.push(task);
        for (const name of topics.map((topic) => `${topic}-${partition}`))
          this.#partitions.set(name, { task, waiting: this.#partitions.get(name)?.waiting ?? [] });
      }
    }
  }

  pipe(
    topic: string,
    key: string,
    value: string | null,
    { timestamp = 0, partition }: { timestamp?: number; partition?: number } = {},
  ): void {
    this.#write(
      { topic, key: Buffer.from(key), value: value === null ? null : Buffer.from(value), timestamp },
      partition,
    );
  }

  /** Processes a record of one of the partitions that have any. Returns false if none has. */
  step(choice = 0): boolean {
    const ready = [...this.#partitions.values()].filter(({ waiting }) => waiting.length > 0);
    const chosen = ready[choice % ready.length];
    if (chosen === undefined) return false;
    chosen.task.add(chosen.waiting.shift() as SourceRecord);
    return chosen.task.processNext();
  }

  flush(): void {
    for (const task of this.#tasks) task.flush();
  }

  /** Processes everything, and returns the records of the topic `out`. */
  drain(): SourceRecord[] {
    do this.flush();
    while (this.step());
    return this.written.filter(({ topic }) => topic === 'out');
  }

  #hostOf(group: number, partition: number): TaskHost {
    return {
      applicationId,
      taskId: `${group}_${partition}`,
      handlers: {},
      send: (record) =>
        this.#write(
          record,
          record.kind === 'change' ? partition : record.partitionOf?.(this.#counts.get(record.topic) ?? 1),
        ),
      globalStore: () => undefined,
      now: () => 0,
      wake: () => {},
      warn: () => {},
    };
  }

  #write(record: Pick<TaskRecord, 'topic' | 'key' | 'value' | 'timestamp'>, chosen: number | undefined): void {
    const { topic, key, value, timestamp } = record;
    const partition = chosen ?? (key?.at(-1) ?? 0) % (this.#counts.get(topic) ?? 1);
    const records = this.#partitions.get(`${topic}-${partition}`)?.waiting ?? this.written;
    records.push({ topic, partition, offset: this.#offset++, key, value, timestamp, headers: [] });
  }
}
