import { defineConfig, type Settings } from '@naru/config';
import { silentLogger } from '@naru/observability';
import fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { ConnectError } from '../api/errors.ts';
import type { ConnectRecord } from '../api/record.ts';
import { struct } from '../converters/testing/samples.ts';
import { jsonText } from '../data/json.ts';
import { schemaOf } from '../data/types.ts';
import { builtInTransforms } from './built-in.ts';
import { expandJson } from './expand-json.ts';
import { jsonPathCondition } from './json-path.ts';

const warn = vi.fn();

async function apply(name: string, settings: Record<string, string>, record: Partial<ConnectRecord>) {
  const plugin = await builtInTransforms.find((one) => one.name === name)!.load();
  const config = defineConfig(plugin.config as Settings).parse(settings) as never;
  return plugin.create(config, { ...silentLogger, warn })({
    topic: 't',
    key: null,
    value: null,
    headers: [],
    ...record,
  });
}

describe('EventRouter', () => {
  const after = { id: 7, aggregatetype: 'order', aggregateid: 'a', payload: '{"n":1}', at: 5_000, part: 2 };
  const event = (op: string, row: object = after) => ({ value: { op, after: row, source: {}, ts_ms: 1 } });

  test('takes the time and the partition from columns, also without a schema', async () => {
    const settings = { 'table.field.event.timestamp': 'at', 'table.fields.additional.placement': 'part:partition' };
    const routed = { topic: 'outbox.event.order', partition: 2, key: 'a', value: '{"n":1}', timestamp: 5_000 };
    expect(await apply('EventRouter', settings, event('c'))).toEqual({ ...routed, headers: [{ key: 'id', value: 7 }] });
  });

  test('tells of updates and of rows that it cannot route', async () => {
    expect(await apply('EventRouter', { 'table.op.invalid.behavior': 'warn' }, event('u'))).toBeNull();
    expect(warn).toHaveBeenCalledWith({ topic: 't' }, 'skipped the update of an outbox row');
    await expect(apply('EventRouter', {}, event('u'))).rejects.toThrow('updated');
    await expect(apply('EventRouter', {}, event('c', {}))).rejects.toThrow("no column 'aggregatetype'");
    await expect(apply('EventRouter', {}, event('c', { aggregatetype: null }))).rejects.toThrow('is null');
  });

  test('keeps the nulls of an expanded payload', async () => {
    const settings = { 'table.expand.json.payload': 'true' };
    const record = await apply('EventRouter', settings, event('c', { ...after, payload: '{"n":null}' }));
    expect(record).toHaveProperty('value', { n: null });
  });

  test.each(['[1,"a"]', '{"a":12345678901234567.89}', '[9007199254740993,0.5]'])('expands %s exactly', (text) => {
    const { value, schema } = expandJson(text, 'payload', 'ignore');
    expect([jsonText(value), schema]).toEqual([text, undefined]);
  });
});

const value = { a: 'x', at: 1_714_979_289_000_000 };
const typed = { value, valueSchema: struct({ a: { type: 'string' }, at: schemaOf('microTimestamp') }) };
const filter = { 'filter.condition': "$[?(@.a == 'x')]", 'filter.type': 'exclude' };

test.each<[string, Record<string, string>, Partial<ConnectRecord>, object | string | null]>([
  ['Filter$Value', filter, { value }, null],
  ['Filter$Key', filter, { key: { a: 'y' } }, { key: { a: 'y' } }],
  ['Filter$Value', filter, {}, 'missing.or.null.behavior'],
  ['Filter$Value', { ...filter, 'missing.or.null.behavior': 'include' }, {}, { value: null }],
  ['ExtractTopic$Value', { field: 'a' }, { value }, { topic: 'x' }],
  ['ExtractTopic$Key', {}, {}, 'is null'],
  ['ExtractTopic$Key', { 'skip.missing.or.null': 'true' }, {}, { topic: 't' }],
  ['ExtractTopic$Header', { field: 'h' }, { headers: [{ key: 'h', value: 'y' }] }, { topic: 'y' }],
  ['Drop$Value', {}, typed, { value: null, valueSchema: undefined }],
  ['Drop$Value', { 'schema.behavior': 'validate' }, typed, 'does not allow null'],
  ['TombstoneHandler', {}, {}, null],
  ['TombstoneHandler', { behavior: 'fail' }, {}, 'is a tombstone'],
  ['MessageTimestampRouter', { 'message.timestamp.keys': 'b,at' }, typed, { topic: 't-2024.05.06' }],
  ['MessageTimestampRouter', { 'message.timestamp.keys': 'a' }, { value: { a: '0' } }, { topic: 't-1970.01.01' }],
  [
    'TimestampConverter$Value',
    { field: 'at', 'target.type': 'Timestamp' },
    typed,
    { value: { a: 'x', at: new Date('2024-05-06T07:08:09Z') } },
  ],
  ['ReplaceField$Value', { blacklist: 'at' }, { value }, { value: { a: 'x' } }],
  ['ReplaceField$Value', { whitelist: 'a' }, { value }, { value: { a: 'x' } }],
])('%s with %j: %#', async (name, settings, record, expected) => {
  const result = apply(name, settings, record);
  if (typeof expected === 'string') await expect(result).rejects.toThrow(expected);
  else expect(await result).toEqual(expected && expect.objectContaining(expected));
});

describe('conditions', () => {
  const data = { n: 9_007_199_254_740_993n, 이름: "it's", none: null, items: [{ price: 1.5 }, { price: 20 }] };
  test.each([
    ['$[?(@.n > 9007199254740992)]', true],
    [`$.[?(@.이름 == "it's" && @['none'] == null)]`, true],
    ['$[?(@.none || @.a && @.b)]', true],
    ['$[?((@.none || @.a) && !@.n)]', false],
    ['$[?(@.constructor || @.a == null || @.a <= 0)]', false],
    ['$.items[?(@.price in [1.50, 3])]', true],
    ['$.items[1][?(@.price nin [20])]', false],
    ['[?(@.이름 =~ /IT.*/i)]', true],
    ['$.none[?(@.a)]', undefined],
  ])('%s is %s', (text, expected) => expect(jsonPathCondition(text)(data)).toBe(expected));

  test.each(['$.a', '$..a[?(@.b)]', '$[?(@.a = 1)]', '$[?(@.a.length() > 1)]', `$[?${'('.repeat(990)}`])(
    'are refused if they are incomplete or not supported: %#',
    (text) => expect(() => jsonPathCondition(text)).toThrow(ConnectError),
  );

  test('order numbers as JavaScript does', () => {
    const property = fc.property(fc.double({ noNaN: true, noDefaultInfinity: true }), fc.bigInt(), (a, b) => {
      expect(jsonPathCondition(`$[?(@.a < ${b})]`)({ a })).toBe(a < b);
    });
    fc.assert(property, { seed: 1 });
  });
});
