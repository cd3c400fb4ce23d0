import type { Cluster } from '../cluster/cluster.ts';
import type { ProducerConfig } from '../config.ts';
import {
  AuthorizationError,
  BufferExhaustedError,
  KafkaError,
  SerializationError,
  UnknownTopicOrPartitionError,
} from '../errors.ts';
import { errorFromRpc } from '../errors-from-wire.ts';
import { partitionKey } from '../topic-partition.ts';
import type { Accumulator, OutgoingRecord } from './accumulator.ts';
import type { Sender } from './sender.ts';
import type { TopicRouter } from './topic-router.ts';
import { type WaitingSend, WaitingSends } from './waiting-sends.ts';

/** Maximum number of sends that wait for metadata or buffer memory. Further sends fail immediately. */
const waitingSendsMax = 1_000_000;

export interface SendQueuesParts {
  readonly cluster: Cluster;
  readonly config: ProducerConfig;
  readonly accumulator: Accumulator;
  readonly router: TopicRouter;
  readonly sender: Sender;
}

/**
 * Adds records to batches in the order of the calls to `send`. A record waits in a queue for up to `max.block.ms` while
 * metadata or buffer memory is unavailable.
 */
export class SendQueues {
  readonly #cluster: Cluster;
  readonly #maxBlockMs: number;
  readonly #accumulator: Accumulator;
  readonly #router: TopicRouter;
  readonly #sender: Sender;
  /** Sends that wait for buffer memory, in order. */
  readonly #waiting: WaitingSends;
  /**
   * Sends that wait for metadata, in order. The key is the topic, or the `partitionKey` if the topic exists but lacks
   * the partition. Sends to a missing partition therefore do not delay sends to other partitions.
   */
  readonly #waitingForMetadata = new Map<string, WaitingSends>();
  #progress: (() => void)[] = [];

  constructor({ cluster, config, accumulator, router, sender }: SendQueuesParts) {
    this.#cluster = cluster;
    this.#maxBlockMs = config['max.block.ms'];
    this.#accumulator = accumulator;
    this.#router = router;
    this.#sender = sender;
    const timeoutError = (send: WaitingSend): KafkaError => {
      const { reason } = cluster.problems;
      const cause = reason === undefined ? '' : `; ${reason}`;
      return new BufferExhaustedError(`buffer.memory was full for max.block.ms${cause}`, { topic: send.topic });
    };
    this.#waiting = new WaitingSends(cluster.runtime, timeoutError, () => this.onProgress());
  }

