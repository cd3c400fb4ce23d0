import type { Cluster } from '../cluster/cluster.ts';
import type { ProducerConfig } from '../config.ts';
import { BufferExhaustedError, KafkaError, SerializationError, UnknownTopicOrPartitionError } from '../errors.ts';
import { errorFromRpc } from '../errors-from-wire.ts';
import { partitionKey } from '../topic-partition.ts';
import type { Accumulator, OutgoingRecord } from './accumulator.ts';
import { type HeldSend, HeldSends } from './held-sends.ts';
import type { Notify } from './send-callback.ts';
import type { Sender } from './sender.ts';
import type { TopicRoute, TopicRouter } from './topic-router.ts';
import { RecordPacker, type SendCall, unpack, type WaitingSend } from './waiting-send.ts';
import { WaitingSends } from './waiting-sends.ts';

/** Maximum number of sends that wait in one queue, apart from the records of lists. Further sends fail immediately. */
const waitingSendsMax = 1_000_000;

export interface SendQueuesParts {
  readonly cluster: Cluster;
  readonly config: ProducerConfig;
  readonly accumulator: Accumulator;
  readonly router: TopicRouter;
  readonly sender: Sender;
  readonly notify: Notify;
}

/**
 * Adds records to batches in the order of the calls to `send`. A record waits in a queue for up to `max.block.ms` while
 * metadata or buffer memory is unavailable.
 */
