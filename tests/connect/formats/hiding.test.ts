import { inspect } from 'node:util';
import type { ConnectRecord, Properties, Schema, Transform } from '@naru/connect';
import { describe, expect, test } from 'vitest';
import { struct } from '../../../services/connect/src/converters/testing/samples.ts';
import { logicalSchemas } from '../../../services/connect/src/data/schema.ts';
import { schemaOf } from '../../../services/connect/src/data/types.ts';
import { configured } from './configured.ts';

const secret = '078-05-1120';
const string: Schema = { type: 'string' };
const rowSchema = struct({ id: string, ssn: { ...string, default: secret }, source: string }, { optional: true });
const envelope = (name: string): Schema =>
  struct({ before: rowSchema, after: rowSchema, source: struct({}), op: string, ts_ms: { type: 'int64' } }, { name });
const row = { id: 'a', ssn: secret, source: 'web' };
const event = (op: string, before: unknown, after: unknown) => ({ before, after, source: {}, op, ts_ms: 1 });

async function apply(name: string, settings: Properties, record: Partial<ConnectRecord>): Promise<ConnectRecord> {
  const transform = await configured<Transform>(name, settings);
  return transform({ topic: 't', key: null, value: null, headers: [], ...record }) as ConnectRecord;
}

/** A `DataError` could be skipped, which would put the record in the dead letter queue. */
async function expectStop(result: Promise<unknown>, text: string): Promise<void> {
  const error = await result.catch((thrown) => thrown);
  expect(error).toMatchObject({ name: 'ConnectError', message: expect.stringContaining(text) });
  expect(inspect(error)).not.toContain(secret);
}

describe.each([envelope('t.Envelope'), envelope('Envelope'), undefined])(
  'a change event with schema %#',
  (valueSchema) => {
    const update = { value: event('u', row, row), valueSchema };

    test.each<[string, Properties, object]>([
      ['MaskField', { fields: 'ssn' }, { ...row, ssn: '' }],
      ['MaskField', { fields: 'after.ssn,other?', replacement: 'x' }, { ...row, ssn: 'x' }],
      ['ReplaceField', { exclude: 'ssn' }, { id: 'a', source: 'web' }],
      ['ReplaceField', { exclude: 'before.ssn,after.source' }, { id: 'a' }],
      ['ReplaceField', { include: 'id', renames: 'after.id:after.key' }, { key: 'a' }],
      ['ReplaceField', { include: 'other?' }, {}],
    ])('has %s with %j applied to both rows', async (name, settings, hidden) => {
      for (const [op, before, after] of [
        ['c', 0, 1],
        ['u', 1, 1],
        ['d', 1, 0],
        ['t', 0, 0],
      ] as const) {
        const value = event(op, before ? row : null, after ? row : null);
        const result = await apply(`${name}$Value`, settings, { value, valueSchema });
        expect(result.value).toEqual(event(op, before ? hidden : null, after ? hidden : null));
        const converter = await configured('JsonConverter');
        const bytes = await converter.fromConnect('t', { schema: result.valueSchema, value: result.value });
        expect(String(bytes)).not.toContain(secret);
      }
      expect(await apply(`${name}$Value`, settings, { key: { id: 'a' } })).toMatchObject({ value: null });
    });

    test('keeps the names of its own fields', async () => {
      const { value } = await apply('ReplaceField$Value', { exclude: 'event.source,before,ts_ms' }, update);
      expect(value).toEqual({ after: row, op: 'u' });
      const included = await apply('ReplaceField$Value', { include: 'op,id' }, update);
      expect(included.value).toEqual({ before: { id: 'a' }, after: { id: 'a' }, op: 'u' });
      await expectStop(apply('ReplaceField$Value', { exclude: 'source' }, update), 'event.source or after.source');
    });

    test.each(['SSN', 'after.tax_id'])('stops at the name %s', async (name) => {
      await expectStop(apply('MaskField$Value', { fields: name }, update), `no field '${name}'`);
      for (const settings of [{ exclude: name }, { include: name }, { renames: `${name}:x` }] as Properties[])
        await expectStop(apply('ReplaceField$Value', settings, update), `no field '${name}'`);
    });

    test('stops while its key has the column, and loses it in the headers of a changed key', async () => {
      const key = { ssn: secret };
      const headers = [
        { key: '__debezium.oldkey', value: key },
        { key: '__debezium.newkey', value: JSON.stringify(key) },
      ];
      const record = { ...update, key, headers };
      await expectStop(apply('MaskField$Value', { fields: 'ssn' }, record), 'MaskField$Key');
      await expectStop(apply('ReplaceField$Value', { exclude: 'ssn' }, record), 'also in the key');
      const masked = await apply('MaskField$Key', { fields: 'ssn' }, record);
      expect(JSON.stringify(await apply('MaskField$Value', { fields: 'ssn' }, masked))).not.toContain(secret);
    });
  },
);

