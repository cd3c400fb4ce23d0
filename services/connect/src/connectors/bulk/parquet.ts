import { gzipSync } from 'node:zlib';
import type { TaskClock } from '../../api/connector.ts';
import { jsonText } from '../../data/json.ts';
import type { LossHandler } from '../../data/loss.ts';
import { type Conversion, nullable, pathOf } from '../../data/physical.ts';
import type { Schema } from '../../data/schema.ts';
import { typeOf } from '../../data/types.ts';
import { entriesOf, type Fields, getField, isFields, mismatch, placeOf, setField } from '../../data/values.ts';
import { loadDriver } from '../driver.ts';
import { type Encoder, sizeOf } from './encoder.ts';
import { type Leaf, leaves, textElement, Unscaled } from './parquet-types.ts';
import type { RollingConfig } from './settings.ts';

/** A node of a Parquet schema, and the conversion of values to what the library expects there. */
interface Node extends Leaf {
  /** The descendants in depth-first order. */
  readonly below?: readonly Element[];
}

type Element = Leaf['element'] & { readonly name: string };

const codecs = { none: 'UNCOMPRESSED', snappy: 'SNAPPY', gzip: 'GZIP' } as const;
/** The library encodes a row group without a pause, so its size decides how long heartbeats wait. */
const groupBytes = 4 << 20;

/** Returns the encoders of Parquet files. A value that has no fields becomes the column `value`. */
export async function parquetFiles(
  codec: RollingConfig['parquet.codec'],
  onLoss: LossHandler,
): Promise<(schema: Schema) => Promise<Encoder<Fields>>> {
  const { ByteWriter, ParquetWriter } = await loadDriver<typeof import('hyparquet-writer')>('hyparquet-writer');
  return async (schema) => {
    const fields = schema.fields?.length ? schema.fields : [{ name: 'value', schema }];
    const { element, below = [], convert } = structOf({ type: 'struct', fields }, '');
    const hasUnscaled = below.some(({ unscaled }) => unscaled);
    return {
      extension: codec === 'none' ? '.parquet' : `.${codec === 'gzip' ? 'gz' : codec}.parquet`,
      row(value) {
        const row = convert(fields === schema.fields ? value : { value }) as Fields;
        const path = hasUnscaled ? textPathIn(row) : undefined;
        if (path !== undefined)
          onLoss(
            `${placeOf(path)} does not fit DECIMAL(38,18), so its column would be text in one file: ` +
              'give the decimal a scale, or capture it with decimal.handling.mode=string',
          );
        return row;
      },
      async file(given, clock) {
        const { elements, rows } = await settled(below, given, clock);
        const writer = new ByteWriter();
        const file = new ParquetWriter({
          writer,
          schema: [{ name: 'root', ...element }, ...elements],
          codec: codecs[codec],
          compressors: { GZIP: (bytes) => gzipSync(bytes) },
        });
        for (const group of groupsOf(rows)) {
          await clock.yield();
          const columnData = fields.map(({ name }) => ({ name, data: group.map((row) => row[name]) }));
          await file.write({ columnData, rowGroupSize: group.length });
        }
        await file.finish();
        return new Uint8Array(writer.getBuffer());
      },
    };
  };
}

function* groupsOf(rows: readonly Fields[]): Iterable<Fields[]> {
  for (let start = 0, end = 0; start < rows.length; start = end) {
    for (let bytes = 0; bytes < groupBytes && end < rows.length; end++) bytes += sizeOf(rows[end]);
    yield rows.slice(start, end);
  }
}

/** Returns the path of a decimal that only text can hold. */
function textPathIn(data: unknown): string | undefined {
  if (data instanceof Unscaled) return data.digits === undefined ? data.column.path : undefined;
  if (!Array.isArray(data) && !isFields(data)) return undefined;
  return Object.values(data).reduce((found: string | undefined, part) => found ?? textPathIn(part), undefined);
}

/** Decides for one file whether each column of decimals without a scale is a decimal or text. */
async function settled(
  elements: readonly Element[],
  rows: readonly Fields[],
  clock: Pick<TaskClock, 'yield'>,
): Promise<{ elements: readonly Element[]; rows: readonly Fields[] }> {
  if (!elements.some(({ unscaled }) => unscaled)) return { elements, rows };
  const texts = new Set<unknown>();
  const settle = (data: unknown): unknown => {
    if (data instanceof Unscaled) {
      if (data.digits === undefined) texts.add(data.column);
      return texts.has(data.column) ? String(data.decimal) : data.digits;
    }
    if (Array.isArray(data)) return data.map(settle);
    return isFields(data) ? Object.fromEntries(Object.entries(data).map(([name, part]) => [name, settle(part)])) : data;
  };
  const settleAll = async (): Promise<unknown[]> => {
    const groups: unknown[] = [];
    for (const group of groupsOf(rows)) {
      await clock.yield();
      groups.push(settle(group));
    }
    return groups.flat();
  };
  const first = await settleAll();
  return {
    rows: (texts.size === 0 ? first : await settleAll()) as Fields[],
    elements: elements.map((one) =>
      texts.has(one.unscaled) ? { name: one.name, repetition_type: one.repetition_type!, ...textElement } : one,
    ),
  };
}

function columnOf(name: string, schema: Schema, path: string): { elements: Element[]; convert: Conversion } {
  const { element, below = [], convert } = nodeOf(schema, path);
  return {
    elements: [{ name, repetition_type: schema.optional ? 'OPTIONAL' : 'REQUIRED', ...element }, ...below],
    convert: nullable(convert, schema, path, { ifNull: null, usesDefault: !schema.optional }),
  };
}

function nodeOf(schema: Schema, path: string): Node {
  return { ...leaves, struct: structOf, array: listOf, map: mapOf }[typeOf(schema).kind](schema, path);
}

function structOf({ fields = [] }: Schema, path: string): Node {
  // Parquet has no group without fields.
  if (fields.length === 0) return { element: textElement, convert: jsonText };
  const columns = fields.map(({ name, schema }) => ({ name, ...columnOf(name, schema, pathOf(path, name)) }));
  return {
    element: { num_children: columns.length },
    below: columns.flatMap(({ elements }) => elements),
    convert(value) {
      if (!isFields(value)) throw mismatch(path, 'an object', value);
      const row: Fields = {};
      for (const { name, convert } of columns) setField(row, name, convert(getField(value, name)));
      return row;
    },
  };
}

function listOf(schema: Schema, path: string): Node {
  const items = columnOf('element', schema.items as Schema, path);
  return {
    element: { converted_type: 'LIST', num_children: 1 },
    below: [{ name: 'list', repetition_type: 'REPEATED', num_children: 1 }, ...items.elements],
    convert(value) {
      if (!Array.isArray(value)) throw mismatch(path, 'an array', value);
      return Array.from(value, items.convert);
    },
  };
}

function mapOf(schema: Schema, path: string): Node {
  const keys = columnOf('key', { ...(schema.keys as Schema), optional: false }, path);
  const values = columnOf('value', schema.values as Schema, path);
  return {
    element: { converted_type: 'MAP', num_children: 1 },
    below: [{ name: 'key_value', repetition_type: 'REPEATED', num_children: 2 }, ...keys.elements, ...values.elements],
    convert(map) {
      const entries = entriesOf(map);
      if (entries === undefined) throw mismatch(path, 'a map', map);
      return entries.map(([key, value]) => ({ key: keys.convert(key), value: values.convert(value) }));
    },
  };
}
