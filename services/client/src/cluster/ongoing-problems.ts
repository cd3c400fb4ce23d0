import { afterPeerTimeout, type Runtime, type Timer } from '@naru/runtime';
import type { ClientLogger } from '../logger.ts';

/** Elections and broker restarts are over within this time. A problem that lasts longer is logged. */
const defaultLogAfterMs = 1_500;
/** Interval at which a problem is logged again while it lasts. */
const logIntervalMs = 30_000;
/** A problem that has not been reported again for this time has ended, because its caller is no longer waiting. */
const defaultExpiryMs = 15_000;
/** Number of problems that one log message names; the others are only counted. */
const namedMax = 3;

interface Problem {
  readonly sinceMs: number;
  readonly logAfterMs: number;
  reportedMs: number;
  expiryMs: number;
  /** Returns undefined when another problem describes the situation better. */
  describe: () => string | undefined;
}

/** Determines when a problem expires and when it is logged. */
export interface ProblemOptions {
  /** Time after which a problem that was not reported again has ended, in milliseconds; default: 15 s. */
  readonly expiryMs?: number;
  /** Time that the problem may last before it is logged, in milliseconds; default: 1.5 s. */
  readonly logAfterMs?: number | undefined;
}

/**
 * The messages of each logger, with their times. Several producers and consumers of an application may have the same
 * problem, which is logged only once.
 */
const loggedIn = new WeakMap<ClientLogger, Map<string, number>>();

/**
 * The current problems of a client, such as unreachable brokers, a missing topic or a leader that rejects writes. These
 * problems are retried, so a call may wait for a long time before it fails. In the meantime, the log and `health()`
 * report them.
 */
export class OngoingProblems {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #logger: ClientLogger;
  readonly #open = new Map<string, Problem>();
  /**
   * The time of the last log message for each problem. The entry outlives the problem, so that a recurring problem is
   * not logged every time.
   */
  readonly #loggedAtMs = new Map<string, number>();
  #isClosed = false;
  #timer: Timer | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, logger: ClientLogger) {
    this.#runtime = runtime;
    this.#logger = logger;
  }

  get isEmpty(): boolean {
    return this.#open.size === 0;
  }

  /** Describes the oldest ongoing problem. */
  get reason(): string | undefined {
    this.#removeExpired();
    for (const { describe } of this.#open.values()) {
      const text = describe();
      if (text !== undefined) return text;
    }
    return undefined;
  }

  /** Reports a new or ongoing problem. The problem ends with `clear`, or when it is no longer reported. */
  report(key: string, describe: () => string | undefined, options: ProblemOptions = {}): void {
    // After closing, a timer would keep the process alive.
    if (this.#isClosed) return;
    const { expiryMs = defaultExpiryMs } = options;
    const reportedMs = this.#runtime.clock.monotonicMs();
    const known = this.#open.get(key);
    if (known !== undefined) {
      Object.assign(known, { reportedMs, expiryMs, describe });
      return;
    }
    const problem = {
      sinceMs: reportedMs,
      logAfterMs: options.logAfterMs ?? defaultLogAfterMs,
      reportedMs,
      expiryMs,
      describe,
    };
    this.#open.set(key, problem);
    this.#wakeAt(this.#dueMs(key, problem));
  }

  clear(key: string): void {
    if (this.#open.delete(key) && this.isEmpty) this.#stop();
  }

  close(): void {
    this.#isClosed = true;
    this.#open.clear();
    this.#stop();
  }

  #dueMs(key: string, { sinceMs, logAfterMs }: Problem): number {
    return Math.max(sinceMs + logAfterMs, (this.#loggedAtMs.get(key) ?? Number.NEGATIVE_INFINITY) + logIntervalMs);
  }

  #wakeAt(atMs: number): void {
    if (atMs >= this.#timerAtMs) return;
    this.#timer?.cancel();
    this.#timerAtMs = atMs;
    const delayMs = Math.max(1, atMs - this.#runtime.clock.monotonicMs());
    this.#timer = afterPeerTimeout(this.#runtime.timers, delayMs, () => this.#log());
  }

  #stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#timerAtMs = Number.POSITIVE_INFINITY;
  }

  #log(): void {
    this.#stop();
    this.#removeExpired();
    const nowMs = this.#runtime.clock.monotonicMs();
    const texts: string[] = [];
    for (const [key, problem] of this.#open) {
      if (this.#dueMs(key, problem) > nowMs) continue;
      const text = problem.describe();
      this.#loggedAtMs.set(key, text === undefined ? nowMs - logIntervalMs + defaultLogAfterMs : nowMs);
      if (text !== undefined && !texts.includes(text)) texts.push(text);
    }
    const newTexts = texts.filter((text) => this.#isNew(text, nowMs));
    if (newTexts.length > 0) {
      const more = newTexts.length <= namedMax ? '' : `; and ${newTexts.length - namedMax} more similar problems`;
      this.#logger.warn({}, `${newTexts.slice(0, namedMax).join('; ')}${more}`);
    }
    let nextMs = Number.POSITIVE_INFINITY;
    for (const [key, problem] of this.#open) nextMs = Math.min(nextMs, this.#dueMs(key, problem));
    this.#wakeAt(nextMs);
  }

  #isNew(text: string, nowMs: number): boolean {
    const logged = loggedIn.get(this.#logger) ?? new Map<string, number>();
    loggedIn.set(this.#logger, logged);
    for (const [other, loggedMs] of logged) if (Math.abs(nowMs - loggedMs) >= logIntervalMs) logged.delete(other);
    if (logged.has(text)) return false;
    logged.set(text, nowMs);
    return true;
  }

  #removeExpired(): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    for (const [key, { reportedMs, expiryMs }] of this.#open) {
      if (nowMs - reportedMs > expiryMs) this.#open.delete(key);
    }
    for (const [key, loggedMs] of this.#loggedAtMs) {
      if (nowMs - loggedMs > logIntervalMs && !this.#open.has(key)) this.#loggedAtMs.delete(key);
    }
  }
}
