import type { Clock, Timers } from '../clock.ts';
import { Alarm } from './alarm.ts';

/** The width of a slot. A waiter may expire up to this many milliseconds late. */
const slotMs = 10;
/** Each partition of a large request can have a deadline. Those above this number expire in later turns. */
const expiriesPerTurn = 1_000;

/** A waiter with a deadline. */
export interface Expiring {
  expired(): void;
}

/**
 * Deadlines of many requests that rarely expire. Setting and clearing one costs a set operation instead of a timer. The
 * timer runs only while there is a deadline.
 */
export class Deadlines {
  readonly #clock: Clock;
  readonly #alarm: Alarm;
  readonly #slots = new Map<number, Set<Expiring>>();

  constructor(clock: Clock, timers: Timers) {
    this.#clock = clock;
    this.#alarm = new Alarm(clock, timers, (nowMs) => this.#expire(nowMs));
  }

  /** Returns the slot, for `clear`. */
  set(waiter: Expiring, afterMs: number): number {
    const slot = Math.ceil((this.#clock.monotonicMs() + afterMs) / slotMs);
    let waiters = this.#slots.get(slot);
    if (waiters === undefined) {
      waiters = new Set();
      this.#slots.set(slot, waiters);
      this.#alarm.by(slot * slotMs);
    }
    waiters.add(waiter);
    return slot;
  }

  clear(waiter: Expiring, slot: number): void {
    const waiters = this.#slots.get(slot);
    if (waiters === undefined) return;
    waiters.delete(waiter);
    if (waiters.size === 0) this.#slots.delete(slot);
  }

  /** Drops all deadlines. Deadlines that are set afterwards still expire. */
  close(): void {
    this.#slots.clear();
    this.#alarm.cancel();
  }

  #expire(nowMs: number): void {
    const due: Expiring[] = [];
    for (const [slot, waiters] of this.#slots) {
      for (const waiter of slot * slotMs > nowMs ? [] : waiters) {
        if (due.length === expiriesPerTurn) break;
        waiters.delete(waiter);
        due.push(waiter);
      }
      if (waiters.size === 0) this.#slots.delete(slot);
      else this.#alarm.by(slot * slotMs);
    }
    for (const waiter of due) waiter.expired();
  }
}
