import type { StreamsValue } from '../records/streams-group-records.ts';
import { type CurrentAssignment, memberStates, nothingAssigned } from '../server-assigned/group-state.ts';
import { type Reconciliation, reconcile } from '../server-assigned/reconciliation.ts';
import { inRole, roleOf, type TaskIds, type TaskSet, taskKey, taskLists, taskSet } from './task-set.ts';

/** The tasks that a member holds. `heldSince` contains all active tasks and no standby tasks. */
export type CurrentTasks = CurrentAssignment;

export const noCurrentTasks: CurrentTasks = nothingAssigned;

/**
 * Computes a member's next step towards its target, as for partitions, except that a standby task that is to become
 * active is not revoked. It runs until the active task is free and then changes its role in one step, so its stores
 * stay open.
 */
export function reconcileTasks(asked: Reconciliation): CurrentTasks {
  const { current, target, owned, targetEpoch } = asked;
  if (current.state === memberStates.stable && current.epoch === targetEpoch) return current;
  const promoted = [...current.assigned].filter((key) => target.has(inRole('active', key)));
  const next = reconcile({
    ...asked,
    target: new Set([...target, ...promoted]),
    owned: owned && asHeld(owned, current),
  });
  if (next === current) return current;
  const assigned = [...next.assigned].filter(
    (key) => roleOf(key) === 'active' || !next.assigned.has(inRole('active', key)),
  );
  const active = [...assigned, ...next.pendingRevocation].filter((key) => roleOf(key) === 'active');
  const heldSince = new Map(active.map((key) => [key, current.heldSince.get(key) ?? next.epoch]));
  return { ...next, assigned: new Set(assigned), heldSince };
}

/** A member that has not learned of a promotion still reports the standby task, and has not released that task. */
export function asHeld(owned: TaskSet, { heldSince }: CurrentTasks): TaskSet {
  return new Set([...owned].map((key) => (heldSince.has(inRole('active', key)) ? inRole('active', key) : key)));
}

/** Kafka numbers these states from 1, but the states of consumer group members from 0. */
const firstState = 1;

export function currentValue(current: CurrentTasks): StreamsValue<'streams-current'> {
  const [assigned, revoked] = [taskLists(current.assigned), taskLists(current.pendingRevocation)];
  const standby = (ids: TaskIds) => ({ ...ids, assignmentEpochs: null });
  const active = (ids: TaskIds) => {
    const keys = ids.partitions.map((partition) => taskKey('active', ids.subtopologyId, partition));
    return { ...ids, assignmentEpochs: keys.map((key) => current.heldSince.get(key) ?? current.epoch) };
  };
  return {
    memberEpoch: current.epoch,
    previousMemberEpoch: current.previousEpoch,
    state: current.state + firstState,
    activeTasks: assigned.activeTasks.map(active),
    standbyTasks: assigned.standbyTasks.map(standby),
    warmupTasks: [],
    activeTasksPendingRevocation: revoked.activeTasks.map(active),
    standbyTasksPendingRevocation: revoked.standbyTasks.map(standby),
    warmupTasksPendingRevocation: [],
  };
}

export function currentOf(value: StreamsValue<'streams-current'>): CurrentTasks {
  const { activeTasksPendingRevocation: activeTasks, standbyTasksPendingRevocation: standbyTasks } = value;
  const heldSince = new Map<string, number>();
  for (const { subtopologyId, partitions, assignmentEpochs } of [...value.activeTasks, ...activeTasks]) {
    for (const [i, partition] of partitions.entries()) {
      heldSince.set(taskKey('active', subtopologyId, partition), assignmentEpochs?.[i] ?? value.memberEpoch);
    }
  }
  return {
    epoch: value.memberEpoch,
    previousEpoch: value.previousMemberEpoch,
    state: Object.values(memberStates).find((state) => state + firstState === value.state) ?? memberStates.stable,
    assigned: taskSet(value),
    pendingRevocation: taskSet({ activeTasks, standbyTasks }),
    heldSince,
  };
}
