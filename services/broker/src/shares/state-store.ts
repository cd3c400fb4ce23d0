import { errorCodes, kafkaError } from '@naru/kafka-protocol';
import type { Logger } from '@naru/observability';
import type { shareState } from '@naru/rpc';
import { backoffMs, type Clock } from '@naru/runtime';
import type { CoordinatorLinks } from './coordinator-links.ts';
import type { ShareError } from './core/share-rules.ts';
import type { ShareState, StoredState } from './core/share-state.ts';

export interface StateStoreOptions {
  readonly key: shareState.SharePartitionKey;
  readonly leaderEpoch: number;
  readonly links: CoordinatorLinks;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly startOffsets: () => Promise<{ readonly resetOffset: number; readonly logStartOffset: number }>;
  readonly onLoaded: (stored: StoredState) => void;
  /** A call has ended, so `run` may have work. */
  readonly onSettled: () => void;
  /** The state must be discarded. Without an error, it was reset and can be loaded again. */
  readonly onFenced: (error: ShareError | undefined) => void;
}

interface Waiter {
  readonly call: number;
  readonly sinceMs: number;
  readonly done: (error?: ShareError) => void;
}

/** Shorter than the request timeout of clients, which would close their connections and lose their other locks. */
const waitMsMax = 15_000;
/** A replicated write costs much more than an acknowledgement, so writes that block nobody keep this distance. */
const writeIntervalMs = 10;
const checkIntervalMs = 60_000;
/** A coordinator that is moving causes fewer failures. */
const quietFailuresMax = 10;
const createsNothing = { resetOffset: -1, logStartOffset: -1 };

export const notLeader: ShareError = {
  error: 'NOT_LEADER_OR_FOLLOWER',
  message: 'The leader of the partition has changed.',
};

/**
 * Keeps the state of one share partition at its group's coordinator (Q2, Q6). One call is in flight at a time, and it
 * is repeated until it succeeds or is fenced. Every successful call also proves that the group has not been reset.
 */
export class StateStore {
  stateEpoch = -1;
  /** The number of calls that have succeeded. The first one loads the state. */
  completedCalls = 0;
  /** The time at which a postponed write or attempt starts. */
  dueMs: number | undefined;
  /** The name of the error with which the calls keep failing. */
  problem: string | undefined;
  readonly #options: StateStoreOptions;
  readonly #waiters: Waiter[] = [];
  #sequence = 0;
  #requiredCalls = 1;
  #call: (() => Promise<number>) | undefined;
  #failures = 0;
  #checkedMs = 0;
  #writtenMs = Number.NEGATIVE_INFINITY;
  #isInFlight = false;
  #isClosed = false;

  constructor(options: StateStoreOptions) {
    this.#options = options;
  }

  get isBusy(): boolean {
    return this.#call !== undefined;
  }

  get isFailing(): boolean {
    return this.#failures > 0;
  }

  /** Requests a call that starts as soon as possible after this moment, and returns its number. */
  requireCall(): number {
    this.#requiredCalls = this.completedCalls + (this.isBusy ? 2 : 1);
    return this.#requiredCalls;
  }

  /** Calls `done` when all changes of the state so far are replicated. After an error, they may still take effect. */
  whenStored(state: ShareState, done: Waiter['done']): void {
    const call = this.completedCalls + (this.isBusy ? 1 : 0) + (state.hasChanges ? 1 : 0);
    if (call === this.completedCalls) done();
    else this.#waiters.push({ call, sinceMs: this.#options.clock.monotonicMs(), done });
  }

  /** Starts the call or the attempt that is due. */
  run(state: ShareState | undefined, nowMs: number): void {
    while (nowMs - (this.#waiters[0]?.sinceMs ?? nowMs) >= waitMsMax) {
      const message = "The group's coordinator has not stored the acknowledgement. The records may be delivered again.";
      this.#waiters.shift()?.done({ error: 'COORDINATOR_NOT_AVAILABLE', message });
    }
    const mayWait = state?.hasChanges && this.completedCalls >= this.#requiredCalls;
    if (!this.isBusy) this.dueMs = mayWait ? this.#writtenMs + writeIntervalMs : undefined;
    if (this.#isInFlight || nowMs < (this.dueMs ?? nowMs)) return;
    this.#call ??= this.#nextCall(state, nowMs);
    if (this.#call === undefined) return;
    this.#isInFlight = true;
    this.dueMs = undefined;
    void this.#call().then((errorCode) => this.#settled(errorCode));
  }

  close(error: ShareError): void {
    this.#isClosed = true;
    for (const { done } of this.#waiters.splice(0)) done(error);
  }

  #nextCall(state: ShareState | undefined, nowMs: number): (() => Promise<number>) | undefined {
    const { key, leaderEpoch, links, startOffsets, onLoaded } = this.#options;
    if (state?.hasChanges) {
      this.#writtenMs = nowMs;
      const write = {
        key,
        leaderEpoch,
        stateEpoch: this.stateEpoch,
        sequence: ++this.#sequence,
        ...state.takeChanges(),
      };
      return () => links.write(write);
    }
    if (this.completedCalls >= this.#requiredCalls && nowMs - this.#checkedMs < checkIntervalMs) return undefined;
    const offsets = state === undefined ? startOffsets() : createsNothing;
    return async () => {
      const loaded = await links.load({ key, leaderEpoch, ...(await offsets) });
      if (loaded?.errorCode !== errorCodes.NONE || this.#isClosed)
        return loaded?.errorCode ?? errorCodes.NETWORK_EXCEPTION;
      if (state !== undefined) return errorCodes[loaded.stateEpoch === this.stateEpoch ? 'NONE' : 'FENCED_STATE_EPOCH'];
      this.stateEpoch = loaded.stateEpoch;
      this.#sequence = loaded.sequence;
      onLoaded(loaded as StoredState);
      return errorCodes.NONE;
    };
  }

  #settled(errorCode: number): void {
    if (this.#isClosed) return;
    const { clock, logger, key, onSettled, onFenced } = this.#options;
    this.#isInFlight = false;
    onSettled();
    const { name } = kafkaError(errorCode);
    switch (name) {
      case 'NONE':
        this.#call = undefined;
        this.#failures = 0;
        this.problem = undefined;
        this.#checkedMs = clock.monotonicMs();
        this.completedCalls++;
        while (this.#waiters[0]?.call === this.completedCalls) this.#waiters.shift()?.done();
        break;
      case 'FENCED_LEADER_EPOCH':
        onFenced(notLeader);
        break;
      case 'FENCED_STATE_EPOCH':
      case 'GROUP_ID_NOT_FOUND': {
        // Kafka's clients retry after this error, whereas GROUP_ID_NOT_FOUND would end their poll.
        const message = `Share group ${key.groupId} has no state for the partition. Join the group first.`;
        onFenced(this.completedCalls > 0 ? undefined : { error: 'UNKNOWN_TOPIC_OR_PARTITION', message });
        break;
      }
      default:
        this.dueMs = clock.monotonicMs() + backoffMs(this.#failures++, 20, 500);
        if (this.#failures >= quietFailuresMax) this.problem = name;
        if (this.#failures === quietFailuresMax) logger.warn({ ...key, error: name }, 'could not store share state');
    }
  }
}
