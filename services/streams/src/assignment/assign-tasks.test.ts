import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type AssignorSettings, assignTasks } from './assign-tasks.ts';
import type { TaskToAssign, ThreadState } from './thread-state.ts';

const far = 1_000;
const defaults = { numStandbyReplicas: 0, maxWarmupReplicas: 2, acceptableRecoveryLag: 10 };

function thread(id: string, active: readonly string[] = [], lags: Record<string, number> = {}): ThreadState {
  const lagOf = (task: string): number => lags[task] ?? (active.includes(task) ? 0 : far);
  return { id, processId: id.charAt(0), active: new Set(active), standby: new Set(), incoming: new Set(), lagOf };
}

function tasksOf(length: number, isStateful = true, group = 0): TaskToAssign[] {
  return Array.from({ length }, (_, partition) => ({ id: `${group}_${partition}`, group, isStateful }));
}

interface Group {
  readonly tasks: readonly TaskToAssign[];
  readonly threads: readonly ThreadState[];
  readonly settings: AssignorSettings;
}

/** Runs a rebalance, after which every thread catches up with its tasks and discards all other state. */
function round(group: Group): Group {
  const given = assignTasks(group.tasks, group.threads, group.settings);
  const threads = group.threads.map((before) => {
    const after = { ...before, ...given.get(before.id) };
    return { ...after, lagOf: (id: string) => (after.active.has(id) || after.standby.has(id) ? 0 : far) };
  });
  return { ...group, threads };
}

function settled(start: Group): Group {
  let group = round(start);
  for (let rounds = 0; group.threads.some(({ incoming }) => incoming.size > 0); rounds++) {
    expect(rounds).toBeLessThan(2 * start.tasks.length + 2);
    group = round(group);
  }
  return group;
}

const listed = ({ threads }: Group, role: 'active' | 'standby'): string[][] =>
  threads.map((one) => [...one[role]].sort());
const gap = (counts: readonly number[]): number => Math.max(...counts) - Math.min(...counts);

/** Members may claim any task, including the same one, as they can after failures. */
const groups: fc.Arbitrary<Group> = fc
  .array(fc.tuple(fc.integer({ min: 1, max: 7 }), fc.boolean()), { minLength: 1, maxLength: 4 })
  .chain((shapes) => {
    const tasks = shapes.flatMap(([length, isStateful], group) => tasksOf(length, isStateful, group));
    const ids = tasks.map(({ id }) => id);
    const some = fc.oneof(fc.constant([]), fc.subarray(ids)).map((list) => new Set<string>(list));
    const lags = fc.dictionary(fc.constantFrom(...ids), fc.constantFrom(0, 10, 11, 500));
    const member = fc.record({
      processId: fc.constantFrom(...'abcd'),
      active: some,
      standby: some,
      incoming: some,
      lags,
    });
    return fc.record({
      tasks: fc.constant(tasks),
      threads: fc
        .array(member, { minLength: 1, maxLength: 7 })
        .map((all) => all.map((one, i) => ({ ...one, id: `t${i}`, lagOf: (id: string) => one.lags[id] ?? far }))),
      settings: fc.record({
        numStandbyReplicas: fc.nat(2),
        maxWarmupReplicas: fc.integer({ min: 1, max: 3 }),
        acceptableRecoveryLag: fc.constant(10),
      }),
    });
  });

function always(name: string, check: (group: Group) => void): void {
  test(name, () => fc.assert(fc.property(groups, check), { numRuns: 100 }));
}

