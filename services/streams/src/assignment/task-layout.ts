import type { TopicPartition } from '@naru/client';
import { groupBy } from '@naru/runtime';
import { type TaskGroup, taskGroups } from '../application/plan.ts';
import { endpointText } from './endpoint.ts';
import type { HostTasks, MembershipOptions, TaskPartitions } from './member.ts';
import type { TaskToAssign } from './thread-state.ts';
import type { HostPartitions } from './user-data.ts';

export type Application = Pick<MembershipOptions, 'topology' | 'applicationId'>;

export interface PlannedTask extends TaskToAssign {
  readonly partitions: readonly TopicPartition[];
  readonly changelogs: readonly TopicPartition[];
}

/** Returns all tasks. Task N of a sub-topology reads partition N of each of its topics that has such a partition. */
export function planTasks(groups: readonly TaskGroup[], counts: ReadonlyMap<string, number>): PlannedTask[] {
  return groups.flatMap(({ id, topics, changelogs }) => {
    const length = topics.reduce((most, topic) => Math.max(most, counts.get(topic) ?? 0), 0);
    return Array.from({ length }, (_, partition) => {
      const existing = (names: readonly string[]): TopicPartition[] =>
        names.filter((topic) => partition < (counts.get(topic) ?? 0)).map((topic) => ({ topic, partition }));
      return {
        id: `${id}_${partition}`,
        group: id,
        isStateful: changelogs.length > 0,
        partitions: existing(topics),
        changelogs: existing(changelogs.map(({ topic }) => topic)),
      };
    });
  });
}

/** Returns the tasks that read these partitions. Topics that the topology does not read are ignored. */
export function tasksOf(
  { topology, applicationId }: Application,
  partitions: readonly TopicPartition[],
): TaskPartitions {
  const groups = taskGroups(topology, applicationId, new Set(partitions.map(({ topic }) => topic)));
  const ids = new Map(groups.flatMap(({ id, topics }) => topics.map((topic) => [topic, id] as const)));
  const known = partitions.filter(({ topic }) => ids.has(topic));
  return groupBy(known, ({ topic, partition }) => `${ids.get(topic)}_${partition}`);
}

/** Returns the tasks of each endpoint. An endpoint may occur several times in the lists. */
export function tasksByHost(
  application: Application,
  active: readonly HostPartitions[],
  standby: readonly HostPartitions[],
): Map<string, HostTasks> {
  const at = (hosts: readonly HostPartitions[], endpoint: string): TaskPartitions => {
    const partitions = hosts.flatMap((host) => (endpointText(host) === endpoint ? host.partitions : []));
    return tasksOf(application, partitions);
  };
  const endpoints = new Set([...active, ...standby].map(endpointText));
  return new Map(Array.from(endpoints, (one) => [one, { active: at(active, one), standby: at(standby, one) }]));
}

export function partitionName({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}

export function areSamePartitions(some: readonly TopicPartition[], others: readonly TopicPartition[]): boolean {
  const names = new Set(some.map(partitionName));
  return some.length === others.length && others.every((one) => names.has(partitionName(one)));
}

export function withoutPartitions(
  some: readonly TopicPartition[],
  others: readonly TopicPartition[],
): TopicPartition[] {
  const names = new Set(others.map(partitionName));
  return some.filter((one) => !names.has(partitionName(one)));
}
