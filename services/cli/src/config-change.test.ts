import { expect, test } from 'vitest';
import { configChange } from './config-change.ts';
import { UsageError } from './flags.ts';

const set = (...added: string[]): unknown => configChange(added, undefined, []).set;

test('commas separate settings, and inside brackets the entries of a list', () => {
  expect(set('a=1')).toEqual({ a: '1' });
  expect(set('a=1,b=[x,y],c=z')).toEqual({ a: '1', b: 'x,y', c: 'z' });
  expect(set('b=[x,y]', ' a = 1 ')).toEqual({ b: 'x,y', a: '1' });
  expect(set('a=', 'b=k=v')).toEqual({ a: '', b: 'k=v' });
});

test('malformed settings are rejected, and a key in both flags', () => {
  for (const wrong of ['a', '=1', 'a=1,', 'a=1,b']) expect(() => set(wrong)).toThrow(UsageError);
  expect(() => configChange([], undefined, ['a,,b'])).toThrow(UsageError);
  expect(() => configChange(['a=1'], undefined, ['b,a'])).toThrow("'a' is in both --add-config and --delete-config");
});

test('--delete-config accepts several keys, and may be repeated', () => {
  expect(configChange([], undefined, ['a, b', 'c']).remove).toEqual(['a', 'b', 'c']);
});
