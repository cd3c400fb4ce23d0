import fc from 'fast-check';
import { expect, test } from 'vitest';
import { roleOf } from './task-set.ts';
import { type Fate, GroupWorld } from './testing/group-world.ts';

const slot = fc.nat(4);
const fate = fc.oneof(
  { weight: 8, arbitrary: fc.constant<Fate>('answered') },
  { weight: 2, arbitrary: fc.constant<Fate>('answer-lost') },
  { weight: 1, arbitrary: fc.record({ kept: fc.nat(6) }) },
);
const actions = {
  heartbeat: (world, slot, fate) => world.heartbeat(slot, fate),
  assign: (world, _, fate, amount) => world.assign(1 + 12 * amount, fate),
  close: (world, slot) => world.closeRevoked(slot),
  repeat: (world, slot, _, amount) => world.repeat(slot, amount),
  leave: (world, slot, fate) => world.leave(slot, fate),
  crash: (world, slot) => world.threads.delete(slot),
  pass: (world, _, fate, amount) => world.pass(50 + amount * 100, fate),
  resize: (world, _, __, amount) => world.setPartitions('plain', amount),
  standbys: (world, _, __, amount) => Object.assign(world.settings, { standbyReplicas: amount % 3 }),
} satisfies Record<string, (world: GroupWorld, slot: number, fate: Fate, amount: number) => void>;
const action = fc.oneof(
  { weight: 5, arbitrary: fc.constant('heartbeat' as const) },
  { weight: 2, arbitrary: fc.constant('close' as const) },
  { weight: 2, arbitrary: fc.constant('assign' as const) },
  { weight: 3, arbitrary: fc.constantFrom(...(Object.keys(actions) as (keyof typeof actions)[])) },
);

test('through lost responses, late requests and torn writes, a task has one owner, and in the end each has one', () => {
  const steps = fc.array(fc.tuple(action, slot, fate, fc.nat(4)), { maxLength: 150, size: 'max' });
  const property = fc.property(steps, fc.constantFrom(100, 100, 2, 0), (all, smallGroupMembersMax) => {
    const world = new GroupWorld();
    Object.assign(world.settings, { smallGroupMembersMax });
    for (const [name, slot, fate, amount] of all) {
      actions[name](world, slot, fate, amount);
      world.check();
    }
    if (!world.topics.has('plain')) world.setPartitions('plain', 2);
    const slots = new Set([0, ...world.threads.keys()]);
    for (let round = 0; round < 12; round++) {
      for (const slot of slots) {
        world.heartbeat(slot, 'answered');
        world.closeRevoked(slot);
      }
      world.check();
      world.assign(1_000, 'answered');
      world.pass(200, 'answered');
    }
    const threads = [...world.threads.values()];
    const roles = threads.flatMap(({ open }) => [...open].map(roleOf));
    const copies = Math.min(world.settings.standbyReplicas, new Set(threads.map((one) => one.processId)).size - 1);
    expect([world.group.name, world.group.membersCount]).toEqual(['Stable', slots.size]);
    expect(roles.filter((role) => role === 'active')).toHaveLength(4 + (world.topics.get('plain') ?? 0));
    expect(roles.filter((role) => role === 'standby')).toHaveLength(4 * copies);
  });
  fc.assert(property, { numRuns: 120 });
});
