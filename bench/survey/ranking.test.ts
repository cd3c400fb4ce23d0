import { expect, test } from 'vitest';
import { rank } from './ranking.ts';

const costs = (...times: number[]) => times.map((ms) => ({ elapsedMs: ms, cpuMs: ms, memoryMiB: 100 }));
const sized = { input: 'items', sizes: [1, 10, 100] };

test('a row is ranked by its worst size beside a peer, and otherwise by its growth', () => {
  const own = [
    { operation: 'without a size', sizes: [1], naru: costs(1) },
    { ...sized, operation: 'faster', naru: costs(1, 1, 1), peer: costs(8, 8, 8) },
    { ...sized, operation: 'slower when small', naru: costs(2, 2, 2), peer: costs(1, 2, 4) },
    { ...sized, operation: 'quadratic', naru: costs(1, 1, 100) },
    { ...sized, operation: 'linear', naru: costs(1, 10, 100) },
  ];
  const figures = rank(new Map([['part', own]]));
  expect(figures.slice(0, 5).map(({ name }) => name)).toEqual(
    ['quadratic', 'slower when small', 'linear', 'faster', 'without a size'].map((name) => `part/${name}`),
  );
  expect(figures[1]).toMatchObject({ value: 500, kafka: 1_000 });
  expect(Object.fromEntries(figures.slice(5).map(({ name, value }) => [name, value]))).toEqual({
    'Geometric mean': expect.closeTo(Math.sqrt(8)),
    'Lowest ratio': 0.5,
    'Largest growth of CPU time': 100,
    'Largest growth of memory': 1,
  });
});
