import { lowest, Tally, type TaskToAssign, type ThreadState } from './thread-state.ts';

/** A set of tasks that is spread evenly: the tasks of one sub-topology, the stateful tasks, or all tasks. */
type Kind = number | 'stateful' | 'all';

interface Load {
  readonly thread: ThreadState;
  readonly process: { threads: number; tasks: number };
  readonly tasks: Set<TaskToAssign>;
  readonly counts: Tally<Kind>;
}

/**
 * Returns the target thread of each task. For each kind of task, the counts of any two threads differ by at most one.
 * Tasks start on their current threads and move only to reduce an imbalance, so a balanced assignment is stable.
 */
export function balance(
  tasks: readonly TaskToAssign[],
  threads: readonly ThreadState[],
): Map<TaskToAssign, ThreadState> {
  const loads = emptyLoads(threads);
  const free: TaskToAssign[] = [];
  for (const task of tasks) {
    const home =
      loads.find(({ thread }) => thread.incoming.has(task.id)) ??
      loads.find(({ thread }) => thread.active.has(task.id));
    if (home === undefined) free.push(task);
    else change(home, task, 1);
  }
  for (const task of free) {
    const home = lowest(loads, (load) => [...costOf(task, load), ...weightOf(load, task.group, 1)]);
    change(home as Load, task, 1);
  }
  for (const group of new Set(tasks.map((task) => task.group))) level(loads, group);
  level(loads, 'stateful');
  level(loads, 'all');
  return new Map(loads.flatMap((load) => Array.from(load.tasks, (task) => [task, load.thread] as const)));
}

function emptyLoads(threads: readonly ThreadState[]): Load[] {
  const processes = new Map<string, Load['process']>();
  return threads.map((thread) => {
    const process = processes.get(thread.processId) ?? { threads: 0, tasks: 0 };
    processes.set(thread.processId, process);
    process.threads++;
    return { thread, process, tasks: new Set(), counts: new Tally() };
  });
}

/** Moves tasks of one kind from the most loaded thread to the least loaded. Narrower kinds remain balanced. */
function level(loads: readonly Load[], kind: Kind): void {
  for (;;) {
    const from = lowest(loads, (load) => weightOf(load, kind, -1).map((value) => -value)) as Load;
    const to = lowest(loads, (load) => weightOf(load, kind, 1)) as Load;
    const gapOf = (one: Kind): number => from.counts.of(one) - to.counts.of(one);
    const evensProcesses = kind === 'all' && gapOf(kind) === 1 && shareOf(from, -1) > shareOf(to, 1);
    if (gapOf(kind) < 2 && !evensProcesses) return;
    // Such a task exists, because the imbalance of a kind is the sum of the imbalances of its parts.
    const movable = [...from.tasks].filter((task) => {
      const kinds = kindsOf(task);
      return kinds.includes(kind) && kinds.slice(0, kinds.indexOf(kind)).every((narrower) => gapOf(narrower) > 0);
    });
    const task = lowest(movable, (one) => [Number(from.thread.active.has(one.id)), ...costOf(one, to)]) as TaskToAssign;
    change(from, task, -1);
    change(to, task, 1);
  }
}

/** Returns the kinds of a task, narrowest first. */
function kindsOf({ group, isStateful }: TaskToAssign): Kind[] {
  return isStateful ? [group, 'stateful', 'all'] : [group, 'all'];
}

function change(load: Load, task: TaskToAssign, amount: 1 | -1): void {
  if (amount > 0) load.tasks.add(task);
  else load.tasks.delete(task);
  load.process.tasks += amount;
  for (const kind of kindsOf(task)) load.counts.add(kind, amount);
}

function weightOf(load: Load, kind: Kind, amount: 1 | -1): number[] {
  return [load.counts.of(kind), load.counts.of('all'), shareOf(load, amount)];
}

/**
 * The tasks per thread of the process, halfway through a move, so that a move and its reverse are never both chosen.
 */
function shareOf({ process }: Load, amount: 1 | -1): number {
  return (process.tasks + amount / 2) / process.threads;
}

function costOf({ id, isStateful }: TaskToAssign, { thread }: Load): number[] {
  return [Number(!thread.active.has(id)), isStateful ? thread.lagOf(id) : -1, Number(!thread.standby.has(id))];
}
