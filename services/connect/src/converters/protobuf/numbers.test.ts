import { protobufSerde } from '@naru/schema-registry';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Field, Schema } from '../../data/schema.ts';
import { schemaOf } from '../../data/types.ts';
import { MemoryRegistry } from '../testing/memory-registry.ts';
import { struct } from '../testing/samples.ts';

const text: Schema = { type: 'string', optional: true };
const context = { topic: 't', part: 'value', headers: [] } as const;

test('a reader with any version finds each column in its own field', async () => {
  const steps = fc.array(fc.tuple(fc.constantFrom('add', 'drop', 'rename'), fc.nat(9)), { minLength: 2, maxLength: 6 });
  const property = fc.asyncProperty(steps, async (migrations) => {
    const registry = new MemoryRegistry('PROTOBUF');
    const columns: (Field & { content: string })[] = [...'abc'].map((name) => ({ name, schema: text, content: name }));
    const written = [];
    for (const [index, [change, position]] of migrations.entries()) {
      const [name, at] = [`c${index}`, position % columns.length];
      if (change === 'add' || columns.length === 1) columns.splice(at + 1, 0, { name, schema: text, content: name });
      else if (change === 'drop') columns.splice(at, 1);
      else columns[at] = { ...columns[at]!, name, formerNames: [columns[at]!.name] };
      const after = Object.fromEntries(columns.map((one) => [one.name, one.content]));
      const data = {
        schema: struct({ after: { type: 'struct', name: 'Value', fields: [...columns] } }),
        value: { after },
      };
      written.push({ data, after, bytes: (await registry.converter().fromConnect('t', data)) as Buffer });
    }
    for (const reader of written) {
      expect(await registry.converter().fromConnect('t', reader.data)).toEqual(reader.bytes);
      const serde = protobufSerde(registry, { schema: registry.texts[reader.bytes.readInt32BE(1) - 1] });
      for (const { after, bytes } of written) {
        const shared = Object.entries(reader.after).filter(([, content]) => Object.values(after).includes(content));
        expect(await serde.deserialize(bytes, context)).toEqual({ after: Object.fromEntries(shared) });
      }
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 25 });
});

/** Returns the numbers with which the fields are written. */
async function numbersOf(registry: MemoryRegistry, fields: Record<string, Schema>): Promise<number[]> {
  const bytes = (await registry.converter().fromConnect('t', { schema: struct(fields), value: {} })) as Buffer;
  return registry.texts[bytes.readInt32BE(1) - 1]!.match(/(?<= = )\d+/g)!.map(Number);
}

test('a subject that was numbered by position continues with its latest numbers', async () => {
  const versions = ['string email = 1; string phone = 2;', 'string phone = 1; reserved 3;'];
  const registry = new MemoryRegistry(
    'PROTOBUF',
    ...versions.map((body) => `syntax = "proto3"; message M { ${body} }`),
  );
  expect(await numbersOf(registry, { phone: text, email: text })).toEqual([1, 4]);
});

test.each<[Schema, Schema, number]>([
  [{ type: 'int32' }, { type: 'int64' }, 1],
  [schemaOf('uuid'), text, 1],
  [{ type: 'double' }, { type: 'int32' }, 2],
  [{ type: 'int64' }, schemaOf('microTimestamp'), 1],
  [schemaOf('milliTimestamp'), schemaOf('microTimestamp'), 2],
  [{ type: 'int32' }, schemaOf('uuid'), 2],
  [{ type: 'array', items: text }, schemaOf('json'), 2],
])('after a change from %j to %j, the field has the number %i', async (before, after, number) => {
  const registry = new MemoryRegistry('PROTOBUF');
  await numbersOf(registry, { a: { ...before, optional: true } });
  expect(await numbersOf(registry, { a: { ...after, optional: true } })).toEqual([number]);
});
