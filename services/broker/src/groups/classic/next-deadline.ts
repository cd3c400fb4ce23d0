import type { Member } from './member.ts';

const never = Number.POSITIVE_INFINITY;

/**
 * The earliest time at which anything may expire. The time may be too early, because extending a deadline does not
 * update it.
 */
export class NextDeadline {
  #atMs: number = never;

  get atMs(): number {
    return this.#atMs;
  }

  /** Adds a deadline and returns it. */
  by(deadlineMs: number): number {
    this.#atMs = Math.min(this.#atMs, deadlineMs);
    return deadlineMs;
  }

  set(deadlineMs: number): void {
    this.#atMs = deadlineMs;
  }

  /** Restarts the session of a member. */
  extendSession(member: Member, nowMs: number): void {
    member.deadlineMs = this.by(nowMs + member.sessionTimeoutMs);
  }
}
