import fc from 'fast-check';
import { expect, it } from 'vitest';
import { type AssignableTask, Assignor } from './assignor.ts';

const task = (id: string, holder?: string): AssignableTask => ({ id, connector: id.charAt(0), holder });
const members = (...shares: string[][]) => shares.map((tasks, i) => ({ workerId: `w${i}`, tasks }));

it('balances any distribution in two rounds, revokes before it assigns, and moves no more than it must', () => {
  const owners = fc.array(fc.tuple(fc.constantFrom('a', 'b', 'c'), fc.nat(7)), { maxLength: 40, size: 'max' });
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 6 }), owners, (count, placed) => {
      const tasks = placed.map(([connector], i) => task(`${connector}${i}`));
      const ids = tasks.map(({ id }) => id);
      const before = Array.from({ length: count }, (_, worker) => ids.filter((_id, i) => placed[i]?.[1] === worker));
      const round = (shares: string[][]): string[][] => new Assignor(0).assign(members(...shares), tasks, 0).shares;
      const first = round(before);
      const second = round(first);
      expect(second.flat().sort()).toEqual([...ids].sort());
      for (const [worker, owned] of before.entries()) {
        const final = second[worker] as string[];
        expect(first.flatMap((share, i) => (i === worker ? [] : share)).filter((id) => owned.includes(id))).toEqual([]);
        expect(Math.abs(final.length - ids.length / count)).toBeLessThan(1);
        expect(first[worker]?.filter((id) => owned.includes(id))).toHaveLength(Math.min(owned.length, final.length));
      }
    }),
  );
});

it('spreads the tasks of each connector when a worker joins', () => {
  const ids = ['a0', 'a1', 'b0', 'b1'];
  const tasks = ids.map((id) => task(id));
  expect(new Assignor(0).assign(members(ids, []), tasks, 0).shares).toEqual([['a0', 'b0'], []]);
});

it('holds back the tasks of a missing worker until it returns or the delay has passed', () => {
  const tasks = [task('a0', 'w1'), task('b0')];
  const [expiring, returning] = [new Assignor(100), new Assignor(100)];
  for (const assignor of [expiring, returning]) {
    expect(assignor.assign(members([]), tasks, 1_000)).toEqual({ shares: [['b0']], againAtMs: 1_100 });
    expect(assignor.assign(members(['b0']), tasks, 1_099)).toEqual({ shares: [['b0']], againAtMs: 1_100 });
  }
  expect(expiring.assign(members(['b0']), tasks, 1_100).shares).toEqual([['b0', 'a0']]);
  expect(returning.assign(members(['b0'], []), tasks, 1_099).shares).toEqual([['b0'], ['a0']]);
  expect(returning.assign(members(['b0']), tasks, 5_000)).toEqual({ shares: [['b0']], againAtMs: 5_100 });
});
