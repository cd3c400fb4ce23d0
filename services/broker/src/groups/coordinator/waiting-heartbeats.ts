import {
  type Clock,
  longWorkOf,
  type Steps,
  type Timer,
  type Timers,
  type TurnEnd,
  type TurnScheduler,
} from '@naru/runtime';

/**
 * The reason for checking a waiting heartbeat.
 * - `changed`: the group has changed.
 * - `due`: the maximum wait has elapsed.
 * - `over`: the member has sent another request, or this broker is no longer the coordinator.
 */
export type Trigger = 'changed' | 'due' | 'over';

/**
 * Sends the response, unless the trigger is `changed` and nothing has changed for this member. Returns whether the
 * response was sent.
 */
type Serve = (trigger: Trigger) => boolean;

interface Waiter {
  readonly serve: Serve;
  readonly timer: Timer;
}

/**
 * Long-polling heartbeats, at most one per member. They let a member learn of a rebalance as soon as it starts rather
 * than one heartbeat interval later.
 */
export class WaitingHeartbeats {
  readonly #timers: Timers;
  readonly #turnEnd: TurnEnd;
  /** By group, then member. */
  readonly #waiters = new Map<string, Map<string, Waiter>>();
  readonly #changed = new Set<string>();
  readonly #work: TurnScheduler;
  #isServing = false;

  constructor({ clock, timers, turnEnd }: { clock: Clock; timers: Timers; turnEnd: TurnEnd }) {
    this.#work = longWorkOf({ clock, timers });
    this.#timers = timers;
    this.#turnEnd = turnEnd;
  }

  add(groupId: string, memberId: string, maxWaitMs: number, serve: Serve): void {
    this.end(groupId, memberId);
    const timer = this.#timers.after(maxWaitMs, () => this.#serve(groupId, memberId, 'due'));
    const waiters = this.#waiters.get(groupId) ?? new Map<string, Waiter>();
    this.#waiters.set(groupId, waiters.set(memberId, { serve, timer }));
  }

  /** Checks the heartbeats of the group once after all its changes, beginning at the end of the turn. */
  changed(groupId: string): void {
    if (!this.#waiters.has(groupId)) return;
    this.#changed.add(groupId);
    this.#turnEnd.schedule(this.#serveChanged);
  }

  allChanged(): void {
    for (const groupId of this.#waiters.keys()) this.changed(groupId);
  }

  end(groupId: string, memberId: string): void {
    this.#serve(groupId, memberId, 'over');
  }

  endGroups(groupIds: Iterable<string>): void {
    for (const groupId of groupIds) for (const memberId of this.#membersOf(groupId)) this.end(groupId, memberId);
  }

  readonly #serveChanged = (): void => {
    if (this.#isServing) return;
    this.#isServing = true;
    void this.#work.run(this.#serveInSteps());
  };

  *#serveInSteps(): Steps {
    // A group that changes again is added at the end.
    for (const groupId of this.#changed) {
      this.#changed.delete(groupId);
      for (const memberId of this.#membersOf(groupId)) yield this.#serve(groupId, memberId, 'changed');
    }
    this.#isServing = false;
  }

  #membersOf(groupId: string): readonly string[] {
    return [...(this.#waiters.get(groupId)?.keys() ?? [])];
  }

  #serve(groupId: string, memberId: string, trigger: Trigger): void {
    const waiters = this.#waiters.get(groupId);
    const waiter = waiters?.get(memberId);
    if (waiters === undefined || waiter === undefined || !waiter.serve(trigger)) return;
    waiter.timer.cancel();
    if (waiters.get(memberId) === waiter) waiters.delete(memberId);
    if (waiters.size === 0) this.#waiters.delete(groupId);
  }
}
