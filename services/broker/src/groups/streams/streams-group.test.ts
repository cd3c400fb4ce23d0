import { expect, test } from 'vitest';
import { noCurrentTasks, reconcileTasks } from './current-tasks.ts';
import { noTasks } from './task-set.ts';
import { GroupWorld } from './testing/group-world.ts';

test('a late heartbeat does not release tasks that were assigned after it in the same epoch', () => {
  const world = new GroupWorld();
  world.settings.initialRebalanceDelayMs = 0;
  // Thread 1 waits for its tasks during two heartbeats, and receives them with the third.
  for (const slot of [0, 1, 1, 0, 0, 1]) {
    world.heartbeat(slot, 'answered');
    world.closeRevoked(slot);
  }
  world.setPartitions('plain', 0);
  world.repeat(1, 0);
  const open = [...(world.threads.get(1)?.open ?? [])];
  expect(open.map((key) => world.group.state.isHeld(key))).toEqual([true, true, true]);
});

test('a member that has missed the promotion of its standby has not released the task', () => {
  const task = 'active:0/0';
  const current = { ...noCurrentTasks, epoch: 1, assigned: new Set([task]), heldSince: new Map([[task, 1]]) };
  const owned = new Set(['standby:0/0']);
  const next = reconcileTasks({ current, owned, target: noTasks, targetEpoch: 2, isFree: () => true });
  expect([next.epoch, [...next.pendingRevocation]]).toEqual([1, [task]]);
});
