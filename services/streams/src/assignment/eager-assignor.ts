import type { Assignor } from '@naru/client';
import { taskGroups } from '../application/plan.ts';
import { balance } from './balance.ts';
import { type Application, planTasks, tasksOf } from './task-layout.ts';

/**
 * The assignor for instances that support neither cooperative rebalancing nor standby tasks. A group uses it while it
 * contains such an instance. Its user data is JSON that lists the member's previous tasks.
 */
export function eagerAssignor(application: Application): Assignor {
  return {
    name: 'naru-streams',
    protocols: ['eager'],
    userData: ({ lastAssigned, generation }) =>
      Buffer.from(JSON.stringify({ generation, tasks: [...tasksOf(application, lastAssigned).keys()] })),
    assign: (counts, members) => {
      const tasks = planTasks(taskGroups(application.topology, application.applicationId, counts.keys()), counts);
      const nothing = { standby: new Set<string>(), incoming: new Set<string>(), lagOf: () => 0 };
      const threads = members.map(({ memberId: id, userData }) => ({
        ...nothing,
        id,
        processId: id,
        active: lastTasks(userData),
      }));
      const owners = balance(tasks, threads);
      return new Map(
        threads.map((thread) => [
          thread.id,
          tasks.flatMap((task) => (owners.get(task) === thread ? task.partitions : [])),
        ]),
      );
    },
  };
}

/** Unreadable data is treated as an empty list of tasks. */
function lastTasks(userData: Uint8Array | null): Set<string> {
  try {
    return new Set(JSON.parse(Buffer.from(userData ?? []).toString()).tasks);
  } catch {
    return new Set();
  }
}
