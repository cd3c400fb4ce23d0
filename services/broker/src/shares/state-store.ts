import { errorCodes, kafkaError } from '@naru/kafka-protocol';
import type { Logger } from '@naru/observability';
import type { shareState } from '@naru/rpc';
import { assert, backoffMs, type Clock } from '@naru/runtime';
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
  readonly sinceMs: number;
  readonly done: (error?: ShareError) => void;
}

/** A load, a write or a check. It covers all changes of the state from before its first attempt. */
export class StateCall {
  /** It starts as soon as possible, even without changes. */
  isRequired = false;
  /** It is a write even without changes, which neither waits in line with the loads nor returns the state. */
  isWrite = false;
  hasSucceeded = false;
  readonly waiters: Waiter[] = [];

  get isWanted(): boolean {
    return this.isRequired || this.waiters.length > 0;
  }
}

/** Resolves with an error code. */
type Attempt = () => Promise<number>;

/** A call moves between `in-flight` and `backing-off` until it succeeds. Every phase can change to `closed`. */
type Phase =
  | { readonly name: 'idle' | 'closed'; readonly call?: undefined }
  | { readonly name: 'in-flight' | 'backing-off'; readonly call: StateCall; readonly attempt: Attempt };

/** Shorter than the request timeout of clients, which would close their connections and lose their other locks. */
const waitMsMax = 15_000;
/** A replicated write costs much more than an acknowledgement, so writes that block nobody keep this distance. */
const writeIntervalMs = 10;
/** A coordinator that is moving causes fewer failures. */
const quietFailuresMax = 10;
/**
 * A leader that has been replaced must not repeat a job whose successor has run (Q9). It delivers only for this long
 * after a call, and its replacement also waits until workers have returned the jobs that they have acquired ahead.
 */
