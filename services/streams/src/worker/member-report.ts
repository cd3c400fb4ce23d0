import type { TaskGroup } from '../application/plan.ts';
import type { TaskManager } from './task-manager.ts';
import type { Problem, ThreadContext } from './thread-context.ts';

/**
 * Describes a thread in its heartbeats. The brokers know neither the outputs of an application nor the progress of a
 * restoration, and the console shows both.
 */
export function memberReport(
  { topology, directory, settings, thread }: ThreadContext,
  tasks: TaskManager,
  problems: readonly Problem[],
): string {
  const outputsOf = ({ nodes }: TaskGroup): unknown[] =>
    nodes
      .map((node) => node.kind === 'sink' && node.topic)
      .filter((topic) => typeof topic === 'string' && !topology.internalTopics.has(topic));
  return JSON.stringify({
    process: directory.processId,
    name: `${settings.instanceId ?? directory.processId.slice(0, 8)}, thread ${thread}`,
    stuckTask: problems.find(({ taskId }) => taskId !== undefined)?.taskId,
    subtopologies: tasks.groups.map((group) => ({
      id: String(group.id),
      inputs: group.topics,
      outputs: [...outputsOf(group), ...group.repartitionSinks],
      stores: group.stores,
    })),
    tasks: [...tasks.active.keys(), ...tasks.standby].map((id) => {
      const { active, restoration } = tasks.open.get(id) ?? {};
      if (active !== undefined) return { id, state: 'running' };
      const changelogs = restoration?.changelogs ?? [];
      return {
        id,
        state: tasks.active.has(id) ? 'restoring' : 'standby',
        restored: changelogs.reduce((sum, { start, position, end }) => sum + Math.min(position, end) - start, 0),
        total: changelogs.reduce((sum, { start, end }) => sum + end - start, 0),
      };
    }),
  });
}
