import { lowest, Tally, type ThreadState } from './thread-state.ts';

/** The threads that have the state of a task. Each is in a different process. */
interface Copies {
  readonly taskId: string;
  readonly taken: readonly ThreadState[];
  readonly standbys: ThreadState[];
}

/**
 * Returns the standby threads of each stateful task. `holders` are the threads that run it or warm it up. A task has
 * fewer standbys than `replicas` if there are too few processes.
 */
export function placeStandbys(
  holders: ReadonlyMap<string, readonly ThreadState[]>,
  threads: readonly ThreadState[],
  replicas: number,
): Map<string, readonly ThreadState[]> {
  const all = Array.from(holders, ([taskId, taken]): Copies => ({ taskId, taken, standbys: [] }));
  const loads = new Tally<ThreadState>();
  for (const thread of [...holders.values()].flat()) loads.add(thread);
  const fill = (copies: Copies, candidates: readonly ThreadState[]): void => {
    while (copies.standbys.length < replicas) {
      const thread = lowest(allowed(copies, candidates), (one) => [one.lagOf(copies.taskId), loads.of(one)]);
      if (thread === undefined) return;
      copies.standbys.push(thread);
      loads.add(thread);
    }
  };
  // Count the standbys that stay first, so that new standbys go to the threads that really have capacity.
  for (const copies of all)
    fill(
      copies,
      threads.filter(({ standby }) => standby.has(copies.taskId)),
    );
  for (const copies of all) fill(copies, threads);
  for (let hasMoved = true; hasMoved; ) {
    hasMoved = false;
    for (const copies of all) hasMoved = spread(copies, threads, loads) || hasMoved;
  }
  return new Map(all.map(({ taskId, standbys }) => [taskId, standbys]));
}

/** Moves a standby of the task if that reduces an imbalance. Returns whether it moved one. */
function spread(copies: Copies, threads: readonly ThreadState[], loads: Tally<ThreadState>): boolean {
  for (const [index, from] of copies.standbys.entries()) {
    const lighter = threads.filter((thread) => loads.of(thread) + 1 < loads.of(from));
    const to = lowest(allowed(copies, lighter, from), (one) => [loads.of(one), one.lagOf(copies.taskId)]);
    if (to === undefined) continue;
    copies.standbys[index] = to;
    loads.add(from, -1);
    loads.add(to);
    return true;
  }
  return false;
}

function allowed({ taken, standbys }: Copies, threads: readonly ThreadState[], leaving?: ThreadState): ThreadState[] {
  const staying = [...taken, ...standbys].filter((thread) => thread !== leaving);
  return threads.filter(({ processId }) => !staying.some((thread) => thread.processId === processId));
}
