import type { Deadlines, Expiring } from '@naru/runtime';
import type { ReplicaLookup } from './replica-lookup.ts';

/**
 * The maximum time to wait for this broker to become leader of a partition that it was elected for, in milliseconds.
 */
export const leadershipWaitMsMax = 1_000;
/**
 * The maximum time to wait for a topic or partition that this broker does not know. If it exists, the metadata will
 * show it soon. Otherwise the client should receive the error promptly.
 */
export const unknownPartitionWaitMsMax = 300;
/** One request can name tens of thousands of unknown partitions, and a wait for each would block the event loop. */
export const awaitedPartitionsMax = 2_000;

/** One request that waits for one partition. */
class Waiting implements Expiring {
  /** The client receives no response (acks=0), and therefore no error. */
  readonly isAcksZero: boolean;
  /** Called once, when this broker leads the partition or the wait is over. */
  readonly resume: () => void;
  readonly #onExpired: (waiting: Waiting) => void;
  #slot = 0;

  constructor(resume: () => void, isAcksZero: boolean, onExpired: (waiting: Waiting) => void) {
    this.resume = resume;
    this.isAcksZero = isAcksZero;
    this.#onExpired = onExpired;
  }

  start(deadlines: Deadlines, waitMsMax: number): void {
    this.#slot = deadlines.set(this, waitMsMax);
  }

  stop(deadlines: Deadlines): void {
    deadlines.clear(this, this.#slot);
  }

  expired(): void {
    this.#onExpired(this);
  }
}

/**
 * Delays requests that arrive before this broker has become leader:
 *
 * 1. The controller writes the state of a partition, with broker 2 as the leader.
 * 2. Broker 1 sees the state, and a client learns of it (from CreateTopics or Metadata).
 * 3. The client sends a request to broker 2, which has not seen the state yet or is still opening the log.
 * 4. Broker 2 becomes leader.
 *
 * An error in step 3 costs a retry, fails a client that does not retry, and loses records with acks=0. Requests
 * therefore wait briefly for step 4:
 * - All requests wait if this broker knows that it was elected, knows of no election for the partition, or does not
 *   know the topic.
 * - Requests that have no response also wait if the partition has no leader.
 *
 * If this broker knows of another leader, the client probably has stale metadata and receives the error immediately.
 *
 * Requests that wait for the same partition resume in the order of their arrival.
 */
export class LeadershipWait {
  readonly #replicas: ReplicaLookup;
  readonly #deadlines: Deadlines;
  readonly #queues = new Map<string, Waiting[]>();

  constructor(replicas: ReplicaLookup, deadlines: Deadlines) {
    this.#replicas = replicas;
    this.#deadlines = deadlines;
    replicas.onLed(({ topic, index }) => this.#reconsider(topic, index));
    replicas.onStateSeen((topic, partition) => this.#reconsider(topic, partition));
  }

  /** No request is waiting. */
  get isIdle(): boolean {
    return this.#queues.size === 0;
  }

  /**
   * Whether a request for the partition must wait. It must wait if this broker does not lead the partition in the
   * latest known epoch but may do so soon, or if other requests are already waiting.
   */
  isDue(topic: string, partition: number, isAcksZero = false): boolean {
    if (this.#queues.size > 0 && this.#queues.has(keyOf(topic, partition))) return true;
    if (this.#queues.size >= awaitedPartitionsMax && !isAcksZero && this.#isUnknown(topic, partition)) return false;
    return !this.#isLed(topic, partition) && this.#mayBeLed(topic, partition, isAcksZero);
  }

  /** Calls `resume` once, unless the returned function cancels the wait first. */
  add(topic: string, partition: number, resume: () => void, isAcksZero = false): () => void {
    const key = keyOf(topic, partition);
    const queue = this.#queues.get(key) ?? [];
    this.#queues.set(key, queue);
    let isShort = !isAcksZero && this.#isUnknown(topic, partition);
    const waiting = new Waiting(resume, isAcksZero, (expired) => {
      if (isShort && !this.#isUnknown(topic, partition)) {
        isShort = false;
        expired.start(this.#deadlines, leadershipWaitMsMax - unknownPartitionWaitMsMax);
        return;
      }
      this.#remove(key, queue, expired);
      expired.resume();
    });
    waiting.start(this.#deadlines, isShort ? unknownPartitionWaitMsMax : leadershipWaitMsMax);
    queue.push(waiting);
    return () => this.#remove(key, queue, waiting);
  }

  /** Resolves when this broker leads the partition or the wait is over. */
  async settled(topic: string, partition: number): Promise<void> {
    if (this.isDue(topic, partition)) await new Promise<void>((resolve) => this.add(topic, partition, resolve));
  }

  #remove(key: string, queue: Waiting[], waiting: Waiting): void {
    const at = queue.indexOf(waiting);
    if (at < 0) return;
    waiting.stop(this.#deadlines);
    queue.splice(at, 1);
    if (queue.length === 0 && this.#queues.get(key) === queue) this.#queues.delete(key);
  }

  #isLed(topic: string, partition: number): boolean {
    const found = this.#replicas.find(topic, '', partition);
    if (found.kind !== 'partition' || !found.partition.isLeader) return false;
    return found.partition.leaderEpoch >= this.#replicas.leaderOf(topic, partition).leaderEpoch;
  }

  #mayBeLed(topic: string, partition: number, isAcksZero: boolean): boolean {
    if (this.#replicas.isElected(topic, partition)) return true;
    const { leaderId, leaderEpoch } = this.#replicas.leaderOf(topic, partition);
    if (leaderId >= 0) return false;
    // The partition is new: at most its replica assignment is known.
    return leaderEpoch < 0 || isAcksZero;
  }

  #isUnknown(topic: string, partition: number): boolean {
    return this.#replicas.find(topic, '', partition).kind === 'unknown-topic-or-partition';
  }

  /** The metadata or the role of the partition has changed. */
  #reconsider(topic: string, partition: number): void {
    const key = keyOf(topic, partition);
    const queue = this.#queues.size === 0 ? undefined : this.#queues.get(key);
    if (queue === undefined) return;
    const isLed = this.#isLed(topic, partition);
    for (let first = queue[0]; first !== undefined; first = queue[0]) {
      if (!isLed && this.#mayBeLed(topic, partition, first.isAcksZero)) return;
      this.#remove(key, queue, first);
      first.resume();
    }
  }
}

function keyOf(topic: string, partition: number): string {
  return `${topic}/${partition}`;
}