const leaseMs = 500;
const takeoverMs = leaseMs + 300;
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
  /** The time at which a postponed write or attempt starts. */
  dueMs: number | undefined;
  /** The name of the error with which the calls keep failing. */
  problem: string | undefined;
  /** The time in which no other leader delivers the jobs of limited keys. */
  leasedFromMs = 0;
  leasedUntilMs = 0;
  /** How long the last call took, unless it met a single outage. */
  lastCallMs = 0;
  #startedMs = 0;
  #hadFailures = false;
  readonly #leaseWaiters: ((hasSucceeded: boolean) => void)[] = [];
  readonly #options: StateStoreOptions;
  #phase: Phase = { name: 'idle' };
  /** The call that has not started yet. */
  #next = new StateCall();
  #sequence = 0;
  #failures = 0;
  /** Whether a load has its turn, or waits for it. */
  #isInLine = false;
  #writtenMs = Number.NEGATIVE_INFINITY;

  constructor(options: StateStoreOptions) {
    this.#options = options;
    this.requireCall();
  }

  get isBusy(): boolean {
    return this.#phase.call !== undefined;
  }

  /** No call is in flight or wanted. */
  get isIdle(): boolean {
    return !this.isBusy && !this.#next.isWanted;
  }

  get hasWaiters(): boolean {
    return this.#next.waiters.length + (this.#phase.call?.waiters.length ?? 0) > 0;
  }

  get isFailing(): boolean {
    return this.#failures > 0;
  }

  /** Requests a call that starts as soon as possible after this moment. */
  requireCall(): StateCall {
    this.#next.isRequired = true;
    return this.#next;
  }

  /** Calls `done` when the attempt in flight, or else a new one, has ended. The lease may have expired by then. */
  renewLease(done: ((hasSucceeded: boolean) => void) | undefined): void {
    if (!this.isBusy) this.requireCall().isWrite = true;
    if (done !== undefined) this.#leaseWaiters.push(done);
  }

  /** Calls `done` when all changes of the state so far are replicated. After an error, they may still take effect. */
  whenStored(state: ShareState, done: Waiter['done']): void {
    const call = state.hasChanges ? this.#next : this.#phase.call;
    if (call === undefined) done();
    else this.whenDone(call, done);
  }

  whenDone(call: StateCall, done: Waiter['done']): void {
    assert(this.#phase.name !== 'closed' && !call.hasSucceeded, 'Q7: only a pending call has waiters');
    call.waiters.push({ sinceMs: this.#options.clock.monotonicMs(), done });
  }

  /** Starts the call or the attempt that is due. */
  run(state: ShareState | undefined, nowMs: number): void {
    expireWaiters(this.#phase.call?.waiters ?? [], nowMs);
    expireWaiters(this.#next.waiters, nowMs);
    const phase = this.#phase;
    if (phase.name === 'backing-off' && nowMs >= (this.dueMs as number)) this.#start(phase.call, phase.attempt);
    if (phase.name !== 'idle') return;
    const call = this.#next;
    this.dueMs = state?.hasChanges && !call.isRequired ? this.#writtenMs + writeIntervalMs : undefined;
    const isDue = this.dueMs === undefined ? call.isWanted : nowMs >= this.dueMs;
    if (!isDue) return;
    const isWrite = state !== undefined && (state.hasChanges || call.isWrite);
    // A check may have been waiting for its turn.
    if (isWrite) this.#leaveLine();
    else {
      this.#isInLine = true;
      if (!this.#options.links.beginLoad(this.#options.key, this.#options.onSettled)) return;
    }
    this.#next = new StateCall();
    this.#startedMs = nowMs;
    this.#start(call, isWrite ? this.#writeAttempt(state, nowMs) : this.#loadAttempt(state));
  }

  close(error: ShareError): void {
    const waiters = [...(this.#phase.call?.waiters.splice(0) ?? []), ...this.#next.waiters.splice(0)];
    this.#phase = { name: 'closed' };
    this.#leaveLine();
    for (const { done } of waiters) done(error);
    for (const done of this.#leaseWaiters.splice(0)) done(false);
  }

  #leaveLine(): void {
    if (this.#isInLine) this.#options.links.endLoad(this.#options.onSettled);
    this.#isInLine = false;
  }

  #start(call: StateCall, attempt: Attempt): void {
    assert(this.#phase.name === 'idle' || this.#phase.name === 'backing-off', 'Q6: one call is in flight at a time');
    this.#phase = { name: 'in-flight', call, attempt };
    this.dueMs = undefined;
    void attempt().then((errorCode) => this.#settled(call, errorCode));
  }

  #writeAttempt(state: ShareState, nowMs: number): Attempt {
    const { key, leaderEpoch, links } = this.#options;
    assert(this.stateEpoch >= 0, 'Q6: a write has the epoch of the loaded state');
    this.#writtenMs = nowMs;
    const write = { key, leaderEpoch, stateEpoch: this.stateEpoch, sequence: ++this.#sequence, ...state.takeChanges() };
    return () => links.write(write);
  }

  /** Loads the state, or checks that the loaded state has not been reset. */
  #loadAttempt(state: ShareState | undefined): Attempt {
    const { key, leaderEpoch, links, startOffsets, onLoaded, clock } = this.#options;
    const offsets = state === undefined ? startOffsets() : createsNothing;
    return async () => {
      const loaded = await links.load({ key, leaderEpoch, wantsDeadJobs: state === undefined, ...(await offsets) });
      if (loaded?.errorCode !== errorCodes.NONE || this.#phase.name === 'closed')
        return loaded?.errorCode ?? errorCodes.NETWORK_EXCEPTION;
      if (state === undefined) {
        this.stateEpoch = loaded.stateEpoch;
        this.#sequence = loaded.sequence;
        if (loaded.hasFenced || this.#failures > 0) this.leasedFromMs = clock.monotonicMs() + takeoverMs;
        onLoaded(loaded as StoredState);
      } else if (loaded.stateEpoch !== this.stateEpoch) return errorCodes.FENCED_STATE_EPOCH;
      return errorCodes.NONE;
    };
  }

  #settled(call: StateCall, errorCode: number): void {
    const phase = this.#phase;
    if (phase.name === 'closed') return;
    assert(phase.name === 'in-flight' && phase.call === call, 'Q2: a response confirms only the call in flight');
    const { clock, logger, links, key, onSettled, onFenced } = this.#options;
    onSettled();
    const { name } = kafkaError(errorCode);
    const nowMs = clock.monotonicMs();
    if (name === 'NONE' || this.#failures >= quietFailuresMax) this.#leaveLine();
    switch (name) {
      case 'NONE':
        this.#phase = { name: 'idle' };
        // The time that the previous call took is added, because a slow coordinator must not stop the deliveries.
        this.leasedUntilMs = Math.min(this.#startedMs + this.lastCallMs, nowMs) + leaseMs;
        // One outage says nothing about the next call, but a coordinator can be so slow that every call fails at first.
        this.lastCallMs = this.#failures > 0 && !this.#hadFailures ? 0 : nowMs - this.#startedMs;
        this.#hadFailures = this.#failures > 0;
        this.#failures = 0;
        this.problem = undefined;
        call.hasSucceeded = true;
        for (const { done } of call.waiters.splice(0)) done();
        break;
      case 'FENCED_LEADER_EPOCH':
        onFenced(notLeader);
        break;
      case 'FENCED_STATE_EPOCH':
      case 'GROUP_ID_NOT_FOUND': {
        // Kafka's clients retry after this error, whereas GROUP_ID_NOT_FOUND would end their poll.
        const message = `Share group ${key.groupId} has no state for the partition. Join the group first.`;
        onFenced(this.stateEpoch >= 0 ? undefined : { error: 'UNKNOWN_TOPIC_OR_PARTITION', message });
        break;
      }
      default:
        this.#phase = { ...phase, name: 'backing-off' };
        this.dueMs = nowMs + backoffMs(this.#failures++, 20, 500);
        if (this.#failures >= quietFailuresMax) this.problem = name;
        if (this.#failures === quietFailuresMax && links.mayWarn(nowMs))
          logger.warn({ ...key, error: name }, 'could not store share state');
    }
    for (const done of this.#leaseWaiters.splice(0)) done(name === 'NONE');
  }
}

function expireWaiters(waiters: Waiter[], nowMs: number): void {
  while (nowMs - (waiters[0]?.sinceMs ?? nowMs) >= waitMsMax) {
    const message = "The group's coordinator is not available. The request may or may not take effect.";
    waiters.shift()?.done({ error: 'COORDINATOR_NOT_AVAILABLE', message });
  }
}
