import { protobufSerde, type SchemaType } from '@naru/schema-registry';
import { describe, expect, test } from 'vitest';
import { Decimal } from '../../data/decimal.ts';
import type { Schema } from '../../data/schema.ts';
import { type LogicalId, schemaOf } from '../../data/types.ts';
import { latestVersion, MemoryRegistry } from '../testing/memory-registry.ts';
import { struct } from '../testing/samples.ts';

const rowOf = (items: Schema, all: unknown[]) => ({
  schema: struct({ all: { type: 'array', items } }),
  value: { all },
});
const typeOf = (id: string): Schema => schemaOf(id as LogicalId, id === 'decimal' ? { scale: '2' } : undefined);

/** Registers a schema with the type `to`, and returns a function that writes and reads a value of another type. */
async function registered(type: SchemaType, to: Schema, settings = {}) {
  const registry = new MemoryRegistry(type);
  await registry.converter().fromConnect('t', rowOf(to, []));
  const converter = registry.converter({ ...latestVersion, ...settings });
  return async (from: Schema, value: unknown): Promise<unknown> => {
    const read = await converter.toConnect('t', (await converter.fromConnect('t', rowOf(from, [value]))) as Buffer);
    return (read.value as { all: unknown[] }).all[0];
  };
}

const ms = Date.UTC(2024, 4, 6);
/** Each object has one value in all its representations. */
const equals: Partial<Record<LogicalId, unknown>>[] = [
  {
    ...{ date: new Date(ms), days: 19_849, timestamp: new Date(ms), zonedTimestamp: '2024-05-06T00:00:00Z' },
    ...{ milliTimestamp: ms, microTimestamp: ms * 1_000, nanoTimestamp: BigInt(ms) * 1_000_000n },
    ...{ microInstant: ms * 1_000, nanoInstant: BigInt(ms) * 1_000_000n },
  },
  { time: new Date(9), milliTime: 9, microTime: 9e3, nanoTime: 9e6, microDuration: 9e3, nanoDuration: 9e6 },
  { decimal: Decimal.parse('0.25'), variableDecimal: { scale: 2, value: Buffer.of(25) } },
];
const samples = equals.flatMap((group) => Object.entries(group).map(([id, value]) => ({ id, value, group })));

describe.each(['AVRO', 'PROTOBUF', 'JSON'] as const)('a registered schema of %s', (type) => {
  test.each(samples)('with $id converts the types of its kind, and refuses the others', async (to) => {
    const pass = await registered(type, typeOf(to.id));
    for (const { id, value, group } of samples) {
      if (group === to.group) expect(await pass(typeOf(id), value), id).toEqual(to.value);
      else await expect(pass(typeOf(id), value), id).rejects.toMatchObject({ name: 'DataError' });
    }
  });

  test.each<[Schema, unknown, Schema, unknown]>([
    [{ type: 'double' }, 126.978414123, { type: 'float' }, 126.97842],
    [typeOf('microTimestamp'), -1, typeOf('milliTimestamp'), -1],
    [typeOf('milliTimestamp'), ms + 1, typeOf('date'), new Date(ms)],
  ])('refuses the lost digits of %j', async (from, value, to, result) => {
    expect(await (await registered(type, to, { 'lossy.conversions': 'allow' }))(from, value)).toEqual(result);
    await expect((await registered(type, to))(from, value)).rejects.toThrow(
      /the field 'all'.* value.converter.lossy.conversions=allow/,
    );
  });
});

test("Protobuf's Timestamp receives the microseconds", async () => {
  const registry = new MemoryRegistry('PROTOBUF');
  await registry.converter().fromConnect('t', rowOf(typeOf('timestamp'), []));
  const bytes = await registry.converter(latestVersion).fromConnect('t', rowOf(typeOf('microTimestamp'), [-1]));
  const read = await protobufSerde(registry).deserialize(bytes as Buffer, { topic: 't', part: 'value', headers: [] });
  expect(read).toEqual({ all: [{ seconds: -1, nanos: 999_999_000 }] });
});
