/** A node is much slower than its peers if it needs this many times as long, and at least `excessMsMin` longer. */
const factorMin = 3;
const excessMsMin = 25;

/** Above this share of a core, the work of a process explains its delays, and would move with its roles. */
export const busyShareMin = 0.25;

/** A process is not starved while it can have the share of a core that its peers have, divided by this factor. */
export const toleratedShareFactor = 1.5;

/** Slow periods in a row that make a node slow, and normal periods in a row after which it is recovering. */
const periodsToDecide = 6;
/** Three normal periods cancel a slow one, so a node that is slow for over a quarter of the time is found too. */
const slowWeight = 3;

const firstHoldMs = 3_000;
const holdMsMax = 300_000;
const relapseMs = 3_600_000;
/** After this long in service, earlier faults no longer prolong the hold. */
const forgivenMs = 600_000;

/** A delay that lasts for this long, or up to twice as long, becomes the distance of a peer. */
const lastingMs = 600_000;

/** Half of the factor suffices for a node that `isSetAside`, so that a bad moment of its peers does not readmit it. */
export function isMuchSlower(ms: number, peersMs: number, isSetAside = false): boolean {
  return ms > (isSetAside ? factorMin / 2 : factorMin) * peersMs && ms > peersMs + excessMsMin;
}

/** `recovering`: the node appears to be healthy again, but has not been so for long enough. */
export type SlownessStage = 'slow' | 'recovering';

/**
 * Decides from periodic comparisons with its peers whether a node is slow. With periods of 250 ms, that takes 1.5 s.
 * Each time that the node is found slow, it must stay healthy for twice as long before it counts again.
 */
export class Slowness {
  #stage: SlownessStage | undefined;
  #score = 0;
  #normalPeriods = 0;
  #holdMs = 0;
  #stageSinceMs = 0;

  get stage(): SlownessStage | undefined {
    return this.#stage;
  }

  /** Whether recent periods were slow, even if too few for a decision. */
  get isSuspected(): boolean {
    return this.#score > 0;
  }

  /** While a node `isLimited`, it would be slow again with its roles, so a repeated finding lasts for an hour. */
  observe(isSlow: boolean, nowMs: number, isLimited = false): void {
    this.#score = Math.max(0, this.#score + (isSlow ? slowWeight : -1));
    this.#normalPeriods = isSlow ? 0 : this.#normalPeriods + 1;
    if (this.#score >= periodsToDecide * slowWeight) this.declareSlow(nowMs);
    else if (this.#normalPeriods < periodsToDecide) return;
    else if (this.#stage === 'slow') this.#enter('recovering', nowMs);
    else if (this.isSuspected || this.#stage === undefined) return;
    else if (nowMs - this.#stageSinceMs >= (isLimited && this.#holdMs > firstHoldMs ? relapseMs : this.#holdMs))
      this.reset(nowMs);
  }

  /** For evidence that needs no further periods, such as a long silence. */
  declareSlow(nowMs: number): void {
    this.#score = periodsToDecide * slowWeight;
    this.#normalPeriods = 0;
    if (this.#stage === undefined) {
      const isRepeated = this.#holdMs > 0 && nowMs - this.#stageSinceMs < forgivenMs;
      this.#holdMs = isRepeated ? Math.min(2 * this.#holdMs, holdMsMax) : firstHoldMs;
    }
    this.#enter('slow', nowMs);
  }

  /** Discards the evidence, for example after a restart of the node. The next hold is still longer than the last. */
  reset(nowMs: number): void {
    this.#score = 0;
    if (this.#stage !== undefined) this.#enter(undefined, nowMs);
  }

  #enter(stage: SlownessStage | undefined, nowMs: number): void {
    this.#stage = stage;
    this.#stageSinceMs = nowMs;
  }
}

/**
 * The shortest recent round trip to a peer. A peer in a distant zone is not a slow one, and neither is one whose route
 * has become longer for good.
 */
export class Distance {
  ms = Number.POSITIVE_INFINITY;
  #next = { ms: Number.POSITIVE_INFINITY, sinceMs: 0 };

  note(roundTripMs: number, nowMs: number): void {
    if (nowMs - this.#next.sinceMs > lastingMs) {
      this.ms = this.#next.ms;
      this.#next = { ms: roundTripMs, sinceMs: nowMs };
    }
    this.#next.ms = Math.min(this.#next.ms, roundTripMs);
    this.ms = Math.min(this.ms, roundTripMs);
  }
}
