import type { Timer } from '@naru/runtime';
import type { Cluster } from '../cluster/cluster.ts';
import { channels } from '../diagnostics/channels.ts';
import { announceReceived } from '../diagnostics/consumer-messages.ts';
import { IllegalStateError, WakeupError } from '../errors.ts';
import { EventLoopShare } from '../rules/event-loop-share.ts';
import type { Acknowledgements } from './acknowledgements.ts';
import type { AssignedPartitions } from './assigned-partitions.ts';
import type { BufferedRecords, TakeLimits } from './buffered-records.ts';
import type { Fetcher } from './fetcher.ts';
import type { ConsumerGroup } from './groups/consumer-group.ts';
import type { OpenDelivery } from './partition-state.ts';

/** How long an iteration waits in one poll. It determines only how often an idle loop runs. */
export const iterationPollMs = 60_000;
/** The interval at which a poll checks whether the rebalance listener has returned. Events wake it earlier. */
const busyPollMs = 1_000;

export interface PollLoopParts<K, V> {
  readonly cluster: Cluster;
  /** For diagnostics channels. */
  readonly name: { readonly clientId: string; readonly groupId: string };
  readonly group: () => ConsumerGroup | undefined;
  readonly partitions: AssignedPartitions<K, V>;
  readonly buffered: BufferedRecords<K, V>;
  readonly fetcher: Fetcher<K, V>;
  readonly acknowledgements: Acknowledgements;
  /** Throws when the consumer is closed. */
  readonly checkOpen: () => void;
}

export interface PollRequest extends TakeLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** Returns true when the caller has other work to do. */
  readonly isEnough?: () => boolean;
  /** The poll continues a wait, so it does not fail if the application has unsubscribed in the meantime. */
  readonly isContinued?: boolean;
}

/** Waits for records, for the consumer's group and for wakeups. Only one poll can run at a time. */
export class PollLoop<K, V> {
  readonly #parts: PollLoopParts<K, V>;
  readonly #share: EventLoopShare;
  #isPolling = false;
  #isWakeupPending = false;
  /** The waiting poll, and calls that wait for a position. */
  readonly #waiting = new Set<() => void>();
  readonly #awaitingEnd: (() => void)[] = [];
  #soon: Timer | undefined;

  constructor(parts: PollLoopParts<K, V>) {
    this.#parts = parts;
    this.#share = EventLoopShare.of(parts.cluster.runtime);
  }

