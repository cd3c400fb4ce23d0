import { balance } from './balance.ts';
import { placeStandbys } from './standbys.ts';
import { lowest, Tally, type TaskToAssign, type ThreadState, type ThreadTasks } from './thread-state.ts';

export interface AssignorSettings {
  readonly numStandbyReplicas: number;
  readonly maxWarmupReplicas: number;
  readonly acceptableRecoveryLag: number;
}

interface Placement {
  readonly task: TaskToAssign;
  /** The thread that runs the task when the group is balanced. */
  readonly target: ThreadState;
  /** The thread that runs the task until the target has caught up. */
  readonly runner: ThreadState;
}

/**
 * Runs one round of the high-availability assignment (KIP-441), and returns the tasks of each thread by thread id. This
 * is a pure function.
 *
 * A stateful task runs on a thread that has its state, while its target thread warms up. A task that changes threads is
 * not active anywhere for one round, during which its previous owner closes it (KIP-429).
 */
export function assignTasks(
  tasks: readonly TaskToAssign[],
  members: readonly ThreadState[],
  settings: AssignorSettings,
): Map<string, ThreadTasks> {
  if (members.length === 0) return new Map();
  const threads = [...members].sort((a, b) => (a.id < b.id ? -1 : 1));
  const placements = place(tasks, threads, settings.acceptableRecoveryLag);
  const warmups = chooseWarmups(placements, settings.maxWarmupReplicas);
  const given = new Map(
    threads.map(({ id }) => [
      id,
      { active: new Set<string>(), standby: new Set<string>(), incoming: new Set<string>() },
    ]),
  );
  const holders = new Map<string, ThreadState[]>();
  for (const placement of placements) {
    const { task, target, runner } = placement;
    const isHeld = threads.some((thread) => thread !== runner && thread.active.has(task.id));
    const isWarming = warmups.has(placement);
    if (!isHeld) given.get(runner.id)?.active.add(task.id);
    // Otherwise its state would be dropped just before it is needed.
    else if (task.isStateful && runner.standby.has(task.id)) given.get(runner.id)?.standby.add(task.id);
    if (isWarming) given.get(target.id)?.standby.add(task.id);
    if (isHeld || target !== runner) given.get(target.id)?.incoming.add(task.id);
    if (task.isStateful) holders.set(task.id, isWarming ? [runner, target] : [runner]);
  }
  for (const [taskId, standbys] of placeStandbys(holders, threads, settings.numStandbyReplicas))
    for (const { id } of standbys) given.get(id)?.standby.add(taskId);
  return given;
}

function place(tasks: readonly TaskToAssign[], threads: readonly ThreadState[], acceptableLag: number): Placement[] {
  const targets = balance(tasks, threads);
  const borrowed = new Tally<ThreadState>();
  return tasks.map((task) => {
    const target = targets.get(task) as ThreadState;
    if (!task.isStateful) return { task, target, runner: target };
    const best = lowest(threads, (thread) => [
      Math.max(acceptableLag, thread.lagOf(task.id)),
      Number(thread !== target),
      Number(!thread.active.has(task.id)),
      Number(!thread.standby.has(task.id)),
      borrowed.of(thread),
    ]) as ThreadState;
    // A process has one copy of a task's state, so a thread cannot warm up in the process that runs the task.
    const runner = best.processId === target.processId ? target : best;
    if (runner !== target) borrowed.add(runner);
    return { task, target, runner };
  });
}

/** Warm-ups that are already in progress continue. */
function chooseWarmups(placements: readonly Placement[], max: number): Set<Placement> {
  const hasBegun = ({ task, target }: Placement): number => Number(target.standby.has(task.id));
  const waiting = placements.filter(({ target, runner }) => target !== runner);
  return new Set(waiting.sort((a, b) => hasBegun(b) - hasBegun(a)).slice(0, max));
}
