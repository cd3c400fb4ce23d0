import type { ConsumerConfig } from '../config.ts';
import { IllegalStateError } from '../errors.ts';
import { type Acknowledgements, nameOf } from './acknowledgements.ts';
import type { AssignedPartitions } from './assigned-partitions.ts';
import type { OpenDelivery, PartitionState } from './partition-state.ts';
import type { PollLoop } from './poll-loop.ts';

/** A loop that is left this often at one record is probably a function that returns a record from its loop. */
const leftTimesMax = 3;

/** One loop over records or batches, or one run. */
export interface Loop {
  readonly kind: 'records' | 'batches' | 'run';
  readonly repeatUnfinished?: boolean | undefined;
  isLeft: boolean;
}

interface ReaderParts<K, V> {
  readonly config: ConsumerConfig;
  readonly polling: PollLoop<K, V>;
  readonly partitions: AssignedPartitions<K, V>;
  readonly acknowledgements: Acknowledgements;
  /** The default for all loops. */
  readonly repeatUnfinished: boolean | undefined;
  readonly isClosed: () => boolean;
}

/** The poll, loop or run that has read last. The next read finishes its deliveries, unless it was left at them. */
export class CurrentReader<K, V> {
  readonly deliveries: OpenDelivery<K, V>[] = [];
  /** Undefined after `poll`. */
  loop: Loop | undefined;
  /** True while the body of a loop or a transaction has records, and has not committed them. */
  isWorking = false;
  readonly #parts: ReaderParts<K, V>;
  readonly #mayCommitInTransactions: boolean;
  readonly #leftAt = new WeakMap<PartitionState<K, V>, { readonly offset: bigint; readonly times: number }>();
  readonly #awaitingRest: (() => void)[] = [];

  constructor(parts: ReaderParts<K, V>) {
    this.#parts = parts;
    this.#mayCommitInTransactions = parts.config['group.id'] !== '' && !parts.config['enable.auto.commit'];
  }

  /** Returns false if the read is going to fail, in which case it must not displace the loop that is running. */
  beginRead(loop?: Loop): boolean {
    const { polling, partitions, acknowledgements, repeatUnfinished, isClosed } = this.#parts;
    if (polling.isPolling || isClosed()) return false;
    const left = this.loop === loop ? undefined : this.loop;
    const repeats = loop?.repeatUnfinished || (left?.repeatUnfinished ?? repeatUnfinished ?? loop?.repeatUnfinished);
    const isRepeating = left !== undefined && repeats !== false;
    this.loop = loop;
    let failure: Error | undefined;
    for (const delivery of this.deliveries.splice(0)) {
      const { state } = delivery.progress;
      state.putBack();
      if (isRepeating && delivery.stage === 'returned' && !acknowledgements.isExplicit) {
        if (repeats === undefined) failure ??= this.#countLeft(delivery);
        state.repeatFrom(delivery, this.#mayCommitInTransactions);
      }
      delivery.finish();
    }
    if (left !== undefined && acknowledgements.isExplicit) {
      left.isLeft = true;
      if (isRepeating) for (const state of partitions.values()) this.#repeatUnacknowledged(state);
    }
    if (failure !== undefined) throw failure;
    return true;
  }

  /**
   * RxJS does not tell a loop that its subscriber has gone until another record arrives. With acknowledgements, nothing
   * is lost if the next loop ends that wait.
   */
  displaceFor(loop: Loop): Promise<unknown> | undefined {
    const { polling, acknowledgements } = this.#parts;
    const waiting = polling.isPolling && this.loop !== loop ? this.loop : undefined;
    if (!acknowledgements.isExplicit || waiting === undefined || waiting.kind === 'run') return undefined;
    this.leave(waiting);
    return polling.ended();
  }

  /** A poll of the loop that is still waiting ends without a record, because nobody would process that record. */
  leave(loop: Loop): void {
    loop.isLeft = true;
    this.#parts.polling.wake();
    if (loop === this.loop) this.#parts.acknowledgements.endWait();
  }

  rest(): void {
    this.isWorking = false;
    if (this.#awaitingRest.length > 0) for (const resolve of this.#awaitingRest.splice(0)) resolve();
  }

  async rested(): Promise<void> {
    if (this.isWorking) await new Promise<void>((resolve) => this.#awaitingRest.push(resolve));
  }

  #countLeft(delivery: OpenDelivery<K, V>): Error | undefined {
    const { offset, progress } = delivery;
    const before = this.#leftAt.get(progress.state);
    const times = before?.offset === offset ? before.times + 1 : 1;
    this.#leftAt.set(progress.state, { offset, times });
    if (times !== leftTimesMax) return undefined;
    const message =
      `a loop was left ${times} times at ${nameOf(delivery)}, which is therefore read again; if you have handled it, ` +
      'call consumer.acknowledge(record) before break or return';
    return new IllegalStateError(message, { topic: progress.state.topic, partition: progress.state.partition });
  }

  #repeatUnacknowledged(state: PartitionState<K, V>): void {
    const { toCommit, next } = state.progress;
    if (toCommit === undefined || toCommit.offset >= next.offset) return;
    state.progress.forgetFrom(0n);
    state.repeatFrom(toCommit, this.#mayCommitInTransactions);
  }
}
