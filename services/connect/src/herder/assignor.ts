/** What a worker tells the leader when it joins the group. */
export interface Member {
  /** The advertised `HOST:PORT`, which remains the same after a restart. */
  readonly workerId: string;
  readonly url: string;
  /** The worker has stopped all tasks that the entries of the config topic below this offset have replaced. */
  readonly configOffset: number;
  readonly tasks: readonly string[];
}

/** What the leader tells a worker. */
export interface Assignment {
  readonly leaderUrl: string;
  readonly workerIds: readonly string[];
  /** The lowest `configOffset` of the members. Tasks that were committed below it may start. */
  readonly configOffset: number;
  readonly tasks: readonly string[];
}

export interface AssignableTask {
  readonly id: string;
  readonly connector: string;
  /** The worker that has started the task and has not reported its stop. */
  readonly holder: string | undefined;
}

/**
 * Distributes tasks evenly and moves as few as possible. A task that moves is first assigned to nobody. Its owner stops
 * it and rejoins, and the next round assigns it.
 */
export class Assignor {
  readonly #delayMs: number;
  /** The time until which the tasks of each missing worker remain unassigned. */
  #missing = new Map<string, number>();

  constructor(delayMs: number) {
    this.#delayMs = delayMs;
  }

  /** Returns the tasks of each member, and the time of the next round, which is infinite if no task has to wait. */
  assign(
    members: readonly Pick<Member, 'workerId' | 'tasks'>[],
    tasks: readonly AssignableTask[],
    nowMs: number,
  ): { shares: string[][]; againAtMs: number } {
    const loads = members.map((member) => ({ ...member, owned: new Set(member.tasks), share: [] as AssignableTask[] }));
    const missing = new Map<string, number>();
    const free: AssignableTask[] = [];
    for (const task of tasks) {
      const { id, holder } = task;
      const owner = loads.find(({ owned }) => owned.has(id));
      if (owner !== undefined) owner.share.push(task);
      else if (holder === undefined || members.some(({ workerId }) => workerId === holder)) free.push(task);
      else {
        const untilMs = this.#missing.get(holder) ?? nowMs + this.#delayMs;
        missing.set(holder, untilMs);
        if (untilMs <= nowMs) free.push(task);
      }
    }
    this.#missing = missing;
    for (const task of free) {
      const cost = (share: AssignableTask[]): number => share.length * tasks.length + siblings(share, task);
      loads.reduce((best, next) => (cost(next.share) < cost(best.share) ? next : best)).share.push(task);
    }
    const againAtMs = Math.min(...[...missing.values()].filter((untilMs) => untilMs > nowMs));
    // The waiting tasks may restore the balance without any move.
    if (againAtMs === Number.POSITIVE_INFINITY) revokeSurplus(loads.map(({ share }) => share));
    return { shares: loads.map(({ share }) => share.map(({ id }) => id)), againAtMs };
  }
}

function siblings(share: readonly AssignableTask[], { connector }: AssignableTask): number {
  return share.filter((task) => task.connector === connector).length;
}

/** Revokes the last task of each connector first, so that the tasks of a connector spread across the workers. */
function revokeSurplus(shares: AssignableTask[][]): void {
  const total = shares.reduce((sum, share) => sum + share.length, 0);
  for (const [rank, share] of shares.sort((a, b) => b.length - a.length).entries()) {
    const limit = Math.floor(total / shares.length) + (rank < total % shares.length ? 1 : 0);
    if (share.length <= limit) continue;
    const ranked = share.map((task, i) => ({ task, place: siblings(share.slice(0, i), task) / siblings(share, task) }));
    const kept = ranked.sort((a, b) => a.place - b.place).slice(0, limit);
    share.splice(0, share.length, ...kept.map(({ task }) => task));
  }
}
