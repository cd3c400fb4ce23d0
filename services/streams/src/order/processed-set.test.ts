import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ProcessedSet } from './processed-set.ts';

const small = fc.nat(7);
const steps = fc.array(
  fc.record({ call: fc.constantFrom('add', 'add', 'addBefore', 'truncate'), end: small, time: small, offset: small }),
);
/** Every record, in the order of its rank. */
const records = Array.from({ length: 64 }, (_, i) => ({ time: Math.floor(i / 8), offset: i % 8 }));

test('the set has the same records as a list of flags', () => {
  fc.assert(
    fc.property(steps, (given) => {
      let set = new ProcessedSet(0, []);
      const flags = records.map(() => false);
      for (const { call, ...cut } of given) {
        if (call === 'addBefore' && cut.end < set.offset) expect(() => set.addBefore(cut.end)).toThrow('truncation');
        else set = call === 'add' ? set.add(cut) : set[call](cut.end);
        for (const [i, { offset }] of records.entries())
          if (call === 'truncate') flags[i] &&= offset < cut.end;
          else flags[i] ||= offset < cut.end && (call === 'addBefore' || i <= 8 * cut.time + cut.offset);
        expect(records.map((record) => set.has(record))).toEqual(flags);
      }
    }),
  );
});
