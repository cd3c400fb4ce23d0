import fc from 'fast-check';
import { expect, it } from 'vitest';
import { DataError } from '../../api/errors.ts';
import { clockText, isoText, parseClock, parseMoment, sqlText } from '../../data/moment.ts';
import { logical, nanosecondsOf } from '../../data/types.ts';
import { formatLsn, parseLsn } from './pgoutput.ts';
import { mapArrayText, numericSize, parseArray, parseCopyRow } from './text.ts';

const awkward = fc.string({ unit: fc.constantFrom(...'\\"{},\t\nNn ö', 'NULL') });
const values = fc.array(fc.option(awkward), { minLength: 1 });

it('reads any row of COPY', () => {
  const escaped = (text: string | null): string =>
    text?.replaceAll('\\', '\\\\').replaceAll('\t', '\\t').replaceAll('\n', '\\n') ?? '\\N';
  fc.assert(
    fc.property(
      values,
      (row) => void expect(parseCopyRow(Buffer.from(`${row.map(escaped).join('\t')}\n`))).toEqual(row),
    ),
  );
});

it('reads any array, also with bounds', () => {
  const quoted = (text: string | null): string => (text === null ? 'NULL' : `"${text.replace(/["\\]/g, '\\$&')}"`);
  fc.assert(fc.property(values, (items) => void expect(parseArray(`{${items.map(quoted)}}`)).toEqual(items)));
  fc.assert(
    fc.property(
      values,
      (items) => void expect(parseArray(mapArrayText(`{${items.map(quoted)}}`, String))).toEqual(items),
    ),
  );
  expect(parseArray('[0:1]={7,8}')).toEqual(['7', '8']);
});

it('reads any time that it writes', () => {
  const read = (text: string): unknown => nanosecondsOf(text, logical.zonedTimestamp);
  fc.assert(
    fc.property(fc.bigInt(-(10n ** 22n), 10n ** 22n), (ns) => {
      expect([read(isoText(ns)), read(sqlText(ns)), parseClock(clockText(ns))]).toEqual([ns, ns, ns]);
    }),
  );
});

it('reads zones and years before 100', () => {
  expect(parseMoment('0044-03-15 12:00:00-01:30 BC').ms).toBe(Date.parse('-000043-03-15T13:30:00Z'));
  expect(parseMoment('0099-01-01').ms).toBe(Date.parse('0099-01-01'));
});

it.each(['', '+01', 'infinity', '0000-00-00', '2024-13-01', '2023-02-29', '2024-01-01 noon'])(
  'refuses the time "%s"',
  (text) => {
    expect(() => parseMoment(text)).toThrow(DataError);
  },
);

it('reads a negative scale, and positions beyond 4 GiB', () => {
  expect(numericSize(329_730)).toEqual({ precision: 5, scale: -2 });
  expect([parseLsn('1A/B'), formatLsn(0x1a_0000_000b)]).toEqual([0x1a_0000_000b, '1A/B']);
});
