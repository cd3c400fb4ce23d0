/**
 * The reason for removing a member at its deadline.
 * - `session`: the member sent no heartbeat.
 * - `revocation`: the member did not revoke its partitions within the rebalance timeout.
 * - `join`: a classic member did not rejoin when required to.
 * - `sync`: a classic member joined but did not send SyncGroup.
 */
type Reason = 'session' | 'revocation' | 'join' | 'sync';

const never = Number.POSITIVE_INFINITY;

/**
 * The deadlines of a group's members. They are not stored in the log, so they restart when a coordinator loads the
 * group.
 */
export class MemberDeadlines {
  readonly #deadlines: Readonly<Record<Reason, Map<string, number>>> = {
    session: new Map(),
    revocation: new Map(),
    join: new Map(),
    sync: new Map(),
  };
  #nextMs = never;

  /** No deadline expires before this time. */
  get nextMs(): number {
    return this.#nextMs;
  }

  get sessionsCount(): number {
    return this.#deadlines.session.size;
  }

  has(reason: Reason, memberId: string): boolean {
    return this.#deadlines[reason].has(memberId);
  }

  set(reason: Reason, memberId: string, atMs: number): void {
    this.#deadlines[reason].set(memberId, atMs);
    this.#nextMs = Math.min(this.#nextMs, atMs);
  }

  clear(reason: Reason, memberId: string): void {
    this.#deadlines[reason].delete(memberId);
  }

  forget(memberId: string): void {
    for (const deadlines of Object.values(this.#deadlines)) deadlines.delete(memberId);
  }

  /** Returns the members with an expired deadline, and deletes all their deadlines. */
  takeDue(nowMs: number): readonly string[] {
    if (nowMs < this.#nextMs) return [];
    const all = Object.values(this.#deadlines);
    const due = all.flatMap((deadlines) => [...deadlines].filter(([, atMs]) => atMs <= nowMs).map(([id]) => id));
    for (const id of due) this.forget(id);
    this.#nextMs = Math.min(never, ...all.flatMap((deadlines) => [...deadlines.values()]));
    return [...new Set(due)];
  }
}
