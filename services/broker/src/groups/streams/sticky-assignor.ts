import { groupBy, type Steps } from '@naru/runtime';
import type { TaskOffset } from './group-types.ts';
import type { TaskGroup } from './task-plan.ts';
import { inRole, type TaskSet, taskKey } from './task-set.ts';

export interface Assignee {
  readonly id: string;
  readonly processId: string;
  /** The member's previous target assignment. */
  readonly previous: TaskSet;
  readonly taskOffsets: readonly TaskOffset[];
}

/** A member and the tasks assigned to it so far. */
interface Share extends Pick<Assignee, 'id' | 'processId'> {
  readonly tasks: Set<string>;
  /** The tasks of its process in any role, by their active keys. */
  readonly ofProcess: Set<string>;
  standbys: number;
}

/**
 * Computes the target assignment by member id. The goals, in order of priority:
 *
 * 1. A process has a task at most once, in any role.
 * 2. The number of active tasks per member differs by at most one, as does the number of stateful tasks.
 * 3. A task stays with its member, or else moves to a process that has its state.
 * 4. The standby tasks of each process are spread evenly over the members of the other processes.
 */
export function* assignTasks(
  members: readonly Assignee[],
  taskGroups: readonly TaskGroup[],
  standbyReplicas: number,
): Steps<ReadonlyMap<string, TaskSet>> {
  const placement = new Placement(members);
  const stateful = taskGroups.filter(({ isStateful }) => isStateful);
  yield* placement.placeActive(stateful);
  yield* placement.placeActive(taskGroups.filter(({ isStateful }) => !isStateful));
  yield* placement.placeStandbys(stateful, standbyReplicas);
  return new Map(placement.shares.map(({ id, tasks }) => [id, tasks]));
}

class Placement {
  readonly shares: readonly Share[];
  readonly #processes = new Map<string, Share[]>();
  /** By task in its role. */
  readonly #previous = new Map<string, Share[]>();
  /** By task, then process. */
  readonly #offsets = new Map<string, Map<string, number>>();
  readonly #owners = new Map<string, Share>();

