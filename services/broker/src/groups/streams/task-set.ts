import type { StreamsValue } from '../records/streams-group-records.ts';
import { type PartitionSet, partitionKey, topicPartitions } from '../server-assigned/partition-set.ts';

/**
 * Tasks with their roles, as `ROLE:SUBTOPOLOGY/PARTITION`. The keys have the same form as partition keys, so that both
 * group types share the reconciliation code.
 */
export type TaskSet = PartitionSet;
export type Role = 'active' | 'standby';

/** The representation in requests and records. */
export type TaskLists = StreamsValue<'streams-target'>;

export interface TaskIds {
  readonly subtopologyId: string;
  readonly partitions: number[];
}

export const noTasks: TaskSet = new Set();

export function taskKey(role: Role, subtopologyId: string, partition: number): string {
  return partitionKey(`${role}:${subtopologyId}`, partition);
}

export function roleOf(key: string): Role {
  return key.startsWith('active:') ? 'active' : 'standby';
}

/** The same task in a given role. */
export function inRole(role: Role, key: string): string {
  return `${role}${key.slice(key.indexOf(':'))}`;
}

export function taskSet({ activeTasks, standbyTasks }: Omit<TaskLists, 'warmupTasks'>): TaskSet {
  const keys = (role: Role, tasks: TaskLists['activeTasks']): readonly string[] =>
    tasks.flatMap(({ subtopologyId, partitions }) => partitions.map((one) => taskKey(role, subtopologyId, one)));
  return new Set([...keys('active', activeTasks), ...keys('standby', standbyTasks)]);
}

/** Sorted, so that equal sets give equal records. */
export function taskLists(tasks: TaskSet): Record<keyof TaskLists, TaskIds[]> {
  const lists: Record<Role, TaskIds[]> = { active: [], standby: [] };
  for (const { topicId: prefix, partitions } of topicPartitions(tasks)) {
    const role = roleOf(prefix);
    lists[role].push({ subtopologyId: prefix.slice(role.length + 1), partitions: [...partitions] });
  }
  return { activeTasks: lists.active, standbyTasks: lists.standby, warmupTasks: [] };
}
