import { randomBytes } from 'node:crypto';
import type { Clock } from '@naru/runtime';

export interface TicketLimits {
  readonly total: number;
  readonly perOwner: number;
}

/** A secret that cannot be guessed. */
export function newSecret(): string {
  return randomBytes(32).toString('base64url');
}

/** A bounded number of values that expire, each under a secret id. A user who adds many displaces only their own. */
export class TicketStore<Value> {
  readonly #clock: Clock;
  readonly #limits: TicketLimits;
  /** The oldest first. */
  readonly #tickets = new Map<string, { readonly owner: string; readonly value: Value; readonly untilMs: number }>();

  constructor(clock: Clock, limits: TicketLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  add(owner: string, value: Value, lifetimeMs: number): string {
    const nowMs = this.#clock.monotonicMs();
    for (const [id, { untilMs }] of this.#tickets) if (untilMs <= nowMs) this.delete(id);
    const all = [...this.#tickets];
    const own = all.filter(([, ticket]) => ticket.owner === owner);
    const isFull = own.length >= this.#limits.perOwner || all.length >= this.#limits.total;
    const oldest = own[0] ?? all[0];
    if (isFull && oldest !== undefined) this.delete(oldest[0]);
    const id = newSecret();
    this.#tickets.set(id, { owner, value, untilMs: nowMs + lifetimeMs });
    return id;
  }

  get(id: string): Value | undefined {
    const ticket = this.#tickets.get(id);
    return ticket !== undefined && ticket.untilMs > this.#clock.monotonicMs() ? ticket.value : undefined;
  }

  delete(id: string): void {
    this.#tickets.delete(id);
  }
}