  constructor(members: readonly Assignee[]) {
    // Sorted, because compaction changes the order of the members.
    this.shares = members.toSorted((a, b) => (a.id < b.id ? -1 : 1)).map((member) => this.#add(member));
  }

  #add(member: Assignee): Share {
    const ofProcess = this.#processes.get(member.processId)?.[0]?.ofProcess ?? new Set<string>();
    const share = { id: member.id, processId: member.processId, tasks: new Set<string>(), ofProcess, standbys: 0 };
    append(this.#processes, member.processId, share);
    for (const key of member.previous) append(this.#previous, key, share);
    for (const { subtopologyId, partition, offset } of member.taskOffsets) {
      const key = taskKey('active', subtopologyId, partition);
      if (offset >= 0) this.#offsets.set(key, (this.#offsets.get(key) ?? new Map()).set(member.processId, offset));
    }
    return share;
  }

  *placeActive(taskGroups: readonly TaskGroup[]): Steps {
    const { shares } = this;
    const tasks = tasksOf(taskGroups);
    const total = this.#owners.size + tasks.length;
    const quota = Math.floor(total / shares.length);
    let extras = (total % shares.length) - shares.filter((share) => share.tasks.size > quota).length;
    const hasRoom = (share: Share): boolean => share.tasks.size < quota + (extras > 0 ? 1 : 0);
    const place = (key: string, candidates: readonly Share[]): void => {
      const share = this.#owners.has(key) ? undefined : leastLoaded(candidates, hasRoom);
      if (share === undefined) return;
      if (share.tasks.size === quota) extras--;
      this.#owners.set(key, share);
      share.tasks.add(key);
      share.ofProcess.add(key);
    };
    // By partition, so that a member with too many tasks keeps some of each subtopology.
    for (const { key } of tasks.toSorted((a, b) => a.partition - b.partition))
      yield place(key, this.#formerHolders(key));
    const homeless = tasks.map(({ key }) => key).filter((key) => !this.#owners.has(key));
    for (const key of homeless) yield place(key, this.#formerHolders(inRole('standby', key)));
    for (const key of homeless) for (const process of this.#processesWithState(key)) yield place(key, process);
    for (const key of homeless) yield place(key, shares);
  }

  *placeStandbys(taskGroups: readonly TaskGroup[], replicas: number): Steps {
    const copies = Math.min(replicas, this.#processes.size - 1);
    if (copies <= 0) return;
    const tasks = tasksOf(taskGroups).map(({ key }) => key);
    const quota = Math.ceil((tasks.length * copies) / this.shares.length);
    const byProcess = groupBy(tasks, (key) => this.#owners.get(key)?.processId);
    const rounds = [];
    for (const [processId, keys] of byProcess) {
      const others = this.shares.filter((share) => share.processId !== processId);
      rounds.push({ keys, others, place: standbyPlacer(copies, Math.ceil((keys.length * copies) / others.length)) });
      yield;
    }
    for (const { keys, place } of rounds) {
      const hasRoom = (share: Share): boolean => share.standbys < quota;
      for (const key of keys) yield place(key, this.#formerHolders(inRole('standby', key)).filter(hasRoom));
      for (const key of keys)
        for (const process of this.#processesWithState(key)) yield place(key, process.filter(hasRoom));
    }
    for (const { keys, others, place } of rounds) {
      for (const key of keys) yield place(key, others);
      for (const key of keys) yield place(key, others, Number.POSITIVE_INFINITY);
    }
  }

  #formerHolders(key: string): readonly Share[] {
    return this.#previous.get(key) ?? [];
  }

  /** The members of each process that has state for the task, most recent state first. */
  #processesWithState(key: string): readonly (readonly Share[])[] {
    const holders = [...this.#formerHolders(key), ...this.#formerHolders(inRole('standby', key))];
    const onDisk = [...(this.#offsets.get(key) ?? [])].sort(([, a], [, b]) => b - a);
    const ids = [...holders.map(({ processId }) => processId), ...onDisk.map(([processId]) => processId)];
    return ids.map((id) => this.#processes.get(id) ?? []);
  }
}

/**
 * Returns a function that assigns the missing standby copies of a task to candidates, for the tasks of one process.
 * Each member receives at most `evenShare` copies, because it can take over only that many tasks if the process fails.
 */
function standbyPlacer(copies: number, evenShare: number) {
  const ofTask = new Map<string, number>();
  const ofMember = new Map<Share, number>();
  return (key: string, candidates: readonly Share[], limit = evenShare): void => {
    const isEligible = (share: Share): boolean => (ofMember.get(share) ?? 0) < limit && !share.ofProcess.has(key);
    for (let placed = ofTask.get(key) ?? 0; placed < copies; placed++) {
      const share = leastLoaded(candidates, isEligible);
      if (share === undefined) return;
      ofTask.set(key, placed + 1);
      ofMember.set(share, (ofMember.get(share) ?? 0) + 1);
      share.standbys++;
      share.tasks.add(inRole('standby', key));
      share.ofProcess.add(key);
    }
  };
}

function tasksOf(taskGroups: readonly TaskGroup[]): readonly { readonly key: string; readonly partition: number }[] {
  return taskGroups.flatMap(({ subtopologyId, count }) =>
    Array.from({ length: count }, (_, partition) => ({ key: taskKey('active', subtopologyId, partition), partition })),
  );
}

/** Runs on the broker's main thread for every task and member, so the expensive test comes last. */
function leastLoaded(shares: readonly Share[], isEligible: (share: Share) => boolean): Share | undefined {
  let best: Share | undefined;
  for (const share of shares) {
    const order =
      best === undefined ? -1 : share.tasks.size - best.tasks.size || share.ofProcess.size - best.ofProcess.size;
    if (order < 0 && isEligible(share)) best = share;
  }
  return best;
}

function append(lists: Map<string, Share[]>, key: string, share: Share): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [share]);
  else list.push(share);
}