  /** Makes a waiting poll check its conditions again. */
  wake(): void {
    if (this.#waiting.size > 0) for (const done of [...this.#waiting]) done();
  }

  /** Wakes the poll in the next turn of the event loop, so that it returns all records that are ready by then. */
  wakeSoon(): void {
    this.#soon ??= this.#parts.cluster.runtime.timers.after(0, () => {
      this.#soon = undefined;
      this.wake();
    });
  }

  get isPolling(): boolean {
    return this.#isPolling;
  }

  /** Resolves when the poll that is running has ended. */
  ended(): Promise<void> {
    return new Promise((resolve) => this.#awaitingEnd.push(resolve));
  }

  /** Fails the waiting poll, or the next one, with a `WakeupError`. */
  interrupt(): void {
    this.#isWakeupPending = true;
    this.wake();
  }

  /** Also adds the records to `held`, where the next read finds them even if the caller never continues. */
  async poll(request: PollRequest, held?: OpenDelivery<K, V>[]): Promise<OpenDelivery<K, V>[]> {
    const { signal, isEnough, budget } = request;
    const { cluster, name, buffered, acknowledgements } = this.#parts;
    const group = this.#enter(request.isContinued ?? false);
    try {
      const beganMs = cluster.nowMs();
      const deadlineMs = beganMs + request.timeoutMs;
      const turn = this.#share.turnIfDue();
      if (turn !== undefined) await turn;
      for (;;) {
        // While the rebalance listener is running, the poll waits for it regardless of its own timeout.
        if (!group?.isBusy) {
          this.#checkBeforeRead(signal);
          const checkMs = acknowledgements.check(() => buffered.hasRecords());
          const mayRead = group?.mayRead() ?? true;
          const records = mayRead ? this.#collect(request) : [];
          held?.push(...records);
          const isIdle = records.length === 0 && !isEnough?.();
          const commitCheckMs = (isIdle ? group?.commitIfDue() : undefined) ?? Number.POSITIVE_INFINITY;
          // The commit may be all that the caller was waiting for.
          if (!isIdle || isEnough?.() || budget?.isSpent || cluster.nowMs() >= deadlineMs) {
            if (!channels.receive.hasSubscribers) return records;
            for (const open of records) announceReceived(name, open.allWaiting, beganMs, cluster.runtime.clock);
            return records;
          }
          // A deserializer may have ended the poll, and nothing was waiting for its wakeup.
          this.#checkBeforeRead(signal);
          const isMore = mayRead && buffered.isInterrupted;
          await this.arrival(isMore ? 0 : Math.min(deadlineMs, commitCheckMs, checkMs), signal);
        } else {
          await this.arrival(cluster.nowMs() + busyPollMs, undefined);
        }
      }
    } finally {
      group?.leavePoll();
      this.#isPolling = false;
      while (this.#awaitingEnd.length > 0) this.#awaitingEnd.shift()?.();
    }
  }

  #enter(isContinued: boolean): ConsumerGroup | undefined {
    const { checkOpen, partitions } = this.#parts;
    const group = this.#parts.group();
    checkOpen();
    if (this.#isPolling) throw new IllegalStateError('another poll is waiting');
    if (partitions.size === 0 && !group?.isSubscribed && !isContinued) {
      throw new IllegalStateError('no partition is assigned and nothing is subscribed to');
    }
    this.#isPolling = true;
    partitions.activity.pinned.clear();
    group?.enterPoll();
    return group;
  }

  #checkBeforeRead(signal: AbortSignal | undefined): void {
    this.#parts.checkOpen();
    signal?.throwIfAborted();
    if (this.#isWakeupPending) {
      this.#isWakeupPending = false;
      throw new WakeupError('wakeup() was called');
    }
    const failure = this.#parts.group()?.takeFailure();
    if (failure !== undefined) throw failure;
  }

  /**
   * Called between two records of an iteration. Reports activity, and lets a waiting rebalance proceed before all
   * records have been delivered.
   */
  beforeRecord(): Promise<void> | undefined {
    const group = this.#parts.group();
    const nowMs = this.#parts.cluster.nowMs();
    group?.onActive(nowMs);
    return group?.needsPoll ? this.serveGroup(group) : this.#share.turnIfDue(nowMs);
  }

  /** Runs a poll that returns no records. */
  async serveGroup(group: ConsumerGroup): Promise<void> {
    await this.poll({ timeoutMs: iterationPollMs, max: 0, signal: undefined, isEnough: () => !group.needsPoll });
  }

  #collect(limits: TakeLimits): OpenDelivery<K, V>[] {
    const { room } = this.#parts.acknowledgements;
    try {
      return this.#parts.buffered.take(room < limits.max ? { ...limits, max: room } : limits);
    } finally {
      this.#parts.fetcher.wake();
    }
  }

  /** Resolves when something arrives, at a wakeup or at the deadline. */
  arrival(deadlineMs: number, signal: AbortSignal | undefined): Promise<void> {
    const { cluster } = this.#parts;
    return new Promise((resolve) => {
      const done = (): void => {
        timer.cancel();
        signal?.removeEventListener('abort', done);
        this.#waiting.delete(done);
        resolve();
      };
      const delayMs = Math.max(0, deadlineMs - cluster.nowMs());
      const timer: Timer = cluster.runtime.timers.after(delayMs, done);
      signal?.addEventListener('abort', done, { once: true });
      this.#waiting.add(done);
    });
  }
}
