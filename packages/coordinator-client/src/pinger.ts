import { formatMs, type Timer, type Timers } from '@naru/runtime';
import type { Link } from './link.ts';
import { CoordinatorError } from './session.ts';

const ticksPerTimeout = 6;
const ticksPerPing = 2;
/** The last ping that arrived is then five ticks old, which leaves one tick to attach the session elsewhere. */
const silentTicksMax = 3;

/**
 * Keeps a session alive, and breaks a link whose pings receive no response, even if the connection appears open. It
 * counts ticks instead of time, so that a stall of this process is not mistaken for an unresponsive coordinator.
 */
export class Pinger {
  readonly #timers: Timers;
  readonly #link: Link;
  readonly #tickMs: number;
  #timer: Timer;
  #ticks = 0;
  /** The tick of the first ping after the last response. */
  #silentSince: number | undefined;

  constructor(timers: Timers, link: Link, sessionTimeoutMs: number) {
    this.#timers = timers;
    this.#link = link;
    this.#tickMs = sessionTimeoutMs / ticksPerTimeout;
    this.#timer = timers.after(this.#tickMs, () => this.#tick());
  }

  responded(): void {
    this.#silentSince = undefined;
  }

  stop(): void {
    this.#timer.cancel();
  }

  #tick(): void {
    this.#ticks += 1;
    if (this.#ticks - (this.#silentSince ?? this.#ticks) >= silentTicksMax) {
      const waitedMs = Math.round(silentTicksMax * this.#tickMs);
      this.#link.broken(new CoordinatorError('connection-loss', `no response to a ping for ${formatMs(waitedMs)}`));
      return;
    }
    this.#timer = this.#timers.after(this.#tickMs, () => this.#tick());
    if (this.#ticks % ticksPerPing !== 0) return;
    this.#silentSince ??= this.#ticks;
    this.#link.send({ $case: 'ping', value: {} });
  }
}
