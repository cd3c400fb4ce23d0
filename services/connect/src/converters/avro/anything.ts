// Confluent's converter writes a value without a schema as a record that has an optional field for each type.
import { DataError } from '../../api/errors.ts';
import { Decimal } from '../../data/decimal.ts';
import { toPhysical } from '../../data/physical.ts';
import { bufferOf, checkDepth, entriesOf, type Fields, kindOf } from '../../data/values.ts';
import { type Binding, indescribable } from '../registry/binding.ts';

const doubleOf = toPhysical({ type: 'double' }, '');
const simple = ['boolean', 'bytes', 'double', 'float', 'int', 'long', 'string'];
const field = (name: string, type: unknown = name): Fields => ({ name, type: ['null', type], default: null });
const entry = {
  type: 'record',
  name: 'MapEntry',
  fields: ['key', 'value'].map((name) => ({ name, type: 'Anything' })),
};

export const anythingText = JSON.stringify({
  type: 'record',
  name: 'Anything',
  namespace: 'io.confluent.connect.avro',
  fields: [
    ...simple.map((name) => field(name)),
    field('array', { type: 'array', items: 'Anything' }),
    field('map', { type: 'array', items: entry }),
  ],
});

export const anything: Binding = { schema: indescribable, read, write: (value) => write(value, 0) };

function read(native: unknown): unknown {
  const [name, branch] = Object.entries(native as Fields).find(([, one]) => one !== null) ?? [];
  const [content = null] = Object.values(branch ?? {});
  if (!Array.isArray(content)) return content;
  if (name === 'array') return content.map(read);
  const pairs = content.map(({ key, value }) => [read(key), read(value)] as const);
  return pairs.every(([key]) => typeof key === 'string') ? Object.fromEntries(pairs) : new Map(pairs);
}

function write(value: unknown, depth: number): Fields {
  checkDepth(depth);
  if (value === null || value === undefined) return {};
  if (typeof value === 'string' || typeof value === 'boolean') return { [typeof value]: { [typeof value]: value } };
  if (typeof value === 'bigint' || Number.isSafeInteger(value)) return { long: { long: value } };
  if (typeof value === 'number' || value instanceof Decimal) return { double: { double: doubleOf(value) } };
  if (value instanceof Uint8Array) return { bytes: { bytes: bufferOf(value) } };
  if (Array.isArray(value)) return { array: { array: Array.from(value, (item) => write(item, depth + 1)) } };
  const array = entriesOf(value)?.map(([key, item]) => ({ key: write(key, depth + 1), value: write(item, depth + 1) }));
  if (array === undefined) throw new DataError(`${kindOf(value)} cannot be written as Avro without a schema`);
  return { map: { array } };
}
