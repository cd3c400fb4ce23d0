import { defineConfig } from '@naru/config';
import { describe, expect, test } from 'vitest';
import type { ConnectRecord } from '../api/record.ts';
import { struct } from '../converters/testing/samples.ts';
import { ExtractNewRecordState } from './new-record-state.ts';

const string = { type: 'string' } as const;
const rowSchema = struct({ id: string }, { optional: true });
const envelope = struct(
  { before: rowSchema, after: rowSchema, source: struct({ table: string }), op: string },
  { name: 't.Envelope' },
);
const row = { id: 'a' };
const event = (op: string, before: unknown, after: unknown) => ({ op, before, after, source: { table: 'orders' } });

describe.each([envelope, undefined])('with and without a schema: %#', (schema) => {
  function apply(settings: Record<string, string>, value: unknown): ConnectRecord | null {
    const transform = ExtractNewRecordState.create(defineConfig(ExtractNewRecordState.config).parse(settings));
    return transform({
      topic: 't',
      key: 1,
      value,
      valueSchema: value ? schema : undefined,
      headers: [],
    }) as ConnectRecord;
  }

  test('returns the new row with the requested fields, headers and topic', () => {
    const settings = { 'add.fields': 'op,source.table:from', 'add.headers': 'table', 'route.by.field': 'id' };
    const record = apply(settings, event('u', { id: 'old' }, row))!;
    const value = { id: 'a', __op: 'u', __from: 'orders' };
    expect(record).toMatchObject({ topic: 'a', key: 1, value, headers: [{ key: '__table', value: 'orders' }] });
    expect(record.valueSchema?.fields?.map(({ name }) => name)).toEqual(schema && Object.keys(value));
  });

  test('loses neither a truncation nor a delete without its row', () => {
    expect(() => apply({}, event('t', null, null))).toThrow('skipped.operations');
    expect(apply({}, event('d', null, null))).toMatchObject({ key: 1, value: null });
    expect(() => apply({ [mode]: 'rewrite' }, event('d', null, null))).toThrow('no old row');
  });

  const mode = 'delete.tombstone.handling.mode';
  test.each<[Record<string, string>, unknown[]]>([
    [{}, [null]],
    [{ [mode]: 'drop' }, []],
    [{ [mode]: 'rewrite' }, [{ ...row, __deleted: 'true' }]],
    [{ [mode]: 'rewrite-with-tombstone' }, [{ ...row, __deleted: 'true' }, null]],
    [{ 'drop.tombstones': 'false' }, [null]],
    [{ 'drop.tombstones': 'false', 'delete.handling.mode': 'none' }, [null, null]],
  ])('handles a delete and its tombstone with %j', (settings, values) => {
    const records = [event('d', row, null), null].flatMap((value) => apply(settings, value) ?? []);
    expect(records.map(({ value }) => value)).toEqual(values);
    // JsonConverter would write null with a schema as text, which compaction does not treat as a tombstone.
    expect(records.filter(({ value, valueSchema }) => value === null && valueSchema)).toEqual([]);
  });
});
