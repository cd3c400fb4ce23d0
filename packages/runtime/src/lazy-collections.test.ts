import fc from 'fast-check';
import { expect, test } from 'vitest';
import { LazyMap, LazySet } from './lazy-collections.ts';

const steps = fc.array(fc.tuple(fc.constantFrom('add', 'add', 'delete', 'clear'), fc.nat(4)));

test('lazy collections have the entries and the order of a Set and a Map', () => {
  const property = fc.property(steps, (list) => {
    const [set, map, model] = [new LazySet<number>(), new LazyMap<number, number>(), new Map<number, number>()];
    for (const [i, [step, key]] of list.entries()) {
      expect([set.has(key), map.get(key)]).toEqual([model.has(key), model.get(key)]);
      set[step](key);
      for (const each of [map, model]) each[step === 'add' ? 'set' : step](key, i);
      expect([[...set], [...map], set.size, map.size]).toEqual([[...model.keys()], [...model], model.size, model.size]);
    }
  });
  fc.assert(property, { seed: 1 });
});
