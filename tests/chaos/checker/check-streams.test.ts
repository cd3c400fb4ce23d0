import { describe, expect, test } from 'vitest';
import {
  requiredFaults,
  type StreamsHistory,
  type StreamsRecords,
  type Update,
} from '../workload/streams/streams-history.ts';
import { checkStreams } from './check-streams.ts';

const input = Array.from({ length: 120 }, (_, sequence) => ({ sequence, timestamp: 100 * sequence }));
const all = input.map(({ sequence }) => sequence);
const faults = requiredFaults.map((kind) => ({ kind, timestamp: 1_000 }));

/** Returns the output of an application without a cache for these input records. */
function outputOf(sequences: readonly number[]): Omit<StreamsRecords, 'input'> {
  const counts: Update[] = [];
  const sums: Update[] = [];
  const add = (updates: Update[], key: string, amount: number): void => {
    const before = updates.findLast((update) => update.key === key)?.value ?? 0;
    updates.push({ key, value: before + amount, offset: updates.length });
  };
  for (const sequence of sequences) {
    for (const key of [`a${sequence % 5}`, `b${sequence % 7}`]) {
      add(counts, key, 1);
      add(sums, `${key}@${5_000 * Math.floor(sequence / 50)}`, sequence + 1);
    }
  }
  return { counts, sums };
}

const { counts, sums } = outputOf(all);

function rules(records: Partial<StreamsRecords>, history: Partial<StreamsHistory> = {}): string[] {
  const found = checkStreams({ records: { input, counts, sums, ...records }, isCaching: false, faults, ...history });
  return [...new Set(found.map(({ rule }) => rule))];
}

describe('the checker of streams', () => {
  test('accepts an application that processes each record once, in any order', () => {
    expect(rules({})).toEqual([]);
    expect(rules(outputOf(all.toReversed()))).toEqual([]);
  });

  test.each([
    ['a lost record', outputOf(all.slice(1))],
    ['a record that is processed twice', outputOf([...all, 7])],
    ['a loss and a duplicate with the same keys and window', outputOf(all.with(0, 35))],
    ['a missing row', { sums: sums.filter(({ key }) => key !== 'a0@0') }],
    ['a row without input', { counts: [...counts, { key: 'c', value: 1, offset: 240 }] }],
  ])('A1: %s', (_, output) => {
    expect(rules(output)).toEqual(['A1']);
  });

  test.each([false, true])('A2: repeated updates although the final tables are correct (cache: %s)', (isCaching) => {
    expect(rules({ counts: [...counts.slice(0, 1), ...counts] }, { isCaching })).toEqual(['A2']);
    expect(rules({ sums: [...sums.slice(0, 40), ...sums] }, { isCaching })).toEqual(['A2']);
  });

  test('A2: only a cache may skip a count', () => {
    expect(rules({ counts: counts.slice(1) })).toEqual(['A2']);
    expect(rules({ counts: counts.slice(1) }, { isCaching: true })).toEqual([]);
  });

  test('a run without records, without a kind of fault, or without input after its faults is vacuous', () => {
    expect(rules({}, { records: undefined })).toEqual(['vacuous']);
    expect(rules({ input: input.slice(0, 50), ...outputOf(all.slice(0, 50)) })).toEqual(['vacuous']);
    expect(rules({}, { faults: faults.slice(1) })).toEqual(['vacuous']);
    expect(rules({}, { faults: faults.map(({ kind }) => ({ kind, timestamp: 20_000 })) })).toEqual(['vacuous']);
  });
});