export class SendQueues {
  readonly held: HeldSends = new HeldSends((send) => this.#addReleased(send));
  readonly #cluster: Cluster;
  readonly #maxBlockMs: number;
  readonly #accumulator: Accumulator;
  readonly #router: TopicRouter;
  readonly #sender: Sender;
  readonly #notify: Notify;
  readonly #packer = new RecordPacker();
  /**
   * The key is the topic, or the `partitionKey` if the topic exists but lacks the partition. Sends to a missing
   * partition therefore do not delay sends to other partitions.
   */
  readonly #queues = new Map<string, WaitingSends>();
  /**
   * The queues that wait for buffer memory; all others wait for metadata. They take turns, so that a long list delays
   * only its own topic.
   */
  readonly #starved = new Set<WaitingSends>();
  #isAdvancing = false;
  #progress: (() => void)[] = [];

  constructor({ cluster, config, accumulator, router, sender, notify }: SendQueuesParts) {
    this.#cluster = cluster;
    this.#maxBlockMs = config['max.block.ms'];
    this.#accumulator = accumulator;
    this.#router = router;
    this.#sender = sender;
    this.#notify = notify;
  }

  /** Copies the record into a batch, or into a queue, in which case it returns the entry. */
  add(record: OutgoingRecord, list: SendCall | undefined): WaitingSend | undefined {
    if (this.held.size > 0) this.held.release();
    const { topic, partition } = record;
    const route = this.#router.find(topic, partition);
    const isNext = this.#queues.size === 0 || (this.#starved.size === 0 && this.#earlierSends(record) === undefined);
    if (isNext && route !== undefined && this.#accumulator.append(route.choose(record), record)) return undefined;
    const earlier = this.#earlierSends(record);
    if (list === undefined && (earlier?.singlesCount ?? 0) >= waitingSendsMax) {
      throw new BufferExhaustedError(`${waitingSendsMax} sends are already waiting`, { topic });
    }
    const send = this.#packer.pack(record, list ?? { atMs: this.#cluster.nowMs(), isList: false });
    if (earlier === undefined) this.#open(send);
    else earlier.push(send);
    return send;
  }

  /** Copies the record of a stream, which keeps its place among the calls. */
  hold(record: OutgoingRecord, signal: AbortSignal): HeldSend {
    return this.held.hold(this.#packer.pack(record, { atMs: this.#cluster.nowMs(), isList: true }), signal);
  }

  #addReleased(send: WaitingSend): void {
    try {
      this.add(unpack(send), send.call);
    } catch (error) {
      this.#notify(send.callback, asSendError(error, send.topic));
    }
  }

  /** Whether a send is waiting for buffer memory, or for the metadata of `topic` (default: of any topic). */
  isBlocked(topic?: string): boolean {
    if (this.#starved.size > 0) return true;
    return topic === undefined ? [...this.#queues.keys()].some((key) => !key.includes('/')) : this.#queues.has(topic);
  }

  /** Resolves when every record that was added before this call has succeeded or failed. */
  async flush(): Promise<void> {
    this.#accumulator.flushes++;
    this.#sender.wake();
    try {
      this.held.release();
      // The partitioner has called during a release, which ends before the next microtask.
      if (this.held.size > 0) await Promise.resolve().then(() => this.held.release());
      const left = async (all: readonly WaitingSends[]): Promise<void> => {
        for (const [sends, entered] of all.map((one) => [one, one.enteredCount] as const)) {
          while (sends.leftCount < entered) await this.nextProgress();
        }
      };
      await left([...this.#queues.values()]);
      // In the meantime, sends to a missing partition of an existing topic have moved to another queue.
      await left([...this.#queues.values()].filter(({ key }) => key.includes('/')));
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
      reject(signal.reason);
      this.cancel(send, cancelledError(signal));
    };
    send.callback = (error, metadata) => {
      signal.removeEventListener('abort', onAbort);
      callback?.(error, metadata);
    };
    signal.addEventListener('abort', onAbort, { once: true });
  }

  /** Removes a send that is still waiting. Through its callback, a transaction learns that it lacks a record. */
  cancel(send: WaitingSend, error: KafkaError): void {
    const { callback } = send;
    send.callback = undefined;
    for (const sends of this.#queues.values()) sends.dropCancelled();
    this.#notify(callback, error);
    this.#advance();
    this.onProgress();
  }

  /** Called when buffer memory was released. The waiting sends receive the memory first. */
  admitWaiting(): void {
    if (this.#starved.size === 0) return;
    this.#advance();
    this.onProgress();
  }

  /** Called after records have left a queue, succeeded or failed. */
  onProgress(): void {
    const { fatalError } = this.#sender;
    if (fatalError !== undefined) this.failWaiting(fatalError);
    this.#accumulator.isStarved = this.#starved.size > 0;
    const progress = this.#progress;
    if (progress.length === 0) return;
    this.#progress = [];
    for (const resolve of progress) resolve();
  }

  nextProgress(): Promise<void> {
    return new Promise((resolve) => this.#progress.push(resolve));
  }

  failWaiting(error: KafkaError): void {
    for (let send = this.held.take(); send !== undefined; send = this.held.take()) this.#notify(send.callback, error);
    for (const sends of [...this.#queues.values()]) this.#fail(sends, error);
    this.#advance();
  }

  isTopicKnown(topic: string): boolean {
    return this.#router.find(topic, -1) !== undefined;
  }

  /** Returns the waiting sends that a send to this partition must not overtake. */
  #earlierSends({ topic, partition }: OutgoingRecord): WaitingSends | undefined {
    return this.#queues.get(topic) ?? this.#queues.get(partitionKey(topic, partition));
  }

  #open(first: WaitingSend): WaitingSends {
    const { topic, partition } = first;
    const hasRoute = this.#router.find(topic, partition) !== undefined;
    const key = !hasRoute && this.isTopicKnown(topic) ? partitionKey(topic, partition) : topic;
    const sends = new WaitingSends(key, this.#cluster.runtime, this.#maxBlockMs, (due) => this.#expire(due));
    this.#queues.set(key, sends);
    sends.push(first);
    if (hasRoute) {
      this.#starved.add(sends);
      this.#hurry();
    } else void this.#awaitMetadata(sends);
    return sends;
  }

  /** Lingering batches hold the memory for which sends are waiting. */
  #hurry(): void {
    this.#accumulator.isStarved = true;
    this.#sender.wake();
  }

  async #awaitMetadata(sends: WaitingSends): Promise<void> {
    for (let head = sends.peek(); head !== undefined; head = sends.peek()) {
      const { deadlineMs } = sends;
      try {
        await this.#cluster.metadata.topic(head.topic, deadlineMs, { partitionsMin: partitionsMin(sends, head) });
        break;
      } catch (cause) {
        const error = asSendError(cause, head.topic);
        // One refusal answers all waiting sends. After a timeout, later sends may have time left.
        if (!error.retriable && this.#cluster.nowMs() < deadlineMs) this.#fail(sends, error);
        this.#expire(sends);
      }
    }
    if (sends.size === 0) this.#queues.delete(sends.key);
    else this.#starved.add(sends);
    this.#advance();
    this.onProgress();
    if (this.#starved.size > 0) this.#hurry();
  }

  /** Moves waiting sends into batches until the memory is used up. */
  #advance(): void {
    // Partitioners and callbacks may call the producer.
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    for (const sends of this.#starved) {
      let hasMemory = this.#advanceFirst(sends);
      while (hasMemory && this.#starved.size === 1 && this.#starved.has(sends)) hasMemory = this.#advanceFirst(sends);
      // The queue keeps its turn, so that small records cannot starve a large one.
      if (!hasMemory) break;
      if (this.#starved.delete(sends)) this.#starved.add(sends);
    }
    this.#isAdvancing = false;
  }

  /** Returns false if the first send must continue to wait for buffer memory. */
  #advanceFirst(sends: WaitingSends): boolean {
    sends.dropCancelled();
    const send = sends.peek();
    if (send === undefined) {
      this.#starved.delete(sends);
      this.#queues.delete(sends.key);
      return true;
    }
    const { topic, partition } = send;
    const route = this.#router.find(topic, partition);
    const earlier =
      partition < 0 || this.#queues.size === 1 ? undefined : this.#queues.get(partitionKey(topic, partition));
    if (route !== undefined && (earlier ?? sends) === sends) return this.#append(sends, send, route);
    if (sends.key === topic && this.isTopicKnown(topic)) {
      sends.take();
      if (earlier === undefined) this.#open(send).advancedMs = sends.advancedMs;
      else earlier.push(send);
    } else {
      this.#starved.delete(sends);
      this.#queues.delete(sends.key);
      this.#fail(sends, new UnknownTopicOrPartitionError('the topic was deleted', { topic }));
    }
    return true;
  }

  #append(sends: WaitingSends, send: WaitingSend, route: TopicRoute): boolean {
    try {
      const record = unpack(send);
      const queue = route.choose(record);
      // The partitioner may have cancelled the send, or aborted its transaction.
      if (!send.isWaiting) return true;
      if (!this.#accumulator.append(queue, record)) return false;
      if (send.call.isList) sends.advancedMs = this.#cluster.nowMs();
      if (this.held.size > 0) this.held.advancedMs = this.#cluster.nowMs();
      if (send.isWaiting) sends.take();
    } catch (error) {
      if (send.isWaiting) this.#notify(sends.take()?.callback, asSendError(error, send.topic));
    }
    return true;
  }

  #expire(sends: WaitingSends): void {
    const head = sends.peek();
    if (head !== undefined) this.#fail(sends, this.#timeoutError(sends, head), this.#cluster.nowMs());
    this.#advance();
    this.onProgress();
  }

  #timeoutError(sends: WaitingSends, head: WaitingSend): KafkaError {
    const { metadata, problems } = this.#cluster;
    if (!this.#starved.has(sends)) return metadata.topicError(head.topic, partitionsMin(sends, head));
    const cause = problems.reason === undefined ? '' : `; ${problems.reason}`;
    return new BufferExhaustedError(`buffer.memory was full for max.block.ms${cause}`, { topic: head.topic });
  }

  /** Fails the sends with a deadline up to `untilMs`, but not those that their callbacks add. */
  #fail(sends: WaitingSends, error: KafkaError, untilMs = Number.POSITIVE_INFINITY): void {
    const entered = sends.enteredCount;
    while (sends.leftCount < entered && sends.deadlineMs <= untilMs) this.#notify(sends.take()?.callback, error);
  }
}

/** The number of partitions that the topic needs before the queue can advance. */
function partitionsMin({ key }: WaitingSends, { topic, partition }: WaitingSend): number {
  return key === topic ? 1 : partition + 1;
}

export function cancelledError({ reason }: AbortSignal): KafkaError {
  return new KafkaError('a send was cancelled by its signal', { cause: reason, outcome: 'definite' });
}

export function asSendError(error: unknown, topic: string): KafkaError {
  if (error instanceof KafkaError) return error;
  if (error instanceof TypeError) return new SerializationError(error.message, { topic, cause: error });
  return errorFromRpc(error, { topic });
}
