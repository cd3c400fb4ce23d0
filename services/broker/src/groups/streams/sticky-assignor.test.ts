import { runAtOnce } from '@naru/runtime';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Assignee, assignTasks } from './sticky-assignor.ts';
import { inRole, noTasks, roleOf, type TaskSet } from './task-set.ts';

type Targets = ReadonlyMap<string, TaskSet>;

/** The first letter of an id is the process. */
const members = (ids: readonly string[], before: Targets = new Map()): Assignee[] =>
  ids.map((id) => ({ id, processId: id.charAt(0), previous: before.get(id) ?? noTasks, taskOffsets: [] }));
const groups = (stateful: number, stateless = 0) => [
  { subtopologyId: 'store', count: stateful, isStateful: true },
  { subtopologyId: 'plain', count: stateless, isStateful: false },
];
const active = (tasks: TaskSet = noTasks) => [...tasks].filter((key) => roleOf(key) === 'active').sort();
const ids = fc.subarray(['a1', 'a2', 'a3', 'b1', 'b2', 'c1', 'd1'], { minLength: 1 });

test('from any earlier assignment, the next is complete, balanced and stable, with copies in other processes', () => {
  fc.assert(
    fc.property(ids, ids, fc.nat(12), fc.nat(12), fc.nat(2), (earlier, now, stateful, stateless, replicas) => {
      const assign = (some: readonly string[], before?: Targets) =>
        runAtOnce(assignTasks(members(some, before), groups(stateful, stateless), replicas));
      const targets = assign(now, assign(earlier));
      const shares = [...targets.values()].map(active);
      expect([shares.flat().length, new Set(shares.flat()).size]).toEqual([stateful + stateless, stateful + stateless]);
      for (const part of ['active', 'store']) {
        const counts = shares.map((keys) => keys.filter((key) => key.includes(part)).length);
        expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
      }
      const copies = Math.min(replicas, new Set(now.map((id) => id.charAt(0))).size - 1);
      const placed = [...targets].flatMap(([id, keys]) => [...keys].map((key) => id.charAt(0) + inRole('active', key)));
      expect(new Set(placed).size).toBe(placed.length);
      expect(placed).toHaveLength(stateful * (1 + copies) + stateless);
      expect([...assign(now.toReversed(), targets).values()].map(active)).toEqual(shares);
    }),
  );
});

test('a new member receives its share, and no other task moves', () => {
  const before = runAtOnce(assignTasks(members(['a', 'b', 'c']), groups(12), 0));
  const after = runAtOnce(assignTasks(members(['a', 'b', 'c', 'd'], before), groups(12), 0));
  const moved = [...after].map(([id, keys]) => active(keys).filter((key) => !before.get(id)?.has(key)).length);
  expect(moved).toEqual([0, 0, 0, 3]);
});

test('when a process fails and its tasks divide evenly, all go to processes with their standbys', () => {
  fc.assert(
    fc.property(ids, fc.integer({ min: 1, max: 3 }), fc.nat(6), (all, factor, failed) => {
      const left = all.filter((id) => id.charAt(0) !== all[failed % all.length]?.charAt(0));
      const count = factor * all.length * left.length;
      let before: Targets = new Map();
      for (let i = 1; i <= all.length; i++)
        before = runAtOnce(assignTasks(members(all.slice(0, i), before), groups(count), 1));
      for (const [id, keys] of runAtOnce(assignTasks(members(left, before), groups(count), 1))) {
        const known = left
          .filter((other) => other.charAt(0) === id.charAt(0))
          .flatMap((other) => [...(before.get(other) ?? [])]);
        expect(known.map((key) => inRole('active', key))).toEqual(expect.arrayContaining(active(keys)));
      }
    }),
  );
});
