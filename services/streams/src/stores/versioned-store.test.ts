import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ActiveState, text } from './contracts/active-state.ts';
import { versioned } from './versioned-store.ts';

/** Timestamps are far enough apart for segments to be created and dropped. */
const step = 20_000;

test('behaves like a list of all versions, also after a restore', () => {
  const puts = fc.array(fc.tuple(fc.constantFrom('a', 'a\0'), fc.boolean(), fc.nat(15)), { minLength: 10 });
  fc.assert(
    fc.property(puts, fc.nat(15), (all, history) => {
      const definition = versioned('s', text, { historyRetention: history * step });
      const [active, restored] = [new ActiveState(definition), new ActiveState(definition)];
      const versions: { key: string; value: string | null; timestamp: number }[] = [];
      const earliest = () => Math.max(...versions.map((one) => one.timestamp)) - history * step;
      const after = (key: string, time: number) =>
        versions.find((one) => one.key === key && one.timestamp > time)?.timestamp;
      all.forEach(([key, isDeleted, time], i) => {
        const [value, timestamp] = [isDeleted ? null : `${i}`, time * step];
        const validTo = timestamp < earliest() ? undefined : (after(key, timestamp) ?? -1);
        expect(active.store.put(key, value, timestamp)).toBe(validTo);
        if (validTo !== undefined) versions.push({ key, value, timestamp });
        versions.sort((a, b) => a.timestamp - b.timestamp);
        if (i % 4 === 0) active.commit();
      });
      for (const change of active.changelog) restored.state.restore('s', change);
      const times = Array.from({ length: 33 }, (_, i) => (i * step) / 2);
      const expected = times.map((time) => {
        const { value = null, timestamp } = versions.findLast((one) => one.key === 'a' && one.timestamp <= time) ?? {};
        const validTo = after('a', time);
        return value === null || (time < earliest() && validTo !== undefined)
          ? undefined
          : { value, timestamp, validTo };
      });
      for (const { store } of [active, restored]) expect(times.map((time) => store.row('a', time))).toEqual(expected);
    }),
  );
});

test('has the same latest values after compaction has kept only the last record of each key', () => {
  const puts = fc.array(fc.tuple(fc.constantFrom('a', 'b'), fc.boolean(), fc.nat(15)), { minLength: 2 });
  fc.assert(
    fc.property(puts, fc.nat(15), (all, history) => {
      const definition = versioned('s', text, { historyRetention: history * step });
      const [active, restored] = [new ActiveState(definition), new ActiveState(definition)];
      for (const [i, [key, isDeleted, time]] of all.entries())
        active.store.put(key, isDeleted ? null : `${i}`, time * step);
      for (const change of active.changelog)
        if (change === active.changelog.findLast(({ key }) => key.equals(change.key)))
          restored.state.restore('s', change);
      for (const key of ['a', 'b']) expect(restored.store.row(key)).toEqual(active.store.row(key));
    }),
  );
});

test('delete returns the value of its time and leaves later versions', () => {
  const { store } = new ActiveState(versioned('s', text, { historyRetention: '1s' }));
  store.put('a', 'old', 1);
  store.put('a', 'new', 9);
  expect(store.delete('a', 5)).toBe('old');
  expect([4, 5, undefined].map((time) => store.get('a', time))).toEqual(['old', undefined, 'new']);
});
