import type { SourceNode } from '../topology/node.ts';
import { type DropTest, dropTestOf } from '../topology/preview.ts';
import { aheadMaxOf, graceOf } from '../topology/timing.ts';
import { readsTopic } from '../topology/topology.ts';
import type { CommitMetadata } from './commit-metadata.ts';
import { Outliers } from './outliers.ts';
import { PartitionOrder } from './partition-order.ts';
import { type QueuedRecord, RecordQueue, type SourceRecord } from './record-queue.ts';
import { RunningTopology, type TaskParts } from './running-topology.ts';
import type { RunningNode } from './step-queue.ts';

/**
 * Runs the nodes of a topology for one partition of each of their topics. The buffered record with the lowest timestamp
 * is processed first.
 */
export class StreamTask {
  readonly running: RunningTopology;
  /** The maximum lateness of a record relative to stream time, and the lowest timestamp, since they were last reset. */
  latenessMax = 0;
  timestampMin = Number.POSITIVE_INFINITY;
  readonly #parts: TaskParts;
  /** The buffered records of each topic. */
  readonly #queues = new Map<string, RecordQueue>();
  readonly #order = new PartitionOrder();
  /** The queues that have records but are not in `#order`, because their first timestamp is not known yet. */
  readonly #reading = new Set<RecordQueue>();
  /** Only for the queues whose filters can be called early. */
  readonly #outliers = new Map<RecordQueue, Outliers>();
  #hasProcessed = false;
  #flushSteps: Iterator<void> | undefined;

  /** `committed` holds the metadata that was committed with the offset of each topic. */
  constructor(parts: TaskParts, committed: ReadonlyMap<string, CommitMetadata> = new Map()) {
    this.#parts = parts;
    const metadata = new Map<string, number>();
    for (const { processors } of committed.values())
      for (const [name, value] of processors) metadata.set(name, Math.max(value, metadata.get(name) ?? value));
    const streamTime = Math.max(-1, ...Array.from(committed.values(), ({ partitionTime }) => partitionTime));
    this.running = new RunningTopology(parts, streamTime, metadata);
    for (const [topic, one] of committed) {
      const queue = this.queueOf(topic);
      queue.partitionTime = one.partitionTime;
      for (const progress of this.running.progress.values()) progress.resume(topic, queue, one);
    }
  }

  /** The number of records that operators dropped or that were skipped after an error. */
  get droppedRecords(): number {
    return this.running.drops.total + this.running.failures.skippedRecords;
  }

  /** Whether a record is waiting for a promise. */
  get isBusy(): boolean {
    return !this.running.stepQueue.isIdle || !this.running.sends.isIdle;
  }

  /** Whether a flush has paused at the end of a turn. The host completes it with `flush` before the next turn. */
  get isFlushing(): boolean {
    return this.#flushSteps !== undefined;
  }

  /** Whether a function or a serializer has ever returned a promise. */
  get isAsynchronous(): boolean {
    return this.running.stepQueue.isAsynchronous || this.running.sends.isAsynchronous;
  }

