import { expect, test } from 'vitest';
import { absent, type Claim, compare, isNarrow, type Observations } from './compare.ts';

function outcome(before: Observations, after: Observations, claims: Claim[], version = '0.9.0'): [string[], number] {
  const entry = { since: '0.10.0', kind: 'corrected result', summary: '', claims } as const;
  const { unexplained, unused } = compare('p', [{ version, before, after }], [entry]);
  return [unexplained.map(({ key }) => key), unused.length];
}

const claim: Claim = { probe: 'p', key: /a/, before: '1', after: /2|3/ };

test('changed, removed and added observations are differences', () => {
  expect(outcome({ a: '1', b: '1', c: '1' }, { a: '1', b: '2', d: '1' }, [])).toEqual([['b', 'c', 'd'], 0]);
});

test('a claim explains only whole keys and texts of its probe, before its release', () => {
  expect(outcome({ a: '1', ab: '1' }, { a: '2', ab: '2' }, [claim])).toEqual([['ab'], 0]);
  expect(outcome({}, { a: '2' }, [{ ...claim, before: absent }])).toEqual([[], 0]);
  expect(outcome({ a: '1' }, { a: '23' }, [claim])).toEqual([['a'], 1]);
  expect(outcome({ a: '1' }, { a: '2' }, [{ ...claim, probe: 'q' }])).toEqual([['a'], 0]);
  expect(outcome({ a: '1' }, { a: '2' }, [claim], '0.10.0')).toEqual([['a'], 1]);
});

test('rewrites accumulate, and do not hide another change in the same text', () => {
  const claims = ['x', 'y'].map(
    (letter): Claim => ({ probe: 'p', key: 'a', rewrite: (text) => text.replace(letter, '') }),
  );
  expect(outcome({ a: 'xyz' }, { a: 'z' }, claims)).toEqual([[], 0]);
  expect(outcome({ a: 'xyz' }, { a: 'Z' }, claims)).toEqual([['a'], 2]);
});

test('a claim that accepts any change is not narrow', () => {
  expect(isNarrow({ probe: 'p', key: 'a', accepts: () => true })).toBe(false);
  expect(isNarrow(claim)).toBe(true);
  expect(isNarrow({ ...claim, before: /.*/, after: /.+/ })).toBe(false);
  expect(isNarrow({ probe: 'p', key: /.*/, rewrite: () => 'refused' })).toBe(false);
});