describe('every round of the task assignor', () => {
  always('gives a task to one thread, and only if no other has it open', (group) => {
    const { threads } = round(group);
    for (const { id } of group.tasks) {
      const [before, after] = [group.threads, threads].map((all) =>
        all.filter((t) => t.active.has(id)).map((t) => t.id),
      );
      if (before?.length === 0) expect(after).toHaveLength(1);
      else if (after?.length !== 0) expect([after, after?.length]).toEqual([before, 1]);
    }
  });

  always('gives a process one copy of a task, and keeps to the number of warm-ups', (group) => {
    const { threads, settings } = round(group);
    const copies = threads.flatMap((one) => [...one.active, ...one.standby].map((id) => `${id}@${one.processId}`));
    expect(new Set(copies).size).toBe(copies.length);
    const extra = group.tasks.filter(
      ({ id }) => copies.filter((copy) => copy.startsWith(`${id}@`)).length > settings.numStandbyReplicas + 1,
    );
    expect(extra.length).toBeLessThanOrEqual(settings.maxWarmupReplicas);
  });

  always('runs a stateful task in a process that is caught up, if there is one', (group) => {
    const { threads } = round(group);
    for (const { id } of group.tasks.filter(({ isStateful }) => isStateful)) {
      const ready = group.threads.filter((one) => one.lagOf(id) <= 10).map(({ processId }) => processId);
      const runner = threads.find(({ active }) => active.has(id));
      if (runner !== undefined && ready.length > 0) expect(ready).toContain(runner.processId);
    }
  });

  always('does not depend on the order of the members', ({ tasks, threads, settings }) => {
    expect(assignTasks(tasks, threads.toReversed(), settings)).toEqual(assignTasks(tasks, threads, settings));
  });
});

describe('a group that has settled', () => {
  always('is balanced in every kind of task, and has all its standbys', (start) => {
    const { tasks, threads, settings } = settled(start);
    const kinds = [
      tasks,
      tasks.filter((task) => task.isStateful),
      ...Map.groupBy(tasks, ({ group }) => group).values(),
    ];
    for (const kind of kinds)
      expect(gap(threads.map(({ active }) => kind.filter(({ id }) => active.has(id)).length))).toBeLessThan(2);
    const replicas = Math.min(settings.numStandbyReplicas, new Set(threads.map((one) => one.processId)).size - 1);
    for (const { id, isStateful } of tasks) {
      expect(threads.filter(({ active }) => active.has(id))).toHaveLength(1);
      expect(threads.filter(({ standby }) => standby.has(id))).toHaveLength(isStateful ? replicas : 0);
    }
  });

  always('gives processes of the same size about the same number of tasks', (start) => {
    const processes = [...Map.groupBy(settled(start).threads, ({ processId }) => processId).values()];
    for (const alike of Map.groupBy(processes, ({ length }) => length).values())
      expect(gap(alike.map((threads) => threads.flatMap(({ active }) => [...active]).length))).toBeLessThan(2);
  });

  always('moves nothing in a further rebalance', (start) => {
    const group = settled(start);
    for (const role of ['active', 'standby'] as const) expect(listed(round(group), role)).toEqual(listed(group, role));
  });

  test('moves only the share of a new thread, and only the tasks of one that has left', () => {
    const sizes = [fc.integer({ min: 1, max: 30 }), fc.integer({ min: 2, max: 6 })] as const;
    const property = fc.property(...sizes, (count, length) => {
      const threads = Array.from({ length }, (_, i) => thread(String(i + 1)));
      const group = settled({ tasks: tasksOf(count), threads, settings: defaults });
      const moved = (members: readonly ThreadState[]): number => {
        const after = settled({ ...group, threads: members }).threads;
        return members.flatMap(({ active }, i) => [...active].filter((id) => !after[i]?.active.has(id))).length;
      };
      expect(moved([...group.threads, thread('0')])).toBe(Math.floor(count / (length + 1)));
      expect(moved(group.threads.slice(1))).toBe(0);
    });
    fc.assert(property);
  });
});

test('a new instance warms up, the owner closes the task, and then it moves', () => {
  const first = round({ tasks: tasksOf(2), threads: [thread('a', ['0_0', '0_1']), thread('b')], settings: defaults });
  const steps = [first, round(first), round(round(first))];
  expect(steps.map((step) => listed(step, 'active').join('|'))).toEqual(['0_0,0_1|', '0_1|', '0_1|0_0']);
  expect(steps.map((step) => listed(step, 'standby').join('|'))).toEqual(['|0_0', '|0_0', '|']);
});

test('restarted instances get the tasks that they have on disk', () => {
  const threads = [thread('a', [], { '0_1': 50 }), thread('b', [], { '0_0': 0 })];
  expect(listed(round({ tasks: tasksOf(2), threads, settings: defaults }), 'active')).toEqual([['0_1'], ['0_0']]);
});
