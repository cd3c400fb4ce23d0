import { gzipSync } from 'node:zlib';
import type { SchemaElement } from 'hyparquet-writer';
import { DataError } from '../../api/errors.ts';
import { jsonText } from '../../data/json.ts';
import { type Conversion, decimalOfBytes, nullable, pathOf, scaleOf, toPhysical } from '../../data/physical.ts';
import { logicalTypes, type Schema } from '../../data/schema.ts';
import { entriesOf, type Fields, getField, isFields, mismatch, placeOf, setField } from '../../data/values.ts';
import { loadDriver } from '../driver.ts';
import type { Encoder } from './encoder.ts';
import type { RollingConfig } from './settings.ts';

/** A node of a Parquet schema, and the conversion of values to what the library expects there. */
interface Node {
  readonly element: Omit<SchemaElement, 'name'>;
  /** The descendants in depth-first order. */
  readonly below?: readonly SchemaElement[];
  readonly convert: Conversion;
}

const codecs = { none: 'UNCOMPRESSED', snappy: 'SNAPPY', gzip: 'GZIP' } as const;
const physicalElements = {
  int8: { type: 'INT32', converted_type: 'INT_8' },
  int16: { type: 'INT32', converted_type: 'INT_16' },
  int32: { type: 'INT32' },
  int64: { type: 'INT64' },
  float: { type: 'FLOAT' },
  double: { type: 'DOUBLE' },
  boolean: { type: 'BOOLEAN' },
  string: { type: 'BYTE_ARRAY', converted_type: 'UTF8' },
  bytes: { type: 'BYTE_ARRAY' },
} as const;
const logicalElements = new Map<string | undefined, Node['element']>([
  [logicalTypes.date, { type: 'INT32', converted_type: 'DATE' }],
  [logicalTypes.time, { type: 'INT32', converted_type: 'TIME_MILLIS' }],
  [logicalTypes.timestamp, { type: 'INT64', converted_type: 'TIMESTAMP_MILLIS' }],
]);
/** The largest precision that Spark, Hive and Trino read. */
const defaultPrecision = 38;
/** The largest precision that Arrow reads. */
const precisionMax = 76;

/** Returns the encoders of Parquet files. A value that has no fields becomes the column `value`. */
export async function parquetFiles(
  codec: RollingConfig['parquet.codec'],
): Promise<(schema: Schema) => Promise<Encoder<Fields>>> {
  const { parquetWriteBuffer } = await loadDriver<typeof import('hyparquet-writer')>('hyparquet-writer');
  return async (schema) => {
    const fields = schema.fields?.length ? schema.fields : [{ name: 'value', schema }];
    const { element, below = [], convert } = structOf({ type: 'struct', fields }, '');
    return {
      extension: codec === 'none' ? '.parquet' : `.${codec === 'gzip' ? 'gz' : codec}.parquet`,
      row: (value) => convert(fields === schema.fields ? value : { value }) as Fields,
      file: (rows) =>
        new Uint8Array(
          parquetWriteBuffer({
            schema: [{ name: 'root', ...element }, ...below],
            columnData: fields.map(({ name }) => ({ name, data: rows.map((row) => row[name]) })),
            codec: codecs[codec],
            compressors: { GZIP: (bytes) => gzipSync(bytes) },
            rowGroupSize: 100_000,
          }),
        ),
    };
  };
}

function columnOf(name: string, schema: Schema, path: string): { elements: SchemaElement[]; convert: Conversion } {
  const { element, below = [], convert } = nodeOf(schema, path);
  return {
    elements: [{ name, repetition_type: schema.optional ? 'OPTIONAL' : 'REQUIRED', ...element }, ...below],
    convert: nullable(convert, schema, path, { ifNull: null, usesDefault: !schema.optional }),
  };
}

function nodeOf(schema: Schema, path: string): Node {
  if (schema.type === 'struct') return structOf(schema, path);
  if (schema.type === 'array') return listOf(schema, path);
  if (schema.type === 'map') return mapOf(schema, path);
  if (schema.name === logicalTypes.decimal) return decimalOf(schema, path);
  const element = logicalElements.get(schema.name) ?? physicalElements[schema.type];
  const physical = toPhysical(schema, path);
  if (element.type === 'INT64') return { element, convert: (value) => BigInt(physical(value) as number) };
  if (element === physicalElements.bytes)
    return { element, convert: (value) => Buffer.from(physical(value) as Buffer) };
  return { element, convert: physical };
}

function structOf({ fields = [] }: Schema, path: string): Node {
  // Parquet has no group without fields.
  if (fields.length === 0) return { element: physicalElements.string, convert: jsonText };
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

function decimalOf(schema: Schema, path: string): Node {
  // Parquet requires a scale between 0 and the precision.
  const scale = Math.max(0, scaleOf(schema));
  const declared = Number(schema.parameters?.['connect.decimal.precision']) + scale - scaleOf(schema);
  const isUsable = Number.isInteger(declared) && declared > 0 && declared <= precisionMax;
  const precision = Math.max(scale, isUsable ? declared : defaultPrecision);
  const physical = toPhysical({ ...schema, parameters: { scale: String(scale) } }, path);
  // With a variable length, the library writes zero as no bytes, which other readers refuse.
  const length = Math.ceil((precision * Math.log2(10) + 1) / 8);
  return {
    element: { type: 'FIXED_LEN_BYTE_ARRAY', type_length: length, converted_type: 'DECIMAL', scale, precision },
    convert(value) {
      const { unscaled } = decimalOfBytes(physical(value) as Buffer, scale);
      if (String(unscaled).replace('-', '').length <= precision) return unscaled;
      throw new DataError(`${placeOf(path)} has more than the ${precision} digits of its Parquet column`);
    },
  };
}
