import { type CommitMetadata, progressIn } from './commit-metadata.ts';
import type { RecordQueue } from './record-queue.ts';
import type { Cause } from './step-queue.ts';
import type { MergedTopic } from './task-host.ts';

/**
 * How far a task has come in one merged topic. Only a record that the task writes to the topic advances the progress,
 * because the time of a looked-up row or of a discarded record says nothing about the records that follow.
 */
export class TaskProgress {
  readonly topic: MergedTopic;
  /** Never decreases, so that the reader keeps the order of the task's records. */
  time = -1;
  /** The partitions whose records can reach the topic. */
  readonly #inputs: RecordQueue[] = [];

  constructor(topic: MergedTopic) {
    this.topic = topic;
  }

  /** Call this for each partition of the task. */
  resume(input: string, queue: RecordQueue, committed: CommitMetadata): void {
    if (!this.topic.isFedBy(input)) return;
    this.#inputs.push(queue);
    this.time = Math.max(this.time, progressIn(committed, this.topic.name));
  }

  /** Returns the progress with which a record is written. */
  advance(timestamp: number, { progress, streamTime }: Cause): number {
    let time = Math.min(timestamp, streamTime);
    if (progress === undefined) time = Math.max(time, this.#inputTime());
    // The result of a join or an aggregation can have the timestamp of a previous record.
    else time = time > progress ? Math.max(progress, Math.min(time, this.#inputTime())) : progress;
    this.time = Math.max(this.time, time);
    return this.time;
  }

  #inputTime(): number {
    return this.#inputs.reduce(
      (time, { partitionTime, last }) => Math.max(time, partitionTime, last?.progress ?? -1),
      -1,
    );
  }
}
