import { describe, expect, test } from 'vitest';
import { sourceOf } from './repository.ts';
import { commentWidth, fileSize, functionSize } from './size.ts';

const lines = (count: number, indentation = 2): string => `${' '.repeat(indentation)}call();\n`.repeat(count);
const found = (path: string, text: string): (readonly [string, number])[] =>
  functionSize(sourceOf(path, text)).map((problem) => {
    const [, file, name, count] = /^(\S+):\d+: (.+) has (\d+)/.exec(problem) ?? [];
    return [`${file} ${name}`, Number(count)];
  });

describe('a function has at most 70 lines', () => {
  test.each([
    ['declaration', (count: number) => `function f() {\n${lines(count)}}\n`, 'f'],
    ['arrow function', (count: number) => `const f = () => {\n${lines(count)}};\n`, 'f'],
    ['method', (count: number) => `class A {\n  f() {\n${lines(count, 4)}  }\n}\n`, 'f'],
    ['private method', (count: number) => `export class A {\n  #f() {\n${lines(count, 4)}  }\n}\n`, '#f'],
    ['property', (count: number) => `const a = {\n  f: async () => {\n${lines(count, 4)}  },\n};\n`, 'f'],
    ['function without a name', (count: number) => `run(() => {\n${lines(count)}});\n`, 'anonymous function'],
  ])('%s', (_kind, textOf, name) => {
    expect(found('a.ts', textOf(68))).toEqual([]);
    expect(found('a.ts', textOf(69))).toEqual([[`a.ts ${name}`, 71]]);
  });

  test('the lines of the parameters count', () => {
    const text = `class A {\n  f(\n    a,\n    b,\n  ) {\n${lines(66, 4)}  }\n}\n`;
    expect(found('a.ts', text)).toEqual([['a.ts f', 71]]);
  });

  test('a callback counts for the named function around it', () => {
    const text = `function outer() {\n  run(() => {\n${lines(70, 4)}  });\n}\n`;
    expect(found('a.ts', text)).toEqual([
      ['a.ts outer', 74],
      ['a.ts outer', 72],
    ]);
  });

  test('lists of tests may be longer', () => {
    const text = `export function f() {\n${lines(100)}}\n`;
    expect(found('packages/a/src/a.test.ts', text)).toEqual([]);
    expect(found('packages/a/src/contracts/a-contract.ts', text)).toEqual([]);
    expect(found('packages/a/testing/a.ts', text)).toHaveLength(1);
  });
});

test('a function has at most 5 parameters', () => {
  expect(found('a.ts', 'function f(a, b, c, d, e) {}')).toEqual([]);
  expect(found('a.ts', 'class A {\n  constructor(a, b, c, d, e, f = {}) {}\n}')).toEqual([['a.ts constructor', 6]]);
  expect(found('a.ts', 'function f(\n  a,\n  b,\n  c,\n  d,\n  e,\n  f,\n): void {}')).toEqual([['a.ts f', 6]]);
  expect(functionSize(sourceOf('a.ts', '\nconst g = (a, b, c, d, e, { f }) => 1;'))[0]).toBe(
    'a.ts:2: g has 6 parameters, more than 5: group related parameters in an object',
  );
});

test('a file has at most 600 lines of code; comments and blank lines do not count', () => {
  const comments = '/**\n * 나루\n */\n\n// line\n'.repeat(50);
  expect(fileSize(sourceOf('a.ts', comments + lines(600)))).toEqual([]);
  const longer = `${comments}${lines(598)}f(); // trailing\nconst a = \`\n// in a string\`;\n`;
  expect(fileSize(sourceOf('a.ts', longer))).toEqual([expect.stringContaining('a.ts: 601 lines of code')]);
});

test('a comment fits 120 columns, code is left to the formatter', () => {
  const wide = 'x '.repeat(60);
  const text = `/**\n * ${wide}\n */\nconst a = '${wide}';\nf(); // ${wide}\n// short\n`;
  expect(commentWidth(sourceOf('a.ts', text))).toEqual([
    'a.ts:2: a comment of 123 columns: wrap it at 120',
    'a.ts:5: a comment of 128 columns: wrap it at 120',
  ]);
});