  /** Whether the next record is unknown, because a partition is waiting for an asynchronous deserializer. */
  get isReading(): boolean {
    for (const queue of this.#outliers.keys()) if (queue.isReading) return true;
    return this.#reading.size > 0;
  }

  /** The operator whose promise blocks the task. Undefined if the promise is a serializer's. */
  get awaitedOperator(): string | undefined {
    return this.running.stepQueue.awaitedOperator ?? [...this.#reading][0]?.source.name;
  }

  /** The buffered record that is processed next. */
  get next(): QueuedRecord | undefined {
    return this.#order.first?.first;
  }

  /** Whether a further record in this queue could show that its first record is an outlier, and precede `next`. */
  suspects(queue: RecordQueue): boolean {
    return queue !== this.#order.first && this.#outliers.get(queue)?.hasSuspect === true && queue.canLookAhead;
  }

  /** Whether a source of the task reads this topic. */
  reads(topic: string): boolean {
    return this.#queues.has(topic) || this.#sourceOf(topic) !== undefined;
  }

  queueOf(topic: string): RecordQueue {
    const known = this.#queues.get(topic);
    if (known !== undefined) return known;
    const source = this.#sourceOf(topic);
    if (source === undefined) throw new RangeError(`the task does not read the topic ${topic}`);
    const { topology, host } = this.#parts;
    const { onDeserializationError = 'fail', onProcessingError, onProductionError, deadLetter } = host.handlers;
    const policies = [onDeserializationError, onProcessingError, onProductionError];
    const hasHandler = onDeserializationError !== 'fail' || deadLetter !== undefined;
    const queue = new RecordQueue(source, {
      aheadMaxMs: aheadMaxOf(topology, source, host.maxTimestampAhead, hasHandler),
      keepsOriginals: deadLetter !== undefined || policies.some((policy) => typeof policy === 'function'),
      now: () => host.now(),
      isTurnOver: host.isTurnOver,
      onReady: (ready) => {
        if (this.#reading.delete(ready)) this.#order.add(ready);
        host.wake();
      },
    });
    this.#queues.set(topic, queue);
    const { preview } = host;
    const test = preview && dropTestOf(this.#parts.nodes, source);
    if (preview === undefined || test === undefined) return queue;
    const drops: DropTest['drops'] = (record) => !this.running.stepQueue.hasStepAt(test.upstream) && test.drops(record);
    this.#outliers.set(queue, new Outliers(queue, drops, graceOf(topology, source), () => preview.isWhole(topic)));
    return queue;
  }

  add(record: SourceRecord): void {
    const queue = this.queueOf(record.topic);
    const wasEmpty = queue.first === undefined;
    queue.push(record);
    if (wasEmpty) this.#enlist(queue);
  }

  /** Starts processing the next record. Returns false if none is buffered, or if earlier records block it. */
  processNext(): boolean {
    if (this.#parts.state.isFlushDue && !this.flush()) return false;
    const { stepQueue, sends, nodes, punctuations, streamTime } = this.running;
    const queue = this.#order.first;
    const next = queue?.first;
    if (queue === undefined || next === undefined || this.isReading) return false;
    for (const outliers of this.#outliers.values()) {
      if (outliers.queue === queue) continue;
      const holdsUp = outliers.holdsUp(next.record.timestamp);
      if (holdsUp === undefined || (holdsUp && this.isBusy)) return false;
      if (holdsUp && outliers.preview()) return this.#dequeue(outliers.queue);
    }
    if (this.isBusy) {
      const source = nodes.get(queue.source.name) as RunningNode;
      const needsItsTurn = next.failure !== undefined || punctuations['stream-time'].isDue(streamTime);
      if (needsItsTurn || sends.isFull || !stepQueue.accepts(source)) return false;
    }
    return this.#dequeue(queue);
  }

  /** Continues processing after promises have settled. */
  advance(): void {
    if (!this.isBusy) return;
    this.running.stepQueue.advance(this.#parts.host.isTurnOver);
    this.running.sends.advance();
    if (this.#hasProcessed) this.#punctuate('stream-time', this.running.streamTime);
  }

  /** Calls the functions that are due by the wall clock. Returns false if one has to wait for a promise. */
  punctuate(now: number): boolean {
    const punctuations = this.running.punctuations['wall-clock'];
    punctuations.follow(now);
    this.#punctuate('wall-clock', now);
    return !punctuations.isDue(now) || this.#parts.host.lifetime?.isClosing === true;
  }

  /** Flushes the caches. Returns true if all started records have finished, so that they can be committed. */
  flush(): boolean {
    const { state, host } = this.#parts;
    if (!this.isBusy) this.#flushSteps ??= state.flushSteps(() => this.isBusy);
    // After a promise, the remaining updates are only queued.
    while (this.#flushSteps?.next().done === false)
      if (this.running.stepQueue.isIdle && host.isTurnOver?.()) return false;
    this.#flushSteps = undefined;
    if (!this.isBusy) return true;
    this.advance();
    return !this.isBusy && this.flush();
  }

  close(): void {
    this.running.close();
  }

  #enlist(queue: RecordQueue): void {
    if (queue.first !== undefined) this.#order.add(queue);
    else if (queue.isReading) this.#reading.add(queue);
  }

  #dequeue(queue: RecordQueue): true {
    const next = queue.first as QueuedRecord;
    this.#order.remove(queue);
    const isDropped = this.#outliers.get(queue)?.takeTurn(next.record) ?? false;
    queue.shift(!isDropped);
    this.#enlist(queue);
    this.#begin(this.running.nodes.get(queue.source.name) as RunningNode, next, isDropped);
    return true;
  }

  #begin(source: RunningNode, { origin, record, failure }: QueuedRecord, isDropped: boolean): void {
    const { running } = this;
    const { timestamp } = record;
    if (failure !== undefined) {
      const place = { operator: source.name, source: origin, record: undefined };
      running.failures.handle('onDeserializationError', failure, place);
    } else if (isDropped) {
      running.stepQueue.begin(source, record, { origin, streamTime: running.streamTime, progress: undefined });
    } else if (timestamp < 0) {
      const cause = { origin, streamTime: running.streamTime, progress: undefined };
      running.drops.add(source.name, "the option 'timestamp' returned a negative time", timestamp, cause);
    } else {
      const streamTime = Math.max(running.streamTime, timestamp);
      running.streamTime = streamTime;
      const progress = Math.max(timestamp, origin.progress ?? -1);
      this.latenessMax = Math.max(this.latenessMax, streamTime - timestamp);
      this.timestampMin = Math.min(this.timestampMin, timestamp);
      this.#hasProcessed = true;
      running.stepQueue.begin(source, record, { origin, streamTime, progress });
      this.#punctuate('stream-time', streamTime);
    }
  }

  #punctuate(clock: 'stream-time' | 'wall-clock', now: number): void {
    const punctuations = this.running.punctuations[clock];
    while (punctuations.isDue(now) && !this.isBusy && !this.#parts.host.lifetime?.isClosing) punctuations.runNext(now);
  }

  #sourceOf(topic: string): SourceNode | undefined {
    const sources = this.#parts.nodes.filter((node) => node.kind === 'source');
    const names = ({ topics }: SourceNode): boolean =>
      !(topics instanceof RegExp) && topics.some((name) => this.running.fullName(name) === topic);
    return sources.find(names) ?? sources.find((node) => node.topics instanceof RegExp && readsTopic(node, topic));
  }
}