test('a row stops if its schema lacks the field, unless the name is optional', async () => {
  const record = { value: row, valueSchema: rowSchema };
  await expectStop(apply('MaskField$Value', { fields: 'SSN' }, record), "write 'SSN?'");
  expect((await apply('MaskField$Value', { fields: 'SSN?,ssn?' }, record)).value).toEqual({ ...row, ssn: '' });
});

test('a captured row stops if its masked column is in the key, or has another name', async () => {
  const keyed = { key: { ssn: secret }, keySchema: struct({ ssn: string }, { name: 't.Key' }), value: row };
  await expectStop(apply('MaskField$Value', { fields: 'ssn' }, keyed), 'also in the key');
  const old = { name: 'old', schema: string, formerNames: ['ssn'] };
  const record = { value: { ...row, old: secret }, valueSchema: { ...rowSchema, fields: [...rowSchema.fields!, old] } };
  await expectStop(apply('MaskField$Value', { fields: 'ssn' }, record), "renamed to 'old'");
  expect(JSON.stringify(await apply('MaskField$Value', { fields: 'ssn,old' }, record))).not.toContain(secret);
});

test('without a schema, a field may be absent, but not spelled differently or nested', async () => {
  const mask = (fields: string, value: object) => apply('MaskField$Value', { fields }, { value });
  expect((await mask('ssn', { id: 1 })).value).toEqual({ id: 1 });
  await expectStop(mask('SSN', row), 'similar');
  await expectStop(mask('tax_id', { taxId: secret }), 'similar');
  await expectStop(mask('ssn', { users: [row] }), 'nested');
  await expectStop(mask('user.ssn', { user: row }), 'nested');
  const person = { ssn: secret, email: secret, password: secret, phone1: secret, user_id: 1, car: 2 };
  for (const slip of ['snn', 'sns', 'ssns', 'emial', 'pasword', 'passwrd']) await expectStop(mask(slip, person), slip);
  expect((await mask('phone2,phone,user_ip,card,email,emails', person)).value).toEqual({ ...person, email: '' });
});

test('without a schema, a name that has matched is not taken for a misspelling', async () => {
  const transform = await configured<Transform>('ReplaceField$Value', { exclude: 'token' });
  const records = [{ token: secret }, { tokens: 7 }].map((value) => ({ topic: 't', key: null, value, headers: [] }));
  expect(records.map((record) => (transform(record) as ConnectRecord).value)).toEqual([{}, { tokens: 7 }]);
});

test.each<[Schema, unknown, unknown]>([
  [logicalSchemas.timestamp, new Date(5), new Date(0)],
  [{ type: 'boolean' }, true, false],
  [{ type: 'bytes' }, Buffer.of(1), Buffer.of()],
  [{ type: 'array', items: string }, [secret], []],
  [{ type: 'map', keys: string, values: string }, { a: secret }, {}],
  [schemaOf('variableDecimal'), { scale: 1, value: Buffer.of(7) }, { scale: 0, value: Buffer.of(0) }],
])('masks %j', async (a, given, masked) => {
  const { value } = await apply(
    'MaskField$Value',
    { fields: 'a' },
    { value: { a: given }, valueSchema: struct({ a }) },
  );
  expect(value).toEqual({ a: masked });
});
