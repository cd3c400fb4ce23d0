import { expect, it } from 'vitest';
import { converterGuard } from './user-converters.ts';

it('takes a missing result as a tombstone only if the value is null', () => {
  const converter = converterGuard()({ fromConnect: () => undefined as never, toConnect: () => ({ value: null }) });
  expect(converter.fromConnect('t', { value: null })).toBeNull();
  expect(() => converter.fromConnect('t', { value: 'a' })).toThrow('fromConnect must return bytes');
});
