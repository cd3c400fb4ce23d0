import { isDeepStrictEqual } from 'node:util';
import { AssertionError, ObjectStoreError, sleep, type Timer, within } from '@naru/runtime';
import { BackupObjectError } from '../backup-core/document.ts';
import type { PartitionId } from '../backup-core/manifest.ts';
import { mayWrite } from '../backup-core/ownership.ts';
import { beginRound, suspend, type Transition } from '../backup-core/transitions.ts';
import type { BackupState } from '../metadata/backup-state.ts';
import { type BackupContext, problemOf, thisCluster } from './backup-context.ts';
import { Expiry } from './expiry.ts';
import { Round } from './round.ts';
import { runnerOf } from './status.ts';
import type { StoreScrubber } from './store-scrubber.ts';
import { callTimeoutMs, retryMsMin, roundMsMin } from './timing.ts';

/** Larger pages make every manifest larger, and smaller ones need more requests. */
const fullPageEntries = 16;

/**
 * Starts the rounds while `/backup` names this broker, or an absent broker before it. Two brokers that both believe
 * this do no harm, because a round can commit only until the next one begins. Without a backup, it does nothing.
 */
export class Runner {
  /** Why the latest expiry on this broker has left objects behind. */
  expiryProblem: string | undefined;
  readonly #context: BackupContext;
  readonly #scrubber: StoreScrubber;
  #seen: BackupState | undefined;
  // Monotonic times, so that a wall clock that jumps cannot stop the rounds.
  #dueMs = 0;
  #roundSeenMs = 0;
  /** The broker epoch in which the generation was compared. A recovery ends all registrations. */
  #checkedEpoch: number | undefined;
  #timer: Timer | undefined;
  #isBusy = false;
  #isExpiring = false;
  /** Continues from round to round, while this broker runs them and the backup is not enabled or resumed again. */
  #expiry: { readonly enabledMs: number; readonly work: Expiry } | undefined;

  constructor(context: BackupContext, scrubber: StoreScrubber) {
    this.#context = context;
    this.#scrubber = scrubber;
  }

  async start(): Promise<void> {
    const { publisher, signal } = this.#context;
    signal.addEventListener('abort', () => this.#timer?.cancel());
    void this.#scrubber.watchListed();
    while (!signal.aborted) {
      const { backup, brokers } = publisher.image;
      this.#consider();
      await publisher.waitUntil((next) => next.backup !== backup || (backup !== undefined && next.brokers !== brokers));
    }
  }

  #consider(): void {
    const { publisher, runtime, brokerId, signal } = this.#context;
    const { image } = publisher;
    const state = image.backup;
    this.#timer?.cancel();
    if (state === undefined || signal.aborted) return;
    this.#observe(state);
    if (runnerOf(image, state.runnerId) !== brokerId || !state.isEnabled || state.suspension !== undefined) {
      this.expiryProblem = undefined;
      this.#expiry = undefined;
      return;
    }
    if (this.#isBusy) return;
    const epoch = image.brokers.get(brokerId)?.epoch;
    const retryMs = state.failures === 0 ? 0 : Math.min(state.intervalMs, retryMsMin * 2 ** state.failures);
    const waitMs = Math.max(this.#dueMs, this.#roundSeenMs + retryMs) - runtime.clock.monotonicMs();
    if (waitMs <= 0) void this.#work(state, epoch, 'scheduled');
    else if (state.requestedRound > state.endedRound) void this.#work(state, epoch, 'requested');
    else if (epoch !== this.#checkedEpoch) void this.#work(state, epoch, undefined);
    else this.#timer = runtime.timers.after(Math.ceil(waitMs), () => this.#consider());
  }

  #observe(state: BackupState): void {
    const { clock } = this.#context.runtime;
    const { round, scheduledMs, intervalMs } = state;
    if (round !== this.#seen?.round) this.#roundSeenMs = clock.monotonicMs();
    if (scheduledMs !== this.#seen?.scheduledMs || intervalMs !== this.#seen.intervalMs) {
      this.#dueMs = clock.monotonicMs() + intervalMs - Math.max(0, clock.wallMs() - scheduledMs);
    }
    this.#seen = state;
  }

  /** Suspends the backup of a restored cluster. Otherwise runs a round of this kind, if one is given. */
  async #work(
    seen: BackupState,
    epoch: number | undefined,
    kind: 'scheduled' | 'requested' | undefined,
  ): Promise<void> {
    const { publisher, runtime, logger, signal, brokerId } = this.#context;
    this.#isBusy = true;
    try {
      if (!mayWrite(seen, await thisCluster(this.#context))) await this.#change(seen, suspend(seen));
      else if (kind !== undefined) {
        const sweptKey = this.#expiry?.work.sweptKey ?? seen.sweptKey;
        const pageEntries = seen.pageEntries ?? (runtime.hasTinyLimits ? 2 : fullPageEntries);
        const next = beginRound(seen, { runnerId: brokerId, sweptKey, pageEntries });
        const round = new Round(this.#context, await this.#change(seen, next), kind);
        const ended = await round.run();
        await publisher.waitUntil(({ backup }) => (backup?.endedRound ?? 0) >= ended.round, callTimeoutMs);
        // Also after a failure, because the store may be full.
        if (ended.suspension === undefined) void this.#expire(seen, ended, round.unsaved);
      }
      this.#checkedEpoch = epoch;
    } catch (error) {
      logger[error instanceof AssertionError ? 'error' : 'debug'](
        { err: error },
        'could not record a round of the backup',
      );
      await sleep(runtime.timers, retryMsMin, signal).catch(() => {});
    }
    this.#isBusy = false;
    this.#consider();
  }

  /** Changes `/backup` unless it differs from the state on which the decision was based. */
  async #change(seen: BackupState, transition: Transition): Promise<BackupState> {
    const { publisher, znode } = this.#context;
    const changed = await znode.update((current) => {
      if (!isDeepStrictEqual(current, seen)) throw new Error('the state of the backup has changed');
      return transition;
    });
    await publisher.waitUntil(({ backup }) => !isDeepStrictEqual(backup, seen), callTimeoutMs);
    return changed;
  }

  async #expire(before: BackupState, committed: BackupState, unsaved: readonly PartitionId[]): Promise<void> {
    if (this.#isExpiring) return;
    this.#isExpiring = true;
    const { logger, znode, signal, runtime } = this.#context;
    const ownState = async (): Promise<BackupState> => {
      const state = await znode.read();
      if (state && !signal.aborted && mayWrite(state, await thisCluster(this.#context), committed)) return state;
      throw new Error('the backup was disabled, suspended or resumed');
    };
    try {
      // What the scrubber finds decides which point must stay.
      await within(this.#context, roundMsMin, this.#scrubber.step(before.point));
      const { enabledMs } = committed;
      if (this.#expiry?.enabledMs !== enabledMs)
        this.#expiry = {
          enabledMs,
          work: new Expiry(this.#context.storeOf(committed), ownState, runtime.hasTinyLimits),
        };
      const { work } = this.#expiry;
      const deleted = await work.run(committed, unsaved);
      if (deleted > 0) logger.info({ deleted }, 'deleted the expired objects of the backup');
      this.expiryProblem = work.problem;
    } catch (error) {
      this.#expiry = undefined;
      if (error instanceof ObjectStoreError || error instanceof BackupObjectError)
        this.expiryProblem = `expired objects stay in the backup: ${problemOf(error)}`;
      if (!signal.aborted) logger.warn({ err: error }, 'could not delete the expired objects of the backup');
    }
    this.#isExpiring = false;
  }
}
