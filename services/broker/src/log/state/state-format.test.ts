import { crc32c } from '@naru/record';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { LogChange } from './facts.ts';
import { decodeRecords, encodeRecord, type StateRecord } from './state-format.ts';

const count = fc.maxSafeNat();
const text = fc.string({ unit: 'binary', maxLength: 8 });
const plain = { noNullPrototype: true };
const orNull = <Value>(value: fc.Arbitrary<Value>): fc.Arbitrary<Value | null> => fc.option(value);
const table = <Value>(keys: fc.Arbitrary<string>, value: fc.Arbitrary<Value>) =>
  fc.dictionary(keys, orNull(value), { ...plain, maxKeys: 2 });
const extent = fc.record({ bytes: count, endOffset: count, lastPosition: count, lastCrc: count, crcSum: count }, plain);
const change: fc.Arbitrary<LogChange> = fc.record(
  {
    topic: text,
    startOffset: count,
    recoveryPoint: count,
    epochs: table(count.map(String), count),
    segments: table(count.map(String), fc.record({ firstCrc: count, extent }, { ...plain, requiredKeys: [] })),
    files: table(
      count.map((offset) => `${offset}.snapshot`),
      fc.array(count, { maxLength: 2 }),
    ),
    removedBelow: orNull(count),
    damage: orNull(fc.record({ offset: count, file: text, position: count, reason: text }, plain)),
  },
  { ...plain, requiredKeys: [] },
);

/** The records, the position after each of them, and a file with them and its padding. */
const stateFile = fc.tuple(fc.array(change, { maxLength: 4 }), fc.nat(20)).map(([changes, paddingBytes]) => {
  const records: StateRecord[] = changes.map((change, i) => ({ sequence: 2 * i + 1, change }));
  const lines = records.map(encodeRecord);
  const ends = lines.map((_, i) => Buffer.concat(lines.slice(0, i + 1)).length);
  return { records, ends, bytes: Buffer.concat([...lines, new Uint8Array(paddingBytes)]) };
});

test('a state file has the records that were written', () => {
  fc.assert(
    fc.property(stateFile, ({ records, ends, bytes }) => {
      expect(decodeRecords(bytes)).toEqual({ records, usedBytes: ends.at(-1) ?? 0 });
    }),
    { seed: 1 },
  );
});

test('a cut or a flipped bit at any byte leaves exactly the records before it', () => {
  fc.assert(
    fc.property(stateFile, fc.nat(7), ({ records, ends, bytes }, firstBit) => {
      for (let at = 0; at < bytes.length; at++) {
        const keptCount = ends.filter((end) => end <= at).length;
        const prefix = JSON.stringify({ records: records.slice(0, keptCount), usedBytes: ends[keptCount - 1] ?? 0 });
        const flipped = Buffer.from(bytes);
        flipped[at] = (bytes[at] as number) ^ (1 << ((firstBit + at) % 8));
        for (const damaged of [bytes.subarray(0, at), flipped])
          expect(JSON.stringify(decodeRecords(damaged)), `byte ${at}`).toBe(prefix);
      }
    }),
    { seed: 1, numRuns: 20 },
  );
});

test.each([
  'null',
  '{"sequence":1}',
  '{"sequence":2,"startOffset":null}',
  '{"sequence":2,"recoveryPoint":-1}',
  '{"sequence":2,"epochs":{"x":0}}',
  '{"sequence":2,"segments":{"0":{"extent":{}}}}',
  '{"sequence":2,"files":{"0.snapshot":7}}',
  '{"sequence":2,"damage":true}',
  '{"sequence":2,"__proto__":{"damage":true}}',
])('the records end before %s, although its checksum is right', (json) => {
  const first = encodeRecord({ sequence: 1, change: {} });
  const line = `${crc32c(Buffer.from(`${json}\n`))
    .toString(16)
    .padStart(8, '0')} ${json}\n`;
  expect(decodeRecords(Buffer.concat([first, Buffer.from(line)])).usedBytes).toBe(first.length);
});
