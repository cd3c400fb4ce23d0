import fc from 'fast-check';
import { expect, test } from 'vitest';
import { instructions, subscriptionSerde } from './subscription-serdes.ts';

const context = { topic: 'join', part: 'value' as const, headers: [] };

test('subscriptions of both versions are read as they were written', () => {
  const subscription = fc.record({
    instruction: fc.constantFrom(...instructions),
    hash: fc.option(fc.uint8Array({ minLength: 16, maxLength: 16 }).map((bytes) => Buffer.from(bytes))),
    leftKey: fc.uint8Array().map((bytes) => Buffer.from(bytes)),
    partition: fc.option(fc.nat(), { nil: undefined }),
  });
  const property = fc.property(subscription, (written) => {
    expect(subscriptionSerde.deserialize(subscriptionSerde.serialize(written, context) as Buffer, context)).toEqual(
      written,
    );
  });
  fc.assert(property, { seed: 15 });
});

test.each([
  ['', 'has only 0 bytes'],
  ['010200', 'has only 3 bytes'],
  ['8200', 'unknown version 2'],
  ['810400000000', 'unknown instruction 4'],
  ['810200', 'no valid partition'],
  ['8102ffffffff', 'no valid partition'],
])('the bytes %j are rejected: %s', (hex, message) => {
  expect(() => subscriptionSerde.deserialize(Buffer.from(hex, 'hex'), context)).toThrow(message);
});
