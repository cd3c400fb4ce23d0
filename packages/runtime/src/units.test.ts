import { expect, test } from 'vitest';
import { bytesText, durationText, parseDuration, parseIsoDuration } from './units.ts';

test('a duration has one unit, and whole milliseconds', () => {
  expect(['250ms', '1.1s', '5m', '1.5h', '7d'].map(parseDuration)).toEqual([250, 1_100, 3e5, 5.4e6, 6.048e8]);
  for (const text of ['', '5', '-5s', '0.5ms', '1h30m', '5 m', '1w']) expect(parseDuration(text)).toBeUndefined();
});

test("an ISO 8601 duration has the units of Java's Duration", () => {
  expect(['P1DT2H3M4.5S', 'pt1m', 'PT0S', 'P7D'].map(parseIsoDuration)).toEqual([93_784_500, 60_000, 0, 6.048e8]);
  for (const text of ['', 'P', 'PT', 'P1DT', 'P1M', 'P1W', 'PT1.5H', '-PT1H'])
    expect(parseIsoDuration(text)).toBeUndefined();
});

test('a time has the largest unit of which there are two', () => {
  const texts = [400, 119_000, 120_000, 7.2e6, 1.728e8].map((ms) => durationText(ms));
  expect(texts).toEqual(['1 s', '119 s', '2 min', '2 h', '2 days']);
  expect([durationText(400, true), durationText(12_400, true)]).toEqual(['0.4 s', '12 s']);
});

test.for([
  ['table', ['0 B', '2.0 kB', '123 MB']],
  ['sentence', ['0 B', '2 kB', '123.4 MB']],
  ['binary', ['0 B', '2.0 KiB', '117.7 MiB']],
] as const)('sizes in the style %s', ([style, texts]) => {
  expect([0, 2_000, 123_400_000].map((bytes) => bytesText(bytes, style))).toEqual(texts);
});
