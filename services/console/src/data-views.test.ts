import { parse } from 'csv-parse/sync';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { RecordView } from './api/records.ts';
import { decode } from './formats/decode.ts';
import { differences } from './page/data/differences.ts';
import { csvHeader, csvLine, jsonLine } from './page/data/export-formats.ts';
import { layOut } from './page/data/flow-layout.ts';
import { indentedJson, tokensOf } from './page/data/syntax.ts';
import { contentOf } from './records/content.ts';

const seeded = { seed: 1 };

function recordOf(text: string): RecordView {
  const bytes = Buffer.from(text);
  const value = contentOf(bytes, decode(bytes, 'text', false), 'auto', 10_000);
  return { partition: 0, offset: 1, timestampMs: 9e18, key: null, value, headers: [] };
}

test('JSON is indented without rounding, also if it is truncated', () => {
  fc.assert(
    fc.property(fc.json({ maxDepth: 8 }), (text) => indentedJson(text) === JSON.stringify(JSON.parse(text), null, 2)),
    seeded,
  );
  expect(indentedJson('{"a":9007199254740993,"a":"x, y')).toBe('{\n  "a": 9007199254740993,\n  "a": "x, y');
});

test('colouring keeps the text', () => {
  const joined = (text: string): string =>
    tokensOf(text)
      .map(([token]) => token)
      .join('');
  fc.assert(
    fc.property(fc.oneof(fc.json(), fc.string()), (text) => joined(text) === text),
    seeded,
  );
});

test('a CSV cell is never a formula, and contains the whole text', () => {
  const cellOf = (text: string): string => parse(csvHeader + csvLine(recordOf(text)), { bom: true })[1]![4]!;
  const texts = fc.string({ unit: fc.constantFrom(...'=+-@\t\r\n",\' a0한') });
  fc.assert(
    fc.property(texts, (text) => !/^\s*[=+@-]/.test(cellOf(text)) && cellOf(text).replace(/^'/, '') === text),
    seeded,
  );
  expect(['007', '1-2', '9007199254740993', '184'].map(cellOf)).toEqual(["'007", "'1-2", "'9007199254740993", '184']);
});

test('a JSON line has one line and all digits', () => {
  expect(jsonLine(recordOf('\ufeff{\r\n "id": 9007199254740993\n}'))).toContain('"value":{"id":9007199254740993},');
  expect(JSON.parse(jsonLine(recordOf('{"a":\n')))).toMatchObject({ value: '{"a":\n', problem: expect.any(String) });
});

test('differences contain both texts, and only the changed lines are marked', () => {
  const texts = fc.string({ unit: fc.constantFrom('a', 'b', '\n', '\n'), maxLength: 40 });
  const property = fc.property(texts, texts, (before, after) => {
    const without = (change: string): string =>
      differences(before, after)
        .flatMap(([kind, line]) => (kind === change ? [] : [line]))
        .join('\n');
    expect([without('added'), without('removed')]).toEqual([before, after]);
  });
  fc.assert(property, seeded);
  expect(differences('a\nb\nc', 'b\nc,\nd').map(([change]) => change)).toEqual(['removed', 'same', 'same', 'added']);
});

test('nodes never overlap, also in a graph with cycles', () => {
  const property = fc.property(fc.array(fc.tuple(fc.nat(7), fc.nat(7)), { maxLength: 20 }), (edges) => {
    const { places, routes } = layOut([0, 1, 2, 3, 4, 5, 6, 7], edges);
    const all = [...new Set([...places.values(), ...routes.flatMap((route) => route.places)])];
    const isApart = all.every((a) =>
      all.every((b) => a === b || a.column !== b.column || Math.abs(a.row - b.row) > 0.99),
    );
    return isApart && routes.every((route) => route.places.length > 1);
  });
  fc.assert(property, seeded);
});
