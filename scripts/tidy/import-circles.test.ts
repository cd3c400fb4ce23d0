import { expect, test } from 'vitest';
import { importCircles } from './import-circles.ts';
import { type Source, sourceOf } from './repository.ts';

const sources = (files: Record<string, string>): Source[] =>
  Object.entries(files).map(([path, text]) => sourceOf(path, text));

test('finds circles, also those of types and of exports, and shows their path', () => {
  const circles = importCircles(
    sources({
      'a/main.ts': "import { x } from './one.ts';",
      'a/one.ts': "import type { Two } from './two.ts';",
      'a/two.ts': "export { three } from '../b/three.ts';",
      'b/three.ts': "export * from '../a/one.ts';",
    }),
  );
  expect(circles).toHaveLength(1);
  expect(circles[0]).toContain('(a/one.ts → a/two.ts → b/three.ts → a/one.ts, 3 files in all)');
});

test('a file that two others import forms no circle', () => {
  expect(
    importCircles(
      sources({
        'a.ts': "import './b.ts';\nimport './c.ts';",
        'b.ts': "import './c.ts';",
        'c.ts': '',
      }),
    ),
  ).toEqual([]);
});

test('a dynamic import closes a circle', () => {
  const files = { 'table.ts': "export const load = () => import('./entry.ts');", 'entry.ts': "import './table.ts';" };
  expect(importCircles(sources(files))).toEqual([
    expect.stringMatching(/^entry.ts: circle of imports \(entry.ts → \S+ → entry.ts\)/),
  ]);
});