  /** Adds the record to a batch, or returns the entry with which the record waits in a queue. */
  add(record: OutgoingRecord): WaitingSend | undefined {
    const mustWait = this.#waiting.size > 0 || this.#earlierSends(record.topic, record.partition) !== undefined;
    if (!mustWait && this.#append(record)) return undefined;
    const send: WaitingSend = { ...record, deadlineMs: this.#cluster.nowMs() + this.#maxBlockMs, isWaiting: true };
    this.#wait(send);
    return send;
  }

  /** Whether a send is waiting for buffer memory, or for the metadata of `topic` (default: of any topic). */
  isBlocked(topic?: string): boolean {
    if (this.#waiting.size > 0) return true;
    const queues = this.#waitingForMetadata;
    return topic === undefined ? [...queues.keys()].some((key) => !key.includes('/')) : queues.has(topic);
  }

  /** Resolves when every record that was added before this call has succeeded or failed. */
  async flush(): Promise<void> {
    this.#accumulator.flushes++;
    this.#sender.wake();
    try {
      const left = async (all: Iterable<WaitingSends>): Promise<void> => {
        for (const sends of all) {
          const entered = sends.enteredCount;
          while (sends.leftCount < entered) await this.nextProgress();
        }
      };
      await left([...this.#waitingForMetadata.values()]);
      // In the meantime, sends to a missing partition of an existing topic have moved to another queue.
      await left([...this.#waitingForMetadata.values(), this.#waiting]);
      const target = this.#accumulator.lastSequence;
      while (!this.#accumulator.isSettledUpTo(target)) await this.nextProgress();
    } finally {
      this.#accumulator.flushes--;
    }
  }

  /**
   * Aborting does not affect a record that is already in a batch. That record is sent, and its promise reports the
   * result.
   */
  cancelOnAbort(send: WaitingSend, signal: AbortSignal, reject: (reason: unknown) => void): void {
    const { callback } = send;
    const onAbort = (): void => {
      if (!send.isWaiting) return;
      this.cancel(send);
      reject(signal.reason);
    };
    send.callback = (error, metadata) => {
      signal.removeEventListener('abort', onAbort);
      callback?.(error, metadata);
    };
    signal.addEventListener('abort', onAbort, { once: true });
  }

  /** Removes a send that is still waiting. Its callback is called only if there is an `error`. */
  cancel(send: WaitingSend, error?: KafkaError): void {
    const { callback } = send;
    send.callback = undefined;
    for (const sends of [this.#waiting, ...this.#waitingForMetadata.values()]) sends.dropCancelled();
    if (error !== undefined) callback?.(error, undefined);
    this.onProgress();
  }

  /** Called when buffer memory was released. The waiting sends receive the memory first, in order. */
  admitWaiting(): void {
    if (this.#waiting.size === 0) return;
    for (let head = this.#waiting.peek(); head !== undefined; head = this.#waiting.peek()) {
      if (head.callback !== undefined && !this.#endWait(head)) return;
      this.#waiting.take();
    }
    this.onProgress();
  }

  /** Called after records have left a queue, succeeded or failed. */
  onProgress(): void {
    const { fatalError } = this.#sender;
    if (fatalError !== undefined) this.failWaiting(() => fatalError);
    this.#accumulator.isStarved = this.#waiting.size > 0;
    const progress = this.#progress;
    if (progress.length === 0) return;
    this.#progress = [];
    for (const resolve of progress) resolve();
  }

  nextProgress(): Promise<void> {
    return new Promise((resolve) => this.#progress.push(resolve));
  }

  failWaiting(error: () => KafkaError): void {
    this.#waiting.failAll(error);
    for (const sends of this.#waitingForMetadata.values()) sends.failAll(error);
  }

  close(error: () => KafkaError): void {
    this.failWaiting(error);
    this.#waitingForMetadata.clear();
  }

  isTopicKnown(topic: string): boolean {
    return this.#router.find(topic, -1) !== undefined;
  }

  /** Adds the record to a batch of its partition. Returns false when metadata or buffer memory is missing. */
  #append(record: OutgoingRecord): boolean {
    const queue = this.#router.find(record.topic, record.partition)?.choose(record);
    return queue !== undefined && this.#accumulator.append(queue, record);
  }

  /** Returns the sends to this partition that are waiting for metadata. A later send must not overtake them. */
  #earlierSends(topic: string, partition: number): WaitingSends | undefined {
    const waiting = this.#waitingForMetadata;
    return waiting.size === 0 ? undefined : (waiting.get(topic) ?? waiting.get(partitionKey(topic, partition)));
  }

  #wait(send: WaitingSend): void {
    const earlier = this.#earlierSends(send.topic, send.partition);
    if (this.#waiting.size >= waitingSendsMax || (earlier?.size ?? 0) >= waitingSendsMax) {
      throw new BufferExhaustedError(`${waitingSendsMax} sends are already waiting`, { topic: send.topic });
    }
    if (earlier !== undefined) earlier.push(send);
    else if (this.#router.find(send.topic, send.partition) === undefined) this.#waitForMetadata(send);
    else this.#waitForMemory(send);
  }

  #waitForMemory(send: WaitingSend): void {
    this.#accumulator.isStarved = true;
    this.#waiting.push(send);
    this.#sender.wake();
  }

  #waitForMetadata(first: WaitingSend): void {
    const { topic, partition } = first;
    const key = this.isTopicKnown(topic) ? partitionKey(topic, partition) : topic;
    const partitionsMin = key === topic ? 1 : partition + 1;
    const timeoutError = (): KafkaError => this.#cluster.metadata.topicError(topic, partitionsMin);
    const sends = new WaitingSends(this.#cluster.runtime, timeoutError, () => this.onProgress());
    sends.push(first);
    this.#waitingForMetadata.set(key, sends);
    void this.#resolve(key, sends);
  }

  /** Processes the sends of one queue in order, as the metadata for each send becomes available. */
  async #resolve(key: string, sends: WaitingSends): Promise<void> {
    for (let head = sends.peek(); head !== undefined; head = sends.peek()) {
      const { topic, partition, deadlineMs } = head;
      const isForTopic = key === topic;
      if (this.#router.find(topic, partition) !== undefined) {
        sends.take();
        if (head.callback !== undefined && (this.#waiting.size > 0 || !this.#endWait(head))) {
          head.isWaiting = true;
          this.#waitForMemory(head);
        }
      } else if (isForTopic && this.isTopicKnown(topic)) {
        sends.take();
        head.isWaiting = true;
        const earlier = this.#waitingForMetadata.get(partitionKey(topic, partition));
        if (earlier === undefined) this.#waitForMetadata(head);
        else earlier.push(head);
      } else {
        try {
          await this.#cluster.metadata.topic(topic, deadlineMs, { partitionsMin: isForTopic ? 1 : partition + 1 });
        } catch (error) {
          // The first send has timed out, or its topic will never be available. Later sends may have time left.
          if (sends.peek() === head) sends.take()?.callback?.(asSendError(error, topic), undefined);
          // One refusal answers all waiting sends, each of which would otherwise wait for its own request.
          const refusedCount = error instanceof AuthorizationError ? sends.size : 0;
          for (let i = 0; i < refusedCount; i++) sends.take()?.callback?.(asSendError(error, topic), undefined);
        }
      }
    }
    // The queue is deleted in the same turn in which it was found empty. Otherwise a later send could be added to a
    // queue that is no longer processed.
    this.#waitingForMetadata.delete(key);
    this.onProgress();
  }

  /** Returns false when the send must continue to wait for buffer memory. */
  #endWait(send: WaitingSend): boolean {
    const { topic, partition } = send;
    if (this.#router.find(topic, partition) !== undefined) return this.#append(send);
    send.callback?.(new UnknownTopicOrPartitionError('the topic was deleted', { topic, partition }), undefined);
    return true;
  }
}

export function asSendError(error: unknown, topic: string): KafkaError {
  if (error instanceof KafkaError) return error;
  if (error instanceof TypeError) return new SerializationError(error.message, { topic, cause: error });
  return errorFromRpc(error, { topic });
}
