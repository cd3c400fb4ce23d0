import { expect, test } from 'vitest';
import { differences } from './compare.ts';

const record = (key: string, value: string) => ({ key: Buffer.from(key), value: Buffer.from(value) });
const input = ['0', '1', '2', '3', '4', '5'].map((value) => record(`k${Number(value) % 2}`, value));

test('a copy may mix the keys, and add to the values', () => {
  const copy = [record('k1', '1 1'), record('k0', '0 0'), record('k1', '3 4'), record('k1', '5 9')];
  expect(differences(input, [...copy, record('k0', '2 2'), record('k0', '4 6')])).toEqual([]);
});

test.each([
  ['a lost record', input.slice(1), ['1 lost: 0']],
  ['a repeated record', [...input, record('k1', '3')], ['1 duplicated: 3']],
  ['an aborted record', [...input, record('k0', '2 aborted')], ['1 foreign: 2 aborted']],
  ['a record that was never written', [...input, record('k0', '6')], ['1 foreign: 6']],
  ['another order of a key', [...input.slice(2), ...input.slice(0, 2)], ['2 reordered: 0, 1']],
])('finds %s', (_, output, expected) => {
  expect(differences(input, output)).toEqual(expected);
});
