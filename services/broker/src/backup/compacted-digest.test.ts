import { isDeepStrictEqual } from 'node:util';
import type { Workers } from '@naru/runtime';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type CompactedCopy, haveSameValues } from './compacted-digest.ts';
import { type Entry, isMarker, logs, outcomeOf, saved } from './testing/generated-logs.ts';

const workers: Workers = { run: async (task, input, options) => task.run(input, options?.memory ?? []) };

function copyOf(log: readonly Entry[]): CompactedCopy {
  const { batches, aborts } = saved(log);
  const read = async function* (): AsyncGenerator<Uint8Array> {
    yield batches;
  };
  return { aborts, read };
}

test('two copies are equal exactly if a reader of committed records ends with the same table', async () => {
  const verdicts = new Set<boolean>();
  const removals = fc.array(fc.nat(30), { maxLength: 4 });
  await fc.assert(
    fc.asyncProperty(
      logs,
      removals,
      fc.boolean(),
      fc.constantFrom(4, 64),
      async (log, removed, countsTombstones, slotsMax) => {
        const other = log.filter(
          (each) => isMarker(each.kind) || each === log.at(-1) || !removed.includes(each.offset),
        );
        const stableOffset = log.find((each) => !isMarker(each.kind) && outcomeOf(log, each) === 'open')?.offset ?? 99;
        const viewOf = (entries: readonly Entry[]): unknown => {
          const table = new Map<number, number>();
          for (const each of entries) {
            if (each.offset >= stableOffset || isMarker(each.kind) || outcomeOf(log, each) !== 'commit') continue;
            if (each.kind === 'value' || countsTombstones) table.set(each.key, each.offset);
            else table.delete(each.key);
          }
          return [table, entries.filter(({ offset }) => offset >= stableOffset)];
        };
        const limits = { keysMax: log.length, slotsMax, workers };
        const comparison = { startOffset: 0, stableOffset, countsTombstones, ...limits };
        const verdict = await haveSameValues(copyOf(log), copyOf(other), comparison);
        expect(verdict).toBe(isDeepStrictEqual(viewOf(log), viewOf(other)));
        if (other.length < log.length) verdicts.add(verdict);
      },
    ),
    { numRuns: 200 },
  );
  expect(verdicts.size).toBe(2);
});
