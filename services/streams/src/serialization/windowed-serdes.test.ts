import { expect, test } from 'vitest';
import { serdes } from './serdes.ts';

const context = { topic: 't', part: 'key', headers: [] } as const;
const key = { key: 'a', window: { start: 10, end: 20 } };

test.each([
  ['time windows', serdes.timeWindowed(serdes.string(), '10ms'), '61000000000000000a'],
  ['sessions', serdes.sessionWindowed(serdes.string()), '610000000000000014000000000000000a'],
])('keys of %s have the bytes of Java', (_, serde, hex) => {
  expect(Buffer.from(serde.serialize(key as never, { ...context, headers: [] }) as Buffer).toString('hex')).toBe(hex);
  expect(serde.deserialize(Buffer.from(hex, 'hex'), context)).toEqual(key);
  expect(() => serde.deserialize(Buffer.from('6100', 'hex'), context)).toThrow('a timestamp does not fit in 2 bytes');
  expect(() => serde.deserialize(Buffer.alloc(17, 0xff), context)).toThrow('a timestamp is negative or too large');
});
