import fc from 'fast-check';
import { expect, it } from 'vitest';
import { OffsetMap, runsMax } from './offset-map.ts';

it('translates exactly across gaps in the source and in the target', () => {
  const map = new OffsetMap();
  for (const [i, source] of [10, 11, 20, 21, 22].entries()) map.add(source, i < 4 ? i : i + 1);
  expect([0, 10, 11, 12, 19, 21, 22, 23, 99].map((offset) => map.translate(offset))).toEqual([
    0, 0, 1, 2, 2, 3, 5, 6, 6,
  ]);
});

it('skips no record after gaps, repeated records and lost maps', () => {
  const step = fc.record({ gap: fc.nat(1), marker: fc.nat(1), event: fc.nat(60), back: fc.nat(20) });
  const property = fc.property(fc.array(step, { minLength: 400, maxLength: 400 }), (steps) => {
    let end = 0;
    const sources = steps.map(({ gap }) => (end += 1 + gap));
    const log: (number | 'marker')[] = [];
    let [map, stored, next] = [new OffsetMap(), '[]', 0];
    for (const { marker, event, back } of steps) {
      if (event === 0) [map, next] = [new OffsetMap(JSON.parse(stored)), Math.max(0, next - back)];
      if (event > 50) stored = JSON.stringify(map.runs);
      if (marker === 1) log.push('marker');
      const source = sources[next++] as number;
      map.add(source, log.push(source) - 1);
    }
    const copied = sources.slice(0, next);
    return copied.every((offset, index) => {
      const received = new Set(log.slice(map.translate(offset)));
      return copied.slice(index).every((source) => received.has(source));
    });
  });
  fc.assert(property, { seed: 1, numRuns: 30, endOnFailure: true });
});

it('stays small, and repeats fewer records than the lag of a consumer', () => {
  const [map, total] = [new OffsetMap(), 50_000];
  for (let target = 0; target < total; target++) map.add(2 * target, target);
  expect(map.runs).toHaveLength(runsMax);
  const lags = Array.from({ length: total }, (_, lag) => lag);
  expect(lags.filter((lag) => total - lag - map.translate(2 * (total - lag)) > lag)).toEqual([]);
});
