import { expect, test } from 'vitest';
import { isLoopback } from './open-ports.ts';

test.each([
  ['localhost', true],
  ['127.0.0.1', true],
  ['::ffff:127.0.0.5', true],
  ['::1', true],
  ['[::1]', true],
  ['127.example.com', false],
  ['', false],
  ['0.0.0.0', false],
  ['::', false],
  ['10.0.0.5', false],
  ['::ffff:10.0.0.127', false],
])('%s is reached only from the same machine: %s', (host, expected) => {
  expect(isLoopback(host)).toBe(expected);
});
